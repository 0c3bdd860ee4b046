"""Reads objects in Kubernetes' protobuf format, as JSON values (apimachinery, pkg/runtime/serializer/protobuf).

An object is an envelope with its kind, and a message whose fields have the numbers in types.json. Unknown fields are skipped.
"""

import pickle
from base64 import b64encode
from collections.abc import Callable, Iterator, Mapping
from datetime import datetime, timedelta
from functools import cache, lru_cache
from struct import unpack
from typing import Any

from kubeproof.impl.apiserver.schema.parsing import TOO_DEEP, is_too_deep, parse
from kubeproof.impl.apiserver.schema.types import Field, Type, type_named, type_of
from kubeproof.impl.protobuf import as_data, as_integer, read_fields, read_varint

MAGIC = b"k8s\0"
INTEGERS = {"bool": 64, "int32": 32, "int64": 64}
"""Types that are varints, and the bits that count."""
EPOCH = datetime(1970, 1, 1)
REMEMBERED_SIZES = range(100, 10_000)
"""Structs of so many bytes are read only once: a client sends the same containers and managedFields with each update."""


def parse_protobuf(body: bytes, api_version: str, kind: str) -> Any:
    """The JSON value of a body. The kind is that of an object which does not name its own. Raises ValueError."""
    if not body.startswith(MAGIC):
        raise ValueError("the body does not begin with the prefix of Kubernetes' protobuf format")
    envelope = dict(read_fields(body[len(MAGIC) :]))
    named = {number: _text(value) for number, value in read_fields(as_data(envelope.get(1, b"")))}
    api_version, kind = named.get(1) or api_version, named.get(2) or kind
    type_ = type_of(api_version, kind)
    if type_ is None:
        raise ValueError(f'no kind "{kind}" is registered for version "{api_version}"')
    try:
        value = _value(envelope.get(2, b""), type_)
    except RecursionError:
        raise ValueError(TOO_DEEP) from None
    if kind == "CustomResourceDefinition" and is_too_deep(value):  # Its schema is the only type that contains itself.
        raise ValueError(TOO_DEEP)
    return {"apiVersion": api_version, "kind": kind} | value


def _text(value: int | bytes) -> str:
    """A text in which bytes that are no UTF-8 are replaced."""
    return as_data(value).decode(errors="replace")


# ---- types


@cache
def _numbers(type_: Type) -> Mapping[int, Any]:
    """The fields of a struct by their numbers. An embedded struct is a mapping, too: JSON shows its fields beside the others."""
    found: dict[int, Any] = {}
    for field in type_.fields.values():
        place = found
        for number in field.numbers[:-1]:
            place = place.setdefault(number, {})
        for number in field.numbers[-1:]:
            place[number] = field
    return found


def _read(data: bytes, numbers: Mapping[int, Any], found: dict[str, Any]) -> dict[str, Any]:
    """Add the fields of a message to an object."""
    for number, value in read_fields(data):
        field = numbers.get(number)
        if field is None:
            continue
        if not isinstance(field, Field):
            _read(as_data(value), field, found)
        elif field.name in found and field.type.is_struct:
            _read(as_data(value), _numbers(field.type), found[field.name])
        elif field.type.element is None or field.type.is_message:
            found[field.name] = _value(value, field.type)
        elif field.type.is_map:
            entry = dict(read_fields(as_data(value)))
            found.setdefault(field.name, {})[_text(entry.get(1, b""))] = (
                _value(entry[2], field.type.element) if 2 in entry else None
            )
        else:
            found.setdefault(field.name, []).extend(_elements(value, field.type.element))
    return found


def _elements(value: int | bytes, type_: Type) -> Iterator[Any]:
    """The elements in one occurrence of a list: several numbers may be packed into data."""
    position = 0
    if type_.name not in INTEGERS or isinstance(value, int):
        yield _value(value, type_)
        return
    while position < len(value):
        number, position = read_varint(value, position)
        yield _value(number, type_)


def _value(value: int | bytes, type_: Type) -> Any:
    """The JSON value of a field or an element."""
    if type_.name in INTEGERS:
        number = as_integer(value, INTEGERS[type_.name])
        return bool(number) if type_.name == "bool" else number
    if type_.is_struct and len(as_data(value)) in REMEMBERED_SIZES:
        return pickle.loads(_pickled(value, type_))
    if type_.is_struct:
        return _read(as_data(value), _numbers(type_), {})
    if type_.element is not None:
        return [_value(element, type_.element) for number, element in read_fields(as_data(value)) if number == 1]
    return SCALARS[type_.name](as_data(value))


@lru_cache(maxsize=1024)
def _pickled(data: bytes, type_: Type) -> bytes:
    """A struct in a form of which a copy is made several times as fast as it is read."""
    return pickle.dumps(_read(data, _numbers(type_), {}))


def _time(data: bytes) -> str | None:
    return _moment(data, "seconds")


def _micro_time(data: bytes) -> str | None:
    return _moment(data, "microseconds")


def _moment(data: bytes, precision: str) -> str | None:
    if not data:
        return None
    fields = dict(read_fields(data))
    seconds, nanos = as_integer(fields.get(1, 0), 64), as_integer(fields.get(2, 0), 32)
    try:
        return f"{(EPOCH + timedelta(seconds=seconds, microseconds=nanos // 1000)).isoformat(timespec=precision)}Z"
    except OverflowError:
        raise ValueError(f"malformed protobuf: there is no year for the second {seconds}") from None


def _quantity(data: bytes) -> str:
    return _text(dict(read_fields(data)).get(1, b"0"))


def _int_or_string(data: bytes) -> int | str:
    fields = dict(read_fields(data))
    return _text(fields.get(3, b"")) if fields.get(1) else as_integer(fields.get(2, 0), 32)


def _json(data: bytes) -> Any:
    raw = as_data(dict(read_fields(data)).get(1, b""))
    return parse(raw) if raw else None


def _float(data: bytes) -> float:
    if len(data) != 8:
        raise ValueError("malformed protobuf: expected a number of 64 bits")
    return float(unpack("<d", data)[0])


def _schema(data: bytes) -> Any:
    """A schema. No definition may have a list of schemas, so these are skipped."""
    found = dict(read_fields(data)).get(1)
    return None if found is None else _value(found, type_named("apiextensions.v1.JSONSchemaProps"))


def _schema_or_bool(data: bytes) -> Any:
    fields = dict(read_fields(data))
    return _value(fields[2], type_named("apiextensions.v1.JSONSchemaProps")) if 2 in fields else bool(fields.get(1))


SCALARS: Mapping[str, Callable[[bytes], Any]] = {
    "string": _text,
    "bytes": lambda data: b64encode(data).decode(),
    "Time": _time,
    "MicroTime": _micro_time,
    "Quantity": _quantity,
    "IntOrString": _int_or_string,
    "JSON": _json,
    "FieldsV1": _json,
    "float64": _float,
    "SchemaOrBool": _schema_or_bool,
    "SchemaOrList": _schema,
}
"""Reads values that are no numbers, by the names of their types."""
