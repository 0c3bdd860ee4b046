"""The entry point of `kubeproof conform --generate`: runs the campaign, writes the files of its findings, and builds one result.

The verdict is `violated` if a replay has confirmed a violation that is no known hazard, and that the baseline does not share.
It is `unknown` if a failure has not recurred, a limit has ended the campaign, or a write could not be checked.
"""

import shlex
import time
from collections import Counter, defaultdict
from collections.abc import Iterator
from pathlib import Path

from msgspec import UNSET

from kubeproof.conformance.conform.campaign import ComponentUnderTest, build_replay_command
from kubeproof.conformance.conform.generated.accounting import account_for_campaign
from kubeproof.conformance.conform.generated.campaign import GeneratedCampaign, Generation, Group, list_families
from kubeproof.conformance.conform.generated.excusing import EXCUSES
from kubeproof.conformance.conform.generated.plan import GeneratedPlan
from kubeproof.conformance.conform.generated.upstream import format_plan, write_report
from kubeproof.conformance.conform.known_flaws.hazards.conditions import list_conditions
from kubeproof.conformance.conform.known_flaws.hazards.general import HAZARDS
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.conform.result import KIND, describe_difference
from kubeproof.conformance.operators import properties
from kubeproof.conformance.operators.groups import explain_group
from kubeproof.conformance.operators.harness.faults.faults import describe
from kubeproof.conformance.operators.ledger import NO_FAULT, Case, Entry, Failure, Status
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.result import count_limits, describe_failure
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.output_kinds import MARK
from kubeproof.conformance.run.disk.outputs import make_evidence_folder
from kubeproof.conformance.run.limits import LimitReached, Limits, explain_stop
from kubeproof.conformance.run.results.decision import Account, Decision, decide
from kubeproof.conformance.run.results.details.campaign import (
    ComponentDetails,
    ExplanationLine,
    FailureGroup,
    FaultRow,
    KnownHazard,
    PlanViolation,
)
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.findings import Excuse
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.workers.executor import WorkerLost

SUBJECT = "generated plans"
UNTESTED = "other plans and faults are not tested"


def check_generated(subject: ComponentUnderTest, generation: Generation, options: Options, limits: Limits) -> Result:
    """Test a component with generated plans. Raises InvalidInput."""
    started = time.perf_counter()
    _require_valid(subject, options)
    campaign = GeneratedCampaign(subject, generation, options, limits)
    account = Account()
    try:
        campaign.run()
    except (LimitReached, WorkerLost) as reason:
        message = f"{reason} after {format_count(len(campaign.trials), 'test')}"
        account.gaps.append(explain_stop(reason, message, GapKind.FAILED_WORK))
    account.extend(account_for_campaign(campaign))
    decision = decide(account)
    details = _summarize(campaign)
    details.gaps = [gap.reason for gap in decision.gaps if gap.kind is not GapKind.STOPPED]
    _report_groups(campaign, details)
    if decision.verdict is Verdict.HOLDS:
        details.claim = _state_claim(campaign, details)
    message = _write_message(decision, details)
    return decision.make_result(SUBJECT, KIND, details, message=message, seconds=time.perf_counter() - started)


def _write_message(decision: Decision, details: ComponentDetails) -> str:
    if details.violations:
        first, *others = details.violations
        return first.message + (f" (and {format_count(len(others), 'other failure')})" if others else "")
    if decision.gaps:
        return decision.explain()
    return f"{details.claim}; {details.untested}"


def _state_claim(campaign: GeneratedCampaign, details: ComponentDetails) -> str:
    message = f"{campaign.subject.component.executable} withstands {details.tested}"
    exceptions = [format_count(len(details.hazards), "known hazard")] if details.hazards else []
    if any(trial.shared for trial in campaign.trials):
        exceptions.append("what the baseline does too")
    if exceptions:
        return f"apart from {' and '.join(exceptions)}, {message}"
    return message


def _require_valid(subject: ComponentUnderTest, options: Options) -> None:
    options.require_valid()
    require_known("--forbid", subject.forbidden, sorted({name for excuse in EXCUSES for name in excuse.properties}))
    unsupported = {"--pairs": options.faults > 1, "--resume": options.resume, "--ray": options.cluster}
    for flag, is_given in unsupported.items():
        if is_given:
            raise InvalidInput(flag, None, "expected it only with written plans, not with --generate")


def _summarize(campaign: GeneratedCampaign) -> ComponentDetails:
    trials = [trial for trial in campaign.trials if trial.is_reached]
    plans = [trial.plan for trial in trials if not trial.plan.faults]
    steps = format_count(sum(len(plan.moves) for plan in plans), "step")
    families = len({plan.family for plan in plans})
    differences = defaultdict(list)
    for trial in trials:
        for sentence in trial.differences:
            differences[sentence].append(str(trial.plan))
    tested = (
        f"{format_count(len(plans), 'plan')} with {steps} from seed {campaign.generation.seed}, in {families} of "
        f"{len(list_families(campaign.subject))} families, and {format_count(len(trials) - len(plans), 'test')} with a fault"
    )
    standby_tests = sum(trial.has_standby for trial in trials)
    return ComponentDetails(
        component=campaign.subject.component.name,
        version=campaign.runner.version,
        release=campaign.runner.release.value,
        cluster_release=campaign.runner.choice.cluster_release,
        seed=campaign.generation.seed,
        tests=len(trials),
        failed=sum(trial.suspicion is not None for trial in campaign.trials),
        covered=f"{tested}; {UNTESTED}",
        tested=tested,
        untested=UNTESTED,
        coverage=dict(Counter(fault.kind for trial in trials for fault in trial.plan.faults)),
        not_reached=[str(trial.plan) for trial in campaign.trials if not trial.is_reached],
        limits=count_limits([trial.limits for trial in trials]),
        hazards=[*_list_hazards(campaign)],
        differences=[describe_difference(sentence, names) for sentence, names in differences.items()],
        table=_tabulate(campaign),
        notes=[*_list_notes(campaign)],
        standby_tests=standby_tests,
        standby=f"a standby took part in {format_count(standby_tests, 'test')}" if standby_tests else "",
        runs=campaign.runs,
        processor_seconds=round(campaign.processor_s, 2),
    )


