"""A pod that fits is bound: from any state thanks to the periodic flush of parked pods, and with fencing also without that."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.hypotheses import (
    FIXED_LABELS,
    FIXED_RESOURCES,
)
from kubeproof.models.logic import (
    ENABLED,
    Formula,
    Hypothesis,
    Liveness,
    exists,
    forall,
    iff,
    those,
)
from kubeproof.models.scheduling.actions import ALL_DELETIONS
from kubeproof.models.scheduling.safety import COMPARED, COUNTS_ALL
from kubeproof.models.scheduling.state import (
    Division,
    Node,
    Pod,
    Scheduler,
    active,
    available,
    can_place,
    counts,
    counts_pod,
    deleted,
    environment,
    excludes,
    has_missed,
    in_flight,
    is_bound,
    is_pending,
    label_cache,
    moved,
    occupies,
    parked,
    pod_cache,
    queued,
    rejected,
    scheduling,
    sees_node,
    sees_pod,
    suits,
)

UNCONSTRAINED = Hypothesis(
    "only_resources_and_anti_affinity",
    "a pending pod has this schedulerName, no schedulingGates and no deletionTimestamp, only resources and anti-affinity to"
    " pods on the same node keep it from a node (not zones, affinity, taints, host ports, volumes, devices or topology spread),"
    " and no node is reserved for a nominated pod",
)
PLACEABLE = (*COMPARED, FIXED_RESOURCES, FIXED_LABELS, UNCONSTRAINED)
COHERENT = ("bound_once", "pod_cache_shows_the_past", "cache_is_coherent")


@scheduling.invariant(layer=1, using=COHERENT)
def no_pod_is_lost(s: Scheduler, p: Pod) -> Formula:
    return active(s) >> (deleted(p) | counts_pod(s, p) | queued(s, p) | rejected(s, p) | parked(s, p) | is_bound(p))


@scheduling.invariant(layer=1, using=["all_are_counted", "cache_is_coherent"])
def sleeps_for_a_reason(s: Scheduler, p: Pod, n: Node, d: Division) -> Formula:
    sleeps = parked(s, p) | (rejected(s, p) & ~moved(s, p))
    awaits_deletion = exists(Pod, lambda q: deleted(q) & counts_pod(s, q))
    return (active(s) & sleeps & can_place(s, p, n, d)) >> awaits_deletion


@scheduling.invariant(layer=1, using=(), assumes=[ALL_DELETIONS])
def no_deletion_is_missed(s: Scheduler) -> Formula:
    return ~has_missed(s)


for name in (
    "only_seen_nodes_are_chosen",
    "unsuited_node_stays_unused",
    *(invariant.name for invariant in scheduling.invariants()),
):
    scheduling.leaves_epr(name, "reject_pod says that on each node, some other pods are in the way")


def is_unsent(s: Any, p: Any) -> Formula:
    return is_pending(p) & ~exists(Node, lambda n: in_flight(s, p, n))


WELL_FORMED = (*COHERENT, "no_pod_is_lost", "history_is_kept")
CATCHES_UP = "a watch has only finitely many old events to deliver"

live = Liveness(scheduling)
live.start_anywhere(*WELL_FORMED)
live.stop("delete", "add_node", "delete_node", "relabel", "observe_node_deletion", "forget", "reject_binding", "miss_deletion")
live.calms("lose_binding", lambda p: ~is_pending(p), "requests for pending pods are no longer lost")
live.calms("assume", lambda p: ~deleted(p), "the watch delivers each deletion")
live.calms("observe_pod", lambda p, n, is_there: iff(is_there, occupies(p, n)), CATCHES_UP)
live.calms("observe_labels", lambda n, p, is_excluded: iff(is_excluded, excludes(n, p)), CATCHES_UP)
me = environment.end_failovers(live)
live.fair("observe_labels", "s n p", only=lambda s, n, p: ~label_cache.is_current(s, n, p))
live.fair("observe_pod", "s p n", only=lambda s, p, n: ~pod_cache.is_current(s, p, n))
live.fair("observe_node", "s n", only=lambda s, n: active(s) & available(n) & ~sees_node(s, n))
live.fair("observe_deletion", "s p", only=lambda s, p: active(s) & counts_pod(s, p) & ~has_missed(s))
live.fair("assume", "s p", only=lambda s, p: queued(s, p))
live.fair("park", "s p", only=lambda s: active(s))
live.fair("send_binding", "s p n", only=is_unsent)
live.fair("bind", "s p n")

live.settles(
    "nodes_are_observed",
    "The leader's cache gets all nodes, with their labels and taints.",
    forall(Node, Pod, lambda n, p: (available(n) >> sees_node(me, n)) & label_cache.is_current(me, n, p)),
    rank=[
        those(Node, lambda n: ~sees_node(me, n)),
        those(Node, Pod, lambda n, p: ~label_cache.is_current(me, n, p)),
    ],
    helpful={
        "observe_node": ENABLED,
        "observe_labels": lambda s, n, p: (s == me) & ~label_cache.is_current(s, n, p),
    },
    using=["history_is_kept"],
)
unbound = those(Pod, lambda p: ~is_bound(p))
uncounted = those(Pod, lambda p: ~deleted(p) & ~counts_pod(me, p))
lingering = those(Pod, lambda p: deleted(p) & counts_pod(me, p))
live.settles(
    "pods_are_observed",
    "The leader comes to count on each node exactly the pods that are there, and those whose deletion it has missed.",
    forall(Pod, Node, lambda p, n: iff(counts(me, p, n), occupies(p, n)) | (has_missed(me) & deleted(p))),
    rank=[
        unbound,
        uncounted,
        lingering,
        those(Pod, Node, lambda p, n: occupies(p, n) & ~sees_pod(me, p, n)),
        those(Pod, lambda p: is_unsent(me, p)),
    ],
    helpful={
        "observe_deletion": ENABLED,
        "observe_pod": lambda s, p, n: (s == me) & occupies(p, n) & ~sees_pod(s, p, n),
        "send_binding": lambda s, p, n: (s == me) & counts(s, p, n) & is_unsent(s, p),
        "bind": ENABLED,
    },
    using=COHERENT,
)

it = live.every("pod", Pod)
there = live.every("target", Node)
way = live.every("division", Division)
waits = is_pending(it) & available(there) & ~excludes(there, it) & suits(lambda q: occupies(q, there), it, there, way)
is_set_aside = waits & ~queued(me, it)


def select_it(when: Formula) -> Callable[..., Formula]:
    return lambda s, p: (s == me) & (p == it) & when


live.start_initially()
live.settles(
    "a_pod_that_fits_is_bound",
    "Eventually no pod stays pending if it fits on a node beside the pods that are bound there, even without the periodic retry"
    " of unschedulable pods.",
    ~waits,
    rank=[unbound, uncounted, those(is_set_aside)],
    helpful={"assume": select_it(waits & queued(me, it)), "park": select_it(is_set_aside)},
    source="the scheduling queue of kube-scheduler; kubernetes#73078, kubernetes#55587, kubernetes#134859",
    assumes=(*COUNTS_ALL, *PLACEABLE, ALL_DELETIONS),
    using=[*WELL_FORMED, "sleeps_for_a_reason", "no_deletion_is_missed"],
)

live.start_anywhere(*WELL_FORMED)
live.fair(
    "enqueue", "s p", only=lambda s, p: active(s) & parked(s, p), because="a pod that is parked for five minutes is tried again"
)


def waits_beside(is_reserved: Callable[[Any], Formula]) -> Formula:
    """The pod waits, although it would fit even if these deleted pods were still on the target."""
    fits = suits(lambda q: occupies(q, there) | (deleted(q) & is_reserved(q)), it, there, way)
    return is_pending(it) & available(there) & ~excludes(there, it) & fits


is_due = waits_beside(lambda q: counts(me, q, there))
is_overdue = is_due & ~queued(me, it)
live.settles(
    "due_pods_are_bound",
    "No pod stays pending that fits on a node beside the pods that the leader counts there.",
    ~is_due,
    rank=[unbound, uncounted, lingering, those(is_overdue), those(is_overdue & ~parked(me, it))],
    helpful={
        "assume": select_it(is_due & queued(me, it)),
        "enqueue": select_it(is_overdue & parked(me, it)),
        "park": select_it(is_overdue & ~parked(me, it)),
    },
)

SOURCE = "the scheduling queue of kube-scheduler, flushUnschedulablePodsLeftover"
live.settles(
    "scheduling_recovers",
    "A pod that fits on a node is eventually bound. That holds from any state, once one leader remains, bindings succeed, and"
    " pods and nodes stop changing. The pod has to fit beside the pods there, including terminating ones. It can take the retry"
    " of unschedulable pods after five minutes, or until the next leader starts if a pod was replaced by one of the same name"
    " while the leader's watch was broken.",
    ~(waits & ~exists(Scheduler, lambda s: active(s) & has_missed(s))),
    rank=[],
    helpful={},
    source=SOURCE,
    assumes=PLACEABLE,
)
live.settles(
    "only_missed_pods_block",
    "A missed deletion blocks only the capacity of that pod. From any state, once one leader remains, bindings succeed, and"
    " pods and nodes stop changing, no pod stays pending that fits on a node beside the pods there, including terminating ones"
    " and the deleted ones that the leader still counts on that node because it has missed an event. That can take the retry of"
    " unschedulable pods after five minutes.",
    ~waits_beside(lambda q: exists(Scheduler, lambda s: active(s) & has_missed(s) & counts(s, q, there))),
    rank=[],
    helpful={},
    source=SOURCE,
    assumes=PLACEABLE,
)
