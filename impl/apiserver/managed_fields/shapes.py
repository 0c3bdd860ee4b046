"""Ownership of the fields of a type: one by one, or only together (structured-merge-diff, schema/elements.go)."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache
from typing import Any

from kubeproof.impl.apiserver.schema import Field, Type


@dataclass(slots=True, eq=False)
class Shape:
    """The shape of a value."""

    container: type | None = None
    """dict or list, if parts of the value have owners of their own. None for scalars, and for what is atomic."""
    fields: Mapping[str, Shape] = field(default_factory=dict)
    """The fields of an object that its type names."""
    element: Shape | None = None
    """The shape of list elements, or of other fields; None if there may be none."""
    nulls: frozenset[str] = frozenset()
    """The fields of an object that are null if they have no value, and not missing."""
    keys: Mapping[str, Any] = field(default_factory=dict)
    """The fields that identify an element of a list, and their defaults. Strings and numbers are their own keys."""

    def divides(self, value: Any) -> bool:
        """Whether there are parts of the value that have owners of their own."""
        return bool(value) and type(value) is self.container


LEAF = Shape()
UNKNOWN = Shape(dict)
"""An object whose type is not known: each field has owners of its own, lists are atomic."""
UNKNOWN.element = UNKNOWN


@cache
def shape_of(type_: Type) -> Shape:
    """The shape of a type."""
    if type_.is_atomic:
        return LEAF
    if type_.is_map:
        return Shape(dict, element=shape_of(type_.element) if type_.element else None)
    if not type_.is_struct:
        return LEAF
    nulls = frozenset(name for name, each in type_.fields.items() if _has_null(each))
    return Shape(dict, {name: _shape(each) for name, each in type_.fields.items()}, nulls=nulls)


def _has_null(found: Field) -> bool:
    """Whether Go always shows a field, but has no other value for it than null."""
    return (
        found.omit == "never" if found.is_pointer else found.omit != "zero" and found.type.name in ("Time", "MicroTime", "JSON")
    )


def _shape(found: Field) -> Shape:
    """The shape of a field, which may be atomic although its type is not."""
    if found.is_atomic:
        return LEAF
    element = found.type.element
    if not found.type.is_list or element is None:
        return shape_of(found.type)
    if found.list_type not in ("map", "set"):
        return LEAF
    return Shape(list, element=shape_of(element), keys={key: _default(element.fields[key]) for key in found.list_map_keys})


def _default(key: Field) -> Any:
    """The value of a key that an element has left out; None if it has no value then."""
    if key.default is not None or key.omit != "never" or key.is_pointer:
        return key.default
    return "" if key.type.name == "string" else 0


def shape_of_schema(schema: Mapping[str, Any]) -> Shape:
    """The shape of values with an OpenAPI schema, such as a CustomResourceDefinition has it (kube-openapi, schemaconv)."""
    fields = {name: shape_of_schema(each) for name, each in schema.get("properties", {}).items()}
    if schema.get("type") == "array":
        if schema.get("x-kubernetes-list-type") not in ("map", "set"):
            return LEAF
        items = schema["items"]
        keys = {key: items["properties"][key].get("default") for key in schema.get("x-kubernetes-list-map-keys", ())}
        return Shape(list, element=shape_of_schema(items), keys=keys)
    is_open = schema.get("x-kubernetes-preserve-unknown-fields") or (schema.get("type") == "object" and not fields)
    if schema.get("x-kubernetes-map-type") == "atomic" or not (fields or is_open):
        return LEAF
    others = schema.get("additionalProperties")
    return Shape(dict, fields, shape_of_schema(others) if isinstance(others, dict) else UNKNOWN if is_open or others else None)
