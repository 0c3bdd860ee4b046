"""The context objects of a search of `kubeproof manifests`, from the widest to the narrowest.

- A `Cluster` is the static analysis of the whole input, which is done once.
- A `Scope` is one group of workloads under one event, with either the built-in properties or some invariants.
- A `World` is a scope with a choice of reductions. It owns the interning tables and the memoized calls of `impl/`, so the
  numbers in a state have a meaning only within their world. Every step and every property takes it as an argument.
"""

from collections import Counter
from collections.abc import Sequence
from functools import cached_property
from typing import Any

from kubeproof.conformance.manifests.model.cluster.api import Admissions
from kubeproof.conformance.manifests.model.cluster.capacity import Capacity, Demand
from kubeproof.conformance.manifests.model.cluster.groups import Relations
from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.stoppages import Stoppages
from kubeproof.conformance.manifests.model.cluster.workloads import ROLLING, Workload
from kubeproof.conformance.manifests.model.detail import EARLY_JOBS, Detail, runs_with_event
from kubeproof.conformance.manifests.model.events import FAULTS, Stage, includes_any, parse_event
from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    COMPLETED,
    DEAD,
    NO_POD,
    PENDING,
    PHASE,
    READY,
    STARTING,
    TERMINATING,
    Hosts,
    Memo,
    PodChange,
    State,
    change_phase,
)
from kubeproof.conformance.manifests.model.world.budgets import Budgets
from kubeproof.conformance.manifests.model.world.controllers import Controllers
from kubeproof.conformance.manifests.model.world.course import Course, find_course
from kubeproof.conformance.manifests.model.world.crowding import Crowding, Mode
from kubeproof.conformance.manifests.model.world.endpoints import Endpoints, WebhookGates
from kubeproof.conformance.manifests.model.world.node_classes import Likeness, NodeClasses
from kubeproof.conformance.manifests.model.world.pod_statuses import SUCCEEDED
from kubeproof.conformance.manifests.model.world.scheduling import Scheduling
from kubeproof.conformance.manifests.model.world.statuses import StoredFields
from kubeproof.conformance.manifests.model.world.templates import Templates
from kubeproof.conformance.manifests.model.world.topology import Resolution, Topology
from kubeproof.conformance.manifests.model.world.traits import ALL, Reductions, Traits
from kubeproof.conformance.manifests.outcomes import Verb
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.simplifications import TERMINATING_PODS
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.listings import may_list
from kubeproof.conformance.systems.kubernetes.invariants.simplifications import Simplification
from kubeproof.conformance.systems.kubernetes.node_losses import is_removed_without_kubelet
from kubeproof.conformance.systems.kubernetes.objects.references import make_ref
from kubeproof.impl.client.requests import PODS
from kubeproof.impl.controllers.taint_eviction import tolerance_s

SPARE_DEPTH = 3
"""At first, nodes count as equal in capacity if they fit this many more of the group's pods than any node has in a dump."""


