"""Three real control-plane nodes on loopback, wired as by kubeadm: each API server uses only the etcd member of its node.

No flag sets a timer. A machine is lost by SIGKILL to its four processes, which resets their connections. It goes silent by
SIGSTOP: the kernel still accepts connections, as a balancer does, but nothing responds. A process that exits by itself starts
again after `RESTART_S`. There are no liveness probes.
"""

from __future__ import annotations

import secrets
import signal
import ssl
import subprocess
import time
from collections.abc import Collection
from contextlib import suppress
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

import urllib3

from benchmarks.real_failover.balancer import CHECK_S, Balancer
from benchmarks.real_failover.haproxy import HAProxy
from kubeproof.conformance.conform.real.client import API_SERVER, SYSTEM_NAMESPACE, Client
from kubeproof.conformance.conform.real.control_plane import ETCD, LOOPBACK, Process
from kubeproof.conformance.conform.real.waiting import Inconclusive, wait_for
from kubeproof.conformance.operators.harness.process import Guard
from kubeproof.conformance.record.etcd import server as etcd
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.serve.credentials import generate_certificate, write_certificate, write_kubeconfig
from kubeproof.impl.client.requests import LEASES
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER

ELECTED = (CONTROLLER_MANAGER, SCHEDULER)
PROGRAMS = (ETCD, API_SERVER, *ELECTED)
RESTART_S = 5
CONNECT_S = 6
"""The time in which a new candidate starts and opens its connections."""


