"""Invents an update to a sample custom resource, for the operator plan that `kubeproof init` generates (scaffold/).

A useful plan changes the resource after creating it. `find_patch` searches the CRD's schema for the field whose change is most
likely to be valid and to make the operator act, ideally a count such as `replicas`. It avoids fields with enums, patterns or
CEL rules, and invents a text only for a field whose name says that it takes any.
`postpone_schedules` keeps cron schedules in the sample from firing during a test.
"""

import re
from collections.abc import Callable, Iterator
from math import inf
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.apiserver.strategy import Object

COUNT = re.compile(r"replicas|size|count|instances|members|nodes|shards", re.IGNORECASE)
DORMANT = re.compile(r"^ttl|seconds|timeout|deadline|limit$|restarts|retries", re.IGNORECASE)
"""These matter only at a later time or after a failure, so an operator need not react to their change."""
REFERENCE = re.compile(r"Ref$|[nN]amespace$|[a-z]Name$|[sS]ecret|[sS]elector$|[aA]ffinity$")
"""An invented value of these would name something that does not exist."""
FREE_TEXT = re.compile(r"(description|message|comment|note|title|greeting|text|foo)s?", re.IGNORECASE)
"""Most other texts have a format that only the operator knows, such as an address or a version. `foo` is kubebuilder's."""
RESTRICTIONS = frozenset({"enum", "pattern", "format", "maxLength", "minLength", "multipleOf"})
SCHEDULE = re.compile(r"([\d*/,?-]+ ){3,4}[\w*/,?-]+ [\w*/,?-]+|@(hourly|daily|midnight|every \w+)")
NEVER_DUE = "0 0 29 2 *"
"""A schedule that every parser of cron accepts, and that is due once in four years."""


class _Change(NamedTuple):
    """A candidate change. The fields are ordered so that the most promising candidate sorts first."""

    is_text: bool
    is_no_count: bool
    is_new: bool
    depth: int
    path: tuple[str, ...]
    value: object


def find_patch(spec: object, schema: Object, is_accepted: Callable[[Object], bool]) -> Object | None:
    """Return the most promising merge patch of one field of a spec that is accepted; None if there is none."""
    return next(filter(is_accepted, map(_make_patch, sorted(_list_changes(spec or {}, schema, ())))), None)


def _make_patch(change: _Change) -> Object:
    patch = change.value
    for name in reversed(change.path):
        patch = {name: patch}
    return {"spec": patch}


def _list_changes(value: Any, schema: Object, path: tuple[str, ...]) -> Iterator[_Change]:
    if not isinstance(value, dict):
        return
    rules = [str(at(validation, "rule")) for validation in schema.get("x-kubernetes-validations") or ()]
    # `self == oldSelf` makes the whole object immutable.
    if any(re.fullmatch(r"\s*(self\s*==\s*oldSelf|oldSelf\s*==\s*self)\s*", rule) for rule in rules):
        return
    for name, field in (schema.get("properties") or {}).items():
        if not isinstance(field, dict) or REFERENCE.search(name) or any(f".{name}" in rule for rule in rules):
            continue
        yield from _list_changes(value.get(name), field, (*path, name))
        other = _choose_other(value.get(name, field.get("default")), field)
        if isinstance(other, str) and not FREE_TEXT.fullmatch(name):
            continue
        if other is not None and not DORMANT.search(name):
            is_count = field["type"] == "integer" and bool(COUNT.search(name))
            yield _Change(isinstance(other, str), not is_count, name not in value, len(path), (*path, name), other)


def _choose_other(value: object, field: Object) -> object:
    """Return another value that a field's schema allows, or None if none is known to be valid."""
    restrictions = RESTRICTIONS
    if field.get("type") == "integer":
        restrictions = RESTRICTIONS - {"format"}  # int32 and int64 allow any small number
    if restrictions & field.keys():
        return None
    if "x-kubernetes-validations" in field:
        return None
    match field.get("type"), value:
        case "integer", int() | None:
            low = field.get("minimum", 0) + (1 if field.get("exclusiveMinimum") else 0)
            high = field.get("maximum", inf) - (1 if field.get("exclusiveMaximum") else 0)
            candidates = (value + 1, value - 1) if isinstance(value, int) else (max(low, 2), low)
            return next((int(candidate) for candidate in candidates if low <= candidate <= high), None)
        case "boolean", _:
            return not value
        case "string", None:  # A given text usually names something, such as an image or a Secret.
            return "changed"
    return None


def postpone_schedules(value: Any, name: str = "") -> Any:
    """Return a value whose cron schedules are not due. Otherwise the time of day would decide what a test finds."""
    if isinstance(value, dict):
        return {key: postpone_schedules(child, key) for key, child in value.items()}
    if isinstance(value, list):
        return [postpone_schedules(child, name) for child in value]
    if isinstance(value, str) and re.search("schedule|cron", name, re.IGNORECASE) and SCHEDULE.fullmatch(value):
        return f"0 {NEVER_DUE}" if value.count(" ") == 5 else NEVER_DUE
    return value
