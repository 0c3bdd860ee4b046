"""A deterministic work budget for the searches of `kubeproof manifests`.

Large inputs cannot be searched to the end, so each search gets a budget. A budget in seconds would make verdicts depend on the
speed of the machine, so work is counted in abstract units instead. The search calls `Effort.spend` as it goes. That raises
`Exhausted` when the budget is used up, and periodically checks the user's time and memory limits.
"""

from math import inf

from kubeproof.conformance.run.limits import LimitReached, Limits

CHECK_EVERY = 2000
MEMORY = Limits(memory_limit_mb=4096)
"""Applies unless the user limits the memory, since a search keeps all its states."""
GRACE = 200_000
"""The extra units after a limit is reached, in which findings can still be turned into counterexamples."""


class Exhausted(Exception):
    """A search has used the effort that it was given."""


class Effort:
    """Counts the work of a search. A unit is about one step whose calls of `impl/` are memoized: a few microseconds."""

    def __init__(self, limits: Limits) -> None:
        self._limits = limits
        self._spent = 0
        self._next_check = 0
        self._end = inf
        self._has_grace = False

    def allow(self, units: float) -> None:
        """Set the remaining budget to this many units."""
        self._end = self._spent + units

    def lift(self) -> None:
        """Remove the budget, and allow a little work beyond the user's limits, so that findings can still be reported."""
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
            self._next_check = self._spent + GRACE
