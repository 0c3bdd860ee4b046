"""The proof rule for liveness: weak fairness, faults that stop, and lexicographic ranks.

It follows McMillan, "Toward liveness proofs at scale" (2024), and Lotan and Shoham, "Implicit rankings for verifying liveness
properties in first-order logic" (2025).

A fair action has one class of steps for each value of some of its parameters. A run is *admissible* if no class is enabled for
ever without taking a step, and if the run is *calm* from some moment on: no fault happens, each step obeys its calm guard, and
the stable assumptions hold. The goals of the lemmas then hold too, from a later moment on. A rank is a list of sets, which fall
by losing elements, and of numbers, which fall by at least 1.

"Eventually always" has these premises, for calm steps from calm states in which the invariants and the lemmas hold:

    finite    each set of the rank is finite, and no number is negative
    keeps     no step raises the rank
    exists    where the goal is false, some class is helpful
    enabled   a helpful class is enabled
    lowers    a step of a helpful class lowers the rank
    stays     a helpful class stays helpful until the rank falls

Soundness. Take an admissible run, from the moment on at which it is calm and the lemmas hold. Map each set to its size and each
number to its floor. By `finite` the results are tuples of natural numbers, and by `keeps` they never rise in lexicographic
order, so from some moment on no step lowers the rank. If the goal were false after that, some class would be helpful
(`exists`), for ever (`stays`), and so enabled for ever (`enabled`). It would take a step, and lower the rank (`lowers`).

"Leads to" asks the same only of states that *wait*, in which `when` holds and the goal does not, and of steps between them.
It has one more premise, for all steps, calm or not:

    waits     a step from a state that waits leads to one that waits or satisfies the goal

A run that has `when` and never reaches the goal waits for ever (`waits`), which the argument above rules out.

An element is chosen by `exists`, some element satisfies the condition, and `keeps`, no calm step makes it false of an element.

The variables of a theorem keep their values throughout a run, so they are constants of each premise.
"""

from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache, partial
from typing import Any

from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.finiteness import Premise, Premises, is_bounded, size_facts, step_facts
from kubeproof.models.logic.formulas import (
    FALSE,
    TRUE,
    Arithmetic,
    Count,
    Formula,
    Variable,
    conjunction,
    disjunction,
    iff,
    number,
)
from kubeproof.models.logic.rewriting import closed, for_some, has_count, substitute, symbols_of
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.theorems import Part, Shape, Theorem, Tuples

After = Callable[[Any], Any]


_DEMANDS = {
    "anywhere": "the invariants of `start_anywhere` must be inductive by themselves, and keep the counted sets finite",
    "finite": "declare each sort of that part of the rank `finite` or `in_use`; a number must never be negative",
    "exists": "where the goal is false, some action must be helpful",
    "enabled": "a helpful action must be enabled",
    "lowers": "a helpful step must lower the rank, a number by at least 1",
    "keeps": "no step may raise the rank, unless `stop` or `calms` excludes it",
    "stays": "a helpful action must stay helpful until the rank falls",
    "waits": "each step must keep the condition or reach the goal",
    "drives": "a step that changes an input must lower the rank",
    "produces": "where the outputs miss the inner goal, an action of this specification must be able to change them",
    "approaches": "a step that changes the outputs must bring them closer to the goal, unless `stop` or `calms` excludes it",
}
_REMEDIES = {
    "anywhere": "add the invariant that this state lacks to `start_anywhere`",
    "finite": "bound that part of the rank, or replace it",
    "exists": "if a guard disables each helpful action in this state, weaken it; otherwise name another helpful action",
    "enabled": "weaken the guard that disables the helpful action in this state, or narrow the condition under which it helps",
    "lowers": "add a part to the rank that this step lowers, or narrow the condition under which the action helps",
    "keeps": "put a part that this step lowers before the one that it raises, or exclude the step with `stop` or `calms`",
    "stays": "add a part to the rank that this step lowers, or widen the condition under which the action helps",
    "waits": "widen the condition or the goal, so that one of them holds after this step",
    "drives": "add a part to the rank that this change of an input lowers",
    "produces": "weaken the guard that keeps the outputs from changing in this state",
    "approaches": "strengthen the guard of this step, or exclude the step with `stop` or `calms`",
}


def advise_on_premise(name: str) -> str:
    """Say what may repair a premise of a ranking, below the state or the step that refutes it."""
    return f"{_REMEDIES[name.split()[0]]}. If the state cannot occur, rule it out with an invariant or with `assume`"


def explain_premise(name: str) -> str:
    """Say what a premise of a ranking asks for."""
    return _DEMANDS[name.split()[0]]


def list_premises(spec: Specification, theorem: Theorem) -> Premises:
    """Return the premises of the theorem. The name of each starts with its kind."""
    rule = _Rule(spec, theorem)
    return dict(rule.of_choice() if theorem.shape is Shape.CHOOSES else rule.of_ranking())


