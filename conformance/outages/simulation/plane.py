"""Builds the processes of impl/control_plane from the records of a plane, and injects faults into them, for simulation.py."""

from collections.abc import Callable, Collection, Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import product
from math import inf
from typing import NamedTuple

from kubeproof.conformance.outages.inputs import records
from kubeproof.conformance.outages.inputs.faults import Fault, Schedule, list_steps
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ELECTED, ENDPOINT, ETCD, KUBELET, STORAGE_WAIT_S, Endpoint, Health, Vrrp
from kubeproof.conformance.outages.inputs.steps import Action
from kubeproof.conformance.outages.inputs.versions import Version
from kubeproof.conformance.outages.simulation.addresses import ElectedAddress, Keepalived, LearningProxy, ServiceProxy, Session
from kubeproof.conformance.outages.simulation.idling import LeanApiServer, QuiescentMember
from kubeproof.conformance.outages.simulation.lifecycle import time_shutdown
from kubeproof.conformance.outages.simulation.members import ChangingMember
from kubeproof.conformance.outages.simulation.serving import ImpairedConnections
from kubeproof.impl.apiserver.server_endpoints import VALID_S
from kubeproof.impl.client import candidate
from kubeproof.impl.client.coordination import AS_RELEASED as COORDINATOR
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.control_plane.api_server import REGISTRATION_S, ApiServerProcess, Unobserved
from kubeproof.impl.control_plane.bugs import AS_RELEASED
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.connection import Address
from kubeproof.impl.control_plane.election_controller import ElectionController
from kubeproof.impl.control_plane.endpoint import Balancer, has_etcd
from kubeproof.impl.control_plane.endpoint import Endpoint as Balancing
from kubeproof.impl.control_plane.etcd import EtcdProcess
from kubeproof.impl.control_plane.keepalive import StallingConnections
from kubeproof.impl.control_plane.machine import Machine, Process
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER
from kubeproof.impl.control_plane.program import Component, Elected
from kubeproof.impl.controllers.node_lifecycle import node_lifecycle
from kubeproof.impl.election import Options as ElectionOptions
from kubeproof.impl.etcd.member import MemberOptions
from kubeproof.impl.etcd.requests import Member
from kubeproof.impl.etcd.server import ServerOptions
from kubeproof.impl.node import Kubelet
from kubeproof.impl.node import Machine as Node
from kubeproof.impl.release import Behaviour
from kubeproof.impl.sim.network import Network
from kubeproof.impl.sim.world import World
from kubeproof.impl.store import Options as StoreOptions

NODE_WRITES = "writes of nodes"
"""The name of the outages of the kubelets' endpoint."""
STEP_S = 0.5
"""The user tries to write so often after a fault, until that succeeds."""
ELECTION_TICKS = 4
"""etcd has ten heartbeats in an election timeout. Fewer are cheaper, and an election takes about as long."""
ELECTION_TICKS_MAX = 50
UNACKNOWLEDGED_S = 10.0
"""A busy connection to etcd ends before its ping: grpc-go sets TCP_USER_TIMEOUT to the API server's keepalive timeout."""
UNANSWERED_PING_S = 40.0
"""An idle one ends only after its ping. An API server has one for each resource, so requests can fail until then (k/k#128812)."""
HANDOVER_MS = 100


class Goal(NamedTuple):
    """A run ends when these outages have ended and the nodes of these faults are tainted or back, or else at a time."""

    names: tuple[str, ...]
    faults: tuple[Fault, ...]
    horizon_s: float
    is_unlucky: bool = False
    """Whether new connections go to the failed server until the balancer takes it out, and those to etcd end late."""
    bimodal: tuple[str, ...] = ()
    """The components whose takeover has two outcomes: it takes a Lease longer if no candidate has read the last renewal."""
    is_renewal_read: bool = False
    """Which of the two this run gets."""
    order: tuple[str, ...] = ()
    """The machines that get the leaders and connections, ahead of those that fail."""
    counts_leaders: bool = False
    """Whether the run lasts until its horizon, to observe when these components have two leaders."""


