"""The refinement mapping from one binding of a real scheduler to models/conditional_binding.py.

The specification avoids arithmetic: a node is a set of units, and a pod fits if its share is disjoint from the others. Real
requests are as fine as a thousandth of a processor or a byte, so the units are not enumerated. Of each resource, the other pods
take the first units and the new pod the last ones. These overlap if, and only if, they have the first unit of the new pod.
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import node_of
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, SCHEDULER, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.rules.pools import find_node_shortages, sum_pod_requests
from kubeproof.conformance.systems.kubernetes.scripted.execution import Step
from kubeproof.models import conditional_binding as spec

NODE = "the node"
NEW = "the new pod"
OTHERS = "the other pods"
"""These name pods, and their shares."""


class Capacity(Abstraction):
    """Takes the pods of a node, and then the binding. A unit is named after the resource of which it is the new pod's first."""

    specification = spec.conditional_binding

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._bound = [OTHERS]
        self._requested: list[str] = []
        self._exceeded: list[str] = []

    def compute_state(self) -> Tuples:
        return {
            spec.bound: [(pod, NODE) for pod in self._bound],
            spec.share: [(pod, pod) for pod in self._bound],
            spec.deleted: (),
            spec.reads: [(SCHEDULER, OTHERS)],
            spec.requested: (),
            spec.unchanged: (),
        }

    def list_fixed_elements(self) -> Elements:
        return {spec.Unit: self._requested}

    def compute_rigid(self, elements: Elements) -> Tuples:
        return {
            spec.node: [(share, NODE) for share in elements[spec.Share]],
            spec.has: [*[(NEW, unit) for unit in self._requested], *[(OTHERS, unit) for unit in self._exceeded]],
        }

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        for binding in [write for write in writes if write.change == BINDS]:
            pod = binding.value
            pods = [pod, *[write.value for write in self.writes if write.creates]]
            own = sum_pod_requests(pod)
            self._requested = [resource for resource, amount in own.items() if amount]
            shortages = find_node_shortages(step.objects.get("nodes", node_of(pod)), pods, own)
            self._exceeded = [shortage.resource for shortage in shortages]
            self._bound.append(NEW)
            yield "read", {"s": SCHEDULER, "n": NODE}
            yield "request", {"s": SCHEDULER, "p": NEW, "h": NEW}
            yield "bind", {"p": NEW, "h": NEW}