class Cluster:
    """What is derived from a problem once, for all groups and events."""

    def __init__(self, problem: Problem, limits: Limits | None = None, admissions: Admissions | None = None) -> None:
        self.inventory = Inventory(problem, limits, admissions)
        self.relations = Relations(self.inventory)
        self.demand = Demand(self.inventory)
        self.stoppages = Stoppages(self.inventory)
        self.node_classes = NodeClasses(self.inventory.nodes)
        self.installations: dict[tuple[Workload, ...], Any] = {}
        """What search/placements.py has found out about some workloads, for the next event."""

    def find_observed(self, invariant: Invariant, stages: Sequence[Stage]) -> set[Workload]:
        """Return the workloads whose search must evaluate an invariant in an event."""
        if invariant.events and not includes_any(stages, invariant.events):
            return set()
        if invariant.reads_old_object and self.inventory.problem.old is None:  # This event does not apply the change.
            return set()
        workloads = {workload for workload in self.inventory.workloads if workload.takes_part(stages)}
        observed = {workload for workload in workloads if any(map(invariant.may_observe, workload.versions))}
        return observed if observed or invariant.is_per_workload else workloads

    def find_related(self, invariant: Invariant, stages: Sequence[Stage], *, is_narrowed: bool = True) -> list[set[Workload]]:
        """Return the sets of workloads that an invariant reads together. If it `is_narrowed`, its own filters count."""
        observed = self.find_observed(invariant, stages)
        # One workload may block an upgrade, and so change the state in which the others converge.
        has_upgrade = any("upgrade" in stage.events for stage in stages)
        if (invariant.is_eventual and has_upgrade) or any(workload.is_load for workload in observed):
            return [observed] if observed else []
        if invariant.is_per_workload or not observed:
            return [{workload} for workload in self.inventory.workloads if workload in observed]
        # So may one that blocks an earlier stage, or an earlier step of a release.
        may_block = (has_upgrade and len(stages) > 2) or (invariant.is_eventual and self.inventory.problem.deployer is not None)
        if may_block or not is_narrowed or not all(kind.name in ROLLING for kind in invariant.subjects):
            return [observed]
        listed = {workload for workload in observed if self._may_list(invariant, workload)}
        subjects = [workload for workload in self.inventory.workloads if workload in observed and is_subject(workload, invariant)]
        return [listed | {subject} for subject in subjects] or [listed or observed]

    def _may_list(self, invariant: Invariant, workload: Workload) -> bool:
        admitted = [{"kind": "Pod", "metadata": pod.object["metadata"]} for pod in self.inventory.samples[workload]]
        return any(may_list(invariant, value) for value in (*workload.versions, *admitted))

    def list_invariants(self, workloads: Sequence[Workload], stages: Sequence[Stage]) -> list[Invariant]:
        """Return the invariants that must be evaluated for some workloads in an event."""
        invariants = self.inventory.problem.invariants
        return [invariant for invariant in invariants if not self.find_observed(invariant, stages).isdisjoint(workloads)]


def is_subject(workload: Workload, invariant: Invariant) -> bool:
    """Whether a workload may be the `object` of an invariant."""
    return any(kind.name == workload.ref.kind for kind in invariant.subjects) and any(map(invariant.matches, workload.versions))


class Scope:
    """Some workloads during an event. With a `detail`, only the `invariants` are checked.

    Invariants without a detail are checked with the built-in properties, on computed statuses. Only older Runs are replayed so.
    """

    def __init__(
        self,
        cluster: Cluster,
        workloads: Sequence[Workload],
        event: str,
        invariants: Sequence[Invariant] = (),
        detail: Detail | None = None,
        *,
        prompt: frozenset[str] = frozenset(),
        has_stale_budgets: bool = False,
        has_late_jobs: bool = False,
    ) -> None:
        stages = parse_event(event)
        self.event = event
        self.cluster = cluster
        self.inventory = cluster.inventory
        self.stages = stages
        may_stop = cluster.inventory.problem.failing is None and cluster.stoppages.can_happen(stages)
        self.stoppages = cluster.stoppages if may_stop else None
        self.group = cluster.relations.build_group(workloads, stages)
        self.capacity = Capacity(cluster.demand, workloads, stages)
        self.invariants = invariants
        self.detail = detail
        self.prompt = prompt
        """The components that no step may overtake (`model/steps/overtaking.py`)."""
        self.has_stale_budgets = has_stale_budgets
        """Whether evictions are decided on stored statuses, even without a detail."""
        self.has_late_jobs = EARLY_JOBS not in detail.fields if detail else has_late_jobs
        """Whether Jobs start with the event, and not with the installation."""
        self.traits = Traits(cluster.inventory, cluster.stoppages, self.group, stages, self.capacity, invariants, detail)
        self.pods_per_node = Counter([node for workload in workloads for node, _ in cluster.demand.placed[workload]])
        most = max(self.pods_per_node.values(), default=0)
        self.first_depth = SPARE_DEPTH + most
        faults = sum(event in FAULTS for stage in stages for event in stage.events)
        self.first_spares = max(0, self.traits.peak - self.pods_per_node.total()) + faults * max(1, most) + 1
        """So many empty nodes of a block mostly suffice: one for each new or displaced pod, and one that stays empty."""


