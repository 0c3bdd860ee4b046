"""The entry point of `kubeproof operator`: runs the campaign of a plan and summarizes it in one `Result`.

The findings are the failures that have recurred in a replay, and gaps.py lists what is left open. Testing is not a proof, so the
result also states exactly what was covered, masked and accepted.

`kubeproof conform` shares `run_campaign`.
"""

import shlex
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from importlib.util import find_spec
from ipaddress import ip_address
from pathlib import Path

from msgspec import UNSET

from kubeproof.conformance.operators.campaign import RETRY_S, Campaign
from kubeproof.conformance.operators.demands import account_for_images, account_for_plan, list_used_options
from kubeproof.conformance.operators.effects import find_onset, identify
from kubeproof.conformance.operators.evidence import list_active_steps
from kubeproof.conformance.operators.gaps import account_for_tests, is_repetition, list_gaps
from kubeproof.conformance.operators.groups import (
    account_for_group,
    cluster_by_cause,
    explain_group,
    find_simplest,
    merge_timeline,
)
from kubeproof.conformance.operators.harness.inputs import AT_REQUESTS, NEEDING_REPAIR, ORDERS, FaultKind
from kubeproof.conformance.operators.harness.record import SKIPPED, USER, FaultLimit
from kubeproof.conformance.operators.harness.timing.retries import awaits_retry
from kubeproof.conformance.operators.health import describe_unanswered_hosts
from kubeproof.conformance.operators.leadership import choose_rollout, doubt_election, find_obstacle, is_elected
from kubeproof.conformance.operators.learning import OperatorCampaign
from kubeproof.conformance.operators.ledger import DECIDED, Entry, Status
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.oracles import format_denied_request
from kubeproof.conformance.operators.plan import Plan, read_plan
from kubeproof.conformance.operators.properties import HOW_TO_ASSERT, STEPS, narrow_id
from kubeproof.conformance.operators.unexercised import describe_unexercised
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.output_kinds import MARK
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.process.extras import format_install_command
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.run.results.details.campaign import (
    AcceptedEffect,
    CampaignDetails,
    DeniedRequest,
    ExplanationLine,
    FailureGroup,
    PlanViolation,
    ReachedLimit,
)
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.run.text.english import format_count, join_with_and, shortened
from kubeproof.conformance.run.text.terminal import escape
from kubeproof.conformance.workers.executor import WorkerLost

KIND = "operator"
DIFF_LINES = 20


def check_operator(file: str, command: Sequence[str], options: Options, limits: Limits) -> Result:
    """Run the campaign of a plan. Raises InvalidInput, also if the operator fails without a fault."""
    options.require_valid()
    plan = read_plan(file, options.name_release)
    if not (command and command[0]):
        raise InvalidInput(file, None, "expected the command that starts the operator")
    if plan.hazards:
        raise InvalidInput(file, None, "hazards: only `kubeproof conform` reads them; for an operator, use `accept`")
    return run_campaign(OperatorCampaign(plan, command, options, limits), KIND)


def prepare_campaign(options: Options, kind: str, *modules: str) -> None:
    """Create the folder for the output, and look for the modules of the harness and for further ones. Raises InvalidInput."""
    if options.out is not None:
        try:
            Path(options.out).mkdir(parents=True, exist_ok=True)
        except OSError as error:
            raise InvalidInput("--out", None, f"cannot create {options.out}: {error.strerror}") from None
    if not all(map(find_spec, ("cryptography", "httptools", "psutil", "uvicorn", *modules))):
        raise InvalidInput(f"kubeproof {kind}", None, f"needs the extra `server`: {format_install_command('server')}")


