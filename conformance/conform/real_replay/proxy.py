"""An HTTPS proxy on loopback between one real component and the API server. Its subclasses inject the faults."""

import json
import ssl
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from typing import Any

from urllib3 import BaseHTTPResponse, HTTPConnectionPool, Timeout
from urllib3.exceptions import HTTPError

from kubeproof.conformance.conform.real_replay.client import JSON
from kubeproof.conformance.conform.real_replay.control_plane import LOOPBACK

FORWARDED_HEADERS = ("Authorization", "Accept", "Content-Type", "User-Agent")
SHUTDOWN_POLL_S = 0.05


class Proxy(ThreadingHTTPServer):
    """Serves from its creation until it is closed."""

    daemon_threads = True
    request_queue_size = 200

    def __init__(self, upstream: HTTPConnectionPool, tls: ssl.SSLContext, handler: type[Handler]) -> None:
        super().__init__((LOOPBACK, 0), handler)
        self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.url = f"https://{LOOPBACK}:{self.server_port}"
        self.upstream = upstream
        self.streams: set[BaseHTTPResponse] = set()
        self._is_closed = False
        Thread(target=self.serve_forever, args=(SHUTDOWN_POLL_S,), daemon=True).start()

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Print the error of a request, unless the proxy is closed.

        Threads that outlive it race with the closing of `upstream`, for which urllib3 raises AttributeError.
        """
        if not self._is_closed:
            super().handle_error(request, client_address)

    def close(self) -> None:
        """Stop listening, and end the threads of all requests."""
        self._is_closed = True
        self.shutdown()
        self.server_close()
        for stream in self.streams.copy():
            with suppress(OSError, ValueError, RuntimeError):  # It has just ended.
                stream.shutdown()


class Handler(BaseHTTPRequestHandler):
    """Handles the requests of one connection."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Proxy

    def handle(self) -> None:
        with suppress(OSError, HTTPError):  # Both sides of the proxy may be killed at any time.
            super().handle()

    def log_message(self, *_: Any) -> None:
        pass

    def _receive(self) -> None:
        self._serve(self.rfile.read(int(self.headers.get("Content-Length", 0))))

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = _receive  # noqa: N815 - http.server looks for these names

    def _serve(self, body: bytes) -> None:
        raise NotImplementedError

    @contextmanager
    def _forward(self, body: bytes) -> Iterator[BaseHTTPResponse]:
        """Send the request to the API server. The block writes the body of the response."""
        headers = self._select_headers()
        response = self.server.upstream.urlopen(
            self.command, self.path, body or None, headers, redirect=False, preload_content=False, timeout=Timeout(read=None)
        )
        self.server.streams.add(response)
        try:
            self._start_response(response.status, response.headers.get("Content-Type", JSON))
            yield response
            self._write(b"")
        finally:
            self.server.streams.discard(response)
            response.close()
            response.release_conn()

    def _select_headers(self) -> dict[str, str]:
        return {name: self.headers[name] for name in FORWARDED_HEADERS if name in self.headers}

    def _copy(self, response: BaseHTTPResponse) -> None:
        while chunk := response.read1(1 << 16):
            self._write(chunk)

    def _respond(self, code: int, value: object) -> None:
        self._start_response(code, JSON)
        self._write(json.dumps(value).encode())
        self._write(b"")

    def _start_response(self, code: int, content_type: str) -> None:
        self.send_response(code)
        self.send_header("Content-Type", content_type)
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()

    def _write(self, chunk: bytes) -> None:
        """Send a chunk of the body. An empty one ends it."""
        self.wfile.write(b"%x\r\n%s\r\n" % (len(chunk), chunk))
