"""Upper bounds on the time for which a balancer, or the Service `kubernetes`, leads clients to a failed API server.

A client keeps one connection. So it suffers until the endpoint has taken that server out, and until its connection has ended.

The port of a paused API server stays open, so an endpoint that checks only the port keeps sending clients there. The maximum
includes this, but the typical time does not. A proxy that holds a tunnel to the server is assumed to leave it within 60 s. In
RKE2 the tunnel ends at another process, which is not paused, so after a pause of more than 60 s a limit for its clients is at
best `UNKNOWN`.
"""

from collections.abc import Iterator, Sequence
from math import inf

from kubeproof.conformance.outages.bounds.servers import DEAD_CONNECTION_S, LATENCY_S, ServerBounds, bound_retransmission
from kubeproof.conformance.outages.inputs.faults import Fault
from kubeproof.conformance.outages.inputs.periods import Period, finish_work, format_seconds, intersect, subtract, unite
from kubeproof.conformance.outages.inputs.records import ENDPOINT, STORAGE_WAIT_S, Endpoint, Process, Vrrp
from kubeproof.conformance.run.text.english import format_count
from kubeproof.impl.apiserver.server_endpoints import VALID_S
from kubeproof.impl.control_plane.api_server import REGISTRATION_S
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.connection import HANDSHAKE_S

PROBE_LAG_S = 55.0
"""What a restart by kubeadm's liveness probe may add: a period of 10 s, a timeout of 15 s, and a grace period of 30 s."""
DIAL_S = 30.0
"""client-go's timeout for a new connection, which Go divides among the addresses of a name."""
PROXY_SYNC_S = 2.0
"""The allowance for kube-proxy to rewrite its rules, which it does at most once a second by default."""


def get_warning_seconds(server: Process, endpoint: Endpoint, fault: Fault) -> float:
    """Return for how long an API server fails its health checks before it stops (--shutdown-delay-duration)."""
    if fault.manner.is_graceful and endpoint.balancing.notices_shutdown:
        return min(server.timers.shutdown_delay, server.timers.shutdown.kill_s)
    return 0.0


def bound_empty_pool(bounds: ServerBounds, endpoint: Endpoint) -> list[Period]:
    """Return the periods in which an endpoint may have no working server that it knows to be healthy."""
    balancing = endpoint.balancing
    if endpoint.kind == "single" or not balancing.has_check:
        return intersect([[*bounds.bound_server(host), *_list_detached(bounds, endpoint, host)] for host in endpoint.backends])
    earliest_removal = (balancing.check_failures - 1) * balancing.check_every_s
    if endpoint.kind == "vip" and endpoint.vrrp:
        earliest_removal = 0.0
    # A tunnel waits for pings only while it is open.
    pending_s = LATENCY_S if endpoint.has_tunnel else balancing.check_timeout_s
    rise = balancing.check_successes * balancing.check_every_s + pending_s
    pool = []
    for host in endpoint.backends:
        outages = [period.extend(rise if period.length >= earliest_removal else 0.0) for period in bounds.bound_server(host)]
        pool.append(outages + [period.extend(rise) for period in _list_detached(bounds, endpoint, host)])
    return intersect(pool)


def _list_detached(bounds: ServerBounds, endpoint: Endpoint, host: str) -> list[Period]:
    return bounds.membership.list_detached(host) if endpoint.is_balancing else []


def list_dead_backends(bounds: ServerBounds, endpoint: Endpoint) -> list[Period]:
    """Return the endless periods in which an endpoint without a check gives a share of new connections to a lost server."""
    if endpoint.balancing.has_check:
        return []
    return [
        period._replace(cause=f"the endpoint has no health check, so the connections that it gives to {server} keep failing")
        for server in endpoint.backends
        for period in subtract(bounds.bound_server(server), _list_detached(bounds, endpoint, server))
        if period.end == inf
    ]


