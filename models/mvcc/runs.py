"""Runs that test the specification of the store: what must be possible, and what each guard and property prevents."""

from collections.abc import Callable, Mapping

from kubeproof.models.logic import (
    Action,
    exists,
    forall,
    iff,
)
from kubeproof.models.logic.specification import Script
from kubeproof.models.mvcc.actions import lose
from kubeproof.models.mvcc.state import (
    DELETIONS_KEPT,
    Key,
    Revision,
    applied_revision,
    changed,
    compact_revision,
    compared,
    create_revision,
    current_revision,
    floor,
    last_revision,
    mvcc,
    newest,
    next_to,
    no_transaction,
    record,
    revision_0,
    stored_floor,
    stored_record,
    stored_revision,
    swapped,
    told_revision,
    tombstone,
    writing,
)

# ---- witnesses

Calls = list[str | tuple[str, Mapping[str, int]]]

one_key = {"key": 1, "value": 1, "revision": 5, "version": 3}
"""One key, four revisions after the first."""
two_keys = {**one_key, "key": 2}


def txn(r: int, *writes: str) -> Calls:
    """A transaction at revision r that makes these changes of key 0."""
    return [("txn_begin", {"r": r}), *((each, {"k": 0, "r": r}) for each in writes), ("txn_end", {"r": r})]


def create_other_key(r: int) -> Calls:
    """A transaction at revision r that creates key 1."""
    return [("txn_begin", {"r": r}), ("txn_put_new", {"k": 1, "r": r}), ("txn_end", {"r": r})]


created_and_deleted: Calls = [*txn(1, "txn_put_new"), *txn(2, "txn_delete")]
compacts_at_tombstone: Calls = [("compact", {"r": 2}), ("compact_index", {"k": 0, "p": 2}), ("compact_remove", {"r": 1, "p": 2})]


mvcc.sometimes(
    "lives",
    "A key is created, put, deleted and created again, and a read at each revision finds its state at that revision.",
    Script(
        (
            *[*txn(1, "txn_put_new"), *txn(2, "txn_put"), *txn(3, "txn_delete"), *txn(4, "txn_put_new")],
            *[("read", {"r": 1}), ("read", {"r": 2}), ("read_nothing", {"r": 3}), ("read", {"r": 4})],
        ),
        one_key,
    ),
    exists(
        Key,
        Revision,
        lambda k, r: record(r, k) & create_revision(r, k, r) & exists(Revision, lambda s: tombstone(s, k) & (s < r)),
    ),
)
mvcc.sometimes(
    "compare_and_put",
    "A transaction puts a value if the key does not exist, another if it has the mod revision of the first.",
    Script((*txn(1, "txn_compare_absent", "txn_put_new"), *txn(2, "txn_compare", "txn_put")), one_key),
    exists(Key, Revision, Revision, lambda k, m, r: swapped(k, m, r) & (revision_0 < m)),
)
mvcc.sometimes(
    "deleted_key_goes",
    "A deleted key is removed by compaction, in two batches with a crash between them.",
    Script(
        (
            *[*created_and_deleted, *txn(3, "txn_put_new"), *txn(4, "txn_delete"), ("compact", {"r": 3}), "compact_index"],
            *[("compact_remove", {"r": 1}), ("backend_commit", {}), ("restart", {"r": 4}), ("compact_index", {"p": 3})],
            *[("compact_remove", {"r": 2}), ("compact", {"r": 4}), ("compact_index", {"p": 4}), ("compact_remove", {"r": 3})],
            *[("backend_commit", {}), ("read_nothing", {"r": 4})],
        ),
        one_key,
    ),
    exists(Key, Revision, lambda k, r: record(r, k) & tombstone(r, k) & forall(Revision, lambda s: record(s, k) >> (s == r))),
)
mvcc.sometimes(
    "tombstone_goes",
    "A tombstone below the compact revision is removed too.",
    Script(
        (
            *[*created_and_deleted, *create_other_key(3), ("compact", {"r": 3})],
            *[("compact_index", {"k": 0}), ("compact_remove", {"k": 0}), ("compact_remove_tombstone", {"k": 0})],
            *[("read_nothing", {"r": 3, "k": 0}), ("read", {"r": 3, "k": 1})],
        ),
        two_keys,
    ),
    exists(Key, Revision, lambda k, r: changed(r, k) & tombstone(r, k) & ~record(r, k)),
)
mvcc.sometimes(
    "replay",
    "A member loses transactions that it had not stored, and applies them again.",
    Script(
        (
            *[*txn(1, "txn_put_new"), "backend_commit", *txn(2, "txn_put"), "tell_revision", ("restart", {"r": 1})],
            *[("read", {"r": 1}), ("replay", {"r": 2}), ("tell_revision", {}), ("read", {"r": 2})],
        ),
        one_key,
    ),
    exists(Revision, lambda r: told_revision(r) & (current_revision() == r) & (stored_revision() < r)),
)

