"""Compiles formulas to Python expressions that read the tables of one state.

A quantifier becomes a generator expression, planned like a join in a database: an equation binds a variable, a relation that must
hold supplies tuples from an index, and only the remaining variables range over their whole sort. The source has no text of the
specification or the trace, only generated names.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence
from fractions import Fraction
from functools import partial
from itertools import chain
from typing import Any

from kubeproof.conformance.validation.normal_form import list_conjuncts, normalize
from kubeproof.conformance.validation.tables import Place, SetTable, State
from kubeproof.models.logic.formulas import (
    And,
    Apply,
    Arithmetic,
    Choice,
    Count,
    Element,
    Equal,
    Expression,
    Formula,
    Function,
    Holds,
    LessOrEqual,
    Not,
    Number,
    Or,
    Quantified,
    Real,
    Variable,
    conjunction,
)
from kubeproof.models.logic.reals import list_test_points
from kubeproof.models.logic.rewriting import for_some, free_variables, has_quantifier, substitute, symbols_of
from kubeproof.models.logic.structures import Structure

SPLITS_MAX = 3
"""So many disjunctions of one query are split into cases. Each multiplies the size of the source."""

Unbound = dict[Variable, None]
"""The variables that still need a loop, in their order."""
Query = Callable[..., Iterator[Place]]


class Compiler:
    """Makes functions of formulas and terms. Their arguments are the values of the `inputs`, and they may raise Undecided."""

    def __init__(self, state: State) -> None:
        self.state = state
        self.sampled: set[Variable] = set()
        """The real variables for which some query tries only a few numbers."""
        self._globals: dict[str, Any] = {"distinct": _list_distinct, "above": bisect_right, "below": bisect_left}
        self._variables: dict[Variable, str] = {}
        self._functions: dict[tuple[Any, ...], Callable[..., Any]] = {}

    def compile_value(self, expression: Expression, inputs: Sequence[Variable] = ()) -> Callable[..., Any]:
        """Return a function that evaluates a formula or a term."""
        key = (expression, *inputs)
        if key not in self._functions:
            self._functions[key] = self.define(inputs, self.write_value(expression))
        return self._functions[key]

    def compile_query(self, formula: Formula, inputs: Sequence[Variable], outputs: Sequence[Variable]) -> Query:
        """Return a function that yields each tuple of the outputs for which the formula holds, once.

        The state may change between two tuples, if it is restored before the next is taken.
        """
        key = (formula, len(inputs), *inputs, *outputs)
        if key not in self._functions:
            loops = self.write_loops(formula, [variable for variable in outputs if variable not in {*inputs}], is_lazy=True)
            self._functions[key] = self.define(inputs, f"distinct({self.write_tuple(outputs)} {loops})")
        return self._functions[key]

    def define(self, inputs: Sequence[Variable], source: str) -> Callable[..., Any]:
        """Return the function with this body."""
        function: Callable[..., Any] = eval(f"lambda {', '.join(map(self._name, inputs))}: {source}", self._globals)
        return function

    def refer_to(self, value: object) -> str:
        """Return a name by which the source can use an object."""
        name = f"g{id(value)}"
        self._globals[name] = value
        return name

    def write_value(self, expression: Expression) -> str:
        """Return the source of a formula or a term."""
        if isinstance(expression, Formula):
            return self._write(_prepare(expression))
        return self._write(expression)

    def write_tuple(self, terms: Iterable[Element]) -> str:
        """Return the source of a tuple of terms."""
        return f"({''.join(f'{self._write(term)}, ' for term in terms)})"

    def write_loops(self, formula: Formula, variables: Iterable[Variable], *, is_lazy: bool = False) -> str:
        """Return the clauses of a comprehension over the values for which the formula holds. Values may repeat."""
        unbound = dict.fromkeys(variables)
        return _join_clauses(self._plan(list_conjuncts(_prepare(formula)), unbound, {*unbound}, is_lazy, SPLITS_MAX))

    def _name(self, variable: Variable) -> str:
        return self._variables.setdefault(variable, f"v{len(self._variables)}")

    def _write(self, expression: Expression) -> str:
        match expression:
            case Variable():
                return self._name(expression)
            case Number():
                return self.refer_to(simplify_number(expression.value))
            case Apply() | Holds():
                table = self.state.tables[expression.symbol]
                if isinstance(table, SetTable):
                    return f"({self.write_tuple(expression.arguments)} in {self.refer_to(table.rows)})"
                return f"{self.refer_to(table)}[{self.write_tuple(expression.arguments)}]"
            case Arithmetic():
                return f"({self._write(expression.left)} {expression.operator} {self._write(expression.right)})"
            case Equal():
                return f"({self._write(expression.left)} == {self._write(expression.right)})"
            case LessOrEqual():
                return f"({self._write(expression.left)} <= {self._write(expression.right)})"
            case Choice():
                condition = self.write_value(expression.condition)
                return f"({self._write(expression.yes)} if {condition} else {self._write(expression.no)})"
            case Count():
                return f"len({{{self._name(expression.member)} {self.write_loops(expression.body, [expression.member])}}})"
            case Not():
                return f"(not {self._write(expression.part)})"
            case And():
                return f"({' and '.join(map(self._write, expression.parts)) or True})"
            case Or():
                return f"({' or '.join(map(self._write, expression.parts)) or False})"
            case Quantified(universal=True):
                return f"(not {self._write_exists(expression.variables, normalize(expression.body, is_negated=True))})"
            case Quantified():
                return self._write_exists(expression.variables, expression.body)
        raise AssertionError(expression)

    def _write_exists(self, variables: Sequence[Variable], body: Formula) -> str:
        if isinstance(body, Or):
            return self._write(Or(tuple(normalize(for_some(tuple(variables), part)) for part in body.parts)))
        clauses = self._plan(list_conjuncts(body), dict.fromkeys(variables), set(), False, SPLITS_MAX)
        return f"any(True {_join_clauses(clauses)})"

    # ---- the plan of a query

    def _plan(self, parts: list[Formula], unbound: Unbound, outputs: set[Variable], is_lazy: bool, splits: int) -> list[str]:
        """Return clauses that bind the outputs, and as many of the other unbound variables as it takes to test the parts."""
        clauses: list[str] = []
        unbound = dict(unbound)
        while True:
            parts = _lift_existentials(parts, unbound)
            ready = [part for part in parts if free_variables(part).isdisjoint(unbound)]
            parts = [part for part in parts if not free_variables(part).isdisjoint(unbound)]
            clauses += [f"if {self._write(part)}" for part in sorted(ready, key=has_quantifier)]
            if not unbound:
                return clauses
            if equation := _find_equation(parts, unbound):
                part, variable, term = equation
                clauses.append(f"for {self._name(variable)} in ({self._write(term)},)")
                parts = [other for other in parts if other is not part]
                del unbound[variable]
                continue
            groups = _group_variables(parts, unbound)
            if len(groups) > 1 and (apart := next((group for group in groups if outputs.isdisjoint(group)), None)):
                own = [part for part in parts if not free_variables(part).isdisjoint(apart)]
                parts = [part for part in parts if free_variables(part).isdisjoint(apart)]
                clauses.append(f"if {self._write_exists([*apart], conjunction(*own))}")
                unbound = {variable: None for variable in unbound if variable not in apart}
                continue
            atom = max(self._list_sources(parts, unbound), key=partial(_count_bound, unbound), default=None)
            if splits and (atom is None or not _count_bound(unbound, atom)):
                for part in parts:
                    if isinstance(part, Or) and self._is_selective(part, unbound):
                        return [*clauses, self._split(part, parts, unbound, outputs, is_lazy, splits - 1)]
            if atom is None:
                clauses.append(self._scan(parts, unbound))
            else:
                clauses.append(self._look_up(atom, unbound, is_lazy))

    def _list_sources(self, parts: Iterable[Formula], unbound: Unbound) -> Iterator[Holds]:
        """Yield the atoms whose tuples can be listed to bind a variable."""
        for part in parts:
            if isinstance(part, Holds) and isinstance(self.state.tables[part.symbol], SetTable):
                if any(argument in unbound for argument in part.arguments):
                    yield part

    def _is_selective(self, formula: Formula, unbound: Unbound) -> bool:
        """Return whether each case of a formula binds a variable without a scan, or can be tested at once."""
        if isinstance(formula, Or):
            return all(free_variables(part).isdisjoint(unbound) or self._is_selective(part, unbound) for part in formula.parts)
        if isinstance(formula, And):
            return any(self._is_selective(part, unbound) for part in formula.parts if free_variables(part) & unbound.keys())
        if isinstance(formula, Quantified):
            return not formula.universal and self._is_selective(formula.body, unbound | dict.fromkeys(formula.variables))
        return bool(_find_equation([formula], unbound) or [*self._list_sources([formula], unbound)])

    def _split(
        self, cases: Or, parts: list[Formula], unbound: Unbound, outputs: set[Variable], is_lazy: bool, splits: int
    ) -> str:
        others = [part for part in parts if part is not cases]
        target = self.write_tuple(variable for variable in unbound if variable in outputs)
        sources = []
        for case in cases.parts:
            clauses = self._plan([*list_conjuncts(case), *others], unbound, outputs, is_lazy, splits)
            sources.append(f"({target} {_join_clauses(clauses)})")
        return f"for {target} in {self.refer_to(chain)}({', '.join(sources)})"

    def _look_up(self, atom: Holds, unbound: Unbound, is_lazy: bool) -> str:
        """Return a loop over the tuples that match the bound arguments. The atom itself is tested later."""
        table = self.state.tables[atom.symbol]
        assert isinstance(table, SetTable)
        bound = {at: term for at, term in enumerate(atom.arguments) if free_variables(term).isdisjoint(unbound)}
        rows = self.refer_to(table.rows)
        if bound:
            key = ", ".join(map(self._write, bound.values()))
            rows = f"{self.refer_to(table.index_by(tuple(bound)))}.get(({key}), ())"
        targets = []
        for argument in atom.arguments:
            if isinstance(argument, Variable) and argument in unbound:
                targets.append(self._name(argument))
                del unbound[argument]
            else:
                targets.append("_")
        return f"for ({', '.join(targets)},) in {f'[*{rows}]' if is_lazy else rows}"

    def _scan(self, parts: list[Formula], unbound: Unbound) -> str:
        """Return a loop over the elements of one variable's sort. A real comes last, as its values depend on the others."""
        variable = min(unbound, key=lambda candidate: candidate.sort is Real)
        if variable.sort is Real:
            self.sampled.add(variable)
            formula = conjunction(*parts)
            known = [*(free_variables(formula) - unbound.keys())]
            sample = partial(_sample_reals, self.state, variable, formula, known)
            elements = f"{self.refer_to(sample)}({self.write_tuple(known)})"
        else:
            elements = self._write_range(variable, parts, unbound)
        del unbound[variable]
        return f"for {self._name(variable)} in {elements}"

    def _write_range(self, variable: Variable, parts: list[Formula], unbound: Unbound) -> str:
        """Return the elements of a sort that lie between the bounds which the parts give for the variable."""
        elements = self.refer_to(self.state.universes[variable.sort])
        start = stop = None
        for part in parts:
            is_strict = isinstance(part, Not)
            atom = part.part if isinstance(part, Not) else part
            if not isinstance(atom, LessOrEqual):
                continue
            low, high = (atom.right, atom.left) if is_strict else (atom.left, atom.right)
            if high is variable and free_variables(low).isdisjoint(unbound):
                start = f"{'above' if is_strict else 'below'}({elements}, {self._write(low)})"
            elif low is variable and free_variables(high).isdisjoint(unbound):
                stop = f"{'below' if is_strict else 'above'}({elements}, {self._write(high)})"
        if start is None and stop is None:
            return elements
        return f"map({elements}.__getitem__, range({start or 0}, {stop or f'len({elements})'}))"


