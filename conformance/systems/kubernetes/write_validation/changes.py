"""Says which fields a logged write can have changed, for knowledge.py.

A patch leaves what it does not name. Without a body, the subresource still bounds a write, and validation keeps some fields as
they are. A built-in controller is taken to update only the fields that it is responsible for.
"""

from collections.abc import Iterable, Iterator
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.partial import (
    ANNOTATIONS,
    ANYTHING,
    CONDITIONS,
    DELETION,
    FINALIZERS,
    GENERATION,
    GRACE_PERIOD,
    LABELS,
    MIN_READY,
    NODE_NAME,
    OWNERS,
    PHASE,
    REPLICAS,
    SCALE,
    SPEC,
    STATUS,
    Field,
    overlap,
)
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, read_revision
from kubeproof.conformance.systems.kubernetes.write_validation.effects import is_deletion
from kubeproof.impl.client.requests import DEPLOYMENTS, NAMESPACES, NODES, PODS, REPLICA_SETS, SERVICES, Object

REVISION: Field = (*ANNOTATIONS, "deployment.kubernetes.io/revision")
SCHEDULED: Field = (*CONDITIONS, "PodScheduled")
DISRUPTED: Field = (*CONDITIONS, "DisruptionTarget")
TOPOLOGY: list[Field] = [(*LABELS, f"topology.kubernetes.io/{name}") for name in ("zone", "region")]
"""Admission copies these labels from a node to the pods that are bound to it."""
_METADATA = (LABELS, ANNOTATIONS, OWNERS, FINALIZERS)
_IDENTITY = frozenset({"name", "namespace", "uid", "resourceVersion", "creationTimestamp"})
_MUTABLE_IN_PODS = (
    *("containers", "initContainers", "tolerations", "activeDeadlineSeconds", "terminationGracePeriodSeconds"),
    *("schedulingGates", "nodeSelector", "affinity"),
)
_WITH_SPEC = frozenset(
    {
        *("deployments", "replicasets", "replicationcontrollers", "statefulsets", "daemonsets", "jobs", "cronjobs", "nodes"),
        *("persistentvolumes", "persistentvolumeclaims", "horizontalpodautoscalers", "poddisruptionbudgets", "resourcequotas"),
        "namespaces",
    }
)
"""These have nothing but metadata, a spec, and a status that only its subresource writes."""
_UPDATED: dict[tuple[str, str], tuple[Field, ...]] = {
    ("deployment-controller", "replicasets"): (REPLICAS, MIN_READY, ANNOTATIONS),
    ("statefulset-controller", "persistentvolumeclaims"): (OWNERS,),
    ("pvc-protection-controller", "persistentvolumeclaims"): (FINALIZERS,),
    ("pv-protection-controller", "persistentvolumes"): (FINALIZERS,),
}
"""By sender and collection, the fields that an update is for."""
_REPLACED_LISTS = frozenset({"taints", "containerStatuses", "initContainerStatuses", "volumesAttached", "volumesInUse", "images"})
"""Any type of patch replaces these as a whole."""


def list_changed(call: Call) -> frozenset[Field]:
    """Return the fields in which an object may differ after a call, besides its resourceVersion."""
    is_idle = call.method == "PUT" and 0 < call.base == read_revision(call.response) and not at(call.response, *DELETION)
    if call.method == "GET" or is_idle:
        return frozenset()
    fields = frozenset(_list_written(call))
    counted = [SPEC, ANNOTATIONS] if call.resource == DEPLOYMENTS else [SPEC]
    if not call.subresource and (overlap(fields, counted) or any(len(field) == 1 for field in fields)):
        return fields | {GENERATION}
    return fields


def list_overwritten(call: Call) -> set[Field]:
    """Return the fields whose values follow from an accepted call, whatever they were before."""
    if at(call.response, "kind") == "Scale":
        return {REPLICAS}
    if at(call.response, "kind") == "PartialObjectMetadata":
        return {*_METADATA, GENERATION, DELETION, GRACE_PERIOD}
    if call.method == "PUT" and call.subresource == "status":
        return {STATUS}
    patched = list_patched(call)
    return {field for field, content in patched if not isinstance(content, dict | list) or field[-1] in _REPLACED_LISTS}


def list_patched(call: Call) -> Iterable[tuple[Field, Any]]:
    """Return the fields that a merge patch names, each with what it has for that. Any other call names none."""
    return _list_patched(call, ANYTHING, call.body) if _is_merge_patch(call) else ()


