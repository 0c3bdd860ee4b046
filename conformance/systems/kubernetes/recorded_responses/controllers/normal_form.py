"""Reduces a Kubernetes object to the fields that recordings of controllers contain.

The reference cluster and a recorded one are compared in this form, so it omits what may differ legitimately. Messages are
dropped, timestamps and allocated addresses become `set`, a condition becomes "STATUS REASON", and a pod template keeps only its
labels, annotations and images. `_FORMS`, at the end, has the function for each kind. Random names are left to names.py.

Stored recordings are in this form, so it cannot change without them.
"""

import re
from collections.abc import Callable, Iterable
from typing import Any

from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.recording import Object

TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z")
KINDS_WITHOUT_GENERATION = ("Pod", "EndpointSlice")
"""Kinds whose generation is omitted."""
OMITTED_ANNOTATIONS = (
    "endpoints.kubernetes.io/last-change-trigger-time",
    "kubernetes.io/description",
    "node.alpha.kubernetes.io/ttl",
)
OMITTED_POD_CONDITIONS = ("Initialized", "ContainersReady", "PodScheduled", "PodReadyToStartContainers")
DEFAULT_TOLERATION_S = 300
OMITTED_SERVICE_FIELDS = (
    "clusterIPs",
    "ipFamilies",
    "ipFamilyPolicy",
    "sessionAffinity",
    "internalTrafficPolicy",
    "healthCheckNodePort",
)


def normalize_object(kind: str, value: Object) -> Object:
    """Return the compared fields of an object. Names and UIDs are still those of this cluster."""
    rest = {name: child for name, child in value.items() if name not in ("apiVersion", "kind", "metadata")}
    form = {"metadata": _normalize_metadata(kind, value["metadata"])} | _FORMS.get(kind, _normalize_other)(rest)
    cleaned: Object = clean(form) or {}
    return cleaned


def clean(value: Any) -> Any:
    """Return a value without empty lists and maps, and with `set` in place of each timestamp."""
    if isinstance(value, dict):
        return {name: child for name, old in value.items() if (child := clean(old)) not in (None, {}, [])} or None
    if isinstance(value, list):
        return [clean(child) for child in value]
    return "set" if isinstance(value, str) and TIME.fullmatch(value) else value


def _normalize_metadata(kind: str, value: Object) -> Object:
    labels = value.get("labels") or {}
    annotations = value.get("annotations") or {}
    owners = [
        {name: content for name, content in owner.items() if name != "apiVersion"} for owner in value.get("ownerReferences") or ()
    ]
    return {
        "labels": _omit(labels, [label for label in labels if kind == "Pod" and label.startswith("topology.kubernetes.io/")]),
        "annotations": _omit(annotations, OMITTED_ANNOTATIONS),
        "finalizers": value.get("finalizers"),
        "ownerReferences": owners,
        "generation": None if kind in KINDS_WITHOUT_GENERATION else value.get("generation"),
        "deleting": "deletionTimestamp" in value or None,
        "deletionGracePeriodSeconds": value.get("deletionGracePeriodSeconds"),
    }


def _omit(value: Object, names: Iterable[str]) -> Object:
    return {name: child for name, child in value.items() if name not in names}


def _summarize_conditions(value: Object) -> Object:
    """Return the object with its conditions as a map from type to "STATUS REASON"."""
    status = value.get("status") or {}
    conditions = {
        condition["type"]: f"{condition['status']} {condition.get('reason') or ''}".strip()
        for condition in status.get("conditions") or ()
    }
    return value | {"status": status | {"conditions": conditions}}


def _normalize_other(value: Object) -> Object:
    return _summarize_conditions(value) if "status" in value else value


def _normalize_workload(value: Object) -> Object:
    template = value["spec"]["template"]
    metadata = template.get("metadata") or {}
    summary = {
        "labels": metadata.get("labels"),
        "annotations": metadata.get("annotations"),
        "images": _list_images(template["spec"]),
    }
    spec = value["spec"] | {"template": summary}
    if spec.get("volumeClaimTemplates"):
        spec["volumeClaimTemplates"] = [claim["metadata"]["name"] for claim in spec["volumeClaimTemplates"]]
    return _summarize_conditions(value | {"spec": spec})


