"""The refinement mapping from the EndpointSlice controller in a script to models/endpoints.

Each write of a slice is a sync that reads the caches which the controller has at that moment. It publishes each endpoint that
the slice has afterwards, and withdraws the others (see ../abstraction.py). The queue stays unknown: a lost event shows as a run
that misses the goal of `slices_converge`. A script has one leader at a time, so a restart only advances the caches.
"""

from collections.abc import Iterator, Sequence
from itertools import product

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    has_ended,
    items,
    labels,
    name,
    namespace,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.endpoints import (
    LEADER,
    PROGRESS,
    Listing,
    Pod,
    describe_contents,
    describe_slices,
    index_pods,
    iter_changes,
    read_slice,
)
from kubeproof.conformance.systems.kubernetes.refinement.scripted.revisions import Revisions
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.scripted.execution import Step
from kubeproof.models.endpoints import state as spec

CONTROLLER = "endpointslice-controller"


class Endpoints(Abstraction):
    """Follows the one Service that has a selector."""

    specification = spec.endpoints
    kinds = ("pods", "services", "endpointslices")
    progress = PROGRESS

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._selecting = [service for service in self.list_versions("services") if service["spec"].get("selector")]
        self._keys = {(namespace(service), name(service)) for service in self._selecting}
        self._pods = Revisions()
        self._services = Revisions()
        self._slices: Listing = {}
        self._leaders: list[str] = []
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
        return {
            spec.pods: [(self._pods.latest,)],
            spec.service: [(self._services.latest,)],
            spec.leads: self._leaders,
            spec.cached_pods: [(LEADER, self._pods.cached)],
            spec.cached_service: [(LEADER, self._services.cached)],
            spec.tracks: (),
            spec.writing: (),
            **describe_slices(LEADER, self._slices, self._slices),
        }

    def list_fixed_elements(self) -> Elements:
        return {spec.Pod: [*self._find_pods(self._pods.latest)]}

    def compute_rigid(self, elements: Elements) -> Tuples:
        revisions = elements[spec.Revision]
        pods = {(r, key): pod for r in revisions for key, pod in self._find_pods(r).items() if key in elements[spec.Pod]}
        services = {
            v: service
            for v in elements[spec.Edition]
            for service in self._services.get(v)
            if (namespace(service), name(service)) in self._keys
        }
        return {
            **describe_contents(services, pods),
            spec.ended: [(r, key) for r, key in product(revisions, elements[spec.Pod]) if self._ends.get(key[0], r + 1) <= r],
        }

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        if not self._leaders:
            self._leaders = [LEADER]
            yield "start", {"c": LEADER}
        if step.sender_cache and any(map(_is_of_own_slice, writes)):
            if self._pods.observe(step.sender_cache.pods):
                yield "observe_pods", {"c": LEADER, "r": self._pods.cached}
            if self._services.observe(step.sender_cache.services):
                yield "observe_service", {"c": LEADER, "v": self._services.cached}
            yield "sync", {"c": LEADER}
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
            written = read_slice(key, write.new)
            for change in iter_changes(key, self._slices, written):
                yield change.propose(change.action, c=LEADER, w=0)
                yield change.propose("apply", w=0)
                yield change.propose("observe_slice", c=LEADER)
            self._slices = {(e, p): is_ready for (e, p), is_ready in self._slices.items() if e != key} | written

    def _find_pods(self, revision: int) -> dict[Pod, Object]:
        return index_pods(self._pods.get(revision))


def _is_of_own_slice(write: Write) -> bool:
    return labels(write.value).get("endpointslice.kubernetes.io/managed-by") == f"{CONTROLLER}.k8s.io"


ENDPOINTS = build_script_mapping(Endpoints)
