"""A front for an API server that makes trouble for one command, from the moment when that creates a certain object."""

import json
import os
import signal
import time
from collections.abc import Callable
from contextlib import closing, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from typing import NamedTuple

from kubeproof.conformance.conform.cluster import campaign
from kubeproof.conformance.conform.cluster.survey import Survey, load_probes
from kubeproof.conformance.record.kubernetes import cleanup
from kubeproof.conformance.record.kubernetes.client import Client
from kubeproof.conformance.run.results.result import InvalidInput

BROKEN = 0
"""The status that stands for a broken connection."""
REACTION_S = 1.0
"""A command gets this time to notice a signal, before its pending request returns."""


class Trouble(NamedTuple):
    """`refuse` returns a status or None, given a request's method, its earlier attempts, and the seconds since the start."""

    signal: int = signal.SIGTERM
    refuse: Callable[[str, int, float], int | None] = lambda *_: None
    loses_response: bool = False
    """Whether the command does not learn of the creation that starts the trouble."""
    is_repeated: bool = False
    """Whether the signal comes again with each deletion."""


class Front(ThreadingHTTPServer):
    """`created` has the paths of the command's objects, and `late` its writes after `REACTION_S` that remove nothing."""

    request_queue_size = 100

    def __init__(self, access, folder, trouble, is_start, on_creation):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.access = access
        self.trouble = trouble
        self.created = []
        self.late = []
        self.started_at = None
        self._folder = folder
        self._is_start = is_start
        self._on_creation = on_creation
        self._attempts = []
        self._has_reacted = False

    def refuse(self, method, path, body):
        if self.started_at is None:
            return None
        is_removal = method == "DELETE" or path.endswith("/finalize") or b'{"finalizers": null' in body
        is_renewal = (method, "/default/leases/" in path) == ("PATCH", True)
        if self._has_reacted and method != "GET" and not (is_removal or is_renewal):
            self.late.append(f"{method} {path}")
        if method == "DELETE" and self.trouble.is_repeated:
            self._send_signal()
        self._attempts.append((method, path))
        return self.trouble.refuse(method, self._attempts.count((method, path)) - 1, time.monotonic() - self.started_at)

    def note_creation(self, path, value):
        """Return whether the command gets the response."""
        self.created.append(path)
        self._on_creation(path, value)
        if self.started_at is not None or not self._is_start(path, value):
            return True
        self.started_at = time.monotonic()
        self._send_signal()
        time.sleep(0 if self.trouble.signal == signal.SIGKILL else REACTION_S)
        self._has_reacted = True
        (self._folder / "reacted").touch()
        return not self.trouble.loses_response

    def _send_signal(self):
        os.kill(int((self._folder / "pid").read_text()), self.trouble.signal)


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with closing(Client(self.server.access)) as self.upstream, suppress(OSError, InvalidInput):
            super().handle()

    def forward(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path = self.path.partition("?")[0]
        if (code := self.server.refuse(self.command, path, body)) is not None:
            self._respond(code, b"{}")
            return
        headers = {name: self.headers[name] for name in ("Accept", "Content-Type") if name in self.headers}
        with self.upstream.request(self.command, self.path, headers, body or None) as response:
            if response.status == 200 and "watch=" in self.path:
                self._stream(response)
                return
            code, data = response.status, response.read()
        if code == 201 and "dryRun" not in self.path and (value := json.loads(data)).get("metadata", {}).get("uid"):
            path += f"/{value['metadata']['name']}" if self.command == "POST" else ""
            code = code if self.server.note_creation(path, value) else BROKEN
        self._respond(code, data)

    def _stream(self, response):
        self.send_response_only(200)
        self.send_header("Connection", "close")
        self.end_headers()
        while chunk := response.read1(1 << 16):
            self.wfile.write(chunk)

    def _respond(self, code, data):
        if code == BROKEN:
            self.close_connection = True
            return
        self.send_response_only(code)
        self.send_header("Content-Length", str(len(data)))
        if code == 429:
            self.send_header("Retry-After", "0")
        self.end_headers()
        self.wfile.write(data)


for _method in ("GET", "POST", "PUT", "PATCH", "DELETE"):
    setattr(_Handler, f"do_{_method}", _Handler.forward)


@contextmanager
def run_front(access, folder, trouble, is_start, on_creation=lambda _path, _value: None):
    """Serve on loopback for a block, as the context `front` of the kubeconfig `front` in a folder."""
    with Front(access, folder, trouble, is_start, on_creation) as front:
        config = {
            "clusters": [{"name": "front", "cluster": {"server": f"http://127.0.0.1:{front.server_port}"}}],
            "contexts": [{"name": "front", "context": {"cluster": "front"}}],
            "current-context": "front",
        }
        (folder / "front").write_text(json.dumps(config))
        Thread(target=front.serve_forever, args=(0.05,)).start()
        try:
            yield front
        finally:
            front.shutdown()


def prepare_command(times):
    """Run in the process of a command: let the front signal it, and change some times of the cleanup."""
    Path("pid").write_text(str(os.getpid()))
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGHUP, signal.SIG_DFL)
    vars(cleanup).update(times)


def omit_survey():
    """Run in the process of a command: let `conform cluster` take all components as present."""
    campaign.survey_cluster = lambda *_: Survey(frozenset(load_probes()), confines_pods=True)
