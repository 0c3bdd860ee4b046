"""Finds out whether a fix makes the table of outages or its quick search worse. Such a fix is not called tested."""

from collections.abc import Hashable, Iterator
from dataclasses import replace
from math import inf

from kubeproof.conformance.outages.advice.caveats import prove_seconds
from kubeproof.conformance.outages.advice.severity import name_hazard
from kubeproof.conformance.outages.bounds.outages import OutageBound, bound_failure
from kubeproof.conformance.outages.inputs.failures import Failure, read_scripted
from kubeproof.conformance.outages.inputs.periods import format_seconds
from kubeproof.conformance.outages.inputs.spec import ClusterSpec
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER


def exceeds(seconds: float, limit: float) -> bool:
    """Whether an outage is too long. One that never ends always is."""
    return seconds > limit or seconds == inf


def find_worsening(before: ClusterSpec, after: ClusterSpec, limits: Limits) -> str:
    """Return a sentence on what a change makes worse in the table or in its quick search, if anything. Raises LimitReached."""
    return find_longer_outage(before, after, limits) or find_added_hazard(before, after, limits)


def find_longer_outage(before: ClusterSpec, after: ClusterSpec, limits: Limits) -> str:
    """Return a sentence on an outage that a change makes permanent or longer than its limit, if any. Raises LimitReached."""
    try:
        stories = tuple(read_scripted(after.plane, story.name, story.steps) for story in after.scripted)
    except InvalidInput:
        return "the steps of your stories then no longer fit the cluster"
    excesses = [*_list_excesses(replace(after, scripted=stories), limits)]
    if not excesses:
        return ""

    def identify(failure: Failure, outage: OutageBound) -> Hashable:
        # With other machines, the rows have other names, and only their kinds can be compared.
        row = failure.name if failure.is_story or after.plane.hosts == before.plane.hosts else tuple(failure.kinds)
        return row, outage.name

    earlier = [*_list_excesses(before, limits)]
    too_long = {identify(failure, outage) for failure, outage in earlier}
    permanent = {identify(failure, outage) for failure, outage in earlier if prove_seconds(before, outage) == inf}
    for failure, outage in excesses:
        is_unbounded = prove_seconds(after, outage) == inf
        if identify(failure, outage) not in (permanent if is_unbounded else too_long):
            if is_unbounded and outage.proven_s < inf:
                return f"the outage of {outage.name} then has no known maximum if {failure.clause}"
            limit = after.limits[outage.limit]
            extent = "never end" if is_unbounded else f"exceed your limit of {format_seconds(limit)}"
            return f"the outage of {outage.name} may then {extent} if {failure.clause}"
    return ""


def find_added_hazard(before: ClusterSpec, after: ClusterSpec, limits: Limits) -> str:
    """Return a sentence on a lasting hazard that the quick search finds only after a change, if any. Raises LimitReached."""
    if _outline_search(before) == _outline_search(after):
        return ""
    # The model of failover takes a while to import.
    from kubeproof.conformance.outages.advice.hazards import survey_workloads
    from kubeproof.conformance.systems.kubernetes.hazard_impact.recovery import TRANSIENT

    old, new = (survey_workloads(spec, spec.list_failures(1), limits).hazards for spec in (before, after))
    limits.check()  # A survey that a limit has stopped may lack a hazard.
    known = {(found.hazard, found.owner.ref) for found in old}
    for found in new:
        if found.hazard not in TRANSIENT and (found.hazard, found.owner.ref) not in known:
            return f"{found.owner.ref} then has the hazard {found.hazard}"
    return ""


def _outline_search(spec: ClusterSpec) -> object:
    """Return all that the quick search reads. It needs the timers only for the time that a CronJob has to spare."""
    if spec.workloads is None:
        return None
    objects = spec.workloads.problem.objects
    has_cron_jobs = any(value["kind"] == "CronJob" for value in objects)
    timings = spec.plane.list_timings(CONTROLLER_MANAGER) if has_cron_jobs else []
    return objects, timings, len(spec.plane.list_running(API_SERVER)) > 1


def _list_excesses(spec: ClusterSpec, limits: Limits) -> Iterator[tuple[Failure, OutageBound]]:
    """Yield the excesses that would fail the check."""
    has_limits = min(spec.limits.values()) < inf
    for failure in spec.list_failures(1):
        limits.check()
        if failure.is_implied and not (failure.is_process_loss or spec.forbidden or has_limits):
            continue
        for outage in bound_failure(spec, failure).values():
            is_excess = outage.limit in spec.limits and exceeds(prove_seconds(spec, outage), spec.limits[outage.limit])
            if is_excess and not name_hazard(spec, failure, outage.limit, [outage]):
                yield failure, outage
