"""The changes to a cluster that fixes.py tries, each with the sentence that tells users how to make it."""

from collections import Counter
from collections.abc import Callable, Collection, Iterator, Sequence
from copy import deepcopy
from dataclasses import replace
from fractions import Fraction
from functools import partial
from itertools import chain, count
from math import ceil, floor, inf
from typing import Any

from kubeproof.conformance.outages.advice.caveats import name_some
from kubeproof.conformance.outages.inputs.anonymous import ask_for_access
from kubeproof.conformance.outages.inputs.description import GivenEndpoint
from kubeproof.conformance.outages.inputs.expansion import read_endpoint, spread_over_zones
from kubeproof.conformance.outages.inputs.lifecycle import GRACE_PERIOD, RETRY_AFTER, WATCH_GRACE
from kubeproof.conformance.outages.inputs.nodes import copy_node
from kubeproof.conformance.outages.inputs.plane import API_WRITES, Plane
from kubeproof.conformance.outages.inputs.readers.facts import strip_sources
from kubeproof.conformance.outages.inputs.records import (
    DATASTORE,
    ELECTED,
    ENDPOINT,
    ETCD,
    KUBE_PROXY,
    KUBELET,
    SERVING,
    Endpoint,
    Health,
    Host,
    Process,
    Timers,
    point_to,
)
from kubeproof.conformance.outages.inputs.spec import LEADER, LIMITS, PODS_REPLACED, ClusterSpec
from kubeproof.conformance.run.settings.configuration import convert
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.election.coordinated_time import GATE
from kubeproof.conformance.systems.election.failover_time import Timing, compute_fencing_margin, compute_longest_work
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.endpoint import READINESS_S
from kubeproof.impl.control_plane.endpoint import Endpoint as Balancing
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER

Changed = tuple[str, ClusterSpec] | None
"""A change in words, and the changed cluster. None if there is nothing to change."""
Change = Callable[[ClusterSpec], Changed]
QUICK_CHECK = Balancing(2.0, 2, check_timeout_s=1.0)
ELECTION_TIMEOUTS_MS = (1000, 2500, 5000)
TRACKING_S = 4.0
WATCH_GRACE_S = 5.0
WATCH_GRACE_SINCE = 27
RETRY_AFTER_SINCE = 23
FENCING_S = 60.0
TOLERATION_S = 30.0
FENCING_DRAWBACK = "a pod can run twice if you taint a node that is still running"


def list_changes(limit: str, faults: int) -> Iterator[Change]:
    """Yield the changes that may help a limit to hold under so many faults at once, the mildest first."""
    yield from (_repair, _add_candidates, _connect_members, _add_backends, _heed_script, _track_balancer, _enable_pre_vote)
    yield from (_add_fallback, partial(_redirect_client, limit), partial(_redirect_client, KUBE_PROXY), _bypass_service)
    yield from (_coordinate_servers, _stop_coordinating, _end_watches)
    yield from (_add_balancer, _close_connections, _check_readiness, _delay_shutdown, _check_sooner, _use_local_server)
    yield from (_elect_sooner, partial(_add_members, 2 * faults + 1), _add_tiebreaker, _spread_members)
    yield partial(_add_servers, faults + 1)
    yield partial(_shorten_leases, (ENDPOINT,), 3, 1)
    if limit not in LIMITS:
        yield from (partial(_release_lease, limit), partial(_add_replica, limit))
    if limit == LEADER or limit not in LIMITS:
        components = ELECTED if limit == LEADER else (limit,)
        yield from (partial(_shorten_leases, components, renew, retry) for renew, retry in ((10, 2), (4, 1), (3, 1)))
    yield from (_stack_etcd, _probe_servers, _replace_session, partial(_add_members, 5))
    if limit == API_WRITES:
        yield _keep_connections
    if limit == PODS_REPLACED:
        yield from (_tolerate_less, _keep_evicting, _taint_faster, _notice_sooner, _fence, _relax_spread, _add_workers)


def list_redirections(plane: Plane) -> Iterator[Change]:
    """Yield a change of the address for each client that may have its own."""
    yield _share_endpoint
    for name in (*plane.clients, *plane.operators):
        yield partial(_redirect_client, name)


def list_longer_timeouts() -> Iterator[tuple[Change, ...]]:
    """Yield the sets of changes with which a cluster may bear slow disks or links, the mildest first."""
    others: list[tuple[Change, ...]] = [(_check_longer,), (_restore_leases,), (_check_longer, _restore_leases)]
    yield from others
    for timeout_ms in ELECTION_TIMEOUTS_MS:
        for changes in ((), *others):
            yield partial(_elect_later, timeout_ms), *changes


