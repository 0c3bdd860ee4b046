"""The active pods of a ReplicaSet, its controller's cache and its requests in flight, in the terms of models/replica_set.py.

The specification has no deletion that fails. So a delayed one is judged when it is sent, and is an eviction when it arrives.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.model.failover.state import State
from kubeproof.conformance.systems.kubernetes.model.failover.steps import ARRIVE
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import of
from kubeproof.conformance.systems.kubernetes.objects.fields import is_active
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Explained, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.failover.steps import Moved, beyond, of_failover, pods_of
from kubeproof.conformance.systems.kubernetes.refinement.replica_set import CONTROLLER, assign
from kubeproof.models import replica_set as spec

KIND = "replicasets"


class Seen(NamedTuple):
    """The active pods; those in the controller's cache, and the replicas there; its creations and deletions in flight."""

    active: list[str]
    cached: list[str]
    replicas: int
    creations: int
    deletions: list[str]


def _seen(state: State) -> Seen:
    held = {each.collection: each.items for each in state.delays if each.task.kind == KIND}
    active = [uid for uid, pod in pods_of(state).items() if is_active(pod.value)]
    (own,) = held.get(KIND) or of(state.items, KIND)
    requests = [each for each in held.get("", ()) if each.key.startswith("pods/")]
    return Seen(
        active,
        [each.uid for each in held["pods"]] if "pods" in held else active,
        own.value["spec"]["replicas"],
        sum(each.value["method"] == "POST" for each in requests),
        [each.value["about"] for each in requests if each.value["method"] == "DELETE"],
    )


class ReplicaSet(Abstraction):
    """Caches and requests in flight are not stored, so it compares the states before and after a step."""

    specification = spec.replica_set

    def take(self, _writes: Iterable[Write], step: Moved) -> Explained:
        old, new = _seen(step.before), _seen(step.after)
        # A pod has no uid while its creation is in flight: it is given the one with which it arrives, or a number.
        arrived = [uid for uid in new.active if uid not in old.active]
        requested = [*arrived, *[f"request {number}" for number in range(old.creations + new.creations)]]
        sent, pending = requested[: old.creations], requested[len(arrived) :][: new.creations]
        decided = [uid for uid in (*arrived, *pending) if uid not in sent]
        removed = [uid for uid in old.active if uid not in new.active]
        has_decided = step.move.task.kind == KIND and step.move.name != ARRIVE
        condemned = [*removed, *new.deletions] if has_decided else []
        existed = [*dict.fromkeys((*old.active, *old.cached))]
        steps: list[Proposal] = []
        counted = (*old.cached, *sent)
        for uid in decided:
            counted = (*counted, uid)
            steps.append(("create", {"p": uid, "m": counted}))
        for uid in condemned:
            counted = tuple([each for each in counted if each != uid])
            steps.append(("delete_surplus", {"p": uid, "m": counted}))

        def calls() -> Iterator[Proposal]:
            yield from steps
            yield from ((name, {"p": uid}) for uid in arrived for name in ("apply_creation", "observe"))
            yield from (("reject", {"p": uid}) for uid in sent if uid not in (*arrived, *pending))
            yield from (("apply_deletion" if has_decided else "evict", {"p": uid}) for uid in removed)
            yield from (("observe_removal", {"p": uid}) for uid in old.cached if uid not in new.cached)
            yield from (("scale_up", {"x": each}) for each in range(old.replicas, new.replicas))
            yield from (("scale_down", {"x": each}) for each in range(new.replicas, old.replicas))

        pods, assignments = [*existed, *requested, *condemned], [arguments["m"] for _, arguments in steps]
        functions = assign(assignments, pods, range(len(pods) + max(old.replicas, new.replicas)))
        before: Tuples = {**functions, **_tuples(old, existed, sent), spec.deleting: [], spec.expects_removal: []}
        proposals = [(name, arguments | {"c": CONTROLLER}) for name, arguments in calls()]
        return Explained.of(before, proposals, {**functions, **_tuples(new, [*existed, *arrived], pending)})


def _tuples(seen: Seen, created: list[str], creating: list[str]) -> Tuples:
    removed = [uid for uid in created if uid not in seen.active]
    return {
        spec.wanted: range(seen.replicas),
        spec.created: created,
        spec.removed: removed,
        spec.creating: creating,
        spec.leads: [CONTROLLER],
        spec.sees: [(CONTROLLER, uid) for uid in (*seen.cached, *removed)],
        spec.sees_removed: [(CONTROLLER, uid) for uid in removed if uid not in seen.cached],
        spec.expects: [(CONTROLLER, uid) for uid in creating],
    }


REPLICA_SET = of_failover(ReplicaSet, lambda cluster: beyond(cluster, "replicaset"))
