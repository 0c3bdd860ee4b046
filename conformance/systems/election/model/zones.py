"""Symbolic time for the leader election model, by the zones of timed automata.

With realistic durations, such as a lease of 137 seconds, counting every tick gives too many states. But a candidate behaves the
same at every tick between two "marks" of a timer, the readings at which something changes (impl/election/clock.py). So one step
of the real components can stand for the steps from a whole set of readings.

Such a set is a zone, stored as a difference bound matrix (Bengtsson and Yi, "Timed Automata: Semantics, Algorithms and Tools",
2004). The number of zones depends on the ratios of the durations, not on their size. Readings are whole ticks, so exactly the
same states are reached as by counting. model.py calls `build_zone_model` when a duration is long.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain, combinations, pairwise, product
from operator import ge
from typing import Any, NamedTuple

from kubeproof.conformance.explore.plain import (
    GlobalState,
    Move,
    generate_all_successors,
    list_joint_parts,
    make_initial_state,
    take,
)
from kubeproof.conformance.explore.system import Action, Event, Local, Message, Model, Narrated, Property, Step
from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.systems.election.model.candidate import Candidate
from kubeproof.conformance.systems.election.model.narration import narrate
from kubeproof.impl.election.clock import Timer

COMPONENT = "election"
ZONES_MAX = 100_000
"""The greatest number of zones. Beyond it, the verdict is unknown."""

Bounds = tuple[tuple[int, ...], ...]
"""`bounds[i][j]` is the greatest difference of clocks i and j, as tight as the others allow. Clock 0 always reads 0."""


class Zone(NamedTuple):
    """Global states that differ only in how far their timers are between two marks. In `state`, each is at the earlier one."""

    state: GlobalState
    bounds: Bounds


class Clock(NamedTuple):
    """A timer that runs, and the marks between which it is."""

    candidate: int
    timer: Timer
    begin: int
    end: int


class UnchangedTimer(int):
    """Marks the value of a running timer. If the value still has this type after a step, the step has not reset the timer."""


class Span(NamedTuple):
    """The values that a timer may have, for people."""

    least: int
    greatest: int

    def __str__(self) -> str:
        return str(self.least) if self.least == self.greatest else f"{self.least} to {self.greatest}"


# ---- bounds


def tighten(bounds: Iterable[Sequence[int]]) -> Bounds | None:
    """Return the same zone with the tightest bounds, None if it is empty (Floyd-Warshall)."""
    rows = [list(row) for row in bounds]
    for via, onwards in enumerate(rows):
        for row in rows:
            first = row[via]
            for to, rest in enumerate(onwards):
                if first + rest < row[to]:
                    row[to] = first + rest
    return None if any(row[at] < 0 for at, row in enumerate(rows)) else tuple(map(tuple, rows))


def intersect(bounds: Bounds, spans: Iterable[tuple[int, int]]) -> Bounds | None:
    """Return the part of a zone in which each clock is in its span, None if it is empty."""
    rows = [list(row) for row in bounds]
    for clock, (least, greatest) in enumerate(spans, 1):
        rows[clock][0] = min(rows[clock][0], greatest)
        rows[0][clock] = min(rows[0][clock], -least)
    return tighten(rows)


def delay(bounds: Bounds, greatest: Iterable[int]) -> Bounds:
    """Let any time pass until a clock reads its greatest value."""
    reached = tighten([bounds[0], *((most, *row[1:]) for most, row in zip(greatest, bounds[1:], strict=True))])
    assert reached is not None
    return reached


def remap_clocks(bounds: Bounds, sources: Iterable[tuple[int, int]]) -> Bounds:
    """Return the bounds of new clocks. Each source is the old clock that a new one copies, and the ticks to add to it."""
    clocks = [(0, 0), *sources]
    return tuple(tuple(bounds[i][j] + plus - minus for j, minus in clocks) for i, plus in clocks)


def includes(bounds: Bounds, others: Bounds) -> bool:
    """Return whether a zone has all readings of another one."""
    return all(map(ge, chain(*bounds), chain(*others)))


# ---- timers in a state


def get_timer_value(candidate: Candidate, timer: Timer) -> int:
    """Return the value of a timer in the candidate's state."""
    value = getattr(candidate if hasattr(candidate, timer.field) else candidate.elector, timer.field)
    assert isinstance(value, int)
    return value


def replace_timer_value(candidate: Candidate, timer: Timer, value: Any) -> Candidate:
    """Return the candidate with another value for a timer."""
    change = {timer.field: value}
    if hasattr(candidate, timer.field):
        return candidate._replace(**change)
    return candidate._replace(elector=candidate.elector._replace(**change))


def replace_elapsed(state: GlobalState, timers: Iterable[tuple[int, Timer, int]], kind: type[int] = int) -> GlobalState:
    """Return the state with new values of timers, which are given as (candidate, timer, elapsed ticks)."""
    locals_ = list(state.locals)
    for number, timer, ticks in timers:
        candidate = locals_[number]
        assert isinstance(candidate, Candidate)
        locals_[number] = replace_timer_value(candidate, timer, kind(timer.value(ticks)))
    return state._replace(locals=tuple(locals_))


