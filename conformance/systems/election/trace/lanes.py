"""Lays out a trace for a time axis: who acts as leader, who holds the lock, and which faults there are.

Times are seconds since the start of the test.
"""

from collections.abc import Iterable, Iterator
from itertools import pairwise
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_blocks
from kubeproof.conformance.run.results.details.check import TimelineBand, TimelineLane, TimelineMark
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.election.trace.changes import Effect, list_changes
from kubeproof.conformance.systems.election.trace.events import Event, Trace, read_trace
from kubeproof.conformance.systems.election.trace.timeline import describe_events, format_seconds

FAULTS = "faults"
LEADERS = "two leaders"


class Period(NamedTuple):
    """What a lane shows for some time, and the line of the event with which that starts."""

    lane: str
    kind: str
    what: str
    begin_ms: int
    end_ms: int
    line: int


def read_lanes(path: str) -> list[TimelineLane]:
    """Return the lanes of a Run, or none if it cannot be read."""
    try:
        return draw_lanes(read_trace(path, read_blocks(path), Limits()))
    except InvalidInput:  # The result says what is wrong with the file.
        return []


def draw_lanes(trace: Trace) -> list[TimelineLane]:
    """Return a lane for each candidate, for the lock, and for the faults and the times with two leaders if there are any."""
    if not trace.events:
        return []
    periods = [*_list_roles(trace), *_list_holders(trace), *_list_outages(trace)]
    candidates = [event.actor for event in trace.events if event.action in ("start", "leading")]
    lanes = {name: TimelineLane(name, [], []) for name in (*candidates, trace.options.lock, FAULTS, LEADERS)}
    for name, lane in lanes.items():
        lane.bands += _join(trace, [period for period in periods if period.lane == name])
    for band in lanes[LEADERS].bands:
        band.what = f"for {format_seconds(1000 * (band.end - band.begin))}"
    for index, event, text in describe_events(trace):
        name, kind = _place_event(event, trace.options.lock)
        if name in lanes:
            lanes[name].marks.append(TimelineMark(event.time_ms / 1000, text, trace.path or "", trace.locate(index), kind))
    return [lane for lane in lanes.values() if lane.bands or lane.marks]


def _place_event(event: Event, lock: str) -> tuple[str, str]:
    """Return the lane and the kind of an event's mark."""
    if event.action == "write":
        return lock, "drawn"
    if event.action in ("outage", "heal", "signal") or event.args.fault:
        return FAULTS, "fault"
    return event.actor, "leader" if event.action in ("leading", "stopped") else "drawn"


def _list_roles(trace: Trace) -> Iterator[Period]:
    """Yield what the candidates do between each two events. A paused one does not act as leader."""
    changes = list_changes(trace)
    lock = trace.options.lock
    leaders: set[str] = set()
    paused: set[str] = set()
    holder = None
    for index, (event, following) in enumerate(pairwise(trace.events)):
        if change := changes.get(index):
            holder = event.actor if change.is_holding else holder if change.effect is Effect.MODIFIES else None
        if event.action == "leading":
            leaders.add(event.actor)
        elif event.ends_work:
            leaders.discard(event.actor)
        if event.args.signal == "SIGSTOP":
            paused.add(event.actor)
        elif event.args.signal == "SIGCONT" or event.ends_process:
            paused.discard(event.actor)

        interval = event.time_ms, following.time_ms, trace.locate(index)
        for actor in paused:
            yield Period(actor, "paused", "paused, and believes that it is leader" if actor in leaders else "paused", *interval)
        for actor in leaders - paused:
            if actor == holder:
                yield Period(actor, "leader", "leader", *interval)
            else:
                yield Period(actor, "former", f"stale leader: acts without the {lock}", *interval)
        if len(leaders - paused) > 1:
            yield Period(LEADERS, "overlap", "", *interval)


def _list_holders(trace: Trace) -> Iterator[Period]:
    """Yield for each write whom the lock names until the next one, before and after its duration has passed."""
    changes = list_changes(trace)
    ends = [*(change.write.time_ms for change in changes.values()), trace.events[-1].time_ms][1:]
    for (index, (write, effect, _)), end_ms in zip(changes.items(), ends, strict=True):
        if write.holder and effect is not Effect.RELEASES:
            expiry_ms = min(write.time_ms + write.duration_ms, end_ms)
            yield Period(trace.options.lock, "held", f"held by {write.holder}", write.time_ms, expiry_ms, trace.locate(index))
            yield Period(trace.options.lock, "expired", "expired", expiry_ms, end_ms, trace.locate(index))


def _list_outages(trace: Trace) -> Iterator[Period]:
    """Yield each outage of a candidate, until it heals or another one replaces it."""
    for index, event in enumerate(trace.events):
        if event.action == "outage":
            own = (later for later in trace.events[index + 1 :] if later.actor == event.actor)
            ending = next((later for later in own if later.action in ("heal", "outage")), trace.events[-1])
            what = f"outage for all {'writes' if event.args.only_writes else 'requests'} of {event.actor}"
            yield Period(FAULTS, "outage", what, event.time_ms, ending.time_ms, trace.locate(index))


def _join(trace: Trace, periods: Iterable[Period]) -> list[TimelineBand]:
    """Return a band for each series of equal periods without a break."""
    bands: list[TimelineBand] = []
    for _, kind, what, begin_ms, end_ms, line in periods:
        if bands and (bands[-1].what, bands[-1].end) == (what, begin_ms / 1000):
            bands[-1].end = end_ms / 1000
        elif begin_ms < end_ms:
            bands.append(TimelineBand(begin_ms / 1000, end_ms / 1000, kind, what, trace.path or "", line))
    return bands
