"""Each member of `end_to_end` has a store of `mvcc`, which evaluates compares and reads on the records that it has left.

The member calls its store as etcd's applier does: it starts a transaction for its next entry, looks up the key, and puts or
deletes it if the compare has succeeded. What the store then has, and whether it has anything, is proven.

Compactions, commits of the backend, crashes within and between transactions, and replays change nothing in `end_to_end`.
"""

from collections.abc import Iterator
from typing import Any

from kubeproof.models import end_to_end as upper
from kubeproof.models import mvcc as lower
from kubeproof.models.api import Server
from kubeproof.models.end_to_end import Content, Member, Request, revision_0
from kubeproof.models.logic import Formula, Script, iff, ite
from kubeproof.models.logic.links import Call, Joint, Link
from kubeproof.models.mvcc import Key, Revision, Version
from kubeproof.models.raft import Index
from kubeproof.models.reads import Read

link = Link(
    lower.mvcc,
    upper.end_to_end,
    "The comparisons in transactions and the reads of each etcd member reflect all that it has applied, even after compactions"
    " and crashes.",
    sorts={lower.Value: Content},
    shared={lower.revision_0.symbol: revision_0.symbol},
    each=Member,
    universes=(
        {**upper.end_to_end.universes[0], "member": 1, "version": 2},
        {**upper.end_to_end.universes[0], "key": 2, "version": 2},
    ),
    inputs={
        lower.txn_begin: (),
        lower.txn_compare: ("k",),
        lower.txn_compare_absent: ("k",),
        lower.txn_put_new: ("k", "v"),
        lower.txn_put: ("k", "v"),
        lower.txn_delete: ("k",),
        lower.txn_end_unchanged: (),
        lower.read: ("r", "k"),
        lower.read_nothing: ("r", "k"),
    },
)
mvcc = link.below

index = link.product.function("index", Member, to=Index, says="the entry that the member's current transaction applies")
request = link.product.function("request", Member, to=Request, says="the content of that entry")
matches = link.product.relation("matches", Member, says="its compare has succeeded")
differs = link.product.relation("differs", Member, says="its compare has failed, or the entry writes no object")


def find_mod_revision(m: Member, k: Any, p: Any) -> Any:
    """Return the mod revision of a key whose last change is p."""
    return ite(mvcc.tombstone(m, p, k), revision_0, p)


@link.step
def begin(do: Joint, m: Member, i: Index, q: Request, r: Revision) -> None:
    """A member starts a transaction for its next entry."""
    do.below(lower.txn_begin)
    do.require(upper.successor(upper.applied(m), i) & upper.delivered(m, i, q), "next_entry")
    do.assign(index, (m,), i)
    do.assign(request, (m,), q)
    do.remove(matches, m)
    do.set(differs, lambda n: ite(n == m, q == upper.no_op, differs(n)))


def compare_with(do: Joint, m: Member, k: Key, found: Any) -> None:
    """Compare the mod revision that the store has found with that of the request."""
    q = request(m)
    do.require((q != upper.no_op) & (k == upper.key(q)), "its_key")
    do.set(matches, lambda n: ite(n == m, found == upper.base(q), matches(n)))
    do.set(differs, lambda n: ite(n == m, found != upper.base(q), differs(n)))


@link.step
def compare(do: Joint, m: Member, k: Key, p: Revision, r: Revision) -> None:
    """The transaction looks up its key, and finds a record."""
    do.below(lower.txn_compare)
    compare_with(do, m, k, p)


@link.step
def compare_absent(do: Joint, m: Member, k: Key, p: Revision, r: Revision) -> None:
    """The transaction looks up its key, which does not exist."""
    do.below(lower.txn_compare_absent)
    compare_with(do, m, k, revision_0)


def change(do: Joint, m: Member, k: Key, is_wanted: Formula) -> None:
    do.require(matches(m) & (k == upper.key(request(m))), "its_key")
    do.require(is_wanted, "its_content")


def is_put(q: Any, c: Any) -> Formula:
    return ~upper.deletes(q) & (c == upper.content(q))


@link.step
def put_new(do: Joint, m: Member, k: Key, v: Content, p: Revision, r: Revision) -> None:
    """The transaction puts its content, and the store creates the key."""
    do.below(lower.txn_put_new)
    change(do, m, k, is_put(request(m), v))


@link.step
def put(do: Joint, m: Member, k: Key, v: Content, p: Revision, c: Revision, w: Version, r: Revision) -> None:
    """The transaction puts its content, and the store has the key."""
    do.below(lower.txn_put)
    change(do, m, k, is_put(request(m), v))


@link.step
def delete(do: Joint, m: Member, k: Key, p: Revision, r: Revision) -> None:
    """The transaction deletes its key."""
    do.below(lower.txn_delete)
    change(do, m, k, upper.deletes(request(m)))


@link.step
def apply(do: Joint, m: Member, r: Revision) -> None:
    """A transaction ends with a change."""
    do.below(lower.txn_end)
    do.above(upper.apply, i=index(m), q=request(m), proves=("compare_succeeds", "next_revision"), leaves=("only_once",))


@link.step
def reject(do: Joint, m: Member, r: Revision) -> None:
    """A transaction ends without a change, as its compare has failed or it writes no object."""
    do.below(lower.txn_end_unchanged)
    do.require(differs(m), "record_differs")
    do.above(upper.reject, i=index(m), q=request(m), proves=("compare_fails",))


