"""Expands the keys `endpoint`, `node-endpoint` and `operators` to records, with the defaults of each kind of endpoint.

An operator with `announces`, such as kube-vip for Services, has pods that never move to other nodes. Its addresses can be down
for less time than it lacks a leader, because a healthy leader keeps them until its renew deadline.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from fractions import Fraction
from itertools import zip_longest
from math import inf

from msgspec import structs

from kubeproof.conformance.outages.inputs.description import (
    Check,
    Description,
    Duration,
    GivenElection,
    GivenEndpoint,
    GivenOperator,
    GivenVrrp,
    read_seconds,
)
from kubeproof.conformance.outages.inputs.faults import list_targets
from kubeproof.conformance.outages.inputs.plane import SERVICE_WRITES, Plane
from kubeproof.conformance.outages.inputs.records import (
    COMPONENTS,
    ELECTED,
    ENDPOINT,
    ETCD,
    KUBELET,
    Endpoint,
    Health,
    Host,
    Process,
    Timers,
    Vrrp,
    point_to,
)
from kubeproof.conformance.outages.inputs.rollouts import read_pod
from kubeproof.conformance.outages.inputs.spec import LIMITS
from kubeproof.conformance.run.settings.configuration import Keys, reject_key
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.election.failover_time import Timing
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.endpoint import Endpoint as Balancing

BALANCING = {
    "balancer": Balancing(10.0, 3, check_timeout_s=2.0),
    # The next holder of a virtual address resets the connections that it does not know.
    "vip": Balancing(1.0, 5, closes_connections=True, check_timeout_s=0.0),
    # A proxy on each node avoids a server as soon as it cannot connect to it.
    "local": Balancing(1.0, 1, check_timeout_s=1.0, checks_readiness=False, notices_shutdown=False),
    # Go's dialer tries the next address if one refuses the connection.
    "dns": Balancing(1.0, 1, check_timeout_s=1.0, checks_readiness=False, notices_shutdown=False),
}
"""The defaults of each kind that checks its servers."""
CHECKS = ("/readyz", "/healthz", "/livez", "tcp", "tunnel", "ping", "none")
TUNNEL_WAIT_S = 60.0
"""A tunnel of k3s counts as healthy until it has had no ping for so long (rancher/remotedialer, PingWaitDuration)."""
NAME = re.compile(r"[a-z0-9]([-.a-z0-9]{0,61}[a-z0-9])?")
KINDS_OF_KEYS = {
    "vrrp": ("balancer", "vip"),
    "machines": ("balancer", "lease", "etcd-session"),
    "election": ("lease", "etcd-session"),
    "through": ("lease",),
    "learns": ("local",),
    "fallback": ("local",),
}
"""The keys that only some kinds of endpoints have."""
KUBE_VIP = Timing(release_on_cancel=True)
"""kube-vip has the timers of Kubernetes' own components by default (cmd/kube-vip.go)."""
SESSION_S = 60
"""Talos keeps the default time to live of a session (etcd, client/v3/concurrency)."""


def connect_clients(plane: Plane, given: Description, of_users: GivenEndpoint) -> Plane:
    """Return a plane with its endpoints and the user's operators. A client that has an address keeps it. Raises InvalidKey."""
    of_nodes = expand_node_endpoint(given)
    endpoint = read_endpoint(plane, of_users, "endpoint")
    if any(ENDPOINT in list_targets(steps) for steps in (*given.stories.values(), *given.procedures.values())):
        endpoint = replace(endpoint, is_hosted=True)
    node_endpoint = endpoint
    if of_nodes:
        node_endpoint = read_endpoint(plane, of_nodes, "node-endpoint")
        if node_endpoint.is_hosted:
            raise reject_key(("node-endpoint",), "expected a zone, machines or an election only in `endpoint`")
        if of_users.used_by:
            raise reject_key(("endpoint", "used-by"), "expected this key in `node-endpoint`")
    balanced = (KUBELET, *(of_nodes or of_users).used_by)

    def connect(process: Process) -> Process:
        if process.endpoint or process.component not in (KUBELET, *ELECTED):
            return process
        is_pinned = process.component == KUBELET and plane.version.pins_kubelets and plane.get(process.host, API_SERVER)
        if is_pinned or process.component not in balanced:
            return replace(process, endpoint=point_to(process.host))
        return replace(process, endpoint=node_endpoint)

    processes = [*map(connect, plane.processes)]
    for name, operator in given.operators.items():
        processes += _list_replicas(plane, name, operator)
    announcers = tuple(name for name, operator in given.operators.items() if operator.announces)
    plane = replace(plane, processes=tuple(processes), endpoint=endpoint, announcers=announcers)
    if given.service_clients or SERVICE_WRITES in given.require:
        plane = replace(plane, service=make_service(plane))
    if endpoint.is_hosted:
        plane = _add_providers(plane, of_users)
    return plane


