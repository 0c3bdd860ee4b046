"""Tells the search what it may omit: symbols on which nothing depends, and orders of steps that lead to the same state.

The second is a partial-order reduction (Godefroid, "Partial-order methods for the verification of concurrent systems", 1996).
An event that can overtake all others is taken first, and a hidden step that can wait is postponed.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from functools import cached_property
from itertools import product
from typing import NamedTuple

from kubeproof.conformance.validation.footprints import ANY, BOTH, Access, AccessIndex, Footprint, describe_action, list_reads
from kubeproof.conformance.validation.tables import Place
from kubeproof.conformance.validation.trace import Observation, Trace
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import Symbol
from kubeproof.models.logic.rewriting import symbols_of

Positions = tuple[int, ...]
"""The number of events of each log that are explained."""


class Call(NamedTuple):
    """The steps of an action that have these values at the `given` positions."""

    action: Action
    given: tuple[int, ...] = ()
    values: Place = ()


def list_logged_symbols(trace: Trace) -> set[Symbol]:
    """Return the symbols about which an event says anything."""
    observations = [observation for log in trace.logs for observation in log]
    return {symbol for observation in observations for symbol in (*observation.facts.list_symbols(), *observation.framed)}


def list_relevant_symbols(trace: Trace) -> set[Symbol]:
    """Return the symbols that decide whether a run explains the trace: its cone of influence."""
    relevant = list_logged_symbols(trace).union(*[symbols_of(action.guard()) for action in trace.actions])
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
    """The partial-order reduction for one trace. It applies only without a `gap`, which moving a hidden step could exceed."""

    def __init__(self, trace: Trace, tracked: Collection[Symbol]) -> None:
        self._trace = trace
        self._tracked = tracked
        self._actions = {action: describe_action(action, tracked) for action in trace.actions}
        self._needed: dict[tuple[int, int], list[Call]] = {}
        self._conflicts: dict[tuple[int, int], list[int] | None] = {}

    def can_come_first(self, number: int, positions: Positions) -> bool:
        """Return whether each run from here can be reordered to start with the next event of a log, if that is possible now."""
        key = (number, positions[number])
        if key not in self._conflicts:
            self._conflicts[key] = self._find_last_conflicts(*key)
        conflicts = self._conflicts[key]
        return conflicts is not None and all(last < position for last, position in zip(conflicts, positions, strict=True))

    def list_hidden_calls(self, positions: Positions) -> list[Call]:
        """Return the hidden steps that the next events may need, the harmless ones first."""
        calls: dict[Call, None] = {}
        for number, position in enumerate(positions):
            if position < len(self._trace.logs[number]):
                if (number, position) not in self._needed:
                    self._needed[number, position] = self._list_needed_calls(self._trace.logs[number][position])
                calls |= dict.fromkeys(self._needed[number, position])
        return sorted(calls, key=lambda call: call.action not in self.harmless)

    @cached_property
    def harmless(self) -> set[Action]:
        """The hidden actions whose steps are never in the way: they only add tuples that no event logs and nothing forbids."""
        unsafe = list_logged_symbols(self._trace)
        for action, footprint in self._actions.items():
            unsafe.update(access.symbol for access in footprint.needs if not access.truth)
            for symbol, update in action.updates.items():
                if symbol in self._tracked:
                    reads = list_reads(update.body, {})
                    unsafe.update(access.symbol for access in reads if access.symbol is not symbol or not access.truth)
        return {
            action
            for action in self._trace.hidden
            if all(access.truth and access.symbol not in unsafe for access in self._actions[action].writes)
        }

    def _find_last_conflicts(self, number: int, position: int) -> list[int] | None:
        """Return for each log the last event that this one cannot overtake, or None if there is such a hidden step."""
        observation = self._trace.logs[number][position]
        footprint = self._describe_event(observation)
        sensitive = footprint.uses if observation.is_determined else footprint.list_enablers()
        lasts = [
            max(disturbances.find_last(footprint.writes), writes.find_last(sensitive)) for disturbances, writes in self._indexes
        ]
        if lasts.pop() >= 0:
            return None
        lasts[number] = -1
        return lasts

    @cached_property
    def _indexes(self) -> list[tuple[AccessIndex, AccessIndex]]:
        """The disturbances and the writes of each log, and at the end those of the hidden actions."""
        groups = [[*map(self._describe_event, log)] for log in self._trace.logs]
        groups.append([self._describe_call(Call(action)) for action in self._trace.hidden])
        return [
            (AccessIndex(map(Footprint.list_disturbances, group)), AccessIndex(footprint.writes for footprint in group))
            for group in groups
        ]

    def _list_needed_calls(self, observation: Observation) -> list[Call]:
        """Return the hidden steps that cannot be moved behind the event, or behind another of these steps."""
        needed: dict[Call, None] = {}
        unvisited = [self._describe_event(observation)]
        while unvisited:
            later = unvisited.pop()
            for action in self._trace.hidden:
                for call in _list_dependent_calls(action, self._actions[action], later):
                    if call not in needed:
                        needed[call] = None
                        unvisited.append(self._describe_call(call))
        return [call for call in needed if not call.given or Call(call.action) not in needed]

    def _describe_call(self, call: Call) -> Footprint:
        return self._actions[call.action].fill(dict(zip(call.given, call.values, strict=True)))

    def _describe_event(self, observation: Observation) -> Footprint:
        calls = [Call(action) for action in self._trace.actions if observation.event.step]
        if observation.action:
            calls = [Call(observation.action, observation.given, observation.arguments)]
        footprint = Footprint([], [], [])
        for call in calls:
            for accesses, more in zip(footprint, self._describe_call(call), strict=True):
                accesses.extend(more)
        for symbol, prefix in (*observation.facts.values, *observation.facts.sets):
            pattern = prefix + (ANY,) * (len(symbol.sorts) - len(prefix))
            footprint.uses.extend(Access(symbol, pattern, truth) for truth in BOTH)
        return footprint


def _list_dependent_calls(action: Action, own: Footprint, later: Footprint) -> Iterable[Call]:
    """Yield the steps of an action that may enable or change the later steps, or that these may disable or change."""
    for general, access in (*product(own.writes, later.list_enablers()), *product(own.list_disturbances(), later.writes)):
        if general.symbol is access.symbol and general.truth == access.truth:
            pairs = zip(general.pattern, access.pattern, strict=True)
            values = {position: element for position, element in pairs if ANY not in (position, element)}
            given = tuple(sorted(values))
            yield Call(action, given, tuple(values[position] for position in given))
