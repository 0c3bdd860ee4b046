"""The client's side of requests and watches. Responses take time, or do not come at all."""

from collections.abc import Callable, Sequence
from itertools import count
from math import inf

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.watch import Event
from kubeproof.impl.control_plane.api_server import NO_ANSWER
from kubeproof.impl.control_plane.endpoint import Balancer
from kubeproof.impl.control_plane.machine import RESET_MS, Process
from kubeproof.impl.control_plane.messages import Call, Events, Reply

UNKNOWN_CODE = 500
"""From this code on, a request may have been carried out."""
TIMEOUT_S = 30.0
"""The time after which a client gives up a request."""
BACKOFF_S = 1.0
"""The time after which a client opens a watch again that has ended with its connection, with short timeouts."""
BACKOFF_FIRST_S = 0.8
BACKOFF_MAX_S = 30.0
BACKOFF_RESET_S = 120.0
"""client-go doubles that time, adds up to as much again, and starts anew after two minutes (tools/cache/reflector.go)."""
HANDSHAKE_S = 10.0
"""The time after which a client gives up a new connection (client-go, transport/cache.go)."""


Address = Sequence[str] | Balancer
"""The endpoint of the cluster, or API servers that a client tries in turn. A real client has only one of them."""
Shown = Callable[[Request, Events], object]


def get_collection(watch: Request) -> str:
    """Return the plural of the kind that a request watches."""
    return watch.path.rpartition("/")[2]


class RemoteWatch:
    """A watch at a server that is elsewhere (impl/apiserver/watch.py, Watch)."""

    def __init__(self) -> None:
        self.notify: Callable[[], None] = lambda: None
        self.has_ended = False
        self.is_over = False
        """Whether nothing more will come after the pending events."""
        self.pending: list[Event] = []

    def take(self, _now: str) -> list[Event]:
        """The events that have come since the last call."""
        events, self.pending = self.pending, []
        self.has_ended = self.is_over
        return events

    def close(self) -> None:
        """Tell nobody of further events."""
        self.notify = lambda: None


