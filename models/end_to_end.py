"""The path of a write through Kubernetes as released: from an API server through Raft's log into the store of each member.

For any number of members, API servers, objects and clients. Clients have no state here, since any request can arrive at any time.
That covers any number of schedulers that act as leader at once, with caches of any age.

An API server reads some version of an object, however old, and checks the client's request against it. Then it sends a
transaction that compares the key's mod revision with that version (GuaranteedUpdate and conditionalDelete of storage/etcd3). Each
retry is another request. A transaction can be delayed for any time, also beyond its server's crash, or be lost. Each member
applies the log at its own pace, to a store of its own.

Elections, partitions, crashes of members and compactions are steps of raft.py and mvcc.py. The links in links/ prove that these
provide the guards of `deliver`, `apply`, `reject` and `read`, and that the first application of each write is a step of api.py.
A member's store here is what it has once it has replayed its log, with the changes that it has compacted.

Proof idea. History variables record the store after each index, as the first member to get there has computed it. All others
have the same entry and the same state before it, so they compute the same. Everything else is proven of that one history.
"""

from __future__ import annotations

from typing import Any

from kubeproof.models.api import CONCEPTS, Server, Uid
from kubeproof.models.logic import (
    ANY,
    Action,
    Element,
    Formula,
    Hypothesis,
    Release,
    Specification,
    View,
    exists,
    forall,
    iff,
    ite,
)
from kubeproof.models.logic.specification import Script, Steps
from kubeproof.models.mvcc import GUARANTEES, Key, Revision, next_to
from kubeproof.models.raft import Index


class Member(Element):
    """A member of etcd."""


class Request(Element):
    """One attempt to write an object: a client's request, and the transaction that an API server makes of it."""


class Content(Element):
    """An object as it is stored."""


class Node(Element):
    """A node that runs pods."""


UNIQUE_UIDS = Hypothesis("unique_uids", "each creation has a UID that no object has had, and enters the log only once")
ONLY_API_SERVERS = Hypothesis(
    "only_api_servers_write",
    "only API servers write the keys of objects, by their generic registry; Events, which expire, are excluded",
)

end_to_end = Specification(
    "end_to_end",
    "With any number of members, API servers, crashes, partitions and leaders, also several at once, no acknowledged write is"
    " lost, and a pod is bound at most once. With three exceptions, a write with an outdated resourceVersion changes nothing.",
    (Member, Server, Request, Key, Content, Uid, Node, Index, Revision),
    universes=(
        {"member": 2, "server": 1, "request": 3, "key": 1, "content": 2, "uid": 2, "node": 2, "index": 3, "revision": 3},
        {"member": 2, "server": 1, "request": 4, "key": 2, "content": 3, "uid": 2, "node": 2, "index": 4, "revision": 4},
    ),
    release=Release("Kubernetes"),
    hypotheses=(ONLY_API_SERVERS, UNIQUE_UIDS),
)

# ---- rigid symbols

index_0 = end_to_end.constant("index_0", Index, "before all entries")
revision_0 = end_to_end.constant("revision_0", Revision, "the revision of the empty store, also used for no revision")
no_node = end_to_end.constant("no_node", Node, "an empty spec.nodeName")
no_op = end_to_end.constant("no_op", Request, "an entry that writes no object, such as the first one of a leader")
successor = end_to_end.relation("successor", Index, Index, rigid=True, says="the second index directly follows the first")

key = end_to_end.function("key", Request, to=Key, rigid=True)
content = end_to_end.function("content", Request, to=Content, rigid=True, says="what it stores, or removes")
version = end_to_end.function(
    "version",
    Request,
    to=Revision,
    rigid=True,
    says="the resourceVersion that the client names, or on which a removal was decided",
)
base = end_to_end.function("base", Request, to=Revision, rigid=True, says="the mod revision with which the transaction compares")
deletes = end_to_end.relation("deletes", Request, rigid=True, says="the transaction deletes the key")
binds = end_to_end.relation("binds", Request, rigid=True, says="the request is a binding")
uid = end_to_end.function("uid", Content, to=Uid, rigid=True)
node = end_to_end.function("node", Content, to=Node, rigid=True, says="spec.nodeName")
creates_on_update = end_to_end.relation(
    "creates_on_update", Request, rigid=True, says="it is a server-side apply, or an update of a type with AllowCreateOnUpdate"
)

