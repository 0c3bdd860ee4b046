"""The oracle for explorations of etcd's store: what a log of requests must produce, computed as simply as possible.

The result is a *history*, the list of all changes ever made, from which the contents at any revision follow. There is no index
and no backend, and nothing is removed by a compaction or lost in a crash. Every member that runs the real code must agree with
it (properties.py).
"""

from collections.abc import Sequence
from functools import lru_cache
from typing import NamedTuple

from kubeproof.impl.store import KeyValue, Revision
from kubeproof.impl.store.ranges import end_of
from kubeproof.impl.store.records import is_tombstone
from kubeproof.impl.store.requests import (
    CompactionRequest,
    DeleteRangeRequest,
    LeaseCheckpointRequest,
    LeaseGrantRequest,
    LeaseRevokeRequest,
    PutRequest,
    RangeRequest,
    Request,
    RequestOp,
    TxnRequest,
)

Log = tuple[Request, ...]
Contents = dict[bytes, KeyValue]
Leases = tuple[tuple[int, int, int], ...]
"""For each lease its id, time to live, and the remaining time of its last checkpoint (0: none)."""


class Change(NamedTuple):
    """A change of a key, as a record."""

    revision: Revision
    record: KeyValue


class History(NamedTuple):
    """The history of a log, starting from an empty store."""

    revision: int = 1
    compact_revision: int = -1
    changes: tuple[Change, ...] = ()
    leases: Leases = ()

    def at(self, revision: int) -> Contents:
        """Return the store's contents at a main revision."""
        return compute_contents([change for change in self.changes if change.revision[0] <= revision])

    def since(self, revision: int) -> tuple[Change, ...]:
        """Return the changes from a main revision on."""
        return tuple(change for change in self.changes if change.revision[0] >= revision)


class _Rejected(Exception):
    """An operation is rejected, and with it its whole transaction."""


def compute_contents(changes: Sequence[Change]) -> Contents:
    """Return the contents after these changes, in the order of keys."""
    last = {change.record.key: change.record for change in changes}
    return {key: last[key] for key in sorted(last) if not is_tombstone(last[key])}


@lru_cache(maxsize=1 << 16)
def compute_history(log: Log) -> History:
    """Return the history that a log produces."""
    return extend_history(compute_history(log[:-1]), log[-1]) if log else History()


def extend_history(past: History, request: Request) -> History:
    """Return the history after one more entry. A rejected one changes nothing."""
    match request:
        case PutRequest() | DeleteRangeRequest():
            return _apply_txn(past, (request,))
        case TxnRequest():
            return _apply_txn(past, request.success if holds(past, request) else request.failure)
        case CompactionRequest(revision):
            compacts = past.compact_revision < revision <= past.revision
            return past._replace(compact_revision=revision) if compacts else past
        case LeaseGrantRequest(ttl, id_):
            granted = any(lease[0] == id_ for lease in past.leases)
            return past if granted else past._replace(leases=(*past.leases, (id_, ttl, 0)))
        case LeaseRevokeRequest(id_):
            keys = [record.key for record in past.at(past.revision).values() if record.lease == id_]
            revoked = _apply_txn(past, tuple(map(DeleteRangeRequest, keys)))
            return revoked._replace(leases=tuple(lease for lease in past.leases if lease[0] != id_))
        case LeaseCheckpointRequest(checkpoints):
            remaining = dict(checkpoints)
            return past._replace(leases=tuple((id_, ttl, remaining.get(id_, previous)) for id_, ttl, previous in past.leases))
    raise TypeError(f"expected a request that changes the store, got {type(request).__name__}")


def holds(past: History, request: TxnRequest) -> bool:
    """Return whether the compares succeed. They compare mod revisions here; that of a missing key is 0."""
    now = past.at(past.revision)
    return all(now.get(compare.key, KeyValue(compare.key)).mod_revision == compare.mod_revision for compare in request.compare)


def _apply_txn(past: History, operations: tuple[RequestOp, ...]) -> History:
    """Apply all operations at the next revision, or none of them."""
    made: list[Change] = []
    try:
        for operation in operations:
            made += _compute_changes(past, made, operation)
    except _Rejected:
        return past
    revision = past.revision + 1 if made else past.revision
    return past._replace(revision=revision, changes=(*past.changes, *made))


def _compute_changes(past: History, made: Sequence[Change], operation: RequestOp) -> list[Change]:
    """Return the changes of an operation, after the changes `made` earlier in its transaction."""
    now = compute_contents((*past.changes, *made))
    main = past.revision + 1
    match operation:
        case PutRequest(key, value, lease, ignore_value=keeps):
            before = now.get(key)
            if (keeps and before is None) or (lease and all(granted[0] != lease for granted in past.leases)):
                raise _Rejected
            created, version = (main, 1) if before is None else (before.create_revision, before.version + 1)
            kept = before.value if keeps and before is not None else value
            return [Change((main, len(made)), KeyValue(key, created, main, version, kept, lease))]
        case DeleteRangeRequest(key, range_end):
            end = end_of(range_end)
            # An end of None selects one key, and an empty one all keys from the first on.
            deleted = [
                stored for stored in now if stored == key or (end is not None and key <= stored and (not end or stored < end))
            ]
            return [Change((main, len(made) + sub), KeyValue(stored, mod_revision=main)) for sub, stored in enumerate(deleted)]
        case RangeRequest() if past.revision < operation.revision or 0 < operation.revision < past.compact_revision:
            raise _Rejected
    return []
