"""Has the reference explain each write of a real component in one test, for `kubeproof conform`.

The engine is that of `kubeproof check` (kubernetes/write_validation/). Each write that it does not explain is listed as a
difference. It also violates `writes_are_explained` if it is proven wrong, with or without a fault. If the search for a cache was
cut off, the result is `unknown`. Other doubts, such as a write that was rejected, only keep that property from holding.

A cache may be as old as the test, so that no verdict depends on the speed of the machine. The rules check that caches advance,
and that no write is left out.

For an unsupported release, the only violation is a patch that gives a field another value than the same patch of the reference
does. Descriptive fields, such as annotations, never count. If a flag concerns the sender of a wrong write (flags.py), the result
is `unknown` instead, unless `--accepted` lists the difference.
"""

import re
from collections.abc import Callable, Collection, Sequence

from kubeproof.conformance.conform.components import VERSION
from kubeproof.conformance.conform.flags import find_concerning_flags
from kubeproof.conformance.operators.harness.record import Key, Record, RuleFinding, Witness
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.writes import Served
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Deviation, Status
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, Settings
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import matters
from kubeproof.conformance.systems.kubernetes.write_validation.engine import explain_writes
from kubeproof.conformance.systems.kubernetes.write_validation.journal import list_calls
from kubeproof.conformance.systems.kubernetes.write_validation.wording import describe_deviation, name_fields
from kubeproof.impl.release import Release

EXPLAINED = "writes_are_explained"
OTHER_WRITES = "other_writes_are_explained"
NOT_MODELLED = "the reference does not model this release"


def explain_record(
    record: Record,
    release: Release,
    custom: Collection[str],
    command: Sequence[str] = (),
    *,
    is_modelled: bool,
    is_accepted: Callable[[RuleFinding], bool] = lambda _: False,
) -> tuple[Record, list[str]]:
    """Return the record with the findings and gaps of its writes, and a sentence for each difference.

    A component `is_modelled` if it is of that release. The `command` is the user's, without the flags of the harness.
    """
    calls = list_calls(record.journal, release)
    own = [call for call in calls if call.sender]
    if not own:
        return record, []
    lag_s = own[-1].ended - record.started_at + Settings().lag_s
    account = explain_writes(calls, Settings(lag_s, lag_s, is_complete=True, custom=custom))
    deviations = [deviation for deviation in account.deviations if deviation.status is not Status.MISSING]
    if _is_upgrade(record):
        # The first process is the older program. What it has left, such as the hashes of revisions, is of its release.
        older = {call.place for call in own if call.process == "1"}
        deviations = [deviation for deviation in deviations if deviation.place not in older]
        is_modelled = False
    if not is_modelled:
        patches = {call.place for call in own if call.method == "PATCH"}
        deviations = [_allow_for_features(deviation, patches) for deviation in deviations]
    sentences = [_mask_names(describe_deviation(deviation), calls) for deviation in deviations]
    by_place = {call.place: call for call in own}
    findings = []
    undecided = []
    gaps = []
    for deviation, sentence in zip(deviations, sentences, strict=True):
        if deviation.gap:
            undecided.append(Gap(deviation.gap.kind, f"{sentence} ({deviation.gap.reason})", (EXPLAINED,)))
            continue
        finding = _locate(deviation, by_place[deviation.place], record)
        flags = find_concerning_flags(command, [deviation.controller])
        if flags and not is_accepted(finding):
            reason = f"the reference does not model {join_with_and(flags)}; if this is intended, give --custom-controller"
            gaps.append(Gap(GapKind.UNREAD, f"{sentence} ({reason})", (EXPLAINED,)))
        else:
            findings.append(finding)
    gaps += [gap for gap in undecided if gap.kind is GapKind.LIMIT]
    gaps += [Gap(GapKind.UNREAD, problem, (EXPLAINED,)) for problem in account.invalid.values()]
    record = record._replace(rule_findings=(*record.rule_findings, *findings), gaps=(*record.gaps, *gaps[:1]))
    if undecided and not findings:
        record = record._replace(unchecked_rules={**record.unchecked_rules, EXPLAINED: undecided[0].reason})
    if any(status is not Status.EXEMPT for _, status in account.counts):
        record = record._replace(checked_rules=record.checked_rules | {EXPLAINED})
    return record, [*dict.fromkeys(sentences)]


def _locate(deviation: Deviation, call: Call, record: Record) -> RuleFinding:
    """Return the finding of a wrong request, with the write that it has caused to its object, if any."""
    served = record.journal[call.place]
    assert isinstance(served, Served)
    group = call.resource.group_version.removeprefix("/api/").removeprefix("/apis/").rpartition("/")[0]
    key = Key(f"{call.resource.plural}.{group}".removesuffix("."), *call.key)
    witness = Witness(served.position)
    for position in range(max(0, served.position - served.changes), served.position):
        write = record.writes[position]
        if write.key == key and (value := write.new or write.old):
            witness = Witness(position, write, (value,))
            break
    variant = " ".join([deviation.controller, *name_fields(deviation)])
    return RuleFinding(EXPLAINED, describe_deviation(deviation), call.method, (key,), served.step, (witness,), variant=variant)


def _is_upgrade(record: Record) -> bool:
    """Whether two programs have run, by the fault of that name or because the user's command starts different versions."""
    lines = [entry.text for entry in record.timeline if entry.kind == "log"]
    versions = {found[1] for found in map(VERSION.search, lines) if found}
    return len(versions) > 1 or any(fault.kind == "upgrade" for fault in record.test.faults)


def _allow_for_features(deviation: Deviation, patches: set[int]) -> Deviation:
    """Other releases add, omit and reorder writes and fields. None lets the same patch give a field another value."""
    contradictions = tuple(
        difference
        for difference in deviation.differences
        if matters(difference) and None not in (difference.logged, difference.reference)
    )
    if contradictions and deviation.place in patches and deviation.request == deviation.reference:
        return deviation._replace(differences=contradictions)
    return deviation._replace(gap=Gap(GapKind.UNREAD, NOT_MODELLED))


def _mask_names(sentence: str, calls: Sequence[Call]) -> str:
    """Mask generated names and the minutes in those of CronJobs' Jobs, so that other tests have the same sentence."""
    for call in calls:
        if call.method == "POST" and (prefix := at(call.response, "metadata", "generateName")):
            sentence = sentence.replace(call.key.name, f"{prefix}*")
    return re.sub(r"-\d{8}\b", "-*", sentence)
