"""Tells two allocations of one cluster IP or node port apart, for numbering.py.

A server draws them at random, so it may draw one that it has just freed, whereas the reference draws another. A value counts as
drawn again only if the responses show that it was freed. So a server that gives one port to two Services is still found.
"""

from collections import Counter
from collections.abc import Set as AbstractSet
from math import inf


class Allocations:
    """Follows the Services of one recording, in the order of its responses."""

    def __init__(self) -> None:
        self._draws = Counter[str]()
        """How often each value has been drawn."""
        self._shown: dict[str, int] = {}
        """The draw of each value that the latest Service with it has shown."""
        self._own: dict[str, dict[str, int]] = {}
        """The draws that each Service has ever had, by its UID."""
        self._held: dict[str, AbstractSet[str]] = {}
        self._versions: dict[str, float] = {}

    def observe(self, uid: str, version: int, values: AbstractSet[str]) -> None:
        """Note the values of a version of a Service. A watch may show an old version after the newer ones."""
        own = self._own.setdefault(uid, {})
        if version > self._versions.get(uid, 0):
            for value in values - self._held.get(uid, set()):
                if not any(value in held for held in self._held.values()):
                    self._draws[value] += 1
                own[value] = self._draws[value]
            self._versions[uid] = version
            self._held[uid] = values
        self._shown |= {value: own[value] for value in values if value in own}

    def free(self, uid: str) -> None:
        """Note that a Service is gone."""
        self._held.pop(uid, None)
        self._versions[uid] = inf

    def identify(self, value: str) -> tuple[str, int]:
        """Return what is equal for two occurrences of a value only if they stand for the same draw."""
        return value, self._shown.get(value, 1)
