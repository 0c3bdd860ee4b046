"""Admission by several API servers: quotas, addresses and namespaces.

A request is admitted, reserves what its object needs, and then writes the object: three steps, between which other servers act.
A ResourceQuota's hard limit is a set of units, and an address range a set of addresses. Both are slots: an object needs one for
itself. So "the quota is not exceeded" needs no counting. Which slots are reserved is stored in a record (the status of the quota,
a RangeAllocation, an IPAddress), and reserving one is an update of that record with the version that the server has read.
Each quota, and each resource in it, is an instance of its own: `limited` are the objects that its scopes select.

A namespace is removed in four steps: it is marked as terminating, the controller waits, deletes all objects, and removes it.
"""

from typing import Any

from kubeproof.models.logic import ANY, Action, Element, Formula, Hypothesis, Release, Specification, View, exists, forall, iff
from kubeproof.models.logic.specification import Script, Steps


class Object(Element):
    """An object, by its UID."""


class Namespace(Element):
    """A namespace, by its UID."""


class Server(Element):
    """An API server."""


class Slot(Element):
    """One unit of a quota's hard limit, or one address."""


class Record(Element):
    """An object that stores which slots are reserved."""


admission = Specification(
    "admission",
    "With any number of API servers, no ResourceQuota is exceeded, cluster IPs and node ports are unique, and no object"
    " outlives its namespace.",
    (Object, Namespace, Server, Slot, Record),
    universes=(
        {"object": 2, "namespace": 1, "server": 2, "slot": 1, "record": 1},
        {"object": 2, "namespace": 1, "server": 2, "slot": 2, "record": 1},
    ),
    release=Release(
        "Kubernetes",
        unmet=(
            (
                "The quota controller counts objects in a cache that lags, and overwrites the usage. So a quota can be "
                "exceeded without any fault (kubernetes#123434)."
            ),
            (
                "The repair loop for cluster IPs and node ports cannot see pending requests. It only waits for a while before"
                " it releases an address, so a slower request loses its address."
            ),
            (
                "The namespace controller waits 5 seconds, but an API server can lag or a write can take longer than that, so"
                " an object can outlive its namespace (kubernetes#131421)."
            ),
            (
                "A quota is checked only when an object is admitted, and only once the controller has written its status. It "
                "is exceeded by the objects that were there before it, or before its hard limit was lowered."
            ),
        ),
    ),
)

RECOUNT = Hypothesis(
    "exact_recount",
    "a unit of quota or an address is released only when no object or pending request holds it, so the controller's cache must"
    " be up to date",
    unmet=True,
)
GRACE = Hypothesis(
    "prompt_servers",
    "within the 5 s for which the namespace controller waits, all API servers observe that the namespace is terminating, and"
    " finish older requests",
    unmet=True,
)
QUOTA_FIRST = Hypothesis(
    "quota_comes_first",
    "each server has observed a quota and its status before it admits an object for it, and the hard limit is never lowered",
    unmet=True,
)
CHARGED = Hypothesis(
    "usage_is_admitted",
    "no status update adds to the usage of a quota, for example by reviving a finished pod or growing the allocation of a claim",
)
OWN_RECORDS = Hypothesis("records_left_alone", "only the control plane deletes an IPAddress, or writes the status of a quota")
NOT_FORCED = Hypothesis(
    "no_forced_finalization", "only the namespace controller removes the finalizer kubernetes from the spec of a namespace"
)
ALL_SERVED = Hypothesis(
    "all_types_are_served",
    "discovery lists each type that has objects: no CustomResourceDefinition or API is switched off or removed while it has any",
)

# ---- configuration

namespace = admission.function("namespace", Object, to=Namespace, rigid=True, says="the object's namespace")
record = admission.function("record", Slot, to=Record, rigid=True, says="the object that stores whether the slot is reserved")
address = admission.relation("address", Slot, rigid=True, says="the slot is an address; otherwise it is a unit of a quota")
limited = admission.relation("limited", Object, rigid=True, says="the object counts against a quota")
has_address = admission.relation("has_address", Object, rigid=True, says="the object needs a cluster IP or a node port")

# ---- the store

stored = admission.relation("stored", Object, says="the object exists")
reserved = admission.relation("reserved", Slot, says="the slot is reserved")
terminating = admission.relation("terminating", Namespace, says="the namespace's deletion has started")
removed = admission.relation("removed", Namespace, says="the namespace is removed")

# ---- servers and the namespace controller

