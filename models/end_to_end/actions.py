"""What API servers and members do with a write, and with a linearizable read."""

from typing import Any

from kubeproof.models.api import Server
from kubeproof.models.end_to_end.state import (
    UNIQUE_UIDS,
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
    creates_on_update,
    decided,
    decided_on,
    deletes,
    delivered,
    due,
    end_to_end,
    entry,
    finalizes,
    front,
    got_content,
    got_revision,
    has_mod_after,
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
    ANY,
    Action,
    Formula,
    exists,
    ite,
)
from kubeproof.models.mvcc import Key, Revision, next_to
from kubeproof.models.raft import Index
from kubeproof.models.reads import Read

# ---- API servers


@end_to_end.action
def read(do: Action, s: Server, m: Member, r: Revision, k: Key, c: Content) -> None:
    """A server gets any version of an object from any member, by a read or through its watch cache."""
    do.require(contains(m, r, k, c), "was_put")
    do.add(cached, s, r, k, c)


@end_to_end.action
def crash(do: Action, s: Server) -> None:
    """A server crashes. The transactions that it has sent can still be applied."""
    do.remove(cached, s, ANY, ANY, ANY)


@end_to_end.action
def send_creation(do: Action, q: Request) -> None:
    """A server creates an object, if its key is absent."""
    do.require((base(q) == revision_0) & ~deletes(q) & ~binds(q), "creates")
    do.require((version(q) == revision_0) | creates_on_update(q), "resource_version")
    do.require(~issued(uid(content(q))), UNIQUE_UIDS.name)
    do.add(sent, q)
    do.add(issued, uid(content(q)))


def send_change(do: Action, s: Server, q: Request, c: Content) -> None:
    """Send a transaction that succeeds only if the key still has the version c, which the server has checked."""
    do.require(cached(s, base(q), key(q), c), "compares_what_was_read")
    do.require(uid(content(q)) == uid(c), "keeps_uid")
    do.add(sent, q)


@end_to_end.action
def send_update(do: Action, s: Server, q: Request, c: Content) -> None:
    """A server updates or patches an object, or sets its deletionTimestamp. Validation rejects a change of a pod's node."""
    do.require(names_base(q), "resource_version")
    do.require(~deletes(q), "updates")
    do.require(~binds(q) & (node(content(q)) == node(c)), "keeps_node")
    send_change(do, s, q, c)


@end_to_end.action
def send_binding(do: Action, s: Server, q: Request, c: Content) -> None:
    """A server binds a pod that it has read without a node, for any scheduler."""
    do.require(names_base(q), "resource_version")
    do.require(binds(q) & ~deletes(q) & (node(content(q)) != no_node), "binds")
    do.require(node(c) == no_node, "not_bound")
    send_change(do, s, q, c)


def send_delete(do: Action, s: Server, q: Request, c: Content) -> None:
    do.require(deletes(q) & ~binds(q) & (node(content(q)) == node(c)), "removes")
    send_change(do, s, q, c)


@end_to_end.action
def send_removal(do: Action, s: Server, q: Request, c: Content) -> None:
    """A server decides to remove an object, and removes the version that it has checked."""
    do.require(names_base(q), "resource_version")
    do.require(may_remove(q, c), "no_finalizer_remains")
    send_delete(do, s, q, c)


@end_to_end.action
def send_overtaken_removal(do: Action, s: Server, q: Request, c: Content, old: Content) -> None:
    """A server has checked one version of an object and decided to remove it. It then reads a later version, and removes that. It
    checks the precondition of a DELETE again, but neither the finalizers nor the resourceVersion of an update."""
    do.require(cached(s, decided_on(q), key(q), old) & (decided_on(q) < base(q)), "was_decided")
    do.require((version(q) == revision_0) | (finalizes(q) & (version(q) == decided_on(q))), "resource_version")
    do.require(may_remove(q, old), "no_finalizer_remains")
    send_delete(do, s, q, c)
    do.add(overtaken, q)


# ---- members


@end_to_end.action
def deliver(do: Action, m: Member, i: Index, q: Request) -> None:
    """Raft hands a committed entry to a member, also again after a crash."""
    do.require(decided(i) >> (entry(i) == q), "same_entry")
    do.require(sent(q) | (q == no_op), "was_sent")
    do.add(delivered, m, i, q)
    do.add(decided, i)
    do.assign(entry, (i,), q)


def advance(do: Action, m: Member, i: Index, q: Any, r: Any) -> None:
    """The member applies its next entry, after which it has the revision r."""
    do.require(successor(applied(m), i), "in_order")
    do.require(delivered(m, i, q), "committed")
    do.assign(applied, (m,), i)
    do.set(front, lambda: ite(front() < i, i, front()))
    do.assign(revision_at, (i,), r)


