"""Finds the revision at which each operation has taken effect, for a store whose headers cannot be trusted.

order.py sorts operations by the revisions in their headers. If that gives no legal order, judge.py asks here for better ones:

- A write has the revision that reads and watches show for its key. If none shows it, its header is all there is.
- An operation that changes nothing has a revision at which the keys were as it says, and which its times allow. It keeps its
  header whenever the others can still be placed then.

This is only a proposal. The result is checked like any history, so a mistake here cannot make a wrong one linearizable.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from operator import attrgetter
from typing import NamedTuple

from msgspec.structs import replace

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.etcd.histories.operations import DELETE, NEVER, PUT, Operation, Request, Step, Value
from kubeproof.conformance.systems.etcd.histories.order import (
    OPERATIONS_BETWEEN_LIMITS,
    READS,
    WRITES,
    Evidence,
    InitialStore,
    collect_read_evidence,
    rank,
)
from kubeproof.conformance.systems.etcd.histories.store import Changes, Store, WrongResponse, make_next_pair
from kubeproof.conformance.systems.etcd.histories.timeline import Timeline


class Move(NamedTuple):
    """An operation that has taken effect at another `revision` than its header says. Its times allow `lowest` to `highest`."""

    operation: Operation
    revision: int
    lowest: int
    highest: int
    is_explained: bool = True
    """False for a response that fits no such revision. It is moved only so that its content is blamed, and not its header."""


def find_moves(
    operations: Sequence[Operation],
    watched: Evidence,
    sightings: Iterable[tuple[int, int]],
    begin: InitialStore,
    limits: Limits,
) -> list[Move]:
    """Return the operations with a wrong header. `sightings` are the times and revisions of other responses, as of watches.

    Raises LimitReached.
    """
    answered = [op for op in operations if op.end != NEVER and op.answer.revision > 0]
    read = collect_read_evidence(answered)
    evidence = {revision: {**read.get(revision, {}), **watched.get(revision, {})} for revision in {*read, *watched}}
    fixed = {id(op): op.answer.revision for op in answered if rank(op) != READS or not (op.request.range or op.request.txn)}
    moves = [*_move_puts(operations, evidence), *_move_deletions(operations, evidence)]
    fixed |= {id(move.operation): move.revision for move in moves}
    writes = {fixed[id(op)]: op.request for op in sorted(answered, key=rank, reverse=True) if rank(op) != READS}
    # A revision that nothing shows needs a request without a response, the end of a lease, or another client.
    unanswered = sum(op.end == NEVER and not (op.request.range or op.request.compact) for op in operations)
    last = NEVER if begin.is_shared or begin.expiring else max([begin.revision, *fixed.values(), *evidence]) + unanswered
    timeline = _replay(writes, evidence)
    writers = [*(op for op in answered if rank(op) == WRITES), *_find_writing_revocations(operations, fixed, timeline)]
    reads = _Reads(answered, fixed, writers, timeline, limits)
    compactions = (op for op in operations if not op.answer.client_error)
    compacted = ((op.end, op.request.compact.revision) for op in compactions if op.request.compact)
    return [*moves, *reads.place(begin.revision, last, chain(sightings, compacted))]


def apply_move(move: Move) -> Operation:
    """Return a copy of the operation with the right revision."""
    return replace(move.operation, answer=replace(move.operation.answer, revision=move.revision))


# ---- writes


def _list_changing_steps(operation: Operation) -> Iterator[Step]:
    """Yield the puts and the deletions that a transaction has made, or without a response all that it has."""
    txn = operation.request.txn
    if txn and operation.answer.txn:
        yield from (step for step, result in txn.iter_executed(operation.answer.txn) if step.type == PUT or result.deleted)
    elif txn:
        yield from (step for step in txn.iter_steps() if step.type in (PUT, DELETE))


def _move_puts(operations: Sequence[Operation], evidence: Evidence) -> Iterator[Move]:
    """Yield the writes whose values are shown with one other revision. Only a value that was written once names its write."""
    shown: defaultdict[tuple[str, Value | None], set[int]] = defaultdict(set)
    for revision, changes in evidence.items():
        for change in changes.items():
            shown[change].add(revision)
    puts = [
        (op, [(step.put.key, step.put.value) for step in _list_changing_steps(op) if step.put and step.type == PUT])
        for op in operations
    ]
    counts = Counter(change for _, changes in puts for change in changes)
    for operation, written in puts:
        revisions = {revision for change in written if counts[change] == 1 for revision in shown.get(change, ())}
        if operation.end != NEVER and len(revisions) == 1 and (revision := min(revisions)) != operation.answer.revision:
            yield Move(operation, revision, revision, revision)


def _move_deletions(operations: Sequence[Operation], evidence: Evidence) -> Iterator[Move]:
    """Yield the deletions that no watch shows at their revision, each with the nearest one of its key that nothing else explains.

    A watch may merely not have got that far. So if a request without a response or a lease may have deleted the key, the header
    is doubted only if its revision has made another change.
    """
    unclaimed: defaultdict[str, set[int]] = defaultdict(set)
    for revision, changes in evidence.items():
        for key in (key for key, value in changes.items() if value is None):
            unclaimed[key].add(revision)
    unconfirmed = []
    has_other_cause = set()
    for operation in operations:
        header = operation.answer.revision
        steps = [*_list_changing_steps(operation)]
        for step in steps:
            if step.put and step.type == PUT:
                if step.put.lease_id:
                    has_other_cause.add(step.put.key)
            elif step.delete and step.delete.end:
                has_other_cause.update(unclaimed)
            elif step.delete and operation.end == NEVER:
                has_other_cause.add(step.delete.key)
            elif step.delete and header in unclaimed[step.delete.key]:
                unclaimed[step.delete.key].remove(header)
            elif step.delete and len(steps) == 1:
                unconfirmed.append((operation, header, step.delete.key))
    for operation, header, key in unconfirmed:
        if unclaimed[key] and (header in evidence or key not in has_other_cause):
            _, revision = min((abs(revision - header), revision) for revision in unclaimed[key])
            unclaimed[key].remove(revision)
            yield Move(operation, revision, revision, revision)


def _replay(writes: dict[int, Request], evidence: Evidence) -> Timeline:
    """Return the states that the writes with a response make, and at other revisions the changes that were shown."""
    steps = (step for request in writes.values() if request.txn for step in request.txn.iter_steps())
    store = Store(leases=[step.put.lease_id for step in steps if step.put])
    found: list[tuple[int, Changes]] = []
    for revision in sorted({*writes, *evidence}):
        store.revision = revision - 1
        changes = store.compute_changes(writes[revision], None) if revision in writes else {}
        changes = changes or {
            key: make_next_pair(store.pairs.get(key), key, value, revision) for key, value in evidence.get(revision, {}).items()
        }
        store.commit(Request("txn"), changes)
        found.append((revision, changes))
    return Timeline(found)


def _find_writing_revocations(operations: Sequence[Operation], fixed: dict[int, int], timeline: Timeline) -> Iterator[Operation]:
    """Yield the revocations that have made their revision: a key of the lease has ended there, which nothing else explains.

    A revocation of a lease without keys returns the revision that another request has made.
    """
    written = {fixed[id(op)] for op in operations if id(op) in fixed and rank(op) == WRITES}
    revocations = [(op, op.request.lease_revoke.lease_id, fixed.get(id(op))) for op in operations if op.request.lease_revoke]
    attempts = Counter((lease, revision) for _, lease, revision in revocations)
    unanswered_steps = (step for op in operations if op.end == NEVER for step in _list_changing_steps(op))
    doubtful = {(step.delete.key, step.delete.end) for step in unanswered_steps if step.delete and step.type == DELETE}
    for operation, lease, revision in revocations:
        if revision is None or revision in written or attempts[lease, revision] + attempts[lease, None] > 1:
            continue
        ended = {key for key, pair in timeline.changes.get(revision, {}).items() if pair is None}
        if ended:
            ended -= {pair.key for start, end in doubtful for pair in timeline.get_range(start, end, revision - 1)}
        if any((pair := timeline.get_pair(key, revision - 1)) and pair.lease == lease for key in ended):
            yield operation


# ---- all other operations


class _Reads:
    """Places the operations that change nothing between those whose revisions are `fixed`, which are given by their ids.

    The `writers` among those have made their revisions, so an earlier read cannot have seen them.
    """

    def __init__(
        self,
        answered: Sequence[Operation],
        fixed: dict[int, int],
        writers: Iterable[Operation],
        timeline: Timeline,
        limits: Limits,
    ) -> None:
        self._by_call = sorted(answered, key=attrgetter("call"))
        self._by_end = sorted(answered, key=attrgetter("end"))
        self._fixed = fixed
        self._writers = {id(operation) for operation in writers}
        self._timeline = timeline
        self._limits = limits
        self._comparisons = 0

    def place(self, first: int, last: int, sightings: Iterable[tuple[int, int]]) -> Iterator[Move]:
        """Yield the moves, in the order of the calls. The store has been at the revisions from `first` to `last` at most."""
        latest, highest = self._find_latest(first, last)
        placed = dict(self._fixed)
        pending = sorted(sightings, reverse=True)
        sighted = first
        for operation, lowest in self._sweep(placed, first):
            while pending and pending[-1][0] < operation.call:
                sighted = max(sighted, pending.pop()[1])
            header = operation.answer.revision
            is_explained = id(operation) in latest
            if is_explained:
                # A revision that a watch has overtaken comes second, since `revision_causal` would blame the watch for it.
                top = latest[id(operation)]
                revisions = chain(self._prefer(header, max(lowest, sighted), top), self._prefer(header, lowest, top))
                revision = placed[id(operation)] = next((each for each in revisions if self._fits(operation, each)), top)
            else:
                revision = max(header, lowest)
            if revision != header:
                yield Move(operation, revision, max(lowest, min(sighted, revision)), highest[id(operation)], is_explained)

    def _sweep(self, placed: dict[int, int], lowest: int) -> Iterator[tuple[Operation, int]]:
        """Yield each read, with the highest revision of what is `placed` and had returned before its call."""
        returned = self._by_end[::-1]
        for operation in self._by_call:
            while returned and returned[-1].end < operation.call:
                lowest = max(lowest, placed.get(id(returned.pop()), lowest))
            if id(operation) not in self._fixed:
                yield operation, lowest

    def _find_latest(self, first: int, last: int) -> tuple[dict[int, int], dict[int, int]]:
        """Return the last revision that fits each read and leaves room for later ones, if any, and the last that it may have."""
        lowest = {id(operation): revision for operation, revision in self._sweep(self._fixed, first)}
        latest: dict[int, int] = {}
        highest: dict[int, int] = {}
        called = [*self._by_call]
        for operation in reversed(self._by_end):
            while called and called[-1].call > operation.end:
                later = called.pop()
                if id(later) in self._fixed:
                    last = min(last, self._fixed[id(later)] - (id(later) in self._writers))
                else:
                    last = min(last, latest.get(id(later), last))
            if id(operation) not in self._fixed:
                highest[id(operation)] = last
                low = lowest[id(operation)]
                ends = [revision - 1 for revision, _ in self._timeline.iter_changes(low + 1, last)]
                for revision in reversed([*ends, last] if low <= last else []):
                    if self._fits(operation, revision):
                        latest[id(operation)] = revision
                        break
        return latest, highest

    def _prefer(self, header: int, first: int, last: int) -> Iterator[int]:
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
        pairs = [
            pair for start, end in _list_ranges(operation.request) for pair in self._timeline.get_range(start, end, revision)
        ]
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
