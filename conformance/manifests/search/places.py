"""Proves invariants about where the ready pods are, such as "they are in two zones", without a search.

Such an invariant stays true if further pods are ready. So pods are added one by one, on numbers, and a branch ends as soon as the
invariant holds. For a single fault they are added as the scheduler installs them. A rollout or an upgrade places pods again, so
there they go wherever the hard rules and the volumes allow. If a branch gets all its pods, the invariant needs its search.
"""

from kubeproof.conformance.manifests.model.events import DEFAULT_EVENTS
from kubeproof.conformance.manifests.model.state import Memo
from kubeproof.conformance.manifests.model.world.world import Scope, World
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.search.bounds import Bounds
from kubeproof.conformance.manifests.search.cases import Cases, only_counts
from kubeproof.conformance.manifests.search.census import take_census
from kubeproof.conformance.manifests.search.placements import PLACEMENTS_MAX, Counts, Installation, Placement, increment
from kubeproof.conformance.manifests.search.replicas import Names
from kubeproof.conformance.manifests.search.walkers import Witness
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.growth import survives_more_pods
from kubeproof.conformance.systems.kubernetes.invariants.offences import find_offences
from kubeproof.conformance.systems.kubernetes.invariants.reads import find_reads

LABELS = "nodes.metadata.labels."


def counts_places(invariant: Invariant) -> bool:
    """Whether an invariant only asks that the ready pods are on enough nodes, of which it reads only the metadata."""
    reads = find_reads(invariant)
    if reads.includes("nodes.spec") or reads.includes("nodes.status") or any(kind.name == "Pod" for kind in invariant.subjects):
        return False
    return only_counts(invariant, also="nodes") and survives_more_pods(invariant)


def find_bad_placements(scope: Scope, effort: Effort) -> list[Witness] | None:
    """Return placements that may break an invariant of a scope, or None if this does not apply. Without any, all hold."""
    detail = scope.detail
    if not detail or detail.has_reports or not detail.is_about_pods or scope.stages[-1].name not in DEFAULT_EVENTS:
        return None
    if not all(counts_places(each) and _has_labels(scope, each) for each in scope.invariants):
        return None
    if len(scope.group.workloads) > 1 and not all(each.is_per_workload for each in scope.invariants):
        return None
    if (census := take_census(scope, effort)) is None:
        return None
    try:
        found = [_Places(scope, member, each, effort).find_bad() for member in census.members for each in scope.invariants]
    except InvalidInput:  # The expression fails, but maybe only for a placement that never occurs.
        return None
    return [witness for witness in found if witness is not None]


def _has_labels(scope: Scope, invariant: Invariant) -> bool:
    """Whether each node has the labels that are read. Otherwise a further pod could make the expression fail."""
    keys = {path.removeprefix(LABELS) for path in find_reads(invariant).named if path.startswith(LABELS)}
    return all(keys <= node["metadata"]["labels"].keys() for node in scope.inventory.nodes)


class _Places:
    """One invariant for one workload. Its `Counts` have the ready pods on each node."""

    def __init__(self, scope: Scope, bounds: Bounds, invariant: Invariant, effort: Effort) -> None:
        self._bounds = bounds
        self._invariant = invariant
        self._effort = effort
        linked = Scope(scope.cluster, bounds.installation.workloads, scope.event, [invariant], scope.detail)
        self._installation = Installation(linked, effort)
        self._topology = self._installation.world.topology
        self._cases = Cases(
            World(Scope(scope.cluster, [bounds.workload], scope.event, [invariant], scope.detail), effort), bounds
        )
        self._holds = Memo(self._evaluate)

    def find_bad(self) -> Witness | None:
        """Return a placement that may break the invariant, or None. Raises InvalidInput."""
        bounds = self._bounds
        # With a pod on each node, a part of the expression that fails for one of them is evaluated.
        everywhere = tuple([bounds.count_most(frozenset([name])) for name in self._topology.names])
        if not self._cases.has_equal_pods(self._invariant) or not self._holds[everywhere]:
            return Witness()
        if bounds.tally.event in ("rollout", "upgrade"):
            return Witness() if self._may_fail_anywhere() else None

        def find_final(placement: Placement) -> Names | None:
            return None if self._installation.count_pending(placement)[bounds.number] else self._find_outage(placement)

        return self._installation.find(find_final, lambda placement: self._find_outage(placement) is None)

    def _find_outage(self, placement: Placement) -> Names | None:
        """Return the nodes without which the invariant is false, if there are any."""
        bounds = self._bounds
        pods = [(name, counts[bounds.number]) for name, counts in zip(self._topology.names, placement, strict=True)]
        for outage in bounds.outages or [frozenset()]:
            # A budget only slows a drain: each replacement, wherever it is, allows the next eviction.
            left = [0 if name in outage and bounds.missing_max else count for name, count in pods]
            if not self._holds[self._topology.sort_values(left)]:
                return outage
        return None

    def _may_fail_anywhere(self) -> bool:
        """Return whether the invariant is false for some placement of the fewest ready pods."""
        topology = self._topology
        limits = [([topology.number[name] for name in nodes], most) for nodes, most in self._bounds.list_lasting_limits()]
        fewest = self._bounds.tally.fewest_ready
        everywhere = range(len(topology.nodes))
        limits.append(([*everywhere], fewest))
        empty = (0,) * len(everywhere)
        stack = [] if self._holds[empty] else [empty]
        visited: set[Counts] = set()
        while stack:
            counts = stack.pop()
            if sum(counts) >= fewest or len(visited) > PLACEMENTS_MAX:
                return True
            rooms = sorted([(most - sum(counts[node] for node in nodes), tuple(nodes)) for nodes, most in limits])
            tightest = [next(room for room in rooms if node in room[1]) for node in everywhere]
            larger = {node: topology.sort_values(increment(counts, node)) for node in everywhere if tightest[node][0] > 0}
            failing = [node for node, after in larger.items() if not self._holds[after]]
            # A pod on any other node ends the branch, so the remaining pods must fit on these.
            if sum(counts) + sum(room for room, _ in {tightest[node] for node in failing}) >= fewest:
                new = {larger[node] for node in failing} - visited
                visited |= new
                stack += sorted(new)
        return False

    def _evaluate(self, counts: Counts) -> bool:
        self._effort.spend(sum(counts))
        views = self._cases.generate_placed(dict(zip(self._topology.names, counts, strict=True)))
        return not any(any(find_offences(self._invariant, view)) for view in views)
