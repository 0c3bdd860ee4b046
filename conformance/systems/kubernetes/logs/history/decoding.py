"""Decodes the whole object of a version, as the rules about controllers read it."""

from __future__ import annotations

from functools import lru_cache
from typing import Any, TypedDict

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import KINDS
from kubeproof.conformance.systems.kubernetes.logs.history.notices import Changed
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at
from kubeproof.conformance.systems.kubernetes.objects.states import Key


class _Metadata(TypedDict, total=False):
    """It omits managedFields, which are half of an object."""

    resourceVersion: str
    generation: int
    creationTimestamp: str | None
    deletionTimestamp: str | None
    deletionGracePeriodSeconds: int | None
    labels: Any
    annotations: Any
    finalizers: list[str] | None
    ownerReferences: list[dict[str, Any]] | None


class _Object(TypedDict, total=False):
    """It has the fields that the rules on logs read. A rule that reads another one adds it here."""

    apiVersion: str
    kind: str
    metadata: _Metadata
    spec: msgspec.Raw
    status: Any
    type: Any
    revision: Any
    data: Any
    value: Any
    provisioner: Any
    reclaimPolicy: Any
    volumeBindingMode: Any
    allowedTopologies: Any


_decode: Any = msgspec.json.Decoder(_Object).decode
_decode_spec = lru_cache(maxsize=1024)(msgspec.json.Decoder().decode)
"""Most writes leave the spec as it is, so their versions share it."""


def decode_version(version: Changed, key: Key, old: Object | None) -> Object | None:
    """Return the object of a version, or None if the logs do not have it. `old` is the one before it."""
    request = version.request
    if not version.content or version.form == facts.REDUCED:
        return _scale(old, version.at, request.replicas) if old and request and request.replicas is not None else None
    value: Object = _decode(version.content)
    metadata = value.setdefault("metadata", {})
    metadata["namespace"], metadata["name"] = key
    metadata["uid"] = version.uid
    if "ownerReferences" in metadata and not all(
        isinstance(owner.get("uid"), str) and isinstance(owner.get("kind"), str) for owner in metadata["ownerReferences"] or ()
    ):
        raise msgspec.ValidationError("metadata.ownerReferences: expected a kind and a uid in each")
    if version.form == facts.PARTIAL:
        # The garbage collector and the namespace controller write and receive only metadata.
        if old is None or request is None or request.subresource:
            return None
        has_same_spec = request.verb == "delete" or metadata.get("generation") == old["metadata"].get("generation")
        return old | {"metadata": metadata} if has_same_spec else None
    if "spec" in value:
        value["spec"] = _decode_spec(bytes(value["spec"]))
    if "kind" not in value and version.resource in KINDS:  # the items of a list have none
        value["kind"] = KINDS[version.resource].name
    return value


def _scale(old: Object, revision: int, replicas: int) -> Object:
    """Return an object after a write of its subresource `scale`, whose response has only the replicas."""
    generation = old["metadata"].get("generation", 0) + (at(old, "spec", "replicas") != replicas)
    metadata = old["metadata"] | {"resourceVersion": str(revision), "generation": generation}
    return old | {"metadata": metadata, "spec": (old.get("spec") or {}) | {"replicas": replicas}}