end_to_end.axiom("index_0_is_first", forall(Index, lambda i: index_0 <= i), "it names the least index")
end_to_end.axiom("revision_0_is_first", forall(Revision, lambda r: revision_0 <= r), "it names the least revision")
end_to_end.axiom("successor_is_next", forall(Index, lambda i, j: successor(i, j) >> next_to(i, j)), "indexes are whole numbers")

# ---- API servers

cached = end_to_end.relation("cached", Server, Revision, Key, Content, says="the server has read this version")
sent = end_to_end.relation("sent", Request, says="a server has sent the transaction to etcd")

# ---- members

delivered = end_to_end.relation("delivered", Member, Index, Request, says="Raft has handed over the entry as committed")
applied = end_to_end.function("applied", Member, to=Index, says="the last entry that the member has applied")
revision = end_to_end.function("revision", Member, to=Revision, says="the revision of its store")
mod_revision = end_to_end.relation("mod_revision", Member, Key, Revision, says="that of the key; revision_0 if it is absent")
contains = end_to_end.relation("contains", Member, Revision, Key, Content, says="the revision has put this value")
stored = end_to_end.relation("stored", Member, Revision, Request, says="the transaction has succeeded there, with this revision")

# ---- history

acknowledged = end_to_end.relation(
    "acknowledged", Index, Revision, Request, ghost=True, says="a member at this index has reported the success to a client"
)
overtaken = end_to_end.relation("overtaken", Request, ghost=True, says="a write came between the two steps of this removal")
decided = end_to_end.relation("decided", Index, ghost=True, says="some member has got the entry of this index")
entry = end_to_end.function("entry", Index, to=Request, ghost=True, says="that entry")
front = end_to_end.function("front", to=Index, ghost=True, says="the last entry that any member has applied")
revision_at = end_to_end.function("revision_at", Index, to=Revision, ghost=True, says="the revision after the entry")
mod_at = end_to_end.relation("mod_at", Index, Key, Revision, ghost=True, says="the key's mod revision after the entry")
wrote = end_to_end.relation("wrote", Revision, Request, ghost=True, says="the transaction has made the revision")
content_at = end_to_end.function("content_at", Revision, to=Content, ghost=True, says="the content of that transaction")
used = end_to_end.relation("used", Uid, ghost=True, says="an object has had the UID")

# ---- initially

end_to_end.init(
    "servers",
    forall(Server, Revision, Key, Content, lambda s, r, k, c: ~cached(s, r, k, c))
    & forall(Request, lambda q: ~sent(q) & ~overtaken(q)),
)
end_to_end.init(
    "members",
    forall(Member, lambda m: (applied(m) == index_0) & (revision(m) == revision_0))
    & forall(Member, Index, Revision, Request, lambda m, i, r, q: ~delivered(m, i, q) & ~stored(m, r, q))
    & forall(Member, Key, Revision, lambda m, k, r: iff(mod_revision(m, k, r), r == revision_0))
    & forall(Member, Revision, Key, Content, lambda m, r, k, c: ~contains(m, r, k, c)),
)
end_to_end.init(
    "history",
    (front() == index_0)
    & forall(Index, Revision, Request, lambda i, r, q: ~acknowledged(i, r, q) & ~decided(i) & ~wrote(r, q))
    & forall(Index, Key, Revision, lambda i, k, r: (revision_at(i) == revision_0) & iff(mod_at(i, k, r), r == revision_0))
    & forall(Uid, lambda u: ~used(u)),
)

# ---- definitions


def is_written(r: Any) -> Formula:
    """Some member has made the revision."""
    return (revision_0 < r) & (r <= revision_at(front()))


def is_latest(k: Any, r: Any) -> Formula:
    """The key exists with this mod revision, at the member that is furthest ahead."""
    return mod_at(front(), k, r) & (r != revision_0)


def has_mod_after(q: Any, r: Any, k: Key, x: Revision, before: Formula) -> Formula:
    """The key has the mod revision x after the transaction has made the revision r."""
    return ite(k == key(q), x == ite(deletes(q), revision_0, r), before)


def names_base(q: Request) -> Formula:
    """The client names no version, or the one that the server has read."""
    return (version(q) == revision_0) | (version(q) == base(q))


def is_exception(q: Request) -> Formula:
    """The release applies the request whatever its version. The witnesses below name the cases."""
    return (overtaken(q) & deletes(q)) | (creates_on_update(q) & (base(q) == revision_0))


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
    do.add(sent, q)


def send_change(do: Action, s: Server, q: Request, c: Content) -> None:
    """Send a transaction that succeeds only if the key still has the version c, which the server has checked."""
    do.require(cached(s, base(q), key(q), c), "compares_what_was_read")
    do.require(uid(content(q)) == uid(c), "keeps_uid")
    do.add(sent, q)


