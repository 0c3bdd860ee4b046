"""Fixtures for the example clusters in `clusters/`.

The builders return the requests that create minimal nodes, pods and workloads, so that a setup reads like `(ACCOUNT,
new_node("a"), new_pod("p"))`. The functions at the end help to write the clusters' properties.
"""

from collections.abc import Callable, Mapping
from typing import Any

from kubeproof.conformance.systems.kubernetes.model.api import Sent, View
from kubeproof.conformance.systems.kubernetes.model.users import send
from kubeproof.conformance.systems.kubernetes.objects.fields import condition as condition_of
from kubeproof.impl.client.requests import NODES, PODS, SERVICE_ACCOUNTS, Object, Resource

LABELS = {"app": "web"}
READY = [{"type": "Ready", "status": "True"}]
TEMPLATE: Object = {"metadata": {"labels": LABELS}, "spec": {"containers": [{"name": "c", "image": "app"}]}}
DEFAULT = "default"


def create_object(resource: Resource, name: str, namespace: str = DEFAULT, server: int = 0, **fields: Any) -> Sent:
    """Return the request that creates an object. The name is added to its `metadata`."""
    value = fields | {"metadata": {"name": name} | fields.get("metadata", {})}
    return send("POST", resource.path(namespace), value, server)


ACCOUNT = create_object(SERVICE_ACCOUNTS, DEFAULT)
"""Creates the default ServiceAccount, without which pods are rejected."""


def create_node(name: str, cpu: str = "1", **fields: Any) -> Sent:
    """Return the request that creates a ready node, by default with capacity for one pod."""
    status = {"allocatable": {"cpu": cpu, "pods": "10"}, "conditions": READY}
    return create_object(NODES, name, "", **{"status": status, **fields})


def create_pod(name: str, cpu: str = "1", metadata: Object | None = None, **spec: Any) -> Sent:
    """Return the request that creates a pod, which by default needs one CPU and tolerates every taint."""
    container = {"name": "c", "image": "app", "resources": {"requests": {"cpu": cpu}}}
    spec = {"containers": [container], "tolerations": [{"operator": "Exists"}]} | spec
    return create_object(PODS, name, metadata=metadata or {}, spec=spec)


def create_workload(resource: Resource, **spec: Any) -> Sent:
    """Return the request that creates the workload `web` with a minimal pod template."""
    return create_object(resource, "web", spec={"selector": {"matchLabels": LABELS}, "template": TEMPLATE, **spec})


def report_running(name: str, ready: str = "True") -> Sent:
    """Return the status update with which a kubelet reports a running pod."""
    conditions = [{"type": "Ready", "status": ready}]
    status = {"phase": "Running", "podIP": "10.0.0.1", "podIPs": [{"ip": "10.0.0.1"}], "conditions": conditions}
    return send("PATCH", f"{PODS.path(DEFAULT, name)}/status", {"status": status})


def collect_names(objects: list[Object]) -> set[str]:
    """Return the names of objects."""
    return {value["metadata"]["name"] for value in objects}


def expect_object(kind: str, name: str, user: str = "user", requests: int = 0) -> Callable[[View, Mapping[str, Any]], bool]:
    """Return the condition that an object exists once a user has sent so many requests."""
    return lambda view, states: len(states[user]) < requests or name in collect_names(view.all(kind))


def get_condition_status(value: Object, type_: str) -> str:
    """Return the status of a condition, or "" if it is absent."""
    return str(condition_of(value, type_).get("status", ""))
