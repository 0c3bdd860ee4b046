"""Evaluates invariants on the states of a search, once for each distinct value of the fields that they read.

Evaluating CEL takes far longer than a step, and most steps change nothing that a given invariant reads. So the offences are
remembered by a *projection* of the state: a number for each object, which is equal for objects that agree in these fields.
"""

import json
from collections.abc import Hashable, Sequence
from functools import lru_cache, partial
from typing import Any, NamedTuple

from kubeproof.conformance.manifests.model.cluster.api import RESOURCES
from kubeproof.conformance.manifests.model.state import AVAILABLE, AWAITED, DEAD, PHASE, READY, TEMPLATE, UNREADY, State
from kubeproof.conformance.manifests.model.steps.reconciling import Reconciling
from kubeproof.conformance.manifests.model.world.world import World, is_subject
from kubeproof.conformance.manifests.outcomes import Violation
from kubeproof.conformance.manifests.search.observation import OF_WORKLOADS, Observation
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.listings import (
    depends_on_order,
    has_guards_for_pods,
    ignores_pod,
    ignores_unready_pods,
    sort_lists,
)
from kubeproof.conformance.systems.kubernetes.invariants.offences import find_offences
from kubeproof.conformance.systems.kubernetes.invariants.reads import Reads, find_reads
from kubeproof.conformance.systems.kubernetes.objects.references import Json, make_ref

CHANGING = ("pods", "nodes", "poddisruptionbudgets", *OF_WORKLOADS)
EVALUATION_EFFORT = 10
IGNORED = -1
"""The number of a pod that the filters of an invariant drop."""


class _Aspect(NamedTuple):
    """What an invariant reads of one resource."""

    resource: str
    reads: Reads
    only_ready: bool
    """Whether the resource is that of pods, and those that are not ready cannot matter."""
    is_ordered: bool
    filtering: Invariant | None
    """The invariant, if the resource is that of pods, and its filters are tried on each of them."""


