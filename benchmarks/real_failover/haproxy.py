"""A real HAProxy in front of the API servers, in place of the scripted balancer.

Its configuration is also the input of the prediction, unchanged. HAProxy takes the ports and the token from its environment.
"""

from __future__ import annotations

import os
import socket
from collections.abc import Sequence
from pathlib import Path

from kubeproof.conformance.conform.real.control_plane import Process
from kubeproof.conformance.conform.real.waiting import wait_for
from kubeproof.conformance.operators.harness.process import Guard
from kubeproof.conformance.record.etcd.server import find_free_ports
from kubeproof.conformance.run.limits import Limits


class HAProxy:
    """Runs with a file of this folder. `ports` are those of cp-1, cp-2 and cp-3."""

    def __init__(self, guard: Guard, file: str, ports: Sequence[int], token: str) -> None:
        [self.port] = find_free_ports(1)
        self._ports = [*ports]
        self._socket = guard.folder / f"haproxy-{self.port}.sock"
        variables = {f"PORT_{number}": str(port) for number, port in enumerate(ports, 1)}
        variables |= {"PORT": str(self.port), "SOCKET": str(self._socket), "TOKEN": token}
        arguments = ["-db", "-f", str(Path(__file__).with_name(file))]
        self.process = Process(guard, "haproxy", {}, arguments, env=os.environ | variables)
        wait_for(self._has_started, "HAProxy", Limits())

    def _has_started(self) -> bool:
        self.process.require_running()
        return self._socket.exists()

    def pin(self, pinned: int | None) -> None:
        """Give new connections only to the server with this port, or to all again."""
        for number, port in enumerate(self._ports, 1):
            weight = 1 if pinned in (None, port) else 0
            with socket.socket(socket.AF_UNIX) as connection:
                connection.connect(str(self._socket))
                connection.sendall(f"set weight apiservers/cp-{number} {weight}\n".encode())
                response = connection.recv(4096).strip()
            assert not response, response