pending = admission.relation("pending", Object, says="a server has admitted the object, and may yet write it")
unlimited = admission.relation("unlimited", Object, says="its request was not checked against the present hard limit")
holds = admission.relation("holds", Object, Slot, says="the slot was reserved for the object")
read = admission.relation("read", Server, Slot, says="the slot was reserved when the server read the record")
unchanged = admission.relation("unchanged", Server, Record, says="the record has the version that the server has read")
sees_terminating = admission.relation(
    "sees_terminating", Server, Namespace, says="the server has observed that the namespace is terminating"
)
drained = admission.relation("drained", Namespace, says="the controller has waited for the servers")

# ---- initially

admission.init("store", forall(Object, lambda o: ~stored(o) & ~pending(o) & ~unlimited(o)) & forall(Slot, lambda x: ~reserved(x)))
admission.init("slots", forall(Object, Slot, lambda o, x: ~holds(o, x)))
admission.init("namespaces", forall(Namespace, lambda n: ~terminating(n) & ~removed(n) & ~drained(n)))
admission.init("servers", forall(Server, Record, lambda s, r: ~unchanged(s, r)))


def counts(o: Any) -> Formula:
    """The object exists, or may yet be written."""
    return stored(o) | pending(o)


# ---- requests


@admission.action
def admit(do: Action, s: Server, o: Object) -> None:
    """A server accepts a request to create an object."""
    do.require(~counts(o) & forall(Slot, lambda x: ~holds(o, x)), "new_object")
    do.require(~sees_terminating(s, namespace(o)), "namespace_is_active")
    do.add(pending, o)


@admission.action
def miss_quota(do: Action, o: Object) -> None:
    """A server checks a request before it has observed the quota, its status, or its lower hard limit."""
    do.violate(QUOTA_FIRST)
    do.add(unlimited, o)


@admission.action
def read_record(do: Action, s: Server, r: Record) -> None:
    """A server reads which slots are reserved. Its information becomes outdated with the next write to the record."""
    do.set(read, lambda t, x: ((t == s) & (record(x) == r) & reserved(x)) | (((t != s) | (record(x) != r)) & read(t, x)))
    do.add(unchanged, s, r)


@admission.action
def reserve(do: Action, s: Server, o: Object, x: Slot) -> None:
    """A server reserves a slot that was free when it read the record."""
    do.require(pending(o), "pending")
    do.require(~read(s, x), "is_free")
    do.require(unchanged(s, record(x)), "resource_version")
    do.add(reserved, x)
    do.add(holds, o, x)
    do.remove(unchanged, ANY, record(x))


def has_own(o: Any, kind: Any) -> Formula:
    """The object holds a slot of this kind."""
    return exists(Slot, lambda x: holds(o, x) & kind(x))


def unit(x: Any) -> Formula:
    return ~address(x)


def needs_unit(o: Any) -> Formula:
    return limited(o) & ~unlimited(o)


@admission.action
def write(do: Action, o: Object) -> None:
    """The object is written."""
    do.require(pending(o), "pending")
    do.require(needs_unit(o) >> has_own(o, unit), "quota_is_charged")
    do.require(has_address(o) >> has_own(o, address), "address_is_reserved")
    do.remove(pending, o)
    do.add(stored, o)


@admission.action
def fail(do: Action, o: Object) -> None:
    """The request fails, after it may have reserved slots."""
    do.remove(pending, o)


@admission.action
def delete(do: Action, o: Object) -> None:
    """An object is deleted."""
    do.remove(stored, o)


@admission.action
def release(do: Action, x: Slot) -> None:
    """A controller finds that no object holds a slot, and updates the record."""
    do.assume(RECOUNT, forall(Object, lambda o: holds(o, x) >> ~counts(o)), "nobody_holds")
    do.remove(reserved, x)
    do.remove(unchanged, ANY, record(x))


# ---- namespaces


@admission.action
def terminate(do: Action, n: Namespace) -> None:
    """A user deletes a namespace."""
    do.add(terminating, n)


@admission.action
def observe(do: Action, s: Server, n: Namespace) -> None:
    """A server observes that a namespace terminates."""
    do.require(terminating(n), "terminating")
    do.add(sees_terminating, s, n)


@admission.action
def drain(do: Action, n: Namespace) -> None:
    """The controller has waited, so that no server admits or writes objects in the namespace any more."""
    do.assume(GRACE, forall(Server, lambda s: sees_terminating(s, n)), "seen_by_all_servers")
    do.assume(GRACE, forall(Object, lambda o: pending(o) >> (namespace(o) != n)), "nothing_pending")
    do.add(drained, n)


