"""Bounds the outages that one failure causes: of writes, of each leader and of each workload."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import chain, permutations
from math import inf

from kubeproof.conformance.outages.bounds.bounds import Bounds
from kubeproof.conformance.outages.bounds.kubelets import bound_kubelets
from kubeproof.conformance.outages.bounds.outcomes import list_outcomes
from kubeproof.conformance.outages.bounds.overlap import bound_overlap
from kubeproof.conformance.outages.bounds.readiness import bound_unready
from kubeproof.conformance.outages.bounds.replacement import Replacements, Shortage, find_spare_nodes
from kubeproof.conformance.outages.bounds.routing import list_dead_backends
from kubeproof.conformance.outages.bounds.servers import LATENCY_S
from kubeproof.conformance.outages.bounds.serving import is_absence
from kubeproof.conformance.outages.bounds.slowness import REQUESTS_OF_RECOVERY, Slowness, find_slowness
from kubeproof.conformance.outages.bounds.succession import bound_takeover_seconds
from kubeproof.conformance.outages.inputs.failures import Failure
from kubeproof.conformance.outages.inputs.faults import Fault, Schedule
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.periods import NO_OUTAGE, Period, drop_past, find_longest, finish_work, unite
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ELECTED, KUBELET, Timers
from kubeproof.conformance.outages.inputs.spec import LEADER, PODS_REPLACED, ClusterSpec
from kubeproof.conformance.outages.inputs.steps import Action
from kubeproof.conformance.outages.inputs.workloads import Loss, Profile
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_object_name
from kubeproof.impl.control_plane.cluster import API_SERVER

MOMENT_S = 0.01
APART_S = 1e9
DISRUPTIVE = (Action.ADD_VOTER, Action.MOVE_LEADER, Action.REMOVE_MEMBER, Action.START, Action.ADD_BACKEND, Action.REMOVE_BACKEND)
"""The steps with which an outage can start. A stop has a fault of its own."""
OVERTIME_S = 30.0
"""A simulation may run this much longer than its bounds, so that it would reveal a wrong one."""


@dataclass(frozen=True)
class OutageBound:
    """The bound on one kind of outage."""

    name: str
    limit: str
    """The limit that applies to it."""
    periods: Sequence[Period]
    schedule: Schedule
    """The variant of the failure that has these periods."""
    doubt: str = ""
    """Why the outage may never end, although its periods do."""
    profile: Profile | None = None
    shortages: Sequence[Shortage] = ()
    delay: str = ""
    """Why the outage may end later than its periods."""
    missing: int = 0
    """The most pods that a workload may lack at once."""
    is_missing_certain: bool = False
    """Whether it lacks so many wherever its pods are, if it lacks any."""
    may_recur: bool = False
    """Whether its periods are only those of one attempt to recover. It then has a `doubt`."""
    share: float = 1.0
    """The share of a client's writes that fail in its longest period."""
    overlap: Period = NO_OUTAGE
    """The length and the cause of the longest time in which an elected component may have two leaders."""

    @property
    def proven_s(self) -> float:
        """The time that it certainly does not exceed, which is infinite if its bound is in doubt."""
        return inf if self.doubt or self.delay else self.worst.length

    @property
    def worst(self) -> Period:
        """Its longest period."""
        return find_longest(self.periods)


def bound_failure(spec: ClusterSpec, failure: Failure) -> dict[str, OutageBound]:
    """Return each outage in the variant of a failure that is worst for it."""
    spec = spec.add_machines(failure.schedule)
    return _choose_worst(spec, failure, _list_variants(spec, failure))


def bound_schedule(spec: ClusterSpec, failure: Failure, schedule: Schedule) -> dict[str, OutageBound]:
    """Return each outage of one variant, wherever its leaders are and whichever of its steps succeed."""
    return _choose_worst(spec.add_machines(schedule), failure, [schedule])


def _choose_worst(spec: ClusterSpec, failure: Failure, variants: Iterable[Schedule]) -> dict[str, OutageBound]:
    worst: dict[str, OutageBound] = {}
    for schedule in _list_distinct_outcomes(spec.plane, variants):
        for outage in _bound_variant(spec, failure, schedule):
            known = worst.get(outage.name, outage)
            longer = outage if outage.worst.length > known.worst.length else known
            worst[outage.name] = replace(
                longer,
                doubt=known.doubt or outage.doubt,
                may_recur=known.may_recur or outage.may_recur,
                delay=known.delay or outage.delay,
                missing=max(known.missing, outage.missing),
                overlap=find_longest([known.overlap, outage.overlap]),
            )
        if not spec.profiles and all(outage.worst.end == inf for outage in worst.values()):
            break
    return worst


