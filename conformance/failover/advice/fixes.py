"""Finds a small change after which a limit holds. A change is reported only if the bounds of the changed cluster prove it."""

from __future__ import annotations

from collections.abc import Collection, Hashable, Sequence
from dataclasses import replace
from functools import cache
from math import ceil, inf

from kubeproof.conformance.failover.advice.changes import Change, list_changes
from kubeproof.conformance.failover.advice.walkthrough import find_blockade
from kubeproof.conformance.failover.bounds.outages import OutageBound, bound_failure
from kubeproof.conformance.failover.inputs.failures import Failure, read_scripted, revise
from kubeproof.conformance.failover.inputs.faults import list_steps
from kubeproof.conformance.failover.inputs.periods import format_latency
from kubeproof.conformance.failover.inputs.plane import API_WRITES, Plane
from kubeproof.conformance.failover.inputs.records import ETCD, Host
from kubeproof.conformance.failover.inputs.revisions import list_revisions
from kubeproof.conformance.failover.inputs.spec import PODS_REPLACED, ClusterSpec
from kubeproof.conformance.failover.inputs.steps import Action
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput

WORTHWHILE = 0.8
"""Changes that miss a limit are still reported if they leave at most this share of an outage."""
LATENCIES_S = (1.0, 0.5, 0.2, 0.1, 0.05, 0.01)


def find_fix(spec: ClusterSpec, failure: Failure, outages: Sequence[OutageBound], limits: Limits) -> str | None:
    """Return the changes with which some outages keep their limit in all failures of this kind, or else come nearest to it.

    Changes are added, the mildest first, until the limit holds. Then those that are not needed are dropped again. None is
    returned if they are of little use.
    """
    names = {outage.name for outage in outages}
    limit = outages[0].limit
    spec = replace(spec, kinds=tuple(kind for kind in spec.kinds if kind.name in failure.kinds), scripted=())
    if limit != API_WRITES:
        spec = replace(spec, plane=replace(spec.plane, endpoint=spec.plane.node_endpoint))
    if limit != PODS_REPLACED:
        spec = replace(spec, workloads=None, profiles=())

    if order := _find_order(spec, failure, names, spec.limits[limit], limits):
        return order

    original = max(outage.worst.length for outage in outages)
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
            except InvalidInput:  # The user's steps or objects do not fit the change, which is not their mistake.
                known[key] = inf
        return known[key]

    candidates = [*list_changes(limit, len(failure.parts))]
    prefixes = [candidates[:size] for size in range(1, len(candidates) + 1)]
    target = spec.limits[limit]
    remark = ""
    if all(exceeds(bound_outage(prefix), target) for prefix in prefixes):
        target = min(map(bound_outage, prefixes))
        if exceeds(target, WORTHWHILE * original):
            return None
        remark = f"no change that was tried meets the limit; to get down to {ceil(target)} s, "
    needed = next(prefix for prefix in prefixes if not exceeds(bound_outage(prefix), target))
    if not exceeds(bound_outage(needed[-1:]), target):
        needed = needed[-1:]
    for change in reversed(needed[:-1]):
        fewer = [other for other in needed if other is not change]
        if not exceeds(bound_outage(fewer), target):
            needed = fewer
    return remark + ", and ".join(_describe_changes(spec, needed))


def _describe_changes(spec: ClusterSpec, changes: Sequence[Change]) -> list[str]:
    """Return the sentences of changes that are needed together. Those to etcd's members come first, as all needs a quorum."""
    of_members = []
    others = []
    for change in changes:
        if changed := change(spec):
            sentence, after = changed
            if _list_members(after.plane) == _list_members(spec.plane):
                others.append(sentence)
            else:
                of_members.append(sentence)
            spec = after
    return [*of_members, *others]


def _list_members(plane: Plane) -> list[Host]:
    return [plane.by_name[member.host] for member in plane.list_running(ETCD)]


def find_lower_latency(spec: ClusterSpec, failure: Failure, limit: str) -> str | None:
    """Return a latency of a failure's slow disks and links with which all limits hold, or else at least this one."""
    return _find_latency(spec, failure, spec.limits) or _find_latency(spec, failure, [limit])


def _find_latency(spec: ClusterSpec, failure: Failure, limits: Collection[str]) -> str | None:
    for latency in LATENCIES_S:
        parts = tuple(tuple(fault._replace(latency=min(latency, fault.latency)) for fault in part) for part in failure.parts)
        if parts == failure.parts:
            continue
        outages = [outage for outage in bound_failure(spec, failure._replace(parts=parts)).values() if outage.limit in limits]
        if not any(outage.doubt or exceeds(outage.worst.length, spec.limits[outage.limit]) for outage in outages):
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
                longest = max(longest, inf if outage.doubt else outage.worst.length)
        if longest == inf:
            break
    return longest


def exceeds(seconds: float, limit: float) -> bool:
    """Whether an outage is too long. One that never ends always is."""
    return seconds > limit or seconds == inf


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
