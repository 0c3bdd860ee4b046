"""The state of the store, from what API servers see of it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from msgspec import json

from kubeproof.impl.store.records import Event, EventType, KeyValue

PREFIX = "/registry/"
Object = dict[str, Any]
_decode = json.Decoder(Object).decode


class Change(NamedTuple):
    """An object before and after a write: None where there is none."""

    revision: int
    old: Object | None
    new: Object | None


class Truth:
    """The newest objects."""

    def __init__(self) -> None:
        self.revision = 0
        self._objects: dict[str, dict[str, Object]] = {}
        """By kind and key."""
        self._versions: dict[str, int] = {}
        """The revision of each object."""

    def all(self, kind: str) -> Iterable[Object]:
        """The objects of a kind, such as Pod."""
        return self._objects.get(kind, {}).values()

    def everything(self) -> Iterator[Object]:
        """All objects."""
        for each in self._objects.values():
            yield from each.values()

    def read(self, pairs: Iterable[KeyValue]) -> None:
        """Begin again with the content of a store."""
        self._objects.clear()
        self._versions.clear()
        for pair in pairs:
            self._put(pair)
            self.revision = max(self.revision, pair.mod_revision)

    def _put(self, pair: KeyValue) -> Object | None:
        """Keep what a pair has, if it is an object: servers also have registrations and allocations there."""
        key = pair.key.decode()
        value: Object = _decode(pair.value) if key.startswith(PREFIX) else {}
        if "kind" not in value:
            return None
        self._objects.setdefault(value["kind"], {})[key] = value
        self._versions[key] = pair.mod_revision
        return value

    def take(self, events: Sequence[Event]) -> list[Change]:
        """Take events that some server has seen. Returns the new changes of objects."""
        changes = []
        for event in events:
            revision, key = event.kv.mod_revision, event.kv.key.decode()
            if revision <= self.revision:
                continue
            self.revision = revision
            if event.prev_kv and self._versions.get(key) != event.prev_kv.mod_revision:
                self._put(event.prev_kv)  # all servers were away when it was written
            old = next((found for each in self._objects.values() if (found := each.pop(key, None))), None)
            new = self._put(event.kv) if event.type is EventType.PUT else None
            if old or new:
                changes.append(Change(revision, old, new))
        return changes
