"""Measures when a trace has two leaders or none, and finds out whether a driver leads in time once the faults have ended.

No finite trace refutes the theorem `a_candidate_leads`. So it gets a deadline: twice what client-go needs at worst.
"""

from collections.abc import Collection, Iterator
from itertools import groupby, pairwise
from typing import NamedTuple

from kubeproof.conformance.systems.election.trace.events import HARNESS, RIVAL, Event, Timers, Trace

EXITS_MAX = 3
"""A driver that exits so often without a fault, and without becoming leader, does not get there."""


class Span(NamedTuple):
    """The time in which one cause can let two candidates act as leader."""

    start_ms: int
    end_ms: int


class Vacancy(NamedTuple):
    """The time at the end of a trace in which nothing has kept a driver from becoming leader, and yet none has."""

    actor: str
    since_ms: int
    excess_ms: int
    """The delay that would explain it."""
    has_exited: bool = False
    """Whether the driver exits again and again. The time is then that of its last process."""


def compute_patience_s(timers: Timers, duration_ms: int) -> float:
    """Return how long a driver may take to acquire a lock whose record has this duration."""
    longer_s = max(duration_ms / 1000 - timers.lease, 0)
    return 2 * (timers.compute_takeover_s() + longer_s)


def measure_overlap_ms(trace: Trace, excepted: Collection[Span] = ()) -> int:
    """Return for how long two candidates act as leader. A paused one does not. An overlap that touches a span is `excepted`."""
    total_ms = 0
    for is_overlap, group in groupby(_count_leaders(trace), lambda interval: interval[2] > 1):
        intervals = [*group]
        start_ms, end_ms = intervals[0][0], intervals[-1][1]
        if is_overlap and not any(span.start_ms < end_ms and start_ms <= span.end_ms for span in excepted):
            total_ms += end_ms - start_ms
    return total_ms


def measure_leaderless_ms(trace: Trace) -> int:
    """Return for how long no candidate has acted as leader when the trace ends."""
    first_ms = next((event.time_ms for event in trace.events if event.action == "request"), trace.events[0].time_ms)
    ends = [end_ms for _, end_ms, count in _count_leaders(trace) if count]
    return trace.events[-1].time_ms - max([first_ms, *ends])


def _count_leaders(trace: Trace) -> Iterator[tuple[int, int, int]]:
    """Yield the intervals between the events, each with its number of active leaders."""
    leaders: set[str] = set()
    paused: set[str] = set()
    for event, following in pairwise(trace.events):
        if event.action == "leading":
            leaders.add(event.actor)
        elif event.ends_work:
            leaders.discard(event.actor)
        if event.args.signal == "SIGSTOP":
            paused.add(event.actor)
        elif event.args.signal == "SIGCONT" or event.ends_process:
            paused.discard(event.actor)
        yield event.time_ms, following.time_ms, len(leaders - paused)


def find_vacancy(trace: Trace) -> Vacancy | None:
    """Return the vacancy with which a trace ends, if it is too long."""
    obstacles: set[tuple[str, str]] = set()
    """What would keep a candidate from becoming leader, with its actor."""
    connected: dict[str, int] = {}
    """The time of the first request of each running driver."""
    faulty: set[tuple[str, int | None]] = set()
    exits: list[Vacancy] = []
    calm_ms = 0
    duration_ms = 0
    for event in trace.events:
        before = set(obstacles)
        _update_obstacles(obstacles, event)
        if event.action == "request":
            connected.setdefault(event.actor, event.time_ms)
        if event.ends_process and event.actor in connected:
            exits.append(Vacancy(event.actor, connected.pop(event.actor), 1000 * trace.options.timers.retry, has_exited=True))
        if event.action == "write":
            duration_ms = event.duration_ms
        if event.action == "request" and event.args.fault:
            faulty.add((event.actor, event.args.request))
        is_fault = (event.actor, event.args.request) in faulty and event.action != "abandon"
        is_interference = event.action == "signal" or (event.action == "write" and not event.is_of_driver)
        if before != obstacles or is_fault or is_interference:
            calm_ms = event.time_ms
            exits.clear()
    if obstacles:
        return None
    patience_ms = int(1000 * compute_patience_s(trace.options.timers, duration_ms))
    if len(exits) >= EXITS_MAX:
        return exits[-1]
    for actor, connected_ms in connected.items():
        since_ms = max(calm_ms, connected_ms)
        if trace.events[-1].time_ms - since_ms >= patience_ms:
            return Vacancy(actor, since_ms, patience_ms // 2)
    return None


def _update_obstacles(obstacles: set[tuple[str, str]], event: Event) -> None:
    actor = event.actor
    if event.ends_process:
        obstacles -= {(kind, actor) for kind in ("leader", "rival", "pause", "shutdown")}
    elif event.action == "leading":
        obstacles.add(("leader", actor))
    elif event.action == "stopped":
        obstacles.discard(("leader", actor))
    elif event.action == "start" and actor == RIVAL:
        obstacles.add(("rival", actor))
    elif event.action == "outage":
        obstacles.add(("outage", actor))
    elif event.action == "heal":
        obstacles.discard(("outage", actor))
    elif event.args.signal == "SIGTERM":
        obstacles.add(("shutdown", actor))
    elif event.args.signal == "SIGSTOP":
        obstacles.add(("pause", actor))
    elif event.args.signal == "SIGCONT":
        obstacles.discard(("pause", actor))


def measure_delay_ms(trace: Trace, actor: str, start_ms: float, end_ms: float) -> int:
    """Return for how long a candidate or the harness has waited for a processor between two times, at most."""
    total_ms = 0
    for delayed in {actor, HARNESS}:
        for event in trace.events:
            if event.action == "delay" and event.actor == delayed and event.time_ms >= start_ms:
                total_ms += event.args.ms
                if event.time_ms >= end_ms:  # A delay is measured afterwards, so the next one may belong to the interval.
                    break
    return total_ms
