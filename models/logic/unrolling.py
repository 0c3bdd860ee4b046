"""Runs of any actions over a few elements, as conditions for a solver: bounded model checking (Biere et al., TACAS 1999)."""

from collections.abc import Mapping, Sequence
from itertools import combinations
from math import prod
from typing import Any

import z3

from kubeproof.models.logic import z3_terms
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.budgets import WORK_PER_S, solve_within, spend
from kubeproof.models.logic.counterexamples import ReadersDisagree
from kubeproof.models.logic.evaluator import evaluate
from kubeproof.models.logic.formulas import Expression, Formula, Function, Quantified, Real, Symbol, Variable, name_of
from kubeproof.models.logic.grounded import Condition, Grounding, Values, _merged, all_of, either, is_true_in, negate
from kubeproof.models.logic.rewriting import children
from kubeproof.models.logic.satisfiable import Run, replay
from kubeproof.models.logic.specification import Kind, Property, Specification
from kubeproof.models.logic.structures import Structure

Sizes = Mapping[str, int]

LADDER = ((1, 2), (2, 3), (3, 4), (2, 8), (4, 5), (5, 6), (6, 7))
"""The numbers of elements that are tried besides a specification's own: of each plain sort, and of each ordered one."""
ATOMS_MAX = 20_000
"""Sizes of the ladder are omitted if one step has more atoms."""
NONLINEAR_S = 0.03
"""The budget of Z3's complete procedure for nonlinear arithmetic, in a run of several steps."""


def list_sizes(spec: Specification) -> list[Sizes]:
    """Return the sizes in which to search, the smallest first."""
    sorts = spec.list_free_sorts()
    ladder = [{name_of(sort): ordered if sort.ordered else plain for sort in sorts} for plain, ordered in LADDER]
    declared = [{name_of(sort): spec.count_elements(sort, sizes) for sort in sorts} for sizes in spec.universes]
    found = {tuple(sizes.values()): sizes for sizes in ladder if sizes is ladder[0] or _count_atoms(spec, sizes) <= ATOMS_MAX}
    found |= {tuple(sizes.values()): sizes for sizes in declared}
    return sorted(found.values(), key=lambda sizes: _count_atoms(spec, sizes))


def _count_atoms(spec: Specification, sizes: Sizes) -> int:
    def count_values(variables: Sequence[Variable]) -> int:
        return prod(spec.count_elements(variable.sort, sizes) for variable in variables if variable.sort is not Real)

    def count(expression: Expression) -> int:
        inner = sum(map(count, children(expression))) or 1
        return inner * count_values(expression.variables) if isinstance(expression, Quantified) else inner

    guards = sum(count(action.guard()) * count_values(action.parameters) for action in spec.actions.values())
    updates = [update for action in spec.actions.values() for update in action.updates.values()]
    return guards + sum(count(update.body) * count_values(update.parameters) for update in updates)


