"""Puts the steps and states of a model into words and views. `failover` has the same for the failover model."""

from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.explore import plain
from kubeproof.conformance.explore.plain import GlobalState, Reached
from kubeproof.conformance.explore.system import (
    DROP,
    DUPLICATE,
    LINK,
    MESSAGES,
    Action,
    Label,
    Local,
    Model,
    Narrated,
    list_budget_names,
)
from kubeproof.conformance.interactive.conditions import compile_tree_condition, make_example
from kubeproof.conformance.interactive.screen import Goal
from kubeproof.conformance.interactive.search import Proof
from kubeproof.conformance.interactive.spaces import Space, admit_messages, build_plain_space, name_bounds
from kubeproof.conformance.interactive.views.parts import View
from kubeproof.conformance.interactive.views.raft import is_raft, make_raft_view
from kubeproof.conformance.interactive.views.tree import Trees, shorten
from kubeproof.conformance.scenarios import recorded
from kubeproof.conformance.scenarios.by_hand import MoveNumber, UnboundedModel
from kubeproof.conformance.scenarios.own_model import is_own
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import Names

LINE_LENGTH = 160
NETWORK = "network"


class TrackedState(NamedTuple):
    """A state, with what the path to it has `used` and has left of the `budgets`, and what the next sentence depends on."""

    state: GlobalState
    budgets: Mapping[str, int]
    names: Names | None = None
    used: frozenset[str] = frozenset()
    history: tuple[tuple[tuple[Local, ...], Action], ...] = ()


class EnabledStep(NamedTuple):
    """A move that is enabled, with its action and the state that it leads to."""

    number: MoveNumber
    move: plain.Move
    reached: Reached


