"""What the slices of a Service never list, how often they can list a pod, and what fencing would add.

There is no lower bound: a former leader can remove all endpoints (`ready_pod_stays_unlisted` in runs.py).
"""

from collections.abc import Callable
from typing import Any

from kubeproof.models.endpoints.actions import awaits_response
from kubeproof.models.endpoints.state import (
    NODES,
    PORTS,
    SERVICE_STAYS,
    Controller,
    Edition,
    Pod,
    Revision,
    Slice,
    Write,
    adder,
    adds,
    belongs,
    blocked,
    cached_pods,
    cached_service,
    counts_as_ready,
    ended,
    endpoints,
    environment,
    has_led,
    is_listed,
    known_ended,
    lacks_node,
    lapsed,
    leads,
    listed,
    listed_ready,
    lists,
    lists_ready,
    managed,
    overruled,
    pods,
    rewritten,
    sees,
    sender,
    service,
    slice_cache,
    toggled,
    tracks,
    waits_for,
    writing,
)
from kubeproof.models.hypotheses import KNOWN_OUTCOMES, LISTS, ONE_WRITER
from kubeproof.models.logic import Formula, Strength, exists, forall
from kubeproof.models.quiet import After, begins, stays_settled

SOURCE = "Kubernetes, EndpointSlices"
WELL_FORMED = "leader_has_led", "pod_cache_shows_the_past", "service_cache_shows_the_past"
"""These allow any slices, any requests in flight, any stale caches, and any tracker."""

# ---- what never happens


def has_belonged(v: Any, r: Any, p: Any) -> Formula:
    return (v <= service()) & (r <= pods()) & managed(v) & belongs(v, r, p)


@endpoints.invariant(using=WELL_FORMED)
def writes_describe_the_past(w: Write, e: Slice, p: Pod) -> Formula:
    """An endpoint in flight describes a past state of its pod."""
    was_so = exists(Edition, Revision, lambda v, r: has_belonged(v, r, p) & (lists_ready(w) >> counts_as_ready(v, r, p)))
    return (writing(w, e, p) & lists(w)) >> was_so


@endpoints.invariant(using=["writes_describe_the_past"], source=f"{SOURCE}; kubernetes#109414")
def endpoints_were_selected(e: Slice, p: Pod) -> Formula:
    """The EndpointSlices of a Service list only pods that it has selected. At some time before it ended, the pod had that
    address, and matched the selector of some version of a Service with that name. It may have been deleted since."""
    return listed(e, p) >> exists(Edition, Revision, lambda v, r: has_belonged(v, r, p))


@endpoints.invariant(using=["writes_describe_the_past"], source=f"{SOURCE}, conditions")
def ready_endpoints_were_ready(e: Slice, p: Pod) -> Formula:
    """A ready endpoint is a pod that has been ready while not terminating, unless publishNotReadyAddresses has been set."""
    return listed_ready(e, p) >> exists(Edition, Revision, lambda v, r: has_belonged(v, r, p) & counts_as_ready(v, r, p))


# ---- how bad it can get


def has_added(c: Any, e: Any, p: Any) -> Formula:
    return listed(e, p) & (adder(e, p) == c)


def answers_for(c: Any, e: Any, p: Any) -> Formula:
    is_adding = exists(Write, lambda w: writing(w, e, p) & adds(w) & (sender(w) == c))
    return (has_added(c, e, p) | is_adding) & ~lapsed(c, e, p)


@endpoints.invariant(using=())
def write_has_one_endpoint(w: Write, e: Slice, f: Slice, p: Pod, q: Pod) -> Formula:
    """A write concerns one slice and one pod."""
    return (writing(w, e, p) & writing(w, f, q)) >> ((e == f) & (p == q))


@endpoints.invariant(using=["leader_has_led", "write_has_one_endpoint"])
def writes_are_tracked(c: Controller, w: Write, x: Write, e: Slice, p: Pod) -> Formula:
    """Until a timeout, the sender of a write tracks it, and sends no other one for that endpoint."""
    is_only = (writing(x, e, p) & waits_for(c, x)) >> (x == w)
    is_tracked = waits_for(c, w) >> ((sender(w) == c) & tracks(c, e, p) & is_only)
    is_awaited = (sender(w) == c) >> (has_led(c) & (waits_for(c, w) | lapsed(c, e, p)))
    return writing(w, e, p) >> (is_tracked & is_awaited)


TRACKER = "leader_has_led", "writes_are_tracked", "write_has_one_endpoint"


@endpoints.invariant(using=TRACKER)
def own_endpoints_are_known(c: Controller, e: Slice, f: Slice, p: Pod) -> Formula:
    """Except after a lapse, a process has cached or tracks each endpoint that it has added. So it adds no second one."""
    knows = (sees(c, e, p) & ~toggled(c, e, p)) | (tracks(c, e, p) & ~awaits_response(c, e, p))
    is_known = has_added(c, e, p) >> (has_led(c) & (knows | lapsed(c, e, p)))
    return is_known & ((answers_for(c, e, p) & answers_for(c, f, p)) >> (e == f))


@endpoints.corollary(using=["own_endpoints_are_known"], source=f"{SOURCE}, duplicate endpoints", assumes=(PORTS, SERVICE_STAYS))
def duplicates_are_bounded(c: Controller, e: Slice, f: Slice, p: Pod) -> Formula:
    """A failover can list a pod in several slices, but only within a bound. An address of a pod is in at most one slice for each
    leader, past or present, besides the slices for which that leader has lost a response or got a stale list."""
    return (has_added(c, e, p) & has_added(c, f, p) & (e != f)) >> (lapsed(c, e, p) | lapsed(c, f, p))


