"""What schedulers, the API server and users do."""

from kubeproof.models.hypotheses import (
    NAMESPACES_CACHED,
)
from kubeproof.models.logic import (
    ANY,
    Action,
    Boolean,
    Formula,
    Hypothesis,
    exists,
    forall,
    ite,
)
from kubeproof.models.logic.formulas import TRUE
from kubeproof.models.scheduling.state import (
    Division,
    Node,
    Pod,
    Scheduler,
    always_excluded,
    available,
    bindings,
    bound,
    bound_by,
    by_namespace,
    can_place,
    counts,
    counts_pod,
    deleted,
    environment,
    excludes,
    fits_beside,
    has_missed,
    in_flight,
    is_bound,
    is_pending,
    keeps_pod,
    label_cache,
    latest_plan,
    maybe_bound,
    moved,
    occupies,
    parked,
    plan,
    pod_cache,
    queued,
    rejected,
    repels,
    scheduling,
    sees_bound,
    sees_excluded,
    sees_node,
    sees_pod,
    starts_behind,
    unanswered,
)

CURRENT_STANDBYS = Hypothesis(
    "current_standbys",
    "a scheduler does not take over with a watch that lags; delayCacheUntilActive ensures that, and is off by default",
    unmet=True,
)
ALL_DELETIONS = Hypothesis(
    "pod_deletions_delivered",
    "a scheduler gets an event for the deletion of each pod; a real informer that lists again reports a new pod of the same"
    " name as an update",
    unmet=True,
)
RELISTS = Hypothesis(
    "relists_are_not_older",
    "only the first list of a scheduler can be older than what it knows, since an informer's later lists name its last"
    " resourceVersion",
)


def wake(do: Action, s: Scheduler, when: Formula = TRUE) -> None:
    """An event moves the parked pods to the queue, and is remembered for those that are about to be parked."""
    do.set(queued, lambda t, q: queued(t, q) | ((t == s) & when & parked(t, q)))
    do.set(parked, lambda t, q: parked(t, q) & ~((t == s) & when))
    do.set(moved, lambda t, q: moved(t, q) | ((t == s) & when))


def give_up(do: Action, s: Scheduler, p: Pod) -> None:
    """The scheduler takes a pod for unbound, unless its informer has it on a node."""
    do.set(maybe_bound, lambda t, q: maybe_bound(t, q) & ~((t == s) & (q == p) & ~sees_bound(s, p)))


# ---- processes and their caches


@environment.start
def start(do: Action, s: Scheduler) -> None:
    """A scheduler becomes active, with a list of all pods. It has still to observe which nodes exist."""
    do.assume(CURRENT_STANDBYS, ~starts_behind(s), "watch_is_current")
    do.set(counts, lambda t, p, n: ite(t == s, occupies(p, n), counts(t, p, n)))
    do.set(maybe_bound, lambda t, p: ite(t == s, is_bound(p) & ~deleted(p), maybe_bound(t, p)))
    do.set(queued, lambda t, p: ite(t == s, is_pending(p), queued(t, p)))


@environment.stop
def stop(do: Action, s: Scheduler) -> None:
    """A scheduler crashes, or stops because it has lost its lease."""


@scheduling.action
def observe_node(do: Action, s: Scheduler, n: Node) -> None:
    """The scheduler observes a node."""
    do.add(sees_node, s, n)
    wake(do, s)


@scheduling.action
def observe_node_deletion(do: Action, s: Scheduler, n: Node) -> None:
    """The scheduler observes that a node is deleted."""
    do.remove(sees_node, s, n)


@label_cache.delivery
def observe_labels(do: Action, s: Scheduler, n: Node, p: Pod, is_excluded: Boolean) -> None:
    """The scheduler observes labels and taints that a node has or had."""
    wake(do, s, sees_excluded(s, n, p) & ~is_excluded)


@pod_cache.delivery
def observe_pod(do: Action, s: Scheduler, p: Pod, n: Node, is_there: Boolean) -> None:
    """The scheduler observes whether a pod is or was on a node. If it has assumed another node, it wakes no pod for that."""
    do.assume(RELISTS, bound_by(s, p) >> keeps_pod(s, p, n, is_there), "own_binding_stays")
    has_left = sees_pod(s, p, n) & ~is_there
    changes = is_there | has_left
    do.set(counts, lambda t, q, m: ite((t == s) & (q == p) & changes, is_there & (m == n), counts(t, q, m)))
    do.set(maybe_bound, lambda t, q: ite((t == s) & (q == p) & changes, is_there, maybe_bound(t, q)))
    wake(do, s, has_left)


