"""Checks that the assumptions of a theorem do not contradict each other, since then its premises would hold for no reason."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from kubeproof.models.logic.counterexamples import InSmallUniverses
from kubeproof.models.logic.formulas import FALSE
from kubeproof.models.logic.obligations import Obligation, obligation
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.theorems import Shape, Theorem


def list_impossible(spec: Specification, limit_s: float) -> Iterator[str]:
    """Yield what a proof of liveness speaks of, but what no small universe has. Raises TimeoutError."""
    universes = InSmallUniverses(spec, spec.universes)
    for theorem in spec.theorems.values():
        if theorem.shape is not Shape.CHOOSES and theorem.part is None:
            for what, impossible in _list_denials(spec, theorem):
                if universes.search([impossible], limit_s, shrinks=False) is None:
                    yield f"{what} under the assumptions of {theorem.name}"


def _list_denials(spec: Specification, theorem: Theorem) -> Iterator[tuple[str, Obligation]]:
    yield "a state without the goal", replace(obligation(spec, f"exists: {theorem.name}"), goal=theorem.goal)
    for helper in theorem.helpful:
        lowers = obligation(spec, f"lowers {helper}: {theorem.name}")
        # The last helpful step ends the wait. One that changes the inputs of a part may undo that part's goal for a while.
        ended = {"given waits afterwards", *(f"given stable {lemma.name} afterwards" for lemma in theorem.lemmas if lemma.part)}
        hypotheses = {name: formula for name, formula in lowers.hypotheses.items() if name not in ended}
        yield f"a helpful step of {helper}", replace(lowers, hypotheses=hypotheses, goal=FALSE)
