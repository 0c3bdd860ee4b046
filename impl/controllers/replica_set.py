"""The ReplicaSet controller keeps as many active pods as a ReplicaSet specifies (pkg/controller/replicaset).

A pod is active until it is deleted or has terminated, so a terminating pod is replaced immediately. A ReplicationController is
the same with a plainer selector.
"""

from __future__ import annotations

from collections.abc import Generator
from functools import partial

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Controller, Next, Step, Watched, no_keys
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.requests import PODS, REPLICA_SETS, REPLICATION_CONTROLLERS, Object, Resource, create, delete_by_name
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import Key, View, by_controller, key_of
from kubeproof.impl.controllers.adoption import candidates, claim, claimer_keys, labels_of, selects
from kubeproof.impl.controllers.batches import create_slowly
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.deletion_order import least_missed
from kubeproof.impl.controllers.pods import (
    available_in_s,
    condition,
    is_active,
    is_available,
    is_deleted,
    is_ready,
    is_terminating,
    pod_of,
)
from kubeproof.impl.controllers.statuses import force_status
from kubeproof.impl.controllers.ties import Pick, first
from kubeproof.impl.release import Behaviour

BURST = 500
"""The most pods that one step creates or deletes."""
FAILURE = "ReplicaFailure"


def replica_set(bugs: Bugs, pick: Pick = first, *, is_expecting: bool = False) -> Controller:
    """Return the controller for all ReplicaSets. While it `is_expecting` its own writes of pods, it only writes the status."""
    pod_keys = no_keys if bugs.pod_events_ignored else claimer_keys("ReplicaSet", REPLICA_SETS)
    watches = (Watched(REPLICA_SETS), Watched(PODS, pod_keys))
    return Controller(
        "replicaset-controller",
        watches,
        partial(_reconcile, bugs, pick, is_expecting, REPLICA_SETS),
        expects=(PODS,),
        consistent_in=(REPLICA_SETS,),
    )


def replication_controller(bugs: Bugs, pick: Pick = first, *, is_expecting: bool = False) -> Controller:
    """Return the controller for all ReplicationControllers."""
    watches = (Watched(REPLICATION_CONTROLLERS), Watched(PODS, claimer_keys("ReplicationController", REPLICATION_CONTROLLERS)))
    return Controller(
        "replication-controller", watches, partial(_reconcile, bugs, pick, is_expecting, REPLICATION_CONTROLLERS), expects=(PODS,)
    )


def _reconcile(
    bugs: Bugs, pick: Pick, is_expecting: bool, resource: Resource, view: View, _memory: None, key: Key, now: float
) -> Step:
    """Create missing pods or delete surplus ones, then write the status as it was observed before that."""
    replica_set = view.get(resource, key)
    if replica_set is None:
        return None
    found = candidates(view, PODS, replica_set)
    pods = yield from claim(view.release, replica_set, resource, PODS, [pod for pod in found if is_active(pod)])
    own = [pod for pod in found if controller_of(pod) == replica_set["metadata"]["uid"]]
    terminating = [pod for pod in own if is_terminating(pod) and selects(replica_set, pod)]
    problem = ""
    if not is_expecting and not is_deleted(replica_set):
        problem = yield from _scale(bugs, pick, view, replica_set, pods, now)
    status = _status(replica_set, pods, terminating, problem, now)
    if resource == REPLICATION_CONTROLLERS or not view.release.has(Behaviour.TERMINATING_REPLICAS):
        del status["terminatingReplicas"]
    if status != replica_set["status"]:
        yield from force_status(resource, replica_set, status)
    min_ready_s = replica_set["spec"].get("minReadySeconds", 0)
    # No event announces that minReadySeconds have passed, so the key is requeued for that time.
    return Next(after_s=available_in_s(pods, min_ready_s, now), has_failed=bool(problem))


def _scale(
    bugs: Bugs, pick: Pick, view: View, replica_set: Object, pods: list[Object], now: float
) -> Generator[Request, Response, str]:
    """Create or delete pods, and return the message of a failure, or ""."""
    surplus = len(pods) - replica_set["spec"]["replicas"]
    if surplus < 0:
        if not labels_of(replica_set["spec"]["template"]):
            return "unable to create pods, no labels"  # RealPodControl sends no request for such a pod.
        new = create(PODS.path(replica_set["metadata"]["namespace"]), pod_of(replica_set["spec"]["template"], replica_set))
        _, problem = yield from create_slowly([new] * min(-surplus, BURST))
        return problem
    problem = ""
    if surplus:
        for pod in least_missed(pods, _neighbours(view, replica_set), now, min(surplus, BURST), pick):
            # The cached pod may be stale. The version protects a pod that was released meanwhile (kubernetes#138818).
            preconditions = {name: pod["metadata"][name] for name in ("uid", "resourceVersion")}
            options = {} if bugs.released_pods_deleted else {"preconditions": preconditions}
            response = yield delete_by_name(PODS.path(*key_of(pod)), **options)
            if response.code >= 400 and response.code != 404:
                problem = problem or str(response.body.get("message", ""))
    return problem


def _neighbours(view: View, replica_set: Object) -> list[Object]:
    """Return the pods of all ReplicaSets with the same controlling owner; none for a ReplicaSet that has no such owner."""
    owner = controller_of(replica_set)
    siblings = view.select(REPLICA_SETS, by_controller, owner) if owner else []
    return [pod for each in siblings for pod in view.select(PODS, by_controller, each["metadata"]["uid"])]


def _status(replica_set: Object, pods: list[Object], terminating: list[Object], problem: str, now: float) -> Object:
    spec, old = replica_set["spec"], replica_set["status"]
    template_labels = labels_of(spec["template"]).items()
    min_ready_s = spec.get("minReadySeconds", 0)
    counts = {
        "replicas": len(pods),
        "fullyLabeledReplicas": sum(template_labels <= labels_of(pod).items() for pod in pods),
        "readyReplicas": sum(is_ready(pod) for pod in pods),
        "availableReplicas": sum(is_available(pod, min_ready_s, now) for pod in pods),
    }
    status = {name: count for name, count in counts.items() if count or name == "replicas"}
    status |= {"terminatingReplicas": len(terminating), "observedGeneration": replica_set["metadata"]["generation"]}
    others = [each for each in old.get("conditions") or () if each["type"] != FAILURE]
    if problem:
        reason = "FailedCreate" if len(pods) < spec["replicas"] else "FailedDelete"
        failure = {"type": FAILURE, "status": "True", "reason": reason, "message": problem, "lastTransitionTime": timestamp(now)}
        others.append(condition(replica_set, FAILURE) or failure)
    return status | ({"conditions": others} if others else {})
