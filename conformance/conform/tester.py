"""The worker side of `kubeproof conform`: runs one test on the real component, then on the reference, and compares them.

Each run is checked against the plan's invariants, the rules of Kubernetes and the formal specifications (specifications/).
Unlike for an operator, the final state need not equal that of a fault-free run, since several outcomes can be correct. The
comparison says whether both runs have the same verdict, and which writes the reference cannot explain (explanations.py).

The component and the reference can get different verdicts where Kubernetes has a race, because the reference always resolves it
in the same way. A busy machine makes that more likely. There are such races between a controller's first look at the nodes and
its other work, between the lists that follow a 410, in the iteration order of a Go map, and at the end of a minute for a
CronJob.

The reference does not allocate devices. So a plan with dynamic resource allocation is not compared with the reference, and
neither is a plan with a controller that the reference lacks. The rules about devices are still checked, but
`pods_with_free_devices_are_bound` applies only to requests without selectors or constraints.

On a busy machine, the leader may lose its Lease although no fault was injected. That test is repeated. If the disturbed run had
a wrong write that no hazard explains, the result is at best `UNKNOWN`.
"""

from collections.abc import Mapping, Sequence
from functools import partial

from kubeproof.conformance.conform.components import find_version
from kubeproof.conformance.conform.explanations import EXPLAINED, explain_record
from kubeproof.conformance.conform.invariants import check_invariants
from kubeproof.conformance.conform.keys import Keys
from kubeproof.conformance.conform.known_flaws.consequences import excuse_consequences
from kubeproof.conformance.conform.known_flaws.scene import Scene, excuse_findings
from kubeproof.conformance.conform.reference import is_modelled, make_reference_command
from kubeproof.conformance.conform.specifications import check_refinement
from kubeproof.conformance.conform.true_state import check_true_state
from kubeproof.conformance.conform.versions import has_reference
from kubeproof.conformance.operators import properties
from kubeproof.conformance.operators.campaign import is_starved
from kubeproof.conformance.operators.effects import Effect, make_effect
from kubeproof.conformance.operators.harness.inputs import OF_LEADERSHIP
from kubeproof.conformance.operators.harness.record import Assessment, Key, Record, State
from kubeproof.conformance.operators.leadership import find_breaches
from kubeproof.conformance.operators.oracles import (
    check_ending,
    list_rule_findings,
    list_triggered_faults,
)
from kubeproof.conformance.operators.properties import STEPS_ACCEPTED
from kubeproof.conformance.operators.tester import Comparison, InvariantMonitor, Outcome, Task, Tester
from kubeproof.conformance.run.results.findings import Excuse
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.release import Release

TWIN = "kubeproof's reference implementation"
PROPERTIES = (properties.NO_EXIT, properties.CONVERGES, STEPS_ACCEPTED)
"""What every plan checks, whatever its invariants and the rules are about."""


