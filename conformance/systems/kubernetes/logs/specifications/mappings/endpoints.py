"""Maps the writes of EndpointSlices in logs to models/endpoints, one endpoint after the other."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import cache
from ipaddress import IPv6Address
from itertools import dropwhile
from typing import NamedTuple

from kubeproof.conformance.refinement.judge import NotAllowed, StepChecker
from kubeproof.conformance.systems.kubernetes.logs.history.gaps import RecordedStore
from kubeproof.conformance.systems.kubernetes.logs.specifications.caches import ANY_LAG
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.cached import add_doubt
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, decide, list_if
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import WriteOracle
from kubeproof.conformance.systems.kubernetes.objects.caches import Cached
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    has,
    has_ended,
    is_deleted,
    items,
    labels,
    namespace,
    node_of,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import iter_version_chain, make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.endpoints import LEADER
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decision
from kubeproof.models.endpoints import state as spec

NEEDS = "writes of EndpointSlices by their controller, with the bodies of their Service and pods"
SERVICE_NAME = "kubernetes.io/service-name"
REQUEST = {"w": "write", "e": "slice", "p": "pod"}
NEW_LAYOUT = "a Service was replaced, or has got other ports or families, which the hypothesis fixed_ports excludes"
NO_NODE = "the controller may have lacked the node of a pod, which the hypothesis nodes_cached excludes"


class _Endpoint(NamedTuple):
    name: str
    uid: str
    address: str


class _Reading(NamedTuple):
    """What a sync has read about an endpoint, in one version of its Service and one of its pod."""

    is_managed: bool
    publishes_all: bool
    is_selected: bool
    is_ready: bool
    is_terminating: bool
    has_ended: bool

    @property
    def is_wanted(self) -> bool:
        return self.is_managed and self.is_selected and not self.has_ended


@cache
def _explain(reading: _Reading, is_ready: bool | None, *, is_listed_twice: bool = False) -> Run:
    """Return the run that publishes an endpoint with a readiness, or withdraws it."""
    endpoint = "slice", "pod"
    state: Tuples = {
        **{number: [(0,)] for number in (spec.pods, spec.service)},
        spec.managed: list_if(reading.is_managed, 1),
        spec.publishes_all: list_if(reading.publishes_all, 1),
        spec.selected: list_if(reading.is_selected, (1, 1, "pod")),
        spec.ready: list_if(reading.is_ready, (1, "pod")),
        spec.terminating: list_if(reading.is_terminating, (1, "pod")),
        spec.ended: list_if(reading.has_ended, (1, "pod")),
        spec.listed: [endpoint, *list_if(is_listed_twice, ("other slice", "pod"))],
    }
    calls: list[Proposal] = [
        ("start", {"c": LEADER}),
        ("change_service", {"v": 1}),
        ("observe_service", {"c": LEADER, "v": 1}),
        ("change_pods", {"r": 1}),
        ("observe_pods", {"c": LEADER, "r": 1}),
        ("sync", {"c": LEADER}),
        ("withdraw" if is_ready is None else "publish", {"c": LEADER, **REQUEST}),
        ("apply", REQUEST),
    ]
    return Run.of(spec.endpoints, state, calls, {spec.listed_ready: list_if(is_ready, endpoint)})


def _explain_unseen_removal() -> Run:
    """Return the run that deletes a slice, with an endpoint that the sender has not cached."""
    state: Tuples = {spec.leads: [LEADER], spec.listed: [("slice", "pod")]}
    return Run.of(spec.endpoints, state, [("discard", {"c": LEADER, **REQUEST}), ("apply", REQUEST)], {spec.listed: ()})


def _decide(checker: StepChecker, write: Write, history: History) -> Decision | None:
    old = _read_endpoints(write.old)
    new = _read_endpoints(write.new)
    changed = [endpoint for endpoint in old | new if old.get(endpoint) != new.get(endpoint)]
    if not changed or SERVICE_NAME not in labels(write.value):
        return None
    its_namespace = namespace(write.value)
    services = history.find_cached("services", (its_namespace, labels(write.value)[SERVICE_NAME]))
    actions: dict[str, None] = {}
    is_unfenced = False
    for endpoint in changed:
        pods = history.find_cached("pods", (its_namespace, endpoint.name))
        if endpoint in new:
            decision = decide(checker, (_explain(reading, new[endpoint]) for reading in _iter_readings(endpoint, services, pods)))
        else:
            decision = _decide_withdrawal(checker, write, history, endpoint, services, pods)
        if error := decision.rejection:
            if not error.guard:
                error = NotAllowed(error.action, None, error.symbol, f"publish gives pod {endpoint.name} the other readiness")
            return add_doubt(decision._replace(rejection=error, about=next(iter(pods))), pods, services)
        actions |= dict.fromkeys(decision.actions)
        is_unfenced |= decision.is_unfenced
    return Decision(tuple(actions), is_unfenced=is_unfenced)


def _decide_withdrawal(
    checker: StepChecker, write: Write, history: History, endpoint: _Endpoint, services: Cached, pods: Cached
) -> Decision:
    def iter_runs() -> Iterator[Run]:
        yield _explain(next(_iter_readings(endpoint, services, pods)), None)
        readings = _list_readings_since_wanted(endpoint, services, pods)
        yield from (_explain(reading, None) for reading in readings)
        if _is_listed_elsewhere(endpoint, write, history):
            yield from (_explain(reading, None, is_listed_twice=True) for reading in readings)

    decision = decide(checker, iter_runs())
    if not decision.rejection:
        return decision
    if _is_written_by_other_leader(endpoint, write, history):
        # The sender's caches may be older than those from which the endpoint was published.
        earlier = (_explain(reading, None) for reading in _iter_readings(endpoint, services, pods))
        unfenced = decide(checker, earlier if write.new else [*earlier, _explain_unseen_removal()])
        if not unfenced.rejection:
            return unfenced._replace(is_unfenced=True)
    layouts = {(uid(each), str(at(each, "spec", "ports")), str(at(each, "spec", "ipFamilies"))) for each in services if each}
    if len(layouts) > 1 or any(owner != controller(write.old) for owner, _, _ in layouts):
        return decision._replace(caveat=NEW_LAYOUT)
    node = node_of(next(filter(None, pods), None))
    # The cache has had the node when the endpoint was published.
    is_removed = any(version.write.new is None for version in history.find_cached("nodes", ("", node)).iter_versions())
    return decision._replace(caveat=NO_NODE) if is_removed or not history.before.get("nodes", node, "") else decision


def _is_written_by_other_leader(endpoint: _Endpoint, write: Write, history: History) -> bool:
    """Whether another leader has written or removed the endpoint in a slice of the same Service, which may be gone by now."""
    assert isinstance(history.store, RecordedStore)
    writes = (version.write for latest in history.store.latest[write.kind].values() for version in iter_version_chain(latest))
    others = (other for other in writes if other.is_of_other_leader(write) and controller(other.value) == controller(write.value))
    return any(endpoint in _read_endpoints(other.old) | _read_endpoints(other.new) for other in others)


def _iter_readings(endpoint: _Endpoint, services: Cached, pods: Cached) -> Iterator[_Reading]:
    return (_read(endpoint, service, pod) for service in services for pod in pods)


def _list_readings_since_wanted(endpoint: _Endpoint, services: Cached, pods: Cached) -> list[_Reading]:
    """Return the readings without the versions from before the endpoint can have been published, since no cache goes back."""
    later_services: Sequence[Object | None] = [*services][::-1]
    later_pods: Sequence[Object | None] = [*pods][::-1]

    def is_unwanted(some_services: Sequence[Object | None], some_pods: Sequence[Object | None]) -> bool:
        return not any(_read(endpoint, service, pod).is_wanted for service in some_services for pod in some_pods)

    if not is_unwanted(later_services, later_pods):
        if services.is_complete:
            later_services = [*dropwhile(lambda service: is_unwanted([service], later_pods), later_services)]
        if pods.is_complete:
            later_pods = [*dropwhile(lambda pod: is_unwanted(later_services, [pod]), later_pods)]
    return [*dict.fromkeys(_read(endpoint, service, pod) for service in later_services for pod in later_pods)]


def _read(endpoint: _Endpoint, service: Object | None, pod: Object | None) -> _Reading:
    selector = at(service, "spec", "selector") or {}
    families = items(service, "spec", "ipFamilies")
    has_family = not families or ("IPv6" if ":" in endpoint.address else "IPv4") in families
    addresses = [at(pod, "status", "podIP"), *(at(entry, "ip") for entry in items(pod, "status", "podIPs"))]
    is_own = (
        pod is not None and uid(pod) == endpoint.uid and endpoint.address in (_normalize(str(address)) for address in addresses)
    )
    return _Reading(
        is_managed=bool(selector) and at(service, "spec", "type") != "ExternalName",
        publishes_all=bool(at(service, "spec", "publishNotReadyAddresses")),
        is_selected=is_own and has_family and selector.items() <= labels(pod).items(),
        is_ready=has(pod, "Ready"),
        is_terminating=is_deleted(pod),
        has_ended=pod is not None and has_ended(pod),
    )


def _is_listed_elsewhere(endpoint: _Endpoint, write: Write, history: History) -> bool:
    others = [
        other for other in history.before.list_controlled(write.kind, controller(write.old)) if uid(other) != uid(write.value)
    ]
    return any(
        endpoint in _read_endpoints(version)
        for other in others
        for version in history.find_cached(write.kind, make_object_key(other))
    )


def _read_endpoints(value: Object | None) -> dict[_Endpoint, bool]:
    """Return whether each endpoint of a slice is ready. An absent condition means that it is."""
    return {
        _Endpoint(str(at(each, "targetRef", "name")), str(at(each, "targetRef", "uid")), _normalize(str(address))): (
            at(each, "conditions", "ready") is not False
        )
        for each in items(value, "endpoints")
        for address in items(each, "addresses")
    }


def _normalize(address: str) -> str:
    """Since 1.33, the controller writes an IPv6 address in its canonical form, whichever the pod has."""
    with suppress(ValueError):
        return str(IPv6Address(address)) if ":" in address else address
    return address


ORACLES = (WriteOracle("endpoints", _decide, NEEDS, ("endpointslices",), ("endpointslice-controller",), choices=ANY_LAG),)
