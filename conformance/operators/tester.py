"""The worker side of an operator campaign: runs one test in the harness and checks it with the oracles.

campaign.py sends each `Task` to a copy of `Tester` in a worker process, and gets back an `Outcome`. While the test runs, a
monitor evaluates the plan's invariants after each write, and tells the harness as soon as a step has reached its expected
state, so that it need not wait for a timeout. The bulky record of a passed test is dropped here, and is never sent to the
parent.
"""

from __future__ import annotations

import gc
import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
from multiprocessing import parent_process
from typing import TYPE_CHECKING, NamedTuple

from kubeproof.conformance.operators import states
from kubeproof.conformance.operators.effects import Effect
from kubeproof.conformance.operators.harness.inputs import DETOURS, Fault, Operator, OperatorTest
from kubeproof.conformance.operators.harness.record import OPERATOR, Assessment, Key, Record, RecordedWrite, State
from kubeproof.conformance.operators.observation import Observer
from kubeproof.conformance.operators.oracles import Oracles, list_triggered_faults, make_invariant_finding
from kubeproof.conformance.operators.reference import Reference
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.impl.apiserver.strategy import Kind, Object

if TYPE_CHECKING:
    from kubeproof.conformance.designs.checker.tally import Tally
    from kubeproof.conformance.operators.design import DesignOracle
    from kubeproof.conformance.operators.harness.control_plane.preparation import Prepared
    from kubeproof.conformance.operators.harness.runner import Harness

GARBAGE_THRESHOLDS = 500_000, 2, 2
"""Most of a test's objects live until its end, so a worker looks for garbage only after several tests."""


class Task(NamedTuple):
    """A test, and what it is compared with; a run from which that is learnt has an empty reference.

    A step usually ends as soon as its state is the expected one. Those in `waits` last until the test's patience is over, and so
    does the `last` one, after which the test ends.
    """

    test: OperatorTest
    reference: Reference
    waits: frozenset[int] = frozenset()
    last: int | None = None

    def select_invariants(self, invariants: Sequence[Invariant]) -> Sequence[Invariant]:
        """Return those that apply. They are written for the plan's steps, so an event that leaves these may break them itself."""
        return () if any(fault.kind in DETOURS for fault in self.test.faults) else invariants


class Comparison(NamedTuple):
    """The result of the same test on the reference implementation: whether its verdict agrees, and what differs."""

    agrees: bool | None
    """It is None if the fault cannot happen on the reference."""
    differences: Sequence[str]


class Outcome(NamedTuple):
    """A test that has run.

    `broken` is that of its InvariantMonitor. If the oracles have found nothing, the record of a test with faults
    is cut to what the campaign counts, and `is_clean` is set. `followers` are the second faults, each with the number of the
    operator's writes between the two.
    """

    record: Record
    broken: Mapping[str, Sequence[int]]
    is_clean: bool = False
    notes: Sequence[str] = ()
    followers: Sequence[tuple[int, Fault]] = ()
    comparison: Comparison | None = None
    findings: Sequence[Effect] = ()
    """What is wrong in the test of a component, with the excuses that fit. The campaign of an operator checks the record."""
    tally: Tally | None = None
    """With a design, what it says of the test's writes."""


