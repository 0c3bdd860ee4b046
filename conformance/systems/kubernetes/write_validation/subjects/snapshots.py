"""The snapshots of the cluster on which kube-scheduler may have made a decision, for scheduler.py.

The scheduler's cache is behind the API server, like any other, and the engine searches for that lag. But it is also ahead: a pod
is *assumed* on its node from the decision on, and its binding may be logged after later decisions. So one view gives several
snapshots. Each reads as little as the decision needs, since whatever is read costs time and must be complete in the log.
"""

from bisect import bisect_left, insort
from collections.abc import Hashable, Iterable, Iterator, Sequence
from copy import copy
from itertools import chain, combinations, islice
from math import inf
from typing import NamedTuple
from weakref import WeakKeyDictionary

from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Attempt
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.ports import forget_shared_ports
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.steering import PreferringView
from kubeproof.impl.client.requests import NODES, PERSISTENT_VOLUME_CLAIMS, PODS, Object
from kubeproof.impl.client.view import Key, View, by_namespace, by_node
from kubeproof.impl.controllers.kinds import STORED
from kubeproof.impl.scheduler.framework import NodeInfo, ObjectInfo, PodInfo, Profile, Snapshot
from kubeproof.impl.scheduler.framework.explanation import all_rejections
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE
from kubeproof.impl.scheduler.plugins.claims import SELECTED_NODE, all_claim_names
from kubeproof.impl.scheduler.plugins.node_ports import host_ports

RESOURCES = {kind.resource.plural: kind.resource for kind in STORED}
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
NODE_FILTERS = Profile.of(
    plugin
    for plugin in DEFAULT_PROFILE.filter
    if plugin.name in ("NodeUnschedulable", "TaintToleration", "NodeAffinity", "NodeResourcesFit")
)
SUBSETS_MAX = 32
"""So many sets of assumed pods are tried for one view."""
LIKELY_SUBSETS = 3
"""So many are tried if the recording lacks something, which is then the likelier reason for a difference."""
ASSUMED_S = 30
"""A pod without claims is assumed for at most this time before its binding arrives."""


class Assumption(NamedTuple):
    """A pod that may be assumed on a node. `time` is that of the request which shows the decision."""

    time: float
    pod: tuple[str, str]
    node: str


class Decisions:
    """The requests in a recording that show a choice of a node. A rejected one has taken room, too, until its response."""

    def __init__(self, store: Store) -> None:
        self.bindings: dict[tuple[str, str], list[Call]] = {}
        """By the pod."""
        self.reservations: dict[tuple[str, str], list[Call]] = {}
        """The writes of claims and volumes, by the claim."""
        self._evictions: dict[str, list[float]] = {}
        """When it has written pods that were bound already, by their node."""
        for call in store.calls:
            if call.subresource == "binding":
                self.bindings.setdefault(call.key, []).append(call)
            elif call.sender == SCHEDULER and call.method == "PUT":
                self.reservations.setdefault(find_reserved_claim(call), []).append(call)
            elif call.sender == SCHEDULER and call.resource == PODS and call.method != "GET":
                pod = store.find_value(PODS, call.key, call.began)
                if node := at(pod, "spec", "nodeName"):
                    insort(self._evictions.setdefault(node, []), call.began)
        self._times = sorted(call.began for calls in self.bindings.values() for call in calls)
        self._pods: dict[int, PodInfo] = {}
        self._nodes: dict[str, ObjectInfo] = {}

    def parse_pod(self, value: Object) -> PodInfo:
        """Return the same PodInfo for each use of a version, since plugins remember in it what they have computed."""
        if id(value) not in self._pods:
            self._pods[id(value)] = PodInfo(value)
        return self._pods[id(value)]

    def parse_node(self, value: Object) -> ObjectInfo:
        """Return the same ObjectInfo for a node as the last time, unless this is another version of it."""
        name = value["metadata"]["name"]
        node = self._nodes.get(name)
        if node is None or node.object is not value:
            node = self._nodes[name] = ObjectInfo(value)
        return node

    def find_first_eviction(self, node: str, since: float) -> float:
        """Return when the scheduler has first written a victim on a node after a time, or infinity."""
        times = self._evictions.get(node, [])
        index = bisect_left(times, since)
        return times[index] if index < len(times) else inf

    def count_bindings(self, since: float, until: float) -> int:
        """Return how many bindings have arrived between two times."""
        return bisect_left(self._times, until) - bisect_left(self._times, since)


_DECISIONS: WeakKeyDictionary[Store, Decisions] = WeakKeyDictionary()


