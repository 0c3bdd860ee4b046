"""A proposal for Kubernetes: bindings that name a version of the node are safe with any number of schedulers.

Today the API server only checks that a pod is not bound yet, so two schedulers can exceed the capacity of a node. Here every
node has a version of its load, which changes with every binding, and a binding names the version that its scheduler has read.
No election is needed, and no assumption about time. A node is a set of units, and a pod takes a share of them, as in
scheduling/.
"""

from typing import Any

from kubeproof.models.hypotheses import ATOMIC_WRITES, FINAL_PHASES, FIXED_RESOURCES
from kubeproof.models.logic import ANY, Action, Element, Formula, Hypothesis, Release, Specification, View, exists, forall
from kubeproof.models.logic.specification import Script, Steps


class Pod(Element):
    """A pod, by its UID."""


class Node(Element):
    """A node."""


class Unit(Element):
    """The smallest amount of a resource of one node that a pod can request."""


class Share(Element):
    """A set of units of one node."""


class Scheduler(Element):
    """A scheduler. All are active at the same time."""


VERSIONED = Hypothesis(
    "versioned_bindings",
    "no pod sets its own nodeName, and a binding fails if another pod was bound to the node since the scheduler read it;"
    " Kubernetes has no such precondition",
    unmet=True,
)

conditional_binding = Specification(
    "conditional_binding",
    "A proposal: if a binding fails whenever another pod was bound to its node since the scheduler read it, any number of"
    " schedulers can work at once without overcommitting a node.",
    (Pod, Node, Unit, Share, Scheduler),
    universes=(
        {"pod": 2, "node": 1, "unit": 1, "share": 1, "scheduler": 2},
        {"pod": 2, "node": 2, "unit": 2, "share": 2, "scheduler": 2},
    ),
    release=Release(
        "Kubernetes",
        differs=(
            "The model is a proposal. In Kubernetes a binding does not depend on the other pods of its node, so two schedulers"
            " can overcommit a node.",
        ),
    ),
    hypotheses=(ATOMIC_WRITES, FIXED_RESOURCES, FINAL_PHASES),
)

node = conditional_binding.function("node", Share, to=Node, rigid=True, says="the node of the share's units")
has = conditional_binding.relation("has", Share, Unit, rigid=True, says="the unit belongs to the share")

bound = conditional_binding.relation("bound", Pod, Node, says="the pod was bound to the node")
deleted = conditional_binding.relation("deleted", Pod, says="the pod was deleted")
share = conditional_binding.function("share", Pod, to=Share, says="the units that a bound pod takes")
sent = conditional_binding.relation("sent", Pod, Share, says="a binding was sent, and may be applied at any later time")
requested = conditional_binding.relation(
    "requested",
    Pod,
    Share,
    says="a binding is in flight that names the present version of the node's load (the set of pods on it)",
)
reads = conditional_binding.relation("reads", Scheduler, Pod, says="the scheduler has read that the pod is bound")
unchanged = conditional_binding.relation(
    "unchanged", Scheduler, Node, says="the node's load has the version that the scheduler has read"
)

conditional_binding.init("store", forall(Pod, Node, Share, lambda p, n, h: ~bound(p, n) & ~deleted(p) & ~requested(p, h)))
conditional_binding.init("network", forall(Pod, Share, lambda p, h: ~sent(p, h)))
conditional_binding.init("schedulers", forall(Scheduler, Node, lambda s, n: ~unchanged(s, n)))


def disjoint(h: Any, i: Any) -> Formula:
    return forall(Unit, lambda x: ~(has(h, x) & has(i, x)))


# ---- actions


@conditional_binding.action
def read(do: Action, s: Scheduler, n: Node) -> None:
    """A scheduler reads which pods are on a node, and the version of its load."""
    do.add(unchanged, s, n)
    do.set(reads, lambda t, p: reads(t, p) | ((t == s) & bound(p, n) & ~deleted(p)))


@conditional_binding.action
def request(do: Action, s: Scheduler, p: Pod, h: Share) -> None:
    """A scheduler finds enough free resources, and requests a binding. With an old version it would fail."""
    do.assume(VERSIONED, unchanged(s, node(h)), "names_version")
    do.require(forall(Pod, lambda q: (reads(s, q) & bound(q, node(h))) >> disjoint(h, share(q))), "fits")
    do.add(sent, p, h)
    do.add(requested, p, h)


