"""Judges compactions, whose answers have no revision: against each other, reads of the past, and the revisions of their time."""

from __future__ import annotations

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


class Use(NamedTuple):
    """A compaction, or a read of a past revision. The answer is the error, READ, UNKNOWN, or empty."""

    revision: int
    call: int
    end: int
    answer: Any


class Revisions(NamedTuple):
    """The revisions that a store can have had at any time, by the answers to other requests.

    `highest` are the revisions before the first write that was called at one of the times `calls` or later; `lowest` the last
    ones shown until one of the times `ends`. Both are in order.
    """

    calls: Sequence[int]
    highest: Sequence[int]
    ends: Sequence[int]
    lowest: Sequence[int]

    @classmethod
    def of(cls, answered: Sequence[Operation]) -> Revisions:
        """The revisions by operations whose answers have one."""
        calls = sorted((each.call, each.answer.revision - (rank(each) == WRITES)) for each in answered)
        ends = sorted((each.end, each.answer.revision) for each in answered)
        return cls(
            [call for call, _ in calls],
            [*accumulate((revision for _, revision in reversed(calls)), min)][::-1],
            [end for end, _ in ends],
            [*accumulate((revision for _, revision in ends), max)],
        )

    def during(self, call: int, end: int) -> tuple[int, int]:
        """The lowest and the highest revision of the store during a request."""
        earlier = bisect_left(self.ends, call)
        later = bisect_left(self.calls, end + 1)
        return int(self.lowest[earlier - 1]) if earlier else 1, int(self.highest[later]) if later < len(self.calls) else NEVER


class _Request(NamedTuple):
    """The revision of a use, and the lowest and highest revision that the store can have had meanwhile."""

    revision: int
    lowest: int
    highest: int
    is_read: bool


class Compactions(Model):
    """The last compacted revision."""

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


def as_history(uses: Sequence[Use], revisions: Revisions) -> list[Called]:
    """The uses as the search takes them. Their processes are their numbers."""
    requests = [_Request(use.revision, *revisions.during(use.call, use.end), use.answer == READ) for use in uses]
    return [
        Called(number, request, use.answer, use.call, NO_END if use.end == NEVER else use.end)
        for number, (request, use) in enumerate(zip(requests, uses, strict=True))
    ]


class WrongCompaction(NamedTuple):
    """A compaction or read of the past that no order allows, with those that exclude it, and a legal order of what was before."""

    stuck: Operation
    core: list[Operation]
    prefix: list[Operation]


def wrong_compaction(compactions: Sequence[Operation], answered: Sequence[Operation], limits: Limits) -> WrongCompaction | None:
    """The first wrong one, if there is any. `answered` have the store's revisions."""
    if not compactions:
        return None
    last = max(each.request.compact.revision for each in compactions if each.request.compact)
    reads = [each for each in answered if each.request.range and 0 < each.request.range.revision < last]
    judged = sorted([*compactions, *reads], key=lambda each: each.call)
    history = as_history([_use(each) for each in judged], Revisions.of(answered))
    found = search(Compactions(), history, limits)
    if found.stuck is None:
        return None
    stuck, core, _, prefix = explain(Compactions(), history, found, limits)
    place = dict(zip(history, judged, strict=True))
    return WrongCompaction(place[stuck], [place[each] for each in core], [place[each] for each in prefix])


def _use(operation: Operation) -> Use:
    request = operation.request
    if request.compact is None:
        assert request.range is not None
        return Use(request.range.revision, operation.call, operation.end, READ)
    answer = UNKNOWN if operation.end == NEVER else operation.answer.client_error
    return Use(request.compact.revision, operation.call, operation.end, answer)
