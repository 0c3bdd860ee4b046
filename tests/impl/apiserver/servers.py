"""Several API servers on one store, which see its changes when the test lets them."""

import json
from collections.abc import Iterator
from random import Random
from typing import Any

from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.bootstrap import bootstrap
from kubeproof.impl.apiserver.bugs import Bugs
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.server import ApiServer
from kubeproof.impl.store import Server, StoreError
from kubeproof.impl.store.records import Event
from kubeproof.impl.store.requests import Request as StoreRequest
from kubeproof.impl.store.requests import Response as StoreResponse
from kubeproof.impl.store.requests import TxnRequest


class Servers:
    """`bugs` are names of switches. A server sees the cluster as it was at its start until it catches up.

    It remembers two changes of each kind.
    """

    def __init__(self, *bugs: str) -> None:
        self.bugs = Bugs(**dict.fromkeys(bugs, True))
        self.second = 0
        self._store, self._random = Server.alone(), Random(1)
        self._events: list[Event] = []
        self.before_next_write: list[tuple[str, str, Any]] = []
        """The requests that server 1 serves just before the next write reaches the store."""
        self.run(bootstrap(self._started(), self.context()))
        self._apis = [self._started(), self._started()]

    def context(self) -> Context:
        return Context(f"2026-01-01T00:{self.second // 60:02}:{self.second % 60:02}Z", self._random, bugs=self.bugs)

    def send(self, number: int, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        """Send a request to one of the servers."""
        headers = {"Content-Type": "application/merge-patch+json"} if method == "PATCH" else {}
        request = Request.to(method, path, headers, b"" if body is None else json.dumps(body).encode())
        response = self.handle(number, request)
        return response.code, response.body

    def handle(self, number: int, request: Request) -> Response:
        return self.run(self._apis[number].handle(request, self.context()))

    def begin(self, number: int, path: str, body: Any, key: str) -> Iterator[None]:
        """Create an object, with a pause after a write under this key of the store."""
        request = Request.to("POST", path, body=json.dumps(body).encode())
        operation = self._apis[number].handle(request, self.context())
        answer: Any = None
        while True:
            try:
                sent = operation.throw(answer) if isinstance(answer, StoreError) else operation.send(answer)
            except StopIteration:
                return
            before = len(self._events)
            answer = self._answer(sent)
            if any(event.kv.key.decode().startswith(f"/registry{key}") for event in self._events[before:]):
                yield

    def catch_up(self, number: int, version: int | None = None) -> None:
        """Let a server see everything that has happened up to a version. It is shown again what it has seen already."""
        version = version or self._store.store.revision
        events = [event for event in self._events if event.kv.mod_revision <= version]
        self._apis[number].caches.observe(events, version)

    def restart(self, number: int) -> None:
        self._apis[number] = self._started()

    def _started(self) -> ApiServer:
        return ApiServer(self.run(storage.WatchCaches.start(2, self.bugs)), bugs=self.bugs)

    def run[Result](self, operation: storage.Operation[Result]) -> Result:
        return storage.run(operation, self._answer)

    def _answer(self, request: StoreRequest) -> StoreResponse | StoreError:
        if isinstance(request, TxnRequest):
            rivals = self.before_next_write
            self.before_next_write = []
            for rival in rivals:
                assert self.send(1, *rival)[0] < 300
        applied = self._store.do(request, 0)
        self._events += applied.events
        return applied.answer
