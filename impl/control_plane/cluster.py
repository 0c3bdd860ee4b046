"""A cluster with several masters, in one simulated world."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from functools import partial
from types import MappingProxyType
from typing import NamedTuple

from kubeproof.impl.apiserver.access import OPEN, Access
from kubeproof.impl.apiserver.libraries import Libraries
from kubeproof.impl.apiserver.storage.watch_cache import HISTORY_LIMIT
from kubeproof.impl.client.candidate import DEFAULT as ELECTION
from kubeproof.impl.client.candidate import TICKS, set_timing
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.workers import PATIENCE, Patience
from kubeproof.impl.control_plane.api_server import COMPACTION_S, ApiServerProcess, Observer
from kubeproof.impl.control_plane.bugs import NO_BUGS, Bugs
from kubeproof.impl.control_plane.components import cloud_of, machines, master
from kubeproof.impl.control_plane.connection import Address
from kubeproof.impl.control_plane.election_controller import ElectionController
from kubeproof.impl.control_plane.endpoint import Balancer, Endpoint
from kubeproof.impl.control_plane.etcd import EtcdProcess
from kubeproof.impl.control_plane.keepalive import StallingConnections
from kubeproof.impl.control_plane.machine import BEGIN_S, Connections, Machine
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.control_plane.port import Port
from kubeproof.impl.control_plane.program import Component, Elected, adapt_election
from kubeproof.impl.control_plane.store_port import StorePort
from kubeproof.impl.controllers import DEFAULT as CONTROLLERS
from kubeproof.impl.controllers.template_hash import Hashed, keep
from kubeproof.impl.election import Options as ElectionOptions
from kubeproof.impl.election.coordinator import Coordinator
from kubeproof.impl.etcd.alarms import QUOTA_BYTES
from kubeproof.impl.etcd.member import MemberOptions
from kubeproof.impl.etcd.requests import Member as ClusterMember
from kubeproof.impl.etcd.server import ServerOptions
from kubeproof.impl.node import Kubelet
from kubeproof.impl.node.machine import POD_ADDRESSES
from kubeproof.impl.raft.bugs import Bugs as RaftBugs
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.scheduler.configuration import DEFAULT as DEFAULT_CONFIGURATION
from kubeproof.impl.scheduler.configuration import Configuration
from kubeproof.impl.sim.network import Network
from kubeproof.impl.sim.world import World
from kubeproof.impl.store import Options as StoreOptions

TICK_MS, ELECTION_TIMEOUT_MS = 200, 2000
"""Those of etcd with short timeouts. Ticks cost time: these are for members that are farther apart than in one data center."""


API_SERVER = "kube-apiserver"


class Times(NamedTuple):
    """How much is kept of the past, and how soon nodes are given up."""

    entries: int
    """So many entries of etcd's log, for members that were away. Those that were away longer get a snapshot."""
    versions_s: float
    """The time for which old states of the store can be read and watched."""
    silence_s: float
    """The time without a heartbeat after which a node counts as silent."""
    lease_s: int
    """The duration of a node's Lease, which is shorter."""
    patience: Patience
    """How long controllers wait."""


LONG = Times(5000, COMPACTION_S, CONTROLLERS.node_monitor_grace_period, 40, PATIENCE)
SHORT = Times(5, 20.0, 25.0, 20, Patience(own_writes_s=20, retry_s=60.0))
"""For Runs of a few minutes, so that snapshots, compactions and evictions happen in them."""


class Flags(NamedTuple):
    """How components are started."""

    scheduler: Configuration = DEFAULT_CONFIGURATION
    node_eviction_rate: float = CONTROLLERS.node_eviction_rate
    history: int = HISTORY_LIMIT
    """So many changes of a kind are remembered by API servers (--watch-cache-sizes)."""
    lease_durations_s: tuple[int, ...] = ()
    """Those of the first masters (--leader-elect-lease-duration). The others have the default."""
    waits_for_cloud: bool = False
    """New nodes are ready only when the cloud knows their machines (--cloud-provider=external)."""
    allocate_node_cidrs: bool = False
    """The controller manager chooses the addresses of each node's pods, not the node."""
    balanced: Collection[str] = ()
    """The components that use the endpoint, as kubelets do. The others use the API server of their own master."""
    has_old_elections: bool = False
    """Leaders are elected as by client-go 0.33 alone: requests have no timeout, and releases do not read the Lease."""
    elections: Mapping[str, tuple[float, float, float]] = MappingProxyType({})
    """The lease duration, renew deadline and retry period of components, in seconds. They are rounded to ticks."""
    heartbeat_ms: int = 100
    election_timeout_ms: int = 1000
    """The timers of etcd, unless the cluster has short timeouts."""
    has_pre_vote: bool = True
    syncs_in_parallel: bool = False
    """These two are as in MemberOptions."""
    further_controllers: tuple[Controller, ...] = ()
    """Those that simulated clusters usually omit."""
    coordinator: Coordinator | None = None
    """With one, the API servers, controller managers and schedulers have the feature gate CoordinatedLeaderElection."""


