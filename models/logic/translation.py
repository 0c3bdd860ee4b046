"""Translates formulas to Z3.

Z3 identifies a function by its name. So each name gets a suffix for its kind, and no declared name can equal one of another kind,
or a word of SMT-LIB.
"""

from collections.abc import Callable, Mapping
from fractions import Fraction
from typing import Any

import z3

from kubeproof.models.logic import z3_terms
from kubeproof.models.logic.formulas import (
    And,
    Apply,
    Arithmetic,
    Choice,
    Count,
    Equal,
    Expression,
    Function,
    Holds,
    Integer,
    LessOrEqual,
    Not,
    Number,
    Or,
    Quantified,
    Real,
    Sort,
    Symbol,
    Variable,
    is_whole,
    name_of,
)


class Translator:
    """Translates formulas to Z3. Closed formulas are cached, because invariants occur in many obligations."""

    def __init__(self) -> None:
        self._sorts: dict[Sort, Any] = {Real: z3.RealSort(), Integer: z3.IntSort()}
        self._symbols: dict[Symbol, Any] = {}
        self._orders: dict[Sort, Any] = {}
        self._closed: dict[Expression, Any] = {}
        self._fresh = 0

    def sort(self, sort: Sort) -> Any:
        """Return the uninterpreted sort, or one of numbers."""
        if sort not in self._sorts:
            self._sorts[sort] = z3.DeclareSort(f"{name_of(sort)}!sort")
        return self._sorts[sort]

    def constant(self, variable: Variable) -> Any:
        """Return a new constant with the sort and the name of the variable."""
        self._fresh += 1
        return z3_terms.constant(f"{variable.name}!{self._fresh}", self.sort(variable.domain))

    def closed(self, formula: Expression) -> Any:
        """Translate a formula without free variables."""
        if formula not in self._closed:
            self._closed[formula] = self.expression(formula, {})
        return self._closed[formula]

    def expression(self, expression: Expression, values: Mapping[Variable, Any]) -> Any:
        """Translate a formula or term, with these values of its free variables."""
        match expression:
            case Variable():
                return values[expression]
            case Number():
                return _number(expression.value)
            case Apply() | Holds():
                arguments = [self.expression(each, values) for each in expression.arguments]
                made = z3_terms.holds if isinstance(expression, Holds) else z3_terms.apply
                return made(self._symbol(expression.symbol), arguments)
            case Count():
                return z3_terms.apply(self._size(expression), [self.expression(each, values) for each in expression.arguments])
            case Equal():
                return z3_terms.equality(self.expression(expression.left, values), self.expression(expression.right, values))
            case LessOrEqual():
                left, right = self.expression(expression.left, values), self.expression(expression.right, values)
                if expression.left.sort is Real:
                    return left <= right
                return z3_terms.holds(self._order(expression.left.sort), (left, right))
            case Arithmetic():
                left, right = self.expression(expression.left, values), self.expression(expression.right, values)
                return (
                    left + right if expression.operator == "+" else left - right if expression.operator == "-" else left * right
                )
            case Choice():
                return z3.If(*(self.expression(each, values) for each in (expression.condition, expression.yes, expression.no)))
            case Not():
                return z3_terms.negation(self.expression(expression.part, values))
            case And():
                return _joined(z3_terms.conjunction, [self.expression(each, values) for each in expression.parts], empty=True)
            case Or():
                return _joined(z3_terms.disjunction, [self.expression(each, values) for each in expression.parts], empty=False)
            case Quantified():
                bound = {each: self.constant(each) for each in expression.variables}
                return self._quantified(expression, bound, {**values, **bound})
        raise AssertionError(expression)

    def _quantified(self, formula: Quantified, bound: Mapping[Variable, Any], values: Mapping[Variable, Any]) -> Any:
        return z3_terms.quantified(formula.universal, list(bound.values()), self.expression(formula.body, values))

    def _symbol(self, symbol: Symbol) -> Any:
        if symbol not in self._symbols:
            self._symbols[symbol] = z3.Function(f"{symbol.name}!symbol", *map(self.sort, symbol.sorts), self._result(symbol))
        return self._symbols[symbol]

    def _result(self, symbol: Symbol) -> Any:
        if not isinstance(symbol, Function):
            return z3.BoolSort()
        return self.sort(symbol.domain)

    def _size(self, term: Count) -> Any:
        """Return the function that stands for a size. One suffices for the next state, as an obligation has one step."""
        name = f"{term.size.name}!next" if term.is_next else f"{term.size.name}!size"
        result = self.sort(Integer if is_whole(term) else Real)
        return z3.Function(name, *(self.sort(each.sort) for each in term.size.parameters), result)

    def _order(self, sort: Sort) -> Any:
        if sort not in self._orders:
            each = self.sort(sort)
            self._orders[sort] = z3.Function(f"{name_of(sort)}!at_most", each, each, z3.BoolSort())
        return self._orders[sort]


def _joined(kind: Callable[[list[Any]], Any], parts: list[Any], *, empty: bool) -> Any:
    """Connect the parts. Without parts the result is a constant, because other solvers reject what Z3 prints for that case."""
    return kind(parts) if parts else z3.BoolVal(empty)


def _number(value: Fraction) -> Any:
    # Arithmetic on sizes stays within the integers. Next to a real, Z3 converts an integer.
    if value.denominator == 1:
        return z3.IntVal(value.numerator)
    return z3.RealVal(f"{value.numerator}/{value.denominator}")
