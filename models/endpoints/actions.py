"""What users, the controller, its informers and the API servers do (pkg/controller/endpointslice, k8s.io/endpointslice).

A sync is the step `sync`, followed by one for each endpoint that it writes. Its requests are then in flight.
"""

from typing import Any

from kubeproof.models.endpoints.state import (
    NODES,
    REMOVALS,
    RETRIES,
    SUCCESSORS,
    Controller,
    Edition,
    Pod,
    Revision,
    Slice,
    Write,
    adder,
    adds,
    blocked,
    cached_pods,
    cached_service,
    ended,
    endpoints,
    environment,
    expects,
    is_in_flight,
    is_listing_not_older,
    is_wanted,
    is_wanted_ready,
    known_ended,
    lacks_node,
    lapsed,
    listed,
    listed_ready,
    lists,
    lists_ready,
    looks_same,
    managed,
    overruled,
    pod_cache,
    pods,
    publishes_all,
    queued,
    rewritten,
    sees,
    sees_ready,
    selected,
    sender,
    service,
    service_cache,
    slice_cache,
    toggled,
    tracks,
    waits_for,
    writes,
    writing,
)
from kubeproof.models.logic import ANY, FALSE, TRUE, Action, Boolean, Formula, Relation, exists, iff, ite
from kubeproof.models.logic.formulas import conjunction
from kubeproof.models.logic.rewriting import Update, make_arguments


def relies_on(c: Any, e: Any, p: Any) -> Formula:
    return sees(c, e, p) & ~tracks(c, e, p)


def is_missing(c: Any, p: Any) -> Formula:
    return is_wanted(c, p) & ~exists(Slice, lambda e: sees(c, e, p))


def is_outdated(c: Any, e: Any, p: Any) -> Formula:
    return relies_on(c, e, p) & ~iff(sees_ready(c, e, p), is_wanted_ready(c, p))


def is_surplus(c: Any, e: Any, p: Any) -> Formula:
    return sees(c, e, p) & (~is_wanted(c, p) | exists(Slice, lambda f: (f != e) & relies_on(c, f, p)))


def has_work(c: Any) -> Formula:
    differs = exists(Slice, Pod, lambda e, p: is_missing(c, p) | is_outdated(c, e, p) | is_surplus(c, e, p))
    return managed(cached_service(c)) & differs


def awaits_response(c: Any, e: Any, p: Any) -> Formula:
    return exists(Write, lambda w: writing(w, e, p) & waits_for(c, w))


def _put(do: Action, relation: Relation, place: tuple[Any, ...], value: Any) -> None:
    arguments = make_arguments(relation)
    is_here = conjunction(*(own == given for own, given in zip(arguments, place, strict=True)))
    do.updates[relation] = Update(arguments, ite(is_here, value, relation(*arguments)))


# ---- users and kubelets


@endpoints.action
def change_pods(do: Action, r: Revision) -> None:
    """Pods are created, changed or removed. A change of a field that is not described needs no step."""
    do.require(pods() < r, "is_later")
    do.assign(pods, (), r)


@endpoints.action
def change_service(do: Action, v: Edition) -> None:
    """The Service is changed."""
    do.require(service() < v, "is_later")
    do.assign(service, (), v)


# ---- the controller


@environment.start
def start(do: Action, c: Controller) -> None:
    """A new leader lists the objects, and queues the Service. It tracks no slice."""
    do.add(queued, c)
    do.remove(rewritten, c, ANY, ANY)
    do.remove(toggled, c, ANY, ANY)
    do.remove(overruled, c, ANY)


@environment.stop
def stop(do: Action, c: Controller) -> None:
    """A leader crashes, or exits because it has lost its Lease."""


@endpoints.action
def enqueue(do: Action, c: Controller) -> None:
    """Any other event queues the Service: one of a slice, or a resync."""
    do.add(queued, c)


