"""The moves of the failover model for stepping by hand: all kinds of fault, whatever is left of the budgets.

A search omits moves for three reasons: its budgets, its kinds of fault, and the `shortcuts`. `UnboundedCluster` lists the moves
of a cluster that has none of these limits. A state still counts down the budgets of the scenario, but never below 0, so that a
search can go on from it.

The moves of `maintenance` exist only here.

So does one more: a user deletes a pod by force. Searches assume that no user does, as it voids the guarantee that a
pod of a StatefulSet runs once (k8s.io/docs/tasks/run-application/force-delete-stateful-set-pod).
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from kubeproof.conformance.explore.system import Event, Message, Step
from kubeproof.conformance.systems.kubernetes.failover_model.checks.work_queue import RESYNC
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.server import intern_request
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import OUTAGES
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import BACKUP, REPLICA, Left, State
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.maintenance import add_maintenance
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import (
    A_USER,
    CATCH_UP,
    DELAYS,
    DISCONNECT,
    FAULTS,
    RECONNECT,
    Move,
    Plan,
    outdates_pod_list,
)
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.users import DELETIONS
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import Names
from kubeproof.conformance.systems.kubernetes.failover_model.wording.narration import FORCE_DELETE
from kubeproof.conformance.systems.kubernetes.model.objects import DEFAULT
from kubeproof.conformance.systems.kubernetes.model.users import send
from kubeproof.impl.client.requests import PODS
from kubeproof.impl.controllers.pods import is_deleted

PLENTY = Left(2, 2, 2, 2, 2)
"""Budgets that no single move uses up. The model drops data from a state once a budget is 0."""
KINDS = "fault"
"""The setting that limits the kinds of fault in a search."""
BY_HAND = "by hand"
"""Stands for the budget of a move that no search takes."""


class Moves(NamedTuple):
    """A system whose events have their moves as arguments, so that a path can mix the moves of several such systems."""

    first: State
    list_moves: Callable[[State], Sequence[Move]]

    def initial(self) -> tuple[State]:
        """Return the first state."""
        return (self.first,)

    def events(self, _component: int, state: State) -> list[Event]:
        """Return an event for each move."""
        return [Event(move.name, move) for move in self.list_moves(state)]

    def step(self, _component: int, state: State, event: Event) -> Step:
        """Take a move."""
        move = get_move(state, event)
        return Step(move.after, beyond=move.beyond)

    def receive(self, _component: int, _state: State, _message: Message) -> None:
        """Accept no message, as there are none."""


def get_move(_state: State, event: Event) -> Move:
    """Return the move of an event of `Moves`."""
    assert isinstance(event.argument, Move)
    return event.argument


class UnboundedCluster:
    """Lists the moves of the `full` cluster, which has all kinds of fault, and charges them as the `bounded` one would.

    `names` are those of the first state.
    """

    def __init__(self, bounded: Cluster, full: Cluster, names: Names) -> None:
        self.bounded = bounded
        self._full = full
        self.names = names
        plane = names.masters, names.etcd, bounded.plane
        # The loss of several machines costs a fault for each.
        self._plenty = PLENTY._replace(faults=max([PLENTY.faults, *(loss.faults for loss in bounded.plane.losses)]))
        self._with_own_faults = Cluster(full.steps, faults.Faults(full.steps, bounded.kinds, *plane), self._plenty)
        self._without_faults = Cluster(full.steps, faults.Faults(full.steps, (), *plane), self._plenty)

    def list_moves(self, state: State) -> list[Move]:
        """Return all moves of a state."""
        unlimited = replace(state, left=self._plenty)
        moves = [*self._full.list_moves(unlimited), *self._generate_forced_deletions(unlimited)]
        # Saved paths name a move by its position, and some were saved without these.
        last = self._full.steps.list_backlog_moves(unlimited)
        moves = sorted(add_maintenance(self.names, unlimited, moves), key=lambda move: (outdates_pod_list(move), move in last))
        return [replace(move, after=self._charge(state, move)) for move in moves]

    def _generate_forced_deletions(self, state: State) -> Iterator[Move]:
        """Yield `kubectl delete --force` for each pod that is terminating, or whose kubelet cannot confirm a deletion."""
        steps = self._full.steps
        disconnected = {outage.name for outage in select_collection(state.items, OUTAGES)}
        for pod in select_collection(state.items, "pods"):
            if not (is_deleted(pod.value) or pod.node in disconnected):
                continue
            request = send("DELETE", PODS.path(DEFAULT, pod.name), {"gracePeriodSeconds": 0})
            effect = steps.syncs.send(state.items, intern_request(request.to_request()))
            if effect.changed:  # A finalizer may be all that keeps the pod.
                yield from steps.follow(state, state, Plan(FORCE_DELETE, A_USER, effect, frozenset(), costs=DELETIONS))

    def generate_within_bounds(self, state: State) -> Iterator[tuple[Move, State]]:
        """Yield the moves that the budgets and the kinds of fault allow, each with the state that `list_moves` gives it."""
        cluster = self._with_own_faults if state.left.faults else self._without_faults
        left = self._plenty if state.left.delays else self._plenty._replace(delays=0)
        moves = cluster.list_moves(replace(state, left=left))
        for move in add_maintenance(self.names, state, moves) if state.past.roster else moves:
            if move.beyond is None and not self.list_exceeded(state, move):
                yield move, self._charge(state, move)

    def list_exceeded(self, state: State, move: Move) -> list[str]:
        """Return the budgets and settings that keep a search from taking a move."""
        costs = Counter(self._list_costs(state, move))
        exceeded = [budget for budget, cost in costs.items() if cost > getattr(state.left, budget)]
        is_other_kind = move.fault is not None and move.name != DISCONNECT and move.fault not in self.bounded.kinds
        if is_other_kind or (move.begun is not None and not self._may_matter(state, move.begun.holder)):
            exceeded.append(KINDS)
        if move.name == FORCE_DELETE or (move.change and not move.fault):
            exceeded.append(BY_HAND)
        return exceeded

    def _may_matter(self, state: State, holder: str) -> bool:
        """Whether a fault of the search can still bring back what this holder keeps."""
        kinds = self.bounded.kinds
        if holder == REPLICA:
            return state.left.faults > 0 and REPLICA in self.bounded.settings.keepers
        if holder == BACKUP:
            lost = state.past.lost_machines + state.left.faults
            may_lose_quorum = faults.loses_quorum(self.names.masters, lost, self.names.etcd) or self.bounded.plane.may_lose_quorum
            return state.left.faults > 0 and (faults.RESTORE in kinds or (faults.MACHINE in kinds and may_lose_quorum))
        return True

    def _list_costs(self, state: State, move: Move) -> list[str]:
        costs = [move.costs] if move.costs in Left._fields else []
        if move.costs == OUTAGES and not state.left.outages and self.bounded.settings.has_node_faults:
            costs = [FAULTS]
        if move.loss:
            costs *= move.loss.faults
        if move.begun is not None:
            costs.append(DELAYS)
        return costs

    def _charge(self, state: State, move: Move) -> State:
        """Return the state after a move, with the budgets of the state before less its costs."""
        left = state.left
        for budget in self._list_costs(state, move):
            left = left._replace(**{budget: max(0, getattr(left, budget) - 1)})
        past = move.after.past
        if past.former:  # Without a delay left, the model forgets their kinds.
            paused = [move.task.process] if move.name == faults.PAUSE else []
            past = past._replace(former=tuple(sorted({*state.past.former, *paused})))
        return replace(move.after, left=left, past=past)


def happens_by_itself(move: Move) -> bool:
    """Whether a move happens soon without a fault, a delay or a user. A resync, a backup and a repair can take hours."""
    if move.change:
        return False
    is_new_backup = move.name == CATCH_UP and move.holder == BACKUP
    return move.costs is None and move.begun is None and move.name not in (RESYNC, RECONNECT) and not is_new_backup
