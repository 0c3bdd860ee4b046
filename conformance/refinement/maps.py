"""The interface of a refinement mapping, which translates an explored model into the terms of a specification.

For Raft, for example, it says which tuples of the specification a node's term and log stand for, and that handling a certain
message is the action `grant_vote`. Each system defines its `RefinementMap`s, and catalogue.py lists them. Given the steps of an
exploration, a mapping returns a `Reading`, whose translated steps judge.py checks.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Local, Model, Transition
from kubeproof.conformance.refinement.judge import Abstract, Facts, Known, World
from kubeproof.models.logic.formulas import TRUE, Formula, Sort, Variable
from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.structures import Structure


class First(NamedTuple):
    """The initial state of a component: its tuples, and the facts that it already implies."""

    known: Known
    claims: Facts


class Part(NamedTuple):
    """What a local state determines, with the elements that only it has."""

    known: Known
    elements: tuple[tuple[Sort, tuple[Any, ...]], ...] = ()


class Progress(NamedTuple):
    """How the assumptions of liveness theorems apply to a model, where its steps alone do not tell."""

    show: Callable[[int, Local], Part] | None = None
    """Returns what the local state of a component determines. By default that is what its steps know."""
    unneeded: frozenset[str] = frozenset()
    """The assumptions, faults and calm guards that excuse no run: the model meets them, or the code under test has to."""
    is_fault: Callable[[Transition], bool] = lambda _: False
    """Whether a step is a fault that the theorems exclude, although it takes no such action."""
    settled: Formula = TRUE
    """What is true in the end if the environment is fair. A model need not have all of the environment."""
    values: Mapping[Variable, Any] = {}
    """The variables of theorems and of `settled` that the model fixes, such as the one member that times out."""


@dataclass(frozen=True, slots=True)
class Reading:
    """The local steps of one exploration in the terms of a specification."""

    world: World
    first: Sequence[First]
    """The initial state of each component."""
    steps: Sequence[Transition]
    """The explored steps that the specification covers."""
    abstract: Callable[[Transition], Abstract]
    """Translates a step."""
    prepared: Sequence[Transition] = ()
    """The steps that lead to the state from which the search starts."""
    lasting: Callable[[Abstract], Abstract] = lambda step: step
    """Renames step-local elements to names that are stable across steps."""
    placed: Callable[[Abstract, Structure], Abstract] = lambda step, _: step
    """Replaces the relative order of elements within a step by their position in the specification's state."""
    progress: Progress = field(default_factory=Progress)
    worlds: int = 0
    """In a sample of random worlds, the number that the steps are from."""


class OtherSystems(str):
    """What a mapping leaves out of a model that is not of its own system."""

    __slots__ = ()

    @classmethod
    def than(cls, system: str) -> OtherSystems:
        """Return it for the mapping of this system."""
        return cls(f"other systems than {system}")


class RefinementMap(NamedTuple):
    """A specification, and the translation of a model's steps to it."""

    specification: Specification
    leaves_out: Callable[[Model], list[str]]
    """Lists the features of a model that the specification does not cover. A model with any is not checked at all."""
    read: Callable[[Model, Iterable[Transition]], Reading]
    """Translates the steps of a model for which `leaves_out` is empty."""
    lacks_for_goals: Callable[[Model], list[str]] = lambda _: []
    """Lists the components that the liveness theorems need, and the model lacks. The theorems then do not apply to it."""
    hazards: Mapping[str, Sequence[str]] = {}
    """For a theorem that a release does not meet, the hazards that refute it. In a model with any, its goal is a hazard, too."""
    breaks: Callable[[Model], Sequence[Hypothesis]] = lambda _: ()
    """Lists the hypotheses that a model does not meet. Its steps must obey the guards of all others."""

    def adapt_to(self, model: Model) -> RefinementMap:
        """Return the mapping to the specification without the hypotheses that a model breaks, and the theorems that need them."""
        return self._replace(specification=self.specification.without(*self.breaks(model)))
