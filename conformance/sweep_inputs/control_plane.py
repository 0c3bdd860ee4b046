"""Translates a user's control plane into that of a sweep, and names what the latter cannot imitate."""

from collections.abc import Iterator
from math import inf

from kubeproof.conformance.failover_search.control_plane import translate_plane
from kubeproof.conformance.failover_search.reading import ClusterFiles
from kubeproof.conformance.outages.inputs.description import Description
from kubeproof.conformance.outages.inputs.layout import build_plane
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.readers.facts import Facts, strip_sources
from kubeproof.conformance.outages.inputs.readers.texts import Field, Text
from kubeproof.conformance.outages.inputs.reading import Files, merge_files
from kubeproof.conformance.outages.inputs.records import ELECTED, ENDPOINT, ETCD, STORAGE_WAIT_S, Health, Timers
from kubeproof.conformance.outages.simulation.lifecycle import time_shutdown
from kubeproof.conformance.outages.simulation.plane import ELECTION_TICKS
from kubeproof.conformance.outages.skew import list_minors
from kubeproof.conformance.run.settings.configuration import convert
from kubeproof.conformance.sweep.given import Durations, GivenPlane
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Origin
from kubeproof.conformance.systems.kubernetes.simulation.plan import MASTERS_MAX
from kubeproof.impl.control_plane.cluster import API_SERVER, Names
from kubeproof.impl.control_plane.endpoint import Endpoint as Balancing
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER

IMITATED = ("node_monitor_grace_period", "node_eviction_rate")
"""The options of the controller manager that a simulated cluster takes."""


def assume_plane(masters: int, release: str, *, is_external: bool) -> Plane:
    """Return the control plane of a description that has nothing but its size."""
    value = {"zones": {"a": {"control-plane": masters}}, "etcd": {"external": {"a": masters}} if is_external else "stacked"}
    files = Files(Field(value, Origin("--set"), Text("--set", "")), convert(value, Description), Facts(), [])
    return merge_files(files, release, lambda tree: build_plane(convert(strip_sources(tree), Description), tree))


def explain_unsweepable(plane: Plane) -> str:
    """Return why no simulated cluster has the shape of a control plane, or nothing."""
    masters = plane.list_hosts(API_SERVER)
    members = plane.list_hosts(ETCD)
    servers = plane.list_processes(API_SERVER)
    if down := [process for process in plane.processes if process.health is not Health.UP]:
        return f"{down[0].component} on {down[0].host}, which is down already; let a story stop it instead"
    if any({*plane.list_hosts(component)} != {*masters} for component in ELECTED):
        return "control-plane nodes that do not each run an API server, a controller manager and a scheduler"
    if not (masters and members) or max(len(masters), len(members)) > MASTERS_MAX:
        return f"a control plane that does not have 1 to {MASTERS_MAX} nodes and members of etcd"
    is_stacked = {*members} == {*masters} and all(server.members == (server.host,) for server in servers)
    is_external = {*members}.isdisjoint(masters) and all({*server.members} == {*members} for server in servers)
    if not (is_stacked or is_external):
        return "API servers that use neither only the member of etcd on their own node, nor all members of an external etcd"
    if plane.coordinated:
        return "coordinated leader election"
    for component in (ETCD, API_SERVER, *ELECTED):
        if len({(process.timers, process.lease, process.is_local) for process in plane.list_processes(component)}) > 1:
            return f"replicas of {component} with different settings"
    return ""


def find_balancer(plane: Plane) -> str | None:
    """Return the machine of an endpoint that has one, and has it to itself."""
    hosts = plane.list_hosts(ENDPOINT)
    is_alone = len(hosts) == 1 and plane.list_components(hosts[0]) == [ENDPOINT] and not plane.endpoint.is_elected
    return hosts[0] if is_alone else None


