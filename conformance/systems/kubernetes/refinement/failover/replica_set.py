"""The refinement mapping from a ReplicaSet in the failover model to models/replica_set.py.

With it, `explore failover --refines replica_set` checks that the controller creates and deletes only what its cache and its
expectations justify. The mapping (see ../abstraction.py) takes a snapshot of the store, the cache and the requests in flight
before and after each step, and derives the specification's actions from the difference.

This model has no work queue for ReplicaSets: a sync may start in any state, so the key counts as always queued. The controller
waits for its own writes, so its only expectations are its requests in flight.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.model.failover.state import State
from kubeproof.conformance.systems.kubernetes.model.failover.steps import ARRIVE
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import select_collection
from kubeproof.conformance.systems.kubernetes.objects.fields import is_active
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, MappedStep, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.failover.steps import (
    FailoverStep,
    build_failover_mapping,
    index_stored_pods,
    list_uncovered_settings,
)
from kubeproof.conformance.systems.kubernetes.refinement.replica_set import CONTROLLER, NEW, explain_cached_spec
from kubeproof.models import replica_set as spec

KIND = "replicasets"


class ReplicaSetSnapshot(NamedTuple):
    """The active pods and the replicas, in the store and in the controller's cache; its creations and deletions in flight."""

    active: list[str]
    cached: list[str]
    replicas: int
    cached_replicas: int
    creations: int
    deletions: list[str]


def _take_snapshot(state: State) -> ReplicaSetSnapshot:
    delayed = {delay.collection: delay.items for delay in state.delays if delay.task.kind == KIND}
    active = [uid for uid, pod in index_stored_pods(state).items() if is_active(pod.value)]
    (stored,) = select_collection(state.items, KIND)
    (cached,) = delayed.get(KIND) or [stored]
    requests = [request for request in delayed.get("", ()) if request.key.startswith("pods/")]
    return ReplicaSetSnapshot(
        active,
        [pod.uid for pod in delayed["pods"]] if "pods" in delayed else active,
        stored.value["spec"]["replicas"],
        cached.value["spec"]["replicas"],
        sum(request.value["method"] == "POST" for request in requests),
        [request.value["about"] for request in requests if request.value["method"] == "DELETE"],
    )


class ReplicaSet(Abstraction):
    """Caches and requests in flight are not stored, so it compares the states before and after a step."""

    specification = spec.replica_set

    def take(self, _writes: Iterable[Write], step: FailoverStep) -> MappedStep:
        old = _take_snapshot(step.before)
        new = _take_snapshot(step.after)
        # A pod has no uid while its creation is in flight: it is given the one with which it arrives, or a number.
        arrived = [uid for uid in new.active if uid not in old.active]
        requested = [*arrived, *[f"request {number}" for number in range(old.creations + new.creations)]]
        sent = requested[: old.creations]
        pending = requested[len(arrived) :][: new.creations]
        removed = [uid for uid in old.active if uid not in new.active]
        is_by_controller = step.move.task.kind == KIND
        deleted = removed if is_by_controller else []
        condemned = [*deleted, *new.deletions] if is_by_controller and step.move.name != ARRIVE else []
        existed = [*dict.fromkeys((*old.active, *old.cached, *old.deletions))]
        pods_by_action = {
            "create": [uid for uid in (*arrived, *pending) if uid not in sent],
            "delete_surplus": condemned,
            "apply_creation": arrived,
            "observe": arrived,
            "reject": [uid for uid in sent if uid not in (*arrived, *pending)],
            "apply_deletion": deleted,
            "evict": [] if is_by_controller else removed,
            "reject_deletion": [uid for uid in old.deletions if uid not in (*deleted, *new.deletions)],
            "observe_removal": [uid for uid in old.cached if uid not in new.cached],
        }
        proposals: list[Proposal] = [
            *[(action, {"c": CONTROLLER, "p": uid}) for action, uids in pods_by_action.items() for uid in uids],
            *[("scale_up", {"x": replica}) for replica in range(old.replicas, new.replicas)],
            *[("scale_down", {"x": replica}) for replica in range(new.replicas, old.replicas)],
            *explain_cached_spec(old.cached_replicas, new.cached_replicas, new.replicas),
        ]
        return MappedStep.of(
            _describe_snapshot(old, existed, sent), proposals, _describe_snapshot(new, [*existed, *arrived], pending)
        )

    def list_fixed_elements(self) -> Elements:
        return {spec.Pod: [NEW]}


def _describe_snapshot(snapshot: ReplicaSetSnapshot, created: list[str], creating: list[str]) -> Tuples:
    removed = [uid for uid in created if uid not in snapshot.active]
    return {
        spec.wanted: range(snapshot.replicas),
        spec.created: created,
        spec.removed: removed,
        spec.creating: creating,
        spec.deleting: snapshot.deletions,
        spec.leads: [CONTROLLER],
        spec.queued: [()],
        spec.sees_wanted: range(snapshot.cached_replicas),
        spec.sees: [(CONTROLLER, uid) for uid in (*snapshot.cached, *removed)],
        spec.sees_removed: [(CONTROLLER, uid) for uid in removed if uid not in snapshot.cached],
        spec.expects: [(CONTROLLER, uid) for uid in creating],
        spec.expects_removal: [(CONTROLLER, uid) for uid in snapshot.deletions if uid in snapshot.cached],
    }


REPLICA_SET = build_failover_mapping(ReplicaSet, lambda cluster: list_uncovered_settings(cluster, "replicaset"))
