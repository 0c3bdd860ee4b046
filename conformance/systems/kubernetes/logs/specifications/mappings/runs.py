"""Short runs of a specification, one of which has to explain a write."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import lru_cache

from kubeproof.conformance.refinement.judge import NotAllowed, StepChecker
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    MappedStep,
    Proposal,
    Tuples,
    find_elements,
    freeze,
    intern_step,
)
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decision
from kubeproof.models.logic.formulas import Relation, Sort
from kubeproof.models.logic.specification import Specification


@dataclass(frozen=True, slots=True)
class Run:
    """Some actions from a state. Elements are named by their roles, such as "pod", so that most writes have the same run."""

    specification: Specification = field(compare=False)
    step: MappedStep
    singletons: tuple[Sort, ...] = ()
    """The sorts that have an element, although the step names none."""

    @classmethod
    def of(cls, specification: Specification, before: Tuples, calls: Iterable[Proposal], after: Tuples | None = None) -> Run:
        """Return a run from a state whose other relations are empty. It has to end with the relations `after`."""
        return cls(specification, MappedStep.of(before, calls, after or {}))


def list_if(condition: object, *rows: object) -> tuple[object, ...]:
    """Return the rows of a relation that holds only under a condition."""
    return rows if condition else ()


def decide(checker: StepChecker, runs: Iterable[Run]) -> Decision:
    """Return the actions of the first run that the specification allows, or else why it rejects the first."""
    rejected = None
    for run in runs:
        decision = _check(checker, run)
        if not decision.rejection:
            return decision
        rejected = rejected or decision
    assert rejected is not None
    return rejected


def follow(checker: StepChecker, run: Run) -> Decision:
    """Return the decision about a run without a guard that logs can show. It adds actions, but no checked write."""
    return _check(checker, run)._replace(could_fail=False)


@lru_cache(1 << 12)
def _check(checker: StepChecker, run: Run) -> Decision:
    specification = run.specification
    step = run.step
    named = dict(step.before)
    relations = [symbol for symbol in specification.symbols if isinstance(symbol, Relation) and not symbol.ghost]
    step = step._replace(before=step.before + freeze({relation: () for relation in relations if relation not in named}))
    elements = find_elements(specification, [step], dict.fromkeys(run.singletons, (0,)))
    try:
        interned = intern_step(step, tuple(elements.items()))  # type: ignore[arg-type]  # mypy finds a class unhashable.
        return Decision(checker.check(interned))
    except NotAllowed as error:
        return Decision(rejection=error.with_traceback(None))
