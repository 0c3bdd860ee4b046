"""Theorems of liveness in TLA+: each is an implication from its assumptions, since theorems differ in these.

WF counts only steps that change the state, so it assumes slightly more than the language's fairness does. Hence a proven theorem
also holds in TLA+.
"""

from collections.abc import Sequence

from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import And, Formula, Variable
from kubeproof.models.logic.rewriting import free_variables
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.theorems import Shape, Theorem
from kubeproof.models.logic.tla.expressions import Scope, Writer
from kubeproof.models.logic.tla.layout import AND, OR, annotate, attach, join, write_bullets, write_comment, write_definition


def list_theorems(spec: Specification) -> list[Theorem]:
    """Return the theorems, except for steps of proofs that speak of a chosen element."""
    return [
        theorem
        for theorem in spec.theorems.values()
        if theorem.shape is not Shape.CHOOSES and free_variables(theorem.when & theorem.goal).isdisjoint(theorem.chosen)
    ]


def write_step(writer: Writer, action: Action, parameters: Sequence[Variable], condition: Formula, scope: Scope) -> str:
    """Return a step of the action that satisfies the condition, for some values of these parameters."""
    inner = writer.bind(parameters, scope)
    step = writer.write_head(writer.names[action], action.parameters, inner)
    if not (isinstance(condition, And) and not condition.parts):
        step = write_bullets(AND, [writer.write_condition(condition, inner), step])
    return writer.quantify("\\E", parameters, inner, step)


class TheoremWriter:
    """Writes the definitions for the theorems. Those with the same assumptions share them."""

    def __init__(self, writer: Writer) -> None:
        self._writer = writer
        self._shared: dict[tuple[str, tuple[Variable, ...]], str] = {}
        self._definitions: list[str] = []

    def write(self) -> list[str]:
        """Return the definitions, each after those that it uses."""
        for theorem in list_theorems(self._writer.spec):
            scope = self._writer.bind(theorem.variables, {})
            claim = attach(f"{self._define_assumptions(theorem, scope)} =>", self._write_goal(theorem, scope))
            body = self._writer.quantify("\\A", theorem.variables, scope, claim)
            self._definitions.append(write_definition(self._writer.names[theorem.name], body, theorem.sentence))
        return self._definitions

    def _write_goal(self, theorem: Theorem, scope: Scope) -> str:
        goal = self._writer.write_operand(theorem.goal, scope)
        if theorem.shape is Shape.SETTLES:
            return join("<>[]", goal)
        return join("(", attach(join(self._writer.write_operand(theorem.when, scope), " ~>"), goal), ")")

    def _define_assumptions(self, theorem: Theorem, scope: Scope) -> str:
        items = []
        if theorem.assumptions.faults or theorem.assumptions.calm:
            items.append(f"<>[][{self._define_calm_steps(theorem, scope)}]_vars")
        for stable in theorem.assumptions.stable.values():
            formula = self._writer.write_operand(stable.formula, scope)
            items.append(annotate(join("<>[]", formula), stable.because))
        items.append(self._define_fairness(theorem, scope))
        comment = "The behaviours of which a theorem speaks."
        return self._define("Assumptions", theorem, scope, write_bullets(AND, items), comment)

    def _define_calm_steps(self, theorem: Theorem, scope: Scope) -> str:
        assumptions = theorem.assumptions
        steps = []
        for action in self._writer.spec.actions.values():
            if action.name not in assumptions.faults:
                step = write_step(self._writer, action, action.parameters, assumptions.is_calm(action), scope)
                calm = assumptions.calm.get(action.name)
                steps.append(annotate(step, calm.because if calm else ""))
        comment = "The steps that may happen infinitely often."
        if assumptions.faults:
            comment += f" These actions stop: {', '.join(assumptions.faults)}."
        return self._define("CalmNext", theorem, scope, write_bullets(OR, steps), comment)

    def _define_fairness(self, theorem: Theorem, scope: Scope) -> str:
        assumptions = theorem.assumptions
        items = []
        for action in assumptions.list_fair_actions(self._writer.spec):
            fair = assumptions.fair[action.name]
            classes = assumptions.class_parameters(action)
            inner = self._writer.bind(classes, scope)
            others = [parameter for parameter in action.parameters if parameter not in inner]
            step = write_step(self._writer, action, others, assumptions.is_fair(action), inner)
            items.append(write_comment(fair.because) + self._writer.quantify("\\A", classes, inner, join("WF_vars(", step, ")")))
        return self._define("Fairness", theorem, scope, write_bullets(AND, items), "The steps that are not postponed for ever.")

    def _define(self, wanted: str, theorem: Theorem, scope: Scope, body: str, comment: str) -> str:
        """Define an operator unless an earlier theorem has it, and return its application."""
        assumptions = theorem.assumptions
        formulas = [
            *(calm.guard.formula for calm in assumptions.calm.values()),
            *(fair.only.formula for fair in assumptions.fair.values()),
            *(stable.formula for stable in assumptions.stable.values()),
        ]
        used = free_variables(And(tuple(formulas)))
        parameters = tuple(variable for variable in theorem.variables if variable in used)
        if (body, parameters) not in self._shared:
            self._shared[body, parameters] = self._writer.write_head(self._writer.reserve(wanted), parameters, scope)
            self._definitions.append(write_definition(self._shared[body, parameters], body, comment))
        return self._shared[body, parameters]
