"""A cooperative run loop for the reference's components, such as controllers, schedulers and kubelets.

The components of `impl/` have no threads or clocks of their own, so something has to call them. `Processes` gives a turn to
each one that has work, round after round, until all are idle. It needs an API server that responds immediately. The caller
supplies the clock, which may be real or simulated.
"""

from collections.abc import Callable, Iterator
from itertools import islice
from math import inf

from kubeproof.impl.client.process import Handle, Running, Start, Unrest

QUIESCENT = "processes_become_idle"
"""The property that is violated if processes never run out of work."""
Order = Callable[[Iterator[str]], Iterator[str]]
"""Chooses who gets a turn in a round. It is given the names of the processes with work, in the order of their first start."""


def choose_round_robin(ready: Iterator[str]) -> Iterator[str]:
    """Give a turn to every process that has work."""
    return ready


def choose_by_priority(ready: Iterator[str]) -> Iterator[str]:
    """Give a turn to the first, so that a process works only while all earlier ones are idle."""
    return islice(ready, 1)


def limit_turn(turn: Iterator[None], name: str, requests_max: float) -> Iterator[None]:
    """Yield after each request of a process's turn. Raises Unrest if it has too many."""
    for count, _ in enumerate(turn, 1):
        if count > requests_max:
            raise Unrest(f"{name} still sends requests after {requests_max:,} of them in one turn")
        yield


class Processes:
    """Named components that take turns. `notify` is called when a component's watch has new events.

    If they need more than `rounds_max` rounds to become idle, or one sends more than `requests_max` requests in a turn, Unrest
    is raised.
    """

    def __init__(
        self,
        handle: Handle,
        now: Callable[[], float],
        notify: Callable[[], None] = lambda: None,
        order: Order = choose_round_robin,
        rounds_max: float = inf,
        requests_max: float = inf,
    ) -> None:
        self._handle = handle
        self._now = now
        self._notify = notify
        self._order = order
        self._rounds_max = rounds_max
        self._requests_max = requests_max
        self._running: dict[str, Running] = {}

    def start(self, name: str, start: Start) -> None:
        """Start a process. It replaces the one with the same name."""
        self._running[name] = start(self._handle, self._notify)

    def stop(self, name: str) -> None:
        """End a process, if it runs."""
        self._running.pop(name, None)

    def sync(self) -> Iterator[None]:
        """Run every component once, so that it observes the current time, then `settle`. Yields after each request."""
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
        """Run until all components are idle, and repeat while `advance` moves the clock. `syncs` also runs the idle ones."""
        while True:
            requests = self.sync() if syncs else self.settle()
            for _ in requests:
                pass
            if not advance():
                return

    def next_time(self) -> float:
        """Return when the earliest timer of any component is due, or infinity if there is none."""
        return min((time for process in self._running.values() if (time := process.next_time()) is not None), default=inf)

    def _take_turn(self, name: str) -> Iterator[None]:
        return limit_turn(self._running[name].sync(self._now()), name, self._requests_max)
