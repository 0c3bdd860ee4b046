"""The check of server-side apply that precedes all others: a configuration has only declared fields, of the declared types.

structured-merge-diff, typed/validate.go, with the types that kube-openapi's schemaconv makes of a schema.
"""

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


def mismatches(value: Any, schema: Schema, path: str = "", *, is_open: bool = False) -> Iterator[str]:
    """The fields that a schema lacks, or that have another type. An object without properties may have any field."""
    kind, is_open = schema.get("type"), is_open or schema.get(OPEN, False)
    if value is not None and kind and type(value) not in TYPES[kind]:
        yield f"{path}: expected {kind}, got {quoted(value)}"
    elif isinstance(value, list):
        for number, each in enumerate(value):
            yield from mismatches(each, schema.get("items", {}), f"{path}[{number}]", is_open=is_open)
    elif isinstance(value, dict):
        has_others = schema.get("additionalProperties", is_open or "properties" not in schema)
        for name, each in value.items():
            if name in META and (not path or schema.get(EMBEDDED)):
                continue
            if (inner := of_field(schema, name)) is not None:
                yield from mismatches(each, inner, f"{path}.{name}")
            elif not has_others:
                yield f"{path}.{name}: {UNDECLARED}"
