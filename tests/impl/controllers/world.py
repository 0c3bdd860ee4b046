"""Controllers and an API server. A test makes the time pass, and sees what each controller has written."""

from collections.abc import Callable, Collection
from typing import Any

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.bugs import NO_BUGS, Bugs
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.requests import Object, Resource
from kubeproof.impl.client.times import seconds, timestamp
from tests.impl.apiserver.client import Client, start_server

START = seconds("2026-01-01T00:00:00Z")


class World(Client):
    """`writes` has the controller, the method and the path of each write that was accepted."""

    def __init__(self, *controllers: Controller, bugs: Bugs = NO_BUGS) -> None:
        super().__init__()
        self.now = START
        self.server = start_server(lambda: timestamp(self.now))
        self.writes: list[tuple[str, str, str]] = []
        self.requests: list[Request] = []
        """All requests of the controllers, except watches."""
        self._interruptions: dict[str, Callable[[], object]] = {}
        self._controllers, self._bugs = controllers, bugs
        self.create("default", "/api/v1/namespaces/default/serviceaccounts")
        self.restart()

    def restart(self) -> None:
        """A new leader begins without memory."""
        self.manager = ControllerManager(self._controllers, self._handle, lambda: None, bugs=self._bugs)

    def settle(self, late: Collection[Resource] = ()) -> None:
        """Let the controllers do what is due now. They do not see changes of collections that are late."""
        for _ in range(1000):
            if not self.manager.update(self.now, late):
                return
            for _ in self.manager.sync(self.now):
                pass
        raise AssertionError("the controllers do not come to rest")

    def pass_time(self, duration: float, late: Collection[Resource] = ()) -> None:
        """Let time pass, and the controllers work whenever something is due."""
        end = self.now + duration
        self.settle(late)
        while (due := self.manager.next_time()) is not None and due <= end:
            self.now = max(due, self.now)
            self.settle(late)
        self.now = end

    def do(self, method: str, path: str, body: Any = None, **headers: str) -> Any:
        """Send a request that must succeed, then let the controllers settle."""
        code, answer = self.send(method, path, body, headers)
        assert code < 300, answer
        self.settle()
        return answer

    def find(self, path: str) -> Object | None:
        """The object at a path, or None."""
        code, answer = self.send("GET", path)
        return answer if code == 200 else None

    def before(self, method: str, interruption: Callable[[], object]) -> None:
        """Call a function just before the next request with this method arrives. A Response that it returns is the response."""
        self._interruptions[method] = interruption

    def fail(self, method: str, times: int) -> None:
        """Let so many of the next requests with this method fail."""

        def refuse() -> Response:
            self.fail(method, times - 1)
            return Response(500, {"message": "the request has timed out"})

        if times:
            self.before(method, refuse)

    def _handle(self, request: Request) -> Response:
        if "watch" not in request.query:
            self.requests.append(request)
            instead = self._interruptions.pop(request.method, lambda: None)()
            if isinstance(instead, Response):
                return instead
        response = self.server.handle(request)
        if request.method != "GET" and response.code < 300:
            self.writes.append((request.headers["user-agent"].partition("/")[2], request.method, request.path))
        return response
