"""NodeUnschedulable: no new pods for nodes that are cordoned."""

from kubeproof.impl.scheduler.framework import (
    SKIP,
    Change,
    CycleState,
    NodeInfo,
    ObjectInfo,
    ObjectInfos,
    Plugin,
    PodInfo,
    Status,
    remembered,
    unresolvable,
)
from kubeproof.impl.scheduler.plugins.tolerations import UNSCHEDULABLE, tolerates

REJECTION = unresolvable("node(s) were unschedulable")


class NodeUnschedulable(Plugin):
    """Reads `spec.unschedulable`, with or without the taint of the same name."""

    name = "NodeUnschedulable"

    def queueing_hint(self, pod: PodInfo, change: Change) -> bool:
        if change.resource == "nodes" and change.new:
            return not _is_cordoned(change.new) and (change.old is None or _is_cordoned(change.old))
        return change.is_toleration_of(pod) and isinstance(change.new, PodInfo) and tolerates(change.new, UNSCHEDULABLE)

    def pre_filter(self, state: CycleState) -> Status | None:
        return None if _cordoned(state.snapshot.node_objects) and not tolerates(state.pod, UNSCHEDULABLE) else SKIP

    def filter(self, state: CycleState, node: NodeInfo) -> Status | None:
        return REJECTION if _is_cordoned(node.node) else None


@remembered
def _cordoned(nodes: ObjectInfos) -> list[ObjectInfo]:
    return [node for node in nodes.infos if _is_cordoned(node)]


def _is_cordoned(node: ObjectInfo) -> bool:
    return bool(node.spec.get("unschedulable"))
