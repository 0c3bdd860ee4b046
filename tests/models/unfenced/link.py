"""The proxy between one leader and the API server. Unlike the gate of a replay, it passes on all that a script does not hold."""

import json
import re
import ssl
from collections.abc import Callable
from queue import SimpleQueue
from threading import Event, Lock
from typing import NamedTuple
from urllib.parse import parse_qsl, urlencode

from urllib3 import HTTPConnectionPool

from kubeproof.conformance.conform.real_replay.client import JSON
from kubeproof.conformance.conform.real_replay.gate import NO_RESPONSE
from kubeproof.conformance.conform.real_replay.proxy import FORWARDED_HEADERS, Handler, Proxy
from kubeproof.conformance.record.kubernetes.client import stream_lines
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client import requests
from tests.models.unfenced.watches import Feed, Mirror
from tests.timing import TIMEOUT_S

RESOURCES = (
    requests.DEPLOYMENTS,
    requests.REPLICA_SETS,
    requests.STATEFUL_SETS,
    requests.DAEMON_SETS,
    requests.CONTROLLER_REVISIONS,
    requests.CRON_JOBS,
    requests.JOBS,
    requests.PODS,
    requests.PERSISTENT_VOLUME_CLAIMS,
    requests.CONFIG_MAPS,
    requests.SERVICES,
    requests.ENDPOINTS,
    requests.ENDPOINT_SLICES,
    requests.NODES,
)
"""The resources whose events can be held, and whose objects are removed after a script."""
CHATTER = re.compile(r"/kube-system/leases|/events\b")


class Exchange(NamedTuple):
    """A request that has reached the API server."""

    method: str
    path: str
    response: Response


class HeldRequest:
    """The next request with a method, and a path in which a regular expression is found. It outlives its sender."""

    def __init__(self, method: str, pattern: str) -> None:
        self.method = method
        self.pattern = pattern
        self.arrived = Event()
        self.send: Callable[[], Response]
        self.responses: SimpleQueue[Response] = SimpleQueue()

    def wait(self) -> None:
        """Wait until the process has sent it."""
        assert self.arrived.wait(TIMEOUT_S), f"no {self.method} {self.pattern} has come"

    def apply(self) -> Response:
        """Let it reach the API server. The process gets the response, unless the request has timed out."""
        self.wait()
        response = self.send()
        self.responses.put(response)
        return response

    def time_out(self) -> None:
        """Give the process a timeout. The request can still be applied."""
        self.wait()
        self.responses.put(NO_RESPONSE)

    def lose_response(self) -> Response:
        """Let it reach the API server, and give the process a timeout."""
        self.wait()
        response = self.send()
        self.time_out()
        return response


class Link(Proxy):
    """Has the `feeds` by path, and the `exchanges` so far, except for watches, the election and Events."""

    def __init__(self, upstream: HTTPConnectionPool, tls: ssl.SSLContext) -> None:
        super().__init__(upstream, tls, _Handler)
        self.feeds = {resource.everywhere: Feed() for resource in RESOURCES}
        self.held: list[HeldRequest] = []
        self.exchanges: list[Exchange] = []
        self.in_flight: set[Handler] = set()
        self._lock = Lock()

    def intercept(self, method: str, path: str, send: Callable[[], Response]) -> Response:
        """Return the response to a request: at once, or when the script decides about it."""
        with self._lock:
            unused = (held for held in self.held if not held.arrived.is_set())
            request = next((held for held in unused if held.method == method and re.search(held.pattern, path)), None)
            if request:
                request.send = send
                request.arrived.set()
        return request.responses.get() if request else send()

    def close(self) -> None:
        """Stop listening, and end the threads of all requests."""
        super().close()
        for request in self.held:
            request.responses.put(NO_RESPONSE)


class _Handler(Handler):
    server: Link

    def _serve(self, body: bytes) -> None:
        path, _, query_text = self.path.partition("?")
        query = dict(parse_qsl(query_text))
        feed = self.server.feeds.get(path) if self.command == "GET" else None
        selectors = urlencode({name: value for name, value in query.items() if name.endswith("Selector")})
        is_watch = query.get("watch") == "true"
        if feed and is_watch:
            if "sendInitialEvents" in query:
                feed.mirror = Mirror(f"{path}?{selectors}", [])
            self._watch(feed)
        elif is_watch or path in ("/api", "/apis", "/healthz"):
            with self._forward(body) as stream:
                self._copy(stream)
        else:
            response = self.server.intercept(self.command, path, self._prepare(path, body))
            if feed and response.code == 200:
                feed.mirror = Mirror(f"{path}?{selectors}", response.body["items"])
            self._start_response(response.code, JSON)
            # Controllers compare the data of ControllerRevisions byte by byte.
            self._write(json.dumps(response.body, separators=(",", ":")).encode())
            self._write(b"")

    def _watch(self, feed: Feed) -> None:
        with self._forward(b"") as stream:
            if stream.status != 200:
                self._copy(stream)
                return
            feed.write = self._write
            try:
                for line in stream_lines(stream):
                    feed.receive(line)
            finally:
                feed.disconnect(self._write)

    def _prepare(self, path: str, body: bytes) -> Callable[[], Response]:
        """Return a function that sends the current request, even after the connection has gone on to others."""
        method = self.command
        url = self.path
        headers = {name: self.headers[name] for name in FORWARDED_HEADERS if name in self.headers}
        # The garbage collector's client of metadata prefers protobuf, whatever the flags say.
        headers["Accept"] = ",".join(kind for kind in headers.get("Accept", JSON).split(",") if "protobuf" not in kind)

        def send() -> Response:
            self.server.in_flight.add(self)
            try:
                received = self.server.upstream.urlopen(method, url, body or None, headers, redirect=False)
                response = Response(received.status, received.json())
                if not CHATTER.search(path):
                    self.server.exchanges.append(Exchange(method, path, response))
                return response
            finally:
                self.server.in_flight.discard(self)

        return send
