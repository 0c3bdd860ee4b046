"""The lemmas about the one history of all members, and then the promised properties that they prove."""

from kubeproof.models.api import CONCEPTS, Server, Uid
from kubeproof.models.end_to_end.actions import apply, reject
from kubeproof.models.end_to_end.state import (
    Content,
    Member,
    Request,
    acknowledged,
    applied,
    asked,
    base,
    binds,
    cached,
    confirmed,
    contains,
    content,
    content_at,
    decided,
    decided_on,
    deletes,
    delivered,
    due,
    end_to_end,
    entry,
    front,
    got_content,
    got_revision,
    has_mod_after,
    has_result,
    index_0,
    is_exception,
    is_latest,
    is_written,
    issued,
    key,
    last_write,
    may_remove,
    mod_at,
    mod_revision,
    names_base,
    no_node,
    no_op,
    node,
    overtaken,
    preceded,
    read_key,
    revision,
    revision_0,
    revision_at,
    sent,
    served,
    source,
    stored,
    succeeded,
    successor,
    uid,
    used,
    version,
    wrote,
)
from kubeproof.models.logic import (
    Formula,
    exists,
    forall,
    iff,
    ite,
)
from kubeproof.models.mvcc import GUARANTEES, Key, Revision, next_to
from kubeproof.models.raft import Index
from kubeproof.models.reads import Read

# ---- invariants: all members compute one history


@end_to_end.invariant
def one_log(m: Member, i: Index, q: Request) -> Formula:
    same = delivered(m, i, q) >> (decided(i) & (entry(i) == q) & (sent(q) | (q == no_op)))
    return same & (((index_0 < i) & (i <= front())) >> decided(i))


@end_to_end.invariant
def member_is_in_history(m: Member, k: Key, r: Revision) -> Formula:
    i = applied(m)
    return (i <= front()) & (revision(m) == revision_at(i)) & iff(mod_revision(m, k, r), mod_at(i, k, r))


@end_to_end.invariant
def history_follows_log(i: Index, j: Index, k: Key, x: Revision) -> Formula:
    """The state after an entry is determined by the entry and the state before it."""
    q = entry(j)
    r = revision_at(j)
    changes = next_to(revision_at(i), r) & wrote(r, q) & iff(mod_at(j, k, x), has_mod_after(q, r, k, x, mod_at(i, k, x)))
    stays = (r == revision_at(i)) & iff(mod_at(j, k, x), mod_at(i, k, x))
    return (successor(i, j) & (j <= front())) >> ite((q != no_op) & mod_at(i, key(q), base(q)), changes, stays)


@end_to_end.invariant
def revisions_grow(i: Index, j: Index) -> Formula:
    return ((i <= j) & (j <= front())) >> (revision_at(i) <= revision_at(j))


@end_to_end.invariant
def one_write_per_revision(r: Revision, q: Request, p: Request) -> Formula:
    return wrote(r, q) >> (is_written(r) & sent(q) & (content_at(r) == content(q)) & (wrote(r, p) >> (p == q)))


@end_to_end.invariant
def store_is_prefix(m: Member, r: Revision, q: Request) -> Formula:
    return iff(stored(m, r, q), wrote(r, q) & (r <= revision(m)))


@end_to_end.invariant
def acknowledged_is_written(i: Index, r: Revision, q: Request) -> Formula:
    return acknowledged(i, r, q) >> (wrote(r, q) & (i <= front()) & (r <= revision_at(i)))


# ---- invariants: what a server has checked is true when its transaction succeeds


@end_to_end.invariant
def read_is_written(s: Server, m: Member, r: Revision, k: Key, c: Content) -> Formula:
    return (contains(m, r, k, c) | cached(s, r, k, c)) >> (is_written(r) & (content_at(r) == c))


@end_to_end.invariant
def sent_was_checked(q: Request) -> Formula:
    old = content_at(base(q))
    new = content(q)
    has_right_node = ite(binds(q), (node(old) == no_node) & (node(new) != no_node), node(new) == node(old))
    changes = is_written(base(q)) & (uid(new) == uid(old)) & has_right_node
    return sent(q) >> ((names_base(q) | is_exception(q)) & ite(base(q) == revision_0, ~binds(q) & ~deletes(q), changes))


@end_to_end.invariant
def removal_was_checked(q: Request) -> Formula:
    was_decided = is_written(decided_on(q)) & may_remove(q, content_at(decided_on(q)))
    return ite(overtaken(q), was_decided, (sent(q) & deletes(q)) >> may_remove(q, content_at(base(q))))


