"""What never happens, how full a node can get, and what fencing would add."""

from typing import Any

from kubeproof.models.hypotheses import (
    DEFAULT_FILTERS,
    FINAL_PHASES,
    FIXED_LABELS,
    FIXED_RESOURCES,
    KNOWN_OUTCOMES,
    LISTS,
    NAMESPACES_CACHED,
    ONE_WRITER,
    SCHEDULED_PODS,
)
from kubeproof.models.logic import (
    Formula,
    exists,
)
from kubeproof.models.logic.specification import Strength
from kubeproof.models.quiet import After, begins, stays_settled
from kubeproof.models.scheduling.actions import CURRENT_STANDBYS
from kubeproof.models.scheduling.state import (
    Division,
    Node,
    Pod,
    Scheduler,
    active,
    always_excluded,
    bound,
    bound_by,
    counts,
    environment,
    excludes,
    fit,
    fits_beside,
    in_flight,
    is_bound,
    is_pending,
    latest_plan,
    maybe_bound,
    occupies,
    plan,
    repels,
    scheduling,
    sees_excluded,
    sees_node,
    sees_pod,
    starts_behind,
    unanswered,
)

FILTERED = (SCHEDULED_PODS, DEFAULT_FILTERS)
COMPARED = (*FILTERED, FINAL_PHASES)
COUNTS_ALL = (ONE_WRITER, KNOWN_OUTCOMES, LISTS, CURRENT_STANDBYS)
"""With these, a scheduler counts all pods that a node may have."""

# ---- what never happens


@scheduling.invariant(using=(), source="BindingREST, assignPod")
def bound_once(p: Pod, n: Node, m: Node) -> Formula:
    """A pod is bound to one node only, whatever schedulers do."""
    return (bound(p, n) & bound(p, m)) >> (n == m)


@scheduling.invariant
def cache_is_coherent(s: Scheduler, p: Pod, n: Node, m: Node) -> Formula:
    """A scheduler counts a pod on one node, and that is where its informer has it."""
    is_counted = sees_pod(s, p, n) >> (counts(s, p, n) & maybe_bound(s, p))
    return active(s) >> (is_counted & ((counts(s, p, n) & counts(s, p, m)) >> (n == m)))


@scheduling.invariant(using=())
def history_is_kept(n: Node, p: Pod) -> Formula:
    return always_excluded(n, p) >> excludes(n, p)


@scheduling.invariant
def excluded_are_not_chosen(s: Scheduler, p: Pod, n: Node) -> Formula:
    is_chosen = bound(p, n) | counts(s, p, n) | (in_flight(s, p, n) & is_pending(p))
    return always_excluded(n, p) >> ~is_chosen


@scheduling.corollary(using=["excluded_are_not_chosen"], source="NodeAffinity, TaintToleration", assumes=FILTERED)
def node_has_suited_its_pod(p: Pod, n: Node) -> Formula:
    """A pod is bound only to a node that has suited it at some time. The node's labels then matched the pod's nodeSelector and
    required node affinity, and the pod tolerated its NoSchedule and NoExecute taints. They may have changed since, and the node
    may have been replaced by one of the same name."""
    return bound(p, n) >> ~always_excluded(n, p)


@scheduling.step(source="kubernetes#56261", strength=Strength.VIEW_RELATIVE)
def only_seen_nodes_are_chosen(s: Scheduler, p: Pod, n: Node, after: After) -> Formula:
    """A scheduler chooses among the nodes in its cache. A chosen node may be deleted before the pod is bound."""
    chosen = active(s) & ~counts(s, p, n) & after(counts(s, p, n) & ~sees_pod(s, p, n))
    return chosen >> sees_node(s, n)


# ---- how bad it can get


def is_placed_by(s: Any, p: Any, n: Any) -> Formula:
    """A binding of the scheduler has put the pod on the node, or may do so, and has not timed out."""
    return ((bound_by(s, p) & occupies(p, n)) | (in_flight(s, p, n) & is_pending(p))) & ~unanswered(s, p)


