"""Relates the timestamps in logs to revisions of the store, allowing for clock skew between machines.

Some checks need real time: a 404 has no resourceVersion, and a consistent read must include every write that ended before it
started. But each log has its own clock. So timestamps of two logs prove an order only if they differ by more than a margin:
CLOCKS_DIFFER_S, plus any skew that the order of revisions reveals.

judge.py feeds `Clocks` the requests in revision order. Rules then ask it for the `Window` of a request, the range of revisions
in which that must have taken effect.
"""

from bisect import bisect_left, bisect_right
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import cached_property
from math import inf
from operator import attrgetter
from typing import NamedTuple

from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Request

CLOCKS_DIFFER_S = 3.0
"""Clocks are assumed to differ by no more than this, unless the order of writes proves that they do."""
SERVER_RENEWAL_S = 10.0
"""An API server renews its own Lease and its endpoint at this interval."""
RECONNECTION_S = 60.0
"""A kubelet that has lost its API server sends a request to another within this time."""

_at = attrgetter("at")
_began = attrgetter("began")
_ended = attrgetter("ended")


def measure_seconds_between(begin: str, end: str) -> float | None:
    """Return the seconds between two timestamps in objects, or None if one of them is not a timestamp."""
    try:
        return (datetime.fromisoformat(end) - datetime.fromisoformat(begin)).total_seconds()
    except ValueError, TypeError:
        return None