class Unrolling(Grounding):
    """A run that starts in any state in which the axioms hold. The solver chooses each action, and keeps what it has learned."""

    def __init__(self, spec: Specification, sizes: Sizes, *, is_short: bool = False) -> None:
        super().__init__(spec, sizes, spec.examples)
        self.sizes = sizes
        self._steps: list[list[tuple[Action, Condition, Values]]] = []
        """For each step and each action: the condition that it is the one taken, and its arguments."""
        # The SAT solver is faster for a long run, and the SMT solver for many questions about one step.
        self._solver = z3.Solver() if self._uses_reals else z3.SimpleSolver() if is_short else z3.SolverFor("QF_FD")
        self._switches: dict[int, tuple[Any, Condition]] = {}
        """By the id of a condition: its switch, and the condition itself, since Z3 reuses the ids of freed terms."""
        for axiom in spec.axioms.values():
            self.assume(self.formula(axiom.formula))

    @property
    def length(self) -> int:
        """The number of steps."""
        return len(self._steps)

    def add_step(self, actions: Sequence[Action] = (), *, is_optional: bool = False) -> None:
        """Extend the run by one step, which is one of these actions, or else any. An optional step may be omitted."""
        actions = actions or [*self.spec.actions.values()]
        state = self.length
        options: list[tuple[Action, Condition, Values]] = []
        for action in actions:
            is_taken = z3_terms.proposition(f"{action.name} at {state}")
            values = {each: self.choose(each, f"argument {place} at {state}") for place, each in enumerate(action.parameters)}
            self.assume(either([negate(is_taken), self.formula(action.guard(), values, state)]))
            options.append((action, is_taken, values))
        if not is_optional:
            self.assume(either(is_taken for _, is_taken, _ in options))
        for (_, one, _), (_, other, _) in combinations(options, 2):
            self.assume(either([negate(one), negate(other)]))
        self._steps.append(options)
        for symbol in self.spec.symbols:
            self._since[symbol, state + 1] = self._since.get((symbol, state), 0)
            if any(symbol in action.updates for action in actions):
                self._since[symbol, state + 1] = state + 1
                for place in self._places(symbol):
                    self._atoms[symbol, place, state + 1] = self._define_next(symbol, place, state)

    def _define_next(self, symbol: Symbol, place: tuple[Any, ...], state: int) -> Any:
        options = []
        for action, is_taken, values in self._steps[state]:
            if (update := action.updates.get(symbol)) is not None:
                here = {each: [(element, True)] for each, element in zip(update.parameters, place, strict=True)}
                options.append((is_taken, self._expression(update.body, {**values, **here}, state)))
        options.append((negate(either(is_taken for is_taken, _ in options)), self._atom(symbol, place, state)))
        if isinstance(symbol, Function):
            return _merged(symbol.result, options)
        return either(all_of(option) for option in options)

    def takes(self, action: Action, formula: Formula, values: Values, state: int) -> Condition:
        """Return the condition that the step from a state is this action, with arguments that satisfy the formula."""
        is_taken, arguments = next((is_taken, arguments) for each, is_taken, arguments in self._steps[state] if each is action)
        return all_of([is_taken, self.formula(formula, {**arguments, **values}, state)])

    def violates(self, target: Property) -> Condition:
        """Return the condition that the last state violates the property, or the last step if it is a property of steps."""
        values, is_first = self._choose_first(target.variables)
        if target.kind is not Kind.STEP:
            return all_of([is_first, self.formula(~target.holds(), values, self.length)])
        if not self._steps:
            return False
        actions = self.spec.actions.values()
        steps = [self.takes(action, ~target.across(action.updates), values, self.length - 1) for action in actions]
        return all_of([is_first, either(steps)])

    def _choose_first(self, variables: Sequence[Variable]) -> tuple[Values, Condition]:
        """Return unknown values, and the condition that the nth variable of a sort without order is among its first n elements.

        Such elements can be renamed, unless they are defined. So no run is lost, and the solver need not refute each renaming.
        """
        values = {each: self.choose(each, f"variable {place}") for place, each in enumerate(variables)}
        conditions = []
        for place, each in enumerate(variables):
            if not each.sort.ordered and each.sort not in self.spec.definitions:
                earlier = sum(other.sort is each.sort for other in variables[:place])
                values[each] = values[each][: earlier + 1]
                conditions.append(either(condition for _, condition in values[each]))
        return values, all_of(conditions)

    def find(self, conditions: Sequence[Condition], budget_s: float) -> Run | None:
        """Return a run that satisfies the conditions, replayed by the evaluator; None if there is none. Raises TimeoutError."""
        model = self.find_model(conditions, budget_s)
        if model is None:
            return None
        calls = [
            (action.name, {each: self.chosen(model, cases) for each, cases in values.items()})
            for options in self._steps
            for action, is_taken, values in options
            if is_true_in(model, is_taken)
        ]
        return replay(self.spec, self._read_start(model), calls)

    def find_model(self, conditions: Sequence[Condition], budget_s: float) -> Any | None:
        """Return Z3's model of the run and the conditions; None if there is none. Raises TimeoutError."""
        switches = [self._make_switch(condition) for condition in conditions]
        self._solver.add(*self._conditions)
        self._conditions.clear()
        return self._solve(self._solver, budget_s, switches)

    def _solve(self, solver: Any, budget_s: float, switches: Sequence[Any]) -> Any | None:
        outcome = solve_within(solver, budget_s, switches)
        if outcome == z3.unknown:
            raise TimeoutError(f"no result for {self.length} steps with {self.described()}")
        return solver.model() if outcome == z3.sat else None

    def _make_switch(self, condition: Condition) -> Any:
        """Return a proposition that implies the condition. A solver forgets assumptions, but nothing that it was told."""
        if isinstance(condition, bool):
            condition = z3.BoolVal(condition)
        if condition.get_id() not in self._switches:
            switch = z3_terms.proposition(f"condition #{len(self._switches)}")
            self.assume(either([negate(switch), condition]))
            self._switches[condition.get_id()] = switch, condition
        return self._switches[condition.get_id()][0]

    def _read_start(self, model: Any) -> Structure:
        start = self.structure(model, 0)
        for axiom in self.spec.axioms.values():
            if not evaluate(axiom.formula, start):
                raise ReadersDisagree(f"{self.spec.name}: the evaluator finds the axiom {axiom.name} false")
        return start


class DeepUnrolling(Unrolling):
    """A run that a search extends for as long as its budget lasts.

    Each step can raise the degree of a product of numbers. Z3 hardly counts the work of its complete procedure for those, so a
    usual budget could take hours. That procedure therefore gets a small budget, and only if Z3's heuristics fail.
    """

    def __init__(self, spec: Specification, sizes: Sizes) -> None:
        super().__init__(spec, sizes)
        if self._uses_reals:
            self._solver.set("arith.nl.nra", False)

    def _solve(self, solver: Any, budget_s: float, switches: Sequence[Any]) -> Any | None:
        try:
            return super()._solve(solver, budget_s, switches)
        except TimeoutError:
            if "incomplete" not in solver.reason_unknown():
                raise
        complete = z3.SimpleSolver()  # A solver reads that option only once.
        z3_terms.add(complete, *solver.assertions(), *switches)
        try:
            return super()._solve(complete, NONLINEAR_S if self.length > 1 else budget_s, ())
        except TimeoutError:
            spend(int(budget_s * WORK_PER_S))  # Otherwise the search would repeat this query thousands of times.
            raise