def simplify_number(number: Fraction) -> Fraction | int:
    """Return a whole number as an int, with which Python computes much faster."""
    return number.numerator if number.denominator == 1 else number


def _prepare(formula: Formula) -> Formula:
    """Return the normal form, with variables of its own for each quantifier, so that quantifiers can be merged."""
    return normalize(substitute(formula, {}))


def _join_clauses(clauses: list[str]) -> str:
    if not clauses or clauses[0].startswith("if"):
        clauses = ["for _ in (0,)", *clauses]
    return " ".join(clauses)


def _lift_existentials(parts: list[Formula], unbound: Unbound) -> list[Formula]:
    """Return the parts without those existential quantifiers that cannot be tested yet. Their variables join the unbound."""
    lifted = []
    for part in parts:
        if isinstance(part, Quantified) and not part.universal and not free_variables(part).isdisjoint(unbound):
            unbound.update(dict.fromkeys(part.variables))
            lifted += _lift_existentials(list_conjuncts(part.body), unbound)
        else:
            lifted.append(part)
    return lifted


def _find_equation(parts: Iterable[Formula], unbound: Unbound) -> tuple[Formula, Variable, Element] | None:
    for part in parts:
        if isinstance(part, Equal):
            for variable, term in ((part.left, part.right), (part.right, part.left)):
                if isinstance(variable, Variable) and variable in unbound and free_variables(term).isdisjoint(unbound):
                    return part, variable, term
    return None


