"""Finds the state from which a harm is hardest to end, among all that follow a hazard in a search.

One run that heals says nothing about another way to the hazard, or another order of the later steps.
"""

from typing import NamedTuple

import numpy as np
from numpy.typing import ArrayLike

from kubeproof.conformance.explore.routes import UNREACHED, Adjacency, Mask, split_edges
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.systems.kubernetes.failover_model.checks.work_queue import RESYNC


class Ending(NamedTuple):
    """The number of a state, and whether any steps lead from it to one without the harm."""

    number: int
    can_heal: bool


class Endings:
    """The edges of a search that take no fault, no user and no resync."""

    def __init__(self, search: WholeExploration) -> None:
        found = search.found
        events = sorted(name for name, costs in found.edges if costs is None and name != RESYNC)
        sources, targets = split_edges(found.edges[name, None] for name in events)
        self._forwards = Adjacency(sources, targets, len(found.states))
        self._backwards = Adjacency(targets, sources, len(found.states))
        self._is_open = np.arange(len(found.states)) >= search.unexpanded.start

    def find_worst(self, harmed: ArrayLike, is_healed: Mask) -> Ending:
        """Return a state after the `harmed` ones that cannot heal, or else the one that needs the most steps for that."""
        following = np.flatnonzero(self._forwards.find_routes(harmed, ~is_healed).distances != UNREACHED)
        distances = self._backwards.find_routes(np.flatnonzero(is_healed | self._is_open)).distances[following]
        if len(lasting := following[distances == UNREACHED]):
            return Ending(int(lasting[0]), can_heal=False)
        return Ending(int(following[distances.argmax()]), can_heal=True)
