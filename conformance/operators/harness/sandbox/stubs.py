"""Runs the stubs of one operator test: the user's stand-ins for the servers that the operator connects to (`--stub`).

The test cluster runs no containers, so nothing would respond at the address of, say, a database pod. network.py relays such a
connection here. A stub's command starts on demand in a pod of its own, once for each pod, Service or host that it stands for,
and is killed when that object is deleted. A stub can also be a server that the user already runs.

The operator cannot listen on all addresses at a port that a stub uses.
"""

import asyncio
import socket
from collections.abc import Collection
from functools import partial
from pathlib import Path

from kubeproof.conformance.operators.harness.inputs import LOOPBACK
from kubeproof.conformance.operators.harness.sandbox.environment import prepare_stub_launch
from kubeproof.conformance.operators.harness.sandbox.pod import Host, Pod, Runtime, connect
from kubeproof.conformance.operators.harness.sandbox.process import Guard, ProcessTree
from kubeproof.conformance.operators.harness.sandbox.routes import Target
from kubeproof.conformance.operators.harness.surroundings import Address, Stub
from kubeproof.conformance.operators.harness.timeline.log import Log
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.run.results.result import InvalidInput

START_S = 60
RETRY_S = 0.01


class Stubs:
    """The running stubs. They survive restarts of the operator, as a database would. `folder` belongs to this test."""

    def __init__(self, runtime: Runtime, guard: Guard, folder: Path, directory: str | None, log: Log) -> None:
        self.processes: dict[Target, ProcessTree] = {}
        self.dialled: set[Stub] = set()
        self._runtime = runtime
        self._guard = guard
        self._folder = folder
        self._directory = directory
        self._log = log
        self._started = 0

    async def connect(self, target: Target) -> socket.socket:
        """Connect to the stub of a target. Raises OSError, and InvalidInput if the stub fails."""
        stub = target.stub
        self.dialled.add(stub)
        if stub.address:
            return await _connect_to_server(target, stub.address)
        process = self.processes.get(target) or self._start(target)
        loop = asyncio.get_running_loop()
        end = loop.time() + START_S
        while process.exit_code is None and loop.time() < end:
            try:
                return await connect(process.host, (LOOPBACK, stub.port))
            except ConnectionRefusedError:
                await asyncio.sleep(RETRY_S)
        problem = f"does not listen on {LOOPBACK}:{stub.port} within {START_S} s"
        if process.exit_code is not None:
            problem = f"exited with code {process.exit_code}"
        output = process.read_last_output() or "none"
        raise InvalidInput("--stub", None, f"`{stub.text}` for {target.name} {problem}; its last output: {output}")

    def keep(self, targets: Collection[Target]) -> None:
        """End the stubs of all other targets."""
        for target in self.processes.keys() - targets:
            with defer_signals():
                process = self.processes.pop(target)
                process.kill()
                process.host.close()

    def _start(self, target: Target) -> ProcessTree:
        self._started += 1
        variables = {"POD_NAME": target.name, "POD_NAMESPACE": target.namespace, "POD_IP": target.address}
        started = prepare_stub_launch(target.stub, self._folder / f"stub-{self._started}", variables | {"HOSTNAME": target.name})
        on_line = partial(self._note_line, target)
        with defer_signals():
            pod = Pod(self._runtime)
            try:
                self.processes[target] = ProcessTree(started, self._directory, pod, self._guard, on_line)
            except InvalidInput:
                pod.close()
                raise
        return self.processes[target]

    def _note_line(self, target: Target, line: str) -> None:
        self._log.note("stub", f"stub of {target.name}: {line}")


async def _connect_to_server(target: Target, address: Address) -> socket.socket:
    """Connect to the first address of a server that accepts. It is the user's part to run it."""
    try:
        *others, last = [(str(entry[4][0]), address[1]) for entry in socket.getaddrinfo(*address, type=socket.SOCK_STREAM)]
        for other in others:
            try:
                return await connect(Host(), other)
            except OSError:
                continue
        return await connect(Host(), last)
    except OSError as error:
        raise InvalidInput("--stub", None, f"cannot connect to the server of `{target.stub.text}`: {error.strerror}") from None
