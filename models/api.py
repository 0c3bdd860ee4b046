"""The Kubernetes API: resource versions, UIDs, and API servers whose watch caches lag behind the store.

For any number of objects, API servers and clients. A version is one write, and its contents never change: a client that writes
picks a version with the contents that it wants. What a watch cache or a client shows is the set of versions that it has received,
which contains all earlier ones. Etcd's own guarantees are in `mvcc` and `watch`.

An update or deletion that names a version or a UID is safe; the API also accepts those that name none. A client that lists
without a resourceVersion gets everything that was written before its request. With resourceVersion 0 it gets what any server has.
A watch without a resourceVersion starts like a list, but delivers the objects one by one, and not in the order of their writes.
A client follows one collection, and the writes of others count as received: each type has a watch cache of its own.

kube-apiserver removes an object in two steps: it decides on the version that it has read, and then deletes the key without that
version as a precondition. If another write overtakes it, it removes something else (`remove_overtaken`). So Kubernetes guarantees
neither that a finalizer keeps its object, nor that the UID and version in a patch protect the next object of that name.
"""

from kubeproof.models.hypotheses import ETCD_REORDERS_CHANGES
from kubeproof.models.logic import Action, Element, Formula, Hypothesis, Release, Specification, View, exists, forall
from kubeproof.models.logic.specification import Script, Steps, Strength


class Name(Element):
    """The key of an object: type, namespace and name. It can be used again after a deletion."""


class Uid(Element):
    """The UID of an object: never used again."""


class Version(Element, ordered=True):
    """A resource version: one write to one object."""


class Server(Element):
    """An API server with its watch cache."""


class Client(Element):
    """A client that lists and watches one collection, such as an informer: one type, with one namespace and selector."""


NO_UNSAFE_DELETION = Hypothesis(
    "no_unsafe_deletion",
    "no DELETE sets the option ignoreStoreReadErrorWithClusterBreakingPotential, which skips finalizers and preconditions if"
    " its feature gate is on",
)

api = Specification(
    "api",
    "In the Kubernetes API, a resourceVersion prevents lost updates, a UID precondition prevents deleting the wrong object,"
    " and consistent lists keep a client's cache from going back in time.",
    (Name, Uid, Version, Server, Client),
    universes=(
        {"name": 1, "uid": 2, "version": 3, "server": 2, "client": 1},
        {"name": 2, "uid": 2, "version": 4, "server": 2, "client": 2},
    ),
    release=Release(
        "Kubernetes",
        caveats=(
            "A restore of etcd from a backup breaks `durable_log`: it loses writes, and can use resource versions again.",
            ETCD_REORDERS_CHANGES,
            "`removal_hits_what_was_read` does not cover a removal with another write between the check and the removal, which"
            " Kubernetes allows. A deletion can then ignore a new finalizer, and a patch that removes the last finalizer can"
            " remove the next object of that name.",
        ),
    ),
    hypotheses=(NO_UNSAFE_DELETION,),
)

CONCEPTS = "Kubernetes API concepts"

# ---- the store

name = api.function("name", Version, to=Name, rigid=True, says="the object that the version writes")
uid = api.function("uid", Version, to=Uid, rigid=True, says="the UID of that object")
versioned = api.relation(
    "versioned", Name, rigid=True, says="the type of the object, such as Lease, requires a version in each PUT"
)
deletes = api.relation("deletes", Version, rigid=True, says="the write removes the object")
finalized = api.relation(
    "finalized", Version, rigid=True, says="the object has a finalizer other than orphan and foregroundDeletion in this version"
)
written = api.relation("written", Version, says="the write was applied")
ended = api.relation("ended", Uid, says="the object was removed")

# ---- servers and clients

cached = api.relation("cached", Server, Version, says="the watch cache has received the write")
listing = api.relation("listing", Client, says="the client waits for a list")
requested = api.relation("requested", Client, Version, says="the version was written when the client requested its last list")
filling = api.relation("filling", Client, says="the client has received only a part of the initial events of a watch")
sees = api.relation("sees", Client, Version, says="the client's cache reflects the write")

