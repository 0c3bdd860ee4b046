"""Plays a schedule of faults on the simulated control plane of impl/control_plane, and observes its outages.

The cluster has the user's members of etcd, API servers, balancer and electors, with all leaders and connections on the first
machine that fails. Simulated seconds are expensive, so it has only the node lifecycle controller and one node for each fault,
and stops once everything has recovered and each dead node has its taint. The rest of an eviction is a plain timer.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from http import HTTPStatus
from itertools import product
from math import inf
from typing import NamedTuple

from kubeproof.conformance.failover import records
from kubeproof.conformance.failover.addresses import ElectedAddress, Keepalived, ServiceProxy, Session
from kubeproof.conformance.failover.faults import Fault, Manner, Schedule
from kubeproof.conformance.failover.idling import LeanApiServer, QuiescentMember
from kubeproof.conformance.failover.periods import Period, unite
from kubeproof.conformance.failover.plane import Plane
from kubeproof.conformance.failover.records import ELECTED, ENDPOINT, ETCD, KUBELET, Endpoint, Health, Timers, Vrrp
from kubeproof.conformance.failover.routing import get_warning_seconds
from kubeproof.conformance.failover.servers import STORAGE_WAIT_S
from kubeproof.conformance.failover.spec import API_WRITES, SERVICE_WRITES
from kubeproof.conformance.run.limits import Limits
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.apiserver.server_endpoints import VALID_S
from kubeproof.impl.client import candidate
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.requests import LEASES, create
from kubeproof.impl.control_plane.api_server import REGISTRATION_S, ApiServerProcess, Unobserved
from kubeproof.impl.control_plane.bugs import AS_RELEASED
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.connection import Address
from kubeproof.impl.control_plane.endpoint import Balancer, has_etcd
from kubeproof.impl.control_plane.endpoint import Endpoint as Balancing
from kubeproof.impl.control_plane.etcd import EtcdProcess
from kubeproof.impl.control_plane.keepalive import StallingConnections
from kubeproof.impl.control_plane.machine import Machine, Process
from kubeproof.impl.control_plane.messages import Call
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER
from kubeproof.impl.control_plane.program import Component, Elected
from kubeproof.impl.controllers.node_lifecycle import node_lifecycle
from kubeproof.impl.controllers.node_taints import taints_of
from kubeproof.impl.etcd.member import MemberOptions
from kubeproof.impl.etcd.requests import Member
from kubeproof.impl.etcd.server import ServerOptions
from kubeproof.impl.node import Kubelet
from kubeproof.impl.node import Machine as Node
from kubeproof.impl.sim.network import Network
from kubeproof.impl.sim.world import World
from kubeproof.impl.store import Options as StoreOptions

NODE_WRITES = "writes of nodes"
"""The name of the outages of the kubelets' endpoint."""
STEP_S = 0.5
"""The user tries to write so often after a fault, until that succeeds."""
ELECTION_TICKS = 4
"""etcd has ten heartbeats in an election timeout. Fewer are cheaper, and an election takes about as long."""
IDLE_ELECTION_S = 4.0
"""The election timeout of a single member that never fails, whose ticks only cost time."""
UNACKNOWLEDGED_S = 10.0
"""A busy connection to etcd ends before its ping: grpc-go sets TCP_USER_TIMEOUT to the API server's keepalive timeout."""
UNANSWERED_PING_S = 40.0
"""An idle one ends only after its ping. An API server has one for each resource, so requests can fail until then (k/k#128812)."""
HANDOVER_MS = 100
IN_FLIGHT_S = 0.15
MEAN_RETRY = 1.6
"""client-go waits for 1 to 2.2 retry periods."""
MOMENTS_MAX = 30


class Observation(NamedTuple):
    """What one run has observed. An outage that has not ended with the run is infinite."""

    outages: dict[str, list[Period]]
    """Those of writes, and of the leader of each component."""
    taints: dict[Fault, list[float]]
    """When the node of each fault was tainted as unreachable."""
    heartbeats: dict[Fault, list[float]]
    takeovers: list[float]
    """When the controller manager got a new leader."""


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


