"""The port of an API server: clients that live outside the simulated world reach it there."""

from collections.abc import Callable
from itertools import count

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.control_plane.api_server import NO_ANSWER, ApiServerProcess
from kubeproof.impl.control_plane.connection import TIMEOUT_S, RemoteWatch
from kubeproof.impl.control_plane.machine import Process
from kubeproof.impl.control_plane.messages import Call, Close, Events, Reply

Then = Callable[[Response], object]


class Port(Process):
    """It is on the machine of its server: whatever separates that from others, clients reach it as long as it is up."""

    def __init__(self, server: ApiServerProcess) -> None:
        super().__init__(f"{server.name}-port", server.machine, server.connections)
        self._server, self._numbers = server.name, count()
        self._awaited: dict[int, Then] = {}
        self._watches: dict[int, RemoteWatch] = {}

    def ask(self, request: Request, then: Then) -> int:
        """Pass on a request. `then` is called with the response, or with NO_ANSWER. The body of a watch is a RemoteWatch."""
        number = next(self._numbers)
        if self.is_running:
            self._awaited[number] = then
            self.do(self.send, self._server, Call(self.name, number, request, TIMEOUT_S))
            self.after(TIMEOUT_S, self._give_up, number)
        else:
            then(NO_ANSWER)
        return number

    def close(self, number: int) -> None:
        """End the watch that a request has opened."""
        if self._watches.pop(number, None):
            self.do(self.send, self._server, Close(self.name, number))

    def receive(self, message: Reply | Events) -> None:
        """Take a message of the server."""
        then = self._awaited.pop(message.number, None)
        if isinstance(message, Reply):
            if then:
                then(message.response)
            return
        if then:
            watch = self._watches[message.number] = RemoteWatch()
            then(Response(200, watch))
        if found := self._watches.get(message.number):
            found.pending += message.events
            found.is_over = message.has_ended
            found.notify()

    def disconnected(self, _server: str) -> None:
        """Give up what the server has not answered."""
        self.end()

    def end(self) -> None:
        """Leave no client without an answer."""
        awaited, self._awaited = self._awaited, {}
        for then in awaited.values():
            then(NO_ANSWER)
        watches, self._watches = self._watches, {}
        for watch in watches.values():
            watch.is_over = True
            watch.notify()

    def _give_up(self, number: int) -> None:
        if then := self._awaited.pop(number, None):
            then(NO_ANSWER)
