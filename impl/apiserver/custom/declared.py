"""The check of server-side apply that precedes all others: a configuration has only declared fields, of the declared types.

structured-merge-diff, typed/validate.go, with the types that kube-openapi's schemaconv makes of a schema.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from kubeproof.impl.apiserver.custom.structural import EMBEDDED, META, OPEN, Schema, of_field
from kubeproof.impl.apiserver.errors import quoted

UNDECLARED = "field not declared in schema"
TYPES = {
    "array": (list,),
    "boolean": (bool,),
    "integer": (int, float),
    "number": (int, float),
    "object": (dict,),
    "string": (str,),
}


def mismatches(value: Any, schema: Schema, path: str = "") -> Iterator[str]:
    """The fields that a schema lacks, or that have another type. An object without properties may have any field."""
    kind = schema.get("type")
    if value is not None and kind and type(value) not in TYPES[kind]:
        yield f"{path}: expected {kind}, got {quoted(value)}"
    elif isinstance(value, list):
        for number, each in enumerate(value):
            yield from mismatches(each, schema.get("items", {}), f"{path}[{number}]")
    elif isinstance(value, dict):
        is_closed = "properties" in schema and not schema.get(OPEN) and not schema.get("additionalProperties")
        for name, each in value.items():
            if name in META and (not path or schema.get(EMBEDDED)):
                continue
            if (inner := of_field(schema, name)) is not None:
                yield from mismatches(each, inner, f"{path}.{name}")
            elif is_closed:
                yield f"{path}.{name}: {UNDECLARED}"
