"""The API servers and their store as one component of the model checker. Each request is served in one atomic step.

The explorer needs immutable, hashable states, but the API server of `impl/` is a mutable object. So the state (`Stored`) is
only the log of writes since the setup, with one entry per store revision. For each request, `_RebuiltServer` rebuilds a store
and an API server from that log, serves the request, and collects the new writes. An API server with a stale watch cache gets
only a prefix of the log.

A log grows without bound. A normalized state therefore keeps only the latest objects, all with the same resourceVersion, and
clients mark their copy as stale as soon as a later one exists (see `normalization`).
"""

import json
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from random import Random
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.model.programs import Done, Program, Work
from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.admission.service_addresses import repair
from kubeproof.impl.apiserver.bootstrap import bootstrap
from kubeproof.impl.apiserver.bugs import NO_BUGS, Bugs
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.server import ApiServer
from kubeproof.impl.apiserver.server_endpoints import register
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.apiserver.watch import Watch
from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.store import Options, Server, StoreError
from kubeproof.impl.store.records import Event as StoreEvent
from kubeproof.impl.store.records import EventType
from kubeproof.impl.store.requests import DeleteRangeRequest, PutRequest, TxnRequest
from kubeproof.impl.store.requests import Request as StoreRequest
from kubeproof.impl.store.requests import Response as StoreResponse

START = 1_767_225_600.0
"""The time at the beginning: 2026-01-01T00:00:00Z."""
FIRST_VERSION = 2
"""The resourceVersion of the initial objects. In a normalized state, it is that of all objects."""
WATCHED = "watch=1"
MAINTENANCE = "MAINTENANCE"
"""The pseudo HTTP method for maintenance of an API server: `restart`, `repair` of Service addresses, or `register ADDRESS`."""
RESTORES = "restores"
"""The budget of restores from a backup that lacks the last write."""
REPEATED = "repeated"
"""The budget of writes that are delivered to a watch cache a second time."""

Changes = tuple[tuple[str, str | None], ...]
"""The keys that one write has changed, each with the stored object, or with None if it was deleted."""


class Sent(NamedTuple):
    """A hashable HTTP request, sent at the time `now` to the API server with the index `server`.

    To model a race inside the API server, the requests in `meanwhile` are served once this one has made `after` writes.
    For a request that reads its object before it writes, which is any but a POST, `after` counts all calls to the store.
    """

    method: str
    url: str
    body: str = ""
    content_type: str = "application/json"
    agent: str = ""
    server: int = 0
    now: float = START
    meanwhile: tuple[Any, ...] = ()
    after: int = 0

    @classmethod
    def from_request(cls, request: Request, server: int = 0, now: float = START) -> Sent:
        """Convert a request to a hashable value."""
        content_type = request.headers.get("content-type", "")
        agent = request.headers.get("user-agent", "")
        return cls(request.method, request.url, request.body.decode(), content_type, agent, server, now)

    def to_request(self) -> Request:
        """Convert the value back to a request."""
        headers = {"content-type": self.content_type, "user-agent": self.agent}
        return Request.to(self.method, self.url, headers, self.body.encode())


RESTART = Sent(MAINTENANCE, "restart")


def make_uid(number: int) -> str:
    """Return the UID of the object that the setup request with this number creates."""
    return f"00000000-0000-4000-8000-{number:012x}"


class Got(NamedTuple):
    """A hashable response: the status code and the JSON text of the body."""

    code: int
    text: str

    @property
    def body(self) -> Any:
        return json.loads(self.text)


Answers = tuple[Got, ...]
"""The responses to the earlier requests of a sequence."""


class Seen(NamedTuple):
    """An event of a watch on a path."""

    path: str
    type: str
    text: str
    version: int


class Opened(NamedTuple):
    """The response to a watch request: the initial events, their version, and the events that a lagging server sends later."""

    first: tuple[Seen, ...]
    version: int
    later: tuple[Seen, ...]


class Stored(NamedTuple):
    """The state of the API servers. `log` has the writes since the setup.

    `seen` has, for each lagging API server, the indexes of the writes that its watch cache has received. `restarted` is the
    number of writes before the last start of server 0, which its watch history therefore lacks.
    """

    log: tuple[Changes, ...] = ()
    seen: tuple[tuple[int, ...], ...] = ()
    restarted: int = 0


