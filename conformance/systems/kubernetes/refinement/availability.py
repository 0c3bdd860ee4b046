"""The refinement mapping from a Deployment's rolling update to models/availability.py, which proves maxUnavailable.

A Deployment only shrinks a ReplicaSet, which deletes a pod some time later. In between, the specification has a pending
"reduction". The mapping (see abstraction.py) counts one for each available pod that a ReplicaSet has beyond its size, and
numbers them from 0. It derives the actions of a step by comparing pods and reductions before and after it.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from functools import cached_property

from kubeproof.conformance.systems.kubernetes.objects.fields import controller, is_healthy
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.replica_set import AGENT
from kubeproof.conformance.systems.kubernetes.refinement.store import StoreAbstraction, build_store_mapping
from kubeproof.conformance.systems.kubernetes.rules.replicas import compute_rollout_limits, get_spec_replicas
from kubeproof.models import availability as spec

UNAVAILABLE = "(unavailable)"
"""A placeholder pod for a reduction that ends without deleting an available pod: one has failed, or the ReplicaSet has grown."""


class Availability(StoreAbstraction):
    """The available pods, and the pending reductions."""

    specification = spec.availability
    kinds = ("replicasets", "pods")

    def list_uncovered(self) -> list[str]:
        return [] if len(self.list_versions("deployments")) == 1 else ["clusters without exactly one Deployment at the start"]

    @cached_property
    def _needed(self) -> int:
        return max(0, compute_rollout_limits(self.list_versions("deployments")[0])[0])

    def list_fixed_elements(self) -> Elements:
        return {spec.Replica: range(self._needed), spec.Pod: [UNAVAILABLE]}

    def compute_rigid(self, _elements: Elements) -> Tuples:
        return {spec.needed: range(self._needed)}

    def _count(self) -> tuple[set[str], int]:
        """Return the available pods, and the number of pending reductions."""
        ready = {pod: write.new for pod, write in self.get_latest_writes("pods").items() if is_healthy(write.new)}
        sizes = {owner: get_spec_replicas(write.new) for owner, write in self.get_latest_writes("replicasets").items()}
        counts = Counter(map(controller, ready.values()))
        return {*ready}, sum(max(0, count - sizes.get(owner, 0)) for owner, count in counts.items())

    def compute_state(self) -> Tuples:
        available, pending = self._count()
        return {spec.available: available, spec.pending: range(pending), spec.overlooked: ()}

    def follow(self, writes: Sequence[Write], step: object) -> Iterator[Proposal]:
        old, pending = self._count()
        yield from super().follow(writes, step)
        new, new_pending = self._count()
        for pod in sorted(new - old):
            yield "become_available", {"p": pod}
        for pod in sorted(old - new):
            if self.last[pod].actor == AGENT:
                pending = max(0, pending - 1)
                yield "delete", {"p": pod, "x": pending}
            else:
                yield "fail", {"p": pod}
        for reduction in range(new_pending, pending):
            yield "delete", {"p": UNAVAILABLE, "x": reduction}
        for reduction in range(pending, new_pending):
            yield "shrink", {"x": reduction}


AVAILABILITY = build_store_mapping(Availability)
