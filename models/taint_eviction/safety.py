"""Which pods are never evicted, how many an eviction can hit, and what UIDs and fencing would add."""

from typing import Any

from kubeproof.models.hypotheses import ONE_WRITER
from kubeproof.models.logic import Formula, exists
from kubeproof.models.quiet import After, begins, ends, stays_settled, stays_within
from kubeproof.models.taint_eviction.state import (
    AWAITS_TAINTS,
    BY_UID,
    SOURCE,
    Attempt,
    Controller,
    Node,
    Pod,
    attempted,
    bound,
    created,
    environment,
    evicted_for,
    evicting,
    grace_left,
    has_led,
    has_scheduled,
    leads,
    name,
    node,
    node_cache,
    paused,
    ready,
    repeats,
    respite,
    sees_ready,
    sees_tainted,
    spec,
    tainted,
    tainting,
    time_left,
    timer,
    tolerates,
    toleration,
    was_unready,
    zero,
)


@spec.invariant
def timers_are_not_negative(c: Controller, n: Node, p: Pod) -> Formula:
    return (zero <= grace_left(n)) & (zero <= time_left(c, p))


@spec.invariant
def taints_have_a_cause(c: Controller, n: Node) -> Formula:
    """Only a node that has not always been ready is tainted, and only by a leader."""
    return node_cache.was_stored(n, ready(n), tainted(n)) & (tainting(c, n) >> (has_led(c) & was_unready(n)))


@spec.invariant
def names_are_unique(p: Pod, q: Pod) -> Formula:
    """Pods of the same name exist one after the other."""
    return ((bound(p) | evicted_for(p, q)) >> created(p)) & ((bound(p) & bound(q) & (name(p) == name(q))) >> (p == q))


WELL_FORMED = "leader_has_led", "node_cache_shows_the_past", "pod_cache_shows_the_past", "taints_have_a_cause", "names_are_unique"
"""These allow any taints, any requests in flight, any stale caches and any timers."""

# ---- what never happens


def is_due(p: Any, within: Any = zero) -> Formula:
    """The pod's toleration has ended, or will within some time, if it counts from when its node was first not ready."""
    return created(p) & ~tolerates(p) & was_unready(node(p)) & (respite(p) <= within)


@spec.invariant
def evictions_are_due(a: Attempt, c: Controller, d: Controller, p: Pod) -> Formula:
    """No timer fires early, and each attempt has one sender."""
    is_on_time = (timer(c, p) >> is_due(p, time_left(c, p))) & ((attempted(c, p) | evicting(a, c, p)) >> is_due(p))
    has_one_sender = (evicting(a, c, p) & evicting(a, d, p)) >> (c == d)
    return is_on_time & has_one_sender & (respite(p) <= toleration(p))


@spec.invariant(source=SOURCE)
def no_eviction_without_cause(p: Pod, q: Pod) -> Formula:
    """A pod is evicted for a taint only after its node has been not ready. If users add no NoExecute taint, the pod, or another
    pod of its name, tolerates a lost node for a limited time (perhaps 0), and has been on a node that was not ready at least that
    long ago. The node may have been ready in between, and may be so now."""
    return evicted_for(q, p) >> ((name(q) == name(p)) & is_due(p))


# ---- how bad it can get

size = spec.size
victims = size("victims", Pod, Pod, lambda p, q: created(q) & evicted_for(q, p), says="the pods that its evictions have deleted")
evictors = size(
    "evictors",
    Pod,
    Controller,
    lambda p, c: has_led(c) & has_scheduled(c, p),
    says="the leaders that have found it on a tainted node",
)
timers = size("timers", Pod, Controller, lambda p, c: has_led(c) & timer(c, p), says="the leaders that have a timer for it")
attempts = size(
    "attempts", Pod, Attempt, lambda p, a: exists(Controller, lambda c: evicting(a, c, p)), says="its evictions in flight"
)


@spec.invariant(layer=1, using=["leader_has_led", "names_are_unique", "evictions_are_due"])
def evictions_are_counted(p: Pod) -> Formula:
    """A timer becomes one attempt, which deletes one pod or becomes a timer again."""
    is_counted: Formula = victims(p) + attempts(p) + timers(p) <= evictors(p) + repeats(p)
    return is_counted


