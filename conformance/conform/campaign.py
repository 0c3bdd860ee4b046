"""The fault-injection campaign of `kubeproof conform`, for a real controller manager or scheduler.

It schedules tests like an operator's campaign (operators/campaign.py), but does not learn expected states: the oracles of
tester.py decide. Released Kubernetes is known to violate some properties under certain faults. These *hazards* excuse the
findings that their causes fit (known_flaws/hazards), unless the user passes `--forbid`.
"""

import shlex
import shutil
from collections.abc import Container, Iterator, Sequence
from functools import partial
from itertools import filterfalse
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.conform.components import (
    GENERATED,
    PLANS,
    Component,
    add_flags,
    choose_flags_for_cuts,
    get_batching_s,
    overrides_lease,
)
from kubeproof.conformance.conform.configuration import adapt_configuration, find_configuration
from kubeproof.conformance.conform.flags import explain_by_flags
from kubeproof.conformance.conform.forbidding import can_provoke, demand_hazard
from kubeproof.conformance.conform.keys import IN_STEP, UNDER, Keys
from kubeproof.conformance.conform.known_flaws.bugs import KNOWN_BUGS
from kubeproof.conformance.conform.known_flaws.hazards.conditions import list_conditions
from kubeproof.conformance.conform.known_flaws.hazards.general import HAZARDS
from kubeproof.conformance.conform.known_flaws.hazards.scripts import HAZARDS_BY_SCRIPT
from kubeproof.conformance.conform.known_flaws.hazards.shipped import HAZARDS_BY_PLAN
from kubeproof.conformance.conform.known_flaws.scene import Scene, identify_release
from kubeproof.conformance.conform.scripts import SCRIPT_FLAGS
from kubeproof.conformance.conform.survey import select_for_survey
from kubeproof.conformance.conform.tester import PROPERTIES, ComponentTester
from kubeproof.conformance.conform.versions import Unsupported, read_minor, require_features
from kubeproof.conformance.operators.campaign import Campaign, is_starved
from kubeproof.conformance.operators.effects import Effect, identify
from kubeproof.conformance.operators.groups import find_simplest
from kubeproof.conformance.operators.harness.control_plane.replacement import NODE_LIFECYCLE, TAINT_EVICTION
from kubeproof.conformance.operators.harness.control_plane.scripts import load_script
from kubeproof.conformance.operators.harness.inputs import ORDERS, Operator
from kubeproof.conformance.operators.harness.record import Record, find_witness
from kubeproof.conformance.operators.hazards import ExpectedViolation, collect_conditions
from kubeproof.conformance.operators.ledger import DECIDED, NO_FAULT, Case, Entry, Pass, Status
from kubeproof.conformance.operators.options import PATIENCE_S, Options
from kubeproof.conformance.operators.oracles import list_triggered_faults
from kubeproof.conformance.operators.plan import Plan
from kubeproof.conformance.operators.properties import NO_WRITE_WITHOUT_LEASE
from kubeproof.conformance.operators.tester import Comparison, Outcome
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.campaign import KnownHazard
from kubeproof.conformance.run.results.findings import Excuse, accept
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.settings.acceptance import get_accepted_keys, is_accepting, note_tested, read_property
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules
from kubeproof.impl.release import Older