@environment.decision
def sync(do: Action, c: Controller) -> None:
    """A worker reads the caches. The Service leaves the queue if there is nothing to write."""
    do.require(~exists(Slice, Pod, lambda e, p: tracks(c, e, p)), "has_own_writes")
    _put(do, queued, (c,), has_work(c))
    do.set(known_ended, lambda p: known_ended(p) | ended(cached_pods(c), p))


def _send(do: Action, c: Controller, w: Write, e: Slice, p: Pod, *, is_listed: Formula, is_ready: Formula) -> None:
    do.require(~blocked(c) & ~tracks(c, e, p), "has_own_writes")
    do.require(~is_in_flight(w), "new_write")
    writes.send(do, w, e, p)
    _put(do, lists, (w,), is_listed)
    _put(do, lists_ready, (w,), is_ready)
    _put(do, adds, (w,), is_listed & ~sees(c, e, p))
    do.assign(sender, (w,), c)
    do.set(waits_for, lambda d, x: ite(x == w, d == c, waits_for(d, x)))
    do.add(tracks, c, e, p)
    _put(do, expects, (c, e, p), is_listed)
    do.add(queued, c)


def send_endpoint(do: Action, c: Controller, w: Write, e: Slice, p: Pod, is_ready: Formula) -> None:
    """Let a process write an endpoint with some readiness."""
    do.require(managed(cached_service(c)), "has_selector")
    do.require(selected(cached_service(c), cached_pods(c), p), "is_selected")
    do.require(~ended(cached_pods(c), p), "has_not_ended")
    do.require(lacks_node(c, p) >> publishes_all(cached_service(c)), "has_node")
    do.require(sees(c, e, p) | ~exists(Slice, lambda f: sees(c, f, p) | tracks(c, f, p)), "is_no_duplicate")
    _send(do, c, w, e, p, is_listed=TRUE, is_ready=is_ready)


@environment.decision
def publish(do: Action, c: Controller, w: Write, e: Slice, p: Pod) -> None:
    """The controller adds an endpoint to a slice, or updates its readiness."""
    send_endpoint(do, c, w, e, p, is_wanted_ready(c, p))


@environment.decision
def withdraw(do: Action, c: Controller, w: Write, e: Slice, p: Pod) -> None:
    """The controller removes an endpoint that is not wanted, or that another slice has, too."""
    do.require(managed(cached_service(c)), "has_selector")
    do.require(is_surplus(c, e, p), "is_surplus")
    _send(do, c, w, e, p, is_listed=FALSE, is_ready=FALSE)


@environment.decision
def discard(do: Action, c: Controller, w: Write, e: Slice, p: Pod) -> None:
    """The controller deletes or reuses a slice. That names no version, and so also removes an endpoint that it has not cached."""
    do.require(~exists(Pod, lambda q: relies_on(c, e, q)), "is_emptied")
    _send(do, c, w, e, p, is_listed=FALSE, is_ready=FALSE)


@environment.timeout
def time_out(do: Action, c: Controller, e: Slice, p: Pod) -> None:
    """The response to a write is lost. The tracker does not learn of the write, and the sync is tried again."""
    do.set(waits_for, lambda d, w: waits_for(d, w) & ~((d == c) & writing(w, e, p)))
    do.remove(tracks, c, e, p)
    do.add(lapsed, c, e, p)


@endpoints.action
def give_up(do: Action, c: Controller) -> None:
    """The controller drops the Service from its queue after 15 retries."""
    do.violate(RETRIES)
    do.remove(queued, c)


# ---- its informers


@pod_cache.delivery
def observe_pods(do: Action, c: Controller, r: Revision) -> None:
    """The cache gets a state of the pods. A change of one that the cached Service selects, before or after, queues that."""
    _put(do, queued, (c,), queued(c) | exists(Pod, lambda p: ~looks_same(cached_service(c), cached_pods(c), r, p)))


