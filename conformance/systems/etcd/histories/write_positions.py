"""Finds the revision that each write has made, by the changes that reads and watches show. positions.py is the caller."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence

from kubeproof.conformance.systems.etcd.histories.operations import DELETE, NEVER, PUT, Delete, Operation, Request, Step, Value
from kubeproof.conformance.systems.etcd.histories.order import MAY_WRITE, WRITES, Evidence, rank
from kubeproof.conformance.systems.etcd.histories.placements import Placement
from kubeproof.conformance.systems.etcd.histories.store import Changes, Store, make_next_pair
from kubeproof.conformance.systems.etcd.histories.timeline import Timeline


def place_writes(placements: Sequence[Placement], unanswered: Sequence[Operation], evidence: Evidence) -> Timeline:
    """Correct the revisions of the writes, and mark the revocations that have made theirs. Return the resulting states."""
    _place_puts(placements, unanswered, evidence)
    _place_deletions(placements, unanswered, evidence)
    writes: dict[int, Request] = {}
    for kind in (MAY_WRITE, WRITES):  # A write replaces a revocation that has merely returned its revision.
        for placement in placements:
            if placement.revision is not None and rank(placement.operation) == kind:
                writes[placement.revision] = placement.operation.request
    timeline = _replay(writes, evidence)
    _mark_writing_revocations(placements, unanswered, timeline)
    return timeline


def _list_changing_steps(operation: Operation) -> list[Step]:
    """Return the puts and the deletions that a transaction has made, or without a response all that it has."""
    txn = operation.request.txn
    if txn is None:
        return []
    if operation.end == NEVER or operation.answer.txn is None:
        return [step for step in txn.iter_steps() if step.type in (PUT, DELETE)]
    return [step for step, result in txn.iter_executed(operation.answer.txn) if step.type == PUT or result.deleted]


def _list_puts(operation: Operation) -> list[tuple[str, Value]]:
    return [(step.put.key, step.put.value) for step in _list_changing_steps(operation) if step.put and step.type == PUT]


def _list_deletions(operation: Operation) -> list[Delete]:
    return [step.delete for step in _list_changing_steps(operation) if step.delete and step.type == DELETE]


def _place_puts(placements: Sequence[Placement], unanswered: Sequence[Operation], evidence: Evidence) -> None:
    """Move each write whose values are shown with one other revision. Only a value that was written once names its write."""
    shown: defaultdict[tuple[str, Value | None], set[int]] = defaultdict(set)
    for revision, changes in evidence.items():
        for change in changes.items():
            shown[change].add(revision)
    operations = [*(placement.operation for placement in placements), *unanswered]
    counts = Counter(put for operation in operations for put in _list_puts(operation))
    for placement in placements:
        unique = [put for put in _list_puts(placement.operation) if counts[put] == 1]
        revisions = {revision for put in unique for revision in shown[put]}
        if len(revisions) == 1:
            placement.revision = revisions.pop()


def _place_deletions(placements: Sequence[Placement], unanswered: Sequence[Operation], evidence: Evidence) -> None:
    """Move each deletion that no watch shows at its revision to the nearest one of its key that nothing else explains.

    A watch may merely not have got that far. So if something else may have deleted the key, the header is doubted only if its
    revision has made another change.
    """
    unclaimed: defaultdict[str, set[int]] = defaultdict(set)
    for revision, changes in evidence.items():
        for key, value in changes.items():
            if value is None:
                unclaimed[key].add(revision)
    operations = [*(placement.operation for placement in placements), *unanswered]
    has_other_cause = {*_list_keys_with_other_deletions(operations, [*unclaimed])}
    unconfirmed: list[tuple[Placement, str]] = []
    for placement in placements:
        keys = [deletion.key for deletion in _list_deletions(placement.operation) if not deletion.end]
        for key in keys:
            if placement.header in unclaimed[key]:
                unclaimed[key].remove(placement.header)
            elif len(_list_changing_steps(placement.operation)) == 1:
                unconfirmed.append((placement, key))
    for placement, key in unconfirmed:
        if unclaimed[key] and (placement.header in evidence or key not in has_other_cause):
            _, nearest = min((abs(revision - placement.header), revision) for revision in unclaimed[key])
            unclaimed[key].remove(nearest)
            placement.revision = nearest


def _list_keys_with_other_deletions(operations: Sequence[Operation], deleted: Sequence[str]) -> Iterator[str]:
    """Yield the keys that the end of a lease, a deletion of a range, or a request without a response may have deleted."""
    for operation in operations:
        for step in _list_changing_steps(operation):
            if step.put and step.type == PUT:
                if step.put.lease_id:
                    yield step.put.key
            elif step.delete and step.delete.end:
                yield from deleted
            elif step.delete and operation.end == NEVER:
                yield step.delete.key


def _replay(writes: Mapping[int, Request], evidence: Evidence) -> Timeline:
    """Return the states that the writes with a response make, and at other revisions the changes that were shown."""
    steps = (step for request in writes.values() if request.txn for step in request.txn.iter_steps())
    store = Store(leases=[step.put.lease_id for step in steps if step.put])
    found: list[tuple[int, Changes]] = []
    for revision in sorted({*writes, *evidence}):
        store.revision = revision - 1
        changes = store.compute_changes(writes[revision], None) if revision in writes else {}
        if not changes:
            for key, value in evidence.get(revision, {}).items():
                changes[key] = make_next_pair(store.pairs.get(key), key, value, revision)
        store.commit(Request("txn"), changes)
        found.append((revision, changes))
    return Timeline(found)


def _mark_writing_revocations(placements: Sequence[Placement], unanswered: Sequence[Operation], timeline: Timeline) -> None:
    """Mark the revocations that have made their revision: a key of the lease has ended there, which nothing else explains.

    A revocation of a lease without keys returns the revision that another request has made.
    """
    written = {placement.revision for placement in placements if placement.has_made_revision}
    revocations = [
        (placement, revoked.lease_id) for placement in placements if (revoked := placement.operation.request.lease_revoke)
    ]
    attempts = Counter((lease, placement.header) for placement, lease in revocations)
    doubtful_leases = {op.request.lease_revoke.lease_id for op in unanswered if op.request.lease_revoke}
    doubtful_ranges = {(deletion.key, deletion.end) for op in unanswered for deletion in _list_deletions(op)}
    for placement, lease in revocations:
        revision = placement.header
        if revision in written or attempts[lease, revision] > 1 or lease in doubtful_leases:
            continue
        ended = {key for key, pair in timeline.changes.get(revision, {}).items() if pair is None}
        if ended:
            ended -= {pair.key for start, end in doubtful_ranges for pair in timeline.get_range(start, end, revision - 1)}
        before = (timeline.get_pair(key, revision - 1) for key in ended)
        placement.has_made_revision = any(pair is not None and pair.lease == lease for pair in before)
