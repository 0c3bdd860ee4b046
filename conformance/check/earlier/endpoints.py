"""The earlier vocabulary of `endpoints`, for stored traces only."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.logic import Action, Element, Formula, Specification, exists, forall, iff


class Pod(Element):
    """A pod at an IP address, by its UID and that address."""


class Slice(Element):
    """An EndpointSlice that the controller manages for the Service. One that does not exist is empty."""


class Revision(Element, ordered=True):
    """The state of all pods in the Service's namespace at one time."""


class Version(Element, ordered=True):
    """A state of the Service."""


After = Callable[[Any], Any]

endpoints = Specification("endpoints", "The earlier vocabulary of endpoints.", (Pod, Slice, Revision, Version))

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

pods = endpoints.function("pods", to=Revision, says="the stored state of the pods")
service = endpoints.function("service", to=Version, says="the stored state of the Service")
listed = endpoints.relation("listed", Slice, Pod, says="the slice has an endpoint for the pod")
listed_ready = endpoints.relation("listed_ready", Slice, Pod, says="conditions.ready of the endpoint")

cached_pods = endpoints.function("cached_pods", to=Revision, says="the state of the pods in the controller's cache")
cached_service = endpoints.function("cached_service", to=Version, says="the state of the Service in the controller's cache")
queued = endpoints.relation("queued", says="the Service is in the controller's work queue")
read_pods = endpoints.function("read_pods", to=Revision, says="what the latest sync has read")
read_service = endpoints.function("read_service", to=Version, says="what the latest sync has read")

known_ended = endpoints.relation("known_ended", Pod, ghost=True, says="a sync has read that the pod has ended")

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


@endpoints.step(source="k8s.io/endpointslice, reconciler.go")
def selected_pods_stay_listed(p: Pod, after: After) -> Formula:
    """No write removes the last endpoint of a pod that the sync has read as selected and not ended."""
    return (is_listed(p) & is_wanted(p)) >> after(is_listed(p))


@endpoints.step(source="kubernetes#109414")
def ended_pods_do_not_return(e: Slice, p: Pod, after: After) -> Formula:
    """Once a sync has read that a pod has ended, no slice gains its address, which another pod may have by then."""
    return (known_ended(p) & after(listed(e, p))) >> listed(e, p)


endpoints.finite(Pod, Slice)
