"""Confirms on concrete objects that nothing has to be written after a run. search.py has the same rules for the solver."""

from typing import NamedTuple

from kubeproof.models.typed_store.convergence.calm import Continuation, Moment, is_reported, list_changes
from kubeproof.models.typed_store.convergence.roles import find_contested, list_persistent, needs_event, requeues
from kubeproof.models.typed_store.decisions import Decision, Ending
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.replay import History, is_same_object


class Stall(NamedTuple):
    """A run after which the garbage collector has no work, and the controller has none or does not notice it."""

    run: History
    noticed: int
    """No watch reports a write after so many."""
    ending: Ending | None = None
    """How the last reconcile has ended, if that is why the controller does not run again."""


def confirm_stall(outline: Outline, run: History) -> Stall | None:
    """Return why a run can end here, or None if some decision must still be taken."""
    persistent = list_persistent(outline)
    waiting = [*filter(needs_event, persistent)]

    def list_possible(decisions: list[Decision], time: int) -> list[Decision]:
        return [*filter(Moment(outline, Continuation(run, time)).can_take, decisions)]

    time = len(run.moves)
    if list_possible([each for each in persistent if each not in waiting], time):
        return None
    while possible := list_possible(waiting, time):
        time -= 1
        if time < 0 or is_reported(outline, run, time):
            return None
        decision = run.moves[time].step.decision
        if needs_event(decision):
            start = _find_silent_reconcile(outline, run, time)
            if start is None or decision in possible or set(list_possible(waiting, start)) - {decision}:
                return None
            return Stall(run, start, Ending.SUCCESS)
        if _makes_all_conflict(outline, run, time, waiting):
            return Stall(run, time, Ending.CONFLICT)
    return Stall(run, time)


def _find_silent_reconcile(outline: Outline, run: History, position: int) -> int | None:
    """Return where the reconcile starts that ends with a write, unless the controller runs again after it."""
    step = run.moves[position].step
    if requeues(step.decision) or step.write is not step.decision.operations[-1]:
        return None
    while (previous := run.moves[position].continues) is not None:
        if previous != position - 1 or is_reported(outline, run, previous):
            return None
        position = previous
    return position


def _makes_all_conflict(outline: Outline, run: History, position: int, waiting: list[Decision]) -> bool:
    """Whether the controller had work before a write, all of which then ends in conflicts that it does not retry."""
    before = Moment(outline, Continuation(run, position))
    conflicts = []
    for decision in waiting:
        target = find_contested(decision)
        for _, other in before.list_reconciles(decision):
            conflicts.append(target is not None and is_same_object(other.bindings[position][target], run.versions[position]))
    return bool(conflicts and all(conflicts) and list_changes(run, position))