class ComponentTester(Tester):
    """Runs the tasks of a controller manager or scheduler."""

    custom: frozenset[str] = frozenset()
    """The controllers whose writes may differ from those of the reference."""
    given_command: Sequence[str] = ()
    """The user's command, without the flags of the harness."""
    keys: Keys
    compares_passes = True
    """Whether the reference also repeats the tests with faults in which the component violates nothing."""
    hazards: Sequence[Excuse[Scene]] = ()

    def __call__(self, task: Task) -> Outcome:
        outcome = self._run(self.operator.command, task)
        if not has_reference(self.operator):
            unchecked = {**outcome.record.unchecked_rules, EXPLAINED: "the reference does not implement what this plan tests"}
            record = outcome.record._replace(journal=(), unchecked_rules=unchecked)
            return self._add_findings(outcome, record)._replace(followers=self._find_followers(record))
        version = find_version(outcome.record)
        release = choose_release(self.operator.named_release, [version]).model
        is_known = is_modelled(release, version, self.operator.command)
        is_accepted = partial(self.keys.accepts, faults=list_triggered_faults(outcome.record))
        record, differences = explain_record(
            outcome.record, release, self.custom, self.given_command, is_modelled=is_known, is_accepted=is_accepted
        )
        outcome = self._add_findings(outcome, record._replace(journal=()))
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
        broken = [invariant for name in monitor.broken for invariant in self.invariants if invariant.name == name]
        findings = [*check_invariants(broken, harness.objects, record)]
        return Outcome(record.mark_violations(findings), monitor.broken, findings=findings)

    def _add_findings(self, outcome: Outcome, record: Record) -> Outcome:
        """Return an outcome with its completed record, and with the findings of that after those of the invariants."""
        findings = [*outcome.findings, *list_findings(record)]
        setup = self._get_harness().objects
        excused = excuse_findings(findings, self.hazards, self.operator, setup, record)
        return outcome._replace(record=record, findings=[*excuse_consequences(excused, self.invariants, setup, record)])

    def _compare(self, task: Task, real: Outcome, release: Release, differences: Sequence[str]) -> Comparison:
        """Run the test on the reference. There is no verdict to compare if that has no write at which the fault happens."""
        if task.test.faults and not (self.compares_passes or real.findings):
            return Comparison(None, differences)
        if any(fault.kind in OF_LEADERSHIP for fault in task.test.faults):
            return Comparison(None, differences)  # The twin's elector only takes the Lease, and never renews it.
        command = make_reference_command(self.operator.replaces, real.record.stale_lists, self.operator.command, release)
        twin = self._run(command, task._replace(test=task.test._replace(startup=frozenset(), replicas=1, overlaps=False)))
        if list_triggered_faults(twin.record) != task.test.faults:
            return Comparison(None, differences)
        violated = {finding.property for finding in real.findings}
        twin_violated = {finding.property for finding in (*twin.findings, *list_findings(twin.record))}
        title = real.record.title
        found = [f"{title} violates {name}, but {TWIN} does not" for name in sorted(violated - twin_violated - {EXPLAINED})]
        found += [f"{TWIN} violates {name}, but {title} does not" for name in sorted(twin_violated - violated)]
        found += differences
        return Comparison(bool(violated) == bool(twin_violated), found)


class _TestMonitor(InvariantMonitor):
    """Ends a step as soon as the eventual invariants and the rules hold. No violation ends a test, so that it hides no other."""

    def __init__(self, invariants: Sequence[Invariant], setup: Mapping[Key, Object], task: Task) -> None:
        super().__init__(task.select_invariants(invariants), setup)
        self._task = task

    def assess(self, step: int, state: State) -> Assessment:
        if step == self._task.last:
            return Assessment.UNEXPECTED
        if step == 0:
            return Assessment.EXPECTED
        if step in self._task.waits or self.list_unmet(step, state):
            return Assessment.UNDECIDED
        return Assessment.EXPECTED


def add_refinement(record: Record, setup: Mapping[Key, Object], replaces: Sequence[str]) -> Record:
    """Return the record with the verdicts of the specifications, and of the rules about the true state, on its writes."""
    writes = [*record.writes]
    if any(fault.kind == "upgrade" for fault in record.test.faults):
        # What the older version has done wrong is no fault of the one under test.
        writes = [write._replace(controller="") if write.replica == 1 else write for write in writes]
    refinement = check_refinement(setup, writes, replaces)
    checked, findings = check_true_state(setup, writes, replaces)
    return record._replace(
        checked_rules=record.checked_rules | refinement.checked | checked,
        unchecked_rules={**record.unchecked_rules, **refinement.unchecked},
        rule_findings=(*record.rule_findings, *refinement.findings, *findings),
    )


def list_findings(record: Record) -> list[Effect]:
    """Return what is wrong in a test, apart from invariants. End states may differ: either of two pods may get the last node."""
    found = [*find_breaches(record), *list_rule_findings(record), *check_ending(record)]
    if record.ending.reason == "step-rejected":
        found.append(make_effect(STEPS_ACCEPTED, [STEPS_ACCEPTED], record.conceal(record.ending.message), record.ending.step))
    return found
