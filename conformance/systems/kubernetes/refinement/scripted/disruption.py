"""The refinement mapping from a PodDisruptionBudget and its pods to models/disruption.py.

The specification proves that evictions leave enough healthy pods. Instead of counting, it has slots, called "places", each of
which a distinct healthy pod must "keep". The mapping (see ../abstraction.py) numbers them: first one for each of minAvailable,
then one for each of `status.disruptionsAllowed`. So a status that allows too many disruptions has a place without a pod, and is
rejected.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import is_healthy, name, uid
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.rules.readiness import find_covered_pods
from kubeproof.conformance.systems.kubernetes.scripted.execution import Step
from kubeproof.models import disruption as spec

BUDGETS = "poddisruptionbudgets"
SERVER = "server"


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

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        for write in writes:
            if write.kind == BUDGETS:
                yield from self._explain_budget(write)
            else:
                yield from self._explain_pod(write, step.objects)
            for place in range(self._needed + self._allowed):
                if place not in self._keepers and (spare := self._find_spare_pod()):
                    self._keepers[place] = spare
                    yield "keep", {"p": spare, "x": place}

    def _find_spare_pod(self) -> str:
        """Return a healthy pod that is not being evicted and keeps no place, or ""."""
        return min(self._healthy - self._disrupted - {*self._keepers.values()}, default="")

    def _explain_pod(self, write: Write, objects: Objects) -> Iterator[Proposal]:
        healthy = {name(pod) for pod in find_covered_pods(objects, self._budgets[0]) if is_healthy(pod)}
        for pod in healthy - self._healthy:
            yield "become_healthy", {"p": pod}
        for pod in self._healthy - healthy:
            self._keepers = {place: keeper for place, keeper in self._keepers.items() if keeper != pod}
            yield "delete" if write.request.path.endswith("/eviction") else "fail", {"p": pod}
        self._healthy = healthy

    def _explain_budget(self, write: Write) -> Iterator[Proposal]:
        old = self._needed + self._allowed
        self._allowed = write.value["status"].get("disruptionsAllowed", 0)
        new = self._needed + self._allowed
        if write.request.path.endswith("/eviction"):
            pod = write.request.path.split("/")[-2]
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
        for place in range(old, new):
            self._keepers[place] = self._find_spare_pod() or "no pod"
            yield "allow", {"p": self._keepers[place], "x": place}


DISRUPTION = build_script_mapping(Disruption)
