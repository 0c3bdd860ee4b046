"""Proves an invariant for the smaller sizes of autoscaled workloads, from one census at their maximums.

A rule with a percentage may fail at any size, because of rounding. But if the largest installation is complete then so is each
smaller one, and the rest of a census is arithmetic. So only the sizes that are not proven here need their own exploration.
"""

from collections.abc import Mapping
from functools import cache

from kubeproof.conformance.manifests.model.cluster.workloads import Workload
from kubeproof.conformance.manifests.model.events import parse_event
from kubeproof.conformance.manifests.model.world.traits import ALL
from kubeproof.conformance.manifests.model.world.world import Cluster, Scope
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.search.counting import Counting, start_counting
from kubeproof.conformance.manifests.search.deciding import list_scopes
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.objects.references import Ref


class RangeProofs:
    """The proofs for a problem whose autoscaled workloads are at their maximums. It raises LimitReached."""

    def __init__(self, largest: Problem, limits: Limits) -> None:
        self._cluster = Cluster(largest, limits)
        self._effort = Effort(limits)
        self._countings = cache(self._list_countings)

    def holds(self, invariant: Invariant, event: str, ref: Ref, sizes: Mapping[Ref, int]) -> bool:
        """Return whether an invariant is proven for a workload and its group, if some workloads have these sizes."""
        return all(counting and counting.holds_at(sizes) for counting in self._countings(invariant, event, ref))

    def _list_countings(self, invariant: Invariant, event: str, ref: Ref) -> list[Counting | None]:
        """Return the counting for each search of an invariant that has a workload."""
        cluster = self._cluster
        stages = parse_event(event)
        groups = cluster.relations.partition(stages)
        searched: dict[tuple[Workload, ...], None] = {}
        for related in cluster.find_related(invariant, stages):
            members = related.union(*[group for group in groups if not related.isdisjoint(group)])
            if any(member.ref == ref for member in members):
                searched[tuple([each for each in cluster.inventory.workloads if each in members])] = None
        scopes = [scope for each in searched for scope in list_scopes(Scope(cluster, each, event), [invariant], ALL)]
        return [start_counting(scope, self._effort) for scope in scopes]
