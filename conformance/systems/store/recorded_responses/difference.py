"""A structural diff of two responses of etcd: the reference's, and the recorded one of a real server.

A response can have hundreds of keys, so the checker reports only the first field that differs. It is named as in the file, for
example `resp.kvs[2].version`, with both values.
"""

from collections.abc import Iterator
from enum import IntEnum
from typing import NamedTuple

from kubeproof.conformance.systems.store.recorded_responses.writing import NAMES, OPERATIONS

NOTHING = "nothing"


class Difference(NamedTuple):
    """A field (`resp.kvs[2].version`), with its value in the reference and in the file."""

    field: str
    expected: str
    seen: str


def find_first_difference(expected: object, got: object, field: str) -> Difference | None:
    """Return the first field in which the two differ, or None if they are equal."""
    return next(iter_differences(expected, got, field), None)


def iter_differences(expected: object, got: object, field: str) -> Iterator[Difference]:
    """Yield the fields in which the two differ, in their order. Of the items that only one list has, only the first counts."""
    if expected == got and type(expected) is type(got):
        return
    if not (isinstance(expected, tuple) and isinstance(got, tuple) and type(expected) is type(got)):
        yield Difference(field, format_value(expected), format_value(got))
    elif type(expected) is tuple:
        yield from _compare_lists(expected, got, field)
    else:
        for name, one, other in zip(_get_field_names(expected), expected, got, strict=True):
            yield from iter_differences(one, other, f"{field}.{NAMES.get(name, name)}")


def _compare_lists(expected: tuple[object, ...], got: tuple[object, ...], field: str) -> Iterator[Difference]:
    for index, (one, other) in enumerate(zip(expected, got, strict=False)):
        member = OPERATIONS.get(type(one)) if type(one) is type(other) else None
        yield from iter_differences(one, other, f"{field}[{index}]" + (f".{member}" if member else ""))
    index = min(len(expected), len(got))
    one = expected[index : index + 1]
    other = got[index : index + 1]
    if one or other:
        yield Difference(f"{field}[{index}]", format_value(*one) if one else NOTHING, format_value(*other) if other else NOTHING)


def _get_field_names(value: tuple[object, ...]) -> tuple[str, ...]:
    names: tuple[str, ...] = getattr(value, "_fields")  # noqa: B009
    return names


def format_value(value: object) -> str:
    """Format a value nearly as in the file."""
    if value is None:
        return NOTHING
    if isinstance(value, bytes):
        return repr(value.decode("latin-1"))
    if isinstance(value, IntEnum):
        return value.name
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, tuple) and type(value) is not tuple:
        fields = (
            f"{NAMES.get(name, name)}: {format_value(item)}"
            for name, item in zip(_get_field_names(value), value, strict=True)
            if item
        )
        return "{" + ", ".join(fields) + "}"
    if isinstance(value, tuple):
        return "[" + ", ".join(map(format_value, value)) + "]"
    return str(value)
