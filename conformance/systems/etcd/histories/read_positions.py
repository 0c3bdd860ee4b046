"""Finds a revision for each operation that changes nothing, between those of the writes. positions.py is the caller.

A read needs a revision at which the keys were as it says, and no read may have a lower one than a read that had returned before
its call. So one pass from the last response backwards finds the latest revision that leaves room for all later reads. A second
pass from the first call on then keeps each header that is not later than that.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.etcd.histories.operations import DELETE, Operation, Request
from kubeproof.conformance.systems.etcd.histories.order import OPERATIONS_BETWEEN_LIMITS
from kubeproof.conformance.systems.etcd.histories.placements import Move, Placement
from kubeproof.conformance.systems.etcd.histories.store import Store, WrongResponse
from kubeproof.conformance.systems.etcd.histories.timeline import Timeline


class _Ceiling(NamedTuple):
    """The `highest` revision that later operations allow a read, and the last one up to there that fits its result, if any."""

    highest: int
    last_fitting: int | None


class Reads:
    """Places the operations that have no revision yet. The store has been at the revisions from `first` to `last` at most."""

    def __init__(self, placements: Sequence[Placement], timeline: Timeline, first: int, last: int, limits: Limits) -> None:
        self._by_call = sorted(placements, key=lambda placement: placement.operation.call)
        self._by_end = sorted(placements, key=lambda placement: placement.operation.end)
        self._timeline = timeline
        self._first = first
        self._last = last
        self._limits = limits
        self._comparisons = 0

    def place(self, sightings: Iterable[tuple[int, int]]) -> Iterator[Move]:
        """Yield the moves, in the order of the calls. `sightings` are the times and revisions of other responses."""
        ceilings = self._find_ceilings()
        pending = sorted(sightings, reverse=True)
        sighted = self._first
        for read, lowest in self._iter_floors():
            while pending and pending[-1][0] < read.operation.call:
                sighted = max(sighted, pending.pop()[1])
            highest, last_fitting = ceilings[read]
            if last_fitting is None:
                revision = max(read.header, lowest)
            else:
                # A revision that a watch has overtaken comes second, since `revision_causal` would blame the watch for it.
                candidates = chain(
                    self._list_candidates(read.header, max(lowest, sighted), last_fitting),
                    self._list_candidates(read.header, lowest, last_fitting),
                )
                revision = next((candidate for candidate in candidates if self._fits(read.operation, candidate)), last_fitting)
                read.revision = revision
            if revision != read.header:
                reached = max(lowest, min(sighted, revision))
                yield Move(read.operation, revision, reached, highest, is_explained=last_fitting is not None)

    def _iter_floors(self) -> Iterator[tuple[Placement, int]]:
        """Yield each read, with the highest revision of what is placed by then and had returned before its call."""
        lowest = self._first
        returned = self._by_end[::-1]
        for placement in self._by_call:
            while returned and returned[-1].operation.end < placement.operation.call:
                lowest = max(lowest, returned.pop().revision or lowest)
            if placement.revision is None:
                yield placement, lowest

    def _find_ceilings(self) -> dict[Placement, _Ceiling]:
        floors = dict(self._iter_floors())
        ceilings: dict[Placement, _Ceiling] = {}
        highest = self._last
        called = [*self._by_call]
        for placement in reversed(self._by_end):
            while called and called[-1].operation.call > placement.operation.end:
                later = called.pop()
                if later.revision is None:
                    highest = min(highest, ceilings[later].last_fitting or highest)
                elif later.has_made_revision:
                    highest = min(highest, later.revision - 1)
                else:
                    highest = min(highest, later.revision)
            if placement.revision is None:
                ceilings[placement] = _Ceiling(highest, self._find_last_fitting(placement.operation, floors[placement], highest))
        return ceilings

    def _find_last_fitting(self, operation: Operation, first: int, last: int) -> int | None:
        """Return the last revision of a range at which the store gives this response."""
        if first > last:
            return None
        ends_of_states = [revision - 1 for revision, _ in self._timeline.iter_changes(first + 1, last)]
        return next((revision for revision in (last, *reversed(ends_of_states)) if self._fits(operation, revision)), None)

    def _list_candidates(self, header: int, first: int, last: int) -> Iterator[int]:
        """Yield the header if it is in a range of revisions, and then the first revision of each state in that range."""
        if first <= header <= last:
            yield header
        if first <= last:
            yield first
            yield from (revision for revision, _ in self._timeline.iter_changes(first + 1, last))

    def _fits(self, operation: Operation, revision: int) -> bool:
        """Return whether the store gives this response at a revision."""
        self._comparisons += 1
        if self._comparisons % OPERATIONS_BETWEEN_LIMITS == 0:
            self._limits.check()
        if any(wanted.revision > revision for wanted, _ in operation.iter_reads()):
            return False
        ranges = _list_ranges(operation.request)
        pairs = [pair for start, end in ranges for pair in self._timeline.get_range(start, end, revision)]
        try:
            return not Store(revision, pairs).compute_changes(operation.request, operation.answer)
        except WrongResponse:
            return False


def _list_ranges(request: Request) -> Iterator[tuple[str, str]]:
    """Yield the start and the end of all keys on which a response may depend."""
    if request.range:
        yield request.range.start, request.range.end
    if txn := request.txn:
        yield from ((condition.key, "") for condition in txn.conditions or ())
        for step in (*(txn.operations_on_success or ()), *(txn.operations_on_failure or ())):
            if step.delete and step.type == DELETE:
                yield step.delete.key, step.delete.end
            yield from _list_ranges(Request(step.type, step.range, step.txn))
