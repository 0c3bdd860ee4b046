"""Uses the timestamps of an etcd trace to tell a logging problem from a violation of Raft.

Events that are out of order or missing look like bugs to the checker. Missing ones are a real risk, because etcd's logger, zap,
samples by default: after 100 similar lines in a second it keeps only every hundredth. So before a violation is reported,
`Times.review` looks for time going backwards, and for such a burst followed by a gap. Then the input is reported as invalid.
"""

from array import array
from bisect import bisect_right
from collections.abc import Sequence
from datetime import datetime
from itertools import pairwise
from math import isnan, nan

from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, WrongEvent

# zap's default for production, and etcd's: of each second the first hundred lines with the same text, then every hundredth.
SAMPLED_FIRST = 100
# A gap that hides 99 dropped lines is at least this many times as long as a short interval between lines.
_GAP_FACTOR = 50


class Times:
    """The time of each event of a trace in seconds, or NaN if it has none, and its line."""

    def __getitem__(self, at: int) -> float:
        return self._times[at]

    def __init__(self) -> None:
        self._times = array("d")
        self._lines = array("Q")

    def add(self, line: int, time: object) -> None:
        """Record the next event. `time` is the value that the logger has written."""
        self._times.append(time if type(time) is float and time < 1e11 else parse_timestamp(time))
        self._lines.append(line)

    @property
    def are_ordered(self) -> bool:
        return not any(following < time for time, following in pairwise(self._times))

    def count_until(self, line: int) -> int:
        """Return the number of events up to a line."""
        return bisect_right(self._lines, line)

    def review(self, violation: WrongEvent) -> None:
        """Raise CannotBeJudged if the events before a violation are out of order or incomplete."""
        count = self.count_until(violation.line)
        # What comes too early may be the event itself: the next one shows it.
        for at, (time, following) in enumerate(pairwise(self._times[: count + 1]), 1):
            if following < time:
                raise CannotBeJudged(
                    f"expected events in the order of time, but line {self._lines[at]} is older than the event before it; "
                    "kubeproof check --merge orders them"
                )
        self.review_gaps(violation, count)

    def review_gaps(self, violation: WrongEvent, count: int | None = None) -> None:
        """Raise CannotBeJudged if the logger has dropped some of the first `count` events, all if not given."""
        violation.proviso = self.require_unsampled(count) or violation.proviso

    def require_unsampled(self, count: int | None = None) -> str:
        """Raise CannotBeJudged if the logger has dropped some of the first `count` events, all if not given.

        Return a proviso unless the times prove that it does not sample.
        """
        try:
            first = find_sampling_gap(self._times)
        except Unsampled:
            return ""
        if first is not None and (count is None or first < count):
            raise CannotBeJudged(
                f"expected all events, but the logger has dropped some after line {self._lines[first]}: "
                f"{SAMPLED_FIRST} come in a second, then hardly any; switch off its sampling"
            )
        return " (provided that the logger does not sample, which drops events)"


class Unsampled(Exception):
    """Raised when a burst of events is longer than a sampling logger would keep, which proves that sampling is off."""


def find_sampling_gap(times: Sequence[float]) -> int | None:
    """Return the index of the last event before the first gap that sampling has left, or None. Raises Unsampled."""
    first = None
    start = 0
    # Examine one second at a time. `last` is the last event in it that a sampling logger is sure to keep.
    while start < len(times) and not isnan(times[start]):
        end = bisect_right(times, times[start] + 1, start)
        last = start + SAMPLED_FIRST - 1
        if last < end:
            short_interval = sorted(later - earlier for earlier, later in pairwise(times[start : last + 1]))[SAMPLED_FIRST // 10]
            if any(later - earlier <= _GAP_FACTOR * short_interval for earlier, later in pairwise(times[last:end])):
                raise Unsampled
            if first is None and last + 1 < len(times) and times[last + 1] - times[last] > _GAP_FACTOR * short_interval:
                first = last
        start = end
    return first


def parse_timestamp(time: object) -> float:
    """Convert a time in any of zap's formats to seconds since 1970, or to NaN if it is no time."""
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