# ---- history

over = api.relation(
    "over", Version, Version, ghost=True, says="the first write is an update that has named the second as its resourceVersion"
)
based_on = api.relation(
    "based_on", Version, Version, ghost=True, says="the first write is an update that is based on the content of the second"
)
meant = api.relation("meant", Version, Uid, ghost=True, says="the deletion has named this UID")
decided_on = api.relation(
    "decided_on", Version, Version, ghost=True, says="the first write is a removal, for which the server has read the second"
)
overtaken = api.relation("overtaken", Version, ghost=True, says="another write came between the removal and its read")
saw = api.relation("saw", Client, Version, ghost=True, says="the client's cache has reflected the write at some time")
may_go_back = api.relation(
    "may_go_back", Client, ghost=True, says="the client has listed at an old version, and has not listed consistently since"
)

# ---- initially

api.init("store", forall(Version, lambda v: ~written(v)) & forall(Uid, lambda u: ~ended(u)))
api.init("caches", forall(Server, Version, lambda s, v: ~cached(s, v)))
api.init("clients", forall(Client, Version, lambda c, v: ~listing(c) & ~filling(c) & ~requested(c, v) & ~sees(c, v)))
api.init(
    "history",
    forall(Version, Version, lambda v, w: ~over(v, w) & ~based_on(v, w) & ~decided_on(v, w) & ~overtaken(v))
    & forall(Version, Uid, lambda v, u: ~meant(v, u))
    & forall(Client, Version, lambda c, v: ~saw(c, v) & ~may_go_back(c)),
)

# ---- writes


def write(do: Action, v: Version) -> None:
    do.require(forall(Version, lambda w: written(w) >> (w < v)), "next_version")
    do.add(written, v)


def change(do: Action, v: Version, w: Version) -> None:
    """Write to the object whose newest version is w."""
    newest = forall(Version, lambda x: (written(x) & (name(x) == name(v))) >> (x <= w))
    do.require(written(w) & (name(w) == name(v)) & newest, "is_newest")
    do.require(~ended(uid(w)), "exists")
    do.require(uid(v) == uid(w), "keeps_uid")
    write(do, v)


@api.action
def create(do: Action, v: Version) -> None:
    """An object is created under a name that is free, with a new UID."""
    do.require(~deletes(v), "creates")
    do.require(forall(Version, lambda w: written(w) >> (uid(w) != uid(v))), "new_uid")
    do.require(forall(Version, lambda w: (written(w) & (name(w) == name(v))) >> ended(uid(w))), "name_is_free")
    write(do, v)


@api.action
def update(do: Action, v: Version, w: Version, read: Version) -> None:
    """An update names the resource version that the client has read, which must still be the latest."""
    do.require(read == w, "resource_version")
    do.require(~deletes(v), "updates")
    change(do, v, w)
    do.add(over, v, read)


@api.action
def update_unconditionally(do: Action, v: Version, w: Version, read: Version) -> None:
    """A PUT without a resource version, or with "0", replaces whatever is there."""
    do.require(~versioned(name(v)), "version_is_optional")
    do.require(written(read), "was_read")
    do.require(~deletes(v), "updates")
    change(do, v, w)
    do.add(based_on, v, read)


@api.action
def patch(do: Action, v: Version, w: Version) -> None:
    """A patch without a resource version changes whatever is there, of any type. So do an apply, a PUT of the scale, a binding,
    and a DELETE that only marks its object."""
    do.require(~deletes(v), "updates")
    change(do, v, w)


def remove(do: Action, v: Version, w: Version) -> None:
    do.require(deletes(v), "deletes")
    change(do, v, w)
    do.add(ended, uid(w))


@api.action
def delete(do: Action, v: Version, w: Version, u: Uid) -> None:
    """A deletion names the UID of the object that the client means."""
    do.require(uid(w) == u, "uid_precondition")
    do.require(~finalized(w), "no_finalizer_remains")
    remove(do, v, w)
    do.add(meant, v, u)