def _report_groups(campaign: GeneratedCampaign, details: ComponentDetails) -> None:
    """Write the plan and the report of each group, and add them to the details."""
    details.plans = []
    details.reports = []
    if not campaign.groups:
        return
    folder = Path(campaign.options.out or make_evidence_folder())
    folder.mkdir(parents=True, exist_ok=True)
    for group in sorted(campaign.groups.values(), key=lambda group: not group.simplest.is_confirmed):
        run, finding, is_confirmed = group.simplest
        group_id = properties.make_group_id(finding.property, {repr(group.plans[0])})
        file = folder / f"{group_id}.yaml"
        explained = _explain(campaign, group, group_id, file)
        versions = [runner.describe_program() for runner in (campaign.runner, campaign.baseline) if runner]
        report = write_report(run, explained, *versions)
        for path, text in ((file, MARK + format_plan(run.plan)), (file.with_suffix(".md"), report)):
            with write_atomically(str(path)) as output:
                output.write(text.encode(errors="replace"))
        details.groups.append(explained)
        if is_confirmed:
            details.plans.append(run.plan.write_document())
            details.reports.append(report)
            evidence = [ExplanationLine(None, f"replay: {explained.replay}")]
            details.violations.append(PlanViolation(finding.property, describe_failure(explained), str(file), None, evidence))


def _explain(campaign: GeneratedCampaign, group: Group, group_id: str, file: Path) -> FailureGroup:
    run, finding, is_confirmed = group.simplest
    case = Case(run.plan.faults, run.record.test.order)
    others = [other for other in run.findings if other.property != finding.property]
    findings = [group.simplest.violation, *others]
    entry = Entry(case, 0, Status.CONFIRMED if is_confirmed else Status.FAILED, failure=Failure(run.record, {}, findings))
    # A written plan knows only the hazards of faults.
    known = {name for hazard in HAZARDS for name in hazard.properties}
    subject = campaign.subject._replace(forbidden=campaign.subject.forbidden & known & {finding.property})
    replay = build_replay_command(
        subject, campaign.options._replace(release=run.operator.named_release), [str(file.absolute()), "--replay", str(case)]
    )
    explained = explain_group([entry], shlex.join(replay))
    explained.id = group_id
    explained.is_hazard = finding.excuse is not None or UNSET
    explained.faults = [*map(str, group.plans)]
    explained.file = str(file.with_suffix(".md"))
    explained.place = Place("the shrunk plan", str(file), None)
    explained.found_after_seconds = round(group.found_after_s, 1)
    return explained


def _list_notes(campaign: GeneratedCampaign) -> Iterator[str]:
    for name, count in Counter(name for trial in campaign.trials for name in sorted(trial.shared)).items():
        yield f"the baseline also violates {name} ({format_count(count, 'test')})"
    for family in campaign.unsupported:
        yield f"no plans of the family {family.name} were generated, since this release lacks {family.feature}"


def _list_hazards(campaign: GeneratedCampaign) -> Iterator[KnownHazard]:
    tests: dict[tuple[str, Excuse[Scene]], list[GeneratedPlan]] = defaultdict(list)
    for trial in sorted(campaign.trials, key=lambda trial: (len(trial.plan.faults), trial.plan.number)):
        for pair in dict.fromkeys((finding.property, finding.excuse) for finding in trial.excused if finding.excuse):
            tests[pair].append(trial.plan)
    generation = campaign.generation
    for (name, hazard), plans in tests.items():
        first = plans[0]
        words = ["--generate", str(generation.plans), "--seed", str(generation.seed), "--replay", str(first)]
        for family in generation.families:
            words += ["--family", family]
        subject = campaign.subject._replace(forbidden=frozenset({name}))
        yield KnownHazard(
            id=name,
            effect=hazard.effect,
            when=list_conditions(hazard),
            see=hazard.see,
            fault=describe(first.faults[0], {}, subject.component.executable) if first.faults else None,
            faults=[*map(str, plans)],
            replay=shlex.join(build_replay_command(subject, campaign.options, words)),
        )


def _tabulate(campaign: GeneratedCampaign) -> list[FaultRow]:
    rows: dict[str, FaultRow] = {}
    for trial in campaign.trials:
        if not trial.is_reached:
            continue
        kind = trial.plan.faults[0].kind if trial.plan.faults else NO_FAULT
        row = rows.setdefault(kind, FaultRow(kind))
        row.tests += 1
        if trial.suspicion:
            row.failed += 1
        elif trial.excused or trial.shared:
            row.hazards += 1
        else:
            row.hold += 1
    return [*rows.values()]
