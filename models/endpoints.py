"""The endpoints of a Service: which pods its EndpointSlices list, and which of them as ready.

For one Service, and any number of pods, slices and changes. The controller has one cache of the pods and one of the Service,
and each lags by itself. An event may queue the Service, a sync reads both caches, and its writes follow one by one. So an
endpoint describes a past state of its pod. A new leader is a sync that no event has caused.

Two flaws of the release are included: the end of a pod need not queue the Service, and the slices stay when the Service
loses its selector. The deprecated Endpoints object, mirrored slices, ports, hints, and the conditions `serving` and
`terminating` are not described.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from kubeproof.models.hypotheses import ATOMIC_WRITES, FINAL_PHASES, LISTS, NO_FENCING, ONE_WRITER
from kubeproof.models.logic import (
    ENABLED,
    Action,
    Element,
    Formula,
    Hypothesis,
    Liveness,
    Release,
    Specification,
    Strength,
    View,
    exists,
    forall,
    iff,
    those,
)
from kubeproof.models.logic.specification import Script, Steps


class Pod(Element):
    """A pod at an IP address, by its UID and that address."""


class Slice(Element):
    """An EndpointSlice that the controller manages for the Service. One that does not exist is empty."""


class Revision(Element, ordered=True):
    """The state of all pods in the Service's namespace at one time."""


class Version(Element, ordered=True):
    """A state of the Service."""


After = Callable[[Any], Any]

OWN_SLICES = Hypothesis("own_slices", "only the EndpointSlice controller writes or deletes the slices that it manages")
NO_OTHER_SLICES = Hypothesis(
    "no_other_slices",
    "the EndpointSlice controller manages all slices of the Service; those of a user, and those that mirror an Endpoints object,"
    " may list any pod as ready",
)
SLICES = Hypothesis(
    "slices_observed",
    "a sync starts from the stored slices; the controller's tracker ensures that only for writes whose responses arrive",
    unmet=True,
)
PORTS = Hypothesis("fixed_ports", "the Service keeps its `ports` and `ipFamilies`; a change moves endpoints between slices")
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

