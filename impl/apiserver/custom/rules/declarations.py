"""The types and the greatest sizes that a schema gives to `self` (apiserver, pkg/cel/common/schemas.go)."""

import re

from kubeproof.impl.apiserver.cel import types
from kubeproof.impl.apiserver.cel.types import Type
from kubeproof.impl.apiserver.custom.structural import EMBEDDED, MIXED, Schema

REQUEST_BYTES = 3 * 1024 * 1024
TEXT: Schema = {"type": "string"}
META: dict[str, Schema] = {
    "apiVersion": TEXT,
    "kind": TEXT,
    "metadata": {"type": "object", "properties": {"name": TEXT, "generateName": TEXT}},
}
SCALARS = {"boolean": types.BOOL, "integer": types.INT, "number": types.DOUBLE, "string": types.STRING}
FORMATS = {"byte": types.BYTES, "duration": types.DURATION, "date": types.TIMESTAMP, "date-time": types.TIMESTAMP}
TIME_BYTES = {"duration": (3, 32), "date": (12, 12), "date-time": (21, 32)}
"""The least and greatest size in JSON."""
ESCAPES = {"__": "__underscores__", ".": "__dot__", "-": "__dash__", "/": "__slash__"}
_UNESCAPES = {escape: text for text, escape in ESCAPES.items()} | {f"__{word}__": word for word in types.RESERVED}


def escaped(name: str) -> str | None:
    """Return the name by which rules know a field, if they can name it."""
    if not re.fullmatch(r"[-./A-Za-z_][-./\w]*", name, re.ASCII):
        return None
    return f"__{name}__" if name in types.RESERVED else re.sub("__|[-./]", lambda found: ESCAPES[found[0]], name)


def unescaped(name: str) -> str:
    """Return the name of a field in JSON."""
    return re.sub("__[^_]+__", lambda found: _UNESCAPES.get(found[0], found[0]), name) if "__" in name else name


def as_resource(schema: Schema) -> Schema:
    """Add what rules see of every resource: its kind, version and name. Limits count only if the schema declares all of them."""
    properties = schema.get("properties", {})
    is_declared = (
        META.keys() <= properties.keys() and {"name", "generateName"} <= properties["metadata"].get("properties", {}).keys()
    )
    return schema if is_declared else schema | {"properties": properties | META}


def properties_of(schema: Schema) -> dict[str, Schema]:
    """Return the fields of an object."""
    found: dict[str, Schema] = (as_resource(schema) if schema.get(EMBEDDED) else schema).get("properties", {})
    return found


def entries_of(schema: Schema) -> Schema | None:
    """Return the schema of the elements of a list, or of the values of a map."""
    found = schema.get("items" if schema.get("type") == "array" else "additionalProperties")
    return found if isinstance(found, dict) else None


def type_of(schema: Schema, name: str = "self") -> Type | None:
    """Return the type of a schema's values. Rules cannot see those without one. Objects at different places differ in type."""
    kind = schema.get("type", "")
    if schema.get(MIXED):
        return types.DYN
    if kind in SCALARS:
        return FORMATS.get(schema.get("format", ""), types.STRING) if kind == "string" else SCALARS[kind]
    if (entries := entries_of(schema)) is not None:
        inner = type_of(entries, f"{name}.@{'idx' if kind == 'array' else 'elem'}")
        return inner and (types.list_of(inner) if kind == "array" else types.map_of(types.STRING, inner))
    if kind != "object":
        return None
    fields = {escaped(field): type_of(each, f"{name}.{field}") for field, each in properties_of(schema).items()}
    return types.object_of(name, {field: each for field, each in fields.items() if field and each})


def least_bytes(schema: Schema) -> int:
    """Return the size of the shortest value in JSON."""
    kind = schema.get("type")
    if schema.get(MIXED) or kind in ("integer", "number", "boolean"):
        return 4 if kind == "boolean" else 1
    if kind == "string" and schema.get("format") in TIME_BYTES:
        return TIME_BYTES[schema["format"]][0]
    required = {name: each for name, each in properties_of(schema).items() if name in schema.get("required", ())}
    return 2 + sum(
        len(name) + least_bytes(each) + 4 for name, each in required.items() if each.get("default") is None and type_of(each)
    )


def size_at(schema: Schema, path: tuple[str, ...]) -> int | None:
    """Return the greatest size of the values at a path. Without a limit it is what fits into a request."""
    if not path:
        return _greatest_size(schema)
    if path[0] == "@keys":  # Kubernetes takes keys to be empty.
        return 0 if path == ("@keys",) and "additionalProperties" in schema else None
    if path[0] in types.RESERVED:  # Kubernetes knows their sizes only by their escaped names.
        return None
    inner = entries_of(schema) if path[0] in ("@items", "@values") else properties_of(schema).get(unescaped(path[0]))
    return None if inner is None else size_at(inner, path[1:])


def _greatest_size(schema: Schema) -> int:
    room = REQUEST_BYTES - 2
    if (entries := entries_of(schema)) is not None:
        limit, besides = ("maxItems", 1) if schema.get("type") == "array" else ("maxProperties", 6)
        return max(int(schema[limit]), 0) if limit in schema else room // (least_bytes(entries) + besides)
    if schema.get("type") != "string" and not schema.get(MIXED):
        return 0
    if schema.get("format") in TIME_BYTES:
        return TIME_BYTES[schema["format"]][1]
    if "maxLength" in schema:  # A character has up to four bytes.
        return max(int(schema["maxLength"]), 0) * (1 if schema.get("format") == "byte" else 4)
    if schema.get("enum") and not schema.get(MIXED):
        return max(len(each.encode(errors="replace")) if isinstance(each, str) else 0 for each in schema["enum"])
    return room