def run_campaign(campaign: Campaign, kind: str) -> Result:
    """Run a campaign, and return its result. Raises InvalidInput."""
    started = time.perf_counter()
    prepare_campaign(campaign.options, kind)
    interruption = None
    try:
        campaign.run()
    except (LimitReached, WorkerLost) as reason:
        interruption = reason
    groups = []
    account = account_for_tests(campaign)
    for cluster in cluster_by_cause(campaign.ledger.group_failures().values()):
        group, *related = (_report_group(campaign, members) for members in cluster)
        group.related = related
        groups.append(group)
        account.findings += [finding for members in cluster for finding in account_for_group(members).findings]
    groups.sort(key=lambda group: group.verdict is not Verdict.VIOLATED)
    violated = [group for group in groups if group.verdict is Verdict.VIOLATED]
    account.extend(campaign.make_account())
    account.extend(account_for_images(campaign.plan, campaign.images, campaign.options))
    account.extend(account_for_plan(campaign.plan, campaign.samples))
    entries = campaign.ledger.list_with_status(*DECIDED)
    account.used.update(campaign.used_stubs, *(list_used_options(entry.case.faults) for entry in entries))
    account.gaps += list_gaps(campaign, interruption, len(groups) - len(violated))
    decision = decide(account)
    slow = f"reactions that take more than {campaign.patience_s:g} s (--patience)"
    untested = f"other orders of events are not tested, nor are {slow}"
    tested = _describe_coverage(campaign)
    hazards = [*campaign.list_hazards()]
    claim = f"{campaign.operator.title} withstands {tested}"
    if hazards:
        claim = f"apart from {format_count(len(hazards), 'known hazard')}, {claim}"
    if violated:
        message = describe_failure(violated[0]) + (
            f" (and {format_count(len(violated) - 1, 'other failure')})" if violated[1:] else ""
        )
    else:
        message = decision.explain() or f"{claim}; {untested}"
    details = CampaignDetails(
        release=campaign.operator.release.value,
        cluster_release=choose_release(campaign.operator.named_release).cluster_release,
        tests=len(entries),
        failed=len(campaign.ledger.list_with_status(Status.FAILED, Status.CONFIRMED)),
        groups=groups,
        covered=f"{tested}; {untested}",
        tested=tested,
        untested=untested,
        claim=claim if decision.verdict is Verdict.HOLDS else "",
        gaps=[*dict.fromkeys(gap.reason for gap in decision.gaps if gap.kind is not GapKind.STOPPED)],
        coverage=dict(Counter(entry.case.kinds for entry in entries if entry.case.faults)),
        not_reached=[str(entry.case) for entry in campaign.ledger.list_with_status(Status.NOT_REACHED)],
        limits=count_limits([entry.limits for entry in entries]),
        accepted=_list_accepted(campaign),
        hazards=hazards,
        denied=_list_denied(campaign),
        masks=campaign.reference.describe_masks(),
        notes=[*_list_notes(campaign, is_complete=decision.verdict is Verdict.HOLDS)],
        standby_tests=len(campaign.with_standby),
        standby=_describe_standby(campaign),
        design=campaign.describe_design() or UNSET,
        runs=campaign.runs,
        processor_seconds=round(campaign.processor_s, 2),
        violations=[_locate_violation(campaign, group) for group in violated],
    )
    return decision.make_result(campaign.plan.file, kind, details, message=message, seconds=time.perf_counter() - started)


def _report_group(campaign: Campaign, members: Sequence[Entry]) -> FailureGroup:
    """Explain a group, and write its whole timeline with the operator's log if there is a folder for that."""
    first = find_simplest(members)
    group = explain_group(members, shlex.join(campaign.build_replay_command(first.case)), campaign.reference.denied)
    for invariant in campaign.plan.invariants:
        if invariant.name == group.property and first.failure:
            expression = " ".join(first.failure.record.conceal(invariant.expression).split())
            group.effect += f" (the plan requires {shortened(expression)})"
    if campaign.options.out is not None and first.failure:
        group.file = str(Path(campaign.options.out, f"{group.id}.txt"))
        events = (f"step {event.step}  {event.kind:<8}  {event.text}" for event in merge_timeline(first.failure.record))
        with write_atomically(group.file) as file:
            file.write(MARK.encode())
            file.write(escape("\n".join([describe_failure(group), group.replay, "", *events, ""])).encode(errors="replace"))
    onsets = [
        find_onset(finding, failure.findings, failure.record)
        for failure in filter(None, (member.failure for member in members))
        for finding in failure.findings
        if identify(finding) == group.id
    ]
    group.id = narrow_id(group.id, (member.case.faults for member in members), onsets)
    group.place = _locate_group(campaign.plan, group)
    return group


def describe_failure(group: FailureGroup) -> str:
    """Return the effect of a group with its fault."""
    return f"{group.effect}, " + (f"if {group.fault}" if group.fault else "without any fault")


