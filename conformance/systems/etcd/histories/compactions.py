"""Checks that the compactions in a history of etcd are linearizable.

Other operations are ordered by the revisions in their responses, but a compaction is recorded without one. So linearizable.py
has them checked separately, by the general search of conformance/histories, on a model whose only state is the last compacted
revision.

A compaction must fail if its revision is already compacted or still in the future, and a read of a compacted revision must not
succeed. What is in the future follows from the revisions that other requests returned at about the same time.
"""

from bisect import bisect_left
from collections.abc import Sequence
from itertools import accumulate
from typing import Any, NamedTuple

from kubeproof.conformance.histories import NEVER as NO_END
from kubeproof.conformance.histories import REJECTED, UNKNOWN, Model
from kubeproof.conformance.histories import Operation as Called
from kubeproof.conformance.histories.explain import explain
from kubeproof.conformance.histories.frontier import search
from kubeproof.conformance.histories.model import State
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.etcd.histories.operations import COMPACTED, FUTURE, NEVER, Operation
from kubeproof.conformance.systems.etcd.histories.order import WRITES, rank

READ = "read"


class RevisionUse(NamedTuple):
    """A compaction, or a read of a past revision. `answer` is the error, READ, UNKNOWN, or empty for success."""

    revision: int
    call: int
    end: int
    answer: Any


class RevisionBounds(NamedTuple):
    """Lower and upper bounds for the revision of the store at any time, derived from responses.

    At the time `calls[i]`, the revision was at most `highest[i]`. From the time `ends[i]` on, it was at least `lowest[i]`. All
    four are ascending.
    """

    calls: Sequence[int]
    highest: Sequence[int]
    ends: Sequence[int]
    lowest: Sequence[int]

    @classmethod
    def from_operations(cls, answered: Sequence[Operation]) -> RevisionBounds:
        """Derive the bounds from operations whose responses have a revision."""
        calls = []
        for operation in answered:
            revision_before = operation.answer.revision
            if rank(operation) == WRITES:
                revision_before -= 1
            calls.append((operation.call, revision_before))
        calls.sort()
        ends = sorted((operation.end, operation.answer.revision) for operation in answered)
        return cls(
            [call for call, _ in calls],
            [*accumulate((revision for _, revision in reversed(calls)), min)][::-1],
            [end for end, _ in ends],
            [*accumulate((revision for _, revision in ends), max)],
        )

    def find_bounds(self, call: int, end: int) -> tuple[int, int]:
        """Return the lowest and the highest revision that the store can have had during a request.

        If a later response has a lower revision than an earlier one, that is their conflict, and not one of this request.
        """
        earlier = bisect_left(self.ends, call)
        later = bisect_left(self.calls, end + 1)
        lowest = int(self.lowest[earlier - 1]) if earlier else 1
        highest = int(self.highest[later]) if later < len(self.calls) else NEVER
        return lowest, max(lowest, highest)


class _Request(NamedTuple):
    """The revision of a use, and the lowest and highest revision that the store can have had meanwhile."""

    revision: int
    lowest: int
    highest: int
    is_read: bool


class Compactions(Model):
    """The sequential specification of compactions. Its state is the last compacted revision."""

    initial = -1

    def step(self, state: State, request: Any, answer: Any) -> State:
        if request.is_read:
            return state if answer is UNKNOWN or request.revision >= state else REJECTED
        if answer is UNKNOWN:
            return max(state, request.revision)
        if request.revision <= state:
            return state if answer == COMPACTED else REJECTED
        if answer == FUTURE:
            return state if request.revision > request.lowest else REJECTED
        return request.revision if not answer and request.revision <= request.highest else REJECTED

    def is_read(self, request: Any, answer: Any) -> bool:
        return request.is_read or (answer is not UNKNOWN and answer != "")


def build_compaction_history(uses: Sequence[RevisionUse], revisions: RevisionBounds) -> list[Called]:
    """Convert uses into operations for the linearizability search, each by a process of its own."""
    requests = [_Request(use.revision, *revisions.find_bounds(use.call, use.end), use.answer == READ) for use in uses]
    return [
        Called(number, request, use.answer, use.call, NO_END if use.end == NEVER else use.end)
        for number, (request, use) in enumerate(zip(requests, uses, strict=True))
    ]


class WrongCompaction(NamedTuple):
    """The operation that no order allows (`stuck`), those that exclude it (`core`), and a legal order before it (`prefix`)."""

    stuck: Operation
    core: list[Operation]
    prefix: list[Operation]


def find_wrong_compaction(
    compactions: Sequence[Operation], answered: Sequence[Operation], limits: Limits
) -> WrongCompaction | None:
    """Return the first violation, if there is any. The `answered` operations supply the store's revisions."""
    if not compactions:
        return None
    last = max(op.request.compact.revision for op in compactions if op.request.compact)
    reads = [op for op in answered if op.request.range and 0 < op.request.range.revision < last]
    checked = sorted([*compactions, *reads], key=lambda op: op.call)
    history = build_compaction_history([_make_use(op) for op in checked], RevisionBounds.from_operations(answered))
    found = search(Compactions(), history, limits)
    if found.stuck is None:
        return None
    explanation = explain(Compactions(), history, found, limits)
    # An explanation has copies of operations whose responses came later, so only the number of the process identifies one.
    originals: dict[object, Operation] = dict(enumerate(checked))
    core = [originals[op.process] for op in explanation.core]
    return WrongCompaction(originals[explanation.stuck.process], core, [originals[op.process] for op in explanation.prefix])


def _make_use(operation: Operation) -> RevisionUse:
    request = operation.request
    if request.compact is None:
        assert request.range is not None
        return RevisionUse(request.range.revision, operation.call, operation.end, READ)
    outcome = UNKNOWN if operation.end == NEVER else operation.answer.client_error
    return RevisionUse(request.compact.revision, operation.call, operation.end, outcome)