@endpoints.invariant(layer=1, using=["leader_has_led"], source=f"{SOURCE}; EndpointSliceTracker, StaleSlices")
def only_own_slices_block(c: Controller) -> Formula:
    """A leader waits in vain for a slice of a Service only if, since it has started, a slice of that very Service was emptied or
    deleted by a write of another leader, or by one of its own that got no response."""
    return (leads(c) & blocked(c)) >> exists(Slice, lambda e: overruled(c, e))


# ---- since the last quiet state


def is_on_its_way(p: Any, is_such: Callable[[Any], Formula]) -> Formula:
    return exists(Write, Slice, lambda w, e: writing(w, e, p) & is_such(w))


def belongs_by_cache(c: Any, p: Any) -> Formula:
    return leads(c) & belongs(cached_service(c), cached_pods(c), p)


@endpoints.step(source=f"{SOURCE}; kubernetes#109414", strength=Strength.VIEW_RELATIVE)
def withdrawn_pods_stay_out(p: Pod, after: After) -> Formula:
    """Once no slice and no write in flight lists an address of a pod, none does again until some leader has cached a Service that
    selects that pod, and a pod that has not ended. After current caches, that takes a change of either one, or a stale list."""
    may_be_listed = is_listed(p) | is_on_its_way(p, lists)
    return begins(after, may_be_listed) >> exists(Controller, lambda c: belongs_by_cache(c, p))


@endpoints.step(source=f"{SOURCE}, conditions", strength=Strength.VIEW_RELATIVE)
def unready_pods_stay_unready(p: Pod, after: After) -> Formula:
    """Once no slice and no write in flight has a pod as ready, none does again until some leader has cached it as ready and not
    terminating, or has cached publishNotReadyAddresses. After current caches, that takes a change, or a stale list."""
    may_be_ready = exists(Slice, lambda e: listed_ready(e, p)) | is_on_its_way(p, lists_ready)
    has_reason = exists(Controller, lambda c: leads(c) & counts_as_ready(cached_service(c), cached_pods(c), p))
    return begins(after, may_be_ready) >> has_reason


@endpoints.step(source=f"{SOURCE}, duplicate endpoints", assumes=(PORTS, SERVICE_STAYS))
def single_endpoints_stay_single(e: Slice, p: Pod, after: After) -> Formula:
    """Once one slice lists an address of a pod, each leader has observed that, and no write in flight adds it to another slice,
    no failover and no lost response duplicates it, until it leaves that slice, or a stale list lacks that very endpoint."""

    def may_list(f: Any) -> Formula:
        return listed(f, p) | exists(Write, lambda w: writing(w, f, p) & adds(w))

    is_single = forall(Slice, lambda f: may_list(f) >> (f == e))
    return stays_settled(after, environment, stored=listed(e, p), cached=lambda c: sees(c, e, p), safe=is_single)


# ---- what fencing would add

FENCED = ONE_WRITER, LISTS, KNOWN_OUTCOMES


@endpoints.invariant(using=TRACKER, assumes=FENCED)
def leader_knows_slices(c: Controller, d: Controller, w: Write, e: Slice, p: Pod) -> Formula:
    """One process acts, all writes are its own, and it has cached each endpoint that it does not track."""
    is_alone = (leads(d) >> (c == d)) & (writing(w, e, p) >> waits_for(c, w)) & ~overruled(c, e) & ~blocked(c)
    is_current = slice_cache.is_current(c, e, p) & ~rewritten(c, e, p) & ~toggled(c, e, p)
    return leads(c) >> (is_alone & (is_current | (tracks(c, e, p) & ~writing(w, e, p))))


@endpoints.invariant(using=(*WELL_FORMED, "writes_are_tracked", "leader_knows_slices"), assumes=FENCED)
def ends_are_remembered(c: Controller, w: Write, e: Slice, p: Pod) -> Formula:
    """Once a sync has read the end of a pod, each leader has cached it, and no write lists the pod."""
    return known_ended(p) >> (ended(pods(), p) & (leads(c) >> ended(cached_pods(c), p)) & ~(writing(w, e, p) & lists(w)))


@endpoints.invariant(using=(), assumes=[NODES])
def nodes_are_cached(c: Controller, p: Pod) -> Formula:
    """No process lacks a node."""
    return ~lacks_node(c, p)


@endpoints.step(source="k8s.io/endpointslice, reconciler.go", strength=Strength.VIEW_RELATIVE, assumes=(*FENCED, PORTS, NODES))
def selected_pods_stay_listed(c: Controller, w: Write, e: Slice, p: Pod, after: After) -> Formula:
    """The controller never requests the removal of the last endpoint of a pod that it has cached as selected and not ended."""
    removes = listed(e, p) & ~writing(w, e, p) & after(writing(w, e, p) & ~lists(w) & waits_for(c, w))
    another_stays = exists(Slice, lambda f: (f != e) & listed(f, p) & ~exists(Write, lambda x: writing(x, f, p)))
    return (removes & belongs(cached_service(c), cached_pods(c), p)) >> another_stays


@endpoints.step(source="kubernetes#109414", strength=Strength.VIEW_RELATIVE, assumes=FENCED)
def ended_pods_do_not_return(e: Slice, p: Pod, after: After) -> Formula:
    """Once a sync has read that a pod has ended, no slice gains its address, which another pod may have by then."""
    return (known_ended(p) & after(listed(e, p))) >> listed(e, p)
