"""Checks the trace of an elector's test, and accounts for each guarantee of the specification `election`.

A finding that rests on a measured time is certain only if it exceeds the delays of a busy machine in that time. Otherwise it is
a gap.
"""

from collections.abc import Collection, Iterator, Sequence
from math import inf
from typing import cast

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace, Recap, Recording, TraceFinding
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.findings import ALL_RELEASES, Excuse, Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.acceptance import is_accepting, make_key, reject_wide_key
from kubeproof.conformance.systems.election.trace import causes, hazards
from kubeproof.conformance.systems.election.trace.changes import list_changes, list_releases
from kubeproof.conformance.systems.election.trace.events import (
    ADMIN,
    RIVAL,
    WITHOUT_FAULT,
    Arguments,
    Event,
    Record,
    Trace,
    read_trace,
)
from kubeproof.conformance.systems.election.trace.hazards import HAZARDS, Overrun, is_saved_by_pings, measure_overrun
from kubeproof.conformance.systems.election.trace.progress import (
    EXITS_MAX,
    Span,
    Vacancy,
    find_vacancy,
    measure_delay_ms,
    measure_overlap_ms,
)
from kubeproof.conformance.systems.election.trace.steps import (
    EARLY_RELEASE,
    EARLY_TAKEOVER,
    LATE_STOP,
    OF_WRITES,
    UNWRITTEN_START,
    Rejection,
    find_rejections,
)
from kubeproof.conformance.systems.election.trace.timeline import build_timeline, format_seconds
from kubeproof.conformance.validation.translation import CheckLog

ONE_LEADER = "one_guarded_leader"
LEADER_HOLDS = "guarded_leader_holds"
RELEASES_OWN = "release_only_own"
RELEASES_LAST = "who_works_has_not_released"
LEADS = "a_candidate_leads"
GUARANTEES = (ONE_LEADER, LEADER_HOLDS, RELEASES_OWN, RELEASES_LAST, LEADS)
ONE_WORKER = "one_working_leader"
"""What hazards violate: one leader without any assumption. No elector can guarantee it."""

IN_TEST = " in the test "
"""In a key of `--accepted`, the name of the test follows these words."""
OUTPUT_MS = 250
"""A line of output counts as printed so much before it was read."""
RECORD_PRECISION_MS = 1000
"""client-go compares records with times in whole seconds, so it may overlook a renewal, and take over that much earlier."""
REMAINDER_MS = 10_000
"""A timeline continues for so long after a forbidden write, to show its effect."""


def check_run(path: str, blocks: Iterator[bytes], limits: Limits) -> CheckedTrace:
    """Read and check a Run, for `kubeproof check`. Raises InvalidInput and LimitReached."""
    trace = read_trace(path, blocks, limits)
    if not trace.events:
        return CheckedTrace(0, Account())
    account = check_trace(trace, (), limits)
    remarks = []
    for index, finding in enumerate(account.findings):
        if finding.excuse:
            remarks.append(Recap(f"hazard {finding.code}: {finding.message}"))
        elif cause := causes.CAUSES.get(finding.code):
            account.findings[index] = finding._replace(cause=f"{cause.title} ({cause.id})", advice=cause.fix)
        if finding.step is not None:  # `check` takes the first evidence for the place of a violation.
            timeline = [item for item in cast(TraceFinding, finding).evidence if item.line != finding.step]
            evidence = [Evidence(path, finding.step, finding.message), *timeline]
            account.findings[index] = account.findings[index]._replace(evidence=evidence)
    if is_accepting():
        _narrow_acceptance(trace, account)
    details = CheckDetails(contents=f"{len(trace.events):,} events of an elector in the test {trace.options.test}")
    return CheckedTrace(len(trace.events), account, remarks=remarks, details=details)


def _narrow_acceptance(trace: Trace, account: Account) -> None:
    """Give the findings the keys that `conform elector` has for them, and let none of these excuse the rest of the test."""
    for index, finding in enumerate(account.findings):
        if finding.excuse is None:
            account.findings[index] = finding._replace(variant=IN_TEST + trace.options.test)
            reject_wide_key(make_key(finding), make_key(account.findings[index]))
    if is_cut_short(trace, account):
        account.gaps = [*dict.fromkeys([*account.gaps, _report_unfinished(trace)])]


def is_cut_short(trace: Trace, account: Account) -> bool:
    """Whether a part of the test is missing. None is if it has had its fault, and shows that the driver then never leads."""
    last = trace.events[-1]
    if last.action != "end" or not last.args.text:
        return False
    return last.args.text.endswith(WITHOUT_FAULT) or all(finding.property != LEADS for finding in account.findings)


