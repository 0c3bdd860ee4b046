"""OpenAPI 2 in protobuf, as client-go requests it. Field numbers are those of google/gnostic-models, OpenAPIv2.proto."""

import json
from collections.abc import Callable, Mapping
from typing import Any

from kubeproof.impl.protobuf import write_double, write_field

Write = Callable[[int, Any], bytes]
"""Writes a JSON value as the field with a number."""


def _plain(number: int, value: str | int) -> bytes:
    return write_field(number, value.encode() if isinstance(value, str) else value)


def _any(number: int, value: Any) -> bytes:
    """Any value is a text in YAML, of which JSON is a part."""
    return write_field(number, _plain(2, json.dumps(value, ensure_ascii=False)))


def _repeated(write: Write) -> Write:
    return lambda number, values: b"".join(write(number, each) for each in values)


def _inside(inner: int, write: Write) -> Write:
    """Write a message whose only field has the value."""
    return lambda number, value: write_field(number, write(inner, value))


def _named(write: Write) -> Write:
    """Write an object as pairs of a name and a value."""
    return lambda number, values: b"".join(write_field(number, _plain(1, name) + write(2, each)) for name, each in values.items())


def _fields(value: Mapping[str, Any], fields: Mapping[str, tuple[int, Write]], extensions: int = 0) -> bytes:
    known = [fields[name][1](fields[name][0], each) for name, each in value.items() if name in fields]
    return b"".join(known) + _EXTENSIONS(extensions, {name: each for name, each in value.items() if name.startswith("x-")})


def _message(fields: Mapping[str, tuple[int, Write]], extensions: int = 0) -> Write:
    """Write an object as a message. `extensions` is the number of its fields that begin with x-."""
    return lambda number, value: write_field(number, _fields(value, fields, extensions))


def _schema(number: int, value: Mapping[str, Any]) -> bytes:
    return write_field(number, _fields(value, _SCHEMA, 31))


def _schema_or_boolean(number: int, value: Any) -> bytes:
    return write_field(number, _plain(2, value) if isinstance(value, bool) else _schema(1, value))


def _parameter(number: int, value: Mapping[str, Any]) -> bytes:
    return _inside(1, _PARAMETERS[value["in"]])(number, value)


def _plains(**numbers: int) -> dict[str, tuple[int, Write]]:
    return {name: (number, _plain) for name, number in numbers.items()}


_EXTENSIONS = _named(_any)
_SCHEMA: Mapping[str, tuple[int, Write]] = {
    **_plains(format=2, title=3, description=4, exclusiveMaximum=8, exclusiveMinimum=10, maxLength=11, minLength=12, pattern=13),
    **_plains(maxItems=14, minItems=15, uniqueItems=16, maxProperties=17, minProperties=18),
    "$ref": (1, _plain),
    "multipleOf": (6, write_double),
    "maximum": (7, write_double),
    "minimum": (9, write_double),
    "required": (19, _repeated(_plain)),
    "enum": (20, _repeated(_any)),
    "additionalProperties": (21, _schema_or_boolean),
    "type": (22, _inside(1, _plain)),
    "items": (23, _inside(1, _schema)),
    "properties": (25, _inside(1, _named(_schema))),
}
_PARAMETERS = {
    "body": _inside(1, _message(_plains(name=2, required=4) | {"in": (3, _plain), "schema": (5, _schema)})),
    "query": _inside(2, _inside(3, _message(_plains(required=1, name=4, type=6, uniqueItems=20) | {"in": (2, _plain)}))),
    "path": _inside(2, _inside(4, _message(_plains(required=1, name=4, type=5, uniqueItems=19) | {"in": (2, _plain)}))),
}
_RESPONSE = _inside(1, _message({"description": (1, _plain), "schema": (2, _inside(1, _schema))}))
_OPERATION = _message(
    {
        "consumes": (7, _repeated(_plain)),
        "parameters": (8, _repeated(_parameter)),
        "responses": (9, _inside(1, _named(_RESPONSE))),
    },
    extensions=13,
)
_METHODS = {"get": 2, "put": 3, "post": 4, "delete": 5, "patch": 8}
_ADDRESS = _message(
    {name: (number, _OPERATION) for name, number in _METHODS.items()} | {"parameters": (9, _repeated(_parameter))}
)
_DOCUMENT: Mapping[str, tuple[int, Write]] = {
    "swagger": (1, _plain),
    "info": (2, _message(_plains(title=1, version=2))),
    "paths": (8, _inside(2, _named(_ADDRESS))),
    "definitions": (9, _inside(1, _named(_schema))),
}


def as_protobuf(document: Mapping[str, Any]) -> bytes:
    """The message openapi.v2.Document."""
    return _fields(document, _DOCUMENT)