# ---- mutants


def txn_begin_keeping_compares(do: Action, r: Revision) -> None:
    """A transaction begins with compares that were made before it."""
    do.require(no_transaction(), "one_at_a_time")
    do.require(applied_revision() == last_revision(), "log_is_replayed")
    do.require(next_to(current_revision(), r), "next_revision")
    do.add(writing, r)


def txn_compare_with_own_writes(do: Action, k: Key, p: Revision, r: Revision) -> None:
    """A compare sees the writes of its own transaction."""
    do.require(writing(r), "in_transaction")
    do.require(newest(r, k, p), "mod_revision")
    do.require(~tombstone(p, k), "not_deleted")
    do.add(compared, k, p)
    do.set(swapped, lambda j, m, s: swapped(j, m, s) | ((j == k) & (m == p) & (s == r) & changed(r, k)))


def backend_commit_without_index(do: Action) -> None:
    """The backend commits the records, but not yet the consistent index."""
    do.require(no_transaction(), "between_transactions")
    do.set(stored_record, lambda r, k: record(r, k))
    do.set(stored_floor, lambda k: floor(k))


def restart_from_records(do: Action, r: Revision) -> None:
    """The current revision is that of the latest record, whatever compaction was scheduled."""
    do.require(forall(Revision, Key, lambda s, k: stored_record(s, k) >> (s <= r)), "all_records")
    do.require((r == revision_0) | exists(Key, lambda k: stored_record(r, k)), "not_more")
    lose(do, r)


def restart_without_log(do: Action, r: Revision) -> None:
    """The log has lost the entries that the backend had not stored."""
    do.require(r == stored_revision(), "stored")
    lose(do, r)
    do.set(last_revision, lambda: stored_revision())


def compact_remove_orphan(do: Action, k: Key, p: Revision) -> None:
    """An index that was loaded from the records does not know a key that has only a tombstone left."""
    do.require(tombstone(p, k), "tombstone")
    do.require(p <= compact_revision(), "compacted")
    do.require(forall(Revision, lambda s: (s < p) >> ~record(s, k)), "nothing_older")
    do.remove(record, p, k)


