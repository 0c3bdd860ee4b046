"""Asks Z3 for a run that explains a trace. It finds what a search cannot: numbers, and early choices that show only much later.

The run has a slot for each event, and before it some for hidden steps. With several logs, Z3 also chooses which event is in
which slot. Each slot has a switch, so that the longest explained beginning is found without a new encoding.
"""

from collections.abc import Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.validation.evaluation.constraints import TraceEncoding, encode_element, equal_element
from kubeproof.conformance.validation.evaluation.initial import list_axioms
from kubeproof.conformance.validation.evaluation.matching import Move, Run
from kubeproof.conformance.validation.evaluation.trace import Observation, Trace
from kubeproof.conformance.validation.search.depth_first import Outcome
from kubeproof.models.logic.formulas import Function
from kubeproof.models.logic.grounded import Condition, all_of, either, is_true_in, negate
from kubeproof.models.logic.rewriting import closed
from kubeproof.models.logic.specification import Kind, Property
from kubeproof.models.logic.z3_terms import proposition

WORK_PER_S = 100_000
"""The steps of the translation that count as a second of the budget."""


class _Slot(NamedTuple):
    is_used: Condition
    step: int
    """Its number among all steps, the hidden ones included."""
    events: list[tuple[Observation, Condition]]
    """The events that it may have, each with the condition that it has it."""