def expand_node_endpoint(given: Description) -> GivenEndpoint | None:
    """Return the key `node-endpoint`, which may be only a kind."""
    return GivenEndpoint(given.node_endpoint) if isinstance(given.node_endpoint, str) else given.node_endpoint


def read_endpoint(plane: Plane, given: GivenEndpoint, *keys: str) -> Endpoint:
    """Return the record of an endpoint in front of the API servers of a plane. Raises InvalidKey."""
    if given.kind == "service":
        raise reject_key(keys, "expected an address outside the cluster: for the Service, write `service-clients: true`")
    for name, kinds in KINDS_OF_KEYS.items():
        if getattr(given, name) and given.kind not in kinds:
            raise reject_key((*keys, name), f"expected this key only with the kind {' or '.join(kinds)}, got {given.kind}")
    servers = plane.list_hosts(API_SERVER)
    _require_known(given.backends, servers, (*keys, "backends"))
    backends = tuple(server for server in servers if server in (given.backends or servers))
    is_hosted = given.zone is not None or bool(given.machines)
    endpoint = Endpoint(given.kind, backends, is_hosted=is_hosted, has_credentials=given.check.credentials)
    if endpoint.is_elected:
        if workers := plane.workers.intersection(given.machines):
            problem = (
                f"expected machines with an API server, got {min(workers)!r}: for Services, write `announces` in `operators`"
            )
            raise reject_key((*keys, "machines"), problem)
        _require_known(given.machines, servers, (*keys, "machines"))
        if given.check != Check():
            raise reject_key((*keys, "check"), f"expected `election` instead: the kind {given.kind} checks no server")
        return replace(endpoint, backends=tuple(dict.fromkeys(given.machines)) or backends, is_hosted=True)
    if given.kind == "single":
        if len(given.backends) > 1:
            raise reject_key((*keys, "backends"), f"expected one machine for the kind single, got {len(given.backends)}")
        return replace(endpoint, backends=backends[:1])
    if given.vrrp or len(given.machines) > 1:
        endpoint = replace(endpoint, vrrp=_read_vrrp(given.vrrp or GivenVrrp(), (*keys, "vrrp")))
    if given.idle_timeout is not None:
        # For HAProxy, 0 means no timeout.
        endpoint = replace(endpoint, idle_timeout_s=read_seconds(given.idle_timeout, (*keys, "idle-timeout")) or inf)
    is_timed = given.kind != "vip" or given.check != Check() or given.vrrp is not None
    if given.kind == "local" and given.check == Check() and plane.version.distribution in ("k3s", "rke2"):
        given = structs.replace(given, check=Check("tunnel"))  # k3s, pkg/agent/tunnel/tunnel.go
    has_tunnel = given.check.path == "tunnel"
    learns = has_tunnel if given.learns is None else given.learns
    if given.fallback is not None:
        if not learns:
            raise reject_key((*keys, "fallback"), "expected this key only with `learns: true`")
        _require_known(given.fallback, backends, (*keys, "fallback"))
        endpoint = replace(endpoint, fallback=tuple(given.fallback))
    balancing = _read_balancing(given, (*keys, "check"))
    if given.kind == "vip" and (vrrp := endpoint.vrrp) and vrrp.process_s < inf:
        delay_s = round(vrrp.process_s - vrrp.machine_s - balancing.check_failures * balancing.check_every_s, 3)
        endpoint = replace(endpoint, vrrp=vrrp._replace(delay_s=max(delay_s, 0.0)))
    return replace(endpoint, balancing=balancing, is_timed=is_timed, has_tunnel=has_tunnel, learns=learns)


