"""Finds a small change after which a limit holds. A change is reported only if the bounds of the changed cluster prove it."""

from collections.abc import Collection, Hashable, Sequence
from dataclasses import replace
from functools import cache, partial
from math import ceil, inf
from typing import NamedTuple

from kubeproof.conformance.outages.advice.caveats import doubt_times, prove_seconds
from kubeproof.conformance.outages.advice.changes import (
    Change,
    find_drawback,
    lengthen_lease,
    list_changes,
    list_longer_timeouts,
    make_standbys_ready,
    redirect_kubelets,
)
from kubeproof.conformance.outages.advice.locating import locate_change, locate_failure
from kubeproof.conformance.outages.advice.walkthrough import find_blockade
from kubeproof.conformance.outages.advice.worsening import exceeds, find_added_hazard, find_longer_outage, find_worsening
from kubeproof.conformance.outages.bounds.outages import OutageBound, bound_failure
from kubeproof.conformance.outages.inputs.failures import Failure, read_scripted, revise
from kubeproof.conformance.outages.inputs.faults import list_steps
from kubeproof.conformance.outages.inputs.periods import format_latency
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ENDPOINT, ETCD, KUBELET, Host
from kubeproof.conformance.outages.inputs.revisions import list_revisions
from kubeproof.conformance.outages.inputs.spec import LEADER, PODS_REPLACED, ClusterSpec
from kubeproof.conformance.outages.inputs.steps import Action
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.failover import TWO_LEADERS, ClusterChange
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.election.failover_time import compute_longest_work
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

WORTHWHILE = 0.8
"""Changes that miss a limit are still reported if they leave at most this share of an outage."""
LATENCIES_S = (1.0, 0.5, 0.2, 0.1, 0.05, 0.01)


class Advice(NamedTuple):
    """The changes that are needed together. If they miss the limit, the outage still has its `shortest` seconds."""

    changes: Sequence[ClusterChange]
    is_tested: bool = True
    shortest: int | None = None
    applied: Sequence[Change] = ()
    """The functions that make the changes, to try them on other failures."""

    def __str__(self) -> str:
        text = ", and ".join(change.what for change in self.changes)
        if self.shortest is None:
            return text
        return f"no change that was tried meets the limit; to get down to {self.shortest} s, {text}"


def advise(sentence: str | None, place: Place, *, is_tested: bool = True) -> Advice | None:
    """Return the advice to make one change, if there is one."""
    return Advice([ClusterChange(sentence, [place])], is_tested) if sentence else None


