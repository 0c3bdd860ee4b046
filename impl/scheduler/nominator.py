"""A nomination reserves a node for a pod whose victims are terminating (kubernetes, pkg/scheduler/backend/queue/nominator.go)."""

from collections.abc import Mapping

from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.framework.infos import Key

Nominations = tuple[tuple[PodInfo, str], ...]
"""Pods with their nodes."""


class Nominator:
    """Keeps the nomination of each waiting pod, from the decision on: it counts before the API server has stored it."""

    def __init__(self, nominations: Nominations = ()) -> None:
        self._pods: dict[Key, tuple[PodInfo, str]] = {pod.key: (pod, node) for pod, node in nominations}

    def nominate(self, pod: PodInfo, node: str) -> None:
        """Nominate a pod for a node, or clear its nomination with ""."""
        self._pods.pop(pod.key, None)
        if node:
            self._pods[pod.key] = pod, node

    def update(self, old: PodInfo, new: PodInfo) -> None:
        """Follow a change of a waiting pod."""
        node = new.nominated_node
        # The change may be older than the write of the nomination, and must not erase it.
        if not old.nominated_node and not node and old.key in self._pods:
            _, node = self._pods[old.key]
        self.nominate(new, node)

    def export(self) -> Nominations:
        """Return all nominations, the oldest first."""
        return tuple(self._pods.values())

    def by_node(self) -> Mapping[str, tuple[PodInfo, ...]]:
        """Return the pods that are nominated for each node."""
        found: dict[str, tuple[PodInfo, ...]] = {}
        for pod, node in self._pods.values():
            found[node] = (*found.get(node, ()), pod)
        return found
