"""Interning and memoization that distinguish equal values of different types.

The explorer gives each distinct state and message a small integer id. A plain dictionary is not enough for that: in Python
`True == 1 == 1.0`, and the named tuples `Read(1)` and `Delete(1)` are equal, too. Merging such values would hide states.

So a dictionary first finds an equal value, and then the types are compared at every depth. That is fast, since most parts of
both values are the same objects.
"""

from collections.abc import Callable, Hashable, Iterable, Mapping, Set
from dataclasses import fields
from operator import attrgetter
from typing import Any


class Interned[Value: Hashable]:
    """Assigns consecutive numbers, from 0, to distinct values. `values` has them in that order."""

    def __init__(self, values: Iterable[Value] = ()) -> None:
        self.values: list[Value] = []
        self._first: dict[Value, int] = {}
        self._next: dict[int, int | None] = {}  # for each value, the number of another one that is equal, but of other types
        for value in values:
            self.number(value)

    def get(self, value: Value) -> int | None:
        """Return the number of a value, or None if it has none."""
        number = self._first.get(value)
        while number is not None and not has_same_types(self.values[number], value):
            number = self._next.get(number)
        return number

    def number(self, value: Value) -> int:
        """Return the number of a value. A new value gets the next number."""
        known = self.get(value)
        if known is not None:
            return known
        number = len(self.values)
        self.values.append(value)
        first = self._first.setdefault(value, number)
        if first != number:
            self._next[number] = self._next.get(first)
            self._next[first] = number
        return number


class Memoized[Value: Hashable, Result]:
    """A memoized pure function of one argument."""

    def __init__(self, function: Callable[[Value], Result]) -> None:
        self._function = function
        self._values = Interned[Value]()
        self._results: list[Result] = []

    def __len__(self) -> int:
        return len(self._results)

    def __call__(self, value: Value) -> Result:
        number = self._values.get(value)
        if number is None:
            self._results.append(self._function(value))
            number = self._values.number(value)
        return self._results[number]


def has_same_types(one: Any, other: Any) -> bool:
    """Return whether two equal values have the same types at every depth.

    Types are compared in tuples, sets and mappings, and in the compared fields of dataclasses, attrs classes and msgspec
    Structs. Other classes decide by their `__eq__` alone.
    """
    if one is other:
        return True
    if type(one) is not type(other):
        return False
    compare_parts = _COMPARISONS[type(one)]
    return compare_parts is None or compare_parts(one, other)


Comparison = Callable[[Any, Any], bool]


class _Comparisons(dict[type, Comparison | None]):
    """For each class, the comparison of the parts of two equal values; None if no parts are compared."""

    def __missing__(self, kind: type) -> Comparison | None:
        self[kind] = _choose_comparison(kind)
        return self[kind]


def _choose_comparison(kind: type) -> Comparison | None:
    if issubclass(kind, tuple) and kind.__eq__ is tuple.__eq__:
        return _compare_sequences
    if issubclass(kind, Set):
        return _compare_sets
    if issubclass(kind, Mapping):
        return _compare_mappings
    names = _list_compared_fields(kind)
    if not names:
        return None
    if len(names) == 1:
        get_field = attrgetter(*names)
        return lambda one, other: has_same_types(get_field(one), get_field(other))
    get_fields = attrgetter(*names)
    return lambda one, other: _compare_sequences(get_fields(one), get_fields(other))


def _list_compared_fields(kind: Any) -> list[str]:
    """Return the fields by which a dataclass, an attrs class or a msgspec Struct compares, and none for other classes."""
    if has_own_equality(kind):
        return []
    if hasattr(kind, "__dataclass_params__"):
        return [field.name for field in fields(kind) if field.compare] if kind.__dataclass_params__.eq else []
    if hasattr(kind, "__attrs_attrs__"):
        return [field.name for field in kind.__attrs_attrs__ if field.eq]
    if hasattr(kind, "__struct_fields__"):
        return list(kind.__struct_fields__) if kind.__struct_config__.eq else []
    return []


def has_own_equality(kind: type) -> bool:
    """Return whether `__eq__` is written in a source file. Generated ones have a file name such as `<string>`."""
    code = getattr(kind.__eq__, "__code__", None)
    return code is not None and not code.co_filename.startswith("<")


def _compare_sequences(one: Iterable[Any], other: Iterable[Any]) -> bool:
    """Compare parts in order. This loop dominates the running time."""
    for part, counterpart in zip(one, other, strict=True):
        if part is not counterpart:
            kind = type(part)
            if kind is not type(counterpart):
                return False
            compare_parts = _COMPARISONS[kind]
            if compare_parts is not None and not compare_parts(part, counterpart):
                return False
    return True


def _compare_sets(one: Set[Any], other: Set[Any]) -> bool:
    equals = {part: part for part in other}
    return all(has_same_types(part, equals[part]) for part in one)


def _compare_mappings(one: Mapping[Any, Any], other: Mapping[Any, Any]) -> bool:
    return _compare_sets(one.keys(), other.keys()) and all(has_same_types(value, other[key]) for key, value in one.items())


_COMPARISONS = _Comparisons()