def _list_distinct_outcomes(plane: Plane, variants: Iterable[Schedule]) -> Iterator[Schedule]:
    known = set()
    for variant in variants:
        for schedule, _ in list_outcomes(plane, variant):
            if schedule not in known:
                known.add(schedule)
                yield schedule


def _list_variants(spec: ClusterSpec, failure: Failure) -> Iterator[Schedule]:
    """Yield a failure and, for a pair, the worst times of its second part.

    A later fault prolongs an outage most if it comes just before a recovery, so only the ends of periods are tried.
    """
    yield failure.schedule
    for first, second in permutations(failure.parts, 2):
        bounds = Bounds(spec.plane, next(list_outcomes(spec.plane, first)).schedule)
        ends = {time for fault in first for time in (fault.start, fault.end)} | set(bounds.list_recoveries())
        # The nodes of the second failure count for the queue of taints, however late it comes.
        apart = (*first, *[fault.delay(APART_S) for fault in second])
        for outage in _bound_variant(spec, failure, next(list_outcomes(spec.plane, apart)).schedule):
            ends.update(period.end for period in outage.periods)
            ends.update(shortage.evicted for shortage in outage.shortages)
        # A delay after all of these ends stands for two separate outages.
        ends.add(max(end for end in ends if end < APART_S) + OVERTIME_S)
        starts = {fault.start for fault in second if fault.step is None or fault.step.action in DISRUPTIVE}
        for delay in sorted({end - start - MOMENT_S for end in ends if 0 <= end < APART_S / 2 for start in starts}):
            if delay > 0:
                yield (*first, *[fault.delay(delay) for fault in second])
            elif failure.procedure and second is failure.parts[-1]:
                yield (*second, *[fault.delay(-delay) for fault in first])


def _bound_variant(spec: ClusterSpec, failure: Failure, schedule: Schedule) -> Iterator[OutageBound]:
    """Yield each outage. In k3s, yield it again for the case that servers exit with the leaders in them."""
    yield from _bound_faults(spec, failure, schedule)
    if spec.plane.version.is_one_process:
        bounds = Bounds(spec.plane, schedule)
        exits = [fault for name in ELECTED for fault in bounds.list_exits(name)]
        for outage in _bound_faults(spec, failure, (*schedule, *exits)) if exits else ():
            yield replace(outage, schedule=schedule)


def _bound_faults(spec: ClusterSpec, failure: Failure, schedule: Schedule) -> Iterator[OutageBound]:
    slowness = find_slowness(spec.plane, schedule)
    is_impaired = any(fault.manner.fails_requests for fault in schedule)
    for outage in _bound_impaired(spec, failure, schedule) if is_impaired else _bound_outages(spec, failure, schedule):
        # The schedule of a `Bounds` lacks slow disks and links, and servers that fail requests.
        whole = replace(outage, schedule=schedule) if slowness or is_impaired else outage
        yield _add_latency(spec.plane, whole, slowness) if slowness else whole


def _bound_impaired(spec: ClusterSpec, failure: Failure, schedule: Schedule) -> Iterator[OutageBound]:
    """Bound the outages while servers fail requests. Electors and kubelets retry, so chance decides whether they suffer.

    Their outage is permanent only if it would also be so with the hopeless servers dead, and the others healthy.
    """
    bounds = Bounds(spec.plane, schedule)
    impairments = {server.host: bounds.list_impairments(server) for server in bounds.plane.list_processes(API_SERVER)}
    lucky = [fault._replace(manner=Manner.RESET) if fault.manner.cuts_peers else fault for fault in filter(is_absence, schedule)]
    for host, own in impairments.items():
        hopeless = [impairment.period for impairment in own if impairment.share == 1]
        lucky += [Fault(Manner.RESET, (host,), API_SERVER, period.start, period.end) for period in hopeless]
    shares = {each.period.cause: each.share for each in sorted(chain(*impairments.values()), key=lambda each: each.share)}
    for outage, best in zip(_bound_outages(spec, failure, schedule), _bound_outages(spec, failure, tuple(lucky)), strict=True):
        worst = outage.worst
        if best.worst.end == inf:
            yield outage
        elif outage.limit in spec.plane.writers:
            yield replace(outage, share=shares.get(worst.cause, 1.0))
        elif worst.end == inf:
            periods = best.periods or [Period(worst.start, worst.start + LATENCY_S, worst.cause)]
            yield replace(best, periods=periods, overlap=outage.overlap, doubt=worst.cause, may_recur=True)
        else:
            yield outage


