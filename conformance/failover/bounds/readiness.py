"""Upper bounds on the time in which the Service of an operator, such as that of its webhook, has no working endpoint."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from math import inf

from kubeproof.conformance.failover.bounds.bounds import Bounds
from kubeproof.conformance.failover.bounds.routing import PROXY_SYNC_S
from kubeproof.conformance.failover.bounds.servers import LATENCY_S
from kubeproof.conformance.failover.inputs.periods import Period, Work, drop_past, find_longest, format_seconds, intersect, unite
from kubeproof.conformance.failover.inputs.records import Process
from kubeproof.conformance.systems.election.failover_time import compute_longest_work
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER


def bound_unready(bounds: Bounds, operator: str, vacancies: Sequence[Period]) -> list[Period]:
    """Return the periods without an endpoint, from those without a leader."""
    plane = bounds.plane
    pod = plane.get_pod(operator)
    # A kubelet reports the result of its probe, the controller manager lists the pod, and kube-proxy learns that.
    obstacles = [period for endpoint in (plane.node_endpoint, plane.proxy_endpoint) for period in bounds.bound_writes(endpoint)]
    listing = Work(LATENCY_S + PROXY_SYNC_S, [*obstacles, *bounds.without_leader[CONTROLLER_MANAGER]])

    def add_listing(period: Period) -> Period:
        return listing.finish(period.extend(pod.probe_period_s))

    if pod.ready == "leader":
        probe = f"only the leader is ready, which a probe notices within {format_seconds(pod.probe_period_s)}"
        return unite(add_listing(period._replace(cause=f"{period.cause}; {probe}")) for period in vacancies)
    replicas = plane.list_processes(operator)
    spared = [replica for replica in replicas if not bounds.list_faults(replica.host, operator)]
    if len(spared) > len({fault.start for fault in bounds.schedule}):  # Each fault makes one leader exit, but no standby.
        return []
    absences = [map(add_listing, _list_absences(bounds, replica)) for replica in replicas]
    periods = drop_past(intersect(absences))
    if find_longest(periods).end < inf:
        return periods
    # A replacement is ready no later than it leads.
    return unite([*[period for period in periods if period.end < inf], *map(add_listing, vacancies)])


def _list_absences(bounds: Bounds, replica: Process) -> Iterator[Period]:
    """Yield when a replica may not run. A leader that cannot renew its Lease exits and restarts."""
    timing = replica.timers.election
    exit_s = float(compute_longest_work(timing)) + bounds.plane.durations.restart
    for fault in bounds.list_faults(replica.host, replica.component):
        if not fault.is_relieved:
            end = fault.end + (0.0 if fault.manner.ends_processes else exit_s)
            yield Period(fault.start, end, f"no replica of {replica.component} runs")
    for cut in drop_past(bounds.bound_access(replica)):
        if cut.length + timing.request_timeout + timing.retry_period + LATENCY_S >= timing.renew_deadline:
            last = max([cut.start, *[fault.start for fault in bounds.schedule if fault.start <= cut.end]])
            yield Period(cut.start, last + exit_s, f"{cut.cause}, so the leader of {replica.component} exits")
