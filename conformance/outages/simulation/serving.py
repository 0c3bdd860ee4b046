"""Simulates servers that can be reached and do not serve, by intercepting the requests on their way to them."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from http import HTTPStatus
from itertools import groupby
from math import inf
from typing import Any

from kubeproof.conformance.outages.inputs.faults import Fault
from kubeproof.conformance.outages.inputs.periods import Period
from kubeproof.impl.apiserver.errors import internal_error
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.control_plane.api_server import ApiServerProcess
from kubeproof.impl.control_plane.etcd import EtcdProcess
from kubeproof.impl.control_plane.keepalive import StallingConnections
from kubeproof.impl.control_plane.machine import Process
from kubeproof.impl.control_plane.messages import Call, Reply, StoreAnswer, StoreCall
from kubeproof.impl.etcd.errors import ErrTimeout
from kubeproof.impl.release import Release
from kubeproof.impl.sim.network import Network
from kubeproof.impl.sim.world import World

ERROR = Response(HTTPStatus.INTERNAL_SERVER_ERROR, internal_error("injected").status())
PATIENCE_S = 3.0
"""A write that takes longer has failed."""


class ImpairedConnections(StallingConnections):
    """Connections on which a request may get an error or no response, although pings get theirs."""

    def __init__(self, world: World, network: Network, release: Release) -> None:
        super().__init__(world, network, release)
        self._stream = world.stream("impairments")
        self._faults: dict[str, list[Fault]] = {}
        self._turns: Counter[str] = Counter()
        self._waiting: list[tuple[Fault, float, str, Call | StoreCall]] = []
        """The requests that hang, with their deadlines in milliseconds and their receivers."""

    def impair(self, process: Process, fault: Fault) -> None:
        """Start a fault of a server."""
        self._faults.setdefault(process.name, []).append(fault)
        if fault.manner.cuts_peers:
            self.network.cut(process.endpoints, self._list_peers(process))
            self.network.cut(self._list_peers(process), process.endpoints)
        self.update_health()

    def repair(self, process: Process, fault: Fault) -> None:
        """End a fault of a server, which then serves the requests that are still awaited."""
        self._faults[process.name].remove(fault)
        if fault.manner.cuts_peers:
            self.network.restore(process.endpoints, self._list_peers(process))
            self.network.restore(self._list_peers(process), process.endpoints)
        waiting = self._waiting
        self._waiting = [entry for entry in waiting if entry[0] != fault]
        for cause, deadline_ms, receiver, call in waiting:
            if cause == fault and self._world.now_ms < deadline_ms:
                self.send(call.sender, receiver, call)
        self.update_health()

    def ended(self, process: Process) -> None:
        """Also discard the requests that hang at a process, and those that it has sent."""
        super().ended(process)
        self._waiting = [entry for entry in self._waiting if process.name not in (entry[2], entry[3].sender)]

    def is_impaired(self, server: str) -> bool:
        """Whether an API server has a fault, or a member does to which it is connected."""
        return any(map(self._faults.get, (server, *self._list_connected(server))))

    def update_health(self) -> None:
        """Draw the result of each server's next check. A watch leaves a member without a leader (WithRequireLeader)."""
        for name, process in self.processes.items():
            if isinstance(process, EtcdProcess):
                process.fails_checks = any(own.share == 1 and not own.passes_checks for own in self._faults.get(name, ()))
            elif isinstance(process, ApiServerProcess) and process.is_running:
                members = self._list_connected(name) or [process.store]
                faults = [*self._faults.get(name, ()), *self._faults.get(self._stream.choose(members), ())]
                process.fails_checks = any(not own.passes_checks and self._stream.chance(own.share) for own in faults)
                if self._faults.get(process.store) and not all(map(self._faults.get, members)):
                    self.reset(name, process.store)

    def send(self, sender: str, receiver: str, message: Any) -> None:
        """Send a message. While one of its members is impaired, an API server uses all of them in turn, as gRPC does."""
        if isinstance(message, StoreCall):
            members = self._list_connected(sender)
            if any(map(self._faults.get, members)):
                self._turns[sender] += 1
                receiver = members[self._turns[sender] % len(members)]
        if not isinstance(message, Call | StoreCall) or not self._intercept(receiver, message):
            super().send(sender, receiver, message)

    def _intercept(self, receiver: str, call: Call | StoreCall) -> bool:
        """Hold a request or respond with an error, and return whether a fault has done so."""
        if not self.processes[receiver].is_running or self.is_silent(call.sender, receiver):
            return False
        for fault in self._faults.get(receiver, ()):
            if fault.manner.cuts_peers or not self._stream.chance(fault.share):
                continue
            if fault.manner.holds_requests:
                self._waiting.append((fault, self._world.now_ms + 1000 * self._find_timeout_s(call), receiver, call))
            elif isinstance(call, Call):
                super().send(receiver, call.sender, Reply(receiver, call.number, ERROR))
            else:
                super().send(receiver, call.sender, StoreAnswer(receiver, call.number, ErrTimeout()))
            return True
        return False

    def _find_timeout_s(self, call: Call | StoreCall) -> float:
        """Return for how long the sender of a request awaits its response."""
        if isinstance(call, Call):
            return call.timeout_s
        sender = self.processes[call.sender]
        return sender.store_timeout_s if isinstance(sender, ApiServerProcess) else PATIENCE_S

    def _list_connected(self, client: str) -> list[str]:
        server = self.processes[client]
        if not isinstance(server, ApiServerProcess):
            return []
        return [name for name in server.stores if self.processes[name].is_running and not self.is_silent(client, name)]

    def _list_peers(self, process: Process) -> list[str | int]:
        members = [other for other in self.processes.values() if isinstance(other, EtcdProcess) and other is not process]
        return [name for member in members for name in member.endpoints]


def list_failing_spans(writes: Mapping[float, float], exposures: Sequence[tuple[float, bool]]) -> Iterator[tuple[Period, float]]:
    """Yield the time from the first to the last failed write of each stay on impaired servers, and the share that has failed.

    `writes` has when each has succeeded, and `exposures` whether its server was impaired, by when it was sent.
    """
    for is_impaired, group in groupby(exposures, key=lambda exposure: exposure[1]):
        times = [sent for sent, _ in group]
        failed = [sent for sent in times if writes.get(sent, inf) > sent + PATIENCE_S]
        if is_impaired and failed:
            yield Period(failed[0], failed[-1]), len(failed) / len(times)
