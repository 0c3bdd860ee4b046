"""Builds the state graph of a large model for liveness checks, from the arrays of the compiled search.

refinement/ looks for fair runs that never reach a goal (fair_graph.py), and needs to know which local steps each edge consists
of. The search records only the first one, so the others are looked up here, vectorized with numpy.

Unlike state_graph.py, which does the same for small models in plain Python, this graph lacks the moves that a bound has cut
off.
"""

from collections import deque
from collections.abc import Hashable, Iterator
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from kubeproof.conformance.explore.compiled.hashing import make_pair_key
from kubeproof.conformance.explore.compiled.tables import (
    COMPONENT,
    FIRST_SENT,
    SENT_COUNT,
    STATE,
    VIA_DROP,
    VIA_JOINT,
    Ints,
    StepTable,
)
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.explore.fair_graph import Edges, FairGraph, FairRun, Runs
from kubeproof.conformance.explore.graph import way_along, way_to
from kubeproof.conformance.explore.interning import Interned
from kubeproof.conformance.explore.liveness import Lasso
from kubeproof.conformance.explore.system import Event, Local, Model
from kubeproof.conformance.run.limits import Limits

NO_MESSAGE = -1
"""The message id of a step that is caused by an event."""


class _EdgeSteps(NamedTuple):
    """Parallel arrays with one local step per edge: the ids of the local state before it, of its message, and of the step."""

    edges: Ints
    before: Ints
    messages: Ints
    steps: Ints


def number_states(model: Model, limits: Limits, earlier: Exploration | None) -> Exploration:
    """Return a complete search that has all states and edges. An `earlier` one supplies its local steps. Raises LimitReached."""
    if earlier is not None and earlier.stored is not None and model.symmetry is None:
        return earlier
    bare = replace(model, symmetry=None, always=(), sometimes=(), observable=(), may_end=None, recoverable=(), eventually=())
    search = Exploration(bare, limits, numbered=True)
    if earlier is not None and model.symmetry is None:
        search.steps.restore(earlier.steps.export())
    search.search()
    return search


class ExploredGraph(FairGraph):
    """The graph of a complete search with numbered states."""

    def __init__(self, search: Exploration) -> None:
        assert search.stored is not None
        self._search = search
        model = search.model
        self.rows = search.stored.rows[: search.statistics.distinct, : len(model.component_names)]
        source, target, via = search.edges
        taken = _EdgeSteps(*map(np.concatenate, zip(*self._follow_edges(), strict=True)))
        numbers, positions, step_indices = _find_distinct(taken.steps)
        self.uses = taken.edges, step_indices
        self.steps = [
            *map(search.steps.decode, numbers.tolist(), taken.before[positions].tolist(), taken.messages[positions].tolist())
        ]
        event_classes: dict[int, Hashable] = {}
        for index, number in enumerate(numbers.tolist()):
            if taken.messages[positions[index]] == NO_MESSAGE:
                event_classes[number] = self._classify(index)
        class_numbers = Interned[Hashable]()
        moves, _, move_of_edge = _find_distinct(via)
        classes = np.array([class_numbers.number(event_classes.get(move, move)) for move in moves.tolist()], np.int32)
        faults = search.steps.budgets.list_costs_using([budget for budget in model.budgets if budget != model.time_budget])
        is_fault = np.isin(search.steps.find_edge_costs(moves), faults)
        self.edges = Edges(source, target, classes[move_of_edge], is_fault[move_of_edge], np.zeros(len(via), np.bool_))

    def number(self, component: int, local: Local) -> int:
        return self._search.steps.ids.intern_local(component, local)

    def get_local(self, number: int) -> Local:
        return self._search.steps.ids.states[number]

    def make_lasso(self, run: FairRun, runs: Runs) -> Lasso:
        loop = [*self.edges.target[self.choose_edges(run.loop, runs)].tolist()]
        way = way_to(self._search, run.entry[0]) + way_along(self._search, run.entry)
        return Lasso(way, way_along(self._search, [run.loop[0], *loop]))

    def _classify(self, number: int) -> Hashable:
        """Return the fairness class of a step without a message. The search has not kept the argument of its event."""
        component, before, cause, step = self.steps[number]
        assert isinstance(cause, Event)
        system = self._search.model.system
        namesakes = [event for event in system.events(component, before) if event.name == cause.name]
        if len(namesakes) > 1:
            # Of several events with this name, keep those that lead to the same state and send the same messages.
            steps = [system.step(component, before, event) for event in namesakes]
            namesakes = [event for event, other in zip(namesakes, steps, strict=True) if other and other[:2] == step[:2]]
        return component, self._search.model.classify(before, next(iter(namesakes), cause))

    def _follow_edges(self) -> Iterator[_EdgeSteps]:
        """Yield the local steps of all edges, those of one edge in the order in which they are taken."""
        table = self._search.steps.get_table()
        source, _, via = self._search.edges
        locals_ = self.rows[source]
        order = np.argsort(table.keys)
        keys = table.keys[order]
        receipts = table.values[order]
        delivering = np.flatnonzero(via < 0).astype(np.int32)
        arriving = deque([(delivering, -1 - via[delivering])])

        def take(edges: Ints, messages: Ints, steps: Ints) -> _EdgeSteps:
            components = table.steps[steps, COMPONENT]
            before = locals_[edges, components]
            locals_[edges, components] = table.steps[steps, STATE]
            arriving.extend(_list_calls(table, edges, steps))
            return _EdgeSteps(edges, before, messages, steps)

        for edges, steps in self._list_first_steps(table):
            yield take(edges, np.full(len(edges), NO_MESSAGE, np.int32), steps)
        while arriving:
            edges, messages = arriving.popleft()
            receivers = locals_[edges, table.destination[messages]]
            yield take(edges, messages, receipts[np.searchsorted(keys, make_pair_key(receivers, messages))])

    def _list_first_steps(self, table: StepTable) -> Iterator[tuple[Ints, Ints]]:
        """Yield the edges of events with their steps, and those of joint events once for each part."""
        source, _, via = self._search.edges
        edges = np.flatnonzero((via >= 0) & (via < VIA_DROP)).astype(np.int32)
        yield edges, via[edges]
        joint = self._search.steps.make_parameters(numbered=True, exact=False).joint
        for number, parts in enumerate(joint[:, :-1].tolist()):
            edges = np.flatnonzero(via == VIA_JOINT + number).astype(np.int32)
            for component, part in enumerate(parts):
                if part >= 0:
                    yield edges, table.part_steps[self.rows[source[edges], component], part]


def _list_calls(table: StepTable, edges: Ints, steps: Ints) -> Iterator[tuple[Ints, Ints]]:
    """Yield the edges whose step sends a first synchronous message with that message, then the same for the second, and so on."""
    counts = table.steps[steps, SENT_COUNT]
    for position in range(counts.max(initial=0)):
        sending = np.flatnonzero(counts > position)
        messages = table.sends[table.steps[steps[sending], FIRST_SENT] + position]
        is_call = table.synchronous[messages] != 0
        if is_call.any():
            yield edges[sending[is_call]], messages[is_call]


def _find_distinct(values: Ints) -> tuple[Ints, Ints, Ints]:
    """Return the distinct values, one position of each in `values`, and for each position the index of its distinct value."""
    distinct = np.unique(values)
    inverse = np.searchsorted(distinct, values).astype(np.int32)
    positions = np.empty(len(distinct), np.int32)
    positions[inverse] = np.arange(len(values), dtype=np.int32)
    return distinct, positions, inverse
