"""Explains a group of failed tests by its simplest one: what happened, what differs, and what the operator has logged."""

from __future__ import annotations

import difflib
from collections.abc import Iterable, Iterator, Sequence
from heapq import merge
from itertools import groupby

from kubeproof.conformance.operators.harness.faults import describe
from kubeproof.conformance.operators.harness.inputs import Fault
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, Record, RecordedWrite
from kubeproof.conformance.operators.ledger import Entry, Status
from kubeproof.conformance.operators.masks import Difference
from kubeproof.conformance.operators.oracles import request_of, value_of
from kubeproof.conformance.operators.states import shown
from kubeproof.conformance.run.details.campaign import CampaignEvent, FailureGroup
from kubeproof.conformance.run.verdict import Verdict, shortened
from kubeproof.conformance.systems.kubernetes.objects.confidential import DATA, Concealer
from kubeproof.conformance.systems.kubernetes.objects.sentences import listed, of_change, sentence

EVENTS_MAX = 400
"""A hot loop has thousands."""
LOG_LINES = 12
DIFF_LINES_MAX = 200


def by_cause(groups: Iterable[Sequence[Entry]]) -> list[list[Sequence[Entry]]]:
    """Put together the effects that probably have one cause, each time with that of the simplest fault first."""
    found: list[list[Sequence[Entry]]] = []
    for members in groups:
        alike = [each for each in found if any(_are_related(simplest(members), simplest(other)) for other in each)]
        found = [each for each in found if each not in alike[1:]]
        if alike:
            alike[0] += [*(other for each in alike[1:] for other in each), members]
        else:
            found.append([members])
    return found


def _are_related(one: Entry, other: Entry) -> bool:
    """Whether one effect is a part of the other, or both follow the same kind of fault at the same sort of write or watch."""
    if not (one.failure and other.failure and one.status is other.status is Status.CONFIRMED):
        return False
    first = one.failure.findings[0]
    second = other.failure.findings[0]
    if first.property == second.property and (first.signature <= second.signature or second.signature <= first.signature):
        return True
    sorts = [[*map(_sort_of, each.case.faults)] for each in (one, other)]
    return bool(sorts[0]) and all(sorts[0]) and sorts[0] == sorts[1]


def _sort_of(fault: Fault) -> tuple[str, ...]:
    """The kind of a fault and what it hits; nothing if it hits the whole operator."""
    if fault.point:
        return fault.kind, fault.point.verb, fault.point.resource
    return (fault.kind, fault.resource) if fault.resource else ()


