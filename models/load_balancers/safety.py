"""Which load balancers never exist, and how many can be wrong while a leader sees nothing to do."""

from typing import Any

from kubeproof.models.cloud import TIMELY
from kubeproof.models.hypotheses import ONE_WRITER
from kubeproof.models.load_balancers.state import (
    HANDLED,
    KEPT,
    PROVIDED,
    SERIALIZED,
    Call,
    Controller,
    Nodes,
    Service,
    awaits,
    backends,
    balancer,
    cached_nodes,
    deletes,
    eligible,
    ensures,
    environment,
    has_lapse,
    has_wanted,
    in_flight,
    is_calling,
    is_right,
    is_syncing,
    lapses,
    leads,
    must_update,
    node_cache,
    node_sync_due,
    noted,
    queued,
    requested,
    sees_wanted,
    service_cache,
    spec,
    updates,
    wants,
    were_eligible,
)
from kubeproof.models.logic import (
    Formula,
    exists,
    forall,
    iff,
    ite,
)
from kubeproof.models.quiet import After, stays_settled

# ---- what never happens

SOURCE = "Kubernetes, Services of type LoadBalancer; KEP-980; KEP-3458"


@spec.invariant
def calls_are_well_formed(c: Controller, k: Call, s: Service) -> Formula:
    return (awaits(c, k, s) >> in_flight(k, s)) & (in_flight(k, s) >> ~(ensures(k) & updates(k)))


@spec.invariant
def store_is_recorded(s: Service) -> Formula:
    return wants(s) >> has_wanted(s)


@spec.invariant
def calls_were_wanted(k: Call, s: Service) -> Formula:
    return in_flight(k, s) >> ((ensures(k) >> has_wanted(s)) & (deletes(k) | were_eligible(requested(k))))


@spec.invariant(source=SOURCE)
def balancers_were_wanted(s: Service) -> Formula:
    """Only a Service that has had the type LoadBalancer has a load balancer, and its backends have been eligible nodes. The
    Service may have been deleted since."""
    return balancer(s) >> (has_wanted(s) & were_eligible(backends(s)))


# ---- how bad it can get

wrong_balancers = spec.size("wrong_balancers", Service, lambda s: ~is_right(s))
services_with_lapse = spec.size("services_with_lapse", Controller, Service, lambda c, s: has_lapse(c, s))


def is_at_rest(c: Any) -> Formula:
    """The process leads, its caches are current, and its workers have nothing to do."""
    is_done = forall(Service, lambda s: service_cache.is_current(c, s) & ~queued(c, s) & ~must_update(c, s) & ~is_calling(c, s))
    return leads(c) & node_cache.is_current(c) & is_done


@spec.invariant
def overlap_is_a_lapse(c: Controller, k: Call, j: Call, s: Service) -> Formula:
    return (awaits(c, k, s) & awaits(c, j, s)) >> ((k == j) | has_lapse(c, s))


@spec.invariant
def no_change_is_forgotten(c: Controller, k: Call, s: Service) -> Formula:
    """But for a lapse, a Service that is not queued has or is getting what the cached one wants, with the noted nodes."""
    is_wanted = sees_wanted(c, s)
    is_getting_it = awaits(c, k, s) >> ite(is_wanted, ~deletes(k) & (requested(k) == noted(c, s)), ~ensures(k))
    has_it = is_syncing(c, s) | iff(balancer(s), is_wanted)
    has_noted = is_calling(c, s) | (backends(s) == noted(c, s))
    is_followed = node_sync_due(c, s) | (noted(c, s) == cached_nodes(c))
    return (leads(c) & ~queued(c, s) & ~has_lapse(c, s)) >> (is_getting_it & has_it & (is_wanted >> (has_noted & is_followed)))


@spec.invariant(layer=1, using=[])
def lapses_are_counted(c: Controller) -> Formula:
    return services_with_lapse(c) <= lapses(c)


@spec.corollary(using=["no_change_is_forgotten", "lapses_are_counted"], source=SOURCE, assumes=[PROVIDED])
def wrong_balancers_are_bounded(c: Controller) -> Formula:
    """Each late or missed call leaves at most one load balancer wrong. While a leader is idle with current caches, at most one
    load balancer is leaked, missing or has wrong backends for each lapse since its start. A lapse is an applied call that is
    another leader's or has timed out, a call that overlaps another for its Service, or a sync that a load balancer misses for a
    lacking finalizer, or a node's taint or deletionTimestamp. A leak from before its start counts as such a missed sync."""
    return is_at_rest(c) >> (wrong_balancers() <= lapses(c))


ORDERLY = (ONE_WRITER, SERIALIZED, TIMELY, HANDLED, KEPT)


@spec.invariant(assumes=ORDERLY)
def leader_has_no_lapse(c: Controller, d: Controller, k: Call, s: Service) -> Formula:
    return ~has_lapse(c, s) & ((leads(c) & (leads(d) | awaits(d, k, s))) >> (c == d))


# ---- since the last quiet state


@spec.step(source=SOURCE)
def deleted_balancers_stay_deleted(s: Service, after: After) -> Formula:
    """Once a Service wants and has no load balancer, each leader has observed that, and no call in flight would create one, it
    gets none until that Service wants one again, or a stale list gives a leader an earlier state of it."""
    may_exist = balancer(s) | exists(Call, lambda k: in_flight(k, s) & ensures(k))
    return stays_settled(after, environment, stored=~wants(s), cached=lambda c: ~sees_wanted(c, s), safe=~may_exist)


@spec.step(source=SOURCE)
def wanted_balancers_stay(s: Service, after: After) -> Formula:
    """Once a Service wants and has a load balancer, each leader has observed that, and no call in flight would delete it, it
    keeps it until that Service wants none, or a stale list gives a leader an earlier state of it."""
    stays = balancer(s) & ~exists(Call, lambda k: in_flight(k, s) & deletes(k))
    return stays_settled(after, environment, stored=wants(s), cached=lambda c: sees_wanted(c, s), safe=stays)


@spec.step(source=SOURCE)
def right_backends_stay(s: Service, nodes: Nodes, after: After) -> Formula:
    """Once a load balancer has the eligible nodes, each leader has observed these, and no call in flight has others, it keeps
    them until the eligible nodes change, or a stale list gives a leader earlier ones."""
    are_requested = forall(Call, lambda k: in_flight(k, s) >> (deletes(k) | (requested(k) == nodes)))
    return stays_settled(
        after,
        environment,
        stored=eligible() == nodes,
        cached=lambda c: cached_nodes(c) == nodes,
        safe=(backends(s) == nodes) & are_requested,
    )


# ---- guards that are redundant for safety

for delivery in ("observe_service", "observe_nodes"):
    spec.needs_not(f"{delivery}.never_goes_back", "these states recur, so it excludes none")
for action in ("observe_service", "observe_nodes", "time_out"):
    spec.needs_not(f"{action}.leads", "the memory of a process that does not lead has no effect")
spec.needs_not("restart.new_process", "a process forgets its queues and calls when it starts")
spec.needs_not("delete_balancer.worker_is_free", "calls that overlap count as a lapse")
spec.needs_not("fail.requested", "no worker waits for a call that is not in flight")
