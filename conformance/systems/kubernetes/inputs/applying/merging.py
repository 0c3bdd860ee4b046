"""The three-way merge of `kubectl apply` and `helm upgrade`: of the live object, the last manifest and the new one.

`kubeproof manifests --from` must explore the object that the cluster will really have, which is not simply the new manifest. A
field of the new manifest is set. One that only the last manifest had is removed, and gets its default. All others stay,
including those that the API server has defaulted. So `serviceAccount` keeps the name of a `serviceAccountName` that is removed.
"""

import json
from contextlib import suppress
from typing import Any

from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found
from kubeproof.impl.apiserver.schema import Type, decode, type_of
from kubeproof.impl.apiserver.strategy import Object

LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
NOT_MERGED = ("apiVersion", "kind", "metadata", "status")
COMPLETED_BY_SERVER = ("Job", "Pod", "PersistentVolumeClaim", "PersistentVolume")
"""The kinds to which a cluster adds immutable fields, such as the selector of a Job or the volume of a claim."""


def read_written(found: Found) -> Object:
    """Return an object as its file has it, without defaults. One that was derived from another kind is returned as it is."""
    written: Object = json.loads(found.origin.text) if found.origin and found.origin.text else found.value
    return written if written.get("kind", found.kind.name) == found.kind.name else found.value


def read_last_applied(deployed: Found) -> Object | None:
    """Return the manifest with which an object was applied. A dump tells it only if `kubectl apply` has done that."""
    if not deployed.is_saved:
        return read_written(deployed)
    with suppress(ValueError):
        last = json.loads(deployed.value["metadata"].get("annotations", {}).get(LAST_APPLIED, ""))
        if isinstance(last, dict):
            return last
    return None


def merge(deployed: Found, live: Object, new: Found) -> Object:
    """Return the object that applying `new` gives. `live` is the deployed object as its cluster has it.

    If the last manifest is unknown, it is taken to have had all fields but those that a cluster adds.
    """
    last = read_last_applied(deployed)
    if last is None and new.kind.name not in COMPLETED_BY_SERVER:
        return new.value
    kind = new.kind
    merged = _merge_fields(last or {}, read_written(new), live, type_of(kind.api_version, kind.name))
    merged = {name: content for name, content in merged.items() if name not in NOT_MERGED}
    merged |= {name: new.value[name] for name in NOT_MERGED if name in new.value}
    value, _ = decode(merged, kind.api_version, kind.name)
    kind.strategy.default(value)
    return value | {"apiVersion": kind.api_version, "kind": kind.name}


def _merge_fields(last: Object, new: Object, live: Object, type_: Type | None) -> Object:
    merged = {name: content for name, content in live.items() if name in new or name not in last}
    for name, value in new.items():
        field = type_.fields.get(name) if type_ else None
        strategies = field.patch_strategy.split(",") if field else []
        before = last.get(name)
        present = live.get(name)
        if value is None:
            merged.pop(name, None)
        elif isinstance(value, dict) and isinstance(present, dict) and "replace" not in strategies:
            merged[name] = _merge_member(before, value, present, field.type if field else None, strategies)
        elif field and field.patch_merge_key and isinstance(value, list) and isinstance(present, list):
            merged[name] = _merge_elements(before, value, present, field.type.element, field.patch_merge_key, strategies)
        else:
            merged[name] = value
    return merged


def _merge_member(last: Any, new: Object, live: Object, type_: Type | None, strategies: list[str]) -> Object:
    """Merge a nested object. A union, such as a Deployment's strategy, keeps only the new manifest's fields once it changes."""
    merged = _merge_fields(last if isinstance(last, dict) else {}, new, live, type_)
    if "retainKeys" in strategies and merged != live:
        return {name: each for name, each in merged.items() if name in new}
    return merged


def _merge_elements(last: Any, new: list[Any], live: list[Any], type_: Type | None, key: str, strategies: list[str]) -> list[Any]:
    before, wanted, present = [_index(elements, key) for elements in (last, new, live)]
    if len(wanted) < len(new) or len(present) < len(live):  # The same port for TCP and UDP, or a variable that is set twice.
        return new
    merged = [
        _merge_member(before.get(name), element, present.get(name, {}), type_, strategies) for name, element in wanted.items()
    ]
    return [*merged, *[element for name, element in present.items() if name not in wanted and name not in before]]


def _index(elements: Any, key: str) -> dict[str, Object]:
    if not isinstance(elements, list):
        return {}
    return {str(element.get(key)): element for element in elements if isinstance(element, dict)}
