"""Decodes a logged version into the plain dictionary that the shared rules about controllers (kubernetes/rules/) read.

writes.py calls it for each version, so it skips the fields that no rule reads, and shares equal specs. Some responses have only
part of an object, namely its metadata or its `scale`. Then the object is rebuilt from its previous version where that is safe.
"""

from functools import lru_cache
from typing import Any, TypedDict

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import KINDS
from kubeproof.conformance.systems.kubernetes.logs.history.notices import Changed
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import DECODING_ERRORS
from kubeproof.conformance.systems.kubernetes.objects.effects import scale
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.states import Key


class _Metadata(TypedDict, total=False):
    """An object's metadata without managedFields, which are half of an object's size."""

    resourceVersion: str
    generation: int
    creationTimestamp: Any
    deletionTimestamp: str | None
    deletionGracePeriodSeconds: int | None
    labels: Any
    annotations: Any
    finalizers: list[str] | None
    ownerReferences: list[dict[str, Any]] | None


class _Object(TypedDict, total=False):
    """The top-level fields that rules read in logs. Add a field here when a rule starts to read it."""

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
    endpoints: Any


class Undecodable(Exception):
    """The content of a version is no object of the API."""


FIELDS = _Object.__optional_keys__
_decode: Any = msgspec.json.Decoder(_Object, strict=False).decode
_decode_spec = lru_cache(maxsize=1024)(msgspec.json.Decoder().decode)
"""Most writes leave the spec as it is, so their versions share it."""


def decode_version(version: Changed, key: Key, old: Object | None) -> Object | None:
    """Return the object of a version, or None if the logs do not have it. `old` is the one before it. Raises Undecodable."""
    request = version.request
    is_whole = bool(version.content) and version.form not in (facts.REDUCED, facts.PARTIAL)
    # The content may come from another client, which has read only a part of the scaled object.
    if not is_whole and old and request and request.replicas is not None:
        scaled = scale(old, request.replicas)
        return scaled | {"metadata": scaled["metadata"] | {"resourceVersion": str(version.at)}}
    if not version.content or version.form == facts.REDUCED:
        return None
    value = decode_content(version.content, key, version.uid)
    metadata = value["metadata"]
    if version.form == facts.PARTIAL:
        # The garbage collector and the namespace controller write and receive only metadata.
        if old is None or request is None or request.subresource:
            return None
        has_same_spec = request.verb == "delete" or metadata.get("generation") == old["metadata"].get("generation")
        return old | {"metadata": metadata} if has_same_spec else None
    if "kind" not in value and version.resource in KINDS:  # the items of a list have none
        value["kind"] = KINDS[version.resource].name
    return value


def decode_content(content: bytes, key: Key, its_uid: str) -> Object:
    """Return the fields of an object that rules read. Raises Undecodable."""
    try:
        value: Object = _decode(content)
        if "spec" in value:
            value["spec"] = _decode_spec(bytes(value["spec"]))
    except DECODING_ERRORS as error:
        raise Undecodable(str(error)) from error
    metadata = value.setdefault("metadata", {})
    metadata["namespace"], metadata["name"] = key
    metadata["uid"] = its_uid
    if "ownerReferences" in metadata and not all(
        isinstance(owner.get("uid"), str) and isinstance(owner.get("kind"), str) for owner in metadata["ownerReferences"] or ()
    ):
        raise Undecodable("metadata.ownerReferences: expected a kind and a uid in each")
    return value
