"""The requests that components send."""

import json
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.names import PATH_SEGMENT

Object = dict[str, Any]
_encode = json.JSONEncoder(check_circular=False).encode
"""An object has no cycles, and the search for them takes a quarter of the time."""


class Resource(NamedTuple):
    """A collection, such as /apis/apps/v1 and deployments."""

    group_version: str
    plural: str

    @property
    def everywhere(self) -> str:
        """The path of the objects of all namespaces."""
        return f"{self.group_version}/{self.plural}"

    def path(self, namespace: str, name: str = "") -> str:
        """The path of an object, or of all in a namespace, which is "" for those that have none."""
        place = f"{self.group_version}/namespaces/{namespace}" if namespace else self.group_version
        return f"{place}/{self.plural}" + (f"/{name}" if name else "")


def is_addressable(namespace: str, name: str) -> bool:
    """Return whether client-go sends a request for an object of this name (IsValidPathSegmentName)."""
    return not PATH_SEGMENT.problem(name) and not (namespace and PATH_SEGMENT.problem(namespace))


def collection_of(path: str) -> tuple[Resource, str]:
    """The collection to which the path of an object or a subresource belongs, and the namespace in the path, or ""."""
    parts = path.split("/")
    version = 3 if parts[1] == "api" else 4
    group_version, namespace, plural = "/".join(parts[:version]), "", parts[version]
    if plural == "namespaces" and len(parts) > version + 2 and parts[version + 2] not in ("finalize", "status"):
        namespace, plural = parts[version + 1 : version + 3]
    return Resource(group_version, plural), namespace


CORE = "/api/v1"
CONFIG_MAPS = Resource(CORE, "configmaps")
ENDPOINTS = Resource(CORE, "endpoints")
NAMESPACES = Resource(CORE, "namespaces")
NODES = Resource(CORE, "nodes")
PERSISTENT_VOLUMES = Resource(CORE, "persistentvolumes")
PERSISTENT_VOLUME_CLAIMS = Resource(CORE, "persistentvolumeclaims")
PODS = Resource(CORE, "pods")
REPLICATION_CONTROLLERS = Resource(CORE, "replicationcontrollers")
RESOURCE_QUOTAS = Resource(CORE, "resourcequotas")
SECRETS = Resource(CORE, "secrets")
SERVICES = Resource(CORE, "services")
SERVICE_ACCOUNTS = Resource(CORE, "serviceaccounts")
DEPLOYMENTS = Resource("/apis/apps/v1", "deployments")
REPLICA_SETS = Resource("/apis/apps/v1", "replicasets")
CONTROLLER_REVISIONS = Resource("/apis/apps/v1", "controllerrevisions")
DAEMON_SETS = Resource("/apis/apps/v1", "daemonsets")
STATEFUL_SETS = Resource("/apis/apps/v1", "statefulsets")
JOBS = Resource("/apis/batch/v1", "jobs")
CRON_JOBS = Resource("/apis/batch/v1", "cronjobs")
AUTOSCALERS = Resource("/apis/autoscaling/v2", "horizontalpodautoscalers")
POD_DISRUPTION_BUDGETS = Resource("/apis/policy/v1", "poddisruptionbudgets")
ENDPOINT_SLICES = Resource("/apis/discovery.k8s.io/v1", "endpointslices")
LEASES = Resource("/apis/coordination.k8s.io/v1", "leases")
DEFINITIONS = Resource("/apis/apiextensions.k8s.io/v1", "customresourcedefinitions")
STORAGE_CLASSES = Resource("/apis/storage.k8s.io/v1", "storageclasses")


def get(path: str) -> Request:
    """Read an object or a collection."""
    return Request("GET", path)


def create(path: str, value: Object) -> Request:
    """Create an object in a collection, or a subresource such as a binding."""
    return _with_body("POST", path, value)


def replace(path: str, value: Object) -> Request:
    """Replace an object that has not changed since it was read."""
    return _with_body("PUT", path, value)


def patch(path: str, uid: str, change: Object) -> Request:
    """Merge a change into the object with a uid, as `kubectl patch` does: lists of conditions by their type, for example."""
    return patch_by_name(path, {"metadata": {"uid": uid}} | change)


def patch_by_name(path: str, change: Object) -> Request:
    """Send a strategic merge patch to whichever object has the name when the request arrives."""
    return _with_body("PATCH", path, change, "application/strategic-merge-patch+json")


def merge(path: str, change: Object) -> Request:
    """Merge a change into an object of any kind. Lists are replaced."""
    return _with_body("PATCH", path, change, "application/merge-patch+json")


def delete(path: str, uid: str, **options: Any) -> Request:
    """Delete the object with a uid, with other DeleteOptions as they are called there."""
    return _with_body("DELETE", path, {"preconditions": {"uid": uid}, **options})


def delete_by_name(path: str, **options: Any) -> Request:
    """Delete whichever object has the name when the request arrives."""
    return _with_body("DELETE", path, options)


def delete_all(path: str, **options: Any) -> Request:
    """Delete the objects of a collection."""
    return _with_body("DELETE", path, options)


def _with_body(method: str, path: str, value: Object, content_type: str = "application/json") -> Request:
    return Request(method, path, headers={"content-type": content_type}, body=_encode(value).encode())
