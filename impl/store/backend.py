"""The backend: a member's data on disk, and the batch of writes that are not committed yet (etcd server/storage/backend).

`commit` is a sync point: a crash loses exactly what was written since. A transaction's writes are in the same batch as the
consistent index of its entry, so the disk always has the effects of a whole number of entries.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

from kubeproof.impl.store.records import KeyValue, Revision

BATCH_LIMIT = 10_000
"""etcd's default. A batch with this many writes is committed at the end of the transaction."""


CONSISTENT_INDEX = "consistent_index"
SCHEDULED_COMPACT = "scheduledCompactRev"
FINISHED_COMPACT = "finishedCompactRev"


class LeaseRecord(NamedTuple):
    """The stored part of a lease (leasepb.Lease), in seconds. `remaining_ttl` is 0 if the lease was never checkpointed."""

    ttl: int
    remaining_ttl: int = 0


class Bucket[K, V]:
    """A bucket. `now` is its content; `before` has the committed values of changed keys (None: the key did not exist).

    Callers may read `now`, but must write by the methods.
    """

    __slots__ = ("before", "now")

    def __init__(self) -> None:
        self.now: dict[K, V] = {}
        self.before: dict[K, V | None] = {}

    def put(self, key: K, value: V) -> None:
        self._note(key, value)
        self.now[key] = value

    def append(self, key: K, value: V) -> None:
        """Put a key that does not exist, and did not at the last commit."""
        self.before[key] = None
        self.now[key] = value

    def delete(self, key: K) -> None:
        """Delete a key. This has no effect if the key does not exist."""
        self._note(key, None)
        self.now.pop(key, None)

    def take_back(self) -> None:
        """Return to the last committed content, as after a crash."""
        for key, value in self.before.items():
            if value is None:
                self.now.pop(key, None)
            else:
                self.now[key] = value
        self.before.clear()

    def differ_from(self, committed: dict[K, V]) -> None:
        """Treat the differences from this content as written since the last commit."""
        for key in {**committed, **self.now}:
            if committed.get(key) != self.now.get(key):
                self.before[key] = committed.get(key)

    def committed(self) -> dict[K, V]:
        """Return the content on disk."""
        bucket: Bucket[K, V] = Bucket()
        bucket.now, bucket.before = self.now.copy(), self.before.copy()
        bucket.take_back()
        return bucket.now

    def _note(self, key: K, value: V | None) -> None:
        if self.before.setdefault(key, self.now.get(key)) == value:
            del self.before[key]


class Committed(NamedTuple):
    """The content on disk as one immutable, canonical value: the pairs of each bucket in the order of their keys."""

    key: tuple[tuple[Revision, KeyValue], ...] = ()
    meta: tuple[tuple[str, int], ...] = ()
    lease: tuple[tuple[int, LeaseRecord], ...] = ()
    cluster: tuple[tuple[str, Any], ...] = ()


class Backend:
    """The buckets: records by revision, marks by name, leases by id, and the data of a cluster by name (impl/etcd)."""

    __slots__ = ("batch_limit", "cluster", "key", "lease", "meta", "on_commit")

    def __init__(self, batch_limit: int = BATCH_LIMIT, committed: Committed | None = None) -> None:
        self.batch_limit = batch_limit
        self.key: Bucket[Revision, KeyValue] = Bucket()
        self.meta: Bucket[str, int] = Bucket()
        self.lease: Bucket[int, LeaseRecord] = Bucket()
        self.cluster: Bucket[str, Any] = Bucket()
        self.on_commit: Callable[[], None] | None = None
        """Called before each commit, that is at every sync point."""
        if committed is not None:
            self.key.now.update(committed.key)
            self.meta.now.update(committed.meta)
            self.lease.now.update(committed.lease)
            self.cluster.now.update(committed.cluster)

    @classmethod
    def restore(cls, committed: Committed, written: Committed, batch_limit: int) -> Backend:
        """Make a backend with `committed` on disk, and a batch of the writes that turn it into `written`."""
        backend = cls(batch_limit, written)
        backend.key.differ_from(dict(committed.key))
        backend.meta.differ_from(dict(committed.meta))
        backend.lease.differ_from(dict(committed.lease))
        backend.cluster.differ_from(dict(committed.cluster))
        return backend

    def end_transaction(self) -> None:
        """End a transaction. Its writes are complete, so they may be committed."""
        if len(self.key.before) + len(self.lease.before) >= self.batch_limit:
            self.commit()

    def crash(self) -> None:
        """Lose everything that is not committed. Objects that use the backend must be created again."""
        self.key.take_back()
        self.meta.take_back()
        self.lease.take_back()
        self.cluster.take_back()

    def commit(self) -> None:
        """Make everything written so far survive a crash. The sync point."""
        if self.on_commit is not None:
            self.on_commit()
        self.key.before.clear()
        self.meta.before.clear()
        self.lease.before.clear()
        self.cluster.before.clear()

    def committed(self) -> Committed:
        """Return the content that a crash would leave."""
        return Committed(
            tuple(sorted(self.key.committed().items())),
            tuple(sorted(self.meta.committed().items())),
            tuple(sorted(self.lease.committed().items())),
            tuple(sorted(self.cluster.committed().items())),
        )

    def written(self) -> Committed:
        """Return the content that a commit would leave."""
        return Committed(
            tuple(sorted(self.key.now.items())),
            tuple(sorted(self.meta.now.items())),
            tuple(sorted(self.lease.now.items())),
            tuple(sorted(self.cluster.now.items())),
        )