class Names(NamedTuple):
    """The names of the machines, if they are not numbered. External etcd has a member for each of its names."""

    masters: tuple[str, ...] = ()
    members: tuple[str, ...] = ()
    nodes: tuple[str, ...] = ()


class Options(NamedTuple):
    """With `has_external_etcd` the members of etcd have machines of their own, else each master has one."""

    masters: int = 3
    nodes: int = 10
    has_external_etcd: bool = False
    bugs: Bugs = NO_BUGS
    begin_s: float = BEGIN_S
    """The time of all clocks at the beginning."""
    without: tuple[str, ...] = ()
    """Components of masters that are left out, by the names of their leases. Without API_SERVER only etcd is there."""
    times: Times = LONG
    flags: Flags = Flags()
    store: StoreOptions = StoreOptions(election_timeout_ms=ELECTION_TIMEOUT_MS)
    quota_bytes: int = QUOTA_BYTES
    """The space that members of etcd have."""
    applies_apart: bool = False
    """Whether members of etcd may apply entries later than they commit them (MemberOptions)."""
    raft_bugs: RaftBugs = RaftBugs()
    """Those of etcd's Raft library."""
    token_key: str = ""
    """The key that signs tokens of service accounts, in hexadecimal. If it is empty, it comes from the seed."""
    libraries: Libraries | None = None
    """RE2 and CEL, for clusters that real clients use."""
    access: Access = OPEN
    hashed: Hashed = keep
    release: Release = DEFAULT_RELEASE
    endpoint: Endpoint = Endpoint()
    """The load balancer."""
    names: Names = Names()
    has_short_timeouts: bool = False
    """Whether failures are noticed sooner than in Kubernetes, so that a short run has more recoveries.

    A silent connection breaks after 15 s, a watch is reopened after 1 s, and clients try the API servers in turn, without a load
    balancer. Kubelets renew their Leases together and with the true time, so that a short grace period makes no node seem silent.
    """
    is_fenced: bool = False
    """Whether a leader stops writing before another can start, which no release of Kubernetes guarantees.

    It also releases only its own Lease, and a paused API server drops the requests that have waited.
    """