def _list_written(call: Call) -> Iterable[Field]:
    if is_deletion(call):
        return [DELETION, GRACE_PERIOD, GENERATION, FINALIZERS, *list_side_effects(call)]
    if call.subresource == "binding":
        return [NODE_NAME, *TOPOLOGY, *list_side_effects(call)]
    if call.subresource == "scale":
        return SCALE
    if call.method == "POST" or call.code == 201 or call.subresource not in ("", "status"):
        return [ANYTHING]
    if call.is_mutated:
        return _list_writable(call)
    if _is_merge_patch(call):
        return _add_defaults(call, [field for field, _ in list_patched(call)])
    if call.method == "PATCH" and isinstance(call.body, list):
        return _add_defaults(call, [field for operation in call.body for field in _list_operands(operation)])
    if call.subresource == "status" and call.sender and call.method == "PUT":
        return [STATUS, REVISION] if call.resource == DEPLOYMENTS else [STATUS]
    if call.method == "PUT" and (updated := _UPDATED.get((call.sender, call.resource.plural))):
        return updated
    if call.method == "PATCH" and call.body and at(call.response, *OWNERS) and not at(call.body, *OWNERS):
        return {*_list_writable(call)} - {OWNERS}  # Server-side apply leaves the references of other managers.
    return _list_writable(call)


def list_side_effects(call: Call) -> list[Field]:
    """Return what the API server changes in a status when it binds, evicts or deletes."""
    if call.subresource == "binding":
        return [SCHEDULED, ("status", "nominatedNodeName")]
    if call.subresource == "eviction":
        return [DISRUPTED]
    return [PHASE] if call.resource == NAMESPACES else []


def _list_writable(call: Call) -> Iterable[Field]:
    """Return all that the API server lets a request to this path change."""
    if call.subresource:
        return [STATUS, LABELS, ANNOTATIONS, FINALIZERS]
    if call.resource == PODS:
        return [*_METADATA, *[("spec", name) for name in _MUTABLE_IN_PODS]]
    return [*_METADATA, SPEC] if call.resource.plural in _WITH_SPEC else [ANYTHING]


def _add_defaults(call: Call, fields: list[Field]) -> list[Field]:
    """Add to patched fields those that the API server derives from them, such as the addresses for a Service's type."""
    if call.resource == SERVICES and overlap(fields, [("spec", "type"), ("spec", "ipFamilyPolicy")]):
        return [*fields, SPEC, STATUS]
    if call.resource == PODS and overlap(fields, [("status", "podIP"), ("status", "podIPs")]):
        return [*fields, ("status", "podIP"), ("status", "podIPs")]
    if call.resource == NODES and overlap(fields, [("spec", "podCIDR"), ("spec", "podCIDRs")]):
        return [*fields, ("spec", "podCIDR"), ("spec", "podCIDRs")]
    return fields


def _is_merge_patch(call: Call) -> bool:
    """Whether a call is a merge patch. Server-side apply, whose body has a kind, also removes the fields that it omits."""
    if call.method != "PATCH" or not isinstance(call.body, dict):
        return False
    return call.body.keys().isdisjoint({"kind", "$patch", "$retainKeys"})


def _list_patched(call: Call, path: Field, patch: Object) -> Iterator[tuple[Field, Any]]:
    """Yield the fields that a part of a merge patch names, each with what it has for that."""
    for name, content in patch.items():
        if name == "$setElementOrder/conditions" or (path == ("metadata",) and name in _IDENTITY):
            continue
        field = (*path, name.partition("/")[2] if name.startswith("$") else name)
        if field == CONDITIONS and _merges_conditions(call, patch):
            for condition in content:
                yield from _list_condition(condition)
        elif _is_divided(call, field) and isinstance(content, dict) and content.keys().isdisjoint({"$patch", "$retainKeys"}):
            yield from _list_patched(call, field, content)
        else:
            yield field, content


def _is_divided(call: Call, field: Field) -> bool:
    """Whether the keys of a map are known one by one. A map that controllers copy to other objects is known only as a whole."""
    if field in (LABELS, ANNOTATIONS):
        return call.resource in (PODS, NODES, REPLICA_SETS)
    return field in (("metadata",), SPEC, STATUS)


def _merges_conditions(call: Call, status: Object) -> bool:
    """Whether a patch leaves the conditions that it does not name. No log has its type, and a plain one replaces the list."""
    conditions = status["conditions"]
    if not isinstance(conditions, list) or not all(isinstance(at(condition, "type"), str) for condition in conditions):
        return False
    if call.sender or "$setElementOrder/conditions" in status or any("status" not in condition for condition in conditions):
        return True
    return len(at(call.response, *CONDITIONS) or ()) > len(conditions)


def _list_condition(patch: Object) -> Iterator[tuple[Field, Any]]:
    """Yield the fields of a patched condition. One that gets a status may be new."""
    field = (*CONDITIONS, patch["type"])
    if "status" in patch or "$patch" in patch:
        yield field, patch.get("status")
    else:
        yield from [((*field, name), content) for name, content in patch.items() if name != "type"]


def _list_operands(operation: object) -> Iterator[Field]:
    """Yield the fields that an operation of a JSON patch changes."""
    if at(operation, "op") == "test":
        return
    for pointer in at(operation, "path"), at(operation, "from"):
        if isinstance(pointer, str):
            field = tuple(pointer.split("/")[1:3])
            yield field if field[:1] in (("metadata",), SPEC, STATUS) else field[:1]
