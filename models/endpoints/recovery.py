"""That the slices of a Service become right from any state, unless the tracker blocks the last leader.

That leader comes to rest with current caches. By then the slices are right, or the Service is not queued. The resync repairs
that.
"""

from typing import Any

from kubeproof.models.endpoints.actions import has_work, is_outdated
from kubeproof.models.endpoints.safety import FENCED, SOURCE, WELL_FORMED
from kubeproof.models.endpoints.state import (
    NODES,
    PORTS,
    REMOVALS,
    RETRIES,
    SERVICE_STAYS,
    SUCCESSORS,
    Controller,
    Pod,
    Slice,
    Write,
    adds,
    belongs,
    blocked,
    cached_pods,
    cached_service,
    counts_as_ready,
    endpoints,
    environment,
    expects,
    is_in_flight,
    is_listed,
    is_wanted,
    is_wanted_ready,
    lacks_node,
    leads,
    listed,
    listed_ready,
    lists,
    lists_ready,
    managed,
    pod_cache,
    pods,
    publishes_all,
    queued,
    sees,
    selected,
    service,
    service_cache,
    slice_cache,
    tracks,
    waits_for,
    writes,
    writing,
)
from kubeproof.models.logic import ENABLED, Formula, Liveness, exists, forall, iff, ite, those


def is_described(v: Any, r: Any, p: Any) -> Formula:
    """The slices are right about a state of the pod, except that they may list one that has ended."""
    are_right = forall(Slice, lambda e: listed(e, p) >> (selected(v, r, p) & iff(listed_ready(e, p), counts_as_ready(v, r, p))))
    return managed(v) >> (are_right & (belongs(v, r, p) >> is_listed(p)))


def is_exact(c: Any, p: Any) -> Formula:
    """The slices list the stored pod once if they should, and otherwise not at all."""
    should = belongs(service(), pods(), p) & (lacks_node(c, p) >> publishes_all(service()))
    is_right = forall(Slice, lambda e: listed(e, p) >> iff(listed_ready(e, p), counts_as_ready(service(), pods(), p)))
    is_single = forall(Slice, Slice, lambda e, f: (listed(e, p) & listed(f, p)) >> (e == f))
    return managed(service()) >> (iff(should, is_listed(p)) & is_right & is_single)


def lags(c: Any, e: Any, p: Any) -> Formula:
    return tracks(c, e, p) | ~slice_cache.is_current(c, e, p)


def is_quiet(c: Any) -> Formula:
    return writes.have_ended() & ~exists(Slice, Pod, lambda e, p: lags(c, e, p))


def is_due(c: Any) -> Formula:
    return queued(c) & is_quiet(c)


def is_change(c: Any, e: Any, p: Any) -> Formula:
    return ~sees(c, e, p) | is_outdated(c, e, p)


def is_left_over(c: Any, w: Any, e: Any, p: Any) -> Formula:
    """The write is of another process, has timed out, or has an earlier readiness."""
    is_intended = iff(lists(w), expects(c, e, p)) & (lists(w) >> iff(lists_ready(w), is_wanted_ready(c, p)))
    return writing(w, e, p) & ~(waits_for(c, w) & tracks(c, e, p) & is_intended)


def counts_on(c: Any, e: Any, p: Any) -> Any:
    return ite(tracks(c, e, p), expects(c, e, p), sees(c, e, p))


def is_foreseen(c: Any, e: Any, p: Any) -> Any:
    """The process will find the endpoint as it has cached or written it."""
    is_right = listed(e, p) & iff(listed_ready(e, p), is_wanted_ready(c, p))
    gets_right = is_right | exists(Write, lambda w: writing(w, e, p) & (adds(w) | listed(e, p)))
    gets_removed = ~listed(e, p) | exists(Write, lambda w: writing(w, e, p))
    return ite(tracks(c, e, p), ite(expects(c, e, p), gets_right, gets_removed), slice_cache.is_current(c, e, p))


WAKE_UPS = *FENCED, NODES, RETRIES, SUCCESSORS


@endpoints.invariant(layer=1, using=("writes_are_tracked", "leader_knows_slices", "nodes_are_cached"), assumes=WAKE_UPS)
def changes_are_queued(c: Controller, e: Slice, p: Pod) -> Formula:
    """Unless the Service is queued, the slices differ from the caches only in what the handlers ignore."""
    return (leads(c) & ~queued(c)) >> (~tracks(c, e, p) & is_described(cached_service(c), cached_pods(c), p))


@endpoints.invariant(using=(), assumes=[REMOVALS])
def none_is_blocked(c: Controller) -> Formula:
    """No tracker waits in vain."""
    return ~blocked(c)


