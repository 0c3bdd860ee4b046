"""Stands between an API server and etcd, so that a write can be applied although its request times out."""

import socket
import time
from contextlib import suppress
from socketserver import BaseRequestHandler, ThreadingTCPServer
from threading import Thread

from kubeproof.conformance.conform.real_replay.control_plane import LOOPBACK

CHUNK = 1 << 16


class StoreRelay(ThreadingTCPServer):
    """Forwards each connection to the port of etcd."""

    daemon_threads = True

    def __init__(self, store_port: int) -> None:
        super().__init__((LOOPBACK, 0), _Connection)
        self.store_port = store_port
        self._delays_s: dict[bytes, float] = {}

    def delay_response(self, text: str, seconds: float) -> None:
        """Let the next request that contains a text reach etcd, and then hold back the responses of its connection."""
        self._delays_s[text.encode()] = seconds

    def take_delay(self, request: bytes) -> float:
        """Return for how many seconds to hold back the responses."""
        return sum(self._delays_s.pop(text, 0) for text in [*self._delays_s] if text in request)


class _Connection(BaseRequestHandler):
    server: StoreRelay
    _held_until = 0.0

    def handle(self) -> None:
        with suppress(OSError), socket.create_connection((LOOPBACK, self.server.store_port)) as store:
            Thread(target=self._copy_responses, args=(store,), daemon=True).start()
            while data := self.request.recv(CHUNK):
                if delay_s := self.server.take_delay(data):
                    self._held_until = time.monotonic() + delay_s
                store.sendall(data)

    def _copy_responses(self, store: socket.socket) -> None:
        with suppress(OSError):
            while data := store.recv(CHUNK):
                time.sleep(max(self._held_until - time.monotonic(), 0))
                self.request.sendall(data)
