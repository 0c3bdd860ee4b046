"""Upper bounds on the time in which the Service of an operator, such as that of its webhook, has no working endpoint.

A Service is treated as working while it has one working endpoint, although a pod on a dead node still gets its share of
requests until that node is marked as not ready. A pod also leaves the Service if only its kubelet stops or loses the API. The
typical time omits the case in which the kubelet loses the API.

Before 1.35, a restarted kubelet marks pods that have probes as not ready until the probes pass again (kubernetes#100277).
kubeproof does not time this. So after a restart of `kubelet on NODE`, or of a k3s server, the limit `pods-replaced` is
`UNKNOWN` if the probes could take longer than the limit. So is the limit of an operator's Service, unless a replica on another
node stays ready.
"""

from collections.abc import Iterator, Sequence
from itertools import chain
from math import inf

from kubeproof.conformance.outages.bounds.bounds import Bounds
from kubeproof.conformance.outages.bounds.replacement import STATUS_SYNC_S, Replacements, find_spare_nodes
from kubeproof.conformance.outages.bounds.routing import PROXY_SYNC_S
from kubeproof.conformance.outages.bounds.servers import LATENCY_S
from kubeproof.conformance.outages.inputs.periods import (
    Period,
    Work,
    drop_past,
    find_longest,
    format_seconds,
    intersect,
    subtract,
    unite,
)
from kubeproof.conformance.outages.inputs.records import KUBELET, Process, Timers
from kubeproof.conformance.outages.inputs.workloads import Profile
from kubeproof.conformance.systems.election.failover_time import compute_longest_work
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER


def bound_unready(bounds: Bounds, timers: Timers, operator: str, vacancies: Sequence[Period]) -> list[Period]:
    """Return the periods without an endpoint, from those without a leader."""
    plane = bounds.plane
    pod = plane.get_pod(operator)
    # A kubelet reports the result of its probe, the controller manager lists the pod, and kube-proxy learns that.
    obstacles = [period for endpoint in (plane.node_endpoint, plane.proxy_endpoint) for period in bounds.bound_writes(endpoint)]
    listing = Work(LATENCY_S + PROXY_SYNC_S, [*obstacles, *bounds.without_leader[CONTROLLER_MANAGER]])

    def add_listing(period: Period) -> Period:
        return listing.finish(period.extend(pod.probe_period_s))

    replicas = plane.list_processes(operator)
    unlisted = {replica.host: [*map(add_listing, _list_node_outages(bounds, timers, replica))] for replica in replicas}
    if pod.ready == "leader":
        probe = f"only the leader is ready, which a probe notices within {format_seconds(pod.probe_period_s)}"
        periods = [add_listing(period._replace(cause=f"{period.cause}; {probe}")) for period in vacancies]
        return unite(chain(periods, *unlisted.values()))
    spared = [host for host, own in unlisted.items() if not own and not bounds.list_faults(host, operator)]
    if len(spared) > len({fault.start for fault in bounds.schedule}):  # Each fault makes one leader exit, but no standby.
        return []
    absences = [[*map(add_listing, _list_absences(bounds, replica)), *unlisted[replica.host]] for replica in replicas]
    periods = drop_past(intersect(absences))
    if find_longest(periods).end < inf:
        return periods
    # A replacement is ready no later than it leads.
    passing = [period for period in periods if period.end < inf]
    return unite(chain(passing, map(add_listing, vacancies), *unlisted.values()))


def _list_node_outages(bounds: Bounds, timers: Timers, replica: Process) -> Iterator[Period]:
    """Yield when a replica may run on a node that is NotReady. It then leaves its Service, and keeps its Lease."""
    profile = Profile(Ref("Deployment", "", replica.component), 1, {replica.host: 1}, replica.timers.toleration)
    replacements = Replacements(bounds, timers, [profile], {}, 0.0)
    periods = [*replacements.list_false_losses(profile)]
    unnoticed_s = timers.controllers.node_monitor_grace_period - timers.node_lease / 4
    replaced = {}
    if replica.timers.pod.ready == "always" and find_spare_nodes(bounds, [replica.host]):
        replaced = {own.fault: own.period.end for own in replacements.list_shortages(profile) if own.is_replaced}
    for fault in bounds.list_faults(replica.host, KUBELET):
        if fault.component == KUBELET and fault.end - fault.start + LATENCY_S > unnoticed_s:
            cause = f"without its kubelet, {replica.host} becomes NotReady; its pods run on, but leave their Services"
            periods.append(Period(fault.start + unnoticed_s, replaced.get(fault, fault.end + STATUS_SYNC_S), cause))
    yield from subtract(drop_past(periods), bounds.list_absences(replica.host, replica.component))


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
