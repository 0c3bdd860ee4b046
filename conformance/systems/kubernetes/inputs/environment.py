"""Adds what manifests expect of their cluster and the input does not have: classes and claims. Each is an assumption."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any

from kubeproof.conformance.systems.kubernetes.inputs.decoding import Found, template_of
from kubeproof.conformance.systems.kubernetes.inputs.files import BY_RESOURCE
from kubeproof.impl.apiserver.strategy import Object

IS_DEFAULT = "storageclass.kubernetes.io/is-default-class"
BUILT_IN = ("system-cluster-critical", "system-node-critical")
DEFAULT_CLASS = "assumed-default"
ZONAL = "gives a pod a volume in its zone"

Assumed = tuple[Found, str]
"""An object, and the sentence that tells the user of it."""


def assumed(objects: Sequence[Found]) -> list[Assumed]:
    """The objects that are missing.

    A dump that has any object of a kind has them all. Nodes that are written by hand describe a whole cluster, but its storage
    may be left out. What such an input lacks is missing in the cluster, too, and the exploration shows what follows.
    """
    nodes = [each for each in objects if each.kind.name == "Node"]
    is_whole = any(not each.is_saved for each in nodes)
    listed = {each.kind.name for each in objects if nodes and (each.is_saved or is_whole)}
    listed |= {"PriorityClass", "RuntimeClass", "PersistentVolumeClaim"} if is_whole else set()
    found = {each.ref: (each, "") for each in objects}
    for missing in (_classes, _claims, _storage_classes):
        for each, sentence in [*missing([each for each, _ in found.values()])]:
            if each.kind.name not in listed:
                found.setdefault(each.ref, (each, sentence))
    return [each for each in found.values() if each[1]]


def _new(resource: str, metadata: Object, **fields: Any) -> Found:
    kind = BY_RESOURCE[resource]
    return Found(kind, {"apiVersion": kind.api_version, "kind": kind.name, "metadata": metadata, **fields})


def _pod_specs(objects: Sequence[Found]) -> Iterator[tuple[Found, Object]]:
    """Pods come first: admission has written into them what their classes say."""
    for each in sorted(objects, key=lambda each: each.kind.name != "Pod"):
        if template := template_of(each.value):
            yield each, template["spec"]


def _classes(objects: Sequence[Found]) -> Iterator[Assumed]:
    for _, spec in _pod_specs(objects):
        if (name := spec.get("priorityClassName")) and name not in BUILT_IN:
            value = spec.get("priority", 0)
            policy = spec.get("preemptionPolicy", "PreemptLowerPriority")
            found = _new("priorityclasses", {"name": name}, value=value, preemptionPolicy=policy)
            yield found, f"PriorityClass {name} exists, with the value {value}"
        if name := spec.get("runtimeClassName"):
            overhead = {"overhead": {"podFixed": spec["overhead"]}} if "overhead" in spec else {}
            found = _new("runtimeclasses", {"name": name}, handler="assumed", **overhead)
            yield found, f"RuntimeClass {name} exists, and all nodes support it"


def _claims(objects: Sequence[Found]) -> Iterator[Assumed]:
    users: Counter[tuple[str, str]] = Counter()
    for each, spec in _pod_specs(objects):
        own = {claim["metadata"].get("name") for claim in each.value["spec"].get("volumeClaimTemplates", ())}
        pods = 2 if each.kind.name == "DaemonSet" else each.value["spec"].get("replicas", 1)
        for volume in spec.get("volumes", ()):
            if "persistentVolumeClaim" in volume and volume.get("name") not in own:
                key = each.ref.namespace, volume["persistentVolumeClaim"]["claimName"]
                users[key] = max(users[key], pods, 1) if each.is_saved else users[key] + pods
    for (namespace, name), count in users.items():
        mode = "ReadWriteMany" if count > 1 else "ReadWriteOnce"
        spec = {"accessModes": [mode], "resources": {"requests": {"storage": "1Gi"}}, "volumeMode": "Filesystem"}
        found = _new("persistentvolumeclaims", {"name": name, "namespace": namespace}, spec=spec)
        yield found, f"PersistentVolumeClaim {name} exists, and is {mode}"


def _storage_classes(objects: Sequence[Found]) -> Iterator[Assumed]:
    claims = [each.value for each in objects if each.kind.name == "PersistentVolumeClaim"]
    claims += [claim for each in objects for claim in each.value.get("spec", {}).get("volumeClaimTemplates", ())]
    volumes = [volume for _, spec in _pod_specs(objects) for volume in spec.get("volumes", ())]
    claims += [each["ephemeral"].get("volumeClaimTemplate", {}) for each in volumes if "ephemeral" in each]
    static = {
        each.value["spec"].get("storageClassName")
        for each in objects
        if each.kind.name == "PersistentVolume" and not each.is_saved
    }
    has_default = any(each.value["metadata"].get("annotations", {}).get(IS_DEFAULT) == "true" for each in objects)
    fields = {"provisioner": "kubeproof.io/assumed", "volumeBindingMode": "WaitForFirstConsumer", "reclaimPolicy": "Delete"}
    for spec in (each.get("spec", {}) for each in claims):
        name = spec.get("storageClassName")
        if name in static or "volumeName" in spec:
            continue
        if name:
            yield _new("storageclasses", {"name": name}, **fields), f"StorageClass {name} exists, and {ZONAL}"
        elif name is None and not has_default:
            metadata = {"name": DEFAULT_CLASS, "annotations": {IS_DEFAULT: "true"}}
            yield _new("storageclasses", metadata, **fields), f"there is a default StorageClass, which {ZONAL}"