@conditional_binding.action
def bind(do: Action, p: Pod, h: Share) -> None:
    """A binding is applied. The load gets a new version, so that all bindings that name the old one fail."""
    do.assume(VERSIONED, requested(p, h), "resource_version")
    do.require(sent(p, h), "was_sent")
    do.require(forall(Node, lambda n: ~bound(p, n)) & ~deleted(p), "not_bound")
    do.add(bound, p, node(h))
    do.assign(share, (p,), h)
    do.remove(unchanged, ANY, node(h))
    do.set(requested, lambda q, i: requested(q, i) & (node(i) != node(h)))


@conditional_binding.action
def delete(do: Action, p: Pod) -> None:
    """A pod is deleted."""
    do.add(deleted, p)


@conditional_binding.action
def observe_deletion(do: Action, s: Scheduler, p: Pod) -> None:
    """A scheduler learns that a pod was deleted."""
    do.require(deleted(p), "deleted")
    do.remove(reads, s, p)


# ---- invariants


@conditional_binding.invariant
def current_readers_count_all(s: Scheduler, p: Pod, n: Node) -> Formula:
    return (unchanged(s, n) & bound(p, n) & ~deleted(p)) >> reads(s, p)


@conditional_binding.invariant(assumes=[VERSIONED])
def requested_fits(p: Pod, q: Pod, h: Share) -> Formula:
    return (requested(p, h) & bound(q, node(h)) & ~deleted(q)) >> disjoint(h, share(q))


# ---- promised properties


@conditional_binding.invariant(source="NodeResourcesFit; kubernetes#60469", assumes=[VERSIONED])
def capacity_is_kept(p: Pod, q: Pod, n: Node) -> Formula:
    """No two pods get the same share of a node's resources, so their requests do not exceed its capacity."""
    apart = (~deleted(p) & bound(q, n) & ~deleted(q) & (p != q)) >> disjoint(share(p), share(q))
    return bound(p, n) >> ((node(share(p)) == n) & apart)


conditional_binding.needs_not("bind.was_sent", "only a binding that was sent names a version")

# ---- pictures


@conditional_binding.picture(Pod)
def draw(view: View, p: object) -> str:
    where = [f"on {n}, takes {view.value(share, p)}" for n in view.those(bound, p)]
    return ", ".join([*where, *(f"requests {h}" for h in view.those(requested, p))])


# ---- witnesses and mutants

one = {"pod": 2, "node": 1, "unit": 1, "share": 1, "scheduler": 2}
"""One node with one unit, which two pods request."""
full = forall(Share, Unit, has)
race: Steps = (("read", {"s": 0}), ("read", {"s": 1}), ("request", {"s": 0, "p": 0}), ("request", {"s": 1, "p": 1}))

conditional_binding.sometimes(
    "one_of_two",
    "Two schedulers request the same resources, and one of the bindings is applied.",
    Script((*race, "bind"), one, full),
    exists(Pod, Node, bound) & ~exists(Pod, Share, requested),
)
conditional_binding.needs(
    VERSIONED,
    "Both bindings are applied, as in Kubernetes today.",
    breaks="capacity_is_kept",
    script=Script((*race, ("bind", {"p": 0}), ("bind", {"p": 1})), one, full),
    name="kubernetes_60469",
)
conditional_binding.never(
    "last_unit_is_taken_twice",
    "Two schedulers find the last unit of a node free, and both pods are bound.",
    breaks="capacity_is_kept",
    forgets=["bind.requested"],
    script=Script((*race, ("bind", {"p": 0}), ("bind", {"p": 1})), one, full),
)
conditional_binding.never(
    "pod_takes_units_of_another_node",
    "A pod is bound to one node, and counts against the units of another.",
    breaks="capacity_is_kept",
    forgets=["bind.share"],
    script=Script(
        ("read", "request", "bind"), {**one, "node": 2, "share": 2}, ends=~exists(Pod, lambda p: bound(p, node(share(p))))
    ),
)
