"""History variables of the failover model: facts about earlier steps that properties need.

A property is checked on one state, and some cannot be decided from the objects alone. For example, too few healthy pods violate
a disruption budget only if an eviction caused it. `History` inspects the few kinds of move that can leave such a fact,
and notes it in the next state: permanently in `past`, or for that state only in `marks`.
"""

from functools import cache

from msgspec.structs import replace

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.controllers import COLLECTORS
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import Task
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import Workload, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import BUDGETS, Item, Items, intern_value
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import Past, State
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import Effect, Exchange
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import ARRIVE, STALE, Move
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.users import EVICT, SCALE
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.controllers.pods import is_deleted, is_ready

BUDGET_EXCEEDED, COLLECTED_AFTER_OWNER = "budget exceeded", "collected after its owner"
"""Marks of a state: the last step evicted a pod beyond its budget, or deleted a dependent that had outlived its owner."""
_RECORDED = frozenset((SCALE, EVICT))
_DEPLOYMENT_CONTROLLER = "deployments"


class History:
    """Records the history of one workload."""

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        self._note = cache(self.note_writes)

    def record(self, moves: list[Move]) -> list[Move]:
        """Return the moves with the past and the marks that their writes lead to."""
        return [self._record(move) if is_recorded(move.name, move.task) else move for move in moves]

    def _record(self, move: Move) -> Move:
        if move.effect is None:
            return move
        after = move.after
        past, marks = self._note(move.name, move.task.kind, move.effect, after.items, after.past, after.marks)
        return replace(move, after=State(after.items, after.delays, after.left, past, marks))

    def note_writes(
        self, name: str, kind: str, effect: Effect, items: Items, past: Past, marks: frozenset[str]
    ) -> tuple[Past, frozenset[str]]:
        """Return the past and the marks after a move of this name and kind of task, which has led to these objects."""
        for write in effect.exchanges:
            if not write.has_changed or write.before is None:
                continue
            if kind == _DEPLOYMENT_CONTROLLER and self._shrinks_new_replica_set(write, items):
                past = past._replace(withdrawn_size=max(past.withdrawn_size, write.before.value["spec"]["replicas"]))
            if name == EVICT and is_ready(write.before.value) and _lacks_healthy_pods(items):
                marks |= {BUDGET_EXCEEDED}
            if kind in COLLECTORS and write.request.value["method"] == "DELETE" and past.has_left_dependents:
                marks |= {COLLECTED_AFTER_OWNER}
            if name == SCALE:
                past = past._replace(sizes=(*past.sizes, write.request.value["body"]["spec"][self._workload.size_field]))
            elif write.served.after is None and self._has_dependents(write.before, items):
                past = past._replace(has_left_dependents=True)
        return intern_value((past, marks))

    def _shrinks_new_replica_set(self, write: Exchange, items: Items) -> bool:
        """A leader that has not seen the new template takes its ReplicaSet for an old one. Earlier revisions do not note that."""
        before, after = write.before, write.served.after
        if not (self._workload.given.is_revised and before and after and after.collection == "replicasets"):
            return False
        wanted = self._workload.find_object(items).value["spec"]["template"]
        is_new = fields.image(after.value["spec"]["template"]) == fields.image(wanted)
        return is_new and bool(after.value["spec"]["replicas"] < before.value["spec"]["replicas"])

    def _has_dependents(self, owner: Item, items: Items) -> bool:
        is_workload = owner.collection == self._workload.resource.plural
        return is_workload and any(pod.owner == owner.uid for pod in select_collection(items, "pods"))


def is_recorded(name: str, task: Task) -> bool:
    """Whether a move of this name and task can leave a trace in the history."""
    return name in _RECORDED or task.kind in COLLECTORS or (task.kind == _DEPLOYMENT_CONTROLLER and name in (STALE, ARRIVE))


def _lacks_healthy_pods(items: Items) -> bool:
    (budget,) = select_collection(items, BUDGETS)
    return bool(count_healthy_pods(items) < budget.value["spec"]["minAvailable"])


def count_healthy_pods(items: Items) -> int:
    """Return how many pods a disruption budget should count."""
    return sum(is_ready(pod.value) and not is_deleted(pod.value) for pod in select_collection(items, "pods"))
