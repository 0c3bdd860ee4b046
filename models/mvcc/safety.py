"""The lemmas about revisions and compactions, and then the promised properties that they prove."""

from typing import Any

from kubeproof.models.logic import (
    Formula,
    Function,
    Relation,
    exists,
    iff,
)
from kubeproof.models.mvcc.state import (
    DATA_MODEL,
    DELETIONS_KEPT,
    GUARANTEES,
    After,
    Key,
    Revision,
    Version,
    applied_revision,
    changed,
    compact_revision,
    compared,
    create_revision,
    current_revision,
    floor,
    keep,
    last_revision,
    last_told,
    mvcc,
    read_absent,
    read_found,
    record,
    revision_0,
    same_contents,
    stored_floor,
    stored_record,
    stored_revision,
    swapped,
    told_revision,
    tombstone,
    unchanged_between,
    version,
    version_1,
    writing,
)

# ---- invariants: revisions


@mvcc.invariant
def transaction_is_next(r: Revision, s: Revision) -> Formula:
    """There is at most one transaction, of the next revision, and only after the log is replayed."""
    first = (applied_revision() == last_revision()) & (last_revision() < r)
    return writing(r) >> (first & ((last_revision() < s) >> (r <= s)))


@mvcc.invariant
def revisions_are_ordered(k: Key) -> Formula:
    stored = (stored_floor(k) <= compact_revision()) & (compact_revision() <= stored_revision())
    applied = (stored_revision() <= applied_revision()) & (applied_revision() <= last_revision())
    return stored & applied & (stored_floor(k) <= floor(k)) & (floor(k) <= compact_revision())


@mvcc.invariant
def changes_are_past(r: Revision, k: Key) -> Formula:
    """A change is made by a transaction that has finished, or by the current one."""
    return changed(r, k) >> ((revision_0 < r) & ((r <= last_revision()) | writing(r)))


@mvcc.invariant
def records_are_changes(r: Revision, k: Key) -> Formula:
    applied = record(r, k) >> (changed(r, k) & ((r <= applied_revision()) | writing(r)))
    return applied & (stored_record(r, k) >> (changed(r, k) & (r <= stored_revision())))


@mvcc.invariant
def newest_revision_is_seen() -> Formula:
    """The applied revision is that of a record, or the compact revision."""

    def seen(revision: Any, of: Relation) -> Formula:
        return (revision == compact_revision()) | exists(Key, lambda k: of(revision, k))

    return seen(applied_revision(), record) & seen(stored_revision(), stored_record)


# ---- invariants: compaction


def complete(of: Relation, below: Function, up_to: Any, r: Revision, k: Key) -> Formula:
    """All changes after the floor have their records."""
    return (changed(r, k) & (below(k) < r) & (r <= up_to)) >> of(r, k)


def floor_stays(of: Relation, below: Function, k: Key, r: Revision) -> Formula:
    """The floor has its record, unless it is an old tombstone without older records; or no record was removed."""
    gone = tombstone(below(k), k) & (below(k) <= compact_revision()) & ((r <= below(k)) >> ~of(r, k))
    return (below(k) == revision_0) | (changed(below(k), k) & (of(below(k), k) | gone))


@mvcc.invariant
def changes_behind_floor_are_recorded(r: Revision, k: Key) -> Formula:
    applied = complete(record, floor, applied_revision(), r, k) & ((writing(r) & changed(r, k)) >> record(r, k))
    return applied & complete(stored_record, stored_floor, stored_revision(), r, k)


@mvcc.invariant
def floor_is_recorded(r: Revision, k: Key) -> Formula:
    return floor_stays(record, floor, k, r) & floor_stays(stored_record, stored_floor, k, r)


@mvcc.invariant
def kept_is_recorded(r: Revision, k: Key, p: Revision) -> Formula:
    gone = tombstone(p, k) & ((r <= p) >> ~record(r, k))
    return keep(k, p) >> (changed(p, k) & (floor(k) <= p) & (p <= compact_revision()) & (record(p, k) | gone))


@mvcc.invariant
def one_is_kept(k: Key, p: Revision, q: Revision) -> Formula:
    return (keep(k, p) & keep(k, q)) >> (p == q)


