"""How fast the nodes of a zone get taints for which pods are evicted: not at all if most of them seem to be down.

See kubernetes, pkg/controller/nodelifecycle/node_lifecycle_controller.go (handleDisruption).
"""

from collections.abc import Collection
from typing import NamedTuple

from kubeproof.impl.client.requests import Object
from kubeproof.impl.controllers.options import Options

REGION, ZONE = "topology.kubernetes.io/region", "topology.kubernetes.io/zone"
OLD_REGION = "failure-domain.beta.kubernetes.io/region"
OLD_ZONE = "failure-domain.beta.kubernetes.io/zone"
EXCLUDED = "node.kubernetes.io/exclude-disruption"
"""A node with this label does not count for the state of its zone."""
NEW, NORMAL, PARTIAL, FULL = "new", "normal", "partially disrupted", "fully disrupted"


class Zone(NamedTuple):
    """`rate` is the number of nodes per second, `free_at` the time from which the next one may get its taint."""

    state: str
    rate: float
    free_at: float = 0.0
    waiting: tuple[str, ...] = ()
    """Nodes that are to get a taint."""

    def add(self, node: str) -> Zone:
        """The zone with a node that waits."""
        return self if node in self.waiting else self._replace(waiting=(*self.waiting, node))

    def remove(self, node: str) -> Zone:
        """The zone without a node that waits."""
        return self._replace(waiting=tuple([each for each in self.waiting if each != node]))


def zone_of(node: Object) -> str:
    """The name of a node's zone, with its region. The deprecated labels come first (component-helpers, GetZoneKey)."""
    labels = node["metadata"].get("labels") or {}
    region = labels.get(OLD_REGION, labels.get(REGION, ""))
    zone = labels.get(OLD_ZONE, labels.get(ZONE, ""))
    return f"{region}/{zone}"


def state_of(are_ready: Collection[bool], options: Options) -> str:
    """The state of a zone by its nodes."""
    down = len(are_ready) - sum(are_ready)
    if down and down == len(are_ready):
        return FULL
    return PARTIAL if down > 2 and down / len(are_ready) >= options.unhealthy_zone_threshold else NORMAL


def rate_of(state: str, size: int, options: Options) -> float:
    """The rate in a zone of so many nodes."""
    if state != PARTIAL:
        return options.node_eviction_rate
    return options.secondary_node_eviction_rate if size > options.large_cluster_size_threshold else 0.0
