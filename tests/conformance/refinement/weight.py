"""Planted bugs: what shows them, and nothing else does."""

from collections.abc import Set

from kubeproof.conformance.explore.system import Model, Transition
from kubeproof.conformance.refinement.maps import RefinementMap
from kubeproof.conformance.scenarios.refine import refine
from kubeproof.models.logic.formulas import Symbol


def require_weight(mapping: RefinementMap, model: Model, step: Transition, shows: Set[Symbol]) -> None:
    """The step is refused, and would not be if nobody looked at what shows it; each of it is enough."""
    assert refine(mapping, model, [step]).refused
    assert not refine(mapping, model, [step], ignoring=shows).refused
    for symbol in shows:
        assert refine(mapping, model, [step], ignoring=shows - {symbol}).refused