class Presenter:
    """Presents any model."""

    def __init__(self, unbounded: UnboundedModel) -> None:
        self._unbounded = unbounded
        self._model = unbounded.model
        self._trees = Trees(unbounded.model)

    def start(self) -> TrackedState:
        """Return the first state. A budget that only stepping by hand has is 0."""
        limits = {name: self._unbounded.bounded.budgets.get(name, 0) for name in self._model.budgets}
        budgets = {name: left for name, left in limits.items() if left is not None}
        return TrackedState(plain.make_initial_state(self._model), budgets)

    def reword(self, goal: Goal, step: EnabledStep) -> Goal:  # noqa: ARG002
        """Return a reached goal with a sentence that fits the state after the last step."""
        return goal

    def explain(self, goal: Goal, steps: Sequence[EnabledStep]) -> Goal:  # noqa: ARG002
        """Return a goal that these steps have reached, with what the model knows of its causes and its end."""
        return goal

    def follow(self, tracked: TrackedState, step: EnabledStep) -> TrackedState:
        """Return the state after a step."""
        action, state = step.reached
        costs = list_budget_names(step.move.costs)
        budgets = {name: max(0, left - costs.count(name)) for name, left in tracked.budgets.items()}
        # A user's `narrate` may depend on the whole path. The shipped ones do not.
        history = (*tracked.history, (tracked.state.locals, action)) if is_own(self._unbounded.scenario.system) else ()
        return TrackedState(state, budgets, used=tracked.used.union(costs), history=history)

    def make_view(self, tracked: TrackedState) -> View:
        """Return the view of a state."""
        if is_raft(self._model):
            return make_raft_view(self._model, self._trees, tracked.state)
        return self._trees.make_view(tracked.state)

    def narrate(self, tracked: TrackedState, step: EnabledStep) -> Narrated:
        """Return the whole sentence of a step."""
        model = self._model
        action, _ = step.reached
        if model.narrate is not None:
            return model.narrate((*tracked.history, (tracked.state.locals, action)))[-1]
        return Narrated(model.component_names[action.component], self.describe_outcome(tracked, step))

    def label(self, tracked: TrackedState, steps: Sequence[EnabledStep]) -> list[Label]:
        """Return a line for each step."""
        labels = []
        for step in steps:
            if self._model.narrate is None:
                actor, headline = self._word_move(step)
                headline += self._word_result(tracked, step)
            else:
                narrated = self.narrate(tracked, step)
                actor = narrated.actor
                headline = narrated.headline or narrated.sentence
            labels.append(Label(actor, shorten(headline, LINE_LENGTH)))
        return labels

    def _word_move(self, step: EnabledStep) -> tuple[str, str]:
        """Return the actor and the words for a step of a model without sentences."""
        move = step.move
        actor = self._model.component_names[step.reached[0].component]
        if move.under_way is not None:
            body = self._model.describe(move.under_way.message.body)
            if move.name == plain.RECEIVE:
                return actor, f"{actor} receives {body}"
            return NETWORK, f"the network {move.name}s {body} to {actor}"
        if len(move.events) > 1:
            actors = [self._model.component_names[component] for component, _ in move.events]
            actor = "all" if len(actors) == len(self._model.component_names) else ", ".join(actors)
            return actor, f"{actor}: {move.name}"
        argument = move.events[0][1].argument
        return actor, f"{actor}: {move.name}" if argument is None else f"{actor}: {move.name} {argument}"

    def _word_result(self, tracked: TrackedState, step: EnabledStep) -> str:
        """Return the new state of the one component that starts a step, if the model has words for it."""
        action, after = step.reached
        local = after.locals[action.component]
        if self._model.describe is str or len(step.move.events) > 1 or local == tracked.state.locals[action.component]:
            return ""
        return f" -> {self._model.describe(local)}"

    def rank_actor(self, actor: str) -> int:
        """Return the rank of an actor in a list. Components come first, in the model's order."""
        names = self._model.component_names
        return names.index(actor) if actor in names else len(names)

    def is_fault(self, step: EnabledStep) -> bool:
        """Whether a step is a fault of the network, or one that the model names."""
        names = (step.move.name, *list_budget_names(step.move.costs))
        return any(name in (DROP, DUPLICATE, *self._model.faults) for name in names)

    def happens_by_itself(self, step: EnabledStep) -> bool:
        """Whether a step is neither a fault nor a timeout, and takes from no budget."""
        return not (step.move.costs or step.move.name in self._model.timeouts or self.is_fault(step))

    def list_exceeded(self, tracked: TrackedState, step: EnabledStep) -> list[str]:
        """Return the budgets and the limits on messages that would keep a search from taking a step."""
        bounded = self._unbounded.bounded
        exceeded = [name for name in list_budget_names(step.move.costs) if tracked.budgets.get(name) == 0]
        if (bound := plain.find_exceeded_bound(bounded, step.reached[1])) in (MESSAGES, LINK):
            exceeded.append(bounded.set_by.get(bound, bound))
        return exceeded

    def identify(self, step: EnabledStep) -> str:
        """Return what kind of step this is, in words that stay the same when its sentence is reworded."""
        action, _ = step.reached
        return f"{action.name} {action.component}"

    def recognize_step(self, model: Model, before: GlobalState, after: GlobalState) -> Callable[[EnabledStep], bool]:
        """Return whether a step is the one between two states of a search's model, which may keep less data in them."""
        moves = []
        for move in [*plain.generate_moves(model, before)]:
            reached = plain.take(model, before, move)
            if reached is not None and reached[1] == after:
                moves.append(move)
        return lambda step: step.move in moves

    def describe_outcome(self, tracked: TrackedState, step: EnabledStep) -> str:
        """Return a step in the model's own terms, with the states after it."""
        action, after = step.reached
        return recorded.describe_action(self._model, action, tracked.state, after)

    def compile_condition(self, expression: str) -> Callable[[GlobalState], bool]:
        """Return whether a CEL expression is true in a state. Raises InvalidInput, and so does the returned function."""
        return compile_tree_condition(expression, self._model, self._trees)

    def explain_missed_states(self, expression: str) -> str:  # noqa: ARG002
        """Return why the real system may meet a valid condition that no state of the model meets, or nothing."""
        return ""

    def make_example(self) -> str:
        """Return a condition that shows what conditions can read."""
        return make_example(self._model, self._trees)

    def list_bounds(self, tracked: TrackedState) -> dict[str, int]:
        """Return what limits a search besides its budgets, such as the number of messages in flight."""
        bounds = name_bounds(admit_messages(self._unbounded.bounded, tracked.state))
        return {name: limit for name, limit in bounds.items() if name not in tracked.budgets}

    def build_space(self, tracked: TrackedState, budgets: Mapping[str, int]) -> Space:
        """Return what a search from a state visits, within these budgets."""
        return build_plain_space(self._unbounded, tracked.state, budgets, tracked.used)

    def prepare_proof(self, steps: Sequence[EnabledStep], space: Space, goal: str) -> Proof | None:  # noqa: ARG002
        """Return a faster way to show that the space after these steps lacks a goal, if the model has one."""
        return None
