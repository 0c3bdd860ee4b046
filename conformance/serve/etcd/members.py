"""The multi-member backend of `kubeproof serve --etcd`: a simulated etcd cluster with faults, for real clients.

It reuses the simulated control plane, without API servers and nodes. With `--faults`, its members crash, pause and are
partitioned, so that a real client such as kube-apiserver experiences elections and timeouts. `SimulatedMember` and `Stream`
adapt the simulation's callbacks to the asyncio interfaces of service.py.
"""

import asyncio
from collections.abc import Callable, Iterator
from functools import partial

from kubeproof.conformance.run.settings.names import require_known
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
"""The faults that apply to members of etcd."""


class Members:
    """The cluster. The caller advances the time of `world`. `report` is called for each fault. Raises InvalidInput."""

    def __init__(self, plan: Plan, report: Report) -> None:
        """Start, and elect a leader."""
        require_known("--faults", plan.faults, FAULTS)
        self.world = World(plan.seed)
        # The timers and connections are those of `simulate etcd`.
        options = Options(plan.masters, nodes=0, bugs=switched_on(plan.bugs), without=(API_SERVER,), has_short_timeouts=True)
        self._cluster = Cluster(self.world, options, Unobserved())

        def report_fault(name: str, where: str, seconds: int) -> None:
            report(name, where, seconds)
            note_fault(name, where, seconds)

        self.world.after(ELECTED_MS, Faults(self._cluster, plan.faults, FAULT_EVERY_S, report_fault).start)
        self.world.run(ELECTED_MS)

    def expose_members(self, changed: Callable[[], None]) -> Iterator[SimulatedMember]:
        """Yield the client-facing side of each member. `changed` is called whenever a client has acted."""
        for member, port in zip(self._cluster.etcd, self._cluster.store_ports, strict=True):
            yield SimulatedMember(member, port, changed)

    def stop(self) -> None:
        """End all connections."""
        for process in [*self._cluster.connections.processes.values()]:
            process.crash()


class SimulatedMember:
    """Serves the clients of one member. It implements `Member` of service.py."""

    def __init__(self, member: EtcdProcess, port: StorePort, changed: Callable[[], None]) -> None:
        self._member = member
        self._port = port
        self._changed = changed

    async def ask(self, request: Request) -> Response | StoreError:
        """Send a request into the simulation, and wait for its response or error."""
        response: asyncio.Future[Response | StoreError] = asyncio.get_running_loop().create_future()
        self._port.ask(request, partial(_resolve, response))
        self._changed()
        return await response

    @property
    def has_leader(self) -> bool:
        """Whether the member knows a leader, which may be itself."""
        member = self._member.member
        return member is not None and member.server.leadership.leader != NO_ID

    def make_header(self, revision: int) -> MemberHeader:
        """Return the header for a response."""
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
        """Return the responses that have arrived since the last call."""
        responses = self._stream.responses
        self._stream.responses = []
        return tuple(responses)

    def close(self) -> None:
        """Close the stream, with its watches."""
        self._stream.crash()
        self._look()


def _resolve(future: asyncio.Future[Response | StoreError], response: Response | StoreError) -> None:
    if not future.done():  # the client may have gone
        future.set_result(response)
