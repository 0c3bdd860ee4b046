"""Connects the reference's clients, such as its kubelets and informers, to a real API server."""

import json
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from threading import Thread

from urllib3 import BaseHTTPResponse, HTTPConnectionPool
from urllib3.exceptions import HTTPError

from kubeproof.conformance.conform.real_replay.client import JSON
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.watch import INITIAL_EVENTS_END, Event


class Connection:
    """Sends requests as the user of a token."""

    def __init__(self, pool: HTTPConnectionPool, token: str, user_agent: str) -> None:
        self._pool = pool
        self._headers = {"authorization": f"Bearer {token}", "accept": JSON, "user-agent": user_agent}
        self._watches: list[_Watch] = []

    def handle(self, request: Request) -> Response:
        """Send a request. The body of the response to a watch is a stream of events."""
        if request.is_set("watch"):
            return self._watch(request)
        headers = dict(self._headers)
        if request.body:
            headers["content-type"] = request.headers["content-type"]
        response = self._pool.urlopen(request.method, request.url, request.body, headers)
        return Response(response.status, response.json() if JSON in response.headers.get("content-type", "") else None)

    def notify_watchers(self) -> None:
        """Tell the clients which of their watches have news. They are not thread-safe, so the receiving threads must not."""
        for watch in self._watches:
            if watch.events or watch.has_ended:
                watch.notify()

    def _watch(self, request: Request) -> Response:
        events = []
        if request.is_set("sendInitialEvents"):  # Not every release serves that, so a list replaces it.
            query = {"fieldSelector": request.query.get("fieldSelector", "")}
            listed = self.handle(request._replace(query=query)).body
            type_ = {"apiVersion": listed["apiVersion"], "kind": listed["kind"].removesuffix("List")}
            version = {"resourceVersion": listed["metadata"]["resourceVersion"]}
            events = [Event("ADDED", type_ | item) for item in listed["items"]]
            events.append(Event("BOOKMARK", {"metadata": version | {"annotations": INITIAL_EVENTS_END}}))
            request = request._replace(query=query | version | {"watch": "1"})
        response = self._pool.urlopen("GET", request.url, headers=self._headers, preload_content=False, timeout=None)
        self._watches.append(_Watch(response, events))
        return Response(response.status, self._watches[-1])


class _Watch:
    """Receives the events of a watch in a thread, until the server closes it."""

    def __init__(self, response: BaseHTTPResponse, initial: list[Event]) -> None:
        self.notify: Callable[[], None] = lambda: None
        self.has_ended = False
        self.events = deque(initial)
        Thread(target=self._receive, args=(response,), daemon=True).start()

    def take(self, _now: str) -> list[Event]:
        return [self.events.popleft() for _ in range(len(self.events))]

    def _receive(self, response: BaseHTTPResponse) -> None:
        with suppress(HTTPError):
            for line in response:
                self.events.append(Event(**json.loads(line)))
        self.has_ended = True
