"""An API server as a process: a client of etcd, and the server of all others."""

from collections import deque
from collections.abc import Callable, Sequence
from functools import partial
from itertools import count
from random import Random
from typing import Any, Protocol

from kubeproof.impl.apiserver.access import OPEN, Access
from kubeproof.impl.apiserver.bootstrap import bootstrap
from kubeproof.impl.apiserver.bugs import NO_BUGS, Bugs
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.errors import ApiError, internal_error
from kubeproof.impl.apiserver.libraries import Libraries
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.server import ApiServer
from kubeproof.impl.apiserver.server_endpoints import register
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.apiserver.storage import Operation, StorageError, WatchCaches, compact
from kubeproof.impl.apiserver.storage.changes import changes
from kubeproof.impl.apiserver.storage.watch_cache import HISTORY_LIMIT
from kubeproof.impl.apiserver.watch import Watch
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.control_plane.machine import Action, Connections, Machine, Process
from kubeproof.impl.control_plane.messages import (
    Call,
    Close,
    Events,
    Reply,
    StoreAnswer,
    StoreCall,
    StoreEvents,
    StoreWatch,
)
from kubeproof.impl.etcd.errors import ErrTimeout
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.store import StoreError
from kubeproof.impl.store.requests import RangeRequest, TxnRequest, WatchCreateRequest, WatchResponse

ALL = b"\0"
"""The first key, and as the end of a range: the end of all keys."""
REQUEST_TIMEOUT_S = 60.0
"""The time after which a real release ends a request (--request-timeout)."""
STORE_TIMEOUT_S = 15.0
"""The time after which a request to etcd counts as lost, with short timeouts."""
RETRY_S = 1.0
"""The time between two attempts to read the whole store."""
LATE_S = 3.0
"""Longest wait for a version that the store has not reached (apiserver, pkg/storage/cacher/watch_cache.go)."""
COMPACTION_S = 300.0
"""Old states are removed so often, except for those that are younger than this, unless another time is given
(--etcd-compaction-interval)."""
REGISTRATION_S = 10.0
"""A server registers its address so often (--apiserver-lease-reconciler)."""

NO_ANSWER = Response(504, ApiError(504, "Timeout", "the request took too long, and may have been carried out").status())

WRITES = "PUT", "PATCH"
"""The methods that change what is there."""
FAILURE = 400

Then = Callable[[Any], object]
"""Is given the result of an operation, or the error that has ended it."""


class Observer(Protocol):
    """Sees what API servers answer. Times are those of their clocks."""

    def answered(self, server: str, call: Call, response: Response, begun: float, ended: float) -> None:
        """A request was answered."""

    def proposed(self, call: Call, transaction: TxnRequest) -> None:
        """A server has sent a transaction to etcd for a request."""


class Unobserved:
    """Looks at nothing (Observer)."""

    def answered(self, server: str, call: Call, response: Response, begun: float, ended: float) -> None: ...

    def proposed(self, call: Call, transaction: TxnRequest) -> None: ...


