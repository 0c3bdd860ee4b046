"""The Events of the controllers of workloads and claims, with the reasons and messages of the real ones.

They follow from what a step writes, or from the failure that it returns (Next.report). So the controllers can run without them,
as they do in simulations.
"""

import json
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.registry.persistent_volume_claim import storage_class
from kubeproof.impl.client.controller import Controller, Next, Reporting
from kubeproof.impl.client.reports import WARNING, Report
from kubeproof.impl.client.requests import (
    DAEMON_SETS,
    DEPLOYMENTS,
    JOBS,
    PERSISTENT_VOLUME_CLAIMS,
    PODS,
    REPLICA_SETS,
    REPLICATION_CONTROLLERS,
    STATEFUL_SETS,
    STORAGE_CLASSES,
    Object,
    Resource,
    collection_of,
)
from kubeproof.impl.client.view import Key, View, key_of
from kubeproof.impl.controllers.batches import is_namespace_terminating
from kubeproof.impl.controllers.pods import condition
from kubeproof.impl.controllers.volume_binder import Item
from kubeproof.impl.controllers.volume_plugins import PROVISIONERS

BINDER = "persistentvolume-controller"


class Write(NamedTuple):
    """A request of a step with its response. `before` is the object as the step knew it, None if it is new."""

    resource: Resource
    request: Request
    response: Response
    before: Object | None

    @property
    def problem(self) -> str:
        """The message of a failure, or ""."""
        return str(self.response.body.get("message") or self.response.code) if self.response.code >= 400 else ""

    @property
    def name(self) -> str:
        """The name of the object that was to be created or deleted."""
        if self.request.method != "POST":
            return self.request.path.rpartition("/")[2]
        return str((json.loads(self.request.body) if self.problem else self.response.body)["metadata"].get("name", ""))


Describe = Callable[[Object, Write], Iterator[Report]]
"""What a write of a step says about the object of its key, which it gets as it was before that write."""


def with_events(controller: Controller) -> Controller:
    """The controller with its Events, if it has any."""
    if controller.name == "persistent-volume-binder":
        return controller._replace(reconcile=partial(_explained, controller))
    if controller.name in DESCRIPTIONS:
        return controller._replace(reconcile=partial(_described, controller, *DESCRIPTIONS[controller.name]))
    return controller


def _described(
    controller: Controller, own: Resource, describe: Describe, view: View, memory: Any, key: Any, now: float
) -> Reporting:
    step, response = controller.reconcile(view, memory, key, now), None
    subject, written = view.get(own, key), dict[tuple[Resource, Key], Object]()
    while True:
        try:
            request = step.send(response)  # type: ignore[arg-type]
        except StopIteration as end:
            result: Next | None = end.value
            if result and result.report:
                yield result.report
            return result
        response = yield request
        if subject is None or not isinstance(request, Request) or request.method == "GET" or is_namespace_terminating(response):
            continue
        resource, before = collection_of(request.path)[0], None
        if response.code < 400 and "name" in response.body.get("metadata", ()):
            place = resource, key_of(response.body)
            before = None if request.method == "POST" else written.get(place) or view.get(*place)
            written[place] = response.body
        yield from describe(subject, Write(resource, request, response, before))
        subject = written.get((own, key), subject)


# ---- workloads


def _of_pods(owner: Object, write: Write) -> Iterator[Report]:
    verb = {"POST": "Create", "DELETE": "Delete"}.get(write.request.method)
    if write.resource != PODS or verb is None:
        return
    if not write.problem:
        yield Report(owner, f"Successful{verb}", f"{verb}d pod: {write.name}")
    elif verb == "Create" or write.response.code != 404:
        yield Report(owner, f"Failed{verb}", f"Error {verb.lower()[:-1]}ing: {write.problem}", WARNING)


def _of_stateful_set(owner: Object, write: Write) -> Iterator[Report]:
    verb = {"POST": "Create", "DELETE": "Delete"}.get(write.request.method)
    noun = {PODS: "Pod", PERSISTENT_VOLUME_CLAIMS: "Claim"}.get(write.resource)
    if verb is None or noun is None:
        return
    if verb == "Create" and write.response.code == 409:  # An object that exists already is not reported (CreateStatefulPod).
        return
    action = f"{verb} {noun} {write.name} in StatefulSet {owner['metadata']['name']}"
    if write.problem:
        yield Report(owner, f"Failed{verb}", f"{action} failed error: {write.problem}", WARNING)
    else:
        yield Report(owner, f"Successful{verb}", f"{action} successful")


