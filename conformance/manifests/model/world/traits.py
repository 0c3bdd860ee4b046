"""The soundness conditions for the state-space reductions of `kubeproof manifests`.

Each reduction (`Reductions`) ignores something: which of two equal nodes a pod is on, the order of independent steps, or pods
that are terminating. That is sound only if nothing in the searched group can tell the difference. Pod anti-affinity, for
example, counts terminating pods, so they cannot be dropped early.

`Traits` inspects the group's pod specs, volumes, webhooks and the users' invariants, and has a predicate for each such
condition. When the model gains a feature, these are the predicates to revisit. A *hard* rule is a scheduling filter, as opposed
to a score.
"""

from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.capacity import ZONE, Capacity
from kubeproof.conformance.manifests.model.cluster.groups import DISKS, Group, list_claims
from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.obstacles import find_obstacles
from kubeproof.conformance.manifests.model.cluster.stoppages import Stoppages
from kubeproof.conformance.manifests.model.cluster.webhooks import DELETE_POD
from kubeproof.conformance.manifests.model.detail import Detail, is_symmetric, runs_with_event, tells_nodes_apart
from kubeproof.conformance.manifests.model.events import DEFAULT_EVENTS, FAULTS, INSTALLED, Stage
from kubeproof.conformance.manifests.model.world.topology import iter_strings
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.expressions import list_words
from kubeproof.conformance.systems.kubernetes.invariants.listings import (
    ignores_deleted_pods,
    ignores_pods_that_do_not_run,
    ignores_unready_pods,
)
from kubeproof.conformance.systems.kubernetes.objects.references import Json, make_ref
from kubeproof.impl.apiserver.registry.persistent_volume_claim import storage_class
from kubeproof.impl.client.view import key_of
from kubeproof.impl.controllers.daemon_pods import REQUIRED
from kubeproof.impl.controllers.stateful_set import NAME_LABEL, ORDINAL_LABEL
from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.plugins.affinity_terms import affinity_of
from kubeproof.impl.scheduler.plugins.claims import claim_names
from kubeproof.impl.scheduler.plugins.node_ports import host_ports
from kubeproof.impl.scheduler.plugins.node_selectors import node_affinity
from kubeproof.impl.scheduler.plugins.spread_constraints import HOSTNAME, constraints_of


class Reductions(NamedTuple):
    """The reductions that the search may use. Tests switch each one off, and compare the results."""

    groups: bool = True
    """Independent workloads are explored apart."""
    symmetry: bool = True
    """Equal nodes and zones are not told apart."""
    merging: bool = True
    """Where no hard rule is about single nodes, equal ones are first explored as one."""
    order: bool = True
    """Partial-order reduction: a step whose timing cannot matter is taken immediately."""
    termination: bool = True
    """A deleted pod that nothing reads is removed immediately."""
    bounds: bool = True
    """Properties of workloads with many equal pods are proven by counting."""
    sharing: bool = True
    """Workloads that share only budgets are searched apart, and their ready pods are added up."""
    twins: bool = True
    """Of workloads that differ only by name, one is searched."""
    filters: bool = True
    """The search of an invariant omits the workloads, pods and conditions that its own filters drop."""
    combining: bool = True
    """Independent groups that an invariant relates are searched apart, and it is evaluated on their combinations."""
    stopping: bool = True
    """The search of an invariant ends once it has found all offenders that there can be."""
    abridging: bool = True
    """One node stands in for most of the empty nodes that are equal."""


ALL = Reductions()
SCALED_MAX = 60
"""The largest maxReplicas for the search on numbers, whose work grows with about the fourth power of that."""
CORRECTED_MAX = 100
"""The most written replicas for that search, if the autoscaler only corrects them."""


