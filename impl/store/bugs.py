"""Bugs of etcd's store as switches, all off by default. Each re-creates a bug at the place of its fix.

References: etcd#N are issues or pull requests of etcd-io/etcd. For those "found here" a search has found no issue;
findings/README.md links the pages that describe them.
"""

from dataclasses import dataclass

from kubeproof.impl.bugs import bug, bugs_of
from kubeproof.impl.store.versions import Version


@dataclass(frozen=True, slots=True)
class Bugs:
    """One switch for each bug of a store."""

    # compaction and restart
    scheduled_compaction_forgotten: bool = bug(
        "etcd#17780",
        "safety",
        "After a crash in a compaction that has removed the last records, the current revision is taken from the remaining ones.",
    )
    tombstone_compacted: bool = bug(
        "etcd#18089",
        "safety",
        "A compaction at the revision of a deletion removes its tombstone, so watchers from there miss it.",
    )
    lone_tombstone_not_restored: bool = bug(
        "etcd#19179",
        "safety",
        "A restart forgets a tombstone whose put was removed, and the resumed compaction then removes it too.",
    )
    second_change_compacted: bool = bug(
        "etcd#22376",
        "panic",
        "Where one revision deletes and puts a key, a compaction at it removes the put's record: the next read panics.",
    )
    consistent_index_saved_apart: bool = bug(
        "etcd#13766", "safety", "The index of the last applied entry is committed before what the entry has changed."
    )
    # transactions
    open_range_not_seen: bool = bug(
        "etcd#22445, etcd#16380",
        "safety",
        'The check for keys that are changed twice misses ranges to the end ("\\0") and deletions in a later nested transaction.',
    )
    previous_looked_up_before_txn: bool = bug(
        "found here",
        "panic",
        "A put that keeps value or lease is checked against the state before the transaction, which has deleted the key by then.",
    )
    unknown_sort_target_accepted: bool = bug(
        "etcd#13554",
        "panic",
        "A range with an unknown sort target is accepted, and crashes the server when it sorts (before 3.6).",
    )
    keys_only_without_lease: bool = bug(
        "etcd#22209",
        "reads",
        "A range with keys_only is read from the index, which knows no leases: it omits them, unless it sorts by value (3.7).",
    )
    ranges_dropped_where_nobody_waits: bool = bug(
        "etcd#18667",
        "safety",
        "A member without a waiting client applies a transaction without its ranges, also where these make it fail elsewhere.",
    )
    # leases
    lease_forgotten_apart: bool = bug(
        "etcd lessor.go, Revoke",
        "safety",
        "A revoked lease and its keys are committed apart: after a crash its keys stay forever.",
    )
    checkpoints_not_persisted: bool = bug(
        "etcd#13508", "liveness", "Checkpoints are kept in memory only: each restart gives leases their full time to live again."
    )
    # watches
    progress_not_synchronised: bool = bug(
        "etcd#15220",
        "safety",
        "Progress requests get the current revision immediately, although events before it are still to be sent.",
    )
    told_revision_not_noted: bool = bug(
        "etcd#15271",
        "safety",
        "The revision that a synced watcher has received is not recorded, so after a snapshot it gets the same events again.",
    )
    synced_after_snapshot: bool = bug(
        "etcd#8411",
        "safety",
        "After a snapshot synced watchers continue with the next write: they miss the events that the snapshot contains.",
    )
    read_buffer_has_duplicates: bool = bug(
        "etcd#17247",
        "safety",
        "The first change of a transaction with several is in the read buffer twice: watchers that lag behind get it twice.",
    )
    starved_watch_taken_for_synced: bool = bug(
        "etcd#17529",
        "safety",
        "A watch on a full stream that a compaction has overtaken becomes synced instead of canceled: its events are lost.",
    )
    future_watch_taken_for_past: bool = bug(
        "etcd#20221, etcd#19487",
        "safety",
        "A watch of a future revision gets earlier events after a snapshot, and progress notifications of earlier revisions.",
    )
    compacted_watch_blocks_progress: bool = bug(
        "found here",
        "liveness",
        "A watch that was canceled by a compaction counts as unsynced: progress requests of its stream get no response.",
    )


NO_BUGS = Bugs()

KNOWN_BUGS = bugs_of(Bugs)
"""Every switch of Bugs by name, with its Bug."""


def as_released(version: Version) -> Bugs:
    """The bugs of a line's last release (Version.release), as far as a client can see them without a crash."""
    return Bugs(
        tombstone_compacted=version is Version.V3_4,
        second_change_compacted=version is not Version.V3_4,
        open_range_not_seen=True,
        previous_looked_up_before_txn=True,
        unknown_sort_target_accepted=version < Version.V3_6,
        keys_only_without_lease=version >= Version.V3_7,
        progress_not_synchronised=version is Version.V3_4,
        future_watch_taken_for_past=version is Version.V3_4,
        compacted_watch_blocks_progress=version is not Version.V3_4,
    )
