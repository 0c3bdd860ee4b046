"""Reads Services, pods and the writes of EndpointSlices in the terms of models/endpoints, for the mappings of all systems."""

from collections.abc import Iterable, Iterator, Mapping
from ipaddress import ip_network
from itertools import product
from typing import NamedTuple

from kubeproof.conformance.refinement.maps import Progress
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, has, is_deleted, items, labels, namespace, uid
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.models.endpoints import state as spec

Pod = tuple[str, str]
"""A UID and an address."""
Listing = dict[tuple[str, Pod], bool]
"""Whether each endpoint is ready, by its slice and its pod."""
LEADER = "leader"
DECISIONS = WITHDRAW, PUBLISH, DISCARD = "withdraw", "publish", "discard"
"""In this order, no decision of a sync disables another one."""
PROGRESS = Progress(unneeded=frozenset(["one_leader_remains", "names_remain", PUBLISH, DISCARD]))


class Change(NamedTuple):
    """What a request does to one endpoint."""

    action: str
    slice: str
    pod: Pod
    is_ready: bool = False
    adds: bool = False

    def propose(self, action: str, **arguments: object) -> Proposal:
        """Return an action about its endpoint."""
        return action, {"e": self.slice, "p": self.pod, **arguments}


def iter_changes(key: str, cached: Listing, written: Listing, discarded: Iterable[Pod] = ()) -> Iterator[Change]:
    """Yield what the write of a slice does. One without a resourceVersion has `discarded` all pods that it does not list."""
    yield from (Change(WITHDRAW, e, p) for e, p in cached if e == key and (e, p) not in written)
    yield from (Change(PUBLISH, e, p, is_ready, (e, p) not in cached) for (e, p), is_ready in written.items())
    yield from (Change(DISCARD, key, p) for p in discarded if (key, p) not in cached | written)


def read_slice(key: str, value: Object | None) -> Listing:
    """Return the endpoints of a slice."""
    return {
        (key, (endpoint["targetRef"]["uid"], address)): endpoint["conditions"]["ready"]
        for endpoint in items(value, "endpoints")
        for address in endpoint["addresses"]
    }


def index_pods(pods: Iterable[Object]) -> dict[Pod, Object]:
    """Return the pods that have an address, once for each."""
    return {(uid(pod), address["ip"]): pod for pod in pods for address in items(pod, "status", "podIPs")}


def describe_slices(process: str, stored: Listing, cached: Listing) -> Tuples:
    """Return the stored slices, and those of a process that has all nodes and is not blocked."""
    return {
        spec.listed: [*stored],
        spec.listed_ready: [endpoint for endpoint, is_ready in stored.items() if is_ready],
        spec.sees: [(process, *endpoint) for endpoint in cached],
        spec.sees_ready: [(process, *endpoint) for endpoint, is_ready in cached.items() if is_ready],
        spec.blocked: (),
        spec.lacks_node: (),
    }


def describe_contents(services: Mapping[int, Object], pods: Mapping[tuple[int, Pod], Object]) -> Tuples:
    """Return what the editions of the Service and the revisions of the pods contain, except for the ends of pods."""
    return {
        spec.selected: [(v, r, key) for v, (r, key) in product(services, pods) if _selects(services[v], pods[r, key], key[1])],
        spec.ready: [row for row, pod in pods.items() if has(pod, "Ready")],
        spec.terminating: [row for row, pod in pods.items() if is_deleted(pod)],
        spec.managed: [v for v, service in services.items() if _is_managed(service)],
        spec.publishes_all: [v for v, service in services.items() if at(service, "spec", "publishNotReadyAddresses")],
    }


def _is_managed(service: Object) -> bool:
    return bool(at(service, "spec", "selector")) and at(service, "spec", "type") != "ExternalName"


def _selects(service: Object, pod: Object, address: str) -> bool:
    selector = at(service, "spec", "selector") or {}
    has_family = f"IPv{ip_network(address).version}" in items(service, "spec", "ipFamilies")
    return has_family and namespace(service) == namespace(pod) and selector.items() <= labels(pod).items()
