"""History variables of the failover model: facts about earlier steps that properties need.

A property is checked on one state, and some cannot be decided from the objects alone. For example, too few healthy pods violate
a disruption budget only if an eviction caused it. `record` inspects scalings, evictions and the garbage collector's writes, and
notes such facts in the next state: permanently in `past`, or for that state only in `marks`.
"""

from __future__ import annotations

from msgspec.structs import replace

from kubeproof.conformance.systems.kubernetes.model.failover.controllers import COLLECTORS
from kubeproof.conformance.systems.kubernetes.model.failover.effects import Exchange
from kubeproof.conformance.systems.kubernetes.model.failover.items import BUDGETS, Items
from kubeproof.conformance.systems.kubernetes.model.failover.state import Past
from kubeproof.conformance.systems.kubernetes.model.failover.steps import Move
from kubeproof.conformance.systems.kubernetes.model.failover.users import EVICT, SCALE
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import Workload, select_collection
from kubeproof.impl.controllers.pods import is_deleted, is_ready

BUDGET_EXCEEDED, COLLECTED_AFTER_OWNER = "budget exceeded", "collected after its owner"
"""Marks of a state: the last step evicted a pod beyond its budget, or deleted a dependent that had outlived its owner."""


def record(workload: Workload, move: Move) -> Move:
    """Return the move with the past and the marks that its writes lead to."""
    if move.effect is None or not (move.name in (SCALE, EVICT) or move.task.kind in COLLECTORS):
        return move
    after = move.after
    for write in move.effect.exchanges:
        if write.has_changed:
            after = replace(
                after, past=_extend_past(after.past, workload, move, write), marks=after.marks | _find_marks(move, write)
            )
    return replace(move, after=after)


def _extend_past(past: Past, workload: Workload, move: Move, write: Exchange) -> Past:
    if move.name == SCALE:
        return past._replace(sizes=(*past.sizes, write.request.value["body"]["spec"][workload.size_field]))
    assert write.before is not None
    is_owner_removed = write.before.collection == workload.resource.plural and write.served.after is None
    if is_owner_removed and any(pod.owner == write.before.uid for pod in select_collection(move.after.items, "pods")):
        return past._replace(has_left_dependents=True)
    return past


def _find_marks(move: Move, write: Exchange) -> set[str]:
    assert write.before is not None
    if move.name == EVICT and is_ready(write.before.value) and _lacks_healthy_pods(move.after.items):
        return {BUDGET_EXCEEDED}
    if move.task.kind in COLLECTORS and write.request.value["method"] == "DELETE" and move.after.past.has_left_dependents:
        return {COLLECTED_AFTER_OWNER}
    return set()


def _lacks_healthy_pods(items: Items) -> bool:
    (budget,) = select_collection(items, BUDGETS)
    healthy = [pod for pod in select_collection(items, "pods") if is_ready(pod.value) and not is_deleted(pod.value)]
    return bool(len(healthy) < budget.value["spec"]["minAvailable"])
