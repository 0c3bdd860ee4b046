"""The watch cache: the objects of a kind and their recent changes, in the memory of a server (apiserver, pkg/storage/cacher).

It shows a state that the store had. Changes reach it in steps of their own, so the caches of several servers may lag differently.
"""

import sys
from bisect import bisect_left, insort
from collections import deque
from collections.abc import Iterable, Iterator, KeysView
from itertools import takewhile
from typing import NamedTuple, Protocol, cast

from kubeproof.impl.apiserver.bugs import NO_BUGS, Bugs
from kubeproof.impl.apiserver.storage.changes import Change, changes
from kubeproof.impl.apiserver.storage.errors import Expired
from kubeproof.impl.apiserver.storage.objects import PREFIX, Object, end_of_prefix
from kubeproof.impl.apiserver.storage.operation import Operation
from kubeproof.impl.apiserver.storage.reads import Fields
from kubeproof.impl.store.records import Event, EventType, KeyValue
from kubeproof.impl.store.requests import RangeRequest, RangeResponse, ResponseHeader

LAST = chr(sys.maxunicode)
"""Names have smaller characters."""
HISTORY_LIMIT = 10_000
"""Changes of a kind that are remembered. The real server remembers those of 75 seconds, but at least 100 and at most 102,400."""


class Watcher(Protocol):
    """Is given the changes of a cache as they come."""

    def add(self, change: Change) -> None: ...


class Interest(NamedTuple):
    """The value of one field that all objects of interest have now or had before. Without a field, all are."""

    fields: Fields
    field: str = ""
    value: str = ""


class Progress:
    """The version up to which a server has seen all changes."""

    def __init__(self, version: int) -> None:
        self.version = version


class WatchCache:
    """The objects as they were at `version`. They are shared: do not change them."""

    def __init__(
        self,
        version: int,
        limit: int = HISTORY_LIMIT,
        objects: Iterable[Change] = (),
        progress: Progress | None = None,
        bugs: Bugs = NO_BUGS,
    ) -> None:
        self.version = version
        self._progress = progress or Progress(version)
        self.bugs = bugs
        self._since, self._limit = version, limit
        self._objects = {each.key: each for each in objects}
        self._keys = sorted(self._objects)
        self._recent: deque[Change] = deque()
        self._watchers: dict[tuple[Fields, str], dict[str, dict[Watcher, None]]] = {}

    def catch_up(self) -> int:
        """Note how far the server has seen the store, most of whose changes are of other kinds. Returns the version then.

        Real caches receive this now and then, and when a read waits for it (pkg/storage/cacher/progress).
        """
        self.version = max(self.version, self._progress.version)
        return self.version

    def advance(self, made: Iterable[Change], version: int) -> None:
        """Take the changes up to a version of the store, in order. Those that it has already make no difference."""
        seen = self.version
        for change in made:
            if change.version > seen or self.bugs.old_changes_taken_again:
                change.follow(self._objects.get(change.key))
                self._store(change)
                self._remember(change)
                for watcher in [*self._concerned(change)]:
                    watcher.add(change)
        self.version = max(seen, version)

    def get(self, key: str) -> Object | None:
        """The object under a key, or None."""
        found = self._objects.get(key)
        return found.value if found else None

    def stored(self, key: str) -> KeyValue | None:
        """The object under a key as etcd has it, or None."""
        found = self._objects.get(key)
        return found.stored if found else None

    def all_stored(self) -> Iterator[KeyValue]:
        """All objects as etcd has them."""
        return (each.stored for each in self._objects.values())

    def keys(self, prefix: str) -> list[str]:
        """The keys that begin with a prefix, in their order."""
        begin = bisect_left(self._keys, prefix)
        return self._keys[begin : bisect_left(self._keys, f"{prefix}{LAST}", begin)]

    @property
    def present(self) -> KeysView[str]:
        """The keys of its objects, as a view that follows the changes."""
        return self._objects.keys()

    @property
    def changed_at(self) -> int:
        """The version of the last change; at first, that from which on changes are remembered."""
        return self._recent[-1].version if self._recent else self._since

    def after(self, version: int) -> list[Change]:
        """The changes after a version, oldest first. Raises Expired if some of them are forgotten."""
        if version < self._since:
            raise Expired(f"too old resource version: {version} ({self._since})")
        return [*takewhile(lambda change: change.version > version, reversed(self._recent))][::-1]

    def open(self, watcher: Watcher, interest: Interest) -> None:
        """Give the changes that are of interest to a watcher from now on."""
        fields, field, value = interest
        self._watchers.setdefault((fields, field), {}).setdefault(value, {})[watcher] = None

    def close(self, watcher: Watcher, interest: Interest) -> None:
        """Give a watcher nothing more."""
        fields, field, value = interest
        by_value = self._watchers.get((fields, field), {})
        by_value.get(value, {}).pop(watcher, None)
        if not by_value.get(value):
            by_value.pop(value, None)
        if not by_value:
            self._watchers.pop((fields, field), None)

    def _store(self, change: Change) -> None:
        key = change.key
        if change.is_deletion:
            if self._objects.pop(key, None):
                del self._keys[bisect_left(self._keys, key)]
            return
        if key not in self._objects:
            insort(self._keys, key)
        self._objects[key] = change

    def _remember(self, change: Change) -> None:
        self._recent.append(change)
        if len(self._recent) > self._limit:
            forgotten = self._recent.popleft()
            if not self.bugs.forgotten_changes_not_noted:
                self._since = forgotten.version

    def _concerned(self, change: Change) -> Iterator[Watcher]:
        """The watchers of a change: a look at one field spares all others the rest of the work."""
        for (fields, field), by_value in self._watchers.items():
            values = {fields(each).get(field, "") for each in (change.value, change.previous) if each} if field else ("",)
            for value in values:
                yield from by_value.get(value, ())