def format_timestamp(time: float) -> str:
    """Format a time as Kubernetes writes it."""
    try:
        return datetime.fromtimestamp(time, UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    except ValueError, OverflowError:
        return f"{time} s"


@dataclass(slots=True)
class ServerProcess:
    """The times of the first and the last request that a process of an API server has sent to itself."""

    first: float
    last: float
    quiet_since: float
    """The start of the log's last pause before the first."""


@dataclass(slots=True)
class Clock:
    """The clock of one log.

    `is_one` means that the log is known to come from one machine, and `is_mixed` that it is known to come from several.
    `disorder` is the most by which a line is older than an earlier one, as after a step of the clock.
    """

    is_one: bool = False
    is_mixed: bool = False
    disorder: float = 0.0
    earliest: float = 0.0
    latest: float = 0.0
    servers: dict[str, ServerProcess] = field(default_factory=dict)
    """By the uids of their user, in the order in which they appear."""
    kubelets: dict[str, float] = field(default_factory=dict)
    """By the user of each kubelet, the time of its first request."""
    count: int = 0
    """The number of its writes."""
    responses: list[Request] = field(default_factory=list)
    """Ascending by version and by end: each is the first to end of those with its version or a later one."""
    writes: list[Request] = field(default_factory=list)
    """Ascending by version and by start: each is the last to start of those with its version or an earlier one."""

    def list_restarts(self) -> list[float]:
        """Return the times around which a process of an API server has exited, or has replaced one that had.

        An export merges the logs of several servers. A process that sends requests in turns with another has not replaced it.
        """
        times = []
        for process in self.servers.values():
            successor = next((other for other in self.servers.values() if other.first > process.last), None)
            is_one_of_several = len(self.servers) > 1
            if successor and successor.quiet_since >= process.last:
                times += [successor.quiet_since, successor.first]
            elif successor:
                times += [process.last, min(process.last + SERVER_RENEWAL_S, successor.first), successor.first]
            elif is_one_of_several and self.latest > process.last + SERVER_RENEWAL_S + CLOCKS_DIFFER_S:
                times += [process.last, process.last + SERVER_RENEWAL_S]
        return times


class Window(NamedTuple):
    """The range of revisions in which a request took effect: `after` one response, and `before` one write.

    A bound is None if the logs have no such line. For `is_trusting`, see `Clocks.compute_margin`.
    """

    request: Request
    after: Request | None
    before: Request | None
    is_trusting: bool = False

    @property
    def first(self) -> int:
        """The first revision that the store may have had when the request took effect."""
        return self.after.at if self.after else 0

    @property
    def last(self) -> int | None:
        """The last such revision."""
        return self.before.at - 1 if self.before else None


class Moment(Struct, gc=False):
    """Bounds on the time of a change: after the start of one write, and before the end of another. Both may be its own write."""

    after: Request | None
    before: Request | None = None


class Clocks:
    """The clocks of all logs. It takes requests in revision order, which is the order in which the store committed them.

    `shown_s` is the clock skew that this order has proven so far. It may still grow, so violations that depend on times are
    confirmed at the end. `now` is when the latest write started.
    """

    def __init__(self) -> None:
        self.all: list[Clock] = []
        self.now = self.shown_s = 0.0
        self._active: dict[int, Clock] = {}
        self._went_back = False
        self._previous: Request | None = None
        self._moment: Moment | None = None

    def add(self, *, is_one: bool = False) -> int:
        """Add the clock of a log, and return its number."""
        self.all.append(Clock(is_one))
        return len(self.all) - 1

    def take(self, request: Request) -> Request | None:
        """Record a response with a version.

        If a write on the same machine started after it ended, and yet has no later version, return that contradicting write.
        """
        clock = self._active.get(request.clock) or self._active.setdefault(request.clock, self.all[request.clock])
        responses = clock.responses
        writes = clock.writes
        ended = request.ended
        while responses and responses[-1].ended >= ended:
            responses.pop()
        if not responses or responses[-1].at != request.at:
            responses.append(request)
        later = self._note_out_of_order(clock, request) if ended < self.now else None
        if request.is_new:
            began = request.began
            clock.count += 1
            if not writes or began > writes[-1].began:
                writes.append(request)
                if began > self.now:
                    self.now = began
            self._previous = request
            if self._moment:
                self._moment.before = request
                self._moment = None
        return later

    def _note_out_of_order(self, clock: Clock, request: Request) -> Request | None:
        """Handle a response that ended before an earlier revision's write started. That is skew, unless both have one clock."""
        if not self._went_back:
            self.shown_s = max(self.shown_s, self.now - request.ended)
        if not clock.writes or clock.writes[-1].began <= request.ended + clock.disorder:
            return None
        clock.is_mixed = clock.is_mixed or not clock.is_one
        return clock.writes[-1] if clock.is_one else None

    def has_write_since(self, request: Request) -> bool:
        """Whether one of the writes taken so far started after a request did, by its clock."""
        writes = self.all[request.clock].writes
        return bool(writes) and writes[-1].began >= request.began

    def note_reused_versions(self) -> None:
        """Note that versions were issued twice, as after a restore, so that their order says nothing about clocks."""
        self.shown_s = 0.0
        self._went_back = True

    def forget(self, at: int) -> None:
        """Drop the requests before a version."""
        for number, clock in list(self._active.items()):
            for requests in (clock.responses, clock.writes):
                del requests[: bisect_left(requests, at, key=_at)]
            if not clock.responses and not clock.writes:
                del self._active[number]

    def compute_margin(self, clock: int, other: int, *, is_trusting: bool = False) -> float:
        """Return the least difference between times on two clocks that proves their order.

        A log may have the lines of several servers. With `is_trusting`, it counts as one server's until that is disproven.
        """
        own = self.all[clock]
        if clock == other and not own.is_mixed and (own.is_one or is_trusting):
            return min(own.disorder, CLOCKS_DIFFER_S + self.shown_s)
        return CLOCKS_DIFFER_S + self.shown_s

    def precedes(self, first: Request, second: Request, *, is_trusting: bool = False) -> bool:
        """Whether the first request certainly ended before the second one started."""
        return second.began - first.ended > self.compute_margin(first.clock, second.clock, is_trusting=is_trusting)

    def find_window(self, request: Request, *, is_trusting: bool = False) -> Window:
        """Return between which of the requests recorded so far this one took effect."""
        after = before = None
        for number, clock in self._active.items():
            margin = self.compute_margin(number, request.clock, is_trusting=is_trusting)
            index = bisect_left(clock.responses, request.began - margin, key=_ended)
            if index and (after is None or clock.responses[index - 1].at > after.at):
                after = clock.responses[index - 1]
            index = bisect_right(clock.writes, request.ended + margin, key=_began)
            if index < len(clock.writes) and (before is None or clock.writes[index].at < before.at):
                before = clock.writes[index]
        return Window(request, after, before, is_trusting)

    def confirms(self, window: Window) -> bool:
        """Whether a window is right by what is known of the clocks now."""
        request, after, before, is_trusting = window
        pairs = ((after, request), (request, before))
        return all(self.precedes(first, second, is_trusting=is_trusting) for first, second in pairs if first and second)

    def find_common_time(self) -> tuple[float, float]:
        """Return the start and end of the period that the most audit logs cover together. Rotated files do not overlap.

        The log of a server that has exited lacks nothing afterwards.
        """
        last = max((clock.latest for clock in self.all), default=0.0)
        spans = [(clock.earliest, last if clock.latest in self._exits else clock.latest) for clock in self.all if clock.earliest]
        counts = {time: sum(begin <= time <= end for begin, end in spans) for span in spans for time in span}
        most = max(counts.values(), default=0)
        times = [time for time, count in counts.items() if count == most]
        return min(times, default=0.0), max(times, default=0.0)

    @cached_property
    def restarts(self) -> list[float]:
        """The times around which an API server has exited or restarted. It may be used only when all logs are read."""
        return [*self._exits, *[time for clock in self.all for time in clock.list_restarts()]]

    @cached_property
    def _exits(self) -> list[float]:
        return [clock.latest for clock in self.all if clock.kubelets and self._has_exited(clock)]

    def _has_exited(self, clock: Clock) -> bool:
        """Whether a log ends with its server, and was not cut. A kubelet keeps its connection, so only then do most move."""
        end = clock.latest
        others = [other for other in self.all if other is not clock]
        if any(other.earliest > end - SERVER_RENEWAL_S for other in others):
            return False  # That may be its continuation.
        arrivals = [min((other.kubelets.get(user, inf) for other in others), default=inf) for user in clock.kubelets]
        moves = [time < end + RECONNECTION_S for time in arrivals if time > end - CLOCKS_DIFFER_S]
        return 2 * sum(moves) > len(moves)

    def is_near_crash(self, request: Request) -> bool:
        """Whether an API server ended at about that time. The requests that it was serving are in no log."""
        ends = self.restarts + [clock.latest for clock in self.all if clock.servers]
        ends += [process.quiet_since for clock in self.all for process in clock.servers.values()]
        margin = CLOCKS_DIFFER_S + self.shown_s
        return any(request.began - margin <= end <= request.ended + margin for end in ends)

    def bound_change_time(self, write: Request | None) -> Moment:
        """Return when the latest change was made. If no log has its write, the writes before and after it bound the time."""
        if write is not None:
            return Moment(write, write)
        self._moment = self._moment or Moment(self._previous)
        return self._moment

    def is_within(self, seconds: float, begin: Moment, end: Moment) -> bool:
        """Whether the writes around two changes, if the logs have them, confirm that less time has passed between them."""
        first = begin.after
        last = end.before
        return first is None or last is None or last.ended - first.began + self.compute_margin(first.clock, last.clock) < seconds
