"""Changes a sample of a custom resource for a first plan, within what its schema allows."""

from __future__ import annotations

import re
from collections.abc import Iterator
from math import inf
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.apiserver.strategy import Object

COUNT = re.compile(r"replicas|size|count|instances|members|nodes|shards", re.IGNORECASE)
RESTRICTIONS = frozenset({"enum", "pattern", "format", "maxLength", "minLength", "multipleOf"})
SCHEDULE = re.compile(r"([\d*/,?-]+ ){3,4}[\w*/,?-]+ [\w*/,?-]+|@(hourly|daily|midnight|every \w+)")
NEVER_DUE = "0 0 29 2 *"
"""A schedule that every parser of cron accepts, and that is due once in four years."""


class _Change(NamedTuple):
    """Of several changes, the one that sorts first most likely has an effect, and is accepted."""

    is_text: bool
    is_no_count: bool
    is_new: bool
    depth: int
    path: tuple[str, ...]
    value: object


def find_patch(spec: object, schema: Object) -> Object | None:
    """Return a merge patch of one field of a spec; None if no field is known to allow another value."""
    change = min(_list_changes(spec or {}, schema, ()), default=None)
    if change is None:
        return None
    patch = change.value
    for name in reversed(change.path):
        patch = {name: patch}
    return {"spec": patch}


def _list_changes(value: Any, schema: Object, path: tuple[str, ...]) -> Iterator[_Change]:
    if not isinstance(value, dict):
        return
    rules = [str(at(each, "rule")) for each in schema.get("x-kubernetes-validations") or ()]
    if any(re.fullmatch(r"\s*(self\s*==\s*oldSelf|oldSelf\s*==\s*self)\s*", rule) for rule in rules):
        return
    for name, field in (schema.get("properties") or {}).items():
        if not isinstance(field, dict) or any(f".{name}" in rule for rule in rules):
            continue
        yield from _list_changes(value.get(name), field, (*path, name))
        other = _choose_other(value.get(name, field.get("default")), field)
        if other is not None:
            is_count = field["type"] == "integer" and bool(COUNT.search(name))
            yield _Change(isinstance(other, str), not is_count, name not in value, len(path), (*path, name), other)


def _choose_other(value: object, field: Object) -> object:
    if RESTRICTIONS & field.keys() - ({"format"} if field.get("type") == "integer" else set()):
        return None
    if "x-kubernetes-validations" in field:
        return None
    match field.get("type"), value:
        case "integer", int() | None:
            low = field.get("minimum", 0) + bool(field.get("exclusiveMinimum"))
            high = field.get("maximum", inf) - bool(field.get("exclusiveMaximum"))
            candidates = (value + 1, value - 1) if isinstance(value, int) else (max(low, 2), low)
            return next((int(each) for each in candidates if low <= each <= high), None)
        case "boolean", _:
            return not value
        case "string", None:  # A given text usually names something, such as an image or a Secret.
            return "changed"
    return None


def postpone_schedules(value: Any, name: str = "") -> Any:
    """Return a value whose cron schedules are not due. Otherwise the time of day would decide what a test finds."""
    if isinstance(value, dict):
        return {key: postpone_schedules(each, key) for key, each in value.items()}
    if isinstance(value, list):
        return [postpone_schedules(each, name) for each in value]
    if isinstance(value, str) and re.search("schedule|cron", name, re.IGNORECASE) and SCHEDULE.fullmatch(value):
        return f"0 {NEVER_DUE}" if value.count(" ") == 5 else NEVER_DUE
    return value
