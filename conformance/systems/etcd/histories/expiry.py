"""Leases end by themselves, and not early: what the order of operations and the watches show of their keys."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.etcd.histories.deadlines import Period, find_missed
from kubeproof.conformance.systems.etcd.histories.leases import may_delete
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, OTHERS, Operation
from kubeproof.conformance.systems.etcd.histories.order import SERVER, Taken, changed_keys
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.store import Changes
from kubeproof.conformance.systems.etcd.histories.timeline import Timeline
from kubeproof.conformance.systems.etcd.histories.watches import Broken, Known, events_of
from kubeproof.conformance.systems.etcd.histories.watching import Response, WatchRequest


def find_expiries(order: Sequence[Taken], timeline: Timeline) -> Iterator[tuple[int, int]]:
    """Yield the revisions at which a lease has ended by itself, with the lease. After the last operation, only watches tell."""
    for each in order:
        if each.operation.client == SERVER and each.operation.request.lease_revoke:
            yield each.place // 2, each.operation.request.lease_revoke.lease_id
    for revision, changes in timeline.between(timeline.ordered + 1, timeline.last):
        key = next(iter(changes))
        before = timeline.pair(key, revision - 1)
        if before and before.lease and not any(changes.values()) and timeline.is_known(key, revision - 1):
            yield revision, before.lease


def lease_kept(recording: Recording, known: Known) -> Iterator[Broken]:
    """A lease ends by itself only when its time to live is over, counted from its last renewal.

    Where a request without a response may have deleted the keys instead, their absence proves nothing.
    """
    if not known.expired:
        return
    unanswered = [each for each in recording.operations if each.end == NEVER]
    grants = [each for each in recording.operations if each.request.lease_grant and each.end != NEVER]
    delivered = _find_deliveries(recording, dict(known.expired))
    for revision, lease in known.expired:
        keys = known.timeline.changes[revision].keys()
        if any(may_delete(each.request, key) for each in unanswered for key in keys):
            continue
        proof: Response | Operation
        if revision in delivered:
            proof = delivered[revision]
            time = proof.time
        elif read := _find_read_without(known, revision, keys - {key for each in unanswered for key in changed_keys(each)}):
            proof = read
            time = recording.times[read.end]
        else:
            continue
        granted = _find_grant(recording, grants, lease, revision)
        kept = (until for begun, until in recording.renewals.get(lease, ()) if granted.begin <= begun < min(time, granted.end))
        if (early_ms := max(kept, default=0) - time) > 0:
            yield Broken(proof, f"lease {lease} has expired {early_ms} ms too early")


def _find_deliveries(recording: Recording, expired: dict[int, int]) -> dict[int, Response]:
    """Return the first response of any watch with the deletions of each of these revisions."""
    first: dict[int, Response] = {}
    for watch in recording.watches:
        for response, event in events_of(watch):
            if event.revision in expired and response.time < first.get(event.revision, Response(time=NEVER)).time:
                first[event.revision] = response
    return first


def _find_read_without(known: Known, revision: int, keys: set[str]) -> Operation | None:
    """Return the first read that lacks one of the keys that were deleted at a revision."""
    for place, _, operation, _ in known.order:
        if place // 2 < revision or operation.end == NEVER:
            continue
        for wanted, result in operation.reads():
            returned = {each.key for each in result.pairs or ()}
            selection = WatchRequest(wanted.start, end=wanted.end)
            if not wanted.revision and len(returned) == result.count and any(map(selection.selects, keys - returned)):
                return operation
    return None


def _find_grant(recording: Recording, grants: Sequence[Operation], lease: int, revision: int) -> Period:
    """Return the time from the last grant of a lease before a revision until the next one: clients may use an id again."""
    begin = 0
    end = NEVER
    for each in grants:
        if each.request.lease_grant and each.request.lease_grant.lease_id == lease:
            if each.answer.revision < revision:
                begin = max(begin, recording.times[each.call])
            else:
                end = min(end, recording.times[each.call])
    return Period(begin, end)


def leases_end(recording: Recording, known: Known) -> Iterator[Broken]:
    """The keys of a lease that no client renews are deleted. Any response shows by its revision that they have not been."""
    overdue = dict(recording.deadlines)
    attached: dict[str, int] = {}
    for place, _, operation, changes in known.order:
        if not overdue:
            return
        revision = place // 2
        if operation.request.type == OTHERS or (changes and known.timeline.guessed_between(revision, revision)):
            attached.clear()  # That revision may have been the end of any lease.
            continue
        if operation.end != NEVER:
            attached |= {key: lease for key, lease in _list_attached(operation, changes) if lease in overdue}
            request = Period(recording.times[operation.call], recording.times[operation.end])
            for key, lease in attached.items():
                if missed := find_missed(overdue.get(lease, ()), request):
                    del overdue[lease]
                    yield Broken(operation, f"{key} still exists with lease {lease}, although {missed.cause}")
        for key, pair in changes.items():
            if pair is not None and pair.lease in overdue:
                attached[key] = pair.lease
            else:
                attached.pop(key, None)


def _list_attached(operation: Operation, changes: Changes) -> Iterator[tuple[str, int]]:
    """Yield the keys that an operation reads or writes at the latest revision, each with its lease."""
    read = [pair for wanted, result in operation.reads() if not wanted.revision for pair in result.pairs or ()]
    for pair in (*read, *changes.values()):
        if pair is not None:
            yield pair.key, pair.lease
