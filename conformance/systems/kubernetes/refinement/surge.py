"""The refinement mapping from a Deployment's rollout to models/surge.py, which proves maxSurge and that the rollout ends.

To avoid arithmetic, the specification has replicas + maxSurge slots, which it calls "places", and a ReplicaSet's size is the
number of places that it holds. So the mapping (see abstraction.py) turns a resize by N into N `grow` or `shrink` actions.

Writes do not show what a controller has cached. So each resize is mapped as if the Deployment controller had observed all
ReplicaSets, and the ReplicaSet controller may act on the largest size since it last reported a current observedGeneration. The
subclasses in scripted/surge.py and failover/surge.py replace both assumptions by the real caches.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from math import inf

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
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.rules.replicas import compute_rollout_limits, get_spec_replicas, get_status_count
from kubeproof.models import surge as spec
from kubeproof.models.logic import forall

NOT_CREATED = "(not created)"
"""Stands for the ReplicaSet of a template that has none yet."""
HAVE_STARTED = forall(spec.Pod, lambda p: (spec.active(p) & (spec.owner(p) == spec.latest())) >> spec.available(p))
"""The theorem assumes that pods of the latest template start. A script may end before they do."""


class Surge(Abstraction):
    """Tracks the Deployment's limits, which ReplicaSet holds each place, and the active pods."""

    specification = spec.surge
    kinds = ("deployments", "replicasets", "pods")
    progress = Progress(settled=HAVE_STARTED)

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self.deployment: Object | None = None
        self.latest_replica_set = NOT_CREATED
        self._replicas = 0
        self._minimum = 0
        self._limit = 0
        self._is_changing = False
        self._holders: dict[int, str] = {}
        """The UID of the ReplicaSet that has each place, or ""."""
        self.observed: set[tuple[str, int]] = set()
        self._owners: dict[str, str] = {}
        self._active: set[str] = set()
        self._available: set[str] = set()
        self.reported: set[str] = set()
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

    def list_fixed_elements(self) -> Elements:
        return {spec.ReplicaSet: [*self._owners.values()], spec.Pod: [*self._owners]}

    def compute_rigid(self, elements: Elements) -> Tuples:  # noqa: ARG002
        return {spec.owner: self._owners.items()}

    def compute_state(self) -> Tuples:
        return {
            spec.latest: [(self.latest_replica_set,)],
            spec.wanted: range(self._replicas),
            spec.needed: range(self._minimum),
            spec.allowed: self._holders,
            spec.changing: [()] if self._is_changing else [],
            spec.given: self.list_given(),
            spec.observed: self.observed,
            spec.active: self._active,
            spec.available: self._available,
            spec.reported: self.reported,
            spec.runs: [()],
        }

    def explain(self, write: Write) -> Iterator[Proposal]:
        if write.kind == "deployments":
            return self._explain_deployment(write)
        return self._explain_replica_set(write) if write.kind == "replicasets" else self._explain_pod(write)

    def pass_time(self, now: float) -> Iterator[Proposal]:
        """Yield the pods that become available by a time."""
        self._now = now
        return self._explain_availability()

    def catch_up(self) -> Iterator[Proposal]:
        """Yield the actions by which the latest change of the Deployment has taken effect."""
        if self._is_changing:
            self._is_changing = False
            yield "catch_up", {}
        yield from self._lower_limit()

    def _lower_limit(self) -> Iterator[Proposal]:
        """Remove the places beyond the limit that are free. Held ones stay, since a lower maxSurge shrinks no ReplicaSet."""
        free = [place for place, holder in self._holders.items() if not holder]
        for place in free[: max(0, len(self._holders) - self._limit)]:
            del self._holders[place]
            yield "lower_limit", {"x": place}

    def _explain_deployment(self, write: Write) -> Iterator[Proposal]:
        self.deployment = write.value
        if at(write.old, "spec") == write.value["spec"]:
            return
        self._is_changing = True
        yield "pause", {}
        minimum, self._limit = compute_rollout_limits(write.value)
        minimum = max(0, minimum)
        yield from _count_to("scale_up", "scale_down", self._replicas, get_spec_replicas(write.value))
        yield from _count_to("raise_minimum", "lower_minimum", self._minimum, minimum)
        self._replicas = get_spec_replicas(write.value)
        self._minimum = minimum
        while len(self._holders) < self._limit:
            place = max(self._holders, default=0) + 1
            self._holders[place] = ""
            yield "raise_limit", {"x": place}
        yield from self._follow_template()

    def _follow_template(self) -> Iterator[Proposal]:
        replica_sets = [write.new for write in self.get_latest_writes("replicasets").values() if write.new]
        matching = [
            uid(replica_set)
            for replica_set in replica_sets
            if self.deployment and make_template_key(replica_set) == make_template_key(self.deployment)
        ]
        latest = next(iter(matching), NOT_CREATED)
        if latest != self.latest_replica_set:
            self.latest_replica_set = latest
            self._is_changing = True
            yield "roll_over", {"o": latest}

    def _explain_replica_set(self, write: Write) -> Iterator[Proposal]:
        owner = uid(write.value)
        yield from self._follow_template()
        for _ in range(get_spec_replicas(write.old), get_spec_replicas(write.new)):
            place = self._find_place("")
            yield from self.explain_resize("grow", {"o": owner, "x": place})
            self._holders[place] = owner
        for _ in range(get_spec_replicas(write.new), get_spec_replicas(write.old)):
            place = self._find_place(owner)
            yield from self.explain_resize("shrink", {"o": owner, "x": place})
            self._holders[place] = ""
        if not self._is_changing:
            yield from self._lower_limit()
        yield from self._explain_availability()
        pods = {pod for pod, pod_owner in self._owners.items() if pod_owner == owner}
        if get_status_count(write.new) == len(pods & self._available):
            self.reported = (self.reported - pods) | (pods & self._available)
            yield "report", {"o": owner}
        yield from self.explain_observed_size(write)

    def explain_resize(self, action: str, arguments: dict[str, object]) -> Iterator[Proposal]:
        """Yield the actions by which the Deployment controller changes a size by one."""
        yield "observe", {}
        yield action, arguments

    def explain_observed_size(self, write: Write) -> Iterator[Proposal]:
        """Yield what the ReplicaSet controller may have observed after a write of a ReplicaSet."""
        owner = uid(write.value)
        if at(write.value, "status", "observedGeneration") == write.value["metadata"].get("generation", 0):
            return self.observe_size(owner, get_spec_replicas(write.new))
        return self.observe_size(owner, max(get_spec_replicas(write.new), len(self.find_observed(owner))))

    def observe_size(self, owner: str, count: int) -> Iterator[Proposal]:
        """Bring the observed size of a ReplicaSet to a count, as far as that is on the way to its present size."""
        given = {place for holder, place in self.list_given() if holder == owner}
        observed = self.find_observed(owner)
        if count == len(given):
            changed = sorted(given ^ observed)
        elif count > len(observed):
            changed = sorted(given - observed)[: count - len(observed)]
        else:
            changed = sorted(observed - given)[: len(observed) - count]
        for place in changed:
            self.observed ^= {(owner, place)}
            yield "observe_size", {"o": owner, "x": place}

    def find_observed(self, owner: str) -> set[int]:
        """Return the places of a ReplicaSet in the cache of its controller."""
        return {place for holder, place in self.observed if holder == owner}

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

    def list_given(self) -> list[tuple[str, int]]:
        """Return the (ReplicaSet, place) pairs of all places that are held."""
        return [(holder, place) for place, holder in self._holders.items() if holder]

    def _find_place(self, holder: str) -> int:
        """Return a place of a holder, or a free one for "".

        If there is none, return a wrong one for the specification to reject.
        """
        return next((place for place, found in self._holders.items() if found == holder), min(self._holders, default=0))


def _count_to(up: str, down: str, old: int, new: int) -> Iterator[Proposal]:
    for replica in range(old, new):
        yield up, {"r": replica}
    for replica in range(new, old):
        yield down, {"r": replica}
