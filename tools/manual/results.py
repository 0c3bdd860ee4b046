"""Generates the tables of docs/generated/results.md from the types of results."""

from collections.abc import Iterable, Sequence
from types import NoneType, UnionType
from typing import Any, Union, get_args, get_origin

from msgspec import UnsetType

from kubeproof.conformance.run.results.details.kinds import KINDS
from kubeproof.conformance.run.results.verdict import Verdict
from tools.manual.markdown import code, table
from tools.result_types import Field, list_common_fields

SIMPLE_TYPES = {str: "string", int: "integer", float: "number", bool: "boolean", NoneType: "null", Any: "any", Verdict: "verdict"}


def tabulate_common_fields() -> str:
    """Return the table of the fields of every result."""
    return _tabulate(list_common_fields())


def tabulate_kinds() -> str:
    """Return a row for each kind, with the definitions of the JSON Schema that have its fields."""
    rows = [
        (code(kind), code(type_.__name__), " ".join((type_.__doc__ or "").split())) for kind in KINDS for type_ in KINDS[kind]
    ]
    return table(("`kind`", "definition", "what it is"), rows)


def _tabulate(fields: Iterable[Field]) -> str:
    rows = [(code(field.name) + ("?" if field.is_optional else ""), _name_type(field.type), field.meaning) for field in fields]
    return table(("field", "type", "meaning"), rows)


def _name_type(type_: Any) -> str:
    origin = get_origin(type_)
    arguments = [argument for argument in get_args(type_) if argument is not UnsetType]
    if origin in (Union, UnionType):
        return " or ".join(map(_name_type, arguments))
    if origin in (list, Sequence):
        return f"list of {_name_type(arguments[0])}"
    if origin is dict:
        return f"map to {_name_type(arguments[1])}"
    return SIMPLE_TYPES.get(type_) or code(type_.__name__)
