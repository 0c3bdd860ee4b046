"""Starts the API servers of a test and their store, on loopback and with temporary data.

By default the store is an etcd of three members. Each server uses one member, as with kubeadm, and reaches it through a proxy
of its own. `--store` replaces etcd by one process of any command.
"""

import json
import os
import secrets
import shlex
import shutil
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from datetime import UTC, datetime
from ipaddress import ip_address
from typing import NamedTuple

import psutil

from kubeproof.conformance.conform.apiserver.proxy import Proxy
from kubeproof.conformance.conform.apiserver.resources import CUSTOM_DEFINITION, DEFINITIONS, GROUP
from kubeproof.conformance.conform.components import HOW_TO_GET
from kubeproof.conformance.conform.real_replay.client import API_SERVER
from kubeproof.conformance.conform.real_replay.control_plane import (
    ETCD_FLAGS,
    LOOPBACK,
    REQUEST_S,
    SERVER_DEFAULTS,
    Process,
    make_server_flags,
)
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive, wait_for
from kubeproof.conformance.operators.harness.sandbox.process import Guard
from kubeproof.conformance.record.etcd import client as store
from kubeproof.conformance.record.etcd import server as etcd
from kubeproof.conformance.record.kubernetes import entries
from kubeproof.conformance.record.kubernetes.cleanup import JSON
from kubeproof.conformance.record.kubernetes.client import Client
from kubeproof.conformance.record.kubernetes.kubeconfig import Access, load_settings
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.credentials import generate_certificate, write_certificate
from kubeproof.impl.store.requests import RangeRequest

DEFAULTS = SERVER_DEFAULTS | {"disable-admission-plugins": "ServiceAccount"}
"""The flags that the user's command may replace. No controller runs that would create the service accounts of pods."""
STORE_ENVIRONMENT = {"KINE_METRICS_BIND_ADDRESS": "0"}
"""kine would otherwise serve its metrics on all addresses."""
POLL_S = 0.5


class Setup(NamedTuple):
    """What to start. A `command` that is empty, or starts with a flag, is for the kube-apiserver on the PATH."""

    command: Sequence[str] = ()
    servers: int = 2
    etcd: str | None = None
    store: str | None = None


class Server:
    """An API server, with the `proxy` to its store."""

    process: Process

    def __init__(self, name: str, command: Sequence[str], guard: Guard, proxy: Proxy, limits: Limits) -> None:
        self.name = name
        self.proxy = proxy
        self._command = command
        self._guard = guard
        self._limits = limits
        folder = guard.folder / name
        folder.mkdir()
        certificate, key = write_certificate(generate_certificate(LOOPBACK, datetime.now(UTC)), folder)
        token = secrets.token_hex()
        (port,) = etcd.find_free_ports(1)
        confining = make_server_flags(port, [proxy.port], certificate, key, token)
        given = {word[2:].partition("=")[0].replace("_", "-") for word in command if word.startswith("--")}
        for flag in sorted(given & {*confining, "etcd-servers-overrides"}):
            raise InvalidInput(f"--{flag}", None, "expected a command without this flag: the test has its own addresses and keys")
        self._flags = {flag: value for flag, value in DEFAULTS.items() if flag not in given} | confining
        cluster = entries.Cluster(f"https://{LOOPBACK}:{port}", certificate_authority=str(certificate))
        self.access = Access(name, name, lambda: load_settings(cluster, entries.User(token=token)))

    def start(self) -> None:
        """Start the process, without waiting for it."""
        with defer_signals():
            self.process = Process(self._guard, self._command[0], self._flags, self._command[1:])

    def kill(self) -> None:
        """End the process."""
        self.process.kill()

    def wait_for_success(self, path: str = "/readyz", body: object = None) -> None:
        """Repeat a read or a creation until it succeeds. Raises Inconclusive."""

        def succeeds() -> bool:
            self.process.require_running()
            with suppress(InvalidInput):
                if body is None:
                    return client.send("GET", path, JSON).code == 200
                return client.send("POST", path, JSON, json.dumps(body).encode()).code in (201, 409)
            return False

        with closing(Client(self.access)) as client:
            wait_for(succeeds, f"{path} of {self.name}", self._limits, poll_s=POLL_S)

    def connect_to_store(self) -> store.Client:
        """Return a client of this server's store, which bypasses the proxy."""
        return store.Client(f"{LOOPBACK}:{self.proxy.store_port}", REQUEST_S)


class Cluster(NamedTuple):
    """The running servers, and either the members of `etcd` or the process of another `store`."""

    servers: Sequence[Server]
    etcd: etcd.Cluster | None
    store: Process | None

    def define_custom_resource(self) -> None:
        """Create the test's own custom resource, and wait until all servers serve it. Raises Inconclusive."""
        self.servers[0].wait_for_success(DEFINITIONS, CUSTOM_DEFINITION)
        for server in self.servers:
            for path in ("", "/v1", "/v1/samples?resourceVersion=0"):
                server.wait_for_success(f"/apis/{GROUP}{path}")

    def require_running(self) -> None:
        """Raise Inconclusive, with the end of its log, if a process has exited."""
        for process in filter(None, (self.store, *(server.process for server in self.servers))):
            process.require_running()