@end_to_end.invariant
def creations_have_own_uids(q: Request, p: Request, u: Uid) -> Formula:
    own = uid(content(q))
    is_shared = sent(p) & (base(p) == revision_0) & (uid(content(p)) == own)
    is_own = issued(own) & (is_shared >> (p == q)) & (used(own) >> succeeded(q))
    return (used(u) >> issued(u)) & ((sent(q) & (base(q) == revision_0)) >> is_own)


@end_to_end.invariant
def latest_is_last_write(k: Key, r: Revision, x: Revision, q: Request) -> Formula:
    return is_latest(k, r) >> (is_written(r) & ((wrote(x, q) & (key(q) == k)) >> (x <= r)))


@end_to_end.invariant
def one_mod_revision(i: Index, k: Key, r: Revision, x: Revision) -> Formula:
    return (mod_at(i, k, r) & mod_at(i, k, x)) >> (r == x)


@end_to_end.invariant
def write_follows_base(r: Revision, q: Request, x: Revision, p: Request) -> Formula:
    is_between = wrote(x, p) & (key(p) == key(q)) & (base(q) < x) & (x < r)
    return (wrote(r, q) & (base(q) != revision_0)) >> ~is_between


@end_to_end.invariant
def written_uids_are_used(r: Revision) -> Formula:
    return is_written(r) >> used(uid(content_at(r)))


@end_to_end.invariant
def uid_has_one_key(k: Key, j: Key, r: Revision, x: Revision) -> Formula:
    return (is_latest(k, r) & is_latest(j, x) & (uid(content_at(r)) == uid(content_at(x)))) >> (k == j)


@end_to_end.invariant
def bound_pod_keeps_its_node(k: Key, r: Revision, x: Revision, q: Request) -> Formula:
    is_same_pod = is_latest(k, r) & (uid(content_at(r)) == uid(content(q)))
    return (wrote(x, q) & binds(q) & is_same_pod) >> (node(content_at(r)) == node(content(q)))


@end_to_end.invariant
def one_binding_in_history(r: Revision, q: Request, x: Revision, p: Request) -> Formula:
    return (wrote(r, q) & wrote(x, p) & binds(q) & binds(p) & (uid(content(q)) == uid(content(p)))) >> (r == x)


# ---- invariants: a read has the result of a recent write


@end_to_end.invariant
def store_has_last_write(m: Member, k: Key, r: Revision, q: Request) -> Formula:
    last = last_write(m, k)
    has_its_result = (key(q) == k) & mod_revision(m, k, ite(deletes(q), revision_0, last))
    is_last = (last <= revision(m)) & ((stored(m, r, q) & (key(q) == k)) >> (r <= last))
    return is_last & (stored(m, last, q) >> has_its_result)


@end_to_end.invariant
def read_waits_for_writes(m: Member, g: Read, r: Revision) -> Formula:
    is_due = (asked(g) >> (due(g) <= front())) & (preceded(g, r) >> (asked(g) & (r <= revision_at(due(g)))))
    return is_due & (confirmed(m, g) >> (asked(g) & (due(g) <= applied(m))))


@end_to_end.invariant
def response_has_recent_write(g: Read, r: Revision, q: Request) -> Formula:
    is_recent = (preceded(g, r) & wrote(r, q) & (key(q) == read_key(g))) >> (r <= source(g))
    has_its_result = (key(q) == read_key(g)) & has_result(q, source(g), got_revision(g), got_content(g))
    return served(g) >> (asked(g) & (source(g) <= revision_at(front())) & is_recent & (wrote(source(g), q) >> has_its_result))


ONE_HISTORY = ("one_log", "member_is_in_history", "history_follows_log", "revisions_grow", "one_write_per_revision")


@end_to_end.invariant(layer=1, using=ONE_HISTORY)
def every_revision_has_a_write(r: Revision) -> Formula:
    return is_written(r) >> exists(Request, lambda q: wrote(r, q))


end_to_end.leaves_epr(
    "every_revision_has_a_write", "its quantifiers form a cycle: each revision has a request, and each request names a revision"
)


@end_to_end.lemma(apply, using=ONE_HISTORY)
def success_is_first_or_repeated(m: Member, i: Index, q: Request, r: Revision) -> Formula:
    """The member is the first to apply the entry, or gets the same result as the member that was first."""
    same = forall(Key, Revision, lambda k, x: iff(mod_at(i, k, x), has_mod_after(q, r, k, x, mod_revision(m, k, x))))
    return ite(front() < i, applied(m) == front(), wrote(r, q) & (revision_at(i) == r) & same)


