"""Gives each hazard that a search of a failover has reached its answer, from the states and edges that the search has kept."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from functools import cached_property
from typing import cast

import numpy as np

from kubeproof.conformance.explore import plain
from kubeproof.conformance.explore.graph import Way
from kubeproof.conformance.explore.system import Action, Event, Property
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.configuration import convert
from kubeproof.conformance.run.details.exploration import HazardAnswer
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.scenarios import recorded
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.kubernetes.harm.answering import answer_path
from kubeproof.conformance.systems.kubernetes.harm.extents import measure_extent
from kubeproof.conformance.systems.kubernetes.harm.merging import merge_answers
from kubeproof.conformance.systems.kubernetes.harm.paths import FaultGraph
from kubeproof.conformance.systems.kubernetes.harm.recovery import Aftermath
from kubeproof.conformance.systems.kubernetes.model.failover.given_plane import GivenPlane
from kubeproof.conformance.systems.kubernetes.model.failover.state import State
from kubeproof.conformance.systems.kubernetes.model.failover.steps import Move
from kubeproof.conformance.systems.kubernetes.model.failover.system import Cluster


class Answers:
    """The answers of one search. Once a limit is reached, an answer is only about the shortest path."""

    def __init__(self, scenario: Scenario, search: WholeExploration, limits: Limits) -> None:
        self._search = search
        self._model = search.model
        self._limits = limits
        self._cluster = cast(Cluster, search.model.system)
        self._aftermath = Aftermath(
            self._cluster.list_moves, self._cluster.settings.workload, convert(scenario.plane, GivenPlane)
        )

    @cached_property
    def _graph(self) -> FaultGraph:
        return FaultGraph(self._search, self._cluster)

    def find(self, id_: str, shortest: Way) -> tuple[HazardAnswer, Way]:
        """Return the answer for a hazard, and the path to show: a short one, without a needless or merely restated fault."""
        hazard = next(each for each in (*self._model.observable, *self._model.always) if each.id == id_)
        paths = [self._list_moves(shortest)]
        of_states = []
        with suppress(LimitReached):
            self._limits.check()
            harmed = np.flatnonzero(~self._search.found.evaluate(hazard.id, hazard.holds))
            paths += self._graph.generate_paths(harmed)
            of_states.append(self._survey(hazard, harmed.tolist(), self._graph.find_resting(harmed)))
        paths.sort(key=len)
        of_paths = [answer_path(hazard, path, self._cluster.settings, self._aftermath) for path in paths]
        answer = merge_answers([*of_paths, *of_states])
        answer.is_complete = bool(of_states) and self._search.is_complete
        shown = []
        for path, own in zip(paths, of_paths, strict=True):
            (cause,) = own.causes
            if any(cause is selected for selected in answer.causes):
                way = self._make_way(path)
                cause.key_steps = [step.gist for step in recorded.narrate_path(self._model, way) if step.gist]
                if own.restates_fault == answer.restates_fault:
                    shown.append(way)
        return answer, next(iter(shown), shortest)

    def _survey(self, hazard: Property, harmed: Sequence[int], resting: Sequence[State]) -> HazardAnswer:
        """Return what all states of a hazard add to its paths. It may heal after the shortest ones, and stay after another."""
        answer = HazardAnswer([], restates_fault=True)
        answer.extent = measure_extent(hazard.id, self._cluster.settings, map(self._graph.get_state, harmed))
        if resting:
            answer.recovery = self._aftermath.assess(hazard, resting[0], ())
        return answer

    def _get_move(self, state: plain.GlobalState, action: Action) -> Move:
        return self._cluster.get_move(cast(State, state.locals[0]), cast(Event, action.taken[0].cause))

    def _list_moves(self, way: Way) -> list[Move]:
        states = [plain.make_initial_state(self._model), *[state for _, state in way]]
        return [self._get_move(state, action) for state, (action, _) in zip(states, way, strict=False)]

    def _make_way(self, path: Sequence[Move]) -> Way:
        way: Way = []
        state = plain.make_initial_state(self._model)
        for move in path:
            successors = plain.generate_successors(self._model, state)
            way.append(next((action, after) for action, after in successors if self._get_move(state, action) == move))
            state = way[-1][1]
        return way
