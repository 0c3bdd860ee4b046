"""The state of API servers and of etcd's members, and the one history that they compute."""

from typing import Any

from kubeproof.models.api import NO_UNSAFE_DELETION, Server, Uid
from kubeproof.models.hypotheses import ETCD_REORDERS_CHANGES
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
from kubeproof.models.mvcc import Key, Revision, next_to
from kubeproof.models.raft import Index
from kubeproof.models.reads import Read


class Member(Element):
    """A member of etcd."""


class Request(Element):
    """One attempt to write an object: a client's request, and the transaction that an API server makes of it."""


class Content(Element):
    """An object as it is stored."""


class Node(Element):
    """A node that runs pods."""


UNIQUE_UIDS = Hypothesis(
    "unique_uids", "no two objects get the same random UID", guards=("end_to_end.send_creation.unique_uids",)
)
ONLY_API_SERVERS = Hypothesis(
    "only_api_servers_write",
    "only API servers write objects to etcd, through their generic registry; Events are not covered, because etcd lets them"
    " expire",
)

end_to_end = Specification(
    "end_to_end",
    "With any number of members of etcd, which may join, leave and start from snapshots, and any API servers, crashes,"
    " partitions and leaders, also several at once: no acknowledged write is lost, a linearizable read returns it or a later"
    " one, and a pod is bound at most once. With four exceptions, a write with an outdated resourceVersion changes nothing, and"
    " a finalizer keeps its object.",
    (Member, Server, Request, Read, Key, Content, Uid, Node, Index, Revision),
    universes=(
        {
            "member": 2,
            "server": 1,
            "request": 3,
            "read": 1,
            "key": 1,
            "content": 2,
            "uid": 2,
            "node": 2,
            "index": 3,
            "revision": 3,
        },
        {
            "member": 2,
            "server": 1,
            "request": 4,
            "read": 1,
            "key": 2,
            "content": 3,
            "uid": 2,
            "node": 2,
            "index": 4,
            "revision": 4,
        },
    ),
    release=Release("Kubernetes", caveats=(ETCD_REORDERS_CHANGES,)),
    hypotheses=(ONLY_API_SERVERS, NO_UNSAFE_DELETION, UNIQUE_UIDS),
)

# ---- rigid symbols

index_0 = end_to_end.constant("index_0", Index, "before all entries")
revision_0 = end_to_end.constant("revision_0", Revision, "the revision of the empty store, also used for no revision")
no_node = end_to_end.constant("no_node", Node, "an empty spec.nodeName")
no_op = end_to_end.constant("no_op", Request, "an entry that writes no object, such as the first one of a leader")
successor = end_to_end.relation("successor", Index, Index, rigid=True, says="the second index directly follows the first")

key = end_to_end.function("key", Request, to=Key, rigid=True, says="the key that it writes")
content = end_to_end.function("content", Request, to=Content, rigid=True, says="what it stores, or removes")
version = end_to_end.function("version", Request, to=Revision, rigid=True, says="the resourceVersion that the client names")
base = end_to_end.function("base", Request, to=Revision, rigid=True, says="the mod revision with which the transaction compares")
deletes = end_to_end.relation("deletes", Request, rigid=True, says="the transaction deletes the key")
binds = end_to_end.relation("binds", Request, rigid=True, says="the request is a binding")
finalizes = end_to_end.relation(
    "finalizes", Request, rigid=True, says="the request is not a DELETE, but an update that leaves no finalizer"
)
in_background = end_to_end.relation(
    "in_background",
    Request,
    rigid=True,
    says="it has the propagationPolicy Background, or orphanDependents false, or deletes an Event, which ignores the policy",
)
decided_on = end_to_end.function(
    "decided_on",
    Request,
    to=Revision,
    rigid=True,
    says="the version that the server checked before a removal, if another write came in between",
)
read_key = end_to_end.function("read_key", Read, to=Key, rigid=True, says="the key that it reads")
finalized = end_to_end.relation("finalized", Content, rigid=True, says="the object has a finalizer")
awaits_collector = end_to_end.relation(
    "awaits_collector", Content, rigid=True, says="it has no other finalizers than orphan and foregroundDeletion"
)
terminating = end_to_end.relation("terminating", Content, rigid=True, says="the object has a deletionTimestamp")
uid = end_to_end.function("uid", Content, to=Uid, rigid=True, says="the object's UID")
node = end_to_end.function("node", Content, to=Node, rigid=True, says="spec.nodeName")
creates_on_update = end_to_end.relation(
    "creates_on_update", Request, rigid=True, says="it is a server-side apply, or an update of a type with AllowCreateOnUpdate"
)

end_to_end.axiom("index_0_is_first", forall(Index, lambda i: index_0 <= i), "index_0 is the lowest index")
end_to_end.axiom("revision_0_is_first", forall(Revision, lambda r: revision_0 <= r), "revision_0 is the lowest revision")
end_to_end.axiom("successor_is_next", forall(Index, lambda i, j: successor(i, j) >> next_to(i, j)), "indexes are whole numbers")