@end_to_end.action
def apply(do: Action, m: Member, i: Index, q: Request, r: Revision) -> None:
    """A member applies a transaction whose compare succeeds."""
    do.require(q != no_op, "is_transaction")
    do.require(mod_revision(m, key(q), base(q)), "compare_succeeds")
    do.require(next_to(revision(m), r), "next_revision")
    do.require(succeeded(q) >> (i <= front()), "only_once")
    advance(do, m, i, q, r)

    def has_mod(k: Key, x: Revision) -> Formula:
        return has_mod_after(q, r, k, x, mod_revision(m, k, x))

    def is_put(x: Revision, k: Key, c: Content) -> Formula:
        return ~deletes(q) & (x == r) & (k == key(q)) & (c == content(q))

    do.assign(revision, (m,), r)
    do.set(mod_revision, lambda n, k, x: ite(n == m, has_mod(k, x), mod_revision(n, k, x)))
    do.set(contains, lambda n, x, k, c: contains(n, x, k, c) | ((n == m) & is_put(x, k, c)))
    do.add(stored, m, r, q)
    do.set(mod_at, lambda j, k, x: ite(j == i, has_mod(k, x), mod_at(j, k, x)))
    do.add(wrote, r, q)
    do.assign(content_at, (r,), content(q))
    do.add(used, uid(content(q)))
    do.add(succeeded, q)
    do.assign(last_write, (m, key(q)), r)


@end_to_end.action
def reject(do: Action, m: Member, i: Index, q: Request) -> None:
    """A member applies a transaction whose compare fails, or an entry that writes no object."""
    do.require((q == no_op) | ~mod_revision(m, key(q), base(q)), "compare_fails")
    advance(do, m, i, q, revision(m))
    do.set(mod_at, lambda j, k, x: ite(j == i, mod_revision(m, k, x), mod_at(j, k, x)))


@end_to_end.action
def acknowledge(do: Action, m: Member, r: Revision, q: Request) -> None:
    """A member reports a success, and the API server passes it on with the revision as the new resourceVersion."""
    do.require(stored(m, r, q), "was_applied")
    do.add(acknowledged, applied(m), r, q)


@end_to_end.action
def install_snapshot(do: Action, m: Member, n: Member) -> None:
    """A member that is new or lags behind replaces its store by that of another."""
    do.require(applied(m) < applied(n), "newer")
    do.assign(applied, (m,), applied(n))
    do.assign(revision, (m,), revision(n))
    do.set(mod_revision, lambda x, k, r: ite(x == m, mod_revision(n, k, r), mod_revision(x, k, r)))
    do.set(contains, lambda x, r, k, c: ite(x == m, contains(n, r, k, c), contains(x, r, k, c)))
    do.set(stored, lambda x, r, q: ite(x == m, stored(n, r, q), stored(x, r, q)))
    do.set(last_write, lambda x, k: ite(x == m, last_write(n, k), last_write(x, k)))


# ---- linearizable reads


@end_to_end.action
def request_read(do: Action, g: Read) -> None:
    """A client gets an object without naming a resourceVersion, so the API server sends a linearizable read to etcd."""
    do.require(~asked(g), "new_read")
    do.add(asked, g)
    do.assign(due, (g,), front())
    do.set(preceded, lambda h, r: ite(h == g, exists(Index, Request, lambda i, q: acknowledged(i, r, q)), preceded(h, r)))


@end_to_end.action
def confirm_read(do: Action, m: Member, g: Read) -> None:
    """A member has applied the log up to the index that Raft has returned for the read."""
    do.require(asked(g), "asked")
    do.require(due(g) <= applied(m), "read_index")
    do.add(confirmed, m, g)


@end_to_end.action
def serve_read(do: Action, m: Member, g: Read, r: Revision, c: Content) -> None:
    """The member responds from its store, at any later time."""
    k = read_key(g)
    do.require(confirmed(m, g), "confirmed")
    do.require(mod_revision(m, k, r) & ((r == revision_0) | contains(m, r, k, c)), "is_current")
    do.add(served, g)
    do.assign(got_revision, (g,), r)
    do.assign(got_content, (g,), c)
    do.assign(source, (g,), last_write(m, k))


# ---- guards that no code of this layer evaluates

end_to_end.assume_guards("deliver.same_entry", "deliver.was_sent", "apply.only_once", "confirm_read.read_index")
end_to_end.assume_guards("apply.compare_succeeds", "apply.next_revision", "reject.compare_fails")
end_to_end.assume_guards("read.was_put", "serve_read.is_current")
end_to_end.assume_guards(f"send_creation.{UNIQUE_UIDS.name}")