def is_assumed(s: Any, p: Any, n: Any) -> Formula:
    return active(s) & counts(s, p, n) & is_pending(p)


@scheduling.invariant
def bindings_have_senders(s: Scheduler, p: Pod, n: Node) -> Formula:
    has_sent = bound_by(s, p) | in_flight(s, p, n)
    return (has_sent >> environment.has_led(s)) & (bound_by(s, p) >> is_bound(p))


@scheduling.invariant(layer=1, using=())
def bound_by_a_scheduler(p: Pod, n: Node) -> Formula:
    return bound(p, n) >> exists(Scheduler, lambda s: bound_by(s, p))


@scheduling.invariant
def own_are_counted(s: Scheduler, p: Pod, n: Node) -> Formula:
    return (active(s) & is_placed_by(s, p, n)) >> (counts(s, p, n) & maybe_bound(s, p))


@scheduling.invariant(layer=1, using=["own_are_counted", "bindings_have_senders", "pod_cache_shows_the_past"])
def own_fit(s: Scheduler, n: Node) -> Formula:
    return fit(lambda p: is_placed_by(s, p, n) | is_assumed(s, p, n), n, plan(s, n))


@scheduling.corollary(
    using=["own_fit", "bound_by_a_scheduler", "bindings_have_senders"],
    source="NodeResourcesFit; kubernetes#60469, kubernetes#100140",
    assumes=(*COMPARED, FIXED_RESOURCES),
)
def overcommitment_is_bounded(s: Scheduler, p: Pod, n: Node) -> Formula:
    """One scheduler process does not overcommit a node, but each further leader may fill it once more. For each resource, the
    requests of the pods that one process has bound to a node are at most its allocatable amount. Pods that have ended do not
    count, and neither do those whose bindings timed out or lost their responses."""
    is_from_a_leader = bound(p, n) >> exists(Scheduler, lambda t: environment.has_led(t) & bound_by(t, p))
    return is_from_a_leader & exists(Division, lambda d: fit(lambda q: bound_by(s, q) & occupies(q, n) & ~unanswered(s, q), n, d))


# ---- since the last quiet state


@scheduling.step(source="NodeAffinity, TaintToleration", assumes=FILTERED)
def unsuited_node_stays_unused(p: Pod, n: Node, after: After) -> Formula:
    """Once each leader has observed that a node's labels or taints exclude a pending pod, and none has chosen that node for it,
    none chooses it or sends such a binding, until the node suits the pod, or a leader's cache gets an earlier state of that node:
    by a stale list, or because it has taken over with a watch that lags."""
    is_chosen = exists(Scheduler, lambda s: (active(s) & counts(s, p, n)) | in_flight(s, p, n))
    is_unsuited = is_pending(p) & excludes(n, p)
    return stays_settled(after, environment, stored=is_unsuited, cached=lambda s: sees_excluded(s, n, p), safe=~is_chosen)


def is_overlooked(s: Any, p: Any, n: Any) -> Formula:
    """The scheduler's informer lacks the pod, and no response has told it of the binding."""
    return ~sees_pod(s, p, n) & (~bound_by(s, p) | unanswered(s, p))


@scheduling.step(source="NodeResourcesFit; kubernetes#60469, kubernetes#100140", assumes=(*COMPARED, FIXED_RESOURCES))
def overcommitment_needs_missed_pods(s: Scheduler, p: Pod, n: Node, after: After) -> Formula:
    """A scheduler overcommits a node only if it has missed a pod there. It chooses a node only if, in each resource that the pod
    requests, the pod fits beside all pods there, whichever leader has bound them, except those that its informer lacks and that
    another leader has bound or whose binding got no response. So it overlooks no pod that was there when its cache was last
    current, unless a stale list has taken that pod away."""
    chooses = active(s) & begins(after, counts(s, p, n)) & ~after(sees_pod(s, p, n))
    return chooses >> fits_beside(lambda q: occupies(q, n) & ~is_overlooked(s, q, n), p, n, after(plan(s, n)))


