"""Supplies the objects that manifests refer to but expect their cluster to have.

A chart often names a PriorityClass, RuntimeClass, StorageClass or existing claim without defining it. Taken literally, none of
its pods could run. So `assume_missing` makes up a plausible object for each, together with a sentence that the report of
`kubeproof manifests` lists as an assumption.
"""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any

from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found, find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import BY_RESOURCE
from kubeproof.impl.apiserver.strategy import Object

IS_DEFAULT = "storageclass.kubernetes.io/is-default-class"
BUILT_IN = ("system-cluster-critical", "system-node-critical")
DEFAULT_CLASS = "assumed-default"
FILE_SERVER = re.compile(r"\b(?:nfs|efs|smb|azurefile)\b")
"""The names of classes whose volumes are not attached to a node."""
HAS_DEFAULT_CLASS = "there is a default StorageClass"
ZONAL = "gives a pod a volume in its zone"

Assumed = tuple[Found, str]
"""An object, and the sentence that tells the user of it."""


def assume_missing(objects: Sequence[Found]) -> list[Assumed]:
    """Return made-up objects for those that are missing.

    Nothing is made up for a kind of which the input is complete. A dump that has any object of a kind has them all, and
    hand-written Nodes describe a whole cluster, except perhaps for its storage. What such an input lacks is missing in the
    cluster too, and the exploration reveals the consequences.
    """
    nodes = [found for found in objects if found.kind.name == "Node"]
    is_whole = any(not node.is_saved for node in nodes)
    complete_kinds = {found.kind.name for found in objects if nodes and (found.is_saved or is_whole)}
    if is_whole:
        complete_kinds |= {"PriorityClass", "RuntimeClass", "PersistentVolumeClaim"}
    known = {found.ref: (found, "") for found in objects}
    # The order matters: an assumed claim may need an assumed StorageClass.
    for assume in (_assume_classes, _assume_claims, _assume_storage_classes):
        present = [found for found, _ in known.values()]
        for new, sentence in assume(present):
            if new.kind.name not in complete_kinds:
                known.setdefault(new.ref, (new, sentence))
    return [(found, sentence) for found, sentence in known.values() if sentence]


def _make_object(resource: str, metadata: Object, **fields: Any) -> Found:
    kind = BY_RESOURCE[resource]
    return Found(kind, {"apiVersion": kind.api_version, "kind": kind.name, "metadata": metadata, **fields})


def _list_pod_specs(objects: Sequence[Found]) -> Iterator[tuple[Found, Object]]:
    """Yield each object that has a pod spec, with that spec. Pods come first, since they record the values of their classes."""
    for found in sorted(objects, key=lambda found: found.kind.name != "Pod"):
        if template := find_pod_template(found.value):
            yield found, template["spec"]


def _assume_classes(objects: Sequence[Found]) -> Iterator[Assumed]:
    for _, spec in _list_pod_specs(objects):
        if (name := spec.get("priorityClassName")) and name not in BUILT_IN:
            value = spec.get("priority", 0)
            policy = spec.get("preemptionPolicy", "PreemptLowerPriority")
            found = _make_object("priorityclasses", {"name": name}, value=value, preemptionPolicy=policy)
            yield found, f"PriorityClass {name} exists, with the value {value}"
        if name := spec.get("runtimeClassName"):
            overhead = {"overhead": {"podFixed": spec["overhead"]}} if "overhead" in spec else {}
            found = _make_object("runtimeclasses", {"name": name}, handler="assumed", **overhead)
            yield found, f"RuntimeClass {name} exists, and all nodes support it"


def _assume_claims(objects: Sequence[Found]) -> Iterator[Assumed]:
    """Yield a claim for each one that pods name. It is ReadWriteMany if several pods use it."""
    users: Counter[tuple[str, str]] = Counter()
    for workload, spec in _list_pod_specs(objects):
        own = {claim["metadata"].get("name") for claim in workload.value["spec"].get("volumeClaimTemplates", ())}
        pods = 2 if workload.kind.name == "DaemonSet" else workload.value["spec"].get("replicas", 1)
        for volume in spec.get("volumes", ()):
            if "persistentVolumeClaim" in volume and volume.get("name") not in own:
                key = workload.ref.namespace, volume["persistentVolumeClaim"]["claimName"]
                users[key] = max(users[key], pods, 1) if workload.is_saved else users[key] + pods
    for (namespace, name), count in users.items():
        mode = "ReadWriteMany" if count > 1 else "ReadWriteOnce"
        spec = {"accessModes": [mode], "resources": {"requests": {"storage": "1Gi"}}, "volumeMode": "Filesystem"}
        found = _make_object("persistentvolumeclaims", {"name": name, "namespace": namespace}, spec=spec)
        yield found, f"PersistentVolumeClaim {name} exists, and is {mode}"


def _assume_storage_classes(objects: Sequence[Found]) -> Iterator[Assumed]:
    claims = [found.value for found in objects if found.kind.name == "PersistentVolumeClaim"]
    claims += [claim for found in objects for claim in found.value.get("spec", {}).get("volumeClaimTemplates", ())]
    volumes = [volume for _, spec in _list_pod_specs(objects) for volume in spec.get("volumes", ())]
    claims += [volume["ephemeral"].get("volumeClaimTemplate", {}) for volume in volumes if "ephemeral" in volume]
    static = {
        found.value["spec"].get("storageClassName")
        for found in objects
        if found.kind.name == "PersistentVolume" and not found.is_saved
    }
    has_default = any(found.value["metadata"].get("annotations", {}).get(IS_DEFAULT) == "true" for found in objects)
    fields = {"provisioner": "kubeproof.io/assumed", "volumeBindingMode": "WaitForFirstConsumer", "reclaimPolicy": "Delete"}
    for spec in (claim.get("spec", {}) for claim in claims):
        name = spec.get("storageClassName")
        if name in static or "volumeName" in spec:
            continue
        if name and FILE_SERVER.search(name):
            found = _make_object("storageclasses", {"name": name}, **fields | {"provisioner": "kubeproof.io/assumed-nfs"})
            yield found, f"StorageClass {name} exists, and every node can mount its volumes"
        elif name:
            yield _make_object("storageclasses", {"name": name}, **fields), f"StorageClass {name} exists, and {ZONAL}"
        elif name is None and not has_default:
            metadata = {"name": DEFAULT_CLASS, "annotations": {IS_DEFAULT: "true"}}
            yield _make_object("storageclasses", metadata, **fields), f"{HAS_DEFAULT_CLASS}, which {ZONAL}"