@api.action
def delete_by_name(do: Action, v: Version, w: Version) -> None:
    """A deletion without a UID removes whatever has the name."""
    do.require(~finalized(w), "no_finalizer_remains")
    remove(do, v, w)


@api.action
def remove_unchanged(do: Action, v: Version, w: Version, read: Version) -> None:
    """A server has read that no finalizer keeps an object, or that a request removes the last one. It removes that version."""
    do.require(read == w, "is_unchanged")
    remove(do, v, w)
    do.add(decided_on, v, read)


@api.action
def remove_overtaken(do: Action, v: Version, w: Version, read: Version) -> None:
    """Kubernetes also removes an object that was written since the server checked its finalizers: it removes whatever has the
    name now."""
    do.require(written(read) & (name(read) == name(w)) & (read < w), "was_read")
    remove(do, v, w)
    do.add(decided_on, v, read)
    do.add(overtaken, v)


# ---- reads


@api.action
def server_observe(do: Action, s: Server, v: Version) -> None:
    """A watch cache receives the next write."""
    do.require(written(v), "written")
    do.require(forall(Version, lambda w: (written(w) & (w < v)) >> cached(s, w)), "in_order")
    do.add(cached, s, v)


@api.action
def list_request(do: Action, c: Client) -> None:
    """A client requests a list, because it starts or because its watch has ended."""
    do.add(listing, c)
    do.set(requested, lambda d, v: ((d == c) & written(v)) | ((d != c) & requested(d, v)))


def respond(do: Action, c: Client, s: Server) -> None:
    """The client replaces its cache by that of the server."""
    do.require(listing(c), "requested")
    do.remove(listing, c)
    do.remove(filling, c)
    do.set(sees, lambda d, v: ((d == c) & cached(s, v)) | ((d != c) & sees(d, v)))
    do.set(saw, lambda d, v: ((d == c) & cached(s, v)) | saw(d, v))


@api.action
def list_consistent(do: Action, c: Client, s: Server) -> None:
    """Without a resourceVersion, a server responds when its cache has everything that was written before the request."""
    do.require(forall(Version, lambda v: requested(c, v) >> cached(s, v)), "is_consistent")
    respond(do, c, s)
    do.remove(may_go_back, c)


@api.action
def list_not_older(do: Action, c: Client, s: Server) -> None:
    """With the latest version that the client has received, a server responds when its cache has that version."""
    do.require(forall(Version, lambda v: sees(c, v) >> cached(s, v)), "is_not_older")
    respond(do, c, s)


@api.action
def list_any(do: Action, c: Client, s: Server) -> None:
    """With resourceVersion 0, or an older one than the client has, a server responds with what its cache has, or has had."""
    respond(do, c, s)
    do.add(may_go_back, c)


@api.action
def initial_event(do: Action, c: Client, s: Server, v: Version) -> None:
    """A watch that starts with the current state delivers one of its objects, in any order. It is a list in many steps, of which
    the last is a response of a list that has all these objects."""
    do.require(listing(c), "requested")
    do.require(cached(s, v), "cached")
    do.add(filling, c)
    do.add(requested, c, v)
    do.add(sees, c, v)
    do.add(saw, c, v)


@api.action
def watch_event(do: Action, c: Client, s: Server, v: Version) -> None:
    """A client receives the next event of a watch, from any server that has it."""
    do.require(~listing(c), "has_list")
    do.require(cached(s, v), "cached")
    do.require(forall(Version, lambda w: (cached(s, w) & (w < v)) >> sees(c, w)), "in_order")
    do.add(sees, c, v)
    do.add(saw, c, v)


# ---- invariants


@api.invariant
def cache_is_prefix(s: Server, v: Version, w: Version) -> Formula:
    """A watch cache has a write and all earlier ones."""
    return cached(s, v) >> (written(v) & ((written(w) & (w < v)) >> cached(s, w)))


@api.invariant
def seen_is_written(c: Client, v: Version) -> Formula:
    return (sees(c, v) >> saw(c, v)) & (saw(c, v) >> written(v))


