"""Whether the hypotheses of a specification are more than labels: each has a mechanism, and each use a counterexample."""

from kubeproof.models.logic.hypotheses import Hypothesis, select_named
from kubeproof.models.logic.specification import Mutant, Property, Specification
from kubeproof.models.logic.theorems import Theorem


def list_labels(spec: Specification) -> list[Hypothesis]:
    """Return the unmet hypotheses that stand for nothing in the specification."""
    return [each for each in spec.list_own_hypotheses() if each.unmet and each not in spec.mechanisms]


def list_declared_unmet(spec: Specification, claim: Property | Theorem) -> list[Hypothesis]:
    """Return the unmet hypotheses of a claim, without those that it only inherits."""
    return [each for each in select_named((*spec.hypotheses, *claim.assumes)) if each.unmet]


def list_unjustified(spec: Specification) -> list[tuple[str, Hypothesis]]:
    """Return each promised property with each of its unmet hypotheses without which no counterexample is declared."""
    shown = {(mutant.breaks, find_needed(spec, mutant)) for mutant in spec.mutants.values()}
    claims: list[Property | Theorem] = [*spec.properties.values(), *spec.theorems.values()]
    pairs = [(claim.name, hypothesis) for claim in claims if claim.source for hypothesis in list_declared_unmet(spec, claim)]
    return [pair for pair in pairs if pair not in shown]


def find_needed(spec: Specification, mutant: Mutant) -> Hypothesis | None:
    """Return the hypothesis that a mutant shows to be needed: it has a run, and differs in nothing but that hypothesis."""
    if mutant.script is None or mutant.actions:
        return None
    changed = {*mutant.lacks, *map(spec.find_hypothesis, mutant.without)}
    changed.update(spec.axioms.get(axiom.name, axiom).under for axiom in mutant.axioms)
    return changed.pop() if len(changed) == 1 else None
