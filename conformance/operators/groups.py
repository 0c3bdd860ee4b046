"""Turns the failed tests of an operator campaign into explanations for the report.

One bug usually fails dozens of tests. The ledger has already grouped those with the same effect, and `cluster_by_cause`
clusters the groups that probably share a root cause. `explain_group` then presents a group by its simplest test: the fault in
words, a timeline of the writes around it, a diff against the fault-free state, and an excerpt of the operator's log.
result.py calls both.
"""

import difflib
from collections.abc import Container, Iterable, Iterator, Sequence
from heapq import merge
from itertools import groupby

from msgspec import UNSET, structs

from kubeproof.conformance.operators.effects import Effect, identify, list_differences, read_signature
from kubeproof.conformance.operators.harness.faults.faults import describe_all
from kubeproof.conformance.operators.harness.inputs import NEEDING_REPAIR, Fault
from kubeproof.conformance.operators.harness.record import OPERATOR, OTHER_PARTY, USER, Denied, Record, RecordedWrite
from kubeproof.conformance.operators.ledger import Entry, Status
from kubeproof.conformance.operators.masks import Difference
from kubeproof.conformance.operators.oracles import UNWATCHED, format_difference_value, format_harmful_denials
from kubeproof.conformance.operators.properties import PROPERTIES
from kubeproof.conformance.operators.states import format_field_path
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.campaign import CampaignEvent, FailureGroup
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.text.english import join_with_and, shortened
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer
from kubeproof.conformance.systems.kubernetes.objects.sentences import Target, compose_sentence, describe_object_change

EVENTS_MAX = 400
"""The most events that are shown of a test. A hot loop has thousands."""
LOG_LINES = 12
DIFF_LINES_MAX = 200


def cluster_by_cause(groups: Iterable[Sequence[Entry]]) -> list[list[Sequence[Entry]]]:
    """Cluster the groups that probably have the same cause. In each cluster, that with the simplest fault comes first."""
    clusters: list[list[Sequence[Entry]]] = []
    for members in groups:
        related = [
            cluster
            for cluster in clusters
            if any(_are_related(find_simplest(members), find_simplest(other)) for other in cluster)
        ]
        # This group connects all related clusters, so they are merged into the first.
        clusters = [cluster for cluster in clusters if cluster not in related[1:]]
        if related:
            related[0] += [*(other for cluster in related[1:] for other in cluster), members]
        else:
            clusters.append([members])
    return clusters


def _are_related(one: Entry, other: Entry) -> bool:
    """Whether two effects have one cause.

    That is so if one is a part of the other, if both show that children are not watched, or if both follow the same kind of
    fault at the same sort of write or watch.
    """
    if not (one.failure and other.failure and one.status is other.status is Status.CONFIRMED):
        return False
    first = one.failure.findings[0]
    second = other.failure.findings[0]
    if first.cause == second.cause == UNWATCHED:
        return True
    if first.property == second.property and (
        first.property not in PROPERTIES
        or read_signature(first) <= read_signature(second)
        or read_signature(second) <= read_signature(first)
    ):
        return True
    sorts = [[*map(_classify_fault, entry.case.faults)] for entry in (one, other)]
    return bool(sorts[0]) and all(sorts[0]) and sorts[0] == sorts[1]


def _classify_fault(fault: Fault) -> tuple[str, ...]:
    """Return the kind of a fault and what it hits, or () if it hits the whole operator."""
    if fault.point:
        return fault.kind, fault.point.verb, fault.point.resource
    return (fault.kind, fault.resource) if fault.resource else ()


