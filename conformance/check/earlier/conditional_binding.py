"""The earlier vocabulary of `conditional_binding`, for stored traces only."""

from typing import Any

from kubeproof.models.logic import ANY, Action, Element, Formula, Specification, forall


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


conditional_binding = Specification(
    "conditional_binding", "The earlier vocabulary of conditional_binding.", (Pod, Node, Unit, Share, Scheduler)
)

node = conditional_binding.function("node", Share, to=Node, rigid=True, says="the node of the share's units")
has = conditional_binding.relation("has", Share, Unit, rigid=True, says="the unit belongs to the share")

bound = conditional_binding.relation("bound", Pod, Node, says="the pod was bound to the node")
deleted = conditional_binding.relation("deleted", Pod, says="the pod was deleted")
share = conditional_binding.function("share", Pod, to=Share, says="the units that a bound pod takes")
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
conditional_binding.init("schedulers", forall(Scheduler, Node, lambda s, n: ~unchanged(s, n)))


def disjoint(h: Any, i: Any) -> Formula:
    return forall(Unit, lambda x: ~(has(h, x) & has(i, x)))


@conditional_binding.action
def read(do: Action, s: Scheduler, n: Node) -> None:
    """A scheduler reads which pods are on a node, and the version of its load."""
    do.add(unchanged, s, n)
    do.set(reads, lambda t, p: reads(t, p) | ((t == s) & bound(p, n) & ~deleted(p)))


@conditional_binding.action
def request(do: Action, s: Scheduler, p: Pod, h: Share) -> None:
    """A scheduler finds enough free resources, and requests a binding. With an old version it would fail."""
    do.require(unchanged(s, node(h)), "names_version")
    do.require(forall(Pod, lambda q: (reads(s, q) & bound(q, node(h))) >> disjoint(h, share(q))), "fits")
    do.add(requested, p, h)


@conditional_binding.action
def bind(do: Action, p: Pod, h: Share) -> None:
    """A binding is applied. The load gets a new version, so that all bindings that name the old one fail."""
    do.require(requested(p, h), "resource_version")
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


@conditional_binding.invariant(source="NodeResourcesFit; kubernetes#60469")
def capacity_is_kept(p: Pod, q: Pod, n: Node) -> Formula:
    """No two pods get the same share of a node's resources, so their requests do not exceed its capacity."""
    apart = (~deleted(p) & bound(q, n) & ~deleted(q) & (p != q)) >> disjoint(share(p), share(q))
    return bound(p, n) >> ((node(share(p)) == n) & apart)
