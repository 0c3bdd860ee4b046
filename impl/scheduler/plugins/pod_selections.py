"""Counts the pods on nodes by what selects them."""

from typing import Protocol

from kubeproof.impl.scheduler.framework import NodeInfo, PodInfo, per_node


class Selection(Protocol):
    """Chooses pods. It is a value: two that are equal choose the same."""

    def __hash__(self) -> int: ...

    def selects(self, pod: PodInfo) -> bool:
        """Whether the pod is chosen."""


@per_node
def pod_count(node: NodeInfo, selection: Selection) -> int:
    """The number of selected pods on a node."""
    return sum([selection.selects(pod) for pod in node.pods])
