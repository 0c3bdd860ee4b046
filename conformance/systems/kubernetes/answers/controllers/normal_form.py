"""Reduces a Kubernetes object to the fields that recordings of controllers contain.

The reference cluster and a recorded one are compared in this form, so it omits what may differ legitimately. Messages are
dropped, timestamps and allocated addresses become `set`, a condition becomes "STATUS REASON", and a pod template keeps only its
labels, annotations and images. `_FORMS`, at the end, has the function for each kind. Random names are left to names.py.

Stored recordings are in this form, so it cannot change without them.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from typing import Any

from kubeproof.conformance.systems.kubernetes.answers.controllers.recording import Object

TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z")
UNCOUNTED = ("Pod", "EndpointSlice")
"""Kinds whose generation is omitted."""
ANNOTATIONS = ("endpoints.kubernetes.io/last-change-trigger-time", "kubernetes.io/description", "node.alpha.kubernetes.io/ttl")
POD_CONDITIONS = ("Initialized", "ContainersReady", "PodScheduled", "PodReadyToStartContainers")
DEFAULT_TOLERATION_S = 300
SERVICE = ("clusterIPs", "ipFamilies", "ipFamilyPolicy", "sessionAffinity", "internalTrafficPolicy", "healthCheckNodePort")


def normal_form(kind: str, value: Object) -> Object:
    """Return the compared fields of an object. Names and UIDs are still those of this cluster."""
    rest = {name: child for name, child in value.items() if name not in ("apiVersion", "kind", "metadata")}
    form = {"metadata": _metadata(kind, value["metadata"])} | _FORMS.get(kind, _plain)(rest)
    cleaned: Object = clean(form) or {}
    return cleaned


def clean(value: Any) -> Any:
    """Return a value without empty lists and maps, and with `set` in place of each timestamp."""
    if isinstance(value, dict):
        return {name: child for name, old in value.items() if (child := clean(old)) not in (None, {}, [])} or None
    if isinstance(value, list):
        return [clean(child) for child in value]
    return "set" if isinstance(value, str) and TIME.fullmatch(value) else value


def _metadata(kind: str, value: Object) -> Object:
    labels = value.get("labels") or {}
    annotations = value.get("annotations") or {}
    owners = [
        {name: content for name, content in owner.items() if name != "apiVersion"} for owner in value.get("ownerReferences") or ()
    ]
    return {
        "labels": _without(labels, [label for label in labels if kind == "Pod" and label.startswith("topology.kubernetes.io/")]),
        "annotations": _without(annotations, ANNOTATIONS),
        "finalizers": value.get("finalizers"),
        "ownerReferences": owners,
        "generation": None if kind in UNCOUNTED else value.get("generation"),
        "deleting": "deletionTimestamp" in value or None,
        "deletionGracePeriodSeconds": value.get("deletionGracePeriodSeconds"),
    }


def _without(value: Object, names: Iterable[str]) -> Object:
    return {name: child for name, child in value.items() if name not in names}


def _with_conditions(value: Object) -> Object:
    """Return the object with its conditions as a map from type to "STATUS REASON"."""
    status = value.get("status") or {}
    conditions = {
        condition["type"]: f"{condition['status']} {condition.get('reason') or ''}".strip()
        for condition in status.get("conditions") or ()
    }
    return value | {"status": status | {"conditions": conditions}}


def _plain(value: Object) -> Object:
    return _with_conditions(value) if "status" in value else value


def _workload(value: Object) -> Object:
    template = value["spec"]["template"]
    metadata = template.get("metadata") or {}
    summary = {"labels": metadata.get("labels"), "annotations": metadata.get("annotations"), "images": _images(template["spec"])}
    spec = value["spec"] | {"template": summary}
    if spec.get("volumeClaimTemplates"):
        spec["volumeClaimTemplates"] = [claim["metadata"]["name"] for claim in spec["volumeClaimTemplates"]]
    return _with_conditions(value | {"spec": spec})


def _images(spec: Object) -> list[str]:
    return [container["image"] for container in spec["containers"]]


def _pod(value: Object) -> Object:
    spec = value["spec"]
    status = _with_conditions(value)["status"]
    volumes = [
        volume["persistentVolumeClaim"]["claimName"] for volume in spec.get("volumes") or () if "persistentVolumeClaim" in volume
    ]
    tolerations = [
        toleration for toleration in spec.get("tolerations") or () if toleration.get("tolerationSeconds") != DEFAULT_TOLERATION_S
    ]
    return {
        "spec": {name: spec.get(name) for name in ("nodeName", "hostname", "subdomain", "affinity", "activeDeadlineSeconds")}
        | {
            "images": _images(spec),
            "claims": volumes,
            "tolerations": tolerations,
            "env": [variable["name"] for container in spec["containers"] for variable in container.get("env") or ()],
        },
        "status": {
            "phase": status.get("phase"),
            "reason": status.get("reason"),
            "conditions": _without(status["conditions"], POD_CONDITIONS),
        },
    }


def _service(value: Object) -> Object:
    spec = _without(value["spec"], SERVICE)
    if spec.get("clusterIP") not in (None, "", "None"):
        spec["clusterIP"] = "set"
    spec["ports"] = [port | ({"nodePort": "set"} if port.get("nodePort") else {}) for port in spec.get("ports") or ()]
    return _with_conditions(value | {"spec": spec})


def _endpoint_slice(value: Object) -> Object:
    endpoints = [_endpoint(endpoint) for endpoint in value.get("endpoints") or ()]
    ports = [{name: port.get(name) for name in ("name", "port", "protocol", "appProtocol")} for port in value.get("ports") or ()]
    return {"addressType": value["addressType"], "endpoints": endpoints, "ports": ports, "size": len(endpoints)}


def _endpoint(value: Object) -> Object:
    target = value.get("targetRef")
    kept = {name: value.get(name) for name in ("addresses", "conditions", "nodeName", "zone", "hostname")}
    return kept | {"target": f"{target['kind']}/{target['name']}" if target else None}


def _node(value: Object) -> Object:
    taints = [_without(taint, ("timeAdded",)) for taint in value["spec"].get("taints") or ()]
    taints.sort(key=lambda taint: (taint["key"], taint["effect"]))
    status = _with_conditions(value)["status"]
    kept = {"conditions": status["conditions"], "addresses": status.get("addresses")}
    return {"spec": value["spec"] | {"taints": taints}, "status": kept}


def _volume(value: Object) -> Object:
    claim = value["spec"].get("claimRef") or {}
    spec = value["spec"] | {"claimRef": {name: claim.get(name) for name in ("namespace", "name", "uid")}}
    return {"spec": spec, "status": _without(value["status"], ("lastPhaseTransitionTime",))}


def _storage_class(value: Object) -> Object:
    return {"metadata": None} | {name: value.get(name) for name in ("provisioner", "reclaimPolicy", "volumeBindingMode")}


def _keys(value: Object) -> Object:
    return {"data": sorted([*(value.get("data") or {}), *(value.get("binaryData") or {})]), "type": value.get("type")}


_FORMS: dict[str, Callable[[Object], Object]] = {
    "ClusterRole": lambda _: {},
    "ConfigMap": _keys,
    "ControllerRevision": lambda value: {"revision": value["revision"]},
    "DaemonSet": _workload,
    "Deployment": _workload,
    "EndpointSlice": _endpoint_slice,
    "Job": _workload,
    "Node": _node,
    "PersistentVolume": _volume,
    "Pod": _pod,
    "ReplicaSet": _workload,
    "Secret": _keys,
    "Service": _service,
    "ServiceAccount": lambda value: {"secrets": [secret["name"] for secret in value.get("secrets") or ()]},
    "StatefulSet": _workload,
    "StorageClass": _storage_class,
}
