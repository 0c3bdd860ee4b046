"""Finds every single fault that causes a hazard, each with a shortest path, in the edges that a search has recorded.

A fault is a cause if one of its edges starts in a state that needs no fault, and ends in one from which the hazard needs none.
"""

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import cast

import numpy as np
from numpy.typing import NDArray

from kubeproof.conformance.explore.routes import UNREACHED, Adjacency, Routes, split_edges
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import State
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import DISCONNECT, FAULTS, Move
from kubeproof.conformance.systems.kubernetes.hazard_impact.durations import (
    lacks_evicting_taints,
    lacks_former_writes,
    lacks_lost_nodes,
    lacks_own_delays,
)


class FaultGraph:
    """The states of a search, with the edges of faults apart from the others."""

    def __init__(self, search: WholeExploration, cluster: Cluster) -> None:
        self._search = search
        self._cluster = cluster
        edges = search.found.edges
        count = len(search.found.states)
        of_faults = [(name, costs) for name, costs in edges if costs == FAULTS or name == DISCONNECT]
        self._faults = [split_edges([edges[event]]) for event in sorted(of_faults)]
        sources, targets = split_edges(edges[event] for event in sorted(edges, key=str) if event not in of_faults)
        self._from_start = Adjacency(sources, targets, count).find_routes([0])
        self._backwards = Adjacency(targets, sources, count)
        milder = [lacks_former_writes, lacks_own_delays]
        if any(name == DISCONNECT for name, _ in of_faults):
            milder += [lacks_lost_nodes, lacks_evicting_taints]
        self._milder = [search.found.evaluate(condition.__name__, condition) for condition in milder]

    def get_state(self, number: int) -> State:
        """Return the state with this number."""
        return cast(State, self._search.found.states[number])

    def generate_paths(self, harmed: NDArray[np.intp]) -> Iterator[list[Move]]:
        """Yield a path without a fault to one of these states, or else paths with each fault that is enough.

        The path with the fewest steps may wait for a timer that a longer one avoids, so those that avoid one are added.
        """
        to_harm = self._backwards.find_routes(harmed)
        if to_harm.distances[0] != UNREACHED:
            yield self._list_moves(to_harm.follow(0))
            return
        yield from self._generate_causes(to_harm)
        for is_mild in self._milder:
            if not is_mild.all():
                yield from self._generate_causes(self._backwards.find_routes(harmed[is_mild[harmed]], is_mild))

    def _generate_causes(self, to_harm: Routes) -> Iterator[list[Move]]:
        for sources, targets in self._faults:
            before = self._from_start.distances[sources]
            after = to_harm.distances[targets]
            is_cause = (before != UNREACHED) & (after != UNREACHED)
            if is_cause.any():
                source = int(sources[is_cause][np.argmin((before + after)[is_cause])])
                yield from self._strike(source, targets[is_cause & (sources == source)].tolist(), to_harm)

    def _strike(self, source: int, targets: Sequence[int], to_harm: Routes) -> Iterator[list[Move]]:
        """Yield a path for each fault from a state to these. An edge has only its move's name, which kinds of fault share."""
        numbers = {self.get_state(target): target for target in targets}
        moves = [move for move in self._cluster.list_moves(self.get_state(source)) if move.fault and move.after in numbers]
        nearest: dict[tuple[str | None, str, str], Move] = {}
        for move in sorted(moves, key=lambda move: int(to_harm.distances[numbers[move.after]])):
            nearest.setdefault((move.fault, move.name, move.task.process), move)
        prefix = self._list_moves(self._from_start.follow(source)[::-1])
        for move in nearest.values():
            yield [*prefix, move, *self._list_moves(to_harm.follow(numbers[move.after]))]

    def _list_moves(self, chain: Sequence[int]) -> list[Move]:
        return [
            next(move for move in self._cluster.list_moves(state) if move.after == after and not (move.fault or move.beyond))
            for state, after in pairwise(map(self.get_state, chain))
        ]
