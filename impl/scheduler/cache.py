"""The scheduler's cache has the nodes with their pods (kubernetes, pkg/scheduler/backend/cache).

It is ahead of the API server by the pods that are about to be bound: they are assumed to be on their nodes. Such a pod is
observed there later, or forgotten because it was not bound.
"""

from collections import Counter
from itertools import zip_longest
from typing import NamedTuple

from kubeproof.impl.scheduler.bugs import NO_BUGS, Bugs
from kubeproof.impl.scheduler.framework import NodeInfo, ObjectInfo, PodInfo, Snapshot
from kubeproof.impl.scheduler.framework.derived import Derived
from kubeproof.impl.scheduler.framework.infos import Key

ASSUMED_MAX_S = 30
"""With the bug `assumed_pods_expire`, a bound pod that stays unobserved for this time is forgotten."""
REGIONS = ("failure-domain.beta.kubernetes.io/region", "topology.kubernetes.io/region")
ZONES = ("failure-domain.beta.kubernetes.io/zone", "topology.kubernetes.io/zone")


class CacheState(NamedTuple):
    """The content of a cache. The last three fields are empty unless a bug is injected."""

    nodes: tuple[ObjectInfo, ...] = ()
    pods: tuple[PodInfo, ...] = ()
    assumed: tuple[Key, ...] = ()
    expiring: tuple[tuple[Key, float], ...] = ()
    """Times are relative to the export."""
    generations: tuple[tuple[str, int], ...] = ()
    taken: tuple[tuple[NodeInfo, int], ...] = ()


