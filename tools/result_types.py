"""Reads the types of results with the docstrings of their fields, for the JSON Schema and for docs/generated/results.md.

Python discards the docstring below a field, and msgspec's schema describes what it would accept as input. So the docstrings are
read from the source, and the schema is adjusted to describe the output.
"""

import ast
import inspect
from functools import cache
from itertools import pairwise
from typing import Any, NamedTuple, get_args, get_type_hints

from msgspec import UNSET, Struct, json, structs

from kubeproof.conformance.report.diagnosis import Diagnosis
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.kinds import KINDS
from kubeproof.conformance.run.results.result import Result

DETAILS = [type_ for types in KINDS.values() for type_ in types]


class Field(NamedTuple):
    """A field as `--json` prints it."""

    name: str
    type: Any
    is_optional: bool
    meaning: str


DIAGNOSIS = Field(
    "diagnosis", Diagnosis, True, "All that the text says about this result, also with `-v`. Its wording may change."
)
"""The command line adds it, since only a presenter knows it."""


def _is_optional(type_: type[Struct], field: structs.FieldInfo) -> bool:
    """Return whether the JSON of a type may lack this field."""
    if type_.__struct_config__.omit_defaults:
        return not field.required
    return field.default is UNSET


def list_fields(type_: type[Struct]) -> list[Field]:
    """Return the fields of a type, including the inherited ones. One without a docstring has an empty meaning."""
    meanings: dict[str, str] = {}
    for base in reversed(type_.__mro__):
        if base.__module__.startswith("kubeproof."):
            meanings |= _read_docstrings(base)
    return [
        Field(field.encode_name, field.type, _is_optional(type_, field), meanings.get(field.name, ""))
        for field in structs.fields(type_)
    ]


def list_common_fields() -> list[Field]:
    """Return the fields that a result of any kind has."""
    meanings = _read_docstrings(Result)
    types = get_type_hints(Result)
    for name in "details", "gaps", "input_error", "unmet", "used", "excused":  # `--json` has none of them under this name.
        del types[name]
    own = [Field(name, type_, False, meanings.get(name, "")) for name, type_ in types.items()]
    return [*own, *list_fields(Details), DIAGNOSIS]


def list_parts() -> list[type[Struct]]:
    """Return the types that are nested in results, sorted by name."""
    parts = set()
    pending = [field.type for type_ in DETAILS for field in list_fields(type_)]
    pending.append(Diagnosis)
    while pending:
        type_ = pending.pop()
        pending += get_args(type_)
        if inspect.isclass(type_) and issubclass(type_, Struct) and type_ not in parts:
            parts.add(type_)
            pending += [field.type for field in list_fields(type_)]
    return sorted(parts, key=lambda part: part.__name__)


def build_schema() -> dict[str, Any]:
    """Return the schema of one line of `--json`. Details may have further fields, since later releases add some."""
    common = list_common_fields()
    _, definitions = json.schema_components([*DETAILS, Diagnosis])
    for type_ in [*DETAILS, *list_parts()]:
        definitions[type_.__name__] |= _describe_object(list_fields(type_))
    definitions["NoDetails"] = {
        "description": "A result with only the common fields, as when its input cannot be read.",
        "propertyNames": {"enum": [field.name for field in common]},
    }
    schema = _describe_object(common)
    schema["properties"]["kind"]["enum"] = [*KINDS]
    cases = []
    for kind, types in KINDS.items():
        names = [*(type_.__name__ for type_ in types), "NoDetails"]
        alternatives = [{"$ref": f"#/$defs/{name}"} for name in names]
        cases.append({"if": {"properties": {"kind": {"const": kind}}}, "then": {"anyOf": alternatives}})
    return schema | {"allOf": cases, "$defs": definitions}


def _describe_object(fields: list[Field]) -> dict[str, Any]:
    schemas, _ = json.schema_components([field.type for field in fields])
    for schema in schemas:
        _sort_alternatives(schema)
    properties = {field.name: schema | {"description": field.meaning} for field, schema in zip(fields, schemas, strict=True)}
    return {"type": "object", "properties": properties, "required": [field.name for field in fields if not field.is_optional]}


def _sort_alternatives(schema: dict[str, Any]) -> None:
    """Give the members of each union one order. Versions of msgspec differ in where they put null."""
    alternatives = schema.get("anyOf", [])
    for inner in [*schema.values(), *alternatives]:
        if isinstance(inner, dict):
            _sort_alternatives(inner)
    alternatives.sort(key=lambda alternative: alternative.get("type", ""))


@cache
def _read_docstrings(class_: type) -> dict[str, str]:
    [definition] = ast.parse(inspect.getsource(class_)).body
    assert isinstance(definition, ast.ClassDef)
    docstrings = {}
    for statements in pairwise(definition.body):
        match statements:
            case ast.AnnAssign(target=ast.Name(name)), ast.Expr(ast.Constant(str(text))):
                docstrings[name] = " ".join(text.split())
    return docstrings
