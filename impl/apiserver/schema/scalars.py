"""Checks values that are no lists or structs, and brings them to the form that Go shows (apimachinery, pkg/apis/meta/v1)."""

import re
from base64 import b64decode, b64encode
from collections.abc import Callable, Mapping
from datetime import datetime, timedelta
from functools import lru_cache
from math import isfinite
from typing import Any

from kubeproof.impl.apiserver import quantities
from kubeproof.impl.apiserver.schema.errors import unexpected
from kubeproof.impl.apiserver.schema.parsing import Number

TIME = re.compile(r"(\d{4}-\d\d-\d\dT)(\d\d?)(:\d\d:\d\d)([.,]\d+)?(?:Z|([-+])(\d\d):(\d\d))", re.ASCII)
ZERO_TIME = datetime(1, 1, 1)
SHORT = 50
"""The length below which quantities are remembered."""


def string(value: Any) -> str:
    """A text."""
    if not isinstance(value, str):
        raise unexpected(value, "a string")
    return value


def boolean(value: Any) -> bool:
    """A truth value."""
    if not isinstance(value, bool):
        raise unexpected(value, "true or false")
    return value


def int32(value: Any) -> int:
    """An integer without point and exponent."""
    if type(value) is not int or not -(2**31) <= value < 2**31:
        raise unexpected(value, "an integer of 32 bits")
    return value


def int64(value: Any) -> int:
    """An integer without point and exponent."""
    if type(value) is not int or not -(2**63) <= value < 2**63:
        raise unexpected(value, "an integer of 64 bits")
    return value


def float64(value: Any) -> float:
    """A number. Go shows whole numbers without a point."""
    if isinstance(value, bool) or not isinstance(value, int | float):
        raise unexpected(value, "a number")
    found: float = untyped(value)
    return int(found) if found == int(found) else found


def data(value: Any) -> str:
    """Base64, or a list of the bytes."""
    try:
        if isinstance(value, list):
            return b64encode(bytes(value)).decode()
        return b64encode(b64decode(string(value).replace("\r", "").replace("\n", ""), validate=True)).decode()
    except ValueError, TypeError:
        raise unexpected(value, "base64") from None


def time(value: Any) -> str | None:
    """A time in UTC, without fractions of the second. The first second of the year 1 is none."""
    found = _moment(value)
    return None if found is None else f"{found.isoformat(timespec='seconds')}Z"


def micro_time(value: Any) -> str | None:
    """A time with six digits after the second, no more and no less."""
    fraction = TIME.fullmatch(string(value))
    if fraction is None or len(fraction[4] or "") != 7:
        raise unexpected(value, "a time with microseconds such as 2025-01-31T12:00:00.000000Z")
    found = _moment(value)
    return None if found is None else f"{found.isoformat(timespec='microseconds')}Z"


def _moment(value: Any) -> datetime | None:
    found = TIME.fullmatch(string(value))
    try:
        if found is None:
            raise ValueError
        date, hour, rest, fraction, sign, hours, minutes = found.groups()
        moment = datetime.fromisoformat(f"{date}{hour:0>2}{rest}.{(fraction or '')[1:7]:0<6}")
        if sign:
            offset = timedelta(hours=int(hours), minutes=int(minutes))
            moment += -offset if sign == "+" else offset
    except ValueError, OverflowError:
        raise unexpected(value, "a time such as 2025-01-31T12:00:00Z") from None
    return None if moment == ZERO_TIME else moment


def quantity(value: Any) -> str:
    """A quantity in canonical form, which JSON may also have as a number."""
    text = value.literal if isinstance(value, Number) else str(value)
    try:
        if isinstance(value, str | int | float) and not isinstance(value, bool):
            return (_canonical if len(text) < SHORT else quantities.canonical)(text)
    except ValueError:
        pass
    raise unexpected(value, "a quantity such as 500m or 1Gi")


def amount(value: Any) -> str:
    """The amount of a resource: a quantity that has no parts smaller than a thousandth."""
    return _rounded(quantity(value))


@lru_cache(4096)
def _rounded(text: str) -> str:
    given = quantities.parse(text)
    rounded = given.rounded_up(quantities.MILLI)
    return text if rounded == given else str(rounded)


_canonical = lru_cache(4096)(quantities.canonical)


def int_or_string(value: Any) -> int | str:
    """The number or name of a port, or a number or percentage of pods."""
    return value if isinstance(value, str) else int32(value)


def untyped(value: Any) -> Any:
    """Any JSON value. Integers of more than 64 bits lose their last digits."""
    if isinstance(value, dict):
        return {name: untyped(each) for name, each in value.items()} if value else {}
    if isinstance(value, list):
        return [untyped(each) for each in value]
    if isinstance(value, Number) or (type(value) is int and not -(2**63) <= value < 2**63):
        try:
            if isfinite(found := float(value)):
                return found
        except OverflowError:
            pass
        raise unexpected(value, "a number of 64 bits")
    return value


SCALARS: Mapping[str, Callable[[Any], Any]] = {
    "string": string,
    "bool": boolean,
    "int32": int32,
    "int64": int64,
    "float64": float64,
    "bytes": data,
    "Time": time,
    "MicroTime": micro_time,
    "Quantity": quantity,
    "Amount": amount,
    "IntOrString": int_or_string,
    "JSON": untyped,
    "FieldsV1": untyped,
}
"""The functions by the names of the types."""
