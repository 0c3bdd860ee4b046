"""Solves formulas over a few elements of each sort: small counterexamples, satisfiability, scripted runs.

Quantifiers are expanded. A term is represented by its possible elements, each with the condition under which the term
equals it. Reals are not expanded, so a specification with clocks needs an SMT solver instead of a SAT solver.
"""

from collections.abc import Iterable, Mapping, Sequence
from fractions import Fraction
from functools import lru_cache
from itertools import combinations, product
from typing import Any

import z3

from kubeproof.models.logic import z3_terms
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.budgets import solve_within, spend
from kubeproof.models.logic.deadline import check_time
from kubeproof.models.logic.formulas import (
    And,
    Apply,
    Arithmetic,
    Choice,
    Count,
    Equal,
    Expression,
    Formula,
    Function,
    Holds,
    Integer,
    LessOrEqual,
    Not,
    Number,
    Or,
    Quantified,
    Real,
    Relation,
    Sort,
    Symbol,
    Variable,
    is_whole,
    name_of,
)
from kubeproof.models.logic.rewriting import Update, for_some, free_variables, substitute
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.structures import Structure, Tuples

FORMULA_WORK = 75
"""The cost of expanding one part of a formula (budgets.py)."""
ARITHMETIC_WORK = 300
"""That of a term of sort Real, which Z3's slow Python layer makes."""
ELIMINATION_WORK = 30_000
GROUND_SPEEDUP = 3
"""Z3 spends its units so many times faster on a formula without quantifiers."""

Condition = Any
"""A bool, or a Z3 formula."""
Cases = list[tuple[Any, Condition]]
"""The possible elements of a term; exactly one of the conditions is true."""
Values = Mapping[Variable, Any]
"""The value of each variable: Cases, or a Z3 term for Real."""


def universe(sort: Sort, size: int, sorts: Sequence[Sort] = ()) -> tuple[Any, ...]:
    """Return the elements of a sort, which may be one of several.

    They are numbers from 0 if the sort is ordered, else n1, n2, ..., or node1, node2, ... if another sort has the same initial.
    """
    if sort.ordered:
        return tuple(range(size))
    name = name_of(sort)
    alone = not any(name_of(other)[0] == name[0] for other in sorts if other is not sort and not other.ordered)
    return tuple(f"{name[0] if alone else name}{number}" for number in range(1, size + 1))


def list_universes(spec: Specification, sizes: Mapping[str, int]) -> dict[Sort, Sequence[Any]]:
    """Return the elements of each sort but Real."""
    free = spec.list_free_sorts()
    universes: dict[Sort, Sequence[Any]] = {sort: universe(sort, spec.count_elements(sort, sizes), free) for sort in free}
    for sort, definition in spec.definitions.items():
        universes[sort] = definition.list_elements(universes)
    return universes