class Tester:
    """Runs tasks. Each worker has a copy, which makes its own cluster when it gets its first task."""

    def __init__(self, operator: Operator, invariants: Sequence[Invariant], accepted: frozenset[str], *, has_pairs: bool) -> None:
        self.operator = operator
        self.invariants = invariants
        self.accepted = accepted
        self.design: DesignOracle | None = None
        self._has_pairs = has_pairs
        self._harness: Harness | None = None
        self._prepared: Prepared | None = None

    def prepare(self) -> None:
        """Load the harness and apply the setup, so that workers that are forked later need not. Raises InvalidInput."""
        from kubeproof.conformance.operators.harness import runner  # noqa: F401
        from kubeproof.conformance.operators.harness.control_plane import preparation

        self._prepared = preparation.prepare(self.operator)

    def __getstate__(self) -> dict[str, object]:
        """Omit the prepared setup when pickling, so that another machine generates its own private key."""
        return vars(self) | {"_prepared": None}

    def __call__(self, task: Task) -> Outcome:
        harness = self._get_harness()
        monitor = _TestMonitor(self, task, harness.objects)
        record = harness.run(task.test, monitor)
        monitor.check_states(record)
        tally = None
        if self.design:
            record, tally = self.design.check(record, harness.objects)
        record = record._replace(exchanges=())
        outcome = Outcome(record, monitor.broken, followers=self._find_followers(record), tally=tally)
        if not list_triggered_faults(record) or record.ending.reason != "completed":
            return outcome
        findings, notes = monitor.oracles.check(record, monitor.broken, monitor.get_normalised_states(record))
        if findings or record.test.faults[0].kind == "upgrade":  # The campaign needs the writes of an older version.
            return outcome
        return outcome._replace(
            record=record._replace(states=(), writes=(), timeline=(), requests=()), is_clean=True, notes=notes
        )

    def _get_harness(self) -> Harness:
        from kubeproof.conformance.operators.harness.runner import Harness

        if self._harness is None:
            become_worker()
            self._harness = Harness(self.operator, self._prepared)
        return self._harness

    def _find_followers(self, record: Record) -> list[tuple[int, Fault]]:
        """Return the faults that could follow this test's, each with its distance in writes of the operator."""
        from kubeproof.conformance.operators.harness.faults.faults import list_second_faults
        from kubeproof.conformance.operators.harness.faults.races import list_second_races

        is_single = len(record.test.faults) == len(list_triggered_faults(record)) == 1
        if not (self._has_pairs and is_single and record.ending.reason == "completed"):
            return []
        later = [write for write in record.writes[record.reached[0] :] if write.actor == OPERATOR and write.point]
        distances = {write.point: number for number, write in enumerate(later)}
        return [
            (distances.get(fault.point, sum(write.step < fault.step for write in later)), fault)
            for fault in (*list_second_faults(self.operator, record), *list_second_races(self.operator, record))
        ]


class InvariantMonitor:
    """Checks the invariants of a plan in one test. `broken` has the steps in which each has become false."""

    def __init__(self, invariants: Sequence[Invariant], setup: Mapping[Key, Object]) -> None:
        self.broken: dict[str, list[int]] = {}
        self._false: set[str] = set()
        self._invariants = invariants
        self._setup = setup
        self._is_first = True

    def violated(self, objects: Mapping[Key, Object], write: RecordedWrite) -> Sequence[str]:
        """Note the invariants that do not hold after a write. None of them ends the test."""
        for candidate in self._invariants:
            is_affected = self._is_first or write.key.resource in map(name_resource, candidate.kinds)
            if not candidate.is_eventual and is_affected:
                self._note(candidate.name, write.step, holds=candidate.holds(partial(list_objects, objects)))
        self._is_first = False
        return ()

    def list_unmet(self, step: int, state: State) -> list[str]:
        """Return the invariants that must hold once a step has converged, and do not."""
        due = [candidate for candidate in self._invariants if candidate.step in (None, step)]
        eventual = [candidate for candidate in due if candidate.is_eventual and step]
        objects = {key: value for key, value in {**self._setup, **state}.items() if value} if eventual else {}
        return [candidate.name for candidate in eventual if not candidate.holds(partial(list_objects, objects))]

    def check_states(self, record: Record) -> None:
        """Note the invariants that the converged states of a test do not meet."""
        for step, state in enumerate(record.states):
            if state is None:
                continue
            unmet = self.list_unmet(step, state)
            for candidate in self._invariants:
                if candidate.is_eventual:
                    self._note(candidate.name, step, holds=candidate.name not in unmet)

    def _note(self, name: str, step: int, *, holds: bool) -> None:
        if holds:
            self._false.discard(name)
        elif name not in self._false:
            self._false.add(name)
            if step not in self.broken.setdefault(name, []):
                self.broken[name].append(step)


class _ComparedState(NamedTuple):
    """The latest state of a step that was compared with the reference."""

    state: State
    normalised: states.State
    oracles: Oracles
    """They have followed what was allocated up to this state."""


