"""The sentences around the table: what else a failure does, and what all times rest on."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from math import inf

from kubeproof.conformance.outages.bounds.bounds import Bounds
from kubeproof.conformance.outages.bounds.kubelets import bound_stale_service
from kubeproof.conformance.outages.bounds.outages import OutageBound
from kubeproof.conformance.outages.bounds.replacement import Replacements
from kubeproof.conformance.outages.bounds.servers import DEAD_CONNECTION_S
from kubeproof.conformance.outages.inputs.failures import Failure
from kubeproof.conformance.outages.inputs.faults import Fault
from kubeproof.conformance.outages.inputs.periods import format_seconds
from kubeproof.conformance.outages.inputs.plane import API_WRITES, Plane
from kubeproof.conformance.outages.inputs.records import BUNDLED, DATASTORE, ELECTED, ENDPOINT, ETCD, KUBELET, Endpoint
from kubeproof.conformance.outages.inputs.spec import PODS_REPLACED, ClusterSpec
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.election.coordinated_time import GATE
from kubeproof.conformance.systems.election.failover_time import compute_step_down_time
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER
from kubeproof.impl.release import Older

NAMED_MAX = 3
DURATIONS = {
    "restart": "a crashed process restarts after {}",
    "apiserver_start": "an API server starts in {}",
    "pod_start": "a pod starts in {}",
    "member_join": "a member joins etcd in {}",
    "machine_stop": "the machine of a removed member stops after {}",
}
ENDPOINTS = {"balancer": "a load balancer", "vip": "a virtual IP address", "local": "a proxy on each node"}
STARTS_AGAIN = "whatever returns has its data and certificates, starts without the API, and hits no bug"
WORKS_AS_DESIGNED = "{} and its proxies work as designed: the bugs of its releases are not modelled"
PINS_KUBELETS = "the kubelet and kube-proxy of each server of {} use only the API server beside them"
KEEPS_CONTAINERS = "containers, also those of the control plane, run on while their kubelet restarts"
OMITS_FAILED_KUBELETS = "a kubelet needs no API while it is itself stopped or cut off, so its column omits that time"
KEEPS_READINESS_SINCE = 35
"""An older kubelet starts with all probes as failed (KEP-4781, the gate ChangeContainerStatusOnKubeletRestart)."""


def list_notes(spec: ClusterSpec, failure: Failure, outages: Mapping[str, OutageBound]) -> Iterator[str]:
    """Yield the effects of a failure that the table has no column for."""
    plane = spec.plane
    writes = outages[API_WRITES]
    bounds = Bounds(plane, writes.schedule)
    if outages[CONTROLLER_MANAGER].worst.end == inf:
        yield f"pods on healthy nodes keep running{'' if plane.announcers else ' and serving'}, but none is scaled or replaced"
    for name in plane.announcers:
        if outages[name].periods:
            yield f"the Services that {name} announces are unreachable while no replica acts as its leader"
    if exiting := [name for name in (*ELECTED, *plane.operators) if Bounds(plane, outages[name].schedule).may_exit(name)]:
        yield f"a healthy leader of {' or '.join(exiting)} may miss its renew deadline, exit and restart"
    if failure.is_story:
        for name in (*ELECTED, *plane.operators):
            yield from _describe_isolated_leader(plane, outages[name])
    if any(fault.manner.holds_requests for fault in failure.schedule):
        yield "a server with a `hang` responds to pings, so clients keep their connections; for a frozen process, write `pause`"
    if plane.endpoint.is_elected and bounds.may_exit(ENDPOINT):
        yield "the machine with the address may fail to renew its claim, and remove the address although it is healthy"
    if bounds.loses_majority and DATASTORE not in plane.by_name:
        yield "etcd recovers when a majority returns; otherwise restore a snapshot, or start a survivor with --force-new-cluster"
    elif any(Replacements(bounds, timers, (), {}, 0.0).list_false_alarms(plane.by_name) for timers in plane.eviction_timers):
        yield "healthy nodes can become NotReady, and their pods leave their Services, while kubelets reach no API server"
        yield "if that hits all nodes, their containers run on and evictions stop, although a race can leave one node tainted"
    is_silent = any(fault.manner.drops_packets for fault in writes.schedule)
    if is_silent and plane.endpoint.idle_timeout_s < DEAD_CONNECTION_S <= writes.worst.length < inf:
        idle = format_seconds(plane.endpoint.idle_timeout_s)
        yield f"the endpoint's idle timeout frees a client that only waits or watches after {idle}, but none that keeps sending"
    if doubt := doubt_times(spec, writes):
        yield doubt
    shortages = [shortage for outage in outages.values() for shortage in outage.shortages]
    if any(shortage.fault.end == inf for shortage in shortages) and not outages[CONTROLLER_MANAGER].periods:
        options = [timers.controllers for timers in plane.eviction_timers]
        noticed = format_seconds(max(own.node_monitor_grace_period + 2 * own.node_monitor_period for own in options))
        yield f"Services send traffic to the pods of a dead node until it is NotReady, which takes up to {noticed}"
    for fault in failure.schedule:
        has_pods = any(shortage.fault == fault for shortage in shortages)
        if has_pods and not fault.manner.pauses_processes and (fault.manner.isolates_processes or fault.component == KUBELET):
            yield "the pods of unreachable nodes count as missing, but keep running, also after their replacements have started"
            break


def _describe_isolated_leader(plane: Plane, outage: OutageBound) -> Iterator[str]:
    """Yield when the leader of a component exits, if a fault may cut it off."""
    cuts = [fault for fault in outage.schedule if fault.manner.isolates_processes and not fault.manner.pauses_processes]
    leaders = [own for own in plane.list_running(outage.name) if any(cut.hits(own.host, own.component) for cut in cuts)]
    if leaders:
        wait = format_seconds(float(max(compute_step_down_time(leader.timers.election).last for leader in leaders)))
        restart = format_seconds(plane.durations.restart)
        yield f"a leader of {outage.name} that stays cut off exits within {wait}, and restarts {restart} later"


def doubt_times(spec: ClusterSpec, outage: OutageBound) -> str | None:
    """Return why a recovery may take longer than its bound, if so."""
    if outage.delay and outage.worst.end < inf:
        return outage.delay
    version = spec.plane.version
    if version.has(Older.NO_PINGS):
        hosts = {host for fault in outage.schedule if fault.manner.drops_packets for host in fault.hosts}
        returns = any(fault.manner.drops_packets and fault.end < inf for fault in outage.schedule)
        if returns or not hosts <= spec.plane.workers:
            return f"in Kubernetes {version.label}, {Older.NO_PINGS.sentence}"
    endpoint = spec.plane.writers.get(outage.name)
    if version.distribution == "rke2" and endpoint and endpoint.has_tunnel:
        pauses = [fault for fault in outage.schedule if fault.manner.pauses_processes and fault.component == API_SERVER]
        if any(fault.end - fault.start > outage.worst.length for fault in pauses):
            return "the tunnel of RKE2 ends at rke2-server, so its proxy may keep using a paused API server"
    if version.is_one_process and outage.profile:
        timers = spec.plane.eviction_timers[0]
        unnoticed_s = timers.controllers.node_monitor_grace_period - timers.node_lease / 2
        for fault in outage.schedule:
            is_long = fault.manner.ends_processes and fault.end - fault.start > unnoticed_s
            is_timed = fault._replace(component=KUBELET) in outage.schedule
            if is_long and not is_timed and fault.component in BUNDLED and outage.profile.nodes.keys() & fault.hosts:
                return f"k3s exits with its kubelet too: to time its pods, stop `kubelet on {fault.hosts[0]}` instead"
    return _doubt_service(spec, outage) or _doubt_readiness(spec, outage)


def prove_seconds(spec: ClusterSpec, outage: OutageBound) -> float:
    """Return the time that an outage certainly does not exceed, which is infinite if the table would doubt its bound."""
    return inf if outage.limit in spec.limits and doubt_times(spec, outage) else outage.proven_s


def _doubt_service(spec: ClusterSpec, outage: OutageBound) -> str | None:
    """Return that the Service `kubernetes` stays stale on a server of k3s or RKE2, if that could exceed the limit."""
    plane = spec.plane
    limit = spec.limits.get(outage.limit, inf)
    if not plane.version.pins_kubelets or limit == inf:
        return None
    if outage.name in plane.writers:
        clients = dict.fromkeys(plane.list_hosts(KUBELET), plane.writers[outage.name])
    else:
        replicas = plane.list_running(plane.operator_services.get(outage.name, outage.name))
        clients = {replica.host: plane.get_endpoint(replica) for replica in replicas}
    bounds = Bounds(plane, outage.schedule)
    for node, endpoint in clients.items():
        stale_s = bound_stale_service(bounds, node, endpoint)
        if stale_s and outage.worst.length + stale_s > limit:
            return (
                f"kube-proxy on {node} uses only the API server there, so the Service `kubernetes` keeps leading its pods to it"
            )
    return None


def _doubt_readiness(spec: ClusterSpec, outage: OutageBound) -> str | None:
    """Return that the restart of a kubelet makes pods unready, if their probes could then exceed the limit."""
    plane = spec.plane
    hosts: Collection[str] = ()
    probe_s = 0.0
    if outage.limit == PODS_REPLACED and outage.profile:
        hosts = outage.profile.nodes
        probe_s = outage.profile.probe_s
    elif operator := plane.operator_services.get(outage.limit):
        hosts = plane.list_hosts(operator)
        pod = plane.get_pod(operator)
        probe_s = pod.probe_period_s
        hit = {host for fault in outage.schedule for host in fault.hosts}
        has_spared_replica = any(replica.host not in hit for replica in plane.list_running(operator))
        if pod.ready == "always" and has_spared_replica and not any(fault.component == operator for fault in outage.schedule):
            return None
    if not probe_s or outage.worst.length + plane.durations.pod_start + probe_s <= spec.limits[outage.limit]:
        return None
    restarted = {host for fault in outage.schedule if _restarts_kubelet(plane, fault) for host in fault.hosts if host in hosts}
    for kubelet in plane.list_running(KUBELET):
        if kubelet.host in restarted and (kubelet.minor or inf) < KEEPS_READINESS_SINCE:
            return (
                f"before 1.{KEEPS_READINESS_SINCE}, a kubelet that restarts marks its pods as not ready until their probes pass"
            )
    return None


def _restarts_kubelet(plane: Plane, fault: Fault) -> bool:
    is_hit = fault.component == KUBELET or (plane.version.is_one_process and fault.component in BUNDLED)
    return is_hit and fault.manner.ends_processes and fault.end < inf


def list_assumptions(spec: ClusterSpec) -> Iterator[str]:
    """Yield what was read or assumed, so that users can correct it."""
    plane = spec.plane
    members = plane.list_hosts(ETCD)
    spare = (len(members) - 1) // 2
    if plane.version.label != plane.release:
        grace_period = format_seconds(plane.eviction_timers[0].controllers.node_monitor_grace_period)
        yield f"Kubernetes {plane.version.label} runs with a node-monitor-grace-period of {grace_period}"
    if plane.version.distribution != "kubeadm":
        yield WORKS_AS_DESIGNED.format(plane.version.distribution)
    if plane.version.is_one_process:
        yield "a k3s server exits if one of its components ends or loses its Lease, but not for a mere election of etcd"
    if members == [DATASTORE]:
        yield "the datastore never fails by itself, and each zone reaches it"
    else:
        condition = " once all are up" if len(plane.list_running(ETCD)) < len(members) else ""
        yield f"etcd has {format_count(len(members), 'member')}, and can lose {spare}{condition}; {_describe_members(plane)}"
    for endpoint, clients in _group_clients(plane).items():
        yield f"{join_with_and(clients)} reach the API through {_describe_endpoint(plane, endpoint)}"
    if any(map(plane.is_pinned, plane.list_hosts(KUBELET))):
        yield PINS_KUBELETS.format(plane.version.distribution)
    if assumption := _assume_reliable_balancer(plane):
        yield assumption
    yield STARTS_AGAIN
    yield KEEPS_CONTAINERS
    if KUBELET in plane.clients:
        yield OMITS_FAILED_KUBELETS
    if plane.coordinated:
        yield f"the API servers have --runtime-config=coordination.k8s.io/v1beta1=true, which {GATE} needs"
        yield f"the clocks agree: with {GATE}, one that is behind can cause two leaders of {' or '.join(plane.coordinated)}"
    for name in plane.operators:
        yield f"{name} runs on {join_with_and(plane.list_hosts(name))}, and a replacement of its pod finds a node"
    if plane.operators:
        yield assume_correct_code(plane.operators)
    if assumption := _assume_no_zone(plane):
        yield assumption
    liveness = max(server.timers.liveness for server in plane.list_processes(API_SERVER))
    durations = [DURATIONS[name].format(format_seconds(value)) for name, value in plane.durations._asdict().items()]
    probe = "no liveness probe restarts an API server"
    if liveness < inf:
        probe = f"a liveness probe restarts an API server after {format_seconds(liveness)} without etcd, and a frozen static pod"
    yield f"{join_with_and(durations)} (the key `durations` changes these)"
    yield probe
    if any(kind.name in ("hang", "errors") for kind in spec.kinds):
        yield "a server that hangs or fails its requests fails /readyz too; a story can try one that keeps passing it"
    kill_s = max(server.timers.shutdown.kill_s for server in plane.list_processes(API_SERVER))
    yield f"an API server has open watches, and is gone {format_seconds(kill_s)} after SIGTERM at the latest"
    yield "flags that are not set have their defaults; no server is overloaded; etcd elects a leader in two rounds at most"
    if spec.workloads and plane.fencing is None:
        yield "no administrator or cloud deletes a dead Node or its pods; if one does, set the key `fencing`"
    yield from _describe_maintenance(spec)
    yield from spec.assumptions


def assume_correct_code(operators: Sequence[str]) -> str:
    """Return that the table has not seen the code of some operators, and which commands test that."""
    return (
        f"the times of {name_some(operators)} assume a correct elector and controller; to test that code, run "
        "`kubeproof operator`, or `kubeproof conform elector` for the election alone"
    )


def _assume_no_zone(plane: Plane) -> str:
    """Return that no zone has the machines without a zone, if others have one."""
    unzoned = [host.name for host in plane.zones.get("", ())]
    if not unzoned or not plane.named_zones:
        return ""
    return f"the loss of a zone spares the machines for which no zone is given: {name_some(unzoned)}"


def _describe_maintenance(spec: ClusterSpec) -> Iterator[str]:
    maintenance = spec.maintenance
    is_replaced = any(kind.name == "member-replacement" for kind in spec.kinds)
    if is_replaced and not set(spec.plane.list_hosts(ETCD)).isdisjoint(spec.plane.list_hosts(API_SERVER)):
        where = "inside" if maintenance.is_self_hosted else "outside"
        yield (
            f"control-plane nodes are replaced with the steps of {maintenance.replacement}, by a tool that runs {where} the "
            "cluster (the keys `replacement` and `self-hosted` change that)"
        )
    if is_replaced or maintenance.own:
        yield "during maintenance, a new machine is added to the load balancers, and a node is drained before it is removed"
        yield "the tool for maintenance waits only for etcd and the API; its own checks, timeouts and bugs are not modelled"


def state_main_assumption(spec: ClusterSpec, failure: Failure) -> str:
    """Return the assumption on which the user's own steps depend most, or else that about the balancer."""
    plane = spec.plane
    faults = failure.schedule if failure.is_story or failure.name in spec.maintenance.own else ()
    if any(_restarts_kubelet(plane, fault) for fault in faults) and not plane.version.is_one_process:
        return KEEPS_CONTAINERS
    returning = [fault for fault in faults if fault.manner.ends_processes and not fault.component and fault.end < inf]
    if returning and all(any(fault.hits(member, ETCD) for fault in returning) for member in plane.list_hosts(ETCD)):
        return STARTS_AGAIN
    if KUBELET in plane.clients and any(
        fault.manner.isolates_processes and fault.component in (None, KUBELET) for fault in faults
    ):
        return OMITS_FAILED_KUBELETS
    if any(fault.manner.ends_processes and fault.end < inf for fault in faults):
        return STARTS_AGAIN
    if faults and plane.node_endpoint.has_tunnel and plane.version.distribution != "kubeadm":
        return WORKS_AS_DESIGNED.format(plane.version.distribution)
    if failure.hits_zone and (assumption := _assume_no_zone(plane)):
        return assumption
    return _assume_reliable_balancer(plane)


