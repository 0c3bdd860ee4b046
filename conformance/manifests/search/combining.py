"""Decides an `always` invariant about several independent groups of workloads without multiplying their states.

A rollout of one Deployment has hundreds of states, but an invariant that adds up pods tells only a few of them apart. So each
group is searched alone, and the invariant is evaluated for each combination of what it can see of them. Not every combination
need occur, since the groups share their nodes and the order of their release. So an offence is only a *suspect*, which
`examination` looks for with real steps.
"""

from collections import Counter
from collections.abc import Hashable, Sequence
from contextlib import suppress
from itertools import chain, product
from math import prod

from kubeproof.conformance.manifests.model.events import FAULTS
from kubeproof.conformance.manifests.model.state import State
from kubeproof.conformance.manifests.model.world.crowding import NeedsNodes
from kubeproof.conformance.manifests.model.world.traits import Reductions
from kubeproof.conformance.manifests.model.world.world import Scope, World
from kubeproof.conformance.manifests.outcomes import Target, Violation, get_target
from kubeproof.conformance.manifests.planning.effort import Effort, Exhausted
from kubeproof.conformance.manifests.search.evaluation import EVALUATION_EFFORT, Evaluator
from kubeproof.conformance.manifests.search.observation import Observation, can_read_merged_views, merge_views
from kubeproof.conformance.manifests.search.search import Search
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.invariants.offences import View, find_offences
from kubeproof.conformance.systems.kubernetes.invariants.reads import find_reads

COMBINATIONS_MAX = 10_000


class _ViewSearch(Search):
    """A search that checks nothing, and keeps one state for each way in which the invariants can see its group."""

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self._evaluator = Evaluator(world, self.reconciling)
        self._states: dict[Hashable, State] = {}

    def find_violations(self, stage: int, state: State, *, is_at_rest: bool) -> Sequence[Violation]:  # noqa: ARG002
        if stage:
            self._states.setdefault(self._evaluator.project_state(state), state)
        return ()

    def list_views(self) -> list[View]:
        """Return what the invariants can see in the states that were kept."""
        return [Observation(self.world, self.reconciling, state).view for state in self._states.values()]


def split_scope(scope: Scope) -> list[Scope]:
    """Return the independent groups of a scope. There are none if it has only one, or if its invariants read what they share."""
    workloads = scope.group.workloads
    events = {event for stage in scope.stages for event in stage.events}
    if len(workloads) < 2 or "failover" in events or not (scope.detail and scope.detail.is_stepwise):
        return []
    if len(scope.stages) != 2:  # A group that blocks one stage changes the state in which the others start the next.
        return []
    shared = ["jobs", "poddisruptionbudgets", *["nodes"] * bool(events & {*FAULTS})]
    if any(find_reads(invariant).includes(resource) for invariant in scope.invariants for resource in shared):
        return []
    if not all(map(can_read_merged_views, scope.invariants)):
        return []
    groups = [group for group in scope.cluster.relations.partition(scope.stages) if {*group} <= {*workloads}]
    if len(groups) < 2 or Counter(chain(*groups)) != Counter(workloads):  # Groups overlap if one depends on another.
        return []
    parts = [Scope(scope.cluster, group, scope.event, scope.invariants, scope.detail) for group in groups]
    return parts if all(part.capacity.is_ample for part in parts) else []


def combine(parts: Sequence[Scope], effort: Effort, reductions: Reductions) -> tuple[list[Target], int] | None:
    """Return the suspects and the number of states that were searched, or None if the effort does not suffice."""
    suspects: dict[Target, None] = {}
    try:
        searches = [_search_part(part, effort, reductions) for part in parts]
        if any(search.world.met for search in searches):  # A limit on the pods of one part may be lower than that of all.
            return None
        views = [search.list_views() for search in searches]
        if prod(map(len, views)) > COMBINATIONS_MAX:
            return None
        for invariant in parts[0].invariants:
            for combination in product(*views):
                effort.spend(EVALUATION_EFFORT)
                suspects |= dict.fromkeys(map(get_target, find_offences(invariant, merge_views(combination))))
    except Exhausted, InvalidInput:  # An expression may fail only for a combination that never occurs.
        return None
    return [*suspects], sum(search.findings.states for search in searches)


def _search_part(part: Scope, effort: Effort, reductions: Reductions) -> _ViewSearch:
    """Return the complete search of a part. Raises Exhausted."""
    if reductions.merging and part.traits.can_merge:
        with suppress(NeedsNodes):
            search = _ViewSearch(World(part, effort, "merged", reductions))
            search.search_breadth_first(None)
            return search
    if part.traits.reads_nodes:  # The pods of different parts must agree on which node is which.
        reductions = reductions._replace(symmetry=False)
    search = _ViewSearch(World(part, effort, "alone", reductions, part.traits.peak + 1))
    search.search_breadth_first(None)
    return search
