"""Searches one part of a group whose workloads share only budgets, and summarizes what `sharing` needs of it.

Another part can matter in two ways: it uses up a budget, or it keeps a drain from finishing. Both only withhold steps of the
drain. So a part is searched with budgets as generous as if all others were healthy, and each state in which only the drain can
move is noted as *held*: the group may converge there.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from kubeproof.conformance.manifests.cluster.groups import DISKS, GENERATED
from kubeproof.conformance.manifests.effort import Effort
from kubeproof.conformance.manifests.events import INSTALLED
from kubeproof.conformance.manifests.outcomes import Target, Violation, get_target
from kubeproof.conformance.manifests.search.replicas import create_pods
from kubeproof.conformance.manifests.search.search import LIVELOCK, Search
from kubeproof.conformance.manifests.state import DRAINING, UPGRADING, State
from kubeproof.conformance.manifests.steps.evicting import DRAIN
from kubeproof.conformance.manifests.world.crowding import NeedsNodes
from kubeproof.conformance.manifests.world.topology import iter_strings
from kubeproof.conformance.manifests.world.traits import Reductions
from kubeproof.conformance.manifests.world.world import Scope, World
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.plugins.node_ports import host_ports

NOT_OF_PLACEMENT = ("containers", "initContainers", "volumes", "serviceAccount", "serviceAccountName", "hostname", "subdomain")
"""The fields of a pod that matter only through its `Template`, its host ports and its disks, if all nodes have capacity."""


class Summary(NamedTuple):
    """The fewest ready pods of each Service and budget, and the violations of workloads, in all states and in held ones."""

    fewest: Mapping[Ref, int]
    fewest_held: Mapping[Ref, int]
    found: Sequence[Target]
    found_held: Sequence[Target]

    def rename(self, old: Scope, new: Scope) -> Summary:
        """Return the summary of a twin."""
        names: dict[Ref | None, Ref] = dict(zip(_list_refs(old), _list_refs(new), strict=True))

        def rename_target(target: Target) -> Target:
            return (target[0], names[target[1]], target[2]) if len(target) == 3 else (target[0], names[target[1]])

        return Summary(
            {names[ref]: count for ref, count in self.fewest.items()},
            {names[ref]: count for ref, count in self.fewest_held.items()},
            [*map(rename_target, self.found)],
            [*map(rename_target, self.found_held)],
        )


class PartSearch(Search):
    """A search that also collects a `Summary`."""

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self._fewest: dict[Ref, int] = {}
        self._fewest_held: dict[Ref, int] = {}
        self._found_held: dict[Target, None] = {}
        self._installations: set[tuple[int, ...]] = set()

    def find_violations(self, stage: int, state: State, *, is_at_rest: bool) -> Sequence[Violation]:
        """Observe a state, and return the violations of its workloads. Those of Services and budgets depend on other parts."""
        if stage + 1 < len(self.stages):
            if is_at_rest:
                self._installations.add(tuple([pod for pod, _ in self.world.hosts.list_pods(state)]))
            return ()
        ready = count_ready(self.world, state)
        _lower(self._fewest, ready)
        is_draining = any(self.world.hosts.all[host].phase in (DRAINING, UPGRADING) for host in state.nodes)
        if is_draining and all(move.actor == DRAIN for move in self.moves[stage].list_necessary(state)):
            _lower(self._fewest_held, ready)
            self._found_held |= dict.fromkeys(map(get_target, self.judge.check_converged(state, self.stages[stage])))
        return [*self.judge.check_converged(state, self.stages[stage])] if is_at_rest else ()

    def summarize(self) -> Summary | None:
        """Return the summary, or None if the part may not converge, or if its installation can end with different pods."""
        if LIVELOCK in self.findings.paths or len(self._installations) > 1:
            return None
        return Summary(self._fewest, self._fewest_held, [*self.findings.paths], [*self._found_held])


def search_part(part: Scope, effort: Effort, reductions: Reductions) -> PartSearch:
    """Return the complete search of a part. Raises Exhausted."""
    if reductions.merging and part.traits.can_merge:
        with suppress(NeedsNodes):
            search = PartSearch(World(part, effort, "merged", reductions))
            search.search_breadth_first(None)
            if not search.findings.paths:
                return search
    search = PartSearch(World(part, effort, "alone", reductions, part.traits.peak + 1))
    search.search_breadth_first(None)
    return search


def count_ready(world: World, state: State) -> Counter[Ref]:
    """Return the ready pods of each Service and budget, also if it has none."""
    services = [*map(make_ref, world.group.services)]
    budgets = [*map(make_ref, world.group.budgets)]
    ready = Counter(dict.fromkeys(services + budgets, 0))
    for pod, _ in world.hosts.list_ready_pods(state):
        template = world.templates.get(pod)
        ready.update([services[number] for number in template.services] + [budgets[number] for number in template.budgets])
    return ready


def describe_shape(part: Scope, effort: Effort) -> str | None:
    """Return what is equal for *twins*: lone workloads that differ in nothing that a search reads. None if that is not known."""
    workload, *others = part.group.workloads
    if others or workload.ref.kind not in ("Deployment", "StatefulSet") or not (workload.installed and workload.updated):
        return None
    samples = part.inventory.samples[workload]
    words = {*iter_strings([dict(pod.spec) for pod in samples])}
    if part.group.limited or not words.isdisjoint([*GENERATED, *DISKS, "nodeName", "matchLabelKeys", "mismatchLabelKeys"]):
        return None
    world = World(part, effort)
    shape: list[object] = [workload.ref[:2], workload.limits, workload.reset, workload.sets_replicas, workload.order]
    for version in (INSTALLED, *part.stages[-1].versions):
        templates = [*map(world.templates.get, create_pods(world, version).waiting)]
        shape.append([(each.revision, each.final, each.services, each.budgets) for each in templates])
    if any(template.claims or template.rejection or any(template.obstacles) for template in world.templates.all):
        return None
    for value, pod in zip(workload.versions, samples, strict=True):
        shape.append(
            {name: field for name, field in value["spec"].items() if name not in ("template", "selector", "serviceName")}
        )
        rules = {name: field for name, field in pod.spec.items() if name not in NOT_OF_PLACEMENT}
        shape += [_resolve_selectors(rules, samples), sorted(host_ports(pod))]
    shape += [len(part.group.services), [budget["spec"] | {"selector": None} for budget in part.group.budgets]]
    return json.dumps(shape, sort_keys=True)


def _resolve_selectors(value: Any, pods: Sequence[PodInfo]) -> Any:
    """Replace each label selector by which of the pods it matches."""
    if isinstance(value, list):
        return [_resolve_selectors(item, pods) for item in value]
    if not isinstance(value, dict):
        return value
    resolved = {name: _resolve_selectors(field, pods) for name, field in value.items()}
    if "topologyKey" in value and (selector := value.get("labelSelector")):
        resolved["labelSelector"] = [selector_of(selector).matches(pod.labels) for pod in pods]
    return resolved


def _list_refs(part: Scope) -> list[Ref]:
    group = part.group
    return [*[workload.ref for workload in group.workloads], *map(make_ref, (*group.services, *group.budgets))]


def _lower(fewest: dict[Ref, int], ready: Mapping[Ref, int]) -> None:
    fewest |= {ref: min(count, fewest.get(ref, count)) for ref, count in ready.items()}
