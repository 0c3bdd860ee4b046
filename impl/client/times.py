"""Times: controllers calculate with seconds since 1970, objects have texts."""

from datetime import UTC, datetime
from functools import lru_cache
from math import modf

MICROS = 1_000_000


def seconds(text: str) -> float:
    """The time of an object's field."""
    return datetime.fromisoformat(text).timestamp()


def timestamp(time: float) -> str:
    """A time as most fields have it: 2026-01-31T12:00:00Z."""
    return f"{_second(_split(time)[0])}Z"


def micro_timestamp(time: float) -> str:
    """A time as Leases have it: 2026-01-31T12:00:00.000000Z."""
    second, micros = _split(time)
    return f"{_second(second)}.{micros:06}Z"


def _split(time: float) -> tuple[int, int]:
    """The second, and the microseconds since then."""
    part, second = modf(time)
    micros = round(part * MICROS)
    return (int(second), micros) if micros < MICROS else (int(second) + 1, 0)


@lru_cache(maxsize=100)
def _second(second: int) -> str:
    return datetime.fromtimestamp(second, UTC).strftime("%Y-%m-%dT%H:%M:%S")


def relative(time: float, now: float) -> float:
    """The time from now on, to the microsecond: equal states have equal times."""
    return round(time - now, 6)
