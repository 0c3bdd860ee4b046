"""ImageLocality: prefers nodes that have a pod's images already."""

from collections.abc import Sequence
from typing import Any

from kubeproof.impl.scheduler.framework import CycleState, NodeInfo, ObjectInfo, ObjectInfos, Plugin, PodInfo, remembered

SUM_MIN, SUM_OF_CONTAINER_MAX = 23 * 2**20, 1000 * 2**20
"""Sizes that count: less is not worth it, more is no better."""


class ImageLocality(Plugin):
    """An image counts for less if few nodes have it, so that not all pods go there."""

    name = "ImageLocality"

    def pre_score(self, state: CycleState, nodes: Sequence[NodeInfo]) -> None:
        images, node_count = _images(state.snapshot.node_objects), len(state.snapshot.nodes)
        values = []
        for name in wanted_images(state.pod):
            if name in images:
                size, count = images[name]
                values.append((name, int(size * (count / node_count))))
        state.data[self.name] = values

    def score(self, state: CycleState, node: NodeInfo) -> int:
        values = state.data[self.name]
        if not values:
            return 0
        present = _names(node.node)
        total: int = sum([value for name, value in values if name in present])
        containers = [*(state.pod.spec.get("initContainers") or ()), *state.pod.spec["containers"]]
        highest = SUM_OF_CONTAINER_MAX * len(containers)
        return 100 * (max(min(total, highest), SUM_MIN) - SUM_MIN) // (highest - SUM_MIN)


@remembered
def wanted_images(pod: PodInfo) -> tuple[str, ...]:
    """The images of containers and volumes."""
    spec = pod.spec
    containers = [*(spec.get("initContainers") or ()), *(spec.get("containers") or ())]
    volumes = [each["image"] for each in spec.get("volumes") or () if each.get("image")]
    names = [each.get("image") or "" for each in containers] + [each.get("reference") or "" for each in volumes]
    return tuple([name if name.rfind(":") > name.rfind("/") else f"{name}:latest" for name in names])


@remembered
def _images(nodes: ObjectInfos) -> dict[str, tuple[int, int]]:
    """The size of each image as the first node has it, and the number of nodes that have it."""
    images: dict[str, tuple[int, int]] = {}
    for node in nodes.infos:
        sizes = {name: each.get("sizeBytes") or 0 for each in reversed(_reported(node)) for name in each.get("names") or ()}
        for name, size in sizes.items():
            first_size, count = images.get(name, (size, 0))
            images[name] = first_size, count + 1
    return images


@remembered
def _names(node: ObjectInfo) -> frozenset[str]:
    return frozenset([name for each in _reported(node) for name in each.get("names") or ()])


def _reported(node: ObjectInfo) -> list[dict[str, Any]]:
    return node.status.get("images") or []
