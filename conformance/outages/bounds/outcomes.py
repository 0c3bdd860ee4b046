"""Follows a schedule through its steps, each of which may succeed, fail or have to wait.

A step of a story has one attempt. One of a procedure is retried, and the later ones wait for it. Where timing decides, both
ways are followed.
"""

from collections.abc import Iterator
from math import inf
from typing import NamedTuple

from kubeproof.conformance.outages.bounds.bounds import Bounds
from kubeproof.conformance.outages.bounds.reconfiguration import Obstacle, list_obstacles
from kubeproof.conformance.outages.inputs.faults import VARIANTS_MAX, Fault, Schedule, list_steps, place_leaders
from kubeproof.conformance.outages.inputs.growth import add_machines
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.steps import Action, Step
from kubeproof.conformance.run.limits import LimitReached


class Refusal(NamedTuple):
    """A step that never succeeds."""

    entry: Fault
    reason: str
    is_certain: bool

    @property
    def step(self) -> Step:
        """The step of its entry."""
        assert self.entry.step
        return self.entry.step


class Outcome(NamedTuple):
    """A schedule with only the steps that succeed, at the times at which they do."""

    schedule: Schedule
    refusals: tuple[Refusal, ...] = ()


def list_outcomes(plane: Plane, schedule: Schedule) -> Iterator[Outcome]:
    """Yield what can become of a schedule, wherever its leaders are. The first has each step that can succeed on time.

    Raises LimitReached.
    """
    plane = add_machines(plane, list_steps(schedule))
    for placed in place_leaders(plane, schedule):
        if not any(map(may_fail, placed)):
            yield Outcome(placed)
            continue
        for number, outcome in enumerate(_follow(plane, Outcome(()), _sort(placed))):
            if number == VARIANTS_MAX:
                raise LimitReached(f"the limit of {VARIANTS_MAX} outcomes of the steps was reached (put more time between them)")
            yield outcome


def may_fail(entry: Fault) -> bool:
    """Whether an entry is a step that needs the consent of etcd, or the API."""
    return entry.step is not None and (entry.step.action.changes_members or entry.step.needs_api)


def _sort(schedule: Schedule) -> Schedule:
    return tuple(sorted(schedule, key=lambda entry: -inf if entry.creates else entry.start))


def _follow(plane: Plane, past: Outcome, rest: Schedule) -> Iterator[Outcome]:
    count = next((number for number, entry in enumerate(rest) if may_fail(entry) and not entry.creates), len(rest))
    past = past._replace(schedule=past.schedule + rest[:count])
    rest = rest[count:]
    if not rest:
        yield past
        return
    entry = rest[0]
    assert entry.step
    # What the procedure has stopped stays so for as long as it waits.
    stuck, others = _postpone(past.schedule, rest, inf) if entry.is_ordered else (past.schedule, rest[1:])
    obstacles = [*_list_obstacles(Bounds(plane, stuck), entry)]
    is_certain = any(obstacle.is_certain for obstacle in obstacles)
    if not is_certain:
        yield from _follow(plane, past._replace(schedule=(*past.schedule, entry)), rest[1:])
    if not obstacles:
        return
    longest = max(obstacles, key=lambda obstacle: (obstacle.end, obstacle.is_certain))
    # The step of a story may clear the way.
    retry = min([longest.end, *[other.start for other in others if other.step and other.start > entry.start]])
    refusals = (*past.refusals, Refusal(entry, longest.reason, is_certain))
    if entry.is_ordered and retry < inf:
        before, later = _postpone(past.schedule, rest, retry)
        yield from _follow(plane, past._replace(schedule=before), later)
    elif entry.is_ordered and not entry.step.ignores_refusal:
        yield from _follow(plane, Outcome(stuck, refusals), others)
    else:
        yield from _follow(plane, past._replace(refusals=refusals), rest[1:])


def _list_obstacles(bounds: Bounds, entry: Fault) -> Iterator[Obstacle]:
    assert entry.step
    if entry.step.action.changes_members:
        yield from list_obstacles(bounds, entry.step, entry.start)
    if entry.step.needs_api:
        for period in bounds.bound_writes(bounds.plane.endpoint):
            if period.start < entry.start < period.end:
                yield Obstacle(f"the step needs the API, but {period.cause}", period.end, is_certain=False)


def _postpone(past: Schedule, rest: Schedule, time: float) -> tuple[Schedule, Schedule]:
    """Move the first of the remaining entries to some time, and with it all that its procedure does later."""
    now = rest[0].start
    starts = {(entry.hosts, entry.start) for entry in rest if entry.step and entry.step.action is Action.START}

    def move(old: float) -> float:
        return time + (old - now)

    def prolong(fault: Fault) -> Fault:
        is_open = fault.is_ordered and fault.step is None and (fault.hosts, fault.end) in starts
        return fault._replace(end=move(fault.end)) if is_open else fault

    moved = [entry._replace(start=move(entry.start), end=move(entry.end)) for entry in rest if entry.is_ordered and time < inf]
    return tuple(map(prolong, past)), _sort((*[entry for entry in rest if not entry.is_ordered], *moved))
