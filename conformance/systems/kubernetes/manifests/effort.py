"""The effort of a search. It is counted and not measured, so that a verdict does not depend on the machine."""

from __future__ import annotations

from math import inf

from kubeproof.conformance.run.limits import LimitReached, Limits

CHECK_EVERY = 2000
MEMORY = Limits(memory_limit_mb=4096)
"""Applies unless the user limits the memory, since a search keeps all its states for as long as its time limit lets it run."""
GRACE_S = 2
"""So long after a limit was reached, what has been found may still be told."""


class Exhausted(Exception):
    """A search has used the effort that it was given."""


class Effort:
    """A unit is about the work of one step whose calls of impl/ are remembered: some microseconds."""

    def __init__(self, limits: Limits) -> None:
        self._limits = limits
        self._spent = 0
        self._next_check = 0
        self._end = inf
        self._has_grace = False

    def allow(self, units: float) -> None:
        """Allow so much more from now on."""
        self._end = self._spent + units

    def lift(self) -> None:
        """Allow any effort, and a little time beyond the limits, so that what was found can still be told."""
        self._end = inf
        self._has_grace = True

    def spend(self, units: int) -> None:
        """Count work. Raises Exhausted, or LimitReached for the limits of the user."""
        self._spent += units
        if self._spent > self._end:
            raise Exhausted
        if self._spent > self._next_check:
            self._next_check = self._spent + CHECK_EVERY
            self._check_limits()

    def _check_limits(self) -> None:
        try:
            self._limits.check()
            if not self._limits.has_memory_limit:
                MEMORY.check()
        except LimitReached:
            if not self._has_grace:
                raise
            self._has_grace = False
            self._limits = Limits(GRACE_S, inf)
