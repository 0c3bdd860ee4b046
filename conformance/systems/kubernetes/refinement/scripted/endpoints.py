"""The refinement mapping from the EndpointSlice controller in a script to models/endpoints.py.

Each write of a slice is a sync that reads the caches which the controller has at that moment. It publishes each endpoint that
the slice has afterwards, and withdraws the others (see ../abstraction.py). The queue stays unknown: a lost event shows as a run
that misses the goal of `slices_converge`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from ipaddress import ip_network
from itertools import product

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    has,
    has_ended,
    is_deleted,
    items,
    labels,
    name,
    namespace,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.revisions import Revisions
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.scripted.execution import Step
from kubeproof.models import endpoints as spec

CONTROLLER = "endpointslice-controller"
Pod = tuple[str, str]
"""A UID and an address."""


class Endpoints(Abstraction):
    """Follows the one Service that has a selector."""

    specification = spec.endpoints
    kinds = ("pods", "services", "endpointslices")

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._selecting = [service for service in self.list_versions("services") if service["spec"].get("selector")]
        self._keys = {(namespace(service), name(service)) for service in self._selecting}
        self._pods = Revisions()
        self._services = Revisions()
        self._slices: dict[str, dict[Pod, bool]] = {}
        self._ends: dict[str, int] = {}
        """The revision at which each pod has ended."""

    def list_uncovered(self) -> list[str]:
        layouts = {
            (uid(service), str(at(service, "spec", "ports")), *items(service, "spec", "ipFamilies"))
            for service in self._selecting
        }
        if len(layouts) != 1:
            return ["scripts without exactly one Service that has a selector, or in which its ports or families change"]
        if {write.actor for write in self.writes if _is_of_own_slice(write)} != {CONTROLLER}:
            return ["scripts in which the EndpointSlice controller is not the only writer of its slices"]
        return []

    def compute_state(self) -> Tuples:
        listed = [(key, pod) for key, pods in self._slices.items() for pod in pods]
        return {
            spec.pods: [(self._pods.latest,)],
            spec.service: [(self._services.latest,)],
            spec.cached_pods: [(self._pods.cached,)],
            spec.cached_service: [(self._services.cached,)],
            spec.listed: listed,
            spec.listed_ready: [(key, pod) for key, pod in listed if self._slices[key][pod]],
        }

    def list_fixed_elements(self) -> Elements:
        return {spec.Pod: [*self._find_pods(self._pods.latest)]}

    def compute_rigid(self, elements: Elements) -> Tuples:
        revisions = elements[spec.Revision]
        pods = {(r, key): pod for r in revisions for key, pod in self._find_pods(r).items() if key in elements[spec.Pod]}
        services = {
            v: service
            for v in elements[spec.Version]
            for service in self._services.get(v)
            if (namespace(service), name(service)) in self._keys
        }
        return {
            spec.selected: [
                (v, r, key) for v, (r, key) in product(services, pods) if _selects(services[v], pods[r, key], key[1])
            ],
            spec.ready: [row for row, pod in pods.items() if has(pod, "Ready")],
            spec.terminating: [row for row, pod in pods.items() if is_deleted(pod)],
            spec.ended: [(r, key) for r, key in product(revisions, elements[spec.Pod]) if self._ends.get(key[0], r + 1) <= r],
            spec.managed: [v for v, service in services.items() if _is_managed(service)],
            spec.publishes_all: [v for v, service in services.items() if at(service, "spec", "publishNotReadyAddresses")],
        }

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        if step.sender_cache and any(map(_is_of_own_slice, writes)):
            if self._pods.observe(step.sender_cache.pods):
                yield "observe_pods", {"r": self._pods.cached}
            if self._services.observe(step.sender_cache.services):
                yield "observe_service", {"v": self._services.cached}
            yield "sync", {}
        yield from super().follow(writes, step)

    def explain(self, write: Write) -> Iterator[Proposal]:
        key = uid(write.value)
        if write.kind == "pods":
            yield "change_pods", {"r": self._pods.add(write)}
            if has_ended(write.value):
                self._ends.setdefault(key, self._pods.latest)
        elif write.kind == "services":
            yield "change_service", {"v": self._services.add(write)}
        elif _is_of_own_slice(write):
            listed = self._slices[key] = _read_endpoints(write.new)
            yield from (("publish", {"e": key, "p": pod}) for pod in listed)
            yield from (("withdraw", {"e": key, "p": pod}) for pod in _read_endpoints(write.old) if pod not in listed)

    def _find_pods(self, revision: int) -> dict[Pod, Object]:
        return {(uid(pod), address["ip"]): pod for pod in self._pods.get(revision) for address in items(pod, "status", "podIPs")}


def _is_of_own_slice(write: Write) -> bool:
    return labels(write.value).get("endpointslice.kubernetes.io/managed-by") == f"{CONTROLLER}.k8s.io"


def _is_managed(service: Object) -> bool:
    return bool(at(service, "spec", "selector")) and at(service, "spec", "type") != "ExternalName"


def _selects(service: Object, pod: Object, address: str) -> bool:
    selector = at(service, "spec", "selector") or {}
    has_family = f"IPv{ip_network(address).version}" in items(service, "spec", "ipFamilies")
    return has_family and namespace(service) == namespace(pod) and selector.items() <= labels(pod).items()


def _read_endpoints(value: Object | None) -> dict[Pod, bool]:
    """Return whether each endpoint of a slice is ready."""
    return {
        (endpoint["targetRef"]["uid"], address): endpoint["conditions"]["ready"]
        for endpoint in items(value, "endpoints")
        for address in endpoint["addresses"]
    }


ENDPOINTS = build_script_mapping(Endpoints)