@api.invariant
def requested_after_seen(c: Client, v: Version) -> Formula:
    """What a client has observed was written before it requested its list."""
    return (listing(c) & saw(c, v)) >> requested(c, v)


@api.invariant
def history_is_written(v: Version, w: Version, u: Uid) -> Formula:
    return (over(v, w) >> (written(v) & written(w))) & (meant(v, u) >> written(v))


@api.invariant
def uid_has_one_name(v: Version, w: Version, x: Version) -> Formula:
    """Versions of one UID have one name, and no other object of that name comes between."""
    same = written(v) & written(w) & (uid(v) == uid(w))
    return same >> ((name(v) == name(w)) & ((written(x) & (v < x) & (x < w) & (name(x) == name(v))) >> (uid(x) == uid(v))))


@api.invariant
def only_optional_versions_are_omitted(v: Version, w: Version) -> Formula:
    return based_on(v, w) >> ~versioned(name(v))


# ---- promised properties


@api.invariant(source=f"{CONCEPTS}, object names and IDs")
def one_object_of_a_name(v: Version, w: Version) -> Formula:
    """An object can have the name of another one only after that one is removed."""
    return (written(v) & written(w) & (v < w) & (name(v) == name(w)) & (uid(v) != uid(w))) >> ended(uid(v))


@api.invariant(source=f"{CONCEPTS}, object names and IDs")
def nothing_after_removal(v: Version, w: Version) -> Formula:
    """Nothing is written to an object after it is removed."""
    return (written(v) & deletes(v) & written(w) & (uid(v) == uid(w))) >> ((w <= v) & ended(uid(v)))


@api.invariant(source=f"{CONCEPTS}, resource versions")
def no_lost_update(v: Version, w: Version, x: Version) -> Formula:
    """An update with a resourceVersion succeeds only if the object was not written since that version. The exceptions are an
    update that removes the object with its last finalizer, and one that creates it again after a deletion. A resourceVersion
    of zero, such as "0" or "00", counts as none."""
    return (over(v, w) & written(x) & (w < x) & (x < v)) >> (name(x) != name(v))


@api.corollary(using=("only_optional_versions_are_omitted", "no_lost_update"), source="AllowUnconditionalUpdate")
def versioned_types_lose_no_update(v: Version, w: Version, x: Version) -> Formula:
    """For a kind that requires a resourceVersion, such as Lease, no PUT overwrites a write that the client has not read. A PUT
    can still create a deleted Lease again, and one that drops the last finalizer can remove a later version. A patch, a
    server-side apply or a PUT of the scale subresource needs no resourceVersion, and can overwrite a write."""
    has_read = over(v, w) | based_on(v, w)
    return (versioned(name(v)) & has_read & written(x) & (w < x) & (x < v)) >> (name(x) != name(v))


@api.invariant(source="kubernetes#20572, Preconditions.uid")
def deletion_hits_uid(v: Version, u: Uid) -> Formula:
    """A DELETE with a UID as its precondition removes no other object of that name."""
    return meant(v, u) >> (uid(v) == u)


@api.invariant(source=f"{CONCEPTS}, resource deletion; kubernetes#77988")
def removal_hits_what_was_read(v: Version, w: Version, x: Version) -> Formula:
    """If no other write comes in between, an API server removes exactly the object and version whose finalizers it has
    checked."""
    is_between = written(x) & (w < x) & (x < v) & (name(x) == name(v))
    return (decided_on(v, w) & ~overtaken(v)) >> (written(v) & (uid(v) == uid(w)) & ~is_between)


@api.invariant(source=f"{CONCEPTS}, the resourceVersion parameter; kubernetes#59848", strength=Strength.VIEW_RELATIVE)
def view_never_goes_back(c: Client, v: Version) -> Formula:
    """A client that lists and watches one collection never goes back to an older state. The exception is a client that has listed
    or watched at resourceVersion 0, or at an older one than it had, until it lists without a resourceVersion."""
    return (saw(c, v) & ~may_go_back(c)) >> sees(c, v)


