"""The refinement mapping from a Deployment in the failover model to models/surge.py, which proves maxSurge.

The general mapping in ../surge.py has to guess what the Deployment and ReplicaSet controllers have cached. This subclass reads
it from the model's state, where a cache is up to date unless the state has a delay for it. The model has no work queue for
Deployments: a sync may start in any state, so the key counts as always queued.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from kubeproof.conformance.refinement.maps import Progress
from kubeproof.conformance.systems.kubernetes.model.failover.items import Item
from kubeproof.conformance.systems.kubernetes.model.failover.state import CURRENT, State
from kubeproof.conformance.systems.kubernetes.model.failover.users import SCALINGS
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import select_collection
from kubeproof.conformance.systems.kubernetes.objects.fields import controller, is_active
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement import surge
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.failover.steps import (
    FailoverStep,
    build_failover_mapping,
    list_uncovered_settings,
)
from kubeproof.conformance.systems.kubernetes.rules.replicas import get_spec_replicas
from kubeproof.models import surge as spec

KIND = "replicasets"


class Surge(surge.Surge):
    """The Deployment controller `awaits` a write while the sizes in its cache are not the stored ones."""

    progress = Progress()

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._awaits = False
        self._has_resized = False

    def compute_state(self) -> Tuples:
        state = super().compute_state()
        cached: Tuples = {} if self._awaits else {spec.cached: state[spec.given]}
        return {**state, **cached, spec.queued: [()], spec.awaits: [()] if self._awaits else []}

    def resume(self, past: Iterable[Write], step: object) -> None:
        assert isinstance(step, FailoverStep)
        super().resume(past, None)
        self._awaits = _has_stale_sizes(step.before)
        self._has_resized = False
        for replica_set in select_collection(step.before.items, KIND):
            self._assume_observed(replica_set.uid, _find_observed_size(step.before, replica_set))

    def follow(self, writes: Sequence[Write], step: object) -> Iterator[Proposal]:
        yield from super().follow(writes, step)
        if not isinstance(step, FailoverStep):
            return
        if self._awaits and not _has_stale_sizes(step.after):
            yield "observe", {}
        self._awaits = _has_stale_sizes(step.after)
        for replica_set in select_collection(step.after.items, KIND):
            count = _find_observed_size(step.after, replica_set)
            yield from self.observe_size(replica_set.uid, count)
            self._assume_observed(replica_set.uid, count)

    def explain_resize(self, action: str, arguments: dict[str, object]) -> Iterator[Proposal]:
        """Map a resize. A sync starts from its cache, and knows what it has written itself since."""
        if self._has_resized:
            yield "observe", {}
        self._has_resized = True
        self._awaits = True
        yield action, arguments

    def explain_observed_size(self, _write: Write) -> Iterator[Proposal]:
        """Yield nothing: `follow` reads the observed size from the state after the step."""
        yield from ()

    def _assume_observed(self, owner: str, count: int) -> None:
        """Make a count the observed size, without an action. It prefers places that are observed or given to made-up ones."""
        given = [place for holder, place in self.list_given() if holder == owner]
        places = [*dict.fromkeys((*sorted(self.find_observed(owner)), *given, *range(-count, 0)))]
        self.observed = {pair for pair in self.observed if pair[0] != owner} | {(owner, place) for place in places[:count]}


def _has_stale_sizes(state: State) -> bool:
    stored = select_collection(state.items, KIND)
    caches = [
        delay.items
        for delay in state.delays
        if (delay.holder, delay.task.kind, delay.collection) == (CURRENT, "deployments", KIND)
    ]
    return any(_get_sizes(cached) != _get_sizes(stored) for cached in caches)


def _get_sizes(replica_sets: Iterable[Item]) -> dict[str, int]:
    return {
        replica_set.uid: get_spec_replicas(replica_set.value)
        for replica_set in replica_sets
        if get_spec_replicas(replica_set.value)
    }


def _find_observed_size(state: State, replica_set: Item) -> int:
    """Return the size by which a ReplicaSet acts. While creations are in flight, that is at least the one that led to them."""
    observed = get_spec_replicas(replica_set.value)
    for delay in state.delays:
        if (delay.task.kind, delay.task.name) != (KIND, replica_set.name):
            continue
        if (delay.holder, delay.collection) == (CURRENT, KIND):
            observed = sum(_get_sizes(delay.items).values())
        elif delay.is_in_flight and (creations := sum(request.key == "pods/" for request in delay.items)):
            pods = [
                pod
                for pod in select_collection(state.items, "pods")
                if controller(pod.value) == replica_set.uid and is_active(pod.value)
            ]
            observed = max(observed, len(pods) + creations)
    return observed


SURGE = build_failover_mapping(Surge, lambda cluster: list_uncovered_settings(cluster, "deployment", SCALINGS))
