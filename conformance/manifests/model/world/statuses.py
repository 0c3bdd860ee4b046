"""Decides what the states of a search keep of the workloads' statuses and generations.

The search of the built-in properties keeps next to nothing, and computes a status from the pods when a controller needs it. The
search of an invariant stores the fields that the invariant reads, together with those from which their controllers derive them.
"""

from collections.abc import Sequence
from typing import Any

from kubeproof.conformance.manifests.model.cluster.api import RESOURCES
from kubeproof.conformance.manifests.model.cluster.workloads import Workload
from kubeproof.conformance.manifests.model.detail import AVAILABILITY, Detail, runs_with_event
from kubeproof.conformance.manifests.model.state import NOW
from kubeproof.conformance.manifests.simplifications import GENERATED, STATUS_FIELDS
from kubeproof.conformance.systems.kubernetes.objects.references import Json, make_ref
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.controllers.deployment_status import AVAILABLE

SUMMED = {"updatedReplicas": "replicas", "unavailableReplicas": "availableReplicas"}
"""The counters of a Deployment that come from one with another name in its ReplicaSets."""
NOT_SUMMED = {"observedGeneration", "conditions"}
"""The fields of a Deployment's status that are no counters."""
OF_PROGRESS = {"replicas", "updatedReplicas", "readyReplicas", "availableReplicas"}
"""The counters that a Deployment compares with its former status, to tell whether it makes progress."""
ONLY_REPORTED = {"active", "ready", "terminating"}
"""The fields of a Job's status that its controller does not read again."""
DESIRED = "desiredNumberScheduled"
UNCOUNTED = "uncountedTerminatedPods"
TIMES = ("lastTransitionTime", "lastUpdateTime", "lastProbeTime")
PRESENT = timestamp(NOW)


class StoredFields:
    """The fields of a group's workloads that are part of its states."""

    def __init__(self, workloads: Sequence[Workload], detail: Detail | None) -> None:
        self.is_detailed = detail is not None
        self._statuses = _choose_status_fields(workloads, detail) if detail else {}
        self._with_generation = _choose_generations(detail) if detail else set()
        self._has_revisions = detail is not None and "deployments.metadata.annotations" in detail.fields
        self.has_progress = detail is not None and _reads_progress(detail)
        """Whether Deployments have the condition Progressing."""
        self.jobs = _choose_jobs(workloads, detail) if detail else set()
        """The numbers of the Jobs that run during the event, and count their pods as real ones do."""
        self._job_refs = {workloads[number].ref for number in self.jobs}

    def has_status(self, kind: str) -> bool:
        """Whether the statuses of a kind are stored."""
        return bool(self._statuses.get(RESOURCES[kind].plural))

    def has_field(self, kind: str, name: str) -> bool:
        """Whether a field of the statuses of a kind is stored."""
        return name in self._statuses.get(RESOURCES[kind].plural, ())

    def is_stored(self, value: Json) -> bool:
        """Whether the status of an object is stored."""
        return make_ref(value) in self._job_refs if value["kind"] == "Job" else self.has_status(value["kind"])

    def is_reported(self, value: Json) -> bool:
        """Whether the writes of an object's status are steps. Those of a Deployment also set its revision."""
        return self.is_stored(value) or (self._has_revisions and value["kind"] == "Deployment")

    def reduce(self, value: Json) -> Json:
        """Return an object without what the states omit."""
        resource = RESOURCES[value["kind"]].plural
        generation = value["metadata"].get("generation", 1) if resource in self._with_generation else 1
        metadata = value["metadata"] | {"resourceVersion": "1", "generation": generation}
        if value["kind"] == "Deployment" and not self._has_revisions:
            metadata.pop("annotations", None)  # the revision, which its ReplicaSets have, too
        given = value.get("status", {})
        names = {"currentRevision", *self._statuses[resource]} if self.is_stored(value) else {"currentRevision"}
        status: Json = {name: _normalize(name, field) for name, field in given.items() if name in names and field != ""}
        if value["kind"] == "Deployment" and not self.has_progress:
            if kept := [each for each in status.pop("conditions", ()) if each["type"] == AVAILABLE]:
                status["conditions"] = kept
        return value | {"metadata": metadata, "status": {"replicas": 0} | status}


