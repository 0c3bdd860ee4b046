"""A real control plane on loopback that writes an audit log, with the reference's kubelets as its nodes.

The components have the users that kubeadm gives them, and each controller has its own service account.
"""

import json
import secrets
import time
from collections.abc import Mapping
from contextlib import ExitStack, closing, suppress
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

import urllib3

from kubeproof.conformance.conform.real_replay.client import API_SERVER
from kubeproof.conformance.conform.real_replay.control_plane import (
    ETCD,
    ETCD_FLAGS,
    LOOPBACK,
    REQUEST_S,
    SERVER_DEFAULTS,
    Process,
    make_server_flags,
)
from kubeproof.conformance.conform.real_replay.waiting import wait_for
from kubeproof.conformance.operators.harness.sandbox.process import Guard
from kubeproof.conformance.record.etcd import server as etcd
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.serve.credentials import generate_certificate, write_certificate, write_kubeconfig
from kubeproof.conformance.systems.kubernetes.logs.policy import AUDIT_POLICY
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import NODES, SERVICE_ACCOUNTS, delete_by_name, get, patch
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.node import Kubelet, Machine
from kubeproof.impl.node.stand_in import StandIn
from tools.real_cluster.connection import Connection

NODE_NAMES = tuple(f"node-{number}" for number in range(1, 7))
TURN_S = 0.1
ELECTION_FLAGS = {"leader-elect-lease-duration": "120s", "leader-elect-renew-deadline": "100s"}
"""A busy machine must not end a leader."""


