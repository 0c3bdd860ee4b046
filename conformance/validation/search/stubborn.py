"""Chooses the few hidden steps that are worth trying before an event: a strong stubborn set (Valmari, 1989).

The set starts with the next events. For a disabled step, it gains the hidden steps that can make one of its false guards true.
For an enabled one, it gains those that it cannot overtake. Any run can then be reordered to start with a step of the set. So the
search works back from what the event needs, instead of trying all that may happen.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import product
from math import prod
from typing import Any

from kubeproof.conformance.validation.evaluation.matching import Candidate, Matcher
from kubeproof.conformance.validation.evaluation.normal_form import normalize
from kubeproof.conformance.validation.evaluation.trace import Observation
from kubeproof.conformance.validation.search.footprints import ANY, Access, Call, Footprint, Footprints, list_reads
from kubeproof.models.logic.formulas import And, Formula, Or, Quantified, Real, Variable

INSTANCES_MAX = 64
"""A call with more steps is treated as a whole, as if each of its guards were false for some of them."""


class StubbornSets:
    """Finds the sets in the state of one matcher. Its methods may raise Undecided."""

    def __init__(self, matcher: Matcher, footprints: Footprints) -> None:
        self._matcher = matcher
        self._footprints = footprints
        self._hidden = matcher.start.trace.hidden
        self._guards = {action: normalize(action.guard()) for action in matcher.start.trace.actions}
        self._negations: dict[Formula, Formula] = {}
        self._instances: dict[Call, list[Call] | None] = {}
        self._conflicts: dict[Call, list[Call]] = {}
        self.work = 0
        """The number of calls that the last set has examined."""

    def list_steps(self, observations: Iterable[Observation]) -> Iterator[Candidate]:
        """Return the enabled hidden steps of the set for these next events."""
        unvisited: deque[Call] = deque()
        for observation in observations:
            unvisited += self._list_writers(self._footprints.list_logged(observation))
            for call in self._footprints.list_calls(observation):
                for instance in self._split(call) or [call]:
                    unvisited += self._examine(instance)[1]
        visited: set[Call] = set()
        possible = []
        while unvisited:
            call = unvisited.popleft()
            for instance in [] if call in visited else self._split(call) or [call]:
                if instance not in visited:
                    visited.add(instance)
                    is_possible, more = self._examine(instance)
                    unvisited += more
                    if is_possible:
                        possible.append(instance)
            visited.add(call)
        self.work = len(visited)
        transitions = self._matcher.transitions
        return (
            (action, found) for action, given, values in possible for found in transitions[action].list_arguments(given, values)
        )

    def _split(self, call: Call) -> list[Call] | None:
        """Return a call for each of its steps, or None if there are too many."""
        if call not in self._instances:
            known = dict(zip(call.given, call.values, strict=True))
            parameters = call.action.parameters
            universes = self._matcher.state.universes
            self._instances[call] = None
            if all(parameter.sort is not Real or position in known for position, parameter in enumerate(parameters)):
                options = [[known[at]] if at in known else universes[parameter.sort] for at, parameter in enumerate(parameters)]
                if prod(map(len, options)) <= INSTANCES_MAX:
                    self._instances[call] = [Call(call.action, (*range(len(options)),), values) for values in product(*options)]
        return self._instances[call]

    def _examine(self, call: Call) -> tuple[bool, list[Call]]:
        """Return whether one of its steps may be enabled, and the calls that join the set with it."""
        action = call.action
        if len(call.given) < len(action.parameters):
            return True, self._list_writers(self._footprints.describe_call(call).needs) + self._list_conflicts(call)
        if self._matcher.transitions[action].is_enabled(*call.values):
            return True, self._list_conflicts(call)
        return False, self._list_enablers(self._guards[action], dict(zip(action.parameters, call.values, strict=True)))

    def _list_enablers(self, formula: Formula, values: Mapping[Variable, Any]) -> list[Call]:
        """Return hidden calls of which one must happen before a false formula becomes true."""
        compiler = self._matcher.start.compiler
        if isinstance(formula, And):
            false = [part for part in formula.parts if not compiler.compile_value(part, tuple(values))(*values.values())]
            return min((self._list_enablers(part, values) for part in false), key=len)
        if isinstance(formula, Or):
            return [call for part in formula.parts for call in self._list_enablers(part, values)]
        if isinstance(formula, Quantified) and formula.universal:
            negation = self._negations.setdefault(formula, ~formula.body)
            witness = next(compiler.compile_query(negation, tuple(values), formula.variables)(*values.values()))
            return self._list_enablers(formula.body, {**values, **dict(zip(formula.variables, witness, strict=True))})
        return self._list_writers([*list_reads(formula, values)])

    def _list_writers(self, accesses: Sequence[Access]) -> list[Call]:
        return self._match(accesses, lambda footprint: footprint.writes)

    def _list_conflicts(self, call: Call) -> list[Call]:
        """Return the hidden calls that change its effects, or that it may disable or change."""
        if call not in self._conflicts:
            footprint = self._footprints.describe_call(call)
            self._conflicts[call] = self._list_writers(footprint.uses) + self._match(
                footprint.writes, Footprint.list_disturbances
            )
        return self._conflicts[call]

    def _match(self, accesses: Sequence[Access], select: Callable[[Footprint], list[Access]]) -> list[Call]:
        """Return the hidden calls whose selected accesses overlap these."""
        calls: dict[Call, None] = {}
        for action in self._hidden:
            for general, access in product(select(self._footprints.actions[action]), accesses):
                if general.symbol is access.symbol and general.truth == access.truth:
                    pairs = zip(general.pattern, access.pattern, strict=True)
                    values = {position: element for position, element in pairs if ANY not in (position, element)}
                    given = tuple(sorted(values))
                    calls[Call(action, given, tuple(values[position] for position in given))] = None
        return [*calls]