def list_unimitated(cluster: ClusterFiles, plane: Plane) -> Iterator[str]:
    """Yield the settings that could change any branch, and that a sweep lacks."""
    modelled = translate_plane(cluster)
    yield from (*modelled.gaps, *modelled.address_gaps)
    if "feature_gates" in modelled.settings or modelled.bugs:
        yield "the feature gates of the controller manager and the scheduler"
    if len({plane.version.minor, *list_minors(plane)} - {None}) > 1:
        yield "components of different versions"
    if plane.version.is_one_process:
        yield f"the one process in which {plane.version.distribution} runs all components of a node"
    endpoint = plane.endpoint
    if (endpoint.is_hosted or endpoint.is_elected) and not find_balancer(plane):
        yield "an endpoint that runs on your machines; a balancer with the same check, which no machine's fault hits, stands in"
    if endpoint.learns or endpoint.has_tunnel or endpoint.kind == "service":
        yield "an endpoint that learns its servers from the Service `kubernetes`"
    if endpoint.idle_timeout_s < inf:
        yield "the `idle-timeout` of the endpoint"
    for process in plane.processes:
        is_beside = process.is_local and process.component in ELECTED
        if process.component not in (ETCD, API_SERVER, ENDPOINT, *plane.operators):
            if not is_beside and plane.get_endpoint(process) != endpoint:
                yield f"the separate address at which {process.component} reaches the API"
    manager = _get_timers(plane, CONTROLLER_MANAGER)
    scheduler = _get_timers(plane, SCHEDULER)
    if (manager.manager_qps, scheduler.scheduler_qps) != (Timers().manager_qps, Timers().scheduler_qps):
        yield "your `kube-api-qps`"
    if manager.election.release_on_cancel:
        yield f"whether {CONTROLLER_MANAGER} releases its Lease, in which yours differs from its release"


def list_unimitated_evictions(plane: Plane) -> Iterator[str]:
    """Yield the settings that a sweep lacks, and that matter only once a node is unreachable."""
    if plane.fencing is not None:
        yield "the `fencing` of dead nodes"
    usual = Timers().controllers._asdict()
    for name, value in _get_timers(plane, CONTROLLER_MANAGER).controllers._asdict().items():
        if name not in IMITATED and value != usual[name]:
            yield f"your `{name.replace('_', '-')}`"


def fit_plane(plane: Plane, nodes: tuple[str, ...], pod_start_s: float, *, is_slow: bool) -> GivenPlane:
    """Return a control plane that can be swept. Unless etcd `is_slow` in a story, it sends fewer heartbeats, as in the table."""
    masters = tuple(plane.list_hosts(API_SERVER))
    members = tuple(host for host in plane.list_hosts(ETCD) if host not in masters)
    etcd = _get_timers(plane, ETCD)
    server = _get_timers(plane, API_SERVER)
    of_nodes = plane.eviction_timers[0]
    endpoint = plane.endpoint
    check = Balancing(has_check=False) if endpoint.kind == "single" else endpoint.balancing
    heartbeat_s = etcd.etcd_heartbeat if is_slow or not etcd.has_pre_vote else etcd.etcd_election / ELECTION_TICKS
    elections = {component: _get_timers(plane, component).election for component in ELECTED}
    return GivenPlane(
        names=Names(masters, members, nodes),
        elections={
            component: (float(timing.lease_duration), float(timing.renew_deadline), float(timing.retry_period))
            for component, timing in elections.items()
        },
        balanced=tuple(component for component in ELECTED if not plane.list_processes(component)[0].is_local),
        endpoint=check,
        backends=endpoint.backends,
        is_pinned=endpoint.kind == "vip" or endpoint.is_elected,
        drains_servers=check.notices_shutdown and server.shutdown_delay >= check.check_every_s * check.check_failures,
        heartbeat_ms=max(1, round(1000 * heartbeat_s)),
        election_timeout_ms=round(1000 * etcd.etcd_election),
        has_pre_vote=etcd.has_pre_vote,
        node_grace_s=of_nodes.controllers.node_monitor_grace_period,
        node_lease_s=round(of_nodes.node_lease),
        node_eviction_rate=of_nodes.controllers.node_eviction_rate,
        durations=Durations(
            restart=plane.durations.restart,
            server_start=plane.durations.apiserver_start,
            server_exit=time_shutdown(server),
            liveness=server.liveness if server.liveness < inf else None,
            storage_wait=STORAGE_WAIT_S,
            pod_start=pod_start_s,
            failover=endpoint.vrrp.machine_s if endpoint.kind == "vip" and endpoint.vrrp else None,
        ),
    )


def _get_timers(plane: Plane, component: str) -> Timers:
    return plane.list_processes(component)[0].timers
