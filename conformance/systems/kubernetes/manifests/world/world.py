"""A group of workloads on the nodes of a cluster: all parts that its steps and properties need."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from functools import cached_property

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.manifests.cluster.capacity import Capacity, Demand
from kubeproof.conformance.systems.kubernetes.manifests.cluster.groups import Relations
from kubeproof.conformance.systems.kubernetes.manifests.cluster.inventory import Inventory
from kubeproof.conformance.systems.kubernetes.manifests.cluster.workloads import Workload
from kubeproof.conformance.systems.kubernetes.manifests.effort import Effort
from kubeproof.conformance.systems.kubernetes.manifests.events import Stage
from kubeproof.conformance.systems.kubernetes.manifests.outcomes import Verb
from kubeproof.conformance.systems.kubernetes.manifests.problem import Problem
from kubeproof.conformance.systems.kubernetes.manifests.state import (
    COMPLETED,
    DEAD,
    GONE,
    PHASE,
    STARTING,
    TERMINATING,
    Hosts,
    Memo,
    PodChange,
    State,
    in_phase,
)
from kubeproof.conformance.systems.kubernetes.manifests.world.budgets import Budgets
from kubeproof.conformance.systems.kubernetes.manifests.world.controllers import Controllers
from kubeproof.conformance.systems.kubernetes.manifests.world.crowding import Crowding, Mode
from kubeproof.conformance.systems.kubernetes.manifests.world.endpoints import Endpoints, Gates
from kubeproof.conformance.systems.kubernetes.manifests.world.scheduling import Scheduling
from kubeproof.conformance.systems.kubernetes.manifests.world.templates import Templates
from kubeproof.conformance.systems.kubernetes.manifests.world.topology import Likeness, Topology
from kubeproof.conformance.systems.kubernetes.manifests.world.traits import ALL, Reductions, Traits
from kubeproof.conformance.systems.kubernetes.objects.references import ref_of
from kubeproof.impl.client.requests import PODS
from kubeproof.impl.controllers.taint_eviction import tolerance_s

SPARE_DEPTH = 3
"""At first, nodes are equal in room if they take so many more pods than any has in a dump."""


class Cluster:
    """What is derived from a problem once, for all groups and events."""

    def __init__(self, problem: Problem, limits: Limits | None = None) -> None:
        self.inventory = Inventory(problem, limits)
        self.relations = Relations(self.inventory)
        self.demand = Demand(self.inventory)


class Scope:
    """Some workloads during an event."""

    def __init__(self, cluster: Cluster, workloads: Sequence[Workload], stages: tuple[Stage, ...]) -> None:
        self.inventory = cluster.inventory
        self.stages = stages
        self.group = cluster.relations.group(workloads, stages)
        self.capacity = Capacity(cluster.demand, workloads, stages)
        self.traits = Traits(cluster.inventory, self.group, stages, self.capacity)
        crowds = Counter([node for each in workloads for node, _ in cluster.demand.placed[each]])
        self.first_depth = SPARE_DEPTH + max(crowds.values(), default=0)


class World:
    """A scope under some reductions."""

    def __init__(self, scope: Scope, effort: Effort, mode: Mode = "alone", reductions: Reductions = ALL, depth: int = 0) -> None:
        self.scope = scope
        self.effort = effort
        self.reductions = reductions
        self.inventory, self.group, self.traits = inventory, group, traits = scope.inventory, scope.group, scope.traits
        self.is_merged = is_merged = mode == "merged"
        words = traits.words(is_hard_only=is_merged) if reductions.symmetry or is_merged else None
        has_zones = traits.has_zones(words, is_scored=not is_merged and inventory.problem.scores != "any")
        self.topology = Topology(
            inventory.nodes, scope.capacity, Likeness(words, has_zones, depth or scope.first_depth, is_merged)
        )
        self.hosts = Hosts()
        self.templates = Templates(inventory, group)
        self.endpoints = Endpoints(group, self.templates, self.hosts)
        self.gates = Gates(inventory, group, self.endpoints, is_only_installed=len(scope.stages) == 1)
        self.controllers = Controllers(group.workloads, self.templates, effort, inventory.problem.release)
        self.budgets = Budgets(group.budgets, inventory.api, self.templates, self.controllers, self.hosts, effort)
        self.crowding = Crowding(scope.capacity, self.topology, self.hosts, mode, traits.peak)
        self.scheduling = Scheduling(inventory, group, self.templates, self.hosts, self.topology, self.crowding, effort)
        takes_room = not is_merged and traits.terminating_takes_room
        self._lingers = not reductions.termination or takes_room or traits.reads_terminating(is_hard_only=is_merged)
        self.expires = Memo(self._expires)
        """By a pod, its node and the node's phase: whether a taint ends the pod there sooner or later."""
        self.quota_rejections = Memo(self._quota_rejection)
        """By a new pod, and those that are present."""

    @cached_property
    def terminating_max(self) -> int:
        """Pods that are replaced faster than they terminate would pile up without end. No pod is created beyond so many."""
        nodes = len(self.topology.nodes)
        stages = self.scope.stages
        return sum((each.peak(stages) + 1) * (nodes if each.ref.kind == "DaemonSet" else 1) for each in self.group.workloads)

    @cached_property
    def former_budgets(self) -> Budgets:
        """The budgets with the selectors that they had before the change."""
        selectors = self.inventory.former_selectors
        budgets = []
        for each in self.group.budgets:
            selector = selectors.get(ref_of(each), each["spec"].get("selector"))
            budgets.append(each | {"spec": each["spec"] | {"selector": selector}})
        return Budgets(budgets, self.inventory.api, self.templates, self.controllers, self.hosts, self.effort)

    def deletion(self, verb: Verb, state: State, place: int, pod: int, phase: int = TERMINATING) -> PodChange:
        """What happens to a pod that is deleted. One without a node is gone at once."""
        if pod & PHASE >= TERMINATING:
            return PodChange(verb, place, pod, place, GONE if pod & PHASE == COMPLETED else pod)
        workload = self.group.workloads[self.templates.of(pod).workload]
        stays = pod & PHASE >= STARTING and (self._lingers or workload.ref.kind not in ("Deployment", "ReplicaSet"))
        if stays and self.hosts.phase(state, place) >= DEAD:  # There they never end, and more than all replicas change nothing.
            stays = self.hosts.all[state.nodes[place]].pods.count(in_phase(pod, phase)) < workload.replicas(self.scope.stages)
        return PodChange(verb, place, pod, place, in_phase(pod, phase) if stays else GONE)

    def _expires(self, key: tuple[int, int, int]) -> bool:
        pod, node, phase = key
        return tolerance_s(self.templates.of(pod).pod, dict(self.topology.infos[node, phase].object)) is not None

    def _quota_rejection(self, key: tuple[int, tuple[int, ...]]) -> str:
        pod, present = key
        self.effort.spend(200 + 10 * len(present))
        template = self.templates.of(pod)
        others = [self.templates.object(each, "n", index) for index, each in enumerate(present)]
        return self.inventory.api.quota_rejection(PODS, template.pod["metadata"]["namespace"], template.body, others)