@api.invariant(source="etcd API guarantees, reliable watches", strength=Strength.VIEW_RELATIVE)
def view_has_no_gap(c: Client, v: Version, w: Version) -> Formula:
    """A watch skips no write: a client whose cache reflects a write reflects all earlier ones of its collection. That is not so
    while it receives the initial events of a watch (with sendInitialEvents, without a resourceVersion, or with "0"), which are
    not in the order of writes. A list or an initial event has only one version of each object, and other collections can lag
    behind."""
    return (sees(c, v) & ~filling(c) & written(w) & (w < v)) >> sees(c, w)


for action in ("list_not_older", "list_any", "initial_event"):
    api.needs_not(f"{action}.requested", "a list that no client has requested would do no harm")
for action in ("delete", "delete_by_name", "remove_unchanged", "remove_overtaken"):
    api.needs_not(f"{action}.deletes", "it only says which kind of write this is")
for action in ("delete", "delete_by_name"):
    api.needs_not(f"{action}.no_finalizer_remains", "the specification end_to_end says what a finalizer guarantees")
api.needs_not("remove_overtaken.was_read", "no claim is about what such a removal has read")
api.needs_not("update_unconditionally.was_read", "nothing depends on what the client has read")

# ---- pictures


@api.picture(Version)
def draw(view: View, v: object) -> str:
    """`writes n1 u1; received by s1, c1`."""
    if not view.holds(written, v):
        return ""
    what = "removes" if view.holds(deletes, v) else "writes"
    received = [
        str(each) for who, sort in ((cached, Server), (sees, Client)) for each in view.all(sort) if view.holds(who, each, v)
    ]
    return f"{what} {view.value(name, v)} {view.value(uid, v)}; received by {', '.join(received) or 'nobody'}"


# ---- witnesses

one = {"name": 1, "uid": 2, "version": 3, "server": 2, "client": 1}
"""One name, which two objects may have."""
observed = ("server_observe", {"s": 0})

api.sometimes(
    "name_is_used_again",
    "An object is created, deleted and created again, and a client observes it all.",
    Script(("create", "delete", "create", observed, observed, "list_request", observed, "list_consistent"), one),
    exists(Client, lambda c: forall(Version, lambda v: sees(c, v))),
)
api.sometimes(
    "lost_update",
    "Two clients update what both have read, without a resource version: the second undoes the first.",
    Script(("create", ("update_unconditionally", {"read": 0}), ("update_unconditionally", {"read": 0})), one),
    exists(Version, lambda v, w, x: based_on(v, w) & written(x) & (w < x) & (x < v) & (name(x) == name(v))),
)
api.sometimes(
    "patch_needs_no_version",
    "One client updates a Lease, and another one patches it without a resource version.",
    Script(("create", "update", "patch"), one, forall(Name, versioned)),
    forall(Version, written),
)
api.sometimes(
    "view_goes_back",
    "A client lists at version 0 from a server that lags, and observes an older state than before.",
    Script(("create", observed, "list_request", ("list_any", {"s": 0}), "list_request", ("list_any", {"s": 1})), one),
    exists(Client, Version, lambda c, v: saw(c, v) & ~sees(c, v)),
)
api.sometimes(
    "initial_events_are_unordered",
    "A watch without a resourceVersion first delivers the object that was written last, since its name comes first.",
    Script(("create", "create", observed, observed, "list_request", "initial_event"), {**one, "name": 2}),
    exists(Client, Version, Version, lambda c, v, w: sees(c, v) & written(w) & (w < v) & ~sees(c, w)),
)
api.sometimes(
    "last_finalizer_removes_successor",
    "A patch removes the last finalizer of an object that another client removes and creates again: the new one is removed.",
    Script(("create", "remove_unchanged", "create", ("remove_overtaken", {"read": 0})), {**one, "version": 4}),
    exists(Version, lambda v, w: decided_on(v, w) & finalized(w) & (uid(v) != uid(w))),
)
api.sometimes(
    "deletion_ignores_new_finalizer",
    "A deletion reads an object without finalizers, another client adds one, and the object is removed nevertheless.",
    Script(("create", "update", "remove_overtaken"), one),
    exists(Version, lambda v, w, x: decided_on(v, w) & ~finalized(w) & over(x, w) & finalized(x)),
)

