"""Structural schemas: which fields a custom object has, and their defaults (apiextensions-apiserver, pkg/apiserver/schema)."""

from collections.abc import Iterator
from copy import deepcopy
from typing import Any

Schema = dict[str, Any]
"""An OpenAPI schema as a CustomResourceDefinition has it."""
META = ("apiVersion", "kind", "metadata")
MIXED, OPEN, EMBEDDED = (f"x-kubernetes-{name}" for name in ("int-or-string", "preserve-unknown-fields", "embedded-resource"))
LIST_TYPE, MAP_TYPE, KEYS = (f"x-kubernetes-{name}" for name in ("list-type", "map-type", "list-map-keys"))
RULES = "x-kubernetes-validations"


def of_field(schema: Schema, name: str) -> Schema | None:
    """The schema of a field, or None if there is none."""
    found = schema.get("properties", {}).get(name, schema.get("additionalProperties"))
    return found if isinstance(found, dict) else None


def has_rules(schema: Schema) -> bool:
    """Whether a schema, or one inside it, has rules in CEL."""
    inner = (*schema.get("properties", {}).values(), schema.get("items"), schema.get("additionalProperties"))
    return bool(schema.get(RULES)) or any(has_rules(each) for each in inner if isinstance(each, dict))


def prune(value: Any, schema: Schema, *, is_resource: bool = True) -> list[str]:
    """Remove the fields that a schema does not have, and return their paths. Resources keep their metadata."""
    return sorted(path.removeprefix(".") for path in _pruned(value, schema, is_resource=is_resource))


def _pruned(value: Any, schema: Schema, *, is_resource: bool = False, is_open: bool = False) -> Iterator[str]:
    is_open = is_open or schema.get(OPEN, False)
    if isinstance(value, list):
        for number, each in enumerate(value):
            yield from (f"[{number}]{path}" for path in _pruned(each, schema.get("items", {}), is_open=is_open))
    elif isinstance(value, dict):
        kept = META if is_resource or schema.get(EMBEDDED) else ()
        for name in [name for name in value if name not in kept]:
            if name in schema.get("properties", ()) or "additionalProperties" in schema:
                if isinstance(value[name], dict | list):
                    yield from (f".{name}{path}" for path in _pruned(value[name], of_field(schema, name) or {}))
            elif not is_open:
                del value[name]
                yield f".{name}"


def default(value: Any, schema: Schema) -> None:
    """Fill in defaults, and remove null where it is not allowed."""
    if isinstance(value, list):
        items = schema.get("items", {})
        for number, each in enumerate(value):
            if each is None and "default" in items and not items.get("nullable"):
                value[number] = deepcopy(items["default"])
            default(value[number], items)
    if not isinstance(value, dict):
        return
    for name, each in schema.get("properties", {}).items():
        if name not in value and each.get("default") is not None:
            value[name] = deepcopy(each["default"])
    for name in [*value]:
        if (inner := of_field(schema, name)) is None:
            continue
        if value[name] is None and not inner.get("nullable"):
            if inner.get("default") is None:
                del value[name]
                continue
            value[name] = deepcopy(inner["default"])
        default(value[name], inner)


def containers(value: Any, schema: Schema, field: str = "") -> Iterator[tuple[Any, Schema, str]]:
    """The objects and lists in a value that have a schema, each with it and with its path. Outer ones come first."""
    if isinstance(value, list):
        yield value, schema, field
        for number, each in enumerate(value):
            yield from containers(each, schema.get("items", {}), f"{field}[{number}]")
    elif isinstance(value, dict):
        yield value, schema, field
        for name, each in value.items():
            if isinstance(each, dict | list) and (inner := of_field(schema, name)):
                is_named = name in schema.get("properties", ())
                yield from containers(each, inner, f"{field}.{name}".removeprefix(".") if is_named else f"{field}[{name}]")
