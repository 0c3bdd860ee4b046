"""The API servers of a cluster with their store, as one component: a request is served in one step.

The state is what was written since the beginning, one entry for each version of the store. An API server that lags has seen only
the first of them. The servers and the store are made anew for each step. If the state is normalized, it has only the latest
objects, which all have the same version: then no state grows, and clients call a version old as soon as a newer one exists.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from random import Random
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.model.programs import Done, Program, Work
from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.admission.service_addresses import repair
from kubeproof.impl.apiserver.bootstrap import bootstrap
from kubeproof.impl.apiserver.bugs import NO_BUGS, Bugs
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.server import ApiServer
from kubeproof.impl.apiserver.server_endpoints import register
from kubeproof.impl.apiserver.watch import Watch
from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.store import Options, Server, StoreError
from kubeproof.impl.store.records import Event as StoreEvent
from kubeproof.impl.store.records import EventType
from kubeproof.impl.store.requests import DeleteRangeRequest, PutRequest, TxnRequest
from kubeproof.impl.store.requests import Request as StoreRequest
from kubeproof.impl.store.requests import Response as StoreResponse

START = 1_767_225_600.0
"""The time at the beginning: 2026-01-01T00:00:00Z."""
FIRST_VERSION = 2
"""The version of the objects that there are at the beginning; of all, if the state is normalized."""
WATCHED = "watch=1"
MAINTENANCE = "MAINTENANCE"
"""The method of what operators do with an API server: `restart`, `repair` of addresses, or `register` with its own."""
RESTORES = "restores"
"""The budget of restores from a backup that lacks the last write."""
REPEATED = "repeated"
"""The budget of writes that an API server is shown again."""

Changes = tuple[tuple[str, str | None], ...]
"""The keys that one write has changed, with the stored objects; None if they are gone."""


class Sent(NamedTuple):
    """A request, to the API server of a number. `now` is the time.

    Others may come `meanwhile`: after as many writes of this one as `after` says.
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
    def of(cls, request: Request, server: int = 0, now: float = START) -> Sent:
        """A request as a value."""
        kind = request.headers.get("content-type", "")
        agent = request.headers.get("user-agent", "")
        return cls(request.method, request.url, request.body.decode(), kind, agent, server, now)

    def request(self) -> Request:
        """The request for the API server."""
        headers = {"content-type": self.content_type, "user-agent": self.agent}
        return Request.to(self.method, self.url, headers, self.body.encode())


RESTART = Sent(MAINTENANCE, "restart")


def uid(number: int) -> str:
    """The uid of the object that the request of this number in the setup has made."""
    return f"00000000-0000-4000-8000-{number:012x}"


class Got(NamedTuple):
    """A response: the code, and the text of the object."""

    code: int
    text: str

    @property
    def body(self) -> Any:
        return json.loads(self.text)


Answers = tuple[Got, ...]
"""The responses to the requests before."""


class Seen(NamedTuple):
    """An event of a watch on a path."""

    path: str
    type: str
    text: str
    version: int


class Opened(NamedTuple):
    """The response to a watch: the objects at the beginning, the version, and the events that come later."""

    first: tuple[Seen, ...]
    version: int
    later: tuple[Seen, ...]


class Stored(NamedTuple):
    """What was written since the beginning, and for each API server that lags, the numbers of the writes that it was shown.

    `restarted` is the number of writes before the last start of server 0, which are not in its memory.
    """

    log: tuple[Changes, ...] = ()
    seen: tuple[tuple[int, ...], ...] = ()
    restarted: int = 0


