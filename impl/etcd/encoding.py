"""Encodes values as bytes, for the log and for messages between members.

Each value has exactly one encoding, and any other is rejected. A value is encoded as a letter for its kind, and its content.
Lengths and numbers are varints as in protobuf. A message is encoded as its number, and its fields in order. A field's default
determines its type. (etcd uses protobuf, which accepts fields in any order, repeated fields and unknown ones.)
"""

from collections.abc import Callable
from functools import lru_cache
from typing import Any

from kubeproof.impl.etcd.requests import (
    AlarmMember,
    AlarmRequest,
    ClusterMemberAttrSetRequest,
    ConfChangeContext,
    InternalRaftRequest,
    Member,
)
from kubeproof.impl.protobuf import write_varint
from kubeproof.impl.store.backend import Committed, LeaseRecord
from kubeproof.impl.store.records import KeyValue
from kubeproof.impl.store.requests import (
    CompactionRequest,
    Compare,
    DeleteRangeRequest,
    LeaseCheckpoint,
    LeaseCheckpointRequest,
    LeaseGrantRequest,
    LeaseRevokeRequest,
    PutRequest,
    RangeRequest,
    TxnRequest,
)

MESSAGES: tuple[type[Any], ...] = (
    InternalRaftRequest,
    RangeRequest,
    PutRequest,
    DeleteRangeRequest,
    TxnRequest,
    Compare,
    CompactionRequest,
    LeaseGrantRequest,
    LeaseRevokeRequest,
    LeaseCheckpointRequest,
    LeaseCheckpoint,
    ClusterMemberAttrSetRequest,
    AlarmRequest,
    AlarmMember,
    ConfChangeContext,
    Member,
    Committed,
    KeyValue,
    LeaseRecord,
)
"""The position of a message is its number, so new messages are added at the end."""

_NUMBERS = {message: number for number, message in enumerate(MESSAGES)}
_KINDS = [tuple(type(message._field_defaults.get(name)) for name in message._fields) for message in MESSAGES]
_DEPTH_MAX = 64


class DecodeError(ValueError):
    """The bytes are not the encoding of a value."""


def encode(value: object) -> bytes:
    """Encode a value: messages, tuples, integers, booleans, bytes, text, None."""
    parts = bytearray()
    _put(parts, value)
    return bytes(parts)


def _put(parts: bytearray, value: Any) -> None:
    if isinstance(value, bytes):
        parts += b"b"
        parts += write_varint(len(value))
        parts += value
    elif value is True or value is False:
        parts += b"T" if value else b"F"
    elif isinstance(value, int):
        parts += b"i"
        parts += write_varint(value << 1 if value >= 0 else (~value << 1) | 1)
    elif (number := _NUMBERS.get(type(value))) is not None:
        parts += b"m"
        parts += write_varint(number)
        for each in value:
            _put(parts, each)
    elif type(value) is tuple:
        parts += b"t"
        parts += write_varint(len(value))
        for each in value:
            _put(parts, each)
    elif isinstance(value, str):
        text = value.encode()
        parts += b"s"
        parts += write_varint(len(text))
        parts += text
    elif value is None:
        parts += b"0"
    else:
        raise TypeError(f"{type(value).__name__} has no encoding")


def decode(data: bytes) -> Any:
    """Decode a value. Raises DecodeError unless the bytes are exactly its encoding."""
    reader = _Reader(data)
    value = reader.value(_DEPTH_MAX)
    if reader.place != len(data):
        raise DecodeError(f"{len(data) - reader.place} bytes too many")
    return value


@lru_cache(maxsize=256)
def decode_request(data: bytes) -> InternalRaftRequest:
    """Decode the data of a log entry. Members in one process decode each entry once."""
    value = decode(data)
    if not isinstance(value, InternalRaftRequest):
        raise DecodeError(f"expected InternalRaftRequest, got {type(value).__name__}")
    return value


class _Reader:
    """Reads values from bytes."""

    __slots__ = ("data", "place")

    def __init__(self, data: bytes) -> None:
        self.data = data
        self.place = 0

    def value(self, depth: int) -> Any:
        if depth == 0:
            raise DecodeError("nested too deeply")
        read = _READS.get(self._take(1))
        if read is None:
            raise DecodeError(f"unknown kind at byte {self.place - 1}")
        return read(self, depth - 1)

    def message(self, depth: int) -> Any:
        number = self.varint()
        if number >= len(MESSAGES):
            raise DecodeError(f"unknown message {number}")
        fields = []
        for name, kind in zip(MESSAGES[number]._fields, _KINDS[number], strict=True):
            value = self.value(depth)
            if not _fits(value, kind):
                raise DecodeError(f"{MESSAGES[number].__name__}.{name}: a {type(value).__name__}")
            fields.append(value)
        return MESSAGES[number]._make(fields)

    def tuple(self, depth: int) -> Any:
        return tuple([self.value(depth) for _ in range(self.varint())])

    def number(self, _: int) -> int:
        number = self.varint()
        return ~(number >> 1) if number & 1 else number >> 1

    def bytes(self, _: int) -> Any:
        return self._take(self.varint())

    def text(self, _: int) -> str:
        try:
            return str(self._take(self.varint()), "utf-8")
        except UnicodeDecodeError as error:
            raise DecodeError(str(error)) from error

    def varint(self) -> int:
        number = shift = 0
        byte: int
        while (byte := self._take(1)[0]) >= 0x80:
            number |= (byte & 0x7F) << shift
            shift += 7
        if shift and byte == 0:
            raise DecodeError("a number with more bytes than it needs")
        return number | byte << shift

    def _take(self, count: int) -> Any:
        taken = self.data[self.place : self.place + count]
        if len(taken) != count:
            raise DecodeError("the end is missing")
        self.place += count
        return taken


def _fits(value: object, kind: type) -> bool:
    """Whether a field accepts a value: of its default's type, any message for a message, bytes or an integer for None."""
    if kind is bytes or kind is str or kind is bool:
        return type(value) is kind
    if issubclass(kind, int):
        return type(value) is int
    if kind is tuple:
        return type(value) is tuple
    return type(value) in _NUMBERS if kind is not type(None) else type(value) in (bytes, int)


_READS: dict[bytes, Callable[[_Reader, int], Any]] = {
    b"b": _Reader.bytes,
    b"i": _Reader.number,
    b"m": _Reader.message,
    b"t": _Reader.tuple,
    b"s": _Reader.text,
    b"T": lambda _reader, _depth: True,
    b"F": lambda _reader, _depth: False,
    b"0": lambda _reader, _depth: None,
}
