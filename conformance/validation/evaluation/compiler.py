"""Compiles formulas to Python expressions that read the tables of one state.

A quantifier becomes a generator expression, whose loops planner.py chooses. The source has only generated names, and no text of
the specification or the trace.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from fractions import Fraction
from functools import lru_cache, partial
from types import CodeType
from typing import Any

from kubeproof.conformance.validation.evaluation.normal_form import normalize
from kubeproof.conformance.validation.evaluation.planner import plan_loops
from kubeproof.conformance.validation.evaluation.tables import Place, SetTable, State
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
)
from kubeproof.models.logic.reals import list_known_terms, list_test_points
from kubeproof.models.logic.rewriting import for_some, substitute, symbols_of
from kubeproof.models.logic.structures import Structure

Query = Callable[..., Iterator[Place]]


class Compiler:
    """Makes functions of formulas and terms. Their arguments are the values of the `inputs`, and they may raise Undecided."""

    def __init__(self, state: State) -> None:
        self.state = state
        self.sampled: set[Variable] = set()
        """The real variables for which some query tries only a few numbers."""
        self._globals: dict[str, Any] = {"distinct": _list_distinct}
        self._names_by_id: dict[int, str] = {}
        self._variables: dict[Variable, str] = {}
        self._functions: dict[tuple[Any, ...], Callable[..., Any]] = {}

    def compile_value(self, expression: Expression, inputs: Sequence[Variable] = ()) -> Callable[..., Any]:
        """Return a function that evaluates a formula or a term."""
        key = (expression, *inputs)
        if key not in self._functions:
            self._functions[key] = self.define(inputs, self.write_value(expression))
        return self._functions[key]

    def compile_query(
        self,
        formula: Formula,
        inputs: Sequence[Variable],
        outputs: Sequence[Variable],
        witnesses: frozenset[Variable] = frozenset(),
    ) -> Query:
        """Return a function that yields each tuple of the outputs for which the formula holds, once.

        The state may change between two tuples, if it is restored before the next is taken. Tuples may be omitted that
        differ from another only in a majority among the `witnesses`.
        """
        key = (formula, witnesses, len(inputs), *inputs, *outputs)
        if key not in self._functions:
            variables = [variable for variable in outputs if variable not in {*inputs}]
            loops = plan_loops(self, _prepare(formula), variables, variables, is_lazy=True, witnesses=witnesses)
            self._functions[key] = self.define(inputs, f"distinct({self.write_tuple(outputs)} {loops})")
        return self._functions[key]

    def define(self, inputs: Sequence[Variable], source: str) -> Callable[..., Any]:
        """Return the function with this body."""
        code = _compile_source(f"lambda {', '.join(map(self.write, inputs))}: {source}")
        function: Callable[..., Any] = eval(code, self._globals)
        return function

    def refer_to(self, value: object) -> str:
        """Return a name by which the source can use an object."""
        name = self._names_by_id.setdefault(id(value), f"g{len(self._names_by_id)}")
        self._globals[name] = value
        return name

    def write_value(self, expression: Expression) -> str:
        """Return the source of a formula or a term."""
        if isinstance(expression, Formula):
            return self.write(_prepare(expression))
        return self.write(expression)

    def write_tuple(self, terms: Iterable[Element]) -> str:
        """Return the source of a tuple of terms."""
        return f"({''.join(f'{self.write(term)}, ' for term in terms)})"

    def write_loops(self, formula: Formula, variables: Sequence[Variable]) -> str:
        """Return the clauses of a comprehension over the values for which the formula holds. Values may repeat."""
        return plan_loops(self, _prepare(formula), variables, variables)

    def write(self, expression: Expression) -> str:
        """Return the source of a term, or of a formula in normal form whose quantifiers have variables of their own."""
        match expression:
            case Variable():
                return self._variables.setdefault(expression, f"v{len(self._variables)}")
            case Number():
                return self.refer_to(simplify_number(expression.value))
            case Apply() | Holds():
                table = self.state.tables[expression.symbol]
                if isinstance(table, SetTable):
                    return f"({self.write_tuple(expression.arguments)} in {self.refer_to(table.rows)})"
                return f"{self.refer_to(table)}[{self.write_tuple(expression.arguments)}]"
            case Arithmetic():
                return f"({self.write(expression.left)} {expression.operator} {self.write(expression.right)})"
            case Equal():
                return f"({self.write(expression.left)} == {self.write(expression.right)})"
            case LessOrEqual():
                return f"({self.write(expression.left)} <= {self.write(expression.right)})"
            case Choice():
                condition = self.write_value(expression.condition)
                return f"({self.write(expression.yes)} if {condition} else {self.write(expression.no)})"
            case Count():
                member = self.write(expression.member)
                members = f"{{{member} {self.write_loops(expression.body, [expression.member])}}}"
                if expression.size.is_total:
                    return f"sum({self.write(expression.weight)} for {member} in {members})"
                return f"len({members})"
            case Not():
                return f"(not {self.write(expression.part)})"
            case And():
                return f"({' and '.join(map(self.write, expression.parts)) or True})"
            case Or():
                return f"({' or '.join(map(self.write, expression.parts)) or False})"
            case Quantified(universal=True):
                return f"(not {self.write_exists(expression.variables, normalize(expression.body, is_negated=True))})"
            case Quantified():
                return self.write_exists(expression.variables, expression.body)
        raise AssertionError(expression)

    def write_exists(self, variables: Sequence[Variable], body: Formula) -> str:
        """Return the source of an existential quantifier over a formula in normal form."""
        if isinstance(body, Or):
            return self.write(Or(tuple(normalize(for_some(tuple(variables), part)) for part in body.parts)))
        return f"any(True {plan_loops(self, body, variables, ())})"

    def write_samples(self, variable: Variable, formula: Formula, unknown: Collection[Variable]) -> str:
        """Return the source of some numbers that stand for all values of a real variable in the formula."""
        self.sampled.add(variable)
        known = list_known_terms(formula, unknown)
        return f"{self.refer_to(partial(_sample_reals, self.state, variable, formula, known))}({self.write_tuple(known)})"


def simplify_number(number: Fraction) -> Fraction | int:
    """Return a whole number as an int, with which Python computes much faster."""
    return number.numerator if number.denominator == 1 else number


def _prepare(formula: Formula) -> Formula:
    """Return the normal form, with variables of its own for each quantifier, so that quantifiers can be merged."""
    return normalize(substitute(formula, {}))


def _list_distinct(rows: Iterable[Place]) -> Iterator[Place]:
    seen = set()
    for row in rows:
        if row not in seen:
            seen.add(row)
            yield row


def _sample_reals(state: State, variable: Variable, formula: Formula, known: list[Element], values: Place) -> list[Any]:
    """Return numbers that stand for all reals in the formula."""
    numbers: dict[Function, dict[Place, Any]] = {}
    for symbol in symbols_of(formula):
        if isinstance(symbol, Function) and symbol.result is Real:
            numbers[symbol] = {place: state.tables[symbol][place] for place in state.list_places(symbol)}
    structure = Structure.known(state.universes, {}, numbers)
    return [*map(simplify_number, list_test_points(variable, formula, structure, dict(zip(known, values, strict=True))))]


@lru_cache(maxsize=4096)
def _compile_source(source: str) -> CodeType:
    """Compile an expression. The traces of one specification mostly need the same ones."""
    return compile(source, "<string>", "eval")