class Solver(TraceEncoding):
    """The runs with at most `depth` hidden steps before each event."""

    def __init__(self, trace: Trace, properties: Sequence[Property], depth: int) -> None:
        super().__init__(trace, trace.initial, is_short=False)
        self.depth = depth
        self._properties = properties
        self._slots: list[_Slot] = []
        self._is_at: list[dict[int, Condition]] = [{0: True} for _ in trace.logs]
        """For each log, the condition that so many of its events are in the slots until now."""
        self._has_start = False

    def attempt(self, budget_s: float, outcome: Outcome) -> None:
        """Fill in the outcome. Raises TimeoutError if the budget is spent; a further call continues the work."""
        if not self._has_start:
            self._add_start()
        work_max = self._work + budget_s * WORK_PER_S
        while len(self._slots) < self.trace.length:
            if self._work > work_max:
                raise TimeoutError
            self._add_slot()
        outcome.run = self._find_run(len(self._slots), budget_s)
        if outcome.run:
            return
        low = -1
        high = len(self._slots)
        while low + 1 < high:
            middle = (low + high) // 2
            if run := self._find_run(middle, budget_s):
                low = outcome.events = middle
                outcome.furthest = [run]
            else:
                high = middle
        outcome.is_exhaustive = not self.trace.hidden or self.depth == self.trace.gap or low < 0

    def _add_start(self) -> None:
        spec = self.trace.spec
        for formula in (*[axiom.formula for axiom in list_axioms(spec)], *spec.initially.values()):
            self.assume(self.formula(formula))
        self._require_invariants(True)
        self._has_start = True

    def _add_slot(self) -> None:
        is_used = proposition(f"slot {len(self._slots)} is used")
        for _ in range(self.depth):
            self.add_step(self.trace.hidden, is_optional=True)
            self._require_properties(is_used)
        events = self._choose_event(is_used)
        self._add_event_step([observation for observation, _ in events], is_used)
        for observation, is_here in events:
            self.assume(either([negate(is_here), self._describe_fit(observation)]))
        self._require_properties(is_used)
        self._slots.append(_Slot(is_used, self.length - 1, events))

    def _choose_event(self, is_used: Condition) -> list[tuple[Observation, Condition]]:
        """Let Z3 choose a log, whose next event is in this slot."""
        logs = self.trace.logs
        if len(logs) == 1:
            return [(logs[0][len(self._slots)], is_used)]
        chosen = self._choose_among(f"log of slot {len(self._slots)}", range(len(logs)))
        events = []
        for (number, is_chosen), is_at in zip(chosen, [*self._is_at], strict=True):
            log = logs[number]
            self.assume(negate(all_of([is_used, is_chosen, is_at.get(len(log), False)])))
            events += [
                (log[position], all_of([is_used, is_chosen, is_at[position]])) for position in is_at if position < len(log)
            ]
            self._is_at[number] = {
                position: either(
                    [all_of([is_chosen, is_at.get(position - 1, False)]), all_of([negate(is_chosen), is_at.get(position, False)])]
                )
                for position in range(min(len(is_at), len(log)) + 1)
            }
        return events

    def _add_event_step(self, observations: Sequence[Observation], is_used: Condition) -> None:
        first = observations[0]
        if len(observations) == 1 and (action := first.action):
            # The known action and arguments make most cells constants.
            given = dict(zip(first.given, first.arguments, strict=True))
            values = {
                parameter: encode_element(parameter.sort, given[position])
                if position in given
                else self.choose(parameter, f"argument {position} at {self.length}")
                for position, parameter in enumerate(action.parameters)
            }
            self.assume(either([negate(is_used), self.formula(action.guard(), values, self.length)]))
            self.apply(action, values, self.length)
            self._steps.append([(action, True, values)])
            return
        named = {observation.action for observation in observations}
        self.add_step([action for action in self.trace.actions if action in named or None in named], is_optional=True)

    def _describe_fit(self, observation: Observation) -> Condition:
        """Return the condition that the last step fits an event."""
        conditions = []
        for action, is_taken, values in self._steps[-1]:
            if action is observation.action:
                parameters = [action.parameters[position] for position in observation.given]
                conditions += [is_taken, *map(equal_element, map(values.get, parameters), observation.arguments)]
            elif not observation.event.step:
                conditions.append(negate(is_taken))
        facts = observation.facts
        conditions += [self.has_value(*cell, value, self.length) for cell, value in facts.values.items()]
        for (symbol, prefix), rows in facts.sets.items():
            places = [place for place in self._places(symbol) if place[: len(prefix)] == prefix]
            conditions += [self.has_value(symbol, place, place in rows, self.length) for place in places]
        for symbol in self.spec.symbols:
            if symbol in observation.framed:
                places = [place for place in self._places(symbol) if not facts.covers(symbol, place)]
                conditions.append(self.is_same(symbol, self.length - 1, self.length, places))
        return all_of(conditions)

    def _require_properties(self, is_used: Condition) -> None:
        self._require_invariants(is_used)
        for claim in self._properties:
            if claim.kind is Kind.STEP:
                for action, is_taken, values in self._steps[-1]:
                    holds = self.formula(closed(claim.variables, claim.across_action(action)), values, self.length - 1)
                    self.assume(either([negate(is_used), negate(is_taken), holds]))

    def _require_invariants(self, is_used: Condition) -> None:
        for claim in self._properties:
            if claim.kind is not Kind.STEP:
                self.assume(either([negate(is_used), self.formula(claim.formula(), {}, self.length)]))

    def _find_run(self, events: int, budget_s: float) -> Run | None:
        slots = self._slots[:events]
        model = self.find_model([slot.is_used for slot in slots], budget_s)
        if model is None:
            return None
        logged = {slot.step: next(event for event, is_here in slot.events if is_true_in(model, is_here)) for slot in slots}
        last = None
        for number, options in enumerate(self._steps[: slots[-1].step + 1 if slots else 0]):
            taken = [(action, values) for action, is_taken, values in options if is_true_in(model, is_taken)]
            for action, values in taken:
                arguments = tuple(self.read_element(model, values[parameter]) for parameter in action.parameters)
                last = Move(last, logged.get(number), action, arguments)
            if not taken and number in logged:
                last = Move(last, logged[number], None, ())
        return Run({cell: self._read_value(model, cell[0], encoded) for cell, encoded in self.unknowns.items()}, last)

    def _read_value(self, model: Any, symbol: object, encoded: Any) -> Any:
        return self.read_element(model, encoded) if isinstance(symbol, Function) else is_true_in(model, encoded)
