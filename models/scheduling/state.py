"""The pods and nodes, what each scheduler knows of them, and when pods fit on a node."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.environment import Environment
from kubeproof.models.hypotheses import (
    NO_FENCING,
)
from kubeproof.models.logic import (
    Element,
    Formula,
    Release,
    Specification,
    View,
    exists,
    forall,
    iff,
)
from kubeproof.models.logic.formulas import TRUE


class Pod(Element):
    """A pod, by its UID."""


class Node(Element):
    """A node, by its name."""


class Unit(Element):
    """The smallest amount of a resource of one node that a pod can request."""


class Share(Element):
    """A set of units of one node."""


class Division(Element):
    """A way to give each pod a share that is as large as its requests."""


class Scheduler(Element):
    """One run of a scheduler process: after a restart it counts as another one."""


scheduling = Specification(
    "scheduling",
    "A pod is bound once, to a node that has suited it. Each scheduler fills a node at most once, and pods that fit get bound.",
    (Pod, Node, Unit, Share, Division, Scheduler),
    universes=(
        {"pod": 2, "node": 1, "unit": 1, "share": 1, "division": 1, "scheduler": 2},
        {"pod": 2, "node": 2, "unit": 2, "share": 2, "division": 2, "scheduler": 2},
    ),
    release=Release(
        "Kubernetes",
        differs=(
            "kube-scheduler compares only the resources that a pod requests. So the bound on a node holds for each resource by"
            " itself, and the pods that request it.",
        ),
        unmet=(
            NO_FENCING,
            "The cache of a standby is filled early, unless delayCacheUntilActive is set. It can lag at the takeover.",
            "kube-scheduler forgets a pod whose binding gets no response (kubernetes#100140).",
            "If a pod is bound to another node than a scheduler has assumed, the pods that wait for that room stay parked for"
            " five minutes (kubernetes#134859).",
            "If an assumed pod is replaced by one of the same name while the watch is broken, the scheduler keeps its room"
            " reserved until the next leader starts.",
        ),
    ),
)
scheduling.finite(Pod, Node)

# ---- configuration

node = scheduling.function("node", Share, to=Node, rigid=True, says="the node of the share's units")
has = scheduling.relation("has", Share, Unit, rigid=True, says="the unit belongs to the share")
share = scheduling.function("share", Division, Pod, to=Share, rigid=True, ghost=True, says="the pod's share in the division")
repels = scheduling.relation("repels", Pod, Pod, rigid=True, says="anti-affinity: the pods must not be on the same node")
by_namespace = scheduling.relation(
    "by_namespace", Pod, Pod, rigid=True, says="their anti-affinity depends on the labels of a namespace"
)
scheduling.axiom(
    "repels_both",
    forall(Pod, lambda p, q: repels(p, q) >> repels(q, p)),
    "the scheduler checks the anti-affinity terms of both pods",
)

# ---- the store

bound = scheduling.relation("bound", Pod, Node, says="the pod was bound to the node")
deleted = scheduling.relation("deleted", Pod, says="the pod is removed, or has ended")
available = scheduling.relation("available", Node, says="the node exists, with all its units")
excludes = scheduling.relation("excludes", Node, Pod, says="the node has no labels and taints that suit the pod")
always_excluded = scheduling.relation("always_excluded", Node, Pod, ghost=True, says="it has never had any")

scheduling.init("store", forall(Pod, Node, lambda p, n: ~bound(p, n) & ~deleted(p)))
scheduling.init("nodes", forall(Node, lambda n: ~available(n)))
scheduling.init("labels", forall(Node, Pod, lambda n, p: iff(always_excluded(n, p), excludes(n, p))))


def is_bound(p: Any) -> Formula:
    return exists(Node, lambda n: bound(p, n))


def is_pending(p: Any) -> Formula:
    return ~is_bound(p) & ~deleted(p)


def occupies(p: Any, n: Any) -> Formula:
    return bound(p, n) & ~deleted(p)


# ---- schedulers

environment = Environment(scheduling, Scheduler, stored=[bound, deleted, available, excludes], leads="active")
active = environment.leads
sees_node = environment.relation("sees_node", Node, says="the scheduler's cache has the node")
counts = environment.relation("counts", Pod, Node, says="its cache has the pod on the node, assumed or bound")
maybe_bound = environment.relation("maybe_bound", Pod, says="the pod is bound, or its binding has not failed")
queued = environment.relation("queued", Pod, says="the pod is in its active queue or in backoff")
rejected = environment.relation("rejected", Pod, says="it has found no node for the pod, and has yet to park it")
parked = environment.relation("parked", Pod, says="the pod is unschedulable, and waits for an event")
moved = environment.relation("moved", Pod, says="there was an event since it found no node for the pod")
sees_pod = environment.relation("sees_pod", Pod, Node, says="its informer has the pod on the node")
sees_excluded = environment.relation("sees_excluded", Node, Pod, says="the cached labels or taints keep the pod from the node")
has_missed = environment.relation("has_missed", says="it has got no event for the deletion of a pod")
starts_behind = scheduling.relation("starts_behind", Scheduler, rigid=True, says="its watch lags when it takes over")


def keeps_pod(s: Any, p: Any, n: Any, is_there: Formula) -> Formula:
    """An event takes a pod from its node only if it is deleted."""
    return sees_pod(s, p, n) >> (is_there | deleted(p))


pod_cache = environment.cache(
    "pod_cache",
    {sees_pod: occupies},
    was_stored=lambda p, n, is_there: is_there >> bound(p, n),
    # A process starts with the stored state, so one that takes over with a lagging watch has to go back.
    is_not_older=lambda s, p, n, is_there: keeps_pod(s, p, n, is_there) | starts_behind(s),
)
label_cache = environment.cache(
    "label_cache",
    {sees_excluded: excludes},
    was_stored=lambda n, p, is_excluded: always_excluded(n, p) >> is_excluded,
    is_not_older=lambda *_: TRUE,  # Labels and taints come and go, so either value may be the later one.
)
bindings = environment.requests("in_flight", Scheduler, Pod, Node, says="a binding that may yet be applied", applies_once=True)
in_flight = bindings.in_flight

# ---- history

bound_by = scheduling.relation("bound_by", Scheduler, Pod, says="a binding of this scheduler was applied")
unanswered = scheduling.relation("unanswered", Scheduler, Pod, ghost=True, says="a binding of this scheduler has timed out")
plan = scheduling.function("plan", Scheduler, Node, to=Division, ghost=True, says="that of its latest choice of the node")
latest_plan = scheduling.function("latest_plan", Node, to=Division, ghost=True, says="that of anybody's latest choice of it")

scheduling.init("history", forall(Scheduler, Pod, lambda s, p: ~bound_by(s, p) & ~unanswered(s, p)))

# ---- what fits

Placed = Callable[[Any], Formula]
"""Whether a pod is on the node in question."""


def fit(placed: Placed, n: Any, d: Any) -> Formula:
    """The division gives each of these pods a share of the node for itself."""

    def are_apart(p: Pod, q: Pod, x: Unit) -> Formula:
        return (placed(p) & placed(q) & has(share(d, p), x) & has(share(d, q), x)) >> (p == q)

    return forall(Pod, lambda p: placed(p) >> (node(share(d, p)) == n)) & forall(Pod, Pod, Unit, are_apart)


def fits_beside(placed: Placed, p: Any, n: Any, d: Any) -> Formula:
    return fit(lambda q: placed(q) | (q == p), n, d)


def suits(placed: Placed, p: Any, n: Any, d: Any) -> Formula:
    """The pod fits on the node with these pods, by this division, and none of them repels it."""
    return fits_beside(placed, p, n, d) & forall(Pod, lambda q: placed(q) >> ~repels(p, q))


def can_place(s: Any, p: Any, n: Any, d: Any) -> Formula:
    return sees_node(s, n) & ~sees_excluded(s, n, p) & suits(lambda q: counts(s, q, n), p, n, d)


def sees_bound(s: Any, p: Any) -> Formula:
    return exists(Node, lambda n: sees_pod(s, p, n))


def counts_pod(s: Any, p: Any) -> Formula:
    return exists(Node, lambda n: counts(s, p, n))


@scheduling.picture(Pod)
def draw(view: View, p: object) -> str:
    """`on n1, binding to n2 in flight, counted on n1 by scheduler1`."""
    where = [f"on {n}" for n in view.those(bound, p)]
    where += [f"binding to {n} in flight" for s in view.all(Scheduler) for n in view.those(in_flight, s, p)]
    counted = [f"counted on {n} by {s}" for s in view.all(Scheduler) for n in view.all(Node) if view.holds(counts, s, p, n)]
    return ", ".join([*where, *(["deleted"] if view.holds(deleted, p) else []), *counted])
