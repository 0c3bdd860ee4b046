"""A front for a correct API server that plants one bug, by rewriting or rejecting requests, or by dropping watch events."""

import json
import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.client import HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from typing import NamedTuple

from tests.conformance.serve.server import Cluster


class Bug(NamedTuple):
    """What replaces a pattern in each "METHOD PATH BODY", and the pattern of "PATH EVENT" for events to drop."""

    pattern: str = "^$"
    replacement: str = ""
    dropped: str = "^$"
    rejected: str = "^$"
    """The requests that get the `status`. With 0, their connections are closed."""
    status: int = 500


@contextmanager
def run_front(server: Cluster, bug: Bug, kubeconfig: Path) -> Iterator[None]:
    """Serve on loopback for a block, as the context `front` of a new kubeconfig."""

    class Handler(BaseHTTPRequestHandler):
        def forward(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
            method, path, body = re.sub(bug.pattern, bug.replacement, f"{self.command} {self.path} {body}").split(" ", 2)
            if re.search(bug.rejected, f"{method} {path} {body}"):
                if bug.status:
                    self.send_response_only(bug.status)
                    self.end_headers()
                return
            with suppress(OSError, HTTPException), server.client() as client:
                headers = {name: self.headers[name] for name in ("Accept", "Content-Type") if name in self.headers}
                client.request(method, path, body or None, server.headers | headers)
                response = client.getresponse()
                self.send_response_only(response.status)
                self.send_header("Content-Type", "application/json")
                self.end_headers()
                for line in response:
                    if not re.search(bug.dropped, f"{path} {line.decode()}"):
                        self.wfile.write(line)

    for method in ("GET", "POST", "PUT", "PATCH", "DELETE"):
        setattr(Handler, f"do_{method}", Handler.forward)
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as front:
        front.socket.listen(100)
        config = {
            "clusters": [{"name": "front", "cluster": {"server": f"http://127.0.0.1:{front.server_port}"}}],
            "users": [{"name": "front", "user": {}}],
            "contexts": [{"name": "front", "context": {"cluster": "front", "user": "front"}}],
        }
        kubeconfig.write_text(json.dumps(config))
        Thread(target=front.serve_forever).start()
        try:
            yield
        finally:
            front.shutdown()
