"""Projects a state of the failover model onto the objects that one kind of component reads and writes.

`syncs` memoizes each component by its projection. A kubelet's syncs, for example, are then computed once for all states that
differ only on other nodes. A projection that is too narrow would lose behaviour, so a test compares the search with one in
which every component gets all objects.
"""

from functools import cache

from kubeproof.conformance.systems.kubernetes.failover_model.setup.placing import is_always_admitted
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import CLAIMS, CONTAINERS, OUTAGES, Items, intern_tuple

_NODE_COLLECTIONS = frozenset(("nodes", CONTAINERS, OUTAGES))


@cache
def select_for_workloads(items: Items) -> Items:
    """Return the objects that concern the workload controllers. Only those of DaemonSets and Services read nodes."""
    reads_nodes = any(item.collection in ("daemonsets", "services") for item in items)
    omitted = _NODE_COLLECTIONS - {"nodes"} if reads_nodes else _NODE_COLLECTIONS
    return intern_tuple([item for item in items if item.collection not in omitted])


def select_for_cluster(items: Items) -> Items:
    """Return the objects that concern all other components."""
    return tuple([item for item in items if item.collection in _NODE_COLLECTIONS or item.collection in ("pods", CLAIMS)])


def select_for_control_plane(items: Items) -> Items:
    """Narrow the result of `select_for_cluster` to what concerns the scheduler and the node lifecycle controller."""
    return tuple([item for item in items if item.collection != CONTAINERS])


def select_for_node(items: Items, node: str) -> Items:
    """Narrow the result of `select_for_cluster` to what concerns one node's kubelet, and the eviction of its pods."""
    return tuple([item for item in items if node in item.tokens])


def split_node(items: Items) -> list[Items]:
    """Split the result of `select_for_node` into a part for each name of a pod, unless its pods compete for something."""
    residents = [item for item in items if item.collection in ("pods", CONTAINERS)]
    if not residents or not all(is_always_admitted(item.value) for item in residents):
        return [items]
    names = dict.fromkeys([item.name for item in residents])
    return [tuple([item for item in items if item.name == name or item not in residents]) for name in names]
