"""The part of an object that recordings have: no texts for people, no times, nothing that is chosen at random."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from typing import Any

from kubeproof.conformance.systems.kubernetes.answers.controllers.recording import Object

TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z")
UNCOUNTED = ("Pod", "EndpointSlice")
"""Kinds whose generation is left out."""
ANNOTATIONS = ("endpoints.kubernetes.io/last-change-trigger-time", "kubernetes.io/description", "node.alpha.kubernetes.io/ttl")
POD_CONDITIONS = ("Initialized", "ContainersReady", "PodScheduled", "PodReadyToStartContainers")
DEFAULT_TOLERATION_S = 300
SERVICE = ("clusterIPs", "ipFamilies", "ipFamilyPolicy", "sessionAffinity", "internalTrafficPolicy", "healthCheckNodePort")


def normal_form(kind: str, value: Object) -> Object:
    """An object without what is left out. Texts are still those of this cluster."""
    rest = {name: each for name, each in value.items() if name not in ("apiVersion", "kind", "metadata")}
    form = {"metadata": _metadata(kind, value["metadata"])} | _FORMS.get(kind, _plain)(rest)
    cleaned: Object = clean(form) or {}
    return cleaned


def clean(value: Any) -> Any:
    """A value without empty lists and maps, and with `set` for times."""
    if isinstance(value, dict):
        return {name: each for name, old in value.items() if (each := clean(old)) not in (None, {}, [])} or None
    if isinstance(value, list):
        return [clean(each) for each in value]
    return "set" if isinstance(value, str) and TIME.fullmatch(value) else value


def _metadata(kind: str, value: Object) -> Object:
    labels = value.get("labels") or {}
    annotations = value.get("annotations") or {}
    owners = [
        {name: each for name, each in owner.items() if name != "apiVersion"} for owner in value.get("ownerReferences") or ()
    ]
    return {
        "labels": _without(labels, [each for each in labels if kind == "Pod" and each.startswith("topology.kubernetes.io/")]),
        "annotations": _without(annotations, ANNOTATIONS),
        "finalizers": value.get("finalizers"),
        "ownerReferences": owners,
        "generation": None if kind in UNCOUNTED else value.get("generation"),
        "deleting": "deletionTimestamp" in value or None,
        "deletionGracePeriodSeconds": value.get("deletionGracePeriodSeconds"),
    }


def _without(value: Object, names: Iterable[str]) -> Object:
    return {name: each for name, each in value.items() if name not in names}


def _with_conditions(value: Object) -> Object:
    """The status with a text for each type of condition."""
    status = value.get("status") or {}
    conditions = {each["type"]: f"{each['status']} {each.get('reason') or ''}".strip() for each in status.get("conditions") or ()}
    return value | {"status": status | {"conditions": conditions}}


def _plain(value: Object) -> Object:
    return _with_conditions(value) if "status" in value else value


def _workload(value: Object) -> Object:
    template = value["spec"]["template"]
    metadata = template.get("metadata") or {}
    shown = {"labels": metadata.get("labels"), "annotations": metadata.get("annotations"), "images": _images(template["spec"])}
    spec = value["spec"] | {"template": shown}
    if spec.get("volumeClaimTemplates"):
        spec["volumeClaimTemplates"] = [each["metadata"]["name"] for each in spec["volumeClaimTemplates"]]
    return _with_conditions(value | {"spec": spec})


def _images(spec: Object) -> list[str]:
    return [each["image"] for each in spec["containers"]]


def _pod(value: Object) -> Object:
    spec = value["spec"]
    shown = _with_conditions(value)["status"]
    volumes = [
        each["persistentVolumeClaim"]["claimName"] for each in spec.get("volumes") or () if "persistentVolumeClaim" in each
    ]
    tolerations = [each for each in spec.get("tolerations") or () if each.get("tolerationSeconds") != DEFAULT_TOLERATION_S]
    return {
        "spec": {name: spec.get(name) for name in ("nodeName", "hostname", "subdomain", "affinity", "activeDeadlineSeconds")}
        | {
            "images": _images(spec),
            "claims": volumes,
            "tolerations": tolerations,
            "env": [each["name"] for container in spec["containers"] for each in container.get("env") or ()],
        },
        "status": {
            "phase": shown.get("phase"),
            "reason": shown.get("reason"),
            "conditions": _without(shown["conditions"], POD_CONDITIONS),
        },
    }


def _service(value: Object) -> Object:
    spec = _without(value["spec"], SERVICE)
    if spec.get("clusterIP") not in (None, "", "None"):
        spec["clusterIP"] = "set"
    spec["ports"] = [each | ({"nodePort": "set"} if each.get("nodePort") else {}) for each in spec.get("ports") or ()]
    return _with_conditions(value | {"spec": spec})


def _endpoint_slice(value: Object) -> Object:
    endpoints = [_endpoint(each) for each in value.get("endpoints") or ()]
    ports = [{name: each.get(name) for name in ("name", "port", "protocol", "appProtocol")} for each in value.get("ports") or ()]
    return {"addressType": value["addressType"], "endpoints": endpoints, "ports": ports, "size": len(endpoints)}


def _endpoint(value: Object) -> Object:
    target = value.get("targetRef")
    shown = {name: value.get(name) for name in ("addresses", "conditions", "nodeName", "zone", "hostname")}
    return shown | {"target": f"{target['kind']}/{target['name']}" if target else None}


def _node(value: Object) -> Object:
    taints = [_without(each, ("timeAdded",)) for each in value["spec"].get("taints") or ()]
    taints.sort(key=lambda each: (each["key"], each["effect"]))
    status = _with_conditions(value)["status"]
    shown = {"conditions": status["conditions"], "addresses": status.get("addresses")}
    return {"spec": value["spec"] | {"taints": taints}, "status": shown}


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
    "ServiceAccount": lambda value: {"secrets": [each["name"] for each in value.get("secrets") or ()]},
    "StatefulSet": _workload,
    "StorageClass": _storage_class,
}
