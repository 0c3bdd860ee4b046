"""Writes objects in one namespace of a real API server, as a user or in the place of a kubelet."""

from datetime import UTC, datetime

from kubeproof.conformance.conform.real_replay.client import MERGE_PATCH, Client
from kubeproof.conformance.systems.kubernetes.objects.fields import at, is_deleted, name
from kubeproof.impl.client.requests import JOBS, NODES, PODS, Object, Resource
from tests.timing import wait_until

LABELS = {"app": "web"}
POD_SPEC = {
    "automountServiceAccountToken": False,
    "containers": [{"name": "web", "image": "web", "resources": {"requests": {"cpu": "1"}}}],
}


def is_active(pod: Object) -> bool:
    """Whether a pod counts for its controller (IsPodActive in pkg/controller)."""
    return not is_deleted(pod) and at(pod, "status", "phase") not in ("Succeeded", "Failed")


def count_active(pods: list[Object]) -> int:
    """Return the number of active pods."""
    return sum(map(is_active, pods))


class User:
    """All its pods have `LABELS`, and request one processor."""

    def __init__(self, client: Client, namespace: str) -> None:
        self.client = client
        self.namespace = namespace

    def locate(self, resource: Resource, name: str = "") -> str:
        """Return the path of a collection, an object, or a subresource such as `web/status`."""
        return resource.path("" if resource == NODES else self.namespace, name)

    def create(self, resource: Resource, name: str, metadata: Object | None = None, **fields: object) -> Object:
        """Create an object."""
        return self.client.require("POST", self.locate(resource), {"metadata": {"name": name, **(metadata or {})}, **fields})

    def get(self, resource: Resource, name: str) -> Object | None:
        """Return an object, if it exists."""
        return self.client.find(self.locate(resource, name))

    def list_objects(self, resource: Resource) -> list[Object]:
        """Return the objects by the order of their names."""
        return [*self.client.require("GET", self.locate(resource))["items"]]

    def patch(self, resource: Resource, name: str, **fields: object) -> Object:
        """Send a merge patch."""
        return self.client.require("PATCH", self.locate(resource, name), fields, MERGE_PATCH)

    def delete(self, resource: Resource, name: str, **options: object) -> None:
        """Delete an object. A bound pod stays until it is removed, since no kubelet runs."""
        self.client.require("DELETE", self.locate(resource, name), options)

    def remove(self, resource: Resource, name: str) -> None:
        """Remove an object at once, if it exists, in spite of its finalizers and its grace period."""
        path = self.locate(resource, name)
        self.client.send("PATCH", path, {"metadata": {"finalizers": None}}, MERGE_PATCH)
        self.client.send("DELETE", path, {"gracePeriodSeconds": 0, "propagationPolicy": "Background"})

    def create_node(self, name: str, cpu: int = 1, **spec: object) -> Object:
        """Create a ready node."""
        resources = {"cpu": str(cpu), "pods": "110"}
        status = {"allocatable": resources, "capacity": resources, "conditions": [{"type": "Ready", "status": "True"}]}
        return self.create(NODES, name, {"labels": {"kubernetes.io/hostname": name}}, spec=spec, status=status)

    def create_pod(self, name: str, metadata: Object | None = None, **spec: object) -> Object:
        """Create a pod."""
        return self.create(PODS, name, {"labels": LABELS, **(metadata or {})}, spec=POD_SPEC | spec)

    def create_workload(self, resource: Resource, pod_spec: Object | None = None, **spec: object) -> Object:
        """Create the Job, or the workload of the group `apps`, with the name `web`."""
        pod_spec = POD_SPEC | (pod_spec or {})
        if resource == JOBS:
            pod_spec.setdefault("restartPolicy", "Never")
        else:
            spec["selector"] = {"matchLabels": LABELS}
        return self.create(resource, "web", spec={"template": {"metadata": {"labels": LABELS}, "spec": pod_spec}, **spec})

    def report(self, pod: str, phase: str = "Running", is_ready: bool = True, **status: object) -> None:
        """Write the status of a pod, as its kubelet would."""
        now = f"{datetime.now(UTC):%FT%TZ}"
        ready = {"type": "Ready", "status": str(is_ready and phase == "Running"), "lastTransitionTime": now}
        self.patch(PODS, f"{pod}/status", status={"phase": phase, "conditions": [ready], **status})

    def list_active_pods(self) -> list[str]:
        """Return the names of the active pods."""
        return [name(pod) for pod in self.list_objects(PODS) if is_active(pod)]

    def wait_for_pods(self, count: int) -> list[str]:
        """Wait until exactly so many pods are active, and return their names."""
        wait_until(lambda: len(self.list_active_pods()) == count, every_s=0.2)
        return self.list_active_pods()