live = Liveness(endpoints)
live.start_anywhere(*WELL_FORMED)
live.stop("change_pods", "change_service", "observe_node", "reject", "give_up")
live.stop("deliver_slice", "miss_replacement", "miss_removal")
live.calms("observe_pods", lambda c, r: cached_pods(c) < r, "no more lists are stale")
live.calms("observe_service", lambda c, v: cached_service(c) < v, "no more lists are stale")
live.calms("publish", is_change, "an endpoint that a write leaves as it is needs no step")
live.calms("discard", lambda e, p: listed(e, p), "the removal of an endpoint that the slice does not have needs no step")
live.assume("names_remain", exists(Write, lambda w: ~is_in_flight(w)), "only finitely many writes are in flight")
leader = environment.end_failovers(live)
live.fair("observe_pods", "c", only=lambda c, r: (cached_pods(c) < r) & (r == pods()), because="the watch catches up")
live.fair("observe_service", "c", only=lambda c, v: (cached_service(c) < v) & (v == service()), because="the watch catches up")
live.fair("observe_slice", "c e p", only=lags, because="the watch catches up")
live.fair("apply", "w e p")
live.fair("publish", "c", only=lambda c, e, p: is_due(c) & is_change(c, e, p), because="a sync waits for its own writes")
live.fair("withdraw", "c", only=is_due, because="a sync waits for its own writes")

live.settles(
    "caches_catch_up",
    "The leader's caches have the stored pods and Service.",
    pod_cache.is_current(leader) & service_cache.is_current(leader),
    rank=[those(~pod_cache.is_current(leader)), those(~service_cache.is_current(leader))],
    helpful={"observe_pods": ENABLED, "observe_service": ENABLED},
)
live.settles(
    "late_writes_end",
    "Only writes that the leader intends are in flight.",
    ~exists(Write, Slice, Pod, lambda w, e, p: is_left_over(leader, w, e, p)),
    rank=[those(Write, Slice, Pod, lambda w, e, p: is_left_over(leader, w, e, p))],
    helpful={"apply": lambda w, e, p: is_left_over(leader, w, e, p)},
)
can_repair = has_work(leader) & ~blocked(leader)
live.settles(
    "leader_rests",
    "The leader has cached the slices. They are right, or it is blocked, or the Service is not queued.",
    is_quiet(leader) & ~(queued(leader) & can_repair),
    rank=[
        those(Slice, Pod, lambda e, p: ~is_foreseen(leader, e, p)),
        # Then it adds what is missing, removes the surplus, and corrects the rest.
        those(Pod, lambda p: is_wanted(leader, p) & ~exists(Slice, lambda e: counts_on(leader, e, p))),
        those(Slice, Pod, lambda e, p: counts_on(leader, e, p)),
        those(Slice, Pod, lambda e, p: is_outdated(leader, e, p)),
        those(Write, Slice, Pod, lambda w, e, p: writing(w, e, p)),
        those(Slice, Pod, lambda e, p: tracks(leader, e, p)),
    ],
    helpful=dict.fromkeys(("observe_slice", "apply", "publish", "withdraw"), ENABLED),
)

live.start_initially()
live.settles(
    "slices_converge",
    "Even without a resync, the slices come to list only selected pods, and all of them that have an address and have not ended;"
    " a pod that has ended may stay listed. An endpoint is then ready if its pod is ready and not terminating, or always with"
    " publishNotReadyAddresses. This covers Services with a selector, except those of type ExternalName.",
    forall(Pod, lambda p: is_described(service(), pods(), p)),
    rank=[],
    helpful={},
    source=SOURCE,
    assumes=(*WAKE_UPS, SERVICE_STAYS),
    using=["changes_are_queued", "leader_knows_slices", "nodes_are_cached"],
)

live.start_anywhere(*WELL_FORMED)
live.fair("enqueue", "c", only=lambda c: leads(c), because="an informer resyncs every 12 to 24 hours")
live.settles(
    "slices_recover",
    "The slices of a Service become right, unless the leader is stuck. They then list each selected pod that has an address and"
    " has not ended, once for each IP family and with its readiness, except for pods whose node the leader lacks. That holds for"
    " a Service with a selector and not of type ExternalName, from any state, once one leader remains, requests succeed, and"
    " changes and faults stop. It may take until the resync after 12 to 24 hours. A leader is stuck if it waits for a deleted"
    " slice that it wrote, and then ignores the Service until it is restarted. With publishNotReadyAddresses, each pod is"
    " listed as ready.",
    forall(Controller, Pod, lambda c, p: leads(c) >> (is_exact(c, p) | blocked(c))),
    rank=[those(can_repair & ~queued(leader))],
    helpful={"enqueue": lambda c: leads(c) & can_repair},
    source=SOURCE,
    assumes=(PORTS, SERVICE_STAYS),
)

live.start_initially()
live.settles(
    "no_restart_is_needed",
    "After any failovers, the slices become right as in slices_recover, and no leader has to be restarted for that.",
    forall(Controller, Pod, lambda c, p: leads(c) >> is_exact(c, p)),
    rank=[],
    helpful={},
    source=SOURCE,
    assumes=(REMOVALS, PORTS, SERVICE_STAYS),
    using=["none_is_blocked"],
)