def find_drawback(change: Change) -> str:
    """Return what a change costs, as a sentence. One that only corrects a mistake costs nothing."""
    return _DRAWBACKS.get(change.func if isinstance(change, partial) else change, "")


def _change_plane(spec: ClusterSpec, sentence: str, **changes: Any) -> Changed:
    plane = replace(spec.plane, **changes)
    return None if plane == spec.plane else (sentence, replace(spec, plane=plane))


def _change_processes(
    spec: ClusterSpec, sentence: str, components: Collection[str], change: Callable[[Process], Process]
) -> Changed:
    processes = tuple(change(process) if process.component in components else process for process in spec.plane.processes)
    return _change_plane(spec, sentence, processes=processes)


def _swap_endpoint(spec: ClusterSpec, sentence: str, endpoint: Endpoint) -> Changed:
    if endpoint == spec.plane.endpoint:
        return None
    return sentence, replace(spec, plane=spec.plane.swap_endpoint(spec.plane.endpoint, endpoint))


def _change_endpoint(spec: ClusterSpec, sentence: str, **changes: Any) -> Changed:
    endpoint = spec.plane.endpoint
    if endpoint.kind not in ("balancer", "vip", "local") or endpoint.has_tunnel:  # The others have no such settings.
        return None
    if endpoint.kind == "local" and spec.plane.version.distribution == "talos":  # Nor has KubePrism.
        return None
    return _swap_endpoint(spec, sentence, replace(endpoint, balancing=endpoint.balancing._replace(**changes)))


def _change_timers(spec: ClusterSpec, sentence: str, component: str, **changes: Any) -> Changed:
    return _change_processes(
        spec, sentence, (component,), lambda process: replace(process, timers=process.timers._replace(**changes))
    )


def _change_controllers(spec: ClusterSpec, name: str, value: float, unit: str = "") -> Changed:
    changes: dict[str, Any] = {name.replace("-", "_"): value}

    def change(process: Process) -> Process:
        return replace(process, timers=process.timers._replace(controllers=process.timers.controllers._replace(**changes)))

    return _change_processes(spec, f"give kube-controller-manager --{name}={value:g}{unit}", (CONTROLLER_MANAGER,), change)


# ---- degraded and uneven clusters


def _repair(spec: ClusterSpec) -> Changed:
    down = [process for process in spec.plane.processes if process.health is not Health.UP]
    if not down:
        return None
    names = dict.fromkeys(f"{own.component} on {own.host}" if own.health is Health.DOWN else own.host for own in down)
    processes = tuple(replace(process, health=Health.UP) for process in spec.plane.processes)
    return _change_plane(spec, f"repair {name_some([*names])}", processes=processes)


def _copy_process(plane: Plane, component: str, host: str) -> Process:
    """Return a further replica that is set up like the first one."""
    model = next(iter(plane.list_processes(component)), Process(component, host, endpoint=point_to(host)))
    process = replace(model, host=host, health=Health.UP)
    if component == KUBELET:
        return replace(process, endpoint=plane.node_endpoint)
    if not model.is_local:
        return process
    return replace(process, members=(host,)) if model.members else replace(process, endpoint=point_to(host))


def _add_candidates(spec: ClusterSpec) -> Changed:
    plane = spec.plane
    lacking = [(name, host) for name in ELECTED for host in plane.list_hosts(API_SERVER) if not plane.get(host, name)]
    added = [_copy_process(plane, name, host) for name, host in lacking]
    names = " and ".join(dict.fromkeys(name for name, _ in lacking))
    return _change_plane(spec, f"run {names} on each control-plane node", processes=(*plane.processes, *added))


def _add_replica(operator: str, spec: ClusterSpec) -> Changed:
    plane = spec.plane
    zones = {plane.by_name[host].zone for host in plane.list_hosts(operator)}
    free = [node for node in spread_over_zones(plane) if not plane.get(node, operator)]
    if not free or operator not in plane.operators:
        return None
    node = min(free, key=lambda node: plane.by_name[node].zone in zones)
    processes = (*plane.processes, _copy_process(plane, operator, node))
    return _change_plane(spec, f"run a further replica of {operator}, as on {node}", processes=processes)


def _is_stacked(plane: Plane) -> bool:
    return all(server.is_local for server in plane.list_processes(API_SERVER))


def _connect_members(spec: ClusterSpec) -> Changed:
    members = tuple(spec.plane.list_hosts(ETCD))
    if _is_stacked(spec.plane) or all(len(server.members) == len(members) for server in spec.plane.list_processes(API_SERVER)):
        return None
    sentence = "give each API server all members in --etcd-servers"
    return _stack_etcd(spec) or _change_processes(spec, sentence, (API_SERVER,), lambda server: replace(server, members=members))


