"""The atomic writes of api.py are what the API servers and members of `end_to_end` do in many steps.

A write takes effect when the first member applies it. The link proves all guards of these writes. In api.py the contents of a
version are fixed in advance, so each step predicts that they are those of its request.
"""

from collections.abc import Iterator
from typing import Any

from kubeproof.models import api as upper
from kubeproof.models import end_to_end as lower
from kubeproof.models.api import Name, Server, Uid, Version
from kubeproof.models.end_to_end import Content, Member, Request
from kubeproof.models.logic import Action, Formula, Script, iff, ite
from kubeproof.models.logic.links import Call, Joint, Link
from kubeproof.models.logic.specification import Steps
from kubeproof.models.mvcc import Key, Revision
from kubeproof.models.raft import Index

SIZES = {"member": 2, "server": 1, "client": 1, "request": 4, "read": 1, "name": 1, "content": 2, "index": 4, "version": 4}

link = Link(
    lower.end_to_end,
    upper.api,
    "Although API servers can read stale data and each etcd member has its own copy, together they act as one store with"
    " atomic writes.",
    sorts={Key: Name, Revision: Version},
    universes=(SIZES,),
    inputs={},
    prophecy=Version,
)
path = link.below
none = path.revision_0()


def is_kept(c: Any) -> Formula:
    """The object has a finalizer in the sense of api.py."""
    return path.finalized(c) & ~path.awaits_collector(c)


def take_effect(do: Joint, i: Index, q: Request, r: Version, case: Formula, action: Action, **arguments: Any) -> None:
    """The first member applies a request, which in this case is an action of api.py."""
    do.below(lower.apply)
    do.when((path.front() < i) & case)
    content = path.content(q)
    values = {upper.name: path.key(q), upper.uid: path.uid(content), upper.finalized: is_kept(content)}
    do.predict(r, {**values, upper.deletes: path.deletes(q)})
    do.above(action, v=r, proves=tuple(action.guards), **arguments)


def find_read(q: Request) -> Any:
    """Return the version that the client has read, or else the one that the server has."""
    return ite(path.version(q) == none, path.base(q), path.version(q))


@link.step
def create(do: Joint, m: Member, i: Index, q: Request, r: Version) -> None:
    """A creation takes effect."""
    take_effect(do, i, q, r, path.base(q) == none, upper.create)


@link.step
def update(do: Joint, m: Member, i: Index, q: Request, r: Version) -> None:
    """An update, a patch or a binding takes effect."""
    take_effect(do, i, q, r, (path.base(q) != none) & ~path.deletes(q), upper.update, w=path.base(q), read=find_read(q))


@link.step
def remove_unchanged(do: Joint, m: Member, i: Index, q: Request, r: Version) -> None:
    """A removal takes effect."""
    take_effect(do, i, q, r, path.deletes(q) & ~path.overtaken(q), upper.remove_unchanged, w=path.base(q), read=find_read(q))


@link.step
def remove_overtaken(do: Joint, m: Member, i: Index, q: Request, r: Version) -> None:
    """A removal takes effect that another write has overtaken."""
    take_effect(do, i, q, r, path.deletes(q) & path.overtaken(q), upper.remove_overtaken, w=path.base(q), read=path.decided_on(q))


@link.step
def catch_up(do: Joint, m: Member, i: Index, q: Request, r: Version) -> None:
    """Another member applies a write that has taken effect."""
    do.below(lower.apply)
    do.when(i <= path.front())


def is_version_of(v: Any, k: Any) -> Formula:
    return upper.written(v) & (upper.name(v) == k)


@link.product.invariant
def same_versions(v: Version) -> Formula:
    is_written = (none < v) & (v <= path.revision_at(path.front()))
    content = path.content_at(v)
    has_its_content = is_written >> ((upper.uid(v) == path.uid(content)) & iff(upper.finalized(v), is_kept(content)))
    return iff(upper.written(v), is_written) & iff(link.predicted(v), is_written) & has_its_content


@link.product.invariant
def same_names(s: Server, m: Member, v: Version, k: Name, c: Content) -> Formula:
    return (path.contains(m, v, k, c) | path.cached(s, v, k, c)) >> is_version_of(v, k)


@link.product.invariant
def requests_have_names(q: Request, v: Version) -> Formula:
    was_read = is_version_of(path.decided_on(q), path.key(q)) & (path.decided_on(q) < path.base(q))
    return (path.wrote(v, q) >> is_version_of(v, path.key(q))) & (path.overtaken(q) >> was_read)


@link.product.invariant
def same_objects(k: Name, v: Version, w: Version) -> Formula:
    """The mod revision of a key is the latest version of its only object that has not ended."""
    is_latest = is_version_of(v, k) & ~upper.ended(upper.uid(v)) & (is_version_of(w, k) >> (w <= v))
    is_free = is_version_of(w, k) >> upper.ended(upper.uid(w))
    return path.mod_at(path.front(), k, v) >> ite(v == none, is_free, is_latest)


@link.product.invariant
def ended_was_used(u: Uid) -> Formula:
    return upper.ended(u) >> path.used(u)


link.close(
    below=(*lower.ONE_HISTORY, "sent_was_checked", "removal_was_checked", "written_uids_are_used", "creations_have_own_uids"),
    above=("uid_has_one_name", "one_object_of_a_name"),
    # These differ from the steps above only in what they record of the client's intent.
    omits=(upper.update_unconditionally, upper.patch, upper.delete, upper.delete_by_name),
)


@link.product.lemma(
    link.product.actions["remove_unchanged"],
    using=("same_versions", "end_to_end_one_log", "end_to_end_sent_was_checked", "end_to_end_removal_was_checked"),
)
def deletion_finds_no_finalizer(q: Request) -> Formula:
    """A DELETE also meets the further guard of `delete` and `delete_by_name`."""
    return path.finalizes(q) | ~upper.finalized(path.base(q))


def write(send: str, q: int, effect: str) -> Steps:
    return *link.name_below([(send, {"q": q}), ("deliver", {"q": q})]), (effect, {"q": q})


SENDS = {
    "create": "send_creation",
    "update": "send_update",
    "remove_unchanged": "send_removal",
    "remove_overtaken": "send_overtaken_removal",
}


def add_requests(calls: list[Call]) -> Iterator[str | Call]:
    """Yield the steps of a script of api.py, with the request of each write, and a read of each version."""
    requests = 0
    for name, fixed in calls:
        if name not in SENDS:
            yield name, fixed
            continue
        yield from write(SENDS[name], requests, name)
        requests += 1
        if name in ("create", "update"):
            yield "end_to_end_read"


link.run_witnesses(add_requests, {"member": 1, "request": 5, "read": 1, "content": 3, "index": 5, "version": 5})

link.product.never(
    "transaction_without_compare",
    "A server checks two updates against one version, and the store applies both.",
    breaks="no_lost_update",
    without=["update.end_to_end_compare_succeeds"],
    script=Script(
        (
            *write("send_creation", 0, "create"),
            "end_to_end_read",
            *write("send_update", 1, "update"),
            *write("send_update", 2, "update"),
        ),
        {**SIZES, "member": 1},
    ),
)
