"""Drives components whose API server responds immediately, in real or simulated time."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator
from itertools import count

from kubeproof.impl.client.process import Handle, Running, Start


class Unrest(Exception):
    """Controllers write without end."""


class Processes:
    """Components take turns in the order of their first start. `notify` is called when a watch of one has events."""

    def __init__(self, handle: Handle, now: Callable[[], float], notify: Callable[[], None] = lambda: None) -> None:
        self._handle, self._now, self._notify = handle, now, notify
        self._running: dict[Hashable, Running] = {}

    def start(self, name: Hashable, start: Start) -> None:
        """Start a process. It replaces the one with the same name."""
        self._running[name] = start(self._handle, self._notify)

    def stop(self, name: Hashable) -> None:
        """End a process, if it runs."""
        self._running.pop(name, None)

    def sync(self) -> Iterator[None]:
        """Run each component, as time has passed, then `settle`. Yields after each request."""
        for process in self._running.values():
            process.update(self._now())
            yield from self._work(process)
        yield from self.settle()

    def settle(self, rounds_max: int | None = None) -> Iterator[None]:
        """Run the components that have work, until none has. Yields after each request. Raises Unrest after `rounds_max`."""
        for _ in count() if rounds_max is None else range(rounds_max):
            is_settled = True
            for process in self._running.values():
                if process.update(self._now()):
                    is_settled = False
                    yield from self._work(process)
            if is_settled:
                return
        raise Unrest(f"the controllers still write after {rounds_max} rounds")

    def next_time(self) -> float | None:
        """Return when there is something to do although nothing changes, or None."""
        return min((time for each in self._running.values() if (time := each.next_time()) is not None), default=None)

    def _work(self, process: Running) -> Iterator[None]:
        return process.sync(self._now())
