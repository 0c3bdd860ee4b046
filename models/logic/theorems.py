"""Theorems of liveness as data. `liveness` declares them, `rankings` proves them, and `lassos` refutes them."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import FALSE, TRUE, Element, Formula, LanguageError, Real, Variable, conjunction
from kubeproof.models.logic.hypotheses import Hypothesis, select_named
from kubeproof.models.logic.rewriting import for_some, free_variables, substitute
from kubeproof.models.logic.variants import Mechanism

if TYPE_CHECKING:
    from kubeproof.models.logic.specification import Specification


def find_parameters(action: Action, names: tuple[str, ...]) -> tuple[Variable, ...]:
    """Return the parameters of the action that have these names."""
    parameters = {each.name: each for each in action.parameters}
    for name in names:
        if name not in parameters:
            raise LanguageError(f"{action.name} has no parameter {name}; it has {', '.join(parameters) or 'none'}")
    return tuple(parameters[name] for name in names)


@dataclass(frozen=True, slots=True, eq=False)
class Restriction:
    """A formula about some parameters of an action. They are matched by name, because a mutant may replace the action."""

    parameters: tuple[Variable, ...] = ()
    formula: Formula = TRUE

    def apply_to(self, action: Action) -> Formula:
        """Return the formula in terms of the parameters of this action."""
        own = find_parameters(action, tuple(each.name for each in self.parameters))
        formula: Formula = substitute(self.formula, dict(zip(self.parameters, own, strict=True)))
        return formula


class Fair(NamedTuple):
    """Weak fairness to the calm steps of an action that satisfy `only`, for each value of the parameters `each` separately."""

    each: tuple[str, ...]
    only: Restriction
    because: str
    despite: frozenset[Hypothesis] = frozenset()
    """A class that only these hypotheses block counts as enabled, because a lemma without them relies on its step."""


class Calm(NamedTuple):
    """Only finitely many steps of an action violate `guard`."""

    guard: Restriction
    because: str


class Stable(NamedTuple):
    """From some moment on, the formula holds in every state."""

    formula: Formula
    because: str


@dataclass(frozen=True, slots=True, eq=False)
class Assumptions:
    """The runs of which a theorem speaks. A run may stay in a state for ever, unless that is unfair.

    The actions `faults` happen finitely often. `calm` and `fair` are by the name of an action, `stable` by a name of its own.
    """

    faults: tuple[str, ...]
    calm: Mapping[str, Calm]
    fair: Mapping[str, Fair]
    stable: Mapping[str, Stable]
    under: Mapping[Mechanism, Hypothesis] = field(default_factory=dict)
    """The assumptions that stand for a hypothesis."""

    def without(self, hypotheses: Collection[Hypothesis]) -> Assumptions:
        """Return the assumptions that stand for none of these hypotheses."""

        def stays(kind: str, name: str) -> bool:
            return self.under.get(Mechanism(kind, name)) not in hypotheses

        return Assumptions(
            tuple(name for name in self.faults if stays("stop", name)),
            {name: calm for name, calm in self.calm.items() if stays("calms", name)},
            {name: fair for name, fair in self.fair.items() if stays("fair", name)},
            {name: stable for name, stable in self.stable.items() if stays("assume", name)},
            {mechanism: hypothesis for mechanism, hypothesis in self.under.items() if hypothesis not in hypotheses},
        )

    def list_fair_actions(self, spec: Specification) -> list[Action]:
        """Return the fair actions, except for the faults that a variant excludes."""
        return [spec.actions[name] for name in self.fair if name in spec.actions]

    def is_calm(self, action: Action) -> Formula:
        """Return the condition under which a step of the action may happen infinitely often."""
        if action.name in self.faults:
            return FALSE
        if action.name in self.calm:
            return self.calm[action.name].guard.apply_to(action)
        return TRUE

    def is_fair(self, action: Action) -> Formula:
        """Return the condition under which a step of a fair action counts for its fairness."""
        return self.is_calm(action) & self.fair[action.name].only.apply_to(action)

    def class_parameters(self, action: Action) -> tuple[Variable, ...]:
        """Return the parameters of a fair action whose values tell its classes of steps apart."""
        return find_parameters(action, self.fair[action.name].each)

    def is_enabled(self, action: Action) -> Formula:
        """Return the condition, about `class_parameters`, under which a class of a fair action can take a step."""
        others = tuple(each for each in action.parameters if each.name not in self.fair[action.name].each)
        # The substitution renames the bound parameters, so that the result can stand next to a formula in which they are free.
        enabled: Formula = substitute(for_some(others, action.guard() & self.is_fair(action)), {})
        return enabled

    def describe_class(self, action: Action) -> tuple[tuple[Variable, ...], Formula, Formula]:
        """Return variables for a class of a fair action, that it is disabled, and that a step of the action belongs to it.

        A cycle cannot take a step for each real number. So classes that differ in one count as one, which must be disabled.
        """
        reals = tuple(each for each in self.class_parameters(action) if each.sort is Real)
        fresh = {each: Variable(each.name, each.domain) for each in self.class_parameters(action) if each.sort is not Real}
        despite = self.fair[action.name].despite
        disabled = ~substitute(for_some(reals, self.without(despite).is_enabled(action.without(despite))), fresh)
        taken = conjunction(self.is_fair(action), *(own == other for own, other in fresh.items()))
        return tuple(fresh.values()), disabled, FALSE if reals else taken


class Tuples(NamedTuple):
    """The set of the values of the variables for which the body holds. Without variables it is a flag."""

    variables: tuple[Variable, ...]
    body: Formula


Rank = tuple[Tuples | Element, ...]
"""Finite sets and numbers, the most significant first."""


class Shape(StrEnum):
    """What a theorem says of its goal."""

    SETTLES = "eventually always"
    LEADS_TO = "leads to"
    """Whenever `when` holds, the goal holds then or later."""
    CHOOSES = "for some element, eventually always"
    """The element is the last of `chosen`."""


@dataclass(frozen=True, slots=True, eq=False)
class Part:
    """A theorem of another specification, of which one instance runs for each element `each` (composition.py).

    `inputs` are the terms that this specification sets for an instance, by the actions `driven` of the instance.
    """

    spec: Specification
    theorem: Theorem
    each: Variable
    inputs: tuple[Element, ...]
    driven: tuple[str, ...]
    outputs: tuple[Element, ...]
    """The terms of its goal that the instance sets."""
    distance: Element
    """How far they are from the goal; 0 where it holds."""


@dataclass(frozen=True, slots=True, eq=False)
class Theorem:
    """A property of all runs that satisfy the assumptions, for all values of `variables`.

    Without a `source` it only supports later theorems, and may speak of the elements that `chosen` names. The remaining fields
    are the proof: `lemmas` are earlier theorems whose goals eventually always hold, and `helpful` says for fair actions when
    their next step lowers the rank; None means whenever they are enabled.
    """

    name: str
    shape: Shape
    sentence: str
    variables: tuple[Variable, ...]
    goal: Formula
    when: Formula
    assumptions: Assumptions
    source: str
    assumes: tuple[str | Hypothesis, ...]
    chosen: tuple[Variable, ...]
    lemmas: tuple[Theorem, ...]
    rank: Rank
    helpful: Mapping[str, Restriction | None]
    using: frozenset[str] | None = None
    """The invariants that its premises may assume; None means all."""
    part: Part | None = None
    """If there is one, each step that changes its inputs has to lower the rank."""
    inherits: tuple[Hypothesis, ...] = ()
    """The hypotheses of what its proof uses."""
    start: tuple[str, ...] | None = None
    """If given, a run may start in any state that satisfies these invariants, and has finitely many elements in use."""

    @property
    def hypotheses(self) -> tuple[Hypothesis, ...]:
        """Its own and its inherited hypotheses. Those of its specification apply, too."""
        return select_named((*self.assumes, *self.inherits))

    def without(self, hypotheses: Collection[Hypothesis]) -> Theorem:
        """Return the same claim without the assumptions that stand for these hypotheses."""
        if not any(each in hypotheses for each in self.assumptions.under.values()):
            return self
        assumptions = self.assumptions.without(hypotheses)
        helpful = {name: condition for name, condition in self.helpful.items() if name in assumptions.fair}
        return replace(self, assumptions=assumptions, helpful=helpful)

    @property
    def is_claim(self) -> bool:
        """Whether it says something about runs. A goal about an element that the proof chooses is only a step of that proof."""
        return self.part is None and free_variables(self.when & self.goal) <= frozenset(self.variables)

    @property
    def parts(self) -> list[Part]:
        """The theorems of other specifications that its proof relies on."""
        return [lemma.part for lemma in self.lemmas if lemma.part is not None]
