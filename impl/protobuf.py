"""Protobuf's wire format: the fields of a message by their numbers (protobuf.dev/programming-guides/encoding)."""

import struct
from collections.abc import Iterator

VARINT, FIXED64, DATA, FIXED32 = 0, 1, 2, 5

# ---- reading


def read_fields(data: bytes) -> Iterator[tuple[int, int | bytes]]:
    """The numbers and values of a message's fields. Numbers of a fixed size are data. Raises ValueError."""
    position = 0
    while position < len(data):
        tag, position = read_varint(data, position)
        number, wire_type = tag >> 3, tag & 7
        if not number:
            raise ValueError("malformed protobuf: a field has the number 0")
        value: int | bytes
        if wire_type == VARINT:
            value, position = read_varint(data, position)
        elif wire_type in (DATA, FIXED32, FIXED64):
            size, position = read_varint(data, position) if wire_type == DATA else (4 if wire_type == FIXED32 else 8, position)
            value, position = data[position : position + size], position + size
        else:
            raise ValueError(f"malformed protobuf: wire type {wire_type}")
        if position > len(data):
            raise ValueError("malformed protobuf: unexpected end")
        yield number, value


def read_varint(data: bytes, position: int) -> tuple[int, int]:
    """A number of 64 bits, and the position behind it."""
    value = 0
    for shift in range(0, 70, 7):
        if position >= len(data):
            raise ValueError("malformed protobuf: unexpected end")
        byte = data[position]
        position += 1
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            return value & 2**64 - 1, position
    raise ValueError("malformed protobuf: a number has more than 64 bits")


def as_data(value: int | bytes) -> bytes:
    """The value of a field that is a text, bytes or a message."""
    if isinstance(value, int):
        raise ValueError("malformed protobuf: expected data, found a number")
    return value


def as_integer(value: int | bytes, bits: int = 64) -> int:
    """The value of a field that is a signed number."""
    if isinstance(value, bytes):
        raise ValueError("malformed protobuf: expected a number, found data")
    number = value % (1 << bits)
    return number - (1 << bits) if number >> (bits - 1) else number


# ---- writing


def write_field(number: int, value: int | bytes) -> bytes:
    """A field with a number or data."""
    if isinstance(value, int):
        return write_varint(number << 3 | VARINT) + write_varint(value & 2**64 - 1)
    return write_varint(number << 3 | DATA) + write_varint(len(value)) + value


def write_double(number: int, value: float) -> bytes:
    """A field with a floating-point number."""
    return write_varint(number << 3 | FIXED64) + struct.pack("<d", value)


def write_varint(value: int) -> bytes:
    """Encode a number that is not negative, in seven bits a byte."""
    if value < 0x80:
        return bytes((value,))
    written = bytearray()
    while value >= 0x80:
        written.append(value & 0x7F | 0x80)
        value >>= 7
    written.append(value)
    return bytes(written)


def varint_size(value: int) -> int:
    """Return the length of `write_varint(value)`."""
    return max(1, (value.bit_length() + 6) // 7)
