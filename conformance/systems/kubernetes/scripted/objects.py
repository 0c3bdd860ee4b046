"""Shorthands with which the scripts in scripts/ create and change common objects: nodes, pods, workloads and volumes.

They fill in minimal valid defaults, so that a script states only what matters to it, as in `node("a"), pod("web"), bind("web",
"a")`. Most return a `Send` action (script.py), and the others a fragment of a manifest. Like the constructors of a small
language, many are named after what they build.
"""

from collections.abc import Callable
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, Object
from kubeproof.conformance.systems.kubernetes.objects.states import DEFAULT, Objects
from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.scripted.script import Name, Send, create, delete, patch, send, together
from kubeproof.impl.client.owners import owner_reference
from kubeproof.impl.client.requests import (
    NAMESPACES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    SERVICE_ACCOUNTS,
    Resource,
)
from kubeproof.impl.cloud.volumes import CSI_PREFIX, MANAGED

DRIVER = "disk.example.com"
HOLD = {"finalizers": ["example.com/hold"]}
"""Metadata with a finalizer that no controller knows."""
CLUSTER_ROLES = Resource("/apis/rbac.authorization.k8s.io/v1", "clusterroles")
LIMIT_RANGES = Resource("/api/v1", "limitranges")
PRIORITY_CLASSES = Resource("/apis/scheduling.k8s.io/v1", "priorityclasses")
ACCOUNT = create(SERVICE_ACCOUNTS, "default")
"""Pods need it."""


def namespace(name: str, **labels: str) -> Send:
    """Return the creation of a namespace in which pods can be created."""
    return together(create(NAMESPACES, name, metadata={"labels": labels}), create(SERVICE_ACCOUNTS, f"{name}/default"))


def node(name: str, labels: Object | None = None, allocatable: Object | None = None, **spec: Any) -> Send:
    """Return the creation of a node that is ready, without the taint that admission adds."""
    status = {
        "allocatable": {"cpu": "4", "memory": "4Gi", "pods": "20"} | (allocatable or {}),
        "conditions": [{"type": "Ready", "status": "True"}],
    }
    new = create(NODES, name, metadata={"labels": {HOSTNAME: name} | (labels or {})}, spec=spec, status=status)
    return together(new, patch(NODES, name, spec={"taints": spec.get("taints")}))


def report_node(name: str, ready: str) -> Send:
    """Return a report about the condition Ready of a node."""
    return patch(NODES, name, status={"conditions": [{"type": "Ready", "status": ready}]})


def taint(name: str, effect: str, *keys: str) -> Send:
    """Return the change after which a node has exactly these taints."""
    return patch(NODES, name, spec={"taints": [{"key": key, "effect": effect} for key in keys]})


def select_nodes(key: str, *values: str) -> Object:
    """Return a selector of the nodes whose label has one of these values."""
    return {"nodeSelectorTerms": [{"matchExpressions": [{"key": key, "operator": "In", "values": [*values]}]}]}


def container(image: str = "app", name: str = "app", **requests: str) -> Object:
    """Return a container with its requests. Its image says how it behaves (impl/node/images.py)."""
    return {"name": name, "image": image, "resources": {"requests": requests}}


def pod(name: str, labels: Object | None = None, metadata: Object | None = None, **spec: Any) -> Send:
    """Return the creation of a pod."""
    return create(PODS, name, metadata={"labels": labels or {}} | (metadata or {}), spec={"containers": [container()]} | spec)


def template(image: str = "app", **spec: Any) -> Object:
    """Return a template whose pods are on the node `a`, so that they need no scheduler."""
    return {"metadata": {"labels": WEB}, "spec": {"containers": [container(image)], "nodeName": "a"} | spec}


def workload(resource: Resource, name: str = "web", **spec: Any) -> Send:
    """Return the creation of a workload."""
    return create(resource, name, spec={"selector": {"matchLabels": WEB}, "template": template()} | spec)


def new_image(resource: Resource, image: str) -> Send:
    """Return the change of the template of the workload `web`."""
    return patch(resource, "web", spec={"template": {"spec": {"containers": [container(image)]}}})


def scale(resource: Resource, replicas: int) -> Send:
    """Return the change of the replicas of the workload `web`."""
    return patch(resource, "web", spec={"replicas": replicas})


def report(name: Name, ready: str = "True", phase: str = "Running") -> Send:
    """Return a kubelet's report about a pod."""
    return patch(PODS, name, status={"phase": phase, "conditions": [{"type": "Ready", "status": ready}]})