@admission.action
def remove(do: Action, n: Namespace) -> None:
    """The controller finds no object in the namespace, and removes it."""
    do.require(drained(n), "drained")
    do.require(forall(Object, lambda o: stored(o) >> (namespace(o) != n)), "is_empty")
    do.add(removed, n)


# An API server checks these on the version that it has read.
admission.assume_guards("reserve.resource_version")

# ---- invariants


@admission.invariant
def read_is_current(s: Server, x: Slot) -> Formula:
    """What a server has read of a record is right as long as the record does not change."""
    return unchanged(s, record(x)) >> iff(read(s, x), reserved(x))


@admission.invariant(assumes=[RECOUNT])
def held_is_reserved(o: Object, x: Slot) -> Formula:
    return (counts(o) & holds(o, x)) >> reserved(x)


@admission.invariant(assumes=[RECOUNT])
def one_holder(o: Object, p: Object, x: Slot) -> Formula:
    """No two objects that exist or may yet be written hold the same slot."""
    return (counts(o) & counts(p) & holds(o, x) & holds(p, x)) >> (o == p)


@admission.invariant
def needs_are_met(o: Object) -> Formula:
    return stored(o) >> ((needs_unit(o) >> has_own(o, unit)) & (has_address(o) >> has_own(o, address)))


@admission.invariant(assumes=[QUOTA_FIRST])
def no_quota_is_missed(o: Object) -> Formula:
    return ~unlimited(o)


@admission.invariant(assumes=[GRACE])
def drained_admits_nothing(s: Server, o: Object, n: Namespace) -> Formula:
    return (drained(n) >> (sees_terminating(s, n) & (pending(o) >> (namespace(o) != n)))) & (removed(n) >> drained(n))


# ---- promised properties


@admission.corollary(
    using=["one_holder", "needs_are_met", "no_quota_is_missed"],
    source="Kubernetes, resource quotas; kubernetes#24494",
    assumes=(RECOUNT, QUOTA_FIRST, CHARGED, OWN_RECORDS),
)
def quota_is_kept(o: Object, p: Object, x: Slot) -> Formula:
    """No quota is exceeded: each object that counts against it has its own unit of the hard limit."""
    return ((stored(o) & limited(o)) >> has_own(o, unit)) & ((stored(o) & stored(p) & holds(o, x) & holds(p, x)) >> (o == p))


@admission.corollary(
    using=["one_holder", "needs_are_met"],
    source="Kubernetes, Service ClusterIP allocation; kubernetes#37488",
    assumes=(RECOUNT, OWN_RECORDS),
)
def addresses_are_unique(o: Object, p: Object, x: Slot) -> Formula:
    """Each Service that needs a cluster IP or a node port has one that no other Service has. This does not cover externalIPs."""
    return ((stored(o) & has_address(o)) >> has_own(o, address)) & (
        (stored(o) & stored(p) & holds(o, x) & holds(p, x)) >> (o == p)
    )


@admission.invariant(
    source="Kubernetes, namespaces; namespace_controller.go; kubernetes#131421", assumes=(GRACE, NOT_FORCED, ALL_SERVED)
)
def removed_namespace_is_empty(o: Object, n: Namespace) -> Formula:
    """No object is in a namespace that is removed."""
    return (stored(o) & removed(n)) >> (namespace(o) != n)


admission.needs_not("observe.terminating", "a server that rejects too much does no harm")
admission.needs_not("reserve.pending", "a slot that is reserved for nothing is released")

# ---- pictures


@admission.picture(Object)
def draw(view: View, o: object) -> str:
    """`pending in n1, holds s1`."""
    state = "exists" if view.holds(stored, o) else "pending" if view.holds(pending, o) else ""
    return ", ".join([f"{state} in {view.value(namespace, o)}", *(f"holds {x}" for x in view.those(holds, o))]) if state else ""


@admission.picture(Slot)
def draw_slot(view: View, x: object) -> str:
    return f"{'address' if view.holds(address, x) else 'unit'}, {'reserved' if view.holds(reserved, x) else 'free'}"


@admission.picture(Namespace)
def draw_namespace(view: View, n: object) -> str:
    marks = {"terminating": terminating, "removed": removed}
    return ", ".join(word for word, relation in marks.items() if view.holds(relation, n)) or "active"


# ---- witnesses

one = {"object": 2, "namespace": 1, "server": 2, "slot": 1, "record": 1}
"""One slot, which two objects need."""
pods = forall(Object, lambda o: limited(o) & ~has_address(o)) & forall(Slot, unit)
services = forall(Object, lambda o: has_address(o) & ~limited(o)) & forall(Slot, address)
free = forall(Object, lambda o: ~limited(o) & ~has_address(o))
limited_services = forall(Object, lambda o: limited(o) & has_address(o))


