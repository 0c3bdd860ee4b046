"""Replays a counterexample of `kubeproof prove FILE.py` on the specification as it is now.

The Run has the first state and the arguments of each step (narration.py). The evaluator takes these steps again: each must be
enabled and lead to the recorded state, and the run must still violate its property.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from fractions import Fraction
from itertools import product
from typing import Any

import msgspec

from kubeproof.conformance.proofs import narration
from kubeproof.conformance.proofs.custom_file import import_specification, is_file_name
from kubeproof.conformance.proofs.limits import apply_limits
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.reading.ndjson import explain_validation_error
from kubeproof.conformance.run.replay.difference import ReplayMismatch
from kubeproof.conformance.run.results.details.evidence import Evidence, PropertyViolation
from kubeproof.conformance.run.results.details.replay import ReplayDetails
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import Event, RunReader
from kubeproof.conformance.run.text.story import Remark, Story, join_remarks, number_steps
from kubeproof.models.logic.evaluator import after, enabled, evaluate
from kubeproof.models.logic.formulas import Function, Integer, Real, Relation, Sort, Variable
from kubeproof.models.logic.grounded import list_universes
from kubeproof.models.logic.lassos import Lasso, is_counterexample
from kubeproof.models.logic.pictures import describe_lasso, list_values, name_value
from kubeproof.models.logic.reachable import find_violation
from kubeproof.models.logic.satisfiable import Run, Step
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.structures import Structure

FRACTION = re.compile(r"-?\d{1,1000}(/[1-9]\d{0,1000})?")
LOOP_S = 30.0
"""The solver's time for showing that a loop in which clocks advance can repeat."""


def replay_specification(path: str, reader: RunReader[Event], file: str | None, limits: Limits) -> ReplayDetails:
    """Replay a Run on the specification in FILE.py[:NAME]. Raises ReplayMismatch, InvalidInput and LimitReached."""
    if file is None or not is_file_name(file):
        raise InvalidInput(path, 1, "system: expected --model FILE.py, as this is a Run of a custom specification")
    try:
        options = msgspec.convert(reader.header.options, narration.RunOptions)
    except msgspec.ValidationError as error:
        problem = explain_validation_error(str(error), narration.RunOptions)
        raise InvalidInput(path, 1, f"options: {problem}; `kubeproof prove` writes a new Run") from error
    events = [*reader.numbered()]
    if not events:
        raise InvalidInput(path, None, "expected events after the first line, found none")
    try:
        with apply_limits(limits), import_specification(file) as imported:
            replay = _Replay(imported.spec, options, limits)
            message, story = replay.explain_violation(replay.take_steps(events))
    except TimeoutError:
        raise LimitReached("the solver has spent its budget") from None
    evidence = [Evidence(None, None, line) for line in number_steps(story)]
    violation = PropertyViolation(options.property, message, [])
    return ReplayDetails(
        events=len(events), steps=len(events) - 1, evidence=evidence, sentences=join_remarks(story), reproduced=violation
    )


class _Replay:
    """Its methods raise ReplayMismatch, with the line of the latest event."""

    def __init__(self, spec: Specification, options: narration.RunOptions, limits: Limits) -> None:
        self._spec = spec.select_for(spec.properties.get(options.property) or spec.theorems.get(options.property))
        self._options = options
        self._limits = limits
        self._universes = list_universes(spec, options.sizes)
        self._line = 1

    def take_steps(self, events: Sequence[tuple[int, Event]]) -> Run:
        self._line, first = events[0]
        initial = state = self._read_state(first.state or {})
        self._compare(first, state)
        axioms = [(name, axiom.formula) for name, axiom in self._spec.axioms.items()]
        for name, formula in (*axioms, *self._spec.initially.items()):
            if not evaluate(formula, state):
                raise ReplayMismatch(self._line, "state", "an initial state", f"one that violates {name}")
        steps = []
        for line, event in events[1:]:
            self._line = line
            steps.append(self._take_step(event, state))
            state = steps[-1].state
            self._compare(event, state)
        return Run(initial, tuple(steps))

    def explain_violation(self, run: Run) -> tuple[str, Story]:
        """Return the message and the narration that `kubeproof prove` has for the run."""
        spec = self._spec
        name = self._options.property
        stem = self._options.stem
        if name in spec.properties and (violation := find_violation(spec, run, spec.properties[name])):
            return narration.summarize(violation), narration.tell_run(spec, run)
        if name in spec.theorems and stem is not None and stem <= len(run.steps):
            theorem = spec.theorems[name]
            lasso = Lasso(run, stem, self._read_values(theorem.variables, self._options.values))
            if is_counterexample(spec, theorem, lasso, self._options.sizes, LOOP_S):
                return narration.summarize_lasso(theorem, lasso), [*map(Remark, describe_lasso(spec, theorem, lasso))]
        raise ReplayMismatch(self._line, "property", f"a violation of {name} after this step", "none")

    def _take_step(self, event: Event, state: Structure) -> Step:
        self._limits.check()
        action = self._spec.actions.get(event.action)
        if action is None:
            raise ReplayMismatch(self._line, "action", event.action, "no such action")
        arguments = self._read_values(action.parameters, event.args or {})
        for guard, holds in enabled(action, state, arguments).items():
            if not holds:
                raise ReplayMismatch(self._line, "action", f"that {action.name} is enabled", f"the failing guard {guard}")
        return Step(action.name, arguments, after(action, state, arguments))

    def _compare(self, event: Event, state: Structure) -> None:
        values = list_values(self._spec, state)
        if values != (event.state or {}):
            raise ReplayMismatch.of(self._line, event, msgspec.structs.replace(event, state=values))

    def _read_state(self, recorded: Mapping[str, object]) -> Structure:
        state = Structure.known(self._universes, {}, {})
        for symbol in self._spec.symbols:
            names = {}
            for at in product(*(self._universes[sort] for sort in symbol.sorts)):
                names[at] = name_value(symbol, at)
                if names[at] not in recorded:
                    raise ReplayMismatch(self._line, f"state.{names[at]}", None, "a value")
            if isinstance(symbol, Relation):
                state.true[symbol] = {at for at, name in names.items() if recorded[name] is True}
            elif isinstance(symbol, Function):
                state.values[symbol] = {at: self._read_element(symbol.domain, recorded, name) for at, name in names.items()}
        return state

    def _read_values(self, variables: Iterable[Variable], recorded: Mapping[str, object]) -> dict[Variable, Any]:
        return {variable: self._read_element(variable.domain, recorded, variable.name) for variable in variables}

    def _read_element(self, sort: Sort, recorded: Mapping[str, object], name: str) -> object:
        text = str(recorded.get(name))
        if (sort is Real or (sort is Integer and "/" not in text)) and FRACTION.fullmatch(text):
            return Fraction(text)
        for element in self._universes.get(sort, ()):
            if str(element) == text:
                return element
        raise ReplayMismatch(self._line, name, recorded.get(name), "no such element")
