"""Real endpoints in front of the API servers, and a client that keeps its connection to one.

Their configuration files are also the input of the predictions, unchanged.
"""

import os
import socket
from pathlib import Path

import urllib3

from kubeproof.conformance.conform.real_replay.client import Client
from kubeproof.conformance.conform.real_replay.control_plane import LOOPBACK, Process
from kubeproof.conformance.record.etcd.server import find_free_ports
from tools.incidents.network import ADDRESSES, BRIDGE_ADDRESS, Machine
from tools.incidents.plane import Address, Plane

CONFIGURATIONS = Path(__file__).with_name("configurations")


class HAProxy:
    """Runs beside the bridge, as on a machine of its own. It takes its port and its socket from the environment."""

    def __init__(self, plane: Plane, file: Path) -> None:
        [port] = find_free_ports(1)
        self.address = BRIDGE_ADDRESS, port
        self._socket = plane.guard.folder / f"haproxy-{port}.sock"
        variables = {"PORT": str(port), "SOCKET": str(self._socket)}
        self.process = Process(plane.guard, "haproxy", {}, ["-db", "-f", str(file)], env=os.environ | variables)
        plane.wait_until(self._has_started, "HAProxy")

    def _has_started(self) -> bool:
        self.process.require_running()
        return self._socket.exists()

    def pin(self, pinned: str | None) -> None:
        """Give new connections only to the server of this node, or to all again."""
        for node in ADDRESSES:
            weight = 1 if pinned in (None, node) else 0
            with socket.socket(socket.AF_UNIX) as connection:
                connection.connect(str(self._socket))
                connection.sendall(f"set weight apiservers/{node} {weight}\n".encode())
                response = connection.recv(4096).strip()
            assert not response, response

    def close(self) -> None:
        """Kill the process."""
        self.process.kill()


def start_keepalived(machine: Machine, file: Path) -> Process:
    """Start keepalived on a machine. All have one priority, so the first one that starts keeps the address."""
    pid_files = [f"--{flag}={machine.folder / file.stem}.{flag}" for flag in ("pid", "vrrp_pid")]
    return machine.start(
        ["keepalived", "--dont-fork", "--vrrp", "--log-console", "--no-syslog", f"--use-file={file}", *pid_files]
    )


class KeptConnection:
    """`kubectl proxy`, which keeps one connection for all requests, as any program with client-go does."""

    def __init__(self, plane: Plane, address: Address) -> None:
        [self._port] = find_free_ports(1)
        self._token = plane.token
        kubeconfig = plane.guard.folder / f"{self._port}.kubeconfig"
        plane.write_kubeconfig(kubeconfig, address)
        flags = {"kubeconfig": kubeconfig, "address": LOOPBACK, "port": self._port}
        self._process = Process(plane.guard, "kubectl", flags, ["proxy"])
        plane.wait_until(self.connect(5).accepts_writes, "a write through kubectl")

    def connect(self, limit_s: float) -> Client:
        """Return a client whose requests use that connection."""
        return Client(urllib3.HTTPConnectionPool(LOOPBACK, self._port, retries=False, timeout=limit_s), self._token)

    def close(self) -> None:
        """Kill the process."""
        self._process.kill()