# ---- invariants: responses, create revisions and compares


@mvcc.invariant
def last_told_is_past() -> Formula:
    return last_told() <= last_revision()


@mvcc.invariant
def one_create_revision(r: Revision, k: Key, c: Revision, d: Revision) -> Formula:
    """A change other than a deletion has at most one create revision."""
    put_there = changed(r, k) & ~tombstone(r, k)
    return (put_there & create_revision(r, k, c) & create_revision(r, k, d)) >> (c == d)


@mvcc.invariant
def compared_is_newest(k: Key, m: Revision, s: Revision, r: Revision) -> Formula:
    """The change that a compare has read is the latest one of the key before the transaction."""
    unchanged = ((m < s) & (s <= last_revision())) >> ~changed(s, k)
    return (writing(r) & compared(k, m)) >> ((m <= last_revision()) & unchanged)


# ---- promised properties: one history


@mvcc.invariant(source="etcd#17780, etcd#13766")
def current_is_applied() -> Formula:
    """The store's current revision matches the last log entry that it has applied (etcd's consistent index)."""
    return current_revision() == applied_revision()


@mvcc.invariant(source="etcd#18089, etcd#19179", assumes=(DELETIONS_KEPT,))
def compaction_keeps_watch_history(r: Revision, k: Key) -> Formula:
    """Compaction keeps all changes of simple transactions at the compact revision and later, including deletions."""
    applied = (changed(r, k) & (compact_revision() <= r) & (r <= applied_revision())) >> record(r, k)
    return applied & ((changed(r, k) & (compact_revision() <= r) & (r <= stored_revision())) >> stored_record(r, k))


@mvcc.invariant(layer=1, using=("transaction_is_next", "changes_are_past", "records_are_changes"), source=GUARANTEES)
def revisions_are_total(r: Revision) -> Formula:
    """Every revision after the first, up to the latest, belongs to one transaction that has changed something. The revocation of
    a lease is such a transaction."""
    return ((revision_0 < r) & (r <= last_revision())) >> exists(Key, lambda k: changed(r, k))


@mvcc.step(source=GUARANTEES)
def revisions_go_on(r: Revision, after: After) -> Formula:
    """With simple transactions, the last revision never decreases, and no revision is skipped."""
    last = last_revision()
    return (last <= after(last)) & (((last < r) & (last < after(last))) >> (after(last) <= r))


@mvcc.step(source=GUARANTEES)
def committed_changes_stay(r: Revision, k: Key, after: After) -> Formula:
    """The changes of a revision are final once its simple transaction has finished, and none is added."""
    ended = r <= last_revision()
    return ended >> (iff(after(changed(r, k)), changed(r, k)) & (changed(r, k) >> same_contents(r, k, after)))


@mvcc.step(source=DATA_MODEL)
def append_only(r: Revision, k: Key, after: After) -> Formula:
    """No later transaction, compaction or restart changes the contents of a record that a simple transaction has written."""
    return (record(r, k) & after(record(r, k))) >> same_contents(r, k, after)


@mvcc.invariant(source="etcd#17780")
def told_revision_never_falls(r: Revision) -> Formula:
    """After a log of simple transactions is replayed, the current revision is not below any that a response has carried."""
    known = told_revision(r) >> (r <= last_revision())
    return known & ((told_revision(r) & (applied_revision() == last_revision())) >> (r <= current_revision()))


@mvcc.step(source=GUARANTEES)
def told_revisions_go_on(after: After) -> Formula:
    """With simple transactions, a linearizable response carries no lower revision than one that had arrived before its
    request."""
    return last_told() <= after(last_told())


# ---- promised properties: create revision, version


@mvcc.invariant(source=DATA_MODEL)
def create_revision_began_this_life(r: Revision, k: Key, c: Revision, s: Revision) -> Formula:
    """The create revision in a record is that of a put with version 1, and the key was not deleted or created again between that
    put and the record."""
    begins = changed(c, k) & (version(c, k) == version_1) & (c <= r)
    lives = ((c <= s) & (s <= r) & changed(s, k)) >> (~tombstone(s, k) & create_revision(s, k, c))
    return (changed(r, k) & ~tombstone(r, k) & create_revision(r, k, c)) >> (begins & lives)