def check_against_specification(_format: str, inputs: Sequence[Recording], limits: Limits, _check_log: CheckLog) -> CheckedTrace:
    """Check a Run for `check --spec election`, which is what `check` does anyway. Raises InvalidInput and LimitReached."""
    if len(inputs) > 1:
        raise InvalidInput(inputs[1].path, None, "expected one Run of an elector at a time, since each test has its own lock")
    return check_run(*inputs[0], limits)


def check_trace(trace: Trace, forbidden: Collection[str], limits: Limits) -> Account:
    """Return the account of a trace with events. Each finding has its cause or hazard as `code`. Raises LimitReached."""
    account = _account_for_work(trace)
    breaches = []
    for rejection in find_rejections(trace, limits):
        if _is_imprecision(rejection):
            continue
        if rejection.actor == RIVAL:
            reason = f"in the test {trace.options.test}, the machine has delayed the rival beyond its lease"
            account.gaps.append(Gap(GapKind.UNSETTLED, reason))
        elif rejection.guard in OF_WRITES:
            breaches.append(_check_write(trace, rejection, account))
        elif breach := _check_work(trace, rejection, account):
            breaches.append(breach)
    _check_overlap(trace, breaches, account)
    if vacancy := find_vacancy(trace):
        _check_vacancy(trace, vacancy, account)
    for index, finding in enumerate(account.findings):
        if finding.excuse and finding.excuse.id in forbidden:
            account.findings[index] = finding._replace(excuse=None)
    account.outside |= list_hazardous(account)
    last = trace.events[-1]
    if last.action != "end":
        account.gaps.append(Gap(GapKind.UNREAD, "the Run ends before its test does"))
    elif last.args.text and not any(finding.excuse is None for finding in account.findings):
        account.gaps.append(_report_unfinished(trace))
    return account


def _report_unfinished(trace: Trace) -> Gap:
    return Gap(GapKind.FAILED_WORK, f"the test {trace.options.test} did not finish: {trace.events[-1].args.text}")


def list_hazardous(account: Account) -> dict[str, str]:
    """Return the properties that hazards violate, each with the reason why it is not checked."""
    ids: dict[str, set[str]] = {}
    for finding in account.findings:
        if finding.excuse:
            ids.setdefault(finding.property, set()).add(finding.excuse.id)
    return {name: f"client-go does not guarantee it either ({', '.join(sorted(own))})" for name, own in ids.items()}


def _account_for_work(trace: Trace) -> Account:
    """Return which guarantees the trace could have violated."""
    own = [event for event in trace.events if event.is_of_driver]
    leaders = {event.actor for event in trace.events if event.action == "leading"}
    has_led = any(event.action == "leading" for event in own)
    has_competed = any(leaders - {event.actor} for event in own if event.action == "request")
    has_released = bool(list_releases(trace))
    no_release = _explain_missing_release(trace)
    account = Account()
    for name, is_checked, lack in (
        (ONE_LEADER, has_competed, "no other candidate becomes leader"),
        (LEADER_HOLDS, has_led or any(event.action == "request" for event in own), "the driver sends no request"),
        (RELEASES_OWN, has_released, no_release),
        (RELEASES_LAST, has_released, no_release),
        (LEADS, has_led, "the driver has no opportunity to become leader"),
    ):
        if is_checked:
            account.checked.append(name)
        else:
            account.outside[name] = lack
    return account


def _explain_missing_release(trace: Trace) -> str:
    is_terminating = False
    for event in trace.events:
        is_terminating = is_terminating or event.args.signal == "SIGTERM"
        if is_terminating and event.action == "response" and event.args.text:
            return f"the API server rejects the driver's release with {event.args.code}: {event.args.text}"
    return "the driver does not release the lock"


def _is_imprecision(rejection: Rejection) -> bool:
    """Return whether it is a takeover that is no earlier than one of client-go may be."""
    replaced = rejection.write
    if rejection.guard != EARLY_TAKEOVER or replaced is None:
        return False
    return rejection.time_ms >= replaced.time_ms + replaced.duration_ms - RECORD_PRECISION_MS


