"""Strengthens properties with small clauses until they are inductive: Houdini (Flanagan and Leino, FME 2001).

Houdini assumes all candidates, and drops those that a step breaks, until none does. Here a clause is assumed only once it is
needed to exclude the start of such a step, so that few are ever written out. The result is inductive for a few elements only.
It is a guess, which the prover must confirm.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import count
from random import Random

from kubeproof.models.logic.candidates import Candidates, count_rows
from kubeproof.models.logic.evaluator import evaluate
from kubeproof.models.logic.formulas import FALSE
from kubeproof.models.logic.grounded import Condition, either
from kubeproof.models.logic.reachable import find_violation, list_finite_guards, list_steps
from kubeproof.models.logic.satisfiable import Run
from kubeproof.models.logic.specification import Kind, Property, Specification
from kubeproof.models.logic.structures import Structure
from kubeproof.models.logic.unrolling import Sizes, Unrolling, list_sizes

SHAPES = ((1, 3), (2, 3), (2, 4), (3, 4), (2, 6))
"""The candidates that are tried in turn: the variables of each sort, and the literals of a clause."""
ROWS_MAX = 1000
ELEMENTS_MAX = 4
QUERY_S = 5.0
WALK_STEPS = 10
_NOTHING = Property("nothing", Kind.INVARIANT, "Every state violates this.", (), FALSE)


def strengthen(spec: Specification, check_limits: Callable[[], None]) -> Iterator[Specification]:
    """Yield specifications that have some of the properties and new invariants, and that seem to be inductive.

    Later ones come from more candidates. Raises TimeoutError.
    """
    small = [sizes for sizes in list_sizes(spec) if max(sizes.values(), default=0) <= ELEMENTS_MAX or sizes in spec.universes]
    instances = [_Instance(spec, sizes) for sizes in small or list_sizes(spec)]
    for width, literals_max in SHAPES:
        if width > 1 and count_rows(spec, width) > ROWS_MAX:
            continue
        houdini = _Houdini(spec, instances, Candidates(spec, width, literals_max, check_limits), check_limits)
        kept, clauses = houdini.run()
        if kept:
            yield _extend(spec, kept, clauses)


def _extend(spec: Specification, kept: Sequence[Property], clauses: Sequence[Property]) -> Specification:
    """Return the specification in which these properties may assume all invariants among them, and no lemma."""
    names = (name for number in count(1) if (name := f"auxiliary_{number}") not in spec.properties)
    every = [*(replace(clause, name=next(names)) for clause in clauses), *kept]
    return replace(spec, properties={each.name: replace(each, layer=0, using=None) for each in every}, lemmas={})


class _Instance:
    """The states and the steps of one size."""

    def __init__(self, spec: Specification, sizes: Sizes) -> None:
        self._states = Unrolling(spec, sizes)
        self._steps = Unrolling(spec, sizes)
        self._steps.add_step()
        self._initially = [self._states.formula(formula) for formula in spec.initially.values()]
        self._written: dict[tuple[Unrolling, int, bool], tuple[Property, Condition]] = {}

    def find_start(self, properties: Sequence[Property]) -> Run | None:
        """Return an initial state that violates a property."""
        return self._find(self._states, self._initially, properties)

    def find_step(self, properties: Sequence[Property]) -> Run | None:
        """Return a state in which the invariants hold and a corollary does not, or a step from it that violates a property."""
        invariants = [each for each in properties if each.kind is Kind.INVARIANT]
        corollaries = [each for each in properties if each.kind is Kind.COROLLARY]
        for runs, targets in ((self._states, corollaries), (self._steps, properties)):
            assumed = [self._write(runs, each, is_assumed=True) for each in invariants]
            if targets and (run := self._find(runs, assumed, targets)):
                return run
        return None

    def _find(self, runs: Unrolling, assumed: Sequence[Condition], targets: Sequence[Property]) -> Run | None:
        return runs.find([*assumed, either(self._write(runs, each, is_assumed=False) for each in targets)], QUERY_S)

    def _write(self, runs: Unrolling, each: Property, *, is_assumed: bool) -> Condition:
        key = runs, id(each), is_assumed
        if key not in self._written:
            self._written[key] = each, runs.formula(each.formula()) if is_assumed else runs.violates(each)
        return self._written[key][1]


class _Houdini:
    """One search for the greatest inductive set among the properties and the candidates."""

    def __init__(
        self, spec: Specification, instances: Sequence[_Instance], candidates: Candidates, check_limits: Callable[[], None]
    ) -> None:
        self._spec = spec
        self._instances = instances
        self._candidates = candidates
        self._check_limits = check_limits
        self._kept = list(spec.properties.values())
        self._clauses: list[Property] = []
        self._random = Random(0)
        self._guards = list_finite_guards(spec)

    def run(self) -> tuple[list[Property], list[Property]]:
        """Return the properties that remain, and the clauses that they need."""
        for instance in self._instances:
            if start := instance.find_start([_NOTHING]):
                self._admit(start)
        while self._kept and self._refine():
            pass
        for clause in reversed(self._clauses):
            others = [each for each in self._clauses if each is not clause]
            if not self._find_step(others):
                self._clauses = others
        return self._kept, self._clauses

    def _refine(self) -> bool:
        """Add a clause, or drop what cannot be inductive. Returns False if all is inductive."""
        for instance in self._instances:
            self._check_limits()
            if start := instance.find_start([*self._kept, *self._clauses]):
                self._admit(start)
                return True
            if step := instance.find_step([*self._kept, *self._clauses]):
                if clause := self._candidates.exclude(step.initial):
                    self._clauses.append(clause)
                else:
                    self._admit(step)
                return True
        return False

    def _find_step(self, clauses: Sequence[Property]) -> bool:
        self._check_limits()
        return any(instance.find_step([*self._kept, *clauses]) for instance in self._instances)

    def _admit(self, run: Run) -> None:
        """Drop what is false after a run from a state that no candidate excludes. Every inductive set admits its successors."""
        self._kept = [each for each in self._kept if not find_violation(self._spec, run, each)]
        for state in self._walk(run.states[-1]):
            self._candidates.admit(state)
            self._clauses = [clause for clause in self._clauses if evaluate(clause.formula(), state)]

    def _walk(self, state: Structure) -> Iterator[Structure]:
        """Yield the state and those of a random run from it, which is cheaper than a call of the solver for each."""
        yield state
        for _ in range(WALK_STEPS):
            steps = [*list_steps(self._guards, state)]
            if not steps:
                return
            state = self._random.choice(steps).state
            yield state