# ---- the endpoint


def _prepare_check(spec: ClusterSpec, sentence: str, *, has_credentials: bool = False) -> str:
    """Put before a new request for a server's health what it needs. Without that, it would take every server out."""
    access = "" if has_credentials else ask_for_access(spec.plane)
    return f"first {access}; then {sentence}" if access else sentence


def _add_backends(spec: ClusterSpec) -> Changed:
    endpoint = spec.plane.endpoint
    if endpoint.kind == "single" or endpoint.is_elected:
        return None
    backends = tuple(spec.plane.list_hosts(API_SERVER))
    return _swap_endpoint(spec, "let the endpoint lead to all API servers", replace(endpoint, backends=backends))


def _add_fallback(spec: ClusterSpec) -> Changed:
    endpoint = spec.plane.endpoint
    if not endpoint.learns:
        return None
    sentence = "give the proxy a fallback address that leads to all API servers (k3s: `server`)"
    return _swap_endpoint(spec, sentence, replace(endpoint, fallback=endpoint.backends))


def _share_endpoint(spec: ClusterSpec) -> Changed:
    plane = spec.plane
    if plane.node_endpoint == plane.endpoint or all(map(plane.is_pinned, plane.list_hosts(KUBELET))):
        return None

    def redirect(kubelet: Process) -> Process:
        return kubelet if plane.is_pinned(kubelet.host) else replace(kubelet, endpoint=plane.endpoint)

    clients = {name: plane.endpoint if name == KUBELET else own for name, own in plane.clients.items()}
    spec = replace(spec, plane=replace(plane, clients=clients))
    sentence = "point the kubelets to the `endpoint` of your users"
    return _change_processes(spec, sentence, (KUBELET,), redirect)


def _redirect_client(name: str, spec: ClusterSpec) -> Changed:
    """Move an operator or another client from an address of its own to that of the nodes."""
    plane = spec.plane
    shared = plane.node_endpoint
    replicas = plane.list_processes(name) if name in plane.operators else []
    own = plane.get_endpoint(replicas[0]) if replicas else plane.clients.get(name)
    if own is None or own == plane.endpoint or own.kind == "service":
        return None
    sentence = f"point {name} to the address that the kubelets use"
    if replicas:
        return _change_processes(spec, sentence, (name,), lambda replica: replace(replica, endpoint=shared))
    return _change_plane(spec, sentence, clients={**plane.clients, name: shared})


def redirect_kubelets(endpoint: Endpoint, spec: ClusterSpec) -> Changed:
    """Give the kubelets the endpoint of users, in a cluster whose `endpoint` stands for theirs."""
    return _swap_endpoint(spec, "point the kubelets to the `endpoint` of your users", endpoint)


def _bypass_service(spec: ClusterSpec) -> Changed:
    def localize(holder: Process) -> Process:
        return replace(holder, endpoint=point_to(holder.host)) if holder.endpoint else holder

    sentence = "point kube-vip to the API server of the same node (KUBERNETES_SERVICE_HOST, or `through: local`)"
    return _change_processes(spec, sentence, (ENDPOINT,), localize) if spec.plane.endpoint.kind == "lease" else None


def _heed_script(spec: ClusterSpec) -> Changed:
    """Let the script that keepalived tracks already move the address."""
    if not (scripts := spec.list_ignored_scripts()):
        return None
    endpoint = spec.plane.endpoint
    heeded = read_endpoint(spec.plane, convert(strip_sources(scripts[0].keys), GivenEndpoint))
    balancing = heeded.balancing if endpoint.kind == heeded.kind == "vip" else endpoint.balancing
    sentence = f"remove the weight of keepalived's script, which never moves the address, since {scripts[0].reason}"
    if scripts[0].keys["check"]["path"].content.startswith("/"):
        sentence = _prepare_check(spec, sentence, has_credentials=heeded.has_credentials)
    return _swap_endpoint(spec, sentence, replace(endpoint, vrrp=heeded.vrrp, balancing=balancing))


def _track_balancer(spec: ClusterSpec) -> Changed:
    endpoint = spec.plane.endpoint
    if not endpoint.is_hosted or endpoint.vrrp is None or spec.list_ignored_scripts():
        return None
    vrrp = endpoint.vrrp._replace(process_s=min(endpoint.vrrp.process_s, endpoint.vrrp.machine_s + TRACKING_S))
    sentence = f"give keepalived a track_script that notices a dead balancer within {TRACKING_S:g} s"
    if endpoint.vrrp.process_s < inf:
        sentence = (
            f"lower `interval` and `fall` of keepalived's script, so that it notices a dead balancer within {TRACKING_S:g} s"
        )
    return _swap_endpoint(spec, sentence, replace(endpoint, vrrp=vrrp))


