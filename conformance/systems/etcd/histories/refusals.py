"""Errors are responses, too: a read or a watch that is rejected for its revision says something about the store."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.etcd.histories.compactions import Revisions
from kubeproof.conformance.systems.etcd.histories.operations import COMPACTED, NEVER, Operation
from kubeproof.conformance.systems.etcd.histories.watches import Broken
from kubeproof.conformance.systems.etcd.histories.watching import Response


class Cancellation(NamedTuple):
    """The response that ends a watch from the revision `start` on, because the store is compacted at a revision."""

    response: Response
    time: int
    start: int
    revision: int


def compacted_until(operations: Sequence[Operation], time: int = NEVER) -> int:
    """The highest revision at which a client may have compacted the store by some time."""
    sent = (each for each in operations if each.call <= time and not each.answer.client_error)
    return max((each.request.compact.revision for each in sent if each.request.compact), default=0)


def unjustified(
    rejected: Sequence[Operation], canceled: Sequence[Cancellation], operations: Sequence[Operation]
) -> Iterator[Broken]:
    """The reads that were `rejected` and the watches that were `canceled` without a cause among the operations.

    The error of a read is COMPACTED or FUTURE.
    """
    compactions = [each for each in operations if each.request.compact]
    revisions = Revisions.of([each for each in operations if each.end != NEVER and each.answer.revision > 0])
    for each in rejected:
        request = each.request
        ranges = [step.range for step in request.txn.steps()] if request.txn else [request.range]
        past = [wanted for wanted in ranges if wanted is not None and wanted.revision]
        if each.answer.client_error == COMPACTED:
            compacted = compacted_until(compactions, each.end)
            if not any(wanted.revision < compacted for wanted in past):
                yield Broken(each, "a read is rejected as compacted, but no client had compacted a later revision")
        else:
            reached = revisions.during(each.call, each.end)[0]
            if not any(wanted.serializable or wanted.revision > reached for wanted in past):
                yield Broken(each, f"a read is rejected as one of the future, but the store had reached revision {reached}")
    for response, time, start, revision in canceled:
        possible = (each for each in compactions if each.call <= time and not each.answer.client_error)
        if revision not in (each.request.compact.revision for each in possible if each.request.compact):
            yield Broken(response, f"a watch is canceled for a compaction at revision {revision}, which no client had made")
        elif start >= revision:
            yield Broken(response, f"a watch from revision {start} on is canceled for a compaction at revision {revision}")