@end_to_end.action
def send_update(do: Action, s: Server, q: Request, c: Content) -> None:
    """A server updates, patches or removes an object. Validation rejects a change of a pod's node."""
    do.require(names_base(q), "resource_version")
    do.require(~binds(q) & (node(content(q)) == node(c)), "keeps_node")
    send_change(do, s, q, c)


@end_to_end.action
def send_binding(do: Action, s: Server, q: Request, c: Content) -> None:
    """A server binds a pod that it has read without a node, for any scheduler."""
    do.require(names_base(q), "resource_version")
    do.require(binds(q) & ~deletes(q) & (node(content(q)) != no_node), "binds")
    do.require(node(c) == no_node, "not_bound")
    send_change(do, s, q, c)


@end_to_end.action
def send_overtaken_removal(do: Action, s: Server, q: Request, c: Content, old: Content) -> None:
    """A server has decided on one version to remove an object. It then reads a later one, and removes that unchecked."""
    do.require(cached(s, version(q), key(q), old) & (version(q) < base(q)), "was_decided")
    do.require(deletes(q) & ~binds(q) & (node(content(q)) == node(c)), "removes")
    send_change(do, s, q, c)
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
    """A member applies a transaction whose compare succeeds. The guard `unique_uids` is the hypothesis of that name."""
    do.require(q != no_op, "is_transaction")
    do.require(mod_revision(m, key(q), base(q)), "compare_succeeds")
    do.require(next_to(revision(m), r), "next_revision")
    do.require(((front() < i) & (base(q) == revision_0)) >> ~used(uid(content(q))), UNIQUE_UIDS.name)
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


ONE_HISTORY = ("one_log", "member_is_in_history", "history_follows_log", "revisions_grow", "one_write_per_revision")


@end_to_end.lemma(apply, using=ONE_HISTORY)
def success_is_first_or_repeated(m: Member, i: Index, q: Request, r: Revision) -> Formula:
    """The member is the first to apply the entry, or gets the result of the first."""
    same = forall(Key, Revision, lambda k, x: iff(mod_at(i, k, x), has_mod_after(q, r, k, x, mod_revision(m, k, x))))
    return ite(front() < i, applied(m) == front(), wrote(r, q) & (revision_at(i) == r) & same)


@end_to_end.lemma(reject, using=ONE_HISTORY)
def failure_is_first_or_repeated(m: Member, i: Index) -> Formula:
    """The member is the first to apply the entry, or the first has changed nothing either."""
    same = forall(Key, Revision, lambda k, x: iff(mod_at(i, k, x), mod_revision(m, k, x)))
    return ite(front() < i, applied(m) == front(), (revision_at(i) == revision(m)) & same)


# ---- the theorem


@end_to_end.corollary(using=(*ONE_HISTORY, "store_is_prefix", "acknowledged_is_written"), source=f"{GUARANTEES}, durability")
def no_acknowledged_write_is_lost(m: Member, i: Index, r: Revision, q: Request, p: Request) -> Formula:
    """Every member that has applied the log as far as an acknowledged write has that write, and no other, at its revision."""
    has_caught_up = (i <= applied(m)) | (r <= revision(m))
    return (acknowledged(i, r, q) & has_caught_up) >> iff(stored(m, r, p), p == q)


@end_to_end.corollary(
    using=("store_is_prefix", "one_write_per_revision", "sent_was_checked", "write_follows_base"),
    source=f"{CONCEPTS}, resource versions",
)
def outdated_write_changes_nothing(m: Member, n: Member, r: Revision, q: Request, x: Revision, p: Request) -> Formula:
    """No member applies a write to an object that was written since the resourceVersion that the write names. The exceptions
    are `last_finalizer_removes_successor`, `deletion_ignores_new_finalizer` and `update_creates_deleted_object`."""
    is_outdated = stored(n, x, p) & (key(p) == key(q)) & (revision_0 < version(q)) & (version(q) < x) & (x < r)
    return (stored(m, r, q) & is_outdated) >> is_exception(q)


@end_to_end.corollary(
    using=("store_is_prefix", "one_write_per_revision", "one_binding_in_history"), source="BindingREST, assignPod"
)
def pod_is_bound_at_most_once(m: Member, n: Member, r: Revision, q: Request, x: Revision, p: Request) -> Formula:
    """Of all bindings of a pod, by any schedulers through any servers, at most one succeeds, and the same at all members."""
    both = stored(m, r, q) & stored(n, x, p) & binds(q) & binds(p)
    return (both & (uid(content(q)) == uid(content(p)))) >> ((r == x) & (q == p))


