"""Connects real writes to the specifications of ReplicaSets, Deployments, StatefulSets and Jobs.

Each write of a controller is checked against its formal specification (deciding.py). A specification describes
a single workload, while a cluster may have many. So each `_select_` function cuts the affected workload and its pods, an
`Excerpt`, out of the cluster, or returns None if the specification does not cover the write. The table at the end pairs them
with refinement mappings and controllers.
"""

from __future__ import annotations

from functools import partial

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    finalizers,
    has_ended,
    is_active,
    is_deleted,
    is_healthy,
    items,
    labels,
    namespace,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, DELETES, Write
from kubeproof.conformance.systems.kubernetes.oracles.excerpt import Excerpt, Oracle, create_all
from kubeproof.conformance.systems.kubernetes.refinement.availability import Availability
from kubeproof.conformance.systems.kubernetes.refinement.job import TRACKING, Job
from kubeproof.conformance.systems.kubernetes.refinement.replica_set import ReplicaSetWrites
from kubeproof.conformance.systems.kubernetes.refinement.scripted.rolling_update import RollingUpdate
from kubeproof.conformance.systems.kubernetes.refinement.stateful_set import REVISION_LABEL, StatefulSet
from kubeproof.conformance.systems.kubernetes.refinement.surge import Surge
from kubeproof.conformance.systems.kubernetes.rules.replicas import get_spec_replicas

DESIRED_REPLICAS = "deployment.kubernetes.io/desired-replicas"


def _find_workload(objects: Objects, kind: str, dependent: Object) -> Object | None:
    """Return the workload that controls an object. No specification says what becomes of the objects of a deleted one."""
    workload = objects.get_by_uid(kind, controller(dependent))
    return None if is_deleted(workload) else workload


def _set_phase(pod: Object, phase: str) -> Object:
    return pod | {"status": {"phase": phase}}


# ---- ReplicaSets


def _select_replica_set(objects: Objects, write: Write) -> Excerpt | None:
    """Select a ReplicaSet and its active pods, for the creation or deletion of a pod.

    Only active pods count, so the start of a deletion is a removal. Any number of orphans may be adopted.
    """
    replica_set = _find_workload(objects, "replicasets", write.value)
    if write.kind != "pods" or replica_set is None:
        return None
    if write.deletes and write.old and is_active(write.old):
        write = write._replace(new=None)
    elif not write.creates:
        return None
    pods = filter(is_active, objects.list_controlled("pods", uid(replica_set)))
    return Excerpt([*create_all("replicasets", [replica_set]), *create_all("pods", pods)], write)


# ---- Deployments


def _select_sizes(objects: Objects, write: Write) -> Excerpt | None:
    """Return a Deployment and its ReplicaSets, in this order, if the size of one changes."""
    if write.kind != "replicasets" or get_spec_replicas(write.old) == get_spec_replicas(write.new):
        return None
    deployment = _find_workload(objects, "deployments", write.value)
    if deployment is None:
        return None
    replica_sets = objects.list_controlled("replicasets", uid(deployment))
    return Excerpt([*create_all("deployments", [deployment]), *create_all("replicasets", replica_sets)], write)


def _select_surge(objects: Objects, write: Write) -> Excerpt | None:
    """Select the sizes only for a scale-up. A scale-down is always allowed, even of slots that a lowered limit has removed."""
    return _select_sizes(objects, write) if get_spec_replicas(write.new) > get_spec_replicas(write.old) else None


def _select_reduction(objects: Objects, write: Write) -> Excerpt | None:
    """Select the sizes for a scale-down in a rolling update.

    A change of `replicas` is exempt: it is spread over the ReplicaSets by size, whichever pods are available (sync.go, scale).
    """
    if get_spec_replicas(write.new) > get_spec_replicas(write.old) or _is_scaling(write):
        return None
    sizes = _select_sizes(objects, write)
    if sizes is None or _get_strategy(sizes.past[0].value) != "RollingUpdate":
        return None
    # An old ReplicaSet keeps the minReadySeconds that the Deployment had in its time.
    has_delay = any(creation.value["spec"].get("minReadySeconds") for creation in sizes.past)
    return sizes._replace(caveat="it has no minReadySeconds" if has_delay else "")


def _select_availability(objects: Objects, write: Write) -> Excerpt | None:
    """Select the sizes and the healthy pods, for a scale-down."""
    sizes = _select_reduction(objects, write)
    if sizes is None:
        return None
    pods = filter(is_healthy, _list_pods(objects, sizes.past[0].value))
    return sizes._replace(past=[*sizes.past, *create_all("pods", pods)])


def _select_reported_availability(objects: Objects, write: Write) -> Excerpt | None:
    """Select the sizes, and as many healthy pods as the ReplicaSets report. The controller reads no pods for a rolling update."""
    sizes = _select_reduction(objects, write)
    if sizes is None:
        return None
    pods = []
    caveat = sizes.caveat
    for creation in sizes.past[1:]:
        available = at(creation.value, "status", "availableReplicas") or 0
        pods += [_make_healthy_pod(creation.value, number) for number in range(available)]
        if available > get_spec_replicas(creation.value):
            caveat = "it assumes that pods which a ReplicaSet has yet to delete do not count as available (reductions_counted)"
    return Excerpt([*sizes.past, *create_all("pods", pods)], write, caveat)


