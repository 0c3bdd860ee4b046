"""The fault-injection campaign of `kubeproof conform`, for a real controller manager or scheduler.

It schedules tests like an operator's campaign (operators/campaign.py), but does not learn expected states: the oracles of
tester.py decide. Released Kubernetes is known to violate some properties under certain faults. These *hazards* are listed in
hazards.yaml and in the plans, and do not fail a test unless the user passes `--forbid`.
"""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.conform.components import Component, add_flags, get_batching_s
from kubeproof.conformance.conform.configuration import adapt_configuration, find_configuration
from kubeproof.conformance.conform.tester import ComponentTester, list_findings
from kubeproof.conformance.operators.campaign import Campaign, is_starved
from kubeproof.conformance.operators.harness.inputs import ORDERS, Operator
from kubeproof.conformance.operators.hazards import Hazard
from kubeproof.conformance.operators.ledger import Case, Entry, Pass, Status
from kubeproof.conformance.operators.options import PATIENCE_S, Options
from kubeproof.conformance.operators.oracles import Finding, list_triggered_faults
from kubeproof.conformance.operators.plan import Plan, read_hazards
from kubeproof.conformance.operators.tester import Comparison, Outcome
from kubeproof.conformance.run.limits import Limits

HAZARDS = Path(__file__).with_name("hazards.yaml")


class ComponentUnderTest(NamedTuple):
    """What the user has asked to check. A command that `has_own_flags` is run as it is. `forbidden` hazards are violations."""

    component: Component
    command: tuple[str, ...]
    has_own_flags: bool = False
    forbidden: frozenset[str] = frozenset()
    custom: frozenset[str] = frozenset()
    """The controllers whose writes are not compared with the reference."""


class ComponentCampaign(Campaign):
    """Runs the tests of a component. `name` is the plan as the user has named it."""

    orders = ORDERS[:1]
    """The other order would double the cost, and only changes the turns of components that are not under test."""

    def __init__(self, name: str, plan: Plan, subject: ComponentUnderTest, options: Options, limits: Limits) -> None:
        plan = plan._replace(release=options.choose_release(plan.release))
        self.name = name
        self.subject = subject
        self.hazards = {name: hazard for name, hazard in read_known_hazards(plan).items() if name not in subject.forbidden}
        self.comparisons: dict[Case, Comparison] = {}
        self.timer_s = get_batching_s(plan.replaces)
        tester = ComponentTester(_make_operator(plan, subject), plan.invariants, plan.accepted, has_pairs=options.has_pairs)
        tester.custom = subject.custom
        super().__init__(plan, tester, options, limits)

    def build_replay_command(self, case: Case, *forbidden: str) -> list[str]:
        """Return the words of the command that runs one test again, and counts these hazards as violations."""
        subject = self.subject
        plan = f"./{self.name}" if self.name.startswith("-") else self.name
        words = ["kubeproof", "conform", subject.component.name, plan, "--replay", str(case)]
        for hazard in sorted(subject.forbidden.union(forbidden)):
            words += ["--forbid", hazard]
        for controller in sorted(subject.custom):
            words += ["--custom-controller", controller]
        if self.options.patience_s != PATIENCE_S:
            words += ["--patience", f"{self.options.patience_s:g}"]
        if self.options.release:
            words += ["--release", self.options.release]
        if subject.has_own_flags:
            words.append("--no-flags")
        if subject.command != (subject.component.executable,):
            words += ["--", *subject.command]
        return words

    def _decide(self, entry: Entry, outcome: Outcome, *, is_replay: bool) -> None:
        if outcome.comparison:
            self.comparisons[entry.case] = outcome.comparison
        super()._decide(entry, outcome, is_replay=is_replay)

    def _check_outcome(self, outcome: Outcome) -> tuple[list[Finding], Pass]:
        record = outcome.record
        findings = [] if is_starved(record) else list_findings(record, outcome.broken)
        faults = list_triggered_faults(record)
        if faults:
            findings = [finding for finding in findings if finding.id not in self._find_ids_without_faults()]
        known = [
            finding
            for finding in findings
            if finding.property in self.hazards and self.hazards[finding.property].is_expected(faults)
        ]
        accepted = [finding for finding in findings if finding.id in self.plan.accepted]
        passed = Pass(
            accepted=[(finding.id, finding.effect) for finding in accepted],
            followers=outcome.followers,
            hazards=[finding.property for finding in known],
        )
        return [finding for finding in findings if finding not in known and finding not in accepted], passed

    def _find_ids_without_faults(self) -> set[str]:
        """Return the ids of the findings that occur without any fault. They are reported once, and not for each test."""
        entries = [entry for entry in self.ledger.list_with_status(Status.CONFIRMED) if not entry.case.faults]
        return {finding.id for entry in entries if entry.failure for finding in entry.failure.findings}

    def _spoils_tests(self, finding: Finding) -> bool:  # noqa: ARG002
        return False

    def _make_resume_key(self) -> object:
        hazards = sorted((name, sorted(hazard.when)) for name, hazard in self.hazards.items())
        return super()._make_resume_key(), hazards, *sorted(self.subject.custom)


def read_known_hazards(plan: Plan) -> dict[str, Hazard]:
    """Return the hazards of every plan, and those of this one."""
    return {**read_hazards(str(HAZARDS)), **plan.hazards}


def _make_operator(plan: Plan, subject: ComponentUnderTest) -> Operator:
    if subject.has_own_flags:
        return plan.make_operator(subject.command)
    command = add_flags(subject.command, plan.replaces)
    file = find_configuration(subject.command)
    if file is None:
        return plan.make_operator(command)
    return plan.make_operator([*command, "--config={configuration}"])._replace(configuration=adapt_configuration(file))
