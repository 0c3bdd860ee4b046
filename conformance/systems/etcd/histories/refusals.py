"""Checks that etcd's errors about revisions have a cause (`error_justified`).

A read may be rejected as "compacted", and a watch canceled for that reason, only if a client has compacted the store beyond the
requested revision. A read may be rejected as "a future revision" only if the store may not have reached it. The reader of Runs
(run.py) calls this if all clients of the store were recorded.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.etcd.histories.compactions import RevisionBounds
from kubeproof.conformance.systems.etcd.histories.operations import COMPACTED, NEVER, Compact, Operation
from kubeproof.conformance.systems.etcd.histories.watches import Broken
from kubeproof.conformance.systems.etcd.histories.watching import Response


class Cancellation(NamedTuple):
    """The response that ends a watch from the revision `start` on, because the store is compacted at a revision."""

    response: Response
    time: int
    start: int
    revision: int


def find_highest_compaction(operations: Sequence[Operation], time: int = NEVER) -> int:
    """Return the highest revision at which a client may have compacted the store by some time."""
    sent = (operation for operation in operations if operation.call <= time and not operation.answer.client_error)
    return max((operation.request.compact.revision for operation in sent if operation.request.compact), default=0)


def find_unjustified_errors(
    rejected: Sequence[Operation], canceled: Sequence[Cancellation], operations: Sequence[Operation]
) -> Iterator[Broken]:
    """Yield the reads that were `rejected` and the watches that were `canceled` without a cause among the operations.

    The error of a read is COMPACTED or FUTURE.
    """
    compactions = [op for op in operations if op.request.compact]
    revisions = RevisionBounds.from_operations([op for op in operations if op.end != NEVER and op.answer.revision > 0])
    for op in rejected:
        request = op.request
        ranges = [step.range for step in request.txn.iter_steps()] if request.txn else [request.range]
        past = [wanted for wanted in ranges if wanted is not None and wanted.revision]
        if op.answer.client_error == COMPACTED:
            compacted = find_highest_compaction(compactions, op.end)
            if not any(wanted.revision < compacted for wanted in past):
                yield Broken(
                    op, "a read is rejected as compacted, but no compaction of a later revision had succeeded", "compacted"
                )
        else:
            reached = revisions.find_bounds(op.call, op.end)[0]
            if not any(wanted.serializable or wanted.revision > reached for wanted in past):
                reason = f"a read is rejected as one of the future, but the store had reached revision {reached}"
                yield Broken(op, reason, "future")
    for response, time, start, revision in canceled:
        requests = [op for op in compactions if op.call <= time and op.request.compact == Compact(revision)]
        if all(op.answer.client_error for op in requests):
            fate = f"the store has rejected on line {requests[-1].end}" if requests else "no client had requested"
            yield Broken(
                response, f"a watch is canceled for a compaction at revision {revision}, which {fate}", "invented compaction"
            )
        elif start >= revision:
            reason = f"a watch from revision {start} on is canceled for a compaction at revision {revision}"
            yield Broken(response, reason, "needless cancellation")
