"""Omits orders of the steps by which a lost node returns, in a reduced search in which only one of several nodes can be lost.

*Late returns.* A kubelet that has returned runs its pods even before its heartbeat. That heartbeat only ends the evictions, none
of which has to happen, and opens a node that no pod needs, since another one takes them all. So the states before it cover those
after it, and it waits until no component has other work. The return itself waits likewise while the node has no pod, as it then
changes nothing, and until the node is tainted, as that only allows the evictions.

*Final returns.* Between the return and the heartbeat, no further pod is evicted or marked as not ready. Either could have
happened before the return, unless the kubelet has just reported that pod as ready. So all that is lost is a moment of readiness,
in which a Deployment can scale its ReplicaSets sooner. That changes which numbers of active pods occur together. It changes
neither what one ReplicaSet can do at a given size, which is all that the hazards concern, nor how many pods are created in all.
"""

from functools import cache

from kubeproof.conformance.systems.kubernetes.failover_model.reductions import larger_sizes
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import EVICTION, HEARTBEAT, NODE_MONITOR, USER
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import OUTAGES, Items, intern_value
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import ARRIVE, RECONNECT, Move, Plan
from kubeproof.conformance.systems.kubernetes.objects import fields


class Returns:
    """Selects the moves of a search with these reductions, which include late returns."""

    def __init__(self, reductions: frozenset[str]) -> None:
        self._is_final = larger_sizes.FINAL_RETURNS in reductions
        self._omitted = cache(self.list_omitted)

    def select_moves(self, named: Items, moves: list[Move]) -> list[Move]:
        """Return those of all moves of a state that the search takes, given the objects that mention pods or nodes."""
        omitted = self._omitted(named, any(map(is_work, moves)))
        return [move for move in moves if not is_omitted(omitted, move)]

    def list_omitted(self, items: Items, has_work: bool) -> frozenset[str]:
        """Return the kinds of task that may not begin a sync, with RECONNECT if the node may not return."""
        lost = [node for node in select_collection(items, "nodes") if not fields.has(node.value, "Ready")]
        omitted: list[str] = []
        if lost and not select_collection(items, OUTAGES):
            omitted += [HEARTBEAT] if has_work else []
            omitted += [EVICTION, NODE_MONITOR] if self._is_final else []
        elif lost and has_work:
            (node,) = lost
            if not node.value["spec"].get("taints") or all(item.node != node.name for item in items):
                omitted.append(RECONNECT)
        return intern_value(frozenset(omitted))


def is_work(move: Move | Plan) -> bool:
    """Whether a late return waits for a move. It waits neither for users nor for what it would put an end to."""
    return move.task.kind not in (USER, HEARTBEAT, NODE_MONITOR, EVICTION)


def is_omitted(omitted: frozenset[str], move: Move | Plan) -> bool:
    """Whether a result of `Returns.list_omitted` excludes a move. A request that is in flight can always arrive."""
    return move.name in omitted or (move.task.kind in omitted and move.name != ARRIVE)
