"""The state of the cluster that a decision is based on. Each change gives a new snapshot, which shares all that is the same."""

from collections.abc import Iterable, Mapping
from typing import Any

from kubeproof.impl.scheduler.framework.derived import Derived, Numbers, Results, summed
from kubeproof.impl.scheduler.framework.infos import NodeInfo, Object, ObjectInfo, ObjectInfos, PerNode, PodInfo

Objects = Mapping[str, Mapping[str, Mapping[str, ObjectInfo]]]
"""Objects by resource (`services`), namespace ("" for those without) and name."""


class Snapshot:
    """`nodes` by name, in the order in which they are tried; waiting pods that are `nominated` for a node, by its name; `objects`
    of all other kinds that plugins read.

    Derive snapshots from the one before: then plugins compute only what has changed.
    """

    def __init__(
        self,
        nodes: Mapping[str, NodeInfo] | None = None,
        nominated: Mapping[str, tuple[PodInfo, ...]] | None = None,
        objects: Objects | None = None,
        node_objects: ObjectInfos | None = None,
        derived: Derived | None = None,
    ) -> None:
        self.nodes = nodes or {}
        self.nominated = nominated or {}
        self.objects = objects or {}
        self.node_objects = node_objects or ObjectInfos([each.node for each in self.nodes.values()])
        """The nodes without their pods, for what does not depend on pods."""
        self.facts: dict[Any, Any] = {}
        self.derived = derived
        """What a cache keeps about its nodes. It is true for this snapshot until the next of them changes."""
        self._version = derived.version if derived else 0

    @classmethod
    def of(cls, nodes: Iterable[ObjectInfo], pods: Iterable[PodInfo] = (), objects: Objects | None = None) -> Snapshot:
        """The snapshot of a cluster. Pods that have ended are left out, as are those without a node or a nomination."""
        on_nodes: dict[str, list[PodInfo]] = {node.name: [] for node in nodes}
        nominated: dict[str, tuple[PodInfo, ...]] = {}
        for pod in pods:
            if pod.has_ended:
                continue
            if pod.node_name in on_nodes:
                on_nodes[pod.node_name].append(pod)
            elif not pod.node_name and pod.nominated_node:
                nominated[pod.nominated_node] = (*nominated.get(pod.nominated_node, ()), pod)
        return cls({node.name: NodeInfo(node, tuple(on_nodes[node.name])) for node in nodes}, nominated, objects)

    @classmethod
    def of_lists(cls, lists: Mapping[str, Iterable[Object]]) -> Snapshot:
        """The snapshot of a cluster that is given as plain objects by resource (`nodes`)."""
        objects: dict[str, dict[str, dict[str, ObjectInfo]]] = {}
        for resource, values in lists.items():
            if resource not in ("nodes", "pods"):
                for each in map(ObjectInfo, values):
                    objects.setdefault(resource, {}).setdefault(each.namespace, {})[each.name] = each
        return cls.of([*map(ObjectInfo, lists.get("nodes", ()))], map(PodInfo, lists.get("pods", ())), objects)

    def total(self, numbers: Numbers) -> Mapping[Any, int]:
        """The numbers of all nodes, added up by their keys. A key is there if a node has it."""
        if self.derived and self.derived.version == self._version:
            return self.derived.total(numbers, self.nodes)
        return summed(numbers, self.nodes.values()).totals

    def results[Fact](self, of_node: PerNode[Fact]) -> Results[Fact]:
        """The results of a function by the names of nodes. They hold until the next of these changes."""
        if self.derived and self.derived.version == self._version:
            return self.derived.results(of_node, self.nodes)
        return Results(of_node, self.nodes)

    def get(self, resource: str, name: str, namespace: str = "") -> ObjectInfo | None:
        """An object by its name."""
        return self.objects.get(resource, {}).get(namespace, {}).get(name)

    def all(self, resource: str, namespace: str = "") -> Iterable[ObjectInfo]:
        """The objects of a namespace, or those that have none."""
        return self.objects.get(resource, {}).get(namespace, {}).values()

    def list_everywhere(self, resource: str) -> list[ObjectInfo]:
        """Return the objects of all namespaces."""
        return [info for infos in self.objects.get(resource, {}).values() for info in infos.values()]

    def with_node(self, node: NodeInfo) -> Snapshot:
        """With a new node at the end, or a changed one in its place."""
        old = self.nodes.get(node.name)
        node_objects = self.node_objects if old and old.node is node.node else None
        return Snapshot({**self.nodes, node.name: node}, self.nominated, self.objects, node_objects)

    def with_object(self, resource: str, info: ObjectInfo) -> Snapshot:
        """With a new object, or a changed one."""
        known = self.objects.get(resource, {})
        objects = {**known.get(info.namespace, {}), info.name: info}
        return Snapshot(
            self.nodes, self.nominated, {**self.objects, resource: {**known, info.namespace: objects}}, self.node_objects
        )

    def without_object(self, resource: str, name: str, namespace: str = "") -> Snapshot:
        """Without an object."""
        known = self.objects.get(resource, {})
        objects = {each: info for each, info in known.get(namespace, {}).items() if each != name}
        return Snapshot(self.nodes, self.nominated, {**self.objects, resource: {**known, namespace: objects}}, self.node_objects)