def _group_variables(parts: Iterable[Formula], unbound: Unbound) -> list[Unbound]:
    """Return the groups of unbound variables that no part connects."""
    groups: list[Unbound] = [{variable: None} for variable in unbound]
    for part in parts:
        joined = [group for group in groups if not free_variables(part).isdisjoint(group)]
        groups = [group for group in groups if free_variables(part).isdisjoint(group)]
        groups.append(dict.fromkeys(chain(*joined)))
    return groups


def _count_bound(unbound: Unbound, atom: Holds) -> int:
    return sum(free_variables(argument).isdisjoint(unbound) for argument in atom.arguments)


def _list_distinct(rows: Iterable[Place]) -> Iterator[Place]:
    seen = set()
    for row in rows:
        if row not in seen:
            seen.add(row)
            yield row


def _sample_reals(state: State, variable: Variable, formula: Formula, known: list[Variable], values: Place) -> list[Any]:
    """Return numbers that stand for all reals in the formula."""
    numbers: dict[Function, dict[Place, Any]] = {}
    for symbol in symbols_of(formula):
        if isinstance(symbol, Function) and symbol.result is Real:
            numbers[symbol] = {place: state.tables[symbol][place] for place in state.list_places(symbol)}
    structure = Structure.known(state.universes, {}, numbers)
    return [*map(simplify_number, list_test_points(variable, formula, structure, dict(zip(known, values, strict=True))))]