def index_decisions(store: Store) -> Decisions:
    """Return the decisions of a recording, which are collected once."""
    if store not in _DECISIONS:
        _DECISIONS[store] = Decisions(store)
    return _DECISIONS[store]


def find_reserved_claim(call: Call) -> Key:
    """Return the claim that a call writes, or for which it reserves a volume."""
    reference = at(call.body, "spec", "claimRef")
    return Key(str(at(reference, "namespace")), str(at(reference, "name"))) if reference else call.key


def digest_pod(pod: Object) -> object:
    """Return what the scheduler reads of a pod. Most reports of a kubelet do not change it."""
    info = PodInfo(pod)
    if not info.node_name:
        return pod
    marks = [condition for condition in items(pod, "status", "conditions") if condition["type"] == "DisruptionTarget"]
    sizes = [status.get("resources") for status in items(pod, "status", "containerStatuses") if status.get("resources")]
    return info.uid, info.labels, info.spec, info.is_terminating, info.has_ended, info.status.get("startTime"), marks, sizes


def digest_node(node: Object) -> object:
    """Return what the scheduler's filters read of a node."""
    status = node.get("status") or {}
    return node["metadata"].get("labels"), node.get("spec"), status.get("allocatable"), status.get("declaredFeatures")


def list_snapshots(attempt: Attempt, pod: PodInfo, node: str = "") -> Iterator[Snapshot]:
    """Yield the snapshots for a decision about a pod, the likeliest first. With `node`, they need only tell if it fits there."""
    for snapshot in _list_true_snapshots(attempt, pod, node):
        yield snapshot
        if host_ports(pod) and (forgetful := forget_shared_ports(snapshot, pod, attempt.view)):
            yield forgetful


def _list_true_snapshots(attempt: Attempt, pod: PodInfo, node: str) -> Iterator[Snapshot]:
    view = attempt.view
    decisions = index_decisions(view.store)
    parse = decisions.parse_pod
    scopes = _list_scopes(pod)
    if node and not scopes:
        # Further pods cannot make room, so assumptions do not matter.
        pods = {other.key: other for other in map(parse, _read_pods(view, pod, [node])) if other.node_name}
        names = dict.fromkeys([node, *[other.node_name for other in pods.values()]])
        nodes = [decisions.parse_node(value) for name in names if (value := view.get(NODES, Key("", name)))]
        yield _make_snapshot(attempt, nodes, pods.values())
        return
    nodes = [*map(decisions.parse_node, view.all(NODES))]
    values = _read_pods(view, pod, [node] if node else ["", *list_possible_nodes(pod, nodes)])
    for namespace in scopes:
        values += view.select(PODS, by_namespace, namespace) if namespace else view.all(PODS)
    pods = {other.key: other for other in map(parse, values)}
    waiting = [other for other in pods.values() if not other.node_name and other.key != pod.key]
    assumptions = sorted(filter(None, [_find_assumption(attempt, other) for other in waiting]))
    for assumed in islice(_list_subsets(assumptions, node), LIKELY_SUBSETS if view.lack else None):
        places = {assumption.pod: assumption.node for assumption in assumed}
        yield _make_snapshot(attempt, nodes, [_assume(other, places.get(key)) for key, other in pods.items()])


def list_orders(snapshot: Snapshot, pod: PodInfo) -> Iterator[Snapshot]:
    """Yield a snapshot with a pod at several positions among its equals on its node, since that order decides the victim."""
    node = snapshot.nodes.get(pod.node_name)
    if node is None or pod.has_ended:
        yield snapshot
        return
    others = [other for other in node.pods if other.key != pod.key]
    rank = pod.priority, pod.status.get("startTime")
    ties = [index for index, other in enumerate(others) if (other.priority, other.status.get("startTime")) == rank]
    # A victim stays one when it is reprieved later. So only both ends matter, and its place among those that share its budgets.
    rivals = [index for index in ties if others[index].namespace == pod.namespace]
    for index in dict.fromkeys([len(others), *ties[:1], *rivals, *[index + 1 for index in rivals]]):
        reordered = copy(snapshot)
        reordered.nodes = {**snapshot.nodes, node.name: NodeInfo(node.node, (*others[:index], pod, *others[index:]))}
        yield reordered


def _list_scopes(pod: PodInfo) -> list[str]:
    """Return the namespaces whose pods a pod's requirements count on all nodes. "" stands for all namespaces."""
    terms = [term for kind in ("podAffinity", "podAntiAffinity") for term in items(pod.spec, "affinity", kind, REQUIRED)]
    terms += [term for term in items(pod.spec, "topologySpreadConstraints") if term["whenUnsatisfiable"] == "DoNotSchedule"]
    return sorted({_find_scope(term, pod.namespace) for term in terms})


