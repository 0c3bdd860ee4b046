"""The objects that each kind of component reads and writes. A test compares the search with one that shows them all objects."""

from __future__ import annotations

from functools import lru_cache

from kubeproof.conformance.systems.kubernetes.model.failover.items import CLAIMS, CONTAINERS, OUTAGES, Items

_OF_NODES = frozenset(("nodes", CONTAINERS, OUTAGES))


@lru_cache(1 << 16)
def of_workloads(items: Items) -> Items:
    """Return what concerns the controllers of workloads."""
    return tuple([each for each in items if each.collection not in _OF_NODES])


def of_cluster(items: Items) -> Items:
    """Return what concerns all other components."""
    return tuple([each for each in items if each.collection in _OF_NODES or each.collection in ("pods", CLAIMS)])


def of_control_plane(items: Items) -> Items:
    """Return the part of that which concerns the scheduler and the node lifecycle controller."""
    return tuple([each for each in items if each.collection != CONTAINERS])


def of_node(items: Items, node: str) -> Items:
    """Return the part which concerns the kubelet of a node, and the eviction of its pods."""
    return tuple([each for each in items if node in each.tokens])