class _Rule:
    """Builds the premises of one theorem."""

    def __init__(self, spec: Specification, theorem: Theorem) -> None:
        self._spec = spec
        self._theorem = theorem
        self._assumptions = theorem.assumptions
        self._calm_actions = [each for each in spec.actions.values() if each.name not in self._assumptions.faults]
        self._waits = theorem.when & ~theorem.goal if theorem.shape is Shape.LEADS_TO else TRUE

    def of_choice(self) -> Iterator[tuple[str, Callable[[], Premise]]]:
        goal = self._theorem.goal
        yield "exists", partial(self._in_state, for_some(self._theorem.chosen[-1:], goal))
        for action in self._calm_actions:
            if not action.updates.keys().isdisjoint(symbols_of(goal)):
                yield f"keeps {action.name}", partial(self._keeps_choice, action)

    def of_ranking(self) -> Iterator[tuple[str, Callable[[], Premise]]]:
        theorem = self._theorem
        helpers = [self._spec.actions[name] for name in theorem.helpful]
        reads = {helper: frozenset(symbols_of(self._is_helpful(helper))) for helper in helpers}
        ranked = {symbol for part in theorem.rank for symbol in symbols_of(part.body if isinstance(part, Tuples) else part)}
        for position, part in enumerate(theorem.rank, start=1):
            yield f"finite {position}", partial(self._is_finite, part)
        yield "exists", partial(self._some_class_helps, helpers)
        for helper in helpers:
            if theorem.helpful[helper.name] is not None:
                yield f"enabled {helper.name}", partial(self._is_enabled, helper)
            yield f"lowers {helper.name}", partial(self._lowers, helper)
        for action in self._calm_actions:
            if self._always_helps(action):
                continue
            if not ranked.isdisjoint(action.updates):
                yield f"keeps {action.name}", partial(self._keeps, action)
            for helper in helpers:
                if not reads[helper].isdisjoint(action.updates):
                    yield f"stays {helper.name} after {action.name}", partial(self._stays, helper, action)
        if theorem.part is not None:
            yield from self._of_part(theorem.part)
        for action in self._spec.actions.values():
            if not action.updates.keys().isdisjoint(symbols_of(theorem.when)):
                yield f"waits {action.name}", partial(self._still_waits, action)

    def _always_helps(self, action: Action) -> bool:
        """Whether each calm step of an action is helpful. Then `lowers` implies `keeps` and `stays` for its steps."""
        helpful = self._theorem.helpful
        if action.name not in helpful or helpful[action.name] is not None:
            return False
        return self._assumptions.fair[action.name].only.formula is TRUE

    def _of_part(self, part: Part) -> Iterator[tuple[str, Callable[[], Premise]]]:
        inputs = {symbol for term in part.inputs for symbol in symbols_of(term)}
        outputs = {symbol for term in part.outputs for symbol in symbols_of(term)}
        for action in self._calm_actions:
            if not inputs.isdisjoint(action.updates):
                yield f"drives {action.name}", partial(self._drives, part, action)
        producers = [action for action in self._calm_actions if not outputs.isdisjoint(action.updates)]
        yield "produces", partial(self._produces, part, producers)
        for action in producers:
            yield f"approaches {action.name}", partial(self._approaches, part, action)

    # ---- premises

    def _keeps_choice(self, action: Action) -> Premise:
        goal = self._theorem.goal
        return self._in_step(action, goal >> _after(action)(goal))

    def _is_finite(self, part: Any) -> Premise:
        if isinstance(part, Tuples):
            return self._in_state(is_bounded(self._spec, part))
        return self._in_state(number(0) <= part)

    def _some_class_helps(self, helpers: list[Action]) -> Premise:
        helps = (for_some(self._assumptions.class_parameters(helper), self._is_helpful(helper)) for helper in helpers)
        return self._in_state(disjunction(self._theorem.goal, *helps))

    def _is_enabled(self, helper: Action) -> Premise:
        goal = self._is_helpful(helper) >> self._assumptions.is_enabled(helper)
        return self._in_state(goal, self._assumptions.class_parameters(helper))

    def _lowers(self, helper: Action) -> Premise:
        _, falls = _compare(self._theorem, helper)
        return self._in_step(helper, falls, self._is_helpful(helper) & self._assumptions.is_fair(helper))

    def _keeps(self, action: Action) -> Premise:
        stays, falls = _compare(self._theorem, action)
        return self._in_step(action, stays | falls)

    def _drives(self, part: Part, action: Action) -> Premise:
        after = _after(action)
        _, falls = _compare(self._theorem, action)
        unchanged = conjunction(*(after(term) == term for term in part.inputs))
        return self._in_step(action, unchanged | falls, variables=(part.each,))

    def _produces(self, part: Part, actions: list[Action]) -> Premise:
        steps = (
            for_some(action.parameters, action.guard() & self._assumptions.is_calm(action) & _changes(action, part.outputs))
            for action in actions
        )
        return self._in_state(disjunction(part.distance == 0, *steps), (part.each,))

    def _approaches(self, part: Part, action: Action) -> Premise:
        _, falls = _compare(self._theorem, action)
        later = _after(action)(part.distance)
        goal = falls | (later + 1 <= part.distance) | (later == 0)
        return self._in_step(action, goal, _changes(action, part.outputs), (part.each,))

    def _stays(self, helper: Action, action: Action) -> Premise:
        # The class is any class of the helper, also if the step is one of the helper itself.
        fresh = {each: Variable(f"{each.name}_helpful", each.domain) for each in self._assumptions.class_parameters(helper)}
        helpful = substitute(self._is_helpful(helper), fresh)
        after = _after(action)
        _, falls = _compare(self._theorem, action)
        return self._in_step(action, after(helpful) | falls, helpful, tuple(fresh.values()))

    def _still_waits(self, action: Action) -> Premise:
        # This one is about the whole run, so it may not assume that the run is calm.
        theorem = self._theorem
        hypotheses = self._reachable() | self._possible(action) | {"given waits": self._waits}
        variables = (*action.parameters, *theorem.variables, *theorem.chosen)
        return Premise(variables, hypotheses, _after(action)(theorem.when | theorem.goal), action)

    def _is_helpful(self, helper: Action) -> Formula:
        narrowed = self._theorem.helpful[helper.name]
        return self._assumptions.is_enabled(helper) if narrowed is None else narrowed.apply_to(helper)

    # ---- hypotheses

    def _reachable(self) -> dict[str, Formula]:
        axioms = {f"axiom {each.name}": each.formula for each in self._spec.axioms.values()}
        using = self._theorem.using
        assumed = (each for each in self._spec.invariants() if using is None or each.name in using)
        invariants = {f"invariant {each.name}": each.formula() for each in assumed}
        return axioms | invariants | size_facts(self._spec)

    def _possible(self, action: Action) -> dict[str, Formula]:
        return {f"guard {label}": guard for label, guard in action.guards.items()} | step_facts(self._spec, action)

    def _in_state(self, goal: Formula, variables: tuple[Variable, ...] = ()) -> Premise:
        theorem = self._theorem
        hypotheses = self._reachable()
        hypotheses |= {f"given stable {name}": each.formula for name, each in self._assumptions.stable.items()}
        hypotheses |= {f"given lemma {each.name}": each.goal for each in theorem.lemmas}
        hypotheses["given waits"] = self._waits
        return Premise((*variables, *theorem.variables, *theorem.chosen), hypotheses, goal)

    def _in_step(self, action: Action, goal: Formula, helpful: Formula = TRUE, variables: tuple[Variable, ...] = ()) -> Premise:
        before = self._in_state(goal, (*action.parameters, *variables))
        after = _after(action)
        hypotheses = before.hypotheses | self._possible(action)
        hypotheses["given calm"] = self._assumptions.is_calm(action)
        hypotheses["given helpful"] = helpful
        still = {name: formula for name, formula in hypotheses.items() if name.startswith(("given stable", "given waits"))}
        for name, formula in still.items():
            if not action.updates.keys().isdisjoint(symbols_of(formula)):
                hypotheses[f"{name} afterwards"] = after(formula)
        return Premise(before.variables, hypotheses, goal, action)


