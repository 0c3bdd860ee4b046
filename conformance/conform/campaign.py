"""The fault-injection campaign of `kubeproof conform`, for a real controller manager or scheduler.

It schedules tests like an operator's campaign (operators/campaign.py), but does not learn expected states: the oracles of
tester.py decide. Released Kubernetes is known to violate some properties under certain faults. These *hazards* are listed in
hazards.yaml and in the plans, and do not fail a test unless the user passes `--forbid`.
"""

from __future__ import annotations

import shlex
import shutil
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.conform.components import Component, add_flags, get_batching_s
from kubeproof.conformance.conform.configuration import adapt_configuration, find_configuration
from kubeproof.conformance.conform.explanations import EXPLAINED, is_cut_off
from kubeproof.conformance.conform.scripts import SCRIPT_FLAGS
from kubeproof.conformance.conform.survey import select_for_survey
from kubeproof.conformance.conform.tester import PROPERTIES, ComponentTester, list_findings
from kubeproof.conformance.conform.versions import Unsupported, read_minor, require_features
from kubeproof.conformance.operators.campaign import Campaign, is_starved
from kubeproof.conformance.operators.effects import Effect, identify
from kubeproof.conformance.operators.harness.inputs import ORDERS, Operator
from kubeproof.conformance.operators.harness.replacement import NODE_LIFECYCLE, TAINT_EVICTION
from kubeproof.conformance.operators.hazards import Hazard
from kubeproof.conformance.operators.ledger import Case, Entry, Pass, Status
from kubeproof.conformance.operators.options import PATIENCE_S, Options
from kubeproof.conformance.operators.oracles import list_triggered_faults
from kubeproof.conformance.operators.plan import Plan, read_hazards
from kubeproof.conformance.operators.tester import Comparison, Outcome
from kubeproof.conformance.run.decision import Account
from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules
from kubeproof.impl.release import Older

HAZARDS = Path(__file__).with_name("hazards.yaml")


class ComponentUnderTest(NamedTuple):
    """What the user has asked to check. A command that `has_own_flags` is run as it is. `forbidden` hazards are violations."""

    component: Component
    command: tuple[str, ...]
    has_own_flags: bool = False
    forbidden: frozenset[str] = frozenset()
    custom: frozenset[str] = frozenset()
    """The controllers whose writes are not compared with the reference."""
    is_survey: bool = False
    """Whether all plans that ship are run, each with a selection of its tests (survey.py)."""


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
        self.cut_off = ""
        """A write for whose explanation the search has reached its limit, if any."""
        self.timer_s = get_batching_s(plan.replaces)
        operator = make_operator(plan, subject, options.upgrade_from)
        require_features(operator)
        tester = ComponentTester(operator, plan.invariants, plan.accepted, has_pairs=options.has_pairs)
        tester.custom = subject.custom
        tester.compares_passes = not subject.is_survey
        super().__init__(plan, tester, options, limits)

    def build_replay_command(self, case: Case, *forbidden: str) -> list[str]:
        """Return the words of the command that runs one test again, and counts these hazards as violations."""
        subject = self.subject._replace(forbidden=self.subject.forbidden.union(forbidden))
        plan = f"./{self.name}" if self.name.startswith("-") else self.name
        return build_replay_command(subject, self.options, [plan, "--replay", str(case)])

    def make_account(self) -> Account:
        """Return the checked properties. Tests run to their ends, so one violation leaves the others checked."""
        names = [*PROPERTIES, *(invariant.name for invariant in self.plan.invariants), *sorted(self.checked_rules)]
        account = Account(checked=names if self.samples else [], outside=dict(self.unchecked_rules))
        for name, hazard in self.hazards.items():
            if name in names or name in account.outside:
                account.outside[name] = f"Kubernetes does not guarantee it: {hazard.effect}"
        # A specification that does not describe a feature only does not apply.
        for name, reason in self.unchecked_rules.items():
            if name in load_all_rules() and name not in self.hazards:
                account.gaps.append(Gap(GapKind.UNREAD, f"{name} was not checked: {reason}", (name,)))
        if self.cut_off:
            account.gaps.append(Gap(GapKind.LIMIT, f"{EXPLAINED} was not checked: {self.cut_off}", (EXPLAINED,)))
        return account

    def _require_usable(self, outcome: Outcome) -> Outcome:
        record = outcome.record
        if record.unserved and list_findings(record, outcome.broken):
            raise Unsupported(f"{record.title} asks for {', '.join(record.unserved)}, which the cluster does not serve")
        if record.ending.reason == "exit" and record.ending.step and not record.denied:
            return outcome  # The component has started, and the API server has accepted what makes it crash.
        return super()._require_usable(outcome)

    def _select_cases(self, cases: Sequence[Case]) -> list[Case]:
        if self.subject.is_survey:
            return select_for_survey(self.name, cases)
        return super()._select_cases(cases)

    def _decide(self, entry: Entry, outcome: Outcome, *, is_replay: bool) -> None:
        if is_cut_off(reason := outcome.record.unchecked_rules.get(EXPLAINED, "")):
            self.cut_off = reason
        if outcome.comparison:
            self.comparisons[entry.case] = outcome.comparison
        super()._decide(entry, outcome, is_replay=is_replay)

    def _check_outcome(self, outcome: Outcome) -> tuple[list[Effect], Pass]:
        record = outcome.record
        findings = [] if is_starved(record) else list_findings(record, outcome.broken)
        faults = list_triggered_faults(record)
        if faults:
            findings = [finding for finding in findings if identify(finding) not in self._find_ids_without_faults()]
        known = [
            finding
            for finding in findings
            if finding.property in self.hazards and self.hazards[finding.property].is_expected(faults)
        ]
        findings, accepted = self._split_accepted(findings, record)
        passed = Pass(
            accepted=accepted,
            followers=outcome.followers,
            hazards=[finding.property for finding in known],
        )
        return [finding for finding in findings if finding not in known], passed

    def _find_ids_without_faults(self) -> set[str]:
        """Return the ids of the findings that occur without any fault. They are reported once, and not for each test."""
        entries = [entry for entry in self.ledger.list_with_status(Status.CONFIRMED) if not entry.case.faults]
        return {identify(finding) for entry in entries if entry.failure for finding in entry.failure.findings}

    def _spoils_tests(self, finding: Effect) -> bool:  # noqa: ARG002
        return False

    def _make_resume_key(self) -> object:
        hazards = sorted((name, sorted(hazard.when)) for name, hazard in self.hazards.items())
        return super()._make_resume_key(), hazards, *sorted(self.subject.custom)


