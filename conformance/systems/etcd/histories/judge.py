"""The entry point for checking a client history of etcd: it accounts for each of etcd's guarantees separately.

It first checks linearizability (linearizable.py). If the revisions in the headers allow no order, it tries again with those that
the keys show (positions.py), and the wrong headers become violations of their own (headers.py). It then reconstructs the state of
the store at every revision (timeline.py), and checks the other guarantees against that (promises.py), even if one is already
violated. A guarantee that nothing in the history could have violated is reported as not checked (subjects.py).

Each violation has a kind and the sort of its operation, by which a user can accept it. A conflict has none, since it may
hide others. In a Run, the independent ones are found, too (conflicts.py), and each finding names its member and the fault before
it (circumstances.py). `kubeproof check`, `conform store` and the simulation of etcd call this.
"""

from collections.abc import Iterable, Sequence
from itertools import chain, islice
from typing import cast

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.reading.format import CheckedTrace, TraceFinding
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.check import CheckDetails, ClientOperation
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.findings import Finding, apply_excuses
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.acceptance import is_accepting, select_examples
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.etcd.histories import linearizable, order
from kubeproof.conformance.systems.etcd.histories.causality import find_uncertain_keys, list_observations
from kubeproof.conformance.systems.etcd.histories.circumstances import add_circumstances
from kubeproof.conformance.systems.etcd.histories.conflicts import Conflicts, find_conflicts
from kubeproof.conformance.systems.etcd.histories.deposed import list_excuses
from kubeproof.conformance.systems.etcd.histories.describe import classify_operation, describe_operation
from kubeproof.conformance.systems.etcd.histories.expiry import find_expiries
from kubeproof.conformance.systems.etcd.histories.explain import Explanation, explain
from kubeproof.conformance.systems.etcd.histories.headers import compare_with_earlier, describe_moves
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, Operation
from kubeproof.conformance.systems.etcd.histories.order import READS, WRITES, Conflict, rank
from kubeproof.conformance.systems.etcd.histories.placements import Move
from kubeproof.conformance.systems.etcd.histories.positions import apply_move, find_moves
from kubeproof.conformance.systems.etcd.histories.promises import GUARANTEES
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.subjects import (
    CAUSAL,
    HEADER_REVISION,
    LEASE_KEPT,
    LINEARIZABLE,
    MEMBERS_RUN,
    MONOTONE,
    SUBJECTS,
    Coverage,
    find_unchecked_guarantees,
    measure_coverage,
)
from kubeproof.conformance.systems.etcd.histories.timeline import build_timeline, collect_watch_evidence
from kubeproof.conformance.systems.etcd.histories.tombstones import find_tombstones
from kubeproof.conformance.systems.etcd.histories.watches import Absence, Broken, Known
from kubeproof.conformance.systems.etcd.histories.wide_keys import reject_wide_keys

MOST_VIOLATIONS = 1_000
"""The maximum number of reported violations of each property."""
MOST_OF_PREFIX = 1_000
"""The maximum number of operations before a conflict that the result lists."""


