"""What the store does: transactions, reads, compactions and restarts."""

from typing import Any

from kubeproof.models.logic import (
    ANY,
    Action,
    exists,
    forall,
    ite,
)
from kubeproof.models.mvcc.state import (
    DELETIONS_KEPT,
    Key,
    Revision,
    Value,
    Version,
    absent,
    applied_revision,
    changed,
    compact_revision,
    compared,
    create_revision,
    current_revision,
    floor,
    keep,
    last_change,
    last_revision,
    last_told,
    mvcc,
    newest,
    next_to,
    no_transaction,
    read_absent,
    read_found,
    record,
    stored_floor,
    stored_record,
    stored_revision,
    swapped,
    told_revision,
    tombstone,
    value,
    version,
    version_1,
    writing,
)

# ---- transactions


@mvcc.action
def txn_begin(do: Action, r: Revision) -> None:
    """A write transaction gets the next revision. The log has been replayed completely, so the revision is new."""
    do.require(no_transaction(), "one_at_a_time")
    do.require(applied_revision() == last_revision(), "log_is_replayed")
    do.require(next_to(current_revision(), r), "next_revision")
    do.add(writing, r)
    do.remove(compared, ANY, ANY)


@mvcc.action
def txn_compare(do: Action, k: Key, p: Revision, r: Revision) -> None:
    """The key has the mod revision that the transaction compares with."""
    do.require(writing(r), "in_transaction")
    do.require(newest(current_revision(), k, p), "mod_revision")
    do.require(~tombstone(p, k), "not_deleted")
    do.add(compared, k, p)


@mvcc.action
def txn_compare_absent(do: Action, k: Key, p: Revision, r: Revision) -> None:
    """The key does not exist, as the transaction's compare with mod revision 0 requires."""
    do.require(writing(r), "in_transaction")
    do.require(absent(current_revision(), k, p), "absent")
    do.set(compared, lambda j, m: compared(j, m) | ((j == k) & last_change(k, p, m)))


def write(do: Action, k: Key, r: Revision) -> None:
    """Write a record of the key at the revision of the transaction."""
    do.require(writing(r), "in_transaction")
    do.require(~record(r, k), "once_in_transaction")
    do.add(record, r, k)
    do.add(changed, r, k)
    do.set(swapped, lambda j, m, s: swapped(j, m, s) | ((j == k) & (s == r) & compared(k, m)))


def put(do: Action, k: Key, r: Revision, v: Value, w: Any, c: Revision) -> None:
    """Write a record with a value, a version and a create revision."""
    write(do, k, r)
    do.remove(tombstone, r, k)
    do.assign(value, (r, k), v)
    do.assign(version, (r, k), w)
    do.set(create_revision, lambda s, j, d: ite((s == r) & (j == k), d == c, create_revision(s, j, d)))


@mvcc.action
def txn_put_new(do: Action, k: Key, v: Value, p: Revision, r: Revision) -> None:
    """The transaction creates a key."""
    do.require(absent(current_revision(), k, p), "absent")
    put(do, k, r, v, version_1, r)


@mvcc.action
def txn_put(do: Action, k: Key, v: Value, p: Revision, c: Revision, w: Version, r: Revision) -> None:
    """The transaction puts a value into a key that exists."""
    do.require(newest(current_revision(), k, p), "mod_revision")
    do.require(~tombstone(p, k), "not_deleted")
    do.require(create_revision(p, k, c), "create_revision")
    do.require(next_to(version(p, k), w), "next_version")
    put(do, k, r, v, w, c)


@mvcc.action
def txn_delete(do: Action, k: Key, p: Revision, r: Revision) -> None:
    """The transaction deletes a key: its record is a tombstone."""
    do.require(newest(current_revision(), k, p), "mod_revision")
    do.require(~tombstone(p, k), "not_deleted")
    write(do, k, r)
    do.add(tombstone, r, k)


@mvcc.action
def txn_end(do: Action, r: Revision) -> None:
    """The transaction finishes: the store has its revision."""
    do.require(writing(r), "in_transaction")
    do.require(exists(Key, lambda k: record(r, k)), "changes_something")
    do.remove(writing, r)
    for symbol in (current_revision, applied_revision, last_revision):
        do.set(symbol, lambda: r)


@mvcc.action
def txn_end_unchanged(do: Action, r: Revision) -> None:
    """A transaction without changes finishes: the next one gets its revision."""
    do.require(writing(r), "in_transaction")
    do.require(forall(Key, lambda k: ~record(r, k)), "changes_nothing")
    do.remove(writing, r)


# ---- reads


def may_read(do: Action, r: Revision) -> None:
    """The read gets neither ErrCompacted nor ErrFutureRev."""
    do.require(compact_revision() <= r, "not_compacted")
    do.require(r <= current_revision(), "not_future")