def build_replay_command(subject: ComponentUnderTest, options: Options, selection: Sequence[str]) -> list[str]:
    """Return the words of a command with the same component and options. Those of the `selection` name its test."""
    words = ["kubeproof", "conform", subject.component.name, *selection]
    for hazard in sorted(subject.forbidden):
        words += ["--forbid", hazard]
    for controller in sorted(subject.custom):
        words += ["--custom-controller", controller]
    if options.patience_s != PATIENCE_S:
        words += ["--patience", f"{options.patience_s:g}"]
    if options.release:
        words += ["--release", options.release]
    if subject.has_own_flags:
        words.append("--no-flags")
    if options.upgrade_from:
        words += ["--upgrade-from", shlex.join(options.upgrade_from)]
    program, *arguments = subject.command
    return [*words, "--", shutil.which(program) or program, *arguments]


def read_known_hazards(plan: Plan) -> dict[str, Hazard]:
    """Return the hazards of every plan, and those of this one."""
    return {**read_hazards(str(HAZARDS)), **plan.hazards}


def make_operator(plan: Plan, subject: ComponentUnderTest, older: tuple[str, ...] = ()) -> Operator:
    """Return how a component runs a plan, with the flags and the cluster that its release needs. Raises InvalidInput."""
    if older:
        subject.component.require_command(older, has_own_flags=subject.has_own_flags)
    minors = [_find_minor(command, subject) for command in (subject.command, older) if command]
    minor = min(filter(None, minors), default=None)
    # Alone, the eviction controller lacks the index of pods that the other one adds (docs/findings/generated-plans.md).
    needs_index = TAINT_EVICTION in plan.replaces and not subject.has_own_flags
    is_one = Older.ONE_NODE_CONTROLLER.applies(minor) and {NODE_LIFECYCLE, TAINT_EVICTION}.intersection(plan.replaces)
    if needs_index or is_one:
        plan = plan._replace(replaces=tuple(dict.fromkeys((*plan.replaces, NODE_LIFECYCLE, TAINT_EVICTION))))
    operator = plan.make_operator(subject.command)._replace(minor=minor, older=older)
    if subject.has_own_flags:
        return operator
    file = find_configuration((*older, *subject.command))
    return operator._replace(
        command=_complete_command(subject.command, plan),
        older=older and _complete_command(older, plan),
        configuration="" if file is None else adapt_configuration(file),
    )


def _find_minor(command: tuple[str, ...], subject: ComponentUnderTest) -> int | None:
    """Ask for the version, unless the command is a replacement that may take `--version` for something else."""
    if subject.has_own_flags and Path(command[0]).name != subject.component.executable:
        return None
    return read_minor(command)


def _complete_command(command: tuple[str, ...], plan: Plan) -> tuple[str, ...]:
    words = add_flags(command, plan.replaces, read_minor(command), is_script=bool(plan.script))
    words += SCRIPT_FLAGS.get(plan.script or "", ())
    if find_configuration(command) is not None:
        words.append("--config={configuration}")
    return tuple(words)