class FixedRandom(Random):
    """A stand-in for `Random` that derives generated names and UIDs from one number, so that equal states stay equal."""

    def __init__(self, number: int) -> None:
        super().__init__(0)
        self.number = number

    def getrandbits(self, _bits: int, /) -> int:
        return self.number

    def choice(self, options: Any) -> Any:
        return options[self.number % len(options)]

    def randrange(self, start: int, stop: int | None = None, step: int = 1) -> int:
        first, end = (0, start) if stop is None else (start, stop)
        return first + self.number * step % (end - first)


@dataclass(frozen=True)
class Api(Program):
    """The component that serves all API requests and notifies watchers.

    - `setup` creates the initial objects, and `watches` has the paths that each component watches.
    - `lagging` is the number of additional API servers that receive each write in a separate step. Server 0 never lags.
    - `history` is the number of changes that each watch cache keeps per kind.
    - With `has_backup`, the store may be restored, and `cancels_watches` decides whether clients notice that.
    - `operations` returns the requests that users may send in a state.
    """

    setup: Sequence[Sent | Callable[[Answers], Sent]]
    watches: Mapping[str, Sequence[str]] = field(default_factory=dict)
    bugs: Bugs = NO_BUGS
    lagging: int = 0
    is_normalized: bool = False
    operations: Callable[[View], Iterable[tuple[Event, Sent]]] = lambda _: ()
    history: int = 100
    has_repeated: bool = False
    has_backup: bool = False
    cancels_watches: bool = True
    release: Release = DEFAULT_RELEASE

    def initial(self) -> Stored:
        return Stored(seen=((),) * self.lagging)

    def events(self, state: Stored) -> Iterator[Event]:
        for number, seen in enumerate(state.seen):
            next_write = max(seen, default=-1) + 1
            if next_write < len(state.log):
                yield Event("cache sees a write", (number, next_write))
            if self.has_repeated:
                yield from (Event("cache sees a write again", (number, old), REPEATED) for old in range(next_write))
        if self.has_backup and state.log:
            yield Event("restore", costs=RESTORES)
        for event, sent in self.operations(View(self, state)):
            yield event._replace(argument=sent)

    def do(self, state: Stored, event: Event) -> Work:
        yield from ()  # A step must be a generator, even if it calls no other component.
        if isinstance(event.argument, Sent):
            return self.serve(state, event.argument)
        if event.name == "restore":
            ends = [(name, Seen(path, "ERROR", "{}", 0)) for name, paths in self.watches.items() for path in paths]
            return Done(state._replace(log=state.log[:-1]), notifications=tuple(ends) if self.cancels_watches else ())
        argument: Any = event.argument
        number, write = argument
        seen = [(*received, write) if server == number else received for server, received in enumerate(state.seen)]
        return Done(state._replace(seen=tuple(seen)))

    def serve(self, state: Stored, sent: Sent) -> Done:
        """Serve a request, and notify the components that watch what it has changed."""
        if sent == RESTART:
            return Done(state._replace(restarted=len(state.log)), Got(200, "{}"))
        running = _RebuiltServer(self, state, sent)
        response = running.handle(sent)
        if isinstance(response.body, Watch):
            return Done(state, self._open_watch(running, response.body, sent))
        answer = Got(response.code, json.dumps(self._normalize(response.body), sort_keys=True))
        if not running.made:
            return Done(state, answer)
        log = (*state.log, *running.made)
        return Done(
            state._replace(log=self._squash(log) if self.is_normalized else log), answer, self._collect_notifications(running)
        )

    def observe(self, _state: Stored, _change: object, *, can_wait: bool = True) -> None:  # noqa: ARG002
        raise TypeError("nobody informs the API server")

    @cached_property
    def first(self) -> Mapping[str, str]:
        """The stored objects at the beginning."""
        return _run_setup(self.setup, self.release)

    def _squash(self, log: Iterable[Changes]) -> tuple[Changes, ...]:
        """Merge all writes into one, and omit the changes that were undone."""
        last = dict([change for changes in log for change in changes])
        return (tuple(sorted([(key, data) for key, data in last.items() if self.first.get(key) != data])),)

    def _normalize(self, value: Any) -> Any:
        """Return an object as clients get it: without managedFields, and with the common version if the state is normalized."""
        metadata = value.get("metadata") if isinstance(value, dict) else None
        if not metadata:
            return value
        kept = {name: content for name, content in metadata.items() if name != "managedFields"}
        if self.is_normalized and "resourceVersion" in kept:
            kept["resourceVersion"] = str(FIRST_VERSION)
        items = {"items": [self._normalize(item) for item in value["items"]]} if "items" in value else {}
        return value | {"metadata": kept} | items

    def _encode_events(self, path: str, events: Iterable[Any]) -> Iterator[Seen]:
        for type_, value in events:
            if type_ == "ERROR":
                yield Seen(path, type_, json.dumps(value, sort_keys=True), 0)
            elif type_ != "BOOKMARK":
                shown = self._normalize(value)
                yield Seen(path, type_, json.dumps(shown, sort_keys=True), int(shown["metadata"]["resourceVersion"]))

    def _open_watch(self, running: _RebuiltServer, watch: Watch, sent: Sent) -> Opened:
        path = sent.url.partition(WATCHED)[0].rstrip("&?")
        first = watch.take("")
        version = int(watch.bookmark("").object["metadata"]["resourceVersion"])
        running.catch_up()
        version = FIRST_VERSION if self.is_normalized else version
        return Opened(tuple(self._encode_events(path, first)), version, tuple(self._encode_events(path, watch.take(""))))

    def _collect_notifications(self, running: _RebuiltServer) -> tuple[tuple[str, Seen], ...]:
        seen = {path: tuple(self._encode_events(path, watch.take(""))) for path, watch in running.watches.items()}
        return tuple([(name, event) for name, paths in self.watches.items() for path in paths for event in seen[path]])