def reserves(s: int, o: int) -> Steps:
    return ("read_record", {"s": s}), ("reserve", {"s": s, "o": o})


admission.sometimes(
    "slot_is_used_again",
    "A pod is deleted, and another one uses its unit of the quota.",
    Script(
        (
            *(("admit", {"o": 0}), *reserves(0, 0), ("write", {"o": 0}), ("delete", {"o": 0}), "release"),
            *(("admit", {"o": 1}), *reserves(1, 1), ("write", {"o": 1})),
        ),
        one,
        pods,
    ),
    exists(Object, stored),
)
admission.sometimes(
    "namespace_goes",
    "A namespace is removed with its object.",
    Script(("admit", "terminate", "write", *["observe"] * 2, "drain", "delete", "remove"), one, free),
    exists(Namespace, removed),
)

# ---- mutants


def holds_only(kind: Any) -> Formula:
    return forall(Object, Slot, lambda o, x: holds(o, x) >> kind(x))


both_admitted = (("admit", {"o": 0}), ("admit", {"o": 1}))
both_read = (("read_record", {"s": 0}), ("read_record", {"s": 1}))
both_reserve = (("reserve", {"s": 0, "o": 0}), ("reserve", {"s": 1, "o": 1}))

admission.needs(
    QUOTA_FIRST,
    "A server that has not observed a quota admits a pod, although another pod has the only unit.",
    breaks=("quota_is_kept",),
    script=Script((*both_admitted, *reserves(0, 0), ("write", {"o": 0}), "miss_quota", "write"), one, pods),
)
admission.never(
    "quota_without_version",
    "Two servers charge the same unit of a quota, because neither compares the version that it has read.",
    breaks="quota_is_kept",
    without=["reserve.resource_version"],
    script=Script((*both_admitted, *both_read, *both_reserve, "write", "write"), one, pods),
)
admission.never(
    "kubernetes_123434",
    "The quota controller counts objects in a cache that lags, and releases a unit that is in use.",
    breaks="quota_is_kept",
    without=["release.nobody_holds"],
    script=Script(
        (("admit", {"o": 0}), *reserves(0, 0), "write", "release", ("admit", {"o": 1}), *reserves(1, 1), "write"), one, pods
    ),
)
admission.never(
    "kubernetes_37488",
    "The repair loop releases an address that is reserved for a Service that is not written yet.",
    breaks="addresses_are_unique",
    without=["release.nobody_holds"],
    script=Script((*both_admitted, *reserves(0, 0), "release", *reserves(1, 1), "write", "write"), one, services),
)
admission.never(
    "quota_is_not_charged",
    "An object that counts against a quota is written without a unit of it, at most with an address.",
    breaks="quota_is_kept",
    without=["write.quota_is_charged"],
    script=Script(
        (*both_admitted, *reserves(0, 0), "write"), {**one, "slot": 2}, forall(Object, limited), ends=holds_only(address)
    ),
)
admission.never(
    "address_is_not_reserved",
    "A Service is written without an address, at most with a unit of a quota.",
    breaks="addresses_are_unique",
    without=["write.address_is_reserved"],
    script=Script(
        (*both_admitted, *reserves(0, 0), "write"), {**one, "slot": 2}, forall(Object, has_address), ends=holds_only(unit)
    ),
)
admission.never(
    "service_survives_namespace",
    "The controller removes a namespace that still has a Service, which counts against a quota.",
    breaks="removed_namespace_is_empty",
    without=["remove.is_empty"],
    script=Script(
        (("admit", {"o": 0}), *reserves(0, 0), *reserves(0, 0), "write", "terminate", *["observe"] * 2, "drain", "remove"),
        {**one, "slot": 2},
        limited_services,
    ),
)
admission.never(
    "kubernetes_131421",
    "A server that has not observed the deletion admits an object after the controller has listed the contents.",
    breaks="removed_namespace_is_empty",
    without=["drain.seen_by_all_servers"],
    script=Script(("terminate", "drain", "remove", "admit", "write"), one, free),
)
admission.never(
    "late_write",
    "An object that was admitted before the deletion is written after the namespace is removed.",
    breaks="removed_namespace_is_empty",
    without=["drain.nothing_pending"],
    script=Script(("admit", "terminate", *["observe"] * 2, "drain", "remove", "write"), one, free),
)
