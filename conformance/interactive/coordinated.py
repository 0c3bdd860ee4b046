"""Presents a coordinated election, with a line for the Lease, for the controller and for each candidate."""

from collections.abc import Mapping
from typing import cast

from msgspec.structs import replace

from kubeproof.conformance.explore.system import Costs
from kubeproof.conformance.interactive.presenter import Presenter, TrackedState
from kubeproof.conformance.interactive.spaces import Space
from kubeproof.conformance.interactive.views.parts import Branch, TreeView, View
from kubeproof.conformance.systems.coordinated_election.narration import (
    CONTROLLER,
    describe_candidate,
    describe_controller,
    describe_lease,
)
from kubeproof.conformance.systems.coordinated_election.state import State
from kubeproof.conformance.systems.coordinated_election.steps import BUDGET, Election


class ElectionPresenter(Presenter):
    """Presents the system `coordinated-election`."""

    def make_view(self, tracked: TrackedState) -> View:
        state = _get_state(tracked)
        lines = {"Lease": describe_lease(state), CONTROLLER: describe_controller(state)}
        lines |= {candidate.name: describe_candidate(candidate) for candidate in state.candidates}
        return TreeView(components=[Branch(name=name, value=value) for name, value in lines.items()], messages=[])

    def start(self) -> TrackedState:
        return super().start()._replace(budgets=self._unbounded.bounded.bounds)

    def make_example(self) -> str:
        return 'state["election"].lease.preferred_holder != ""'

    def build_space(self, tracked: TrackedState, budgets: Mapping[str, int]) -> Space:
        first = _get_state(tracked)
        scenario = self._unbounded.scenario
        model = replace(scenario, size=scenario.size | {BUDGET: first.faults + budgets[BUDGET]}).model()

        def expand(state: State) -> list[tuple[Costs, State]]:
            return [(move.costs, move.after) for move in cast(Election, model.system).list_moves(state) if not move.beyond]

        return Space(model, first, expand, lambda state: tracked.state._replace(locals=(state,)), budgets)


def _get_state(tracked: TrackedState) -> State:
    return cast(State, tracked.state.locals[0])