def _find_scope(term: Object, namespace: str) -> str:
    return "" if term.keys() & {"namespaces", "namespaceSelector"} else namespace


def list_possible_nodes(pod: PodInfo, nodes: Sequence[ObjectInfo]) -> list[str]:
    """Return the nodes on which a pod would fit if they were empty. The pods of the others do not affect the decision."""
    empty = Snapshot.of(nodes)
    rejections = all_rejections(NODE_FILTERS, pod, empty)
    return [name for name in empty.nodes if name not in rejections or name == pod.nominated_node]


def _read_pods(view: View, pod: PodInfo, nodes: Iterable[str]) -> list[Object]:
    """Return the pods of some nodes, and those anywhere that may repel a pod or hold its claims."""
    values = [value for node in nodes for value in view.select(PODS, by_node, node)]
    for scope in (pod.namespace, ""):
        values += view.select(PODS, _index_repelling, scope)
    for claim in all_claim_names(pod):
        values += view.select(PODS, index_by_claim, (pod.namespace, claim))
    return values


def _index_repelling(pod: Object) -> Iterable[Hashable]:
    """Index pods with a required anti-affinity by their namespace, or by "" if it reaches into others."""
    for term in at(pod, "spec", "affinity", "podAntiAffinity", REQUIRED) or ():
        yield _find_scope(term, pod["metadata"]["namespace"])


def index_by_claim(pod: Object) -> Iterable[Hashable]:
    """Index pods by the keys of their claims."""
    return [(pod["metadata"]["namespace"], name) for name in all_claim_names(PodInfo(pod))]


def _find_assumption(attempt: Attempt, pod: PodInfo) -> Assumption | None:
    """Return the node that the scheduler may have chosen for a pod which the view shows as waiting."""
    claims = all_claim_names(pod)
    for call in index_decisions(attempt.view.store).bindings.get(pod.key, ()):
        is_near = bool(claims) or abs(call.began - attempt.now) < ASSUMED_S
        if is_near and at(call.body, "metadata", "uid") in (None, pod.uid):
            return Assumption(call.began, pod.key, at(call.body, "target", "name") or "")
    for name in claims:
        claim = attempt.view.store.find_value(PERSISTENT_VOLUME_CLAIMS, Key(pod.namespace, name), attempt.now + ASSUMED_S)
        if node := at(claim, "metadata", "annotations", SELECTED_NODE):
            return Assumption(attempt.now, pod.key, node)
    return None


def _list_subsets(assumptions: Sequence[Assumption], node: str) -> Iterable[tuple[Assumption, ...]]:
    """Return the sets of pods that may be assumed together. Bindings are concurrent, but mostly arrive in order."""
    elsewhere = tuple(assumption for assumption in assumptions if assumption.node != node)
    sizes = range(1, len(assumptions))
    prefixes = (tuple(assumptions[:size]) for size in sizes)
    others = (subset for size in sizes for subset in combinations(assumptions, size))
    return dict.fromkeys(islice(chain([(), tuple(assumptions), elsewhere], prefixes, others), SUBSETS_MAX))


def _assume(pod: PodInfo, node: str | None) -> PodInfo:
    return PodInfo({**pod.object, "spec": {**pod.spec, "nodeName": node}}) if node else pod


def _make_snapshot(attempt: Attempt, nodes: Sequence[ObjectInfo], pods: Iterable[PodInfo]) -> Snapshot:
    placed = Snapshot.of(nodes, pods)
    written = [call.key for call in attempt.calls if call.method == "PUT"]
    return _LazySnapshot(placed, PreferringView(attempt.view, written))


class _LazySnapshot(Snapshot):
    """A snapshot that reads objects other than nodes and pods only when a plugin asks for them."""

    def __init__(self, placed: Snapshot, view: View) -> None:
        super().__init__(placed.nodes, placed.nominated)
        self._view = view

    def get(self, resource: str, name: str, namespace: str = "") -> ObjectInfo | None:
        value = self._view.get(RESOURCES[resource], Key(namespace, name))
        return ObjectInfo(value) if value else None

    def all(self, resource: str, namespace: str = "") -> Iterable[ObjectInfo]:
        return [ObjectInfo(value) for value in self._view.select(RESOURCES[resource], by_namespace, namespace)]

    def list_everywhere(self, resource: str) -> list[ObjectInfo]:
        return [ObjectInfo(value) for value in self._view.all(RESOURCES[resource])]
