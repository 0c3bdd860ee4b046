"""Starts the driver's command as `kubeproof operator` starts a replica: in a pod if the system allows, with its own endpoint."""

from __future__ import annotations  # The method `signal` hides that module from annotations.

import asyncio
import signal
import socket
import ssl
from collections.abc import Callable, Hashable, Sequence
from contextlib import ExitStack, suppress
from itertools import count
from secrets import token_urlsafe
from typing import NamedTuple

from kubeproof.conformance.conform.elector.locks import LockFormat
from kubeproof.conformance.operators.harness.control_plane.endpoint import Call, Endpoint
from kubeproof.conformance.operators.harness.inputs import LOOPBACK, Operator
from kubeproof.conformance.operators.harness.sandbox.activity import get_probe
from kubeproof.conformance.operators.harness.sandbox.environment import prepare_launch
from kubeproof.conformance.operators.harness.sandbox.load import DelayMeter
from kubeproof.conformance.operators.harness.sandbox.pod import Host, Pod, Runtime
from kubeproof.conformance.operators.harness.sandbox.process import Guard, ProcessTree
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.serve.credentials import Certificate, write_certificate
from kubeproof.conformance.serve.https import format_listener_url
from kubeproof.conformance.systems.election.trace.events import Timers

NAME = "kubeproof-lock"
EXISTING = LockFormat("Lease", "default", NAME, {})
"""The Lease of a driver that expects one from its manifests."""
SIGNAL_CODES = 128
"""A shell or a JVM adds the number of the signal that has ended it to this code."""


class Seat(NamedTuple):
    """The network of a process that is about to start, with the port and the token of its API server."""

    host: Host
    listener: socket.socket
    token: str


class Launcher:
    """Has what all processes of a command share. `close` removes their files."""

    def __init__(self, command: Sequence[str], timers: Timers, identity: Certificate) -> None:
        self._operator = Operator((*command,), (), ())
        self._timers = timers
        self._identity = identity
        self._numbers = count(1)
        self._runtime = None
        with suppress(OSError):  # Without namespaces, the copies share this machine's ports.
            self._runtime = Runtime(has_host_network=False)
        self._guard = Guard()
        self._tls = self.make_tls_context()

    def close(self) -> None:
        self._guard.close()
        if self._runtime:
            self._runtime.close()

    def make_tls_context(self) -> ssl.SSLContext:
        """Return a context for a server that the processes trust."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*write_certificate(self._identity, self._guard.folder))
        context.num_tickets = 0
        return context

    def make_seat(self, cleanup: ExitStack) -> Seat:
        """Return a network with a listener, which `cleanup` closes."""
        host = Pod(self._runtime) if self._runtime else Host()
        cleanup.callback(host.close)
        return Seat(host, cleanup.enter_context(host.listen(LOOPBACK, 0)), token_urlsafe(32))

    def start(self, name: str, seat: Seat, on_line: Callable[[str], None], cleanup: ExitStack) -> ProcessTree:
        """Start the command, which `cleanup` kills. Raises InvalidInput if it cannot run."""
        timers = self._timers
        values = {"ID": name, "NAME": NAME, "NAMESPACE": self._operator.namespace}
        values |= {"LEASE": str(timers.lease), "RENEW": str(timers.renew), "RETRY": str(timers.retry)}
        environment = {f"ELECTOR_{key}": value for key, value in values.items()} | {"HOSTNAME": name}
        number = next(self._numbers)
        folder = self._guard.folder / str(number)
        url = format_listener_url(seat.listener)
        operator = self._operator._replace(environment=environment)
        launch = prepare_launch(operator, number, folder, seat.host, url, self._identity, seat.token)
        with defer_signals():
            tree = ProcessTree(launch, None, seat.host, self._guard, on_line)
            cleanup.callback(tree.kill)
        return tree

    async def launch(self, name: str, on_call: Callable[[Call], None], on_line: Callable[[str], None]) -> DriverProcess:
        """Start a copy with this identity. Raises InvalidInput if the command cannot run."""
        with ExitStack() as cleanup:
            seat = self.make_seat(cleanup)
            endpoint = Endpoint(seat.listener, seat.token, None, on_call, lambda _warning: None, cancels_abandoned=True)
            cleanup.callback(endpoint.close)
            await endpoint.open(self._tls)
            tree = self.start(name, seat, on_line, cleanup)
            return DriverProcess(tree, endpoint, cleanup.pop_all())


class DriverProcess:
    """The `Process` of driver.py for a real command."""

    def __init__(self, tree: ProcessTree, endpoint: Endpoint, cleanup: ExitStack) -> None:
        self._tree = tree
        self._endpoint = endpoint
        self._cleanup = cleanup
        self._progress: Hashable = None
        self._meter = DelayMeter(asyncio.get_running_loop().time)

    def read_output(self) -> None:
        self._tree.read_output()

    def signal(self, number: signal.Signals) -> None:
        self._tree.signal(number)

    def describe_exit(self) -> str | None:
        if not self._tree.has_exited():
            return None
        code = self._tree.exit_code or 0
        output = self._tree.read_last_output()
        if code < 0:
            return f"signal {-code}"
        return f"code {code}: {output}" if 0 < code < SIGNAL_CODES and output else f"code {code}"

    def measure_delay_s(self, *, is_paused: bool) -> float:
        self._tree.find_children()
        return self._meter.measure_s(self._tree.pids, is_paused=is_paused)

    def is_active(self) -> bool:
        self._tree.find_children()
        probe = get_probe()
        before = self._progress
        self._progress = probe.read_progress(self._tree.pids)
        return self._progress != before or not probe.are_asleep(self._tree.pids)

    def close(self) -> None:
        with defer_signals():
            self._cleanup.close()
        if self._endpoint.error:
            asyncio.get_running_loop().call_exception_handler({"exception": self._endpoint.error})
