"""Turns the furthest runs of a search into a finding: the event that none of them can explain, the guards, and the values."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import NamedTuple

from kubeproof.conformance.run.reading.format import TraceFinding
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Evidence, FailedGuard
from kubeproof.conformance.run.results.details.proof import SpecificationState
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.validation.evaluation.initial import Start, list_starts
from kubeproof.conformance.validation.evaluation.matching import Matcher, Move, Run
from kubeproof.conformance.validation.evaluation.tables import Cell, Place, Undecided
from kubeproof.conformance.validation.evaluation.trace import Trace
from kubeproof.conformance.validation.events import FOLLOWS as FOLLOWS
from kubeproof.conformance.validation.events import Event, Header, Wording
from kubeproof.conformance.validation.explanation.obstacles import (
    Obstacle,
    explain_property,
    find_culprits,
    find_obstacle,
    format_call,
    format_cell,
    format_value,
)
from kubeproof.conformance.validation.explanation.wording import word_rejection
from kubeproof.conformance.validation.search.depth_first import Outcome
from kubeproof.models.logic.formulas import Symbol
from kubeproof.models.logic.specification import Property

STEPS_REPLAYED_MAX = 100_000
"""Further runs are not examined after so many steps."""
STARTS_MAX = 100
STEPS_SHOWN = 8
CELLS_SHOWN = 40
CAUSES_SHOWN = 3
OBSTACLES_SHOWN = 5


class Unexplained(Exception):
    """The furthest runs can be continued, since their search was stopped."""


class _Stop(NamedTuple):
    """An event at which a run ends."""

    run: Run
    event: Event | Header
    obstacle: Obstacle
    can_wait: bool = False
    """Whether an event of another log might remove the obstacle."""


def explain_rejection(trace: Trace, outcome: Outcome, properties: Sequence[Property]) -> tuple[TraceFinding, CheckDetails]:
    """Return the finding, and the last states before it. Raises InvalidInput if the constants contradict an axiom."""
    if not outcome.furthest:
        reason = explain_missing_start(trace)
        return _make_finding(trace, trace.origin, Obstacle("", reason), []), CheckDetails(accepted=0)
    runs = outcome.furthest[: 1 + STEPS_REPLAYED_MAX // trace.length]
    searched = outcome.projection or trace
    if outcome.projection:
        properties = ()
    stops = [stop for run in runs for stop in _list_stops(searched, run, properties, outcome.blocked)]
    if not stops:
        raise Unexplained
    stops.sort(key=lambda stop: (not stop.obstacle.property, stop.can_wait, -stop.obstacle.progress))
    main = stops[0]
    replay = _Replay(searched, main.run, ())
    evidence = replay.list_causes(main.obstacle, in_words=trace.origin.wording is not None)
    if trace.origin.wording is None:
        evidence += _list_other_obstacles(stops, len(runs))
    details = CheckDetails(accepted=outcome.events, states=replay.tabulate(main.obstacle))
    return _make_finding(trace, main.event, main.obstacle, evidence), details


def explain_minority(trace: Trace, event: Event, reason: str) -> TraceFinding:
    """Return the finding for an event that names a set which is no majority."""
    return _make_finding(trace, event, Obstacle(event.action or "", reason), [])


def explain_missing_start(trace: Trace) -> str:
    """Return why a trace has no initial state. Raises InvalidInput if the reason is an axiom."""
    start = max(islice(list_starts(trace), STARTS_MAX), key=lambda start: not all(broken.is_axiom for broken in start.broken))
    names = ", ".join(dict.fromkeys(condition.name for condition in start.broken))
    values = find_culprits(start, start.broken[0].formula, {}).text if start.is_refuted else ""
    if values:
        names += f": {values}"
    if start.constants:
        names += f"; to add an element for {' and '.join(symbol.name for symbol, _ in start.constants)}, list it under `sorts`"
    if start.broken and all(condition.is_axiom for condition in start.broken):
        raise InvalidInput(
            trace.origin.file, trace.origin.line, f"expected elements and constants that satisfy the axiom {names}"
        )
    if not names:
        return "no initial state has the properties"
    return f"no initial state has these values: they contradict the initial condition {names}"


def _make_finding(trace: Trace, event: Event | Header, obstacle: Obstacle, more: list[Evidence]) -> TraceFinding:
    places = [event.file] if len(trace.logs) > 1 else []
    if event.line is not None:
        places.append(f"line {event.line}")
    if event.label:
        places.append(event.label)
    wording = trace.origin.wording or Wording()
    what = news = obstacle.describe()
    cause = ""
    if isinstance(event, Event) and event.says:
        what = news = word_rejection(trace.spec.name, wording, event, obstacle)
    elif obstacle.call:
        news = f"the specification {trace.spec.name} rejects {obstacle.call}"
        cause = shortened(obstacle.reason)
    message = ": ".join(filter(None, (", ".join(places), what)))
    guard = FailedGuard(trace.spec.name, obstacle.action, obstacle.guard) if obstacle.guard else None
    evidence = [Evidence(event.file, event.line, _label(event, what)), *more]
    advice = wording.advice.get(obstacle.guard, "")
    return Finding(
        obstacle.property or FOLLOWS,
        message,
        evidence=evidence,
        guard=guard,
        advice=advice,
        cause=cause,
        sentence=_label(event, news),
    )


def _label(event: Event | Header, text: str) -> str:
    return f"{event.label}: {text}" if event.label else text


def _list_stops(trace: Trace, run: Run, properties: Sequence[Property], blocked: Move | None) -> Iterator[_Stop]:
    replay = _Replay(trace, run, properties)
    if run.last is None and (violated := replay.start.insist(replay.matcher.monitor.check_state)):
        yield _Stop(run, trace.origin, explain_property(replay.start, violated[0])._replace(call="the initial state"))
        return
    rests = run.list_rests(trace)
    if blocked is not None:
        if obstacle := find_obstacle(replay.matcher, blocked.pin(trace)):
            if blocked.observation is None:
                obstacle = obstacle._replace(call=f"hidden step {obstacle.call} before this event")
            yield _Stop(run, (blocked.observation or rests[0][0]).event, obstacle)
        return
    for rest in rests:
        if obstacle := find_obstacle(replay.matcher, rest[0]):
            others = {observation.action for other in rests if other is not rest for observation in other}
            can_wait = any(action is None or not action.updates.keys().isdisjoint(obstacle.symbols) for action in others)
            yield _Stop(run, rest[0].event, obstacle, can_wait)


def _list_other_obstacles(stops: Sequence[_Stop], runs: int) -> Iterator[Evidence]:
    """Yield what stops the other logs, and the other guards that fail in the furthest states."""

    def identify(stop: _Stop) -> tuple[object, ...]:
        return id(stop.event), stop.obstacle.guard, stop.obstacle.property, stop.obstacle.symbols

    counts = Counter(map(identify, stops))
    examples = {identify(stop): stop for stop in reversed(stops)}
    for key in [*counts][1 : OBSTACLES_SHOWN + 1]:
        _, event, obstacle, _ = examples[key]
        if event is stops[0].event:
            yield Evidence(event.file, None, f"in {counts[key]} of {runs} furthest states instead: {obstacle.describe()}")
        else:
            yield Evidence(event.file, event.line, _label(event, f"also impossible: {obstacle.describe()}"))


class _Replay:
    """A run, taken again with all symbols."""

    def __init__(self, trace: Trace, run: Run, properties: Sequence[Property]) -> None:
        self.start: Start = next(
            start for start in list_starts(replace(trace, initial=trace.initial.extend(run.initial))) if not start.broken
        )
        self.matcher = Matcher(self.start, properties)
        self.moves = run.list_moves()
        self._marks = []
        """The length of the trail before each move, and after the last."""
        state = self.start.state
        for move in self.moves:
            self._marks.append(len(state.trail))
            if move.action:
                self.start.insist(partial(self._take, move))
        self._marks.append(len(state.trail))

    def _take(self, move: Move) -> None:
        assert move.action is not None
        writes = self.matcher.transitions[move.action].list_writes(*move.arguments)
        for table, place, _ in writes:
            table.peek(place)  # It may read an open value, which must happen before anything changes.
        self.start.state.write(writes)

    def list_causes(self, obstacle: Obstacle, *, in_words: bool) -> list[Evidence]:
        """Return the last steps that have written the values at fault. `in_words` selects what their events say."""
        unexplained = {*obstacle.cells}
        causes = []
        for number in reversed(range(len(self.moves))):
            move = self.moves[number]
            changes = self.start.state.trail[self._marks[number] : self._marks[number + 1]]
            written = {(table.symbol, place): new for table, place, _, new in changes if (table.symbol, place) in unexplained}
            if written and move.action:
                unexplained -= written.keys()
                values = ", ".join(
                    f"{format_cell(symbol.name, place)} to {format_value(new)}" for (symbol, place), new in written.items()
                )
                what = f"{_describe_move(move)} sets {values}"
                event = move.observation.event if move.observation else None
                if in_words:
                    what = event.says if event else ""
                cause = Evidence(event.file, event.line, _label(event, what)) if event else Evidence(None, None, what)
                if what and cause not in causes:
                    causes.append(cause)
        return causes[:CAUSES_SHOWN][::-1]

    def tabulate(self, obstacle: Obstacle) -> list[SpecificationState]:
        """Return the last states, with the values at fault and those that have changed. This undoes their steps."""
        state = self.start.state
        first = max(0, len(self.moves) - STEPS_SHOWN)
        changed = [
            (table.symbol, place) for table, place, _, _ in state.trail[self._marks[first] :] if table is not state.decisions
        ]
        cells: list[Cell] = [*dict.fromkeys([*obstacle.cells, *reversed(changed)])][:CELLS_SHOWN]
        states = []
        for number in range(len(self.moves), first - 1, -1):
            state.undo(self._marks[number])
            values = {format_cell(symbol.name, place): self._show(symbol, place) for symbol, place in cells}
            step = ""
            if number:
                move = self.moves[number - 1]
                step = _describe_move(move)
                if move.observation:
                    event = move.observation.event
                    step = f"{event.label or f'line {event.line}'}: {step}"
            states.append(SpecificationState(step, values))
        return states[::-1]

    def _show(self, symbol: Symbol, place: Place) -> bool | str:
        try:
            value = self.start.state.tables[symbol][place]
        except Undecided:
            return "?"
        return value if isinstance(value, bool) else format_value(value)


def _describe_move(move: Move) -> str:
    if move.action is None:
        return "no step"
    call = format_call(move.action, dict(zip(move.action.parameters, move.arguments, strict=True)))
    return call if move.observation else f"hidden step {call}"
