"""Reads the times of the recorded logs. It shares no code with `check`, whose tests cut the logs at these times."""

import re
from collections.abc import Iterator
from pathlib import Path

DAY_S = 86_400
_CLOCK = re.compile(r"(\d\d):(\d\d):(\d\d(?:\.\d+)?)")
_HEADER_LENGTH = 60


def move_near(time: float, near: float) -> float:
    """Return the same time of day on the day that is closest to `near`. klog writes no year."""
    return time + round((near - time) / DAY_S) * DAY_S


def read_lines(log: Path, start: float) -> Iterator[tuple[float, str]]:
    """Yield each line with its Unix time. A line without one has that of the previous line, or else of the first that has one.

    If none has, the process has ended before its logger started, and all have the time `start`.
    """
    lines = log.read_text().splitlines(keepends=True)
    # A lost audit event is quoted with the time of its request, which may be minutes earlier.
    clocks = [None if " AUDIT: " in line else _CLOCK.search(line, 0, _HEADER_LENGTH) for line in lines]
    latest = next(filter(None, clocks), None)
    if latest is None:
        yield from ((start, line) for line in lines)
        return
    for line, clock in zip(lines, clocks, strict=True):
        latest = clock or latest
        hours, minutes, seconds = map(float, latest.groups())
        yield move_near(hours * 3600 + minutes * 60 + seconds, start), line
