"""Finds out whether a fix makes the table of outages worse. Such a fix is not called tested, whatever else it repairs."""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from dataclasses import replace
from math import inf

from kubeproof.conformance.failover.bounds.outages import OutageBound, bound_failure
from kubeproof.conformance.failover.inputs.failures import Failure, read_scripted
from kubeproof.conformance.failover.inputs.periods import format_seconds
from kubeproof.conformance.failover.inputs.spec import ClusterSpec
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput


def exceeds(seconds: float, limit: float) -> bool:
    """Whether an outage is too long. One that never ends always is."""
    return seconds > limit or seconds == inf


def find_worsening(before: ClusterSpec, after: ClusterSpec, limits: Limits) -> str:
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

    known = {identify(*excess) for excess in _list_excesses(before, limits)}
    for failure, outage in excesses:
        if identify(failure, outage) not in known:
            limit = after.limits[outage.limit]
            extent = "never end" if outage.proven_s == inf else f"exceed your limit of {format_seconds(limit)}"
            return f"the outage of {outage.name} may then {extent} if {failure.clause}"
    return ""


def _list_excesses(spec: ClusterSpec, limits: Limits) -> Iterator[tuple[Failure, OutageBound]]:
    for failure in spec.list_failures(1):
        limits.check()
        for outage in bound_failure(spec, failure).values():
            if outage.limit in spec.limits and exceeds(outage.proven_s, spec.limits[outage.limit]):
                yield failure, outage