@endpoints.action
def miss_replacement(do: Action, c: Controller, r: Revision, p: Pod, q: Pod) -> None:
    """The informer lists again, and takes the pod q for its former namesake p. That queues nothing."""
    v = cached_service(c)
    has_gone = selected(v, cached_pods(c), p) & ~selected(v, r, p)
    has_come = ~selected(v, cached_pods(c), q) & selected(v, r, q)
    do.violate(SUCCESSORS)
    do.require((cached_pods(c) < r) & (r <= pods()) & has_gone & has_come, "was_replaced")
    do.assign(cached_pods, (c,), r)


@service_cache.delivery
def observe_service(do: Action, c: Controller, v: Edition) -> None:  # noqa: ARG001
    """The cache gets a state of the Service, which queues it."""
    do.add(queued, c)


@endpoints.action
def observe_node(do: Action, c: Controller, p: Pod) -> None:
    """The node of a pod leaves the cache, or returns to it. That queues nothing."""
    do.violate(NODES)
    _put(do, lacks_node, (c, p), ~lacks_node(c, p))


@endpoints.action
def observe_slice(do: Action, c: Controller, e: Slice, p: Pod) -> None:
    """The cache gets the stored endpoint, which satisfies the tracker. That need not queue the Service: the deletion of a slice
    does so only if this process has written it (onEndpointSliceDelete)."""
    do.require(~awaits_response(c, e, p), "is_answered")
    slice_cache.catch_up(do, c, e, p)
    do.remove(tracks, c, e, p)
    do.remove(rewritten, c, e, p)
    do.remove(toggled, c, e, p)


@slice_cache.delivery
def deliver_slice(do: Action, c: Controller, e: Slice, p: Pod, is_listed: Boolean, is_ready: Boolean) -> None:  # noqa: ARG001
    """The cache gets any state of an endpoint."""
    _put(do, lapsed, (c, e, p), lapsed(c, e, p) | ~is_listing_not_older(c, e, p, is_listed))


@endpoints.action
def miss_removal(do: Action, c: Controller, e: Slice) -> None:
    """A slice that a leader has just written is deleted. Its informer misses that slice by listing again, or is faster than the
    response. The tracker then waits for it for ever (StaleSlices)."""
    do.violate(REMOVALS)
    do.require(overruled(c, e), "was_deleted")
    do.add(blocked, c)


# ---- the API servers


@writes.arrival
def apply(do: Action, w: Write, e: Slice, p: Pod) -> None:
    """A write is applied. One that keeps an endpoint names a resourceVersion, and so does not bring it back."""
    is_listed = lists(w) & (adds(w) | listed(e, p))
    toggles = ~iff(is_listed, listed(e, p))
    _put(do, listed, (e, p), is_listed)
    _put(do, listed_ready, (e, p), is_listed & lists_ready(w))
    do.assign(adder, (e, p), ite(listed(e, p), adder(e, p), sender(w)))
    do.add(rewritten, ANY, e, p)
    do.set(toggled, lambda c, f, q: toggled(c, f, q) | ((f == e) & (q == p) & toggles))
    do.set(overruled, lambda c, f: overruled(c, f) | ((f == e) & ~lists(w) & ~waits_for(c, w)))


@writes.rejection
def reject(do: Action, w: Write, e: Slice, p: Pod) -> None:
    """A write fails, and its sync is tried again."""
    do.set(tracks, lambda c, f, q: tracks(c, f, q) & ~(waits_for(c, w) & (f == e) & (q == p)))


environment.close()

endpoints.needs_not("withdraw.has_selector", "it only causes the flaw that slices are left behind (kubernetes#118376)")
endpoints.needs_not("publish.has_node", "it only decides whether the controller comes to rest")
endpoints.needs_not("deliver_slice.was_stored", "no proof depends on what a stale slice has")
endpoints.needs_not("observe_service.never_goes_back", "a later Service can have any selector")
for name in ("time_out", "observe_pods", "observe_service", "observe_slice", "deliver_slice"):
    endpoints.needs_not(f"{name}.leads", "nothing reads the memory of a process that does not act")