def _choose_status_fields(workloads: Sequence[Workload], detail: Detail) -> dict[str, set[str]]:
    """Return the stored fields of each resource's status: those that are read, and those that their controllers need for them."""
    of_deployments = _choose_deployment_fields(detail)
    return {
        "deployments": of_deployments,
        "replicasets": _choose_replica_set_fields(workloads, detail, of_deployments),
        "statefulsets": detail.list_status_fields("statefulsets"),
        "daemonsets": _choose_daemon_set_fields(detail),
        # A Job counts its finished pods in its own status, so its controller cannot compute that from the pods.
        "jobs": detail.list_status_fields("jobs") | ({*STATUS_FIELDS["jobs"]} - ONLY_REPORTED),
    }


def _reads_progress(detail: Detail) -> bool:
    return "conditions" in detail.list_status_fields("deployments")


def _choose_deployment_fields(detail: Detail) -> set[str]:
    read = detail.list_status_fields("deployments")
    if _reads_progress(detail):
        return read | OF_PROGRESS
    if AVAILABILITY in detail.fields:
        return read | {"conditions"}  # Available needs no former status, and `reduce` drops the other conditions.
    return read


def _choose_replica_set_fields(workloads: Sequence[Workload], detail: Detail, of_deployments: set[str]) -> set[str]:
    read = detail.list_status_fields("replicasets")
    if not (read or of_deployments):
        return read
    # The counters of a Deployment are the sums of those of its ReplicaSets, and lag behind the pods as these do.
    summed = {SUMMED.get(name, name) for name in of_deployments - NOT_SUMMED}
    # Once these statuses are stored, a rollout acts on them, too: a rolling one scales down by the available pods, and
    # `Recreate` waits until the old ReplicaSets report no replicas.
    of_rollouts = {"availableReplicas"}
    strategies = [version["spec"].get("strategy", {}) for workload in workloads for version in workload.versions]
    if any(strategy.get("type") == "Recreate" for strategy in strategies):
        of_rollouts.add("replicas")
    return read | summed | of_rollouts


def _choose_daemon_set_fields(detail: Detail) -> set[str]:
    read = detail.list_status_fields("daemonsets")
    # The stored number of nodes tells whether the controller has seen the loss of one (`model/steps/reconciling.py`).
    return read | {DESIRED} if read else read


def _choose_generations(detail: Detail) -> set[str]:
    """Return the resources whose generation is stored. That of all others stays 1, so that it tells no states apart."""
    resources = set()
    for resource in GENERATED:
        is_copied_to_status = "observedGeneration" in detail.list_status_fields(resource)
        if is_copied_to_status or f"{resource}.metadata.generation" in detail.fields:
            resources.add(resource)
    if "daemonsets.metadata.annotations" in detail.fields:  # One of them has the generation of the template.
        resources.add("daemonsets")
    return resources


def _choose_jobs(workloads: Sequence[Workload], detail: Detail) -> set[int]:
    """Return the Jobs whose run an invariant can see, by their pods or by their status."""
    if not (detail.has_pods or "jobs" in detail.fields):
        return set()
    return {number for number, workload in enumerate(workloads) if runs_with_event(workload)}


def describe_change(old: Json, new: Json) -> str:
    """Return in words how one status differs from another, as in `readyReplicas 2, Available=True (MinimumReplicasAvailable)`."""
    parts = []
    for name in sorted(old.keys() | new.keys()):
        value = new.get(name, 0)
        if value == old.get(name, 0):
            continue
        if name == "conditions":
            changed = [each for each in value or () if each not in old.get(name, ())]
            parts += [f"{each['type']}={each['status']} ({each['reason']})" for each in changed]
        elif name == UNCOUNTED:
            parts.append(f"{name} {sum(map(len, value.values()))}")
        else:
            parts.append(name if name.endswith("Time") else f"{name} {value}")
    return ", ".join(parts)


def _normalize(name: str, field: Any) -> object:
    """Return a field of a status without times and UIDs, which states do not have."""
    if name == "conditions":
        return [each | {time: PRESENT for time in TIMES if time in each} for each in field]
    if name == UNCOUNTED:
        return {outcome: [f"{outcome}-{index}" for index in range(len(uids))] for outcome, uids in field.items()}
    return field
