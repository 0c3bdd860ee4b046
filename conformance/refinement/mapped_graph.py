"""Evaluates the formulas of a specification in all states of an explored graph, for the liveness check (goals.py).

A refinement mapping translates the steps of single components, and says what is known after each. The state of the
specification is what all local states of a global state determine together. Some of it may remain unknown, so results are
three-valued (`Truth`).

Edges are classified, too: an edge is *calm* if the assumptions of a theorem allow it to recur forever, which excludes faults.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import cache
from typing import Any, NamedTuple

import numpy as np

from kubeproof.conformance.explore.compiled.tables import Ints
from kubeproof.conformance.explore.fair_graph import FairGraph
from kubeproof.conformance.explore.fairness import Marks
from kubeproof.conformance.explore.state_graph import StateGraph
from kubeproof.conformance.explore.system import Transition
from kubeproof.conformance.refinement.judge import Abstract, Known, StepChecker, has_ghosts
from kubeproof.conformance.refinement.maps import Part, Progress, Reading
from kubeproof.conformance.refinement.once import ContentInterner, IdentityCache
from kubeproof.conformance.refinement.whole import Explainer, StateMapping
from kubeproof.conformance.run.limits import Limits
from kubeproof.models.logic.evaluator import evaluate
from kubeproof.models.logic.formulas import Formula, Sort, Variable
from kubeproof.models.logic.rewriting import free_variables, symbols_of
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.theorems import Assumptions

LocalKey = tuple[int, int]
"""A component, and the number of its local state."""


class Truth(NamedTuple):
    """For each state or edge, whether a formula is certainly true, and whether it may be."""

    certainly: Marks
    possibly: Marks

    @classmethod
    def from_results(cls, results: Sequence[bool | None]) -> Truth:
        """Convert results of the evaluator, in which None means unknown."""
        certainly = np.array([bool(result) for result in results], np.bool_)
        possibly = np.array([result is None or result for result in results], np.bool_)
        return cls(certainly, possibly)

    def __invert__(self) -> Truth:
        return Truth(~self.possibly, ~self.certainly)

    def __and__(self, other: Truth) -> Truth:
        return Truth(self.certainly & other.certainly, self.possibly & other.possibly)


UNKNOWN = Part(Known())


class MappedGraph:
    """Evaluates formulas in the states of a graph, and the assumptions of a theorem on its edges."""

    def __init__(self, specification: Specification, reading: Reading, graph: FairGraph) -> None:
        self.graph = graph
        self.universes = reading.world.universes
        self.progress = reading.progress
        self._judge = StepChecker(specification, reading.world)
        steps = (*reading.prepared, *reading.steps)
        covered = {id(step): reading.abstract(step) for step in steps}
        self._steps = [covered.get(id(step)) for step in graph.steps]
        self._has_fault = graph.mark_edges([*map(self.progress.is_fault, graph.steps)])
        present = [(component, local) for component, column in enumerate(graph.rows.T) for local in np.unique(column).tolist()]
        if (show := self.progress.show) is not None:
            parts = {(component, local): show(component, graph.get_local(local)) for component, local in present}
        else:
            parts = _find_parts([(*_locate(graph, step), covered[id(step)]) for step in steps])
        self._parts = {key: parts.get(key, UNKNOWN) for key in present}
        self._project = cache(self._find_projections)
        self._calm: dict[tuple[Any, ...], Truth] = {}

    def evaluate(self, formula: Formula, values: Mapping[Variable, Any]) -> Truth:
        """Evaluate a formula in each state. No implementation has history variables, so a formula with any is unknown."""
        if has_ghosts(formula):
            return Truth.from_results([None] * len(self.graph.rows))
        distinct, which = self._project(frozenset(symbols_of(formula)))
        steps = [Abstract(known, frozenset(), (), known, frozenset(), dict(elements)) for known, elements in distinct]
        truth = Truth.from_results([evaluate(formula, self._judge.build_structure(step), values) for step in steps])
        return Truth(truth.certainly[which], truth.possibly[which])

    def _find_projections(self, symbols: frozenset[Any]) -> tuple[list[Part], Ints]:
        """Return the states that differ in these symbols, and for each state of the graph which of them it is."""
        rows = self.graph.rows
        narrow: IdentityCache[Known, Known] = ContentInterner[Known]().memoize(lambda known: known.restrict_to(symbols))
        parts: dict[Part, int] = {}
        numbers = np.zeros((rows.shape[1], rows.max() + 1), np.int64)
        for key, (known, elements) in self._parts.items():
            numbers[key] = parts.setdefault(Part(narrow(known), elements), len(parts))
        which = np.zeros(len(rows), np.int64)
        # Equal rows get equal numbers, one column at a time. Renumbering after each keeps the numbers from overflowing.
        for component, column in enumerate(rows.T):
            _, first, which = np.unique(which * len(parts) + numbers[component, column], return_index=True, return_inverse=True)
        listed = [*parts]
        return [_merge([listed[numbers[key]] for key in enumerate(row)]) for row in rows[first].tolist()], which.astype(np.int32)

    def evaluate_calm(self, assumptions: Assumptions, values: Mapping[Variable, Any]) -> Truth:
        """Return for each edge whether it may recur forever: none of its actions is a fault or breaks a calm guard."""
        read = {variable for assumption in assumptions.calm.values() for variable in free_variables(assumption.guard.formula)}
        values = {variable: element for variable, element in values.items() if variable in read}
        key = assumptions, *values.values()
        if key not in self._calm:
            # A mapping returns one object for many steps.
            is_calm = IdentityCache[Abstract, bool | None](lambda step: self._is_calm(step, assumptions, values))
            breaks = ~Truth.from_results([step is None or is_calm(step) for step in self._steps])
            self._calm[key] = ~Truth(*(self.graph.mark_edges(of_steps) | self._has_fault for of_steps in breaks))
        return self._calm[key]

    def _is_calm(self, step: Abstract, assumptions: Assumptions, values: Mapping[Variable, Any]) -> bool | None:
        names = {call.action for call in step.calls} - self.progress.unneeded
        if not names.isdisjoint(assumptions.faults):
            return False
        guarded = names & assumptions.calm.keys()
        if not guarded:
            return True
        results = []
        for call, state in self._judge.trace(step):
            if call.action in guarded:
                guard = assumptions.calm[call.action].guard
                given = dict(call.arguments)
                arguments = {parameter: given.get(parameter.name) for parameter in guard.parameters}
                results.append(None if has_ghosts(guard.formula) else evaluate(guard.formula, state, {**values, **arguments}))
        return _conjoin(results)

    def mark_only(self, actions: Collection[str]) -> Marks:
        """Return for each edge whether it has some of these actions, and no others."""
        of_steps = [{call.action for call in step.calls} if step else set() for step in self._steps]
        has_some = self.graph.mark_edges([*map(bool, of_steps)])
        return has_some & ~self.graph.mark_edges([not names.issubset(actions) for names in of_steps])


class WhollyMappedGraph:
    """A `MappedGraph` for a mapping of whole states, all of whose steps are explained. It knows no arguments of actions."""

    def __init__(self, mapping: StateMapping, graph: StateGraph, limits: Limits) -> None:
        self.graph = graph
        self.progress = Progress()
        self._states = [*map(mapping.abstract, graph.states)]
        self.universes = self._states[0].universes
        explainer = Explainer(mapping.specification, limits)
        self._actions: list[set[str]] = []
        for edge in graph.moves:
            names: set[str] = set()
            if not edge.dropped:
                names.update(explainer.explain(self._states[edge.source], self._states[edge.target]) or ())
            self._actions.append(names)

    def evaluate(self, formula: Formula, values: Mapping[Variable, Any]) -> Truth:
        """Evaluate a formula in each state."""
        if any(values[variable] is None for variable in free_variables(formula)):
            return Truth.from_results([None] * len(self._states))
        return Truth.from_results([evaluate(formula, state, values) for state in self._states])

    def evaluate_calm(self, assumptions: Assumptions, _values: Mapping[Variable, Any]) -> Truth:
        """Return for each edge whether it may recur forever. That is unknown for an action with a calm guard."""
        has_no_fault = np.array([names.isdisjoint(assumptions.faults) for names in self._actions], np.bool_)
        has_no_guard = np.array([names.isdisjoint(assumptions.calm) for names in self._actions], np.bool_)
        return Truth(has_no_fault & has_no_guard, has_no_fault)

    def mark_only(self, actions: Collection[str]) -> Marks:
        """Return for each edge whether it has some of these actions, and no others."""
        return np.array([bool(names) and names.issubset(actions) for names in self._actions], np.bool_)


def _conjoin(results: Iterable[bool | None]) -> bool | None:
    distinct = {*results}
    if False in distinct:
        return False
    return None if None in distinct else True


def _locate(graph: FairGraph, step: Transition) -> tuple[LocalKey, LocalKey]:
    """Return the local states before and after a step."""
    component, before, _, (after, *_) = step
    return (component, graph.number(component, before)), (component, graph.number(component, after))


def _find_parts(steps: Sequence[tuple[LocalKey, LocalKey, Abstract]]) -> dict[LocalKey, Part]:
    """Return what each local state determines.

    What is known before a step may stem from the message that it receives, so that is the last resort. A mapping need not
    describe the states of a stutter: they are the same state of the specification.
    """
    stutters = defaultdict[LocalKey, list[LocalKey]](list)
    for before, after, step in steps:
        if not step.calls:
            stutters[before].append(after)
            stutters[after].append(before)
    parts: dict[LocalKey, Part] = {}
    after_steps = [(key, step.after, step) for _, key, step in steps]
    before_steps = [(key, step.before, step) for key, _, step in steps]
    for described in (after_steps, before_steps):
        waiting = []
        for key, known, step in described:
            if key not in parts and (known.true or known.closed or known.values):
                parts[key] = Part(known, tuple([(sort, tuple(elements)) for sort, elements in step.elements.items()]))
                waiting.append(key)
        for key in waiting:
            for other in stutters[key]:
                if other not in parts:
                    parts[other] = parts[key]
                    waiting.append(other)
    return parts


def _merge(parts: Sequence[Part]) -> Part:
    merged = Known()
    elements = defaultdict[Sort, dict[Any, None]](dict)
    for known, own in parts:
        for relation, tuples in known.true.items():
            merged.true.setdefault(relation, set()).update(tuples)
        for relation, prefixes in known.closed.items():
            merged.closed.setdefault(relation, set()).update(prefixes)
        for function, values in known.values.items():
            merged.values.setdefault(function, {}).update(values)
        for sort, members in own:
            elements[sort].update(dict.fromkeys(members))
    return Part(merged, tuple([(sort, tuple(members)) for sort, members in elements.items()]))