def _locate_group(plan: Plan, group: FailureGroup) -> Place:
    """Return the line of a group's invariant or step. It is put in words, since it may have the values of a Secret."""
    for invariant in plan.invariants:
        if invariant.name == group.property:
            return Place(f"invariant {invariant.name}", plan.file, invariant.line)
    step = group.step
    if step is None:  # The finding concerns the whole test.
        step = next((event.step for event in group.timeline if event.kind == "fault"), 0)
    step = max(1, step)
    texts = [event.text for event in group.timeline if event.kind == "step" and event.step == step]
    return Place(", ".join([f"step {step}", *texts[:1]]), plan.file, plan.lines[step - 1])


def _locate_violation(campaign: Campaign, group: FailureGroup) -> PlanViolation:
    """Return a group as a violation at the plan's line that CI systems should mark."""
    place = _locate_group(campaign.plan, group)
    related = [f"related: {describe_failure(other)} [{other.id}]" for other in group.related or ()]
    explanation = [*([group.cause] if group.cause else []), *group.diff[:DIFF_LINES], f"replay: {group.replay}", *related]
    return PlanViolation(
        property=group.property,
        message=f"{describe_failure(group)} [{group.id}]",
        file=place.file,
        line=place.line,
        evidence=[ExplanationLine(None, text) for text in explanation],
    )


def _describe_coverage(campaign: Campaign) -> str:
    cases = [entry.case for entry in campaign.ledger.list_with_status(*DECIDED)]
    singles = {case.faults[0] for case in cases if len(case.faults) == 1}
    by_noun: dict[str, set[object]] = {
        "write": {fault.point for fault in singles if fault.point and fault.kind not in AT_REQUESTS},
        "request": {fault.point for fault in singles if fault.kind in AT_REQUESTS},
        "step": {fault.step for fault in singles if fault.step and not fault.point},
    }
    places = join_with_and(format_count(len(targets), noun) for noun, targets in by_noun.items() if targets)
    if by_noun["step"]:
        places += " of the plan"
    pairs = len({case.faults for case in cases if len(case.faults) > 1})
    orders = len({case.order for case in cases if case.faults or not singles})
    selected = len([case for case in campaign.ledger.entries if case.faults])
    parts = []
    if singles:
        with_faults = len([case for case in cases if case.faults])
        parts.append(f"{format_count(with_faults, 'test')} with faults")
        parts.append(f"{len(cases) - with_faults} without")
    if selected < len(campaign.applicable):
        parts.append(f"{len(campaign.applicable) - selected:,} not selected")
    if campaign.unsampled:
        parts.append(f"{campaign.unsampled:,} not sampled")
    injected = "injected" if len(singles) == 1 else "injected one at a time"
    if places:
        injected += f" at {places}"
    text = f"{format_count(len(singles), 'fault')} {injected}" if singles else "the steps without a fault"
    if pairs:
        text += f" and {format_count(pairs, 'pair')} of faults, the closest first"
    if orders > 1:
        text += f", with Kubernetes' own controllers acting in {orders} different orders"
    if parts:
        text += f" ({', '.join(parts)})"
    return text


def _describe_standby(campaign: Campaign) -> str:
    """Return whether a standby has taken part, for an elected program, or how many replicas of another were active."""
    operator = campaign.operator
    if not (campaign.probe and campaign.applicable):
        return ""
    if peers := choose_rollout(operator, campaign.probe, campaign.plan.accepted).peers:
        return f"{peers + 1} replicas were active at the same time, since the plan accepts that they elect no leader"
    if campaign.probe.fixed_ports and doubt_election(operator.container, campaign.probe):
        return "only one replica ran, since all would listen on the same port of this machine"
    if not is_elected(operator, campaign.probe):
        return ""
    if obstacle := find_obstacle(operator, campaign.probe):
        return f"no standby took part, since {obstacle}"
    if not campaign.with_standby:
        return "no standby took part in these tests"
    text = f"a standby took part in {format_count(len(campaign.with_standby), 'test')}"
    if choose_rollout(operator, campaign.probe).replicas == 1:
        text += ", as in a rolling update; after a crash the only replica of the workload restarted"
    return text


