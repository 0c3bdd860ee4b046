"""The worker side of `kubeproof conform`: runs one test on the real component, then on the reference, and compares them.

Each run is checked against the plan's invariants, the rules of Kubernetes and the formal specifications (specifications/).
Unlike for an operator, the final state need not equal that of a fault-free run, since several outcomes can be correct. The
comparison says whether both runs have the same verdict, and which writes the reference cannot explain (explanations.py).
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from heapq import merge

from kubeproof.conformance.conform.components import find_version
from kubeproof.conformance.conform.explanations import EXPLAINED, explain_record
from kubeproof.conformance.conform.reference import choose_release, is_modelled, make_reference_command
from kubeproof.conformance.conform.specifications import check_refinement
from kubeproof.conformance.conform.versions import has_reference
from kubeproof.conformance.operators import properties
from kubeproof.conformance.operators.campaign import is_starved
from kubeproof.conformance.operators.effects import Effect, make_effect
from kubeproof.conformance.operators.groups import describe_write
from kubeproof.conformance.operators.harness.record import Entry, Key, Record, RecordedWrite, State
from kubeproof.conformance.operators.oracles import (
    check_ending,
    list_rule_findings,
    list_triggered_faults,
    make_invariant_finding,
)
from kubeproof.conformance.operators.tester import Comparison, InvariantMonitor, Outcome, Task, Tester
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.release import Release

STEPS_ACCEPTED = "steps_accepted"
PROPERTIES = (properties.NO_EXIT, properties.CONVERGES, STEPS_ACCEPTED)
"""What every plan checks, whatever its invariants and the rules are about."""


class ComponentTester(Tester):
    """Runs the tasks of a controller manager or scheduler."""

    custom: frozenset[str] = frozenset()
    """The controllers whose writes may differ from those of the reference."""
    compares_passes = True
    """Whether the reference also repeats the tests with faults in which the component violates nothing."""

    def __call__(self, task: Task) -> Outcome:
        outcome = self._run(self.operator.command, task)
        if not has_reference(self.operator):
            unchecked = {**outcome.record.unchecked_rules, EXPLAINED: "the reference does not implement what this plan tests"}
            record = outcome.record._replace(journal=(), unchecked_rules=unchecked)
            return outcome._replace(record=record, followers=self._find_followers(record))
        version = find_version(outcome.record)
        release = choose_release(self.operator.release, version)
        is_known = is_modelled(release, version, self.operator.command)
        record, differences = explain_record(outcome.record, release, self.custom, is_modelled=is_known)
        outcome = outcome._replace(record=record._replace(journal=()))
        if task.last is not None or list_triggered_faults(record) != task.test.faults or is_starved(record):
            return outcome
        comparison = self._compare(task, outcome, release, differences)
        return outcome._replace(followers=self._find_followers(record), comparison=comparison)

    def _run(self, command: tuple[str, ...], task: Task) -> Outcome:
        harness = self._get_harness()
        monitor = _TestMonitor(self.invariants, harness.objects, task)
        record = harness.run(task.test, monitor, command)
        monitor.check_states(record)
        record = add_refinement(record, harness.objects, self.operator.replaces)
        record = record._replace(timeline=tuple(merge(monitor.violations, record.timeline, key=lambda entry: entry.position)))
        return Outcome(record, monitor.broken)

    def _compare(self, task: Task, real: Outcome, release: Release, differences: Sequence[str]) -> Comparison:
        """Run the test on the reference. There is no verdict to compare if that has no write at which the fault happens."""
        if task.test.faults and not (self.compares_passes or list_findings(real.record, real.broken)):
            return Comparison(None, differences)
        command = make_reference_command(self.operator.replaces, real.record.stale_lists, self.operator.command, release)
        twin = self._run(command, task._replace(test=task.test._replace(startup=frozenset())))
        if list_triggered_faults(twin.record) != task.test.faults:
            return Comparison(None, differences)
        violated = {finding.property for finding in list_findings(real.record, real.broken)}
        twin_violated = {finding.property for finding in list_findings(twin.record, twin.broken)}
        found = [f"only the component violates {name}" for name in sorted(violated - twin_violated - {EXPLAINED})]
        found += [f"only the reference violates {name}" for name in sorted(twin_violated - violated)]
        found += differences
        return Comparison(bool(violated) == bool(twin_violated), found)


class _TestMonitor(InvariantMonitor):
    """Ends a step as soon as the eventual invariants and the rules hold. No violation ends a test, so that it hides no other."""

    def __init__(self, invariants: Sequence[Invariant], setup: Mapping[Key, Object], task: Task) -> None:
        super().__init__(task.select_invariants(invariants), setup)
        self.violations: list[Entry] = []
        self._task = task
        self._position = 0

    def violated(self, objects: Mapping[Key, Object], write: RecordedWrite) -> Sequence[str]:
        before = len(self.broken)
        self._position += 1
        super().violated(objects, write)
        for name in [*self.broken][before:]:
            self.violations.append(Entry(write.step, self._position, "violation", _state_violation(name)))
        return ()

    def expects(self, step: int, state: State) -> bool | None:
        if step == self._task.last:
            return False
        if step == 0:
            return True
        if step in self._task.waits or self.list_unmet(step, state):
            return None
        return True


def add_refinement(record: Record, setup: Mapping[Key, Object], replaces: Sequence[str]) -> Record:
    """Return the record with the verdicts of the specifications on its writes."""
    writes = [*record.writes]
    if any(fault.kind == "upgrade" for fault in record.test.faults):
        # What the older version has done wrong is no fault of the one under test.
        writes = [write._replace(controller="") if write.replica == 1 else write for write in writes]
    refinement = check_refinement(setup, writes, replaces)
    return record._replace(
        checked_rules=record.checked_rules | refinement.checked,
        unchecked_rules={**record.unchecked_rules, **refinement.unchecked},
        rule_findings=(*record.rule_findings, *refinement.findings),
    )


def list_findings(record: Record, broken: Mapping[str, int]) -> list[Effect]:
    """Return what is wrong in a test. Equal end states are not demanded: either of two pods may get the last node."""
    found = [*(_explain(record, name, step) for name, step in broken.items()), *list_rule_findings(record), *check_ending(record)]
    if record.ending.reason == "step-rejected":
        found.append(make_effect(STEPS_ACCEPTED, [STEPS_ACCEPTED], record.ending.message, record.ending.step))
    return found


def _explain(record: Record, name: str, step: int) -> Effect:
    finding = make_invariant_finding(name, step)
    for entry in record.timeline:
        if (entry.kind, entry.text) == ("violation", _state_violation(name)):
            write = describe_write(record.writes[entry.position - 1], record)
            return finding._replace(message=f"{finding.message}, when {write.text}")
    return finding._replace(message=f"the invariant {name} is not met once step {step} has converged")


def _state_violation(name: str) -> str:
    return f"{name} is violated"