class Grounding:
    """The states 0, 1, ... of a run over finite universes, encoded as propositions, and the conditions on them."""

    def __init__(self, spec: Specification, sizes: Mapping[str, int], numbers: Mapping[Symbol, Fraction] | None = None) -> None:
        self.spec = spec
        self.universes = list_universes(spec, sizes)
        self._defined = spec.list_defined_symbols()
        self._numbers = numbers or {}
        self._choices: dict[str, Cases] = {}
        self._atoms: dict[tuple[Symbol, tuple[Any, ...], int], Any] = {}
        self._since: dict[tuple[Symbol, int], int] = {}
        self._free: dict[Formula, tuple[Variable, ...]] = {}
        self._written: dict[tuple[Any, ...], Condition] = {}
        self._conditions: list[Condition] = []
        self._work = 0
        self._uses_reals = Real in spec.sorts or bool(spec.sizes)

    # ---- conditions

    def assume(self, condition: Condition) -> None:
        """Add a condition that every model must satisfy."""
        self._count_work()
        self._conditions.append(condition)

    def formula(self, formula: Formula, values: Values | None = None, state: int = 0) -> Condition:
        """Translate the formula, evaluated in a state, to a condition."""
        self._free.clear()
        self._written.clear()
        return self._formula(formula, values or {}, state)

    def solve(self, limit_s: float, besides: Sequence[Condition] = ()) -> Any | None:
        """Return a model of the assumed and the given conditions; None if there is none. Raises TimeoutError."""
        conditions = [*self._conditions, *besides]
        if any(condition is False for condition in conditions):
            return None
        solver = z3.Solver() if self._uses_reals else z3.SolverFor("QF_FD")
        solver.add(z3_terms.conjunction([condition for condition in conditions if condition is not True]))
        outcome = solve_within(solver, GROUND_SPEEDUP * limit_s)
        if outcome == z3.unknown:
            raise TimeoutError(f"no result within the solver's budget for universes {self.described()}")
        return solver.model() if outcome == z3.sat else None

    def described(self) -> str:
        """Return the sizes of the universes as text."""
        return ", ".join(f"{len(self.universes[sort])} {name_of(sort)}" for sort in self.spec.list_free_sorts())

    def choose(self, variable: Variable, name: str, fixed: int | None = None) -> Any:
        """Return a value for a variable, to be used in `values`: an unknown element, or the element with the number `fixed`."""
        name = f"{name}: {name_of(variable.domain)}"
        if variable.sort is Real:
            return _make_unknown_number(name, variable.domain) if fixed is None else _number(Fraction(fixed))
        if fixed is not None:
            return [(self.universes[variable.sort][fixed], True)]
        return self._one_of(name, variable.sort)

    def step(self, action: Action, values: Values, state: int) -> None:
        """Assume that the action leads from this state to the next one."""
        self.assume(self.formula(action.guard(), values, state))
        self.apply(action, values, state)

    def apply(self, action: Action, values: Values, state: int) -> None:
        """Define the next state by the updates of the action, whether or not it is enabled."""
        for symbol in self.spec.symbols:
            update = action.updates.get(symbol)
            self._since[symbol, state + 1] = self._since.get((symbol, state), 0) if update is None else state + 1
            if update is not None:
                self._become(symbol, update, values, state)

    def _become(self, symbol: Symbol, update: Update, values: Values, state: int) -> None:
        """Define the symbol in the next state by its update, in terms of this state. This needs no new propositions."""
        for place in self._places(symbol):
            here = {**values, **{each: [(at, True)] for each, at in zip(update.parameters, place, strict=True)}}
            self._atoms[symbol, place, state + 1] = self._expression(update.body, here, state)

    def is_same(self, symbol: Symbol, one: int, other: int, places: Iterable[tuple[Any, ...]] | None = None) -> Condition:
        """Return the condition that the symbol has the same values in two states, at these places or else at all."""
        places = self._places(symbol) if places is None else places
        pairs = ((self._atom(symbol, at, one), self._atom(symbol, at, other)) for at in places)
        return all_of(_agree(left, right) for left, right in pairs if left is not right)

    # ---- reading the model

    def structure(self, model: Any, state: int) -> Structure:
        """Return the state that the model describes."""
        relations: dict[Relation, Tuples] = {}
        values: dict[Function, dict[tuple[Any, ...], Any]] = {}
        for symbol in self.spec.symbols:
            places = self._places(symbol)
            if isinstance(symbol, Relation):
                relations[symbol] = {at for at in places if is_true_in(model, self._atom(symbol, at, state))}
            elif isinstance(symbol, Function):
                values[symbol] = {at: self.chosen(model, self._atom(symbol, at, state)) for at in places}
        return Structure.known(self.universes, relations, values)

    def chosen(self, model: Any, cases: Any) -> Any:
        """Return the element or the number that a value has in the model."""
        if isinstance(cases, list):
            # a value that occurs in no condition is not in the model: any element is correct
            return next((element for element, condition in cases if is_true_in(model, condition)), cases[0][0])
        return _fraction(model.eval(cases, model_completion=True))

    # ---- translation

    def _count_work(self) -> None:
        self._work += 1
        spend(FORMULA_WORK)
        if not self._work % 1000:
            check_time()

    def _places(self, symbol: Symbol) -> list[tuple[Any, ...]]:
        return list(product(*(self.universes[sort] for sort in symbol.sorts)))

    def _one_of(self, name: str, sort: Sort) -> Cases:
        if name not in self._choices:
            cases = [(element, z3_terms.proposition(f"{name} = {element}")) for element in self.universes[sort]]
            self.assume(either([condition for _, condition in cases]))
            for (_, one), (_, other) in combinations(cases, 2):
                self.assume(either([negate(one), negate(other)]))
            self._choices[name] = cases
        return self._choices[name]

    def _atom(self, symbol: Symbol, place: tuple[Any, ...], state: int) -> Any:
        key = (symbol, place, self._since.get((symbol, state), 0))
        if key not in self._atoms:
            if symbol in self._defined:
                value = self._defined[symbol].interpret(symbol, place)
                self._atoms[key] = [(value, True)] if isinstance(symbol, Function) else value
            else:
                self._atoms[key] = self._unknown(symbol, f"{symbol.name}({', '.join(map(str, place))})")
        return self._atoms[key]

    def _unknown(self, symbol: Symbol, name: str) -> Any:
        """Return the value of a symbol before the first step: unknown, unless a number is given for it."""
        if isinstance(symbol, Relation):
            return z3_terms.proposition(name)
        assert isinstance(symbol, Function)
        if symbol in self._numbers:
            return _number(self._numbers[symbol])
        return _make_unknown_number(name, symbol.domain) if symbol.result is Real else self._one_of(name, symbol.result)

    def _expression(self, expression: Expression, values: Values, state: int) -> Any:
        if isinstance(expression, Formula):
            return self._formula(expression, values, state)
        return self._term(expression, values, state)

    def _combinations(
        self, arguments: Sequence[Expression], values: Values, state: int
    ) -> list[tuple[tuple[Any, ...], Condition]]:
        """Return all possible tuples of arguments, each with its condition."""
        cases = product(*(self._term(each, values, state) for each in arguments))
        return [(tuple(element for element, _ in each), all_of([condition for _, condition in each])) for each in cases]

    def _term(self, term: Expression, values: Values, state: int) -> Any:
        """Translate a term to Cases, or to a Z3 term for Real."""
        match term:
            case Variable():
                return values[term]
            case Number():
                return _number(term.value)
            case Arithmetic():
                left, right = self._term(term.left, values, state), self._term(term.right, values, state)
                return left + right if term.operator == "+" else left - right if term.operator == "-" else left * right
            case Choice():
                condition = self._formula(term.condition, values, state)
                options = [
                    (condition, self._term(term.yes, values, state)),
                    (negate(condition), self._term(term.no, values, state)),
                ]
                return _merged(term.sort, options)
            case Count():
                members = ({**values, term.member: [(element, True)]} for element in self.universes[term.member.sort])
                terms = ((self._formula(term.body, each, state), self._term(term.weight, each, state)) for each in members)
                return z3.Sum([z3.If(is_member, weight, z3.RealVal(0)) for is_member, weight in terms])
            case Apply():
                arguments = self._combinations(term.arguments, values, state)
                return _merged(term.sort, [(condition, self._atom(term.symbol, at, state)) for at, condition in arguments])
        raise AssertionError(term)

    def _formula(self, formula: Formula, values: Values, state: int) -> Condition:
        """Translate a formula, once for equal elements of its free variables.

        The surrounding formula may have many more variables, which do not affect the result.
        """
        self._count_work()
        if isinstance(formula, Holds):
            # Most atoms have only variables of expanded quantifiers, each of which is one element.
            place = tuple([_get_fixed(each, values) for each in formula.arguments])
            if None not in place:
                return self._atom(formula.symbol, place, state)
        if formula not in self._free:
            self._free[formula] = tuple(free_variables(formula))
        elements = [_element(values.get(each)) for each in self._free[formula]]
        if None in elements:
            return self._expand(formula, values, state)
        key = (formula, state, *elements)
        if key not in self._written:
            self._written[key] = self._expand(formula, values, state)
        return self._written[key]

    def _expand(self, formula: Formula, values: Values, state: int) -> Condition:
        match formula:
            case Holds():
                arguments = self._combinations(formula.arguments, values, state)
                return either([all_of([condition, self._atom(formula.symbol, at, state)]) for at, condition in arguments])
            case Equal() | LessOrEqual():
                return self._compared(formula, values, state)
            case Not():
                return negate(self._formula(formula.part, values, state))
            case And():
                return all_of(self._formula(each, values, state) for each in formula.parts)
            case Or():
                return either(self._formula(each, values, state) for each in formula.parts)
            case Quantified():
                return self._written_out(formula, values, state)
        raise AssertionError(formula)

    def _compared(self, formula: Equal | LessOrEqual, values: Values, state: int) -> Condition:
        one = _get_fixed(formula.left, values)
        other = _get_fixed(formula.right, values)
        if one is not None and other is not None:
            return one == other if isinstance(formula, Equal) else one <= other
        left, right = self._term(formula.left, values, state), self._term(formula.right, values, state)
        if formula.left.sort is Real:
            spend(ARITHMETIC_WORK)
            return left == right if isinstance(formula, Equal) else left <= right
        pairs = product(left, right)
        agree = [(c, d) for (a, c), (b, d) in pairs if (a == b if isinstance(formula, Equal) else a <= b)]
        return either([all_of(each) for each in agree])

    def _written_out(self, formula: Quantified, values: Values, state: int) -> Condition:
        if (simpler := _substitute_equated(formula)) is not None:
            return self._formula(simpler, values, state)
        bound = {each: z3.FreshInt() if is_whole(each) else z3.FreshReal() for each in formula.variables if each.sort is Real}
        reals = {each: z3.ToReal(number) if is_whole(each) else number for each, number in bound.items()}
        finite = [each for each in formula.variables if each not in reals]
        instances = (
            {**values, **reals, **{each: [(element, True)] for each, element in zip(finite, elements, strict=True)}}
            for elements in product(*(self.universes[each.sort] for each in finite))
        )
        together = all_of if formula.universal else either
        body = together(self._formula(formula.body, each, state) for each in instances)
        if not reals or isinstance(body, bool):
            return body
        # An incremental solver is incomplete for quantifiers, but linear arithmetic can do without them.
        spend(ELIMINATION_WORK)
        return z3.Tactic("qe")(z3_terms.quantified(formula.universal, [*bound.values()], body)).as_expr()


