"""Decides the users' invariants for one group of workloads under one event, each in a search that has all that it reads.

Invariants that read the same simplified fields share a search (`detail.py`). If there are many kinds of them, one search with all
their fields comes first. It is too large to finish, but its walks refute most of the false ones for the price of one search.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace

from kubeproof.conformance.manifests.model.detail import (
    EARLY_JOBS,
    STALE_BUDGETS,
    Detail,
    add_controller_reads,
    find_detail,
    tells_nodes_apart,
)
from kubeproof.conformance.manifests.model.world.traits import Reductions
from kubeproof.conformance.manifests.model.world.world import Scope
from kubeproof.conformance.manifests.search.blind_spots import find_blind_spot, find_omission, list_unchanged_fields
from kubeproof.conformance.manifests.search.cases import only_counts
from kubeproof.conformance.manifests.search.examination import FIRST_EFFORT, Examination, examine, merge_examinations, sample
from kubeproof.conformance.manifests.search.orders import Orders
from kubeproof.conformance.manifests.search.places import counts_places
from kubeproof.conformance.manifests.search.pod_counts import holds_for_all_counts
from kubeproof.conformance.manifests.search.ready_bounds import restrict_to_ready_pods
from kubeproof.conformance.manifests.simplifications import UNCHANGED_TEMPLATE
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.invariants import Invariant

SEPARATE_MAX = 8
"""If there would be more searches, walks with all invariants come first. Their counterexamples are longer."""
EFFORTS_MAX = 4
"""So many searches get the whole effort each. More of them share that."""


def decide_invariants(
    scope: Scope, names: Collection[str], units: int, limits: Limits, reductions: Reductions
) -> list[Examination]:
    """Return the examinations of some invariants in a scope."""
    parts = []
    searched = []
    for invariant in scope.inventory.problem.invariants:
        if invariant.name not in names:
            continue
        if gap := find_blind_spot(scope, invariant):
            parts.append(Examination(frozenset([invariant.name]), gaps=(gap,)))
        elif reductions.bounds and holds_for_all_counts(scope, invariant, limits):
            parts.append(Examination(frozenset([invariant.name])))
        else:
            searched.append(invariant)
    for is_eventual in (False, True):
        invariants = [invariant for invariant in searched if invariant.is_eventual == is_eventual]
        parts += _decide(scope, invariants, units, limits, reductions)
    return parts


def _decide(
    scope: Scope, invariants: Sequence[Invariant], units: int, limits: Limits, reductions: Reductions
) -> list[Examination]:
    problem = scope.inventory.problem
    # A comparison with another version needs every offence, and its invariants mostly hold.
    is_compared = problem.old is not None or problem.tells_causes
    parts = []
    may_sample = units >= FIRST_EFFORT and not (is_compared or problem.accepted_if_slow)
    while may_sample and len(_group_by_detail(invariants)) > SEPARATE_MAX:
        joint = sample(list_scopes(scope, invariants, reductions)[0], limits, reductions)
        violated = {example.violation.property for example in joint.counterexamples}
        if joint.is_entangled or not violated:
            break
        # Another offender of a violated invariant is not worth a further search. It matters only if the first is accepted.
        reason = "the search stopped before it had found all offenders: check fewer invariants at once"
        gap = Gap(GapKind.STOPPED, reason, tuple(sorted(violated)))
        parts.append(
            replace(joint, checked=frozenset(violated), unfinished=frozenset(), crowded=joint.crowded & violated, gaps=(gap,))
        )
        invariants = [invariant for invariant in invariants if invariant.name not in violated]
    groups = _group_by_detail(invariants)
    share = max(units * EFFORTS_MAX // max(len(groups), EFFORTS_MAX), min(units, FIRST_EFFORT))
    for group in groups:
        parts += [_search(detailed, share, limits, reductions) for detailed in list_scopes(scope, group, reductions)]
    return parts


def _group_by_detail(invariants: Iterable[Invariant]) -> list[list[Invariant]]:
    groups: dict[tuple[Detail, bool, bool], list[Invariant]] = {}
    for invariant in invariants:
        reads_nodes = tells_nodes_apart(invariant)
        is_counted = counts_places(invariant) if reads_nodes else only_counts(invariant)
        groups.setdefault((find_detail([invariant]), reads_nodes, is_counted), []).append(invariant)
    return [*groups.values()]


def list_scopes(scope: Scope, invariants: Sequence[Invariant], reductions: Reductions) -> list[Scope]:
    """Return the scope of some invariants, and one in which Jobs run during the installation if that places pods differently."""
    workloads = scope.group.workloads
    detail = add_controller_reads(find_detail(invariants, is_narrowed=reductions.filters), workloads)
    if scope.traits.has_preemption_races:
        detail = detail.add(STALE_BUDGETS)
    details = [detail]
    if scope.traits.has_displacing_jobs:
        details.append(detail.add(EARLY_JOBS))
    return [Scope(scope.cluster, workloads, scope.event, invariants, each) for each in details]


def _search(scope: Scope, units: int, limits: Limits, reductions: Reductions) -> Examination:
    found = Orders(scope, units, limits, reductions).prefer_ordinary(examine(scope, units, limits, reductions))
    # If a violation needs a delay, then the states that the search omits may still hide an ordinary one.
    violated = {example.violation.property for example in found.counterexamples if not example.needs_delay}
    kept = [invariant for invariant in scope.invariants if invariant.name not in violated]
    parts = [found]
    for invariant in kept:
        if gap := find_omission(scope, invariant, found.met):
            proof = _prove_by_ready_pods(scope, invariant, found, units, limits, reductions)
            parts.append(proof or Examination(frozenset(), gaps=(gap,)))
    found = merge_examinations(parts)
    is_assumed = any(list_unchanged_fields(scope, invariant) for invariant in kept)
    return replace(found, met=found.met | {UNCHANGED_TEMPLATE}) if is_assumed else found


def _prove_by_ready_pods(
    scope: Scope, invariant: Invariant, found: Examination, units: int, limits: Limits, reductions: Reductions
) -> Examination | None:
    """Return the examination of a stronger invariant from which no state is hidden, unless there is none or it is violated."""
    stronger = restrict_to_ready_pods(invariant)
    if stronger is None or find_omission(scope, stronger, found.met):
        return None
    proof = examine(Scope(scope.cluster, scope.group.workloads, scope.event, [stronger], scope.detail), units, limits, reductions)
    return None if proof.counterexamples else proof
