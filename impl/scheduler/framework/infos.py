"""Objects as the scheduler has them: never changed, so that whatever was computed from one is remembered with it."""

import json
from collections.abc import Callable, Iterable, Mapping
from functools import cached_property, lru_cache
from typing import Any, Concatenate, Protocol, cast

Object = Mapping[str, Any]
Key = tuple[str, str]
"""Namespace and name."""
RESULTS_MAX, FUNCTIONS_MAX = 200, 1000
"""The results that a node remembers, and the arguments for which each function finds them."""


class Immutable(Protocol):
    """A value with a place for what was computed from it."""

    facts: dict[Any, Any]


def remembered[Value: Immutable, Fact](compute: Callable[[Value], Fact]) -> Callable[[Value], Fact]:
    """Decorate a function of an immutable value that is computed once for each value."""

    def recall(value: Value) -> Fact:
        fact: Fact
        try:
            fact = value.facts[compute]
        except KeyError:
            fact = value.facts[compute] = compute(value)
        return fact

    recall.__doc__ = compute.__doc__
    return recall


class PerNode[Fact]:
    """A function of a node and its pods, which is computed again only when the node has changed."""

    def __init__(self, compute: Callable[[NodeInfo], Fact]) -> None:
        self.compute = compute

    def __call__(self, node: NodeInfo) -> Fact:
        result: Fact
        try:
            result = node.results[self]
        except KeyError:
            if len(node.results) >= RESULTS_MAX:
                node.results.clear()
            result = node.results[self] = self.compute(node)
        return result


def per_node[**Arguments, Fact](compute: Callable[Concatenate[NodeInfo, Arguments], Fact]) -> Callable[Arguments, PerNode[Fact]]:
    """Decorate a function of a node and other, hashable arguments: give it the others first, then each node.

    A later pod with the same arguments gets the results of an earlier one.
    """

    @lru_cache(maxsize=FUNCTIONS_MAX)
    def with_arguments(*arguments: Arguments.args, **named: Arguments.kwargs) -> PerNode[Fact]:
        return PerNode(lambda node: compute(node, *arguments, **named))

    return cast(Callable[Arguments, PerNode[Fact]], with_arguments)


class ObjectInfo:
    """An object of any kind. Two are equal if all fields are."""

    def __init__(self, value: Object) -> None:
        self.object = value
        self.facts: dict[Any, Any] = {}
        metadata = value["metadata"]
        self.name: str = metadata["name"]
        self.namespace: str = metadata.get("namespace") or ""
        self.labels: Mapping[str, str] = metadata.get("labels") or {}
        self.annotations: Mapping[str, str] = metadata.get("annotations") or {}

    @property
    def key(self) -> Key:
        """Namespace and name."""
        return self.namespace, self.name

    @property
    def uid(self) -> str:
        """The uid, which is "" in objects that people have written."""
        return self.object["metadata"].get("uid") or ""

    @property
    def spec(self) -> Object:
        """The specification; {} if the kind has none."""
        return self.object.get("spec") or {}

    @property
    def status(self) -> Object:
        """The status; {} if there is none."""
        return self.object.get("status") or {}

    @property
    def is_terminating(self) -> bool:
        """Whether the object is being deleted."""
        return bool(self.object["metadata"].get("deletionTimestamp"))

    @cached_property
    def _text(self) -> str:
        return json.dumps(self.object, sort_keys=True)

    def __eq__(self, other: object) -> bool:
        return self is other or (type(self) is type(other) and isinstance(other, ObjectInfo) and self._text == other._text)

    def __hash__(self) -> int:
        return hash(self._text)

    def __reduce__(self) -> tuple[type[ObjectInfo], tuple[Object]]:
        """A copy for another process is without what was computed from the object."""
        return type(self), (self.object,)

    def __repr__(self) -> str:
        return f"{type(self).__name__}({'/'.join(filter(None, self.key))})"


class ObjectInfos:
    """Objects of one kind, in order, and what was computed from all of them."""

    def __init__(self, infos: Iterable[ObjectInfo]) -> None:
        self.infos = tuple(infos)
        self.facts: dict[Any, Any] = {}


class PodInfo(ObjectInfo):
    """A pod. Missing fields have the defaults of the API."""

    def __init__(self, value: Object) -> None:
        super().__init__(value)
        spec = self.spec
        self.priority: int = spec.get("priority") or 0
        self.node_name: str = spec.get("nodeName") or ""
        self.nominated_node: str = self.status.get("nominatedNodeName") or ""
        self.scheduler_name: str = spec.get("schedulerName") or "default-scheduler"
        affinity = spec.get("affinity")
        self.has_pod_affinity = bool(affinity and (affinity.get("podAffinity") or affinity.get("podAntiAffinity")))

    @property
    def takes_room(self) -> bool:
        """Whether the pod is on a node, or nominated for one."""
        return bool(self.node_name or self.nominated_node)

    @property
    def has_ended(self) -> bool:
        """Whether it has finished its work, so that it needs no room any more."""
        return self.status.get("phase") in ("Succeeded", "Failed")


class NodeInfo:
    """A node with the pods on it, also those that are about to be bound there, in the order in which the scheduler met them."""

    def __init__(self, node: ObjectInfo, pods: tuple[PodInfo, ...] = ()) -> None:
        self.node = node
        self.pods = pods
        self.name = node.name
        self.labels = node.labels
        self.pods_with_affinity = [pod for pod in pods if pod.has_pod_affinity]
        """Those that have terms about other pods."""
        self.facts: dict[Any, Any] = {}
        self.results: dict[PerNode[Any], Any] = {}

    def with_pod(self, pod: PodInfo) -> NodeInfo:
        """The node when the pod has come, or has changed."""
        others = [each for each in self.pods if each.key != pod.key]
        return NodeInfo(self.node, (*others, pod))

    def without_pod(self, pod: PodInfo) -> NodeInfo:
        """The node when the pod is gone."""
        return NodeInfo(self.node, tuple([each for each in self.pods if each.key != pod.key]))

    def __eq__(self, other: object) -> bool:
        return self is other or (isinstance(other, NodeInfo) and (self.node, self.pods) == (other.node, other.pods))

    def __hash__(self) -> int:
        return hash((self.node, self.pods))

    def __repr__(self) -> str:
        return f"NodeInfo({self.name}, {len(self.pods)} pods)"
