"""Decides whether a CustomResourceDefinition explains why two copies of one version of a custom object differ.

Normally one resourceVersion has one content. But a server applies the current schema's defaults and prunes unknown fields
whenever it reads a custom object, without a new resourceVersion. So after a change of the schema the same version may look
different, and revisions.py asks here before it reports a violation.
"""

import re
from typing import Any

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.content import Difference, Path
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Sighting

DEFINITIONS = "customresourcedefinitions"
_BUILT_IN = re.compile(
    r"[^.]*|(admissionregistration|apiextensions|apiregistration|certificates|coordination|discovery|events|networking|node"
    r"|(flowcontrol|internal)\.apiserver|rbac\.authorization|resource|scheduling|storage|storagemigration)\.k8s\.io"
)


def find_definition(sighting: Sighting) -> str:
    """Return the name of the definition of a custom object, or "" for a built-in one."""
    plural, _, group = sighting.resource.partition(".")
    group = group or sighting.form.rpartition("/")[0]
    return "" if _BUILT_IN.fullmatch(group) else f"/{plural}.{group}"


def list_values_to_explain(first: Sighting, difference: Difference) -> list[Any]:
    """Return the values of which one must come from a schema, as a default or as None by pruning. It is empty if none can."""
    has_both = difference.first is not None and difference.second is not None
    is_stored = first.source == facts.WRITE or (has_both and first.change in (facts.ADDED, facts.MODIFIED))
    if difference.path[0] == "metadata" or (is_stored and has_both):
        return []
    return [difference.second] if is_stored else [difference.first, difference.second]


def explains(definition: bytes, path: Path, value: Any) -> bool:
    """Whether a server with this definition may return a value that is not stored."""
    versions = _get_child(_get_child(msgspec.json.decode(definition), "spec"), "versions")
    if not isinstance(versions, list):
        return False
    for version in versions:
        schema = _get_child(_get_child(version, "schema"), "openAPIV3Schema")
        for key in path:
            if isinstance(_get_child(schema, "default"), dict | list) and value is not None:
                return True  # the value is a part of this default
            if schema is not None:
                schema = _find_field_schema(schema, key)
        default = _get_child(schema, "default")
        is_pruned = value is None and schema is None
        is_defaulted = value is not None and (default == value or isinstance(default, dict | list))
        if is_pruned or is_defaulted:
            return True
    return False


def _find_field_schema(schema: Any, key: str | int) -> Any:
    """Return the schema of a field, or None if it is pruned."""
    unknown = schema if _get_child(schema, "x-kubernetes-preserve-unknown-fields") else None
    if isinstance(key, int):
        return _get_child(schema, "items") or unknown
    return _get_child(_get_child(schema, "properties"), key) or _get_child(schema, "additionalProperties") or unknown


def _get_child(value: Any, key: str) -> Any:
    return value.get(key) if isinstance(value, dict) else None
