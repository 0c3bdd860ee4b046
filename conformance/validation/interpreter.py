"""Executes a specification step by step over given elements, for those who generate runs instead of checking one."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import filterfalse, islice
from operator import itemgetter
from typing import Any

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.validation.conditional import relax_for_traces
from kubeproof.conformance.validation.evaluation.initial import list_starts
from kubeproof.conformance.validation.evaluation.majorities import AllMajorities
from kubeproof.conformance.validation.evaluation.matching import Matcher
from kubeproof.conformance.validation.evaluation.tables import OPEN, MapTable, Place
from kubeproof.conformance.validation.evaluation.trace import resolve_facts, resolve_trace
from kubeproof.conformance.validation.evaluation.transitions import Transition
from kubeproof.conformance.validation.events import Header, Named, Step
from kubeproof.conformance.validation.explanation.obstacles import describe_difference, explain_guards, explain_property
from kubeproof.conformance.validation.explanation.rejection import explain_missing_start
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.definitions import Majority, count_majorities
from kubeproof.models.logic.formulas import Function, Relation, Symbol, name_of
from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.logic.specification import MEMBERS_MAX, Property, Specification

Choose = Callable[[Sequence[Any]], Any]


class Interpreter:
    """One state of a specification, at first an initial one. Steps change it in place.

    `choose` picks each value that the header, the axioms and `init` leave open. `properties` are those to watch, by default
    all, each until the run breaks one of its hypotheses. If it `is_released`, it may break them as a trace may. Raises
    InvalidInput without an initial state.
    """

    def __init__(
        self,
        spec: Specification,
        header: Header,
        choose: Choose = itemgetter(0),
        properties: Sequence[Property] | None = None,
        *,
        is_released: bool = False,
    ) -> None:
        self._declared = spec
        if is_released:
            spec = relax_for_traces(spec)
        if properties is None:
            properties = [*spec.properties.values()]
        trace = resolve_trace(spec, [[header]], takes_any_action=True)
        starts = list_starts(trace, lambda values: _draw_all([*values], choose))
        start = next((start for start in starts if not start.broken), None)
        if start is None:
            raise InvalidInput(header.file, header.line, explain_missing_start(trace))
        self.spec = spec
        self._start = start
        self._state = start.state
        self._matcher = Matcher(start, properties)
        self._symbols = {symbol.name: symbol for symbol in spec.symbols}
        self._defined = trace.spec.list_defined_symbols()
        self._variants: dict[tuple[str, str], Transition] = {}
        self._choosers = self._matcher.transitions
        if trace.has_many_majorities:  # Without tracked symbols, the largest majority stands for all.
            self._choosers = {action: Transition(action, start.compiler, ()) for action in spec.actions.values()}
        self._guards: dict[str, dict[str, Callable[..., bool]]] = {}
        self._decide_open_values(choose)
        open_ = {symbol for symbol, _ in self._state.decisions}
        initial = {
            name: self.read(name)
            for name, symbol in self._symbols.items()
            if symbol not in self._defined and (symbol.rigid or symbol in open_ or name in header.initial)
        }
        sorts = {name_of(sort): [*trace.universes[sort]] for sort in trace.spec.list_free_sorts()}
        self._header = Header(header.file, header.line, sorts, initial)
        compile_ = start.compiler.compile_value
        dropped = [axiom for name, axiom in self._declared.axioms.items() if name not in spec.axioms]
        self._broken = {axiom.under: -1 for axiom in dropped if axiom.under and not compile_(axiom.formula)()}
        """The hypotheses that the run has broken, each with the mark before that step."""
        self._assumed = {name: [*self._compile_dropped_guards(name)] for name in spec.actions}
        false = filterfalse(self.list_broken, self._matcher.monitor.check_state())
        self.violations = {claim.name: explain_property(start, claim).reason for claim in false}
        """The properties that the last step has made false, or that the initial state violates, each with its values."""

    def _compile_dropped_guards(self, name: str) -> Iterator[tuple[Hypothesis, Callable[..., bool]]]:
        action = self._declared.actions[name]
        for label, guard in action.guards.items():
            if label not in self.spec.actions[name].guards and (hypothesis := self._declared.find_hypothesis(f"{name}.{label}")):
                yield hypothesis, self._start.compiler.compile_value(guard, action.parameters)

    def list_broken(self, claim: Property) -> list[str]:
        """Return the names of the hypotheses of a property that the run has broken."""
        return [each.name for each in self._broken if each in self._declared.list_hypotheses(claim)]

    def _decide_open_values(self, choose: Choose) -> None:
        """The rigid symbols come first, since the initial values of the others may be defined by them."""
        for symbol, table in self._state.tables.items():
            if isinstance(table, MapTable) and symbol not in self._defined:
                for place in self._state.list_places(symbol):
                    if table.peek(place) is OPEN:
                        values = islice(self._start.list_values(symbol, place), self._count_choices(symbol))
                        self._state.decide(symbol, place, choose([*values]))

    def _count_choices(self, symbol: Symbol) -> int | None:
        is_majority = isinstance(symbol, Function) and isinstance(self._state.universes.get(symbol.result), AllMajorities)
        return count_majorities(MEMBERS_MAX) if is_majority else None

    def header(self) -> Header:
        """Return the first line of a trace from this initial state: all elements, constants and chosen values."""
        return self._header

    def list_steps(self, action: str, without: str | None = None) -> list[Step]:
        """Return the enabled steps of an action, or those that only the guard `without` forbids. Reals get some examples."""
        declared = self.spec.actions[action]
        transition = self._choosers[declared] if without is None else self._negate_guard(declared, without)
        names = [parameter.name for parameter in declared.parameters]
        return [Step(action, dict(zip(names, values, strict=True))) for values in sorted(transition.list_arguments((), ()))]

    def _negate_guard(self, action: Action, guard: str) -> Transition:
        if (action.name, guard) not in self._variants:
            variant = action.without_guard(guard)
            variant.require(~action.guards[guard], guard)
            self._variants[action.name, guard] = Transition(variant, self._start.compiler, ())
        return self._variants[action.name, guard]

    def list_false_guards(self, step: Step) -> list[str]:
        """Return the names of the guards that forbid a step."""
        action, arguments = self._resolve(step)
        if action.name not in self._guards:
            compile_ = self._start.compiler.compile_value
            self._guards[action.name] = {name: compile_(guard, action.parameters) for name, guard in action.guards.items()}
        return [name for name, holds in self._guards[action.name].items() if not holds(*arguments)]

    def explain(self, step: Step) -> str:
        """Return the first guard that forbids a step, with its values, or "" if the step is enabled."""
        action, arguments = self._resolve(step)
        obstacle = explain_guards(self._start, action, dict(zip(action.parameters, arguments, strict=True)))
        return obstacle.reason if obstacle else ""

    def apply(self, step: Step) -> dict[str, Any]:
        """Take a step, whether or not it is enabled. Return what it has changed, like the `changed` of an event."""
        action, arguments = self._resolve(step)
        unmet = [hypothesis for hypothesis, holds in self._assumed[action.name] if not holds(*arguments)]
        for hypothesis in (*unmet, *self._declared.actions[action.name].violates):
            self._broken.setdefault(hypothesis, self.mark())
        monitor = self._matcher.monitor
        writes = self._matcher.transitions[action].list_writes(*arguments)
        of_step = filterfalse(self.list_broken, monitor.check_step(action, arguments, writes))
        self.violations = {claim.name: explain_property(self._start, claim, action, arguments).reason for claim in of_step}
        mark = self.mark()
        self._state.write(writes)
        of_state = filterfalse(self.list_broken, monitor.check_changes(mark))
        self.violations |= {claim.name: explain_property(self._start, claim).reason for claim in of_state}
        return _nest(((table.symbol.name, *place), new) for table, place, _, new in self._state.trail[mark:])

    def read(self, symbol: str) -> Any:
        """Return the whole value of a symbol, as in the `state` of an event."""
        declared = self._symbols[symbol]
        if isinstance(declared, Relation) and declared.sorts:
            return [[*row] if len(row) > 1 else row[0] for row in sorted(self._state.list_true(declared))]
        table = self._state.tables[declared]
        return _nest(((symbol, *place), table[place]) for place in self._state.list_places(declared))[symbol]

    def compare(self, state: Named) -> str | None:
        """Return the first value that differs from the current state, in words. Raises ValueError for values that do not fit."""
        facts = resolve_facts(self.spec, state, self._state.universes)
        difference = next(self._matcher.list_differences(facts), None)
        return None if difference is None else describe_difference(self._start, difference)

    def mark(self) -> int:
        """Return a mark of the current state, for `undo`."""
        return len(self._state.trail)

    def undo(self, mark: int) -> None:
        """Return to an earlier state."""
        self._state.undo(mark)
        self._broken = {hypothesis: before for hypothesis, before in self._broken.items() if before < mark}
        self.violations = {}

    def _resolve(self, step: Step) -> tuple[Action, Place]:
        action = self.spec.actions[step.action]
        return action, tuple(step.args[parameter.name] for parameter in action.parameters)


def _draw_all(values: list[Any], choose: Choose) -> Iterator[Any]:
    while values:
        value = choose(values)
        yield value
        values = [other for other in values if other != value]


def _nest(cells: Iterable[tuple[Place, Any]]) -> dict[str, Any]:
    nested: dict[Any, Any] = {}
    for place, value in cells:
        *outer, last = (str(key) if isinstance(key, Majority) else key for key in place)
        target = nested
        for key in outer:
            target = target.setdefault(key, {})
        target[last] = value
    return nested