mvcc.never(
    "etcd_18089",
    "A compaction at the revision of a tombstone removes it: a watcher from there misses the deletion.",
    breaks="compaction_keeps_watch_history",
    without=["compact_remove_tombstone.before_compact_revision"],
    script=Script((*created_and_deleted, *compacts_at_tombstone, "compact_remove_tombstone"), one_key),
)
mvcc.needs(
    DELETIONS_KEPT,
    "An older release compacts to the revision of a deletion, and removes its tombstone.",
    breaks="compaction_keeps_watch_history",
    script=Script((*created_and_deleted, *compacts_at_tombstone, "compact_remove_deletion"), one_key),
)
mvcc.mutant(
    "etcd_19179",
    "One batch removes the older record, the member crashes, and the next batch removes the tombstone at the compact revision.",
    breaks="compaction_keeps_watch_history",
    actions=[compact_remove_orphan],
    script=Script(
        (*created_and_deleted, *compacts_at_tombstone, "backend_commit", ("restart", {"r": 2}), "compact_remove_orphan"), one_key
    ),
)
mvcc.mutant(
    "etcd_13766",
    "The consistent index is stored apart from the data: after a crash a transaction is applied twice.",
    breaks="current_is_applied",
    actions=[backend_commit_without_index],
    script=Script((*txn(1, "txn_put_new"), "backend_commit_without_index", ("restart", {"r": 1})), one_key),
)
mvcc.mutant(
    "etcd_17780",
    "Compaction removes all records, and after a crash the revision is that of the remaining records.",
    breaks="told_revision_never_falls",
    without=["compact_remove_tombstone.before_compact_revision"],
    actions=[restart_from_records],
    script=Script(
        (
            *[*created_and_deleted, "tell_revision", *compacts_at_tombstone, "compact_remove_tombstone", "backend_commit"],
            ("restart_from_records", {"r": 0}),
        ),
        one_key,
    ),
)
mvcc.mutant(
    "etcd_14370",
    "Responses are sent before the log is on disk: after a crash the revision is given to another transaction.",
    breaks="told_revision_never_falls",
    actions=[restart_without_log],
    script=Script((*txn(1, "txn_put_new"), "tell_revision", "restart_without_log"), one_key),
)
mvcc.never(
    "revision_used_twice",
    "A new transaction starts before the log is replayed, at a revision that was used already.",
    breaks="read_at_revision_is_stable",
    without=["txn_begin.log_is_replayed"],
    script=Script(
        (
            *[*txn(1, "txn_put_new"), ("read_nothing", {"r": 1, "k": 1}), ("restart", {"r": 0})],
            *[("txn_begin", {"r": 1}), ("txn_put_new", {"k": 1}), ("txn_end", {}), ("read", {"r": 1, "k": 1})],
        ),
        two_keys,
    ),
)
mvcc.mutant(
    "one_key_twice",
    "A transaction deletes a range up to the end of the keys, and puts one of them: the check for duplicates misses it.",
    breaks="append_only",
    without=["txn_put_new.once_in_transaction", "txn_put.once_in_transaction", "txn_delete.once_in_transaction"],
)
mvcc.mutant(
    "lost_update",
    "Compares are made before the transaction has exclusive access to the store.",
    breaks="compare_and_swap",
    without=["txn_compare.in_transaction"],
    actions=[txn_begin_keeping_compares],
    script=Script(
        (
            *[*txn(1, "txn_put_new"), ("txn_compare", {"p": 1})],
            *[("txn_begin_keeping_compares", {"r": 2}), ("txn_put", {}), ("txn_end", {})],
            *[("txn_begin_keeping_compares", {"r": 3}), ("txn_put", {}), ("txn_end", {})],
        ),
        one_key,
    ),
)
mvcc.mutant(
    "compare_after_write",
    "A compare is evaluated on what its own transaction has written.",
    breaks="compare_and_swap",
    actions=[txn_compare_with_own_writes],
)
mvcc.never(
    "tombstone_before_older",
    "A tombstone is removed before the records that it hides: after a crash the key exists again.",
    breaks="read_sees_what_was_committed",
    without=["compact_remove_tombstone.after_all_older"],
    script=Script(
        (
            *[*created_and_deleted, *create_other_key(3), ("compact", {"r": 3})],
            *[("compact_index", {"k": 0}), ("compact_remove_tombstone", {"k": 0}), ("backend_commit", {}), ("restart", {"r": 3})],
            ("read", {"r": 3, "k": 0}),
        ),
        two_keys,
    ),
)
mvcc.mutant(
    "read_of_compacted",
    "A read below the compact revision is served from the remaining records.",
    breaks="read_misses_nothing",
    without=["read_nothing.not_compacted"],
)

