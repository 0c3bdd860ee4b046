"""Decodes and encodes objects by the types of their kinds."""

from copy import deepcopy
from functools import cache
from typing import Any

from kubeproof.impl.apiserver.schema.codec import Codec, Convert
from kubeproof.impl.apiserver.schema.errors import StrictProblem, unexpected
from kubeproof.impl.apiserver.schema.parsing import merged
from kubeproof.impl.apiserver.schema.scalars import SCALARS
from kubeproof.impl.apiserver.schema.strict import strict_problems
from kubeproof.impl.apiserver.schema.types import Field, Type, type_named, type_of


def _schema_or(other: type, expected: str) -> Convert:
    """Convert values in a schema that are a schema, or something else. Their unknown fields are never reported."""

    def convert(value: Any) -> Any:
        if isinstance(value, dict):
            return LENIENT.convert(value, type_named("apiextensions.v1.JSONSchemaProps"))
        if not isinstance(value, other):
            raise unexpected(value, expected)
        return value

    return convert


UNIONS = {"SchemaOrBool": _schema_or(bool, "a schema, true or false"), "SchemaOrList": _schema_or(list, "a schema or a list")}
STRICT, LENIENT = Codec({**SCALARS, **UNIONS}, "reject"), Codec({**SCALARS, **UNIONS}, "drop")
ENCODER, LOADER = Codec({}, has_nulls=True), Codec(dict.fromkeys(("JSON", *UNIONS), deepcopy))


def decode(value: Any, api_version: str, kind: str) -> tuple[dict[str, Any], list[str]]:
    """The object of a kind that a JSON value stands for, and the unknown and duplicate fields of the value, which it lacks.

    Raises NotDecodable. Kinds that are not built in have types only for their metadata.
    """
    type_ = type_of(api_version, kind) or _custom()
    try:
        found = STRICT.convert(value, type_)
    except StrictProblem:
        return LENIENT.convert(merged(value), type_), strict_problems(value, type_)
    return found, strict_problems(value, type_) if type_.is_open else []


def encode(value: dict[str, Any]) -> dict[str, Any]:
    """The JSON form of an object: with everything that Go always shows, and without what it omits. Others stay as they are."""
    if "kind" not in value:
        return value
    shown: dict[str, Any] = ENCODER.convert(value, type_of(value["apiVersion"], value["kind"]) or _custom())
    return shown


def load(value: dict[str, Any]) -> dict[str, Any]:
    """A new decoded object from one that was encoded. Fields that the types lack are kept: the server has added them.

    Both share sets of fields (FieldsV1), which nobody changes in place.
    """
    found: dict[str, Any] = LOADER.convert(value, type_of(value["apiVersion"], value["kind"]) or _custom())
    return found


@cache
def _custom() -> Type:
    fields = {"apiVersion": "string", "kind": "string", "metadata": "meta.v1.ObjectMeta"}
    return Type("custom.v1.Object", {name: Field(name, type_named(type_)) for name, type_ in fields.items()}, is_open=True)
