"""A real control plane of three machines, with default timers. Its programs come from the PATH.

It is wired as by kubeadm: each component uses only the next one on its machine.
"""

import json
import os
import secrets
import ssl
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

import urllib3

from kubeproof.conformance.conform.real_replay.client import API_SERVER, SYSTEM_NAMESPACE, Client
from kubeproof.conformance.conform.real_replay.control_plane import ETCD, LOOPBACK, SERVER_DEFAULTS
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive, wait_for
from kubeproof.conformance.operators.harness.sandbox.process import Guard
from kubeproof.conformance.record.etcd import client as etcd
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.serve.credentials import generate_certificate, write_certificate
from kubeproof.impl.client.requests import LEASES
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from tools.incidents.kubelet import Pod
from tools.incidents.network import ADDRESSES, Machine, set_up_bridge
from tools.incidents.truth import Truth

ELECTED = (CONTROLLER_MANAGER, SCHEDULER)
PROGRAMS = (ETCD, API_SERVER, *ELECTED)
API_PORT = 6443
CLIENT_PORT = 2379
PEER_PORT = 2380
PEER_URLS = {node: f"http://{address}:{PEER_PORT}" for node, address in ADDRESSES.items()}
SERVERS = {node: (address, API_PORT) for node, address in ADDRESSES.items()}
SERVER_NAME = "localhost"
"""The name in the one certificate that all servers have."""
REQUEST_S = 5
Address = tuple[str, int]


