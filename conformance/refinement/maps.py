"""A refinement mapping translates a system's local states, messages and local steps into the terms of a specification."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from kubeproof.conformance.explore.system import Model, Transition
from kubeproof.conformance.refinement.judge import Abstract, Facts, Known, World
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.structures import Structure


class First(NamedTuple):
    """The initial state of a component: its tuples, and the facts that it already implies."""

    known: Known
    claims: Facts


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
    """Replaces the order of elements within a step by their place in the specification's state."""


class RefinementMap(NamedTuple):
    """A specification, and the translation of a model's steps to it."""

    specification: Specification
    leaves_out: Callable[[Model], list[str]]
    """Lists the features of a model that the specification does not cover. A model with any is not checked at all."""
    read: Callable[[Model, Iterable[Transition]], Reading]
    """Translates the steps of a model for which `leaves_out` is empty."""
    lacks_for_goals: Callable[[Model], list[str]] = lambda _: []
    """Lists what the liveness theorems need, and the model or the mapping lacks. Their goals are then not checked."""