def _require_known(names: Sequence[str], known: Sequence[str], keys: Keys) -> None:
    for name in names:
        if name not in known:
            raise reject_key(keys, explain_unknown_value(name, known))


def make_service(plane: Plane) -> Endpoint:
    """Return the record of the Service `kubernetes`."""
    return Endpoint("service", tuple(plane.list_hosts(API_SERVER)))


def _read_balancing(given: GivenEndpoint, keys: Keys) -> Balancing:
    check = given.check
    balancing = BALANCING[given.kind]._replace(is_sequential=check.sequential)
    balancing = balancing._replace(check_failures=check.failures or balancing.check_failures, check_successes=check.successes)
    if check.every is not None:
        every_s = read_seconds(check.every, (*keys, "every"))
        if every_s < 0.1:
            raise reject_key((*keys, "every"), f"expected at least 100ms, got {check.every}")
        balancing = balancing._replace(check_every_s=every_s, check_timeout_s=min(every_s, balancing.check_timeout_s))
    if check.path == "tunnel":
        balancing = balancing._replace(check_timeout_s=TUNNEL_WAIT_S, closes_connections=True)
    if check.timeout is not None:
        balancing = balancing._replace(check_timeout_s=read_seconds(check.timeout, (*keys, "timeout")))
    # A virtual address watches the API server only if it is told to, as by keepalived's track_script.
    path = check.path or ("ping" if given.kind == "vip" else None)
    if path is not None:
        if path not in CHECKS:
            raise reject_key((*keys, "path"), explain_unknown_value(path, CHECKS))
        balancing = balancing._replace(
            checks_port=path != "ping",
            checks_readiness=path.startswith("/"),
            notices_shutdown=path == "/readyz",
            has_check=path != "none",
        )
    if given.closes_connections is not None:
        balancing = balancing._replace(closes_connections=given.closes_connections)
    return balancing


def _read_vrrp(given: GivenVrrp, keys: Keys) -> Vrrp:
    vrrp = Vrrp()
    if given.machine is not None:
        vrrp = vrrp._replace(machine_s=read_seconds(given.machine, (*keys, "machine")))
    if given.process is not None:
        vrrp = vrrp._replace(process_s=read_seconds(given.process, (*keys, "process")))
    return vrrp


def _read_timer(given: Duration | None, default: Fraction, keys: Keys) -> Fraction:
    if given is None:
        return default
    seconds = read_seconds(given, keys)
    if seconds < 0.1:
        raise reject_key(keys, f"expected at least 100ms, got {given}")
    return Fraction(str(seconds))


def _read_election(given: GivenElection, usual: Timing, keys: Keys) -> Timing:
    lease = _read_timer(given.lease_duration, usual.lease_duration, (*keys, "lease-duration"))
    renew = _read_timer(given.renew_deadline, usual.renew_deadline, (*keys, "renew-deadline"))
    retry = _read_timer(given.retry_period, usual.retry_period, (*keys, "retry-period"))
    releases = usual.release_on_cancel if given.release_on_cancel is None else given.release_on_cancel
    try:
        return Timing(lease, renew, retry, releases)
    except ValueError as error:
        raise reject_key(keys, str(error)) from None


