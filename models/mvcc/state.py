"""The state of one member's store: its log, its records, its backend, and the history that the proof needs."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.hypotheses import DURABLE_LOG
from kubeproof.models.logic import (
    Element,
    Formula,
    Hypothesis,
    Release,
    Specification,
    View,
    forall,
    iff,
    ite,
)


class Key(Element):
    """A key."""


class Value(Element):
    """A value of a key."""


class Revision(Element, ordered=True):
    """A revision of the etcd store."""


class Version(Element, ordered=True):
    """The number of times a key was written since it was created."""


SIMPLE_TRANSACTIONS = Hypothesis(
    "simple_transactions",
    "an etcd transaction changes each key at most once, and has the same result when it is replayed after a crash; those of"
    " Kubernetes are like that",
    provable=True,
)
DELETIONS_KEPT = Hypothesis(
    "deletions_kept",
    "a compaction to a revision keeps a deletion made at that revision, as it does since the fixes of etcd#18089 and #19179",
    unmet=True,
    fixed_in=("etcd 3.4.36", "etcd 3.5.18"),
)

mvcc = Specification(
    "mvcc",
    "etcd's revisions put all changes into one order, and reads at a revision, the comparisons of transactions, and compaction"
    " agree with it.",
    (Key, Value, Revision, Version),
    universes=(
        {"key": 1, "value": 1, "revision": 3, "version": 2},
        {"key": 2, "value": 2, "revision": 4, "version": 3},
    ),
    release=Release(
        "etcd",
        caveats=(
            (
                "The proofs assume that a transaction changes each key at most once. etcd 3.4 to 3.7 accept some that delete"
                " and put one key, and since 3.5 a compaction can then lose the key (etcd#22376)."
            ),
            (
                "The proofs assume that all members apply a transaction with the same result. In 3.4 to 3.6 they can diverge"
                " if it reads a compacted revision (etcd#18667)."
            ),
        ),
        unmet=(
            "The proofs assume that a compaction to a revision keeps a deletion made at that revision. Releases without the"
            " fix of etcd#18089 remove it.",
        ),
    ),
    hypotheses=(DURABLE_LOG, SIMPLE_TRANSACTIONS),
)

GUARANTEES = "etcd.io, API guarantees"
DATA_MODEL = "etcd.io, data model"
After = Callable[[Any], Any]

# ---- rigid symbols

revision_0 = mvcc.constant(
    "revision_0", Revision, "the revision of the empty store (etcd's is 1), also used for no revision (etcd's 0)"
)
version_1 = mvcc.constant("version_1", Version, "the version of a key that was just created")

mvcc.axiom("revision_0_is_first", forall(Revision, lambda r: revision_0 <= r), "revision_0 is the lowest revision")
mvcc.axiom("version_1_is_first", forall(Version, lambda w: version_1 <= w), "version_1 is the lowest version")

# ---- the part of the log that was ever applied

last_revision = mvcc.function("last_revision", to=Revision, says="the revision of the last transaction in the log")
changed = mvcc.relation("changed", Revision, Key, says="the log's transaction of this revision changes the key")

# ---- the member

current_revision = mvcc.function("current_revision", to=Revision, says="the revision of the last transaction that has finished")
compact_revision = mvcc.function(
    "compact_revision", to=Revision, says="reads and watches below it get ErrCompacted; stored immediately"
)
applied_revision = mvcc.function("applied_revision", to=Revision, says="the revision of the log up to the consistent index")
record = mvcc.relation("record", Revision, Key, says="there is a record of the revision's change of the key")
tombstone = mvcc.relation("tombstone", Revision, Key, says="the record is a tombstone: the key was deleted")
value = mvcc.function("value", Revision, Key, to=Value, says="the value in the record")
version = mvcc.function("version", Revision, Key, to=Version, says="the key's version in the record")
create_revision = mvcc.relation(
    "create_revision",
    Revision,
    Key,
    Revision,
    says="the record (first revision) says that the key was created at the second revision",
)
keep = mvcc.relation("keep", Key, Revision, says="the compaction has to keep the key's record of this revision")
writing = mvcc.relation("writing", Revision, says="the revision of the current transaction")

# ---- the backend

stored_record = mvcc.relation("stored_record", Revision, Key, says="the record is on disk")
stored_revision = mvcc.function("stored_revision", to=Revision, says="the revision of the log up to the stored consistent index")

# ---- answers

read_found = mvcc.relation(
    "read_found", Revision, Key, Revision, says="a read at the first revision has found the record of the second"
)
told_revision = mvcc.relation("told_revision", Revision, says="a response to a client has carried this revision")

# ---- history

floor = mvcc.function(
    "floor", Key, to=Revision, ghost=True, says="the key's latest record in favor of which compaction has removed older ones"
)
stored_floor = mvcc.function("stored_floor", Key, to=Revision, ghost=True, says="like `floor`, for the records on disk")
last_told = mvcc.function("last_told", to=Revision, ghost=True, says="the revision of the latest linearizable response")
compared = mvcc.relation(
    "compared", Key, Revision, ghost=True, says="the latest change of the key that a compare of the transaction has read"
)
swapped = mvcc.relation(
    "swapped",
    Key,
    Revision,
    Revision,
    ghost=True,
    says="a compare has read the first change, and its transaction has made the second",
)
read_absent = mvcc.relation(
    "read_absent",
    Revision,
    Key,
    Revision,
    ghost=True,
    says="a read has not found the key, whose latest change was this deletion, if any",
)

# ---- definitions


def next_to(r: Any, s: Any) -> Formula:
    """The second revision or version directly follows the first."""
    return (r < s) & forall(s.sort, lambda x: (r < x) >> (s <= x))


def newest(r: Any, k: Key, p: Revision) -> Formula:
    """The newest record of the key at the revision or before."""
    return record(p, k) & (p <= r) & forall(Revision, lambda s: ((p < s) & (s <= r)) >> ~record(s, k))


def has_none(r: Any, k: Key) -> Formula:
    """There is no record of the key at the revision or before."""
    return forall(Revision, lambda s: (s <= r) >> ~record(s, k))


def absent(r: Any, k: Key, p: Revision) -> Formula:
    """At the revision the key is deleted, by a tombstone at `p`, or has no record."""
    return (newest(r, k, p) & tombstone(p, k)) | (has_none(r, k) & (p == revision_0))


def last_change(k: Key, p: Revision, m: Revision) -> Formula:
    """The newest change of an absent key is at `m`, which is revision_0 if it was never changed."""
    return m == ite(p == revision_0, floor(k), p)


def no_transaction() -> Formula:
    return forall(Revision, lambda r: ~writing(r))


def unchanged_between(k: Key, p: Any, r: Any) -> Formula:
    """The key has no change after `p` up to and including `r`."""
    return forall(Revision, lambda s: ((p < s) & (s <= r)) >> ~changed(s, k))


def same_contents(r: Revision, k: Key, after: After) -> Formula:
    return (
        (after(value(r, k)) == value(r, k))
        & (after(version(r, k)) == version(r, k))
        & iff(after(tombstone(r, k)), tombstone(r, k))
        & forall(Revision, lambda c: iff(after(create_revision(r, k, c)), create_revision(r, k, c)))
    )


# ---- initially


def nothing_recorded() -> Formula:
    return forall(Revision, Key, lambda r, k: ~record(r, k))


mvcc.init(
    "empty",
    nothing_recorded()
    & forall(Revision, Key, lambda r, k: ~stored_record(r, k) & ~changed(r, k) & ~keep(k, r) & ~compared(k, r))
    & no_transaction()
    & (current_revision() == revision_0)
    & (compact_revision() == revision_0)
    & (applied_revision() == revision_0)
    & (stored_revision() == revision_0)
    & (last_revision() == revision_0),
)
mvcc.init(
    "history",
    forall(Revision, Key, Revision, lambda r, k, p: ~swapped(k, p, r) & ~read_found(r, k, p) & ~read_absent(r, k, p))
    & forall(Revision, Key, lambda r, k: ~told_revision(r) & (floor(k) == revision_0) & (stored_floor(k) == revision_0))
    & (last_told() == revision_0),
)

# ---- pictures


@mvcc.picture(Revision)
def draw(view: View, r: object) -> str:
    """`current, compact; k1 put (version 1, created 1), k2 deleted, record removed`."""
    marks = {"current": current_revision, "compact": compact_revision, "stored": stored_revision, "last": last_revision}
    at = [name for name, symbol in marks.items() if view.value(symbol) == r]
    if view.holds(writing, r):
        at.append("current transaction")
    return "; ".join([*([", ".join(at)] if at else []), *(drawn_change(view, r, k) for k in view.those(changed, r))])


def drawn_change(view: View, r: object, k: object) -> str:
    """One key's change."""
    created = ", ".join(map(str, view.those(create_revision, r, k)))
    what = "deleted" if view.holds(tombstone, r, k) else f"put (version {view.value(version, r, k)}, created {created or '?'})"
    return f"{k} {what}{'' if view.holds(record, r, k) else ', no record'}"
