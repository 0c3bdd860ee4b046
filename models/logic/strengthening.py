"""Strengthens properties with small clauses until they are inductive: Houdini (Flanagan and Leino, FME 2001).

Houdini assumes all candidates, and drops those that a step breaks, until none does. Here a clause is assumed only once it is
needed to exclude the start of such a step, so that few are ever written out. The result is inductive for a few elements only.
It is a guess, which the prover must confirm.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace
from itertools import count
from random import Random

from kubeproof.models.logic.candidates import Candidates, Shape, list_widths
from kubeproof.models.logic.evaluator import after, evaluate, solutions
from kubeproof.models.logic.formulas import FALSE
from kubeproof.models.logic.grounded import Condition, either
from kubeproof.models.logic.reachable import find_violation, list_finite_guards
from kubeproof.models.logic.satisfiable import Run
from kubeproof.models.logic.specification import Kind, Property, Specification
from kubeproof.models.logic.structures import Structure
from kubeproof.models.logic.unrolling import Sizes, Unrolling, list_sizes

SHAPES = (
    Shape(0, 3),
    Shape(1, 3),
    Shape(0, 3, has_projections=True),
    Shape(1, 4),
    Shape(1, 4, has_projections=True),
    Shape(2, 4),
    Shape(1, 6),
)
"""The candidates that are tried in turn."""
ELEMENTS_MAX = 4
LARGER_SIZES_MAX = 3
QUERY_S = 5.0
WALK_STEPS = 30
_NOTHING = Property("nothing", Kind.INVARIANT, "Every state violates this.", (), FALSE)


def strengthen(
    spec: Specification, is_open: Callable[[str], bool], check_limits: Callable[[], None], taken: Collection[str] = ()
) -> Iterator[Specification]:
    """Yield specifications that have some of the properties and new invariants, and that seem to be inductive.

    If a property of one `is_open` even afterwards, the guess may rest on the few elements, and is repaired with more of them.
    Later ones come from more candidates. No new invariant has a name that is `taken`. Raises TimeoutError.
    """
    every = list_sizes(spec)
    small = [sizes for sizes in every if max(sizes.values(), default=0) <= ELEMENTS_MAX or sizes in spec.universes]
    larger = [sizes for sizes in every if sizes not in small][:LARGER_SIZES_MAX]
    instances = [_Instance(spec, sizes) for sizes in small]
    # Properties may be proven by different guesses, which are then pasted into one file.
    names = (name for number in count(1) if (name := f"auxiliary_{number}") not in (*spec.properties, *taken))
    for shape in SHAPES:
        if not list_widths(spec, shape.extra):
            continue
        houdini = _Houdini(spec, instances, Candidates(spec, shape, check_limits), check_limits)
        kept, clauses = houdini.run()
        is_new = True
        while any(is_open(each.name) for each in kept):
            if is_new:
                yield _extend(spec, kept, [replace(clause, name=next(names)) for clause in clauses])
            if not larger or not any(is_open(each.name) for each in kept):
                break
            instances.append(_Instance(spec, larger.pop(0)))
            if is_new := instances[-1].refutes([*kept, *clauses]):
                kept, clauses = houdini.run()


def _extend(spec: Specification, kept: Sequence[Property], clauses: Sequence[Property]) -> Specification:
    """Return the specification in which these properties may assume all invariants among them, and no lemma."""
    every = [*clauses, *kept]
    return replace(spec, properties={each.name: replace(each, layer=0, using=None) for each in every}, lemmas={})


class _Instance:
    """The states and the steps of one size."""

    def __init__(self, spec: Specification, sizes: Sizes) -> None:
        starts, states, steps = (Unrolling(spec, sizes, is_short=True) for _ in range(3))
        for formula in spec.initially.values():
            starts.assume(starts.formula(formula))
        steps.add_step()
        self._starts, self._states, self._steps = _Runs(starts), _Runs(states), _Runs(steps)

    def find_start(self, properties: Sequence[Property]) -> Run | None:
        """Return an initial state that violates a property."""
        return self._starts.find([], properties)

    def find_step(self, properties: Sequence[Property]) -> Run | None:
        """Return a state in which the invariants hold and a corollary does not, or a step from it that violates a property."""
        invariants = [each for each in properties if each.kind is Kind.INVARIANT]
        corollaries = [each for each in properties if each.kind is Kind.COROLLARY]
        return self._states.find(invariants, corollaries) or self._steps.find(invariants, properties)

    def refutes(self, properties: Sequence[Property]) -> bool:
        """Whether the properties are not inductive in this size."""
        return bool(self.find_start(properties) or self.find_step(properties))


class _Runs:
    """Runs of one length, with what is known about them. Properties are known by their id, and kept so that it stays theirs."""

    def __init__(self, unrolling: Unrolling) -> None:
        self._unrolling = unrolling
        self._written: dict[tuple[int, bool], tuple[Property, Condition]] = {}
        self._proofs: dict[int, set[int]] = {}
        """For each property: invariants that suffice to rule out its violation."""

    def find(self, invariants: Sequence[Property], targets: Sequence[Property]) -> Run | None:
        """Return a run that starts where the invariants hold, and ends in a violation of a target."""
        given = {id(each) for each in invariants}
        assumed = [self._write(each, is_assumed=True) for each in invariants]
        targets = [each for each in targets if id(each) not in self._proofs or not self._proofs[id(each)] <= given]
        if not targets:
            return None
        run = self._unrolling.find([*assumed, either(self._write(each, is_assumed=False) for each in targets)], QUERY_S)
        if run is None:
            self._proofs |= {id(each): given for each in targets}
        return run

    def _write(self, each: Property, *, is_assumed: bool) -> Condition:
        key = id(each), is_assumed
        if key not in self._written:
            self._written[key] = each, self._unrolling.formula(each.formula()) if is_assumed else self._unrolling.violates(each)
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
        """Return the properties that remain, and the clauses that they need. A later call resumes, with any new instances."""
        for instance in self._instances:
            if start := instance.find_start([_NOTHING]):
                self._admit(start)
        while self._kept and self._refine():
            pass
        if not self._kept:
            return [], []
        for clause in reversed(self._clauses):
            others = [each for each in self._clauses if each is not clause]
            if not self._find_step(others):
                self._clauses = others
        # If the stronger clauses fail, the prover gets those outside EPR, and says so in its result.
        hoisted = [*map(self._candidates.hoist_witnesses, self._clauses)]
        is_refuted = any(instance.refutes([*self._kept, *hoisted]) for instance in self._instances)
        return self._kept, self._clauses if is_refuted else hoisted

    def _refine(self) -> bool:
        """Add a clause, or drop what cannot be inductive. Returns False if all is inductive."""
        for instance in self._instances:
            self._check_limits()
            if start := instance.find_start([*self._kept, *self._clauses]):
                self._admit(start)
                return True
            if step := instance.find_step([*self._kept, *self._clauses]):
                if clause := self._candidates.exclude(step.initial, self._clauses):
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
            if (successor := self._take_step(state)) is None:
                return
            state = successor
            yield state

    def _take_step(self, state: Structure) -> Structure | None:
        """Choose the action before its arguments, so that one with many arguments does not crowd out the others."""
        for action in self._random.sample([*self._guards], len(self._guards)):
            if choices := sorted(solutions(self._guards[action], action.parameters, state, {})):
                return after(action, state, dict(zip(action.parameters, self._random.choice(choices), strict=True)))
        return None
