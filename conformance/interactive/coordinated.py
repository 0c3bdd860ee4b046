"""Presents a coordinated election, with a line for the Lease, for the controller and for each candidate."""

from __future__ import annotations

from typing import cast

from kubeproof.conformance.interactive.presenter import EnabledStep, Presenter, TrackedState
from kubeproof.conformance.interactive.views.parts import Branch, TreeView, View
from kubeproof.conformance.systems.coordinated.narration import (
    CONTROLLER,
    describe_candidate,
    describe_controller,
    describe_lease,
)
from kubeproof.conformance.systems.coordinated.state import State
from kubeproof.conformance.systems.coordinated.steps import BUDGET


class ElectionPresenter(Presenter):
    """Presents the system `coordinated-election`."""

    def make_view(self, tracked: TrackedState) -> View:
        state = _get_state(tracked)
        lines = {"Lease": describe_lease(state), CONTROLLER: describe_controller(state)}
        lines |= {candidate.name: describe_candidate(candidate) for candidate in state.candidates}
        return TreeView(components=[Branch(name=name, value=value) for name, value in lines.items()], messages=[])

    def list_exceeded(self, tracked: TrackedState, step: EnabledStep) -> list[str]:
        is_spent = _get_state(tracked).faults >= self._unbounded.bounded.bounds[BUDGET]
        return [BUDGET] if is_spent and self.is_fault(step) else []


def _get_state(tracked: TrackedState) -> State:
    return cast(State, tracked.state.locals[0])
