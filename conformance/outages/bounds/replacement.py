"""Upper bounds on the time until a workload has its pods again, given that replacements find a node.

The node lifecycle controller notices a dead node, and taints it when its zone's turn comes. A pod is evicted when its toleration
has passed. These timers are in the leader's memory, so all of them start anew whenever the controller manager fails over.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import pairwise
from math import inf
from typing import NamedTuple

from kubeproof.conformance.outages.bounds.bounds import Bounds
from kubeproof.conformance.outages.bounds.kubelets import list_cut_off_kubelets
from kubeproof.conformance.outages.bounds.servers import LATENCY_S, add_back_off
from kubeproof.conformance.outages.inputs.faults import Fault
from kubeproof.conformance.outages.inputs.periods import Period, drop_past, find_longest, finish_work, format_seconds, subtract
from kubeproof.conformance.outages.inputs.records import ENDPOINT, KUBELET, Timers
from kubeproof.conformance.outages.inputs.workloads import Profile
from kubeproof.conformance.systems.election.failover_time import compute_step_down_time
from kubeproof.conformance.systems.kubernetes.node_losses import compute_eviction_rates
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER

CONTROLLERS_START_S = 5.0
"""The allowance for a new leader to fill its caches."""
POD_COLLECTION_S = 20.0
"""The period of the pod garbage collector, which deletes the pods of a node that is out of service."""
STATUS_SYNC_S = 10.0
"""The period in which a kubelet compares the status of its pods with the API's (kubelet/status, syncPeriod)."""
FORCED_DETACH_S = 360.0
"""A volume is detached from a dead node this long after its pod is gone (attachdetach, ReconcilerMaxWaitForUnmountDuration)."""
REQUESTS_PER_POD = 5
"""The controller manager marks it as not ready, reads it, adds a condition, deletes it, and creates another."""
REQUESTS_PER_NODE = 5


class Shortage(NamedTuple):
    """The period for which a fault leaves a workload short of its pods in one zone, and what follows the first taint in it."""

    period: Period
    fault: Fault
    is_replaced: bool
    """Whether the pods are replaced. Otherwise they return with their node, or never."""
    may_be_evicted: bool
    evicted: float
    """The time by which they are evicted if the node stays dead."""
    toleration_s: float
    queue_s: float
    """The time from the first taint in the zone to the last."""
    pods: int
    start_s: float
    """The time from the eviction to the last ready pod."""


def find_spare_nodes(bounds: Bounds, hosts: Collection[str]) -> set[str]:
    """Return the nodes without a fault that can take the pods of an operator on some hosts."""
    plane = bounds.plane
    spare = {kubelet.host for kubelet in plane.list_running(KUBELET)}
    spare.difference_update(*[fault.hosts for fault in bounds.schedule if fault.component in (None, KUBELET) and not fault.step])
    if plane.workers.issuperset(hosts):
        spare &= plane.workers
    return spare


