"""Checks that a specification is not vacuous: all actions can happen where all invariants hold, and scripted runs exist.

Contradictory hypotheses prove everything; these checks detect them.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from kubeproof.models.logic.counterexamples import ReadersDisagree
from kubeproof.models.logic.evaluator import after, enabled, evaluate
from kubeproof.models.logic.formulas import Formula, Variable
from kubeproof.models.logic.grounded import Grounding
from kubeproof.models.logic.obligations import INITIALLY
from kubeproof.models.logic.rewriting import closed
from kubeproof.models.logic.specification import Kind, Property, Script, Specification
from kubeproof.models.logic.structures import Structure


def empty_parts(spec: Specification, limit_s: float) -> Iterator[str]:
    """Yield INITIALLY or the name of an action if it contradicts the invariants and axioms. Raises TimeoutError.

    An action may need a state that a hypothesis excludes.
    """
    empty = [*_list_empty(spec, [INITIALLY, *spec.actions], limit_s)]
    if empty and INITIALLY not in empty and spec.mechanisms:
        return _list_empty(spec.without(*(each for each in spec.mechanisms if each.unmet)), empty, limit_s)
    return iter(empty)


def _list_empty(spec: Specification, remaining: list[str], limit_s: float) -> Iterator[str]:
    for sizes in spec.universes:
        grounding = Grounding(spec, sizes)
        for axiom in spec.axioms.values():
            grounding.assume(grounding.formula(axiom.formula))
        for each in spec.invariants():
            grounding.assume(grounding.formula(each.formula()))
        remaining = [name for name in remaining if not _happens(spec, grounding, name, limit_s)]
        if not remaining:
            return
    yield from remaining


def _happens(spec: Specification, grounding: Grounding, name: str, limit_s: float) -> bool:
    action = spec.actions.get(name)
    values = {each: grounding.choose(each, f"{name} {each.name}") for each in action.parameters} if action else {}
    conditions = [action.guard()] if action else list(spec.initially.values())
    model = grounding.solve(limit_s, [grounding.formula(each, values) for each in conditions])
    if model is None:
        return False
    state = grounding.structure(model, 0)
    chosen = {each: grounding.chosen(model, cases) for each, cases in values.items()}
    formulas = [*conditions, *(axiom.formula for axiom in spec.axioms.values()), *(each.formula() for each in spec.invariants())]
    if not all(evaluate(formula, state, chosen) for formula in formulas):
        raise ReadersDisagree(f"{spec.name}: solver and evaluator disagree about a state where {name} can happen")
    return True


@dataclass(frozen=True, slots=True, eq=False)
class Step:
    """An action of a run, with its arguments and the state after it."""

    action: str
    arguments: Mapping[Variable, Any]
    state: Structure


@dataclass(frozen=True, slots=True, eq=False)
class Run:
    """A run of a specification, from an initial state."""

    initial: Structure
    steps: tuple[Step, ...]

    @property
    def states(self) -> list[Structure]:
        """The first state, and the state after each step."""
        return [self.initial, *(step.state for step in self.steps)]


class ScriptedRuns:
    """The runs of a script, which is translated once for any number of questions. These raise TimeoutError."""

    def __init__(self, spec: Specification, script: Script) -> None:
        self._spec = spec
        self._script = script
        self._grounding = grounding = Grounding(spec, script.sizes)
        for formula in (*(axiom.formula for axiom in spec.axioms.values()), *spec.initially.values(), script.given):
            grounding.assume(grounding.formula(formula))
        self._chosen = []
        for state, (name, fixed) in enumerate(script.calls()):
            action = spec.actions[name]
            values = {
                each: grounding.choose(each, f"{name} {each.name} at {state}", fixed.get(each.name)) for each in action.parameters
            }
            grounding.step(action, values, state)
            self._chosen.append(values)
        grounding.assume(grounding.formula(script.ends, {}, len(self._chosen)))

    def find_where(self, claim: Property, limit_s: float, *, holds: bool) -> Run | None:
        """Return a run at whose end a property holds, or else is violated. A property of steps is about its last step."""
        if claim.kind is not Kind.STEP:
            return self.find(claim.formula() if holds else ~claim.formula(), limit_s)
        last, _ = self._script.calls()[-1]
        formula = closed(claim.variables, claim.across(self._spec.actions[last].updates))
        return self.find(formula if holds else ~formula, limit_s, of_last_step=True)

    def find(self, reaches: Formula, limit_s: float, *, of_last_step: bool = False) -> Run | None:
        """Return a run that reaches a goal, or None.

        The goal is about the final state, or, `of_last_step`, about the state before that step and the parameters of its action.
        """
        grounding = self._grounding
        chosen = self._chosen
        values, state = (chosen[-1], len(chosen) - 1) if of_last_step else ({}, len(chosen))
        model = grounding.solve(limit_s, [grounding.formula(reaches, values, state)])
        if model is None:
            return None
        arguments = [{each: grounding.chosen(model, cases) for each, cases in values.items()} for values in chosen]
        names = [name for name, _ in self._script.calls()]
        found = replay(self._spec, grounding.structure(model, 0), zip(names, arguments, strict=True))
        *before, final = found.states
        reached = evaluate(reaches, before[-1], arguments[-1]) if of_last_step else evaluate(reaches, final)
        if not (reached and evaluate(self._script.ends, final)):
            raise ReadersDisagree(f"{self._spec.name}: the evaluator does not find that the run reaches its goal")
        return found


def violation(spec: Specification, script: Script, broken: Property, limit_s: float) -> Run | None:
    """Return a run of the script that violates a property, a step property in its last step. Raises TimeoutError."""
    spec = spec.select_for(broken)
    return ScriptedRuns(spec, script).find_where(broken, limit_s, holds=False) if script.fits(spec) else None


def run(spec: Specification, script: Script, reaches: Formula, limit_s: float) -> Run | None:
    """Return a run of the script that reaches a goal; None if there is none. Raises TimeoutError."""
    return ScriptedRuns(spec, script).find(reaches, limit_s) if script.fits(spec) else None


def replay(spec: Specification, initial: Structure, calls: Iterable[tuple[str, Mapping[Variable, Any]]]) -> Run:
    """Replay the run with the evaluator alone, which checks the guards. Raises ReadersDisagree."""
    state, steps = initial, []
    for name, values in calls:
        action = spec.actions[name]
        failed = [guard for guard, holds in enabled(action, state, values).items() if not holds]
        if failed:
            raise ReadersDisagree(f"{spec.name}: the evaluator finds {name} closed by {', '.join(failed)}")
        state = after(action, state, values)
        steps.append(Step(name, values, state))
    return Run(initial, tuple(steps))