created = txn(1, "txn_put_new")
mvcc.never(
    "restart_ahead_of_the_log",
    "A member restarts with a revision whose transaction it has not stored.",
    breaks="current_is_applied",
    without=["restart.not_more"],
    script=Script((*created, ("restart", {"r": 1})), one_key),
)
mvcc.never(
    "empty_revision",
    "A transaction that changes nothing gets a revision.",
    breaks="revisions_are_total",
    without=["txn_end.changes_something"],
    script=Script(txn(1), one_key),
)
mvcc.never(
    "revision_is_skipped",
    "The first transaction skips a revision.",
    breaks="revisions_go_on",
    without=["txn_begin.next_revision"],
    script=Script(txn(2, "txn_put_new"), one_key),
)
mvcc.never(
    "change_after_the_end",
    "A second key is created at the revision of a transaction that has finished.",
    breaks="committed_changes_stay",
    without=["txn_put_new.in_transaction"],
    script=Script((*created, ("txn_put_new", {"k": 1, "r": 1})), two_keys),
)
mvcc.never(
    "record_is_replaced",
    "A transaction puts two values into one key.",
    breaks="append_only",
    without=["txn_put_new.once_in_transaction"],
    script=Script(("txn_begin", ("txn_put_new", {"v": 0}), ("txn_put_new", {"v": 1})), {**one_key, "value": 2}),
)
mvcc.never(
    "replay_keeps_the_revision",
    "A response carries a revision. After a crash and the replay, the store has that of the empty store.",
    breaks="told_revision_never_falls",
    forgets=["replay.current_revision"],
    script=Script((*created, "tell_revision", "restart", "replay"), one_key, ends=current_revision() == revision_0),
)
mvcc.never(
    "response_before_the_replay",
    "Responses carry one revision, then the next, and after a crash the first one again.",
    breaks="told_revisions_go_on",
    without=["tell_revision.log_is_replayed"],
    script=Script(("tell_revision", *created, "tell_revision", ("restart", {"r": 0}), "tell_revision"), one_key),
)
mvcc.never(
    "life_goes_on_after_deletion",
    "A deleted key is put again, and has the create revision of its first life.",
    breaks="create_revision_began_this_life",
    without=["txn_put.not_deleted"],
    script=Script((*created_and_deleted, "txn_begin", ("txn_put", {"c": 1})), one_key),
)
mvcc.never(
    "second_put_has_version_1",
    "The second put of a key has version 1.",
    breaks="version_1_is_creation",
    without=["txn_put.next_version"],
    script=Script((*created, "txn_begin", ("txn_put", {"w": 0})), one_key),
)
mvcc.never(
    "version_is_skipped",
    "The second put of a key has version 3.",
    breaks="version_counts_puts",
    without=["txn_put.next_version"],
    script=Script((*created, "txn_begin", ("txn_put", {"w": 2})), one_key),
)
mvcc.never(
    "version_goes_on_after_deletion",
    "A deleted key is put again, and has version 2.",
    breaks="creation_begins_anew",
    without=["txn_put.not_deleted"],
    script=Script((*created_and_deleted, "txn_begin", ("txn_put", {"w": 1})), one_key),
)
mvcc.never(
    "second_deletion",
    "A deleted key is deleted again.",
    breaks="deletes_what_exists",
    without=["txn_delete.not_deleted"],
    script=Script((*created_and_deleted, "txn_begin", "txn_delete"), one_key),
)
mvcc.never(
    "compare_with_replaced_change",
    "A transaction compares a key with its first change, and puts it although it has had a second.",
    breaks="compare_and_swap",
    without=["txn_compare.mod_revision"],
    script=Script((*created, *txn(2, "txn_put"), "txn_begin", ("txn_compare", {"p": 1}), "txn_put"), one_key),
)
mvcc.never(
    "compacted_key_is_not_found",
    "After a compaction, a read does not find a key at the revision of its creation.",
    breaks="read_misses_nothing",
    without=["read_nothing.not_compacted"],
    script=Script(
        (*created, *txn(2, "txn_put"), ("compact", {"r": 2}), "compact_index", "compact_remove", ("read_nothing", {"r": 1})),
        one_key,
    ),
)
mvcc.never(
    "value_changes_after_the_end",
    "A key gets another value at the revision of a transaction that has finished.",
    breaks="committed_changes_stay",
    without=["txn_put.in_transaction", "txn_put.once_in_transaction"],
    script=Script((*created, ("txn_put", {"r": 1})), one_key),
)
mvcc.never(
    "deleted_after_the_end",
    "A key is deleted at the revision of the finished transaction that has created it.",
    breaks="committed_changes_stay",
    without=["txn_delete.in_transaction", "txn_delete.once_in_transaction"],
    script=Script((*created, ("txn_delete", {"r": 1})), one_key),
)
mvcc.never(
    "record_becomes_tombstone",
    "A transaction puts a key, and then deletes it in the same record.",
    breaks="append_only",
    without=["txn_delete.once_in_transaction"],
    script=Script((*created, "txn_begin", "txn_put", "txn_delete"), one_key),
)
mvcc.never(
    "tombstone_becomes_record",
    "A transaction deletes a key, and then puts it in the same record.",
    breaks="append_only",
    without=["txn_put.once_in_transaction"],
    script=Script((*created, "txn_begin", "txn_delete", "txn_put"), one_key),
)
mvcc.never(
    "deleted_key_is_found",
    "A read finds a key at the revision of its deletion.",
    breaks="read_sees_what_was_committed",
    without=["read.not_deleted"],
    script=Script((*created_and_deleted, ("read", {"r": 2})), one_key),
)
mvcc.never(
    "read_finds_later_change",
    "A read at a revision finds a change of a later one.",
    breaks="read_sees_what_was_committed",
    without=["read.newest"],
    script=Script((*created, *txn(2, "txn_put"), ("read", {"r": 1, "p": 2})), one_key),
)
mvcc.never(
    "read_finds_replaced_change",
    "A read at the revision of a put finds the change before it.",
    breaks="read_sees_what_was_committed",
    without=["read.newest"],
    script=Script((*created, *txn(2, "txn_put"), ("read", {"r": 2, "p": 1})), one_key),
)
mvcc.never(
    "new_key_is_not_found",
    "A read does not find a key that has just been created.",
    breaks="read_misses_nothing",
    without=["read_nothing.absent"],
    script=Script((*created, ("read_nothing", {"r": 1, "p": 0})), one_key),
)
mvcc.never(
    "compaction_stores_no_record",
    "A compaction stores its revision, but not the record of that revision.",
    breaks="compaction_keeps_watch_history",
    forgets=["compact.stored_record"],
    script=Script((*created, "compact"), one_key, ends=~exists(Revision, Key, stored_record)),
)
mvcc.never(
    "revision_goes_back",
    "The second transaction finishes with the revision of the empty store.",
    breaks="revisions_go_on",
    without=["txn_begin.next_revision"],
    script=Script((*created, *txn(0, "txn_put")), one_key),
)
mvcc.never(
    "only_value_changes_after_the_end",
    "A key is created again with another value, at the revision of the finished transaction that has created it.",
    breaks="committed_changes_stay",
    without=["txn_put_new.in_transaction", "txn_put_new.once_in_transaction", "txn_put_new.absent"],
    script=Script(
        ("txn_begin", ("txn_put_new", {"v": 0}), "txn_end", ("txn_put_new", {"v": 1, "r": 1})), {**one_key, "value": 2}
    ),
)
mvcc.never(
    "deletion_is_undone_after_the_end",
    "A key is created at the revision of the finished transaction that has deleted it.",
    breaks="committed_changes_stay",
    without=["txn_put_new.in_transaction", "txn_put_new.once_in_transaction"],
    script=Script((*created_and_deleted, ("txn_put_new", {"r": 2})), one_key),
)
mvcc.never(
    "create_revision_changes_after_the_end",
    "The put of a finished transaction gets another create revision.",
    breaks="committed_changes_stay",
    without=["txn_put.in_transaction", "txn_put.once_in_transaction", "txn_put.create_revision", "txn_put.next_version"],
    script=Script((*created, ("txn_put", {"r": 1, "c": 0, "w": 0})), one_key),
)
mvcc.never(
    "record_gets_another_version",
    "A transaction puts a key twice, and its record has first version 2, then version 3.",
    breaks="append_only",
    without=["txn_put.once_in_transaction", "txn_put.next_version"],
    script=Script((*created, "txn_begin", ("txn_put", {"w": 1}), ("txn_put", {"w": 2})), one_key),
)
mvcc.never(
    "record_gets_another_create_revision",
    "A transaction puts a key twice, and the create revision of its record changes.",
    breaks="append_only",
    without=["txn_put.once_in_transaction", "txn_put.create_revision"],
    script=Script((*created, "txn_begin", ("txn_put", {"c": 1}), ("txn_put", {"c": 2})), one_key),
)
mvcc.never(
    "create_revision_is_no_change",
    "The first put of a key has the revision of the empty store as its create revision.",
    breaks="create_revision_began_this_life",
    without=["txn_put.mod_revision"],
    script=Script(("txn_begin", ("txn_put", {"c": 0})), one_key),
)
mvcc.never(
    "life_begins_with_later_version",
    "The create revision of a key is that of a put with version 2.",
    breaks="create_revision_began_this_life",
    without=["txn_put.mod_revision"],
    script=Script(("txn_begin", ("txn_put", {"c": 1, "w": 1})), one_key),
)
mvcc.never(
    "life_begins_later",
    "The create revision of a put is that of a later one.",
    breaks="create_revision_began_this_life",
    without=["txn_put.mod_revision", "txn_put_new.absent"],
    script=Script(("txn_begin", ("txn_put", {"c": 2}), "txn_end", *txn(2, "txn_put_new")), one_key),
)
mvcc.never(
    "life_begins_with_deletion",
    "A deleted key is put again, and its create revision is that of the deletion.",
    breaks="create_revision_began_this_life",
    without=["txn_put.not_deleted"],
    script=Script((*created_and_deleted, "txn_begin", ("txn_put", {"c": 2})), one_key),
)
mvcc.never(
    "life_goes_on_after_creation",
    "A key is created twice, and the next put has the create revision of its first life.",
    breaks="create_revision_began_this_life",
    without=["txn_put_new.absent", "txn_put.create_revision"],
    script=Script((*created, *txn(2, "txn_put_new"), "txn_begin", ("txn_put", {"c": 1})), one_key),
)
mvcc.never(
    "creation_has_version_2",
    "The put that creates a key has version 2.",
    breaks="version_1_is_creation",
    without=["txn_put.mod_revision"],
    script=Script(("txn_begin", ("txn_put", {"c": 1, "w": 1})), one_key),
)
mvcc.never(
    "version_stays",
    "The second put of a key has version 1, after a transaction on another key.",
    breaks="version_counts_puts",
    without=["txn_put.next_version"],
    script=Script((*created, *create_other_key(2), "txn_begin", ("txn_put", {"k": 0, "w": 0})), two_keys),
)
mvcc.never(
    "put_loses_create_revision",
    "The first two puts of a key differ in their create revision.",
    breaks="version_counts_puts",
    forgets=["txn_put.create_revision"],
    script=Script(
        (*created, "txn_begin", "txn_put"),
        one_key,
        ends=exists(
            Key, Revision, Revision, lambda k, r, c: writing(r) & ~iff(create_revision(r, k, c), c == current_revision())
        ),
    ),
)
mvcc.never(
    "new_key_lacks_create_revision",
    "A second key is created, and its create revision is not that of the transaction.",
    breaks="creation_begins_anew",
    forgets=["txn_put_new.create_revision"],
    script=Script(
        (*create_other_key(1), "txn_begin", ("txn_put_new", {"k": 0})),
        two_keys,
        ends=~exists(Revision, Key, lambda r, k: writing(r) & create_revision(r, k, r)),
    ),
)
mvcc.never(
    "version_goes_on_after_old_deletion",
    "A deleted key is put again after a transaction on another key, and has version 2.",
    breaks="creation_begins_anew",
    without=["txn_put.not_deleted"],
    script=Script((*created_and_deleted, *create_other_key(3), "txn_begin", ("txn_put", {"k": 0, "w": 1})), two_keys),
)
mvcc.never(
    "unknown_key_is_deleted",
    "One key is created, and another one is deleted that has never existed.",
    breaks="deletes_what_exists",
    without=["txn_delete.mod_revision"],
    script=Script((*create_other_key(1), "txn_begin", ("txn_delete", {"k": 0})), two_keys),
)
mvcc.never(
    "late_second_deletion",
    "A deleted key is deleted again, after a transaction on another key.",
    breaks="deletes_what_exists",
    without=["txn_delete.not_deleted"],
    script=Script((*created_and_deleted, *create_other_key(3), "txn_begin", ("txn_delete", {"k": 0})), two_keys),
)
mvcc.never(
    "existing_key_is_created",
    "A transaction finds that a key was never changed, and creates it although it exists.",
    breaks="compare_and_swap",
    without=["txn_compare_absent.absent", "txn_put_new.absent"],
    script=Script((*created, "txn_begin", ("txn_compare_absent", {"p": 0}), "txn_put_new"), one_key),
)
mvcc.never(
    "replaced_change_is_deleted",
    "A transaction compares a key with its first change, and deletes it although it has had a second. The member then restarts.",
    breaks="compare_and_swap",
    without=["txn_compare.mod_revision"],
    script=Script(
        (*created, *txn(2, "txn_put"), "txn_begin", ("txn_compare", {"p": 1}), "txn_delete", "txn_end", "restart"), one_key
    ),
)
mvcc.never(
    "read_invents_change",
    "A read finds a key in the empty store.",
    breaks="read_sees_what_was_committed",
    without=["read.newest"],
    script=Script(("read",), one_key),
)
mvcc.never(
    "living_key_is_not_found",
    "A read does not find a key at a revision between its creation and its deletion.",
    breaks="read_misses_nothing",
    without=["read_nothing.absent"],
    script=Script((*created, *create_other_key(2), *txn(3, "txn_delete"), ("read_nothing", {"r": 2, "k": 0})), two_keys),
)
mvcc.never(
    "reads_find_different_changes",
    "Two reads at one revision find different changes of a key.",
    breaks="read_at_revision_is_stable",
    without=["read.newest"],
    script=Script((*created, *txn(2, "txn_put"), ("read", {"r": 2, "p": 1}), ("read", {"r": 2, "p": 2})), one_key),
)


