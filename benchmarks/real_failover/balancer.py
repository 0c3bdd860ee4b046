"""A TCP load balancer with health checks, in front of real API servers.

New connections go to the healthy servers in turn, without a second try. A check of /readyz starts every `CHECK_S`, and fails if
it has no response by the next one. Two failures take a server out, and one success brings it back.
"""

from __future__ import annotations

import select
import socket
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from itertools import count
from socketserver import BaseRequestHandler, ThreadingTCPServer
from threading import Thread
from typing import Any

from kubeproof.conformance.conform.real.control_plane import LOOPBACK

CHECK_S = 5
FAILURES = 2
POLL_S = 0.1


class Balancer(ThreadingTCPServer):
    """Forwards connections to these ports, or only to a pinned one. Its threads end with the program."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, ports: Sequence[int], is_ready: Callable[[int], bool]) -> None:
        super().__init__((LOOPBACK, 0), BaseRequestHandler)
        self.port: int = self.socket.getsockname()[1]
        self.closes_connections = False
        self._pinned: int | None = None
        self.failures = dict.fromkeys(ports, FAILURES)
        self._turns = count()
        Thread(target=self.serve_forever, daemon=True).start()
        for port in ports:
            Thread(target=self._check, args=(port, is_ready), daemon=True).start()

    def pin(self, port: int | None) -> None:
        """Give new connections only to the server with this port, or to all again."""
        self._pinned = port

    def _check(self, port: int, is_ready: Callable[[int], bool]) -> None:
        while True:
            due = time.monotonic() + CHECK_S
            self.failures[port] = 0 if is_ready(port) else self.failures[port] + 1
            time.sleep(max(0, due - time.monotonic()))

    def finish_request(self, request: Any, _address: object) -> None:
        """Copy bytes both ways until either side closes its connection."""
        healthy = [port for port, failures in self.failures.items() if failures < FAILURES]
        if not healthy:
            return
        port = self._pinned or healthy[next(self._turns) % len(healthy)]
        with suppress(OSError), socket.create_connection((LOOPBACK, port)) as server:
            peers = {request: server, server: request}
            while not (self.closes_connections and self.failures[port] >= FAILURES):
                for source in select.select(list(peers), [], [], POLL_S)[0]:
                    data = source.recv(65536)
                    if not data:
                        return
                    peers[source].sendall(data)