CONSEQUENCE = "A write that is a known hazard also makes this invariant false."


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
        plan = plan._replace(release=options.name_release(plan.release))
        self.name = name
        self.subject = subject
        hazards = select_hazards(plan, subject.component)
        self.hazards = {name: hazard for name, hazard in hazards.items() if name not in subject.forbidden}
        self._conditions = list_hazard_conditions(plan, subject.component)
        self.expected = {name: entry for name, entry in plan.hazards.items() if name not in subject.forbidden}
        """The user's own hazards."""
        self.bugs: dict[str, Excuse[Scene]] = {}
        """By property, the known bugs that have occurred and are tolerated."""
        self.comparisons: dict[Case, Comparison] = {}
        self.timer_s = get_batching_s(plan.replaces)
        operator = make_operator(plan, subject, options.upgrade_from)
        require_features(operator)
        tester = ComponentTester(operator, plan.invariants, plan.accepted, has_pairs=options.has_pairs)
        tester.hazards = [*hazards.values(), *select_bugs(plan)]
        tester.custom = subject.custom
        tester.given_command = subject.command
        self._keys = tester.keys = Keys(get_accepted_keys(), Path(plan.file).stem)
        self._accepted: dict[str, Effect] = {}
        """A finding for each key of `--accepted` that has occurred."""
        tester.compares_passes = not subject.is_survey
        super().__init__(plan, tester, options, limits)

    def build_replay_command(self, case: Case, *forbidden: str) -> list[str]:
        """Return the words of the command that runs one test again, and counts these hazards as violations."""
        subject = self.subject._replace(forbidden=frozenset((*self._list_provoked(case), *forbidden)))
        plan = f"./{self.name}" if self.name.startswith("-") else self.name
        return build_replay_command(subject, self.options, [plan, "--replay", str(case)])

    def make_account(self) -> Account:
        """Return the checked properties. Tests run to their ends, so one violation leaves the others checked."""
        names = [*PROPERTIES, *(invariant.name for invariant in self.plan.invariants), *sorted(self.checked_rules)]
        account = Account(checked=names if self.samples else [], outside=dict(self.unchecked_rules))
        release = identify_release(self.operator, self.probe) if self.probe else None
        effects = {name: hazard.effect for name, hazard in self.hazards.items() if hazard.releases.include(release)}
        effects |= {name: bug.effect for name, bug in self.bugs.items()}
        effects |= {name: entry.effect for name, entry in (self._find_consequences() | self.expected).items()}
        for name, effect in effects.items():
            if name in names or name in account.outside:
                account.outside[name] = f"Kubernetes does not guarantee it: {effect}"
        # A specification that does not describe a feature only does not apply.
        for name, reason in self.unchecked_rules.items():
            if name in load_all_rules():
                account.gaps.append(Gap(GapKind.UNREAD, f"{name} was not checked: {reason}", (name,)))
        account.extend(self._account_for_cuts())
        note_tested(partial(self._would_show, {*account.checked} - self.unchecked_rules.keys()))
        self._report_keys(account)
        for entry in self.ledger.list_with_status(*DECIDED):
            account.used.update(map(demand_hazard, self._list_provoked(entry.case)))
        return account

    def _report_keys(self, account: Account) -> None:
        """Tell the file of differences about the accepted findings, and about the others that a replay has confirmed."""
        for key, finding in self._accepted.items():
            self._keys.report(finding, key, account)
        for members in self.ledger.group_failures().values():
            if find_simplest(members).status is not Status.CONFIRMED:
                continue
            for member in members:
                assert member.failure
                for finding in member.failure.findings:
                    self._keys.report(finding, self._keys.name(finding, member.case.faults), account)

    def _would_show(self, checked: Container[str], key: str) -> bool:
        """Whether all tests that could have the difference with this key have run to their ends, and none of them is a race."""
        is_own = key.startswith(f"{read_property(key)}: {self._keys.scope} ") and IN_STEP in key
        if not is_own or read_property(key) not in checked or self.subject.custom or self._has_races:
            return False
        kinds = key.partition(UNDER)[2] or NO_FAULT
        cases = [case for case in (*self.applicable, Case((), self.orders[0])) if case.kinds == kinds]
        if not cases or (self.unsampled and kinds != NO_FAULT) or "stale-cache" in collect_conditions(cases[0].faults):
            return False
        entries = [self.ledger.entries.get(case) for case in cases]
        return all(entry is not None and entry.has_reached_end for entry in entries)

    @property
    def _has_races(self) -> bool:
        """Whether the plan takes a step without waiting for the last one."""
        return bool(self.plan.script) or not all(step.rests for step in self.plan.steps)

    def _list_provoked(self, case: Case) -> list[str]:
        """Return the forbidden hazards that a test can provoke."""
        checked = {*PROPERTIES, *(invariant.name for invariant in self.plan.invariants), *self.checked_rules}
        return [
            name
            for name in self.subject.forbidden & checked
            if can_provoke(self._conditions.get(name, ["always"]), case.faults, has_races=self._has_races)
        ]

    def list_hazards(self) -> Iterator[KnownHazard]:
        """Yield the known hazards that have occurred, each with its simplest test."""
        for name, hazard in (self.hazards | self.bugs | self._find_consequences() | self.expected).items():
            if cases := self._list_cases_with_hazard(name):
                yield KnownHazard(
                    id=name,
                    effect=hazard.effect,
                    when=list_conditions(hazard) if isinstance(hazard, Excuse) else sorted(hazard.when),
                    see=hazard.see,
                    fault=self.describe_faults(cases[0]) or None,
                    faults=[*map(str, cases)],
                    replay=shlex.join(self.build_replay_command(cases[0], name)),
                )
        yield from super().list_hazards()

    def _find_consequences(self) -> dict[str, ExpectedViolation]:
        """Return the invariants that have no hazard of their own, but that an excused write has violated in some test."""
        names = [invariant.name for invariant in self.plan.invariants if invariant.name not in self.hazards | self.bugs]
        consequences = {}
        for name in names:
            if cases := self._list_cases_with_hazard(name):
                conditions = collect_conditions(cases[0].faults)
                consequences[name] = ExpectedViolation(frozenset(conditions - {"always"} or conditions), CONSEQUENCE)
        return consequences

    def _require_usable(self, outcome: Outcome) -> Outcome:
        record = outcome.record
        if record.unserved and outcome.findings:
            raise Unsupported(f"{record.title} asks for {', '.join(record.unserved)}, which the cluster does not serve")
        if reason := self._explain_by_flags(outcome):
            raise Unsupported(reason)
        if record.ending.reason == "exit" and record.ending.step and not record.denied:
            return outcome  # The component has started, and the API server has accepted what makes it crash.
        return super()._require_usable(outcome)

    def _explain_by_flags(self, outcome: Outcome) -> str:
        """Return why the user's flags may have caused all new violations of a run, or "". A user's own invariant counts."""
        violated = [finding.property for finding in self._split_excused(outcome)[0]]
        is_shipped = Path(self.plan.file).resolve().is_relative_to(PLANS.resolve())
        if not is_shipped and any(invariant.name in violated for invariant in self.plan.invariants):
            return ""
        reasons = [explain_by_flags(self.subject.command, self.operator.replaces, name) for name in violated]
        return reasons[0] if reasons and all(reasons) else ""

    def _select_cases(self, cases: Sequence[Case]) -> list[Case]:
        if self.subject.is_survey:
            return select_for_survey(self.name, cases)
        return super()._select_cases(cases)

    def _decide(self, entry: Entry, outcome: Outcome, *, is_replay: bool) -> None:
        for gap in self._list_starved_gaps(outcome):
            self.gaps.setdefault((gap.kind, gap.properties), gap)
        if outcome.comparison:
            self.comparisons[entry.case] = outcome.comparison
        for finding in outcome.findings:
            if finding.excuse and finding.excuse in KNOWN_BUGS and self._is_tolerated(finding):
                self.bugs[finding.property] = finding.excuse
        super()._decide(entry, outcome, is_replay=is_replay)

    def _list_starved_gaps(self, outcome: Outcome) -> Iterator[Gap]:
        """Yield a gap for each wrong write of a starved run. The run is repeated, but the write need not recur."""
        if not is_starved(outcome.record):
            return
        violations, _ = self._split_excused(outcome)
        for finding in violations:
            witness = find_witness(finding)
            if witness and witness.write:
                reason = f"in a run that was repeated since the leader lost its Lease, {finding.message}"
                yield Gap(GapKind.UNSETTLED, reason, (finding.property,))

    def _check_outcome(self, outcome: Outcome) -> tuple[list[Effect], Pass]:
        if is_starved(outcome.record):
            return [], Pass()
        violations, passed = self._split_excused(outcome)
        reported = self._find_ids_without_faults() if list_triggered_faults(outcome.record) else set()
        return [finding for finding in violations if self._identify(finding) not in reported], passed

    def _identify(self, finding: Effect) -> str:
        """Return what makes two findings one. With `--accepted` it is the key, so that an update writes all keys at once."""
        key = self._keys.name(finding, ()) if is_accepting() else None
        return key or identify(finding)

    def _split_excused(self, outcome: Outcome) -> tuple[list[Effect], Pass]:
        """Return the findings that count, of which a forbidden hazard keeps its excuse, and a summary of the others."""
        findings = [self._accept_expected(finding, outcome.record) for finding in outcome.findings]
        hazards = sorted({_name_hazard(finding) for finding in findings if self._is_tolerated(finding)})
        findings, accepted = self._split_accepted(findings, outcome.record)
        violations = []
        keys = []
        for finding in filterfalse(self._is_tolerated, findings):
            key = self._keys.name(finding, list_triggered_faults(outcome.record))
            if key is not None and key in self._keys.accepted:
                self._accepted.setdefault(key, finding)
                keys.append(key)
            else:
                violations.append(finding)
        return violations, Pass(accepted=accepted, followers=outcome.followers, hazards=hazards, keys=keys)

    def _is_tolerated(self, finding: Effect) -> bool:
        return finding.excuse is not None and finding.property not in self.subject.forbidden

    def _accept_expected(self, finding: Effect, record: Record) -> Effect:
        entry = self.plan.hazards.get(finding.property)
        if entry and entry.is_expected(list_triggered_faults(record)):
            return accept(finding, finding.property, entry.effect)
        if entry and finding.excuse and finding.property not in finding.excuse.properties:
            return finding._replace(excuse=None)  # The plan's own entry replaces the excuse of a write (consequences.py).
        return finding

    def _find_ids_without_faults(self) -> set[str]:
        """Return the ids of the findings that occur without any fault. They are reported once, and not for each test."""
        entries = [entry for entry in self.ledger.list_with_status(Status.CONFIRMED) if not entry.case.faults]
        return {self._identify(finding) for entry in entries if entry.failure for finding in entry.failure.findings}

    def _spoils_tests(self, finding: Effect) -> bool:  # noqa: ARG002
        return False

    def _make_resume_key(self) -> object:
        expected = sorted((name, sorted(entry.when)) for name, entry in self.expected.items())
        return super()._make_resume_key(), sorted(self.hazards), expected, *sorted(self.subject.custom)


