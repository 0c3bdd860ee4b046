"""That a load balancer becomes right if its Service is queued again, or if the leader has had no lapse.

The release guarantees neither, and runs.py has the counterexamples. No sync deletes a load balancer whose Service is removed.
"""

from collections.abc import Callable
from typing import Any

from kubeproof.models.load_balancers.safety import (
    ORDERLY,
    SOURCE,
)
from kubeproof.models.load_balancers.state import (
    PROVIDED,
    RESYNCED,
    Call,
    Service,
    balancer,
    calls,
    deletes,
    eligible,
    ensures,
    environment,
    in_flight,
    is_calling,
    is_right,
    is_syncing,
    is_used,
    leads,
    must_update,
    node_cache,
    queued,
    requested,
    service_cache,
    spec,
    updates,
    wants,
)
from kubeproof.models.logic import (
    Formula,
    Liveness,
    exists,
    iff,
    ite,
    those,
)

WELL_FORMED = ("leader_has_led", "calls_are_well_formed", "store_is_recorded")

live = Liveness(spec)
live.start_anywhere(*WELL_FORMED)
it = live.every("service", Service)
leader = environment.end_failovers(live)
live.stop("change_service", "change_nodes", "fail", "overlook_service", "overlook_nodes")
live.calms("observe_service", lambda s, is_wanted: iff(is_wanted, wants(s)), "a watch has finitely many outdated events")
live.calms("observe_nodes", lambda nodes: nodes == eligible(), "a watch has finitely many outdated events")
live.assume("calls_remain", exists(Call, lambda k: ~is_used(k)), "only finitely many calls are in flight")
live.fair("observe_service", "c s", only=lambda c, s: ~service_cache.is_current(c, s))
live.fair("observe_nodes", "c", only=lambda c: ~node_cache.is_current(c))
live.fair("start_ensure", "c s", only=lambda c, s: queued(c, s) & ~is_syncing(c, s))
live.fair("delete_balancer", "c s", only=lambda c, s: queued(c, s))
live.fair("update_backends", "c s", only=lambda c, s: must_update(c, s) & ~is_calling(c, s))
for arrival in calls.arrivals:
    live.fair(arrival.name, "k s", because="the cloud applies each call that does not fail")


def is_outdated(k: Any) -> Formula:
    """The call is in flight, and requests what the Service does not want any more."""
    return in_flight(k, it) & ite(wants(it), deletes(k) | (requested(k) != eligible()), ensures(k))


def repairs(k: Any) -> Formula:
    """The call will set a wrong load balancer right, unless it is outdated."""
    return ~is_right(it) & in_flight(k, it) & (updates(k) >> (wants(it) & balancer(it)))


def select_arrivals(is_helpful: Callable[[Any], Formula]) -> dict[str, Any]:
    """Return the helpful steps in which the cloud applies some calls."""
    return {
        "complete_ensure": lambda k, s: (s == it) & is_helpful(k) & ensures(k),
        "complete_update": lambda k, s: (s == it) & is_helpful(k) & updates(k),
        "complete_deletion": lambda k, s: (s == it) & is_helpful(k) & deletes(k),
    }


needs_call = ~is_right(it) & ~exists(Call, repairs)
will_update = balancer(it) & must_update(leader, it)

live.settles(
    "caches_catch_up",
    "The leader observes the last changes.",
    service_cache.is_current(leader, it) & node_cache.is_current(leader),
    rank=[those(~service_cache.is_current(leader, it)), those(~node_cache.is_current(leader))],
    helpful={
        "observe_service": lambda c, s: leads(c) & (s == it) & ~service_cache.is_current(c, s),
        "observe_nodes": lambda c: leads(c) & ~node_cache.is_current(c),
    },
)
live.settles(
    "outdated_calls_end",
    "Each call in flight requests what the Service wants.",
    ~exists(Call, is_outdated),
    rank=[those(Call, is_outdated)],
    helpful=select_arrivals(is_outdated),
)
live.settles(
    "known_work_is_done",
    "The load balancer is right, or the leader has no cause for the call that it needs.",
    is_right(it) | (needs_call & ~queued(leader, it) & ~will_update),
    rank=[those(~is_right(it)), those(needs_call)],
    helpful={
        "start_ensure": lambda c, s: leads(c) & (s == it) & needs_call & queued(c, s) & wants(s),
        "delete_balancer": lambda c, s: leads(c) & (s == it) & needs_call & queued(c, s) & ~wants(s),
        "update_backends": lambda c, s: leads(c) & (s == it) & needs_call & will_update,
        **select_arrivals(repairs),
    },
)

live.start_initially()
live.settles(
    "balancers_converge",
    "Eventually exactly the Services that want a load balancer have one, and its backends are the eligible nodes.",
    is_right(it),
    rank=[],
    helpful={},
    source=SOURCE,
    assumes=(*ORDERLY, PROVIDED),
    using=["calls_are_well_formed", "no_change_is_forgotten", "leader_has_no_lapse"],
)

live.start_anywhere(*WELL_FORMED)
live.fair("enqueue", "c s", only=lambda c, s: leads(c) & wants(s) & ~is_right(s), under=RESYNCED)
live.settles(
    "balancers_recover",
    "From any state, a Service that wants a load balancer gets and keeps one with the eligible nodes, if it is queued again when"
    " one leader remains, calls succeed, and the late ones have ended.",
    wants(it) >> is_right(it),
    rank=[those(~is_right(it) & ~queued(leader, it))],
    helpful={"enqueue": lambda c, s: leads(c) & (s == it) & wants(s) & ~is_right(s)},
    source=SOURCE,
    assumes=(RESYNCED, PROVIDED),
)
