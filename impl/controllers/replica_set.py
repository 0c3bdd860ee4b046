"""The ReplicaSet controller keeps as many active pods as a ReplicaSet specifies (pkg/controller/replicaset).

A pod is active until it is deleted or has terminated, so a terminating pod is replaced immediately. A ReplicationController is
the same with a plainer selector.
"""

from collections import Counter
from collections.abc import Generator
from functools import partial
from typing import TypedDict

from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Controller, Next, Step, Watched, no_keys
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.requests import PODS, REPLICA_SETS, REPLICATION_CONTROLLERS, Object, Resource, create, delete_by_name
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import Key, View, by_controller, key_of
from kubeproof.impl.controllers.adoption import claim, get_selector, labels_of, list_orphans, pod_claimer_keys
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


class Census(TypedDict):
    """The counters that the status has of the active pods, and the time until the next of these becomes available."""

    counts: dict[str, int]
    available_in_s: float | None


def replica_set(bugs: Bugs, pick: Pick = first, *, is_expecting: bool = False) -> Controller:
    """Return the controller for all ReplicaSets. While it `is_expecting` its own writes of pods, it only writes the status."""
    pod_keys = no_keys if bugs.pod_events_ignored else pod_claimer_keys("ReplicaSet", REPLICA_SETS)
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
    pod_keys = pod_claimer_keys("ReplicationController", REPLICATION_CONTROLLERS)
    watches = (Watched(REPLICATION_CONTROLLERS), Watched(PODS, pod_keys))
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
    spec = replica_set["spec"]
    own = PODS, by_controller, replica_set["metadata"]["uid"]
    selector = get_selector(replica_set)
    criteria = labels_of(spec["template"]), spec.get("minReadySeconds", 0), now
    observed = {"observedGeneration": replica_set["metadata"]["generation"]}
    if resource == REPLICA_SETS and view.release.has(Behaviour.TERMINATING_REPLICAS):
        observed = {"terminatingReplicas": view.derive(*own, _count_terminating, selector)} | observed
    census = view.derive(*own, _take_census_if_all_stay, selector, spec["replicas"], *criteria)
    orphans = [*filter(is_active, list_orphans(view, PODS, replica_set))]
    pods: list[Object] = []
    if census is None or orphans:  # Only a step that may adopt, release or delete pods needs more than their numbers.
        pods = yield from claim(replica_set, resource, PODS, view.project(*own, _keep_if_active) + orphans)
        census = _take_census(pods, *criteria)
    problem = ""
    if not is_expecting and not is_deleted(replica_set):
        problem = yield from _scale(bugs, pick, view, replica_set, census["counts"]["replicas"], pods, now)
    status = _status(replica_set, census["counts"] | observed, problem, now)
    if status != replica_set["status"]:
        yield from force_status(resource, replica_set, status)
    # No event announces that minReadySeconds have passed, so the key is requeued for that time.
    return Next(after_s=census["available_in_s"], has_failed=bool(problem))


def _keep_if_active(pod: Object) -> Object | None:
    return pod if is_active(pod) else None


def _count_terminating(pods: list[Object], selector: Object | None) -> int:
    return sum(is_terminating(pod) and selector_of(selector).matches(labels_of(pod)) for pod in pods)


def _take_census_if_all_stay(
    pods: list[Object], selector: Object | None, replicas: int, labels: Object, min_ready_s: int, now: float
) -> Census | None:
    """Return the census of the active pods, or None if there are too many, or one no longer matches the selector."""
    active = [*filter(is_active, pods)]
    if len(active) > replicas or not all(selector_of(selector).matches(labels_of(pod)) for pod in active):
        return None
    return _take_census(active, labels, min_ready_s, now)


def _take_census(pods: list[Object], labels: Object, min_ready_s: int, now: float) -> Census:
    counts = {
        "replicas": len(pods),
        "fullyLabeledReplicas": sum(labels.items() <= labels_of(pod).items() for pod in pods),
        "readyReplicas": sum(is_ready(pod) for pod in pods),
        "availableReplicas": sum(is_available(pod, min_ready_s, now) for pod in pods),
    }
    shown = {name: count for name, count in counts.items() if count or name == "replicas"}
    return {"counts": shown, "available_in_s": available_in_s(pods, min_ready_s, now)}


def _scale(
    bugs: Bugs, pick: Pick, view: View, replica_set: Object, replicas: int, pods: list[Object], now: float
) -> Generator[Request, Response, str]:
    """Create pods, or delete some of these. Return the message of a failure, or ""."""
    surplus = replicas - replica_set["spec"]["replicas"]
    if surplus < 0:
        if not labels_of(replica_set["spec"]["template"]):
            return "unable to create pods, no labels"  # RealPodControl sends no request for such a pod.
        new = create(PODS.path(replica_set["metadata"]["namespace"]), pod_of(replica_set["spec"]["template"], replica_set))
        _, problem = yield from create_slowly([new] * min(-surplus, BURST))
        return problem
    problem = ""
    if surplus:
        for pod in least_missed(pods, _count_crowds(view, replica_set, pods), now, min(surplus, BURST), pick):
            # The cached pod may be stale. The version protects a pod that was released meanwhile (kubernetes#138818).
            preconditions = {name: pod["metadata"][name] for name in ("uid", "resourceVersion")}
            options = {} if bugs.released_pods_deleted else {"preconditions": preconditions}
            response = yield delete_by_name(PODS.path(*key_of(pod)), **options)
            if response.code >= 400 and response.code != 404:
                problem = problem or str(response.body.get("message", ""))
    return problem


def _count_crowds(view: View, replica_set: Object, pods: list[Object]) -> Counter[str]:
    """Count the active pods of all ReplicaSets with the same controlling owner, if there is one, on the nodes of these pods."""
    owner = controller_of(replica_set)
    nodes = [*dict.fromkeys(pod["spec"]["nodeName"] for pod in pods if pod["spec"].get("nodeName"))]
    crowds = Counter[str]()
    for uid in view.derive(REPLICA_SETS, by_controller, owner, _list_uids) if owner else ():
        counts = view.derive(PODS, by_controller, uid, _count_on_nodes, nodes)
        crowds.update(dict(zip(nodes, counts, strict=True)))
    return crowds


def _list_uids(values: list[Object]) -> list[str]:
    return [value["metadata"]["uid"] for value in values]


def _count_on_nodes(pods: list[Object], nodes: list[str]) -> list[int]:
    counts = Counter(pod["spec"].get("nodeName") for pod in pods if is_active(pod))
    return [counts[node] for node in nodes]


def _status(replica_set: Object, status: Object, problem: str, now: float) -> Object:
    spec, old = replica_set["spec"], replica_set["status"]
    others = [each for each in old.get("conditions") or () if each["type"] != FAILURE]
    if problem:
        reason = "FailedCreate" if status["replicas"] < spec["replicas"] else "FailedDelete"
        failure = {"type": FAILURE, "status": "True", "reason": reason, "message": problem, "lastTransitionTime": timestamp(now)}
        others.append(condition(replica_set, FAILURE) or failure)
    return status | ({"conditions": others} if others else {})
