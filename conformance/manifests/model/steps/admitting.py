"""Filters out the moves that an unavailable admission webhook would reject.

A webhook with `failurePolicy: Fail` blocks the requests that it intercepts while its own pods are down. This module maps each
move to the API requests behind it, such as a binding or an eviction, and checks them with `world.gates`. A rejected move is
simply not possible in that state; its sender retries later. Pod creations are admitted one by one, in `reconciling`.
"""

from collections.abc import Iterable, Iterator

from kubeproof.conformance.manifests.model.cluster import webhooks
from kubeproof.conformance.manifests.model.state import Move, PodChange, State
from kubeproof.conformance.manifests.model.world.templates import Template
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.outcomes import Write

POD_REQUESTS = {
    "bind": webhooks.BIND_POD,
    "evict": webhooks.EVICT_POD,
    "delete": webhooks.DELETE_POD,
    "preempt": webhooks.DELETE_POD,
    "terminated": webhooks.DELETE_POD,  # The kubelet deletes the object of a pod that has stopped, also after an eviction.
    "start": webhooks.REPORT_POD,
    "ready": webhooks.REPORT_POD,
    "complete": webhooks.REPORT_POD,
    "report": webhooks.REPORT_POD,
    "admit_eviction": webhooks.EVICT_POD,
}
REPLICA_SET_REQUESTS = {"create": webhooks.CREATE_SET, "scale": webhooks.UPDATE_SET, "update": webhooks.UPDATE_SET}


def admit(world: World, state: State, moves: Iterable[Move]) -> Iterator[Move]:
    """Yield the moves that no webhook rejects. The senders of the others retry."""
    return (move for move in moves if not find_rejected(world, state, move))


def find_rejected(world: World, state: State, move: Move) -> Write | None:
    """Return the first request of a move that a webhook rejects."""
    for operation, subject in _list_requests(world, move):
        if rejection := world.gates.find_rejection(state, operation, subject):
            ref = world.group.workloads[subject.workload if isinstance(subject, Template) else subject].ref
            return Write("reject_request", ref, detail=f"{operation.words}: {rejection}")
    return None


def _list_requests(world: World, move: Move) -> Iterator[tuple[webhooks.Operation, Template | int]]:
    """Yield the requests behind a move, each with the template of its pod or the number of its workload."""
    for change in move.changes:
        if isinstance(change, PodChange):
            if change.verb in POD_REQUESTS:
                yield POD_REQUESTS[change.verb], world.templates.get(change.before)
            continue
        kind, namespace, name = change.target
        writes_replica_set = kind == "ReplicaSet" and change.verb in REPLICA_SET_REQUESTS
        for number, workload in enumerate(world.group.workloads):
            if change.verb == "apply" and workload.ref == change.target:
                yield webhooks.APPLY, number
            elif writes_replica_set and workload.ref == ("Deployment", namespace, name.rpartition("-")[0]):
                yield REPLICA_SET_REQUESTS[change.verb], number
