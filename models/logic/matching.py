"""Proofs by E-matching alone: Z3 instantiates each quantifier for the terms that match its pattern, which takes milliseconds.

A pattern consists of atoms that mention the variables. For a variable that they do not mention it has `is_known(x)`, which is
asserted for every constant, witness and value of a function. These assertions prove nothing by themselves, because `is_known`
may hold for all elements. What cannot be proven in this way is tried with Z3's model-based instantiation.
"""

import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

import z3

from kubeproof.models.logic import z3_terms
from kubeproof.models.logic.budgets import QUERY_WORK, WORK_PER_S, spend
from kubeproof.models.logic.clauses import clauses
from kubeproof.models.logic.deadline import solve_in_time
from kubeproof.models.logic.formulas import (
    Apply,
    Count,
    Expression,
    Formula,
    Function,
    Holds,
    Quantified,
    Real,
    Sort,
    Variable,
    name_of,
)
from kubeproof.models.logic.obligations import Obligation, is_closed
from kubeproof.models.logic.rewriting import children, free_variables, has_quantifier, symbols_of
from kubeproof.models.logic.translation import Translator
from kubeproof.models.logic.unbounded import Answer, Status, used_by

BUDGET_S = 0.1


class Matcher(Translator):
    """Translates formulas in clause form to Z3, with patterns of at most so many atoms. Fewer atoms give more instances.

    Obligations share their guards and much of their goals, and clauses share their atoms. So a variable always gets the same
    constant, which a quantifier binds wherever it binds the variable, and each expression is translated once.
    """

    def __init__(self, atoms: int) -> None:
        super().__init__()
        self._atoms = atoms
        self._is_known: dict[Sort, Any] = {}
        self._values: dict[Function, Any] = {}
        self._translated: dict[Expression, Any] = {}
        self._hypotheses: dict[Formula, Any] = {}
        self._empty_solvers: list[Any] = []

    def prove(self, obligation: Obligation, attempts: Iterable[Sequence[str]], *, ask_used: bool = False) -> Answer:
        """Try to prove an obligation from the hypotheses named first, then with more of them. It is never refuted."""
        begun = time.perf_counter()
        solver = self._empty_solvers.pop() if self._empty_solvers else _make_solver()
        solver.push()
        values = {each: self.constant(each) for each in obligation.variables}
        z3_terms.add(solver, *(self._known(each.sort, value) for each, value in values.items() if each.sort is not Real))
        z3_terms.add(solver, self._in_clauses(obligation.goal, values, positive=False))
        asserted: dict[str, None] = {}
        for failures, names in enumerate(attempts):
            for name in names:
                if name not in asserted:
                    asserted[name] = None
                    formula = obligation.hypotheses[name]
                    made = self.closed(formula) if is_closed(name) else self._translate_hypothesis(formula, values)
                    if ask_used:
                        solver.assert_and_track(made, name)
                    else:
                        z3_terms.add(solver, made)
            spend(QUERY_WORK)  # Most of these queries take less time than to ask Z3 for its count.
            if solve_in_time(solver) == z3.unsat:
                used = used_by(solver) if ask_used else None
                # A new solver costs as much as a proof. One that a limit or an exception may have interrupted is not reused.
                if failures == 0:
                    solver.pop()
                    self._empty_solvers.append(solver)
                return Answer(Status.PROVED, time.perf_counter() - begun, tuple(asserted), used)
        return Answer(Status.UNKNOWN, time.perf_counter() - begun)

    def closed(self, formula: Expression) -> Any:
        """Translate a formula without free variables."""
        assert isinstance(formula, Formula)
        return self._translate_hypothesis(formula, {})

    def constant(self, variable: Variable) -> Any:
        """Return the one constant of the variable."""
        if variable not in self._translated:
            self._translated[variable] = super().constant(variable)
        return self._translated[variable]

    def expression(self, expression: Expression, values: Mapping[Variable, Any]) -> Any:
        """Translate a formula or term. The values must be those of `constant`."""
        if expression not in self._translated:
            self._translated[expression] = super().expression(expression, values)
        return self._translated[expression]

    def _translate_hypothesis(self, formula: Formula, values: Mapping[Variable, Any]) -> Any:
        if formula not in self._hypotheses:
            assert free_variables(formula) <= values.keys()
            self._hypotheses[formula] = self._in_clauses(formula, values)
        return self._hypotheses[formula]

    def _in_clauses(self, formula: Formula, values: Mapping[Variable, Any], positive: bool = True) -> Any:
        functions = {each for each in symbols_of(formula) if isinstance(each, Function) and each.result is not Real}
        made = [z3_terms.disjunction([self.expression(part, values) for part in clause]) for clause in clauses(formula, positive)]
        return z3_terms.conjunction([*made, *map(self._values_are_known, sorted(functions, key=lambda each: each.name))])

    def _quantified(self, formula: Quantified, bound: Mapping[Variable, Any], values: Mapping[Variable, Any]) -> Any:
        """In clause form no quantifier is negated, so an existential one has witnesses, and a universal one instances."""
        body = self.expression(formula.body, values)
        constants = list(bound.values())
        if not formula.universal:
            known = [self._known(each.sort, constant) for each, constant in bound.items() if each.sort is not Real]
            return z3_terms.quantified(False, constants, z3_terms.conjunction([body, *known]))
        atoms, rest = pattern(formula, self._atoms)
        terms = [self.expression(each, values) for each in atoms] + [self._known(each.sort, bound[each]) for each in rest]
        return z3_terms.quantified(True, constants, body, terms)

    def _known(self, sort: Sort, term: Any) -> Any:
        if sort not in self._is_known:
            self._is_known[sort] = z3.Function(f"{name_of(sort)}!is_known", self.sort(sort), z3.BoolSort())
        return z3_terms.holds(self._is_known[sort], [term])

    def _values_are_known(self, function: Function) -> Any:
        if function not in self._values:
            parameters = [Variable(f"x{place}", sort) for place, sort in enumerate(function.sorts)]
            bound = {each: self.constant(each) for each in parameters}
            value = self.expression(function(*parameters), bound)
            known = self._known(function.result, value)
            self._values[function] = z3_terms.quantified(True, list(bound.values()), known, [value]) if parameters else known
        return self._values[function]


