"""Finds the syncs that a reduced search takes before any other move.

While a state has such a sync, it has no other moves. So a path of the reduced search is still a path of the whole model, although
it may start with all pods on one node. A real cluster can have them there, too.

*Counted pods.* A pod that fits anywhere is bound as soon as it exists. Its owner counts it whether or not it has a node, and any
pod that is not ready can be the next one to be deleted. So whatever can happen before the binding can also happen after it, and
a cache that would miss the binding can miss the next change instead. Its node matters in only two cases, which keep the choice:
a node is lost or may yet be, or containers of the same name run somewhere after a restore. Otherwise it gets the fullest node.

A ReplicaSet prefers to delete pods that share their node. On one node they all tie, so no choice is lost. From three pods on,
some share a node in the whole model too. With fewer, two leaders could newly disagree, so invariants then keep all placements.

*Noticed outages.* Until the node lifecycle controller notices it, a kubelet that is cut off only does nothing, as a slow one
does. So its connection may as well break just before that, and the controller's pass follows immediately.
"""

from collections import Counter
from collections.abc import Sequence

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import NODE_MONITOR, SCHEDULER, Sync
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import list_running_containers, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import OUTAGES, Items
from kubeproof.conformance.systems.kubernetes.objects import fields

SHARING_REPLICAS_MIN = 3
"""Of so many pods, two share one of the two nodes."""


def select_bindings(items: Items, syncs: Sequence[Sync], *, keeps_choice: bool) -> list[Sync]:
    """Return the bindings of the first pod that can be bound: one for each node if that matters, and otherwise only one."""
    bindings = [sync for sync in syncs if sync.task.kind == SCHEDULER]
    if not bindings:
        return []
    name = bindings[0].task.name
    choices = [sync for sync in bindings if sync.task.name == name]
    is_one_lost = not _list_unreachable(items).isdisjoint([sync.task.node for sync in choices])
    if keeps_choice or is_one_lost or _runs_somewhere(items, name):
        return choices
    loads = Counter([pod.node for pod in select_collection(items, "pods")])
    return [max(choices, key=lambda sync: loads[sync.task.node])]


def select_notices(items: Items, syncs: Sequence[Sync]) -> list[Sync]:
    """Return the sync in which the node lifecycle controller finds that a node is lost, if it has yet to."""
    unreachable = _list_unreachable(items)
    if any(node.name in unreachable and fields.has(node.value, "Ready") for node in select_collection(items, "nodes")):
        return [sync for sync in syncs if sync.task.kind == NODE_MONITOR]
    return []


def _list_unreachable(items: Items) -> set[str]:
    return {outage.name for outage in select_collection(items, OUTAGES)}


def _runs_somewhere(items: Items, name: str) -> bool:
    return any(containers.name == name for containers in list_running_containers(items))
