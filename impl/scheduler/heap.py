"""A priority queue from which any item can be taken (kubernetes, pkg/scheduler/backend/heap)."""

from collections.abc import Callable, Hashable, Iterator
from heapq import heapify, heappop, heappush
from typing import Any


class Heap[Key: Hashable, Item]:
    """Items by key, the first in order at the head. No two items have the same place in the order."""

    def __init__(self, order: Callable[[Item], Any]) -> None:
        self._order = order
        self._items: dict[Key, tuple[Any, Item]] = {}
        self._heap: list[tuple[Any, Key]] = []
        """Entries whose place is no longer that of their item are skipped."""

    def __len__(self) -> int:
        return len(self._items)

    def __iter__(self) -> Iterator[Item]:
        """In order."""
        return iter([item for _, item in sorted(self._items.values(), key=lambda each: each[0])])

    def put(self, key: Key, item: Item) -> None:
        """Add an item, or replace the one with this key."""
        place = self._order(item)
        self._items[key] = place, item
        heappush(self._heap, (place, key))
        if len(self._heap) > 2 * len(self._items) + 8:
            self._heap = [(place, key) for key, (place, _) in self._items.items()]
            heapify(self._heap)

    def get(self, key: Key) -> Item | None:
        """The item with a key."""
        found = self._items.get(key)
        return found and found[1]

    def take(self, key: Key) -> Item | None:
        """Remove and return the item with a key."""
        found = self._items.pop(key, None)
        return found and found[1]

    def head(self) -> Item | None:
        """The first item."""
        while self._heap:
            place, key = self._heap[0]
            found = self._items.get(key)
            if found and found[0] == place:
                return found[1]
            heappop(self._heap)
        return None