def _add_latency(plane: Plane, outage: OutageBound, slowness: Slowness) -> OutageBound:
    """Add the time of slow requests to a bound. For a client, the wait for a single write is an outage too."""
    is_of_writes = outage.limit in plane.writers
    if slowness.is_stall:
        # Unlike a stalled member, it still forwards a renewal after two syncs. The candidates then count the Lease anew.
        late_s = 0.0 if is_of_writes else 2 * max(fault.latency for fault in slowness.faults)
        return replace(outage, periods=unite(period.extend(late_s) for period in outage.periods))
    requests = 2 if is_of_writes else REQUESTS_OF_RECOVERY + sum(REQUESTS_OF_RECOVERY * own.pods for own in outage.shortages)
    periods = [period.extend(requests * slowness.request_s) for period in outage.periods]
    if slowness.is_alone:
        periods = [period if period.end == inf else period._replace(cause=slowness.cause) for period in periods]
    if is_of_writes:
        periods += [
            Period(fault.start, fault.start + slowness.request_s + LATENCY_S, slowness.cause) for fault in slowness.faults
        ]
    return replace(
        outage, periods=unite(periods), doubt=slowness.doubt or outage.doubt, may_recur=bool(slowness.doubt) or outage.may_recur
    )


def _bound_outages(spec: ClusterSpec, failure: Failure, schedule: Schedule) -> Iterator[OutageBound]:
    plane = spec.plane
    bounds = Bounds(plane, schedule)
    for name, endpoint in plane.writers.items():
        routes = [([*list_dead_backends(bounds, endpoint), *bounds.bound_writes(endpoint)], bounds.bound_route(endpoint).doubt)]
        if name == KUBELET and plane.has_mixed_kubelets:
            routes = [*bound_kubelets(bounds)]
        periods = bounds.blame_etcd(drop_past(period for own, _ in routes for period in own))
        yield OutageBound(name, name, periods, schedule, delay=next((doubt for _, doubt in routes if doubt), ""))
    slowness = find_slowness(plane, schedule)
    is_erratic = bool(slowness and (slowness.doubt or slowness.is_stall))
    overlaps = {name: bound_overlap(bounds, name, is_erratic=is_erratic) for name in (*ELECTED, *plane.operators)}
    for name in ELECTED:
        periods = bounds.without_leader[name]
        doubt = bounds.doubt_election(name)
        yield OutageBound(name, LEADER, periods, schedule, doubt, delay=bounds.doubt_leader(name), overlap=overlaps[name])
    for timers in plane.eviction_timers:
        leaders = {name: _bound_operator(bounds, timers, name) for name in plane.operators}
        yield from (replace(outage, overlap=overlaps[name]) for name, outage in leaders.items())
        yield from (
            _bound_endpoints(bounds, timers, name, leaders[operator]) for name, operator in plane.operator_services.items()
        )
        if spec.workloads:
            replacements = Replacements(bounds, timers, spec.profiles, failure.equals, spec.workloads.preemption_s)
            for profile in spec.profiles:
                yield _bound_workload(spec, failure, bounds, replacements, profile)


def _bound_operator(bounds: Bounds, timers: Timers, name: str) -> OutageBound:
    """Bound the time without a leader of the user's operator. Unlike a static pod, a replica on a dead node is replaced."""
    plane = bounds.plane
    outage = OutageBound(name, name, bounds.without_leader[name], bounds.schedule, delay=bounds.doubt_leader(name))
    replicas = plane.list_running(name)
    hosts = [replica.host for replica in replicas]
    if not replicas or not find_spare_nodes(bounds, hosts):
        return outage
    own = replicas[0].timers
    profile = Profile(Ref("Deployment", "", name), len(hosts), dict.fromkeys(hosts, 1), own.toleration)
    shortages = Replacements(bounds, timers, [profile], {}, 0.0).list_shortages(profile)
    first = min((shortage for shortage in shortages if shortage.is_replaced), key=lambda found: found.period.end, default=None)
    if first is None:
        return outage
    worst = outage.worst
    takeover_s = bound_takeover_seconds(own.election)
    end = finish_work(max(worst.start, first.period.end), takeover_s, bounds.bound_writes(plane.get_endpoint(replicas[0]))).end
    if end >= worst.end:
        return outage
    replaced = Period(worst.start, end, f"no replica is left until a pod is replaced: {first.period.cause}")
    periods = [replaced if period is worst else period for period in outage.periods]
    # The new pod has never seen the Lease, and so waits for all of it.
    shortage = first._replace(start_s=first.start_s + float(own.election.lease_duration))
    return replace(outage, periods=periods, profile=profile, shortages=[shortage])


