"""Searches in which only a specification judges the steps."""

from dataclasses import replace

from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.refine import find_refinement_map, refine


def explore_unchecked(model):
    """Explore a cluster without its own properties, which would end the search at a planted bug."""
    model = replace(model, always=(), recoverable=(), eventually=())
    exploration = (WholeExploration if model.is_whole else Exploration)(model, Limits())
    exploration.run()
    return exploration


def find_rejections(specification, exploration):
    """Return the reasons for which a specification rejects steps of a search."""
    mapping = find_refinement_map(specification, exploration.model)
    return {each.why.reason for each in refine(mapping, exploration.model, exploration.taken_steps()).refused}
