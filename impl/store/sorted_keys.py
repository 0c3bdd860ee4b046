"""Sorted keys, for which etcd has a B-tree: a list of short sorted lists, so that adding a key moves few others.

Added keys are sorted in only at the next read, all at once. This is cheaper when there are many.
"""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Iterable, Iterator
from itertools import chain

CHUNK_KEYS = 512
"""A chunk with more than twice this number of keys is split in two."""
MANY = 8
"""If the new keys are more than one in this number, all keys are sorted again (which is fast, as most are in order)."""


class SortedKeys:
    """A sorted set of keys."""

    __slots__ = ("_added", "_chunks", "_firsts")

    def __init__(self, keys: Iterable[bytes] = ()) -> None:
        self._added: list[bytes] = []
        self._fill(sorted(set(keys)))

    def _fill(self, in_order: list[bytes]) -> None:
        self._chunks = [in_order[start : start + CHUNK_KEYS] for start in range(0, len(in_order), CHUNK_KEYS)] or [[]]
        self._firsts = [chunk[0] if chunk else b"" for chunk in self._chunks]
        # Keys before the first one belong to the first chunk.
        self._firsts[0] = b""

    def __contains__(self, key: bytes) -> bool:
        self._put_in_order()
        chunk = self._chunks[bisect_right(self._firsts, key) - 1]
        place = bisect_left(chunk, key)
        return place < len(chunk) and chunk[place] == key

    def __iter__(self) -> Iterator[bytes]:
        self._put_in_order()
        for chunk in self._chunks:
            yield from chunk

    def add(self, key: bytes) -> None:
        """Add a key that is not in the set."""
        self._added.append(key)

    def remove(self, key: bytes) -> None:
        """Remove a key that is in the set."""
        self._put_in_order()
        at = bisect_right(self._firsts, key) - 1
        chunk = self._chunks[at]
        del chunk[bisect_left(chunk, key)]
        if not chunk and at > 0:
            del self._chunks[at], self._firsts[at]

    def between(self, key: bytes, end: bytes) -> list[bytes]:
        """Return the keys from `key` on and before `end`. An empty `end` is after all keys."""
        self._put_in_order()
        first = bisect_right(self._firsts, key) - 1
        if end:
            if end <= key:
                return []
            last = bisect_left(self._firsts, end) - 1
        else:
            last = len(self._chunks) - 1
        found: list[bytes] = []
        for chunk in self._chunks[first : last + 1]:
            found += chunk
        return found[bisect_left(found, key) : bisect_left(found, end) if end else len(found)]

    def _put_in_order(self) -> None:
        if not self._added:
            return
        added, self._added = self._added, []
        if len(added) * MANY > len(self._chunks) * CHUNK_KEYS:
            self._fill(sorted(chain(*self._chunks, added)))
        else:
            for key in added:
                self._insert(key)

    def _insert(self, key: bytes) -> None:
        at = bisect_right(self._firsts, key) - 1
        chunk = self._chunks[at]
        insort(chunk, key)
        if len(chunk) > 2 * CHUNK_KEYS:
            self._chunks[at : at + 1] = [chunk[:CHUNK_KEYS], chunk[CHUNK_KEYS:]]
            self._firsts.insert(at + 1, chunk[CHUNK_KEYS])
