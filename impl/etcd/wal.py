"""The write-ahead log (etcd server/storage/wal): Raft's entries and HardState, and the snapshot that they follow.

`sync` is a sync point: a crash loses exactly what was written since. The log does not contain snapshots: the backend has the
member's own state, and a snapshot from another member has a file of its own. A mark only says where the log begins.
"""

from collections.abc import Callable
from typing import NamedTuple

from kubeproof.impl.raft.storage import MemoryStorage, StorageState
from kubeproof.impl.raft.types import EMPTY_HARD_STATE, ConfState, Entry, HardState, Snapshot

EMPTY = StorageState(EMPTY_HARD_STATE, Snapshot(), (Entry(0, 0),))
"""The log of a member that has never run."""


class Record(NamedTuple):
    """The data of a Ready that must be stored. An empty HardState means that it has not changed."""

    hard_state: HardState = EMPTY_HARD_STATE
    entries: tuple[Entry, ...] = ()
    snapshot: Snapshot | None = None
    """A snapshot from another member. The log begins again after it."""


class WALState(NamedTuple):
    """`synced` survives a crash; `unsynced` was written since."""

    synced: StorageState = EMPTY
    unsynced: tuple[Record, ...] = ()


class WAL:
    """A write-ahead log."""

    def __init__(self, state: WALState = WALState()) -> None:  # noqa: B008  # immutable
        self._synced = MemoryStorage()
        self._synced.restore(state.synced)
        self._unsynced = list(state.unsynced)

    def write(self, record: Record) -> None:
        """Append a record; it is not durable yet."""
        self._unsynced.append(record)

    def sync(self) -> None:
        """Make everything written so far survive a crash. The sync point."""
        for record in self._unsynced:
            store(self._synced, record)
        self._unsynced.clear()

    def mark(self, index: int, kept: int) -> None:
        """Remove entries up to `index`, which the backend contains, except the last `kept` ones (etcd SaveSnap and Release)."""
        self.sync()
        mark(self._synced, index, kept)

    def written(self) -> StorageState:
        """Return the log with everything that was written, as the running member reads it."""
        storage = MemoryStorage()
        storage.restore(self._synced.export())
        for record in self._unsynced:
            store(storage, record)
        return storage.export()

    def export(self) -> WALState:
        return WALState(self._synced.export(), tuple(self._unsynced))


class Log(MemoryStorage):
    """The storage from which Raft reads its log. `applied` returns the index and membership of the applied state.

    A snapshot that is sent is therefore as new as possible, as in etcd, wherever the log begins.
    """

    __slots__ = ("applied",)

    def __init__(self, written: StorageState, applied: Callable[[], Snapshot]) -> None:
        super().__init__()
        self.restore(written)
        self.applied = applied

    def initial_state(self) -> tuple[HardState, ConfState]:
        """Return the HardState and the membership. Applied or removed entries are committed, even if that was not synced."""
        applied, (hard_state, _) = self.applied(), super().initial_state()
        return hard_state._replace(commit=max(hard_state.commit, applied.index, self.mark.index)), applied.conf_state

    def snapshot(self) -> Snapshot:
        return self.applied()

    @property
    def mark(self) -> Snapshot:
        """The position where the log begins."""
        return super().snapshot()


def store(storage: MemoryStorage, record: Record) -> None:
    """Apply a record to a storage."""
    if record.snapshot is not None:
        storage.apply_snapshot(Snapshot(record.snapshot.index, record.snapshot.term))
    if record.entries:
        storage.append(record.entries)
    if record.hard_state != EMPTY_HARD_STATE:
        storage.set_hard_state(record.hard_state)


def mark(storage: MemoryStorage, index: int, kept: int) -> None:
    """Let a storage begin after `index`, except for the last `kept` entries."""
    if index > MemoryStorage.snapshot(storage).index:  # snapshot() of a Log returns the applied state
        storage.create_snapshot(index, None, b"")
    if index - kept >= storage.first_index():
        storage.compact(index - kept)
