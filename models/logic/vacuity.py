"""Checks that the assumptions of a theorem can be met, by states and by a run. Otherwise it would hold for no reason."""

from collections.abc import Iterator
from dataclasses import replace

from kubeproof.models.logic.counterexamples import InSmallUniverses
from kubeproof.models.logic.deadline import check_time
from kubeproof.models.logic.fair_runs import search_lasso
from kubeproof.models.logic.formulas import FALSE, Real
from kubeproof.models.logic.lassos import find_lasso
from kubeproof.models.logic.obligations import Obligation, obligation
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.theorems import Shape, Theorem

SEARCH_S = 20.0


def list_without_run(spec: Specification, limit_s: float) -> Iterator[str]:
    """Yield the published theorems for which no run is found that meets the assumptions, and lacks the goal for a while."""
    for theorem in spec.theorems.values():
        if theorem.source and theorem.is_claim and not _has_run(spec, theorem, limit_s):
            yield theorem.name


def _has_run(spec: Specification, theorem: Theorem, limit_s: float) -> bool:
    own_first = sorted(spec.witnesses.values(), key=lambda witness: witness.theorem != theorem.name)
    scripts = (witness.script for witness in own_first if witness.theorem)
    if any(find_lasso(spec, theorem, script, limit_s, misses=False) for script in scripts):
        return True
    assumptions = theorem.assumptions
    classes = (each for action in assumptions.list_fair_actions(spec) for each in assumptions.class_parameters(action))
    may_block = any(fair.despite for fair in assumptions.fair.values())
    if not assumptions.stable and not may_block and all(each.sort is not Real for each in classes):
        # Fairness alone excludes no finite run: it can go on with the fair classes in turn (machine closure; Abadi and Lamport).
        theorem = replace(theorem, assumptions=replace(assumptions, fair={}))
    return search_lasso(spec, theorem, SEARCH_S, check_time, misses=False) is not None


def list_impossible(spec: Specification, limit_s: float) -> Iterator[str]:
    """Yield what a proof of liveness speaks of, but what no small universe has. Raises TimeoutError."""
    universes = InSmallUniverses(spec, spec.universes)
    for theorem in spec.theorems.values():
        if theorem.shape is not Shape.CHOOSES and theorem.part is None:
            for what, impossible in _list_denials(spec, theorem):
                if universes.search([impossible], limit_s, shrinks=False) is None:
                    yield f"{what} under the assumptions of {theorem.name}"


def _list_denials(spec: Specification, theorem: Theorem) -> Iterator[tuple[str, Obligation]]:
    # The lemmas of a corollary imply its goal, so any state has to do.
    goal = FALSE if theorem.lemmas and not theorem.helpful else theorem.goal
    yield "a state without the goal", replace(obligation(spec, f"exists: {theorem.name}"), goal=goal)
    for helper in theorem.helpful:
        lowers = obligation(spec, f"lowers {helper}: {theorem.name}")
        # The last helpful step ends the wait. One that changes the inputs of a part may undo that part's goal for a while.
        ended = {"given waits afterwards", *(f"given stable {lemma.name} afterwards" for lemma in theorem.lemmas if lemma.part)}
        hypotheses = {name: formula for name, formula in lowers.hypotheses.items() if name not in ended}
        yield f"a helpful step of {helper}", replace(lowers, hypotheses=hypotheses, goal=FALSE)
