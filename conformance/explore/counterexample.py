"""Finds a shortest counterexample after a search has reported a violation.

To save memory, the normal search keeps only a hash of each visited state, so it cannot tell how the bad state was reached. This
module repeats the search and records the parent of every state. The search is breadth-first, so the chain of parents is a
shortest path.
"""

from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.explore.graph import Way, decoded, way_along, way_to
from kubeproof.conformance.explore.system import Model, Property
from kubeproof.conformance.run.limits import Limits


def shortest(model: Model, limits: Limits) -> tuple[Property, Way]:
    """Return a violated property, and a shortest path to a state that violates it. The path to the initial state is empty."""
    exploration = Exploration(model, limits, numbered=True)
    try:
        exploration.search()
    except Broken as broken:
        assert isinstance(broken.property, Property)
        return broken.property, way_to(exploration, broken.state)
    raise AssertionError("the second search finds no violation")


__all__ = ["Way", "decoded", "shortest", "way_along", "way_to"]
