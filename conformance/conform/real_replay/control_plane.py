"""Runs a real etcd cluster and kube-apiserver on loopback, for `kubeproof replay --real`.

The executables come from the PATH, and all data is temporary. `ControlPlane` also implements the faults of a counterexample
that concern these two: stopping the API server, losing etcd's quorum, and restoring etcd from a backup. component.py starts the
controller manager and the scheduler.
"""

import secrets
import shutil
import signal
import ssl
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import urllib3

from kubeproof.conformance.conform.components import HOW_TO_GET
from kubeproof.conformance.conform.real_replay.client import API_SERVER, Client
from kubeproof.conformance.conform.real_replay.waiting import START_S, Inconclusive, wait_for
from kubeproof.conformance.operators.harness.sandbox.process import Guard
from kubeproof.conformance.record.etcd import server as etcd
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.run.process.orphans import signal_group
from kubeproof.conformance.run.process.program_output import ProgramLog
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.serve.credentials import generate_certificate, write_certificate
from kubeproof.conformance.systems.kubernetes.model.objects import DEFAULT
from kubeproof.impl.client.requests import SERVICE_ACCOUNTS
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.store.requests import PutRequest

LOOPBACK = "127.0.0.1"
ETCD = "etcd"
REQUEST_S = 70
"""The API server ends a request after a minute."""
CONNECTIONS_MAX = 50
ETCD_FLAGS = ("--heartbeat-interval=300", "--election-timeout=3000")
"""A busy machine must not cause elections."""
SERVER_DEFAULTS: dict[str, object] = {
    "service-cluster-ip-range": "10.96.0.0/16",
    "service-account-issuer": "kubeproof",
    "endpoint-reconciler-type": "none",
    "enable-priority-and-fairness": "false",
}


def make_server_flags(port: int, store_ports: Sequence[int], certificate: Path, key: Path, token: str) -> dict[str, object]:
    """Return the flags for an API server's addresses and credentials. The administrator's token is written beside the key."""
    tokens = key.with_name("tokens")
    tokens.write_text(f"{token},admin,admin,system:masters\n")
    return {
        "etcd-servers": ",".join(f"http://{LOOPBACK}:{store_port}" for store_port in store_ports),
        "bind-address": LOOPBACK,
        "advertise-address": LOOPBACK,
        "secure-port": port,
        "tls-cert-file": certificate,
        "tls-private-key-file": key,
        "token-auth-file": tokens,
        "service-account-key-file": certificate,
        "service-account-signing-key-file": key,
    }


def require_executables() -> None:
    """Raise InvalidInput unless all real components are on the PATH."""
    missing = [name for name in (ETCD, API_SERVER, CONTROLLER_MANAGER, SCHEDULER) if not shutil.which(name)]
    if missing:
        raise InvalidInput(", ".join(missing), None, f"not on the PATH: {HOW_TO_GET}; etcd is on conda-forge, too")


class Process:
    """An executable, with its `arguments` and then its flags, and `options` of Popen. The guard ends it if kubeproof is killed.

    Create it `defer_signals`, so that no signal comes before its owner knows it.
    """

    def __init__(
        self, guard: Guard, executable: str, flags: Mapping[str, object], arguments: Sequence[str] = (), **options: Any
    ) -> None:
        self._guard = guard
        self._executable = executable
        self._log = ProgramLog()
        command = [executable, *arguments, *(f"--{name}={value}" for name, value in flags.items())]
        with self._log.open_pipe() as log:
            try:
                self.popen = subprocess.Popen(
                    command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True, **options
                )
            except OSError as error:
                raise InvalidInput(executable, None, f"cannot be run: {error.strerror}") from None
        guard.watch(self.popen.pid)

    def require_running(self) -> None:
        """Raise Inconclusive if the process has exited."""
        if self.popen.poll() is not None:
            lines = conceal_output(self._log.read_latest()).strip().splitlines() or ["its log is empty"]
            raise Inconclusive(f"{self._executable} has exited with code {self.popen.returncode}: {shortened(lines[-1])}")

    def send_signal(self, number: int) -> None:
        """Signal the process and its children, since it may be a script around the real program."""
        signal_group(self.popen.pid, number)

    def kill(self) -> None:
        """End the process, even if it is paused."""
        with defer_signals():
            self.send_signal(signal.SIGKILL)
            self.popen.wait()
            self._guard.release(self.popen.pid)