def forget_unstored_changes() -> Callable[..., None]:
    """Return an action that replaces `restart`, and so has its name."""

    def restart(do: Action, r: Revision) -> None:
        """A member restarts, and its log has only the changes that the backend has stored."""
        do.require(r == stored_revision(), "stored")
        do.set(changed, stored_record)

    return restart


mvcc.never(
    "restart_loses_change",
    "A transaction finishes, and after a restart its revision has no change.",
    breaks="committed_changes_stay",
    actions=[forget_unstored_changes()],
    script=Script((*created, "restart"), one_key, ends=~exists(Revision, Key, changed)),
)

# ---- guards that are redundant for safety

for guard, because in {
    "txn_begin.one_at_a_time": "there is only one next revision, so two transactions that have started would be the same",
    "txn_compare.in_transaction": "earlier compares are cleared when a transaction starts",
    "txn_compare_absent.in_transaction": "earlier compares are cleared when a transaction starts",
    "txn_compare.not_deleted": "it only separates this action from txn_compare_absent: the tombstone is the latest change, too",
    "txn_end_unchanged.in_transaction": "without a transaction, the action changes nothing",
    "compact_remove.record": "removing a record again changes nothing",
    "compact_remove_tombstone.record": "removing a record again changes nothing",
}.items():
    mvcc.needs_not(guard, because)
mvcc.needs_not("compact_remove_deletion.record", "a second removal changes nothing")