class Traits:
    """The features that the pods of a group use in any version, and the reductions that these allow."""

    def __init__(
        self,
        inventory: Inventory,
        stoppages: Stoppages,
        group: Group,
        stages: tuple[Stage, ...],
        capacity: Capacity,
        invariants: Sequence[Invariant],
        detail: Detail | None,
    ) -> None:
        self._inventory = inventory
        self._group = group
        self._stages = stages
        self._capacity = capacity
        self._pods = [pod for workload in group.workloads for pod in inventory.samples[workload]]
        self._kinds = {workload.ref.kind for workload in group.workloads}
        self._events = {event for stage in stages for event in stage.events}
        self._claims = sorted({number for workload in group.workloads for number in list_claims(inventory, workload)})
        self._invariants = invariants
        self._detail = detail
        self._reading_nodes = [*filter(tells_nodes_apart, invariants)]
        self.reads_nodes = bool(self._reading_nodes)
        """Whether an invariant reads nodes, or where pods are."""
        self.preempts = len({pod.priority for pod in self._pods}) > 1
        self.peak = sum(workload.count_peak_pods(stages) for workload in group.workloads)
        self._names_nodes = any(
            pod.node_name
            for workload in group.workloads
            if not (workload.ref.kind == "Pod" and workload.pods)
            for pod in inventory.samples[workload]
        )
        self._has_expiring_taints = stoppages.has_expiring_taints
        self._hard_keys = {key for pod in self._pods for key in _list_hard_topology_keys(pod)}
        self.relates_pods = bool(self._hard_keys)
        """Whether a hard rule counts other pods."""
        self.excludes_on_node = any(host_ports(pod) or _has_disks(pod) for pod in self._pods)

    def collect_node_words(self, *, is_hard_only: bool) -> set[str] | None:
        """Return the label keys, values and names by which the group may tell nodes apart, or None if it may use anything."""
        if not all(map(is_symmetric, self._reading_nodes)):
            return None
        rules: list[object] = [[*_list_node_rules(pod, is_hard_only=is_hard_only)] for pod in self._pods]
        rules += [pod.node_name for pod in self._pods if self._names_nodes]
        rules += [[*list_words(invariant.program.tree)] for invariant in self._reading_nodes]
        storage = self._inventory.storage
        for claim in [storage.claims[number] for number in self._claims]:
            volume = storage.volumes.get(claim.object["spec"].get("volumeName", ""))
            candidates = [volume] if volume else storage.find_free_volumes(claim)
            for candidate in candidates:
                labels = candidate["metadata"].get("labels") or {}
                zones = [part for text in labels.values() for part in text.split("__")]  # A zone label may list several.
                rules += [candidate["spec"].get("nodeAffinity"), labels, zones]
            rules.append(storage.classes.get(storage_class(claim.object), {}).get("allowedTopologies"))
        return {*iter_strings(rules)}

    def has_zones(self, words: set[str] | None, *, is_scored: bool) -> bool:
        """Whether it matters which nodes share a zone. Scores spread all pods but those of DaemonSets over zones."""
        is_spread = is_scored and self._kinds != {"DaemonSet"}
        return words is None or ZONE in words or is_spread or bool(self._claims) or "zone_loss" in self._events

    def reads_terminating(self, *, is_hard_only: bool) -> bool:
        """Whether a step can depend on a terminating pod of a ReplicaSet, other than by the capacity that it takes."""
        affinities = [affinity_of(pod) for pod in self._pods]
        has_affinity = any(own.required or own.required_anti or (own.preferred and not is_hard_only) for own in affinities)
        versions = [version for workload in self._group.workloads for version in workload.versions]
        recreates = any(version["spec"].get("strategy", {}).get("type") == "Recreate" for version in versions)
        may_stay = any(DELETE_POD in operations for operations in self._group.webhooks.values())
        is_counted = bool(self._group.limited or "failover" in self._events or may_stay)
        return has_affinity or recreates or is_counted or self.excludes_on_node or self.preempts or bool(self._claims)

    @property
    def terminating_takes_capacity(self) -> bool:
        """Whether a terminating pod may keep another one off a usable node."""
        is_replaced = any(stage.versions or "scale" in stage.events for stage in self._stages)
        if not is_replaced or self._capacity.is_ample:
            return False
        return self._capacity.has_rivals or self._capacity.fewest_slots < self.peak

    @property
    def _has_contention(self) -> bool:
        """Whether one pod may be the reason that another one does not fit on a node."""
        return self.relates_pods or self.excludes_on_node or bool(self._claims) or not self._capacity.is_ample

    @property
    def has_preemption_races(self) -> bool:
        """Whether a preemption during the event may read the stale status of a budget, or leave one for an eviction."""
        return bool(self._group.budgets and self._events) and self.preempts and self._has_contention

    @property
    def has_races(self) -> bool:
        """Whether two actors may remove pods at the same time, of which one relies on the statuses of budgets."""
        return self.has_preemption_races or any(stage.has_races for stage in self._stages)

    @property
    def _has_job_among_others(self) -> bool:
        workloads = self._group.workloads
        return bool(self._events) and len(workloads) > 1 and any(map(runs_with_event, workloads))

    @property
    def has_displacing_jobs(self) -> bool:
        """Whether it may depend on the time at which a Job runs where the other pods are placed."""
        if not self._has_job_among_others:
            return False
        is_scored = any(pod.spec.get("topologySpreadConstraints") or any(affinity_of(pod)) for pod in self._pods)
        # Unlike that of a Deployment, the default spreading of these kinds has no hash that excludes the pods of a Job.
        return self._has_contention or is_scored or bool(self._kinds & {"StatefulSet", "ReplicaSet", "Pod"})

    @property
    def has_harmful_jobs(self) -> bool:
        """Whether a Job that runs during the event may cause an outage. That it delays other pods does not, as any may be slow.

        Its pods may count as healthy in a shared budget, preempt others, or displace them to a node that is taken away later.
        """
        if self._has_job_among_others and self._group.has_shared_budget and self._events & {"drain", "upgrade"}:
            return True
        is_disrupted_again = "upgrade" in self._events or sum(len(stage.events) for stage in self._stages) > 1
        return self.has_displacing_jobs and (self.preempts or is_disrupted_again)

    @property
    def can_merge(self) -> bool:
        """Whether only capacity and scores depend on which of two equal nodes a pod is on."""
        is_placed_freely = not (self.excludes_on_node or self._claims or self._names_nodes or HOSTNAME in self._hard_keys)
        is_quiet = not (self._events & {*FAULTS, "failover"} or self._has_expiring_taints or self.preempts)
        return is_placed_freely and is_quiet and not self._kinds & {"DaemonSet", "Pod"} and not self.reads_nodes

    @property
    def can_abridge(self) -> bool:
        """Whether only scores and the rivals' costs count the empty nodes, and each step uses at most one of them.

        `minDomains` counts nodes too, but too few domains have the same effect as an empty one, such as a stand-in.
        """
        return not (self.reads_nodes or "DaemonSet" in self._kinds or "failover" in self._events or self.preempts)

    @property
    def keeps_pods_apart(self) -> bool:
        """Whether a pod may keep others off its node, whatever the capacity."""
        return self.excludes_on_node or any(affinity_of(pod).required_anti for pod in self._pods)

    @property
    def ignores_pods_per_node(self) -> bool:
        """Whether no filter and no score depends on how the pods of a block are divided among its nodes.

        The default spreading does, but any constraint of the pod replaces it.
        """
        words = self.collect_node_words(is_hard_only=False)
        if words is None or HOSTNAME in words or self.keeps_pods_apart or not self._capacity.is_ample:
            return False
        return all(pod.spec.get("topologySpreadConstraints") for pod in self._pods)

    @property
    def is_uniform(self) -> bool:
        """Whether the group is one Deployment or StatefulSet of interchangeable pods, under one default event or scaling.

        The arguments of search/bounds.py rest on this. They also assume that every pod is created, and becomes ready once it is
        bound, whatever the other pods do. A mechanism that changes this has to be excluded here.
        """
        workload, *others = self._group.workloads
        if others or workload.ref.kind not in ("Deployment", "StatefulSet") or workload.pods or self._group.dependents:
            return False
        is_paused = any(version["spec"].get("paused") for version in workload.versions)
        if workload.installed is None or workload.updated is None or is_paused:
            return False
        is_counted = self._stages[-1].name in DEFAULT_EVENTS or self.is_plain_scaling
        if len(self._stages) > 2 or not is_counted or self._invariants or self._group.limited:
            return False
        if self._is_upset_by_change():
            return False
        return self._has_plain_nodes() and self._has_plain_claims() and all(map(_has_plain_rules, self._pods))

    @property
    def is_plain_job(self) -> bool:
        """Whether the group is one Job whose pods need nothing but a node, and meet no fault (search/census.py)."""
        workload, *others = self._group.workloads
        if others or workload.ref.kind != "Job" or workload.pods or workload.installed is None or self._invariants:
            return False
        if len(self._stages) > 2 or self._stages[-1].name not in DEFAULT_EVENTS or self._group.dependents or self._group.limited:
            return False
        if (workload.is_recurring and self._events & {*FAULTS}) or self._is_upset_by_change():
            return False
        return self._has_plain_nodes() and self._has_plain_claims() and all(map(_has_plain_rules, self._pods))

    @property
    def is_plain_scaling(self) -> bool:
        """Whether an autoscaler acts on one rolling Deployment whose pods all fit, maybe in a rollout (search/scaling.py)."""
        if len(self._stages) != 2 or sorted(self._stages[-1].events) not in (["scale"], ["rollout", "scale"]):
            return False
        workload = self._group.workloads[0]
        if not (self._has_plain_replica_sets() and workload.limits) or workload.reset is not None:
            return False
        least, most = workload.limits
        installed, updated = [workload.versions[index]["spec"]["replicas"] for index in (0, -1)]
        return 0 < least < most <= SCALED_MAX and least <= installed == updated <= most

    @property
    def is_plain_correction(self) -> bool:
        """Whether it acts only because the rollout of such a Deployment writes more replicas than it allows."""
        if len(self._stages) != 2 or self._stages[-1].name != "rollout":
            return False
        workload = self._group.workloads[0]
        if not (workload.reset and workload.limits and self._has_plain_replica_sets()):
            return False
        old, new = [workload.build_version(version) for version in (INSTALLED, *self._stages[-1].versions)]
        is_replacing = bool(old and new and old["spec"]["template"] != new["spec"]["template"])
        return is_replacing and workload.limits[1] < workload.reset <= CORRECTED_MAX

    def _has_plain_replica_sets(self) -> bool:
        """Whether the group is one rolling Deployment whose pods all fit, and of which only the template and the size change."""
        workload, *others = self._group.workloads
        if others or workload.ref.kind != "Deployment" or workload.pods:
            return False
        old, new = workload.versions[0]["spec"], workload.versions[-1]["spec"]
        if old | {name: new[name] for name in ("template", "replicas")} != new or old["strategy"]["type"] != "RollingUpdate":
            return False
        if old.get("minReadySeconds"):  # A ReplicaSet may then delete an available pod, and keep one that is only ready.
            return False
        return self._capacity.is_ample and not self.keeps_pods_apart

    @property
    def is_separable(self) -> bool:
        """Whether only evictions read the budgets, and nothing else observes several workloads, under one default event.

        The arguments of search/sharing.py rest on this.
        """
        group = self._group
        if len(self._stages) > 2 or self._stages[-1].name not in DEFAULT_EVENTS or self._invariants or group.dependents:
            return False
        if self._inventory.is_dump or "Pod" in self._kinds or self._has_expiring_taints or not self._capacity.is_ample:
            return False
        return not any(make_ref(budget) in self._inventory.former_selectors for budget in group.budgets)

    def _is_upset_by_change(self) -> bool:
        """Whether a change gives a budget another selector, or removes what the pods require."""
        inventory = self._inventory
        if any(make_ref(budget) in inventory.former_selectors for budget in self._group.budgets):
            return True
        missing = inventory.problem.change.missing
        if self._claims and any(removed.reference.target.kind == "PersistentVolumeClaim" for removed in missing):
            return True  # The samples lack the claims of a StatefulSet.
        return any(any(find_obstacles(missing, self._group.workloads[0].ref, dict(pod.spec))) for pod in self._pods)

    def _has_plain_nodes(self) -> bool:
        """Whether all nodes are in service, and no pod of the group preempts another."""
        nodes = self._inventory.nodes
        capacity = self._capacity
        if self._names_nodes or self._has_expiring_taints or any(node["spec"].get("unschedulable") for node in nodes):
            return False
        if len({node["metadata"]["labels"][HOSTNAME] for node in nodes}) < len(nodes):
            return False
        may_preempt = capacity.outranks_others(self._pods[0].priority)
        return not self.preempts and (capacity.is_ample or not may_preempt)

    def _has_plain_claims(self) -> bool:
        """Whether each volume is provisioned where its only pod is, or can be used by all pods concurrently."""
        storage = self._inventory.storage
        shared = {storage.number_claim(pod.namespace, name) for pod in self._pods for name in claim_names(pod)}
        for number in self._claims:
            claim = storage.claims[number]
            if claim.is_immediate or claim.reach == "two zones" or storage.find_free_volumes(claim):
                return False
            if number in shared and (claim.is_attached or claim.reach != "anywhere"):
                return False
            if number not in shared and claim.object["spec"].get("volumeName"):
                return False
        # Claims that are given may differ from those that the StatefulSet would create.
        given = {storage.number_claim(*key_of(value)) for value in self._inventory.list_kind("PersistentVolumeClaim")}
        return given.intersection(self._claims) <= shared

    def can_create_immediately(self, stage: Stage) -> bool:
        """Whether the moment at which a ReplicaSet creates a pod cannot matter: the pod may just as well stay pending.

        Only quotas count pending pods, and budgets that add up the replicas of several workloads.
        """
        return self._is_unobserved(stage, is_only_waiting=True) and not self._group.limited and not self._shares_budget(stage)

    def can_replace_immediately(self, stage: Stage) -> bool:
        """Whether a StatefulSet or DaemonSet may create a pod at once under an `always` invariant: it may stay pending.

        In a combination of events, the moment decides which version the pod gets.
        """
        is_single = stage.events in (("rollout",), ("drain",), ("upgrade",)) and not (self.preempts or self._has_expiring_taints)
        is_stepwise = self._detail is not None and self._detail.is_stepwise
        return is_stepwise and is_single and not self._inventory.is_dump and self.can_create_immediately(stage)

    def can_remove_immediately(self, stage: Stage) -> bool:
        """Whether a deleted pod only keeps its own replacement and its drain waiting, and no invariant can tell when it goes."""
        is_read = self.reads_terminating(is_hard_only=False) or self.terminating_takes_capacity
        return self.can_replace_immediately(stage) and not is_read and all(map(ignores_deleted_pods, self._invariants))

    def can_bind_daemons_immediately(self, stage: Stage) -> bool:
        """Whether the pods of DaemonSets, which have only one node to go to, can change nothing for others by being bound."""
        is_counted = any(pod.spec.get("topologySpreadConstraints") or any(affinity_of(pod)) for pod in self._pods)
        is_free = self._capacity.is_ample and not (is_counted or self.excludes_on_node or self._claims)
        return is_free and stage.events == ("rollout",) and self.can_replace_immediately(stage)

    def _shares_budget(self, stage: Stage) -> bool:
        if len(self._group.workloads) == 1 or not (self.preempts or {*stage.events} & {*FAULTS}):
            return False
        return self._group.has_shared_budget if self._invariants else bool(self._group.budgets)

    def is_calm(self, stage: Stage) -> bool:
        """Whether pods are only added during a stage, except for those that a single fault removes.

        Then a pod that becomes ready, and a controller that creates one, only enable steps that could be postponed anyway.
        """
        is_settled = not any(len({*_list_revisions(workload.pods)}) > 1 for workload in self._group.workloads)
        if not stage.events:
            is_simple = not any(workload.pods for workload in self._group.workloads)
        else:
            faults = ["node_loss", "zone_loss"]
            if len(self._group.workloads) == 1:
                faults += ["drain", "upgrade"]
            is_simple = len(stage.events) == 1 and stage.events[0] in faults and not any(other.versions for other in self._stages)
        shares_claims = any(claim_names(pod) for pod in self._pods)
        is_free = not (self.preempts or shares_claims or self._names_nodes or self._has_expiring_taints)
        return is_settled and is_simple and is_free and self._is_unobserved(stage)

    def can_bind_immediately(self, stage: Stage, *, is_merged: bool) -> bool:
        """Whether no pod can influence where another one goes, and nothing else depends on its node."""
        if not self._is_unobserved(stage, is_only_waiting=True) or self._hard_keys:
            return False
        is_lone_daemon = self._kinds == {"DaemonSet"} and len(self._group.workloads) == 1 and not self._claims
        is_undisturbed = not ({*stage.events} & {*FAULTS} or self._has_expiring_taints or self.preempts or self._group.limited)
        return is_merged or (is_lone_daemon and is_undisturbed)

    def _is_unobserved(self, stage: Stage, *, is_only_waiting: bool = False) -> bool:
        """Whether nothing observes the intermediate states that a fixed order of steps would skip.

        An `always` invariant observes each step, unless that `is_only_waiting`: it creates or binds a pod that does not yet run.
        A failover may come between any two steps. A step that depends on other pods may become impossible while it waits,
        except in an empty cluster, where pods are only added.
        """
        if self._group.dependents and (stage.events or self._inventory.is_dump):
            return False
        if not stage.events or not self._invariants:
            return "failover" not in stage.events
        if "failover" in stage.events or not self._keeps_no_history:
            return False
        return all(
            each.is_eventual or (is_only_waiting and (ignores_unready_pods(each) or ignores_pods_that_do_not_run(each)))
            for each in self._invariants
        )

    @cached_property
    def _keeps_no_history(self) -> bool:
        """Whether the states of the invariants' search lack stored statuses and marks, which record the order of steps."""
        detail = self._detail
        if not detail or detail.has_reports or self._kinds & {"Job", "CronJob"} or self.has_races:
            return False
        if detail.is_stepwise:
            return detail.is_about_pods
        # A StatefulSet that has yet to replace one pod when it loses an earlier one may never do so.
        if "StatefulSet" in self._kinds and self._events & {*FAULTS}:
            return False
        stored = [field for field in detail.fields if not field.startswith("poddisruptionbudgets.")]
        return detail._replace(fields=frozenset(stored)).is_about_pods and not detail.has_deleted_pods


