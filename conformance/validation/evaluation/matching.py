"""Takes the steps that fit an event: they have its action and its arguments, and lead to the values that it logs."""

from collections.abc import Collection, Iterator, Sequence
from enum import Enum, auto
from typing import Any, NamedTuple

from kubeproof.conformance.validation.evaluation.initial import Start
from kubeproof.conformance.validation.evaluation.properties import Monitor
from kubeproof.conformance.validation.evaluation.tables import OPEN, Cell, MapTable, Place, Write
from kubeproof.conformance.validation.evaluation.trace import NO_FACTS, Facts, Observation, Trace
from kubeproof.conformance.validation.evaluation.transitions import Difference, Transition
from kubeproof.conformance.validation.events import Event
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import Symbol
from kubeproof.models.logic.specification import Property

Candidate = tuple[Action | None, Place]
"""An action with its arguments, or None for no step."""


class Fit(Enum):
    """How a step relates to an event and to the properties."""

    FITS = auto()
    DIFFERS = auto()
    VIOLATES = auto()


class Move(NamedTuple):
    """One step of a run, linked to those before it."""

    previous: Move | None
    observation: Observation | None
    """None for a hidden step."""
    action: Action | None
    """None if the event is explained without a step."""
    arguments: Place

    def pin(self, trace: Trace) -> Observation:
        """Return an event that only this move fits."""
        observation = self.observation or Observation(Event(trace.origin.file, None), None, (), ())
        event = observation.event._replace(step=self.action is not None)
        return observation._replace(
            event=event, action=self.action, given=(*range(len(self.arguments)),), arguments=self.arguments
        )


class Run(NamedTuple):
    """A run that explains a trace, or its beginning."""

    initial: dict[Cell, Any]
    """The values that it gives to open cells."""
    last: Move | None

    def list_moves(self) -> list[Move]:
        """Return the moves in their order."""
        moves = []
        move = self.last
        while move is not None:
            moves.append(move)
            move = move.previous
        return moves[::-1]

    def list_rests(self, trace: Trace) -> list[list[Observation]]:
        """Return the events that it does not explain, for each log that has any."""
        taken = {id(move.observation) for move in self.list_moves()}
        rests = [[observation for observation in log if id(observation) not in taken] for log in trace.logs]
        return [rest for rest in rests if rest]


class Matcher:
    """Changes the state of a start by steps. Its methods may raise Undecided, after which the caller undoes their changes."""

    def __init__(self, start: Start, properties: Sequence[Property] = (), tracked: Collection[Symbol] | None = None) -> None:
        spec = start.trace.spec
        self.start = start
        self.state = start.state
        self.monitor = Monitor(properties, start.compiler)
        symbols = spec.symbols if tracked is None else tracked
        self.transitions = {action: Transition(action, start.compiler, symbols) for action in spec.actions.values()}

    def list_steps(self, observation: Observation) -> Iterator[Candidate]:
        """Yield the enabled steps that may fit an event. No step, which is None, comes first."""
        action = observation.action
        differences: Sequence[Difference] = ()
        if observation.facts is not NO_FACTS and not observation.is_determined:
            differences = self.select_differences(observation.facts)
        if action is None and not differences:
            yield None, ()
        if not observation.event.step:
            return
        for candidate in self.start.trace.actions if action is None else (action,):
            if not differences or all(symbol in candidate.updates for symbol, _, _ in differences):
                for arguments in self.transitions[candidate].list_arguments(
                    observation.given, observation.arguments, differences
                ):
                    yield candidate, arguments

    def take(self, action: Action | None, arguments: Place, observation: Observation | None) -> Fit:
        """Take an enabled step for an event, or else as a hidden one. Unless it fits, the caller undoes it."""
        state = self.state
        monitor = self.monitor
        writes = self.transitions[action].list_writes(*arguments) if action else []
        if observation and observation.framed and self.find_unlogged_change(writes, observation):
            return Fit.DIFFERS
        violated = monitor.check_step(action, arguments, writes) if monitor.of_steps and action else None
        mark = len(state.trail)
        state.write(writes)
        if observation and observation.facts is not NO_FACTS and self.impose(observation.facts):
            return Fit.DIFFERS
        if violated or (monitor.invariants and monitor.check_changes(mark)):
            return Fit.VIOLATES
        return Fit.FITS

    def find_unlogged_change(self, writes: Sequence[Write], observation: Observation) -> Write | None:
        """Return a write that changes a value which the event says has stayed."""
        for write in writes:
            table, place, value = write
            if table.symbol in observation.framed and not observation.facts.covers(table.symbol, place) and table[place] != value:
                return write
        return None

    def select_differences(self, facts: Facts) -> list[Difference]:
        """Return for each symbol one fact that is false now. It narrows the choice of arguments."""
        return [*{difference[0]: difference for difference in self.list_differences(facts)}.values()]

    def list_differences(self, facts: Facts) -> Iterator[Difference]:
        """Yield the facts that are false now, without those about open values."""
        tables = self.state.tables
        for (symbol, place), value in facts.values.items():
            current = tables[symbol].peek(place)
            if current != value and current is not OPEN:
                yield symbol, place, value
        for (symbol, prefix), rows in facts.sets.items():
            table = tables[symbol]
            if isinstance(table, MapTable):
                places = self.state.list_places(symbol, prefix)
                yield from ((symbol, place, place in rows) for place in places if table.peek(place) is (place not in rows))
            elif (true := self.state.list_true(symbol, prefix)) != rows:
                yield from ((symbol, place, True) for place in rows if place not in table.rows)
                yield from ((symbol, place, False) for place in true if place not in rows)

    def impose(self, facts: Facts) -> Difference | None:
        """Give open cells the values of the facts, and return the first fact that cannot be true."""
        tables = self.state.tables
        for (symbol, place), value in facts.values.items():
            if tables[symbol].peek(place) != value and not self._decide(symbol, place, value):
                return symbol, place, value
        if not facts.sets:
            return None
        for (symbol, prefix), rows in facts.sets.items():
            if isinstance(tables[symbol], MapTable):
                for place in self.state.list_places(symbol, prefix):
                    if tables[symbol].peek(place) is OPEN and not self._decide(symbol, place, place in rows):
                        return symbol, place, place in rows
        return next(self.list_differences(Facts({}, facts.sets)), None)

    def _decide(self, symbol: Symbol, place: Place, value: Any) -> bool:
        if self.state.tables[symbol].peek(place) is not OPEN or not self.start.allows(symbol, place, value):
            return False
        self.state.decide(symbol, place, value)
        return True
