"""The unmet hypotheses that a claim declares, and the mutants which show that it needs them."""

from kubeproof.models.logic.hypotheses import Hypothesis, select_named
from kubeproof.models.logic.specification import Mutant, Property, Specification
from kubeproof.models.logic.theorems import Theorem


def list_declared_unmet(spec: Specification, claim: Property | Theorem) -> list[Hypothesis]:
    """Return the unmet hypotheses of a claim, without those that it only inherits."""
    return [each for each in select_named((*spec.hypotheses, *claim.assumes)) if each.unmet]


def find_needed(spec: Specification, mutant: Mutant) -> Hypothesis | None:
    """Return the hypothesis that a mutant shows to be needed: it has a run, and differs in nothing but that hypothesis."""
    if mutant.script is None or mutant.actions:
        return None
    changed = {*mutant.lacks, *map(spec.find_hypothesis, mutant.without)}
    changed.update(spec.axioms.get(axiom.name, axiom).under for axiom in mutant.axioms)
    return changed.pop() if len(changed) == 1 else None