class _RebuiltServer:
    """A store and an API server that are rebuilt from a state to serve one request. `made` collects the new writes."""

    def __init__(self, api: Api, state: Stored, sent: Sent) -> None:
        self._api = api
        self._now = sent.now
        self.made: list[Changes] = []
        objects = dict(api.first)
        log = list(state.log)
        if api.is_normalized and log:
            objects |= dict(log.pop())  # type: ignore[arg-type]
        # A new object gets the lowest number that no UID uses yet.
        number = next(
            free
            for free in range(1, 1000)
            if not any(make_uid(free) in (data or "") for data in _list_all_versions(objects, log))
        )
        self.context = Context(timestamp(self._now), FixedRandom(number), bugs=api.bugs)
        self._store = _build_store(objects)
        self._lags = bool(sent.server)
        self._sent = sent
        self._meanwhile = list[Sent]()
        self._calls = 0
        # Replay the log, and start the API server at the point of its last restart.
        started_at = 0 if sent.server else state.restarted
        writes: list[tuple[tuple[StoreEvent, ...], int]] = []
        for number in range(len(log) + 1):
            if number == started_at:
                self._server = self._start_server()
            if number < len(log):
                writes.append((_write(self._store, log[number]), self._store.store.revision))
        seen = state.seen[sent.server - 1] if sent.server else range(started_at, len(log))
        for number in seen:
            self._server.caches.observe(*writes[number])
        self._late = writes[max(seen, default=started_at - 1) + 1 :]
        self.watches: dict[str, Watch] = {}
        if sent.method != "GET":
            paths = dict.fromkeys(path for paths in api.watches.values() for path in paths)
            watcher = self._choose_watch_server()
            for path in paths:
                url = f"{path}{'&' if '?' in path else '?'}{WATCHED}&resourceVersion={self._store.store.revision}"
                request = Request.to("GET", url)
                self.watches[path] = self._run(watcher.handle(request, Context("", self.context.random))).body

    def _choose_watch_server(self) -> ApiServer:
        """Return the API server that serves other components' watches. It never lags: their informers model the delay."""
        if not self._lags:
            return self._server
        self._other = self._start_server()
        return self._other

    def _start_server(self) -> ApiServer:
        caches = self._run(storage.WatchCaches.start(self._api.history, self._api.bugs))
        return ApiServer(caches, bugs=self._api.bugs, settings=Settings(release=self._api.release))

    def handle(self, sent: Sent) -> Response:
        """Serve a request."""
        self._meanwhile = list(sent.meanwhile)
        self._calls = 0
        if sent.method == MAINTENANCE:
            verb, _, address = sent.url.partition(" ")
            self._run(repair(self.context) if verb == "repair" else register(address, self.context))
            return Response(200, {})
        return self._run(self._server.handle(sent.to_request(), self.context))  # type: ignore[no-any-return]

    def catch_up(self) -> None:
        """Deliver the outstanding writes to the watch cache."""
        for events, version in self._late:
            self._server.caches.observe(events, version)

    def _run(self, operation: storage.Operation[Any]) -> Any:
        return storage.run(operation, self._serve_store_request)

    def _serve_store_request(self, request: StoreRequest) -> StoreResponse | StoreError:
        progress = len(self.made) if self._sent.method == "POST" else self._calls
        self._calls += 1
        if self._meanwhile and progress == self._sent.after:
            others = self._meanwhile
            self._meanwhile = []
            for sent in others:
                self.handle(sent)
        applied = self._store.do(request, 0)
        if applied.events:
            self.made.append(tuple([_encode_change(event) for event in applied.events]))
            version = self._store.store.revision
            if not self._lags:
                self._server.caches.observe(applied.events, version)
            elif self.watches:
                self._other.caches.observe(applied.events, version)
        return applied.answer


