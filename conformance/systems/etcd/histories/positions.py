"""Finds the revision at which each operation has taken effect, for a store whose headers cannot be trusted.

order.py sorts operations by the revisions in their headers. If that gives no legal order, judge.py asks here for better ones:

- A write has the revision that reads and watches show for its key. If none shows it, its header is all there is
  (write_positions.py).
- An operation that changes nothing has a revision at which the keys were as it says, and which its times allow. It keeps its
  header whenever the others can still be placed then (read_positions.py).

This is only a proposal. The result is checked like any history, so a mistake here cannot make a wrong one linearizable.
"""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, Operation
from kubeproof.conformance.systems.etcd.histories.order import READS, WRITES, Evidence, InitialStore, collect_read_evidence, rank
from kubeproof.conformance.systems.etcd.histories.placements import Move, Placement
from kubeproof.conformance.systems.etcd.histories.read_positions import Reads
from kubeproof.conformance.systems.etcd.histories.write_positions import place_writes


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
    unanswered = [op for op in operations if op.end == NEVER and not (op.request.range or op.request.compact)]
    evidence = _merge_evidence(collect_read_evidence(answered), watched)
    placements = [_trust_unless_read(operation) for operation in answered]

    timeline = place_writes(placements, unanswered, evidence)
    placed = {placement: placement.revision for placement in placements if placement.revision is not None}
    moves = [
        Move(placement.operation, revision, lowest=revision, highest=revision)
        for placement, revision in placed.items()
        if revision != placement.header
    ]

    # A revision that nothing shows needs a request without a response, the end of a lease, or another client.
    last = NEVER
    if not (begin.is_shared or begin.expiring):
        last = max([begin.revision, *placed.values(), *evidence]) + len(unanswered)
    reads = Reads(placements, timeline, begin.revision, last, limits)
    return [*moves, *reads.place([*sightings, *_list_compacted(operations)])]


def apply_move(move: Move) -> Operation:
    """Return a copy of the operation with the right revision."""
    return replace(move.operation, answer=replace(move.operation.answer, revision=move.revision))


def _merge_evidence(read: Evidence, watched: Evidence) -> Evidence:
    """Return the changes that reads or watches show. Where they differ, the watch counts."""
    return {revision: {**read.get(revision, {}), **watched.get(revision, {})} for revision in {*read, *watched}}


def _trust_unless_read(operation: Operation) -> Placement:
    """Place an operation at the revision in its header, unless it only reads keys, which can show a better one."""
    kind = rank(operation)
    if kind == READS and (operation.request.range or operation.request.txn):
        return Placement(operation, revision=None, has_made_revision=False)
    return Placement(operation, operation.answer.revision, has_made_revision=kind == WRITES)


def _list_compacted(operations: Sequence[Operation]) -> list[tuple[int, int]]:
    """Return the end and the revision of each compaction that was not rejected, since the store had reached that revision."""
    return [(op.end, op.request.compact.revision) for op in operations if op.request.compact and not op.answer.client_error]