def explained(members: Sequence[Entry], replay: str) -> FailureGroup:
    """The tests with one effect, as results have them."""
    first = simplest(members)
    assert first.failure
    record, _, (finding, *others) = first.failure
    differences = next((each.differences for each in (finding, *others) if each.differences), ())
    events = [each for each in timeline(record) if finding.step is None or each.step <= finding.step or not finding.differences]
    start = next((number for number, each in enumerate(events) if each.kind == "fault"), 0)
    log = [each.text for each in events[start:] if each.kind == "log"] or [each.text for each in events if each.kind == "log"]
    return FailureGroup(
        id=finding.id,
        verdict=Verdict.VIOLATED if first.status is Status.CONFIRMED else Verdict.UNKNOWN,
        property=finding.property,
        effect=finding.effect,
        step=finding.step,
        fault=", then ".join(describe(each, record.kinds, record.title) for each in first.case.faults) or None,
        faults=[str(each.case) for each in (first, *(each for each in members if each is not first))],
        kinds=[*dict.fromkeys(each.case.kinds for each in members)],
        writes=[each.text for each in _around_fault([each for each in events if each.kind not in ("log", "stub", "cluster")])],
        diff=[*diff(differences)][:DIFF_LINES_MAX],
        also=[each.effect for each in others],
        denied=sorted({*map(request_of, record.denied)}),
        log=log if len(log) <= LOG_LINES else [*log[: LOG_LINES // 2], "...", *log[-LOG_LINES // 2 :]],
        timeline=[*_around_fault(events)],
        replay=replay,
    )


def simplest(members: Sequence[Entry]) -> Entry:
    """The first test of a group whose failure has recurred, or else the first."""
    return next((each for each in members if each.status is Status.CONFIRMED), members[0])


def timeline(record: Record) -> Iterator[CampaignEvent]:
    """All writes, steps, faults and lines of the log, in their order. The writes of the user are the steps."""
    entries = ((each.position, 0, CampaignEvent(each.step, each.kind, shortened(each.text))) for each in record.timeline)
    writes = ((position, 1, describe_write(each, record)) for position, each in enumerate(record.writes) if each.actor != USER)
    return (event for _, _, event in merge(entries, writes, key=lambda each: each[:2]))


def diff(differences: Iterable[Difference]) -> Iterator[str]:
    """The differences as the lines of a diff: `-` is what fault-free runs have, `+` what the test has."""
    for name, of_object in groupby(differences, lambda each: each.object):
        for number, each in enumerate(of_object):
            if not each.path:
                expected = int(each.expected or 0)
                got = int(each.got or 0)
                yield f"{'+' if got > expected else '-'} {name}" + (f" ({got}, not {expected})" if max(got, expected) > 1 else "")
                continue
            if not number:
                yield f"  {name}"
            old, new = (value_of(each, value) for value in (each.expected, each.got))
            if each.original:
                yield f"-   {shown(each.path)}: <agrees with {each.original}>"
                yield f"+   {shown(each.path)}: <another value>"
            elif "\n" in old and "\n" in new:
                yield f"    {shown(each.path)}:"
                lines = [*difflib.unified_diff(old.splitlines(), new.splitlines(), lineterm="", n=1)][2:]
                yield from (f"{line[0]}     {shortened(line[1:])}" for line in lines if not line.startswith("@@"))
            else:
                sides = (("-", old, each.expected), ("+", new, each.got))
                yield from (f"{sign}   {shown(each.path)}: {shortened(text)}" for sign, text, value in sides if value is not None)


def describe_write(write: RecordedWrite, record: Record) -> CampaignEvent:
    """Return who has done what to which object."""
    # What an operator writes into a ConfigMap is often the finding. The details of a Secret are omitted below.
    concealer = Concealer(is_needed=lambda field: field[0] in DATA)
    change = of_change(write.old and concealer.conceal(write.old), write.new and concealer.conceal(write.new))
    if write.old and not write.new and write.verb in ("update", "patch"):
        finalizers = write.old["metadata"].get("finalizers") or ()
        what = f"the finalizer{'s' * (len(finalizers) > 1)} {listed(finalizers)} from {change.object}, which is then deleted"
        change = change._replace(object=what) if finalizers else change
    change = change._replace(detail="" if write.key.resource == "secrets" else " ".join(change.detail.split()))
    if write.actor != OPERATOR:
        return CampaignEvent(write.step, "cluster", sentence(write.actor, [change]))
    text = sentence(record.test.actor(write.replica, record.title), [change])
    return CampaignEvent(write.step, OPERATOR, f"{text}; it has observed only a predecessor" if write.hits_newer_uid else text)


def _around_fault(events: Sequence[CampaignEvent]) -> Sequence[CampaignEvent]:
    """At most EVENTS_MAX events: those around the first fault, and the last ones."""
    if len(events) <= EVENTS_MAX:
        return events
    fault = next((number for number, each in enumerate(events) if each.kind == "fault"), 0)
    start = min(max(0, fault - EVENTS_MAX // 4), len(events) - EVENTS_MAX)
    end = start + EVENTS_MAX * 3 // 4
    rest = len(events) - EVENTS_MAX // 4

    def omitted(first: int, last: int) -> list[CampaignEvent]:
        return [CampaignEvent(events[first].step, "omitted", f"... {last - first:,} events")] if last > first else []

    return [*omitted(0, start), *events[start:end], *omitted(end, rest), *events[rest:]]
