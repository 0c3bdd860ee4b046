"""The refinement mapping from a Deployment with the strategy Recreate to models/rolling_update.py.

With it, `explore --refines` checks that each write of the controllers in a script (a fixed sequence of user actions, with faults)
is a step that the proven specification allows.

The specification bounds the number of pods, terminating ones included: each pod needs a slot, called a "place", that the
Deployment has given to its ReplicaSet. That requires waiting for the pods of a shrunk ReplicaSet, which in Kubernetes only
Recreate does. In the mapping (see ../abstraction.py), a pod is present until it has terminated.

Writes do not show which size a ReplicaSet acts on. `RollingUpdate` infers it, and `WithCache` reads it from a script's real
cache.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from kubeproof.conformance.refinement.judge import World
from kubeproof.conformance.systems.kubernetes.objects.fields import at, controller, has_ended, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, MappedStep, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.rules.replicas import get_spec_replicas
from kubeproof.conformance.systems.kubernetes.scripted.caches import is_current
from kubeproof.conformance.systems.kubernetes.scripted.execution import Step
from kubeproof.models import rolling_update as spec


class RollingUpdate(Abstraction):
    """There are as many places as the Deployment ever has replicas."""

    specification = spec.rolling_update
    kinds = ("replicasets", "pods")

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._all_places = range(max(map(get_spec_replicas, self.list_versions("deployments")), default=0))
        self._given: set[tuple[str, int]] = set()
        self._observed: set[tuple[str, int]] = set()
        self._owners: dict[str, str] = {}
        self._places: dict[str, int] = {}
        """The place of each pod that is present."""

    def list_uncovered(self) -> list[str]:
        strategies = {
            (uid(deployment), deployment["spec"]["strategy"]["type"]) for deployment in self.list_versions("deployments")
        }
        if [strategy for _, strategy in strategies] == ["Recreate"]:
            return []
        return ["scripts without exactly one Deployment that recreates"]

    def compute_state(self) -> Tuples:
        return {
            spec.given: self._given,
            spec.observed: self._observed,
            spec.overlooked: (),
            spec.present: self._places,
            spec.place: self._places.items(),
        }

    def list_fixed_elements(self) -> Elements:
        return {spec.ReplicaSet: [*self._owners.values()], spec.Pod: [*self._owners]}

    def build_world(self, steps: Iterable[MappedStep] | None = None) -> World:
        """Return the world with the strategy, since an axiom needs it before the first step."""
        world = super().build_world(steps)
        return replace(world, rigid={**world.rigid, spec.waits: {()}})

    def compute_rigid(self, elements: Elements) -> Tuples:  # noqa: ARG002
        return {spec.owner: self._owners.items(), spec.waits: [()]}

    def explain(self, write: Write) -> Iterator[Proposal]:
        return self._explain_pod(write) if write.kind == "pods" else self._explain_replica_set(write)

    def _explain_replica_set(self, write: Write) -> Iterator[Proposal]:
        owner = uid(write.value)
        for _ in range(get_spec_replicas(write.old), get_spec_replicas(write.new)):
            place = min({*self._all_places} - {taken for _, taken in self._given}, default=0)
            self._given.add((owner, place))
            yield "grow", {"o": owner, "x": place}
        for place in self._list_places(owner)[: max(0, get_spec_replicas(write.old) - get_spec_replicas(write.new))]:
            self._given.remove((owner, place))
            yield "shrink", {"o": owner, "x": place}
        if at(write.value, "status", "observedGeneration") == write.value["metadata"]["generation"]:
            yield from self.assume_observed(owner)

    def _explain_pod(self, write: Write) -> Iterator[Proposal]:
        pod = uid(write.value)
        owner = controller(write.value)
        if write.creates:
            yield from self.assume_observed(owner)
            self._owners[pod] = owner
            self._places[pod] = self._choose_place(owner)
            yield "create", {"p": pod, "x": self._places[pod]}
        elif pod in self._places and (write.new is None or has_ended(write.new)):
            del self._places[pod]
            yield "delete", {"p": pod}
            # A ReplicaSet may delete any of its pods. One that is left in a place that was taken away moves to a free one.
            displaced = [other for other, place in self._places.items() if (self._owners[other], place) not in self._given]
            siblings = [other for other in displaced if self._owners[other] == owner]
            for other, place in zip(siblings, self._list_free_places(owner), strict=False):
                self._places[other] = place
                yield "rearrange", {"p": other, "x": place}

    def assume_observed(self, owner: str) -> Iterator[Proposal]:
        """Yield that a ReplicaSet has observed its present size, since it has written a pod or its status."""
        yield self._observe(owner)

    def _observe(self, owner: str) -> Proposal:
        self._observed = {pair for pair in self._observed if pair[0] != owner} | {(owner, x) for x in self._list_places(owner)}
        return "observe", {"o": owner}

    def _list_places(self, owner: str) -> list[int]:
        return sorted(place for holder, place in self._given if holder == owner)

    def _choose_place(self, owner: str) -> int:
        """Prefer a place that the ReplicaSet has observed. It may have lost that one meanwhile."""
        observed = {place for holder, place in self._observed if holder == owner} - {*self._places.values()}
        free = self._list_free_places(owner)
        return min(observed.intersection(free) or observed or free, default=0)

    def _list_free_places(self, owner: str) -> list[int]:
        return [place for place in self._list_places(owner) if place not in self._places.values()]


class WithCache(RollingUpdate):
    """A ReplicaSet has observed its size when the real cache has it."""

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        if step.cached and is_current(step.cached.replica_sets, self.get_latest_writes("replicasets")):
            yield from map(self._observe, sorted({owner for owner, _ in self._given ^ self._observed}))
        yield from super().follow(writes, step)

    def assume_observed(self, _owner: str) -> Iterator[Proposal]:
        """Yield nothing: `follow` reads the observed size from the real cache."""
        yield from ()


ROLLING_UPDATE = build_script_mapping(WithCache)
