"""Collects the steps that tests of refinement mappings check."""

from contextlib import suppress

from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.explore.system import Model, Transition
from kubeproof.conformance.run.limits import Limits


def explored(model: Model) -> tuple[Model, tuple[Transition, ...]]:
    """Return the model, and the local steps that its exploration takes until a property is violated."""
    exploration = Exploration(model, Limits())
    with suppress(Broken):
        exploration.run()
    return model, tuple(exploration.taken_steps())
