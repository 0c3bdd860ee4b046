"""The refinement mapping from the bindings of a single scheduler to models/conditional_binding.py.

That specification is a proposal: if each binding named a version of its node's load, any number of schedulers would keep within
the node's capacity. Kubernetes' bindings name none. A lone scheduler needs none either, because it counts its own bindings. So
the mapping (see ../abstraction.py) lets a binding name the present version if the scheduler's cache has all pods of the node.
The bindings of a real scheduler have a mapping of their own, in refinement/real_writes/capacity.py.
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import has_ended, node_of, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.shares import Share, choose_share, has_whole_processors
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.scripted.execution import Step
from kubeproof.conformance.systems.kubernetes.scripted.processes import SCHEDULER
from kubeproof.models import conditional_binding as spec


class ConditionalBinding(Abstraction):
    """Pods by their UIDs. A pod that has ended counts as deleted."""

    specification = spec.conditional_binding
    kinds = ("pods",)

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._shares: dict[str, Share] = {}
        self._deleted: set[str] = set()
        self._read: set[str] = set()

    def list_uncovered(self) -> list[str]:
        is_covered = any(write.change == BINDS for write in self.writes) and has_whole_processors(self.list_versions("pods"))
        return [] if is_covered else ["scripts without bindings, or with pods that request a part of a processor"]

    def compute_state(self) -> Tuples:
        return {
            spec.bound: [(pod, share.node) for pod, share in self._shares.items()],
            spec.share: self._shares.items(),
            spec.deleted: self._deleted,
            spec.reads: [(SCHEDULER, pod) for pod in self._read],
            spec.requested: (),
            spec.unchanged: (),
        }

    def list_fixed_elements(self) -> Elements:
        return {spec.Unit: [unit for share in self._shares.values() for unit in share.units]}

    def compute_rigid(self, elements: Elements) -> Tuples:
        shares = elements[spec.Share]
        return {
            spec.node: [(share, share.node) for share in shares],
            spec.has: [(share, unit) for share in shares for unit in share.units],
        }

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        for write in writes:
            pod = uid(write.value)
            taken = {other: share for other, share in self._shares.items() if other not in self._deleted}
            if pod in taken and (write.new is None or has_ended(write.new)):
                self._deleted.add(pod)
                yield "delete", {"p": pod}
            elif not node_of(write.old) and (node := step.objects.get("nodes", node_of(write.new))):
                cached = {*map(uid, step.sender_cache.pods)} if write.change == BINDS and step.sender_cache else {*taken}
                for other in sorted((self._read & self._deleted) - cached):
                    self._read.remove(other)
                    yield "observe_deletion", {"s": SCHEDULER, "p": other}
                on_node = {other for other, share in taken.items() if share.node == node_of(write.new)}
                if on_node <= cached:
                    self._read |= on_node
                    yield "read", {"s": SCHEDULER, "n": node_of(write.new)}
                share = choose_share(write.value, node, {other: self._shares[other] for other in self._read})
                self._shares[pod] = share
                yield "request", {"s": SCHEDULER, "p": pod, "h": share}
                yield "bind", {"p": pod, "h": share}


CONDITIONAL_BINDING = build_script_mapping(ConditionalBinding)
