"""A simulated cluster of etcd whose members answer clients outside its world."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from functools import partial

from kubeproof.conformance.run.names import require_known
from kubeproof.conformance.serve.etcd.member import CLUSTER
from kubeproof.conformance.serve.pace import note_fault
from kubeproof.conformance.systems.kubernetes.simulation.live import ELECTED_MS, FAULT_EVERY_S
from kubeproof.conformance.systems.kubernetes.simulation.plan import Plan
from kubeproof.impl.control_plane.api_server import Unobserved
from kubeproof.impl.control_plane.bugs import switched_on
from kubeproof.impl.control_plane.cluster import API_SERVER, Cluster, Options
from kubeproof.impl.control_plane.etcd import EtcdProcess
from kubeproof.impl.control_plane.faults import Faults, Report
from kubeproof.impl.control_plane.store_port import StorePort, StoreStream
from kubeproof.impl.etcd.requests import MemberHeader, Request, Response
from kubeproof.impl.raft.types import NO_ID
from kubeproof.impl.sim.world import World
from kubeproof.impl.store import StoreError
from kubeproof.impl.store.requests import WatchRequest, WatchResponse

FAULTS = "crash", "machine_crash", "pause", "partition", "slow_disk", "clock_rate", "clock_step"
"""Those that members of etcd can have."""


class Members:
    """Whoever runs it lets time pass in its world. `report` is called for each fault. Raises InvalidInput."""

    def __init__(self, plan: Plan, report: Report) -> None:
        """Start, and elect a leader."""
        require_known("--chaos", plan.faults, FAULTS)
        self.world = World(plan.seed)
        options = Options(plan.masters, nodes=0, bugs=switched_on(plan.bugs), without=(API_SERVER,))
        self._cluster = Cluster(self.world, options, Unobserved())

        def happened(name: str, where: str, seconds: int) -> None:
            report(name, where, seconds)
            note_fault(name, where, seconds)

        self.world.after(ELECTED_MS, Faults(self._cluster, plan.faults, FAULT_EVERY_S, happened).start)
        self.world.run(ELECTED_MS)

    def members(self, changed: Callable[[], None]) -> Iterator[SimulatedMember]:
        """The members as they answer clients. `changed` is called when a client has done something."""
        for member, port in zip(self._cluster.etcd, self._cluster.store_ports, strict=True):
            yield SimulatedMember(member, port, changed)

    def stop(self) -> None:
        """End all connections."""
        for process in [*self._cluster.connections.processes.values()]:
            process.crash()


class SimulatedMember:
    """Answers the clients of one member (service.py, Member)."""

    def __init__(self, member: EtcdProcess, port: StorePort, changed: Callable[[], None]) -> None:
        self._member = member
        self._port = port
        self._changed = changed

    async def ask(self, request: Request) -> Response | StoreError:
        """Answer a request."""
        answer: asyncio.Future[Response | StoreError] = asyncio.get_running_loop().create_future()
        self._port.ask(request, partial(_set, answer))
        self._changed()
        return await answer

    @property
    def has_leader(self) -> bool:
        """Whether the member follows a leader, or leads."""
        member = self._member.member
        return member is not None and member.server.leadership.leader != NO_ID

    def header(self, revision: int) -> MemberHeader:
        """The header of a response."""
        member = self._member.member
        return MemberHeader(CLUSTER, self._member.id, revision, member.server.leadership.term if member else 0)

    def open_stream(self) -> Stream:
        """Open a watch stream."""
        return Stream(self._port, self._changed)


class Stream:
    """A client's watch stream (service.py, Stream)."""

    def __init__(self, port: StorePort, changed: Callable[[], None]) -> None:
        self.changed = asyncio.Event()
        self._stream: StoreStream = port.open(self.changed.set)
        self._look = changed

    @property
    def has_ended(self) -> bool:
        """Whether the connection with the member is broken."""
        return self._stream.has_ended

    def request(self, request: WatchRequest) -> None:
        """Send a request."""
        self._stream.request(request)
        self._look()

    def take(self) -> tuple[WatchResponse, ...]:
        """The responses that have come."""
        responses = self._stream.responses
        self._stream.responses = []
        return tuple(responses)

    def close(self) -> None:
        """Close the stream, with its watches."""
        self._stream.crash()
        self._look()


def _set(answer: asyncio.Future[Response | StoreError], found: Response | StoreError) -> None:
    if not answer.done():  # the client may have gone
        answer.set_result(found)
