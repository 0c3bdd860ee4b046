"""Presents the failover model, whose state has its own budgets, and whose names depend on the path.

The bounds of a search do not apply to steps by hand, which can even delete a pod with `--force`. Deleting a Node and the taint
`out-of-service` are not modelled.

A condition cannot name `node-1`. The search treats equal nodes, and pods with generated names, as interchangeable, and only the
picture numbers them.

During maintenance, a search can lose machines, but never takes a step of the administrator. Losing a machine does not end a
leader, since the model does not know where that runs. `replay --real` cannot change the members of etcd, and rejects such a
path.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import lru_cache

from msgspec.structs import replace

from kubeproof.conformance.explore import plain
from kubeproof.conformance.explore.plain import GlobalState
from kubeproof.conformance.explore.system import Costs, Label, Model, Narrated
from kubeproof.conformance.interactive.absence import prove_absence
from kubeproof.conformance.interactive.conditions import CONDITION
from kubeproof.conformance.interactive.presenter import EnabledStep, Presenter, TrackedState
from kubeproof.conformance.interactive.screen import Goal
from kubeproof.conformance.interactive.search import Proof
from kubeproof.conformance.interactive.spaces import Space
from kubeproof.conformance.interactive.views.failover import make_failover_view
from kubeproof.conformance.interactive.views.parts import View
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import convert
from kubeproof.conformance.scenarios.by_hand import UnboundedModel
from kubeproof.conformance.systems.kubernetes.failover_model.checks.conditions import compile_condition, explain_missed_states
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import HAZARDS
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.sharing import Sharing
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import PODS_PER_NODE_MAX
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import GivenPlane
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import Workload, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import Left, State
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import OUTAGE
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.maintenance import ADMINISTRATOR, MACHINES
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import Move
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.unbounded import (
    KINDS,
    UnboundedCluster,
    happens_by_itself,
)
from kubeproof.conformance.systems.kubernetes.failover_model.wording.labels import label_moves
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import Names
from kubeproof.conformance.systems.kubernetes.failover_model.wording.narration import narrate_move
from kubeproof.conformance.systems.kubernetes.hazard_impact.answering import answer_path, omit_unproven
from kubeproof.conformance.systems.kubernetes.hazard_impact.recovery import Aftermath
from kubeproof.conformance.systems.kubernetes.hazard_impact.wording import WholeWorkload, list_grounds, state_causes, state_harm
from kubeproof.conformance.systems.kubernetes.invariants.invariant import InvalidInvariant
from kubeproof.impl.client.requests import STATEFUL_SETS
from kubeproof.impl.controllers.pods import is_active

STATES_KEPT = 1024
REPAIRED_OUTAGE = "The control plane accepted no write until an administrator repaired it. The picture is from after the repair."
_PARTS = {"deployments": "one of its ReplicaSets", "daemonsets": "one node", "cronjobs": "one of its Jobs"}
"""What the surplus pods of a workload are counted for, unless that is all of it."""
_ACTORS = ("controller-manager", "scheduler", "network", "apiserver", "etcd", MACHINES, "kubelet", "clock", "user", ADMINISTRATOR)
"""How the names of actors start, in the order in which they are listed."""


class FailoverPresenter(Presenter):
    """Presents the failover model."""

    def __init__(self, unbounded: UnboundedModel, cluster: UnboundedCluster, first_number: int) -> None:
        super().__init__(unbounded)
        self._cluster = cluster
        self._sharing = Sharing()
        self._first_names = replace(cluster.names, first_number=first_number)
        plane = convert(unbounded.scenario.plane, GivenPlane)
        self._aftermath = Aftermath(lru_cache(STATES_KEPT)(self._list_moves), cluster.bounded.settings.workload, plane)

    def _list_moves(self, state: State) -> list[Move]:
        return [replace(move, after=after) for move, after in self._cluster.generate_within_bounds(state)]

    def reword(self, goal: Goal, step: EnabledStep) -> Goal:
        """Except during maintenance, one step has an outage and its repair, so the picture after it is of a working cluster."""
        is_repaired = goal.id == OUTAGE and not _get_move(step).after.past.roster
        return replace(goal, sentence=REPAIRED_OUTAGE) if is_repaired else goal

    def explain(self, goal: Goal, steps: Sequence[EnabledStep]) -> Goal:
        path = [*map(_get_move, steps)]
        if goal.id not in HAZARDS or path[-1].after.past.roster:  # During maintenance, the administrator decides the end.
            return goal
        hazard = next(each for each in (*self._model.observable, *self._model.always) if each.id == goal.id)
        answer = answer_path(hazard, path, self._cluster.bounded.settings, self._aftermath)
        omit_unproven(answer, self._cluster.bounded.settings, self._unbounded.scenario.bugs)
        harm = state_harm(answer, _count_whole_workload(self._cluster.bounded.settings.workload, path[-1].after))
        return replace(goal, when=state_causes(answer.causes), harm=harm, grounds=tuple(list_grounds(answer)))

    def start(self) -> TrackedState:
        state = plain.make_initial_state(self._model)
        return TrackedState(state, _get_state(state).left._asdict(), self._first_names)

    def follow(self, tracked: TrackedState, step: EnabledStep) -> TrackedState:
        move = _get_move(step)
        names = _get_names(tracked).follow(_get_state(tracked.state), move)
        return TrackedState(step.reached[1], move.after.left._asdict(), names)

    def make_view(self, tracked: TrackedState) -> View:
        per_node = self._cluster.bounded.settings.workload.given.pods_per_node
        capacity = per_node if per_node < PODS_PER_NODE_MAX else None
        return make_failover_view(_get_names(tracked), _get_state(tracked.state), capacity)

    def narrate(self, tracked: TrackedState, step: EnabledStep) -> Narrated:
        return narrate_move(_get_names(tracked), _get_state(tracked.state), _get_move(step))

    def label(self, tracked: TrackedState, steps: Sequence[EnabledStep]) -> list[Label]:
        return [*label_moves(_get_names(tracked), _get_state(tracked.state), [*map(_get_move, steps)])]

    def rank_actor(self, actor: str) -> int:
        return next((rank for rank, start in enumerate(_ACTORS) if actor.startswith(start)), len(_ACTORS))

    def is_fault(self, step: EnabledStep) -> bool:
        return _get_move(step).fault is not None

    def happens_by_itself(self, step: EnabledStep) -> bool:
        return happens_by_itself(_get_move(step))

    def list_exceeded(self, tracked: TrackedState, step: EnabledStep) -> list[str]:
        return self._cluster.list_exceeded(_get_state(tracked.state), _get_move(step))

    def identify(self, step: EnabledStep) -> str:
        move = _get_move(step)
        return f"{move.name} {move.task.kind} {move.begun and move.begun.holder}"

    def recognize_step(self, _model: Model, _before: GlobalState, after: GlobalState) -> Callable[[EnabledStep], bool]:
        wanted = _omit_budgets(_get_state(after))
        return lambda step: _omit_budgets(_get_move(step).after) == wanted

    def compile_condition(self, expression: str) -> Callable[[GlobalState], bool]:
        workload = self._cluster.bounded.settings.workload
        if name := _find_display_name(expression, workload):
            problem = f"pods and nodes are interchangeable, and only the picture numbers them: expected no name such as {name}"
            raise InvalidInput(CONDITION, None, problem)
        try:
            holds = compile_condition(expression, CONDITION, workload)
        except InvalidInvariant as error:
            problem = error.complaint  # "undeclared" is the word of CEL's compiler.
            hint = f"; a condition reads objects(KIND), as in {self.make_example()}" if "undeclared" in problem else ""
            raise InvalidInput(CONDITION, None, problem + hint) from None
        return lambda state: holds(_get_state(state))

    def explain_missed_states(self, expression: str) -> str:
        return explain_missed_states(expression, CONDITION)

    def make_example(self) -> str:
        return 'size(objects("pods")) > 2'

    def list_bounds(self, tracked: TrackedState) -> dict[str, int]:  # noqa: ARG002
        return {}

    def build_space(self, tracked: TrackedState, budgets: Mapping[str, int]) -> Space:
        def expand(state: State) -> Iterator[tuple[Costs, State]]:
            for move, after in self._cluster.generate_within_bounds(state):
                yield move.costs, after

        first = replace(_get_state(tracked.state), left=Left(**budgets))
        bounds: dict[str, int | str] = {KINDS: self._cluster.bounded.fault, **budgets}
        return Space(self._model, first, expand, lambda state: GlobalState((state,), (), tracked.state.budgets), bounds)

    def prepare_proof(self, steps: Sequence[EnabledStep], space: Space, goal: str) -> Proof:
        first = _get_state(space.decode(space.first))
        return prove_absence(self._unbounded, [*map(_get_move, steps)], first, goal, self._sharing)


def _count_whole_workload(workload: Workload, state: State) -> WholeWorkload | None:
    """Return the numbers of the picture, if a surplus is counted for only a part of the workload."""
    part = _PARTS.get(workload.resource.plural)
    if part is None:
        return None
    pods = sum(is_active(pod.value) for pod in select_collection(state.items, "pods"))
    return WholeWorkload(pods, workload.find_object(state.items).value["spec"].get("replicas"), part)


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


def _get_move(step: EnabledStep) -> Move:
    move = step.move.events[0][1].argument
    assert isinstance(move, Move)
    return move


def _get_names(tracked: TrackedState) -> Names:
    assert tracked.names is not None
    return tracked.names