def _assume_reliable_balancer(plane: Plane) -> str:
    """Return that the balancer never fails, if the files do not say where it runs."""
    if plane.endpoint.kind != "balancer" or _list_endpoint_hosts(plane):
        return ""
    zone = next((host.zone for host in plane.hosts if host.zone), None)
    place = f"zone: {zone}" if zone else "machines: [lb-1]"
    advice = f"if yours is one machine, write `endpoint: {{kind: balancer, {place}}}` to try its loss too"
    return f"the load balancer never fails by itself; {advice}"


def name_some(names: Sequence[str]) -> str:
    """Return the first few of some names, and count the others."""
    if len(names) > NAMED_MAX:
        names = [*names[:NAMED_MAX], format_count(len(names) - NAMED_MAX, "other")]
    return join_with_and(names)


def _describe_members(plane: Plane) -> str:
    servers = plane.list_processes(API_SERVER)
    if all(server.is_local for server in servers):
        return "each API server uses the member on its node"
    if all({*server.members} == {*plane.list_hosts(ETCD)} for server in servers):
        return "each API server uses all of them"
    return "; ".join(f"the API server on {server.host} uses etcd on {join_with_and(server.members)}" for server in servers)


def _group_clients(plane: Plane) -> dict[Endpoint, list[str]]:
    """Return the clients of each endpoint, except the processes that use the API server beside them."""
    clients = {plane.endpoint: {"users": None}}
    if plane.service:
        clients[plane.service] = {"pods": None}
    for name, endpoint in plane.clients.items():
        clients.setdefault(endpoint, {})["kubelets" if name == KUBELET else f"replicas of {name}"] = None
    for component in (KUBELET, *ELECTED, *plane.operators):
        for process in plane.list_running(component):
            if not process.is_local:
                name = "kubelets" if component == KUBELET else f"replicas of {component}"
                clients.setdefault(plane.get_endpoint(process), {})[name] = None
    return {endpoint: [*names] for endpoint, names in clients.items()}


