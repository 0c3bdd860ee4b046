"""Generates the tables of docs/reference/results.md from the types of results."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from types import NoneType, UnionType
from typing import Any, Union, get_args, get_origin

from msgspec import UnsetType

from kubeproof.conformance.run.details.kinds import KINDS
from kubeproof.conformance.run.verdict import Details, Verdict
from tools.manual.markdown import code, table
from tools.result_types import Field, list_common_fields, list_fields, list_parts

SIMPLE_TYPES = {str: "string", int: "integer", float: "number", bool: "boolean", NoneType: "null", Any: "any", Verdict: "verdict"}


def tabulate_common_fields() -> str:
    """Return the table of the fields of every result."""
    return _tabulate(list_common_fields())


def describe_kinds() -> str:
    """Return a section for each kind, with the fields that it adds."""
    paragraphs = []
    for kind, types in KINDS.items():
        if types:
            paragraphs.append(f"### {kind}\n")
        for type_ in types:
            own = [field for field in list_fields(type_) if field.name not in Details.__struct_fields__]
            paragraphs += [f"{type_.__doc__}\n", _tabulate(own)]
    return "\n".join(paragraphs)


def describe_parts() -> str:
    """Return a section for each nested type."""
    return "\n".join(f"### {part.__name__}\n\n{part.__doc__}\n\n{_tabulate(list_fields(part))}" for part in list_parts())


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
    return SIMPLE_TYPES.get(type_) or f"[{type_.__name__}](#{type_.__name__.lower()})"
