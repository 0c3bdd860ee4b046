"""Shows what a write has changed, as the lines of a diff such as `- spec.replicas: 2` and `+ spec.replicas: 3`.

An audit event has kilobytes of JSON, of which a write changes a few fields. workloads.py puts these lines on the timeline
instead. Bookkeeping that changes with every write is left out, and confidential values are hidden, since reports get shared.
"""

import json
from collections.abc import Iterator, Mapping
from typing import Any

from kubeproof.conformance.systems.kubernetes.logs.facts.content import shorten_value
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal_both

MAX_LINES = 60
MAX_VALUE = 120
MAX_DEPTH = 16
_OMITTED = frozenset(
    {
        "apiVersion",
        "kind",
        "metadata.annotations.kubectl.kubernetes.io/last-applied-configuration",
        *(f"metadata.{name}" for name in ("creationTimestamp", "generation", "managedFields", "resourceVersion")),
    }
)
_IDENTITY = ("metadata.name", "metadata.generateName", "metadata.namespace", "metadata.uid")


def diff_objects(before: Mapping[str, Any], after: Mapping[str, Any]) -> list[str]:
    """Return a line for each old and each new value of a changed field, the metadata last. A new object is empty `before`."""
    lines = []
    for path, old, new in list_changed_fields(before, after):
        for sign, value in (("-", old), ("+", new)):
            if value:
                lines.append(f"{sign} {path}: {shorten_value(value, MAX_VALUE)}")
    if len(lines) > MAX_LINES:
        lines[MAX_LINES:] = [f"and {len(lines) - MAX_LINES:,} more lines"]
    return lines


def list_changed_fields(before: Mapping[str, Any], after: Mapping[str, Any]) -> Iterator[tuple[str, str, str]]:
    """Yield the path of each changed field, with its old and its new value as JSON. An absent value is empty."""
    before, after = conceal_both(before, after)
    old = dict(_flatten("", before, 0))
    new = dict(_flatten("", after, 0))
    for path in sorted(old | new, key=lambda path: path.startswith("metadata.")):
        if old.get(path) != new.get(path) and (before or path not in _IDENTITY):
            yield path, old.get(path, ""), new.get(path, "")


def _flatten(path: str, value: Any, depth: int) -> Iterator[tuple[str, str]]:
    """Yield the path and the JSON of each field that has a value."""
    if path in _OMITTED or value in (None, {}, []):
        return
    if isinstance(value, dict) and depth < MAX_DEPTH:
        for name, field in value.items():
            yield from _flatten(f"{path}.{name}" if path else name, field, depth + 1)
    elif isinstance(value, list) and depth < MAX_DEPTH and all(isinstance(item, dict) for item in value):
        for key, item in _index_items(value).items():
            yield from _flatten(f"{path}[{key}]", item, depth + 1)
    else:
        yield path, json.dumps(value, ensure_ascii=False)


def _index_items(items: list[dict[str, Any]]) -> dict[str, dict[str, Any]]:
    """Identify containers by their names and conditions by their types, so that one new item does not shift all others."""
    for field in ("name", "type"):
        by_key = {str(item[field]): item for item in items if field in item and len(item) > 1}
        if len(by_key) == len(items):
            return {key: item | {field: None} for key, item in by_key.items()}
    return {str(index): item for index, item in enumerate(items)}