def _of_deployment(owner: Object, write: Write) -> Iterator[Report]:
    if write.resource != REPLICA_SETS or write.request.method not in ("POST", "PUT"):
        return
    if not write.problem:
        old, new = write.before["spec"]["replicas"] if write.before else 0, write.response.body["spec"]["replicas"]
        if old != new:
            direction = "up" if new > old else "down"
            yield Report(owner, "ScalingReplicaSet", f"Scaled {direction} replica set {write.name} from {old} to {new}")
    elif write.request.method == "POST" and write.response.code != 409:
        yield Report(owner, "ReplicaSetCreateError", f'Failed to create new replica set "{write.name}": {write.problem}', WARNING)


def _of_job(job: Object, write: Write) -> Iterator[Report]:
    yield from _of_pods(job, write)
    if write.resource != JOBS:
        return
    find_changed = partial(_find_changed_condition, job, json.loads(write.request.body))
    # A suspension is reported before its status is written, and so even if that fails (syncJob).
    if suspension := find_changed("Suspended"):
        yield Report(job, suspension["reason"].removeprefix("Job"), suspension["message"])
    if write.problem:
        return
    if find_changed("Complete"):
        yield Report(job, "Completed", "Job completed")
    if failure := find_changed("Failed"):
        yield Report(job, failure.get("reason", ""), failure.get("message", ""), WARNING)


def _find_changed_condition(old: Object, new: Object, type_: str) -> Object | None:
    """Return a Job's new condition if it differs in more than its times. Of two with one type, only the first counts."""
    before, after = condition(old, type_) or {}, condition(new, type_) or {}
    is_changed = any(before.get(field, "") != after.get(field, "") for field in ("status", "reason", "message"))
    return after if is_changed else None


DESCRIPTIONS: dict[str, tuple[Resource, Describe]] = {
    "daemon-set-controller": (DAEMON_SETS, _of_pods),
    "deployment-controller": (DEPLOYMENTS, _of_deployment),
    "job-controller": (JOBS, _of_job),
    "replicaset-controller": (REPLICA_SETS, _of_pods),
    "replication-controller": (REPLICATION_CONTROLLERS, _of_pods),
    "statefulset-controller": (STATEFUL_SETS, _of_stateful_set),
}


# ---- claims


def _explained(binder: Controller, view: View, memory: Any, item: Item, now: float) -> Reporting:
    """A step of the binder. If it has nothing to write for a claim without a volume, it says what the claim waits for."""
    step, response = binder.reconcile(view, memory, item, now), None
    while True:
        try:
            response = yield step.send(response)  # type: ignore[arg-type]
        except StopIteration as end:
            result: Next | None = end.value
            break
    claim = view.get(*item) if item.resource == PERSISTENT_VOLUME_CLAIMS and response is None else None
    if claim and not claim["spec"].get("volumeName"):
        yield _why_pending(view, claim)._replace(source=BINDER)
    return result


def _why_pending(view: View, claim: Object) -> Report:
    name = storage_class(claim)
    class_ = view.get(STORAGE_CLASSES, ("", name))
    if not name:
        return Report(claim, "FailedBinding", "no persistent volumes available for this claim and no storage class is set")
    if class_ is None:
        return Report(claim, "ProvisioningFailed", f'storageclass.storage.k8s.io "{name}" not found', WARNING)
    if driver := (claim["metadata"].get("annotations") or {}).get(PROVISIONERS[1]):
        message = f"Waiting for a volume to be created either by the external provisioner '{driver}' or manually"
        return Report(claim, "ExternalProvisioning", message)
    if class_["volumeBindingMode"] == "WaitForFirstConsumer":
        return Report(claim, "WaitForFirstConsumer", "waiting for first consumer to be created before binding")
    return Report(claim, "ProvisioningFailed", f"no volume plugin matched name: {class_['provisioner']}", WARNING)