class Evaluator:
    """Finds the offences against the invariants of a world."""

    def __init__(self, world: World, reconciling: Reconciling) -> None:
        self._world = world
        self._reconciling = reconciling
        self._invariants = world.scope.invariants
        numbers: dict[_Aspect, int] = {}
        self._aspects_of = [
            [numbers.setdefault(aspect, len(numbers)) for aspect in _list_aspects(invariant)] for invariant in self._invariants
        ]
        self._aspects = [*numbers]
        self._classes: list[dict[Hashable, int]] = [{} for _ in numbers]
        """For each aspect, the number of the projection of each object."""
        self._observe = lru_cache(1)(partial(Observation, world, reconciling))
        """Returns the objects of a state. It remembers those of the latest one."""
        self._projections: dict[str, int] = {}
        self._by_projection: dict[Hashable, Sequence[Violation]] = {}
        self._by_invariant: list[dict[Hashable, list[Violation]]] = [{} for _ in self._invariants]

    def find_offences(self, state: State, *, is_converged: bool) -> Sequence[Violation]:
        """Return the offences in a state. Those against `eventually` invariants count only if it `is_converged`.

        Raises InvalidInput if an invariant without `resources` has no value.
        """
        if not is_converged and all(invariant.is_eventual for invariant in self._invariants):
            return ()
        parts = self.project_state(state)
        if (parts, is_converged) not in self._by_projection:
            found = []
            for number, invariant in enumerate(self._invariants):
                if invariant.is_eventual and not is_converged:
                    continue
                known = self._by_invariant[number]
                key = tuple([parts[aspect] for aspect in self._aspects_of[number]])
                if key not in known:
                    self._world.effort.spend(EVALUATION_EFFORT)
                    view = self._observe(state).view
                    is_true = not invariant.resources and invariant.holds(sort_lists(invariant, view.objects))
                    known[key] = [] if is_true else [*find_offences(invariant, view)]
                found += known[key]
            self._by_projection[parts, is_converged] = found
        return self._by_projection[parts, is_converged]

    def project_state(self, state: State) -> tuple[Hashable, ...]:
        """Return a value that is equal for states which no invariant can tell apart."""
        pods = self._world.hosts.list_pods(state)
        return tuple([self._project(number, state, pods) for number in range(len(self._aspects))])

    def _project(self, number: int, state: State, pods: Sequence[tuple[int, int]]) -> Hashable:
        """Return a value that is equal for states which agree in an aspect."""
        world = self._world
        resource, reads, only_ready, is_ordered, filtering = self._aspects[number]
        if not world.scope.detail:
            return state
        if resource == "nodes":
            return tuple([world.hosts.all[host].phase for host in state.nodes]), state.late_taints
        if resource == "poddisruptionbudgets":
            return state.budgets, tuple(pods) if any(stored.disrupted for stored in state.budgets) else ()
        keys: Sequence[Hashable]
        if resource == "pods":
            keys = [(pod & ~AWAITED, slot, world.hosts.get_phase(state, slot) < DEAD) for pod, slot in pods]
        elif resource == "jobs":  # The status of a hook is computed from its pods.
            return state.workloads, tuple([pod for pod, _ in pods if world.templates.get(pod).workload not in world.stored.jobs])
        else:
            objects = world.controllers.objects
            keys = [index for own in state.workloads for index in own if RESOURCES[objects[index]["kind"]].plural == resource]
        classes = self._classes[number]
        seen: Sequence[Hashable] = keys
        unseen: frozenset[int] = frozenset()
        if only_ready:  # The labels of the other pods can still raise an error, before a later filter drops them.
            seen = [key for key, (pod, _) in zip(keys, pods, strict=True) if pod & PHASE > UNREADY]
            unseen = frozenset([pod >> TEMPLATE for pod, _ in pods if pod & PHASE <= UNREADY])
        if not all(key in classes for key in seen):
            values = self._observe(state).list_objects(resource)
            for position, (key, value) in enumerate(zip(keys, values, strict=True)):
                if key in classes:
                    continue
                if filtering and self._is_ignored(filtering, value, *self._identify_pod(state, *pods[position])):
                    classes[key] = IGNORED
                else:
                    identity = self._identify_pod(state, *pods[position]) if resource == "pods" else _identify(value)
                    text = json.dumps([identity, project(value, resource, reads)], sort_keys=True)
                    classes[key] = self._projections.setdefault(text, len(self._projections))
        numbers = [classes[key] for key in seen if classes[key] != IGNORED]
        return tuple(numbers if is_ordered else sorted(numbers)), unseen

    def _is_ignored(self, invariant: Invariant, pod: Json, workload: int, is_ready: bool) -> bool:
        is_own = is_subject(self._world.group.workloads[workload], invariant)
        return ignores_pod(invariant, pod, is_own=is_own, is_ready=is_ready)

    def _identify_pod(self, state: State, pod: int, slot: int) -> tuple[int, bool]:
        """Return the workload of a pod, which stands for it in an offence, and whether it is among the `readyPods`."""
        is_ready = pod & PHASE in (READY, AVAILABLE) and self._world.hosts.get_phase(state, slot) < DEAD
        return self._world.templates.get(pod).workload, is_ready


def project(value: Any, path: str, reads: Reads) -> Any:
    """Return the parts of a value that are read. `path` names the value, as `pods` or `pods.status` do."""
    if path in reads.whole:
        return value
    if isinstance(value, list):
        return [project(item, path, reads) for item in value]
    if not isinstance(value, dict):
        return True
    return {name: project(field, f"{path}.{name}", reads) for name, field in value.items() if f"{path}.{name}" in reads.named}


def find_projected(invariant: Invariant) -> Reads:
    """Return the fields that a projection keeps: those that an invariant reads, with the values of the labels that it selects."""
    reads = find_reads(invariant)
    keys = [requirement.key for requirement in invariant.selector.requirements] if invariant.selector else []
    selected = reads.named & {f"pods.metadata.labels.{key}" for key in keys}
    return Reads(reads.named | ({"pods.metadata", "pods.metadata.labels"} if selected else set()), reads.whole | selected)


def _identify(value: Json) -> object:
    return [*make_ref(value), value["metadata"].get("labels")]


def _list_aspects(invariant: Invariant) -> list[_Aspect]:
    reads = find_projected(invariant)
    aspects = []
    for resource in filter(reads.includes, CHANGING):
        named, whole = [
            frozenset(path for path in paths if path.partition(".")[0] == resource) for paths in (reads.named, reads.whole)
        ]
        # An offence names the entry of a list for which it fails, such as a container.
        named |= {f"{path}.name" for path in named if not path.endswith(".metadata")}
        only_ready = resource == "pods" and ignores_unready_pods(invariant)
        is_ordered = resource != "pods" or depends_on_order(invariant)
        filtering = invariant if resource == "pods" and not only_ready and has_guards_for_pods(invariant) else None
        aspects.append(_Aspect(resource, Reads(named, whole), only_ready, is_ordered, filtering))
    return aspects
