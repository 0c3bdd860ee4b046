"""The clocks of machines: how much they differ, and what times therefore prove."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from kubeproof.conformance.systems.kubernetes.logs.facts import Shown, Write

CLOCKS_DIFFER_S = 3.0
"""Clocks are assumed to differ by no more than this, unless the order of writes shows that they do."""
UNKNOWN_CLOCK = 0
"""Of a log whose lines are in no order. Clocks of servers are positive. One log may have lines of several servers, so that only
clients have clocks that are known to be the same: these are negative."""


def seconds_between(begin: str, end: str) -> float:
    """The time from `begin` to `end`, 0 if one of them is not a time."""
    try:
        return (datetime.fromisoformat(end) - datetime.fromisoformat(begin)).total_seconds()
    except (ValueError, TypeError):
        return 0.0


@dataclass(slots=True)
class Between:
    """When a change was made that only a watch shows: between two writes. None if the logs have none."""

    after: Write | None
    before: Write | None = None


Moment = Write | Between


class Clocks:
    """Takes all writes in the order of their versions, which is the order in which they happened."""

    def __init__(self) -> None:
        self.mixed = {UNKNOWN_CLOCK}
        """Clocks that are not one: their logs have lines of several servers."""
        self._latest: dict[int, str] = {}
        """When the last write of each clock began."""
        self._last = ""
        self._went_back = False
        self._ahead: dict[tuple[int, int], float] = {}
        """By how much the first clock is ahead of the second one, at least."""
        self._previous: Write | None = None
        self._moment: Between | None = None
        """That of the changes after the previous write whose own writes no log has."""

    @property
    def has_times(self) -> bool:
        """Whether there were any writes."""
        return bool(self._latest)

    def take(self, write: Write) -> None:
        """Compare the times of a write with those of earlier ones."""
        clock, began, ended = write.clock, write.began, write.ended
        self._previous = write
        if self._moment:
            self._moment.before, self._moment = write, None
        latest = self._latest.get(clock, "")
        if ended < self._last:
            self._compare(write)
        if began > latest:
            self._latest[clock] = began
            if began > self._last:
                self._last = began
        elif ended < latest:
            self.mixed.add(clock)

    def _compare(self, write: Write) -> None:
        """A write that is answered before an earlier one has begun shows that clocks differ."""
        if self._went_back:
            return
        for clock, began in self._latest.items():
            if began > write.ended:
                ahead = max(self._ahead.get((clock, write.clock), 0), seconds_between(write.ended, began))
                self._ahead[clock, write.clock] = ahead

    def go_back(self) -> None:
        """Versions were given out twice, so that their order is not that of the writes."""
        self._ahead, self._went_back = {}, True

    def is_later(self, time: str, clock: int, than: str, than_clock: int) -> bool:
        """Whether the first time is certainly later than the second one."""
        return time > than and seconds_between(than, time) > self._difference(clock, than_clock)

    def moment(self, change: Write | Shown) -> Moment:
        """When the latest change was made. Watches do not show it, but the writes before and after it do."""
        if isinstance(change, Write):
            return change
        self._moment = self._moment or Between(self._previous)
        return self._moment

    def is_within(self, seconds: float, begin: Moment, end: Moment) -> bool:
        """Whether less has passed between two changes. Servers' times can show that it was more."""
        first = begin.after if isinstance(begin, Between) else begin
        last = end.before if isinstance(end, Between) else end
        if first is None or last is None:
            return True
        return seconds_between(first.began, last.ended) + self._difference(first.clock, last.clock) < seconds

    def _difference(self, clock: int, other: int) -> float:
        """The most by which the first clock may be ahead of the second one."""
        assumed = 0 if clock == other < UNKNOWN_CLOCK else CLOCKS_DIFFER_S
        return assumed + self._ahead.get((clock, other), 0)
