"""Derives the schema for the compiled JSON parser (decoding.py) from msgspec Structs.

The parser stores each object as a *record* of integer *slots*: slot 0 links to the next record of a list, and the fields follow
in the order of their declaration. It cannot inspect Python types, so `build_field_tables` flattens their JSON names and types
into arrays. `assign_slots` gives the offsets to code that reads records.
"""

from collections import namedtuple
from collections.abc import Sequence
from functools import cache
from typing import Any, NamedTuple

import numpy as np
from msgspec import Struct, inspect

NEXT = 0
"""The slot with the index of the next record in a list."""
ANYTHING, INTEGER, TRUTH, TEXT, RECORD, LIST, UNREADABLE = range(7)
"""What a field contains. Fields that a struct lacks may contain anything."""
LONGEST_NAME = 24
"""The maximum length of a field's name in bytes, including the closing quotation mark."""

_CONTENTS = {
    inspect.IntType: INTEGER,
    inspect.BoolType: TRUTH,
    inspect.StrType: TEXT,
    inspect.StructType: RECORD,
    inspect.ListType: LIST,
}


class Fields(NamedTuple):
    """The fields of several structs as arrays. Struct `n` has those from `begins[n]` to `begins[n + 1]`; struct 0 has none."""

    begins: Any
    sizes: Any
    """The slots of a record of each struct."""
    required: Any
    """The bits of the slots that each struct must have."""
    names: Any
    """Each name as three 64-bit words, each followed by the mask of its significant bits."""
    lengths: Any
    """The length of each name, including the closing quotation mark."""
    contents: Any
    inner: Any
    """The struct of the record, or of those in the list."""
    nullable: Any


@cache
def assign_slots(struct: type[Struct]) -> Any:
    """Return a named tuple with the slot of each field, under its name in Python."""
    names = [field.name for field in _inspect_fields(struct)]
    return namedtuple(struct.__name__, names)(*range(1, len(names) + 1))


@cache
def describe_fields(struct: type[Struct]) -> Sequence[tuple[str, int, Any, bool]]:
    """Return for each field its name in Python, its kind of content, its nested struct, and whether it is required."""
    return [(field.name, *_classify_type(field.type)[:2], field.required) for field in _inspect_fields(struct)]


def _inspect_fields(struct: type[Struct]) -> Sequence[inspect.Field]:
    found = inspect.type_info(struct)
    assert isinstance(found, inspect.StructType)
    return found.fields


def build_field_tables(*roots: type[Struct]) -> Fields:
    """Return the fields of these structs, which are numbered first, and of all structs nested in them."""
    structs = [*roots]
    begins = [0, 0]
    sizes = [0]
    required = [0]
    rows: list[tuple[Any, ...]] = []
    for struct in structs:  # Nested structs are appended during the loop.
        fields = _inspect_fields(struct)
        for field in fields:
            content, inner, is_nullable = _classify_type(field.type)
            if inner is not None and inner not in structs:
                structs.append(inner)
            number = 0 if inner is None else structs.index(inner) + 1
            rows.append((_pack_name(field.encode_name), len(field.encode_name) + 1, content, number, is_nullable))
        begins.append(len(rows))
        sizes.append(len(fields) + 1)
        required.append(sum(1 << slot for slot, field in enumerate(fields, 1) if field.required))
    names, lengths, contents, inner_structs, nullable = zip(*rows, strict=True)
    first = [np.array(column, np.int64) for column in (begins, sizes, required)]
    others = [np.array(column, np.int64) for column in (lengths, contents, inner_structs, nullable)]
    return Fields._make([*first, np.array(names, np.uint64), *others])


def _classify_type(type_: inspect.Type) -> tuple[int, type[Struct] | None, bool]:
    """Return the kind of content of a field with this type, its nested struct, and whether it may be null."""
    types = type_.types if isinstance(type_, inspect.UnionType) else (type_,)
    others = [member for member in types if not isinstance(member, inspect.NoneType)]
    content = _CONTENTS.get(type(others[0]), UNREADABLE)
    inner = others[0]
    if isinstance(inner, inspect.ListType):
        inner = inner.item_type
        content = LIST if isinstance(inner, inspect.StructType) else UNREADABLE
    return content, inner.cls if isinstance(inner, inspect.StructType) else None, len(others) < len(types)


def _pack_name(name: str) -> list[int]:
    """Return a name as three words, each followed by the mask of its significant bits."""
    text = name.encode() + b'"'
    if len(text) > LONGEST_NAME:
        raise ValueError(f"expected names of fields with at most {LONGEST_NAME - 1} bytes, got {name}")
    bits = (b"\xff" * len(text)).ljust(LONGEST_NAME, b"\0")
    both = (text.ljust(LONGEST_NAME, b"\0"), bits)
    return [int.from_bytes(part[at : at + 8], "little") for at in range(0, LONGEST_NAME, 8) for part in both]
