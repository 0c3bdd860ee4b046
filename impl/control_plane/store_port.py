"""The port of a member of etcd: clients that live outside the simulated world reach it there (see port.py)."""

from collections.abc import Callable
from itertools import count

from kubeproof.impl.control_plane.etcd import EtcdProcess
from kubeproof.impl.control_plane.machine import Process
from kubeproof.impl.control_plane.messages import StoreAnswer, StoreCall, StoreEvents, StoreWatch, StoreWindow
from kubeproof.impl.etcd.errors import ErrStopped
from kubeproof.impl.etcd.requests import Request, Response
from kubeproof.impl.store import StoreError
from kubeproof.impl.store.requests import WatchRequest, WatchResponse

Then = Callable[[Response | StoreError], object]


class StorePort(Process):
    """Passes on requests. Those without an answer end with ErrStopped: they may have been carried out."""

    def __init__(self, member: EtcdProcess) -> None:
        super().__init__(f"{member.name}-port", member.machine, member.connections)
        self._member, self._numbers, self._streams = member, count(), count(1)
        self._awaited: dict[int, Then] = {}

    def ask(self, request: Request, then: Then) -> None:
        """Send a request to the member."""
        if not self.is_running:
            then(ErrStopped())
            return
        number = next(self._numbers)
        self._awaited[number] = then
        self.do(self.send, self._member.name, StoreCall(self.name, number, request))

    def open(self, notify: Callable[[], None]) -> StoreStream:
        """Open a watch stream. `notify` is called when it has responses, or has ended."""
        stream = StoreStream(f"{self.name}/{next(self._streams)}", self._member, notify)
        stream.start()
        stream.has_ended = not stream.is_running
        return stream

    def receive(self, message: StoreAnswer) -> None:
        """Take an answer of the member."""
        if then := self._awaited.pop(message.number, None):
            then(message.answer)

    def disconnected(self, _member: str) -> None:
        """Give up what the member has not answered."""
        self.end()

    def end(self) -> None:
        """Leave no client without an answer."""
        awaited, self._awaited = self._awaited, {}
        for then in awaited.values():
            then(ErrStopped())


class StoreStream(Process):
    """A watch stream of a client, with a connection of its own."""

    def __init__(self, name: str, member: EtcdProcess, notify: Callable[[], None]) -> None:
        super().__init__(name, member.machine, member.connections)
        self.has_ended = False
        self.responses: list[WatchResponse] = []
        self._member, self._notify = member.name, notify

    def request(self, request: WatchRequest) -> None:
        """Send a request on the stream."""
        self.do(self.send, self._member, StoreWatch(self.name, request))

    def read(self, *, is_reading: bool) -> None:
        """Stop to read responses, or go on."""
        self.do(self.send, self._member, StoreWindow(self.name, is_reading))

    def receive(self, message: StoreEvents) -> None:
        """Take responses of the member."""
        self.responses += message.responses
        self._notify()

    def disconnected(self, _member: str) -> None:
        """End with the connection."""
        self.crash()

    def end(self) -> None:
        """Let the client know."""
        self.has_ended = True
        self._notify()
