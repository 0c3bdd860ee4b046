"""Sorts the operations of a client history into the order that their revisions and times determine.

An operation belongs to the revision in its response. If a higher one had been returned before its call, it belongs there, where
the specification rejects it. Nothing orders a compaction among concurrent reads, so it comes last, and they come first.
"""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from itertools import accumulate
from operator import attrgetter
from typing import NamedTuple

from kubeproof.conformance.systems.etcd.histories.operations import FUTURE, NEVER, Operation, Range, Result
from kubeproof.conformance.systems.etcd.histories.order import WRITES, rank
from kubeproof.conformance.systems.etcd.histories.recording import Recording


class Entry(NamedTuple):
    """An operation, or one of its reads of a past revision, at its place in the order."""

    revision: int
    time: int
    operation: Operation
    past_read: tuple[Range, Result] | None = None
    creates_revision: bool = False
    is_stale: bool = False


def order_operations(recording: Recording) -> list[Entry]:
    """Return the operations that have a response, without those refusals that a concurrent compaction may explain."""
    answered = [op for op in recording.operations if op.end != NEVER and not op.answer.client_error]
    refused = [op for op in recording.operations if op.answer.client_error]
    reached = _Reached(answered, recording.begin.revision)
    compactions = [op for op in recording.operations if op.request.compact and not op.answer.client_error]
    entries = [entry for op in answered if not op.request.compact for entry in _place(op, reached.find(op.call))]
    entries += [entry._replace(is_stale=True) for op in recording.stale_reads for entry in _place(op, 0)]
    entries += _place_compactions([op for op in compactions if op.end != NEVER], reached)
    entries += _place_refusals(recording, [*{id(op): op for op in (*refused, *recording.refused)}.values()], compactions, reached)
    return sorted(entries, key=lambda entry: (entry.revision, not entry.creates_revision, entry.time))


class _Reached:
    """The highest revision that a response has shown before each time."""

    def __init__(self, answered: Sequence[Operation], first: int) -> None:
        by_end = sorted(answered, key=attrgetter("end"))
        self._ends = [op.end for op in by_end]
        shown = (max(op.answer.revision, op.request.compact.revision if op.request.compact else 0) for op in by_end)
        self._revisions = [*accumulate(shown, max, initial=first)]

    def find(self, time: int) -> int:
        return self._revisions[bisect_left(self._ends, time)]


def _place(operation: Operation, reached: int) -> Iterator[Entry]:
    if operation.answer.client_error:
        return
    revision = operation.answer.revision
    for wanted, result in operation.iter_reads():
        if wanted.revision > 0:
            yield Entry(max(reached, min(wanted.revision, revision)), operation.call, operation, (wanted, result))
    creates_revision = rank(operation) == WRITES and revision > reached
    yield Entry(max(reached, revision), operation.call, operation, creates_revision=creates_revision)


def _place_compactions(compactions: Sequence[Operation], reached: _Reached) -> Iterator[Entry]:
    """Place each at its end, or before a concurrent one of a higher revision."""
    for operation in compactions:
        revision = _get_compacted(operation)
        higher = (other.end for other in compactions if other.end > operation.call and _get_compacted(other) > revision)
        time = min(operation.end, min(higher, default=NEVER) - 1)
        yield Entry(max(reached.find(time), revision, operation.answer.revision), time, operation)


def _get_compacted(compaction: Operation) -> int:
    assert compaction.request.compact is not None
    return compaction.request.compact.revision


def _place_refusals(
    recording: Recording, refused: Sequence[Operation], compactions: Sequence[Operation], reached: _Reached
) -> Iterator[Entry]:
    for operation in refused:
        may_lag = operation.request.range is not None and operation.request.range.serializable and not recording.has_one_member
        if operation.answer.client_error == FUTURE:
            if not may_lag:
                yield Entry(reached.find(operation.call), operation.call, operation)
        elif not recording.begin.is_shared:
            is_concurrent = any(other.call <= operation.end and operation.call <= other.end for other in compactions)
            if not is_concurrent:
                yield Entry(reached.find(operation.end), operation.end, operation)