def _name_hazard(finding: Effect) -> str:
    """Return the id of the hazard that excuses a finding. Only those of an election are not named after their property."""
    return finding.excuse.id if finding.excuse and finding.property == NO_WRITE_WITHOUT_LEASE else finding.property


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


def select_hazards(plan: Plan, component: Component) -> dict[str, Excuse[Scene]]:
    """Return the hazards of every plan, and those of this one if it ships. The user's own take their place."""
    hazards = [*HAZARDS, *HAZARDS_BY_SCRIPT.get(plan.script or "", ())]
    for name, path in component.find_plans().items():
        if path.resolve() == Path(plan.file).resolve():
            hazards += HAZARDS_BY_PLAN.get(name, ())
    return {hazard.id: hazard for hazard in hazards if hazard.id not in plan.hazards}


def list_hazard_conditions(plan: Plan, component: Component) -> dict[str, list[str]]:
    """Return each name that `--forbid` takes for a plan, with the conditions under which it is a hazard."""
    names = [invariant.name for invariant in plan.invariants if not invariant.is_eventual]
    conditions = {name: ["always"] for name in names}
    conditions |= {name: list_conditions(hazard) for name, hazard in select_hazards(plan, component).items()}
    conditions |= {name: sorted(entry.when) for name, entry in plan.hazards.items()}
    names = [violated for bug in select_bugs(plan) for violated in bug.properties]
    if plan.script:
        names += [rule.id for rule in load_script(plan.script).hazards if rule.id not in conditions]
    return conditions | {name: ["always"] for name in names}


def select_bugs(plan: Plan) -> Sequence[Excuse[Scene]]:
    """Return the known bugs that a plan tolerates. The hasty steps of a generated one may meet any of them."""
    return KNOWN_BUGS if Path(plan.file).parent == GENERATED else ()


def make_operator(plan: Plan, subject: ComponentUnderTest, older: tuple[str, ...] = ()) -> Operator:
    """Return how a component runs a plan, with the flags and the cluster that its release needs. Raises InvalidInput."""
    if older:
        subject.component.require_command(older, has_own_flags=subject.has_own_flags)
    minors = [_find_minor(command, subject) for command in (subject.command, older) if command]
    minor = min(filter(None, minors), default=None)
    # Alone, the eviction controller lacks the index of pods that the other one adds (findings/generated-plans.md).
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
        flags_for_cuts=choose_flags_for_cuts(subject.command),
        overrides_lease=overrides_lease(subject.command),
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
