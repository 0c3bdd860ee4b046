"""The state of one Service: what is stored, what is in flight, what each process knows, and what has happened."""

from typing import Any

from kubeproof.models.environment import Environment
from kubeproof.models.hypotheses import FINAL_PHASES, NO_FENCING
from kubeproof.models.logic import TRUE, Element, Formula, Hypothesis, Release, Specification, View, exists, forall, iff


class Pod(Element):
    """A pod at an IP address, by its UID and that address."""


class Slice(Element):
    """An EndpointSlice that the controller manages for the Service. One that does not exist is empty."""


class Revision(Element, ordered=True):
    """The state of all pods in the Service's namespace at one time."""


class Edition(Element, ordered=True):
    """A state of the Service."""


class Controller(Element):
    """One run of a controller process: after a restart it counts as another one."""


class Write(Element):
    """The part of a creation, an update or a deletion of a slice that concerns one pod."""


OWN_SLICES = Hypothesis("own_slices", "only the EndpointSlice controller writes or deletes the slices that it manages")
NO_OTHER_SLICES = Hypothesis(
    "no_other_slices",
    "the EndpointSlice controller manages all slices of the Service; those of a user, and those that mirror an Endpoints object,"
    " may list any pod as ready",
)
PORTS = Hypothesis(
    "fixed_ports", "the Service has `ports`, and keeps them and its `ipFamilies`; otherwise endpoints move between slices"
)
NODES = Hypothesis(
    "nodes_cached",
    "the controller has cached the node of each selected pod; it omits other pods, except with publishNotReadyAddresses",
    unmet=True,
)
RETRIES = Hypothesis(
    "sync_succeeds", "a sync succeeds within 15 retries, after which the controller drops the Service", unmet=True
)
SUCCESSORS = Hypothesis(
    "replacements_delivered",
    "the informer does not miss, by listing again, that a pod was replaced by one with the same name, labels, address and"
    " readiness",
    unmet=True,
)
SERVICE_STAYS = Hypothesis("service_stays", "neither the Service nor its namespace is being deleted, so slices can be created")
REMOVALS = Hypothesis(
    "slice_removals_delivered",
    "if a slice that a leader has written is removed, the leader gets that event, and does so after the response to its write",
    unmet=True,
)

endpoints = Specification(
    "endpoints",
    "With any number of leaders, the EndpointSlices of a Service list only pods that it has selected.",
    (Pod, Slice, Revision, Edition, Controller, Write),
    universes=(
        {"pod": 1, "slice": 2, "revision": 2, "edition": 2, "controller": 2, "write": 2},
        {"pod": 2, "slice": 2, "revision": 2, "edition": 1, "controller": 1, "write": 2},
    ),
    hypotheses=(OWN_SLICES, NO_OTHER_SLICES, FINAL_PHASES),
    release=Release(
        "Kubernetes",
        unmet=(
            NO_FENCING,
            "A former leader can remove all endpoints. If it deletes a slice that its successor has never written, that queues"
            " nothing.",
            "A leader that misses the removal of a slice which it has written takes its cache for outdated. It writes no slice of"
            " that Service until it is restarted.",
            "Before 1.35, a leader may list from an API server that lags, and publish a past state of a pod again.",
            "After a write whose response is lost, the next sync may start from outdated slices.",
            "A pod whose node is missing from the controller's cache is withdrawn, although it may be ready.",
            "If the informer lists again and so misses that a pod was replaced, its endpoint keeps the former UID until the"
            " next sync.",
            "After 15 failed retries the slices stay wrong until the next sync.",
        ),
    ),
)

# ---- what revisions and versions contain

selected = endpoints.relation(
    "selected",
    Edition,
    Revision,
    Pod,
    rigid=True,
    says="the pod exists, matches the selector, and has the address, in one of `ipFamilies`",
)
ready = endpoints.relation("ready", Revision, Pod, rigid=True, says="its condition Ready is true")
terminating = endpoints.relation("terminating", Revision, Pod, rigid=True, says="it has a deletionTimestamp")
ended = endpoints.relation("ended", Revision, Pod, rigid=True, says="it has reached the phase Succeeded or Failed")
managed = endpoints.relation("managed", Edition, rigid=True, says="the Service has a selector, and is not of type ExternalName")
publishes_all = endpoints.relation("publishes_all", Edition, rigid=True, says="spec.publishNotReadyAddresses")

endpoints.axiom(
    "ended_pods_stay_ended",
    forall(Revision, Revision, Pod, lambda r, q, p: ((r <= q) & ended(r, p)) >> ended(q, p)),
    "a pod that has ended stays ended (the assumption final_phases)",
)

# ---- the store

pods = endpoints.function("pods", to=Revision, says="the stored state of the pods")
service = endpoints.function("service", to=Edition, says="the stored state of the Service")
listed = endpoints.relation("listed", Slice, Pod, says="the slice has an endpoint for the pod")
listed_ready = endpoints.relation("listed_ready", Slice, Pod, says="conditions.ready of the endpoint")
endpoints.init("slices", forall(Slice, Pod, lambda e, p: ~listed(e, p) & ~listed_ready(e, p)))

# ---- history