def bound_impaired_backends(bounds: ServerBounds, endpoint: Endpoint) -> Iterator[Period]:
    """Yield the periods in which an endpoint may keep using a server that fails requests, since nothing tells it so."""
    balancing = endpoint.balancing
    for host in endpoint.backends:
        unused = _list_detached(bounds, endpoint, host) if balancing.closes_connections else []
        for impairment in bounds.list_impairments(bounds.plane.get(host, API_SERVER)):
            period = impairment.period
            if endpoint.is_elected:
                if impairment.share < 1:  # One renewal within each deadline keeps the address there.
                    yield period
            elif impairment.share_of_checks < 1:
                yield from subtract([period], unused)
            elif endpoint.is_balancing and not balancing.checks_readiness and impairment.survives_restart:
                cause = f"{period.cause}, and the endpoint keeps using {host}, whose port is open"
                yield from subtract([period._replace(cause=cause)], unused)


def bound_misrouting(bounds: ServerBounds, endpoint: Endpoint) -> Iterator[Period]:
    """Yield the periods in which an endpoint may keep a client from the API servers that work."""
    if endpoint.is_hosted:
        yield from _bound_balancers(bounds, endpoint.vrrp)
    for host in endpoint.backends:
        server = bounds.plane.get(host, API_SERVER)
        if endpoint.kind == "single":
            yield from bounds.bound_server(host)
        elif server and (detached := _list_detached(bounds, endpoint, host)):
            yield from _bound_leaving_backend(bounds, endpoint, server, detached)
        elif server:
            yield from _bound_backend(bounds, endpoint, server)


def _bound_backend(bounds: ServerBounds, endpoint: Endpoint, server: Process) -> Iterator[Period]:
    if endpoint.balancing.has_check:
        for fault in bounds.list_faults(server.host, API_SERVER):
            yield from _bound_failed_server(bounds, endpoint, server, fault)
        yield from _bound_server_without_etcd(bounds, endpoint, server)
        return
    yield from _bound_kept_connections(bounds, server)
    for period in subtract(bounds.bound_server(server.host), _list_detached(bounds, endpoint, server.host)):
        if period.end < inf:
            yield period._replace(cause=f"{period.cause}, and the endpoint has no health check")


def _bound_leaving_backend(bounds: ServerBounds, endpoint: Endpoint, server: Process, detached: list[Period]) -> Iterator[Period]:
    """Bound a server that is no backend at times. Its clients stay on it until their connections end."""
    faults = bounds.list_faults(server.host, API_SERVER)
    resets = [fault for fault in faults if fault.manner.resets_connections]
    if any(fault.manner.drops_packets for fault in faults):
        resets = []
    unused = []
    for period in detached:
        left = period.start
        if left >= 0 and not endpoint.balancing.closes_connections:
            left = min((max(period.start, fault.start) for fault in resets if period.start < fault.end), default=inf)
        if left < period.end:
            unused.append(Period(left, period.end))
            yield Period(left, left, f"the connections to {server.host} are reset")
    yield from subtract(_bound_backend(bounds, endpoint, server), unused)


def _bound_balancers(bounds: ServerBounds, vrrp: Vrrp | None) -> Iterator[Period]:
    """Yield the periods in which the machine with the address may have no working balancer."""
    hosts = bounds.plane.list_hosts(ENDPOINT)
    cause = "the only balancer is down" if len(hosts) == 1 else "all balancers are down"
    faults = {host: bounds.list_faults(host, ENDPOINT) for host in hosts}
    absences = [[Period(fault.start, fault.end + bound_retransmission(fault), cause) for fault in own] for own in faults.values()]
    if vrrp is None or len(hosts) == 1:
        yield from intersect(absences)
        return
    rise_s = vrrp.machine_s if vrrp.process_s == inf else max(vrrp.machine_s, vrrp.process_s)
    yield from (period.extend(rise_s) for period in intersect(absences))
    for host, own in faults.items():
        for fault in own:
            move_s = vrrp.process_s if fault.component else vrrp.machine_s
            end = min(fault.start + move_s, fault.end, bounds.find_loss(host) + vrrp.machine_s)
            cause = f"the address leaves {host} within {format_seconds(move_s)}"
            if move_s == inf:
                cause = f"the address can stay on {host} although its balancer is down"
            yield _add_retransmission(fault, Period(fault.start, max(fault.start, end), cause))


