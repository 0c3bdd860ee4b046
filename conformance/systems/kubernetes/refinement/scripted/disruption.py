"""The refinement mapping from a PodDisruptionBudget and its pods to models/disruption.py.

The specification proves that evictions leave enough healthy pods. Instead of counting, it has slots, called "places", each of
which a distinct healthy pod must "keep". The mapping (see ../abstraction.py) numbers them: first one for each of minAvailable,
then one for each of `status.disruptionsAllowed`. So a status that allows too many disruptions has a place without a pod, and is
rejected.

A new allowance is checked against the pods that the controller has cached. Of a real controller only the writes are known, so
`conform` tries each state that its cache may have.
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, is_healthy, name, namespace, uid
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.rules.readiness import find_covered_pods
from kubeproof.conformance.systems.kubernetes.scripted.caches import SenderCache
from kubeproof.conformance.systems.kubernetes.scripted.execution import Step
from kubeproof.models import disruption as spec

BUDGETS = "poddisruptionbudgets"
SERVER = "server"
LOOPBACK_USER = "user system:apiserver"


class Disruption(Abstraction):
    """Pods are known by their names, as in `disruptedPods`."""

    specification = spec.disruption
    kinds = ("pods", BUDGETS)

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._budgets = self.list_versions(BUDGETS)
        self._healthy: set[str] = set()
        self._disrupted: set[str] = set()
        self._keepers: dict[int, str] = {}
        self._allowed = 0
        self._stale: Tuples = {}
        """The pods that were healthy only in the controller's cache, if the latest step has allowed a disruption."""

    def list_uncovered(self) -> list[str]:
        is_fixed = len({(uid(budget), budget["metadata"]["generation"]) for budget in self._budgets}) == 1
        is_covered = is_fixed and isinstance(self._budgets[0]["spec"].get("minAvailable"), int)
        return [] if is_covered else ["scripts without exactly one disruption budget whose minAvailable is a fixed number"]

    @property
    def _needed(self) -> int:
        return int(self._budgets[0]["spec"]["minAvailable"])

    def compute_rigid(self, _elements: Elements) -> Tuples:
        return {spec.needed: range(self._needed)}

    def list_fixed_elements(self) -> Elements:
        return {spec.Place: range(self._needed)}

    def compute_state(self) -> Tuples:
        return {
            spec.healthy: self._healthy,
            spec.disrupted: self._disrupted,
            spec.allowance: range(self._needed, self._needed + self._allowed),
            spec.keeps: [(pod, place) for place, pod in self._keepers.items()],
        }

    def get_prior_facts(self) -> Tuples:
        return self._stale

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        self._stale = {}
        for write in writes:
            if write.kind == BUDGETS:
                yield from self._explain_budget(write, step.sender_cache)
            else:
                yield from self._explain_pod(write, step.objects)
            for place in range(self._needed + self._allowed):
                if place not in self._keepers and (spare := self._find_spare_pod()):
                    self._keepers[place] = spare
                    yield "keep", {"p": spare, "x": place}

    def _find_spare_pod(self) -> str:
        """Return a healthy pod that is not being evicted and keeps no place, or ""."""
        return min(self._healthy - self._disrupted - {*self._keepers.values()}, default="")

    def _find_healthy(self, objects: Objects) -> set[str]:
        return {name(pod) for pod in find_covered_pods(objects, self._budgets[0]) if is_healthy(pod)}

    def _explain_pod(self, write: Write, objects: Objects) -> Iterator[Proposal]:
        healthy = self._find_healthy(objects)
        for pod in healthy - self._healthy:
            yield "become_healthy", {"p": pod}
        for pod in self._healthy - healthy:
            self._keepers = {place: keeper for place, keeper in self._keepers.items() if keeper != pod}
            yield "delete" if write.request.path.endswith("/eviction") else "fail", {"p": pod}
        self._healthy = healthy

    def _explain_budget(self, write: Write, cache: SenderCache | None) -> Iterator[Proposal]:
        old = self._needed + self._allowed
        self._allowed = write.value["status"].get("disruptionsAllowed", 0)
        new = self._needed + self._allowed
        if pod := find_evicted(write):
            # The eviction uses up the last allowance. The pod that kept it takes over the place of the evicted pod.
            taken = old - 1
            heir = self._keepers.pop(taken, "")
            keepers = {place: heir if keeper == pod else keeper for place, keeper in self._keepers.items()}
            self._keepers = {place: keeper for place, keeper in keepers.items() if keeper}
            self._disrupted.add(pod)
            yield "read", {"s": SERVER}
            yield "evict", {"s": SERVER, "p": pod, "x": taken}
            return
        for place in range(new, old):
            self._keepers.pop(place, None)
            yield "withdraw", {"x": place}
        if old < new:
            yield from self._explain_allowances(write.value, range(old, new), cache)

    def _explain_allowances(self, budget: Object, places: range, cache: SenderCache | None) -> Iterator[Proposal]:
        """Give each new place to a pod that the controller may count as spare, if possible to one that really is."""
        cached = self._healthy
        if cache:
            cached = self._find_healthy(Objects({"pods": {(namespace(pod), name(pod)): pod for pod in cache.pods}}))
        self._stale = {spec.cached_healthy: cached - self._healthy}
        for pod in sorted(cached & self._healthy):
            yield "observe", {"p": pod}
        counted = cached - {*(budget["status"].get("disruptedPods") or ())}
        # Any pod can keep a place, so those that the controller counts replace those that it does not.
        uncounted = [place for place, pod in self._keepers.items() if pod not in counted]
        substitutes = sorted((counted & self._healthy) - self._disrupted - {*self._keepers.values()})
        for place, pod in zip(uncounted, substitutes, strict=False):
            self._keepers[place] = pod
            yield "keep", {"p": pod, "x": place}
        for place in places:
            spare = counted - {*self._keepers.values()}
            self._keepers[place] = min((spare & self._healthy) - self._disrupted or spare, default="no pod")
            yield "allow", {"p": self._keepers[place], "x": place}


def find_evicted(write: Write) -> str:
    """Return the pod for whose eviction a budget is written, or "". In a log, the API server sends a request of its own."""
    if write.request.path.endswith("/eviction"):
        return write.request.path.split("/")[-2]
    before, after = (at(value, "status", "disruptedPods") or {} for value in (write.old, write.new))
    return min(after.keys() - before.keys(), default="") if write.actor == LOOPBACK_USER else ""


DISRUPTION = build_script_mapping(Disruption)