def count_limits(tests: Sequence[Sequence[tuple[FaultLimit, FaultKind]]]) -> list[ReachedLimit]:
    """Return a row for each limit that has ended a fault. Each test is given as the `limits` of its record."""
    from kubeproof.conformance.operators.limits import OF_FAULTS  # It loads the harness, which needs the extra `server`.

    rows = []
    for id_, limit in OF_FAULTS.items():
        if kinds := {kind for test in tests for reached, kind in test if reached == id_}:
            count = sum(id_ in dict(test) for test in tests)
            rows.append(ReachedLimit(id_, limit.amount, sorted(kinds), count))
    return rows


def _list_accepted(campaign: Campaign) -> list[AcceptedEffect]:
    accepted = []
    for id_, found in campaign.ledger.group_accepted().items():
        effect = found[0][1].effect
        count = len({case for case, _ in found})
        message = f"{id_}: {effect} ({format_count(count, 'test')})"
        narrow = narrow_id(id_.partition(STEPS)[0], (case.faults for case, _ in found), (each.step for _, each in found))
        if "@" not in id_ and "@" in narrow:
            message += f"; this id accepts it under every fault: write {narrow}, with only the kinds that you intend"
        accepted.append(AcceptedEffect(id_, effect, count, message))
    return accepted


def _list_denied(campaign: Campaign) -> list[DeniedRequest]:
    """Return each denied request, with the simplest test in which the operator has sent it."""
    found: dict[tuple[str, str], DeniedRequest] = {}
    for entry in campaign.ledger.entries.values():
        if not entry.case.faults:
            denials = sorted(campaign.reference.denied)
        elif entry.failure:
            denials = sorted(entry.failure.record.denied)
        elif entry.passed:
            denials = sorted(entry.passed.denied)
        else:
            continue
        for denial in denials:
            request = format_denied_request(denial)
            fault = str(entry.case) if entry.case.faults else None
            message = request + (f" in the namespace {denial.namespace}" if denial.namespace else "")
            if fault:
                message += f", which is needed only after a fault, such as if {campaign.describe_faults(entry.case)}"
            denied = DeniedRequest(denial.verb, denial.group, denial.resource, denial.namespace, fault, message)
            found.setdefault((request, denial.namespace), denied)
    return [*found.values()]


