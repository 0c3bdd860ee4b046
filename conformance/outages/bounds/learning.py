"""Upper bounds for a client that learns its list of API servers from the API, as an agent of k3s does.

It forgets a server that has left the Service `kubernetes`, and hears of its return only through one that it still knows.
So if those fail meanwhile, it waits for them although the other works (k3s#11349).

`fallback` lists the machines that the client never forgets. For k3s, these are the machines to which its setting `server`
leads. They are assumed to be reachable whenever their API servers work. If the key is omitted, and the client would wait
permanently, the result is `UNKNOWN`. Newer releases of k3s also request the list from their `server`, so if that is a healthy
node that runs only etcd, all servers belong in the list.
"""

from collections.abc import Sequence

from kubeproof.conformance.outages.bounds.routing import PROXY_SYNC_S
from kubeproof.conformance.outages.bounds.servers import ServerBounds, add_back_off
from kubeproof.conformance.outages.inputs.faults import Fault
from kubeproof.conformance.outages.inputs.periods import Period, finish_work, intersect
from kubeproof.conformance.outages.inputs.records import ETCD, Endpoint
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.impl.apiserver.server_endpoints import VALID_S
from kubeproof.impl.control_plane.api_server import REGISTRATION_S
from kubeproof.impl.control_plane.cluster import API_SERVER


def bound_forgetting(bounds: ServerBounds, endpoint: Endpoint, outages: Sequence[Period]) -> list[Period]:
    """Return the periods in which a client may know only failed servers. `outages` are those that it has with a whole list."""
    faults = {host: _list_departures(bounds, host) for host in endpoint.backends}
    periods: list[Period] = []
    for time, failed in sorted({(fault.start, host) for host, own in faults.items() for fault in own if fault.start >= 0}):
        if any(fault.start < time < fault.end for fault in faults[failed]):
            continue  # It has told its clients nothing since that earlier fault.
        unwatched = [add_back_off(period) for period in (*outages, *periods) if period.start < time]
        forgotten = [
            host
            for host in endpoint.backends
            if host not in (failed, *(endpoint.fallback or ()))
            and any(_may_be_forgotten(bounds, host, fault, time, unwatched) for fault in faults[host])
        ]
        if not forgotten:
            continue
        known = [host for host in endpoint.backends if host not in forgotten]
        cause = f"clients forget {join_with_and(forgotten)} while down, and then know only {join_with_and(known)}"
        for period in intersect([bounds.bound_server(host) for host in known]):
            is_covered = any(other.start <= time and period.end <= other.end for other in outages)
            if period.start <= time < period.end and not is_covered:
                periods.append(Period(time, period.end + PROXY_SYNC_S, cause))
    return periods


def _list_departures(bounds: ServerBounds, host: str) -> list[Fault]:
    """Return the faults that keep a server from renewing its entry, while the others may renew theirs."""
    faults = bounds.list_faults(host, API_SERVER)
    server = bounds.plane.get(host, API_SERVER)
    if server and len(server.members) == 1 and len(bounds.plane.list_hosts(ETCD)) > 1:
        return [*faults, *bounds.list_faults(server.members[0], ETCD)]
    return faults


def _may_be_forgotten(bounds: ServerBounds, host: str, fault: Fault, time: float, unwatched: Sequence[Period]) -> bool:
    # A server that shuts down removes its entry. Any other entry has to expire.
    listed_s = 0.0 if fault.manner.is_graceful else VALID_S - REGISTRATION_S
    if listed_s and any(own.start <= fault.start + listed_s and time <= own.end for own in bounds.list_certain_minorities()):
        return False
    back = max((period.end for period in bounds.bound_server(host) if period.start <= fault.start), default=fault.end)
    return fault.start + listed_s < time < finish_work(back + REGISTRATION_S, PROXY_SYNC_S, unwatched).end