def find_fix(
    spec: ClusterSpec,
    failure: Failure,
    outages: Sequence[OutageBound],
    limits: Limits,
    advised: Sequence[Change],
    worsenings: dict[Hashable, str],
) -> Advice | None:
    """Return the changes with which some outages keep their limit in all failures of this kind, or else come nearest to it.

    Changes are added, the mildest first, until the limit holds. Then those that are not needed are dropped again. None is
    returned if they are of little use. If the changes that are `advised` for other failures suffice, no others are tried.
    Many failures have the same fix, so `worsenings` keeps what each fix makes worse.
    """
    names = {outage.name for outage in outages}
    limit = outages[0].limit
    pauses = [story for story in spec.scripted if any(fault.manner.pauses_processes for fault in story.schedule)]
    whole = spec
    spec = replace(spec, kinds=tuple(kind for kind in spec.kinds if kind.name in failure.kinds), scripted=())
    endpoint = ENDPOINT
    of_users = spec.plane.endpoint
    used = [spec.plane.writers.get(limit), *[replica.endpoint for replica in spec.plane.list_processes(limit)]]
    if spec.plane.endpoint not in (*used, spec.plane.node_endpoint):
        endpoint = "node-endpoint"
        spec = replace(spec, plane=replace(spec.plane, endpoint=spec.plane.node_endpoint))
    if limit != PODS_REPLACED:
        spec = replace(spec, workloads=None, profiles=())

    original = max(outage.proven_s for outage in outages)
    known: dict[tuple[str, ...], float] = {(): original}

    @cache
    def apply(*changes: Change) -> tuple[tuple[str, ...], ClusterSpec]:
        if not changes:
            return (), spec
        sentences, before = apply(*changes[:-1])
        if changed := changes[-1](before):
            return (*sentences, changed[0]), changed[1]
        return sentences, before

    def bound_outage(changes: Sequence[Change]) -> float:
        key, changed = apply(*changes)
        if key not in known:
            try:
                known[key] = _bound_longest(changed, _list_alike(spec, changed, failure), names, limits)
                if known[key] < original and any(_adds_leader(spec, changed, story) for story in pauses):
                    known[key] = inf
            except InvalidInput:  # The user's steps or objects do not fit the change, which is not their mistake.
                known[key] = inf
        return known[key]

    def is_setting(change: Change) -> bool:
        return apply(change)[1].plane.hosts == spec.plane.hosts

    target = spec.limits[limit]
    candidates = [*advised]
    if failure.procedure:  # Another order of its steps costs less than further machines.
        candidates = [*filter(is_setting, advised)]
    if exceeds(bound_outage(candidates), target):
        candidates = [*list_changes(limit, len(failure.parts))]
        if operator := spec.plane.operator_services.get(limit):
            candidates = [partial(make_standbys_ready, operator), *list_changes(operator, len(failure.parts))]
        is_pinned = KUBELET in spec.plane.clients and spec.plane.endpoint.kind == "single"
        if is_pinned or (failure.is_implied and endpoint != ENDPOINT and limit != LEADER):
            candidates.insert(0, partial(redirect_kubelets, of_users))
        if order := _find_order(spec, failure, names, target, limits):
            # If an installer's steps fail all by themselves, a setting is the likelier cause.
            is_usual = failure.procedure and failure.procedure.origin and not failure.beside
            settings = filter(is_setting, candidates if is_usual else ())
            setting = next((change for change in settings if not exceeds(bound_outage([change]), target)), None)
            if setting is None:
                return advise(order, locate_failure(spec, failure))
            candidates = [setting]
    prefixes = [candidates[:size] for size in range(1, len(candidates) + 1)]
    shortest = None
    if all(exceeds(bound_outage(prefix), target) for prefix in prefixes):
        target = min(map(bound_outage, prefixes))
        if exceeds(target, WORTHWHILE * original):
            return None
        shortest = ceil(target)
    needed = next(prefix for prefix in prefixes if not exceeds(bound_outage(prefix), target))
    if not exceeds(bound_outage(needed[-1:]), target):
        needed = needed[-1:]
    for change in reversed(needed[:-1]):
        fewer = [other for other in needed if other is not change]
        if not exceeds(bound_outage(fewer), target):
            needed = fewer
    workloads = [outage.profile.ref for outage in outages if outage.profile]
    changes = _describe_changes(spec, needed, endpoint, workloads)
    sentences, fixed = apply(*needed)
    key = sentences, endpoint, limit == PODS_REPLACED
    if key not in worsenings:
        worsenings[key] = _compare(whole, spec, fixed, limits)
    if worsening := worsenings[key] or _find_doubt(fixed, _list_alike(spec, fixed, failure), names):
        changes[-1].drawback = ", and ".join(filter(None, (changes[-1].drawback, worsening)))
    return Advice(changes, not worsening, shortest, needed)


def _find_doubt(fixed: ClusterSpec, failures: Sequence[Failure], names: Collection[str]) -> str:
    """Return why the table would still be unknown after a fix, although the bounds of some outages keep their limit."""
    for failure in failures:
        for name, outage in bound_failure(fixed, failure).items():
            if name in names and (doubt := doubt_times(fixed, outage)):
                return f"the outage still has no known maximum, because {doubt}"
    return ""


def _compare(whole: ClusterSpec, before: ClusterSpec, after: ClusterSpec, limits: Limits) -> str:
    """Return what a fix makes worse in the `whole` cluster. It was found for some failures, and perhaps without workloads."""
    before, after = (replace(each, kinds=whole.kinds, scripted=whole.scripted) for each in (before, after))
    if outage := find_longer_outage(before, after, limits):
        return outage
    before, after = (replace(each, workloads=each.workloads or whole.workloads) for each in (before, after))
    return find_added_hazard(before, after, limits)


def _adds_leader(before: ClusterSpec, after: ClusterSpec, story: Failure) -> bool:
    """Whether a change lets a story have two leaders, as a Lease does that becomes shorter than a pause."""
    old = bound_failure(before, story)
    new = bound_failure(after, read_scripted(after.plane, story.name, story.steps))
    return any(outage.overlap.length and not old[name].overlap.length for name, outage in new.items())


def find_longer_lease(spec: ClusterSpec, failure: Failure, component: str, limits: Limits) -> Advice | None:
    """Return a Lease that outlasts a leader's work and its pauses, if that breaks no other limit."""
    work_s = float(max(compute_longest_work(process.timers.election) for process in spec.plane.list_running(component)))
    paused_s = sum(fault.end - fault.start for fault in failure.schedule if fault.manner.pauses_processes and fault.end < inf)
    for factor in (1, 2, 4):  # After its pause, a machine may need a while to reach the API.
        change = partial(lengthen_lease, component, ceil(work_s + factor * paused_s) + 1)
        changed = _apply_all(spec, [change])
        if changed and bound_failure(changed, failure)[component].overlap.length <= spec.limits[TWO_LEADERS]:
            return None if find_worsening(spec, changed, limits) else Advice(_describe_changes(spec, [change], ENDPOINT, ()))
    return None