def _make_solver() -> Any:
    solver = z3.SimpleSolver()
    solver.set("smt.mbqi", False)
    solver.set("rlimit", int(BUDGET_S * WORK_PER_S))
    return solver


def pattern(formula: Quantified, most: int) -> tuple[list[Expression], list[Variable]]:
    """Return at most so many atoms, and the variables that they do not mention. Both are empty if Z3 chooses an equal pattern."""
    atoms = {each: free_variables(each).intersection(formula.variables) for each in _atoms(formula.body)}
    chosen: list[Expression] = []
    rest = set(formula.variables)
    for atom, variables in sorted(atoms.items(), key=lambda each: (-len(each[1]), not isinstance(each[0], Holds))):
        if variables & rest and len(chosen) < most:
            chosen.append(atom)
            rest -= variables
    if any(each.sort is Real for each in rest) or not (rest or has_quantifier(formula.body)):
        return [], []
    return chosen, [each for each in formula.variables if each in rest]


def _atoms(expression: Expression) -> Iterator[Expression]:
    """Yield the relations and functions outside of inner quantifiers that may be in a pattern."""
    if isinstance(expression, Holds | Apply | Count) and expression.arguments and all(map(_is_plain, expression.arguments)):
        yield expression
    if not isinstance(expression, Quantified | Count):
        for each in children(expression):
            yield from _atoms(each)


def _is_plain(term: Expression) -> bool:
    return isinstance(term, Variable) or (isinstance(term, Apply) and all(map(_is_plain, term.arguments)))