def explain_group(members: Sequence[Entry], replay: str, usually_denied: Container[Denied] = ()) -> FailureGroup:
    """Explain the tests that have one effect. `replay` is the command that repeats the simplest of them.

    A request that RBAC also denies without a fault does not explain what a fault has caused.
    """
    first = find_simplest(members)
    assert first.failure
    record = first.failure.record
    finding, *others = _drop_repetitions(first.failure.findings)
    differences = next(filter(None, map(list_differences, (finding, *others))), [])
    events = [*merge_timeline(record)]
    if finding.step is not None and list_differences(finding):  # What follows a wrong state does not explain it.
        events = [event for event in events if event.step <= finding.step]
    start = next((number for number, event in enumerate(events) if event.kind == "fault"), 0)
    log = [event.text for event in events[start:] if event.kind == "log"]
    if not log:
        log = [event.text for event in events if event.kind == "log"]
    return FailureGroup(
        id=identify(finding),
        verdict=decide(account_for_group(members)).verdict,
        property=finding.property,
        effect=finding.message,
        step=finding.step,
        fault=describe_all(first.case.faults, record.kinds, record.title) or None,
        faults=[str(entry.case) for entry in (first, *(member for member in members if member is not first))],
        kinds=[*dict.fromkeys(member.case.kinds for member in members)],
        writes=[
            event.text
            for event in _trim_around_fault([event for event in events if event.kind not in ("log", "stub", "cluster")])
        ],
        diff=[*format_diff(differences, record.confidential)][:DIFF_LINES_MAX],
        also=[other.message for other in others],
        denied=format_harmful_denials(
            request for request in record.denied if not first.case.faults or request not in usually_denied
        ),
        log=log if len(log) <= LOG_LINES else [*log[: LOG_LINES // 2], "...", *log[-LOG_LINES // 2 :]],
        timeline=[*_trim_around_fault(events)],
        replay=replay,
        cause=finding.cause or UNSET,
        advice=finding.advice or UNSET,
        is_hazard=all(each.excuse for each in _list_findings(members)) or UNSET,
    )


def _drop_repetitions(findings: Iterable[Effect]) -> list[Effect]:
    """Keep the first finding of each id. A rule has one for each wrong object in each step."""
    firsts: dict[str, Effect] = {}
    for finding in findings:
        firsts.setdefault(identify(finding), finding)
    return [*firsts.values()]


def account_for_group(members: Sequence[Entry]) -> Account:
    """Return the findings of a group's tests. They are unsettled until the failure of one has recurred."""
    first = find_simplest(members)
    if first.status is not Status.CONFIRMED:
        return Account(gaps=[Gap(GapKind.UNSETTLED, f"the failure of `{first.case}` has not recurred")])
    # A finding that has failed a test has an excuse only if the user has forbidden that.
    return Account(findings=[finding._replace(excuse=None) for finding in _list_findings(members)])


def _list_findings(members: Sequence[Entry]) -> list[Effect]:
    return [finding for member in members if member.failure for finding in member.failure.findings]


def find_simplest(members: Sequence[Entry]) -> Entry:
    """Return the first test of a group whose failure has recurred, or else its first test."""
    return next((member for member in members if member.status is Status.CONFIRMED), members[0])


def merge_timeline(record: Record) -> Iterator[CampaignEvent]:
    """Return all writes, steps, faults and log lines in order. The user's writes appear only as steps."""
    conceal = Concealer(known=record.confidential).conceal
    entries = (
        (entry.position, 0, entry.replica, entry.status, CampaignEvent(entry.step, entry.kind, shortened(conceal(entry.text))))
        for entry in record.timeline
    )
    writes = (
        (position, 1, write.replica, None, describe_write(write, record))
        for position, write in enumerate(record.writes)
        if write.actor != USER
    )
    lanes = [""] * max((entry.replica for entry in record.timeline), default=0)
    for _, _, replica, status, event in merge(entries, writes, key=lambda item: item[:2]):
        if status:
            lanes[replica - 1] = status
        yield structs.replace(event, replica=replica or UNSET, lanes=tuple(lanes)) if record.test.has_rivals else event


def format_diff(differences: Iterable[Difference], confidential: frozenset[str] = frozenset()) -> Iterator[str]:
    """Yield the lines of a diff, with `-` for the fault-free runs and `+` for the test."""
    for name, of_object in groupby(differences, lambda difference: difference.object):
        for number, difference in enumerate(of_object):
            if not difference.path:
                expected = int(difference.expected or 0)
                got = int(difference.got or 0)
                yield f"{'+' if got > expected else '-'} {name}" + (f" ({got}, not {expected})" if max(got, expected) > 1 else "")
                continue
            if not number:
                yield f"  {name}"
            old, new = (
                format_difference_value(difference, value, confidential) for value in (difference.expected, difference.got)
            )
            if difference.original:
                yield f"-   {format_field_path(difference.path)}: <contains {difference.original}, or a part or hash of it>"
                yield f"+   {format_field_path(difference.path)}: <does not contain that value>"
            elif "\n" in old and "\n" in new:
                yield f"    {format_field_path(difference.path)}:"
                lines = [*difflib.unified_diff(old.splitlines(), new.splitlines(), lineterm="", n=1)][2:]
                yield from (f"{line[0]}     {shortened(line[1:])}" for line in lines if not line.startswith("@@"))
            else:
                sides = (("-", old, difference.expected), ("+", new, difference.got))
                yield from (
                    f"{sign}   {format_field_path(difference.path)}: {shortened(text)}"
                    for sign, text, value in sides
                    if value is not None
                )


def describe_write(write: RecordedWrite, record: Record) -> CampaignEvent:
    """Return who has done what to which object."""
    change = describe_object_change(write.old, write.new, known=record.confidential)
    if write.old and not write.new and write.verb in ("update", "patch"):
        finalizers = write.old["metadata"].get("finalizers") or ()
        if finalizers:
            noun = "finalizers" if len(finalizers) > 1 else "finalizer"
            removed = Target(f"the {noun}", f"{join_with_and(finalizers)} from {change.object}, which is then deleted")
            change = change._replace(object=removed)
    change = change._replace(detail="" if write.key.resource == "secrets" else " ".join(change.detail.split()))
    if write.actor == OTHER_PARTY and any(fault.kind in NEEDING_REPAIR for fault in record.test.faults):
        return CampaignEvent(write.step, "fault", compose_sentence(write.actor, [change]))
    if write.actor != OPERATOR:
        return CampaignEvent(write.step, "cluster", compose_sentence(write.actor, [change]))
    text = compose_sentence(record.test.name_replica(write.replica, record.title), [change])
    return CampaignEvent(write.step, OPERATOR, f"{text}; it has observed only a predecessor" if write.hits_newer_uid else text)


def _trim_around_fault(events: Sequence[CampaignEvent]) -> Sequence[CampaignEvent]:
    """Keep at most EVENTS_MAX events: those around the first fault, and the last ones."""
    if len(events) <= EVENTS_MAX:
        return events
    fault = next((number for number, event in enumerate(events) if event.kind == "fault"), 0)
    start = min(max(0, fault - EVENTS_MAX // 4), len(events) - EVENTS_MAX)
    end = start + EVENTS_MAX * 3 // 4
    rest = len(events) - EVENTS_MAX // 4

    def mark_omission(first: int, last: int) -> list[CampaignEvent]:
        return [CampaignEvent(events[first].step, "omitted", f"... {last - first:,} events")] if last > first else []

    return [*mark_omission(0, start), *events[start:end], *mark_omission(end, rest), *events[rest:]]