def _list_endpoint_hosts(plane: Plane) -> list[str]:
    """Return the machines of the endpoint that can fail."""
    return [host for host in plane.list_hosts(ENDPOINT) if not plane.by_name[host].is_reliable]


def _describe_endpoint(plane: Plane, endpoint: Endpoint) -> str:
    if endpoint.kind == "single":
        return f"the one API server on {endpoint.backends[0]}"
    if endpoint.kind == "dns":
        return "a DNS name with all addresses; each new connection may first wait for a silent one"
    if endpoint.kind == "service":
        address = "the endpoint of the kubelets" if plane.proxy_endpoint == plane.node_endpoint else "its own address"
        return f"the Service `kubernetes`, whose changes kube-proxy learns through {address}"
    if endpoint.is_elected:
        duration = max(holder.timers.election.lease_duration for holder in plane.list_processes(ENDPOINT))
        claim = "Lease" if endpoint.kind == "lease" else "session of etcd"
        is_local = endpoint.kind == "lease" and all(holder.is_local for holder in plane.list_processes(ENDPOINT))
        route = ", which its holder renews through the API server beside it" if is_local else ""
        return f"an address that follows a {claim} of {format_seconds(float(duration))}{route}"
    hosts = _list_endpoint_hosts(plane)
    traits = [f"runs on {join_with_and(hosts)}" if endpoint.is_hosted and hosts else "never fails by itself"]
    if endpoint.learns:
        traits.append("learns its servers from the API")
    if endpoint.fallback:
        traits.append(f"never forgets {join_with_and(endpoint.fallback)}")
    if endpoint.vrrp:
        traits.append(f"leaves a lost machine within {format_seconds(endpoint.vrrp.machine_s)}")
    if {*endpoint.backends} != {*plane.list_hosts(API_SERVER)}:
        traits.append(f"leads only to {join_with_and(endpoint.backends)}")
    return f"{ENDPOINTS.get(endpoint.kind, 'an endpoint')} that {', '.join([*traits, *_describe_balancing(endpoint)])}"


def _describe_balancing(endpoint: Endpoint) -> Iterator[str]:
    balancing = endpoint.balancing
    if not balancing.has_check:
        yield "and has no health check"
        return
    checked = "the port" if balancing.checks_port else "only the machine"
    if balancing.checks_readiness:
        checked = "health"
    if endpoint.has_tunnel:
        checked = "a tunnel"
    every = format_seconds(balancing.check_every_s)
    yield f"checks {checked} every {every} with a timeout of {format_seconds(balancing.check_timeout_s)}"
    yield f"takes a server out after {format_count(balancing.check_failures, 'failure')}"
    yield f"and {'closes' if balancing.closes_connections else 'keeps'} the connections to such a server"