def bind(name: str, node: str, query: str = "", **preconditions: Any) -> Send:
    """Return the binding of a pod to a node."""
    return send("POST", PODS, name, {"metadata": {"name": name} | preconditions, "target": {"name": node}}, f"/binding{query}")


def evict(name: str, **options: Any) -> Send:
    """Return the eviction of a pod."""
    return send("POST", PODS, name, {"metadata": {"name": name}, "deleteOptions": options}, "/eviction")


def remove(name: Name) -> Send:
    """Return the deletion of a pod without a grace period."""
    return delete(PODS, name, gracePeriodSeconds=0)


def nth_pod(number: int) -> Callable[[Objects], str]:
    """Return a function that finds the name of the pod at a position, in the order of creation, when a request is sent."""
    return lambda objects: next(map(fields.name, objects.all("pods")[number:]), "absent")


def metadata_of(resource: Resource, name: str, field: str) -> Callable[[Objects], str]:
    """Return a function that reads a metadata field of an object, such as its UID, when a request is sent."""
    return lambda objects: fields.at(objects.get(resource.plural, name), "metadata", field) or "0"


def owner(resource: Resource, kind: str, name: str, **flags: bool) -> Object:
    """Return an owner reference."""
    version = resource.group_version.removeprefix("/apis/").removeprefix("/api/")
    return {"apiVersion": version, "kind": kind, "name": name, "uid": metadata_of(resource, name, "uid"), **flags}


def claim_spec(size: str = "1Gi", mode: str = "ReadWriteOnce", **spec: Any) -> Object:
    """Return the specification of a claim."""
    return {"accessModes": [mode], "resources": {"requests": {"storage": size}}, "storageClassName": ""} | spec


def claim(name: str, size: str = "1Gi", mode: str = "ReadWriteOnce", **spec: Any) -> Send:
    """Return the creation of a claim."""
    return create(PERSISTENT_VOLUME_CLAIMS, name, spec=claim_spec(size, mode, **spec))


def volume(name: str, size: str = "1Gi", mode: str = "ReadWriteOnce", labels: Object | None = None, **spec: Any) -> Send:
    """Return the creation of a volume, which is a disk of a cloud unless it has a `hostPath`."""
    source = {} if "hostPath" in spec else {"csi": {"driver": DRIVER, "volumeHandle": name}}
    spec = {"accessModes": [mode], "capacity": {"storage": size}} | source | spec
    return create(PERSISTENT_VOLUMES, name, metadata={"labels": labels or {}}, spec=spec)


def bound_volume(name: str, claim_name: str, mode: str = "ReadWriteOnce", owner: str = "") -> Send:
    """Return the creation of a claim and its volume, as the binder leaves them. `owner` is the pod of an ephemeral volume."""
    namespace, _, short_name = claim_name.rpartition("/")
    namespace = namespace or DEFAULT

    def get_uid(objects: Objects, kind: str, object_name: str) -> str:
        return str(fields.at(objects.get(kind, object_name, namespace), "metadata", "uid"))

    def refer_to_claim(objects: Objects) -> Object:
        return {"namespace": namespace, "name": short_name, "uid": get_uid(objects, "persistentvolumeclaims", short_name)}

    def refer_to_owner(objects: Objects) -> list[Object]:
        return [owner_reference("v1", "Pod", owner, get_uid(objects, "pods", owner))] if owner else []

    spec = claim_spec(mode=mode, volumeName=name)
    return together(
        create(PERSISTENT_VOLUME_CLAIMS, claim_name, metadata={"ownerReferences": refer_to_owner}, spec=spec),
        volume(name, mode=mode, claimRef=refer_to_claim),
        patch(PERSISTENT_VOLUME_CLAIMS, claim_name, status={"phase": "Bound"}),
    )


def managed_node(name: str) -> Send:
    """Return the creation of a node whose kubelet leaves the attaching of disks to the controller."""
    return together(node(name), patch(NODES, name, metadata={"annotations": {MANAGED: "true"}}))


def report_mounts(name: str, *volumes: str) -> Send:
    """Return a kubelet's report that its node has mounted exactly these volumes."""
    return patch(NODES, name, status={"volumesInUse": [f"{CSI_PREFIX}{DRIVER}^{volume}" for volume in volumes]})


def uses(*claims: str) -> list[Object]:
    """Return the volumes of a pod that uses these claims."""
    return [{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in claims]