@spec.corollary(using=["evictions_are_counted"], source=SOURCE)
def evictions_are_bounded(p: Pod) -> Formula:
    """An eviction can also delete successors of the same name, but only a bounded number. The eviction of a pod deletes at most
    one pod of that name for each leader that finds it on a tainted node, plus one for each lost response, and one for each
    further event of the pod or of the node's taints at which a leader finds it there."""
    is_bounded: Formula = victims(p) <= evictors(p) + repeats(p)
    return is_bounded


# ---- since the last quiet state


def is_being_evicted(c: Any, p: Any) -> Formula:
    return exists(Attempt, lambda a: evicting(a, c, p))


@spec.step(source=SOURCE)
def recovered_node_stays_untainted(n: Node, after: After) -> Formula:
    """If users add no NoExecute taint: once a node is ready and untainted, each leader has observed it as ready, and no taint is
    in flight, it gets none until that node is not ready again, or a stale list gives a leader an earlier state of it."""
    may_be_tainted = tainted(n) | exists(Controller, lambda c: tainting(c, n))
    return stays_settled(after, environment, stored=ready(n), cached=lambda c: sees_ready(c, n), safe=~may_be_tainted)


@spec.step(source=SOURCE)
def untainted_node_keeps_its_pods(p: Pod, after: After) -> Formula:
    """Once each leader has observed a pod's node without a taint, and no eviction of the pod is scheduled, in flight or being
    retried, none is scheduled or sent until that node is tainted again, or a stale list gives a leader an earlier state of it."""
    is_at_risk = exists(Controller, lambda c: (leads(c) & (timer(c, p) | attempted(c, p))) | is_being_evicted(c, p))
    return stays_settled(
        after, environment, stored=~tainted(node(p)), cached=lambda c: ~sees_tainted(c, node(p)), safe=~is_at_risk
    )


@spec.step(source=SOURCE)
def each_outage_gets_full_toleration(c: Controller, p: Pod, after: After) -> Formula:
    """A leader first tries to evict a pod when a timer has run out, and each such timer starts with the pod's whole toleration.
    So an earlier outage, whose timer was cancelled, does not shorten it."""
    starts_anew = begins(after, timer(c, p)) >> (toleration(p) <= after(time_left(c, p)))
    has_run_out = after(attempted(c, p)) >> (timer(c, p) & (time_left(c, p) <= zero))
    return (~attempted(c, p) & ~is_being_evicted(c, p)) >> (starts_anew & has_run_out)


running_timers = size(
    "running_timers", Pod, Controller, lambda p, c: leads(c) & timer(c, p), says="the present leaders that have a timer for it"
)


@spec.step(source=SOURCE)
def victims_follow_events(p: Pod, after: After) -> Formula:
    """An eviction does not keep deleting pods without a cause. Since any state, the eviction of a pod has deleted at most one pod
    of that name for each timer and each attempt in flight then, plus one for each later event: a leader finds the pod on a
    tainted node, or gets no response to an attempt."""
    pending = running_timers(p) + attempts(p)
    is_retry = exists(Attempt, Controller, lambda a, c: ends(after, evicting(a, c, p)))
    return stays_within(
        after,
        spends=exists(Pod, lambda q: begins(after, evicted_for(q, p))),
        before=pending,
        remaining=pending,
        events=[exists(Controller, lambda c: begins(after, timer(c, p))) & ~is_retry],
    )


# ---- what the hypotheses add


@spec.invariant(source=SOURCE, assumes=[BY_UID])
def tolerant_pod_stays(p: Pod, q: Pod) -> Formula:
    """A pod that tolerates the taint without a time limit is never evicted for it."""
    return evicted_for(q, p) >> ~tolerates(q)


@spec.invariant(assumes=[ONE_WRITER, AWAITS_TAINTS])
def pause_leaves_no_request(c: Controller, d: Controller, n: Node) -> Formula:
    """Only the one leader has taints in flight, and none while it pauses."""
    return leads(c) >> ((leads(d) >> (c == d)) & (tainting(d, n) >> ((c == d) & ~paused(c))))


@spec.step(source=SOURCE, assumes=[ONE_WRITER, AWAITS_TAINTS])
def outage_taints_no_node(c: Controller, n: Node, after: After) -> Formula:
    """While a leader has stopped evictions because it finds no node ready, no node without a NoExecute taint gets one."""
    return (leads(c) & paused(c) & ~tainted(n)) >> ~after(tainted(n))
