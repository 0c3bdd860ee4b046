"""The values of expressions: those of JSON, bytes, types, and the classes here."""

from base64 import b64encode
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, ClassVar

from kubeproof.impl.apiserver.cel import types
from kubeproof.impl.apiserver.cel.types import Type


class EvaluationError(Exception):
    """An expression has no value."""


NO_OVERLOAD = "no such overload"
CALL_LIMIT = 1_000_000
"""The greatest cost of one expression."""


class Uint(int):
    """An unsigned integer."""

    __slots__ = ()
    cel_type = types.UINT


@dataclass(frozen=True, slots=True, order=True)
class Duration:
    """A span of time."""

    nanos: int
    cel_type: ClassVar[Type] = types.DURATION


@dataclass(frozen=True, slots=True, order=True)
class Timestamp:
    """A point in time, counted from 1970. It is shown in the zone in which it was written."""

    nanos: int
    zone: str = field(default="", compare=False)
    cel_type: ClassVar[Type] = types.TIMESTAMP


@dataclass(frozen=True, slots=True)
class Optional:
    """A value that may be absent."""

    has_value: bool = False
    value: Any = None
    cel_type: ClassVar[Type] = types.OPTIONAL


ABSENT = Optional()


class Struct(dict[str, Any]):
    """The value of a literal such as Object{...}."""

    def __init__(self, type_name: str, fields: Mapping[str, Any]) -> None:
        super().__init__(fields)
        self.type_name = type_name


class WithDefaults(dict[str, Any]):
    """An object like a message of protobuf: reading an unset field gives its default, although `has()` is false for it."""

    def __init__(self, fields: Mapping[str, Any], defaults: Mapping[str, Any]) -> None:
        super().__init__(fields)
        self.defaults = defaults


class Lazy(Mapping[str, Any]):
    """A map that computes each entry once, when it is first needed."""

    def __init__(self, functions: Mapping[str, Callable[[], Any]]) -> None:
        self._functions = functions
        self._results: dict[str, Any] = {}

    def __getitem__(self, name: str) -> Any:
        if name not in self._results:
            try:
                self._results[name] = self._functions[name]()
            except EvaluationError as error:
                self._results[name] = error
        if isinstance(result := self._results[name], EvaluationError):
            raise result.with_traceback(None)
        return result

    def __iter__(self) -> Iterator[str]:
        return iter(self._functions)

    def __len__(self) -> int:
        return len(self._functions)


class Shaped:
    """A list or map for which a schema says what is equal to it."""

    def equals(self, other: Any) -> bool:
        """Compare it with another value."""
        raise NotImplementedError


class Unordered(list[Any], Shaped):
    """A set, or a list whose elements have keys. `key` returns what identifies an element."""

    def __init__(self, elements: list[Any], key: Callable[[Any], Any]) -> None:
        super().__init__(elements)
        self.key = key

    def equals(self, other: Any) -> bool:
        if not isinstance(other, list) or len(self) != len(other):
            return False
        mine = {self.key(each): each for each in self}
        return all(self.key(each) in mine and equal(mine[self.key(each)], each) for each in other)

    def joined(self, other: list[Any]) -> Unordered:
        """Add elements. One with a known key takes the place of the present one."""
        return Unordered(list({self.key(each): each for each in (*self, *other)}.values()), self.key)


_PLAIN = {bool: types.BOOL, int: types.INT, float: types.DOUBLE, str: types.STRING, bytes: types.BYTES, type(None): types.NULL}
_NUMBERS = (int, Uint, float)
_ORDERED = (bool, str, bytes, Duration, Timestamp)


def type_of(value: Any) -> Type:
    """Return the type of a value, without parameters."""
    if plain := _PLAIN.get(type(value)):
        return plain
    if isinstance(value, list | Mapping):
        return types.LIST if isinstance(value, list) else types.MAP
    return types.TYPE if isinstance(value, Type) else value.cel_type


def equal(one: Any, other: Any) -> bool:
    """Compare as == does: numbers by their value, and all other values of different types as unequal."""
    if type(one) in _PLAIN:
        return bool(one == other) and (type(one) is bool) == (type(other) is bool)
    if isinstance(one, Shaped):
        return one.equals(other)
    if isinstance(one, list):
        return isinstance(other, list) and len(one) == len(other) and all(map(equal, one, other))
    if isinstance(one, Mapping):
        is_alike = isinstance(other, Mapping) and len(one) == len(other)
        return is_alike and all(key in other and equal(each, other[key]) for key, each in one.items())
    if isinstance(one, Optional):
        return isinstance(other, Optional) and one.has_value == other.has_value and equal(one.value, other.value)
    return bool(one == other) and type(other) is not bool


def compare(one: Any, other: Any) -> int:
    """Return -1, 0 or 1, as the first value is less than, equal to or greater than the second."""
    if type(one) in _NUMBERS and type(other) in _NUMBERS:
        if one != one or other != other:
            raise EvaluationError("NaN values cannot be ordered")
    elif type(one) is not type(other) or type(one) not in _ORDERED:
        raise EvaluationError(NO_OVERLOAD)
    return int(one > other) - int(one < other)


def integer(number: int) -> int:
    """Return a number if it has 64 bits."""
    if not -(2**63) <= number < 2**63:
        raise EvaluationError("integer overflow")
    return number


def unsigned(number: int) -> Uint:
    """Return a number if it has 64 bits and no sign."""
    if not 0 <= number < 2**64:
        raise EvaluationError("unsigned integer overflow")
    return Uint(number)


def nested(value: Any) -> int:
    """Return a surcharge for going through a list or map: 1 for ten values inside it, or for a hundred characters.

    The real server stops long evaluations by its clock. This one has none, so it counts their work.
    """
    return 0 if type(value) in _PLAIN else _count(value, {}) // 10


def _count(value: Any, counted: dict[int, int]) -> int:
    """A list may hold the same list many times. It counts each time, but is gone through once."""
    if type(value) in _PLAIN:
        return len(value) // 10 if isinstance(value, str | bytes) else 0
    if isinstance(value, Optional):
        return _count(value.value, counted)
    if isinstance(value, list | Mapping) and id(value) not in counted:
        counted[id(value)] = len(value) + sum(
            _count(each, counted) for each in (value if isinstance(value, list) else value.values())
        )
    return counted.get(id(value), 0)


def to_json(value: Any) -> Any:
    """Make a JSON value of a result. Raises EvaluationError if there is none."""
    if nested(value) >= CALL_LIMIT:
        raise EvaluationError("the result is too large")
    return _json(value)


def _json(value: Any) -> Any:
    if isinstance(value, list):
        return [_json(each) for each in value]
    if isinstance(value, Mapping) and all(isinstance(key, str) for key in value):
        return {key: _json(each) for key, each in value.items()}
    if isinstance(value, bytes | Uint):
        return b64encode(value).decode() if isinstance(value, bytes) else int(value)
    if type(value) not in _PLAIN or (isinstance(value, float) and value - value != 0):
        raise EvaluationError(f"type conversion error from '{type_of(value)}' to JSON")
    return value
