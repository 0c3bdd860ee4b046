"""Builds what an invariant may see of one workload of equal pods, for each number of ready pods that its `Bounds` allow."""

import json
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from itertools import cycle, islice
from typing import NamedTuple

from kubeproof.conformance.manifests.model.events import INSTALLED, Version
from kubeproof.conformance.manifests.model.state import AVAILABLE, NO_POD, NOWHERE, Memo, PodChange, State, change_phase
from kubeproof.conformance.manifests.model.steps.reconciling import Reconciling
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.search.bounds import Bounds, Period
from kubeproof.conformance.manifests.search.counters import generate_statuses, reads_only_counters
from kubeproof.conformance.manifests.search.evaluation import CHANGING, find_projected, project
from kubeproof.conformance.manifests.search.observation import Observation
from kubeproof.conformance.manifests.search.replicas import create_pods
from kubeproof.conformance.manifests.search.tally import Tally
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.expressions import READY_PODS
from kubeproof.conformance.systems.kubernetes.invariants.listings import ignores_deleted_pods, ignores_unready_pods, lists_pods
from kubeproof.conformance.systems.kubernetes.invariants.offences import View
from kubeproof.conformance.systems.kubernetes.invariants.reads import find_reads
from kubeproof.conformance.systems.kubernetes.objects.references import Json

COUNTED = ("pods", "deployments", "statefulsets", "daemonsets")
STATUSES_MAX = 10_000
"""An invariant about several counters is evaluated for at most so many statuses."""
Counters = tuple[tuple[str, int], ...]


def only_counts(invariant: Invariant, also: str = "") -> bool:
    """Whether an invariant sees nothing change but the versions of workloads, which pods are ready, and `also` a resource."""
    reads = find_reads(invariant)
    if any(reads.includes(resource) for resource in CHANGING if resource not in (*COUNTED, also)):
        return False
    # A pod on a failed node keeps its condition Ready for a while, but is not among the `readyPods`. That makes two numbers.
    has_two_numbers = lists_pods(invariant) and READY_PODS in invariant.program.variables
    return ignores_deleted_pods(invariant) and ignores_unready_pods(invariant) and not has_two_numbers


class Case(NamedTuple):
    """One version and size of a workload, with a number of ready pods."""

    version: Version
    replicas: int
    ready: int
    status: Counters = ()


class Cases:
    """The cases of the only workload of a world."""

    def __init__(self, world: World, bounds: Bounds) -> None:
        self.bounds = bounds
        self._world = world
        self._reconciling = Reconciling(world)
        self._reads_counters = reads_only_counters(world.scope)
        self._empty = State((0,) * len(world.topology.nodes), (), ((),), ((),) * len(world.topology.zones))
        self._workloads = Memo(self._observe_workload)

    def has_equal_pods(self, invariant: Invariant) -> bool:
        """Return whether an invariant cannot tell the pods on a node apart."""
        return len({text for each in self._filled for text in _describe(each, "pods", invariant)}) <= 1

    def list_cases(
        self, invariant: Invariant, periods: Sequence[Period], tally: Tally, *, is_restored: bool
    ) -> list[Case] | None:
        """Return the cases that an invariant can tell apart, most pods first, or None if there are too many."""
        cases: dict[object, Case] = {}
        for version, replicas, counts in periods:
            observation = self._workloads[version, replicas, ()]
            text = *_describe(observation, "deployments", invariant), *_describe(observation, "statefulsets", invariant)
            for ready in reversed(counts):
                if not self._reads_counters:
                    cases.setdefault((text, ready), Case(version, replicas, ready))
                    continue
                for status in generate_statuses(self._world.scope, tally, ready, is_restored=is_restored):
                    counters = tuple(status.items())
                    cases.setdefault((text, counters), Case(version, replicas, ready, counters))
                    if len(cases) > STATUSES_MAX:
                        return None
        return sorted(cases.values(), key=lambda case: -case.ready)

    def build_view(self, case: Case) -> View:
        """Return what an invariant can read in a case."""
        pods = self._filled[0].list_objects("pods")[: case.ready]
        return self._join(self._workloads[case.version, case.replicas, case.status], pods)

    def generate_placed(self, counts: Mapping[str, int]) -> Iterator[View]:
        """Yield each version and size of the workload, with so many ready pods on each node."""
        pod = self._filled[0].list_objects("pods")[0]
        pods = [pod | {"spec": pod["spec"] | {"nodeName": name}} for name, count in counts.items() for _ in range(count)]
        for version, replicas, _ in self.bounds.list_periods(self.bounds.tally):
            yield self._join(self._workloads[version, replicas, ()], pods)

    def _join(self, workload: Observation, pods: Sequence[Json]) -> View:
        return View(
            lambda kind: pods if (kind.group, kind.name) == ("", "Pod") else workload.view.objects(kind),
            lambda ref, _: pods if ref == self.bounds.workload.ref else [],
            self._filled[0].view.owners,
        )

    @cached_property
    def _filled(self) -> list[Observation]:
        """Each version with as many ready pods as the workload can ever have, or with none if none is read."""
        world = self._world
        most = 0 if self._reads_counters else max(world.traits.peak, self.bounds.tally.most_undeleted)
        observations = []
        for version in INSTALLED, *world.scope.stages[-1].versions:
            pods = islice(cycle(create_pods(world, version).waiting), most)
            changes = [PodChange(None, NOWHERE, NO_POD, 0, change_phase(pod, AVAILABLE)) for pod in pods]
            observations.append(Observation(world, self._reconciling, world.hosts.apply(self._empty, changes)))
        return observations

    def _observe_workload(self, key: tuple[Version, int, Counters]) -> Observation:
        version, replicas, status = key
        controllers = self._world.controllers
        value = controllers.objects[controllers.apply_version(0, (), version)[0]]
        number = controllers.intern(value | {"spec": value["spec"] | {"replicas": replicas}, "status": dict(status)})
        return Observation(self._world, self._reconciling, self._empty._replace(workloads=((number,),)))


def _describe(observation: Observation, resource: str, invariant: Invariant) -> list[str]:
    reads = find_projected(invariant)
    return [json.dumps(project(each, resource, reads)) for each in observation.list_objects(resource)]
