"""Facts without a version: bindings, and some deletions. Times put them between the writes of the same server."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterable, Iterator

from kubeproof.conformance.systems.kubernetes.logs.clocks import Clocks
from kubeproof.conformance.systems.kubernetes.logs.facts import Binding, Removal, Write

AHEAD = 10_000
"""So many are read before they are needed, since the clocks of servers differ."""
RECENT = 64
"""So many writes of each server are remembered."""

Undated = Binding | Removal
UNDATED = Binding, Removal


class Timeline:
    """Gets all writes with versions in this order, and returns the facts that came before each of them."""

    def __init__(self, undated: Iterable[Undated], clocks: Clocks) -> None:
        """The facts are in the order of the times at which they were answered."""
        self._unread = iter(undated)
        self._clocks = clocks
        self._waiting: dict[int, deque[Undated]] = defaultdict(deque)
        self._recent: dict[int, deque[Write]] = defaultdict(lambda: deque(maxlen=RECENT))
        for _ in range(AHEAD):
            self._read()

    def before(self, write: Write) -> list[Undated]:
        """The facts that were answered before this write began, and after the last one that was returned."""
        found, waiting = [], self._waiting[write.clock]
        while waiting and waiting[0].ended < write.began:
            found.append(self._placed(waiting.popleft()))
            self._read()
        self._recent[write.clock].append(write)
        return found

    def rest(self) -> Iterator[Undated]:
        """The facts after the last write."""
        for waiting in self._waiting.values():
            yield from map(self._placed, waiting)
        yield from map(self._placed, self._unread)

    def _read(self) -> None:
        if fact := next(self._unread, None):
            self._waiting[fact.clock].append(fact)

    def _placed(self, fact: Undated) -> Undated:
        """Set the version after which the fact was certainly true."""
        if fact.clock not in self._clocks.mixed:
            fact.at = next((write.at for write in reversed(self._recent[fact.clock]) if write.ended <= fact.began), 0)
        return fact