def _list_notes(campaign: Campaign, *, is_complete: bool) -> Iterator[str]:
    """Yield remarks that do not affect the verdict, such as harmless differences. Those that call for action come first."""
    # Only the first remarks are always shown, and the user must know where the passes come from.
    if campaign.resumed:
        yield f"{format_count(campaign.resumed, 'test')} passed in an interrupted run"
    elif campaign.changed_file:
        yield f"the tests started again, since {campaign.changed_file} has changed since the interrupted run began"
    samples = campaign.samples
    records = [*samples, *campaign.older_samples, *filter(None, [campaign.probe])]
    if addresses := sorted(
        {address for record in records for address, _ in record.listeners if not ip_address(address).is_loopback}
    ):
        listeners = join_with_and(addresses)
        yield f"{campaign.operator.title} listens on {listeners}, which other machines can reach: bind it to 127.0.0.1"
    yield from campaign.handover_warnings
    if samples and not campaign.operator.replaces:
        yield from _list_unreached(campaign)
    passes = [entry.passed for entry in campaign.ledger.entries.values() if entry.passed]
    unrepaired: set[str] = set()
    for entry in campaign.ledger.entries.values():
        if entry.passed and any(fault.kind in NEEDING_REPAIR for fault in entry.case.faults):
            unrepaired.update(entry.passed.notes)
    counts_by_note = Counter(note for passed in passes for note in passed.notes)
    for note in sorted(counts_by_note, key=lambda note: (note not in unrepaired, note)):
        yield f"{note} ({format_count(counts_by_note[note], 'test')})"
    if campaign.unsampled:
        unsampled = format_count(campaign.unsampled, "test")
        yield f"to save time, only a sample of the races and rarer faults was tried: `--only .` runs {unsampled} more"
    if missed := [entry.case for entry in campaign.ledger.list_with_status(Status.NOT_REACHED) if is_repetition(entry, campaign)]:
        yield f"{format_count(len(missed), 'test')} got no fault, since a repeated request did not recur; a similar one got it"
    for order in ORDERS:
        runs = [record for record in samples if record.test.order == order and record.ending.reason == "completed"]
        writes = [Counter(write.point[:3] for write in record.writes if write.point) for record in runs]
        points = dict.fromkeys(point for counts in writes for point in counts)
        sporadic = [point for point in points if len({counts[point] for counts in writes}) > 1]
        if sporadic:
            step, verb, resource = sporadic[0]
            yield f"no fault was tried at writes that occur only in some runs, such as one {verb} of {resource} in step {step}"
            break
    failed = [
        entry.failure.record
        for entry in campaign.ledger.list_with_status(Status.CONFIRMED)
        if entry.failure and not entry.case.faults
    ]
    if failed and not campaign.reference.expected:
        yield "what fails without a fault is not counted again in the tests with faults"
    elif failed and not campaign.stopped_by and not any(record.denied for record in failed):
        yield "the plan has failed without a fault, but not in the first runs, which wait longer between its steps"
    yield from _list_untested(campaign)
    if samples and not campaign.stopped_by and not any(record.elects_leader for record in samples):
        yield f"no change of leader was tried, since {campaign.operator.title} uses no Lease for leader election"
    if samples and not campaign.stopped_by and not any(record.stale_lists for record in samples):
        yield f"no restart with a stale list was tried, since {campaign.operator.title} never lists with resourceVersion=0"
    yield from dict.fromkeys(
        warning for record in records for warning in record.warnings if warning not in campaign.handover_warnings
    )
    if campaign.probe and campaign.probe.fixed_ports:
        ports = join_with_and(map(str, campaign.probe.fixed_ports))
        yield f"tests ran one at a time, since the operator listens on port {ports}: give it {{port}}, or disable that listener"
    if is_complete and not (campaign.options.only or campaign.options.replay):
        unused = campaign.plan.accepted - campaign.ledger.group_accepted().keys()
        unused -= {
            identify(doubt) for doubt in (*campaign.first_doubts, *campaign.list_doubts(), *campaign.list_unserved_webhooks())
        }
        for id_ in sorted(unused):
            yield f"no test has had the effect {id_}: remove it from `accept` in the plan, unless a run with more tests needs it"
    if is_complete and not (campaign.operator.replaces or campaign.plan.invariants):
        yield HOW_TO_ASSERT


def _list_unreached(campaign: Campaign) -> Iterator[str]:
    """Yield notes on what the runs without faults have not reached."""
    first = campaign.samples[0]
    if hosts := describe_unanswered_hosts(first):
        yield hosts
    for step in first.skipped_steps:
        rejections = [entry.text for entry in first.timeline if entry.step == step and entry.text.startswith(SKIPPED)]
        reason = "".join(rejections[:1]).removeprefix(SKIPPED)
        yield f"the optional step {step} is rejected, so it tests nothing: {shortened(first.conceal(reason))}"
    yield from describe_unexercised(campaign.plan, campaign.samples)


def _list_untested(campaign: Campaign) -> Iterator[str]:
    """Yield notes on what an operator's plan and patience leave open."""
    if campaign.operator.replaces or not campaign.applicable:
        return
    active = {step for record in campaign.samples for step in list_active_steps(record)}
    if idle := [str(number) for number, step in enumerate(campaign.plan.steps, 1) if step.rests and number not in active]:
        yield f"the operator sends no write in step {join_with_and(idle)}"
    kinds = {case.kinds for case in campaign.applicable}
    deleted = [write.key for write in campaign.samples[0].writes if (write.actor, write.verb) == (USER, "delete")]
    if "foreground" in kinds and "delete-namespace" not in kinds and any(key.namespace for key in deleted):
        yield "no deletion of the namespace was tried: give the plan a `namespace` other than `default` and the operator's"
    records = [entry.failure.record for entry in campaign.ledger.list_with_status(Status.CONFIRMED) if entry.failure]
    waited = [record for record in records if record.test.retry_s and record.ending.reason == "unexpected-state"]
    if any(awaits_retry(failed, run.writes, run.test.faults, run.reached) for run in waited for failed in run.failed_requests):
        yield f"a failed request has not succeeded within {RETRY_S:g} s; if its retry comes later, raise --patience"
