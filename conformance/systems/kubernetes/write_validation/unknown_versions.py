"""Says which fields of an uncertain version are unknown, and gives them other values, for worlds.py.

A log that starts late shows an object only from its first write on. But a write of the status leaves the spec as it was, so most
of the earlier state is known nevertheless. In the same way, two whole responses bound what a lost write between them has done.
"""

import re
from collections.abc import Iterable, Sequence
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.partial import ANYTHING, GENERATION, SCALE, STATUS, Field
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.effects import is_deletion
from kubeproof.conformance.systems.kubernetes.write_validation.versions import Version
from kubeproof.impl.client.requests import ENDPOINT_SLICES, ENDPOINTS, NODES, PODS, REPLICA_SETS, Object
from kubeproof.impl.controllers.deployment import DEPLOYMENT

COUNTS = ("replicas", "readyReplicas", "availableReplicas", "currentReplicas", "terminatingReplicas", "succeeded", "failed")
"""The counts that controllers read from a status, which omits them while they are 0."""
MANY = 1000
INDEXES = re.compile(r"(\d+([-,]\d+)*)?")
"""The completed or failed indexes of a Job, such as 1,3-5. An empty list is the only empty string in a status."""


def find_overwritten(later: Iterable[Version]) -> set[Field]:
    """Return the fields that the writes of some versions may have changed, up to the first version that is certain."""
    fields: set[Field] = set()
    for version in later:
        fields.update(_list_written(version.call))
        if not version.lack:
            return fields
    return {ANYTHING}


def _list_written(call: Call) -> Iterable[Field]:
    if call.method == "GET":
        return ()
    if is_deletion(call):
        # A shorter grace period replaces the deletionTimestamp, so the pod may have been terminating (BeforeDelete).
        return () if call.resource in (PODS, NODES) and at(call.body, "gracePeriodSeconds") is None else (ANYTHING,)
    if (call.method, call.resource, call.subresource) == ("PATCH", PODS, "status") and call.sender and call.body:
        # Controllers mark a pod before they delete it, and the scheduler says why it waits. No count depends on either.
        return (STATUS,) if at(call.body, "status", "phase") else ()
    if call.subresource == "status":
        return (ANYTHING,) if _clears_finalizers(call) else (STATUS,)
    if call.sender and call.method == "PUT" and call.resource in (ENDPOINTS, ENDPOINT_SLICES):
        return ()  # Each sync computes anew all that it overwrites.
    if call.subresource == "scale":
        return SCALE
    if (call.sender, call.method, call.resource) == (DEPLOYMENT.name, "PUT", REPLICA_SETS):
        return {*SCALE, ("metadata", "annotations")}
    return (ANYTHING,)


def _clears_finalizers(call: Call) -> bool:
    """Whether a patch removes finalizers without naming them. The service controller does so through the status."""
    metadata = at(call.body, "metadata")
    return call.method == "PATCH" and isinstance(metadata, dict) and "finalizers" in metadata and not metadata["finalizers"]


def find_unsteady(version: Version, later: Sequence[Version]) -> set[Field]:
    """Return the fields that unlogged writes may have changed between a version and the next certain one."""
    old = version.value
    new = next((other.value for other in later if not other.lack), None)
    if not old or not new or "spec" not in old or old["metadata"].get("uid") != new["metadata"].get("uid"):
        return {ANYTHING}
    for name in ("labels", "annotations", "finalizers", "ownerReferences", "deletionTimestamp"):
        if old["metadata"].get(name) != new["metadata"].get(name):
            return {ANYTHING}
    if old["spec"] == new["spec"] and at(old, *GENERATION) == at(new, *GENERATION):
        return {STATUS}
    if old["spec"] | {"replicas": 0} == new["spec"] | {"replicas": 0}:
        return {STATUS, *SCALE}
    return {ANYTHING}


def vary_fields(value: Object, fields: Iterable[Field], *, is_raised: bool) -> Object:
    """Return an object in which all numbers of some fields are large or 0, and all their other values are altered."""
    for field in fields:
        if field == STATUS:
            status = dict.fromkeys(COUNTS, 0) | (value.get("status") or {})
            value = value | {"status": _vary(status, is_raised=is_raised)}
        else:
            part, name = field
            value = value | {part: value[part] | {name: _vary(value[part].get(name), is_raised=is_raised)}}
    return value


def _vary(value: Any, *, is_raised: bool) -> Any:
    match value:
        case dict():
            return {name: field if name == "type" else _vary(field, is_raised=is_raised) for name, field in value.items()}
        case list():
            return [_vary(item, is_raised=is_raised) for item in value] if is_raised else []
        case bool():
            return is_raised
        case int():
            return value + MANY if is_raised else 0
        case str() if value.isdecimal():
            return str(_vary(int(value), is_raised=is_raised))
        case str() if INDEXES.fullmatch(value):
            return f"0-{MANY}" if is_raised else ""
        case str() if not value[:1].isdecimal():  # Times, quantities and addresses must stay well-formed.
            return f"{value}-other"
    return value
