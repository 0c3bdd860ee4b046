"""The pods of all nodes, in the terms of models/filters.py.

Each binding is explained as the decision of a scheduler that has observed everything. A pod that is created with a node must
pass the filters, too.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import product

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    has_ended,
    labels,
    name,
    node_of,
    selects_node,
    tolerations,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import of_scripts
from kubeproof.conformance.systems.kubernetes.rules import placement
from kubeproof.conformance.systems.kubernetes.scripted.execution import Step
from kubeproof.models import filters as spec


class Filters(Abstraction):
    """Pods by their UIDs, and nodes by their name with their labels and taints."""

    specification = spec.filters
    kinds = ("pods",)

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._objects = Objects()
        self._pods: dict[str, Object] = {}
        self._nodes: dict[str, Object] = {}
        self._bound: dict[str, str] = {}

    def leaves_out(self) -> list[str]:
        has_binding = any(write.change == BINDS for write in self.writes)
        return [] if has_binding and self.versions("nodes") else ["scripts without nodes and bindings"]

    def state(self) -> Tuples:
        return {spec.counts: self._bound.items(), spec.bound: self._bound.items()}

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        for write in writes:
            pod = uid(write.value)
            self._objects = step.objects
            if pod in self._bound and (write.new is None or has_ended(write.new)):
                del self._bound[pod]
                yield from (("remove", {"p": pod}), ("forget", {"p": pod}))
            elif not node_of(write.old) and (node := step.objects.get("nodes", node_of(write.new))):
                place = f"{name(node)} {labels(node)} {placement.strict_taints(node)}"
                self._pods[pod], self._nodes[place], self._bound[pod] = write.value, node, place
                yield from (("assume", {"p": pod, "n": place}), ("bind", {"p": pod, "n": place}))

    def fixed(self) -> Elements:
        return {spec.Taint: [*self._taints()], spec.Key: [key for node in self._nodes.values() for key in labels(node)]}

    def _taints(self) -> dict[str, Object]:
        return {repr(taint): taint for node in self._nodes.values() for taint in placement.strict_taints(node)}

    def rigid(self, elements: Elements) -> Tuples:
        pods = [(pod, self._pods[pod]) for pod in elements[spec.Pod]]
        nodes = [(node, self._nodes[node]) for node in elements[spec.Node]]
        pairs = [(p, q, one, two) for (p, one), (q, two) in product(pods, pods)]
        return {
            spec.selects: [(p, n) for (p, pod), (n, node) in product(pods, nodes) if selects_node(pod, node)],
            spec.tainted: [(n, repr(taint)) for n, node in nodes for taint in placement.strict_taints(node)],
            spec.tolerates: [(p, t) for (p, pod), (t, taint) in product(pods, self._taints().items()) if tolerations(pod, taint)],
            spec.same_port: [(p, q) for p, q, one, two in pairs if placement.shared_ports(one, two)],
            spec.same_machine: [(n, m) for (n, one), (m, two) in product(nodes, nodes) if name(one) == name(two)],
            spec.repels: [(p, q, key) for p, q, one, two in pairs for key in placement.repelling_keys(one, two, self._objects)],
            spec.near: [
                (n, m, key)
                for (n, one), (m, two), key in product(nodes, nodes, elements[spec.Key])
                if placement.share_a_domain(key, one, two)
            ],
        }


FILTERS = of_scripts(Filters)
