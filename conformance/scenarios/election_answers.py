"""Gives each hazard of a coordinated election its causes and its end, from the edges that its search has kept."""

from collections.abc import Iterator, Sequence
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from kubeproof.conformance.explore.graph import Way, replay_states
from kubeproof.conformance.explore.plain import make_initial_state
from kubeproof.conformance.explore.routes import UNREACHED, Adjacency, Numbers, Routes, split_edges
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.results.details.exploration import HazardAnswer, HazardCause, HazardRecovery
from kubeproof.conformance.scenarios import recorded
from kubeproof.conformance.systems.coordinated_election.properties import PERMANENT
from kubeproof.conformance.systems.coordinated_election.steps import ALL_FAULTS, BUDGET

HEALING_S = {"election_stalled": 300.0, "two_leaders_by_clock": 10.0, "deposed_leader": 25.0}
"""With the default durations, these wait for the renewal of a LeaseCandidate, for the renew deadline, and for an election."""


class ElectionAnswers:
    """The answers of one search. If that has stopped early, an answer is only about the shortest path."""

    def __init__(self, search: WholeExploration) -> None:
        self._search = search
        self._model = search.model

    def find(self, id_: str, shortest: Way) -> tuple[HazardAnswer, Way]:
        """Return the answer for a hazard, and the path to show."""
        is_complete = self._search.is_complete
        singles = [*self._generate_single_causes(id_)] if is_complete else []
        paths = singles or [([action.name for action, _ in shortest if action.name in ALL_FAULTS], shortest)]
        answer = HazardAnswer([HazardCause(faults, self._list_steps(way)) for faults, way in paths], is_complete=is_complete)
        if id_ in PERMANENT or (is_complete and any(self._may_get_stuck(way) for _, way in paths)):
            answer.recovery = HazardRecovery(False, outcome="no leader is ever elected", repair="restart the Lease's holder")
        elif is_complete:
            answer.recovery = HazardRecovery(True, HEALING_S[id_], "heals")
        return answer, shortest

    @cached_property
    def _ordinary_edges(self) -> tuple[Numbers, Numbers]:
        return split_edges(group for (_, costs), group in self._search.found.edges.items() if costs is None)

    @cached_property
    def _to_stuck(self) -> Routes:
        return self._route_to(np.concatenate([*map(self._select_harmed, PERMANENT)]))

    def _select_harmed(self, id_: str) -> NDArray[np.intp]:
        hazard = next(each for each in (*self._model.observable, *self._model.always) if each.id == id_)
        return np.flatnonzero(~self._search.found.evaluate(id_, hazard.holds))

    def _route_to(self, numbers: NDArray[np.intp]) -> Routes:
        sources, targets = self._ordinary_edges
        return Adjacency(targets, sources, len(self._search.found.states)).find_routes(numbers)

    def _generate_single_causes(self, id_: str) -> Iterator[tuple[list[str], Way]]:
        found = self._search.found
        from_start = Adjacency(*self._ordinary_edges, len(found.states)).find_routes([0])
        to_harm = self._route_to(self._select_harmed(id_))
        for kind in sorted(name for name, costs in found.edges if costs == BUDGET):
            sources, targets = split_edges([found.edges[kind, BUDGET]])
            before = from_start.distances[sources]
            after = to_harm.distances[targets]
            causes = np.flatnonzero((before != UNREACHED) & (after != UNREACHED))
            if len(causes):
                edge = causes[np.argmin((before + after)[causes])]
                chain = [*reversed(from_start.follow(int(sources[edge]))), *to_harm.follow(int(targets[edge]))]
                yield [kind], self._make_way(chain)

    def _make_way(self, chain: Sequence[int]) -> Way:
        first = make_initial_state(self._model)
        return replay_states(self._model, (first._replace(locals=(self._search.found.states[number],)) for number in chain))

    def _may_get_stuck(self, way: Way) -> bool:
        """Whether any order of the steps after a path leaves no leader permanently, without a further fault."""
        _, end = way[-1]
        numbers = np.flatnonzero(self._to_stuck.distances != UNREACHED).tolist()
        return any(self._search.found.states[number] == end.locals[0] for number in numbers)

    def _list_steps(self, way: Way) -> list[str]:
        return [step.sentence for step in recorded.narrate_path(self._model, way)]