class WatchCaches:
    """The watch caches of a server. Each kind has one, which is found by any key of the kind.

    Whoever runs the server passes what changes in the store to `observe`, or to single caches, which lag behind each other then.
    """

    def __init__(self, version: int, limit: int = HISTORY_LIMIT, bugs: Bugs = NO_BUGS) -> None:
        self._since, self._limit, self._bugs = version, limit, bugs
        self._progress = Progress(version)
        self._caches: dict[str, WatchCache] = {}

    @classmethod
    def start(cls, limit: int = HISTORY_LIMIT, bugs: Bugs = NO_BUGS) -> Operation[WatchCaches]:
        """Read the whole store."""
        prefix = f"{PREFIX}/"
        response = cast(RangeResponse, (yield RangeRequest(prefix.encode(), end_of_prefix(prefix))))
        assert response.header is not None
        version = response.header.revision
        caches = cls(version, limit, bugs)
        found = changes(Event(EventType.PUT, pair, None) for pair in response.kvs)
        for kind, objects in _by_kind(found).items():
            caches._caches[kind] = caches._new(objects)
        return caches

    @property
    def version(self) -> int:
        """The version up to which the server has seen the store."""
        return self._progress.version

    def of(self, key: str) -> WatchCache:
        """The cache of the kind to which a key belongs, such as /pods/default/web."""
        return self._of_kind(_kind(key))

    def get(self, key: str) -> Object | None:
        """The object under a key as the server has seen it last, or None. It is shared: do not change it."""
        return self.of(key).get(key)

    def read(self, request: RangeRequest) -> RangeResponse | None:
        """Answer a request for a single key with the object that the server has seen last. None if it cannot."""
        key = request.key.decode().removeprefix(PREFIX)
        found = None if request.range_end else self.of(key).stored(key)
        return found and RangeResponse(ResponseHeader(self.version), (found,), count=1)

    def below(self, key: str) -> list[Object]:
        """The objects below a key as the server has seen them last. They are shared: do not change them."""
        cache = self.of(key)
        return [value for each in cache.keys(f"{key}/") if (value := cache.get(each))]

    def stored(self) -> Iterator[KeyValue]:
        """All objects as etcd has them."""
        for cache in self._caches.values():
            yield from cache.all_stored()

    def observe(self, events: Iterable[Event], version: int) -> None:
        """Take all events of the store up to a version, in order. They need `prev_kv`."""
        for kind, made in _by_kind(changes(events)).items():
            self._of_kind(kind).advance(made, made[-1].version)
        if not self._bugs.progress_only_by_own_changes:
            self._progress.version = max(self._progress.version, version)

    def _of_kind(self, kind: str) -> WatchCache:
        if kind not in self._caches:
            self._caches[kind] = self._new()
        return self._caches[kind]

    def _new(self, objects: Iterable[Change] = ()) -> WatchCache:
        return WatchCache(self._since, self._limit, objects, self._progress, self._bugs)


def _kind(key: str) -> str:
    return key.split("/", 2)[1]


def _by_kind(made: Iterable[Change]) -> dict[str, list[Change]]:
    by_kind: dict[str, list[Change]] = {}
    for change in made:
        by_kind.setdefault(_kind(change.key), []).append(change)
    return by_kind
