"""The earlier vocabulary of `scheduling`, for stored traces only."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.logic import ANY, Action, Element, Formula, Specification, exists, forall


class Pod(Element):
    """A pod, by its UID."""


class Node(Element):
    """A node."""


class Unit(Element):
    """The smallest amount of a resource of one node that a pod can request."""


class Share(Element):
    """A set of units of one node."""


class Division(Element):
    """A way to give each pod a share that is as large as its requests."""


class Scheduler(Element):
    """One run of a scheduler process: after a restart it counts as another one."""


scheduling = Specification("scheduling", "The earlier vocabulary of scheduling.", (Pod, Node, Unit, Share, Division, Scheduler))

After = Callable[[Any], Any]

node = scheduling.function("node", Share, to=Node, rigid=True, says="the node of the share's units")
has = scheduling.relation("has", Share, Unit, rigid=True, says="the unit belongs to the share")
share = scheduling.function("share", Division, Pod, to=Share, rigid=True, ghost=True, says="the pod's share in the division")
repels = scheduling.relation("repels", Pod, Pod, rigid=True, says="anti-affinity: the pods must not be on the same node")
scheduling.axiom(
    "repels_both",
    forall(Pod, lambda p, q: repels(p, q) >> repels(q, p)),
    "the scheduler checks the anti-affinity terms of both pods",
)

bound = scheduling.relation("bound", Pod, Node, says="the pod was bound to the node")
deleted = scheduling.relation("deleted", Pod, says="the pod is removed, or has ended")
in_flight = scheduling.relation("in_flight", Pod, Node, says="a binding that may yet be applied")
available = scheduling.relation("available", Node, says="the node exists, with all its units")

active = scheduling.relation("active", Scheduler, says="the scheduler acts as leader")
sees_node = scheduling.relation("sees_node", Scheduler, Node, says="the scheduler's cache has the node")
counts = scheduling.relation("counts", Scheduler, Pod, Node, says="its cache has the pod on the node, assumed or bound")
maybe_bound = scheduling.relation("maybe_bound", Scheduler, Pod, says="a binding was sent, and has not definitely failed")
queued = scheduling.relation("queued", Scheduler, Pod, says="the pod is in its active queue or in backoff")
rejected = scheduling.relation("rejected", Scheduler, Pod, says="it has found no node for the pod, and has yet to park it")
parked = scheduling.relation("parked", Scheduler, Pod, says="the pod is unschedulable, and waits for an event")
moved = scheduling.relation("moved", Scheduler, Pod, says="there was an event since it found no node for the pod")

scheduling.init("store", forall(Pod, Node, lambda p, n: ~bound(p, n) & ~in_flight(p, n) & ~deleted(p)))
scheduling.init("nodes", forall(Node, lambda n: ~available(n)))
scheduling.init("schedulers", forall(Scheduler, lambda s: ~active(s)))

Placed = Callable[[Any, Any], Formula]


def is_bound(p: Any) -> Formula:
    return exists(Node, lambda n: bound(p, n))


def fit(placed: Placed, d: Any) -> Formula:
    """The division gives each of these pods a share of its node for itself."""

    def apart(p: Pod, q: Pod, n: Node, m: Node) -> Formula:
        common = exists(Unit, lambda x: has(share(d, p), x) & has(share(d, q), x))
        return (placed(p, n) & placed(q, m) & (p != q)) >> ~common

    return forall(Pod, Node, lambda p, n: placed(p, n) >> (node(share(d, p)) == n)) & forall(Pod, Pod, Node, Node, apart)


def counts_pod(s: Any, p: Any) -> Formula:
    return exists(Node, lambda n: counts(s, p, n))


def suits(placed: Placed, p: Any, n: Any, d: Any) -> Formula:
    """The pod fits on the node with these pods, by this division, and none of them repels it."""
    return fit(lambda q, m: placed(q, m) | ((q == p) & (m == n)), d) & forall(Pod, lambda q: placed(q, n) >> ~repels(p, q))


def can_place(s: Any, p: Any, n: Any, d: Any) -> Formula:
    return sees_node(s, n) & suits(lambda q, m: counts(s, q, m), p, n, d)


def wake(do: Action, s: Scheduler) -> None:
    """An event moves the parked pods to the queue, and is remembered for those that are about to be parked."""
    do.set(queued, lambda t, q: queued(t, q) | ((t == s) & parked(t, q)))
    do.remove(parked, s, ANY)
    do.add(moved, s, ANY)


@scheduling.action
def start(do: Action, s: Scheduler) -> None:
    """A scheduler becomes active, with a consistent list of all pods. It has still to observe the nodes."""
    do.require(forall(Scheduler, lambda t: ~active(t)), "no_other_leader")
    do.require(forall(Pod, Node, lambda p, n: ~in_flight(p, n)), "no_late_write")
    do.add(active, s)
    do.remove(sees_node, s, ANY)
    do.set(counts, lambda t, p, n: ((t == s) & bound(p, n) & ~deleted(p)) | ((t != s) & counts(t, p, n)))
    do.set(maybe_bound, lambda t, p: ((t == s) & is_bound(p)) | ((t != s) & maybe_bound(t, p)))
    do.set(queued, lambda t, p: ((t == s) & ~is_bound(p) & ~deleted(p)) | ((t != s) & queued(t, p)))
    do.remove(rejected, s, ANY)
    do.remove(parked, s, ANY)


@scheduling.action
def stop(do: Action, s: Scheduler) -> None:
    """A scheduler crashes, or stops because it has lost its lease."""
    do.remove(active, s)


@scheduling.action
def observe_node(do: Action, s: Scheduler, n: Node) -> None:
    """The scheduler observes a node."""
    do.add(sees_node, s, n)
    wake(do, s)


@scheduling.action
def observe_node_deletion(do: Action, s: Scheduler, n: Node) -> None:
    """The scheduler observes that a node is deleted."""
    do.remove(sees_node, s, n)


@scheduling.action
def assume(do: Action, s: Scheduler, p: Pod, n: Node, d: Division) -> None:
    """The scheduler decides on a node, and counts the pod there from now on."""
    do.require(active(s), "active")
    do.require(~counts_pod(s, p), "not_assumed")
    do.require(sees_node(s, n), "sees_node")
    do.require(fit(lambda q, m: counts(s, q, m) | ((q == p) & (m == n)), d), "fits")
    do.require(forall(Pod, lambda q: counts(s, q, n) >> ~repels(p, q)), "not_repelled")
    do.add(counts, s, p, n)
    do.remove(queued, s, p)


@scheduling.action
def reject_pod(do: Action, s: Scheduler, p: Pod) -> None:
    """The scheduler finds no node for a pod."""
    do.require(~exists(Node, Division, lambda n, d: can_place(s, p, n, d)), "fits_nowhere")
    do.remove(queued, s, p)
    do.add(rejected, s, p)
    do.remove(moved, s, p)


@scheduling.action
def park(do: Action, s: Scheduler, p: Pod) -> None:
    """The scheduler parks a rejected pod, or queues it again if there was an event meanwhile."""
    do.require(rejected(s, p), "rejected")
    do.remove(rejected, s, p)
    do.set(queued, lambda t, q: queued(t, q) | ((t == s) & (q == p) & moved(s, p)))
    do.set(parked, lambda t, q: parked(t, q) | ((t == s) & (q == p) & ~moved(s, p)))


@scheduling.action
def enqueue(do: Action, s: Scheduler, p: Pod) -> None:
    """The scheduler queues a pod for another reason: the pod is new or has changed, or it was parked long ago."""
    do.add(queued, s, p)
    do.remove(parked, s, p)


@scheduling.action
def send_binding(do: Action, s: Scheduler, p: Pod, n: Node) -> None:
    """The scheduler requests the binding of an assumed pod. A request for a deleted pod has no effect."""
    do.require(active(s), "active")
    do.require(counts(s, p, n) | deleted(p), "assumed")
    do.add(in_flight, p, n)
    do.add(maybe_bound, s, p)


@scheduling.action
def forget(do: Action, s: Scheduler, p: Pod) -> None:
    """The scheduler no longer counts a pod, because no binding was sent or all have definitely failed."""
    do.require(~maybe_bound(s, p), "outcome_is_known")
    do.remove(counts, s, p, ANY)
    wake(do, s)
    do.add(queued, s, p)


@scheduling.action
def observe_deletion(do: Action, s: Scheduler, p: Pod) -> None:
    """The scheduler learns from its watch that a pod was deleted."""
    do.require(deleted(p), "deleted")
    do.remove(counts, s, p, ANY)
    do.remove(maybe_bound, s, p)
    wake(do, s)
    do.remove(queued, s, p)


@scheduling.action
def bind(do: Action, p: Pod, n: Node) -> None:
    """The API server applies a binding. The response may be lost."""
    do.require(in_flight(p, n), "requested")
    do.require(~is_bound(p), "not_bound")
    do.require(~deleted(p), "exists")
    do.remove(in_flight, p, n)
    do.add(bound, p, n)


@scheduling.action
def lose_binding(do: Action, p: Pod, n: Node) -> None:
    """A request is lost, and its sender gets no response."""
    do.remove(in_flight, p, n)


@scheduling.action
def reject_binding(do: Action, s: Scheduler, p: Pod, n: Node) -> None:
    """The scheduler learns that its binding was not applied."""
    do.require(in_flight(p, n), "requested")
    do.require(~is_bound(p) | deleted(p), "not_bound")
    do.remove(in_flight, p, n)
    do.remove(maybe_bound, s, p)


@scheduling.action
def observe_unbound(do: Action, s: Scheduler, p: Pod) -> None:
    """The scheduler reads that a pod is not bound, after all its requests have finished."""
    do.require(~is_bound(p) | deleted(p), "not_bound")
    do.require(forall(Node, lambda n: ~in_flight(p, n)), "requests_have_ended")
    do.remove(maybe_bound, s, p)


@scheduling.action
def delete(do: Action, p: Pod) -> None:
    """A pod is removed, or has ended."""
    do.add(deleted, p)


@scheduling.action
def add_node(do: Action, n: Node) -> None:
    """A node is created."""
    do.add(available, n)


@scheduling.action
def delete_node(do: Action, n: Node) -> None:
    """A node is deleted, or loses units."""
    do.remove(available, n)


def may_take(p: Any, n: Any) -> Formula:
    """The pod takes resources of the node, or may do so when a binding is applied."""
    return (bound(p, n) | in_flight(p, n)) & ~deleted(p)


@scheduling.invariant(source="BindingREST, assignPod")
def bound_once(p: Pod, n: Node, m: Node) -> Formula:
    """A pod is bound to one node only, whatever schedulers do."""
    return (bound(p, n) & bound(p, m)) >> (n == m)


@scheduling.invariant(source="NodeResourcesFit; kubernetes#60469, kubernetes#100140")
def capacity_is_kept() -> Formula:
    """The requests of all pods that are bound to a node, or may be, fit on it. Pods that have ended do not count."""
    return exists(Division, lambda d: fit(may_take, d))


@scheduling.invariant(source="InterPodAffinity; kubernetes#65257")
def anti_affinity_is_kept(p: Pod, q: Pod, n: Node) -> Formula:
    """Two pods are on different nodes if the required anti-affinity of one excludes the other, unless one has ended."""
    return (may_take(p, n) & may_take(q, n) & (p != q)) >> ~repels(p, q)


@scheduling.step(source="kubernetes#56261")
def only_seen_nodes_are_chosen(s: Scheduler, p: Pod, n: Node, after: After) -> Formula:
    """A scheduler chooses among the nodes in its cache. A chosen node may be deleted before the pod is bound."""
    chosen = active(s) & ~counts(s, p, n) & after(counts(s, p, n))
    return chosen >> sees_node(s, n)


scheduling.finite(Pod, Node)