def _check_write(trace: Trace, rejection: Rejection, account: Account) -> Span:
    """Report a forbidden write, and return the time for which the replaced record would still have been valid."""
    replaced = rejection.write
    assert replaced is not None
    age_ms = rejection.time_ms - replaced.time_ms
    duration_ms = replaced.duration_ms
    cause = causes.explain_write(trace, rejection)
    is_takeover = rejection.guard == EARLY_TAKEOVER or list_changes(trace)[rejection.position].is_holding
    deed = f"{rejection.actor} {'takes' if is_takeover else 'releases'} the {trace.options.lock} of {replaced.actor}"
    age = format_seconds(age_ms) if age_ms >= OUTPUT_MS else "immediately"
    message = f"{deed} {age} after its renewal, although it lasts {format_seconds(duration_ms)}"
    finding = _make_finding(trace, rejection, LEADER_HOLDS if is_takeover else RELEASES_OWN, message, cause)
    account.findings.append(finding._replace(evidence=build_timeline(trace, rejection.time_ms + REMAINDER_MS)))
    return Span(rejection.time_ms, replaced.time_ms + duration_ms)


def _check_work(trace: Trace, rejection: Rejection, account: Account) -> Span | None:
    """Report work without a valid lock, and return its time, unless it is too short to be certain.

    Each cause gets the blame for a part of that time. The rest is checked as if the candidate had held the lock up to there.
    """
    overrun = measure_overrun(trace, rejection)
    if rejection.guard not in (EARLY_RELEASE, UNWRITTEN_START) and overrun.end_ms - rejection.time_ms <= OUTPUT_MS:
        return None
    name = RELEASES_LAST if rejection.guard == EARLY_RELEASE else LEADER_HOLDS
    message = _describe_overrun(trace, rejection, overrun)
    expiry = None
    if rejection.write and rejection.guard != EARLY_RELEASE:
        expiry = rejection.write.time_ms + rejection.write.duration_ms, rejection.actor
    evidence = build_timeline(trace, overrun.end_ms, expiry)
    parts = Account()
    rest = rejection
    while True:
        cause, entitled_ms = causes.explain_overrun(trace, rest, overrun)
        finding = _make_finding(trace, rest, name, message, cause)._replace(step=trace.locate(overrun.end), evidence=evidence)
        _check_overrun(trace, rest, overrun, finding, parts)
        is_allowed = overrun.end_ms - OUTPUT_MS <= overrun.allowed_ms and rest.guard != UNWRITTEN_START
        if is_allowed or entitled_ms + 1000 * trace.options.timers.lease >= overrun.end_ms - OUTPUT_MS:
            break
        rest = _assume_renewal(trace, rest, int(entitled_ms))
        overrun = measure_overrun(trace, rest)
        name = LEADER_HOLDS
    account.findings += {finding.code: finding for finding in parts.findings}.values()
    account.gaps += parts.gaps[:1]
    return Span(rejection.time_ms, overrun.end_ms)


def _assume_renewal(trace: Trace, rejection: Rejection, time_ms: int) -> Rejection:
    """Return the rejection that the same work would get after a write with the whole lease duration at a time."""
    lease_ms = 1000 * trace.options.timers.lease
    actual = rejection.write
    request = actual.args.request if actual and actual.time_ms == time_ms else None
    arguments = Arguments(request=request, record=Record(rejection.actor, lease_ms))
    write = Event(action="write", actor=rejection.actor, time_ms=time_ms, args=arguments)
    if rejection.guard != EARLY_RELEASE and time_ms + lease_ms < rejection.time_ms:  # That would have expired, too.
        return rejection._replace(write=write)
    return rejection._replace(guard=LATE_STOP, time_ms=time_ms + lease_ms, write=write)


def _check_overrun(trace: Trace, rejection: Rejection, overrun: Overrun, finding: TraceFinding, account: Account) -> None:
    """Report a finding as a violation, as a hazard, or as the effect of a busy machine."""
    excess_ms = overrun.end_ms - OUTPUT_MS - overrun.allowed_ms
    since_ms = rejection.write.time_ms if rejection.write else 0
    delay_ms = measure_delay_ms(trace, rejection.actor, since_ms, overrun.end_ms)
    pending = causes.list_pending(trace, rejection.actor, overrun.allowed_ms)
    if rejection.guard == UNWRITTEN_START:  # The line was read before any write, however late.
        account.findings.append(finding)
    elif overrun.hazard == hazards.RELEASES_FIRST and excess_ms <= 0:
        account.findings.append(_excuse(finding, overrun.hazard))
    elif overrun.hazard and excess_ms <= 0:
        account.findings.append(_excuse(finding._replace(property=ONE_WORKER), overrun.hazard))
    elif excess_ms <= delay_ms:
        account.gaps.append(_report_delay(trace, finding, delay_ms, (finding.property, ONE_LEADER)))
    elif is_saved_by_pings(trace, pending, overrun.allowed_ms):
        account.findings.append(_excuse(finding._replace(property=ONE_WORKER), hazards.NEEDS_PINGS))
    else:
        account.findings.append(finding)