endpoints = Specification(
    "endpoints",
    "The EndpointSlices of a Service list only pods that it has selected, and eventually all such pods that run, with their"
    " readiness.",
    (Pod, Slice, Revision, Version),
    universes=({"pod": 1, "slice": 2, "revision": 3, "version": 2}, {"pod": 2, "slice": 2, "revision": 4, "version": 3}),
    hypotheses=(ATOMIC_WRITES, ONE_WRITER, LISTS, OWN_SLICES, NO_OTHER_SLICES, SLICES, FINAL_PHASES),
    release=Release(
        "Kubernetes",
        unmet=(
            NO_FENCING,
            "A new leader may list from an API server that lags, and publish a past state of a pod again.",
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
    Version,
    Revision,
    Pod,
    rigid=True,
    says="the pod exists, matches the selector, and has the address, in one of `ipFamilies`",
)
ready = endpoints.relation("ready", Revision, Pod, rigid=True, says="its condition Ready is true")
terminating = endpoints.relation("terminating", Revision, Pod, rigid=True, says="it has a deletionTimestamp")
ended = endpoints.relation("ended", Revision, Pod, rigid=True, says="it has reached the phase Succeeded or Failed")
managed = endpoints.relation("managed", Version, rigid=True, says="the Service has a selector, and is not of type ExternalName")
publishes_all = endpoints.relation("publishes_all", Version, rigid=True, says="spec.publishNotReadyAddresses")

endpoints.axiom(
    "ended_pods_stay_ended",
    forall(Revision, Revision, Pod, lambda r, q, p: ((r <= q) & ended(r, p)) >> ended(q, p)),
    "a pod that has ended stays ended (the assumption final_phases)",
)

# ---- the store

pods = endpoints.function("pods", to=Revision, says="the stored state of the pods")
service = endpoints.function("service", to=Version, says="the stored state of the Service")
listed = endpoints.relation("listed", Slice, Pod, says="the slice has an endpoint for the pod")
listed_ready = endpoints.relation("listed_ready", Slice, Pod, says="conditions.ready of the endpoint")

# ---- the controller

cached_pods = endpoints.function("cached_pods", to=Revision, says="the state of the pods in the controller's cache")
cached_service = endpoints.function("cached_service", to=Version, says="the state of the Service in the controller's cache")
queued = endpoints.relation("queued", says="the Service is in the controller's work queue")
read_pods = endpoints.function("read_pods", to=Revision, says="what the latest sync has read")
read_service = endpoints.function("read_service", to=Version, says="what the latest sync has read")

# ---- history

known_ended = endpoints.relation("known_ended", Pod, ghost=True, says="a sync has read that the pod has ended")

# ---- initially

endpoints.init("slices", forall(Slice, Pod, lambda e, p: ~listed(e, p) & ~listed_ready(e, p) & ~known_ended(p)))
endpoints.init("pods", (read_pods() == pods()) & (cached_pods() == pods()))
endpoints.init("service", (read_service() == service()) & (cached_service() == service()))


def belongs(v: Any, r: Any, p: Any) -> Formula:
    """The pod is to be an endpoint (ShouldPodBeInEndpoints)."""
    return selected(v, r, p) & ~ended(r, p)


def counts_as_ready(v: Any, r: Any, p: Any) -> Formula:
    return publishes_all(v) | (ready(r, p) & ~terminating(r, p))


def looks_same(v: Any, r: Any, q: Any, p: Any) -> Formula:
    """The event handler finds no difference between two states of the pod. It ignores the phase (podEndpointsChanged)."""
    same_conditions = iff(ready(r, p), ready(q, p)) & iff(terminating(r, p), terminating(q, p))
    return iff(selected(v, r, p), selected(v, q, p)) & (selected(v, r, p) >> same_conditions)


def is_wanted(p: Any) -> Formula:
    return belongs(read_service(), read_pods(), p)


def is_listed(p: Any) -> Formula:
    return exists(Slice, lambda e: listed(e, p))


# ---- users and kubelets


@endpoints.action
def change_pods(do: Action, r: Revision) -> None:
    """Pods are created, changed or removed. A change of a field that is not described needs no step."""
    do.require(pods() < r, "is_later")
    do.assign(pods, (), r)


@endpoints.action
def change_service(do: Action, v: Version) -> None:
    """The Service is changed."""
    do.require(service() < v, "is_later")
    do.assign(service, (), v)


# ---- the controller


@endpoints.action
def observe_pods(do: Action, r: Revision) -> None:
    """The cache of pods advances. A change of a pod that the cached Service selects, before or after, queues the Service."""
    do.require(cached_pods() < r, "never_goes_back")
    do.require(r <= pods(), "was_written")
    do.set(queued, lambda: queued() | exists(Pod, lambda p: ~looks_same(cached_service(), cached_pods(), r, p)))
    do.assign(cached_pods, (), r)


@endpoints.action
def observe_service(do: Action, v: Version) -> None:
    """The cache of the Service advances, which queues it."""
    do.require(cached_service() < v, "never_goes_back")
    do.require(v <= service(), "was_written")
    do.add(queued)
    do.assign(cached_service, (), v)


@endpoints.action
def sync(do: Action) -> None:
    """A worker takes the Service from the queue, and reads both caches."""
    do.remove(queued)
    do.assign(read_pods, (), cached_pods())
    do.assign(read_service, (), cached_service())
    do.set(known_ended, lambda p: known_ended(p) | ended(cached_pods(), p))


@endpoints.action
def publish(do: Action, e: Slice, p: Pod) -> None:
    """A write adds an endpoint to a slice, or updates its readiness."""
    do.require(managed(read_service()), "has_selector")
    do.require(selected(read_service(), read_pods(), p), "is_selected")
    do.require(~ended(read_pods(), p), "has_not_ended")
    is_ready = counts_as_ready(read_service(), read_pods(), p)
    do.add(listed, e, p)
    do.set(listed_ready, lambda f, q: ((f == e) & (q == p) & is_ready) | (((f != e) | (q != p)) & listed_ready(f, q)))


@endpoints.action
def withdraw(do: Action, e: Slice, p: Pod) -> None:
    """An update or the deletion of a slice removes an endpoint that is not wanted, or that another slice has, too."""
    do.require(managed(read_service()), "has_selector")
    do.require(~is_wanted(p) | exists(Slice, lambda f: (f != e) & listed(f, p)), "is_surplus")
    do.remove(listed, e, p)
    do.remove(listed_ready, e, p)


# ---- invariants


@endpoints.invariant
def caches_lag() -> Formula:
    of_pods = (read_pods() <= cached_pods()) & (cached_pods() <= pods())
    return of_pods & (read_service() <= cached_service()) & (cached_service() <= service())


@endpoints.invariant
def ends_are_remembered(p: Pod) -> Formula:
    return known_ended(p) >> ended(read_pods(), p)


@endpoints.invariant
def changes_are_queued(p: Pod) -> Formula:
    """Unless the Service is queued, the caches differ from what the latest sync has read only in what the handlers ignore."""
    return queued() | ((read_service() == cached_service()) & looks_same(read_service(), read_pods(), cached_pods(), p))


# ---- promised properties

SOURCE = "Kubernetes, EndpointSlices"


def has_belonged(v: Any, r: Any, p: Any) -> Formula:
    return (v <= service()) & (r <= pods()) & managed(v) & belongs(v, r, p)


@endpoints.invariant(source=f"{SOURCE}; kubernetes#109414")
def endpoints_were_selected(e: Slice, p: Pod) -> Formula:
    """Each endpoint is a pod that, at some time before it ended, had that address and matched the selector of some version of the
    Service."""
    return listed(e, p) >> exists(Version, Revision, lambda v, r: has_belonged(v, r, p))


@endpoints.invariant(source=f"{SOURCE}, conditions")
def ready_endpoints_were_ready(e: Slice, p: Pod) -> Formula:
    """A ready endpoint is a pod that has been ready while not terminating, unless publishNotReadyAddresses has been set."""
    return listed_ready(e, p) >> exists(Version, Revision, lambda v, r: has_belonged(v, r, p) & counts_as_ready(v, r, p))


@endpoints.step(source="k8s.io/endpointslice, reconciler.go", strength=Strength.VIEW_RELATIVE, assumes=(PORTS, NODES))
def selected_pods_stay_listed(p: Pod, after: After) -> Formula:
    """No write removes the last endpoint of a pod that the sync has read as selected and not ended."""
    return (is_listed(p) & is_wanted(p)) >> after(is_listed(p))


@endpoints.step(source="kubernetes#109414", strength=Strength.VIEW_RELATIVE)
def ended_pods_do_not_return(e: Slice, p: Pod, after: After) -> Formula:
    """Once a sync has read that a pod has ended, no slice gains its address, which another pod may have by then."""
    return (known_ended(p) & after(listed(e, p))) >> listed(e, p)


endpoints.needs_not("withdraw.has_selector", "it only causes the flaw that slices are left behind (kubernetes#118376)")

# ---- liveness


def is_missing(p: Any) -> Formula:
    return managed(read_service()) & is_wanted(p) & ~is_listed(p)


def is_outdated(e: Any, p: Any) -> Formula:
    is_right = iff(listed_ready(e, p), counts_as_ready(read_service(), read_pods(), p))
    return managed(read_service()) & is_wanted(p) & listed(e, p) & ~is_right


def is_surplus(e: Any, p: Any) -> Formula:
    return managed(read_service()) & ~is_wanted(p) & listed(e, p)


def is_described(p: Any) -> Formula:
    """The slices are right about the stored pod, except that they may list one that has ended."""
    v = service()
    r = pods()
    are_right = forall(Slice, lambda e: listed(e, p) >> (selected(v, r, p) & iff(listed_ready(e, p), counts_as_ready(v, r, p))))
    return are_right & (belongs(v, r, p) >> is_listed(p))


endpoints.finite(Pod, Slice)
live = Liveness(endpoints)
live.stop("change_pods", "change_service")
live.fair("observe_pods", only=lambda r: r == pods(), because="the watch catches up")
live.fair("observe_service", only=lambda v: v == service(), because="the watch catches up")
live.fair("sync", only=lambda: queued(), because="a leader runs; the theorem does not rely on the informers' resync")
live.fair("publish", "p", only=lambda e, p: is_missing(p) | is_outdated(e, p), because="a failed sync is retried")
live.fair("withdraw", "e p", only=is_surplus, because="a failed sync is retried")
live.settles(
    "caches_catch_up",
    "The caches have the stored pods and Service.",
    (cached_pods() == pods()) & (cached_service() == service()),
    rank=[those(cached_pods() != pods()), those(cached_service() != service())],
    helpful={"observe_pods": ENABLED, "observe_service": ENABLED},
    using=["caches_lag"],
)
live.settles(
    "slices_converge",
    "Eventually the slices list only selected pods, and all of them that have an address and have not ended; a pod that has"
    " ended may stay listed. An endpoint is then ready if its pod is ready and not terminating, or always with"
    " publishNotReadyAddresses. This covers Services with a selector, except those of type ExternalName.",
    managed(service()) >> forall(Pod, is_described),
    rank=[
        those(queued()),
        those(read_pods() != pods()),
        those(Pod, is_missing),
        those(Slice, Pod, lambda e, p: is_outdated(e, p) | is_surplus(e, p)),
    ],
    helpful={"sync": ENABLED, "publish": ENABLED, "withdraw": ENABLED},
    source=SOURCE,
    assumes=(NODES, RETRIES, SUCCESSORS, SERVICE_STAYS),
    using=["caches_lag", "changes_are_queued"],
)

# ---- pictures


@endpoints.picture(Slice)
def draw_slice(view: View, e: object) -> str:
    """`p1 (ready), p2`."""
    return ", ".join(f"{p} (ready)" if view.holds(listed_ready, e, p) else str(p) for p in view.those(listed, e))


# ---- witnesses

one = {"pod": 1, "slice": 1, "revision": 2, "version": 2}
pod_changes: Steps = ("change_pods", "observe_pods")
service_changes: Steps = ("change_service", "observe_service")
IS_IDLE = managed(service()) & ~queued()

endpoints.sometimes(
    "ended_pod_stays_ready",
    "A flaw: a pod ends while it is not ready. Nothing is queued, and with publishNotReadyAddresses it stays a ready endpoint.",
    Script(("publish", *pod_changes), one),
    IS_IDLE & exists(Slice, Pod, lambda e, p: listed_ready(e, p) & ended(pods(), p) & ~ready(pods(), p)),
)
endpoints.sometimes(
    "slices_outlive_selector",
    "A flaw: the Service loses its selector, and its endpoints stay (kubernetes#118376).",
    Script(("publish", *service_changes, "sync"), one),
    ~managed(read_service()) & exists(Pod, is_listed),
)
endpoints.admits(
    "pod_leaves",
    "A pod becomes an endpoint, loses its label, and is withdrawn.",
    Script(("publish", *pod_changes, "sync", "withdraw"), one),
    "slices_converge",
)

# ---- mutants


def ignore_termination() -> Callable[..., None]:
    """Return an action that replaces `publish`, and so has its name."""

    def publish(do: Action, e: Slice, p: Pod) -> None:
        """An endpoint is ready whenever its pod is, even if that is terminating."""
        do.require(managed(read_service()) & is_wanted(p) & ready(read_pods(), p), "is_ready")
        do.add(listed, e, p)
        do.add(listed_ready, e, p)

    return publish


def ignore_readiness() -> Callable[..., None]:
    """Return an action that replaces `publish`, and so has its name."""

    def publish(do: Action, e: Slice, p: Pod) -> None:
        """Every endpoint is ready."""
        do.require(managed(read_service()) & is_wanted(p), "is_wanted")
        do.add(listed, e, p)
        do.add(listed_ready, e, p)

    return publish


endpoints.never(
    "foreign_pod",
    "A pod that the Service has never selected becomes an endpoint.",
    breaks="endpoints_were_selected",
    without=["publish.is_selected"],
    script=Script(("publish",), one, given=~exists(Version, Revision, Pod, selected)),
)
endpoints.never(
    "kubernetes_109414",
    "A pod has ended, and its address is published.",
    breaks="ended_pods_do_not_return",
    without=["publish.has_not_ended"],
    script=Script(("sync", "publish"), one, given=forall(Pod, lambda p: ended(pods(), p))),
)
endpoints.never(
    "cache_goes_back",
    "The cache goes back to before the end of a pod, whose address is published again.",
    breaks="ended_pods_do_not_return",
    without=["observe_pods.never_goes_back"],
    script=Script(
        ("change_pods", ("observe_pods", {"r": 1}), "sync", "observe_pods", "sync", "publish"),
        one,
        ends=forall(Pod, lambda p: ended(pods(), p)),
    ),
)
endpoints.never(
    "terminating_pod_is_ready",
    "A pod that has been terminating ever since it became ready is published as ready, without publishNotReadyAddresses.",
    breaks="ready_endpoints_were_ready",
    actions=[ignore_termination()],
    script=Script(
        ("publish",),
        one,
        given=forall(Version, Revision, Pod, lambda v, r, p: terminating(r, p) & ~publishes_all(v)),
        ends=exists(Slice, Pod, listed_ready),
    ),
)
endpoints.never(
    "endpoint_is_dropped",
    "An endpoint is withdrawn although nothing has changed.",
    breaks="selected_pods_stay_listed",
    without=["withdraw.is_surplus"],
    script=Script(("publish", "withdraw"), one),
)
endpoints.never(
    "pod_event_is_ignored",
    "A change of an endpoint's pod does not queue the Service.",
    breaks="slices_converge",
    forgets=["observe_pods.queued"],
    script=Script(("publish", *pod_changes), one),
)
endpoints.never(
    "service_event_is_ignored",
    "A change of the selector does not queue the Service.",
    breaks="slices_converge",
    forgets=["observe_service.queued"],
    script=Script(("publish", *service_changes), one),
)
endpoints.never(
    "service_without_selector",
    "A Service that has never had a selector gets an endpoint.",
    breaks="endpoints_were_selected",
    without=["publish.has_selector"],
    script=Script(("publish",), one, ~exists(Version, managed)),
)
endpoints.never(
    "ended_pod_is_published",
    "A pod that had ended from the start becomes an endpoint.",
    breaks="endpoints_were_selected",
    without=["publish.has_not_ended"],
    script=Script(("publish",), one, forall(Revision, Pod, ended)),
)
endpoints.never(
    "foreign_pod_is_ready",
    "A pod that the Service has never selected becomes a ready endpoint.",
    breaks="ready_endpoints_were_ready",
    without=["publish.is_selected"],
    script=Script(("publish",), one, ~exists(Version, Revision, Pod, selected), exists(Slice, Pod, listed_ready)),
)
endpoints.never(
    "ended_pod_is_ready",
    "A pod that had ended from the start becomes a ready endpoint.",
    breaks="ready_endpoints_were_ready",
    without=["publish.has_not_ended"],
    script=Script(("publish",), one, forall(Revision, Pod, ended), exists(Slice, Pod, listed_ready)),
)

is_selected_later = forall(Version, Revision, Pod, lambda v, r, p: selected(v, r, p) >> ((service() < v) | (pods() < r)))

endpoints.never(
    "pod_is_published_early",
    "A pod becomes an endpoint before the Service selects it.",
    breaks="endpoints_were_selected",
    without=["publish.is_selected"],
    script=Script(("publish",), one, is_selected_later),
)
endpoints.never(
    "pod_is_ready_early",
    "A pod becomes a ready endpoint before the Service selects it.",
    breaks="ready_endpoints_were_ready",
    without=["publish.is_selected"],
    script=Script(("publish",), one, is_selected_later, exists(Slice, Pod, listed_ready)),
)
endpoints.never(
    "ready_without_selector",
    "A Service that has never had a selector gets a ready endpoint.",
    breaks="ready_endpoints_were_ready",
    without=["publish.has_selector"],
    script=Script(("publish",), one, ~exists(Version, managed), exists(Slice, Pod, listed_ready)),
)
endpoints.never(
    "unready_pod_is_ready",
    "A pod that has never been ready is published as ready, without publishNotReadyAddresses.",
    breaks="ready_endpoints_were_ready",
    actions=[ignore_readiness()],
    script=Script(
        ("publish",), one, ~exists(Revision, Pod, ready) & ~exists(Version, publishes_all), exists(Slice, Pod, listed_ready)
    ),
)