class Numbers(Random):
    """Gives new objects the lowest number that is free, instead of random names and uids."""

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
    """`setup` makes the objects that there are at the beginning. `watches` has the paths that each program watches. `lagging`
    API servers see each write in a step of its own; server 0 sees all at once. All remember `history` changes of each kind.
    If it `has_backup`, the store may be restored; `cancels_watches` decides whether clients notice.

    `operations` are what users may do with the objects of a state.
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

    def initial(self) -> Stored:
        return Stored(seen=((),) * self.lagging)

    def events(self, state: Stored) -> Iterator[Event]:
        for number, seen in enumerate(state.seen):
            following = max(seen, default=-1) + 1
            if following < len(state.log):
                yield Event("cache sees a write", (number, following))
            if self.has_repeated:
                yield from (Event("cache sees a write again", (number, old), REPEATED) for old in range(following))
        if self.has_backup and state.log:
            yield Event("restore", costs=RESTORES)
        for event, sent in self.operations(View(self, state)):
            yield event._replace(argument=sent)

    def do(self, state: Stored, event: Event) -> Work:
        yield from ()
        if isinstance(event.argument, Sent):
            return self.serve(state, event.argument)
        if event.name == "restore":
            ends = [(name, Seen(path, "ERROR", "{}", 0)) for name, paths in self.watches.items() for path in paths]
            return Done(state._replace(log=state.log[:-1]), notifications=tuple(ends) if self.cancels_watches else ())
        argument: Any = event.argument
        number, write = argument
        return Done(state._replace(seen=tuple([(*each, write) if at == number else each for at, each in enumerate(state.seen)])))

    def serve(self, state: Stored, sent: Sent) -> Done:
        """Answer a request, and inform those who watch what it has changed."""
        if sent == RESTART:
            return Done(state._replace(restarted=len(state.log)), Got(200, "{}"))
        running = _Running(self, state, sent)
        response = running.handle(sent)
        if isinstance(response.body, Watch):
            return Done(state, self._opened(running, response.body, sent))
        answer = Got(response.code, json.dumps(self._shown(response.body), sort_keys=True))
        if not running.made:
            return Done(state, answer)
        log = (*state.log, *running.made)
        return Done(state._replace(log=self._merged(log) if self.is_normalized else log), answer, self._notifications(running))

    def observe(self, _state: Stored, _change: object, *, can_wait: bool = True) -> None:  # noqa: ARG002
        raise TypeError("nobody informs the API server")

    @cached_property
    def first(self) -> Mapping[str, str]:
        """The stored objects at the beginning."""
        return _first(self.setup)

    def _merged(self, log: Iterable[Changes]) -> tuple[Changes, ...]:
        """All changes as one, without those that were undone."""
        last = dict([change for changes in log for change in changes])
        return (tuple(sorted([(key, data) for key, data in last.items() if self.first.get(key) != data])),)

    def _shown(self, value: Any) -> Any:
        """An object as clients see it. If the state is normalized, all have the same version."""
        metadata = value.get("metadata") if isinstance(value, dict) else None
        if not metadata:
            return value
        kept = {name: each for name, each in metadata.items() if name != "managedFields"}
        if self.is_normalized and "resourceVersion" in kept:
            kept["resourceVersion"] = str(FIRST_VERSION)
        items = {"items": [self._shown(each) for each in value["items"]]} if "items" in value else {}
        return value | {"metadata": kept} | items

    def _seen(self, path: str, events: Iterable[Any]) -> Iterator[Seen]:
        for type_, value in events:
            if type_ == "ERROR":
                yield Seen(path, type_, json.dumps(value, sort_keys=True), 0)
            elif type_ != "BOOKMARK":
                shown = self._shown(value)
                yield Seen(path, type_, json.dumps(shown, sort_keys=True), int(shown["metadata"]["resourceVersion"]))

    def _opened(self, running: _Running, watch: Watch, sent: Sent) -> Opened:
        path = sent.url.partition(WATCHED)[0].rstrip("&?")
        first = watch.take("")
        version = int(watch.bookmark("").object["metadata"]["resourceVersion"])
        running.catch_up()
        version = FIRST_VERSION if self.is_normalized else version
        return Opened(tuple(self._seen(path, first)), version, tuple(self._seen(path, watch.take(""))))

    def _notifications(self, running: _Running) -> tuple[tuple[str, Seen], ...]:
        seen = {path: tuple(self._seen(path, watch.take(""))) for path, watch in running.watches.items()}
        return tuple([(name, each) for name, paths in self.watches.items() for path in paths for each in seen[path]])


class _Running:
    """The store and the API server that serves a request. `made` are the writes that it makes."""

    def __init__(self, api: Api, state: Stored, sent: Sent) -> None:
        self._api = api
        self._now = sent.now
        self.made: list[Changes] = []
        first = dict(api.first)
        log = list(state.log)
        if api.is_normalized and log:
            first |= dict(log.pop())  # type: ignore[arg-type]
        number = next(each for each in range(1, 1000) if not any(uid(each) in (data or "") for data in _all(first, log)))
        self.context = Context(timestamp(self._now), Numbers(number), bugs=api.bugs)
        self._store = _store(first)
        self._lags = bool(sent.server)
        self._sent = sent
        self._meanwhile = list[Sent]()
        begins = 0 if sent.server else state.restarted
        writes: list[tuple[tuple[StoreEvent, ...], int]] = []
        for number in range(len(log) + 1):
            if number == begins:
                self._server = self._started()
            if number < len(log):
                writes.append((_write(self._store, log[number]), self._store.store.revision))
        seen = state.seen[sent.server - 1] if sent.server else range(begins, len(log))
        for number in seen:
            self._server.caches.observe(*writes[number])
        self._late = writes[max(seen, default=begins - 1) + 1 :]
        self.watches: dict[str, Watch] = {}
        if sent.method != "GET":
            paths = dict.fromkeys(path for paths in api.watches.values() for path in paths)
            watcher = self._watcher()
            for path in paths:
                url = f"{path}{'&' if '?' in path else '?'}{WATCHED}&resourceVersion={self._store.store.revision}"
                request = Request.to("GET", url)
                self.watches[path] = self._run(watcher.handle(request, Context("", self.context.random))).body

    def _watcher(self) -> ApiServer:
        """The API server by which others see the writes. What is late for them is late at their informers."""
        if not self._lags:
            return self._server
        self._other = self._started()
        return self._other

    def _started(self) -> ApiServer:
        return ApiServer(self._run(storage.WatchCaches.start(self._api.history, self._api.bugs)), bugs=self._api.bugs)

    def handle(self, sent: Sent) -> Response:
        """Answer a request."""
        self._meanwhile = list(sent.meanwhile)
        if sent.method == MAINTENANCE:
            verb, _, address = sent.url.partition(" ")
            self._run(repair(self.context) if verb == "repair" else register(address, self.context))
            return Response(200, {})
        return self._run(self._server.handle(sent.request(), self.context))  # type: ignore[no-any-return]

    def catch_up(self) -> None:
        """Let the API server see all writes."""
        for events, version in self._late:
            self._server.caches.observe(events, version)

    def _run(self, operation: storage.Operation[Any]) -> Any:
        return storage.run(operation, self._answer)

    def _answer(self, request: StoreRequest) -> StoreResponse | StoreError:
        if self._meanwhile and len(self.made) == self._sent.after:
            others = self._meanwhile
            self._meanwhile = []
            for sent in others:
                self.handle(sent)
        applied = self._store.do(request, 0)
        if applied.events:
            self.made.append(tuple([_change(event) for event in applied.events]))
            version = self._store.store.revision
            if not self._lags:
                self._server.caches.observe(applied.events, version)
            elif self.watches:
                self._other.caches.observe(applied.events, version)
        return applied.answer


class View:
    """The objects of a state, as the newest writes have left them."""

    def __init__(self, api: Api, state: Stored) -> None:
        self._first = api.first
        self._log = state.log

    def all(self, kind: str) -> list[Object]:
        """The objects of a kind, named as for kubectl: pods, or shops.example.com."""
        return self.at(FIRST_VERSION + len(self._log), kind)

    def at(self, version: int, kind: str) -> list[Object]:
        """The objects that there were at a version."""
        objects: dict[str, str | None] = dict(self._first)
        for changes in self._log[: version - FIRST_VERSION]:
            objects.update(changes)
        found = sorted((key, data) for key, data in objects.items() if data and key.startswith(f"/registry/{kind}/"))
        return [json.loads(data) for _, data in found]


def _all(first: Mapping[str, str], log: Iterable[Changes]) -> list[str | None]:
    return [*first.values(), *(data for changes in log for _, data in changes)]


def _store(objects: Mapping[str, str]) -> Server:
    store = Server.alone(Options(max_txn_ops=1 << 20))
    _write(store, tuple(objects.items()))
    return store


def _write(store: Server, changes: Changes) -> tuple[StoreEvent, ...]:
    """Make changes at one version."""
    requests = [
        DeleteRangeRequest(key.encode()) if data is None else PutRequest(key.encode(), data.encode()) for key, data in changes
    ]
    return store.do(TxnRequest((), tuple(requests), ()), 0).events


def _change(event: StoreEvent) -> tuple[str, str | None]:
    key = event.kv.key.decode()
    if event.type is EventType.DELETE:
        return key, None
    value = json.loads(event.kv.value)
    value.get("metadata", {}).pop("managedFields", None)  # they make no difference to any program here
    return key, json.dumps(value, sort_keys=True, separators=(",", ":"), ensure_ascii=False)


def _first(setup: Sequence[Sent | Callable[[Answers], Sent]]) -> Mapping[str, str]:
    """The stored objects after requests that must succeed."""
    store = Server.alone()
    server = ApiServer(storage.WatchCaches(store.store.revision))
    stored: dict[str, str | None] = {}

    def answer(request: StoreRequest) -> StoreResponse | StoreError:
        applied = store.do(request, 0)
        if applied.events:
            server.caches.observe(applied.events, store.store.revision)
            stored.update([_change(event) for event in applied.events])
        return applied.answer

    storage.run(bootstrap(server, Context(timestamp(START), Random(0))), answer)
    answers: Answers = ()
    for number, given in enumerate(setup, 1):
        sent = given if isinstance(given, Sent) else given(answers)
        response = storage.run(server.handle(sent.request(), Context(timestamp(START), Numbers(number))), answer)
        if response.code >= 300:
            problem = f"expected success in the setup, got {response.code}: {response.body.get('message')}"
            raise InvalidInput(f"{sent.method} {sent.url}", None, problem)
        answers = (*answers, Got(response.code, json.dumps(response.body, sort_keys=True)))
    return {key: data for key, data in stored.items() if data}
