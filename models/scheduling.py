"""A scheduler with a cache: pods are bound once, and no node gets more than it can hold.

For any number of pods and nodes, and requests of any size. A node is a set of units, and the requests of its pods fit if each
pod can be given a share of its own: "they fit" is "there is such a division", without arithmetic. The scheduler assumes a pod
on a node before it sends the binding, and counts assumed pods like bound ones. A binding may be applied late or never, its
response may be lost, and the scheduler's watch may lag.

One scheduler is active at a time. The API server only ensures that a pod is bound once; it does not compare the requests with
the capacity of the node. conditional_binding.py shows how bindings would be safe with any number of schedulers.

A scheduler may try any pod, but has to try only those in its queue. A pod that fits nowhere is parked until an event may help it.
The periodic flush of parked pods is possible but not fair, so the theorem does not rely on it. There is no preemption.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from kubeproof.models.hypotheses import (
    DEFAULT_FILTERS,
    FINAL_PHASES,
    FIXED_LABELS,
    FIXED_RESOURCES,
    KNOWN_OUTCOMES,
    LISTS,
    NAMESPACES_CACHED,
    NO_FENCING,
    ONE_WRITER,
    SCHEDULED_PODS,
)
from kubeproof.models.logic import (
    ANY,
    ENABLED,
    Action,
    Element,
    Formula,
    Hypothesis,
    Liveness,
    Release,
    Specification,
    View,
    exists,
    forall,
    those,
)
from kubeproof.models.logic.specification import Script, Steps, Strength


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


UNCONSTRAINED = Hypothesis(
    "only_resources_and_anti_affinity",
    "a pending pod has this schedulerName, no schedulingGates and no deletionTimestamp, only resources and anti-affinity keep"
    " it from a node (not taints, volumes, devices or topology spread), and no node is reserved for a nominated pod",
)

scheduling = Specification(
    "scheduling",
    "A pod is bound only once. If only one scheduler is active at a time, no node is overcommitted.",
    (Pod, Node, Unit, Share, Division, Scheduler),
    universes=(
        {"pod": 2, "node": 1, "unit": 1, "share": 1, "division": 1, "scheduler": 2},
        {"pod": 2, "node": 2, "unit": 2, "share": 2, "division": 2, "scheduler": 2},
    ),
    release=Release(
        "Kubernetes",
        differs=(
            "In the model, a pod still counts on its node if the outcome of its binding is unknown; kube-scheduler forgets it"
            " (kubernetes#100140).",
        ),
        unmet=(NO_FENCING,),
    ),
)

After = Callable[[Any], Any]
COUNTS_ALL = (KNOWN_OUTCOMES, LISTS, SCHEDULED_PODS, DEFAULT_FILTERS, FINAL_PHASES)
"""With one writer, the scheduler then counts and compares all pods that a node may have."""

# ---- configuration

node = scheduling.function("node", Share, to=Node, rigid=True, says="the node of the share's units")
has = scheduling.relation("has", Share, Unit, rigid=True, says="the unit belongs to the share")
share = scheduling.function("share", Division, Pod, to=Share, rigid=True, ghost=True, says="the pod's share in the division")
repels = scheduling.relation("repels", Pod, Pod, rigid=True, says="anti-affinity: the pods must not be on the same node")
scheduling.axiom(
    "repels_both",
    forall(Pod, lambda p, q: repels(p, q) >> repels(q, p)),
    "the scheduler checks the anti-affinity terms of both pods",
)

# ---- the store

bound = scheduling.relation("bound", Pod, Node, says="the pod was bound to the node")
deleted = scheduling.relation("deleted", Pod, says="the pod is removed, or has ended")
in_flight = scheduling.relation("in_flight", Pod, Node, says="a binding that may yet be applied")
available = scheduling.relation("available", Node, says="the node exists, with all its units")

# ---- schedulers

active = scheduling.relation("active", Scheduler, says="the scheduler acts as leader")
sees_node = scheduling.relation("sees_node", Scheduler, Node, says="the scheduler's cache has the node")
counts = scheduling.relation("counts", Scheduler, Pod, Node, says="its cache has the pod on the node, assumed or bound")
maybe_bound = scheduling.relation("maybe_bound", Scheduler, Pod, says="a binding was sent, and has not definitely failed")
queued = scheduling.relation("queued", Scheduler, Pod, says="the pod is in its active queue or in backoff")
rejected = scheduling.relation("rejected", Scheduler, Pod, says="it has found no node for the pod, and has yet to park it")
parked = scheduling.relation("parked", Scheduler, Pod, says="the pod is unschedulable, and waits for an event")
moved = scheduling.relation("moved", Scheduler, Pod, says="there was an event since it found no node for the pod")

# ---- initially

scheduling.init("store", forall(Pod, Node, lambda p, n: ~bound(p, n) & ~in_flight(p, n) & ~deleted(p)))
scheduling.init("nodes", forall(Node, lambda n: ~available(n)))
scheduling.init("schedulers", forall(Scheduler, lambda s: ~active(s)))

Placed = Callable[[Any, Any], Formula]
"""Whether a pod is on a node."""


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


# ---- the scheduler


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


# ---- the API server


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


# An API server checks these on the version that it has read.
scheduling.assume_guards("bind.not_bound", "bind.exists")

# ---- invariants


def may_take(p: Any, n: Any) -> Formula:
    """The pod takes resources of the node, or may do so when a binding is applied."""
    return (bound(p, n) | in_flight(p, n)) & ~deleted(p)


@scheduling.invariant
def one_active(s: Scheduler, t: Scheduler) -> Formula:
    return (active(s) & active(t)) >> (s == t)


@scheduling.invariant
def all_are_counted(s: Scheduler, p: Pod, n: Node) -> Formula:
    """The active scheduler counts every pod that takes resources or may do so."""
    return (active(s) & may_take(p, n)) >> (counts(s, p, n) & maybe_bound(s, p))


@scheduling.invariant
def counted_fit(s: Scheduler) -> Formula:
    return active(s) >> exists(Division, lambda d: fit(lambda p, n: counts(s, p, n), d))


@scheduling.invariant
def counted_are_not_repelled(s: Scheduler, p: Pod, q: Pod, n: Node) -> Formula:
    return (active(s) & counts(s, p, n) & counts(s, q, n) & (p != q)) >> ~repels(p, q)


@scheduling.invariant(layer=1, using=())
def no_pod_is_lost(s: Scheduler, p: Pod) -> Formula:
    return active(s) >> (deleted(p) | counts_pod(s, p) | queued(s, p) | rejected(s, p) | parked(s, p) | is_bound(p))


@scheduling.invariant(layer=1, using=())
def sleeps_for_a_reason(s: Scheduler, p: Pod, n: Node, d: Division) -> Formula:
    sleeps = parked(s, p) | (rejected(s, p) & ~moved(s, p))
    return (active(s) & sleeps) >> ~can_place(s, p, n, d)


# ---- promised properties


@scheduling.invariant(using=(), source="BindingREST, assignPod")
def bound_once(p: Pod, n: Node, m: Node) -> Formula:
    """A pod is bound to one node only, whatever schedulers do."""
    return (bound(p, n) & bound(p, m)) >> (n == m)


@scheduling.invariant(
    source="NodeResourcesFit; kubernetes#60469, kubernetes#100140", assumes=(ONE_WRITER, *COUNTS_ALL, FIXED_RESOURCES)
)
def capacity_is_kept() -> Formula:
    """The requests of all pods that are bound to a node, or may be, fit on it. Pods that have ended do not count."""
    return exists(Division, lambda d: fit(may_take, d))


@scheduling.invariant(
    source="InterPodAffinity; kubernetes#65257", assumes=(ONE_WRITER, *COUNTS_ALL, FIXED_LABELS, NAMESPACES_CACHED)
)
def anti_affinity_is_kept(p: Pod, q: Pod, n: Node) -> Formula:
    """Two pods are on different nodes if the required anti-affinity of one excludes the other, unless one has ended."""
    return (may_take(p, n) & may_take(q, n) & (p != q)) >> ~repels(p, q)


@scheduling.step(source="kubernetes#56261", strength=Strength.VIEW_RELATIVE)
def only_seen_nodes_are_chosen(s: Scheduler, p: Pod, n: Node, after: After) -> Formula:
    """A scheduler chooses among the nodes in its cache. A chosen node may be deleted before the pod is bound."""
    chosen = active(s) & ~counts(s, p, n) & after(counts(s, p, n))
    return chosen >> sees_node(s, n)


scheduling.needs_not("bind.exists", "a deleted pod takes no resources")

scheduling.needs_not("assume.active", "a scheduler that is not active sends no bindings")
scheduling.needs_not("assume.not_assumed", "the guard `fits` cannot give a pod resources of two nodes")

for name in scheduling.properties:
    scheduling.leaves_epr(name, "reject_pod says that on each node, some other pods are in the way")

# ---- liveness


def is_pending(p: Any) -> Formula:
    return ~is_bound(p) & ~deleted(p)


def is_unsent(p: Any) -> Formula:
    return is_pending(p) & ~exists(Node, lambda n: in_flight(p, n))


nobody = ~exists(Scheduler, active)
scheduling.finite(Pod, Node)
live = Liveness(scheduling)
live.stop("stop", "delete", "add_node", "delete_node", "observe_node_deletion", "forget", "reject_binding")
live.calms("lose_binding", lambda p: ~is_pending(p), "requests for pending pods are no longer lost")
live.calms("assume", lambda p: ~deleted(p), "the watch delivers each deletion")
live.fair("start")
live.fair("observe_node", "s n", only=lambda s, n: active(s) & available(n) & ~sees_node(s, n))
live.fair("observe_deletion", "s p", only=lambda s, p: active(s) & counts_pod(s, p))
live.fair("assume", "s p", only=lambda s, p: queued(s, p))
live.fair("park", "s p", only=lambda s: active(s))
live.fair("send_binding", "s p n", only=lambda p: is_unsent(p))
live.fair("bind", "p n")
live.fair("lose_binding", "p n", only=lambda p, n: in_flight(p, n))
live.settles(
    "a_scheduler_is_active",
    "A scheduler stays active.",
    ~nobody,
    rank=[those(nobody), those(Pod, Node, lambda p, n: nobody & in_flight(p, n))],
    helpful={
        "start": ENABLED,
        "bind": lambda p, n: nobody & in_flight(p, n) & is_pending(p),
        "lose_binding": lambda p, n: nobody & in_flight(p, n) & ~is_pending(p),
    },
)
me = live.the("leader", Scheduler, active)
it = live.every("pod", Pod)
there = live.every("target", Node)
way = live.every("division", Division)


def is_waiting(p: Any) -> Formula:
    return ~deleted(p) & ~counts_pod(me, p) & available(there) & can_place(me, p, there, way)


live.settles(
    "a_pod_that_fits_is_bound",
    "Eventually no pod stays pending if it fits on a node beside the pods that are bound there.",
    (is_pending(it) & available(there)) >> ~suits(lambda q, m: bound(q, m) & ~deleted(q), it, there, way),
    rank=[
        those(Node, lambda n: available(n) & ~sees_node(me, n)),
        those(Pod, lambda p: deleted(p) & counts_pod(me, p)),
        those(Pod, lambda p: ~deleted(p) & ~counts_pod(me, p)),
        those(Pod, lambda p: ~is_bound(p)),
        those(Pod, is_unsent),
        those(is_waiting(it) & ~queued(me, it)),
    ],
    helpful={
        "observe_node": ENABLED,
        "observe_deletion": lambda s, p: (s == me) & deleted(p) & counts_pod(s, p),
        "assume": lambda s, p: (s == me) & (p == it) & is_waiting(p) & queued(s, p),
        "park": lambda s, p: (s == me) & (p == it) & is_waiting(p) & ~queued(s, p),
        "send_binding": lambda s, p, n: (s == me) & counts(s, p, n) & is_unsent(p),
        "bind": ENABLED,
    },
    source="the scheduling queue of kube-scheduler; kubernetes#73078, kubernetes#55587",
    assumes=(ONE_WRITER, *COUNTS_ALL, FIXED_RESOURCES, FIXED_LABELS, UNCONSTRAINED),
)

# ---- pictures


@scheduling.picture(Pod)
def draw(view: View, p: object) -> str:
    """`on n1, binding to n2 in flight, counted on n1 by scheduler1`."""
    where = [f"on {n}" for n in view.those(bound, p)] + [f"binding to {n} in flight" for n in view.those(in_flight, p)]
    counted = [f"counted on {n} by {s}" for s in view.all(Scheduler) for n in view.all(Node) if view.holds(counts, s, p, n)]
    return ", ".join([*where, *(["deleted"] if view.holds(deleted, p) else []), *counted])


# ---- witnesses

one = {"pod": 2, "node": 1, "unit": 1, "share": 1, "division": 1, "scheduler": 2}
"""One node with one unit, which two pods request."""
full = forall(Share, Unit, has)


def place(s: int, p: int) -> Steps:
    return ("observe_node", {"s": s}), ("assume", {"s": s, "p": p}), ("send_binding", {"s": s, "p": p})


scheduling.sometimes(
    "capacity_is_used_again",
    "A pod takes the resources of a deleted one.",
    Script(("start", *place(0, 0), "bind", "delete", ("observe_deletion", {"p": 0}), *place(0, 1), "bind"), one, full),
    exists(Pod, lambda p: is_bound(p) & ~deleted(p)),
)
scheduling.admits(
    "bound_after_a_crash",
    "A scheduler crashes before it sends a binding, and the next one binds the pod.",
    Script(("add_node", "start", "observe_node", "assume", "stop", "start", *place(1, 0), "bind"), one, full),
    "a_pod_that_fits_is_bound",
)

# ---- mutants

both_start = (("start", {"s": 0}), ("start", {"s": 1}))

scheduling.never(
    "bound_twice",
    "Two schedulers bind a pod to different nodes, and the API server does not check whether it is bound.",
    breaks="bound_once",
    without=["start.no_other_leader", "bind.not_bound"],
    script=Script((*both_start, *place(0, 0), *place(1, 0), "bind", "bind"), {**one, "node": 2, "share": 2, "division": 2}),
)
scheduling.never(
    "kubernetes_100140",
    "The scheduler forgets a pod when its binding times out, although the binding is applied later.",
    breaks="capacity_is_kept",
    without=["forget.outcome_is_known"],
    script=Script(("start", *place(0, 0), ("forget", {"p": 0}), ("bind", {"p": 0}), *place(0, 1), ("bind", {"p": 1})), one, full),
)
scheduling.mutant(
    "kubernetes_60469",
    "Two schedulers use the same resources.",
    breaks="capacity_is_kept",
    without=["start.no_other_leader"],
    script=Script((*both_start, *place(0, 0), "bind", *place(1, 1), "bind"), one, full),
)
scheduling.never(
    "kubernetes_65257",
    "A former leader binds one more pod, and the new one does not observe it.",
    breaks="anti_affinity_is_kept",
    without=["start.no_other_leader"],
    script=Script(
        (*both_start, *place(0, 0), "bind", *place(1, 1), "bind"),
        {**one, "unit": 2, "share": 2},
        forall(Pod, lambda p, q: (p != q) >> repels(p, q)),
    ),
)
scheduling.mutant(
    "late_binding",
    "A binding of a crashed scheduler is applied after the next one has listed the pods.",
    breaks="capacity_is_kept",
    without=["start.no_late_write"],
    script=Script(
        (("start", {"s": 0}), *place(0, 0), "stop", ("start", {"s": 1}), ("bind", {"p": 0}), *place(1, 1), ("bind", {"p": 1})),
        one,
        full,
    ),
)


def start_with_stale_list(do: Action, s: Scheduler) -> None:
    """A scheduler starts with the list of a server that lags. At worst it shows nothing."""
    do.require(forall(Scheduler, lambda t: ~active(t)), "no_other_leader")
    do.add(active, s)
    do.remove(counts, s, ANY, ANY)


scheduling.mutant(
    "stale_list",
    "A new scheduler does not observe the pods that the former one has bound.",
    breaks="capacity_is_kept",
    actions=[start_with_stale_list],
    script=Script(
        (("start", {"s": 0}), *place(0, 0), "bind", "stop", ("start_with_stale_list", {"s": 1}), *place(1, 1), "bind"), one, full
    ),
)
scheduling.never(
    "unseen_node",
    "A scheduler chooses a node that is not in its cache.",
    breaks="only_seen_nodes_are_chosen",
    without=["assume.sees_node"],
    script=Script(("start", "assume"), one),
)
scheduling.never(
    "kubernetes_73078",
    "A node appears between the rejection of a pod and its parking, and the pod is never woken up.",
    breaks="a_pod_that_fits_is_bound",
    forgets=["observe_node.moved"],
    script=Script(("start", "reject_pod", "add_node", "observe_node", "park"), {**one, "pod": 1}),
)
scheduling.never(
    "kubernetes_55587",
    "The scheduler keeps counting a deleted pod, so its resources are never used again.",
    breaks="a_pod_that_fits_is_bound",
    forgets=["observe_deletion.counts"],
    script=Script(
        ("add_node", "start", *place(0, 0), "bind", ("delete", {"p": 0}), "observe_deletion"),
        one,
        full,
        cycle=["observe_deletion"],
    ),
)
scheduling.never(
    "two_bindings_for_one_unit",
    "The scheduler sends two bindings for the only unit of a node, and neither is applied yet.",
    breaks="capacity_is_kept",
    without=["start.no_other_leader"],
    script=Script((*both_start, *place(0, 0), *place(1, 1)), one, full),
)
scheduling.never(
    "two_bindings_of_repelling_pods",
    "Two schedulers send bindings of pods that repel each other to one node, and neither is applied yet.",
    breaks="anti_affinity_is_kept",
    without=["start.no_other_leader"],
    script=Script(
        (*both_start, *place(0, 0), *place(1, 1)),
        {**one, "unit": 2, "share": 2},
        forall(Pod, lambda p, q: (p != q) >> repels(p, q)),
    ),
)

lacks_capacity = ~exists(Pod, Node, Share, lambda p, n, h: may_take(p, n) & (node(h) == n))

scheduling.never(
    "binding_to_node_without_capacity",
    "The scheduler sends a binding to a node that has no resources.",
    breaks="capacity_is_kept",
    without=["assume.fits"],
    script=Script(("start", *place(0, 0)), {**one, "node": 2}, ends=lacks_capacity),
)
scheduling.never(
    "pod_on_node_without_capacity",
    "A pod is bound to a node that has no resources.",
    breaks="capacity_is_kept",
    without=["assume.fits"],
    script=Script(("start", *place(0, 0), "bind"), {**one, "node": 2}, ends=lacks_capacity),
)