class Cluster:
    """Masters cp-1, cp-2 and so on, each with an API server; nodes, and a cloud."""

    def __init__(self, world: World, options: Options, observer: Observer) -> None:
        self.world, self.options = world, options
        self.network = Network(world, lambda *lost: self.connections.lost(*lost))
        has_real_timeouts = not options.has_short_timeouts
        connect = StallingConnections if has_real_timeouts else partial(Connections, has_short_timeouts=True)
        self.connections: Connections = connect(world, self.network, options.release, is_fenced=options.is_fenced)
        count = options.masters
        masters = options.names.masters or [f"cp-{number}" for number in range(1, count + 1)]
        self.masters = [Machine(world, name, options.begin_s) for name in masters]
        external = options.names.members or [f"etcd-host-{number}" for number in range(1, count + 1)]
        hosts = [Machine(world, name, options.begin_s) for name in external] if options.has_external_etcd else self.masters
        store = replace(options.store, bugs=options.bugs.store)
        if has_real_timeouts:
            store = replace(store, election_timeout_ms=options.flags.election_timeout_ms)
        server, entries = ServerOptions(store, options.quota_bytes, bugs=options.bugs.etcd), options.times.entries
        settings = MemberOptions(
            server,
            tick_ms=options.flags.heartbeat_ms if has_real_timeouts else TICK_MS,
            snapshot_count=2 * entries,
            catch_up_entries=entries,
            applies_apart=options.applies_apart,
            raft_bugs=options.raft_bugs,
            pre_vote=options.flags.has_pre_vote,
            syncs_in_parallel=options.flags.syncs_in_parallel,
        )
        members = [ClusterMember(id_, f"etcd-{id_}", (f"https://etcd-{id_}:2380",)) for id_ in range(1, len(hosts) + 1)]
        self.etcd = [EtcdProcess(id_, host, self.connections, settings, members) for id_, host in enumerate(hosts, 1)]
        numbers = range(0 if API_SERVER in options.without else count)
        self.servers = [self._server(number, observer) for number in numbers]
        coordinator = options.flags.coordinator
        self.election_controllers = [ElectionController(server, coordinator) for server in self.servers] if coordinator else []
        self.address: Address = [server.name for server in self.servers]
        """Where kubelets and users reach the API."""
        if has_real_timeouts and self.servers:
            self.address = Balancer(Machine(world, "balancer", options.begin_s), self.connections, self.servers, options.endpoint)
            self.address.start()
        self.nodes = machines(options.nodes)
        for node, name in zip(self.nodes, options.names.nodes, strict=False):
            node.name = name
        for node in self.nodes:
            node.lease_s, node.waits_for_cloud = options.times.lease_s, options.flags.waits_for_cloud
            node.is_given_addresses = options.flags.allocate_node_cidrs
            node.kubelet_version = options.release.git_version
            if has_real_timeouts:
                node.phase = world.stream(f"{node.name}/phase").between(1, 100) / 100
        self.cloud = cloud_of(self.nodes)
        self.components = [each for number in numbers for each in self._components(number)]
        self.kubelets = [
            Component(
                f"kubelet-{node.name}",
                Machine(world, node.name, options.begin_s),
                self.connections,
                self.address,
                partial(Kubelet, node, bugs=options.bugs.node),
            )
            for node in self.nodes
        ]
        self.ports = [Port(each) for each in self.servers]
        self.store_ports = [StorePort(each) for each in self.etcd]
        for process in (*self.etcd, *self.servers, *self.components, *self.kubelets, *self.ports, *self.store_ports):
            process.start()

    def _server(self, number: int, observer: Observer) -> ApiServerProcess:
        first = number % len(self.etcd) if self.options.has_external_etcd else 0
        names = [each.name for each in self.etcd]
        stores = names[first:] + names[:first] if self.options.has_external_etcd else [names[number]]
        address = f"192.0.2.{11 + number}"
        machine, bugs, versions_s = self.masters[number], self.options.bugs.server, self.options.times.versions_s
        return ApiServerProcess(
            f"api-{number + 1}",
            machine,
            self.connections,
            stores,
            address,
            observer,
            bugs,
            versions_s,
            self.options.flags.history,
            token_key=self.options.token_key,
            libraries=self.options.libraries,
            access=self.options.access,
            release=self.options.release,
            coordinates_elections=self.options.flags.coordinator is not None,
        )

    def _components(self, number: int) -> list[Elected]:
        """The components of a master."""
        machine, flags, times = self.masters[number], self.options.flags, self.options.times
        choose = self.world.stream(f"scheduler-{number + 1}").choose
        controllers = CONTROLLERS._replace(
            node_monitor_grace_period=times.silence_s,
            node_eviction_rate=flags.node_eviction_rate,
            allocate_node_cidrs=flags.allocate_node_cidrs,
            cluster_cidr=POD_ADDRESSES,
            hashed=self.options.hashed,
        )
        has_rbac = self.options.access.authorization == "RBAC"
        return [
            Elected(
                f"{each.lease}-{number + 1}",
                each.lease,
                machine,
                self.connections,
                self.address if each.lease in flags.balanced else [self.servers[number].name],
                each.start,
                self._election(number, each.lease),
                each.period_s,
            )
            for each in master(
                self.cloud,
                choose,
                flags.scheduler,
                self.options.bugs,
                controllers,
                times.patience,
                has_rbac=has_rbac,
                further=flags.further_controllers,
                release=self.options.release,
            )
            if each.lease not in self.options.without
        ]

    def _election(self, number: int, lease: str) -> ElectionOptions:
        """How a component of a master competes for its Lease."""
        options = replace(
            ELECTION,
            # A controller manager keeps its Lease when it stops: ControllerManagerReleaseLeaderElectionLockOnExit is off.
            release_on_cancel=lease == SCHEDULER,
            bugs=self.options.bugs.election,
            coordinated=self.options.flags.coordinator is not None and lease in (CONTROLLER_MANAGER, SCHEDULER),
        )
        options = adapt_election(options, self.connections)
        if lease in self.options.flags.elections:
            options = set_timing(options, *self.options.flags.elections[lease])
        if self.options.flags.has_old_elections:
            options = replace(options, request_timeout=0, release_gets_first=False)
        if number >= len(self.options.flags.lease_durations_s):
            return options
        duration = self.options.flags.lease_durations_s[number] * TICKS
        return replace(options, lease_duration=duration, renew_deadline=duration * 2 // 3)
