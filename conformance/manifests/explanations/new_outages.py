"""Finds the Services with a single pod whose outage a change would introduce.

Such an outage is otherwise only a note, since most single pods cannot avoid it. But a Service that has survived an event so far
must still survive it, as after a change to `strategy: Recreate`, or from two replicas to one. The deployed version is searched
only if the change touches what decides that: the kinds, replicas and strategies of the workloads behind the Service.
If that search does not finish, it has shown nothing, and the outage is a gap.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from kubeproof.conformance.manifests.explanations.inherited import find_stop
from kubeproof.conformance.manifests.model.cluster.inventory import find_autoscaler_limits
from kubeproof.conformance.manifests.model.cluster.workloads import ROLLING
from kubeproof.conformance.manifests.outcomes import Counterexample, Identity, Outcome
from kubeproof.conformance.manifests.planning.explorer import Explorer
from kubeproof.conformance.manifests.problem import Change, Problem
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import get_mapping
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref

STUCK = ("rollout_ends", "drain_ends")
"""A rollout or a drain that is stuck has no outage. The change may repair it at the price of one, as `Recreate` does for a volume
that only one node can attach."""


class Guards(NamedTuple):
    """What the deployed version says about the outages of single pods, by their event and Service."""

    guarded: tuple[tuple[str, Ref], ...] = ()
    """The outages that are violations, since the deployed version has not shown them."""
    stops: tuple[tuple[tuple[str, Ref], Gap], ...] = ()
    """Those of them whose search has not finished, each with the reason."""

    def list_undecided(self, examples: Sequence[Counterexample]) -> dict[Identity, Gap]:
        """Return the violations of the change that may not be new, each with the reason."""
        outages = [example for example in examples if example.violation.property == "available"]
        return {each.identity: gap for each in outages for key, gap in self.stops if key == (each.event, each.subject)}


class _Backend(NamedTuple):
    """A workload that a Service selects."""

    ref: Ref
    replicas: int
    """The fewest that it may have."""
    strategy: Json


def find_guarded(problem: Problem, former_change: Change, events: Sequence[str], limits: Limits, explorer: Explorer) -> Guards:
    """Return the events and Services in which the outage of a single pod would be new. Raises LimitReached."""
    if problem.old is None or problem.single_replicas or problem.has_only_invariants:
        return Guards()
    before = dict(_list_backends(problem.old))
    suspects = {
        service: {backend.ref for backend in before[service]}
        for service, backends in _list_backends(problem.objects)
        if sum(backend.replicas for backend in backends) == 1 and before.get(service) not in (None, [], backends)
    }
    if not suspects:
        return Guards()
    deployed = replace(problem.select_deployed(former_change), invariants=(), former_invariants=None, scales_up=False)
    workloads = {ref for refs in suspects.values() for ref in refs}
    outcomes = explorer.explore(deployed, [event for event in events if event != "install"], limits, only=workloads).outcomes
    stops = {
        (outcome.event, service): find_stop(outcome.gaps)
        for outcome in outcomes
        for service, refs in suspects.items()
        if not _shows_outage(outcome, service, refs)
    }
    return Guards(tuple(stops), tuple([(key, gap) for key, gap in stops.items() if gap]))


def _shows_outage(outcome: Outcome, service: Ref, workloads: set[Ref]) -> bool:
    """Whether the search of the deployed version has found the outage of a Service, or a problem in its place."""
    if service in outcome.outages or any((loss.property, loss.subject) == ("available", service) for loss in outcome.losses):
        return True
    if any((each.violation.property, each.subject) == ("available", service) for each in outcome.counterexamples):
        return True
    violated = {each.violation.property for each in outcome.counterexamples if not workloads.isdisjoint(each.workloads)}
    # A finished search does not check a Service that never has a ready pod. The violations of its workloads tell why.
    is_never_ready = bool(violated) and "available" not in outcome.checked and not outcome.gaps
    return is_never_ready or not violated.isdisjoint(STUCK)


def _list_backends(objects: Sequence[Json]) -> Iterator[tuple[Ref, list[_Backend]]]:
    """Yield each Service with the workloads that give it pods."""
    limits = find_autoscaler_limits(objects)
    workloads = sorted((value for value in objects if value["kind"] in ROLLING), key=make_ref)
    for service in objects:
        if service["kind"] != "Service" or not (selector := get_mapping(service, "spec", "selector")):
            continue
        backends = []
        for workload in workloads:
            ref = make_ref(workload)
            spec = workload["spec"]
            labels = get_mapping(spec, "template", "metadata", "labels")
            # A DaemonSet has no replicas, and one pod at least.
            if ref.namespace == make_ref(service).namespace and selector.items() <= labels.items() and spec.get("replicas", 1):
                replicas = max(1, limits[ref][0]) if ref in limits else spec.get("replicas", 1)
                backends.append(_Backend(ref, replicas, spec.get("strategy") or spec.get("updateStrategy") or {}))
        yield make_ref(service), backends