def _list_images(spec: Object) -> list[str]:
    return [container["image"] for container in spec["containers"]]


def _normalize_pod(value: Object) -> Object:
    spec = value["spec"]
    status = _summarize_conditions(value)["status"]
    volumes = [
        volume["persistentVolumeClaim"]["claimName"] for volume in spec.get("volumes") or () if "persistentVolumeClaim" in volume
    ]
    tolerations = [
        toleration for toleration in spec.get("tolerations") or () if toleration.get("tolerationSeconds") != DEFAULT_TOLERATION_S
    ]
    return {
        "spec": {name: spec.get(name) for name in ("nodeName", "hostname", "subdomain", "affinity", "activeDeadlineSeconds")}
        | {
            "images": _list_images(spec),
            "claims": volumes,
            "tolerations": tolerations,
            "env": [variable["name"] for container in spec["containers"] for variable in container.get("env") or ()],
        },
        "status": {
            "phase": status.get("phase"),
            "reason": status.get("reason"),
            "conditions": _omit(status["conditions"], OMITTED_POD_CONDITIONS),
        },
    }


def _normalize_service(value: Object) -> Object:
    spec = _omit(value["spec"], OMITTED_SERVICE_FIELDS)
    if spec.get("clusterIP") not in (None, "", "None"):
        spec["clusterIP"] = "set"
    spec["ports"] = [port | ({"nodePort": "set"} if port.get("nodePort") else {}) for port in spec.get("ports") or ()]
    return _summarize_conditions(value | {"spec": spec})


def _normalize_endpoint_slice(value: Object) -> Object:
    endpoints = [_normalize_endpoint(endpoint) for endpoint in value.get("endpoints") or ()]
    ports = [{name: port.get(name) for name in ("name", "port", "protocol", "appProtocol")} for port in value.get("ports") or ()]
    return {"addressType": value["addressType"], "endpoints": endpoints, "ports": ports, "size": len(endpoints)}


def _normalize_endpoint(value: Object) -> Object:
    target = value.get("targetRef")
    kept = {name: value.get(name) for name in ("addresses", "conditions", "nodeName", "zone", "hostname")}
    return kept | {"target": f"{target['kind']}/{target['name']}" if target else None}


def _normalize_node(value: Object) -> Object:
    taints = [_omit(taint, ("timeAdded",)) for taint in value["spec"].get("taints") or ()]
    taints.sort(key=lambda taint: (taint["key"], taint["effect"]))
    status = _summarize_conditions(value)["status"]
    kept = {"conditions": status["conditions"], "addresses": status.get("addresses")}
    return {"spec": value["spec"] | {"taints": taints}, "status": kept}


def _normalize_volume(value: Object) -> Object:
    claim = value["spec"].get("claimRef") or {}
    spec = value["spec"] | {"claimRef": {name: claim.get(name) for name in ("namespace", "name", "uid")}}
    return {"spec": spec, "status": _omit(value["status"], ("lastPhaseTransitionTime",))}


def _normalize_storage_class(value: Object) -> Object:
    return {"metadata": None} | {name: value.get(name) for name in ("provisioner", "reclaimPolicy", "volumeBindingMode")}


def _keep_data_keys(value: Object) -> Object:
    return {"data": sorted([*(value.get("data") or {}), *(value.get("binaryData") or {})]), "type": value.get("type")}


_FORMS: dict[str, Callable[[Object], Object]] = {
    "ClusterRole": lambda _: {},
    "ConfigMap": _keep_data_keys,
    "ControllerRevision": lambda value: {"revision": value["revision"]},
    "DaemonSet": _normalize_workload,
    "Deployment": _normalize_workload,
    "EndpointSlice": _normalize_endpoint_slice,
    "Job": _normalize_workload,
    "Node": _normalize_node,
    "PersistentVolume": _normalize_volume,
    "Pod": _normalize_pod,
    "ReplicaSet": _normalize_workload,
    "Secret": _keep_data_keys,
    "Service": _normalize_service,
    "ServiceAccount": lambda value: {"secrets": [secret["name"] for secret in value.get("secrets") or ()]},
    "StatefulSet": _normalize_workload,
    "StorageClass": _normalize_storage_class,
}
