"""Applies a logged patch to an object, for audit events at the level `Request`, which have no response.

Managed clusters log the status patches of kubelets at that level. Without their effect no pod would ever seem ready, so
inference.py computes it here. The result feeds the rules, and therefore shares no code with impl/.

An audit event does not say whether a patch is a merge patch or a strategic one, and this module has no schemas. Where either
matters, it raises `UnknownEffect` instead of guessing. Every patch that it accepts has the same result if it is applied twice.
"""

from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.effects import UnknownEffect
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at

_MERGE_KEYS = {
    "metadata.ownerReferences": "uid",
    "status.addresses": "type",
    "status.conditions": "type",
    "status.hostIPs": "ip",
    "status.podIPs": "ip",
    "status.resourceClaimStatuses": "name",
}
"""The lists that a strategic merge patch merges, each with the field that identifies an item."""
_REPLACED = ("status.", "spec.taints", "spec.tolerations")
"""Any patch replaces the other lists whose paths start like this."""
_ORDER = "$setElementOrder/"
_REMOVAL = "$deleteFromPrimitiveList/"
_REPLACE = {"$patch": "replace"}


def apply_patch(value: Object, patch: Any, *, is_strategic: bool) -> Object:
    """Return a patched copy of an object. Unless the patch `is_strategic`, it may be of any type."""
    if isinstance(patch, list):
        for operation in patch:
            value = _apply_operation(value, operation["path"].split("/")[1:], operation)
        return value
    if "kind" in patch:  # Server-side apply also removes the fields that its manager has set before.
        raise UnknownEffect
    return _merge_map(value, patch, "", is_strategic)


def _apply_operation(value: Any, path: list[str], operation: Object) -> Any:
    """Apply a step of a JSON patch. The positions in a list depend on concurrent writes, so they are not followed."""
    if operation["op"] == "test":
        return value
    if "from" in operation or not path or not isinstance(value, dict):
        raise UnknownEffect
    key = path[0].replace("~1", "/").replace("~0", "~")
    if len(path) > 1:
        return value | {key: _apply_operation(value.get(key), path[1:], operation)}
    if operation["op"] == "remove":
        return {other: part for other, part in value.items() if other != key}
    return value | {key: operation.get("value")}


def _merge_map(value: Any, patch: Object, prefix: str, is_strategic: bool) -> Object:
    merged = dict(value) if isinstance(value, dict) else {}
    for key, part in patch.items():
        if key.startswith(_ORDER):
            continue  # No rule depends on the order of a merged list.
        if key.startswith(_REMOVAL):
            field = key.removeprefix(_REMOVAL)
            merged[field] = [item for item in merged.get(field) or () if item not in part]
        elif key.startswith("$"):
            raise UnknownEffect
        elif part is None:
            merged.pop(key, None)
        elif isinstance(part, dict):
            merged[key] = _merge_map(merged.get(key) or {}, part, f"{prefix}{key}.", is_strategic)
        elif isinstance(part, list):
            merged[key] = _merge_list(merged.get(key) or [], part, prefix + key, is_strategic or _ORDER + key in patch)
        else:
            merged[key] = part
    return merged


def _merge_list(items: Any, patch: list[Any], path: str, is_strategic: bool) -> list[Any]:
    if not isinstance(items, list):
        return patch
    if _REPLACE in patch:
        return [item for item in patch if item != _REPLACE]
    key = _MERGE_KEYS.get(path)
    if key is None:
        if path.startswith(_REPLACED) or all(item in patch for item in items):
            return patch
        raise UnknownEffect
    if not all(isinstance(at(item, key), str) for item in (*items, *patch)):
        raise UnknownEffect  # The list of a custom resource may have the same name, and other items.
    merged = {item[key]: item for item in items}
    for item in patch:
        if item.get("$patch") == "delete":
            merged.pop(item[key], None)
            is_strategic = True
        else:
            merged[item[key]] = _merge_map(merged.get(item[key], {}), item, f"{path}.", is_strategic)
    if not is_strategic and len(merged) != len(patch):  # A merge patch would drop the other items.
        raise UnknownEffect
    return [*merged.values()]
