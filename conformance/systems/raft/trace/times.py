"""When events were logged: whether a trace is in order, and whether its logger has dropped some."""

from __future__ import annotations

from array import array
from bisect import bisect_right
from collections.abc import Sequence
from datetime import datetime
from itertools import pairwise
from math import isnan, nan

from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, Violation

# zap's default for production, and etcd's: of each second the first hundred lines with the same text, then every hundredth.
SAMPLED_FIRST = 100
# Between two lines of which ninety-nine others were dropped goes at least so many times what goes between quick ones.
_WIDE = 50


class Times:
    """The times of a trace's events in seconds, not a number where there is none, and their lines."""

    def __getitem__(self, at: int) -> float:
        return self._times[at]

    def __init__(self) -> None:
        self._times = array("d")
        self._lines = array("Q")

    def add(self, line: int, time: object) -> None:
        """The next event: `time` is what the logger has written."""
        self._times.append(time if type(time) is float and time < 1e11 else seconds(time))
        self._lines.append(line)

    def review(self, violation: Violation) -> None:
        """Raise CannotBeJudged if the events before it are not in order, or not all there."""
        count = bisect_right(self._lines, violation.line)
        # What comes too early may be the event itself: the next one shows it.
        for at, (time, following) in enumerate(pairwise(self._times[: count + 1]), 1):
            if following < time:
                raise CannotBeJudged(
                    f"expected events in the order of time, but line {self._lines[at]} is older than the event before it; "
                    "kubeproof check --merge orders them"
                )
        self.review_gaps(violation, count)

    def review_gaps(self, violation: Violation, count: int | None = None) -> None:
        """Raise CannotBeJudged if the logger has dropped some of the first `count` events, all if not given."""
        try:
            first = first_dropped(self._times)
        except Unsampled:
            return
        if first is not None and (count is None or first < count):
            raise CannotBeJudged(
                f"expected all events, but the logger has dropped some after line {self._lines[first]}: "
                f"{SAMPLED_FIRST} come in a second, then hardly any; switch off its sampling"
            )
        violation.proviso = " (provided that the logger does not sample, which drops events)"


class Unsampled(Exception):
    """More events follow each other quickly than a logger that samples leaves."""


def first_dropped(times: Sequence[float]) -> int | None:
    """The last event before a gap that sampling has left, None if there is none; raises Unsampled."""
    first = None
    begin = 0
    while begin < len(times) and not isnan(times[begin]):
        end = bisect_right(times, times[begin] + 1, begin)
        last = begin + SAMPLED_FIRST - 1
        if last < end:
            quick = sorted(later - earlier for earlier, later in pairwise(times[begin : last + 1]))[SAMPLED_FIRST // 10]
            if any(later - earlier <= _WIDE * quick for earlier, later in pairwise(times[last:end])):
                raise Unsampled
            if first is None and last + 1 < len(times) and times[last + 1] - times[last] > _WIDE * quick:
                first = last
        begin = end
    return first


def seconds(time: object) -> float:
    """Seconds since 1970, of any of zap's formats; not a number if it is none."""
    if isinstance(time, str):
        try:
            return datetime.fromisoformat(time).timestamp()
        except ValueError:
            return nan
    if not isinstance(time, (int, float)):
        return nan
    for unit in (1e17, 1e14, 1e11):  # nano-, micro-, milliseconds
        if time > unit:
            return time / (unit / 1e8)
    return float(time)