class View:
    """Read access to the stored objects of a state, for properties and users."""

    def __init__(self, api: Api, state: Stored) -> None:
        self._first = api.first
        self._log = state.log

    def all(self, kind: str) -> list[Object]:
        """Return the objects of a kind, which is named as for kubectl: pods, or shops.example.com."""
        return self.at(FIRST_VERSION + len(self._log), kind)

    def at(self, version: int, kind: str) -> list[Object]:
        """Return the objects of a kind as they were at a version."""
        objects: dict[str, str | None] = dict(self._first)
        for changes in self._log[: version - FIRST_VERSION]:
            objects.update(changes)
        found = sorted((key, data) for key, data in objects.items() if data and key.startswith(f"/registry/{kind}/"))
        return [json.loads(data) for _, data in found]


def _list_all_versions(first: Mapping[str, str], log: Iterable[Changes]) -> list[str | None]:
    return [*first.values(), *(data for changes in log for _, data in changes)]


def _build_store(objects: Mapping[str, str]) -> Server:
    store = Server.alone(Options(max_txn_ops=1 << 20))
    _write(store, tuple(objects.items()))
    return store


def _write(store: Server, changes: Changes) -> tuple[StoreEvent, ...]:
    """Apply changes in one transaction, so that they share a revision."""
    requests = [
        DeleteRangeRequest(key.encode()) if data is None else PutRequest(key.encode(), data.encode()) for key, data in changes
    ]
    return store.do(TxnRequest((), tuple(requests), ()), 0).events


def _encode_change(event: StoreEvent) -> tuple[str, str | None]:
    key = event.kv.key.decode()
    if event.type is EventType.DELETE:
        return key, None
    value = json.loads(event.kv.value)
    value.get("metadata", {}).pop("managedFields", None)  # they make no difference to any program here
    return key, json.dumps(value, sort_keys=True, separators=(",", ":"), ensure_ascii=False)


def _run_setup(setup: Sequence[Sent | Callable[[Answers], Sent]], release: Release) -> Mapping[str, str]:
    """Send the setup requests, which must succeed, to a new API server. Return the stored objects."""
    store = Server.alone()
    server = ApiServer(storage.WatchCaches(store.store.revision), settings=Settings(release=release))
    stored: dict[str, str | None] = {}

    def serve_store_request(request: StoreRequest) -> StoreResponse | StoreError:
        applied = store.do(request, 0)
        if applied.events:
            server.caches.observe(applied.events, store.store.revision)
            stored.update([_encode_change(event) for event in applied.events])
        return applied.answer

    storage.run(bootstrap(server, Context(timestamp(START), Random(0))), serve_store_request)
    answers: Answers = ()
    for number, given in enumerate(setup, 1):
        sent = given if isinstance(given, Sent) else given(answers)
        response = storage.run(
            server.handle(sent.to_request(), Context(timestamp(START), FixedRandom(number))), serve_store_request
        )
        if response.code >= 300:
            problem = f"expected success in the setup, got {response.code}: {response.body.get('message')}"
            raise InvalidInput(f"{sent.method} {sent.url}", None, problem)
        answers = (*answers, Got(response.code, json.dumps(response.body, sort_keys=True)))
    return {key: data for key, data in stored.items() if data}