def _add_balancer(spec: ClusterSpec) -> Changed:
    endpoint = spec.plane.endpoint
    sentence = "put a redundant load balancer in front of all API servers"
    if endpoint.kind == "single":  # The new balancer has the default check.
        sentence = _prepare_check(spec, sentence)
    if endpoint.kind in ("single", "dns"):
        endpoint = replace(endpoint, kind="balancer", backends=tuple(spec.plane.list_hosts(API_SERVER)))
    elif endpoint.is_elected or endpoint.vrrp:
        return None
    return _swap_endpoint(spec, sentence, replace(endpoint, is_hosted=False))


def _replace_session(spec: ClusterSpec) -> Changed:
    """Replace the address of Talos, which has no setting that makes it leave a machine whose API server has failed."""
    if spec.plane.endpoint.kind != "etcd-session":
        return None
    balancer = Endpoint("balancer", tuple(spec.plane.list_hosts(API_SERVER)), QUICK_CHECK._replace(closes_connections=True))
    sentence = "replace the virtual address with a redundant load balancer that checks /readyz and closes dead connections"
    return _swap_endpoint(spec, _prepare_check(spec, sentence), balancer)


def _probe_servers(spec: ClusterSpec) -> Changed:
    if spec.plane.version.is_one_process or all(own.timers.liveness < inf for own in spec.plane.list_processes(API_SERVER)):
        return None
    return _change_timers(spec, "give kube-apiserver a liveness probe", API_SERVER, liveness=Timers().liveness)


def _close_connections(spec: ClusterSpec) -> Changed:
    sentence = "let the endpoint close dead connections (HAProxy: on-marked-down shutdown-sessions)"
    return _change_endpoint(spec, sentence, closes_connections=True)


def _keep_connections(spec: ClusterSpec) -> Changed:
    if spec.plane.endpoint.kind == "vip":  # They cannot move with the address.
        return None
    return _change_endpoint(spec, "let the endpoint keep the connections to a server that drains", closes_connections=False)


def describe_readiness_check(spec: ClusterSpec) -> str:
    """Return how to let the endpoint check /readyz. If its files have such a check already, that only has to be repaired."""
    providers = spec.facts.balancers or spec.facts.routers
    repairs = [own.check_repair for own in providers if own.keys["kind"].content == spec.plane.endpoint.kind]
    sentence = next(filter(None, repairs), "let the endpoint check /readyz")
    return _prepare_check(spec, sentence, has_credentials=spec.plane.endpoint.has_credentials)


def _check_readiness(spec: ClusterSpec) -> Changed:
    if spec.plane.endpoint.kind == "vip" and spec.list_ignored_scripts():  # No check of that script has an effect yet.
        return None
    return _change_endpoint(
        spec, describe_readiness_check(spec), has_check=True, checks_port=True, checks_readiness=True, notices_shutdown=True
    )


def _delay_shutdown(spec: ClusterSpec) -> Changed:
    plane = spec.plane
    removal_s = plane.endpoint.balancing.check_failures * plane.endpoint.balancing.check_every_s
    delay = max(removal_s, *[server.timers.shutdown_delay for server in plane.list_processes(API_SERVER)])
    sentence = f"give kube-apiserver --shutdown-delay-duration={delay:g}s"
    if any(server.timers.shutdown.kill_s < delay for server in plane.list_processes(API_SERVER)):
        longer = _change_shutdown(spec, f"{sentence} and {GRACE_PERIOD}: {ceil(delay)}", kill_s=ceil(delay))
        if longer is None:
            return None
        sentence, spec = longer
        return _change_timers(spec, sentence, API_SERVER, shutdown_delay=delay) or longer
    return _change_timers(spec, sentence, API_SERVER, shutdown_delay=delay)


def _end_watches(spec: ClusterSpec) -> Changed:
    minor = spec.plane.version.minor or WATCH_GRACE_SINCE
    if minor >= WATCH_GRACE_SINCE:
        return _change_shutdown(spec, f"give kube-apiserver --{WATCH_GRACE}={WATCH_GRACE_S:g}s", watch_grace_s=WATCH_GRACE_S)
    if minor >= RETRY_AFTER_SINCE:
        return _change_shutdown(spec, f"give kube-apiserver --{RETRY_AFTER}=true", sends_retry_after=True)
    return None


