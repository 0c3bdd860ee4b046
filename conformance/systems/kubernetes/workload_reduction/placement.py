"""Works out on which nodes the pods of a workload can run, and how many fit. The model has only these nodes.

If the cluster has ample capacity, the model gets two nodes, and a pod without placement rules may land on either. Otherwise it
gets one node for each pod.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import PODS_PER_NODE_MAX
from kubeproof.conformance.systems.kubernetes.model.objects import LABELS
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.conformance.systems.kubernetes.workload_reduction import omissions
from kubeproof.conformance.systems.kubernetes.workload_reduction.omissions import Omission
from kubeproof.impl.scheduler.framework import ObjectInfo, PodInfo
from kubeproof.impl.scheduler.plugins.requests import allocatable, requests

PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
VERSION_LABELS = ("pod-template-hash", "controller-revision-hash")
SELECTOR = {"labelSelector": {"matchLabels": LABELS}}


class Surroundings:
    """The objects of a cluster by their kinds, and the capacity that the pods of a dump leave `free` on each node."""

    def __init__(self, objects: Sequence[Json]) -> None:
        self.objects = objects
        self._selections: dict[tuple[str, str], list[Json]] = {}
        for value in objects:
            self._selections.setdefault((value["kind"], value["metadata"].get("namespace", "")), []).append(value)
        self.free = {fields.name(node): Counter(allocatable(ObjectInfo(node))) for node in self.select("Node")}
        for value in objects:
            if value["kind"] == "Pod" and _occupies_node(value) and fields.node_of(value) in self.free:
                self.free[fields.node_of(value)].subtract(_compute_needs(value))

    def select(self, kind: str, namespace: str = "") -> Sequence[Json]:
        """Return the objects of a kind in a namespace."""
        return self._selections.get((kind, namespace), ())


def _occupies_node(pod: Json) -> bool:
    return bool(fields.node_of(pod)) and not fields.has_ended(pod)


def _compute_needs(pod: Json) -> dict[str, int]:
    return {**requests(PodInfo(pod)), "pods": 1}


class Placement(NamedTuple):
    """The nodes of a workload, and its rules with the selector of the model's pods."""

    nodes: Sequence[Json]
    pods_per_node: int
    apart: list[Json]
    """The terms of its required anti-affinity that select its own pods."""
    preferred: list[Json]
    spread: list[Json]
    other_rules: list[Omission]
    """The rules that the model lacks, and that could leave a pod without a node."""
    has_host_port: bool
    node_names: frozenset[str]
    share: float
    """The part of a node that one pod takes, on average."""

    @property
    def topology_keys(self) -> set[str]:
        """The labels of nodes that its rules read."""
        terms = [*self.apart, *self.spread, *[entry["podAffinityTerm"] for entry in self.preferred]]
        return {term["topologyKey"] for term in terms}

    def count_domains(self, term: Json) -> int:
        """Return how many pods a term of an anti-affinity allows. It does not limit a node without its label."""
        values = [fields.labels(node).get(term["topologyKey"]) for node in self.nodes]
        return len({*values} - {None}) + values.count(None) * self.pods_per_node

    @property
    def capacity(self) -> int:
        """The most pods of one version that can run, if a node or a rule limits that."""
        return min([len(self.nodes) * self.pods_per_node, *map(self.count_domains, self.apart)])

    def needs_certain_node(self, replicas: int) -> bool:
        """Whether an anti-affinity needs all its domains for so many pods, and one of these has a single node."""
        for term in self.apart:
            sizes = Counter(fields.labels(node).get(term["topologyKey"]) for node in self.nodes)
            if self.count_domains(term) <= replicas and 1 in sizes.values():
                return True
        return False