class _TestMonitor(InvariantMonitor):
    """Tells the harness when a step is over, and when a test has failed."""

    def __init__(self, tester: Tester, task: Task, setup: Mapping[Key, Object]) -> None:
        super().__init__(task.select_invariants(tester.invariants), setup)
        self.oracles = Oracles(tester.operator.steps, task.reference, tester.accepted)
        self._task = task
        self._design = tester.design
        self._observer = Observer(task.reference.random_names, task.reference.literal)
        self._compared: dict[int, _ComparedState] = {}
        self._writes: list[RecordedWrite] = []

    def violated(self, objects: Mapping[Key, Object], write: RecordedWrite) -> Sequence[str]:
        self._observer.follow(write)
        self._writes.append(write)
        super().violated(objects, write)
        return [name for name in self.broken if self._ends_test(name)]

    def assess(self, step: int, state: State) -> Assessment:
        task = self._task
        if step == task.last:
            return Assessment.UNEXPECTED  # The task asks for a test that waits in this step, and ends after it.
        if not task.reference.expected:
            return Assessment.UNDECIDED  # The expected states are yet to be learnt from this run.
        if differences := self._compare_with_reference(step, state):
            # A test goes on after accepted differences, so that they hide no later ones. One with a `last` step must reach that.
            may_continue = task.last is not None or all(map(self._is_accepted, differences))
            return Assessment.UNDECIDED if may_continue else Assessment.UNEXPECTED
        if unmet := self.list_unmet(step, state):
            # The operator may still meet these invariants, so even an accepted one is waited for.
            return Assessment.UNEXPECTED if any(map(self._ends_test, unmet)) else Assessment.UNDECIDED
        if step and self._design and not self._design.meets_goals({**self._setup, **state}):
            return Assessment.UNDECIDED  # The comparison of states may mask the field that a goal still waits for.
        if step in task.waits:
            return Assessment.UNDECIDED  # A retry or a slow timer of the operator may yet change the expected state.
        return Assessment.EXPECTED

    def _compare_with_reference(self, step: int, state: State) -> Sequence[Effect]:
        """Return how the state after a step differs from the expected one, and keep it for the comparisons of later steps."""
        faults = self._task.test.faults
        normalised = self._observer.normalise_state(state)
        # A step that was joined with the next one has no state of its own, so the latest compared step may be further back.
        latest = max((earlier for earlier in self._compared if earlier < step), default=None)
        oracles = self.oracles
        seen: states.State = {}
        if latest is not None:
            oracles = self._compared[latest].oracles
            seen = self._compared[latest].normalised
        oracles = oracles.follow_allocations(step, normalised, seen, self._writes)
        self._compared[step] = _ComparedState(state, normalised, oracles)
        is_joined = any(fault.step < step < fault.step + fault.span for fault in faults)
        previous = seen if latest == step - 1 and not is_joined else None
        differences, _ = oracles.check_state(faults, step, normalised, previous, self._observer.authored)
        return differences

    def get_normalised_states(self, record: Record) -> dict[int, states.State]:
        """Return the states of the record that were already normalised during the test, by step."""
        return {
            step: compared.normalised
            for step, compared in self._compared.items()
            if step < len(record.states) and record.states[step] == compared.state
        }

    def _ends_test(self, name: str) -> bool:
        """Whether violating this invariant ends the test. The runs from which the baseline is learnt must always complete."""
        return bool(self._task.reference.expected) and not self._is_accepted(make_invariant_finding(name, 0))

    def _is_accepted(self, finding: Effect) -> bool:
        return self.oracles.is_accepted(finding, self._task.test.faults)


def become_worker() -> None:
    """Tune a forked process for running tests."""
    if parent_process():
        gc.freeze()  # a collection would copy all inherited memory
        gc.set_threshold(*GARBAGE_THRESHOLDS)
        # Operators inherit the policy, under which a process that wakes does not preempt the one that has woken it (sched(7)).
        with suppress(AttributeError, OSError):
            os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))


def name_resource(kind: Kind) -> str:
    """Return the resource of a kind as keys have it."""
    return f"{kind.plural}.{kind.group}" if kind.group else kind.plural


def list_objects(objects: Mapping[Key, Object], kind: Kind) -> list[Object]:
    """Return the objects of a kind."""
    resource = name_resource(kind)
    return [value for key, value in objects.items() if key.resource == resource]