@mvcc.action
def read(do: Action, r: Revision, k: Key, p: Revision) -> None:
    """A read at a revision finds a key."""
    may_read(do, r)
    do.require(newest(r, k, p), "newest")
    do.require(~tombstone(p, k), "not_deleted")
    do.add(read_found, r, k, p)


@mvcc.action
def read_nothing(do: Action, r: Revision, k: Key, p: Revision) -> None:
    """A read at a revision does not find a key."""
    may_read(do, r)
    do.require(absent(r, k, p), "absent")
    do.set(read_absent, lambda s, j, m: read_absent(s, j, m) | ((s == r) & (j == k) & last_change(k, p, m)))


@mvcc.action
def tell_revision(do: Action) -> None:
    """The header of a linearizable response carries the revision: the member has applied all committed entries."""
    do.require(applied_revision() == last_revision(), "log_is_replayed")
    do.add(told_revision, current_revision())
    do.set(last_told, lambda: current_revision())


# ---- compaction


def store(do: Action) -> None:
    """The backend commits all writes."""
    do.require(no_transaction(), "between_transactions")
    do.set(stored_record, lambda r, k: record(r, k))
    do.set(stored_revision, lambda: applied_revision())
    do.set(stored_floor, lambda k: floor(k))


@mvcc.action
def backend_commit(do: Action) -> None:
    """The backend commits its batch."""
    store(do)


@mvcc.action
def compact(do: Action, r: Revision) -> None:
    """A compaction is scheduled, and its revision is stored."""
    do.require(compact_revision() < r, "not_compacted")
    do.require(r <= current_revision(), "not_future")
    store(do)
    do.set(compact_revision, lambda: r)


@mvcc.action
def compact_index(do: Action, k: Key, p: Revision) -> None:
    """The index determines the record of a key that must stay: the latest one at the compact revision or before."""
    do.require(newest(compact_revision(), k, p), "newest")
    do.set(keep, lambda j, s: ite(j == k, s == p, keep(j, s)))


@mvcc.action
def compact_remove(do: Action, r: Revision, k: Key, p: Revision) -> None:
    """A record that is older than the one that stays is removed."""
    do.require(keep(k, p), "kept")
    do.require(r < p, "older_than_kept")
    do.require(record(r, k), "record")
    do.remove(record, r, k)
    do.assign(floor, (k,), p)


def remove_tombstone(do: Action, k: Key, p: Any) -> None:
    do.require(keep(k, p), "kept")
    do.require(record(p, k), "record")
    do.require(tombstone(p, k), "tombstone")
    do.require(forall(Revision, lambda s: (s < p) >> ~record(s, k)), "after_all_older")
    do.remove(record, p, k)
    do.assign(floor, (k,), p)


@mvcc.action
def compact_remove_tombstone(do: Action, k: Key, p: Revision) -> None:
    """A tombstone before the compact revision is removed when no older record of its key is left."""
    remove_tombstone(do, k, p)
    do.require(p < compact_revision(), "before_compact_revision")


@mvcc.action
def compact_remove_deletion(do: Action, k: Key) -> None:
    """An older release also removes the tombstone at the compact revision itself (etcd#18089)."""
    do.violate(DELETIONS_KEPT)
    remove_tombstone(do, k, compact_revision())


# ---- crashes


def lose(do: Action, r: Revision) -> None:
    """Lose everything that was not stored, including the current transaction; the store continues at this revision."""
    do.set(record, lambda s, k: stored_record(s, k))
    do.set(applied_revision, lambda: stored_revision())
    do.set(current_revision, lambda: r)
    do.set(floor, lambda k: stored_floor(k))
    do.set(changed, lambda s, k: changed(s, k) & (s <= last_revision()))
    do.set(swapped, lambda k, m, s: swapped(k, m, s) & (s <= last_revision()))
    do.remove(writing, ANY)
    do.remove(keep, ANY, ANY)


@mvcc.action
def restart(do: Action, r: Revision) -> None:
    """A member crashes and restarts: its current revision is the greatest of a record or of the compaction."""
    do.require(forall(Revision, Key, lambda s, k: stored_record(s, k) >> (s <= r)), "all_records")
    do.require(compact_revision() <= r, "scheduled_compaction")
    do.require((r == compact_revision()) | exists(Key, lambda k: stored_record(r, k)), "not_more")
    lose(do, r)


@mvcc.action
def replay(do: Action, r: Revision) -> None:
    """A transaction that was applied before the crash is applied again, with the same result."""
    do.require(applied_revision() < last_revision(), "in_log")
    do.require(next_to(current_revision(), r), "next_revision")
    do.require(exists(Key, lambda k: changed(r, k)), "changes_something")
    do.set(record, lambda s, k: record(s, k) | ((s == r) & changed(r, k)))
    for symbol in (current_revision, applied_revision):
        do.set(symbol, lambda: r)