def _make_healthy_pod(replica_set: Object, number: int) -> Object:
    owner = {"uid": uid(replica_set), "kind": "ReplicaSet", "controller": True}
    metadata = {"uid": f"{uid(replica_set)} {number}", "ownerReferences": [owner]}
    return {"metadata": metadata, "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}


def _select_recreation(objects: Objects, write: Write) -> Excerpt | None:
    """Select the sizes and pods for a scale-up under Recreate, which alone waits for old pods as models/rolling_update.py
    does.
    """
    sizes = _select_surge(objects, write)
    if sizes is None or _is_scaling(write):
        return None
    deployment = sizes.past[0].value
    if _get_strategy(deployment) != "Recreate":
        return None
    pods = [pod for pod in _list_pods(objects, deployment) if not has_ended(pod)]
    return Excerpt([*sizes.past, *create_all("pods", pods)], write)


def _is_scaling(write: Write) -> bool:
    """Whether a ReplicaSet with pods follows a change of `replicas` (sync.go, isScalingEvent)."""
    before, after = (at(value, "metadata", "annotations", DESIRED_REPLICAS) for value in (write.old, write.new))
    return get_spec_replicas(write.old) > 0 and before != after


def _get_strategy(deployment: Object) -> str:
    """Return a Deployment's strategy, or "" if it is paused, since it then only scales."""
    return "" if deployment["spec"].get("paused") else deployment["spec"]["strategy"]["type"]


def _list_pods(objects: Objects, deployment: Object) -> list[Object]:
    replica_sets = objects.list_controlled("replicasets", uid(deployment))
    return [pod for replica_set in replica_sets for pod in objects.list_controlled("pods", uid(replica_set))]


# ---- StatefulSets


def _select_stateful_pod(objects: Objects, write: Write) -> Excerpt | None:
    """Select a StatefulSet and the created or deleted pod. Other pods do not matter: the API server has accepted the name."""
    stateful_set = _find_workload(objects, "statefulsets", write.value)
    if write.kind != "pods" or stateful_set is None or not (write.creates or write.deletes):
        return None
    revision = objects.get("controllerrevisions", labels(write.value).get(REVISION_LABEL, ""), namespace(write.value))
    past = [
        *create_all("statefulsets", [stateful_set]),
        *create_all("controllerrevisions", filter(None, [revision])),
        *create_all("pods", filter(None, [write.old])),
    ]
    return Excerpt(past, write)


# ---- Jobs


def _select_job(objects: Objects, write: Write) -> Excerpt | None:
    """Select a Job and its pods. One that has ended and lost its finalizer is only in the counts, unless the Job lists it."""
    job = write.old if write.kind == "jobs" else _find_workload(objects, "jobs", write.value)
    if write.kind not in ("jobs", "pods") or job is None or is_deleted(job):
        return None
    listed = {*_list_successes(job), *_list_successes(write.value)}
    pods = [_fail_if_deleted(pod, listed) for pod in objects.list_controlled("pods", uid(job))]
    pods = [pod for pod in pods if is_active(pod) or TRACKING in finalizers(pod) or uid(pod) in listed]
    if write.kind == "pods" and write.old:
        if uid(write.old) not in map(uid, pods):
            return None
        write = write._replace(new=write.new and _fail_if_deleted(write.new, listed))
    spec = job["spec"]
    if not spec.get("completions"):
        return None  # A work queue has no tasks to count.
    caveat = ""
    if spec.get("completionMode") == "Indexed":
        caveat = "it has no indexes"
    elif write.kind == "pods" and not write.creates and (spec.get("suspend") or sum(map(is_active, pods)) > spec["parallelism"]):
        # Such a pod loses its finalizer while it runs, so that it is not counted as failed (job_controller.go, deleteJobPods).
        caveat = "it deletes no pods, as a suspension or a lower parallelism does"
    return Excerpt([*create_all("pods", pods), *create_all("jobs", [job])], write, caveat, job)


def _list_successes(job: Object) -> list[str]:
    return items(job, "status", "uncountedTerminatedPods", "succeeded")


def _fail_if_deleted(pod: Object, listed: set[str]) -> Object:
    """Treat a deleted pod as failed, unless the Job lists it as a success: it may succeed while it terminates."""
    return _set_phase(pod, "Failed") if is_deleted(pod) and uid(pod) not in listed else pod


DEPLOYMENT_KINDS = ("deployments", "replicasets", "pods")
_SIZES = {"replicasets": "own_sizes_observed"}
_OF_DEPLOYMENTS = partial(Oracle, controllers=["deployment-controller"], cached=DEPLOYMENT_KINDS, kinds=["replicasets"])
WORKLOADS = (
    Oracle(
        ReplicaSetWrites,
        ["replicaset-controller"],
        _select_replica_set,
        cached=("replicasets", "pods"),
        kinds=["pods"],
        changes=(CREATES, DELETES),
        needs="a ReplicaSet whose controller creates or deletes pods",
    ),
    _OF_DEPLOYMENTS(Surge, select=_select_surge, unobserved=_SIZES, needs="a Deployment that scales a ReplicaSet up"),
    _OF_DEPLOYMENTS(
        Availability,
        select=_select_availability,
        select_reported=_select_reported_availability,
        needs="a rolling update that scales an old ReplicaSet down",
    ),
    _OF_DEPLOYMENTS(
        RollingUpdate, select=_select_recreation, unobserved=_SIZES, needs="a rollout of a Deployment with the strategy Recreate"
    ),
    Oracle(
        StatefulSet,
        ["statefulset-controller"],
        _select_stateful_pod,
        cached=("statefulsets",),
        kinds=["pods"],
        changes=(CREATES, DELETES),
        needs="a StatefulSet whose controller creates or deletes pods",
    ),
    Oracle(
        Job,
        ["job-controller"],
        _select_job,
        ("jobs", "pods"),
        kinds=("jobs", "pods"),
        needs="a Job with `completions`",
        unobserved={"jobs": "own_status_observed"},
    ),
)
