"""A TCP load balancer with health checks, in front of real API servers.

New connections go to the healthy servers in turn, without a second try. A check of /readyz starts every `CHECK_S`, and fails if
it has no response by the next one. Two failures take a server out, and one success brings it back.
"""

import select
import socket
import time
from collections.abc import Callable
from contextlib import suppress
from itertools import count
from socketserver import BaseRequestHandler, ThreadingTCPServer
from threading import Thread
from typing import Any

from tools.incidents.network import BRIDGE_ADDRESS
from tools.incidents.plane import SERVERS

CHECK_S = 5
FAILURES = 2
POLL_S = 0.1


class Balancer(ThreadingTCPServer):
    """Forwards connections to the API servers, or only to a pinned one."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, is_ready: Callable[[str], bool], closes_connections: bool) -> None:
        super().__init__((BRIDGE_ADDRESS, 0), BaseRequestHandler)
        self.address: tuple[str, int] = self.socket.getsockname()
        self._closes_connections = closes_connections
        self._pinned: str | None = None
        self._failures = dict.fromkeys(SERVERS, 0)
        self._turns = count()
        self._is_closed = False
        Thread(target=self.serve_forever, daemon=True).start()
        for node in SERVERS:
            Thread(target=self._check, args=(node, is_ready), daemon=True).start()

    def pin(self, node: str | None) -> None:
        """Give new connections only to the server of this node, or to all again."""
        self._pinned = node

    def close(self) -> None:
        """Stop checking and accepting."""
        self._is_closed = True
        self.shutdown()
        self.server_close()

    def _check(self, node: str, is_ready: Callable[[str], bool]) -> None:
        while not self._is_closed:
            due = time.monotonic() + CHECK_S
            self._failures[node] = 0 if is_ready(node) else self._failures[node] + 1
            time.sleep(max(0, due - time.monotonic()))

    def finish_request(self, request: Any, _address: object) -> None:
        """Copy bytes both ways until either side closes its connection."""
        healthy = [node for node, failures in self._failures.items() if failures < FAILURES]
        if not healthy:
            return
        node = self._pinned or healthy[next(self._turns) % len(healthy)]
        with suppress(OSError), socket.create_connection(SERVERS[node]) as server:
            peers = {request: server, server: request}
            while not (self._closes_connections and self._failures[node] >= FAILURES):
                for source in select.select(list(peers), [], [], POLL_S)[0]:
                    data = source.recv(65536)
                    if not data:
                        return
                    peers[source].sendall(data)