def _list_revisions(pods: tuple[Json, ...]) -> Iterator[object]:
    for pod in pods:
        labels = pod["metadata"].get("labels") or {}
        yield labels.get("pod-template-hash"), labels.get("controller-revision-hash")


def _has_plain_rules(pod: PodInfo) -> bool:
    """Whether no rule names single pods, and no hard one relates pods but by spreading them or by keeping them off a node."""
    affinity = affinity_of(pod)
    words = {*iter_strings([pod.spec.get("affinity"), pod.spec.get("topologySpreadConstraints")])}
    is_apart = all(term.key == HOSTNAME for term in affinity.required_anti)
    return is_apart and not affinity.required and words.isdisjoint((NAME_LABEL, ORDINAL_LABEL))


def _has_disks(pod: PodInfo) -> bool:
    return any(kind in volume for volume in pod.spec.get("volumes") or () for kind in DISKS)


def _list_hard_topology_keys(pod: PodInfo) -> Iterator[str]:
    affinity = affinity_of(pod)
    yield from [term.key for term in (*affinity.required, *affinity.required_anti)]
    yield from [constraint.key for constraint in constraints_of(pod, "DoNotSchedule")]


def _list_node_rules(pod: PodInfo, *, is_hard_only: bool) -> Iterator[object]:
    yield pod.spec.get("nodeSelector")
    yield [*_list_hard_topology_keys(pod)]
    yield node_affinity(pod).get(REQUIRED) if is_hard_only else node_affinity(pod)
    if not is_hard_only:
        yield [term.key for term, _ in affinity_of(pod).preferred]
        yield [constraint.key for constraint in constraints_of(pod, "ScheduleAnyway")]
