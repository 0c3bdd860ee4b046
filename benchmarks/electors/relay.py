"""A TCP relay on loopback between one candidate and the API server. It fails as a network does, and does not read TLS."""

import socket
import time
from contextlib import suppress
from threading import Event, Thread

from kubeproof.conformance.conform.real_replay.control_plane import LOOPBACK

CHUNK = 1 << 16


class Relay:
    """Forwards the connections of its `port`. While `requests` or `responses` is cleared, the data of that direction waits."""

    def __init__(self, server_port: int) -> None:
        self.requests = Event()
        self.responses = Event()
        self.delay_s = 0.0
        """How long each response takes."""
        self._server_port = server_port
        self._listener = socket.create_server((LOOPBACK, 0))
        self.port: int = self._listener.getsockname()[1]
        self._sockets: list[socket.socket] = []
        self._forgotten: set[socket.socket] = set()
        self.heal()
        Thread(target=self._accept, daemon=True).start()

    @property
    def is_used(self) -> bool:
        """Whether the candidate has connected."""
        return bool(self._sockets)

    def partition(self) -> None:
        """Deliver nothing, and report no error."""
        self.requests.clear()
        self.responses.clear()

    def heal(self) -> None:
        """Deliver what has waited, and all that follows."""
        self.requests.set()
        self.responses.set()

    def forget_connections(self) -> None:
        """Drop the data of the open connections, as a load balancer does that has lost its state. New connections work."""
        self._forgotten.update(self._sockets)

    def close(self) -> None:
        """End the open connections, and refuse new ones."""
        for end in (self._listener, *self._sockets):
            with suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
            end.close()
        self.heal()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                server = socket.create_connection((LOOPBACK, self._server_port))
                self._sockets += [client, server]
                Thread(target=self._copy, args=(client, server, self.requests), daemon=True).start()
                Thread(target=self._copy, args=(server, client, self.responses), daemon=True).start()

    def _copy(self, source: socket.socket, sink: socket.socket, is_open: Event) -> None:
        with suppress(OSError):
            while data := source.recv(CHUNK):
                if is_open is self.responses:
                    time.sleep(self.delay_s)
                is_open.wait()
                if source not in self._forgotten:
                    sink.sendall(data)
        is_open.wait()
        if source not in self._forgotten:
            with suppress(OSError):
                sink.shutdown(socket.SHUT_WR)
