"""The effort of a search. It is counted and not measured, so that a verdict does not depend on the machine."""

from __future__ import annotations

from math import inf

from kubeproof.conformance.run.limits import Limits

CHECK_EVERY = 2000


class Exhausted(Exception):
    """A search has used the effort that it was given."""


class Effort:
    """A unit is about the work of one step whose calls of impl/ are remembered: some microseconds."""

    def __init__(self, limits: Limits) -> None:
        self._limits = limits
        self._spent, self._next_check, self._end = 0, 0, inf

    def allow(self, units: float) -> None:
        """Allow so much more from now on."""
        self._end = self._spent + units

    def lift(self) -> None:
        """End all limits, so that what was found can still be told."""
        self._limits, self._end = Limits(), inf

    def spend(self, units: int) -> None:
        """Count work. Raises Exhausted, or LimitReached for the limits of the user."""
        self._spent += units
        if self._spent > self._end:
            raise Exhausted
        if self._spent > self._next_check:
            self._next_check = self._spent + CHECK_EVERY
            self._limits.check()