end_to_end.needs_not("send_overtaken_removal.was_decided", "nothing is guaranteed of the version on which it was decided")

# ---- pictures


@end_to_end.picture(Member)
def draw(view: View, m: object) -> str:
    """`applied 2, writes [1:r1 2:r3]`."""
    writes = " ".join(f"{r}:{q}" for r, q in view.those(stored, m))
    return f"applied {view.value(applied, m)}, writes [{writes}]"


# ---- witnesses

one_key = {"member": 2, "server": 1, "request": 5, "key": 1, "content": 3, "uid": 2, "node": 2, "index": 5, "revision": 5}


def commit(q: int, m: int = 0, outcome: str = "apply") -> Steps:
    """A member gets and applies a request."""
    return ("deliver", {"m": m, "q": q}), (outcome, {"m": m, "q": q})


def write(send: str, q: int) -> Steps:
    """A request is sent, and member 0 applies it."""
    return (send, {"q": q}), *commit(q)


created: Steps = (*write("send_creation", 0), "read")
updated: Steps = (*created, *write("send_update", 1))
race: Steps = (*created, ("send_binding", {"q": 1}), ("send_binding", {"q": 2}))
"""Two schedulers bind one pod, and both pass the server's check."""

end_to_end.sometimes(
    "two_schedulers_race",
    "Two schedulers bind one pod, and the server crashes. One binding succeeds, also at a member that applies the log later.",
    Script((*race, "crash", *commit(1), *commit(2, outcome="reject"), *commit(0, m=1), *commit(1, m=1), "acknowledge"), one_key),
    exists(Index, Revision, Request, lambda i, r, q: acknowledged(i, r, q) & binds(q)),
)
end_to_end.sometimes(
    "last_finalizer_removes_successor",
    "A request removes the last finalizer of an object that is deleted and created again meanwhile: the new one is removed.",
    Script((*updated, *write("send_creation", 2), "read", *write("send_overtaken_removal", 3)), one_key),
    exists(Request, lambda q: overtaken(q) & (uid(content(q)) != uid(content_at(version(q))))),
)
end_to_end.sometimes(
    "deletion_ignores_new_finalizer",
    "An object is updated after its removal was decided, such as with a new finalizer, and is removed nevertheless.",
    Script((*updated, "read", *write("send_overtaken_removal", 2)), one_key),
    exists(Request, lambda q: overtaken(q) & (uid(content(q)) == uid(content_at(version(q))))),
)
end_to_end.sometimes(
    "update_creates_deleted_object",
    "A server-side apply, or an update of a type such as Lease, names a version of a deleted object and no UID, and creates it.",
    Script((*updated, *write("send_creation", 2)), one_key),
    exists(Revision, Request, lambda r, q: wrote(r, q) & (base(q) == revision_0) & is_written(version(q)) & (version(q) < r)),
)

EXCEPTIONS = ("last_finalizer_removes_successor", "deletion_ignores_new_finalizer", "update_creates_deleted_object")
"""The witnesses of `is_exception`."""

# ---- mutants

end_to_end.never(
    "members_apply_different_entries",
    "A write is acknowledged, and another member makes its revision of another write.",
    breaks="no_acknowledged_write_is_lost",
    without=["deliver.same_entry"],
    script=Script((*write("send_creation", 0), "acknowledge", ("send_creation", {"q": 1}), *commit(1, m=1)), one_key),
)
end_to_end.never(
    "version_not_compared",
    "Two updates name the same resourceVersion, and both are applied.",
    breaks="outdated_write_changes_nothing",
    without=["send_update.resource_version"],
    script=Script(
        (*updated, "read", *write("send_update", 2)),
        one_key,
        forall(Request, lambda q: (base(q) == revision_0) | next_to(revision_0, version(q))),
    ),
)
end_to_end.never(
    "both_bindings_are_applied",
    "Two bindings pass the server's check, and the store applies both.",
    breaks="pod_is_bound_at_most_once",
    without=["apply.compare_succeeds"],
    script=Script((*race, *commit(1), *commit(2)), one_key),
)
end_to_end.never(
    "bound_pod_is_bound_again",
    "A server reads a pod that is bound, and binds it again.",
    breaks="pod_is_bound_at_most_once",
    without=["send_binding.not_bound"],
    script=Script((*created, *write("send_binding", 1), "read", *write("send_binding", 2)), one_key),
)