def compute_read_chance(candidates: int) -> float:
    """Return the chance that any of some candidates has read the leader's last renewal, at a random moment.

    The leader renews once in a retry period, and a candidate reads once in 1.6 of them on average. So at a share `u` of the
    period, none has read it with a chance of (1 - u / 1.6) ** candidates. This is one minus the mean of that.
    """
    return 1 - MEAN_RETRY / (candidates + 1) * (1 - (1 - 1 / MEAN_RETRY) ** (candidates + 1))


def simulate(plane: Plane, schedule: Schedule, goal: Goal, seed: int, limits: Limits) -> Observation:
    """Play a schedule once. Raises LimitReached."""
    return _Simulation(_shrink(plane, schedule), schedule, goal, seed).run(limits)


def _shrink(plane: Plane, schedule: Schedule) -> Plane:
    """Keep one replica of what never fails, since the others only cost time."""
    if plane.endpoint.is_hosted or any(process.health is not Health.UP for process in plane.processes):
        return plane
    hit = {fault.component for fault in schedule if not (fault.hosts and plane.workers.issuperset(fault.hosts))}
    if not hit.isdisjoint((None, ETCD)):
        return plane
    processes = [records.Process(ETCD, ETCD, timers=Timers(etcd_election=IDLE_ELECTION_S))]
    standbys = [] if hit else plane.list_processes(CONTROLLER_MANAGER)[1:]
    for process in plane.processes:
        if process.component == API_SERVER:
            processes.append(replace(process, members=(ETCD,)))
        elif process.component != ETCD and process not in standbys:
            processes.append(process)
    return replace(plane, processes=tuple(processes))


