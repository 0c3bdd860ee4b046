"""Tables of workloads: kinds with a pod template."""

from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.tables.columns import (
    AGE,
    NAME,
    NONE,
    UNSET,
    Cell,
    Column,
    Layout,
    at,
    between,
    containers,
    field,
    labels,
    length,
    number,
    selected_by,
    since,
    text,
    wide,
)

_CONTAINERS = containers("spec.template.spec.containers")
_STATES = {
    "Suspended": "Suspended",
    "FailureTarget": "FailureTarget",
    "SuccessCriteriaMet": "SuccessCriteriaMet",
}
"""Conditions of a Job that is neither over nor deleted, the most important one first, and what its status is then."""


def _ready(value: Object, _now: str) -> str:
    return f"{at(value, 'status.readyReplicas', 0)}/{at(value, 'spec.replicas', 0)}"


def _completions(value: Object, _now: str) -> str:
    succeeded, wanted, parallelism = (at(value, path) for path in ("status.succeeded", "spec.completions", "spec.parallelism"))
    if wanted is not None:
        return f"{succeeded or 0}/{wanted}"
    return f"{succeeded or 0}/1{f' of {parallelism}' if (parallelism or 0) > 1 else ''}"


def _job_status(value: Object, _now: str) -> str:
    met = {each.get("type") for each in at(value, "status.conditions", ()) if each.get("status") == "True"}
    if "Complete" in met or "Failed" in met:
        return "Complete" if "Complete" in met else "Failed"
    if at(value, "metadata.deletionTimestamp"):
        return "Terminating"
    return next((status for condition, status in _STATES.items() if condition in met), "Running")


def _job_duration(value: Object, now: str) -> str:
    start = at(value, "status.startTime")
    return between(start, at(value, "status.completionTime", now)) if start else ""


def _suspend(value: Object, _now: str) -> str:
    suspend = at(value, "spec.suspend")
    return UNSET if suspend is None else str(suspend)


def _controller(value: Object, _now: str) -> str:
    """The controller of an object: daemonset.apps/logs."""
    for owner in at(value, "metadata.ownerReferences", ()):
        if owner.get("controller"):
            group = owner["apiVersion"].rpartition("/")[0]
            return f"{owner['kind'].lower()}{group and f'.{group}'}/{owner['name']}"
    return NONE


def _replicas(selector: Column) -> Layout:
    counts = (number("Desired", "spec.replicas"), number("Current", "status.replicas"), number("Ready", "status.readyReplicas"))
    return (NAME, *counts, AGE, *_CONTAINERS, selector)


def _labels(path: str) -> Cell:
    return lambda value, _: labels(at(value, path, {}))


LAYOUTS: dict[tuple[str, str], Layout] = {
    ("", "PodTemplate"): (
        NAME,
        *(column._replace(priority=0) for column in containers("template.spec.containers")),
        Column("Pod Labels", _labels("template.metadata.labels")),
    ),
    ("", "ReplicationController"): _replicas(wide(Column("Selector", _labels("spec.selector")))),
    ("apps", "ReplicaSet"): _replicas(selected_by("spec.selector")),
    ("apps", "Deployment"): (
        NAME,
        Column("Ready", _ready),
        Column("Up-to-date", field("status.updatedReplicas", 0)),
        Column("Available", field("status.availableReplicas", 0)),
        AGE,
        *_CONTAINERS,
        selected_by("spec.selector", ""),
    ),
    ("apps", "StatefulSet"): (NAME, Column("Ready", _ready), AGE, *_CONTAINERS),
    ("apps", "DaemonSet"): (
        NAME,
        number("Desired", "status.desiredNumberScheduled"),
        number("Current", "status.currentNumberScheduled"),
        number("Ready", "status.numberReady"),
        number("Up-to-date", "status.updatedNumberScheduled"),
        number("Available", "status.numberAvailable"),
        Column("Node Selector", _labels("spec.template.spec.nodeSelector")),
        AGE,
        *_CONTAINERS,
        selected_by("spec.selector"),
    ),
    ("apps", "ControllerRevision"): (
        NAME,
        Column("Controller", _controller),
        Column("Revision", field("revision", 0)),
        AGE,
    ),
    ("autoscaling", "Scale"): (
        NAME._replace(format=""),
        number("Desired", "spec.replicas"),
        number("Available", "status.replicas"),
        AGE,
    ),
    ("batch", "Job"): (
        NAME,
        Column("Status", _job_status),
        Column("Completions", _completions),
        Column("Duration", _job_duration),
        AGE,
        *_CONTAINERS,
        selected_by("spec.selector"),
    ),
    ("batch", "CronJob"): (
        NAME,
        text("Schedule", "spec.schedule"),
        text("Timezone", "spec.timeZone", NONE),
        Column("Suspend", _suspend, "boolean"),
        Column("Active", length("status.active"), "integer"),
        Column("Last Schedule", since("status.lastScheduleTime", NONE)),
        AGE,
        *containers("spec.jobTemplate.spec.template.spec.containers"),
        selected_by("spec.jobTemplate.spec.selector"),
    ),
}
