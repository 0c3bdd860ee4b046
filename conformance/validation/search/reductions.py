"""Tells the search what it may omit: symbols on which nothing depends, and orders of steps that lead to the same state.

The second is a partial-order reduction (Godefroid, "Partial-order methods for the verification of concurrent systems", 1996).
An event that can overtake all others is taken first, and a state is given up as soon as one log can never continue.
"""

from collections.abc import Iterable
from functools import cached_property
from operator import lt

from kubeproof.conformance.validation.evaluation.trace import Trace
from kubeproof.conformance.validation.search.footprints import AccessIndex, Call, Footprint, Footprints
from kubeproof.models.logic.formulas import Symbol
from kubeproof.models.logic.rewriting import symbols_of

Positions = tuple[int, ...]
"""The number of events of each log that are explained."""


def list_relevant_symbols(trace: Trace) -> set[Symbol]:
    """Return the symbols that decide whether a run explains the trace: its cone of influence."""
    observations = [observation for log in trace.logs for observation in log]
    logged = {symbol for observation in observations for symbol in (*observation.facts.list_symbols(), *observation.framed)}
    return add_sources(trace, logged.union(*[symbols_of(action.guard()) for action in trace.actions]))


def add_sources(trace: Trace, symbols: Iterable[Symbol]) -> set[Symbol]:
    """Return the symbols, and all those from which a step computes them."""
    relevant = {*symbols}
    unvisited = [*relevant]
    while unvisited:
        symbol = unvisited.pop()
        sources = {
            source for action in trace.actions if symbol in action.updates for source in symbols_of(action.updates[symbol].body)
        }
        unvisited += sources - relevant
        relevant |= sources
    return relevant


class Reordering:
    """The partial-order reduction for one trace."""

    def __init__(self, trace: Trace, footprints: Footprints) -> None:
        self._trace = trace
        self._footprints = footprints
        self._conflicts: dict[tuple[int, int], list[int] | None] = {}
        self._helpers: dict[tuple[int, int], list[int] | None] = {}

    def can_come_first(self, number: int, positions: Positions) -> bool:
        """Return whether each run from here can be reordered to start with the next event of a log, if that is possible now."""
        key = (number, positions[number])
        if key not in self._conflicts:
            self._conflicts[key] = self._find_last_conflicts(*key)
        return _are_past(self._conflicts[key], positions)

    def is_on_its_own(self, number: int, positions: Positions) -> bool:
        """Return whether no step that may come before the next event of a log can make one of its guards true."""
        key = (number, positions[number])
        if key not in self._helpers:
            needs = self._footprints.describe_event(self._trace.logs[number][positions[number]]).needs
            self._helpers[key] = _exclude_own([writes.find_last(needs) for _, writes in self._indexes], number)
        return _are_past(self._helpers[key], positions)

    def _find_last_conflicts(self, number: int, position: int) -> list[int] | None:
        """Return for each log the last event that this one cannot overtake, or None if there is such a hidden step."""
        observation = self._trace.logs[number][position]
        footprint = self._footprints.describe_event(observation)
        sensitive = footprint.uses if observation.is_determined else footprint.list_enablers()
        lasts = [
            max(disturbances.find_last(footprint.writes), writes.find_last(sensitive)) for disturbances, writes in self._indexes
        ]
        return _exclude_own(lasts, number)

    @cached_property
    def _indexes(self) -> list[tuple[AccessIndex, AccessIndex]]:
        """The disturbances and the writes of each log, and at the end those of the hidden actions."""
        groups = [[*map(self._footprints.describe_event, log)] for log in self._trace.logs]
        groups.append([self._footprints.describe_call(Call(action)) for action in self._trace.hidden])
        return [
            (AccessIndex(map(Footprint.list_disturbances, group)), AccessIndex(footprint.writes for footprint in group))
            for group in groups
        ]


def _exclude_own(lasts: list[int], number: int) -> list[int] | None:
    """Return the last events of the other logs, or None if the last item says that there is a hidden step, too."""
    if lasts[-1] >= 0:
        return None
    return [-1 if other == number else last for other, last in enumerate(lasts[:-1])]


def _are_past(lasts: list[int] | None, positions: Positions) -> bool:
    return lasts is not None and all(map(lt, lasts, positions))