@end_to_end.lemma(reject, using=ONE_HISTORY)
def failure_is_first_or_repeated(m: Member, i: Index) -> Formula:
    """The member is the first to apply the entry, or the first has changed nothing either."""
    same = forall(Key, Revision, lambda k, x: iff(mod_at(i, k, x), mod_revision(m, k, x)))
    return ite(front() < i, applied(m) == front(), (revision_at(i) == revision(m)) & same)


# ---- promised properties


@end_to_end.corollary(using=(*ONE_HISTORY, "store_is_prefix", "acknowledged_is_written"), source=f"{GUARANTEES}, durability")
def no_acknowledged_write_is_lost(m: Member, i: Index, r: Revision, q: Request, p: Request) -> Formula:
    """No acknowledged write is lost. Every etcd member that has applied the log that far has that write, and no other, at its
    revision, until a compaction drops what later writes have replaced. A dry run, and an update that changes nothing, do not
    count as writes."""
    has_caught_up = (i <= applied(m)) | (r <= revision(m))
    return (acknowledged(i, r, q) & has_caught_up) >> iff(stored(m, r, p), p == q)


@end_to_end.corollary(
    using=("response_has_recent_write", "every_revision_has_a_write", "one_write_per_revision"),
    source=f"{GUARANTEES}, linearizability",
)
def read_returns_acknowledged_write(g: Read, r: Revision, q: Request) -> Formula:
    """A GET without a resourceVersion returns the latest acknowledged write, through any API server. If a write of a key was
    acknowledged before a linearizable read was requested, the read returns the result of that write or of a later one. After a
    removal, that result is NotFound."""

    def is_returned(x: Revision, p: Request) -> Formula:
        return (r <= x) & wrote(x, p) & (key(p) == key(q)) & has_result(p, x, got_revision(g), got_content(g))

    return (served(g) & preceded(g, r) & wrote(r, q) & (key(q) == read_key(g))) >> exists(Revision, Request, is_returned)


@end_to_end.corollary(
    using=("store_is_prefix", "one_write_per_revision", "sent_was_checked", "write_follows_base"),
    source=f"{CONCEPTS}, resource versions",
)
def outdated_write_changes_nothing(m: Member, n: Member, r: Revision, q: Request, x: Revision, p: Request) -> Formula:
    """A write with an outdated resourceVersion changes nothing, with two exceptions. No etcd member applies a write if the object
    was written since the resourceVersion that the write names. The exceptions are an update that drops the last finalizer and so
    removes an object that was written after the API server's check (`last_finalizer_removes_successor`), and an update or apply
    that creates a deleted object again (`update_creates_deleted_object`). Neither applies to a DELETE. The resourceVersion "0"
    counts as none."""
    is_outdated = stored(n, x, p) & (key(p) == key(q)) & (revision_0 < version(q)) & (version(q) < x) & (x < r)
    return (stored(m, r, q) & is_outdated) >> is_exception(q)


@end_to_end.corollary(
    using=("store_is_prefix", "one_write_per_revision", "removal_was_checked"), source=f"{CONCEPTS}, resource deletion"
)
def finalizer_keeps_its_object(m: Member, r: Revision, q: Request) -> Formula:
    """A finalizer keeps its object, with three exceptions. An object is removed only if it has no finalizer, or if it has a
    deletionTimestamp and the request drops its finalizers. If another write comes between the API server's check and the removal,
    that need only be true of the checked version (the exceptions `last_finalizer_removes_successor` and
    `deletion_ignores_new_finalizer`). A DELETE drops the finalizers `orphan` and `foregroundDeletion` if it has the
    propagationPolicy Background or orphanDependents false, or deletes an Event (the exception
    `background_deletion_drops_finalizer`)."""
    checked = ite(overtaken(q), decided_on(q), base(q))
    return (stored(m, r, q) & deletes(q)) >> may_remove(q, content_at(checked))


@end_to_end.corollary(
    using=("store_is_prefix", "one_write_per_revision", "one_binding_in_history"), source="BindingREST, assignPod"
)
def pod_is_bound_at_most_once(m: Member, n: Member, r: Revision, q: Request, x: Revision, p: Request) -> Formula:
    """Of all bindings of a pod, by any schedulers through any API servers, at most one succeeds, and all etcd members agree on
    which."""
    both = stored(m, r, q) & stored(n, x, p) & binds(q) & binds(p)
    return (both & (uid(content(q)) == uid(content(p)))) >> ((r == x) & (q == p))
