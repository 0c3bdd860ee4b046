"""Builds the initial states of a trace from its header, the axioms and `init`, without visiting all places of a symbol.

Most initial conditions are definitions, such as "no shard has voted", and become empty tables or defaults. Constants that the
trace does not give are enumerated if a relation or an axiom depends on them. All other values stay open until a step reads them.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cached_property, partial
from typing import Any, NamedTuple

from kubeproof.conformance.validation.evaluation.compiler import Compiler
from kubeproof.conformance.validation.evaluation.constraints import Constraints
from kubeproof.conformance.validation.evaluation.normal_form import equate, join_any, make_variables, normalize
from kubeproof.conformance.validation.evaluation.tables import OPEN, Cell, MapTable, Place, SetTable, State, Table, Undecided
from kubeproof.conformance.validation.evaluation.trace import InitialValues, Trace, is_constant
from kubeproof.models.logic.formulas import (
    TRUE,
    And,
    Apply,
    Element,
    Equal,
    Expression,
    Formula,
    Function,
    Holds,
    LessOrEqual,
    Not,
    Or,
    Quantified,
    Real,
    Sort,
    Symbol,
    Variable,
    disjunction,
    is_whole,
)
from kubeproof.models.logic.rewriting import closed, for_some, free_variables, substitute, symbols_of
from kubeproof.models.logic.specification import Specification

SOME_NUMBERS = (0, 1, 2, 3, 5, 10)
"""The values that are offered for an open real."""


class Condition(NamedTuple):
    """An axiom, or a part of an initial condition."""

    name: str
    formula: Formula
    is_axiom: bool


class _Clause(NamedTuple):
    """For all values of the variables, the premise implies the conclusion. The premise has only rigid symbols."""

    name: str
    variables: tuple[Variable, ...]
    premise: Formula
    conclusion: Formula

    def make_condition(self) -> Condition:
        return Condition(self.name, normalize(closed(self.variables, self.premise >> self.conclusion)), is_axiom=False)


class _Definition(NamedTuple):
    """A clause that gives a symbol the value `term`, or else `truth`, at these arguments."""

    clause: _Clause
    arguments: tuple[Element, ...]
    truth: bool = False
    term: Element | None = None

    def describe(self, place: Sequence[Variable], value: Variable | None = None) -> Formula:
        """Return the condition that it defines the place, and for a function, as this value."""
        renaming: dict[Variable, Element] = {}
        for argument, variable in zip(self.arguments, place, strict=True):
            if isinstance(argument, Variable):
                renaming.setdefault(argument, variable)
        formula = self.clause.premise & equate(self.arguments, place)
        if value is not None and self.term is not None:
            formula &= Equal(value, self.term)
        others = tuple(variable for variable in self.clause.variables if variable not in renaming)
        return normalize(for_some(others, substitute(formula, renaming)))


def list_axioms(spec: Specification) -> list[Condition]:
    """Return the axioms, except those that are true of the elements of any trace."""
    defined = spec.list_defined_axioms()
    return [Condition(name, axiom.formula, is_axiom=True) for name, axiom in spec.axioms.items() if name not in defined]


class Start:
    """The initial states that share the values of their constants. `state` may have open values."""

    def __init__(self, trace: Trace, constants: Mapping[Cell, Any]) -> None:
        self.trace = trace
        self.constants = constants
        """The values that were chosen to build it."""
        self.given: InitialValues = trace.initial.extend(constants)
        self.state = State(trace.universes)
        self.compiler = Compiler(self.state)
        self.broken: Sequence[Condition] = ()
        """The conditions that are false. With any, it has no state."""
        self.is_refuted = False
        """Whether the first of them is false without any open value."""
        self._pending: list[Formula] = []
        """The conditions that read open values."""
        self._definitions: dict[Symbol, list[_Definition]] = defaultdict(list)
        self._conditions = list_axioms(trace.spec)
        for name, formula in trace.spec.initially.items():
            for clause in _split(_Clause(name, (), TRUE, normalize(formula))):
                if not self._add_definition(clause):
                    self._conditions.append(clause.make_condition())

    def build(self) -> None:
        """Make the tables and test the conditions. Raises Undecided for a constant that must be chosen first."""
        for symbol in sorted(self.trace.spec.symbols, key=lambda symbol: not symbol.rigid):
            self.state.tables[symbol] = self._make_table(symbol)
        conditions = [*self._conditions]
        for symbol, definitions in self._definitions.items():
            if len(definitions) > 1 or self.given.values[symbol] or self.given.closed[symbol]:
                conditions += [definition.clause.make_condition() for definition in definitions]
        for condition in conditions:
            try:
                if not self.compiler.compile_value(condition.formula)():
                    self.broken = [condition]
                    self.is_refuted = True
                    return
            except Undecided as undecided:
                if _can_enumerate(undecided):
                    raise
                self._pending.append(condition.formula)
        if self._pending and not self._constraints.allow({}):
            self.broken = [condition for condition in conditions if condition.formula in {*self._pending}]

    def list_constants(self, symbol: Symbol) -> Iterator[Any]:
        """Yield the values of a constant that no axiom excludes at once, or else one, which shows the axiom."""
        assert isinstance(symbol, Function)
        tests = [self.compiler.compile_value(axiom.formula) for axiom in list_axioms(self.trace.spec)]
        elements = [*self.trace.list_candidates(symbol.result)]
        has_any = False
        for element in elements:
            self.state.decide(symbol, (), element)
            is_possible = all(map(_may_hold, tests))
            self.state.undo(0)
            if is_possible:
                has_any = True
                yield element
        if not has_any:
            yield elements[0]

    def list_values(self, symbol: Symbol, place: Place) -> Iterator[Any]:
        """Yield the values that an open cell may have besides the decided ones. For a real, these are only examples."""
        if not isinstance(symbol, Function):
            candidates: Iterable[Any] = (False, True)
        elif symbol.result is Real:
            candidates = SOME_NUMBERS
            if self._is_constrained(symbol):
                candidates = [*dict.fromkeys([self._constraints.find_number(symbol, place, self.state.decisions), *candidates])]
        else:
            candidates = self.trace.list_candidates(symbol.result)
        return (value for value in candidates if self.allows(symbol, place, value))

    def allows(self, symbol: Symbol, place: Place, value: Any) -> bool:
        """Return whether an open cell may have this value besides the decided ones."""
        return not self._is_constrained(symbol) or self._constraints.allow({**self.state.decisions, (symbol, place): value})

    def insist(self, work: Callable[[], Any]) -> Any:
        """Return the result of work that changes nothing, and give each open value that it reads the first possible value."""
        while True:
            try:
                return work()
            except Undecided as undecided:
                value = next(self.list_values(undecided.symbol, undecided.place))
                self.state.decide(undecided.symbol, undecided.place, value)

    def _is_constrained(self, symbol: Symbol) -> bool:
        return bool(self._pending) and symbol in self._constraints.symbols

    @cached_property
    def _constraints(self) -> Constraints:
        read = dict.fromkeys(symbol for formula in self._pending for symbol in symbols_of(formula))
        definitions = [definition for symbol in read for definition in self._definitions.get(symbol, ())]
        formulas = [*self._pending, *[definition.clause.make_condition().formula for definition in definitions]]
        return Constraints(self.trace, self.given, formulas)

    def _add_definition(self, clause: _Clause) -> bool:
        """Record the clause if it is a definition, and return whether it is."""
        conclusion = clause.conclusion
        atom = conclusion.part if isinstance(conclusion, Not) else conclusion
        if isinstance(atom, Holds) and not atom.symbol.rigid and all(map(_is_rigid, atom.arguments)):
            self._definitions[atom.symbol].append(_Definition(clause, atom.arguments, truth=atom is conclusion))
            return True
        if not isinstance(conclusion, Equal | LessOrEqual):
            return False
        for target, term in ((conclusion.left, conclusion.right), (conclusion.right, conclusion.left)):
            if not isinstance(target, Apply) or target.symbol.rigid or not all(map(_is_rigid, (*target.arguments, term))):
                continue
            if isinstance(conclusion, Equal):
                self._definitions[target.symbol].append(_Definition(clause, target.arguments, term=term))
                if not _is_single_valued(target, term):
                    self._conditions.append(clause.make_condition())
                return True
            if (
                isinstance(term, Variable)
                and term.sort is not Real
                and term not in free_variables(clause.premise) | free_variables(target)
            ):
                end = self._name_element(term.sort, 0 if target is conclusion.left else -1)
                self._definitions[target.symbol].append(_Definition(clause, target.arguments, term=end))
                return True
        return False

    def _name_element(self, sort: Sort, position: int) -> Element:
        """Return a term for the least or the greatest element, which "at most every element" or "at least" defines."""
        symbol = Function("", (), sort, rigid=True, ghost=False, says="")
        self.state.tables[symbol] = MapTable(symbol, {(): self.state.universes[sort][position]}, lambda _: OPEN)
        return Apply(symbol, ())

    def _make_table(self, symbol: Symbol) -> Table:
        if defined := self.trace.spec.list_defined_symbols().get(symbol):
            return MapTable(symbol, {}, partial(defined.interpret, symbol))
        definitions = self._definitions.get(symbol, [])
        place = make_variables(symbol)
        if isinstance(symbol, Function):
            return MapTable(symbol, self.given.values[symbol], self._make_default(symbol, place, definitions))
        true = join_any([definition.describe(place) for definition in definitions if definition.truth])
        false = join_any([definition.describe(place) for definition in definitions if not definition.truth])
        try:
            if (rows := self._list_rows(symbol, place, true, false)) is not None:
                return SetTable(symbol, rows)
        except Undecided as undecided:
            if _can_enumerate(undecided):
                raise
        tests = (self.compiler.compile_value(true, place), self.compiler.compile_value(false, place))
        return MapTable(symbol, self.given.values[symbol], partial(self._get_initial_truth, symbol, *tests))

    def _list_rows(self, symbol: Symbol, place: Sequence[Variable], true: Formula, false: Formula) -> list[Place] | None:
        """Return the true tuples of a relation, or None if one of its values is open."""
        rows = [row for row, value in self.given.values[symbol].items() if value]
        if () in self.given.closed[symbol]:
            return rows
        undefined = self.compiler.compile_query(~true & ~false, (), place)()
        if any(self.given.get(symbol, row) is OPEN for row in undefined):
            return None
        defined = self.compiler.compile_query(true, (), place)()
        return rows + [row for row in defined if self.given.get(symbol, row) is OPEN]

    def _get_initial_truth(
        self, symbol: Symbol, is_true: Callable[..., bool], is_false: Callable[..., bool], place: Place
    ) -> Any:
        if (value := self.given.get(symbol, place)) is not OPEN:
            return value
        if is_true(*place):
            return True
        return False if is_false(*place) else OPEN

    def _make_default(
        self, symbol: Function, place: Sequence[Variable], definitions: list[_Definition]
    ) -> Callable[[Place], Any]:
        if not definitions:
            return lambda _: OPEN
        first = definitions[0]
        if first.describe(place) is TRUE and first.term is not None and not free_variables(first.term):
            compute = self.compiler.compile_value(first.term)
            return lambda _: compute()
        value = Variable("value", symbol.result)
        query = self.compiler.compile_query(
            join_any([definition.describe(place, value) for definition in definitions]), place, [value]
        )
        return lambda at: next(query(*at), (OPEN,))[0]


def list_starts(trace: Trace, order: Callable[[Iterator[Any]], Any] = iter) -> Iterator[Start]:
    """Yield a start for each choice of the constants, also the broken ones. `order` may reorder the values of a constant."""

    def extend(constants: Mapping[Cell, Any]) -> Iterator[Start]:
        start = Start(trace, constants)
        try:
            start.build()
        except Undecided as undecided:
            for value in order(start.list_constants(undecided.symbol)):
                yield from extend({**constants, (undecided.symbol, ()): value})
        else:
            yield start

    return extend({})


def select_open_values(trace: Trace, values: Mapping[Cell, Any]) -> dict[Cell, Any]:
    """Return the values of an initial state without those that `init` defines by the rigid ones."""
    rigid = {cell: value for cell, value in values.items() if cell[0].rigid}
    start = next(start for start in list_starts(replace(trace, initial=trace.initial.extend(rigid))) if not start.broken)
    defined = set()
    for symbol, place in values.keys() - rigid.keys():
        with suppress(Undecided):
            if start.state.tables[symbol].peek(place) is not OPEN:
                defined.add((symbol, place))
    return {cell: value for cell, value in values.items() if cell not in defined}


def _can_enumerate(undecided: Undecided) -> bool:
    return is_constant(undecided.symbol) and undecided.symbol.result is not Real


def _may_hold(test: Callable[[], bool]) -> bool:
    with suppress(Undecided):
        return test()
    return True


def _is_rigid(expression: Expression) -> bool:
    return all(symbol.rigid for symbol in symbols_of(expression))


def _is_single_valued(target: Apply, term: Element) -> bool:
    """Return whether the form of a definition shows that it gives each place at most one value that the function can have."""
    return free_variables(term) <= {*target.arguments} and (not target.symbol.whole or is_whole(term))


def _split(clause: _Clause) -> Iterator[_Clause]:
    """Yield clauses with simpler conclusions, which together say the same."""
    conclusion = clause.conclusion
    if isinstance(conclusion, And):
        for part in conclusion.parts:
            yield from _split(clause._replace(conclusion=part))
    elif isinstance(conclusion, Quantified) and conclusion.universal:
        yield from _split(clause._replace(variables=clause.variables + conclusion.variables, conclusion=conclusion.body))
    elif isinstance(conclusion, Or) and len(mutable := [part for part in conclusion.parts if not _is_rigid(part)]) == 1:
        excluded = disjunction(*filter(_is_rigid, conclusion.parts))
        yield from _split(clause._replace(premise=clause.premise & ~excluded, conclusion=mutable[0]))
    else:
        yield clause
