"""Tells which properties and goals of a design Z3 refutes, so that an exploration can say when its bounds miss that."""

from collections.abc import Collection

from kubeproof.conformance.proofs.limits import apply_limits
from kubeproof.conformance.run.limits import Limits
from kubeproof.models.logic.z3_terms import use_new_context
from kubeproof.models.typed_store import Design
from kubeproof.models.typed_store.convergence.verification import Convergence
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.search.deepening import Goal, Search
from kubeproof.models.typed_store.verification import DEEP, GLANCE, QUICK, WIDE, Verification


def list_refuted(design: Design, names: Collection[str], limits: Limits) -> list[str]:
    """Return those of the named properties and goals that the searches of `kubeproof prove` refute. Raises LimitReached."""
    if not names:
        return []
    with apply_limits(limits), use_new_context():
        outline = Outline.of(design)
        work = Verification(outline, ())
        work.prove_properties(QUICK)  # Most are true, and a proof is much cheaper than the searches.
        unsettled: list[Goal] = [each for each in outline.properties if each.name in names and not work.is_proven(each)]
        refuted: set[Goal] = set()
        for scope in (GLANCE, DEEP, WIDE) if unsettled else ():
            search = Search(outline, scope)
            while search.length < scope.writes and (goals := [each for each in unsettled if each not in refuted]):
                refuted.update(search.deepen(goals))
        if goals := [each for each in outline.goals if each.name in names]:
            refuted.update(Convergence(outline).find_stalls(goals, [*filter(work.is_proven, outline.properties)]))
    return [each.name for each in (*outline.properties, *outline.goals) if each in refuted]