@contextmanager
def start_cluster(setup: Setup, members: int, limits: Limits) -> Iterator[Cluster]:
    """Run the servers and their store for a block. Raises InvalidInput, Inconclusive and EtcdFailed."""
    command = _complete_command(setup.command)
    with ExitStack() as stack:
        guard = stack.enter_context(closing(Guard()))
        servers: list[Server] = []
        if setup.store is not None:
            ports = etcd.find_free_ports(1)
            cluster = Cluster(servers, None, stack.enter_context(_run_store(setup.store, ports[0], guard, limits)))
        elif binary := etcd.find(setup.etcd):
            started = stack.enter_context(etcd.run_etcd_cluster(binary, members, ETCD_FLAGS))
            ports = [member.client_port for member in started.members]
            cluster = Cluster(servers, started, None)
        else:
            raise InvalidInput(setup.etcd or "etcd", None, "expected an executable" if setup.etcd else etcd.NOT_INSTALLED)
        for number in range(setup.servers):
            proxy = stack.enter_context(closing(Proxy(ports[number % len(ports)])))
            server = Server(f"server-{number + 1}", command, guard, proxy, limits)
            with defer_signals():
                server.start()
                stack.callback(server.kill)
            servers.append(server)
        for server in servers:
            with _blame_command("COMMAND", server.process):
                server.wait_for_success()
        yield cluster


def _complete_command(command: Sequence[str]) -> Sequence[str]:
    if command and not command[0].startswith("-"):
        if not shutil.which(command[0]):
            raise InvalidInput(command[0], None, "expected an executable that starts an API server")
        return command
    if not shutil.which(API_SERVER):
        raise InvalidInput(API_SERVER, None, f"not on the PATH: {HOW_TO_GET}, name a command after --, or use --context")
    return (API_SERVER, *command)


@contextmanager
def _run_store(command: str, port: int, guard: Guard, limits: Limits) -> Iterator[Process]:
    """Run the command of `--store` in an empty folder, where kine and etcd keep their data by default."""
    address = f"{LOOPBACK}:{port}"
    folder = guard.folder / "store"
    folder.mkdir()
    executable, *arguments = [word.replace("{address}", address).replace("{data}", str(folder)) for word in _split(command)]
    # KINE_ENDPOINT could name the user's own database.
    inherited = {name: value for name, value in etcd.make_etcd_environment().items() if not name.startswith("KINE_")}

    def responds() -> bool:
        process.require_running()
        with suppress(store.Failed), store.Client(address) as client:
            return client.call(RangeRequest(b"/registry/health")) is not None
        return False

    with ExitStack() as stack:
        with defer_signals():
            process = Process(guard, executable, {}, arguments, cwd=folder, env=inherited | STORE_ENVIRONMENT)
            stack.callback(process.kill)
        with _blame_command("--store", process):
            wait_for(responds, f"the store to respond at {address}", limits, poll_s=POLL_S)
        yield process


def _split(command: str) -> list[str]:
    """Return the words of the store's command. It runs in another folder, so the paths of files become absolute."""
    try:
        words = shlex.split(command)
    except ValueError as problem:
        raise InvalidInput("--store", None, f"expected a command: {problem}") from None
    if "{address}" not in command:
        raise InvalidInput("--store", None, "expected a command with {address}, which stands for the HOST:PORT to listen on")
    if not (executable := shutil.which(words[0])):
        raise InvalidInput("--store", None, f"expected an executable, got {words[0]}")
    return [os.path.abspath(word) if os.path.isfile(word) else word for word in (executable, *words[1:])]


@contextmanager
def _blame_command(option: str, process: Process) -> Iterator[None]:
    """Raise InvalidInput if a process exits during its start, or then listens beyond loopback."""
    try:
        yield
    except Inconclusive as problem:
        if process.popen.poll() is None:
            raise
        raise InvalidInput(option, None, str(problem)) from None
    for host, port in _list_listeners(process.popen.pid):
        if not ip_address(host.removeprefix("::ffff:")).is_loopback:
            raise InvalidInput(option, None, f"expected a command that listens on loopback only, got port {port} of {host}")


def _list_listeners(pid: int) -> Iterator[tuple[str, int]]:
    parent = psutil.Process(pid)
    for process in (parent, *parent.children(recursive=True)):
        with suppress(psutil.Error):  # It has just exited.
            for connection in process.net_connections("tcp"):
                if connection.status == psutil.CONN_LISTEN and connection.laddr:
                    yield connection.laddr