def _describe_changes(
    spec: ClusterSpec, changes: Sequence[Change], endpoint: str, workloads: Sequence[Ref]
) -> list[ClusterChange]:
    """Describe and locate changes that are needed together. Those to etcd's members come first, as all needs a quorum."""
    of_members = []
    others = []
    for change in changes:
        if changed := change(spec):
            sentence, after = changed
            described = ClusterChange(sentence, locate_change(spec, after, endpoint, workloads), find_drawback(change))
            if _list_members(after.plane) == _list_members(spec.plane):
                others.append(described)
            else:
                of_members.append(described)
            spec = after
    return [*of_members, *others]


def _list_members(plane: Plane) -> list[Host]:
    return [plane.by_name[member.host] for member in plane.list_running(ETCD)]


def find_latency_fix(spec: ClusterSpec, failure: Failure, limit: str, limits: Limits) -> Advice | None:
    """Return timeouts that bear a failure's slow disks and links, or else a latency that keeps all limits, or at least this."""
    if not any(fault.manner.is_slow for fault in failure.schedule):
        return None
    if any(fault.statistic for fault in failure.schedule):
        request = "write the longest latency, from the highest bucket of etcd's histogram that is not empty"
        return advise(request, locate_failure(spec, failure), is_tested=False)
    for changes in list_longer_timeouts():
        changed = _apply_all(spec, changes)
        if changed and _keeps_limits(changed, failure, spec.limits) and not find_worsening(spec, changed, limits):
            return Advice(_describe_changes(spec, changes, ENDPOINT, ()))
    sentence = _find_latency(spec, failure, spec.limits) or _find_latency(spec, failure, [limit])
    return advise(sentence, locate_failure(spec, failure))


def _apply_all(spec: ClusterSpec, changes: Sequence[Change]) -> ClusterSpec | None:
    """Return the changed cluster, unless one of the changes has nothing to do."""
    for change in changes:
        changed = change(spec)
        if changed is None:
            return None
        _, spec = changed
    return spec


def _keeps_limits(spec: ClusterSpec, failure: Failure, names: Collection[str]) -> bool:
    return find_missed_limits(spec, failure).isdisjoint(names)


def find_missed_limits(spec: ClusterSpec, failure: Failure) -> set[str]:
    """Return the limits that the bounds of a failure do not prove."""
    outages = [outage for outage in bound_failure(spec, failure).values() if outage.limit in spec.limits]
    return {outage.limit for outage in outages if exceeds(prove_seconds(spec, outage), spec.limits[outage.limit])}


def _find_latency(spec: ClusterSpec, failure: Failure, limits: Collection[str]) -> str | None:
    for latency in LATENCIES_S:
        parts = tuple(tuple(fault._replace(latency=min(latency, fault.latency)) for fault in part) for part in failure.parts)
        if parts == failure.parts:
            continue
        if _keeps_limits(spec, failure._replace(parts=parts), limits):
            return f"bring the latency down to {format_latency(latency)}"
    return None


def _find_order(spec: ClusterSpec, failure: Failure, names: Collection[str], limit: float, limits: Limits) -> str | None:
    """Return another order of a procedure with which some outages keep their limit, in all pairs of the same kind."""
    if failure.procedure is None:
        return None
    alike = [failure]
    for other in spec.list_failures(len(failure.parts)):
        if other.procedure == failure.procedure and sorted(other.kinds) == sorted(failure.kinds) and other != failure:
            alike.append(other)
    for sentence, procedure in list_revisions(spec.plane, failure.procedure):
        revised = [revise(spec.plane, other, procedure) for other in alike]
        refusal = find_blockade(spec.plane, revised[0])
        # To wait for a learner that never catches up is the point of having one.
        is_stuck = refusal and not (refusal.step.action is Action.PROMOTE and refusal.step not in list_steps(failure.schedule))
        if not is_stuck and not exceeds(_bound_longest(spec, revised, names, limits), limit):
            return sentence
    return None


def _bound_longest(spec: ClusterSpec, failures: Sequence[Failure], names: Collection[str], limits: Limits) -> float:
    longest = 0.0
    for failure in failures:
        limits.check()
        for name, outage in bound_failure(spec, failure).items():
            if name in names:
                longest = max(longest, outage.proven_s)
        if longest == inf:
            break
    return longest


def _list_alike(before: ClusterSpec, after: ClusterSpec, failure: Failure) -> list[Failure]:
    """Return the failures that a fix must survive. Machines that it moves or adds can fail as well."""
    if failure.is_story:
        return [read_scripted(after.plane, failure.name, failure.steps)]
    if _outline(before.plane) == _outline(after.plane):
        return [failure]
    return [other for other in after.list_failures(len(failure.parts)) if sorted(other.kinds) == sorted(failure.kinds)]


def _outline(plane: Plane) -> Hashable:
    """Return what decides which failures a plane can have."""
    processes = tuple((process.host, process.component, process.health, process.members) for process in plane.processes)
    return plane.hosts, processes, plane.endpoint.backends
