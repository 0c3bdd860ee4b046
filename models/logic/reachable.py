"""Searches for runs from an initial state that violate properties. Only the evaluator's replay of a run counts."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.counterexamples import ReadersDisagree
from kubeproof.models.logic.evaluator import evaluate, solutions
from kubeproof.models.logic.formulas import FALSE, TRUE, Formula, Variable
from kubeproof.models.logic.grounded import either
from kubeproof.models.logic.rewriting import Updates
from kubeproof.models.logic.satisfiable import Run
from kubeproof.models.logic.specification import Kind, Property, Specification
from kubeproof.models.logic.unrolling import Sizes, Unrolling, list_sizes

STEPS_MAX = 60
SLICE_S = 0.2
"""The least time that one call of the solver gets."""


@dataclass(frozen=True, slots=True, eq=False)
class Violation:
    """A run whose end violates a property, for these values of its variables."""

    target: Property
    run: Run
    values: dict[Variable, Any]


@dataclass(frozen=True)
class NeverTaken(Property):
    """The property of steps that none is a certain action, which is known by its updates. A sound protocol violates it."""

    updates: Updates | None = None

    @classmethod
    def of(cls, name: str, action: Action) -> NeverTaken:
        """Create the property for an action."""
        return cls(name, Kind.STEP, f"No step is {action.name}.", (), TRUE, updates=action.updates)

    def across(self, updates: Updates) -> Formula:
        """Return whether a step with these updates is another action."""
        return FALSE if updates is self.updates else TRUE


def find_violation(spec: Specification, run: Run, target: Property) -> Violation | None:
    """Evaluate a property in the last state of a run, or a property of steps in its last step."""
    if target.kind is not Kind.STEP:
        body, state, arguments = target.holds(), run.states[-1], {}
    elif run.steps:
        last = run.steps[-1]
        body, state, arguments = target.across(spec.actions[last.action].updates), run.states[-2], dict(last.arguments)
    else:
        return None
    found = solutions(~body, target.variables, state, arguments)
    return Violation(target, run, dict(zip(target.variables, min(found), strict=True))) if found else None


class Instance:
    """The runs of one size. No run of up to `searched` steps violates a property that is still open."""

    def __init__(self, spec: Specification, sizes: Sizes) -> None:
        self.runs = Unrolling(spec, sizes)
        self.searched = -1
        self.spent_s = 0.0
        for formula in spec.initially.values():
            self.runs.assume(self.runs.formula(formula))

    def advance(self, targets: Sequence[Property]) -> Run | None:
        """Search the runs of the next length for a violation, at most as long as all earlier searches together."""
        started = time.process_time()
        if self.searched == self.runs.length:
            self.runs.add_step()
        try:
            run = self.runs.find([either(map(self.runs.violates, targets))], max(SLICE_S, self.spent_s))
        except TimeoutError:
            return None
        finally:
            self.spent_s += time.process_time() - started
        if run is None:
            self.searched += 1
        return run


class Search:
    """Finds a violation of each property that has a short one with few elements. It is a shortest one for these elements.

    All sizes share the time, so that neither a deep bug nor one that needs many elements is starved by the other kind.
    """

    def __init__(self, spec: Specification, check_limits: Callable[[], None]) -> None:
        self._spec = spec
        self._check_limits = check_limits
        self._instances = [Instance(spec, sizes) for sizes in list_sizes(spec)]

    def find(self, list_targets: Callable[[], Sequence[Property]], budget_s: float) -> Iterator[Violation]:
        """Search for some processor time; a later call resumes. The targets must lose each violated one, and never gain any."""
        end = time.process_time() + budget_s
        while (targets := list_targets()) and time.process_time() < end and (instance := self._choose_instance()):
            self._check_limits()
            if (run := instance.advance(targets)) is not None:
                yield from self._confirm(run, targets)

    def _choose_instance(self) -> Instance | None:
        """Prefer small sizes, whose runs are easier to read."""
        costs = {
            instance: (instance.spent_s + 0.02 * place) * (2 + place)
            for place, instance in enumerate(self._instances)
            if instance.searched < STEPS_MAX
        }
        return min(costs, key=costs.__getitem__, default=None)

    def _confirm(self, run: Run, targets: Sequence[Property]) -> list[Violation]:
        found = [violation for target in targets if (violation := find_violation(self._spec, run, target))]
        if not found or not all(evaluate(formula, run.initial) for formula in self._spec.initially.values()):
            raise ReadersDisagree(f"{self._spec.name}: the evaluator does not find that the run violates a property")
        return found

    def describe(self) -> str:
        """Say how far the search has come."""
        searched = [instance for instance in self._instances if instance.searched > 0]
        return "; ".join(f"{instance.searched} steps with {instance.runs.described() or 'no elements'}" for instance in searched)
