"""Compares two schemas, so that whoever adds a release knows which kinds and fields need a decision."""

from collections.abc import Iterator, Mapping
from typing import Any


def describe_changes(old: Mapping[str, Any], new: Mapping[str, Any]) -> Iterator[str]:
    """Yield a line for each kind, field and value of an enum that only one of two `types` of types.json has."""
    yield from (f"added {line}" for line in _list_missing(new, old))
    yield from (f"removed {line}" for line in _list_missing(old, new))


def _list_missing(types: Mapping[str, Any], others: Mapping[str, Any]) -> Iterator[str]:
    """Yield what `others` lacks. A type that is no kind needs no line, since the field that leads to it has one."""
    for name, entry in sorted(types.items()):
        fields = entry.get("fields", {})
        if name not in others:
            # A reference to an object has a kind, too. Only that of TypeMeta is not in protobuf.
            if "kind" in fields and "numbers" not in fields["kind"]:
                yield f"kind {name}"
            continue
        other_fields = others[name].get("fields", {})
        for field, details in fields.items():
            if field not in other_fields:
                yield f"field {name}.{field}"
                continue
            for value in details.get("values", ()):
                if value not in other_fields[field].get("values", ()):
                    yield f"value {name}.{field}={value}"
