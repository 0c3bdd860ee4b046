"""The refinement mapping from the scheduler's bindings to models/filters.py: node selection, taints, ports and anti-affinity.

The specification has abstract relations such as `tolerates` and `repels`. The mapping (see ../abstraction.py) computes them
from the real pods and nodes, and checks each binding against the node and the pods in the scheduler's cache. That cache must
not have lost a pod that is bound. A pod that is created with a nodeName must pass the filters by the stored objects, and so must
the binding of a real scheduler, whose cache is unknown.
"""

from collections.abc import Iterator, Sequence
from itertools import product

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    find_tolerations,
    has_ended,
    labels,
    name,
    node_of,
    selects_node,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.rules import placement
from kubeproof.conformance.systems.kubernetes.scripted.execution import Step
from kubeproof.models import filters as spec


class Filters(Abstraction):
    """Identifies pods by UID, and nodes by name, labels and taints together, since the specification's nodes never change."""

    specification = spec.filters
    kinds = ("pods",)

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._objects = Objects()
        self._pods: dict[str, Object] = {}
        self._nodes: dict[str, Object] = {}
        self._bound: dict[str, str] = {}
        self._counts: dict[str, str] = {}

    def list_uncovered(self) -> list[str]:
        has_binding = any(write.change == BINDS for write in self.writes)
        return [] if has_binding and self.list_versions("nodes") else ["scripts without nodes and bindings"]

    def compute_state(self) -> Tuples:
        return {spec.counts: self._counts.items(), spec.bound: self._bound.items()}

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        for write in writes:
            pod = uid(write.value)
            self._objects = step.objects
            if pod in self._bound and (write.new is None or has_ended(write.new)):
                del self._bound[pod]
                yield "remove", {"p": pod}
            elif not node_of(write.old) and (node := step.objects.get("nodes", node_of(write.new))):
                counted = {*self._bound}
                if write.change == BINDS and (cache := step.sender_cache):
                    counted = {*map(uid, cache.pods)}
                    node = next((cached for cached in cache.nodes if name(cached) == node_of(write.new)), node)
                for other in sorted(self._counts.keys() - counted):
                    del self._counts[other]
                    yield "forget", {"p": other}
                node_id = f"{name(node)} {labels(node)} {placement.list_blocking_taints(node)}"
                self._pods[pod] = write.value
                self._nodes[node_id] = node
                self._bound[pod] = self._counts[pod] = node_id
                yield "assume", {"p": pod, "n": node_id}
                yield "bind", {"p": pod, "n": node_id}

    def list_fixed_elements(self) -> Elements:
        return {spec.Taint: [*self._index_taints()], spec.Key: [key for node in self._nodes.values() for key in labels(node)]}

    def _index_taints(self) -> dict[str, Object]:
        return {repr(taint): taint for node in self._nodes.values() for taint in placement.list_blocking_taints(node)}

    def compute_rigid(self, elements: Elements) -> Tuples:
        # As in the specification, p and q are the ids of pods, n and m those of nodes, and t is that of a taint.
        pods = [(pod, self._pods[pod]) for pod in elements[spec.Pod]]
        nodes = [(node, self._nodes[node]) for node in elements[spec.Node]]
        pairs = [(p, q, one, two) for (p, one), (q, two) in product(pods, pods)]
        return {
            spec.selects: [(p, n) for (p, pod), (n, node) in product(pods, nodes) if selects_node(pod, node)],
            spec.tainted: [(n, repr(taint)) for n, node in nodes for taint in placement.list_blocking_taints(node)],
            spec.tolerates: [
                (p, t) for (p, pod), (t, taint) in product(pods, self._index_taints().items()) if find_tolerations(pod, taint)
            ],
            spec.same_port: [(p, q) for p, q, one, two in pairs if placement.find_shared_ports(one, two)],
            spec.same_machine: [(n, m) for (n, one), (m, two) in product(nodes, nodes) if name(one) == name(two)],
            spec.repels: [
                (p, q, key) for p, q, one, two in pairs for key in placement.find_anti_affinity_keys(one, two, self._objects)
            ],
            spec.by_namespace: (),  # The namespaces are known, so the plain guards compare all terms.
            spec.near: [
                (n, m, key)
                for (n, one), (m, two), key in product(nodes, nodes, elements[spec.Key])
                if placement.share_a_domain(key, one, two)
            ],
        }


FILTERS = build_script_mapping(Filters)