def _change_shutdown(spec: ClusterSpec, sentence: str, **changes: Any) -> Changed:
    def change(server: Process) -> Process:
        return replace(server, timers=server.timers._replace(shutdown=server.timers.shutdown._replace(**changes)))

    return None if spec.plane.version.is_one_process else _change_processes(spec, sentence, (API_SERVER,), change)


def _check_sooner(spec: ClusterSpec) -> Changed:
    balancing = spec.plane.endpoint.balancing
    every = min(balancing.check_every_s, QUICK_CHECK.check_every_s)
    timeout = min(balancing.check_timeout_s, QUICK_CHECK.check_timeout_s)
    failures = min(balancing.check_failures, QUICK_CHECK.check_failures)
    sentence = f"let the endpoint check every {every:g} s, and take a server out after {failures} failures"
    if timeout < balancing.check_timeout_s:
        sentence += f", with a timeout of {timeout:g} s"
    return _change_endpoint(spec, sentence, check_every_s=every, check_timeout_s=timeout, check_failures=failures)


def _check_longer(spec: ClusterSpec) -> Changed:
    timeout = max(spec.plane.endpoint.balancing.check_timeout_s, READINESS_S)
    return _change_endpoint(spec, f"give the endpoint's check a timeout of {timeout:g} s", check_timeout_s=timeout)


def _use_local_server(spec: ClusterSpec) -> Changed:
    plane = spec.plane
    remote = [name for name in ELECTED if not all(process.is_local for process in plane.list_processes(name))]

    def localize(process: Process) -> Process:
        return replace(process, endpoint=point_to(process.host)) if plane.get(process.host, API_SERVER) else process

    return _change_processes(spec, f"point {' and '.join(remote)} to the API server of the same node", remote, localize)


# ---- machines


def _add_hosts(plane: Plane, component: str, wanted: int, components: tuple[str, ...]) -> Plane:
    """Return the plane with further machines, each in the zone that has the fewest of a component. They run no workloads."""
    while (zones := _count_by_zone(plane, component)).total() < wanted:
        plane = _add_host(plane, Host(f"new-{len(plane.hosts)}", min(plane.sites, key=zones.__getitem__)), components)
    return plane


def _add_host(plane: Plane, host: Host, components: tuple[str, ...]) -> Plane:
    """Add a machine, and tell the clients of etcd and the endpoints about it."""
    if API_SERVER in components and plane.endpoint.is_elected:
        components += (ENDPOINT,)
    processes = [*plane.processes, *[_copy_process(plane, component, host.name) for component in components]]
    if components == (ETCD,):
        processes = [replace(own, members=(*own.members, host.name)) if own.component == API_SERVER else own for own in processes]
    plane = replace(plane, hosts=(*plane.hosts, host), processes=tuple(processes))
    if API_SERVER in components:
        for endpoint in dict.fromkeys([*plane.writers.values(), *[process.endpoint for process in processes]]):
            if endpoint and endpoint.kind != "single":
                plane = plane.swap_endpoint(endpoint, replace(endpoint, backends=(*endpoint.backends, host.name)))
    return plane


def _count_by_zone(plane: Plane, component: str) -> Counter[str]:
    return Counter(plane.by_name[host].zone for host in plane.list_hosts(component))


def _describe_zones(plane: Plane, component: str) -> str:
    zones = _count_by_zone(plane, component)
    parts = [f"{number} in zone {zone}" if zone else f"{number} without a zone" for zone, number in zones.items()]
    return f" ({join_with_and(parts)})" if len(zones) > 1 else ""


def _add_members(wanted: int, spec: ClusterSpec) -> Changed:
    if DATASTORE in spec.plane.by_name or len(spec.plane.list_hosts(ETCD)) >= wanted:
        return None
    is_stacked = _is_stacked(spec.plane)
    plane = _add_hosts(spec.plane, ETCD, wanted, (ETCD, *SERVING) if is_stacked else (ETCD,))
    return f"run {wanted} {'control-plane nodes' if is_stacked else 'members of etcd'}", replace(spec, plane=plane)


def _add_tiebreaker(spec: ClusterSpec) -> Changed:
    """Add one member if a zone has exactly half of them. The other zones then have a majority, and no machine has to move."""
    plane = spec.plane
    sizes = _count_by_zone(plane, ETCD)
    most = max(sizes.values(), default=0)
    if not most or 2 * most != sizes.total() or "" in sizes:
        return None
    zone = min((zone for zone in plane.named_zones if sizes[zone] < most), key=sizes.__getitem__, default="new-1")
    is_stacked = _is_stacked(plane)
    sentence = f"add {'a control-plane node' if is_stacked else 'a member of etcd'} in {_name_zone(plane, zone)}"
    plane = _add_host(plane, Host(f"new-{len(plane.hosts)}", zone), (ETCD, *SERVING) if is_stacked else (ETCD,))
    return f"{sentence}, so that etcd keeps its quorum without any one zone", replace(spec, plane=plane)


