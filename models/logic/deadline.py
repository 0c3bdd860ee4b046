"""Lets a time limit reach the inner loops of the readers, and each call of Z3.

One query, or the expansion of one formula, can take minutes, so checks between tasks are not enough. The limit is set for a
block, like the context of `decimal`, since it would otherwise be an argument of nearly every function of this package.

The clock only ever stops the work. Budgets decide its result (budgets.py). Ctrl-C stops it at the same places (interruption.py).
"""

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from math import ceil, inf
from typing import Any

import z3

from kubeproof.models.logic.interruption import check_interruption, guard_interruption, solve_interruptibly

Countdown = Callable[[], float]
"""Returns the seconds that remain, and raises an exception of its choice if none do."""

SHORTEST_TIMEOUT_S = 0.5
"""Z3 5.4 can forget a timeout that expires in the first milliseconds of a query, and then searches without one."""
LONGEST_TIMEOUT_S = 2**32 // 1000
"""Z3 takes the milliseconds as 32 bits."""
BACKSTOP_S = 600.0
"""The timeout of a query if there is no time limit. A solver does not count all of its work, so a budget may not end it."""

_limits: ContextVar[tuple[tuple[Countdown, Callable[[], None]], ...]] = ContextVar("limits", default=())


@contextmanager
def limit_time(countdown: Countdown, on_stall: Callable[[], None] = lambda: None) -> Iterator[None]:
    """Apply the limit within the block, besides those of outer blocks. `on_stall` may raise if a query reaches the backstop."""
    token = _limits.set((*_limits.get(), (countdown, on_stall)))
    try:
        with guard_interruption():
            yield
    finally:
        _limits.reset(token)


def check_time() -> float:
    """Return the seconds that remain, or raise the exception of a limit that is reached."""
    check_interruption()
    return min([countdown() for countdown, _ in _limits.get()], default=inf)


class Timeout:
    """The time that one query may take from now on: all that remains, or else the backstop."""

    def __init__(self) -> None:
        remaining_s = check_time()
        self._started = time.monotonic()
        self._seconds = BACKSTOP_S if remaining_s == inf else min(max(SHORTEST_TIMEOUT_S, remaining_s), LONGEST_TIMEOUT_S)
        self.milliseconds = ceil(self._seconds * 1000)

    def check(self) -> None:
        """Raise if the clock has left the query undecided, since the caller would go on as if its budget had been spent."""
        check_time()
        # Z3 gives the reason "canceled" for both.
        if time.monotonic() - self._started >= self._seconds:
            for _, on_stall in _limits.get():
                on_stall()


def solve_in_time(solver: Any, assumptions: Sequence[Any] = ()) -> Any:
    """Return the result of a solver that has an `rlimit`. Raises MemoryError, and the exceptions of `limit_time`."""
    timeout = Timeout()
    solver.set("timeout", timeout.milliseconds)
    try:
        outcome = solve_interruptibly(solver, assumptions)
    except z3.Z3Exception as error:
        _require_memory(str(error))
        raise
    if outcome == z3.unknown:
        _require_memory(solver.reason_unknown())
        timeout.check()
    return outcome


def _require_memory(reason: str) -> None:
    if "memory" in reason or "memout" in reason:
        raise MemoryError