# ---- API servers

cached = end_to_end.relation("cached", Server, Revision, Key, Content, says="the server has read this version")
sent = end_to_end.relation("sent", Request, says="a server has sent the transaction to etcd")

# ---- members

delivered = end_to_end.relation("delivered", Member, Index, Request, says="Raft has handed over the entry as committed")
applied = end_to_end.function("applied", Member, to=Index, says="the last entry that the member has applied")
revision = end_to_end.function("revision", Member, to=Revision, says="the revision of its store")
mod_revision = end_to_end.relation(
    "mod_revision", Member, Key, Revision, says="the key's mod revision; revision_0 if the key is absent"
)
contains = end_to_end.relation("contains", Member, Revision, Key, Content, says="the revision has put this value")
stored = end_to_end.relation("stored", Member, Revision, Request, says="the transaction has succeeded there, with this revision")

# ---- linearizable reads

asked = end_to_end.relation("asked", Read, says="a client has requested it")
confirmed = end_to_end.relation("confirmed", Member, Read, says="the member has applied the log up to the read's index")
served = end_to_end.relation("served", Read, says="the client has a response")
got_revision = end_to_end.function("got_revision", Read, to=Revision, says="its resourceVersion; revision_0 for NotFound")
got_content = end_to_end.function("got_content", Read, to=Content, says="its object")

# ---- history

acknowledged = end_to_end.relation(
    "acknowledged", Index, Revision, Request, ghost=True, says="a member at this index has reported the success to a client"
)
overtaken = end_to_end.relation("overtaken", Request, ghost=True, says="a write came between the two steps of this removal")
decided = end_to_end.relation("decided", Index, ghost=True, says="some member has got the entry of this index")
entry = end_to_end.function("entry", Index, to=Request, ghost=True, says="the entry at this index")
front = end_to_end.function("front", to=Index, ghost=True, says="the last entry that any member has applied")
revision_at = end_to_end.function("revision_at", Index, to=Revision, ghost=True, says="the revision after the entry")
mod_at = end_to_end.relation("mod_at", Index, Key, Revision, ghost=True, says="the key's mod revision after the entry")
wrote = end_to_end.relation("wrote", Revision, Request, ghost=True, says="the transaction has made the revision")
content_at = end_to_end.function("content_at", Revision, to=Content, ghost=True, says="the content of that transaction")
used = end_to_end.relation("used", Uid, ghost=True, says="an object has had the UID")
issued = end_to_end.relation("issued", Uid, ghost=True, says="a server has given the UID to a creation")
succeeded = end_to_end.relation("succeeded", Request, ghost=True, says="the transaction has made some revision")
last_write = end_to_end.function("last_write", Member, Key, to=Revision, ghost=True, says="the key's last put or deletion there")
preceded = end_to_end.relation("preceded", Read, Revision, ghost=True, says="the write was acknowledged before the request")
due = end_to_end.function("due", Read, to=Index, ghost=True, says="the last entry that any member had applied at the request")
source = end_to_end.function("source", Read, to=Revision, ghost=True, says="the write whose result the response has")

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
    & forall(Member, Key, lambda m, k: last_write(m, k) == revision_0)
    & forall(Uid, Request, lambda u, q: ~used(u) & ~issued(u) & ~succeeded(q)),
)
end_to_end.init(
    "reads", forall(Read, Member, Revision, lambda g, m, r: ~asked(g) & ~confirmed(m, g) & ~served(g) & ~preceded(g, r))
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
    return (overtaken(q) & deletes(q) & finalizes(q)) | (creates_on_update(q) & (base(q) == revision_0))


def may_remove(q: Request, c: Any) -> Formula:
    """An update that leaves no finalizer removes a terminating object. A DELETE removes one without finalizers, after it has set
    those of the garbage collector by its policy (deletionFinalizersForGarbageCollection of the generic registry)."""
    return ite(finalizes(q), terminating(c), ~finalized(c) | (in_background(q) & awaits_collector(c)))


def is_kept(c: Any) -> Formula:
    """The object has a finalizer that no DELETE drops."""
    return finalized(c) & ~awaits_collector(c)


def has_result(q: Request, r: Any, mod: Any, c: Any) -> Formula:
    """A key has this mod revision and content after the transaction has made the revision r."""
    return ite(deletes(q), mod == revision_0, (mod == r) & (c == content(q)))


# ---- pictures


@end_to_end.picture(Member)
def draw(view: View, m: object) -> str:
    """`applied 2, writes [1:r1 2:r3]`."""
    writes = " ".join(f"{r}:{q}" for r, q in view.those(stored, m))
    return f"applied {view.value(applied, m)}, writes [{writes}]"
