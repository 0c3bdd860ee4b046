"""Periods in which something may be unavailable, and the few operations from which all bounds are built."""

from bisect import bisect_right, insort
from collections.abc import Iterable, Sequence
from itertools import groupby
from math import inf
from operator import attrgetter, itemgetter
from typing import NamedTuple


class Period(NamedTuple):
    """Seconds since the start of a failure. `end` is infinite for what never recovers."""

    start: float
    end: float
    cause: str = ""

    @property
    def length(self) -> float:
        """Its seconds."""
        return self.end - self.start

    def extend(self, seconds: float) -> Period:
        """Return the period with a later end."""
        return Period(self.start, self.end + seconds, self.cause)


NO_OUTAGE = Period(0.0, 0.0)
_get_start = attrgetter("start")
_get_end = attrgetter("end")


def unite(periods: Iterable[Period]) -> list[Period]:
    """Join the periods that overlap, each under the cause of its longest part."""
    united: list[Period] = []
    longest = 0.0
    for period in sorted(periods, key=_get_start):
        start, end, cause = period
        if not united or start > united[-1].end:
            united.append(period)
            longest = end - start
        elif end > united[-1].end:
            united[-1] = Period(united[-1].start, end, cause if end - start > longest else united[-1].cause)
            longest = max(longest, end - start)
    return united


def find_overlaps(parts: Sequence[Iterable[Period]], count: int) -> list[Period]:
    """Return the periods in which at least `count` of the parts are unavailable."""
    periods = [period for part in parts for period in unite(part)]
    overlaps = []
    current: list[tuple[float, int]] = []  # The last to end comes first.
    for start, numbers in groupby(sorted((own.start, number) for number, own in enumerate(periods)), itemgetter(0)):
        for _, number in numbers:
            insort(current, (-periods[number].end, number))
        del current[count:]
        decisive = periods[current[-1][1]]
        if len(current) == count and decisive.end > start:
            overlaps.append(decisive._replace(start=start))
    return unite(overlaps)


def intersect(parts: Sequence[Iterable[Period]]) -> list[Period]:
    """Return the periods in which all of some parts are unavailable."""
    return find_overlaps(parts, len(parts))


def subtract(periods: Iterable[Period], gaps: Iterable[Period]) -> list[Period]:
    """Return the parts of some periods that are in none of the gaps."""
    parts = [*periods]
    for gap in gaps:
        before = [part._replace(end=min(part.end, gap.start)) for part in parts if part.start < gap.start]
        after = [part._replace(start=max(part.start, gap.end)) for part in parts if part.end > gap.end]
        parts = before + after
    return unite(parts)


def drop_past(periods: Iterable[Period]) -> list[Period]:
    """Return what is left of some periods at the start of a failure."""
    return unite(period._replace(start=max(0.0, period.start)) for period in periods if period.end >= 0)


def finish_work(start: float, seconds: float, interruptions: Iterable[Period]) -> Period:
    """Return the period until some work is done that starts anew after each interruption, with the cause of the last one."""
    work = Period(start, start + seconds)
    for interruption in unite(interruptions):
        if interruption.start <= work.end and interruption.end > start and work.end < inf:
            work = Period(start, interruption.end + seconds, interruption.cause)
    return work


class Work:
    """Answers `finish_work` for many starts, each in logarithmic time."""

    def __init__(self, seconds: float, interruptions: Iterable[Period]) -> None:
        self._seconds = seconds
        self._blocked: list[Period] = []
        """The interruptions, joined where the work does not fit between them."""
        for interruption in unite(interruptions):
            if self._blocked and interruption.start <= self._blocked[-1].end + seconds:
                self._blocked[-1] = interruption._replace(start=self._blocked[-1].start)
            else:
                self._blocked.append(interruption)

    def finish(self, wait: Period) -> Period:
        """Return a period extended until the work is done, which starts at its end."""
        number = bisect_right(self._blocked, wait.end, key=_get_end)
        for blocked in self._blocked[number : number + 1]:
            if blocked.start <= wait.end + self._seconds:
                return Period(wait.start, blocked.end + self._seconds, blocked.cause)
        return wait.extend(self._seconds)


def find_longest(periods: Iterable[Period]) -> Period:
    """Return the first of the longest periods."""
    return max(periods, key=lambda period: period.length, default=NO_OUTAGE)


def format_seconds(seconds: float) -> str:
    """Return a time for a sentence."""
    return f"{round(seconds, 1):g} s"


def format_excess(seconds: float, limit: float) -> str:
    """Return a time that exceeds a limit, with enough digits to tell it from the limit."""
    shown = max(limit, round(limit, 1))
    digits = next((digits for digits in (1, 2, 3) if round(seconds, digits) > shown), 3)
    return f"{round(seconds, digits):g} s"


def format_latency(seconds: float) -> str:
    """Return a short time for a sentence, without rounding it."""
    return f"{seconds:g} s" if seconds >= 1 else f"{1000 * seconds:g} ms"


def format_share(share: float) -> str:
    """Return a share of requests for a sentence."""
    return f"{max(0.01, share):.0%}"