@lru_cache(1 << 10)
def _substitute_equated(formula: Quantified) -> Formula | None:
    """Return "for some n: n = term and ..." without n. Z3's elimination of an integer among reals may not terminate."""
    if formula.universal or not isinstance(formula.body, And):
        return None
    for variable, part in product(filter(is_whole, formula.variables), formula.body.parts):
        if (
            isinstance(part, Equal)
            and part.left is variable
            and is_whole(part.right)
            and variable not in free_variables(part.right)
        ):
            others = tuple(each for each in formula.variables if each is not variable)
            return for_some(others, substitute(formula.body, {variable: part.right}))
    return None


def _get_fixed(term: Any, values: Values) -> Any | None:
    """Return the element of a variable that has it unconditionally, else None."""
    cases = values.get(term)
    return cases[0][0] if isinstance(cases, list) and cases[0][1] is True else None


def _element(cases: Any) -> Any | None:
    """Return the element of a value with a single case, else None."""
    return cases[0][0] if isinstance(cases, list) and len(cases) == 1 else None


def _agree(left: Any, right: Any) -> Condition:
    """Return the condition that two conditions, two Cases or two reals are equal."""
    if isinstance(left, list):
        return either(all_of([one, other]) for (a, one), (b, other) in product(left, right) if a == b)
    spend(ARITHMETIC_WORK)
    return left == right


