"""Requests and responses as protobuf messages, which etcd's clients send and receive (rpc.proto, kv.proto).

The fields of the types in requests.py have the order of etcd's files. So the number of a field is its position, except for those
in NUMBERS.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from types import NoneType
from typing import Any, NamedTuple, get_args, get_origin, get_type_hints

from kubeproof.impl.protobuf import as_data, as_integer, read_fields, read_varint, write_field
from kubeproof.impl.store import requests as store

NUMBERS = {
    store.ResponseHeader: {"revision": 3},
    store.Compare: {"range_end": 64},
    store.WatchResponse: {"events": 11},
}
"""Fields whose number is not their position, counted from 1."""

ALTERNATIVES = {
    store.RangeRequest: 1,
    store.PutRequest: 2,
    store.DeleteRangeRequest: 3,
    store.TxnRequest: 4,
    store.RangeResponse: 1,
    store.PutResponse: 2,
    store.DeleteRangeResponse: 3,
    store.TxnResponse: 4,
    store.WatchCreateRequest: 1,
    store.WatchCancelRequest: 2,
    store.WatchProgressRequest: 3,
}
"""Inside another message, these are the only field of a message (RequestOp, ResponseOp, WatchRequest), with this number."""

FIRST_OPERAND = 4
"""The number of the first field in the oneof of Compare. They have the order of CompareTarget."""


def encode(message: Any) -> bytes:
    """Write a message. Fields with their defaults are left out, unless they are the chosen one of a oneof."""
    type_: Any = type(message)
    written = bytearray()
    chosen = FIRST_OPERAND + message.target if type_ is store.Compare else None
    for number, value in zip(_numbers(type_), message, strict=True):
        if type(value) is tuple:
            for element in value:
                written += write_field(number, _plain(element))
        elif value or number == chosen:
            written += write_field(number, _plain(value))
    return bytes(written)


def encode_alternative(message: Any) -> bytes:
    """Write a message as the only field of another one."""
    return write_field(ALTERNATIVES[type(message)], encode(message))


def decode[Message: tuple[Any, ...]](type_: type[Message], data: bytes) -> Message:
    """Read a message. Unknown fields are skipped. Raises ValueError."""
    found: dict[str, Any] = {}
    fields = _fields(type_)
    for number, value in read_fields(data):
        field = fields.get(number)
        if field is None:
            continue
        if not field.is_repeated:
            found[field.name] = field.read(value)
        elif field.is_number:
            found[field.name] = (*found.get(field.name, ()), *map(field.read, _unpacked(value)))
        else:
            found.setdefault(field.name, []).append(field.read(value))
    return type_(**{name: tuple(value) if isinstance(value, list) else value for name, value in found.items()})


def decode_alternative(types: Iterable[Any], data: bytes) -> Any:
    """Read the message that is the only field of another one; None if there is none. Of several the last counts."""
    found = None
    for number, value in read_fields(data):
        for type_ in types:
            if ALTERNATIVES[type_] == number:
                found = decode(type_, as_data(value))
    return found


# ---- fields


class _Field(NamedTuple):
    """A field, and the function that reads its value, or one of its values."""

    name: str
    read: Callable[[int | bytes], Any]
    is_repeated: bool
    is_number: bool


@cache
def _numbers(type_: Any) -> tuple[int, ...]:
    special = NUMBERS.get(type_, {})
    return tuple([special.get(name, position) for position, name in enumerate(type_._fields, 1)])


@cache
def _fields(type_: Any) -> Mapping[int, _Field]:
    hints = get_type_hints(type_)
    return {number: _field(name, hints[name]) for number, name in zip(_numbers(type_), type_._fields, strict=True)}


def _field(name: str, hint: Any) -> _Field:
    is_repeated = get_origin(hint) is tuple
    element = get_args(hint)[0] if is_repeated else hint
    types = [each for each in get_args(element) or (element,) if each is not NoneType]
    return _Field(name, _reader(types), is_repeated, issubclass(types[0], int))


def _reader(types: Sequence[Any]) -> Callable[[int | bytes], Any]:
    type_ = types[0]
    if type_ in ALTERNATIVES:
        return lambda value: decode_alternative(types, as_data(value))
    if issubclass(type_, int):
        return as_integer if type_ is int else lambda value: type_(as_integer(value))
    if type_ is bytes:
        return as_data
    return (lambda value: as_data(value).decode()) if type_ is str else lambda value: decode(type_, as_data(value))


def _unpacked(value: int | bytes) -> Iterator[int]:
    """The numbers in one occurrence of a field: one, or several that are packed into data."""
    if isinstance(value, int):
        yield value
        return
    position = 0
    while position < len(value):
        number, position = read_varint(value, position)
        yield number


def _plain(value: Any) -> int | bytes:
    if value is None:  # an operation of a transaction in which no alternative is set
        return b""
    if isinstance(value, (int, bytes)):
        return value
    if isinstance(value, str):
        return value.encode()
    return encode_alternative(value) if type(value) in ALTERNATIVES else encode(value)