class World:
    """A scope under some reductions. With `spares`, its topology is abridged."""

    def __init__(
        self,
        scope: Scope,
        effort: Effort,
        mode: Mode = "alone",
        reductions: Reductions = ALL,
        depth: int = 0,
        spares: int | None = None,
    ) -> None:
        self.scope = scope
        self.effort = effort
        self.reductions = reductions
        self.inventory = inventory = scope.inventory
        self.group = group = scope.group
        self.traits = traits = scope.traits
        self.is_merged = is_merged = mode == "merged"
        words = traits.collect_node_words(is_hard_only=is_merged) if reductions.symmetry or is_merged else None
        has_zones = traits.has_zones(words, is_scored=not is_merged and inventory.problem.scores != "any")
        likeness = Likeness(
            None if words is None else frozenset(words),
            has_zones or bool(scope.stoppages),
            scope.stoppages,
            inventory.problem.failing,
        )
        resolution = Resolution(depth or scope.first_depth, is_merged, spares, scope.pods_per_node)
        self.topology = Topology(scope.cluster.node_classes, scope.capacity, likeness, resolution)
        self.hosts = Hosts()
        self.met: set[Simplification] = set()
        """The limits that have omitted a step or a write so far."""
        self.stored = StoredFields(group.workloads, scope.detail)
        self.templates = Templates(inventory, group, self.stored.jobs, is_detailed=scope.detail is not None)
        self.endpoints = Endpoints(group, self.templates, self.hosts)
        self.gates = WebhookGates(inventory, group, self.endpoints, is_only_installed=len(scope.stages) == 1)
        self.controllers = Controllers(group.workloads, self.templates, effort, inventory.problem.release, self.stored)
        self.budgets = Budgets(group.budgets, inventory.api, self.templates, self.controllers, self.hosts, effort)
        self.crowding = Crowding(scope.capacity, self.topology, self.hosts, mode, traits.peak)
        self.scheduling = Scheduling(inventory, group, self.templates, self.hosts, self.topology, self.crowding, effort)
        takes_capacity = not is_merged and traits.terminating_takes_capacity
        is_awaited = takes_capacity or traits.reads_terminating(is_hard_only=is_merged)
        if scope.detail:
            self.course = find_course(scope.detail, self.stored, group, scope.stages, is_awaited=is_awaited)
        else:
            self.course = Course(stores_budgets=scope.has_stale_budgets)
        is_observed = self.course.has_terminating if scope.detail else bool(scope.invariants)
        self._lingers = not reductions.termination or is_awaited or is_observed
        """Whether the deleted pods of ReplicaSets go through a terminating phase."""
        self.expires = Memo(self._expires)
        """Whether a taint eventually evicts a pod, given the pod, its node and the node's phase."""
        self.quota_rejections = Memo(self._find_quota_rejection)
        """Why quotas reject a new pod, or "", given that pod and those that are present."""

    @cached_property
    def terminating_max(self) -> int:
        """The number of terminating pods above which no pod is created. Otherwise they could pile up without bound."""
        nodes = len(self.topology.nodes)
        stages = self.scope.stages
        return sum(
            (member.count_peak_pods(stages) + 1) * (nodes if member.ref.kind == "DaemonSet" else 1)
            for member in self.group.workloads
        )

    @cached_property
    def former_budgets(self) -> Budgets:
        """The budgets with the selectors that they had before the change."""
        selectors = self.inventory.former_selectors
        budgets = []
        for budget in self.group.budgets:
            selector = selectors.get(make_ref(budget), budget["spec"].get("selector"))
            budgets.append(budget | {"spec": budget["spec"] | {"selector": selector}})
        return Budgets(budgets, self.inventory.api, self.templates, self.controllers, self.hosts, self.effort)

    @cached_property
    def late_jobs(self) -> set[int]:
        """The numbers of the Jobs that create no pod until the installation has converged."""
        if not self.scope.has_late_jobs or len(self.scope.stages) == 1:
            return set()
        if self.scope.detail:
            return self.stored.jobs
        return {number for number, workload in enumerate(self.group.workloads) if runs_with_event(workload)}

    def is_stepwise(self, state: State) -> bool:
        """Whether an invariant observes the state after each single write."""
        return self.course.is_stepwise and state.is_installed

    def list_dead(self, state: State) -> set[str]:
        """Return the names of the nodes that have failed."""
        return self.topology.collect_names([node for node, host in enumerate(state.nodes) if self.hosts.all[host].phase >= DEAD])

    def explain_outage(self, state: State) -> str:
        """Return why the control plane has stopped, or ""."""
        stoppages = self.scope.stoppages
        return stoppages.explain_outage(self.list_dead(state)) if stoppages else ""

    def explain_no_eviction(self, state: State, node: int) -> str:
        """Return why no pod is evicted from a dead node, or ""."""
        stoppages = self.scope.stoppages
        return stoppages.explain_no_eviction(self.list_dead(state), self.topology.names[node]) if stoppages else ""

    def make_deletion(self, verb: Verb, state: State, slot: int, pod: int, phase: int = TERMINATING) -> PodChange:
        """Return the change that deletes a pod. One without a node or without a grace period is removed immediately."""
        if TERMINATING <= pod & PHASE < COMPLETED:
            return PodChange(verb, slot, pod, slot, pod)
        template = self.templates.get(pod)
        workload = self.group.workloads[template.workload]
        is_expired = not STARTING <= pod & PHASE < COMPLETED or is_removed_without_kubelet(template.pod["spec"])
        if is_expired:
            # Even such a pod gets its deletionTimestamp in one write, and is removed in another.
            stays = template.workload in self.stored.jobs or (self.course.has_terminating and self.is_stepwise(state))
        else:
            stays = self._lingers or workload.ref.kind not in ("Deployment", "ReplicaSet")
        if not stays:
            return PodChange(verb, slot, pod, slot, NO_POD)
        after = change_phase(self._mark_deleted(pod, is_expired=is_expired) if self.scope.detail else pod, phase)
        if not is_expired and self.hosts.get_phase(state, slot) >= DEAD:
            # Pods never finish terminating on a dead node. More of them than there are replicas would change no step.
            if self.hosts.all[state.nodes[slot]].pods.count(after) >= workload.count_replicas(self.scope.stages):
                if self.course.has_terminating:
                    self.met.add(TERMINATING_PODS)
                after = NO_POD
        return PodChange(verb, slot, pod, slot, after)

    def _mark_deleted(self, pod: int, *, is_expired: bool) -> int:
        """Return a pod with the marks that keep its status as it is when it is deleted, as far as that is observed."""
        phase = pod & PHASE
        shown = TERMINATING
        if phase < STARTING:
            shown = PENDING
        elif phase < COMPLETED and (self.course.has_readiness if phase in (READY, AVAILABLE) else self.course.has_phases):
            shown = phase
        ending = SUCCEEDED if phase == COMPLETED else ""
        return self.templates.mark(pod, shown=shown, ending=ending, is_expired=is_expired, is_evicted=False)

    def _expires(self, key: tuple[int, int, int]) -> bool:
        pod, node, phase = key
        return tolerance_s(self.templates.get(pod).pod, dict(self.topology.infos[node, phase].object)) is not None

    def _find_quota_rejection(self, key: tuple[int, tuple[int, ...]]) -> str:
        pod, present = key
        self.effort.spend(200 + 10 * len(present))
        template = self.templates.get(pod)
        others = [self.templates.object(other, "n", index) for index, other in enumerate(present)]
        return self.inventory.api.find_quota_rejection(PODS, template.pod["metadata"]["namespace"], template.body, others)