class Plane:
    """A node is known by the port of its API server. `nodes` has cp-1, cp-2 and cp-3."""

    def __init__(self, guard: Guard, store: etcd.Cluster) -> None:
        self._guard = guard
        self._store = store
        self._token = secrets.token_hex()
        self._identity = generate_certificate(LOOPBACK, datetime.now(UTC))
        self._certificate, self._key = write_certificate(self._identity, guard.folder)
        self._tls = ssl.create_default_context(cafile=self._certificate)
        self._tokens = guard.folder / "tokens"
        self._tokens.write_text(f"{self._token},admin,admin,system:masters\n")
        self._proxy_port, *self.nodes = etcd.find_free_ports(1 + len(store.members))
        self._members = dict(zip(self.nodes, store.members, strict=True))
        self._processes: dict[tuple[int, str], Process] = {}
        self._exited_at: dict[tuple[int, str], float] = {}
        self._proxy: subprocess.Popen[bytes] | None = None
        self._balanced: Collection[str] = ()
        self._scripted = Balancer(self.nodes, self.is_ready)
        self.balancer: Balancer | HAProxy = self._scripted

    def choose_balancer(self, haproxy: str | None, closes_connections: bool) -> None:
        """Use HAProxy with this configuration, or else the scripted balancer."""
        self._stop_haproxy()
        self._scripted.closes_connections = closes_connections
        if haproxy:
            self.balancer = HAProxy(self._guard, haproxy, self.nodes, self._token)

    def _stop_haproxy(self) -> None:
        if isinstance(self.balancer, HAProxy):
            self.balancer.process.kill()
        self.balancer = self._scripted

    def connect(self, port: int, timeout_s: float) -> Client:
        """Return a client with a connection of its own."""
        pool = urllib3.HTTPSConnectionPool(LOOPBACK, port, ssl_context=self._tls, retries=False, timeout=timeout_s)
        return Client(pool, self._token)

    def connect_through_proxy(self, timeout_s: float) -> Client:
        """Return a client whose requests share the one connection that client-go keeps to the balancer."""
        return Client(urllib3.HTTPConnectionPool(LOOPBACK, self._proxy_port, retries=False, timeout=timeout_s), self._token)

    def is_ready(self, node: int) -> bool:
        """Whether an API server passes the balancer's check."""
        client = self.connect(node, CHECK_S)
        with client.pool, suppress(Inconclusive):
            return client.send("GET", "/readyz").code == 200
        return False

    def repair(self) -> None:
        """Run all of etcd and all API servers, and nothing else. The node of etcd's leader becomes cp-1."""
        for node in self.nodes:
            for program in ELECTED:
                self.kill(node, program)
            for program in (ETCD, API_SERVER):
                self.start(node, program)
                self.send_signal(node, program, signal.SIGCONT)
        wait_for(self._is_healthy, "the API servers", Limits())
        leader = wait_for(self._store.find_leader, "a leader of etcd", Limits())
        self.nodes.sort(key=lambda node: self._members[node] is not leader)

    def _is_healthy(self) -> bool:
        self.restart_exited()
        return not any(self._scripted.failures.values()) and all(map(self.is_ready, self.nodes))

    def elect(self, balanced: Collection[str]) -> None:
        """Set up the worst case: cp-1 has all leaders, and all connections of the components that use the balancer."""
        first, *others = self.nodes
        self._balanced = balanced
        self.balancer.pin(first)
        self._start_proxy()
        client = self.connect(first, 30)
        for program in ELECTED:
            lease = LEASES.path(SYSTEM_NAMESPACE, program)
            client.send("DELETE", lease)
            self.start(first, program)
            wait_for(partial(client.find, lease), f"{program} to lead", Limits())
            for node in others:
                self.start(node, program)
        time.sleep(CONNECT_S)
        self.connect_through_proxy(30).require("GET", "/readyz")
        self.balancer.pin(None)

    def _start_proxy(self) -> None:
        self._stop_proxy()
        kubeconfig = self._write_kubeconfig(self.balancer.port)
        command = ["kubectl", "proxy", f"--kubeconfig={kubeconfig}", f"--address={LOOPBACK}", f"--port={self._proxy_port}"]
        self._proxy = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True)
        self._guard.watch(self._proxy.pid)

    def _stop_proxy(self) -> None:
        if self._proxy:
            self._proxy.kill()
            self._proxy.wait()
            self._guard.release(self._proxy.pid)

    def start(self, node: int, program: str) -> None:
        """Start a program, unless it runs."""
        if program == ETCD:
            if not self._members[node].is_running:
                self._members[node].start()
        elif (node, program) not in self._processes:
            self._processes[node, program] = Process(self._guard, program, self._configure(node, program))

    def kill(self, node: int, program: str) -> None:
        """End a program until it is started again."""
        self._exited_at.pop((node, program), None)
        if program == ETCD:
            self._members[node].close()
        elif process := self._processes.pop((node, program), None):
            process.kill()

    def send_signal(self, node: int, program: str, number: int) -> None:
        """Send a signal to a program that was started."""
        process = self._members[node].process if program == ETCD else self._processes[node, program].popen
        assert process is not None
        process.send_signal(number)

    def restart_exited(self) -> None:
        """Do the work of a supervisor."""
        now = time.monotonic()
        for key, process in list(self._processes.items()):
            if process.popen.poll() is not None and now >= self._exited_at.setdefault(key, now) + RESTART_S:
                self.kill(*key)
                self.start(*key)

    def close(self) -> None:
        """End the processes of Kubernetes."""
        self._stop_proxy()
        self._stop_haproxy()
        for key in list(self._processes):
            self.kill(*key)

    def _write_kubeconfig(self, port: int) -> Path:
        kubeconfig = self._guard.folder / f"{port}.kubeconfig"
        if not kubeconfig.exists():
            write_kubeconfig(kubeconfig, {"plane": f"https://{LOOPBACK}:{port}"}, self._identity.certificate, self._token)
        return kubeconfig

    def _configure(self, node: int, program: str) -> dict[str, object]:
        if program in ELECTED:
            port = self.balancer.port if program in self._balanced else node
            return {"secure-port": 0, "kubeconfig": self._write_kubeconfig(port)}
        return {
            "etcd-servers": f"http://{LOOPBACK}:{self._members[node].client_port}",
            "bind-address": LOOPBACK,
            "advertise-address": LOOPBACK,
            "secure-port": node,
            "tls-cert-file": self._certificate,
            "tls-private-key-file": self._key,
            "token-auth-file": self._tokens,
            "service-cluster-ip-range": "10.96.0.0/16",
            "service-account-issuer": "kubeproof",
            "service-account-key-file": self._certificate,
            "service-account-signing-key-file": self._key,
            "endpoint-reconciler-type": "none",
        }
