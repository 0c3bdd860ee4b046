"""A scripted API server on loopback. It has pods, and no objects of other resources."""

import json
import ssl
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Event, Thread
from typing import Any
from urllib.parse import parse_qsl

Object = dict[str, Any]


def pod(name: str, version: int, **spec: Any) -> Object:
    metadata = {"name": name, "namespace": "shop", "uid": f"uid-{name}", "resourceVersion": str(version)}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def event(type_: str, object_: Object) -> bytes:
    return json.dumps({"type": type_, "object": object_}).encode() + b"\n"


class Exchange(BaseHTTPRequestHandler):
    """Without a length, a body ends with its connection."""

    server: ApiServer

    def do_GET(self) -> None:
        path, _, query = self.path.partition("?")
        self.query, self.resource = dict(parse_qsl(query)), path.rpartition("/")[2]
        self.server.requests.append(self)
        if self.resource in self.server.codes:
            self.reject(self.server.codes[self.resource])
        elif self.resource == self.server.scripted:
            (self.server.script.pop(0) if self.server.script else self.server.then)(self)
        elif "watch" in self.query:
            self.respond(200, b"")
            self.server.ended.wait()
        elif self.resource in ("version", "kube-system"):
            self.respond(200, json.dumps({"metadata": {"uid": self.server.uid}}).encode())
        else:
            self.page([], 1)

    def respond(self, code: int, body: bytes, **headers: str) -> None:
        self.send_response(code)
        for name, value in headers.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.wfile.write(body)

    def reject(self, code: int, message: str = "", **headers: str) -> None:
        self.respond(code, json.dumps({"kind": "Status", "code": code, "message": message}).encode(), **headers)

    def page(self, items: list[Object], version: int, continue_: str = "") -> None:
        metadata = {"resourceVersion": str(version), "continue": continue_}
        self.respond(200, json.dumps({"metadata": metadata, "items": items}).encode())

    def log_message(self, *_: Any) -> None:
        pass


Step = Callable[[Exchange], None]


class ApiServer(ThreadingHTTPServer):
    """Each request for pods gets the next step of `script`, and later ones `then`. `codes` are errors by resource."""

    request_queue_size = 64

    def __init__(self, script: Iterable[Step]) -> None:
        super().__init__(("127.0.0.1", 0), Exchange)
        self.url, self.uid = f"http://127.0.0.1:{self.server_port}", "cluster-1"
        self.scripted = "pods"
        self.script: list[Step] = [*script]
        self.then: Step = lambda _: None
        self.codes: dict[str, int] = {}
        self.requests: list[Exchange] = []
        self.ended = Event()

    def handle_error(self, *_: Any) -> None:
        """Clients go away at any time."""


@contextmanager
def api_server(*script: Step, tls: ssl.SSLContext | None = None) -> Iterator[ApiServer]:
    with ApiServer(script) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
            server.url = server.url.replace("http", "https")
        Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.ended.set()
            server.shutdown()


def kubeconfig(folder: Path, user: Object | None = None, **clusters: Object) -> str:
    """Write a file with a context for each cluster. The first is the current one."""
    config = {
        "current-context": next(iter(clusters)),
        "contexts": [{"name": name, "context": {"cluster": name, "user": "u"}} for name in clusters],
        "clusters": [{"name": name, "cluster": cluster} for name, cluster in clusters.items()],
        "users": [{"name": "u", "user": user or {}}],
    }
    (folder / "config").write_text(json.dumps(config))
    return str(folder / "config")
