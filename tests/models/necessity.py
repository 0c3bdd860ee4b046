"""Whether the hypotheses of a specification are more than labels: each has a mechanism, and each use a counterexample."""

from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.logic.necessity import find_needed, list_declared_unmet
from kubeproof.models.logic.specification import Property, Specification
from kubeproof.models.logic.theorems import Theorem


def list_labels(spec: Specification) -> list[Hypothesis]:
    """Return the unmet hypotheses that stand for nothing in the specification."""
    return [each for each in spec.list_own_hypotheses() if each.unmet and each not in spec.mechanisms]


def list_unjustified(spec: Specification) -> list[tuple[str, Hypothesis]]:
    """Return each promised property with each of its unmet hypotheses without which no counterexample is declared."""
    shown = {(mutant.breaks, find_needed(spec, mutant)) for mutant in spec.mutants.values()}
    claims: list[Property | Theorem] = [*spec.properties.values(), *spec.theorems.values()]
    pairs = [(claim.name, hypothesis) for claim in claims if claim.source for hypothesis in list_declared_unmet(spec, claim)]
    return [pair for pair in pairs if pair not in shown]
