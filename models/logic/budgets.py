"""Counts the work of searches and proofs, so that their results do not depend on the speed of the machine.

The unit is that of Z3's `rlimit`. Loops in Python add what their steps cost in that unit. Every budget of this package is
written in seconds of work: so many units as a slow machine does in a second. No clock measures them.
"""

from collections.abc import Sequence
from typing import Any

from kubeproof.models.logic import z3_terms
from kubeproof.models.logic.deadline import solve_in_time

WORK_PER_S = 3_000_000
QUERY_WORK = 3000
"""What a call of Z3 costs besides the units that Z3 counts."""
RLIMIT_MAX = 2**32 - 1

_spent = 0


def spend(units: int) -> None:
    """Count some work."""
    global _spent
    _spent += units


class Meter:
    """Measures the work that this process does from now on."""

    def __init__(self) -> None:
        self._start = _spent

    @property
    def spent_s(self) -> float:
        """The seconds of work so far."""
        return (_spent - self._start) / WORK_PER_S


def solve_within(solver: Any, budget_s: float, assumptions: Sequence[Any] = ()) -> Any:
    """Return Z3's result, which is `unknown` after so many seconds of work."""
    solver.set(rlimit=min(max(1, int(budget_s * WORK_PER_S)), RLIMIT_MAX))  # 0 would mean no limit.
    before = z3_terms.count_units()
    outcome = solve_in_time(solver, assumptions)
    spend(QUERY_WORK + z3_terms.count_units() - before)
    return outcome