def _describe_overrun(trace: Trace, rejection: Rejection, overrun: Overrun) -> str:
    lock = trace.options.lock
    duration = format_seconds(overrun.end_ms - rejection.time_ms)
    if trace.events[overrun.end].actor != rejection.actor:  # The test has ended first.
        duration = f"at least {duration}"
    if rejection.guard == EARLY_RELEASE:
        return f"{rejection.actor} acts as leader for {duration} after it has released the {lock}"
    if rejection.guard == LATE_STOP:
        return f"{rejection.actor} acts as leader for {duration} after its {lock} has expired"
    start = f"{rejection.actor} becomes leader without a valid {lock}"
    return start if overrun.end_ms - rejection.time_ms <= OUTPUT_MS else f"{start}, and stays so for {duration}"


def _check_overlap(trace: Trace, breaches: Sequence[Span], account: Account) -> None:
    """By the proof, two leaders follow from one of the reported `breaches`, or from a write that no candidate has sent."""
    overlap_ms = measure_overlap_ms(trace)
    if overlap_ms <= OUTPUT_MS:
        return
    message = _describe_overlap(overlap_ms)
    writes = [event for event in trace.events if event.action == "write" and event.actor == ADMIN]
    lease_ms = 1000 * trace.options.timers.lease
    deletions = [Span(write.time_ms, write.time_ms + lease_ms) for write in writes if write.args.record is None]
    if reason := next((finding for finding in account.findings if finding.excuse is None), None):
        account.findings.append(reason._replace(property=ONE_LEADER, message=message, step=None, evidence=(), guard=None))
    elif deletions:
        message = f"{RIVAL} acquires a new {trace.options.lock} while the holder of the deleted one acts as leader"
        finding: TraceFinding = Finding(ONE_WORKER, message, evidence=build_timeline(trace, trace.events[-1].time_ms))
        account.findings.append(_excuse(finding, hazards.DELETED))
    unexplained_ms = measure_overlap_ms(trace, [*breaches, *deletions])
    if unexplained_ms > OUTPUT_MS:
        doubt = f"{_describe_overlap(unexplained_ms)}, within the precision of the records"
        account.gaps.append(Gap(GapKind.UNSETTLED, doubt, (ONE_LEADER,)))


def _describe_overlap(overlap_ms: int) -> str:
    return f"two candidates act as leader for {format_seconds(overlap_ms)}"


def _check_vacancy(trace: Trace, vacancy: Vacancy, account: Account) -> None:
    end_ms = trace.events[-1].time_ms
    cause = causes.explain_vacancy(trace, vacancy)
    if vacancy.has_exited:
        message = f"{vacancy.actor} exits {EXITS_MAX} times without a fault, and never becomes leader"
    else:
        duration = format_seconds(end_ms - vacancy.since_ms)
        message = f"{vacancy.actor} has not become leader in {duration} without any fault or other leader"
    line = trace.locate(len(trace.events) - 1)
    finding: TraceFinding = Finding(LEADS, message, cause.id, (vacancy.actor,), line, build_timeline(trace, end_ms))
    delay_ms = measure_delay_ms(trace, vacancy.actor, vacancy.since_ms, end_ms)
    if vacancy.excess_ms <= delay_ms:
        account.gaps.append(_report_delay(trace, finding, delay_ms, (LEADS,)))
    elif is_saved_by_pings(trace, causes.list_pending(trace, vacancy.actor, end_ms), inf):
        account.findings.append(_excuse(finding, hazards.NEEDS_PINGS))
    else:
        account.findings.append(finding)


def _make_finding(trace: Trace, rejection: Rejection, name: str, message: str, cause: causes.Cause) -> TraceFinding:
    return Finding(name, message, cause.id, (rejection.actor,), trace.locate(rejection.position), guard=rejection.guard)


def _excuse(finding: TraceFinding, hazard: str) -> TraceFinding:
    """Return a finding as a hazard, whose cause hazards.py has already tied to it."""
    excuse = Excuse[Trace](hazard, HAZARDS[hazard], (finding.property,), ALL_RELEASES, lambda _finding, _trace: True)
    return finding._replace(code=hazard, excuse=excuse)


def _report_delay(trace: Trace, finding: TraceFinding, delay_ms: int, names: tuple[str, ...]) -> Gap:
    reason = (
        f"in the test {trace.options.test}, {finding.message}, but the machine was too busy to tell why: "
        f"processes waited {format_seconds(delay_ms)} for a processor"
    )
    return Gap(GapKind.UNSETTLED, reason, names)