def find_placement(pod: Json, template: Json, cluster: Surroundings, *, is_daemon: bool) -> Placement:
    """Return the placement of a pod as it is admitted. Its rules are read from the `template`, before admission extends them."""
    needs = {name: amount for name, amount in _compute_needs(pod).items() if amount}
    own: dict[str, Counter[str]] = defaultdict(Counter)
    for other in cluster.select("Pod", fields.namespace(pod)):
        if _occupies_node(other) and fields.labels(pod).items() <= fields.labels(other).items():
            own[fields.node_of(other)].update(_compute_needs(other))
    nodes = []
    counts = []
    for node in cluster.select("Node"):
        free = cluster.free[fields.name(node)]
        held = own[fields.name(node)]
        count = min((free[name] + held[name]) // amount for name, amount in needs.items())
        if count > 0 and _may_run(pod, node, is_daemon=is_daemon):
            nodes.append(node)
            counts.append(count)
    per_node = sum(min(count, PODS_PER_NODE_MAX) for count in counts) // max(1, len(nodes))
    # The scheduler and the kubelet treat a host port as they treat a resource of which a node has one.
    has_host_port = any(port.get("hostPort") for container in pod["spec"]["containers"] for port in container.get("ports", ()))
    if has_host_port:
        per_node = 1
    required = fields.items(template, "spec", "affinity", "podAntiAffinity", fields.REQUIRED)
    preferred = fields.items(template, "spec", "affinity", "podAntiAffinity", PREFERRED)
    spread = fields.items(template, "spec", "topologySpreadConstraints")
    return Placement(
        nodes,
        per_node,
        [_rewrite(term) for term in required if _selects(term, pod)],
        [entry | {"podAffinityTerm": _rewrite(term)} for entry in preferred if _selects(term := entry["podAffinityTerm"], pod)],
        [_rewrite(rule, "maxSkew", "whenUnsatisfiable", "minDomains") for rule in spread if _selects(rule, pod)],
        [*_list_other_rules(pod, template)],
        has_host_port,
        frozenset(map(fields.name, nodes)),
        len(nodes) / max(1, sum(counts)),
    )


def _may_run(pod: Json, node: Json, *, is_daemon: bool) -> bool:
    if fields.node_of(pod) not in ("", fields.name(node)) or not fields.selects_node(pod, node):
        return False
    taints = fields.taints(node, "NoSchedule", "NoExecute")
    if is_daemon:  # Its controller adds tolerations for the conditions of nodes.
        taints = [taint for taint in taints if not taint["key"].startswith("node.kubernetes.io/")]
    elif fields.at(node, "spec", "unschedulable"):
        return False
    return all(fields.find_tolerations(pod, taint) for taint in taints)


def _selects(term: Json, pod: Json) -> bool:
    is_elsewhere = term.get("namespaces") and fields.namespace(pod) not in term["namespaces"] and "namespaceSelector" not in term
    return (
        not is_elsewhere and not term.get("mismatchLabelKeys") and fields.selects(term.get("labelSelector"), fields.labels(pod))
    )


def _rewrite(term: Json, *kept: str) -> Json:
    """Return a term that selects the pods of the model. All but those of different versions have the same labels."""
    rewritten = SELECTOR | {name: term[name] for name in ("topologyKey", *kept) if name in term}
    keys = [key for key in term.get("matchLabelKeys", ()) if key in VERSION_LABELS]
    return rewritten | {"matchLabelKeys": keys} if keys else rewritten


def _list_other_rules(pod: Json, template: Json) -> Iterator[Omission]:
    spec = template["spec"]
    required = fields.items(spec, "affinity", "podAntiAffinity", fields.REQUIRED)
    if fields.items(spec, "affinity", "podAffinity", fields.REQUIRED):
        yield omissions.POD_AFFINITY
    if not all(_selects(term, pod) for term in required):
        yield omissions.OTHER_PODS
    yield from (omission for name, omission in omissions.OF_POD_SPEC.items() if spec.get(name))
    if fields.at(template, "metadata", "finalizers"):
        yield omissions.FINALIZERS
    # Only the pod has the volumes that a StatefulSet adds.
    if any("persistentVolumeClaim" in volume or "ephemeral" in volume for volume in fields.items(pod, "spec", "volumes")):
        yield omissions.VOLUMES