class _Simulation(Unobserved):
    """The processes by their machines and components. It observes the responses of the API servers."""

    def __init__(self, plane: Plane, schedule: Schedule, goal: Goal, seed: int) -> None:
        self._plane = plane
        self._schedule = schedule
        self._goal = goal
        self._world = World(seed)
        self._stream = self._world.stream("phases")
        self._network = Network(self._world, lambda *lost: self._connections.lost(*lost))
        self._connections: StallingConnections = StallingConnections(self._world, self._network, plane.release)
        self._zero_ms = inf
        self._active: list[Fault] = []
        self._successes: dict[str, list[float]] = defaultdict(list)
        self._holders: dict[str, str] = {}
        self._read_leases: set[str] = set()
        """Those that a candidate without a fault has read since their last renewal."""
        self._tainted: set[str] = set()
        self._exits: dict[str, float] = {}
        """When each API server ends if it has no etcd until then."""
        self._seen = Observation({}, {fault: [] for fault in goal.faults}, {fault: [] for fault in goal.faults}, [])
        self._nodes = {f"node-{number}": fault for number, fault in enumerate(goal.faults, 1)}
        self._processes: dict[tuple[str, str], Process] = {}
        self._members = self._add_members()
        self._servers = self._add_servers()
        self._balancers: dict[Endpoint, Balancer] = {}
        self._clients: list[Component] = []
        self._proxies: list[tuple[ServiceProxy, Component]] = []
        endpoints = {API_WRITES: plane.endpoint, SERVICE_WRITES: plane.service, NODE_WRITES: plane.node_endpoint}
        self._probed = {name: endpoint for name, endpoint in endpoints.items() if endpoint and name in goal.names}
        self._users = {endpoint: self._add_client(endpoint) for endpoint in dict.fromkeys(self._probed.values())}
        needed = {*goal.names, CONTROLLER_MANAGER} if goal.faults else goal.names
        self._candidates = {name: self._add_candidates(name) for name in (*ELECTED, *plane.operators) if name in needed}
        retries = [process.timers.election.retry_period for name in self._candidates for process in plane.list_running(name)]
        self._retry_ms = int(1000 * max(retries, default=1))
        self._electors = self._add_electors()
        self._keepalived = self._add_keepalived()
        self._kubelets = self._add_kubelets()
        self._doomed = {self._processes[key].name for fault in schedule for key in self._list_hit(fault)}

    @property
    def _now(self) -> float:
        return (self._world.now_ms - self._zero_ms) / 1000

    # ---- the cluster

    def _sort(self, hosts: Collection[str], component: str) -> list[str]:
        """Put first the machine on which a component fails, or else one on which anything does."""
        own = [host for fault in self._schedule for host in fault.hosts if fault.hits(host, component)]
        others = [host for fault in self._schedule for host in fault.hosts]
        return [host for host in dict.fromkeys([*self._goal.order, *own, *others, *hosts]) if host in hosts]

    def _list_records(self, component: str) -> list[records.Process]:
        by_host = {process.host: process for process in self._plane.list_processes(component)}
        return [by_host[host] for host in self._sort(by_host, component)]

    def _get_health(self, host: str, component: str) -> Health:
        record = self._plane.get(host, component)
        return record.health if record and component != KUBELET else Health.UP

    def _add_members(self) -> dict[str, QuiescentMember]:
        numbered = dict(enumerate(self._list_records(ETCD), 1))
        peers = [Member(id_, f"etcd-{id_}", (f"https://etcd-{id_}:2380",)) for id_ in numbered]
        members = {}
        for id_, record in numbered.items():
            tick_ms = max(1, round(1000 * record.timers.etcd_election / ELECTION_TICKS))
            options = MemberOptions(ServerOptions(StoreOptions(election_timeout_ms=ELECTION_TICKS * tick_ms)), tick_ms=tick_ms)
            member = QuiescentMember(id_, Machine(self._world, record.host), self._connections, options, peers)
            members[record.host] = self._processes[record.host, ETCD] = member
        for member in members.values():
            member.cluster = [*members.values()]
        return members

    def _add_servers(self) -> dict[str, ApiServerProcess]:
        endpoints = [self._plane.service, *[process.endpoint for process in self._plane.processes]]
        kind = ApiServerProcess if any(endpoint and endpoint.kind == "service" for endpoint in endpoints) else LeanApiServer
        servers = {}
        for number, record in enumerate(self._plane.list_processes(API_SERVER), 1):
            host = record.host
            # gRPC uses only the members to which it has a connection.
            used = [member for member in record.members if self._get_health(member, ETCD) is Health.UP] or record.members
            stores = [self._members[member].name for member in self._sort(used, ETCD)]
            machine = Machine(self._world, host)
            servers[host] = self._processes[host, API_SERVER] = kind(
                f"api-{number}", machine, self._connections, stores, f"192.0.2.{number}", self, release=self._plane.release
            )
        return servers

    def _resolve(self, endpoint: Endpoint) -> Address:
        """Return the simulated address of an endpoint, which all its clients share."""
        servers = [self._servers[host] for host in self._sort(endpoint.backends, API_SERVER)]
        if endpoint.kind == "single" and not endpoint.is_hosted:
            return [servers[0].name]
        if endpoint not in self._balancers:
            machine = Machine(self._world, f"balancer-{len(self._balancers)}")
            if endpoint.is_elected:
                self._balancers[endpoint] = ElectedAddress(machine, self._connections, servers, self._find_address_holder)
            elif endpoint.kind == "service":
                self._balancers[endpoint] = service = ServiceProxy(machine, self._connections, servers)
                self._proxies.append((service, self._add_client(self._plane.node_endpoint)))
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
        timing = record.timers.election
        options = replace(
            candidate.DEFAULT, release_on_cancel=timing.release_on_cancel, release_only_own=False, cancel_before_release=False
        )
        options = candidate.set_timing(options, *map(float, (timing.lease_duration, timing.renew_deadline, timing.retry_period)))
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
            options,
        )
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

    def _warm_up(self) -> None:
        """Start the first member and the first candidates ahead of the others, so that they are the leaders."""
        self._start_servers()
        self._degrade()
        for balancer in self._balancers.values():
            balancer.is_pinned = True
            balancer.start()
        if self._keepalived:
            for host in self._plane.list_hosts(ENDPOINT):
                self._start(host, ENDPOINT)
            self._keepalived.start()
        self._elect([[*self._electors.values()]])
        for process in (*self._clients, *self._kubelets):
            process.start()
        for service, proxy in self._proxies:
            service.follow(proxy)
        self._write_all()
        self._elect([[*own.values()] for own in self._candidates.values()])
        self._pass(self._stream.between(self._retry_ms, 2 * self._retry_ms) / 1000)
        for endpoint, balancer in self._balancers.items():
            balancer.is_pinned = self._goal.is_unlucky or endpoint.kind == "vip"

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

    def _degrade(self) -> None:
        """End the members that are down already, and skip the time in which the others notice what is down."""
        for key, process in self._processes.items():
            if self._get_health(*key) is not Health.UP:
                process.crash()
        self._cut_links()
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

    def _elect(self, groups: Sequence[Sequence[Elected | Session]]) -> None:
        """Let the first candidate of each group lead that can, and start the others at random phases."""
        for turn in range(max(map(len, groups), default=0)):
            starting = [group[turn] for group in groups if turn < len(group) and not any(process.leads for process in group)]
            for process in starting:
                process.start()
            if starting:
                self._pass(STEP_S)
        for group in groups:
            for process in group:
                self._world.after(self._stream.between(0, self._retry_ms), process.start)

    # ---- faults

    def run(self, limits: Limits) -> Observation:
        """Play the schedule."""
        self._warm_up()
        self._choose_moment()
        warnings = [*self._list_warnings()]
        lead_s = max((seconds for seconds, _, _, _ in warnings), default=0.0)
        self._zero_ms = self._world.now_ms + round(1000 * lead_s)
        for fault in self._schedule:
            if fault.start + lead_s > STEP_S:
                self._at(fault.start - STEP_S, self._write_all)
            self._at(fault.start, self._inject, fault)
        for seconds, fault, balancer, server in warnings:
            self._at(fault.start - seconds, balancer.stopping.add, server)
        self._pass(lead_s + 0.05)
        while self._now < self._goal.horizon_s and not self._is_done():
            limits.check()
            start = self._find_last_start(self._now)
            for endpoint in dict.fromkeys(own for name, own in self._probed.items() if not self._has_recovered(name, start)):
                self._write(endpoint)
            self._leave_silent_members()
            self._probe_liveness()
            self._retire_candidates()
            self._pass(STEP_S)
        return self._seen._replace(outages={name: self._list_outages(name) for name in self._goal.names})

    def _choose_moment(self) -> None:
        """Try random moments for the start of the schedule, until the candidates know what the goal says."""
        for _ in range(MOMENTS_MAX):
            self._write_all()
            self._pass(STEP_S)
            if all((name in self._read_leases) == self._goal.is_renewal_read for name in self._goal.bimodal):
                return
            self._pass(self._stream.between(0, self._retry_ms) / 1000)

    def _pass(self, seconds: float) -> None:
        self._world.run(self._world.now_ms + round(1000 * seconds))

    def _at(self, time: float, action: Callable[..., object], *arguments: object) -> None:
        if time < inf:
            self._world.after(max(0, round(1000 * (time - self._now))), action, *arguments)

    def _list_warnings(self) -> Iterator[tuple[float, Fault, Balancer, str]]:
        """Yield how long before a fault each balancer sees a server fail its checks, because it or its machine shuts down."""
        for fault, record, endpoint in product(self._schedule, self._plane.list_processes(API_SERVER), self._balancers):
            seconds = get_warning_seconds(record, endpoint, fault)
            is_noticed = seconds > 0 or (fault.component is None and fault.manner in (Manner.RESET, Manner.GRACEFUL))
            if endpoint.kind == "service":
                is_noticed = fault.manner is Manner.GRACEFUL
            if is_noticed and fault.hits(record.host, API_SERVER):
                yield seconds, fault, self._balancers[endpoint], self._servers[record.host].name

    def _inject(self, given: Fault) -> None:
        fault = given if given.hosts else given._replace(hosts=self._find_leader(given.component))
        self._active.append(fault)
        self._at(fault.end, self._heal, fault)
        for key in self._list_hit(fault):
            process = self._processes[key]
            if fault.manner.drops_packets:
                self._link(process, self._network.cut)
            if fault.manner is Manner.STALLED and isinstance(process, EtcdProcess):
                process.sync_ms = round(1000 * min(fault.end - fault.start, self._goal.horizon_s))
            elif fault.manner is Manner.GRACEFUL:
                self._terminate(process)
            elif fault.manner.ends_processes:
                process.crash()
        if self._keepalived:
            self._keepalived.update()
        for endpoint, balancer in self._balancers.items():
            if endpoint.kind == "vip" and endpoint.vrrp and fault.component is None:
                self._at(fault.start + endpoint.vrrp.machine_s, self._leave_lost_machines, balancer)

    def _leave_lost_machines(self, balancer: Balancer) -> None:
        for host in filter(self._is_lost, self._servers):
            balancer.take_out(self._servers[host].name)

    def _is_lost(self, host: str) -> bool:
        is_hit = any(fault.component is None and host in fault.hosts for fault in self._active)
        return is_hit or Health.UNREACHABLE in (self._get_health(host, ENDPOINT), self._get_health(host, API_SERVER))

    def _is_cut(self, host: str, component: str) -> bool:
        is_hit = any(fault.manner.drops_packets and self._hits(fault, host, component) for fault in self._active)
        return is_hit or self._get_health(host, component) is Health.UNREACHABLE

    def _cut_links(self) -> None:
        for key, process in self._processes.items():
            if self._is_cut(*key):
                self._link(process, self._network.cut)

    def _leave_silent_members(self) -> None:
        """End the connections to members that have been silent for long. gRPC never sends on one that it could not open."""
        patience_s = UNANSWERED_PING_S if self._goal.is_unlucky else UNACKNOWLEDGED_S
        for server in self._servers.values():
            if not server.is_running:
                continue
            host = self._connections.processes[server.store].machine.name
            starts = [fault.start for fault in self._active if fault.manner.drops_packets and fault.hits(host, ETCD)]
            if starts and (server.api is None or self._now >= min(starts) + patience_s):
                self._connections.reset(server.name, server.store)

    def _terminate(self, process: Process) -> None:
        """Give a process a moment to hand over its leadership."""
        if isinstance(process, Elected):
            process.restart()
            self._world.after(HANDOVER_MS, process.crash)
        elif isinstance(process, Session):
            process.resign()
        elif isinstance(process, EtcdProcess) and process.member:
            others = [member.id for member in self._members.values() if member.is_running and member is not process]
            if others and process.member.server.leadership.leader == process.id:
                process.member.transfer_leadership(others[-1])
            self._world.after(HANDOVER_MS, process.crash)
        else:
            process.crash()

    def _heal(self, fault: Fault) -> None:
        self._active.remove(fault)
        for key in self._list_hit(fault):
            process = self._processes[key]
            if fault.manner.drops_packets:
                self._link(process, self._network.restore)
            if fault.manner is Manner.STALLED and isinstance(process, EtcdProcess):
                process.sync_ms = 0
            if fault.manner.ends_processes:
                self._start_after(2 * HANDOVER_MS / 1000 + self._stream.between(0, 250) / 1000, *key)
        self._cut_links()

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
            return tuple(host for host, process in self._candidates.get(component, {}).items() if process.leads)[-1:]
        members = self._members.items()
        return tuple(host for host, own in members if own.member and own.member.server.leadership.leader == own.id)[-1:]

    def _restart(self, host: str, component: str) -> None:
        self._start_after(self._plane.durations.restart, host, component)

    def _start_after(self, seconds: float, host: str, component: str) -> None:
        if component == API_SERVER:
            seconds += self._plane.durations.apiserver_start
        self._world.after(round(1000 * seconds), self._start, host, component)

    def _start(self, host: str, component: str) -> None:
        if any(fault.manner.ends_processes and self._hits(fault, host, component) for fault in self._active):
            return
        process = self._processes[host, component]
        for balancer in self._balancers.values():
            balancer.stopping.discard(process.name)
        if self._get_health(host, component) is Health.UP:
            process.start()

    def _retire_candidates(self) -> None:
        """Stop the electors that can no longer change an observation, since their requests are most of the work."""
        for component, candidates in self._candidates.items():
            taints_nodes = component == CONTROLLER_MANAGER and self._nodes
            if not taints_nodes and self._has_recovered(component, self._find_last_start(inf)):
                for process in candidates.values():
                    process.crash()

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

    # ---- observations

    def _write_all(self) -> None:
        for endpoint in self._users:
            self._write(endpoint)

    def _write(self, endpoint: Endpoint) -> None:
        user = self._users[endpoint]
        assert user.connection
        request = create(LEASES.path(candidate.NAMESPACE), {"metadata": {"generateName": "probe-"}})
        user.connection.send(request, partial(self._note_write, endpoint))

    def _note_write(self, endpoint: Endpoint, response: Response) -> None:
        for name, own in self._probed.items():
            if own == endpoint and response.code == HTTPStatus.CREATED:
                self._successes[name].append(self._now)

    def answered(self, server: str, call: Call, response: Response, begun: float, ended: float) -> None:  # noqa: ARG002
        """Note reads and renewals of Leases, and taints."""
        lease = call.request.path.rpartition("/")[2]
        if call.request.method == "GET" and lease in self._candidates and call.sender not in self._doomed:
            self._read_leases.add(lease)
        if call.request.method == "GET" or response.code >= HTTPStatus.BAD_REQUEST:
            return
        body = response.body
        name = body["metadata"].get("name")
        if name in self._candidates and (holder := body["spec"].get("holderIdentity")):
            self._successes[name].append(self._now)
            self._read_leases.discard(name)
            if name == CONTROLLER_MANAGER and self._holders.get(name, holder) != holder:
                self._seen.takeovers.append(self._now)
                self._tainted.clear()
            self._holders[name] = holder
        elif name in self._nodes and call.sender == name:
            self._seen.heartbeats[self._nodes[name]].append(self._now)
        elif name in self._nodes and name not in self._tainted and taints_of(body, "NoExecute"):
            self._tainted.add(name)
            self._seen.taints[self._nodes[name]].append(self._now)

    def _find_last_start(self, time: float) -> float:
        return max((fault.start for fault in self._schedule if fault.start <= time), default=-inf)

    def _find_recovery(self, name: str, start: float) -> float:
        """Return the first success after a fault. One that was in flight does not count."""
        return next((time for time in self._successes[name] if time > start + IN_FLIGHT_S), inf)

    def _has_recovered(self, name: str, start: float) -> bool:
        return start == -inf or self._find_recovery(name, start) < inf

    def _is_done(self) -> bool:
        last = self._find_last_start(inf)
        if self._now < last or not all(self._has_recovered(name, last) for name in self._goal.names):
            return False
        return all(
            (name in self._tainted and fault.end == inf) or max(self._seen.heartbeats[fault], default=0) > fault.end
            for name, fault in self._nodes.items()
        )

    def _list_outages(self, name: str) -> list[Period]:
        return unite(Period(fault.start, self._find_recovery(name, fault.start)) for fault in self._schedule)