# ---- steps


@dataclass(slots=True)
class Zones:
    """The zones that a model reaches, as a system of one component.

    A step into a zone that lies inside another one leads back to where it began: it reaches nothing new. So all paths are real.
    """

    model: Model
    timers: Callable[[int, Local], Iterable[Timer]]
    """Returns the running timers of a component in a local state."""
    steps: dict[Zone, dict[Event, Step]] = field(default_factory=dict)
    _moves: dict[GlobalState, list[tuple[Action, GlobalState]]] = field(default_factory=dict)
    _ticked: dict[GlobalState, tuple[Action, GlobalState] | None] = field(default_factory=dict)

    def initial(self) -> tuple[Zone]:
        """Return the zone of the model's first state."""
        return (Zone(make_initial_state(self.model), ((0,),)),)

    def events(self, component: int, state: Local) -> Iterable[Event]:  # noqa: ARG002 (there is one)
        """Return what may happen in a zone."""
        if not self.steps:
            self._explore()
        assert isinstance(state, Zone)
        return self.steps[state]

    def step(self, component: int, state: Local, event: Event) -> Step:  # noqa: ARG002 (there is one)
        """Take one of these events."""
        assert isinstance(state, Zone)
        return self.steps[state][event]

    def receive(self, component: int, state: Local, message: Message) -> Step | None:
        """Reject everything: there are no messages between zones."""
        raise AssertionError(f"no message expected by {component} in {state}: {message}")

    def _explore(self) -> None:
        (first,) = self.initial()
        waiting = deque([first])
        reached = {first.state: [first.bounds]}
        while waiting:
            zone = waiting.popleft()
            steps = self.steps[zone] = {}
            for number, (action, after) in enumerate(self.generate_successors(zone)):
                known = reached.setdefault(after.state, [])
                is_new = not any(includes(bounds, after.bounds) for bounds in known)
                if is_new:
                    known.append(after.bounds)
                    waiting.append(after)
                labels = tuple(label for taken in action.taken for label in taken.step.labels)
                steps[Event(self._name_action(action), number)] = Step(after if is_new else zone, labels=labels)
            if len(self.steps) + len(waiting) > ZONES_MAX:
                raise LimitReached(f"limit of {ZONES_MAX:,} zones reached")

    def _name_action(self, action: Action) -> str:
        if any(action.name == joint.name for joint in self.model.joint_events):
            return action.name
        return _name_event(action.name, self.model.component_names[action.component])

    def generate_successors(self, zone: Zone) -> Iterator[tuple[Action, Zone]]:
        """Return what may happen in a zone, and where it leads."""
        state, bounds = zone
        clocks = self.list_clocks(state)
        if state not in self._moves:
            running = replace_elapsed(state, ((clock.candidate, clock.timer, clock.begin) for clock in clocks), UnchangedTimer)
            self._moves[state] = list(generate_all_successors(replace(self.model, joint_events=()), running))
        for action, after in self._moves[state]:
            yield from ((action, reached) for reached in self._split_into_zones(bounds, clocks, after, ticks=0))
        if (still := self._tick(state)) is not None:
            yield still[0], zone
            yield from self._advance_to_marks(zone, clocks)

    def _advance_to_marks(self, zone: Zone, clocks: Sequence[Clock]) -> Iterator[tuple[Action, Zone]]:
        """Let time pass until one or more timers are at their next mark."""
        for due in product((False, True), repeat=len(clocks)):
            # The readings before the last tick. A due timer is one tick short of its mark, and any other at least two.
            spans = [
                (clock.end - 1, clock.end - 1) if is_due else (clock.begin, clock.end - 2)
                for clock, is_due in zip(clocks, due, strict=True)
            ]
            if not any(due) or (bounds := intersect(zone.bounds, spans)) is None:
                continue
            before = replace_elapsed(
                zone.state, ((clock.candidate, clock.timer, least) for clock, (least, _) in zip(clocks, spans, strict=True))
            )
            ticked = self._tick(before)
            assert ticked is not None
            yield from ((ticked[0], reached) for reached in self._split_into_zones(bounds, clocks, ticked[1], ticks=1))

    def _tick(self, state: GlobalState) -> tuple[Action, GlobalState] | None:
        if state not in self._ticked:
            (joint,) = self.model.joint_events
            self._ticked[state] = take(self.model, state, Move(joint.name, tuple(list_joint_parts(joint)), None, joint.costs))
        return self._ticked[state]

    def list_clocks(self, state: GlobalState) -> list[Clock]:
        """Return the timers that run in a state."""
        found = []
        for number, timer in self._generate_timers(state):
            ticks = timer.elapsed(get_timer_value(state.locals[number], timer))  # type: ignore[arg-type]
            marks = next(((begin, end) for begin, end in pairwise((0, *timer.marks)) if ticks < end), None)
            if marks is not None:
                found.append(Clock(number, timer, *marks))
        return found

    def _generate_timers(self, state: GlobalState) -> Iterator[tuple[int, Timer]]:
        for number, local in enumerate(state.locals):
            yield from ((number, timer) for timer in self.timers(number, local))

    def _split_into_zones(self, bounds: Bounds, clocks: Sequence[Clock], after: GlobalState, ticks: int) -> Iterator[Zone]:
        """Return the zones of a state that a step has reached: one for each combination of marks between which timers may be."""
        names = {(old.candidate, old.timer.field): index for index, old in enumerate(clocks, 1)}
        timers = list(self._generate_timers(after))
        # A timer either continues an old clock, or was set by the step, and is then a constant above clock 0.
        sources = []
        for number, timer in timers:
            value = get_timer_value(after.locals[number], timer)  # type: ignore[arg-type]
            runs_on = (number, timer.field) in names and (ticks or isinstance(value, UnchangedTimer))
            sources.append((names[number, timer.field], ticks) if runs_on else (0, timer.elapsed(value)))
        bounds = remap_clocks(bounds, sources)
        # For each timer, the intervals between its marks that the zone overlaps.
        spans = [
            [
                (begin, end - 1)
                for begin, end in pairwise((0, *timer.marks, timer.marks[-1] + bounds[clock][0] + 1))
                if begin <= bounds[clock][0] and -bounds[0][clock] < end
            ]
            for clock, (_, timer) in enumerate(timers, 1)
        ]
        for chosen in product(*spans):
            part = intersect(bounds, chosen)
            if part is None:
                continue
            state = replace_elapsed(after, ((*owned, begin) for owned, (begin, _) in zip(timers, chosen, strict=True)))
            # A timer beyond its last mark changes nothing any more, so its clock is dropped.
            running = [clock for clock, (_, timer) in enumerate(timers, 1) if chosen[clock - 1][0] < timer.marks[-1]]
            part = remap_clocks(part, ((clock, 0) for clock in running))
            if self._tick(state) is not None:
                part = delay(part, (chosen[clock - 1][1] for clock in running))
            yield Zone(state, part)

    def narrate(self, path: Sequence[tuple[tuple[Local, ...], Action]]) -> list[Narrated]:
        """Word each step between zones as the step of the model for which it stands."""
        steps = []
        for (zone,), action in path:
            event = action.taken[0].cause
            assert isinstance(zone, Zone)
            assert isinstance(event, Event)
            assert isinstance(event.argument, int)
            original, _ = [*self.generate_successors(zone)][event.argument]
            steps.append((zone.state.locals, original))
        verbs = {**self.model.verbs, **{joint.name: "time passes" for joint in self.model.joint_events}}
        # Saved paths have the only component of the zone model as their actor.
        return [step._replace(actor=COMPONENT) for step in narrate(verbs, self.model.component_names, steps)]

    def describe(self, zone: Zone) -> str:
        """Return a line with the state of each component, and how far the timers may be."""
        state, bounds = zone
        for clock, running in enumerate(self.list_clocks(state), 1):
            ends = sorted((running.timer.value(-bounds[0][clock]), running.timer.value(bounds[clock][0])))
            locals_ = list(state.locals)
            locals_[running.candidate] = replace_timer_value(locals_[running.candidate], running.timer, Span(*ends))  # type: ignore[arg-type]
            state = state._replace(locals=tuple(locals_))
        described = map(self.model.describe, state.locals)
        return "; ".join(f"{name}: {text}" for name, text in zip(self.model.component_names, described, strict=True))


def build_zone_model(model: Model, timers: Callable[[int, Local], Iterable[Timer]]) -> Model:
    """Return a model whose states are the zones of another one. It has the same properties, witnesses and labels."""
    zones = Zones(model, timers)
    return replace(
        model,
        system=zones,
        component_names=(COMPONENT,),
        budgets={},
        joint_events=(),
        symmetry=None,
        always=tuple(_lift_to_zones(invariant, all) for invariant in model.always),
        sometimes=tuple(_lift_to_zones(witness, any) for witness in model.sometimes),
        may_end=None if model.may_end is None else lambda zone: model.may_end(*zone.state.locals),  # type: ignore[misc]
        describe=zones.describe,
        narrate=zones.narrate,
        verbs={},
    )


def _name_event(name: str, actor: str) -> str:
    return f"{name} by {actor}"


def _lift_to_zones(original: Property, quantifier: Callable[[Iterable[bool]], bool]) -> Property:
    """Return a property of the states in a zone. It must not depend on how far timers are between two marks."""

    def holds(zone: Zone) -> bool:
        locals_ = zone.state.locals
        return quantifier(original.holds(*chosen) for chosen in combinations(locals_, original.components or len(locals_)))

    return replace(original, holds=holds, components=1)