class ControlPlane:
    """An API server on the `members` of etcd, and a `client` of it. The server has further `flags`."""

    def __init__(self, guard: Guard, store: etcd.Cluster, flags: Mapping[str, str]) -> None:
        self.flags = flags
        self.guard = guard
        self.members = store.members
        self.identity = generate_certificate(LOOPBACK, datetime.now(UTC))
        self.certificate_file, self.key_file = write_certificate(self.identity, guard.folder)
        (self._port,) = etcd.find_free_ports(1)
        pool = urllib3.HTTPSConnectionPool(
            LOOPBACK, self._port, ca_certs=str(self.certificate_file), maxsize=CONNECTIONS_MAX, retries=False, timeout=REQUEST_S
        )
        self.client = Client(pool, secrets.token_hex())
        self._server: Process | None = None
        self._backup = guard.folder / "backup"

    def make_tls_context(self) -> ssl.SSLContext:
        """Return the context of a proxy that has the API server's certificate."""
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.certificate_file, self.key_file)
        return tls

    def start_server(self, limits: Limits) -> None:
        """Start the API server, and wait until pods can be created."""
        store_ports = [member.client_port for member in self.members]
        flags = {
            **SERVER_DEFAULTS,
            **make_server_flags(self._port, store_ports, self.certificate_file, self.key_file, self.client.token),
            "default-unreachable-toleration-seconds": 1,
            # The node lifecycle controller, which would remove the taint of a new node, rarely runs.
            "disable-admission-plugins": "TaintNodesByCondition",
            **self.flags,
        }
        with defer_signals():
            self._server = Process(self.guard, API_SERVER, flags)
        wait_for(self._is_ready, f"{API_SERVER} to start", limits)

    def _is_ready(self) -> bool:
        assert self._server is not None
        self._server.require_running()
        with suppress(Inconclusive):
            self.client.require("GET", "/readyz")
            return self.client.send("POST", SERVICE_ACCOUNTS.path(DEFAULT), {"metadata": {"name": "default"}}).code in (201, 409)
        return False

    def list_pids(self) -> list[int]:
        """Return the processes of etcd and the API server that have been started."""
        processes = [*(member.process for member in self.members), self._server and self._server.popen]
        return [process.pid for process in processes if process]

    def stop_server(self) -> None:
        """Kill the API server."""
        if self._server is not None:
            self._server.kill()
            self._server = None

    def back_up(self) -> None:
        """Copy the data of the first member of etcd."""
        member = self.members[0]
        # A restore discards the entries that the log does not call committed, and only a later entry gets that written.
        with member.connect(REQUEST_S) as client:
            for _ in range(2):
                client.call(PutRequest(b"/kubeproof/backup", b""))
        shutil.rmtree(self._backup, ignore_errors=True)
        member.pause()
        shutil.copytree(member.folder / member.name, self._backup, ignore=shutil.ignore_patterns("*.tmp"))
        member.resume()

    def lose_quorum(self) -> None:
        """Kill the fewest members of etcd that leave it without a majority."""
        for member in self.members[len(self.members) // 2 :]:
            member.kill()

    def restore(self, limits: Limits) -> None:
        """Start a new cluster of etcd from the backup, and the API server on it."""
        self.stop_server()
        for member in self.members:
            member.close()
        member = self.members[0]
        self.members = (member,)
        data = member.folder / member.name
        shutil.rmtree(data)
        shutil.move(self._backup, data)
        member.arguments = (*member.arguments, "--force-new-cluster")
        member.start()
        member.wait_until_healthy(START_S)
        self.start_server(limits)


@contextmanager
def start_control_plane(
    members: int, limits: Limits, flags: Mapping[str, str] | None = None, store_flags: Sequence[str] = ()
) -> Iterator[ControlPlane]:
    """Run a control plane whose etcd has so many members. All its processes end with the block."""
    with ExitStack() as stack:
        guard = stack.enter_context(closing(Guard()))
        store = stack.enter_context(etcd.run_etcd_cluster(ETCD, members, (*ETCD_FLAGS, *store_flags)))
        plane = ControlPlane(guard, store, flags or {})
        stack.callback(plane.client.pool.close)
        stack.callback(plane.stop_server)
        plane.start_server(limits)
        yield plane
