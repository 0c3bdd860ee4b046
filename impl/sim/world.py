"""The world: a simulated clock and a queue of scheduled actions."""

from collections.abc import Callable
from heapq import heapify, heappop, heappush
from typing import Any

from kubeproof.impl.sim.streams import Stream

SEED_MAX = 2**64 - 1


class World:
    """Simulated time in milliseconds from 0, and a queue of actions; everything random derives from `seed` (64 bits).

    Actions that are due at the same time run in the order in which they were scheduled. The world has no list of its
    components: they schedule their own actions and ignore those that are due after their crash.
    """

    def __init__(self, seed: int) -> None:
        if not 0 <= seed <= SEED_MAX:
            raise ValueError(f"a seed is an integer from 0 to {SEED_MAX}, not {seed}")
        self.seed = seed
        self.now_ms = 0
        """The simulated time. It never decreases."""
        self._queue: list[tuple[int, int, Callable[..., object], tuple[Any, ...]]] = []
        """A heap of times, running numbers, actions and arguments. The number breaks ties, so actions are never compared."""
        self._scheduled = 0
        self._stopped = False

    def stream(self, name: str) -> Stream:
        """Return the random stream of this name. Each purpose has its own, so that a new fault does not change other choices."""
        return Stream(self.seed, name)

    def after(self, delay_ms: int, action: Callable[..., object], *arguments: Any) -> None:
        """Run `action(*arguments)` when `delay_ms` have passed."""
        self._scheduled += 1
        heappush(self._queue, (self.now_ms + delay_ms, self._scheduled, action, arguments))

    @property
    def next_ms(self) -> int | None:
        """Return the time of the next action; None if there is none."""
        return self._queue[0][0] if self._queue else None

    def peek(self) -> tuple[Callable[..., object], tuple[Any, ...]]:
        """Return the next action and its arguments. There must be one."""
        return self._queue[0][2:]

    def step(self) -> None:
        """Run the next action. There must be one."""
        self.now_ms, _, action, arguments = heappop(self._queue)
        action(*arguments)

    def cancel(self, action: Callable[..., object], *first: Any) -> list[tuple[Any, ...]]:
        """Remove the scheduled calls of an action whose arguments begin with `first`. Return their arguments, in order."""
        cancelled = sorted(entry for entry in self._queue if entry[2] == action and entry[3][: len(first)] == first)
        numbers = {entry[1] for entry in cancelled}
        self._queue[:] = [entry for entry in self._queue if entry[1] not in numbers]
        heapify(self._queue)
        return [entry[3] for entry in cancelled]

    def stop(self) -> None:
        """Make the current `run` return after the current action."""
        self._stopped = True

    def run(self, until_ms: int | None = None) -> None:
        """Run actions until none is left, `stop` is called or `until_ms` has passed. Unless stopped, the clock ends there."""
        queue = self._queue
        self._stopped = False
        while queue and not self._stopped:
            if until_ms is not None and queue[0][0] > until_ms:
                break
            self.now_ms, _, action, arguments = heappop(queue)
            action(*arguments)
        if until_ms is not None and not self._stopped:
            self.now_ms = max(self.now_ms, until_ms)
