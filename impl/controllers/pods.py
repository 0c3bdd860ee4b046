"""Pods as their controllers see them (pkg/controller/controller_utils.go, pkg/api/v1/pod/util.go)."""

from collections.abc import Iterable

from kubeproof.impl.client.owners import owner_reference
from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.times import seconds


def is_deleted(value: Object) -> bool:
    """Whether an object is being deleted."""
    return "deletionTimestamp" in value["metadata"]


def phase(pod: Object) -> str:
    """Pending, Running, Succeeded, Failed or Unknown; "" for a pod that does not exist yet."""
    return str(pod.get("status", {}).get("phase") or "")


def has_ended(pod: Object) -> bool:
    """Whether no container of a pod runs any more, or ever will."""
    return phase(pod) in ("Succeeded", "Failed")


def is_active(pod: Object) -> bool:
    """Whether a pod counts as a replica."""
    return not is_deleted(pod) and not has_ended(pod)


def is_terminating(pod: Object) -> bool:
    """Whether a pod is being deleted, and still runs."""
    return is_deleted(pod) and not has_ended(pod)


def condition(value: Object, type_: str) -> Object | None:
    """A condition in the status of an object."""
    conditions: list[Object] = value.get("status", {}).get("conditions") or []
    for each in conditions:
        if each["type"] == type_:
            return each
    return None


def is_ready(pod: Object) -> bool:
    """Whether a pod can serve requests."""
    found = condition(pod, "Ready")
    return found is not None and found["status"] == "True"


def ready_since(pod: Object) -> float | None:
    """When a pod became ready, or None if it is not."""
    found = condition(pod, "Ready")
    if found is None or found["status"] != "True" or not found.get("lastTransitionTime"):
        return None
    return seconds(found["lastTransitionTime"])


def is_available(pod: Object, min_ready_s: int, now: float) -> bool:
    """Whether a pod has been ready for long enough."""
    if not min_ready_s:
        return is_ready(pod)
    since = ready_since(pod)
    return since is not None and since + min_ready_s <= now


def available_in_s(pods: Iterable[Object], min_ready_s: int, now: float) -> float | None:
    """The time until the next ready pod becomes available, which no event announces. None if there is nothing to wait for."""
    waits = [since + min_ready_s - now for pod in pods if (since := ready_since(pod)) is not None]
    return min((wait for wait in waits if wait > 0), default=None)


def outline(pod: Object) -> Object:
    """Return a pod without its spec and its version, for a step that neither looks at these nor updates the pod."""
    metadata = {name: value for name, value in pod["metadata"].items() if name != "resourceVersion"}
    return pod | {"metadata": metadata, "spec": {}}


def pod_of(template: Object, owner: Object, prefix: str = "") -> Object:
    """A pod with the labels, annotations, finalizers and spec of a template. The server completes its name."""
    given = template.get("metadata") or {}
    metadata = {name: given[name] for name in ("labels", "annotations", "finalizers") if given.get(name)}
    metadata["generateName"] = prefix or f"{owner['metadata']['name']}-"
    metadata["ownerReferences"] = [reference_to(owner)]
    return {"metadata": metadata, "spec": template["spec"]}


def reference_to(owner: Object) -> Object:
    """The reference that makes an object the controller of another."""
    return owner_reference(owner["apiVersion"], owner["kind"], owner["metadata"]["name"], owner["metadata"]["uid"])