def _add_retransmission(fault: Fault, move: Period) -> Period:
    """Add the time until a client notices that an address has moved. Its new holder can reset only a connection that sends."""
    if not (fault.manner.drops_packets and 0 < move.length < inf):
        return move
    pause_s = bound_retransmission(fault._replace(end=move.end))
    return move.extend(pause_s)._replace(cause=f"{move.cause}, and clients then wait for TCP to retransmit")


def bound_removal(endpoint: Endpoint, *, times_out: bool, is_machine: bool = False) -> float:
    """Return the seconds until an endpoint takes a server out, whose checks are refused or time out."""
    balancing = endpoint.balancing
    seconds = balancing.check_failures * balancing.check_every_s
    if times_out:  # HAProxy counts the interval from the end of a check.
        seconds += balancing.check_failures * balancing.check_timeout_s
    if endpoint.kind == "vip" and endpoint.vrrp:
        return endpoint.vrrp.machine_s + (0.0 if is_machine else seconds + endpoint.vrrp.delay_s)
    return seconds


def _describe_removal(endpoint: Endpoint, host: str) -> str:
    if endpoint.has_tunnel:
        wait = format_seconds(endpoint.balancing.check_timeout_s)
        return f"the proxy uses {host} until its tunnel is reset, or has had no ping for {wait}"
    if endpoint.kind == "vip" and endpoint.vrrp:
        return f"the address stays on {host} until keepalived notices the failure"
    return f"the endpoint uses {host} until it has failed {format_count(endpoint.balancing.check_failures, 'health check')}"


def _bound_dead_connections(host: str, fault: Fault) -> Period:
    # An idle timeout of a balancer is no bound: each request that the client sends starts it anew.
    cause = f"clients wait {format_seconds(DEAD_CONNECTION_S)} on dead connections to {host}"
    return Period(fault.start, fault.start + DEAD_CONNECTION_S, cause)


def _bound_failed_server(bounds: ServerBounds, endpoint: Endpoint, server: Process, fault: Fault) -> Iterator[Period]:
    host = server.host
    balancing = endpoint.balancing
    refused_s = bound_removal(endpoint, times_out=False, is_machine=fault.component is None)
    timed_out_s = bound_removal(endpoint, times_out=True, is_machine=fault.component is None)
    removal = _describe_removal(endpoint, host)
    if endpoint.has_tunnel and fault.component and fault.manner.pauses_processes:
        wait = format_seconds(balancing.check_timeout_s)
        removal = f"the API server on {host} is paused, and the proxy is assumed to notice that within {wait}"
    if fault.component and not balancing.checks_port:
        yield from _bound_unnoticed(bounds, endpoint, host, Period(fault.start, fault.end, f"the API server on {host} is down"))
    elif fault.component and fault.manner.pauses_processes and not (balancing.checks_readiness or endpoint.has_tunnel):
        end = min(fault.end, bounds.find_loss(host) + timed_out_s)
        cause = f"the API server on {host} is paused, and the endpoint keeps using it, since its port is open"
        stops = [Period(own.start, own.end) for own in bounds.list_faults(host, API_SERVER) if own.manner.ends_processes]
        yield from subtract([Period(fault.start, max(fault.start, end), cause)], stops)
    warning_s = get_warning_seconds(server, endpoint, fault)
    if warning_s >= bound_removal(endpoint, times_out=False):
        if balancing.closes_connections:
            yield Period(fault.start, fault.start, f"the endpoint resets the requests and watches that {host} still serves")
        return
    if not fault.manner.drops_packets:
        yield Period(fault.start, fault.start + min(refused_s, bound_removal(endpoint, times_out=False) - warning_s), removal)
    elif balancing.closes_connections:
        period = Period(fault.start, fault.start + timed_out_s, removal)
        yield _add_retransmission(fault, period) if endpoint.kind == "vip" else period
    else:
        yield _bound_dead_connections(host, fault).extend(DIAL_S if endpoint.kind == "dns" else 0.0)
        yield Period(fault.start, fault.start + timed_out_s + HANDSHAKE_S, removal)
    if bounds.is_hidden(host, fault):
        return
    removal_s = refused_s if fault.manner.resets_connections else timed_out_s
    if fault.end < inf and (not balancing.checks_readiness or fault.end < fault.start + removal_s):
        # It gets connections while it starts, or it returns before the endpoint has taken it out.
        start = Period(fault.end, bounds.find_recovery(host, fault.end), f"the API server on {host} starts")
        if not balancing.checks_port:
            yield from _bound_unnoticed(bounds, endpoint, host, start)
        else:
            yield _bound_start(bounds, server, start, timed_out_s)


