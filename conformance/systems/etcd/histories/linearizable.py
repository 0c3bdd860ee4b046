"""Whether the operations of etcd's clients are linearizable.

An order is derived from the revisions, with the help of watches or the log. If that fails, the answers may contradict each other
whatever the requests without an answer have done, which is a proof; else the search is repeated without that help, which may be
wrong itself.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.systems.etcd.histories.compactions import wrong_compaction
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, Answer, Operation
from kubeproof.conformance.systems.etcd.histories.order import Begin, Conflict, Evidence, Taken, Undecided, order_of
from kubeproof.conformance.systems.etcd.histories.possible import contradiction


class Linearizability(NamedTuple):
    """`holds` with the order, `violated` with the operation whose answer no order allows, or `unknown` with the limit."""

    verdict: Verdict
    order: Sequence[Taken] = ()
    conflict: Conflict | None = None
    limit: str = ""


def judge(operations: Sequence[Operation], evidence: Evidence, begin: Begin, limits: Limits) -> Linearizability:
    """Judge all operations but reads that may be stale. Unanswered ones end at NEVER."""
    try:
        return _judge(operations, evidence, begin, limits)
    except Conflict as conflict:
        return Linearizability(Verdict.VIOLATED, conflict=conflict)
    except (Undecided, LimitReached) as limit:
        return Linearizability(Verdict.UNKNOWN, limit=str(limit))


def _judge(operations: Sequence[Operation], evidence: Evidence, begin: Begin, limits: Limits) -> Linearizability:
    answered = [each for each in operations if each.end != NEVER and each.answer.revision > 0]
    unknown = [each for each in operations if each.end == NEVER and not (each.request.range or each.request.compact)]
    compactions = [each for each in operations if each.request.compact]
    if wrong := wrong_compaction(compactions, answered, limits):
        raise Conflict("no order of the compactions allows this response", wrong.stuck, core=wrong.core, prefix=wrong.prefix)
    shown = _shown_by_compactions(compactions, max((each.answer.revision for each in answered), default=1))
    answered += [operation for operation, _ in shown]
    try:
        return _ordered(answered, unknown, evidence, begin, limits)
    except Conflict as conflict:
        recorded = {id(operation): compaction for operation, compaction in shown}
        conflict.operation = recorded.get(id(conflict.operation), conflict.operation)
        conflict.other = recorded.get(id(conflict.other), conflict.other)
        raise


def _ordered(
    answered: Sequence[Operation], unknown: Sequence[Operation], evidence: Evidence, begin: Begin, limits: Limits
) -> Linearizability:
    try:
        return Linearizability(Verdict.HOLDS, order_of(answered, unknown, evidence, begin, limits))
    except (Conflict, Undecided):
        if not (begin.is_shared or begin.expiring) and (certain := contradiction(answered, unknown, limits)):
            raise certain from None
        return Linearizability(Verdict.HOLDS, order_of(answered, unknown, {}, begin, limits))


def _shown_by_compactions(compactions: Sequence[Operation], last: int) -> list[tuple[Operation, Operation]]:
    """Compactions at revisions that no other answer shows: each with this as its answer, and as it was recorded."""
    return [
        (Operation(each.request, each.call, Answer(revision=each.request.compact.revision), each.end, each.client), each)
        for each in compactions
        if each.request.compact and each.request.compact.revision > last and each.end != NEVER and not each.answer.client_error
    ]