class Cache:
    """Nodes and pods come from separate watches, in any order. So a pod may be cached before its node, and after it."""

    def __init__(self, bugs: Bugs = NO_BUGS) -> None:
        self._bugs = bugs
        self._nodes: dict[str, ObjectInfo] = {}
        self._pods: dict[str, dict[Key, PodInfo]] = {}
        """The pods of each node, observed or assumed, by the node's name. No entry is empty."""
        self._places: dict[Key, str] = {}
        """The node of each pod in `_pods`."""
        self._assumed: dict[Key, None] = {}
        """An ordered set of the pods that are on a node only in this cache."""
        self._expiring: dict[Key, float] = {}
        """The time at which each assumed pod is forgotten. It is empty without the bug `assumed_pods_expire`."""
        self._generations: Counter[str] = Counter()
        """The number of changes of each node. It survives the node's deletion, or a new node could be taken for the old one."""
        self._derived = Derived()
        self._taken = Snapshot()
        """The last snapshot. It is up to date except for the nodes in `_changed`."""
        self._taken_generations: dict[str, int] = {}
        self._changed: set[str] = set()

    # ---- pods

    def assume(self, pod: PodInfo, node: str) -> PodInfo:
        """Put a pod on the node to which it is going to be bound. Returns the pod as it is going to be."""
        assumed = PodInfo({**pod.object, "spec": {**pod.spec, "nodeName": node}})
        self.put_pod(assumed)
        self._assumed[pod.key] = None
        return assumed

    def is_assumed(self, pod: PodInfo) -> bool:
        """Return whether a pod was put on a node, and not observed there yet."""
        return pod.key in self._assumed

    def finish_binding(self, pod: PodInfo, now: float) -> None:
        """Note that a pod is bound. It remains assumed until it is observed."""
        if self._bugs.assumed_pods_expire and pod.key in self._assumed:
            self._expiring[pod.key] = now + ASSUMED_MAX_S

    def expire(self, now: float) -> None:
        """Forget the assumed pods whose time is over."""
        for key in [key for key, end in self._expiring.items() if end <= now]:
            self._remove(key)

    def forget(self, pod: PodInfo) -> PodInfo | None:
        """Remove a pod that was not bound after all. Returns it as it was assumed to be."""
        assumed = self._pods[self._places[pod.key]][pod.key] if pod.key in self._assumed else None
        if assumed is None or assumed.uid != pod.uid:
            return None
        self._remove(pod.key)
        return assumed

    def put_pod(self, pod: PodInfo) -> None:
        """Add a pod that was observed on its node, or replace what is known of it."""
        if self._places.get(pod.key, pod.node_name) != pod.node_name:
            self._remove(pod.key)
        self._assumed.pop(pod.key, None)
        self._expiring.pop(pod.key, None)
        self._places[pod.key] = pod.node_name
        self._pods.setdefault(pod.node_name, {})[pod.key] = pod
        self._touch(pod.node_name)

    def remove_pod(self, pod: PodInfo) -> None:
        """Remove a pod that was deleted, if it is there."""
        if pod.key in self._places:
            self._remove(pod.key)

    # ---- nodes

    @property
    def nodes(self) -> tuple[ObjectInfo, ...]:
        """Return all nodes."""
        return tuple(self._nodes.values())

    def put_node(self, node: ObjectInfo) -> ObjectInfo | None:
        """Add a node, or replace it. Its pods may have come before. Returns what it was."""
        old = self._nodes.get(node.name)
        self._nodes[node.name] = node
        self._touch(node.name)
        return old

    def remove_node(self, node: ObjectInfo) -> None:
        """Remove a deleted node. Its pods stay cached until they are deleted, too, since the node may be created again."""
        self._nodes.pop(node.name, None)
        if self._bugs.pods_forgotten_with_node:
            for key in self._pods.pop(node.name, {}):
                del self._places[key]
        self._touch(node.name)
        if self._bugs.generations_restart:
            del self._generations[node.name]

    # ---- all

    def snapshot(self, scheduler_name: str) -> Snapshot:
        """Return the nodes with their pods. It shares all that has not changed with the last snapshot."""
        if self._changed:
            self._taken = self._updated(self._taken)
            self._changed.clear()
        if not self._bugs.separate_caches:
            return self._taken
        own = self._taken
        for key in self._assumed:
            name = self._places[key]
            if name in own.nodes and self._pods[name][key].scheduler_name != scheduler_name:
                own = own.with_node(own.nodes[name].without_pod(self._pods[name][key]))
        return own

    def export(self, now: float) -> CacheState:
        """Return the whole state."""
        pods = tuple([pod for name in sorted(self._pods) for pod in self._pods[name].values()])
        state = CacheState(self.nodes, pods, tuple(sorted(self._assumed)))
        state = state._replace(expiring=tuple([(key, end - now) for key, end in sorted(self._expiring.items())]))
        if self._bugs.generations_restart:
            taken = tuple([(node, self._taken_generations[name]) for name, node in self._taken.nodes.items()])
            state = state._replace(generations=tuple(sorted(self._generations.items())), taken=taken)
        return state

    def restore(self, state: CacheState, now: float) -> None:
        """Fill an empty cache."""
        for node in state.nodes:
            self.put_node(node)
        for pod in state.pods:
            self.put_pod(pod)
        self._assumed = dict.fromkeys(state.assumed)
        self._expiring = {key: end + now for key, end in state.expiring}
        if self._bugs.generations_restart:
            self._generations = Counter(dict(state.generations))
            self._taken = Snapshot({node.name: node for node, _ in state.taken})
            self._taken_generations = {node.name: generation for node, generation in state.taken}

    def _remove(self, key: Key) -> None:
        name = self._places.pop(key)
        del self._pods[name][key]
        if not self._pods[name]:
            del self._pods[name]
        self._assumed.pop(key, None)
        self._expiring.pop(key, None)
        self._touch(name)

    def _touch(self, name: str) -> None:
        self._generations[name] += 1
        self._changed.add(name)

    def _updated(self, taken: Snapshot) -> Snapshot:
        """Return the snapshot with the nodes that have changed since it was taken."""
        nodes, are_same_objects = dict(taken.nodes), True
        for name in self._changed:
            node, old = self._nodes.get(name), nodes.get(name)
            are_same_objects &= (old and old.node) is node
            if node is None:
                self._derived.note(nodes.pop(name, None), None)
            elif old is None or self._taken_generations[name] != self._generations[name]:
                nodes[name] = NodeInfo(node, tuple(self._pods.get(name, {}).values()))
                self._taken_generations[name] = self._generations[name]
                self._derived.note(old, nodes[name])
        if are_same_objects:
            return Snapshot(nodes, node_objects=taken.node_objects, derived=self._derived)
        return Snapshot({name: nodes[name] for name in self._one_of_each_zone()}, derived=self._derived)

    def _one_of_each_zone(self) -> list[str]:
        """Return the names of all nodes: the first of each zone, then the second (node_tree.go)."""
        zones: dict[tuple[str, ...], list[str]] = {}
        for node in self._nodes.values():
            zones.setdefault(_zone(node), []).append(node.name)
        return [name for row in zip_longest(*zones.values()) for name in row if name is not None]


def _zone(node: ObjectInfo) -> tuple[str, ...]:
    return tuple([next((node.labels[label] for label in labels if label in node.labels), "") for labels in (REGIONS, ZONES)])