def _bound_start(bounds: ServerBounds, server: Process, start: Period, removal_s: float) -> Period:
    """Return for how long a returning server keeps clients. If it never works again, they leave when it ends."""
    if start.end < inf:
        return start
    return start._replace(end=max(start.start, _find_exit(bounds, server, start.start)) + removal_s)


def _find_exit(bounds: ServerBounds, server: Process, time: float) -> float:
    """Return by when an API server that lacks etcd from some time on has ended, and with it its connections."""
    faults = bounds.list_faults(server.host, API_SERVER)
    exits = [fault.start for fault in faults if fault.end == inf]
    for fault in faults:
        if fault.manner.ends_processes and fault.end >= time:
            exits.append(fault.end + bounds.plane.durations.apiserver_start + STORAGE_WAIT_S + LATENCY_S)
    return min([time + server.timers.liveness + PROBE_LAG_S, *exits])


def _find_next_exit(bounds: ServerBounds, server: Process, time: float) -> float:
    """Return the same, or the start of an earlier fault that ends it. From then on, the bound of that fault applies."""
    faults = bounds.list_faults(server.host, API_SERVER)
    starts = [fault.start for fault in faults if fault.manner.ends_processes and fault.start > time]
    return min([_find_exit(bounds, server, time), *starts])


def _bound_unnoticed(bounds: ServerBounds, endpoint: Endpoint, host: str, period: Period) -> Iterator[Period]:
    """Yield the part of an outage of a server for which an endpoint that checks only the machine stays with it."""
    removal_s = bound_removal(endpoint, times_out=True, is_machine=True)
    end = min(period.end, bounds.find_loss(host) + removal_s)
    stops = [fault for fault in bounds.list_faults(host, API_SERVER) if fault.component is None]
    away = [Period(fault.start + removal_s, fault.end) for fault in stops if fault.start + removal_s < fault.end < inf]
    if end >= period.start:
        cause = f"{period.cause}, and the endpoint stays with {host} while that machine is up"
        yield from subtract([Period(period.start, end, cause)], away)


def _list_lacks_of_etcd(bounds: ServerBounds, server: Process) -> list[Period]:
    """Return the periods in which a server may lose etcd while it has clients."""
    faults = bounds.list_faults(server.host, API_SERVER)
    return [
        period for period in bounds.storage[server.host] if not any(fault.start <= period.start <= fault.end for fault in faults)
    ]


def _bound_server_without_etcd(bounds: ServerBounds, endpoint: Endpoint, server: Process) -> Iterator[Period]:
    host = server.host
    balancing = endpoint.balancing
    for period in _list_lacks_of_etcd(bounds, server):
        if not balancing.checks_port:
            yield from _bound_unnoticed(bounds, endpoint, host, period._replace(end=bounds.find_recovery(host, period.start)))
            continue
        # The clients of a server that has long been out of the pool have left it.
        if balancing.checks_readiness and (balancing.closes_connections or period.start < 0):
            left = period.start + bound_removal(endpoint, times_out=True)
            cause = _describe_removal(endpoint, host)
        else:
            left = _find_next_exit(bounds, server, period.start) + bound_removal(endpoint, times_out=False)
            cause = "clients keep their connections"
            # If etcd never returns, these restarts are minutes apart in the end, which advice/concerns.py names as a hazard.
            restarts = left < period.end < inf and all(fault.end < inf for fault in bounds.list_faults(host, API_SERVER))
            if restarts and period.length > server.timers.liveness and not (balancing.checks_readiness or endpoint.has_tunnel):
                left = period.end
                cause = "the endpoint uses it again at each restart, since its port is open"
        yield Period(period.start, min(period.end, left), f"{period.cause}, and {cause}")


