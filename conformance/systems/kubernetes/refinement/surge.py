"""The refinement mapping from a Deployment's rollout to models/surge, which bounds its sizes and proves that it ends.

Writes do not show what a controller has cached. So each resize is mapped (see abstraction.py) as if its sender had observed all
objects, and as if it had arrived at once. The ReplicaSet controller may act on the largest size since it last reported a current
observedGeneration. The subclasses in scripted/surge.py and failover_model/surge.py replace these assumptions by the real caches.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from math import inf
from typing import Any

from kubeproof.conformance.refinement.maps import Progress
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    is_active,
    is_available,
    make_template_key,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import WORKLOADS, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, MappedStep, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.rules.replicas import compute_rollout_limits, get_spec_replicas, get_status_count
from kubeproof.models.logic import forall
from kubeproof.models.surge import state as spec

NOT_CREATED = "(not created)"
"""Stands for the ReplicaSet of a template that has none yet."""
LEADER = "leader"
PROMPT = 0
"""The request that arrives in the step in which it is sent."""
HAVE_STARTED = forall(spec.Pod, lambda p: (spec.active(p) & (spec.owner(p) == spec.latest())) >> spec.available(p))
"""The theorem assumes that pods of the latest template start. A script may end before they do."""


class Surge(Abstraction):
    """Tracks the Deployment's limits, the sizes of its ReplicaSets, and the active pods."""

    specification = spec.surge
    kinds = ("deployments", "replicasets", "pods")
    progress = Progress(settled=HAVE_STARTED)

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self.deployment: Object | None = None
        self.edition = 0
        self.latest_replica_set = NOT_CREATED
        self.limit = 0
        self._minimum = 0
        self._is_changing = False
        self.replica_sets = {NOT_CREATED}
        self.sizes = Counter[str]()
        self.reported = Counter[str]()
        self.observed = Counter[str]()
        self._owners: dict[str, str] = {}
        self._active: set[str] = set()
        self._available: set[str] = set()
        self._now = inf

    def list_uncovered(self) -> list[str]:
        if len({*map(uid, self.list_versions("deployments"))}) != 1:
            return ["scripts without exactly one Deployment"]
        replica_sets = {*map(uid, self.list_versions("replicasets"))}
        for write in self.writes:
            is_resized = write.kind == "replicasets" and get_spec_replicas(write.old) != get_spec_replicas(write.new)
            is_new_pod = write.kind == "pods" and write.creates and controller(write.value) in replica_sets
            if (is_resized or is_new_pod) and write.actor not in WORKLOADS:
                return ["scripts in which users resize ReplicaSets or create their pods"]
        return []

    def identify(self, replica_set: Object) -> str:
        """Return the element for a ReplicaSet."""
        return uid(replica_set)

    def list_fixed_elements(self) -> Elements:
        return {spec.Pod: [*self._owners], spec.Process: [LEADER], spec.Resize: [PROMPT]}

    def compute_rigid(self, elements: Elements) -> Tuples:  # noqa: ARG002
        return {spec.owner: [(pod, self.identify(self.last[owner].value)) for pod, owner in self._owners.items()]}

    def compute_state(self) -> Tuples:
        return {
            spec.edition: [(self.edition,)],
            spec.latest: [(self.latest_replica_set,)],
            spec.replicas: [(get_spec_replicas(self.deployment),)],
            spec.needed: [(self._minimum,)],
            spec.limit: [(self.limit,)],
            spec.changing: [()] if self._is_changing else [],
            spec.unannotated: [],
            spec.size: self.tabulate(self.sizes),
            spec.reported: self.tabulate(self.reported),
            spec.observed: self.tabulate(self.observed),
            spec.active: self._active,
            spec.available: self._available,
            spec.runs: [LEADER],
            spec.resizing: [],
        }

    def tabulate(self, numbers: Counter[str], *process: str) -> list[tuple[Any, ...]]:
        """Return the rows of a function that has a number for each ReplicaSet."""
        return [(*process, replica_set, numbers[replica_set]) for replica_set in self.replica_sets]

    def take(self, writes: Any, step: Any) -> MappedStep:
        """Follow a step. A ReplicaSet that it creates is an element of the state before, too, with the size 0."""
        if new := {self.identify(write.value) for write in writes if write.kind == "replicasets"} - self.replica_sets:
            self.replica_sets |= new
            self._state = None
        return super().take(writes, step)

    def explain(self, write: Write) -> Iterator[Proposal]:
        if write.kind == "deployments":
            return self._explain_deployment(write)
        return self._explain_replica_set(write) if write.kind == "replicasets" else self._explain_pod(write)

    def pass_time(self, now: float) -> Iterator[Proposal]:
        """Yield the pods that become available by a time."""
        self._now = now
        return self._explain_availability()

    def catch_up(self) -> Iterator[Proposal]:
        """Yield the action by which the latest change of the Deployment has taken effect."""
        if self._is_changing:
            self._is_changing = False
            yield "catch_up", {"skips_annotation": False}

    def _explain_deployment(self, write: Write) -> Iterator[Proposal]:
        self.deployment = write.value
        if at(write.old, "spec") == write.value["spec"]:
            return
        self._is_changing = True
        self._minimum, self.limit = compute_rollout_limits(write.value)
        self.edition += 1
        yield "scale", {"least": self._minimum, "n": get_spec_replicas(write.value), "most": self.limit}
        yield from self._follow_template()

    def find_latest(self, deployment: Object) -> str:
        """Return the ReplicaSet that has the template of the Deployment."""
        template = make_template_key(deployment)
        stored = (write.new for write in self.get_latest_writes("replicasets").values() if write.new)
        return next((uid(replica_set) for replica_set in stored if make_template_key(replica_set) == template), NOT_CREATED)

    def _follow_template(self) -> Iterator[Proposal]:
        if self.deployment and (latest := self.find_latest(self.deployment)) != self.latest_replica_set:
            self.latest_replica_set = latest
            self.edition += 1
            yield "roll_over", {"o": latest}

    def _explain_replica_set(self, write: Write) -> Iterator[Proposal]:
        owner = self.identify(write.value)
        self.replica_sets.add(owner)
        yield from self._follow_template()
        if (size := get_spec_replicas(write.new)) != self.sizes[owner]:
            yield from self.explain_resize(owner, size)
            self.sizes[owner] = size
        yield from self._explain_availability()
        if (count := get_status_count(write.new)) != self.reported[owner]:
            self.reported[owner] = count
            yield "report", {"o": owner, "n": count}
        yield from self.explain_observed_size(write)

    def explain_resize(self, owner: str, size: int) -> Iterator[Proposal]:
        """Yield the actions by which the Deployment controller gives a ReplicaSet another size."""
        yield "observe_deployment", {"c": LEADER}
        yield "observe", {"c": LEADER}
        yield self.decide(LEADER, PROMPT, owner, self.sizes[owner], size)
        yield "resize", {"r": PROMPT, "o": owner}

    def decide(self, process: str, request: int, owner: str, cached: int, size: int) -> Proposal:
        """Return the decision to resize a ReplicaSet, of which a process has cached some size."""
        arguments = {"c": process, "r": request, "o": owner}
        if size > self.sizes[owner]:
            return "grow", {**arguments, "n": size - cached}
        return "shrink", {**arguments, "n": cached - size}

    def explain_observed_size(self, write: Write) -> Iterator[Proposal]:
        """Yield what the ReplicaSet controller may have observed after a write of a ReplicaSet."""
        owner = self.identify(write.value)
        if at(write.value, "status", "observedGeneration") == write.value["metadata"].get("generation", 0):
            return self.observe_size(owner, self.sizes[owner])
        return self.observe_size(owner, max(self.sizes[owner], self.observed[owner]))

    def observe_size(self, owner: str, size: int) -> Iterator[Proposal]:
        """Yield that the ReplicaSet controller observes a size, unless it has already."""
        if size != self.observed[owner]:
            self.observed[owner] = size
            yield "observe_size", {"o": owner, "n": size}

    def _explain_pod(self, write: Write) -> Iterator[Proposal]:
        pod = uid(write.value)
        if write.creates and is_active(write.value) and controller(write.value) in self.get_latest_writes("replicasets"):
            self._owners[pod] = controller(write.value)
            self._active.add(pod)
            yield "create_pod", {"p": pod}
        if pod not in self._active:
            return
        if write.new is None or not is_active(write.new) or controller(write.new) != self._owners[pod]:
            self._active.remove(pod)
            if pod in self._available:
                self._available.remove(pod)
                yield "fail", {"p": pod}
            yield "remove_pod", {"p": pod}
        yield from self._explain_availability()

    def _explain_availability(self) -> Iterator[Proposal]:
        """Map changes of availability, which come from a write of a pod, from time, or from a ReplicaSet's minReadySeconds."""
        available = {
            pod for pod in self._active if is_available(self.last[pod].new, self.last[self._owners[pod]].value, self._now)
        }
        for pod in sorted(available ^ self._available):
            yield "become_available" if pod in available else "fail", {"p": pod}
        self._available = available