def _bound_endpoints(bounds: Bounds, timers: Timers, name: str, leader: OutageBound) -> OutageBound:
    """Bound the time in which the Service of an operator has no working endpoint."""
    shortages = leader.shortages
    if bounds.plane.get_pod(leader.name).ready == "always":  # A new pod then waits for no Lease.
        shortages = [shortage._replace(start_s=bounds.plane.durations.pod_start) for shortage in shortages]
    periods = bound_unready(bounds, timers, leader.name, leader.periods)
    return replace(leader, name=name, limit=name, periods=periods, shortages=shortages)


def _bound_workload(
    spec: ClusterSpec, failure: Failure, bounds: Bounds, replacements: Replacements, profile: Profile
) -> OutageBound:
    assert spec.workloads
    shortages = [*replacements.list_shortages(profile)]
    false_losses = [*replacements.list_false_losses(profile)]
    periods = [*[shortage.period for shortage in shortages], *false_losses]
    doubt = replacements.doubt_nodes(profile)
    if any(shortage.may_be_evicted for shortage in shortages):
        doubt = doubt or profile.doubt
    replaced = [shortage.fault for shortage in shortages if shortage.is_replaced]
    if replaced and find_longest(periods).end < inf:
        loss = find_loss(spec, failure, replaced)
        placement = spec.workloads.place(profile.ref, loss, is_fenced=spec.plane.fencing is not None)
        if placement.stuck and all(fault.end == inf for fault in replaced):
            periods.append(Period(replaced[0].start, inf, placement.stuck))
        doubt = doubt or placement.stuck or placement.doubt
    name = format_object_name(profile.ref.kind, profile.ref.name, profile.ref.namespace)
    delay = bounds.bound_route(spec.plane.node_endpoint).doubt
    outage = OutageBound(name, PODS_REPLACED, unite(periods), bounds.schedule, doubt, profile, shortages, delay)
    missing = replacements.count_missing(profile, shortages)
    # The count belongs to the longest cause. A note tells of a shorter time in which healthy nodes may look dead.
    if missing < profile.replicas and false_losses and find_longest(periods) in false_losses:
        return replace(outage, missing=profile.replicas)
    hit = {host for shortage in shortages for host in shortage.fault.hosts}
    return replace(outage, missing=missing, is_missing_certain=profile.is_placed or missing == 1 or hit >= profile.nodes.keys())


def find_loss(spec: ClusterSpec, failure: Failure, faults: Sequence[Fault]) -> Loss:
    """Return the event of `kubeproof manifests` in which the nodes of some faults die."""
    plane = spec.plane
    dead = {host for fault in faults for host in fault.hosts}
    events = []
    failing: set[str] = set()
    for zone, hosts in plane.zones.items():
        nodes = {host.name for host in hosts if plane.get(host.name, KUBELET)}
        if zone and len(nodes) > 1 and nodes <= dead and not nodes <= failure.equals.keys():
            events.append("zone_loss")
        else:
            events += ["node_loss"] * len(nodes & dead)
        failing.update(equal for node in nodes & dead for equal in failure.equals.get(node, (node,)))
    return Loss("+".join(sorted(events)), frozenset(failing), len(dead & failing))


def list_bimodal(plane: Plane, outages: Iterable[OutageBound]) -> tuple[str, ...]:
    """Return the components whose takeover has two outcomes, one Lease apart."""
    takeovers = [outage for outage in outages if outage.name in (*ELECTED, *plane.operators) and outage.worst.end < inf]
    return tuple(outage.name for outage in takeovers if Bounds(plane, outage.schedule).may_miss_renewal(outage.name))