class Replacements:
    """The bounds for workloads under the timers of one controller manager. `equals` has the nodes that a machine stands for."""

    def __init__(
        self,
        bounds: Bounds,
        timers: Timers,
        profiles: Sequence[Profile],
        equals: Mapping[str, Sequence[str]],
        preemption_s: float,
    ) -> None:
        self._bounds = bounds
        self._plane = plane = bounds.plane
        self._timers = timers
        self._equals = equals
        self._preemption_s = preemption_s
        self._faults = [fault for fault in bounds.schedule if fault.component in (None, KUBELET) and not fault.step]
        self._faults += list_cut_off_kubelets(bounds)
        self._nodes = {zone: [host.name for host in own if plane.get(host.name, KUBELET)] for zone, own in plane.zones.items()}
        self._working = {node for nodes in plane.node_endpoints.values() for node in nodes}
        down = {host for fault in self._faults for host in fault.hosts} & self._working
        self._queues = Counter(plane.by_name[host].zone for host in down)
        pods = sum(self._count_pods(profile, [*down]) for profile in profiles)
        self._requests_s = (REQUESTS_PER_POD * pods + REQUESTS_PER_NODE * len(down)) / self._timers.manager_qps
        self._requests_s += pods / self._timers.scheduler_qps
        self._without_manager = [period.extend(CONTROLLERS_START_S) for period in bounds.without_leader[CONTROLLER_MANAGER]]
        self._endpoints = {plane.node_endpoint: self._working}
        self._stranded: set[str] = set()
        self._add_other_endpoints()
        self._without_writes = bounds.bound_writes(plane.node_endpoint)
        self._without_kubelets = [add_back_off(period) for own in self._endpoints for period in bounds.bound_writes(own)]
        without_scheduler = map(add_back_off, bounds.without_leader[SCHEDULER])
        self._without_any = [*self._without_manager, *without_scheduler, *self._without_kubelets]
        self._rates = [*self._list_rates()]

    def _add_other_endpoints(self) -> None:
        """Sort the surviving nodes that have an address of their own by whether that recovers."""
        lost = {host for fault in self._faults if fault.end == inf for host in fault.hosts}
        is_unwatched = find_longest(self._without_manager).end == inf
        for endpoint, nodes in self._plane.node_endpoints.items():
            if endpoint in self._endpoints or lost.issuperset(nodes):
                continue
            if find_longest(self._bounds.bound_writes(endpoint)).end < inf:
                self._endpoints[endpoint] = {*nodes} - lost
            elif not (is_unwatched and all(map(self._plane.is_pinned, nodes))):
                self._stranded |= {*nodes} - lost

    def doubt_nodes(self, profile: Profile) -> str:
        """Return why the nodes of a workload leave it without a bound, if they do."""
        if profile.replicas and not profile.nodes:
            return "its pods fit on none of the nodes"
        if stranded := self._stranded.intersection(profile.nodes):
            return f"the kubelet of {min(stranded)} has an address of its own, which may never work again"
        return ""

    def list_shortages(self, profile: Profile) -> Iterator[Shortage]:
        """Yield what each fault does to a workload. Pods on other nodes run on, even without a control plane."""
        for fault in self._faults:
            if fault.is_drained:
                continue
            hit = self._working.intersection(fault.hosts)
            for zone, nodes in self._nodes.items():
                if pods := self._count_pods(profile, [node for node in nodes if node in hit]):
                    shortage = self._bound_shortage(profile, fault, zone, pods)
                    if fault.component is None or shortage.may_be_evicted:  # Containers outlive their kubelet.
                        yield shortage

    def list_false_alarms(self, nodes: Collection[str], toleration_s: float = 0.0) -> list[Period]:
        """Return the periods in which an active controller manager may miss a healthy node for longer than a toleration."""
        timers = self._timers
        heartbeat_s = timers.node_lease / 4
        has_one_path = len(self._plane.list_hosts(API_SERVER)) == 1
        has_one_path &= not any(self._bounds.list_faults(host, ENDPOINT) for host in self._plane.list_hosts(ENDPOINT))
        step_down_s = compute_step_down_time(timers.election).last
        if has_one_path and step_down_s + 2 * heartbeat_s <= timers.controllers.node_monitor_grace_period:
            return []  # It lacks the only API server whenever the kubelets do, and exits before it misses them.
        routes = [self._bounds.bound_route(endpoint) for endpoint, own in self._endpoints.items() if not own.isdisjoint(nodes)]
        misrouted = drop_past(period for route in routes for period in route.misrouted)
        # A new leader gives each node a whole grace period.
        watched = subtract(misrouted, self._bounds.list_certain_vacancies(CONTROLLER_MANAGER))
        return [
            period.extend(heartbeat_s)
            for period in watched
            if period.length + 2 * heartbeat_s > timers.controllers.node_monitor_grace_period + toleration_s
        ]

    def list_false_losses(self, profile: Profile) -> Iterator[Period]:
        """Yield the periods in which pods on healthy nodes may be marked as not ready, or be evicted."""
        if not profile.nodes:
            return
        timers = self._timers
        unnoticed_s = timers.controllers.node_monitor_grace_period - timers.node_lease / 4
        for alarm in self.list_false_alarms(profile.nodes):
            cause = f"{alarm.cause}, so healthy nodes become NotReady; their pods run on, but leave their Services"
            # A kubelet corrects the status of a pod only after its watch has delivered the wrong one.
            yield Period(alarm.start + unnoticed_s, add_back_off(alarm).end + STATUS_SYNC_S, cause)
        for alarm in self.list_false_alarms(profile.nodes, self._get_toleration(profile)):
            if alarm.end < inf:
                end = finish_work(
                    alarm.end, profile.grace_s + self._bound_start(profile, profile.replicas), self._without_any
                ).end
                cause = f"{alarm.cause}, so pods on healthy nodes leave their Services, and some can be evicted"
                yield Period(alarm.start + unnoticed_s, end, cause)

    def count_missing(self, profile: Profile, shortages: Sequence[Shortage]) -> int:
        """Return the most pods that a workload may lack at once, with those of a dump on nodes that are down already."""
        hit = {host for shortage in shortages for host in shortage.fault.hosts}
        if not hit:
            return 0
        if profile.is_placed:
            hit |= profile.nodes.keys() - self._working
        per_node = profile.crowding.get(fields.HOSTNAME, profile.replicas)
        per_zone = profile.crowding.get(fields.ZONE, profile.replicas)
        zones = [
            [min(per_node, self._count_pods(profile, [node])) for node in own if node in hit] for own in self._nodes.values()
        ]
        return min(profile.replicas, sum(min(per_zone, sum(pods)) for pods in zones))

    def _count_pods(self, profile: Profile, nodes: Sequence[str]) -> int:
        most = sum(max(profile.nodes.get(equal, 0) for equal in self._equals.get(node, (node,))) for node in nodes)
        return min(most, profile.replicas)

    def _list_rates(self) -> Iterator[tuple[Period, dict[str, float]]]:
        """Yield each period in which the same nodes are down, with the rates at which zones taint them."""
        times = sorted({time for fault in self._faults for time in (fault.start, fault.end)} | {inf})
        for start, end in pairwise(times):
            down = {host for fault in self._faults if fault.start <= start < fault.end for host in fault.hosts}
            zones = {
                zone: [node in self._working and node not in down for node in nodes]
                for zone, nodes in self._nodes.items()
                if nodes
            }
            cause = "so many nodes of a zone are down that the controller manager stops its evictions"
            yield Period(start, end, cause), compute_eviction_rates(zones, self._timers.controllers)

    def _get_toleration(self, profile: Profile) -> float:
        return self._timers.toleration if profile.toleration_s is None else profile.toleration_s

    def _bound_start(self, profile: Profile, pods: int) -> float:
        return (self._plane.durations.pod_start + profile.probe_s) * (pods if profile.is_ordered else 1)

    def _bound_shortage(self, profile: Profile, fault: Fault, zone: str, pods: int) -> Shortage:
        toleration_s = self._get_toleration(profile)
        rate = min(filter(None, [rates[zone] for _, rates in self._rates]), default=inf)
        queue_s = (self._queues[zone] - 1) / rate
        start_s = self._bound_start(profile, pods)
        # A zone that changes its state gets a new rate limiter, which may cost one more turn.
        eviction = self._bound_eviction(profile, fault, zone, queue_s + 1 / rate if queue_s else 0.0)
        evicted = eviction.end
        if profile.waits_for_kubelet and evicted < inf:
            eviction = Period(fault.start, inf, "its pod stays Terminating on the dead node, and keeps its name and its volumes")
        detach_s = FORCED_DETACH_S if profile.has_attached_volume else 0.0
        fencing = self._bound_fencing(profile, fault)
        if fencing.end < eviction.end + detach_s:
            eviction = fencing
            detach_s = 0.0
        work_s = detach_s + start_s + self._requests_s + self._preemption_s + LATENCY_S
        started = finish_work(eviction.end, work_s, self._without_any)
        replaced = Period(fault.start, started.end, started.cause or eviction.cause)
        if profile.ref.kind == "Pod":
            replaced = Period(fault.start, inf, "no controller replaces it")
        is_replaced = replaced.end < fault.end
        period = replaced
        may_be_evicted = True
        if not is_replaced and fault.end < inf:
            heartbeat_s = self._timers.node_lease / 4
            period = self._bound_return(fault, heartbeat_s + start_s, self._without_kubelets)
            unheard_s = period.length + heartbeat_s
            may_be_evicted = unheard_s > self._timers.controllers.node_monitor_grace_period + toleration_s or fencing.end < inf
            if may_be_evicted:
                period = self._bound_return(fault, heartbeat_s + profile.grace_s + work_s - detach_s, self._without_any)
                if profile.ref.kind == "Pod":
                    period = replaced
            detach_s = 0.0
        return Shortage(period, fault, is_replaced, may_be_evicted, evicted, toleration_s, queue_s, pods, detach_s + start_s)

    def _bound_return(self, fault: Fault, seconds: float, interruptions: Sequence[Period]) -> Period:
        connected = fault.end if fault.manner.ends_processes else add_back_off(Period(fault.start, fault.end)).end
        work = finish_work(connected, seconds + LATENCY_S, interruptions)
        return Period(fault.start, work.end, "; then ".join(filter(None, (work.cause, "its pods return with their node"))))

    def _bound_eviction(self, profile: Profile, fault: Fault, zone: str, queue_s: float) -> Period:
        options = self._timers.controllers
        toleration_s = self._get_toleration(profile)
        if toleration_s == inf:
            return Period(fault.start, inf, "its pods tolerate an unreachable node forever")
        # One pass observes the last heartbeat, one sets Ready to Unknown, and the next one queues the node for its taint.
        noticed_s = options.node_monitor_grace_period + 3 * options.node_monitor_period
        stops = [period for period, rates in self._rates if not rates[zone]]
        eviction = finish_work(fault.start, noticed_s + queue_s + toleration_s, [*self._without_manager, *stops])
        if eviction.end == inf:
            return eviction
        parts = [f"a dead node is noticed within {format_seconds(noticed_s)}"]
        if eviction.cause:
            parts.insert(0, "the timers start anew with the next leader")
        if queue_s:
            parts.append(f"the nodes of its zone are tainted one by one within {format_seconds(queue_s)}")
        return eviction._replace(cause=f"{', '.join(parts)}, and its pods tolerate that for {format_seconds(toleration_s)}")

    def _bound_fencing(self, profile: Profile, fault: Fault) -> Period:
        fencing = self._plane.fencing
        if fencing is None or profile.tolerates_fencing or fault.start + fencing > fault.end:
            return Period(fault.start, inf)
        options = self._timers.controllers
        # The collector deletes pods only if the node is also not ready.
        seconds = max(fencing, options.node_monitor_grace_period + 2 * options.node_monitor_period) + POD_COLLECTION_S
        work = finish_work(fault.start, seconds, [*self._without_manager, *self._without_writes])
        return work._replace(cause=f"a dead node is fenced after {format_seconds(fencing)}")