# ---- what fencing would add


def may_take(p: Any, n: Any) -> Formula:
    """The pod takes resources of the node, or may do so when a binding is applied."""
    return occupies(p, n) | (is_pending(p) & exists(Scheduler, lambda s: in_flight(s, p, n)))


def is_claimed(p: Any, n: Any) -> Formula:
    return may_take(p, n) | exists(Scheduler, lambda s: is_assumed(s, p, n))


@scheduling.invariant(using=(), assumes=[ONE_WRITER])
def one_active(s: Scheduler, t: Scheduler, p: Pod, n: Node) -> Formula:
    return (active(s) & (active(t) | in_flight(t, p, n))) >> (s == t)


@scheduling.invariant(assumes=COUNTS_ALL)
def all_are_counted(s: Scheduler, p: Pod, n: Node) -> Formula:
    """The active scheduler counts every pod that takes resources or may do so."""
    return (active(s) & may_take(p, n)) >> (counts(s, p, n) & (sees_pod(s, p, n) | is_placed_by(s, p, n)))


@scheduling.invariant(using=(), assumes=[KNOWN_OUTCOMES])
def all_are_answered(s: Scheduler, p: Pod) -> Formula:
    return ~unanswered(s, p)


@scheduling.invariant(using=(), assumes=[CURRENT_STANDBYS])
def none_started_behind(s: Scheduler) -> Formula:
    return active(s) >> ~starts_behind(s)


OF_ONE_SCHEDULER = ("one_active", "all_are_counted", "pod_cache_shows_the_past")


@scheduling.invariant(layer=1, using=OF_ONE_SCHEDULER)
def counted_fit(n: Node) -> Formula:
    return fit(lambda p: is_claimed(p, n), n, latest_plan(n))


@scheduling.invariant(layer=1, using=OF_ONE_SCHEDULER, assumes=[NAMESPACES_CACHED])
def counted_are_not_repelled(p: Pod, q: Pod, n: Node) -> Formula:
    return (is_claimed(p, n) & is_claimed(q, n) & (p != q)) >> ~repels(p, q)


@scheduling.corollary(
    using=["counted_fit"],
    source="NodeResourcesFit; kubernetes#60469, kubernetes#100140",
    assumes=(*COUNTS_ALL, *COMPARED, FIXED_RESOURCES),
)
def capacity_is_kept(n: Node) -> Formula:
    """The requests of all pods that are bound to a node, or may be, fit on it. Pods that have ended do not count."""
    return exists(Division, lambda d: fit(lambda p: may_take(p, n), n, d))


@scheduling.corollary(
    using=["counted_are_not_repelled"],
    source="InterPodAffinity; kubernetes#65257",
    assumes=(*COUNTS_ALL, *COMPARED, FIXED_LABELS, NAMESPACES_CACHED),
)
def anti_affinity_is_kept(p: Pod, q: Pod, n: Node) -> Formula:
    """Two pods are on different nodes if the required anti-affinity of one excludes the other, unless one has ended."""
    return (may_take(p, n) & may_take(q, n) & (p != q)) >> ~repels(p, q)


for guard in ("observe_labels.leads", "observe_pod.leads", "time_out.active"):
    scheduling.needs_not(guard, "a scheduler that is not active sends no bindings")
scheduling.needs_not("observe_labels.never_goes_back", "labels and taints can return")
scheduling.needs_not("lose_binding.requested", "without a request, the step changes nothing")

for name in ("overcommitment_is_bounded", "overcommitment_needs_missed_pods", "capacity_is_kept"):
    scheduling.leaves_epr(name, "each node has a division, whose shares belong to nodes")