def _make_election_options(record: records.Process, version: Version) -> ElectionOptions:
    timing = record.timers.election
    # The process may be older than the release that stands in for the cluster, and has the client-go of its own version.
    release = version.choice._replace(minor=record.minor or version.minor).controllers
    options = replace(
        candidate.DEFAULT,
        release_on_cancel=timing.release_on_cancel,
        release_only_own=not release.has(Behaviour.STALE_LEASE_RELEASED),
        cancel_before_release=False,
    )
    return candidate.set_timing(options, *map(float, (timing.lease_duration, timing.renew_deadline, timing.retry_period)))


class SimulatedPlane(Unobserved):
    """The processes that a goal needs, by their machines and components."""

    def __init__(self, plane: Plane, schedule: Schedule, goal: Goal, seed: int) -> None:
        self._plane = plane
        self._schedule = schedule
        self._goal = goal
        self._world = World(seed)
        self._stream = self._world.stream("phases")
        self._network = Network(self._world, lambda *lost: self._connections.lost(*lost))
        self._impaired: ImpairedConnections | None = None
        if any(fault.manner.fails_requests for fault in schedule):
            self._impaired = ImpairedConnections(self._world, self._network, plane.release)
        self._connections: StallingConnections = self._impaired or StallingConnections(self._world, self._network, plane.release)
        self._zero_ms = inf
        self._active: list[Fault] = []
        self._exits: dict[str, float] = {}
        """When each API server ends if it has no etcd until then."""
        self._lingering: dict[str, float] = {}
        """When each API server exits that has got SIGTERM. Its kubelet starts no other until then."""
        self._nodes = {f"node-{number}": fault for number, fault in enumerate(goal.faults, 1)}
        self._processes: dict[tuple[str, str], Process] = {}
        self._steps = list_steps(schedule)
        self._created = {step.host for step in self._steps if step.action is Action.CREATE}
        self._unstarted = {(process.host, process.component) for process in plane.processes if process.host in self._created}
        self._members = self._add_members()
        self._servers = self._add_servers()
        self._balancers: dict[Endpoint, Balancer] = {}
        self._clients: list[Component] = []
        self._proxies: list[tuple[ServiceProxy, Component]] = []
        endpoints = {**plane.writers, NODE_WRITES: plane.node_endpoint}
        self._probed = {name: endpoint for name, endpoint in endpoints.items() if name in goal.names}
        self._users = {endpoint: self._add_client(endpoint) for endpoint in dict.fromkeys(self._probed.values())}
        self._served = {name: operator for name, operator in plane.operator_services.items() if name in goal.names}
        needed = {*goal.names, *self._served.values(), CONTROLLER_MANAGER} if goal.faults or self._served else goal.names
        self._candidates = {name: self._add_candidates(name) for name in (*ELECTED, *plane.operators) if name in needed}
        self._coordinated = [name for name in plane.coordinated if name in self._candidates]
        retries = [process.timers.election.retry_period for name in self._candidates for process in plane.list_running(name)]
        self._retry_ms = int(1000 * max(retries, default=1))
        self._electors = self._add_electors()
        self._keepalived = self._add_keepalived()
        self._kubelets = self._add_kubelets()

    @property
    def _now(self) -> float:
        return (self._world.now_ms - self._zero_ms) / 1000

    # ---- the cluster

    def _sort(self, hosts: Collection[str], component: str, order: Sequence[str]) -> list[str]:
        """After those of an order, put first the machine on which a component fails, or else one on which anything does."""
        own = [host for fault in self._schedule for host in fault.hosts if fault.hits(host, component)]
        others = [host for fault in self._schedule for host in fault.hosts]
        ordered = [host for host in dict.fromkeys([*order, *own, *others, *hosts]) if host in hosts]
        return sorted(ordered, key=self._created.__contains__)

    def _list_records(self, component: str) -> list[records.Process]:
        by_host = {process.host: process for process in self._plane.list_processes(component)}
        return [by_host[host] for host in self._sort(by_host, component, self._goal.order)]

    def _get_health(self, host: str, component: str) -> Health:
        record = self._plane.get(host, component)
        return record.health if record and component != KUBELET else Health.UP

    def _add_members(self) -> dict[str, QuiescentMember]:
        numbered = dict(enumerate(self._list_records(ETCD), 1))
        founders = [id_ for id_, record in numbered.items() if record.host not in self._created]
        peers = [Member(id_, f"etcd-{id_}", (f"https://etcd-{id_}:2380",)) for id_ in founders]
        kind = ChangingMember if self._steps else QuiescentMember
        members = {}
        for id_, record in numbered.items():
            options = self._configure_member(record.timers)
            member = kind(id_, Machine(self._world, record.host), self._connections, options, peers)
            members[record.host] = self._processes[record.host, ETCD] = member
        for member in members.values():
            member.cluster = [*members.values()]
        return members

    def _configure_member(self, timers: records.Timers) -> MemberOptions:
        is_slow = any(fault.manner.is_slow for fault in self._schedule)
        ticks = ELECTION_TICKS
        if is_slow or not timers.has_pre_vote:  # The pause between heartbeats matters then, or the chance of a split vote.
            ticks = min(ELECTION_TICKS_MAX, round(timers.etcd_election / timers.etcd_heartbeat))
        tick_ms = max(1, round(1000 * timers.etcd_election / ticks))
        server = ServerOptions(StoreOptions(election_timeout_ms=ticks * tick_ms))
        return MemberOptions(server, tick_ms=tick_ms, pre_vote=timers.has_pre_vote, syncs_in_parallel=is_slow)

    def _add_servers(self) -> dict[str, ApiServerProcess]:
        endpoints = [*self._plane.writers.values(), *[process.endpoint for process in self._plane.processes]]
        kind = ApiServerProcess if any(map(self._reads_service, filter(None, endpoints))) else LeanApiServer
        servers = {}
        for number, record in enumerate(self._plane.list_processes(API_SERVER), 1):
            host = record.host
            # gRPC uses only the members to which it has a connection.
            used = [member for member in record.members if self._get_health(member, ETCD) is Health.UP] or record.members
            stores = [self._members[member].name for member in self._sort(used, ETCD, ())]
            machine = Machine(self._world, host)
            servers[host] = self._processes[host, API_SERVER] = kind(
                f"api-{number}",
                machine,
                self._connections,
                stores,
                f"192.0.2.{number}",
                self,
                release=self._plane.release,
                coordinates_elections=record.timers.is_coordinated,
            )
        return servers

    def _reads_service(self, endpoint: Endpoint) -> bool:
        """Whether its servers come from the Service. An unknown fallback may lead to all, so no run confirms that one is lost."""
        return endpoint.kind == "service" or (endpoint.fallback is not None and len(self._schedule) > 1)

    def _resolve(self, endpoint: Endpoint) -> Address:
        """Return the simulated address of an endpoint, which all its clients share."""
        servers = [self._servers[host] for host in self._sort(endpoint.backends, API_SERVER, self._goal.order)]
        if endpoint.kind == "single" and not endpoint.is_hosted:
            return [servers[0].name]
        if endpoint not in self._balancers:
            machine = Machine(self._world, f"balancer-{len(self._balancers)}")
            if endpoint.is_elected:
                self._balancers[endpoint] = ElectedAddress(machine, self._connections, servers, self._find_address_holder)
            elif endpoint.kind == "service":
                self._balancers[endpoint] = service = ServiceProxy(machine, self._connections, servers)
                self._proxies.append((service, self._add_client(self._plane.proxy_endpoint)))
            elif self._reads_service(endpoint):
                self._balancers[endpoint] = proxy = LearningProxy(machine, self._connections, servers, endpoint.balancing)
                proxy.fallback = endpoint.fallback or ()
                self._proxies.append((proxy, self._add_client(endpoint)))
            else:
                balancing = Balancing(has_check=False) if endpoint.kind == "single" else endpoint.balancing
                self._balancers[endpoint] = Balancer(machine, self._connections, servers, balancing, machine.name)
                self._balancers[endpoint].is_lost = lambda own: self._is_lost(own.name)
        return self._balancers[endpoint]

    def _add_client(self, endpoint: Endpoint) -> Component:
        address = self._resolve(endpoint)
        name = f"client-{len(self._clients)}"
        self._clients.append(
            Component(name, Machine(self._world, name), self._connections, address, partial(ControllerManager, ()))
        )
        return self._clients[-1]

    def _add_candidates(self, component: str) -> dict[str, Elected]:
        return {
            record.host: self._add_candidate(record)
            for record in self._list_records(component)
            if record.health is Health.UP and self._servers.keys() >= {*self._plane.get_endpoint(record).backends}
        }

    def _add_candidate(self, record: records.Process) -> Elected:
        controllers = []
        if record.component == CONTROLLER_MANAGER and self._nodes:
            # These few nodes say nothing about the state of a zone, so the wait for a taint is counted instead.
            unlimited = record.timers.controllers._replace(node_eviction_rate=100, unhealthy_zone_threshold=inf)
            controllers.append(node_lifecycle(unlimited, AS_RELEASED.controllers))
        process = Elected(
            f"{record.component}-{record.host}",
            record.component,
            Machine(self._world, record.host),
            self._connections,
            self._resolve(self._plane.get_endpoint(record)),
            partial(ControllerManager, controllers, release=self._plane.release),
            replace(_make_election_options(record, self._plane.version), coordinated=record.timers.is_coordinated),
        )
        if record.minor:
            process.versions = (f"1.{record.minor}.0",) * 2
        process.exited = partial(self._restart, record.host, record.component)
        self._processes[record.host, record.component] = process
        return process

    def _add_electors(self) -> Mapping[str, Elected | Session]:
        """Add the candidates for the address, if that follows a leader."""
        if self._plane.endpoint.kind == "lease":
            return self._add_candidates(ENDPOINT)
        sessions = {}
        queue: dict[Session, float] = {}
        for record in self._list_records(ENDPOINT):
            if record.members and record.health is Health.UP:
                ttl_s = float(record.timers.election.lease_duration)
                session = Session(Machine(self._world, record.host), self._members[record.members[0]], ttl_s, queue)
                sessions[record.host] = self._processes[record.host, ENDPOINT] = session
        return sessions

    def _find_address_holder(self) -> str | None:
        holders = [host for host, elector in self._electors.items() if elector.leads and not self._is_cut(host, ENDPOINT)]
        return next(iter(holders), None)

    def _add_keepalived(self) -> Keepalived | None:
        endpoint = self._plane.endpoint
        if endpoint.is_elected or not endpoint.is_hosted:
            return None
        self._resolve(endpoint)
        replicas = []
        for record in self._list_records(ENDPOINT):
            replicas.append(Process(f"{ENDPOINT}-{record.host}", Machine(self._world, record.host), self._connections))
            self._processes[record.host, ENDPOINT] = replicas[-1]
        return Keepalived(self._balancers[endpoint], replicas, endpoint.vrrp or Vrrp(), self._is_lost)

    def _add_kubelets(self) -> list[Process]:
        """Add the node of each fault, and a healthy one, without which no node is tainted."""
        kubelets: list[Process] = []
        for number, name in enumerate(["node-0", *self._nodes] if self._nodes else []):
            node = Node(name, number)
            node.lease_s = round(self._plane.eviction_timers[0].node_lease)
            node.phase = self._stream.between(1, 100) / 100
            address = self._resolve(self._plane.node_endpoint)
            kubelets.append(Component(name, Machine(self._world, name), self._connections, address, partial(Kubelet, node)))
            self._processes[name, KUBELET] = kubelets[-1]
        return kubelets

    def _start_servers(self) -> None:
        for member in self._members.values():
            member.start()
            self._pass(self._stream.between(10, member.options.tick_ms + 10) / 1000 / len(self._members))
        first = self._members[min(self._members, key=lambda host: self._get_health(host, ETCD) is not Health.UP)]
        assert first.member
        first.member.node.campaign()
        self._pass(first.options.tick_ms / 1000 + 0.1)
        for host in self._servers:
            self._start(host, API_SERVER)
            self._pass(0.2)
            if self._proxies:  # How soon the Service drops a server depends on the phases of their registrations.
                self._pass(REGISTRATION_S * self._stream.between(0, 100) / 100)

    def _degrade(self) -> None:
        """End the members that are down already, and skip the time in which the others notice what is down."""
        for key, process in self._processes.items():
            if self._get_health(*key) is not Health.UP:
                process.crash()
            if self._is_cut(*key):
                self._link(process, self._network.cut)
        cut_off = [host for host, server in self._servers.items() if server.is_running and not has_etcd(server)]
        for record in self._plane.list_running(API_SERVER):
            if record.host in cut_off and record.timers.liveness < inf:
                self._servers[record.host].crash()
        if cut_off and self._proxies:
            self._pass(VALID_S + REGISTRATION_S)
        for balancer in self._balancers.values():
            for server in self._servers.values():
                if not balancer.passes_check(server):
                    balancer.take_out(server.name)

    def _elect_coordinated(self) -> None:
        """Start the election controllers, and let them elect the first candidates of the oldest version."""
        if not self._coordinated:
            return
        gated = [record for record in self._list_records(API_SERVER) if record.timers.is_coordinated]
        timings = {record.host: _make_election_options(record, self._plane.version) for record in gated}
        self._elect([[ElectionController(self._servers[host], timing=timing) for host, timing in timings.items()]])
        groups = [sorted(self._candidates[name].values(), key=lambda process: process.versions) for name in self._coordinated]
        self._elect(groups, COORDINATOR.grant_duration)
        self._pass(COORDINATOR.election_duration * self._stream.between(100, 200) / 100)

    def _elect(self, groups: Sequence[Sequence[Elected | Session]], turn_s: float = STEP_S) -> None:
        """Let the first candidate of each group lead that can, and start the others at random phases."""
        groups = [[process for process in group if process.machine.name not in self._created] for group in groups]
        for turn in range(max(map(len, groups), default=0)):
            starting = [group[turn] for group in groups if turn < len(group) and not any(process.leads for process in group)]
            for process in starting:
                process.start()
            if starting:
                self._pass(turn_s)
        for group in groups:
            for process in group:
                self._world.after(self._stream.between(0, self._retry_ms), process.start)

    # ---- faults

    def _pass(self, seconds: float) -> None:
        self._world.run(self._world.now_ms + round(1000 * seconds))

    def _at(self, time: float, action: Callable[..., object], *arguments: object) -> None:
        if time < inf:
            self._world.after(max(0, round(1000 * (time - self._now))), action, *arguments)

    def _list_warnings(self) -> Iterator[tuple[float, Fault, Balancer, str]]:
        """Yield how long before a fault each balancer sees a server fail its checks, because it or its machine shuts down."""
        for fault, record, endpoint in product(self._schedule, self._plane.list_processes(API_SERVER), self._balancers):
            seconds = 0.0
            if fault.manner.is_graceful and endpoint.balancing.notices_shutdown:
                seconds = min(record.timers.shutdown_delay, record.timers.shutdown.kill_s)
            is_noticed = seconds > 0 or (fault.component is None and fault.manner.resets_connections)
            if endpoint.kind == "service":
                is_noticed = fault.manner.is_graceful
            if is_noticed and self._hits(fault, record.host, API_SERVER):
                yield seconds, fault, self._balancers[endpoint], self._servers[record.host].name

    def _inject(self, given: Fault) -> None:
        fault = given if given.hosts else given._replace(hosts=self._find_leader(given.component))
        self._active.append(fault)
        self._at(fault.end, self._heal, fault)
        self._update_latencies()
        self._signal_servers(fault)
        for key in self._list_hit(fault):
            process = self._processes[key]
            if fault.manner.drops_packets:
                self._link(process, self._network.cut)
            if self._impaired and fault.manner.fails_requests:
                self._impaired.impair(process, fault)
            if fault.manner.pauses_processes:
                process.pause()
            if fault.manner.is_graceful:
                self._terminate(process)
            elif fault.manner.ends_processes:
                process.crash()
        if self._keepalived:
            self._keepalived.update()
        for endpoint, balancer in self._balancers.items():
            if endpoint.kind == "vip" and endpoint.vrrp and fault.component is None:
                self._at(fault.start + endpoint.vrrp.machine_s, self._leave_lost_machines, balancer)

    def _signal_servers(self, fault: Fault) -> None:
        for record in self._plane.list_running(API_SERVER):
            if fault.manner.ends_processes and fault.hits(record.host, API_SERVER):
                self._lingering[record.host] = self._now + (time_shutdown(record.timers) if fault.manner.is_graceful else 0.0)

    def _update_latencies(self) -> None:
        for host, member in self._members.items():
            own = [fault for fault in self._active if fault.hits(host, ETCD)]
            syncs = [fault.latency for fault in own if fault.manner.slows_disk]
            stalls = [min(fault.end - self._now, self._goal.horizon_s) for fault in own if fault.manner.stalls_disk]
            member.has_slow_disk = bool(syncs)
            member.sync_ms = round(1000 * max([0.0, *syncs, *stalls]))
        has_slow_link = any(fault.manner.slows_link for fault in self._active)
        self._network.lag = self._find_lag_ms if has_slow_link else None

    def _find_lag_ms(self, *ends: str | int) -> int:
        """Return half the round trip between two processes, or between two ids of members."""
        by_id = {member.id: host for host, member in self._members.items()}
        one, other = (by_id.get(end) if isinstance(end, int) else self._connections.processes[end].machine.name for end in ends)
        links = [fault for fault in self._active if fault.manner.slows_link]
        return round(500 * max((link.latency for link in links if (one in link.hosts) != (other in link.hosts)), default=0.0))

    def _leave_lost_machines(self, balancer: Balancer) -> None:
        for host in filter(self._is_lost, self._servers):
            balancer.take_out(self._servers[host].name)

    def _is_lost(self, host: str) -> bool:
        is_hit = any(fault.component is None and host in fault.hosts for fault in self._active)
        is_hit |= (host, ENDPOINT) in self._unstarted
        return is_hit or Health.UNREACHABLE in (self._get_health(host, ENDPOINT), self._get_health(host, API_SERVER))

    def _is_cut(self, host: str, component: str) -> bool:
        is_hit = any(fault.manner.drops_packets and self._hits(fault, host, component) for fault in self._active)
        return is_hit or self._get_health(host, component) is Health.UNREACHABLE

    def _leave_silent_members(self) -> None:
        """End the connections to members that have been silent for long. gRPC never sends on one that it could not open."""
        patience_s = UNANSWERED_PING_S if self._goal.is_unlucky else UNACKNOWLEDGED_S
        for server in self._servers.values():
            if not server.is_running:
                continue
            host = self._connections.processes[server.store].machine.name
            starts = [fault.start for fault in self._active if fault.manner.drops_packets and fault.hits(host, ETCD)]
            is_silent = starts and (server.api is None or self._now >= min(starts) + patience_s)
            # The client of etcd repeats a request that a learner rejects on the next member.
            if is_silent or self._members[host].is_learner:
                self._connections.reset(server.name, server.store)

    def _seek_stalled_members(self) -> None:
        """Let each API server use a stalled member if it has one. gRPC uses all in turn, but a simulated server only one."""
        for record in self._plane.list_running(API_SERVER):
            server = self._servers[record.host]
            members = [self._members[host] for host in record.members if not self._is_cut(host, ETCD)]
            stalled = [member.name for member in members if member.is_running and member.sync_ms]
            if server.api and stalled and server.store not in stalled:
                self._connections.reset(server.name, server.store)

    def _terminate(self, process: Process) -> None:
        """Give a process a moment to hand over its leadership."""
        if isinstance(process, Elected):
            process.restart()
            self._world.after(HANDOVER_MS, process.crash)
        elif isinstance(process, Session):
            process.resign()
        elif isinstance(process, EtcdProcess) and process.member:
            voters = [member for member in self._members.values() if member.is_running and not member.is_learner]
            others = [member.id for member in voters if member is not process]
            if others and process.is_leader:
                process.member.transfer_leadership(others[-1])
            self._world.after(HANDOVER_MS, process.crash)
        else:
            process.crash()

    def _heal(self, fault: Fault) -> None:
        self._active.remove(fault)
        self._update_latencies()
        for key in self._list_hit(fault):
            process = self._processes[key]
            if fault.manner.drops_packets:
                self._link(process, self._network.restore)
            if self._impaired and fault.manner.fails_requests:
                self._impaired.repair(process, fault)
            if not any(other.manner.pauses_processes and self._hits(other, *key) for other in self._active):
                process.resume()
            if fault.manner.ends_processes:
                # A balancer hands nothing over, and no start-up time in its bound would cover that wait.
                handover_ms = 0 if self._keepalived and key[1] == ENDPOINT else 2 * HANDOVER_MS
                self._start_after((handover_ms + self._stream.between(0, 250)) / 1000, *key)

    def _list_hit(self, fault: Fault) -> list[tuple[str, str]]:
        return [key for key in self._processes if self._hits(fault, *key)]

    def _hits(self, fault: Fault, host: str, component: str) -> bool:
        return self._nodes.get(host) == fault if component == KUBELET else fault.hits(host, component)

    def _link(self, process: Process, change: Callable[[Collection[Hashable], Collection[Hashable]], None]) -> None:
        """Cut or restore the links of a process."""
        own: Collection[Hashable] = process.endpoints
        others = [name for other in self._connections.processes.values() if other is not process for name in other.endpoints]
        change(own, others)
        change(others, own)

    def _find_leader(self, component: str | None) -> tuple[str, ...]:
        if component and component != ETCD:
            return tuple(
                host for host, process in self._candidates.get(component, {}).items() if process.leads and not process.is_paused
            )[-1:]
        return tuple(host for host, member in self._members.items() if member.is_leader)[-1:]

    def _restart(self, host: str, component: str) -> None:
        self._start_after(self._plane.durations.restart, host, component)

    def _start_after(self, seconds: float, host: str, component: str) -> None:
        if component == API_SERVER:
            seconds = max(seconds, self._lingering.get(host, -inf) - self._now)
            seconds += self._plane.durations.apiserver_start
        self._world.after(round(1000 * seconds), self._start, host, component)

    def _start(self, host: str, component: str) -> None:
        if any(fault.manner.ends_processes and self._hits(fault, host, component) for fault in self._active):
            return
        process = self._processes[host, component]
        for balancer in self._balancers.values():
            balancer.stopping.discard(process.name)
        if self._get_health(host, component) is Health.UP and (host, component) not in self._unstarted:
            process.start()
        if self._keepalived and component == ENDPOINT:  # The holder of the address serves at once, and not at the next poll.
            self._keepalived.update()

    def _probe_liveness(self) -> None:
        """Restart the API servers that have lacked etcd for too long. One that is starting exits by itself."""
        for record in self._plane.list_running(API_SERVER):
            server = self._servers[record.host]
            patience_s = record.timers.liveness if server.api else STORAGE_WAIT_S
            if not server.is_running or has_etcd(server):
                self._exits.pop(record.host, None)
            elif self._now > self._exits.setdefault(record.host, self._now + patience_s):
                server.crash()
                self._restart(record.host, API_SERVER)