# ---- mutants


def observes(s: int, *versions: int) -> Steps:
    return [("server_observe", {"s": s, "v": v}) for v in versions]


def lists(s: int) -> Steps:
    return "list_request", ("list_consistent", {"s": s})


recreated: Steps = ("create", "delete", "create")
four_writes = {**one, "version": 4}

api.never(
    "version_not_compared",
    "The resource version of an update is not compared.",
    breaks="no_lost_update",
    without=["update.resource_version"],
    script=Script(("create", ("update", {"v": 1, "read": 0}), ("update", {"v": 2, "read": 0})), one),
)
api.never(
    "update_hits_successor",
    "An update names a version of an object that was deleted and created again, and is applied to the new one.",
    breaks="no_lost_update",
    without=["update.resource_version"],
    script=Script((*recreated, ("update", {"read": 0})), four_writes),
)
api.never(
    "lease_version_not_compared",
    "Two candidates update the same version of a Lease, and both succeed.",
    breaks="versioned_types_lose_no_update",
    without=["update.resource_version"],
    script=Script(("create", ("update", {"read": 0}), ("update", {"read": 0})), one, forall(Name, versioned)),
)
api.never(
    "lease_without_version",
    "Two candidates update a Lease without a version, and both succeed.",
    breaks="versioned_types_lose_no_update",
    without=["update_unconditionally.version_is_optional"],
    script=Script(
        ("create", ("update_unconditionally", {"read": 0}), ("update_unconditionally", {"read": 0})), one, forall(Name, versioned)
    ),
)
api.mutant(
    "kubernetes_20572",
    "A deletion hits an object that was created again under the same name.",
    breaks="deletion_hits_uid",
    without=["delete.uid_precondition"],
    script=Script(("create", "delete_by_name", "create", ("delete", {"u": 0})), {**one, "version": 4}),
)
api.never(
    "kubernetes_59848",
    "Any server serves a list without a resourceVersion immediately.",
    breaks="view_never_goes_back",
    without=["list_consistent.is_consistent"],
    script=Script(("create", observed, *lists(0), *lists(1)), one),
)
api.never(
    "deletion_is_repeated",
    "A client repeats the deletion of a UID, and removes the next object of that name.",
    breaks="deletion_hits_uid",
    without=["delete.uid_precondition"],
    script=Script(("create", ("delete", {"u": 0}), "create", ("delete", {"u": 0})), {**one, "version": 4}),
)
api.never(
    "race_goes_unnoticed",
    "A removal counts as undisturbed, although the object was updated after the server has read it.",
    breaks="removal_hits_what_was_read",
    without=["remove_unchanged.is_unchanged"],
    script=Script(("create", "update", ("remove_unchanged", {"read": 0})), one),
)
api.never(
    "removal_hits_successor",
    "A removal counts as undisturbed, although the object was removed and created again after the server has read it.",
    breaks="removal_hits_what_was_read",
    without=["remove_unchanged.is_unchanged"],
    script=Script((*recreated, ("remove_unchanged", {"read": 0})), four_writes),
)
api.never(
    "name_is_taken",
    "An object is created under the name of one that exists.",
    breaks="one_object_of_a_name",
    without=["create.name_is_free"],
    script=Script(("create", "create"), one),
)
api.never(
    "update_after_removal",
    "An object is updated after it was removed.",
    breaks="nothing_after_removal",
    without=["update.exists"],
    script=Script(("create", "delete", "update"), one),
)
api.never(
    "removal_after_removal",
    "An object is removed twice.",
    breaks="nothing_after_removal",
    without=["delete.exists"],
    script=Script(("create", "delete", "delete"), one),
)
api.never(
    "removed_object_returns",
    "A client has observed the removal of an object, and a list without a resourceVersion brings it back.",
    breaks="view_never_goes_back",
    without=["list_consistent.is_consistent"],
    script=Script((("create", {"v": 0}), ("delete", {"v": 1}), *observes(0, 0, 1), *observes(1, 0), *lists(0), *lists(1)), one),
)
api.never(
    "consistent_list_goes_back",
    "A client has listed at version 0, and its next list without a resourceVersion has less.",
    breaks="view_never_goes_back",
    without=["list_consistent.is_consistent"],
    script=Script(("create", observed, "list_request", ("list_any", {"s": 0}), *lists(1)), one),
)
api.never(
    "removal_is_skipped",
    "A client observes the creation of an object, and then that of its successor, but not the removal between.",
    breaks="view_has_no_gap",
    without=["watch_event.in_order"],
    script=Script(
        ("create", "delete", "create", *observes(0, 0, 1, 2), ("watch_event", {"v": 0}), ("watch_event", {"v": 2})), one
    ),
)
api.never(
    "removal_comes_first",
    "A client's first event is the removal of an object whose creation it has not observed.",
    breaks="view_has_no_gap",
    without=["watch_event.in_order"],
    script=Script((("create", {"v": 0}), ("delete", {"v": 1}), *observes(0, 0, 1), ("watch_event", {"v": 1})), one),
)
api.never(
    "event_is_skipped",
    "A client's first event is the update of an object whose creation it has not observed.",
    breaks="view_has_no_gap",
    without=["watch_event.in_order"],
    script=Script((("create", {"v": 0}), ("update", {"v": 1}), observed, observed, ("watch_event", {"v": 1})), one),
)
api.never(
    "update_names_removal",
    "An update names the version that has removed an object, and is applied to the next object of that name.",
    breaks="no_lost_update",
    without=["update.resource_version"],
    script=Script((*recreated, ("update", {"read": 1})), four_writes),
)
api.never(
    "update_undoes_removal",
    "An update names a version of an object that was removed since, and changes it without creating a new one.",
    breaks="no_lost_update",
    without=["update.resource_version", "update.exists"],
    script=Script(("create", "delete", ("update", {"read": 0})), one),
)
api.never(
    "lease_update_names_removal",
    "A candidate names the version that has removed a Lease, and replaces the next Lease of that name.",
    breaks="versioned_types_lose_no_update",
    without=["update.resource_version"],
    script=Script((*recreated, ("update", {"read": 1})), four_writes, forall(Name, versioned)),
)
api.never(
    "lease_update_undoes_removal",
    "A candidate updates a Lease that was removed since its read.",
    breaks="versioned_types_lose_no_update",
    without=["update.resource_version", "update.exists"],
    script=Script(("create", "delete", ("update", {"read": 0})), one, forall(Name, versioned)),
)
api.never(
    "removal_follows_read_of_removal",
    "A removal counts as undisturbed, although the server has read only the removal of an earlier object of that name.",
    breaks="removal_hits_what_was_read",
    without=["remove_unchanged.is_unchanged"],
    script=Script((*recreated, ("remove_unchanged", {"read": 1})), four_writes),
)
api.never(
    "removal_is_overtaken_by_removal",
    "A removal counts as undisturbed, although the object was removed after the server has read it.",
    breaks="removal_hits_what_was_read",
    without=["remove_unchanged.is_unchanged", "remove_unchanged.exists"],
    script=Script(("create", "delete", ("remove_unchanged", {"read": 0})), one),
)
api.never(
    "removal_hits_another_name",
    "A server checks the finalizers of one object, and removes another one.",
    breaks="removal_hits_what_was_read",
    without=["remove_unchanged.is_unchanged"],
    script=Script(("create", "create", ("remove_unchanged", {"w": 0, "read": 1})), {**one, "name": 2}),
)
api.never(
    "relist_goes_back",
    "A client lists again with its latest version, after another client has listed, and gets an older state.",
    breaks="view_never_goes_back",
    without=["list_not_older.is_not_older"],
    script=Script(
        (
            *("create", observed, "list_request", ("list_consistent", {"c": 0, "s": 0})),
            *("list_request", ("list_consistent", {"c": 1, "s": 0}), "list_request", ("list_not_older", {"c": 0, "s": 1})),
        ),
        {**one, "client": 2},
    ),
)