class ApiServerProcess(Process):
    """Everything that it knows is memory: after a start it reads the whole store."""

    def __init__(
        self,
        name: str,
        machine: Machine,
        connections: Connections,
        stores: Sequence[str],
        address: str,
        observer: Observer,
        bugs: Bugs = NO_BUGS,
        compaction_s: float = COMPACTION_S,
        history: int = HISTORY_LIMIT,
        token_key: str = "",
        libraries: Libraries | None = None,
        access: Access = OPEN,
        release: Release = DEFAULT_RELEASE,
        *,
        coordinates_elections: bool = False,
    ) -> None:
        """It remembers `history` changes of each kind."""
        super().__init__(name, machine, connections)
        self.bugs, self.address, self._compaction_s, self._history = bugs, address, compaction_s, history
        self.api: ApiServer | None = None
        """None while it reads the store."""
        self.fails_checks = False
        """Whether an injected fault fails /readyz and /livez, as the loss of etcd would."""
        self.stores = stores
        self._observer, self._token_key, self._libraries = observer, token_key, libraries
        self._access = access
        self._settings = Settings(release=release, coordinates_elections=coordinates_elections)
        self.hooks: list[Process] = []
        """The controllers that run inside of it (post-start hooks)."""
        self.store_timeout_s = STORE_TIMEOUT_S if connections.has_short_timeouts else REQUEST_TIMEOUT_S
        self._random = Random(machine.world.stream(name).below(2**53))
        self._numbers = count()
        """They continue after a restart, so that no response of etcd to the former process is taken for one to this."""
        self.behind_s = 0.0
        """How late it sees the changes of the store."""

    @property
    def store(self) -> str:
        """The name of the member of etcd in use."""
        return self.stores[self._store]

    # ---- the life of a server

    def begin(self) -> None:
        """Read the store."""
        self._operations: dict[int, tuple[Operation[Any], Then, Call | None]] = {}
        self._watches: dict[tuple[str, int], Watch] = {}
        self._noted: dict[tuple[str, int], None] = {}
        self._late: list[tuple[int, Callable[[], object]]] = []
        self._held: deque[StoreEvents] = deque()
        """The changes that it has not seen yet."""
        self._store = 0
        self._load()
        self.after(REGISTRATION_S, self._register)
        self.after(self._compaction_s, self._compact, 0)

    def end(self) -> None:
        """Forget everything."""
        self.api = None
        self.connections.steps.server_ends(self.name)
        for hook in self.hooks:
            hook.crash()

    def pause(self) -> None:
        """Pause it with its controllers."""
        super().pause()
        for hook in self.hooks:
            hook.pause()

    def resume(self) -> None:
        """Resume it with its controllers."""
        super().resume()
        for hook in self.hooks:
            hook.resume()

    def relist(self) -> None:
        """Fill its watch caches anew, as after etcd has cancelled their watches."""
        self.do(self._load)

    def _load(self) -> None:
        """Read the whole store, at the start and when changes are missing. Watches cannot go on."""
        self.api = None
        for key, watch in self._watches.items():
            watch.close()
            self.send(key[0], Events(self.name, key[1], (), True))
        self._watches.clear()
        self._do(WatchCaches.start(self._history, self.bugs), self._loaded)

    def _loaded(self, caches: WatchCaches | Exception) -> None:
        if isinstance(caches, Exception):
            self.after(RETRY_S, self._load)
            return
        self._version = caches.version
        self.api = ApiServer(caches, bugs=self.bugs, access=self._access, settings=self._settings)
        self._follow()
        self._do(self._bootstrap(self.api), lambda _: self._register_now())
        for hook in self.hooks:
            hook.start()

    def _bootstrap(self, api: ApiServer) -> Operation[None]:
        return bootstrap(api, self._context())

    def _follow(self) -> None:
        """Watch the store from the last version that was seen."""
        everything = WatchCreateRequest(ALL, ALL, self._version + 1, prev_kv=True)
        self.send(self.store, StoreWatch(self.name, everything, is_new=True))

    def _compact(self, version: int) -> None:
        """Forget the states that were old the last time. Another server may have done it."""
        self.after(self._compaction_s, self._compact, self._version if self.api else 0)
        if self.api and version:
            self._do(compact(version), lambda _: None)

    def _register(self) -> None:
        self.after(REGISTRATION_S, self._register)
        if self.api:
            self._register_now()

    def _register_now(self) -> None:
        self._do(register(self.address, self._context()), lambda _: None)

    def _context(self) -> Context:
        return Context(
            timestamp(self.machine.wall),
            self._random,
            bugs=self.bugs,
            token_key=self._token_key,
            is_simulated=True,
            libraries=self._libraries,
        )

    # ---- messages

    def receive(self, message: Any) -> None:
        """Take a request of a client, or an answer of etcd."""
        if isinstance(message, StoreAnswer | StoreEvents):
            self.connections.steps.server_gets(self.name, message)
        match message:
            case Call():
                self.peers[message.sender] = None
                self._serve(message, self.machine.now)
            case StoreAnswer(_, number, answer):
                if found := self._operations.pop(number, None):
                    self._go_on(*found, answer)
            case StoreEvents() if self.behind_s or self._held:
                self._held.append(message)
                self.after(self.behind_s, lambda: self._observe(self._held.popleft()))
            case StoreEvents():
                self._observe(message)
            case Close(client, number):
                if watch := self._watches.pop((client, number), None):
                    watch.close()

    def disconnected(self, peer: str) -> None:
        """Let another member of etcd go on, or forget the watches of a client."""
        if peer == self.store:
            self._store = (self._store + 1) % len(self.stores)
            operations, self._operations = self._operations, {}
            if self.api:
                self.after(RETRY_S, self._follow_again, self.api)
            for found in operations.values():
                self._go_on(*found, ErrTimeout())
        for key in [key for key in self._watches if key[0] == peer]:
            self._watches.pop(key).close()

    def _follow_again(self, api: ApiServer) -> None:
        """Go on, unless the whole store was read meanwhile."""
        if self.api is api:
            self._follow()

    def _observe(self, message: StoreEvents) -> None:
        """Take the changes of the store, and pass them on."""
        if self.api is None or message.sender != self.store:
            return
        for response in message.responses:
            if response.canceled or self._lacks_previous_value(response):
                self._load()
                return
            if response.events:
                self._version = max(self._version, response.events[-1].kv.mod_revision)
                self.api.caches.observe(response.events, self._version)
        self._flush()
        late, self._late = self._late, []
        for version, again in late:
            if version <= self._version:
                again()
            else:
                self._late.append((version, again))

    def _lacks_previous_value(self, response: WatchResponse) -> bool:
        """Whether a new change has no previous value, without which an update looks like a creation, and a deletion is lost.

        The real server then ends the watches of that kind and lists it again (apiserver, pkg/storage/etcd3/event.go, parseEvent).
        This one has a single watch for all kinds.
        """
        return any(change.version > self._version and change.lacks_previous for change in changes(response.events))

    # ---- requests

    def after_stall(self, waiting: list[Action]) -> list[Action]:
        """Leave out requests that came while the server stood still: their clients may have been replaced meanwhile.

        That is a part of fencing. A real API server carries them out.
        """
        if not self.connections.is_fenced:
            return waiting
        calls = [each for each in waiting if each[2] and isinstance(each[2][0], Call)]
        for sender in {each[2][0].sender: None for each in calls}:
            self.connections.reset(self.name, sender)
        return [each for each in waiting if each not in calls]

    def _serve(self, call: Call, begun: float, *, waits: bool = True) -> None:
        if self.api is None:
            error = ApiError(429, "TooManyRequests", "storage is (re)initializing", retry_after=1)
            self._respond(None, call, begun, False, Response(error.code, error.status()))
            return
        self._do(_answer(self.api, call.request, self._context), partial(self._respond, self.api, call, begun, waits), call)

    def _respond(self, api: ApiServer | None, call: Call, begun: float, waits: bool, result: Response | Exception) -> None:
        if isinstance(result, Exception):
            result = Response(500, internal_error(str(result)).status())
        if self.machine.now > begun + call.timeout_s:
            result = NO_ANSWER
        if result.awaited_version and waits:
            self._wait(result.awaited_version, partial(self._serve, call, begun, waits=False))
            return
        self._observer.answered(self.name, call, result, begun + self.machine.ahead_s, self.machine.wall)
        if isinstance(result.body, Watch) and api is not self.api:
            self.send(call.sender, Events(self.name, call.number, (), True))  # the caches of the watch get no more changes
        elif isinstance(result.body, Watch):
            key, watch = (call.sender, call.number), result.body
            self._watches[key] = watch
            watch.notify = partial(self._note, key)
            self._show(key, watch)
        else:
            self.send(call.sender, Reply(self.name, call.number, result))
        self.connections.steps.server_responds(self.name, call, result)

    def _wait(self, version: int, again: Callable[[], object]) -> None:
        """Call again when the version is there, or after the longest wait."""
        entry = version, again
        self._late.append(entry)
        self.after(LATE_S, self._late_is_over, entry)

    def _late_is_over(self, entry: tuple[int, Callable[[], object]]) -> None:
        if entry in self._late:
            self._late.remove(entry)
            entry[1]()

    def _note(self, key: tuple[str, int]) -> None:
        self._noted[key] = None

    def _flush(self) -> None:
        """Send the events of watches."""
        noted, self._noted = self._noted, {}
        for key in noted:
            if watch := self._watches.get(key):
                self._show(key, watch)

    def _show(self, key: tuple[str, int], watch: Watch) -> None:
        """Send the events of a watch. Without events the client learns that the watch is open."""
        events = watch.take(timestamp(self.machine.wall))
        self.send(key[0], Events(self.name, key[1], tuple(events), watch.has_ended))
        if watch.has_ended:
            del self._watches[key]

    # ---- operations on the store

    def _do(self, operation: Operation[Any], then: Then, call: Call | None = None) -> None:
        self._go_on(operation, then, call, None)

    def _go_on(self, operation: Operation[Any], then: Then, call: Call | None, answer: Any) -> None:
        """Take an operation to its next request to etcd, or to its end."""
        try:
            request = operation.throw(answer) if isinstance(answer, StoreError) else operation.send(answer)
        except StopIteration as end:
            then(end.value)
        except (StoreError, StorageError, ApiError) as error:
            then(error)
        else:
            number = next(self._numbers)
            self._operations[number] = operation, then, call
            if call and isinstance(request, TxnRequest):
                self._observer.proposed(call, request)
            message = StoreCall(self.name, number, request)
            self.connections.steps.server_asks(self.name, call, message)
            self.send(self.store, message)
            self.after(self.store_timeout_s, self._time_out, number)

    def _time_out(self, number: int) -> None:
        if found := self._operations.pop(number, None):
            self._go_on(*found, ErrTimeout())


def _answer(api: ApiServer, request: Request, context: Callable[[], Context]) -> Operation[Response]:
    """Answer a request. Writes begin with what the server has seen of the object, which spares asking etcd.

    That never decides: what is rejected on it, or changes nothing, is tried again on the newest state, as in the real server
    (storage/writes.py).
    """
    if request.method not in WRITES:
        return (yield from api.handle(request, context()))
    operation, has_written = api.handle(request, context()), False
    answer: Any = None
    try:
        while True:
            asked = operation.throw(answer) if isinstance(answer, StoreError) else operation.send(answer)
            seen = api.caches.read(asked) if isinstance(asked, RangeRequest) and not has_written else None
            has_written |= isinstance(asked, TxnRequest)
            try:
                answer = seen or (yield asked)
            except StoreError as error:
                answer = error
    except StopIteration as end:
        response: Response = end.value
    return response if has_written and response.code < FAILURE else (yield from api.handle(request, context()))
