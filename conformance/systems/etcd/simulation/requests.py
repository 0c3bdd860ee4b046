"""Generates the random requests of one client of a simulated etcd cluster (clients.py).

It is a weighted mix of puts, deletes, reads, transactions, compactions and operations on leases. There are few keys, so that
clients conflict, and every written value is unique, so that the checker can tell which write a read has returned. The mix
favours edge cases at which etcd has had bugs, such as a compaction exactly at the revision of a deletion.
"""

from collections.abc import Callable

from kubeproof.impl.etcd.requests import Request, Response
from kubeproof.impl.sim.streams import Stream
from kubeproof.impl.store.requests import (
    FROM_KEY,
    CompactionRequest,
    Compare,
    CompareTarget,
    DeleteRangeRequest,
    DeleteRangeResponse,
    LeaseGrantRequest,
    LeaseGrantResponse,
    LeaseKeepAliveRequest,
    LeaseRevokeRequest,
    LeaseTimeToLiveRequest,
    PutRequest,
    RangeRequest,
    RequestOp,
    TxnRequest,
    TxnResponse,
)

KEYS = b"a", b"b", b"c", b"d", b"e"
TTL_S = 2, 5
FUTURE = 10**9
"""A read at this revision fails, and with it the whole transaction."""
RECENT = 20
"""Reads of the past and compactions go back up to this many revisions."""


class Requests:
    """The generator of one client. It writes unique values, and uses only the leases that it was granted."""

    def __init__(self, stream: Stream, client: int) -> None:
        self._stream = stream
        self._client = client
        self._count = 0
        self._revision = 1
        self._deleted = 0
        """The revision of its last deletion."""
        self._leases: list[int] = []
        self._kinds: list[Callable[[], Request]] = [
            kind
            for weight, kind in (
                (40, self._draw_put),
                (20, self._draw_delete),
                (25, self._draw_read),
                (25, self._draw_txn),
                (3, self._draw_compaction),
                (3, self._draw_grant),
                (2, self._draw_revocation),
                (40, self._draw_renewal),
                (5, self._draw_time_to_live),
            )
            for _ in range(weight)
        ]

    def draw(self) -> Request:
        """Draw the next request."""
        return self._stream.choose(self._kinds)()

    def learn(self, response: Response) -> None:
        """Note the current revision, a deletion or a new lease from a response."""
        header = getattr(response, "header", None)
        self._revision = max(self._revision, header.revision if header else 0)
        if header and _has_deleted(response):
            self._deleted = header.revision
        if isinstance(response, LeaseGrantResponse):
            self._leases.append(response.id)

    # ---- parts

    def _draw_key(self) -> bytes:
        return self._stream.choose(KEYS)

    def _make_value(self) -> bytes:
        self._count += 1
        return b"%d-%d" % (self._client, self._count)

    def _draw_lease(self) -> int:
        """Draw one of the last leases that were not revoked. An older one may have expired long ago."""
        return self._stream.choose(self._leases[-2:]) if self._leases else 0

    def _draw_past_revision(self) -> int:
        return max(1, self._revision - self._stream.below(RECENT))

    def _draw_key_range(self) -> tuple[bytes, bytes]:
        """Draw a bounded range of keys, or an open one."""
        return (self._draw_key(), FROM_KEY) if self._stream.chance(0.5) else (KEYS[0], KEYS[-1])

    # ---- requests

    def _draw_put(self) -> PutRequest:
        """Draw a put. One with a lease often writes a key of that lease alone, as locks do."""
        lease = self._draw_lease() if self._stream.chance(0.3) else 0
        key = b"lock-%d" % lease if lease and self._stream.chance(0.6) else self._draw_key()
        return PutRequest(key, self._make_value(), lease, prev_kv=self._stream.chance(0.3))

    def _draw_delete(self) -> DeleteRangeRequest:
        if self._stream.chance(0.2):
            return DeleteRangeRequest(*self._draw_key_range())
        return DeleteRangeRequest(self._draw_key())

    def _draw_read(self) -> RangeRequest:
        """Draw a read of one key or several, at the latest revision or a past one."""
        key, end = self._draw_key_range() if self._stream.chance(0.5) else (self._draw_key(), b"")
        request = RangeRequest(key, end, serializable=self._stream.chance(0.2), keys_only=self._stream.chance(0.1))
        if self._stream.chance(0.2):
            request = request._replace(limit=self._stream.between(1, 3))
        if self._stream.chance(0.2):
            request = request._replace(sort_order=self._stream.below(3), sort_target=self._stream.below(6))
        return request._replace(revision=self._draw_past_revision()) if self._stream.chance(0.2) else request

    def _draw_txn(self) -> TxnRequest:
        """Draw a compare-and-swap, or several operations, which may be an invalid combination."""
        key = self._draw_key()
        compare = Compare(target=CompareTarget.MOD, key=key, mod_revision=self._draw_past_revision())
        if self._stream.chance(0.5):
            return TxnRequest((compare,), (PutRequest(key, self._make_value()),), (RangeRequest(key),))
        if self._stream.chance(0.1):  # rejected: it keeps the value of a key that it has deleted
            return TxnRequest((), (DeleteRangeRequest(key, FROM_KEY), PutRequest(key, ignore_value=True)))
        return TxnRequest((), tuple([self._draw_txn_operation() for _ in range(self._stream.between(1, 4))]))

    def _draw_txn_operation(self) -> RequestOp:
        kind = self._stream.below(5)
        if kind == 0:
            return DeleteRangeRequest(*self._draw_key_range())
        if kind == 1:
            return RangeRequest(self._draw_key(), revision=FUTURE if self._stream.chance(0.2) else 0)
        if kind == 2:
            return TxnRequest((), (self._draw_put(),))
        return self._draw_put()

    def _draw_compaction(self) -> CompactionRequest:
        """Draw a compaction, often at the revision of a deletion, which watches must then still be able to deliver."""
        revision = self._deleted if self._deleted and self._stream.chance(0.8) else self._draw_past_revision()
        return CompactionRequest(revision, physical=self._stream.chance(0.5))

    def _draw_grant(self) -> LeaseGrantRequest:
        """Draw a grant. It has an id, so that repeating it after a lost response has no effect."""
        self._count += 1
        return LeaseGrantRequest(self._stream.between(*TTL_S), 1_000_000 * (self._client + 1) + self._count)

    def _draw_revocation(self) -> Request:
        return LeaseRevokeRequest(self._leases.pop()) if self._leases else self._draw_grant()

    def _draw_renewal(self) -> Request:
        return LeaseKeepAliveRequest(self._draw_lease()) if self._leases else self._draw_grant()

    def _draw_time_to_live(self) -> Request:
        return LeaseTimeToLiveRequest(self._draw_lease(), keys=True) if self._leases else self._draw_grant()


def _has_deleted(response: object) -> bool:
    if isinstance(response, TxnResponse):
        return any(map(_has_deleted, response.responses))
    return isinstance(response, DeleteRangeResponse) and response.deleted > 0