class RealCluster:
    """Starts the components, which end with the `stack`. `admin` and `kubeconfig` connect as the administrator.

    The API server has the audit `policy`, and the controller manager the further `flags`.
    """

    def __init__(self, stack: ExitStack, log: Path, policy: str = AUDIT_POLICY, flags: Mapping[str, object] = {}) -> None:
        self._stack = stack
        self._guard = stack.enter_context(closing(Guard()))
        self._identity = generate_certificate(LOOPBACK, datetime.now(UTC))
        self._certificate, self._key = write_certificate(self._identity, self._guard.folder)
        self._tokens = {user: secrets.token_hex() for user in ("admin", CONTROLLER_MANAGER, SCHEDULER, *NODE_NAMES)}
        (self._port,) = etcd.find_free_ports(1)
        pool = urllib3.HTTPSConnectionPool(
            LOOPBACK, self._port, ca_certs=str(self._certificate), retries=False, timeout=REQUEST_S
        )
        self._pool = stack.enter_context(pool)
        self._processes: list[Process] = []
        self._kubelets: dict[str, Kubelet] = {}
        self._connections: list[Connection] = []
        self.machines: list[Machine] = []
        self.admin = self._connect("admin", "kubectl")
        self.kubeconfig = self._write_kubeconfig("admin")
        self._start_server(log, policy)
        self.version: str = self.admin.handle(get("/version")).body["gitVersion"]
        self._start_controllers(flags)

    def add_machine(self, name: str, labels: Mapping[str, str]) -> None:
        """Start a machine with one of `NODE_NAMES`. Its kubelet registers the node."""
        machine = Machine(name, len(self.machines) + 1)
        machine.labels = dict(labels)
        machine.behaviours = StandIn().behaviour
        machine.kubelet_version = self.version
        self.machines.append(machine)
        connection = self._connect(name, f"kubelet/{self.version}")
        self._kubelets[name] = Kubelet(machine, partial(_send_as_kubelet, connection), lambda: None)

    def revive_machine(self, machine: Machine) -> None:
        """Reconnect a lost machine, and restart its kubelet."""
        machine.is_cut_off = False
        self._kubelets[machine.name].restart()

    def remove_machines(self) -> None:
        """Stop all kubelets, and delete their nodes."""
        for machine in self.machines:
            self.admin.handle(delete_by_name(NODES.path("", machine.name)))
        self.machines.clear()
        self._kubelets.clear()

    def start_scheduler(self, flags: Mapping[str, object], user: str = "admin") -> Process:
        """Start a further scheduler, with the credentials of a user. It may exit."""
        kubeconfig = self.kubeconfig if user == "admin" else self._write_kubeconfig(user)
        with defer_signals():
            process = Process(self._guard, SCHEDULER, {"secure-port": 0, "kubeconfig": kubeconfig, **flags})
            self._stack.callback(process.kill)
        return process

    def start_client(self, executable: str, flags: Mapping[str, object]) -> None:
        """Start a further component, which connects as the administrator and serves nothing."""
        self._start(executable, {"secure-port": 0, "kubeconfig": self.kubeconfig, "leader-elect": "false", **flags})

    def run_for(self, seconds: float) -> None:
        """Let the kubelets work. Raises Inconclusive if a component has exited."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            time.sleep(TURN_S)
            for process in self._processes:
                process.require_running()
            for connection in self._connections:
                connection.notify_watchers()
            for kubelet in self._kubelets.values():
                if kubelet.update(time.time()):
                    list(kubelet.sync(time.time()))

    def wait_until_served(self, path: str) -> None:
        """Wait until a GET succeeds."""

        def is_served() -> bool:
            self.run_for(TURN_S)
            with suppress(urllib3.exceptions.HTTPError):
                return self.admin.handle(get(path)).code == 200
            return False

        wait_for(is_served, path, Limits())

    def _start_server(self, log: Path, audit_policy: str) -> None:
        (member,) = self._stack.enter_context(etcd.run_etcd_cluster(ETCD, 1, ETCD_FLAGS)).members
        flags = make_server_flags(self._port, [member.client_port], self._certificate, self._key, self._tokens["admin"])
        with Path(str(flags["token-auth-file"])).open("a") as users:
            users.writelines(f"{self._tokens[name]},system:{name},{name}\n" for name in (CONTROLLER_MANAGER, SCHEDULER))
            users.writelines(f"{self._tokens[name]},system:node:{name},{name},system:nodes\n" for name in NODE_NAMES)
        policy = self._guard.folder / "policy.yaml"
        policy.write_text(audit_policy)
        flags |= {
            "authorization-mode": "Node,RBAC",
            "audit-policy-file": policy,
            "audit-log-path": log,
            "audit-log-maxsize": 100_000,  # By default, it is rotated at 100 MB.
            "service-cluster-ip-range": "10.96.0.0/16,fd00:96::/112",
        }
        self._start(API_SERVER, SERVER_DEFAULTS | flags | self._choose_server_flags(member.client_port))
        self.wait_until_served("/readyz")

    def _choose_server_flags(self, _store_port: int) -> dict[str, object]:
        """A subclass may give the API server further flags."""
        return {}

    def _start_controllers(self, further_flags: Mapping[str, object]) -> None:
        manager_flags: dict[str, object] = {
            "use-service-account-credentials": "true",
            "service-account-private-key-file": self._key,
            "root-ca-file": self._certificate,
            "flex-volume-plugin-dir": self._guard.folder / "plugins",  # It would create the default, in /usr.
            **further_flags,
        }
        for name, flags in ((CONTROLLER_MANAGER, manager_flags), (SCHEDULER, {})):
            self._start(name, {"secure-port": 0, "kubeconfig": self._write_kubeconfig(name), **ELECTION_FLAGS, **flags})
        self.wait_until_served(SERVICE_ACCOUNTS.path("default", "default"))

    def _start(self, executable: str, flags: Mapping[str, object]) -> None:
        with defer_signals():
            process = Process(self._guard, executable, flags)
            self._stack.callback(process.kill)
        self._processes.append(process)

    def _connect(self, user: str, user_agent: str) -> Connection:
        self._connections.append(Connection(self._pool, self._tokens[user], user_agent))
        return self._connections[-1]

    def _write_kubeconfig(self, user: str) -> Path:
        path = self._guard.folder / f"{user}.kubeconfig"
        write_kubeconfig(path, {"real": f"https://{LOOPBACK}:{self._port}"}, self._identity.certificate, self._tokens[user])
        return path


def _send_as_kubelet(connection: Connection, request: Request) -> Response:
    """Send the status of a pod as a patch, as a real kubelet does. At some audit levels, the request is all that is logged."""
    if request.method == "PUT" and "/pods/" in request.path:
        pod = json.loads(request.body)
        order = [{"type": condition["type"]} for condition in pod["status"].get("conditions", ())]
        status = pod["status"] | ({"$setElementOrder/conditions": order} if order else {})
        # A patch keeps the fields that it omits.
        status["conditions"] = [{"reason": None, "message": None} | condition for condition in status.get("conditions", ())]
        request = patch(request.path, pod["metadata"]["uid"], {"status": status})
    return connection.handle(request)