def _bound_kept_connections(bounds: ServerBounds, server: Process) -> Iterator[Period]:
    """Yield the periods until the connections to a failed server have ended, if no balancer closes them."""
    for fault in bounds.list_faults(server.host, API_SERVER):
        if fault.manner.drops_packets:
            yield _bound_dead_connections(server.host, fault)
        else:
            yield Period(fault.start, fault.start + LATENCY_S, f"the connections to {server.host} are reset")
    for period in _list_lacks_of_etcd(bounds, server):
        if period.start >= 0:
            end = min(period.end, _find_next_exit(bounds, server, period.start))
            yield Period(period.start, end, f"{period.cause}, and clients keep their connections")


# ---- the Service `kubernetes`. `stale` has the periods in which kube-proxy may learn nothing.


def bound_service_misrouting(bounds: ServerBounds, endpoint: Endpoint, stale: Sequence[Period]) -> Iterator[Period]:
    """Yield the periods in which a pod may be connected to a failed API server.

    Each server renews a key in etcd, and lists those with such a key as the Service's endpoints (pkg/controlplane/reconcilers).
    A new leader of etcd gives each key its whole time again.
    """
    for server in bounds.plane.list_processes(API_SERVER):
        yield from _bound_kept_connections(bounds, server)
        others = intersect([bounds.bound_server(host) for host in endpoint.backends if host != server.host])
        faults = bounds.list_faults(server.host, API_SERVER)
        for outage in bounds.bound_server(server.host):
            # It may work between two faults of one outage, and then registers again.
            starts = [
                fault.start for fault in bounds.schedule if 0 <= outage.start < fault.start <= outage.end and not fault.step
            ]
            for start in [outage.start, *starts]:
                if any(fault.start < start < fault.end for fault in faults):
                    continue
                removed = finish_work(start, VALID_S + REGISTRATION_S + LATENCY_S, others).end
                end = finish_work(removed, PROXY_SYNC_S, stale).end
                if any(fault.manner.drops_packets for fault in faults):
                    end += DIAL_S
                cause = f"the Service `kubernetes` leads to {server.host} until its entry has expired and kube-proxy knows that"
                yield Period(start, min(outage.end, end), cause if end < outage.end else outage.cause)
                for fault in faults:
                    if start <= fault.end < min(outage.end, end):
                        yield _bound_start(bounds, server, outage._replace(start=fault.end), 0.0)


def bound_empty_service(bounds: ServerBounds, endpoint: Endpoint, stale: Sequence[Period]) -> list[Period]:
    """Return the periods in which the Service may list no working server."""

    def add_registration(outage: Period) -> Period:
        if outage.length < VALID_S - REGISTRATION_S or len(endpoint.backends) == 1:
            return outage
        return outage._replace(end=finish_work(outage.end + REGISTRATION_S, PROXY_SYNC_S, stale).end)

    periods = intersect([map(add_registration, bounds.bound_server(host)) for host in endpoint.backends])
    servers = bounds.plane.list_processes(API_SERVER)
    outages = unite(period for host in endpoint.backends for period in bounds.bound_server(host))
    may_restart = any(outage.length >= server.timers.liveness for outage in outages for server in servers)
    if may_restart or any(fault.manner.ends_processes or fault.step for fault in bounds.schedule):
        return periods
    # Only a server that exits can leave the list empty, since the others write their own address. So it is right if all work.
    return intersect([periods, outages])