class Plane:
    """Has the `pods` by program and node. An API server gives the administrator the name of its node as a uid."""

    def __init__(self, guard: Guard, machines: dict[str, Machine], logs: Path, restart_s: float | None) -> None:
        self.guard = guard
        self.machines = machines
        self.truth = Truth()
        self.pods: dict[tuple[str, str], Pod] = {}
        self.token = secrets.token_hex()
        identity = generate_certificate(LOOPBACK, datetime.now(UTC))
        self._tls = ssl.create_default_context(cadata=identity.certificate.decode())
        write_certificate(identity, guard.folder)
        for node, machine in machines.items():
            write_certificate(identity, machine.folder)
            (machine.folder / "tokens").write_text(f"{self.token},admin,{node},system:masters\n")
            self.write_kubeconfig(machine.folder / "kubeconfig", SERVERS[node])
            for program, flags in _make_flags(machine, has_probes=restart_s is None).items():
                self.pods[program, node] = Pod(machine, program, flags, logs, self.truth, restart_s)

    def select(self, *programs: str) -> list[Pod]:
        """Return the pods of some programs, in that order."""
        return [self.pods[program, node] for program in programs for node in self.machines]

    def wait(self, seconds: float) -> None:
        """Let time pass, in which the kubelets work."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            for pod in self.pods.values():
                pod.supervise()
            time.sleep(0.1)

    def wait_until(self, condition: Callable[[], object], subject: str) -> None:
        """Let time pass until a condition holds. Raises Inconclusive if that takes too long."""

        def holds() -> object:
            self.wait(0.3)
            return condition()

        wait_for(holds, subject, Limits())

    def start_servers(self) -> None:
        """Start etcd and the API servers, and wait until they are ready."""
        for pod in self.select(ETCD, API_SERVER):
            pod.start()
        self.wait_until(lambda: all(map(self.is_ready, self.machines)), "the API servers")

    def move_leader(self, node: str) -> None:
        """Make the member of a node the leader of etcd."""
        with self.connect_member(node, REQUEST_S) as member:
            status = member.fetch_status()
        if status.leader != status.member:
            self.machines[self.find_leader()].run(f"etcdctl move-leader {status.member % 2**64:x}")

    def elect(self, node: str) -> None:
        """Start the candidates, and give all leaders to one node. Its failure is then the worst case."""
        self.move_leader(node)
        client = self.connect(SERVERS[node], 30)
        for program in ELECTED:
            lease = LEASES.path(SYSTEM_NAMESPACE, program)
            client.send("DELETE", lease)
            self.pods[program, node].start()
            self.wait_until(partial(client.find, lease), f"{program} to lead")
            for pod in self.select(program):
                pod.start()

    def stop(self, pod: Pod) -> None:
        """Terminate a pod, and wait for its end."""
        pod.terminate()
        self.wait_until(lambda: not pod.process, f"{pod.name} to stop")

    def find_leader(self) -> str:
        """Wait for a leader of etcd, and return its node. All members must run."""
        while True:
            for node in self.machines:
                with self.connect_member(node, 30) as client:
                    status = client.fetch_status()
                if status.leader == status.member:
                    return node
            self.wait(1)

    def is_ready(self, node: str) -> bool:
        """Whether an API server passes /readyz."""
        client = self.connect(SERVERS[node], REQUEST_S)
        with client.pool, suppress(Inconclusive):
            return client.send("GET", "/readyz").code == 200
        return False

    def connect_member(self, node: str, limit_s: float) -> etcd.Client:
        """Create a client of a member of etcd."""
        return etcd.Client(f"{ADDRESSES[node]}:{CLIENT_PORT}", limit_s)

    def connect(self, address: Address, limit_s: float) -> Client:
        """Create a client of an API server or an endpoint, with a connection of its own."""
        pool = urllib3.HTTPSConnectionPool(
            *address, ssl_context=self._tls, server_hostname=SERVER_NAME, retries=False, timeout=limit_s
        )
        return Client(pool, self.token)

    def write_kubeconfig(self, file: Path, address: Address) -> None:
        """Write a kubeconfig into the folder of the guard or of a machine."""
        host, port = address
        cluster = {"server": f"https://{host}:{port}", "certificate-authority": "tls.crt", "tls-server-name": SERVER_NAME}
        content = {
            "clusters": [{"name": "plane", "cluster": cluster}],
            "users": [{"name": "admin", "user": {"token": self.token}}],
            "contexts": [{"name": "plane", "context": {"cluster": "plane", "user": "admin"}}],
            "current-context": "plane",
        }
        file.write_text(json.dumps(content))


@contextmanager
def create_plane(logs: Path | None = None, restart_s: float | None = None) -> Iterator[Plane]:
    """Yield a plane in which nothing runs yet. This takes over the network namespace, so a process can do it only once."""
    set_up_bridge()
    environment = {"PATH": os.environ["PATH"], "TZ": "UTC", "ETCDCTL_API": "3"}
    with closing(Guard()) as guard, ExitStack() as stack:
        machines = {node: stack.enter_context(closing(Machine(guard, node, environment))) for node in ADDRESSES}
        yield Plane(guard, machines, logs or guard.folder, restart_s)


def _make_flags(machine: Machine, *, has_probes: bool) -> dict[str, dict[str, object]]:
    """Return the flags of each program. Relative paths keep the temporary folder out of the logs."""
    local_url = f"http://{LOOPBACK}:{CLIENT_PORT}"
    client_url = f"http://{machine.address}:{CLIENT_PORT}"
    member: dict[str, object] = {
        "name": machine.name,
        "data-dir": "data",
        "listen-client-urls": f"{local_url},{client_url}",
        "advertise-client-urls": client_url,
        "listen-peer-urls": PEER_URLS[machine.name],
        "initial-advertise-peer-urls": PEER_URLS[machine.name],
        "initial-cluster": ",".join(f"{name}={url}" for name, url in PEER_URLS.items()),
    }
    if has_probes:  # Old releases lack this flag.
        member["listen-metrics-urls"] = f"http://{LOOPBACK}:2381"
    tls: dict[str, object] = {"tls-cert-file": "tls.crt", "tls-private-key-file": "tls.key"}
    server = {
        **SERVER_DEFAULTS,
        **tls,
        "etcd-servers": local_url,
        "advertise-address": machine.address,
        "authorization-mode": "RBAC",
        "token-auth-file": "tokens",
        "service-account-issuer": "https://kubernetes.default.svc",
        "service-account-key-file": "tls.crt",
        "service-account-signing-key-file": "tls.key",
    }
    candidate = tls | {"bind-address": LOOPBACK, "kubeconfig": "kubeconfig"}
    manager = candidate | {"controllers": "deployment,replicaset,serviceaccount,nodelifecycle"}
    return {ETCD: member, API_SERVER: server, CONTROLLER_MANAGER: manager, SCHEDULER: candidate}
