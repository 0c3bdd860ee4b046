"""Keeps the records that the translated steps have written, from which later steps take what a response does not say."""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Iterator
from operator import attrgetter
from typing import NamedTuple

from kubeproof.conformance.systems.etcd.histories.operations import ALL, Pair


class Record(NamedTuple):
    """The state of a key from some revision on. An absent key has no `pair`."""

    revision: int
    pair: Pair | None
    name: str
    """The key in the specification. After a second change at one revision, which it excludes, that is a new one."""
    changed_at: int
    """The revision of the specification's record, or its first revision if it has none."""


class Records:
    """All records of a store that is empty at the revision `first`. None is ever compacted."""

    def __init__(self, first: int) -> None:
        self.first = first
        self._of_keys: dict[str, list[Record]] = {}
        self._keys: list[str] = []

    def __iter__(self) -> Iterator[tuple[str, Record]]:
        return ((key, record) for key, records in self._of_keys.items() for record in records)

    def find(self, key: str, revision: int) -> Record:
        """Return the state of a key at a revision."""
        records = self._of_keys.get(key, [])
        position = bisect_right(records, revision, key=attrgetter("revision"))
        return records[position - 1] if position else Record(self.first, None, repr(key), self.first)

    def count(self, key: str) -> int:
        """Return how often a key was changed."""
        return len(self._of_keys.get(key, ()))

    def is_changed_twice(self, key: str, revision: int) -> bool:
        """Return whether a revision has changed a key more than once."""
        return self.find(key, revision).name != self.find(key, revision - 1).name

    def list_keys(self, start: str, end: str) -> list[str]:
        """Return the keys of a range that were ever written. Without an end, that is `start` in any case."""
        if not end:
            return [start]
        last = len(self._keys) if end == ALL else bisect_left(self._keys, end)
        return self._keys[bisect_left(self._keys, start) : last]

    def list_pairs(self, start: str, end: str, revision: int) -> list[Pair]:
        """Return the pairs of a range at a revision."""
        return [pair for key in self.list_keys(start, end) if (pair := self.find(key, revision).pair)]

    def add(self, key: str, record: Record) -> None:
        """Add the newest record of a key."""
        if key not in self._of_keys:
            insort(self._keys, key)
        self._of_keys.setdefault(key, []).append(record)