def _add_servers(wanted: int, spec: ClusterSpec) -> Changed:
    zones = _count_by_zone(spec.plane, API_SERVER)
    if len(zones) < min(wanted, len(spec.plane.sites)):
        wanted = max(wanted, zones.total() + 1)
    if any(server.is_local for server in spec.plane.list_processes(API_SERVER)) or zones.total() >= wanted:
        return None
    plane = _add_hosts(spec.plane, API_SERVER, wanted, SERVING)
    return f"run {wanted} control-plane nodes{_describe_zones(plane, API_SERVER)}", replace(spec, plane=plane)


def _spread_members(spec: ClusterSpec) -> Changed:
    """Move the machines of members until no zone has half of them."""
    plane = spec.plane
    members = [plane.by_name[name] for name in plane.list_hosts(ETCD)]
    most = max(1, (len(members) - 1) // 2)
    sizes = Counter(member.zone for member in members)
    moved = {}
    for member in reversed(members):
        if member.zone and sizes[member.zone] > most:
            zone = next(zone for zone in chain(plane.named_zones, (f"new-{number}" for number in count(1))) if sizes[zone] < most)
            sizes.update({member.zone: -1, zone: 1})
            moved[member.name] = member._replace(zone=zone)
    if not moved:
        return None
    routes = Counter((plane.by_name[name].zone, host.zone) for name, host in moved.items())
    moves = [
        f"{format_count(number, 'member')} from zone {old} to {_name_zone(plane, new)}" for (old, new), number in routes.items()
    ]
    if spec.workloads:
        objects = tuple(
            copy_node(value, moved[fields.name(value)]) if value["kind"] == "Node" and fields.name(value) in moved else value
            for value in spec.workloads.problem.objects
        )
        spec = replace(spec, workloads=spec.workloads.change(objects))
    hosts = tuple(moved.get(host.name, host) for host in plane.hosts)
    return _change_plane(spec, f"spread etcd to keep its quorum (move {join_with_and(moves)})", hosts=hosts)


def _name_zone(plane: Plane, zone: str) -> str:
    if zone in plane.zones:
        return f"zone {zone}"
    return "a new zone" if zone == "new-1" else "another new zone"


def _stack_etcd(spec: ClusterSpec) -> Changed:
    plane = spec.plane
    if not set(plane.list_hosts(API_SERVER)) <= set(plane.list_hosts(ETCD)):
        return None
    sentence = "give each API server only its own member in --etcd-servers"
    return _change_processes(spec, sentence, (API_SERVER,), lambda server: replace(server, members=(server.host,)))


# ---- timers


def _elect_sooner(spec: ClusterSpec) -> Changed:
    sentence = "give etcd --election-timeout=1000 and --heartbeat-interval=100"
    if all(member.timers.etcd_election <= 1 for member in spec.plane.list_processes(ETCD)):
        return None
    return _change_timers(spec, sentence, ETCD, etcd_election=1.0, etcd_heartbeat=0.1)


def _elect_later(timeout_ms: int, spec: ClusterSpec) -> Changed:
    if all(1000 * member.timers.etcd_election >= timeout_ms for member in spec.plane.list_processes(ETCD)):
        return None
    heartbeat_ms = timeout_ms // 10
    sentence = f"give etcd --election-timeout={timeout_ms} and --heartbeat-interval={heartbeat_ms}"
    return _change_timers(spec, sentence, ETCD, etcd_election=timeout_ms / 1000, etcd_heartbeat=heartbeat_ms / 1000)


def _restore_leases(spec: ClusterSpec) -> Changed:
    usual = Timing()

    def is_hasty(process: Process) -> bool:
        return process.timers.election.renew_deadline < usual.renew_deadline

    def restore(timing: Timing) -> Timing:
        return Timing(lease, release_on_cancel=timing.release_on_cancel)

    names = [name for name in ELECTED if any(map(is_hasty, spec.plane.list_processes(name)))]
    lease = _choose_lease(spec.plane, names, usual.renew_deadline, usual.retry_period)
    sentence = (
        f"give {' and '.join(names)} the default renew deadline and retry period (10s, 2s), and a lease duration of {lease}s"
    )
    return _change_elections(spec, sentence, names, restore)


def _enable_pre_vote(spec: ClusterSpec) -> Changed:
    return _change_timers(spec, "give etcd --pre-vote=true", ETCD, has_pre_vote=True)


def _coordinate_servers(spec: ClusterSpec) -> Changed:
    sentence = f"give kube-apiserver --feature-gates={GATE}=true and --runtime-config=coordination.k8s.io/v1beta1=true"
    return _change_timers(spec, sentence, API_SERVER, is_coordinated=True) if spec.plane.coordinated else None


def _stop_coordinating(spec: ClusterSpec) -> Changed:
    def change(process: Process) -> Process:
        return replace(process, timers=process.timers._replace(is_coordinated=False))

    names = spec.plane.coordinated
    return _change_processes(spec, f"turn off the feature gate {GATE} of {' and '.join(names)}", names, change)


def _change_elections(
    spec: ClusterSpec, sentence: str, components: Collection[str], change: Callable[[Timing], Timing]
) -> Changed:
    def change_candidate(process: Process) -> Process:
        if process.endpoint is None:  # It has no Lease.
            return process
        return replace(process, timers=process.timers._replace(election=change(process.timers.election)))

    return _change_processes(spec, sentence, components, change_candidate)


def _choose_lease(plane: Plane, components: Collection[str], renew: Fraction, retry: Fraction) -> Fraction:
    """Return the shortest Lease that outlasts the work of a leader with these timers, so that only a pause can cause two."""
    releases = any(own.timers.election.release_on_cancel for name in components for own in plane.list_processes(name))
    return Fraction(floor(compute_longest_work(Timing(renew + 1, renew, retry, releases))) + 1)


def _shorten_leases(components: Collection[str], renew: int, retry: int, spec: ClusterSpec) -> Changed:
    lease = _choose_lease(spec.plane, components, Fraction(renew), Fraction(retry))

    def shorten(timing: Timing) -> Timing:
        if timing.lease_duration <= lease:
            return timing
        return Timing(lease, Fraction(renew), Fraction(retry), timing.release_on_cancel)

    flags = f"--leader-elect-lease-duration={lease}s --leader-elect-renew-deadline={renew}s --leader-elect-retry-period={retry}s"
    if ENDPOINT in components:
        flags = f"vip_leaseduration={lease}, vip_renewdeadline={renew} and vip_retryperiod={retry} of kube-vip"
    elif components != ELECTED:
        flags = f"its lease duration to {lease} s, renew deadline to {renew} s and retry period to {retry} s"
    return _change_elections(spec, f"set {flags}", components, shorten)


def lengthen_lease(component: str, seconds: int, spec: ClusterSpec) -> Changed:
    """Give a component a Lease of at least some seconds."""

    def lengthen(timing: Timing) -> Timing:
        return replace(timing, lease_duration=max(timing.lease_duration, Fraction(seconds)))

    sentence = f"give {component} a lease duration of {seconds} s"
    return _change_elections(spec, sentence, (component,), lengthen)


def _release_lease(operator: str, spec: ClusterSpec) -> Changed:
    """Let an operator release its Lease. It works until that has ended, so it may need a shorter renew deadline."""
    if operator not in spec.plane.operators:
        return None
    timing = spec.plane.list_processes(operator)[0].timers.election
    if timing.release_on_cancel:
        return None
    sentence = f"let {operator} release its Lease when it stops (LeaderElectionReleaseOnCancel)"
    released = replace(timing, release_on_cancel=True)
    while compute_fencing_margin(released, Fraction(1)) <= 0:
        renew = Fraction(floor(released.renew_deadline * Fraction(9, 10)))
        if renew < 2 * timing.retry_period:
            return None
        released = replace(released, renew_deadline=renew)
    if released.renew_deadline != timing.renew_deadline:
        sentence += f", with a renew deadline of {released.renew_deadline} s"
    return _change_timers(spec, sentence, operator, election=released)


def make_standbys_ready(operator: str, spec: ClusterSpec) -> Changed:
    """Let all replicas of an operator pass their readiness probes."""
    pod = spec.plane.get_pod(operator)._replace(ready="always")
    return _change_timers(spec, f"let the standbys of {operator} serve and be ready too", operator, pod=pod)


def _tolerate_less(spec: ClusterSpec) -> Changed:
    default = spec.plane.eviction_timers[0].toleration
    profiles = tuple(
        profile._replace(toleration_s=min(TOLERATION_S, default if profile.toleration_s is None else profile.toleration_s))
        for profile in spec.profiles
    )
    sentence = f"let the pods tolerate node.kubernetes.io/unreachable with tolerationSeconds: {TOLERATION_S:g}"
    return sentence, replace(spec, profiles=profiles)


def _keep_evicting(spec: ClusterSpec) -> Changed:
    return _change_controllers(spec, "unhealthy-zone-threshold", 1)


def _taint_faster(spec: ClusterSpec) -> Changed:
    return _change_controllers(spec, "node-eviction-rate", max(2, spec.plane.eviction_timers[0].controllers.node_eviction_rate))


def _notice_sooner(spec: ClusterSpec) -> Changed:
    timers = spec.plane.eviction_timers[0]
    three_heartbeats = 0.75 * timers.node_lease
    return _change_controllers(
        spec, "node-monitor-grace-period", min(three_heartbeats, timers.controllers.node_monitor_grace_period), "s"
    )


def _fence(spec: ClusterSpec) -> Changed:
    sentence = f"within {FENCING_S:g} s, power a dead node off and taint it node.kubernetes.io/out-of-service (`fencing`)"
    return _change_plane(spec, sentence, fencing=min(FENCING_S, spec.plane.fencing or inf))


# ---- placement


def _change_objects(spec: ClusterSpec, sentence: str, objects: Sequence[Json]) -> Changed:
    assert spec.workloads
    if tuple(objects) == spec.workloads.problem.objects:
        return None
    return sentence, replace(spec, workloads=spec.workloads.change(tuple(objects)))


def _relax_spread(spec: ClusterSpec) -> Changed:
    assert spec.workloads
    objects = [deepcopy(value) if find_pod_template(value) else value for value in spec.workloads.problem.objects]
    for value in objects:
        for constraint in fields.items(find_pod_template(value), "spec", "topologySpreadConstraints"):
            constraint["nodeTaintsPolicy"] = "Honor"
    return _change_objects(spec, "give the topologySpreadConstraints nodeTaintsPolicy: Honor", objects)


def _add_workers(spec: ClusterSpec) -> Changed:
    assert spec.workloads
    objects = spec.workloads.problem.objects
    nodes = {fields.name(value): value for value in objects if value["kind"] == "Node"}
    models = {host.zone: nodes[host.name] for host in spec.plane.hosts if host.name in spec.plane.workers}
    if not models:
        return None
    added = [Host(f"new-worker-{number}", zone) for number, zone in enumerate(spec.plane.sites)]
    copies = [copy_node(models.get(host.zone) or next(iter(models.values())), host) for host in added]
    for host in added:
        spec = replace(spec, plane=_add_host(spec.plane, host, (KUBELET,)))
    return _change_objects(spec, "add a worker to each zone", [*objects, *copies])


_MORE_MACHINES = "you then pay for more machines"
_EVICTS_SOONER = "a short network problem then evicts healthy pods"
_DRAWBACKS: dict[Callable[..., Changed], str] = {
    _add_balancer: "you then have to run that load balancer",
    _replace_session: "you then have to run that load balancer",
    _probe_servers: "all API servers then restart during a long outage of etcd",
    _close_connections: "clients also lose their connections to a server that only fails its check briefly",
    _keep_connections: "clients then wait for their own timeouts if a server is unreachable",
    _check_readiness: "the endpoint then removes all API servers while etcd is unavailable",
    _delay_shutdown: "each restart of an API server takes that much longer",
    _end_watches: "a restart of an API server can take longer",
    _check_sooner: "the endpoint then removes a server that is only slow",
    _check_longer: "the endpoint then needs longer to notice an unreachable server",
    _use_local_server: "a leader then loses its Lease when the API server of its node fails",
    _stack_etcd: "an API server then fails together with its member of etcd",
    _add_members: _MORE_MACHINES,
    _add_tiebreaker: _MORE_MACHINES,
    _add_servers: _MORE_MACHINES,
    _add_workers: _MORE_MACHINES,
    _spread_members: "each write then waits for a round trip to another zone",
    _elect_sooner: "a slow disk or network then causes needless elections",
    _elect_later: "etcd then needs longer to replace a lost leader",
    _restore_leases: "each failover then waits for the longer Lease",
    lengthen_lease: "each failover then waits for the longer Lease",
    _shorten_leases: "a healthy leader then exits after a shorter outage of the API",
    _stop_coordinating: "an upgrade then no longer prefers the oldest version as leader",
    _release_lease: "the operator must then stop all its work before it releases the Lease",
    make_standbys_ready: "the standbys must then be able to serve requests",
    _tolerate_less: _EVICTS_SOONER,
    _notice_sooner: "a short network problem then makes healthy nodes NotReady",
    _keep_evicting: "a partition of most nodes then evicts their healthy pods",
    _taint_faster: "a partition then evicts the healthy pods of many nodes at once",
    _fence: FENCING_DRAWBACK,
    _relax_spread: "the pods stay unevenly spread after the lost nodes return",
}
