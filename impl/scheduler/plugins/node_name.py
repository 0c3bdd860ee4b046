"""NodeName: a pod that names its node fits on no other."""

from kubeproof.impl.scheduler.framework import SKIP, CycleState, NodeInfo, Plugin, Status, unresolvable

REJECTION = unresolvable("node(s) didn't match the requested node name")


class NodeName(Plugin):
    """Pods with a node never reach the scheduler: their kubelet runs them."""

    name = "NodeName"

    def pre_filter(self, state: CycleState) -> Status | None:
        return None if state.pod.node_name else SKIP

    def filter(self, state: CycleState, node: NodeInfo) -> Status | None:
        return None if state.pod.node_name == node.name else REJECTION