def _merged(sort: Sort, options: list[tuple[Condition, Any]]) -> Any:
    """Combine several terms, each with its condition, into one."""
    if sort is Real:
        spend(ARITHMETIC_WORK * len(options))
        *others, (_, result) = options
        for condition, term in reversed(others):
            result = term if condition is True else result if condition is False else z3.If(condition, term, result)
        return result
    merged: dict[Any, list[Condition]] = {}
    for condition, cases in options:
        for element, when in cases:
            merged.setdefault(element, []).append(all_of([condition, when]))
    return [(element, either(conditions)) for element, conditions in merged.items()]


def all_of(conditions: Iterable[Condition]) -> Condition:
    """Return the conjunction of the conditions."""
    found = []
    for condition in conditions:
        if condition is False:
            return False
        if condition is not True:
            found.append(condition)
    return True if not found else found[0] if len(found) == 1 else z3_terms.conjunction(found)


def either(conditions: Iterable[Condition]) -> Condition:
    """Return the disjunction of the conditions."""
    found = []
    for condition in conditions:
        if condition is True:
            return True
        if condition is not False:
            found.append(condition)
    return False if not found else found[0] if len(found) == 1 else z3_terms.disjunction(found)


def negate(condition: Condition) -> Condition:
    """Return the negation of the condition."""
    return not condition if isinstance(condition, bool) else z3_terms.negation(condition)


def is_true_in(model: Any, condition: Condition) -> bool:
    """Return whether the condition is true in a model."""
    return condition if isinstance(condition, bool) else z3_terms.is_true(model, condition)


def _make_unknown_number(name: str, domain: Sort) -> Any:
    return z3.ToReal(z3.Int(name)) if domain is Integer else z3.Real(name)


def _number(value: Fraction) -> Any:
    spend(ARITHMETIC_WORK)
    return z3.RealVal(f"{value.numerator}/{value.denominator}")


def _fraction(number: Any) -> Fraction:
    if z3.is_algebraic_value(number):
        number = number.approx(20)
    return Fraction(number.numerator_as_long(), number.denominator_as_long())
