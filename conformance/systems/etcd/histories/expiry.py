"""Checks the expiry of leases in a history of etcd: it comes neither too early (`lease_kept`) nor never (`leases_end`).

An expiry has no request, and is visible only because the keys of the lease are deleted. Its revision is inferred from the
linearization and from watches, and its time from the first client that observes the deletion. leases.py computes how long a
lease must live, and deadlines.py by when it must have expired.
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.etcd.histories.deadlines import Period, find_missed
from kubeproof.conformance.systems.etcd.histories.leases import classify_expiry, may_delete
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, OTHERS, Operation
from kubeproof.conformance.systems.etcd.histories.order import SERVER, OrderedOperation, list_written_keys
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.store import Changes
from kubeproof.conformance.systems.etcd.histories.timeline import Timeline
from kubeproof.conformance.systems.etcd.histories.watches import Absence, Broken, Known, iter_events
from kubeproof.conformance.systems.etcd.histories.watching import Response, WatchRequest


def find_expiries(order: Sequence[OrderedOperation], timeline: Timeline) -> Iterator[tuple[int, int]]:
    """Yield each revision at which a lease has expired, with the lease. After the last operation, only watches tell."""
    for taken in order:
        if taken.operation.client == SERVER and taken.operation.request.lease_revoke:
            yield taken.place // 2, taken.operation.request.lease_revoke.lease_id
    for revision, changes in timeline.iter_changes(timeline.ordered + 1, timeline.last):
        key = next(iter(changes))
        before = timeline.get_pair(key, revision - 1)
        # A revision that only deletes keys, the first of which is known to have had a lease, counts as an expiry.
        if before and before.lease and not any(changes.values()) and timeline.is_known(key, revision - 1):
            yield revision, before.lease


def lease_kept(recording: Recording, known: Known) -> Iterator[Broken]:
    """A lease expires only when its time to live is over, counted from its last renewal.

    Where a request without a response may have deleted the keys instead, their absence proves nothing.
    """
    if not known.expired:
        return
    unanswered = [op for op in recording.operations if op.end == NEVER]
    grants = [op for op in recording.operations if op.request.lease_grant and op.end != NEVER]
    delivered = _find_deliveries(recording, dict(known.expired))
    for revision, lease in known.expired:
        keys = known.timeline.changes[revision].keys()
        if any(may_delete(op.request, key) for op in unanswered for key in keys):
            continue
        proof: Response | Operation
        if revision in delivered:
            proof = delivered[revision]
            time = proof.time
        elif read := _find_read_without(known, revision, keys - {key for op in unanswered for key in list_written_keys(op)}):
            proof = read
            time = recording.times[read.end]
        else:
            continue
        granted = _find_grant(recording, grants, lease, revision)
        guaranteed_until = [
            until for renewed, until in recording.renewals.get(lease, ()) if granted.begin <= renewed < min(time, granted.end)
        ]
        if (early_ms := max(guaranteed_until, default=0) - time) > 0:
            kind = classify_expiry(min(guaranteed_until), time)
            yield Broken(proof, f"lease {lease} has expired {early_ms} ms too early", kind, absence=Absence((lease,), time))


def _find_deliveries(recording: Recording, expired: dict[int, int]) -> dict[int, Response]:
    """Return the first response of any watch with the deletions of each of these revisions."""
    first: dict[int, Response] = {}
    for watch in recording.watches:
        for response, event in iter_events(watch):
            if event.revision in expired and response.time < first.get(event.revision, Response(time=NEVER)).time:
                first[event.revision] = response
    return first


def _find_read_without(known: Known, revision: int, keys: set[str]) -> Operation | None:
    """Return the first read that lacks one of the keys that were deleted at a revision."""
    for position, _, operation, _ in known.order:
        if position // 2 < revision or operation.end == NEVER:
            continue
        for wanted, result in operation.iter_reads():
            returned = {pair.key for pair in result.pairs or ()}
            selection = WatchRequest(wanted.start, end=wanted.end)
            # Only a read of the latest revision that no limit has cut short proves that a key is absent.
            if not wanted.revision and len(returned) == result.count and any(map(selection.selects, keys - returned)):
                return operation
    return None


def _find_grant(recording: Recording, grants: Sequence[Operation], lease: int, revision: int) -> Period:
    """Return the time from the last grant of a lease before a revision until the next one: clients may use an id again."""
    start = 0
    end = NEVER
    for grant in grants:
        if grant.request.lease_grant and grant.request.lease_grant.lease_id == lease:
            if grant.answer.revision < revision:
                start = max(start, recording.times[grant.call])
            else:
                end = min(end, recording.times[grant.call])
    return Period(start, end)


def leases_end(recording: Recording, known: Known) -> Iterator[Broken]:
    """The keys of a lease that no client renews are deleted. The revision of any response can prove that they were not."""
    overdue = dict(recording.deadlines)
    attached: dict[str, int] = {}
    for position, _, operation, changes in known.order:
        if not overdue:
            return
        revision = position // 2
        if operation.request.type == OTHERS or (changes and known.timeline.list_guessed(revision, revision)):
            attached.clear()  # That revision may have been the end of any lease.
            continue
        if operation.end != NEVER:
            attached |= {key: lease for key, lease in _list_attached(operation, changes) if lease in overdue}
            request = Period(recording.times[operation.call], recording.times[operation.end])
            for key, lease in attached.items():
                if missed := find_missed(overdue.get(lease, ()), request):
                    del overdue[lease]
                    yield Broken(operation, f"{key} still exists with lease {lease}, although {missed.cause}", missed.kind)
        for key, pair in changes.items():
            if pair is not None and pair.lease in overdue:
                attached[key] = pair.lease
            else:
                attached.pop(key, None)


def _list_attached(operation: Operation, changes: Changes) -> Iterator[tuple[str, int]]:
    """Yield the keys that an operation reads or writes at the latest revision, each with its lease."""
    read = [pair for wanted, result in operation.iter_reads() if not wanted.revision for pair in result.pairs or ()]
    for pair in (*read, *changes.values()):
        if pair is not None:
            yield pair.key, pair.lease
