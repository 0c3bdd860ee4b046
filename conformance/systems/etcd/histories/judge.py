"""Judges what clients recorded of a store: a verdict for each promise of etcd, whatever the others are."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import chain, islice

from kubeproof.conformance.run.details.check import CheckDetails, ClientOperation
from kubeproof.conformance.run.details.evidence import Evidence
from kubeproof.conformance.run.format import Judged, Violation
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput, Verdict, shortened
from kubeproof.conformance.systems.etcd.histories import linearizable
from kubeproof.conformance.systems.etcd.histories.causality import keys_of_other_writers
from kubeproof.conformance.systems.etcd.histories.describe import described
from kubeproof.conformance.systems.etcd.histories.expiry import find_expiries
from kubeproof.conformance.systems.etcd.histories.explain import Explanation, explain
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, Operation
from kubeproof.conformance.systems.etcd.histories.order import READS, WRITES, Conflict, rank
from kubeproof.conformance.systems.etcd.histories.promises import PROMISES
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.subjects import CAUSAL, LINEARIZABLE, SUBJECTS, Shown, lacking_in, shown_by
from kubeproof.conformance.systems.etcd.histories.timeline import continued, seen_by_watches
from kubeproof.conformance.systems.etcd.histories.watches import Known

MOST_VIOLATIONS = 1_000
"""Of each property."""
MOST_OF_PREFIX = 1_000
"""Operations before a conflict that are in the result, the last ones."""


def judge(recording: Recording, limits: Limits) -> Judged:
    """Judge a recording. Raises InvalidInput if it does not show the store from its beginning on."""
    _require_beginning(recording)
    seen = seen_by_watches(recording.watches)
    found = linearizable.judge(recording.operations, seen, recording.begin, limits)
    explanation = None
    if found.conflict is not None:
        explanation = explain(found.conflict, recording.operations, limits, can_expire=bool(recording.begin.expiring))
    unanswered = {each.place // 2 for each in found.order if each.changes and each.operation.end == NEVER}
    timeline = recording.log or continued(found.order, seen, recording.watches)
    expired = [*find_expiries(found.order, timeline)] if recording.renewals else []
    uncertain = keys_of_other_writers(recording) if found.order and timeline.guessed_between(1, NEVER) else None
    known = Known(timeline, recording.unique_revisions, expired, unanswered, recording.compacted, uncertain, found.order)
    responses = sum(len(each.responses or ()) for each in recording.watches)
    events = len(recording.operations) + len(recording.stale_reads) + responses
    return judged(recording, found, explanation, known, shown_by(recording, known), limits)._replace(events=events)


def judged(
    recording: Recording,
    found: linearizable.Linearizability,
    explanation: Explanation | None,
    known: Known,
    shown: Shown,
    limits: Limits,
) -> Judged:
    """The verdict on each promise. One that nothing in the recording could have broken is not judged."""
    is_ordered = found.verdict is Verdict.HOLDS
    lacking = lacking_in(recording, shown, is_ordered=is_ordered)
    # A legal order has monotone revisions. Without one, causality would blame correct responses for a wrong answer.
    skipped = {*recording.lacking, *recording.confirmed, "revision_monotone" if is_ordered else CAUSAL}
    if not shown.past_reads:
        skipped.add("serializable_revision")
    properties = {LINEARIZABLE: found.verdict}
    not_judged = {}
    if is_ordered and LINEARIZABLE in lacking:
        properties = {}
        not_judged = {LINEARIZABLE: lacking[LINEARIZABLE]}
    violations = []
    details = CheckDetails()
    if found.conflict is not None and explanation is not None:
        violations.append(_conflict(recording, found.conflict, explanation.core))
        details.core = [_shown(recording, each) for each in explanation.core]
        details.legal_prefix = [described(each) for each in explanation.prefix[-MOST_OF_PREFIX:]]
    for name in (each for each in SUBJECTS if each != LINEARIZABLE):
        limits.check()
        checked = PROMISES[name](recording, known) if name in PROMISES and name not in skipped else ()
        broken = [*islice(chain(recording.compared.get(name, ()), checked), MOST_VIOLATIONS)]
        if not broken and name in lacking:
            not_judged[name] = lacking[name]
            continue
        properties[name] = Verdict.VIOLATED if broken else Verdict.HOLDS
        violations += [Violation(name, each.reason, [Evidence(*recording.place(each.item), each.reason)]) for each in broken]
    remark = "; ".join(filter(None, (found.limit, recording.remark)))
    return Judged(0, properties, violations, remark=remark, details=details, not_judged=not_judged)


def _require_beginning(recording: Recording) -> None:
    """Raise InvalidInput if the first answers are of a store that others have written before."""
    answered = [each for each in recording.operations if each.end != NEVER and each.answer.revision > 0]
    unknown = len(recording.operations) - len(answered)
    if answered and not recording.begin.is_shared:
        lowest = min(each.answer.revision for each in answered)
        first = min((each for each in answered if each.answer.revision == lowest), key=rank)
        if first.answer.revision - (rank(first) != READS) > recording.begin.revision + unknown:
            path, line = recording.place(first)
            raise InvalidInput(path, line, f"expected a history of a new store, its first revision is {first.answer.revision}")


def _conflict(recording: Recording, conflict: Conflict, core: Sequence[Operation]) -> Violation:
    """The violation, with the operation that has no place, the one that excludes it, and what else is needed for that."""
    others = (
        [conflict.other]
        if conflict.other
        else [each for each in recording.operations if each.answer.revision == conflict.revision and rank(each) == WRITES]
    )
    shown = {id(each): each for each in (conflict.operation, *others[:1], *reversed(core))}
    evidence = [Evidence(*recording.place(each), described(each)) for each in shown.values()]
    return Violation(LINEARIZABLE, shortened(f"{described(conflict.operation)}: {conflict}"), evidence)


def _shown(recording: Recording, operation: Operation) -> ClientOperation:
    """An operation with its time, for results."""
    text = shortened(described(operation))
    line = recording.place(operation)[1]
    return ClientOperation(str(operation.client), text, operation.call, operation.end, line)