@scheduling.action
def observe_deletion(do: Action, s: Scheduler, p: Pod) -> None:
    """The scheduler learns from its watch that a pod was deleted."""
    do.require(deleted(p), "deleted")
    do.remove(sees_pod, s, p, ANY)
    do.remove(counts, s, p, ANY)
    do.remove(maybe_bound, s, p)
    wake(do, s)
    do.remove(queued, s, p)


@scheduling.action
def miss_deletion(do: Action, s: Scheduler) -> None:
    """The informer lists again, and finds another pod under a cached name. The scheduler may count the old one for ever."""
    do.violate(ALL_DELETIONS)
    do.add(has_missed, s)


# ---- decisions


@environment.decision
def assume(do: Action, s: Scheduler, p: Pod, n: Node, d: Division) -> None:
    """The scheduler decides on a node, and counts the pod there from now on."""

    def is_rival(q: Pod) -> Formula:
        return counts(s, q, n) & repels(p, q)

    do.require(~counts_pod(s, p), "not_assumed")
    do.require(sees_node(s, n), "sees_node")
    do.require(~sees_excluded(s, n, p), "not_excluded")
    do.require(fits_beside(lambda q: counts(s, q, n), p, n, d), "fits")
    do.require(~exists(Pod, lambda q: is_rival(q) & ~by_namespace(p, q)), "not_repelled")
    do.assume(NAMESPACES_CACHED, ~exists(Pod, lambda q: is_rival(q) & by_namespace(p, q)), "namespaces_are_known")
    do.add(counts, s, p, n)
    do.remove(queued, s, p)
    do.assign(plan, (s, n), d)
    do.assign(latest_plan, (n,), d)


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


@environment.decision
def send_binding(do: Action, s: Scheduler, p: Pod, n: Node) -> None:
    """The scheduler requests the binding of an assumed pod. A request for a deleted or bound pod has no effect."""
    do.require(counts(s, p, n) | deleted(p) | sees_bound(s, p), "assumed")
    bindings.send(do, s, p, n)
    do.add(maybe_bound, s, p)


@environment.timeout
def time_out(do: Action, s: Scheduler, p: Pod) -> None:
    """The scheduler takes a binding without a response for one that has failed."""
    give_up(do, s, p)
    do.add(unanswered, s, p)


@scheduling.action
def forget(do: Action, s: Scheduler, p: Pod) -> None:
    """The scheduler no longer counts a pod, because no binding was sent or it takes all for failed."""
    do.require(~maybe_bound(s, p), "outcome_is_known")
    do.remove(counts, s, p, ANY)
    wake(do, s)
    do.add(queued, s, p)


# ---- the API server


@bindings.arrival
def bind(do: Action, s: Scheduler, p: Pod, n: Node) -> None:
    """The API server applies a binding. The response may be lost."""
    do.require(~is_bound(p), "not_bound")
    do.require(~deleted(p), "exists")
    do.add(bound, p, n)
    do.add(bound_by, s, p)


@bindings.rejection
def lose_binding(do: Action, s: Scheduler, p: Pod, n: Node) -> None:
    """A request ends without an effect, and its sender concludes nothing."""


@scheduling.action
def reject_binding(do: Action, s: Scheduler, p: Pod, n: Node) -> None:
    """The scheduler learns that none of its bindings of a pod was applied. That of another scheduler may have been."""
    do.require(in_flight(s, p, n), "requested")
    do.require(~bound_by(s, p) | deleted(p), "not_bound")
    do.remove(in_flight, s, p, n)
    give_up(do, s, p)


@scheduling.action
def observe_unbound(do: Action, s: Scheduler, p: Pod) -> None:
    """The scheduler reads that a pod is not bound, after all its requests have finished."""
    do.require(~is_bound(p) | deleted(p), "not_bound")
    do.require(forall(Node, lambda n: ~in_flight(s, p, n)), "requests_have_ended")
    give_up(do, s, p)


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


@scheduling.action
def relabel(do: Action, n: Node, p: Pod, is_excluded: Boolean) -> None:
    """The labels or taints of a node change. That is one step for each pod to which it matters."""
    do.set(excludes, lambda m, q: ite((m == n) & (q == p), is_excluded, excludes(m, q)))
    do.set(always_excluded, lambda m, q: always_excluded(m, q) & (((m == n) & (q == p)) >> is_excluded))


environment.close()

# An API server checks these on the version that it has read.
scheduling.assume_guards("bind.not_bound", "bind.exists")
