"""Presents the failover model, whose state has its own budgets, and whose names depend on the path."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence

from msgspec.structs import replace

from kubeproof.conformance.explore import plain
from kubeproof.conformance.explore.plain import GlobalState
from kubeproof.conformance.explore.system import Costs, Label, Model, Narrated
from kubeproof.conformance.interactive.conditions import CONDITION
from kubeproof.conformance.interactive.presenter import Option, Place, Presenter
from kubeproof.conformance.interactive.spaces import Space
from kubeproof.conformance.interactive.views.failover import make_failover_view
from kubeproof.conformance.interactive.views.parts import View
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.scenarios.by_hand import Walkway
from kubeproof.conformance.systems.kubernetes.model.failover import unbounded
from kubeproof.conformance.systems.kubernetes.model.failover.conditions import compile_condition
from kubeproof.conformance.systems.kubernetes.model.failover.labels import MACHINES, label_moves
from kubeproof.conformance.systems.kubernetes.model.failover.names import Names
from kubeproof.conformance.systems.kubernetes.model.failover.narration import narrate_move
from kubeproof.conformance.systems.kubernetes.model.failover.state import Left, State
from kubeproof.conformance.systems.kubernetes.model.failover.steps import Move
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import Workload
from kubeproof.impl.client.requests import STATEFUL_SETS

_ACTORS = ("controller-manager", "scheduler", "network", "apiserver", "etcd", MACHINES, "kubelet", "clock", "user")
"""How the names of actors start, in the order in which they are listed."""


class FailoverPresenter(Presenter):
    """Presents the failover model."""

    def __init__(self, walkway: Walkway, cluster: unbounded.Unbounded) -> None:
        super().__init__(walkway)
        self._cluster = cluster

    def start(self) -> Place:
        state = plain.make_initial_state(self._model)
        return Place(state, _get_state(state).left._asdict(), self._cluster.names)

    def follow(self, place: Place, option: Option) -> Place:
        move = _get_move(option)
        return Place(option.reached[1], move.after.left._asdict(), _get_names(place).follow(_get_state(place.state), move))

    def make_view(self, place: Place) -> View:
        return make_failover_view(_get_names(place), _get_state(place.state))

    def narrate(self, place: Place, option: Option) -> Narrated:
        return narrate_move(_get_names(place), _get_state(place.state), _get_move(option))

    def label(self, place: Place, options: Sequence[Option]) -> list[Label]:
        return [*label_moves(_get_names(place), _get_state(place.state), [*map(_get_move, options)])]

    def rank_actor(self, actor: str) -> int:
        return next((rank for rank, start in enumerate(_ACTORS) if actor.startswith(start)), len(_ACTORS))

    def is_fault(self, option: Option) -> bool:
        return _get_move(option).fault is not None

    def happens_by_itself(self, option: Option) -> bool:
        return unbounded.happens_by_itself(_get_move(option))

    def list_exceeded(self, place: Place, option: Option) -> list[str]:
        return self._cluster.list_exceeded(_get_state(place.state), _get_move(option))

    def identify(self, option: Option) -> str:
        move = _get_move(option)
        return f"{move.name} {move.task.kind} {move.begun and move.begun.holder}"

    def recognize_step(self, _model: Model, _before: GlobalState, after: GlobalState) -> Callable[[Option], bool]:
        wanted = _omit_budgets(_get_state(after))
        return lambda option: _omit_budgets(_get_move(option).after) == wanted

    def compile_condition(self, expression: str) -> Callable[[GlobalState], bool]:
        workload = self._cluster.bounded.settings.workload
        if name := _find_display_name(expression, workload):
            problem = f"pods and nodes are interchangeable, and only the picture numbers them: expected no name such as {name}"
            raise InvalidInput(CONDITION, None, problem)
        try:
            holds = compile_condition(expression, CONDITION, workload)
        except InvalidInput as error:
            problem = str(error).replace(f"{CONDITION}: ", "")
            hint = f"; a condition reads objects(KIND), as in {self.make_example()}" if "undeclared" in problem else ""
            raise InvalidInput(CONDITION, None, problem + hint) from None
        return lambda state: holds(_get_state(state))

    def make_example(self) -> str:
        return 'size(objects("pods")) > 2'

    def build_space(self, place: Place, budgets: Mapping[str, int]) -> Space:
        def expand(state: State) -> Iterator[tuple[Costs, State]]:
            for move, after in self._cluster.generate_within_bounds(state):
                yield move.costs, after

        first = replace(_get_state(place.state), left=Left(**budgets))
        bounds: dict[str, int | str] = {unbounded.KINDS: self._cluster.bounded.fault, **budgets}
        return Space(self._model, first, expand, lambda state: GlobalState((state,), (), place.state.budgets), bounds)


def _find_display_name(expression: str, workload: Workload) -> str | None:
    """Return a string of an expression that names a node or a pod as `Names` does. No state has that name, or not always."""
    prefixes = "node" if workload.resource == STATEFUL_SETS else f"node|{re.escape(workload.name)}"
    found = re.search(rf"""["']((?:{prefixes})-\d{{1,4}})["']""", expression)
    return found[1] if found else None


def _omit_budgets(state: State) -> tuple[object, ...]:
    """Return a state without its budgets, and without the kinds of its former leaders, which a search forgets."""
    return state.items, state.delays, state.marks, state.past._replace(former=()), bool(state.past.former)


def _get_state(state: GlobalState) -> State:
    (local,) = state.locals
    assert isinstance(local, State)
    return local


def _get_move(option: Option) -> Move:
    move = option.move.events[0][1].argument
    assert isinstance(move, Move)
    return move


def _get_names(place: Place) -> Names:
    assert place.names is not None
    return place.names
