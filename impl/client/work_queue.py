"""A work queue has the keys that a controller must reconcile, each at most once (client-go, util/workqueue)."""

from collections.abc import Hashable, Iterator
from heapq import heappop, heappush
from itertools import count
from math import inf
from typing import NamedTuple

from kubeproof.impl.client.times import relative

FIRST_DELAY_S, DELAY_MAX_S = 0.005, 1000.0
"""The delay after a failure doubles with each further one."""


class Retries(NamedTuple):
    """The backoff of a controller's failed keys. After so many `attempts`, a key is dropped until a change maps to it."""

    first_s: float = FIRST_DELAY_S
    longest_s: float = DELAY_MAX_S
    attempts: float = inf


ENDLESSLY = Retries()


class QueueState(NamedTuple):
    """Keys that are due, the times of those that wait, relative to the export, and the numbers of failures."""

    due: tuple[Hashable, ...] = ()
    waiting: frozenset[tuple[Hashable, float]] = frozenset()
    failures: frozenset[tuple[Hashable, int]] = frozenset()


class WorkQueue:
    """Keys that are due, in the order in which they came, and keys that wait for their time."""

    def __init__(self, delay_max_s: float = DELAY_MAX_S) -> None:
        self._delay_max_s = delay_max_s
        self._due: dict[Hashable, None] = {}
        """An ordered set of the keys that are due now."""
        self._waiting: list[tuple[float, int, Hashable]] = []
        """A heap of times and keys. The running number breaks ties, since keys need not be comparable."""
        self._times: dict[Hashable, float] = {}
        """The time at which each waiting key is due. An entry of the heap with another time is outdated, and is skipped."""
        self._failures: dict[Hashable, int] = {}
        """The number of consecutive failures of each key that has any."""
        self._numbers = count()

    def add(self, key: Hashable) -> None:
        """Make a key due now."""
        self._due[key] = None

    def add_at(self, key: Hashable, time: float) -> None:
        """Make a key due at this time, unless it already waits for an earlier one."""
        if time < self._times.get(key, float("inf")):
            self._times[key] = time
            heappush(self._waiting, (time, next(self._numbers), key))

    def add_failed(self, key: Hashable, now: float, retries: Retries = ENDLESSLY) -> None:
        """Requeue a key with exponential backoff."""
        failures = self._failures[key] = self._failures.get(key, 0) + 1
        if failures > retries.attempts:
            self.forget_failures(key)
            return
        # The exponent is capped, since the power would overflow after about a thousand failures.
        self.add_at(key, now + min(retries.first_s * 2.0 ** min(failures - 1, 30), retries.longest_s, self._delay_max_s))

    def forget_failures(self, key: Hashable) -> None:
        """Reset the backoff of a key, after a step that has succeeded."""
        self._failures.pop(key, None)

    def next_time(self) -> float | None:
        """Return the time at which the next waiting key is due, or None."""
        while self._waiting and self._times.get(self._waiting[0][2]) != self._waiting[0][0]:
            heappop(self._waiting)
        return self._waiting[0][0] if self._waiting else None

    def has_due(self, now: float) -> bool:
        """Return whether a key is due."""
        time = self.next_time()
        return bool(self._due) or (time is not None and time <= now)

    def take(self, now: float) -> Iterator[Hashable]:
        """Remove and return all keys that are due."""
        while (time := self.next_time()) is not None and time <= now:
            key = heappop(self._waiting)[2]
            del self._times[key]
            self.add(key)
        due, self._due = self._due, {}
        return iter(due)

    def times(self) -> Iterator[tuple[Hashable, float | None]]:
        """Yield each key with its time, which is None if the key is due."""
        yield from [(key, None) for key in self._due]
        yield from [(key, time) for key, time in self._times.items() if key not in self._due]

    def remove(self, key: Hashable) -> None:
        """Remove a key, since its step is about to run."""
        self._due.pop(key, None)
        self._times.pop(key, None)

    def export(self, now: float) -> QueueState:
        """Return the whole state. Its times are relative, so that states which differ only by the clock are equal."""
        waiting = frozenset([(key, relative(time, now)) for key, time in self._times.items()])
        return QueueState(tuple(self._due), waiting, frozenset(self._failures.items()))

    @classmethod
    def restore(cls, state: QueueState, now: float) -> WorkQueue:
        """Return a queue with this state."""
        queue = cls()
        queue._due, queue._failures = dict.fromkeys(state.due), dict(state.failures)
        for key, wait_s in sorted(state.waiting, key=lambda each: (each[1], repr(each[0]))):
            queue.add_at(key, now + wait_s)
        return queue
