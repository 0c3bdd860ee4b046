"""Shortest counterexamples: a second search numbers the states and records the parent of each."""

from __future__ import annotations

from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.explore.graph import Way, decoded, way_along, way_to
from kubeproof.conformance.explore.system import Model, Property
from kubeproof.conformance.run.limits import Limits


def shortest(model: Model, limits: Limits) -> tuple[Property, Way]:
    """A property that does not hold, and a shortest path to a state that violates it; empty if the first state does."""
    exploration = Exploration(model, limits, numbered=True)
    try:
        exploration.search()
    except Broken as broken:
        assert isinstance(broken.property, Property)
        return broken.property, way_to(exploration, broken.state)
    raise AssertionError("the second search finds no violation")


__all__ = ["Way", "decoded", "shortest", "way_along", "way_to"]