def judge(recording: Recording, limits: Limits) -> CheckedTrace:
    """Check a history. Raises InvalidInput if it does not cover the store from its start."""
    require_new_store(recording)
    evidence = collect_watch_evidence(recording.watches)
    if tombstones := [*find_tombstones(recording.operations, evidence)]:
        compared = {**recording.compared, LINEARIZABLE: [broken for broken, _, _ in tombstones]}
        recording = _correct(recording, [(operation, copy) for _, operation, copy in tombstones])._replace(compared=compared)
    linearizability = linearizable.check_linearizability(recording.operations, evidence, recording.begin, limits)
    # A search that has merely ended early is no reason to doubt a header.
    is_refuted = linearizability.conflict or (linearizability.limit and any(compare_with_earlier(recording)))
    recorded = recording
    if is_refuted and (moves := _find_wrong_headers(recording, evidence, limits)):
        recording, linearizability = _check_with_moves(recording, moves, evidence, limits) or (recording, linearizability)
    conflicts = Conflicts(())
    if linearizability.conflict is not None and recording.members:
        # The responses whose headers were corrected are findings of their own.
        corrected = {*map(id, recorded.operations)} - {*map(id, recording.operations)}
        conflicts = find_conflicts(recorded, corrected, linearizability.conflict, evidence, limits)
        linearizability = linearizability._replace(conflict=conflicts.found[0])
    explanation = None
    if linearizability.conflict is not None:
        explanation = explain(linearizability.conflict, recording.operations, limits, can_expire=bool(recording.begin.expiring))
    unanswered = {entry.place // 2 for entry in linearizability.order if entry.changes and entry.operation.end == NEVER}
    timeline = recording.log or build_timeline(linearizability.order, evidence, recording.watches)
    expired = [*find_expiries(linearizability.order, timeline)] if recording.renewals else []
    uncertain = find_uncertain_keys(recording) if linearizability.order and timeline.list_guessed(1, NEVER) else None
    known = Known(
        timeline, recording.unique_revisions, expired, unanswered, recording.compacted, uncertain, linearizability.order
    )
    responses = sum(len(watch.responses or ()) for watch in recording.watches)
    events = len(recording.operations) + len(recording.stale_reads) + responses + len(recording.compared.get(MEMBERS_RUN, ()))
    checked = check_guarantees(recording, linearizability, explanation, known, measure_coverage(recording, known), limits)
    account = checked.account
    account.findings += [_report_conflict(recording, conflict, ()) for conflict in conflicts.found[1:]]
    if conflicts.limit:
        account.gaps.append(conflicts.limit.make_gap((LINEARIZABLE,)))
    if account.findings and recording.members:
        account.findings.sort(key=lambda finding: (finding.property != MEMBERS_RUN, finding.property != LINEARIZABLE))
        conflict_line = conflicts.found[0].operation.end if conflicts.found else None
        account.findings = [*add_circumstances(recorded, cast("list[TraceFinding]", account.findings), conflict_line)]
    reject_wide_keys(account.findings)
    return checked._replace(events=events)


def _find_wrong_headers(recording: Recording, evidence: order.Evidence, limits: Limits) -> Sequence[Move]:
    sightings = ((time, revision) for _, revision, time in list_observations(recording))
    try:
        moves = find_moves(recording.operations, evidence, sightings, recording.begin, limits)
    except LimitReached:
        return ()
    return moves if any(move.is_explained for move in moves) else ()


def _check_with_moves(
    recording: Recording, moves: Sequence[Move], evidence: order.Evidence, limits: Limits
) -> tuple[Recording, linearizable.Linearizability] | None:
    """Return the history with corrected headers, which keeps the violations of the recorded ones, and its linearizability.

    Return None if it has a conflict about a corrected revision, which the user would not find in the recording.
    """
    copies = [(move.operation, apply_move(move)) for move in moves]
    corrected = _correct(recording, copies)
    linearizability = linearizable.check_linearizability(corrected.operations, evidence, recording.begin, limits)
    if conflict := linearizability.conflict:
        blamed = (copy for _, copy in copies if copy is conflict.operation or copy is conflict.other)
        if any(conflict.other or rank(copy) == WRITES for copy in blamed):
            return None
    compared = dict(recording.compared)
    if falls := [*compare_with_earlier(recording)]:
        compared[MONOTONE] = falls
    if conflict is None:  # Otherwise it is only a guess which headers are wrong.
        compared[HEADER_REVISION] = [*describe_moves(recording, moves), *compared.get(HEADER_REVISION, ())]
    return corrected._replace(compared=compared, confirmed=(*recording.confirmed, MONOTONE)), linearizability


def _correct(recording: Recording, corrections: Sequence[tuple[Operation, Operation]]) -> Recording:
    """Return the history in which some operations are replaced by copies, which have the same places."""
    copies = {id(operation): copy for operation, copy in corrections}
    places = {id(copy): recording.place(operation) for operation, copy in corrections}
    return recording._replace(
        operations=[copies.get(id(operation), operation) for operation in recording.operations],
        place=lambda item: places.get(id(item)) or recording.place(item),
    )


def check_guarantees(
    recording: Recording,
    linearizability: linearizable.Linearizability,
    explanation: Explanation | None,
    known: Known,
    coverage: Coverage,
    limits: Limits,
) -> CheckedTrace:
    """Check the other guarantees, given the result for linearizability, and return the account of all."""
    is_ordered = linearizability.is_ordered
    lacking = find_unchecked_guarantees(recording, coverage, is_ordered=is_ordered)
    # A legal order has monotone revisions. Without one, causality would blame correct responses for a wrong one.
    skipped = {*recording.lacking, *recording.confirmed, MONOTONE if is_ordered else CAUSAL}
    if not coverage.past_reads:
        skipped.add("serializable_revision")
    account = Account(outside={name: lacking[name] for name in SUBJECTS if name in lacking})
    details = CheckDetails()
    if linearizability.conflict is not None:
        assert explanation is not None
        account.findings.append(_report_conflict(recording, linearizability.conflict, explanation.core))
        details.core = [_report_operation(recording, operation) for operation in explanation.core]
        details.legal_prefix = [describe_operation(operation) for operation in explanation.prefix[-MOST_OF_PREFIX:]]
    account.findings += [_report_violation(recording, LINEARIZABLE, each) for each in recording.compared.get(LINEARIZABLE, ())]
    if linearizability.limit:
        account.gaps.append(Gap(GapKind.LIMIT, linearizability.limit, (LINEARIZABLE,)))
    else:
        account.checked.append(LINEARIZABLE)
    for name in SUBJECTS:
        if name == LINEARIZABLE:
            continue
        try:
            limits.check()
        except LimitReached as limit:
            account.gaps.append(limit.make_gap((name,)))
            continue
        checked = GUARANTEES[name](recording, known) if name in GUARANTEES and name not in skipped else ()
        violations = chain(recording.compared.get(name, ()), checked)
        if name == LEASE_KEPT:
            findings = _report_early_expiries(recording, violations)
        else:
            # Accepted violations must not use up the room of a new one.
            first = islice(violations, None if is_accepting() else MOST_VIOLATIONS)
            findings = [_report_violation(recording, name, each) for each in first]
        account.findings += select_examples(findings, MOST_VIOLATIONS)
        account.checked.append(name)
    account.checked = [name for name in account.checked if name not in lacking]
    account.gaps += recording.unread
    return CheckedTrace(0, account, remarks=[recording.remark], details=details)


def require_new_store(recording: Recording) -> None:
    """Raise InvalidInput if the first revision is too high for the recorded requests to have reached it."""
    answered = [op for op in recording.operations if op.end != NEVER and op.answer.revision > 0]
    unknown = len(recording.operations) - len(answered)
    if answered and not recording.begin.is_shared:
        lowest = min(op.answer.revision for op in answered)
        first = min((op for op in answered if op.answer.revision == lowest), key=rank)
        revision_before = lowest if rank(first) == READS else lowest - 1
        if revision_before > recording.begin.revision + unknown:
            path, line = recording.place(first)
            raise InvalidInput(path, line, f"expected a history of a new store, its first revision is {first.answer.revision}")


def _report_violation(recording: Recording, name: str, broken: Broken) -> TraceFinding:
    item, reason, kind, operation, _ = broken
    place = recording.place(item)
    operation = item if isinstance(item, Operation) else operation
    # A falling revision is also a violation of `header_revision`, which tells the operations apart.
    sort = classify_operation(operation) if operation and name != MONOTONE else ""
    return Finding(name, reason, kind, (place,), evidence=[Evidence(*place, reason)], variant=sort)


def _report_early_expiries(recording: Recording, violations: Iterable[Broken]) -> list[TraceFinding]:
    """Return the findings of `lease_kept`. Those that a known bug explains come last, so that they crowd out no other."""
    early = [(broken, cast("Absence", broken.absence)) for broken in violations]
    excuses = list_excuses(recording, [absence for _, absence in early])
    findings = [
        apply_excuses(_report_violation(recording, LEASE_KEPT, broken), excuses, None, absence) for broken, absence in early
    ]
    return sorted(findings, key=lambda finding: finding.excuse is not None)


def _report_conflict(recording: Recording, conflict: Conflict, core: Sequence[Operation]) -> TraceFinding:
    """Return the violation, whose evidence is the wrong operation, the one that excludes it, and the rest of the core."""
    if conflict.other:
        others = [conflict.other]
    else:
        others = [op for op in recording.operations if op.answer.revision == conflict.revision and rank(op) == WRITES]
        # A revision may have been made several times, and the last write before the response is the one that it contradicts.
        others = [op for op in others if op.call <= conflict.operation.end][-1:] or others
    involved = {id(op): op for op in (conflict.operation, *others[:1], *reversed(core))}
    evidence = [Evidence(*recording.place(op), describe_operation(op)) for op in involved.values()]
    reason = shortened(f"{describe_operation(conflict.operation)}: {conflict}")
    return Finding(
        LINEARIZABLE,
        reason,
        objects=(recording.place(conflict.operation),),
        evidence=evidence,
        sentence=f"{describe_operation(conflict.operation)} cannot be linearized",
        cause=shortened(str(conflict)),
    )


def _report_operation(recording: Recording, operation: Operation) -> ClientOperation:
    """Return an operation with its times, for the details of a result."""
    text = shortened(describe_operation(operation))
    line = recording.place(operation)[1]
    return ClientOperation(str(operation.client), text, operation.call, operation.end, line)
