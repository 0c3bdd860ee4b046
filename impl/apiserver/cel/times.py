"""Durations and timestamps (cel-spec, "Timestamps and Durations"; Go's package time)."""

import re
from collections.abc import Callable
from datetime import UTC, datetime, timedelta, timezone, tzinfo
from fractions import Fraction
from functools import partial
from zoneinfo import ZoneInfo

from kubeproof.impl.apiserver.cel.functions import PARSES, declare
from kubeproof.impl.apiserver.cel.values import Duration, EvaluationError, Timestamp, integer

SECOND = 10**9
UNITS = {"ns": 1, "us": 10**3, "µs": 10**3, "μs": 10**3, "ms": 10**6, "s": SECOND, "m": 60 * SECOND, "h": 3600 * SECOND}
PART = re.compile(rf"(\d{{1,30}}(?:\.\d{{0,30}})?|\.\d{{1,30}})({'|'.join(UNITS)})", re.ASCII)
DURATION = re.compile(rf"[-+]?(?:0|(?:{PART.pattern})+)", re.ASCII)
TIMESTAMP = re.compile(r"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:[.,](\d+))?(Z|[-+]\d\d:\d\d)", re.ASCII)
EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
SECONDS = range(-62135596800, 253402300800)
"""The years 1 to 9999."""


def parse_duration(text: str) -> Duration:
    """Read a text such as 1h30m."""
    if not DURATION.fullmatch(text):
        raise EvaluationError("type conversion error from 'string' to 'google.protobuf.Duration'")
    nanos = sum(int(Fraction(number) * UNITS[unit]) for number, unit in PART.findall(text))
    return Duration(integer(-nanos if text[0] == "-" else nanos))


def parse_timestamp(text: str) -> Timestamp:
    """Read a time in the format of RFC 3339."""
    found = TIMESTAMP.fullmatch(text)
    try:
        whole = datetime.fromisoformat(found[1] + found[3] if found else "")
    except ValueError:
        raise EvaluationError(f'invalid RFC 3339 timestamp "{text}"') from None
    assert found
    nanos = (whole - EPOCH) // timedelta(seconds=1) * SECOND + int((found[2] or "")[:9].ljust(9, "0"))
    return _timestamp(nanos, found[3] if whole.utcoffset() else "")


def duration_text(value: Duration) -> str:
    """Write a duration in seconds."""
    seconds, nanos = divmod(abs(value.nanos), SECOND)
    return f"{'-' if value.nanos < 0 else ''}{seconds}{_fraction(nanos)}s"


def timestamp_text(value: Timestamp) -> str:
    """Write a time in the format of RFC 3339."""
    whole = _local(value, value.zone).replace(tzinfo=None).isoformat(timespec="seconds")
    return f"{whole}{_fraction(value.nanos % SECOND)}{value.zone or 'Z'}"


def _fraction(nanos: int) -> str:
    return f".{nanos:09}".rstrip("0") if nanos else ""


def _timestamp(nanos: int, zone: str = "") -> Timestamp:
    if nanos // SECOND not in SECONDS:
        raise EvaluationError("timestamp overflow")
    return Timestamp(nanos, zone)


def _zone(name: str) -> tzinfo:
    hours, colon, minutes = name.partition(":")
    if not colon:
        return UTC if name in ("", "UTC") else ZoneInfo(name)
    return timezone(timedelta(hours=int(hours), minutes=-int(minutes) if name[0] == "-" else int(minutes)))


def _local(value: Timestamp, zone: str = "") -> datetime:
    try:
        return (EPOCH + timedelta(microseconds=value.nanos // 1000)).astimezone(_zone(zone))
    except ValueError, KeyError, OSError, OverflowError:
        raise EvaluationError(f"unknown time zone {zone}") from None


def _part(read: Callable[[datetime], int], value: Timestamp, zone: str = "") -> int:
    return read(_local(value, zone))


def _whole(unit: int, value: Duration) -> int:
    return int(Fraction(value.nanos, unit))


_PARTS: dict[str, Callable[[datetime], int]] = {
    "FullYear": lambda time: time.year,
    "Month": lambda time: time.month - 1,
    "Date": lambda time: time.day,
    "DayOfMonth": lambda time: time.day - 1,
    "DayOfWeek": lambda time: time.isoweekday() % 7,
    "DayOfYear": lambda time: time.timetuple().tm_yday - 1,
    "Hours": lambda time: time.hour,
    "Minutes": lambda time: time.minute,
    "Seconds": lambda time: time.second,
    "Milliseconds": lambda time: time.microsecond // 1000,
}

FUNCTIONS = (
    declare("duration(string) -> duration", parse_duration, PARSES),
    declare("timestamp(string) -> timestamp", parse_timestamp, PARSES),
    declare("timestamp(int) -> timestamp", lambda seconds: _timestamp(seconds * SECOND)),
    declare("int(duration) -> int", lambda value: value.nanos),
    declare("int(timestamp) -> int", lambda value: value.nanos // SECOND),
    declare("string(duration) -> string", duration_text),
    declare("string(timestamp) -> string", timestamp_text),
    declare("_+_(duration, duration) -> duration", lambda a, b: Duration(integer(a.nanos + b.nanos))),
    declare("_+_(duration, timestamp) -> timestamp", lambda a, b: _timestamp(a.nanos + b.nanos, b.zone)),
    declare("_+_(timestamp, duration) -> timestamp", lambda a, b: _timestamp(a.nanos + b.nanos, a.zone)),
    declare("_-_(duration, duration) -> duration", lambda a, b: Duration(integer(a.nanos - b.nanos))),
    declare("_-_(timestamp, duration) -> timestamp", lambda a, b: _timestamp(a.nanos - b.nanos, a.zone)),
    declare("_-_(timestamp, timestamp) -> duration", lambda a, b: Duration(integer(a.nanos - b.nanos))),
    *[
        declare(f"timestamp . get{name}({zone}) -> int", partial(_part, read))
        for name, read in _PARTS.items()
        for zone in ("", "string")
    ],
    *[
        declare(f"duration . get{name}() -> int", partial(_whole, UNITS[unit]))
        for name, unit in (("Hours", "h"), ("Minutes", "m"), ("Seconds", "s"), ("Milliseconds", "ms"))
    ],
)
