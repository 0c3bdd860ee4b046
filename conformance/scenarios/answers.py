"""Gives each hazard that a search of a failover has reached its answer, from the states and edges that the search has kept."""

from collections.abc import Sequence
from contextlib import suppress
from functools import cached_property, partial
from typing import NamedTuple, cast

import numpy as np
from msgspec.structs import replace

from kubeproof.conformance.explore import plain
from kubeproof.conformance.explore.graph import Way
from kubeproof.conformance.explore.system import Action, Event, Model, Property
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.details.exploration import HazardAnswer, HazardCause, HazardRecovery
from kubeproof.conformance.run.settings.configuration import convert
from kubeproof.conformance.scenarios import recorded
from kubeproof.conformance.scenarios.election_answers import ElectionAnswers
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.coordinated_election.steps import Election
from kubeproof.conformance.systems.election import takeover
from kubeproof.conformance.systems.election.failover_time import compute_shortest_pause
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import GivenPlane
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import State
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import Move
from kubeproof.conformance.systems.kubernetes.hazard_impact.answering import answer_path, omit_unproven
from kubeproof.conformance.systems.kubernetes.hazard_impact.endings import Endings
from kubeproof.conformance.systems.kubernetes.hazard_impact.extents import measure_extent
from kubeproof.conformance.systems.kubernetes.hazard_impact.merging import merge_answers
from kubeproof.conformance.systems.kubernetes.hazard_impact.paths import FaultGraph
from kubeproof.conformance.systems.kubernetes.hazard_impact.recovery import IRREVERSIBLE, OF_ONE_STEP, UNKNOWN, Aftermath


class Answers:
    """The answers of one search. Once a limit is reached, an answer is only about the shortest path."""

    def __init__(self, scenario: Scenario, search: WholeExploration, limits: Limits) -> None:
        self._search = search
        self._model = search.model
        self._limits = limits
        self._bugs = scenario.bugs
        self._cluster = cast(Cluster, search.model.system)
        self._aftermath = Aftermath(
            self._cluster.list_moves, self._cluster.settings.workload, convert(scenario.plane, GivenPlane)
        )

    @cached_property
    def _graph(self) -> FaultGraph:
        return FaultGraph(self._search, self._cluster)

    @cached_property
    def _endings(self) -> Endings:
        return Endings(self._search)

    def find(self, id_: str, shortest: Way) -> tuple[HazardAnswer, Way]:
        """Return the answer for a hazard, and the path to show: a short one, without a needless or merely restated fault."""
        hazard = next(each for each in (*self._model.observable, *self._model.always) if each.id == id_)
        paths = [self._list_moves(shortest)]
        of_states = []
        with suppress(LimitReached):
            self._limits.check()
            harmed = np.flatnonzero(~self._search.found.evaluate(hazard.id, hazard.holds))
            paths += self._graph.generate_paths(harmed)
            of_states.append(self._survey(hazard, harmed.tolist()))
        paths.sort(key=len)
        of_paths = [answer_path(hazard, path, self._cluster.settings, self._aftermath) for path in paths]
        answer = merge_answers([*of_paths, *of_states])
        answer.is_complete = bool(of_states) and self._search.is_complete
        omit_unproven(answer, self._cluster.settings, self._bugs)
        shown = None
        for path, own in zip(paths, of_paths, strict=True):
            (cause,) = own.causes
            if any(cause is selected for selected in answer.causes):
                cause.key_steps = _list_key_steps(self._model, self._make_way(path))
            is_needed = any(cause.faults == selected.faults for selected in answer.causes)
            if shown is None and is_needed and own.restates_fault == answer.restates_fault:
                shown = self._make_way(path)
        return answer, shown or shortest

    def _survey(self, hazard: Property, harmed: Sequence[int]) -> HazardAnswer:
        """Return what all states of a hazard add to its paths. It may heal after the shortest ones, and stay after another."""
        answer = HazardAnswer([], restates_fault=True)
        answer.extent = measure_extent(hazard.id, self._cluster.settings, map(self._graph.get_state, harmed))
        if hazard.id not in (*IRREVERSIBLE, takeover.TWO_LEADERS):  # A former leader always exits at its deadline.
            answer.recovery = self._assess_worst(hazard, harmed)
        return answer

    def _assess_worst(self, hazard: Property, harmed: Sequence[int]) -> HazardRecovery:
        is_healed = partial(self._aftermath.is_healed, hazard) if hazard.id in OF_ONE_STEP else hazard.holds
        worst = self._endings.find_worst(harmed, self._search.found.evaluate(hazard.id, is_healed))
        recovery = self._aftermath.assess(hazard, self._graph.get_state(worst.number))
        if recovery.heals and not worst.can_heal:  # A bound of the search has cut that run off, and perhaps others.
            return replace(recovery, heals=None, seconds=None, outcome=UNKNOWN)
        return recovery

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


class OperatorAnswers(NamedTuple):
    """The answer for the Lease of an operator, whose few states are searched again with each fault alone."""

    scenario: Scenario

    def find(self, id_: str, shortest: Way) -> tuple[HazardAnswer, Way]:
        """Return the answer for two leaders, and the path to show: that of a partition if there is one."""
        options = self.scenario.options
        timing = cast(takeover.Takeover, self.scenario.model().system).timing
        kinds = str(options.get("fault", ",".join(takeover.FAULTS))).split(",")
        seconds = float(compute_shortest_pause(timing))
        reason = f"it must outlast the Lease of {float(timing.lease_duration):g} s, which may be a retry period old"
        overlaps = {takeover.PAUSE: timing.renew_deadline, takeover.PARTITION: takeover.find_overlap(timing)}
        answers = []
        way = shortest
        for kind, overlap in overlaps.items():
            if kind not in kinds or overlap is None:
                continue
            model = replace(self.scenario, options=options | {"fault": kind}, forbid=[]).model()
            search = WholeExploration(model, Limits())
            search.run()
            way = search.find_path_to_witness(id_)
            cause = HazardCause([kind], _list_key_steps(model, way), seconds, reason)
            recovery = HazardRecovery(True, float(overlap), "heals")
            answers.append(HazardAnswer([cause], restates_fault=kind == takeover.PAUSE, recovery=recovery))
        return merge_answers(answers), way


AnyAnswers = Answers | OperatorAnswers | ElectionAnswers


def prepare_answers(scenario: Scenario, search: WholeExploration, limits: Limits) -> AnyAnswers:
    """Return what answers the hazards of a search of a workload, of an operator's Lease, or of a coordinated election."""
    if scenario.system == takeover.SYSTEM:
        return OperatorAnswers(scenario)
    if isinstance(search.model.system, Election):
        return ElectionAnswers(search)
    return Answers(scenario, search, limits)


def _list_key_steps(model: Model, way: Way) -> list[str]:
    return [step.gist for step in recorded.narrate_path(model, way) if step.gist]
