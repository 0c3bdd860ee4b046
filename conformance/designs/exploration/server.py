"""The reference's API server as a pure, memoized function from a store and a request to a response and writes.

A request reads only a few parts of the store, such as its object, its namespace and all quotas. The server notes which ones, and
serves the request again only if one of these differs. So it runs a few thousand times for a hundred thousand states.
"""

import json
from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random
from typing import Any

from kubeproof.conformance.designs.exploration.store import Change, Folder, Store, Stores, Version, find_folder
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.admission.dynamic.plugins import CONFIGURED_BY
from kubeproof.impl.apiserver.bootstrap import bootstrap
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.custom.served import DEFINITIONS
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.server import ApiServer
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.apiserver.storage.objects import PREFIX, Object
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.release import Release
from kubeproof.impl.store import requests as etcd
from kubeproof.impl.store.records import Event, EventType

LATEST = 1_000_000
"""The revision of the store as a whole, which only lists show. No version of an object reaches it."""


@dataclass(eq=False)
class Exchange:
    """A request with its outcome."""

    request: Request
    response: Response
    changes: tuple[Change, ...] = ()


@dataclass(eq=False)
class Memo:
    """A request with its outcomes so far, by the time and by the contents of the `parts` of a store that it has ever read."""

    request: Request
    parts: tuple[str | bytes, ...] = ()
    outcomes: dict[tuple[float | Folder | Version | None, ...], Exchange] = field(default_factory=dict)


class _Caches(storage.WatchCaches):
    """Watch caches that never lag, and are made when a request looks at them."""

    def __init__(self, read_folder: Callable[[str], Folder | None], read_key: Callable[[bytes], Version | None]) -> None:
        super().__init__(LATEST)
        self._read_folder = read_folder
        self._read_key = read_key
        self._made: dict[Folder | None, storage.WatchCache] = {}

    def get(self, key: str) -> Object | None:
        """Return one object, without reading its whole folder."""
        version = self._read_key(f"{PREFIX}{key}".encode())
        return version.value if version else None

    def _of_kind(self, kind: str) -> storage.WatchCache:
        folder = self._read_folder(kind)
        if folder not in self._made:
            pairs = [version.pair for version in folder.versions.values() if version.data] if folder else []
            self._made[folder] = self._new(storage.Change(Event(EventType.PUT, pair)) for pair in pairs)
        return self._made[folder]


class Server:
    """Serves each request in one atomic step."""

    def __init__(self, release: Release) -> None:
        self._stores = Stores()
        self._settings = Settings(release=release)
        self._caches = _Caches(self._read_folder, self._read_key)
        self._servers: dict[tuple[storage.WatchCache, ...], ApiServer] = {}
        self._memos: dict[object, Memo] = {}
        # These three belong to the request that is being served.
        self._store = self._stores.empty
        self._read: set[str | bytes] = set()
        self._changes: list[Change] = []

    def bootstrap(self, now: float) -> Store:
        """Return the objects that every cluster has."""
        self._run(self._stores.empty, bootstrap(self._find_api(), Context(timestamp(now), Random(0))))
        return self._store

    def find_memo(self, request: Request) -> Memo:
        """Return the memo that all equal requests share."""
        key = request.method, request.path, request.body, *request.query.items(), None, *request.headers.items()
        if key not in self._memos:
            self._memos[key] = Memo(request)
        return self._memos[key]

    def serve(self, store: Store, memo: Memo, now: float) -> tuple[Exchange, Store]:
        """Return the outcome of a request, and the store after it."""
        exchange = memo.outcomes.get((now, *map(store.parts.get, memo.parts))) or self._compute(store, memo, now)
        for change in exchange.changes:
            store = self._stores.add(store, change.new)
        return exchange, store

    def _compute(self, store: Store, memo: Memo, now: float) -> Exchange:
        self._store = store
        self._read = set()
        api = self._find_api()
        context = Context(timestamp(now), Random(self._make_seed(api, memo.request)), libraries=LIBRARIES)
        response = self._run(store, api.handle(memo.request, context))
        if not self._read.issubset(memo.parts):
            memo.parts = tuple(self._read.union(memo.parts))
            memo.outcomes = {}
        exchange = Exchange(memo.request, response, tuple(self._changes))
        memo.outcomes[now, *map(store.parts.get, memo.parts)] = exchange
        return exchange

    def _find_api(self) -> ApiServer:
        """An API server holds on to the caches of its configuration, so each configuration gets its own server."""
        configuration = tuple(map(self._caches.of, (*CONFIGURED_BY, DEFINITIONS)))
        if configuration not in self._servers:
            self._servers[configuration] = ApiServer(self._caches, settings=self._settings)
        return self._servers[configuration]

    def _make_seed(self, api: ApiServer, request: Request) -> str:
        """Return what a new UID and a generated name are derived from: the name, and how often it has been written."""
        target = api.directory.target(request.path)
        if target is None or request.method in ("GET", "DELETE"):
            return ""
        name = target.name or at(json.loads(request.body), "metadata", "name")
        if not name:
            folder = self._read_folder(target.kind.folder)
            return f"{target.key} {len(folder.versions) if folder else 0}"
        key = target._replace(name=name).key
        version = self._read_key(f"{PREFIX}{key}".encode())
        return f"{key} {version.revision if version else 0}"

    def _run(self, store: Store, operation: storage.Operation[Any]) -> Any:
        self._store = store
        self._changes = []
        return storage.run(operation, self._access_store)

    def _read_folder(self, name: str) -> Folder | None:
        self._read.add(name)
        return self._store.folders.get(name)

    def _read_key(self, key: bytes) -> Version | None:
        self._read.add(key)
        return self._store.get(key)

    def _access_store(self, request: etcd.Request) -> etcd.Response:
        """Respond as etcd does to the two kinds of request that an API server sends: a range, and a compare-and-swap."""
        if isinstance(request, etcd.RangeRequest):
            return self._read_range(request)
        assert isinstance(request, etcd.TxnRequest)
        (compare,) = request.compare
        found = self._read_range(etcd.RangeRequest(compare.key))
        if compare.mod_revision != (found.kvs[0].mod_revision if found.kvs else 0):
            return etcd.TxnResponse(found.header, succeeded=False, responses=(found,))
        (write,) = request.success
        change = self._stores.make_change(self._store, compare.key, write.value if isinstance(write, etcd.PutRequest) else None)
        self._changes.append(change)
        self._store = self._stores.add(self._store, change.new)
        return etcd.TxnResponse(etcd.ResponseHeader(change.new.revision), succeeded=True)

    def _read_range(self, request: etcd.RangeRequest) -> etcd.RangeResponse:
        if request.range_end:
            folder = self._read_folder(find_folder(request.key))
            versions = [each for key, each in folder.versions.items() if request.key <= key < request.range_end] if folder else []
        else:
            versions = [*filter(None, [self._read_key(request.key)])]
        pairs = [version.pair for version in versions if version.data]
        returned = pairs[: request.limit or None]
        return etcd.RangeResponse(etcd.ResponseHeader(LATEST), tuple(returned), len(returned) < len(pairs), len(pairs))