@mvcc.invariant(source=DATA_MODEL)
def version_1_is_creation(r: Revision, k: Key) -> Formula:
    """A put has version 1 if and only if it creates the key."""
    return (changed(r, k) & ~tombstone(r, k)) >> iff(version(r, k) == version_1, create_revision(r, k, r))


def written(r: Revision, k: Key, after: After) -> Formula:
    """The step puts a value into the key."""
    return ~changed(r, k) & after(changed(r, k)) & ~after(tombstone(r, k))


@mvcc.step(source=DATA_MODEL)
def version_counts_puts(r: Revision, k: Key, p: Revision, c: Revision, w: Version, after: After) -> Formula:
    """A put on a key that exists has the next version, and the same create revision."""
    exists_already = changed(p, k) & unchanged_between(k, p, last_revision()) & (p <= last_revision()) & ~tombstone(p, k)
    next_version = (version(p, k) < after(version(r, k))) & ((version(p, k) < w) >> (after(version(r, k)) <= w))
    same_creation = iff(after(create_revision(r, k, c)), create_revision(p, k, c))
    return (written(r, k, after) & exists_already) >> (next_version & same_creation)


@mvcc.step(source=DATA_MODEL)
def creation_begins_anew(r: Revision, k: Key, p: Revision, after: After) -> Formula:
    """A put on a key that was deleted, or never existed, creates it."""
    deleted = tombstone(p, k) & changed(p, k) & unchanged_between(k, p, last_revision())
    never = unchanged_between(k, revision_0, last_revision())
    created = after(create_revision(r, k, r)) & (after(version(r, k)) == version_1)
    return (written(r, k, after) & ((deleted & (p <= last_revision())) | never)) >> created


@mvcc.step(source=DATA_MODEL)
def deletes_what_exists(r: Revision, k: Key, p: Revision, after: After) -> Formula:
    """Only a key that exists is deleted."""
    deleted = ~changed(r, k) & after(changed(r, k)) & after(tombstone(r, k))
    last = changed(p, k) & (p <= last_revision()) & unchanged_between(k, p, last_revision())
    return deleted >> (~unchanged_between(k, revision_0, last_revision()) & (last >> ~tombstone(p, k)))


# ---- promised properties: compares and reads


@mvcc.invariant(source=GUARANTEES)
def compare_and_swap(k: Key, m: Revision, r: Revision, s: Revision) -> Formula:
    """If a transaction compares a key and then changes it, no other change of the key comes in between."""
    return swapped(k, m, r) >> (changed(r, k) & (m < r) & (((m < s) & (s < r)) >> ~changed(s, k)))


@mvcc.invariant(source=GUARANTEES)
def read_sees_what_was_committed(r: Revision, k: Key, p: Revision, s: Revision) -> Formula:
    """A read at a revision finds the latest change of the key up to that revision, unless it is rejected, as after a
    compaction."""
    past = (p <= r) & (r <= last_revision()) & changed(p, k) & ~tombstone(p, k)
    return read_found(r, k, p) >> (past & (((p < s) & (s <= r)) >> ~changed(s, k)))


@mvcc.invariant(source=GUARANTEES)
def read_misses_nothing(r: Revision, k: Key, p: Revision, s: Revision) -> Formula:
    """With simple transactions, a read at a revision misses a key only if its latest change up to that revision is a deletion,
    or there is none."""
    deleted = changed(p, k) & tombstone(p, k) & (p <= r)
    return read_absent(r, k, p) >> (
        (r <= last_revision()) & ((p == revision_0) | deleted) & (((p < s) & (s <= r)) >> ~changed(s, k))
    )


@mvcc.corollary(
    using=("read_sees_what_was_committed", "read_misses_nothing", "changes_are_past"),
    source=GUARANTEES,
)
def read_at_revision_is_stable(r: Revision, k: Key, p: Revision, q: Revision) -> Formula:
    """With simple transactions, reads of a key at the same revision have the same result. A compaction can make such a read fail,
    but does not change its result."""
    return read_found(r, k, p) >> ((read_found(r, k, q) >> (p == q)) & ~read_absent(r, k, q))