class Connection:
    """Sends the requests of a process to an API server, and connects again when it has lost that."""

    def __init__(self, process: Process, address: Address, shown: Shown, first: int = 0) -> None:
        """`shown` is called with the events of watches."""
        self._process = process
        self._address = address
        self._shown = shown
        self.server = None if isinstance(address, Balancer) else address[first % len(address)]
        """The name of the server in use."""
        self._handshake: int | None = None
        """The request that has opened a connection through the balancer, until the server responds."""
        self._backoffs: dict[str, tuple[float, float]] = {}
        """For each watched path, the last wait and when it began."""
        self._jitter = process.machine.world.stream(f"{process.name}/backoff")
        self._ending: set[int] = set()
        self._numbers = count()
        self._awaited: dict[int, tuple[Request, Callable[[Response], object]]] = {}
        self._watches: dict[int, tuple[Request, RemoteWatch]] = {}
        self._held: dict[int, list[Events]] = {}
        self.late_until: dict[str, float] = {}
        """Until when the events of watches wait, by a part of their path: collections are seen independently of each other."""
        self.last_write: str | None = None
        """The process ends when it has changed an object of this collection."""

    @property
    def is_backing_off(self) -> bool:
        """Whether a watch has broken, and its informer still waits before it opens the next one."""
        return bool(self._ending)

    @property
    def is_holding(self) -> bool:
        """Whether events have arrived that still wait, because their collection is late."""
        return bool(self._held)

    @property
    def watched(self) -> set[str]:
        """The collections that it watches."""
        return {get_collection(request) for request, _ in self._watches.values()}

    def send(self, request: Request, then: Callable[[Response], object], timeout_s: float = TIMEOUT_S) -> None:
        """Send a request. `then` is called with the response, or with NO_ANSWER."""
        number = next(self._numbers)
        self._awaited[number] = request, then
        self._process.connections.steps.client_sends(self._process.name, request)
        self._call(Call(self._process.name, number, request, timeout_s))
        self._process.after(timeout_s, self._give_up, number)

    def open(self, request: Request) -> Response:
        """Open a watch. It is empty at first."""
        number, watch = next(self._numbers), RemoteWatch()
        self._watches[number] = request, watch
        self._call(Call(self._process.name, number, request, TIMEOUT_S))
        return Response(200, watch)

    def _call(self, call: Call) -> None:
        if self.server is None and isinstance(self._address, Balancer):
            self.server = self._address.connect(self._process.name)
            self._handshake = call.number
            self._process.after(min(HANDSHAKE_S, call.timeout_s), self._end_handshake, call.number)
        if self.server is None:
            self._process.after(RESET_MS / 1000, self._refuse, call.number)
        else:
            self._process.send(self.server, call)

    def _end_handshake(self, number: int) -> None:
        connections = self._process.connections
        if self._handshake == number and self.server and connections.is_silent(self._process.name, self.server):
            connections.reset(self._process.name, self.server)

    def _refuse(self, number: int) -> None:
        self._give_up(number)
        if number in self._watches:
            self._back_off(number)

    def _back_off(self, number: int) -> None:
        """End a watch when its informer may open the next one."""
        if number in self._ending:
            return
        self._ending.add(number)
        wait_s = BACKOFF_S
        if not self._process.connections.has_short_timeouts:
            path = self._watches[number][0].path
            now = self._process.machine.now
            last_s, since = self._backoffs.get(path, (0.0, -inf))
            wait_s = BACKOFF_FIRST_S if now - since > BACKOFF_RESET_S else min(2 * last_s, BACKOFF_MAX_S)
            self._backoffs[path] = wait_s, now
            wait_s *= self._jitter.between(100, 200) / 100
        self._process.after(wait_s, self._end, number)

    def receive(self, message: Reply | Events) -> None:
        """Take a message of a server."""
        if message.sender == self.server:
            self._handshake = None
        if isinstance(message, Events):
            self._hold(message)
        elif awaited := self._awaited.pop(message.number, None):
            if self._is_last(awaited[0]):
                self._process.crash()
            else:
                self._answer(*awaited, message.response)
        elif message.number in self._watches:  # the watch was rejected
            self._back_off(message.number)

    def _is_last(self, request: Request) -> bool:
        return request.method != "GET" and self.last_write in request.path.split("/")[1:]

    def disconnected(self, server: str) -> None:
        """Give up what was sent to a server."""
        if server != self.server:
            return
        if isinstance(self._address, Balancer):
            self.server = None
        else:
            self.server = self._address[(self._address.index(server) + 1) % len(self._address)]
        awaited, self._awaited = self._awaited, {}
        for request, then in awaited.values():
            self._answer(request, then, NO_ANSWER)
        for number in self._watches:
            self._back_off(number)

    def _hold(self, message: Events) -> None:
        """Take the events of a watch, when those before them were taken and its collection is not late any more."""
        request, _ = self._watches.get(message.number, (None, None))
        wait = self.late_until.get(get_collection(request), 0.0) - self._process.machine.now if request else 0.0
        if message.number in self._held:
            self._held[message.number].append(message)
        elif wait > 0:
            self._held[message.number] = [message]
            self._process.after(wait, self._release, message.number)
        else:
            self._take(message)

    def _release(self, number: int) -> None:
        for message in self._held.pop(number):
            self._take(message)

    def _take(self, message: Events) -> None:
        if message.number not in self._watches:
            return
        request, watch = self._watches[message.number]
        self._shown(request, message)
        self._process.connections.steps.client_sees(self._process.name, request, message)
        watch.pending += message.events
        watch.is_over = message.has_ended
        if message.has_ended:
            del self._watches[message.number]
        watch.notify()

    def _end(self, number: int) -> None:
        self._ending.discard(number)
        if number in self._watches:
            _, watch = self._watches.pop(number)
            watch.is_over = True
            watch.notify()

    def _give_up(self, number: int) -> None:
        if awaited := self._awaited.pop(number, None):
            self._answer(*awaited, NO_ANSWER)

    def _answer(self, request: Request, then: Callable[[Response], object], response: Response) -> None:
        if response.code >= UNKNOWN_CODE and request.method != "GET":
            self._process.connections.unanswered(request)
        self._process.connections.steps.client_gets(self._process.name, request, response)
        self._process.connections.responded(self._process.name, request, response)
        then(response)