@link.step
def read(do: Joint, m: Member, s: Server, r: Revision, k: Key, p: Revision) -> None:
    """A server gets the value and the revision of a record, also from a member that has not replayed its log yet."""
    do.below(lower.read)
    do.above(upper.read, r=p, c=mvcc.value(m, p, k), proves=("was_put",))


def respond(do: Joint, m: Member, g: Read, r: Revision, k: Key, found: Any, c: Any) -> None:
    do.require((r == upper.revision(m)) & (k == upper.read_key(g)), "latest_of_its_key")
    do.above(upper.serve_read, r=found, c=c, proves=("is_current",))


@link.step
def serve_read(do: Joint, m: Member, g: Read, r: Revision, k: Key, p: Revision) -> None:
    """A linearizable read finds its key, at the revision of the entries that the member has applied."""
    do.below(lower.read)
    respond(do, m, g, r, k, p, mvcc.value(m, p, k))


@link.step
def serve_nothing(do: Joint, m: Member, g: Read, r: Revision, k: Key, p: Revision, c: Content) -> None:
    """A linearizable read does not find its key."""
    do.below(lower.read_nothing)
    respond(do, m, g, r, k, revision_0, c)


@link.step
def install_snapshot(do: Joint, m: Member, n: Member, r: Revision) -> None:
    """A member gets the backend of another, and restarts its store from that."""
    do.below(lower.restart, state_of=n)
    do.above(upper.install_snapshot)


@link.product.invariant
def transaction_has_next_entry(m: Member, r: Revision) -> Formula:
    q = request(m)
    is_next = upper.successor(upper.applied(m), index(m)) & upper.delivered(m, index(m), q)
    succeeds = (q != upper.no_op) & upper.mod_revision(m, upper.key(q), upper.base(q))
    return mvcc.writing(m, r) >> (is_next & (matches(m) >> succeeds) & (differs(m) >> ~succeeds))


@link.product.invariant
def transaction_has_its_change(m: Member, r: Revision, k: Key) -> Formula:
    q = request(m)
    has_content = ite(mvcc.tombstone(m, r, k), upper.deletes(q), is_put(q, mvcc.value(m, r, k)))
    return (mvcc.writing(m, r) & mvcc.changed(m, r, k)) >> (matches(m) & (k == upper.key(q)) & has_content)


@link.product.invariant
def same_revision(m: Member) -> Formula:
    return upper.revision(m) == mvcc.last_revision(m)


def has_changed(m: Member, r: Any, k: Key) -> Any:
    """A transaction that has finished has changed the key."""
    return mvcc.changed(m, r, k) & (r <= mvcc.last_revision(m))


@link.product.invariant
def last_change_is_last(m: Member, k: Key, r: Revision) -> Formula:
    last = upper.last_write(m, k)
    return ((last == revision_0) | has_changed(m, last, k)) & (has_changed(m, r, k) >> (r <= last))


@link.product.invariant
def same_mod_revision(m: Member, k: Key, r: Revision) -> Formula:
    return iff(upper.mod_revision(m, k, r), r == find_mod_revision(m, k, upper.last_write(m, k)))


@link.product.invariant
def same_contents(m: Member, r: Revision, k: Key, c: Content) -> Formula:
    return iff(upper.contains(m, r, k, c), has_changed(m, r, k) & ~mvcc.tombstone(m, r, k) & (mvcc.value(m, r, k) == c))


link.close(
    below=(
        *("transaction_is_next", "revisions_are_ordered", "changes_are_past", "records_are_changes", "current_is_applied"),
        *("changes_behind_floor_are_recorded", "floor_is_recorded"),
    )
)


CHANGES = {"send_creation": "put_new", "send_update": "put", "send_binding": "put"}
"""The step of the store for each kind of request. All others delete."""


def add_transactions(calls: list[Call]) -> Iterator[str | Call]:
    """Yield the steps of a script of `end_to_end`, with those of the store."""
    changes = {}
    for name, fixed in calls:
        member = {"m": fixed["m"]} if "m" in fixed else {}
        if name.startswith("send_"):
            changes[fixed["q"]] = CHANGES.get(name, "delete")
        if name in ("apply", "reject"):
            yield "begin", fixed
            yield "compare_absent" if changes[fixed["q"]] == "put_new" else "compare", member
            if name == "apply":
                yield changes[fixed["q"]], member
            yield name, member
            continue
        if name == "install_snapshot":
            yield "mvcc_backend_commit", {"m": fixed["n"]}
        yield name, fixed


link.run_witnesses(add_transactions, {"version": 3})

both_are_bound = [*add_transactions(Script((*upper.race, *upper.commit(1), *upper.commit(2)), {}).calls())]
link.product.never(
    "compaction_removes_latest_record",
    "A compaction removes the record of a binding. The pod has its former version again, and a delayed binding succeeds too.",
    breaks="pod_is_bound_at_most_once",
    without=["mvcc_compact_remove.mvcc_older_than_kept"],
    script=Script(
        (*both_are_bound[:-5], "mvcc_compact", "mvcc_compact_index", "mvcc_compact_remove", *both_are_bound[-5:]),
        {**upper.one_key, "member": 1, "request": 4, "index": 4, "revision": 4, "version": 3},
    ),
)
