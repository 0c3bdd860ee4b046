"""Drives components whose API server responds immediately, in real or simulated time."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import islice
from math import inf

from kubeproof.impl.client.process import Handle, Running, Start

Order = Callable[[Iterator[str]], Iterator[str]]
"""Chooses who gets a turn in a round. It is given the names of the processes with work, in the order of their first start."""


def round_robin(ready: Iterator[str]) -> Iterator[str]:
    """Give a turn to each."""
    return ready


def by_priority(ready: Iterator[str]) -> Iterator[str]:
    """Give a turn to the first, so that a process works only while all earlier ones are idle."""
    return islice(ready, 1)


class Unrest(Exception):
    """Controllers write without end."""


class Processes:
    """Components take turns. `notify` is called when a watch of one has events.

    More than `rounds_max` rounds at the same time raise Unrest.
    """

    def __init__(
        self,
        handle: Handle,
        now: Callable[[], float],
        notify: Callable[[], None] = lambda: None,
        order: Order = round_robin,
        rounds_max: float = inf,
    ) -> None:
        self._handle = handle
        self._now = now
        self._notify = notify
        self._order = order
        self._rounds_max = rounds_max
        self._running: dict[str, Running] = {}

    def start(self, name: str, start: Start) -> None:
        """Start a process. It replaces the one with the same name."""
        self._running[name] = start(self._handle, self._notify)

    def stop(self, name: str) -> None:
        """End a process, if it runs."""
        self._running.pop(name, None)

    def sync(self) -> Iterator[None]:
        """Run each component, as time has passed, then `settle`. Yields after each request."""
        for name, process in self._running.items():
            process.update(self._now())
            yield from self._take_turn(name)
        yield from self.settle()

    def settle(self) -> Iterator[None]:
        """Run the components that have work, until none has. Yields after each request."""
        rounds = 0
        while rounds < self._rounds_max:
            rounds += 1
            is_settled = True
            for name in self._order(name for name, process in self._running.items() if process.update(self._now())):
                is_settled = False
                yield from self._take_turn(name)
            if is_settled:
                return
        raise Unrest(f"the controllers still write after {rounds} rounds")

    def converge(self, advance: Callable[[], bool] = lambda: False, *, syncs: bool = False) -> None:
        """Settle, and again as long as `advance` moves the clock. With `syncs`, idle components look at the time, too."""
        while True:
            for _ in self.sync() if syncs else self.settle():
                pass
            if not advance():
                return

    def next_time(self) -> float:
        """Return when there is something to do although nothing changes. That is infinity if there is nothing."""
        return min((time for each in self._running.values() if (time := each.next_time()) is not None), default=inf)

    def _take_turn(self, name: str) -> Iterator[None]:
        return self._running[name].sync(self._now())