known_ended = endpoints.relation("known_ended", Pod, ghost=True, says="a sync has read that the pod has ended")
sender = endpoints.function("sender", Write, to=Controller, ghost=True, says="the process that has sent it")
adder = endpoints.function("adder", Slice, Pod, to=Controller, ghost=True, says="the process that has added the endpoint")
lapsed = endpoints.relation(
    "lapsed", Controller, Slice, Pod, ghost=True, says="its write has got no response, or a stale list has set the endpoint back"
)
rewritten = endpoints.relation("rewritten", Controller, Slice, Pod, ghost=True, says="it was written since the cache was current")
toggled = endpoints.relation("toggled", Controller, Slice, Pod, ghost=True, says="it was added or removed since then")
overruled = endpoints.relation(
    "overruled", Controller, Slice, ghost=True, says="a removal that it did not wait for has hit the slice"
)
endpoints.init("no_sync", forall(Pod, lambda p: ~known_ended(p)))
endpoints.init("no_lapse", forall(Controller, Slice, Pod, lambda c, e, p: ~lapsed(c, e, p)))

# ---- processes and their requests

environment = Environment(endpoints, Controller, stored=[pods, service, listed, listed_ready])
leads = environment.leads
has_led = environment.has_led

writes = environment.requests(
    "writing", Write, Slice, Pod, says="the write of this endpoint may yet be applied", applies_once=True
)
writing = writes.in_flight
lists = endpoints.relation("lists", Write, says="the written slice has the endpoint")
lists_ready = endpoints.relation("lists_ready", Write, says="it has the endpoint as ready")
adds = endpoints.relation("adds", Write, says="it has the endpoint, unlike the slice that its sender had cached")

queued = environment.relation("queued", says="the Service is in its work queue, or is being processed")
waits_for = environment.relation("waits_for", Write, says="it has sent the write, and has not given up on the response")
tracks = environment.relation("tracks", Slice, Pod, says="it has written the endpoint, and has not cached that write yet")
expects = environment.relation("expects", Slice, Pod, says="its latest write of the endpoint lists the pod")
blocked = environment.relation("blocked", says="its tracker waits for a slice that is gone, so each sync fails")
lacks_node = environment.relation("lacks_node", Pod, says="the node of the pod is not in its cache")

cached_pods = endpoints.function("cached_pods", Controller, to=Revision, says="the state of the pods in its cache")
cached_service = endpoints.function("cached_service", Controller, to=Edition, says="the state of the Service in its cache")
sees = environment.relation("sees", Slice, Pod, says="the cached slice has an endpoint for the pod")
sees_ready = environment.relation("sees_ready", Slice, Pod, says="the cached endpoint is ready")


def is_listing_not_older(c: Any, e: Any, p: Any, is_listed: Any) -> Formula:
    return toggled(c, e, p) | iff(sees(c, e, p), is_listed)


def _is_endpoint_not_older(c: Any, e: Any, p: Any, is_listed: Any, is_ready: Any) -> Formula:
    return is_listing_not_older(c, e, p, is_listed) & (rewritten(c, e, p) | iff(sees_ready(c, e, p), is_ready))


pod_cache = environment.cache(
    "pod_cache", {cached_pods: pods}, was_stored=lambda r: r <= pods(), is_not_older=lambda c, r: cached_pods(c) <= r
)
service_cache = environment.cache(
    "service_cache",
    {cached_service: service},
    was_stored=lambda v: v <= service(),
    is_not_older=lambda c, v: cached_service(c) <= v,
)
slice_cache = environment.cache(
    "slice_cache",
    {sees: listed, sees_ready: listed_ready},
    was_stored=lambda *_: TRUE,  # No proof depends on what a stale slice has.
    is_not_older=_is_endpoint_not_older,
)


def is_in_flight(w: Any) -> Formula:
    return exists(Slice, Pod, lambda e, p: writing(w, e, p))


endpoints.finite(Pod, Slice)
endpoints.in_use(Write, is_in_flight)

# ---- what the slices should have


def belongs(v: Any, r: Any, p: Any) -> Formula:
    """The pod is to be an endpoint (ShouldPodBeInEndpoints)."""
    return selected(v, r, p) & ~ended(r, p)


def counts_as_ready(v: Any, r: Any, p: Any) -> Formula:
    return publishes_all(v) | (ready(r, p) & ~terminating(r, p))


def looks_same(v: Any, r: Any, q: Any, p: Any) -> Formula:
    """The event handler finds no difference between two states of the pod. It ignores the phase (podEndpointsChanged)."""
    same_conditions = iff(ready(r, p), ready(q, p)) & iff(terminating(r, p), terminating(q, p))
    return iff(selected(v, r, p), selected(v, q, p)) & (selected(v, r, p) >> same_conditions)


def is_wanted(c: Any, p: Any) -> Formula:
    v = cached_service(c)
    return belongs(v, cached_pods(c), p) & (lacks_node(c, p) >> publishes_all(v))


def is_wanted_ready(c: Any, p: Any) -> Formula:
    return counts_as_ready(cached_service(c), cached_pods(c), p)


def is_listed(p: Any) -> Formula:
    return exists(Slice, lambda e: listed(e, p))


# ---- pictures


@endpoints.picture(Slice)
def draw_slice(view: View, e: object) -> str:
    """`p1 (ready), p2`."""
    return ", ".join(f"{p} (ready)" if view.holds(listed_ready, e, p) else str(p) for p in view.those(listed, e))