def _after(action: Action) -> After:
    return lambda expression: substitute(expression, {}, action.updates)


def _changes(action: Action, terms: Iterable[Any]) -> Formula:
    """Return that a step changes one of the terms, or a set that it counts.

    The next size is one unknown to the solver, whatever the arguments, so it cannot stand below a quantifier over these.
    """
    after = _after(action)
    changes = []
    for term in terms:
        if isinstance(term, Count) and not term.size.is_total:
            changes.append(for_some((term.member,), ~iff(term.body, after(term.body))))
        elif isinstance(term, Arithmetic):
            changes.append(_changes(action, (term.left, term.right)))
        elif has_count(term):
            changes.append(TRUE)
        else:
            changes.append(term != after(term))
    return disjunction(*changes)


@lru_cache(maxsize=100)  # Several premises compare across the same step, and translations are cached by identity.
def _compare(theorem: Theorem, action: Action) -> tuple[Formula, Formula]:
    """Return two formulas about a step: that no part of the rank rises, and that one falls while no earlier one rises."""
    after = _after(action)
    none_rises = TRUE
    falls = FALSE
    for part in theorem.rank:
        if isinstance(part, Tuples):
            later = after(part.body)
            none_rises &= closed(part.variables, later >> part.body)
            less = for_some(part.variables, part.body & ~later)
        else:
            none_rises &= after(part) <= part
            less = after(part) + 1 <= part
        falls |= none_rises & less
    return none_rises, falls