def _read_session(given: GivenElection, keys: Keys) -> Timing:
    """Return the election that a session amounts to. It is renewed after a third of its time, and retried twice a second."""
    if given != GivenElection(given.lease_duration):
        raise reject_key(keys, "expected only a lease-duration for a session of etcd")
    lease = _read_timer(given.lease_duration, Fraction(SESSION_S), (*keys, "lease-duration"))
    if lease < 1:
        raise reject_key((*keys, "lease-duration"), f"expected at least 1s, got {given.lease_duration}")
    return Timing(lease, lease * 2 / 3, Fraction(1, 2), release_on_cancel=True)


def _add_providers(plane: Plane, given: GivenEndpoint) -> Plane:
    """Add the processes that provide the endpoint. A record that the plane already has of one gives only its health."""
    names = plane.endpoint.backends if plane.endpoint.is_elected else [*dict.fromkeys(given.machines)] or [ENDPOINT]
    is_reliable = given.zone is None and not given.machines
    hosts = [Host(name, given.zone or "", is_reliable) for name in names if name not in plane.by_name]
    others = [process for process in plane.processes if process.component != ENDPOINT]
    providers = [_make_provider(plane, given, name) for name in names]
    return replace(plane, hosts=(*plane.hosts, *hosts), processes=(*others, *providers))


def _make_provider(plane: Plane, given: GivenEndpoint, host: str) -> Process:
    process = plane.get(host, ENDPOINT) or _make_process(plane, ENDPOINT, host)
    election = given.election or GivenElection()
    keys = ("endpoint", "election")
    if given.kind == "lease":
        endpoint = make_service(plane) if given.through == "service" else point_to(host)
        return replace(process, timers=Timers(_read_election(election, KUBE_VIP, keys)), endpoint=endpoint)
    if given.kind == "etcd-session":
        if not plane.get(host, ETCD):
            raise reject_key(("endpoint",), f"expected a member of etcd on {host}, for its session")
        return replace(process, timers=Timers(_read_session(election, keys)), members=(host,))
    return process


def _make_process(plane: Plane, component: str, host: str) -> Process:
    """Return a further process on a machine, which is up unless that is unreachable."""
    is_lost = any(other.host == host and other.health is Health.UNREACHABLE for other in plane.processes)
    return Process(component, host, Health.UNREACHABLE if is_lost else Health.UP)


def _list_replicas(plane: Plane, name: str, given: GivenOperator) -> list[Process]:
    keys = ("operators", name)
    if name in (*COMPONENTS, *LIMITS) or not NAME.fullmatch(name):
        raise reject_key(keys, "expected a name as of a Deployment, and not that of a component or a limit")
    _require_known(given.machines, plane.list_hosts(KUBELET), (*keys, "machines"))
    replicas = given.replicas or len(given.machines) or 1
    hosts = [*dict.fromkeys(given.machines)] or spread_over_zones(plane)[:replicas]
    if len(hosts) != replicas:
        raise reject_key(keys, f"expected a node for each of {format_count(replicas, 'replica')}, got {len(hosts)}")
    # Addresses are announced by a DaemonSet or by static pods, which never move.
    toleration = inf if given.announces else plane.eviction_timers[0].toleration
    if given.toleration is not None:
        toleration = read_seconds(given.toleration, (*keys, "toleration"))
    timers = Timers(_read_election(given.election, Timing(), (*keys, "election")), toleration=toleration)
    timers = timers._replace(pod=read_pod(given, replicas, keys))
    return [replace(_make_process(plane, name, host), timers=timers, endpoint=make_service(plane)) for host in hosts]


def spread_over_zones(plane: Plane) -> list[str]:
    """Return the working nodes that take pods, one of each zone in turn. Zones with more to lose come first."""

    def rank_zone(hosts: Sequence[Host]) -> tuple[list[int], str]:
        return [-sum(plane.get(host.name, name) is not None for host in hosts) for name in COMPONENTS], hosts[0].zone

    nodes = {kubelet.host for kubelet in plane.list_running(KUBELET)}
    nodes = nodes & plane.workers or nodes
    zones = [[host.name for host in hosts if host.name in nodes] for hosts in sorted(plane.zones.values(), key=rank_zone)]
    return [name for turn in zip_longest(*zones) for name in turn if name]
