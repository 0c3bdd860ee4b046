"""The active pods of a ReplicaSet, its controller's cache and its requests in flight, in the terms of models/replica_set.py.

The specification has no deletion that fails. So a delayed one is judged when it is sent, and is an eviction when it arrives.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.model.failover.state import State
from kubeproof.conformance.systems.kubernetes.model.failover.steps import ARRIVE, Move
from kubeproof.conformance.systems.kubernetes.model.failover.system import Cluster
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import of
from kubeproof.conformance.systems.kubernetes.refinement.failover.steps import (
    Explained,
    Proposal,
    Tuples,
    of_failover,
    other_writers,
    pods_of,
)
from kubeproof.impl.client.requests import REPLICA_SETS
from kubeproof.impl.controllers.pods import is_active
from kubeproof.models import replica_set as spec

KIND, CONTROLLER = REPLICA_SETS.plural, "controller"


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


def _explain(before: State, move: Move, after: State) -> Explained:
    old, new = _seen(before), _seen(after)
    # A pod has no uid while its creation is in flight: it is given the one with which it arrives, or a number.
    arrived = [uid for uid in new.active if uid not in old.active]
    requested = [*arrived, *[f"request {number}" for number in range(old.creations + new.creations)]]
    sent, pending = requested[: old.creations], requested[len(arrived) :][: new.creations]
    decided = [uid for uid in (*arrived, *pending) if uid not in sent]
    removed = [uid for uid in old.active if uid not in new.active]
    has_decided = move.task.kind == KIND and move.name != ARRIVE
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
    places = range(len(pods) + max(old.replicas, new.replicas))
    return Explained(
        {spec.Pod: pods, spec.Replica: places, spec.Assignment: assignments, spec.Controller: [CONTROLLER]},
        {**_tuples(old, existed, sent), spec.deleting: [], spec.expects_removal: []},
        [(name, arguments | {"c": CONTROLLER}) for name, arguments in calls()],
        _tuples(new, [*existed, *arrived], pending),
        {
            spec.replica: {(m, p): m.index(p) if p in m else 0 for m in assignments for p in pods},
            spec.pod: {(m, x): (m[x:] or m or pods)[0] for m in assignments for x in places},
        },
    )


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


def _leaves_out(cluster: Cluster) -> list[str]:
    return other_writers(cluster) if cluster.settings.workload.resource == REPLICA_SETS else ["other workloads than replicaset"]


REPLICA_SET = of_failover(spec.replica_set, _explain, _leaves_out)
