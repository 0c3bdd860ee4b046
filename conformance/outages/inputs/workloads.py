"""The user's workloads: what decides how soon their pods are replaced, and whether a replacement finds a node at all.

Placement does not depend on timers, so the exhaustive search of `kubeproof manifests` decides it, and the user's invariants.

The number of missing pods follows from their nodes if there is a dump of the cluster. Otherwise it follows from their required
anti-affinity and their spread over nodes and zones. If pods are missing for several reasons, the table has the number for the
reason that lasts longest.
"""

import json
from collections import Counter
from collections.abc import Collection, Hashable, Iterator, Mapping
from copy import deepcopy
from dataclasses import replace
from math import inf
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.groups import list_claims
from kubeproof.conformance.manifests.model.cluster.stoppages import is_down
from kubeproof.conformance.manifests.model.cluster.workloads import Workload, get_pod_template
from kubeproof.conformance.manifests.model.detail import tells_nodes_apart
from kubeproof.conformance.manifests.model.events import PARTS_MAX, parse_event
from kubeproof.conformance.manifests.model.world.topology import iter_strings
from kubeproof.conformance.manifests.model.world.world import Cluster
from kubeproof.conformance.manifests.outcomes import Counterexample, Outcome
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.results.caveats import POD_FIELDS
from kubeproof.conformance.outages.inputs.spare_nodes import count_blocked_nodes, has_plain_anti_affinity
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.inputs.applying.dumps import find_controller_ref
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.node_losses import is_removed_without_kubelet, is_replaced_on_dead_node
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.conformance.systems.kubernetes.objects.unschedulable import shorten_scheduler_message
from kubeproof.impl.controllers.node_taints import UNREACHABLE
from kubeproof.impl.scheduler.plugins.affinity_terms import affinity_of
from kubeproof.impl.scheduler.plugins.spread_constraints import constraints_of

EVICTING = {"key": UNREACHABLE, "effect": "NoExecute"}
OUT_OF_SERVICE = {"key": "node.kubernetes.io/out-of-service", "value": "nodeshutdown", "effect": "NoExecute"}
PLACED = ("pods_placed", "pods_ready")
EFFORT = 500_000
"""The default budget for the search of one group: some seconds."""


class Profile(NamedTuple):
    """What the time to replace the pods of a workload depends on."""

    ref: Ref
    replicas: int
    nodes: Mapping[str, int]
    """The most pods that it may have on each node: those of a dump, or else all on any node that they can run on."""
    toleration_s: float | None
    """For how long its pods tolerate an unreachable node. None is the default of the API server."""
    tolerates_fencing: bool = False
    waits_for_kubelet: bool = False
    """Whether a replacement needs the end of the old pod, which only its kubelet can confirm."""
    grace_s: float = 30.0
    probe_s: float = 0.0
    """What the probes add to the start of a pod."""
    is_ordered: bool = False
    has_attached_volume: bool = False
    doubt: str = ""
    """Why the time has no bound, if so."""
    crowding: Mapping[str, int] = {}
    """For a topology key, the most pods that its rules allow in one domain."""

    @property
    def is_placed(self) -> bool:
        """Whether the nodes of its pods are known."""
        return sum(self.nodes.values()) <= self.replicas


class Loss(NamedTuple):
    """An event of `kubeproof manifests`, the nodes that it may hit, and how many of them it does."""

    event: str
    nodes: frozenset[str] = frozenset()
    size: int = 0


class Placement(NamedTuple):
    """Why a replacement can be stuck, and why the search is incomplete. Both are empty if it always finds a node."""

    stuck: str = ""
    doubt: str = ""


class Workloads:
    """The objects of a cluster. Equal searches run once."""

    def __init__(self, problem: Problem, limits: Limits) -> None:
        self.problem = problem
        self._limits = limits
        self._placements: dict[tuple[Ref, Loss, bool], Placement] = {}
        self._outcomes: dict[Loss, Outcome] = {}
        self._effort = EFFORT
        self._exhausted: set[Loss] = set()
        self._cluster = cluster = Cluster(problem, limits)
        inventory = cluster.inventory
        self.profiles = tuple(_build_profile(cluster, workload) for workload in inventory.workloads if _is_timed(workload))
        certain = {profile.ref for profile in self.profiles if not profile.doubt} if has_plain_anti_affinity(cluster) else set()
        self._countable = {workload.ref: workload for workload in inventory.workloads if workload.ref in certain}
        self.assumptions = [*inventory.storage.assumptions]
        self.omitted = [*dict.fromkeys(_list_omitted(cluster))]
        """The owners of pods that have no profile, although a failure can leave them short of pods."""
        has_priorities = len({priority for own in cluster.demand.priorities.values() for priority in own}) > 1
        self.preemption_s = max((profile.grace_s for profile in self.profiles), default=0.0) if has_priorities else 0.0
        """For how long a replacement may wait for the pods that it preempts."""

    def classify_nodes(self) -> dict[str, Hashable]:
        """Return what tells each node from the others: its pods, its size, and those of its labels that any object names."""
        nodes = [value for value in self.problem.objects if value["kind"] == "Node"]
        others = [value for value in self.problem.objects if value["kind"] != "Node"]
        words = {*iter_strings([[value.get("spec"), value.get("allowedTopologies")] for value in others])}
        if any(map(tells_nodes_apart, self.problem.invariants)):
            words.update(map(fields.name, nodes))
        return {
            fields.name(node): (
                tuple(profile.nodes.get(fields.name(node)) for profile in self.profiles),
                json.dumps([fields.at(node, "status", "allocatable"), fields.at(node, "spec", "unschedulable")], sort_keys=True),
                frozenset(label for label in fields.labels(node).items() if label[1] in words),
            )
            for node in nodes
        }

    def place(self, ref: Ref, loss: Loss, *, is_fenced: bool) -> Placement:
        """Find out whether the replacements of a workload can be stuck although its old pods are evicted."""
        key = ref, loss, is_fenced
        if key not in self._placements:
            if self._has_spare_node(ref, loss):
                self._placements[key] = Placement()
            else:
                self._search(ref, loss, is_fenced=is_fenced)
        return self._placements[key]

    def _has_spare_node(self, ref: Ref, loss: Loss) -> bool:
        workload = self._countable.get(ref)
        if workload is None:
            return False
        inventory = self._cluster.inventory
        pod = {"spec": inventory.samples[workload][0].spec}
        working = [node for node in inventory.nodes if not (is_down(node) or node["spec"].get("unschedulable"))]
        nodes = {fields.name(node) for node in working if _can_run(pod, node) and not fields.taints(node, "NoExecute")}
        lost = min(loss.size, len(nodes & loss.nodes))
        return len(nodes) - lost > count_blocked_nodes(self._cluster, workload, nodes)

    def _search(self, ref: Ref, loss: Loss, *, is_fenced: bool) -> None:
        """Search a workload, and with it all others that will need it: a search has a high fixed cost."""
        replaced = [profile.ref for profile in self.profiles if is_fenced or not profile.waits_for_kubelet]
        refs = {ref, *[other for other in replaced if not self._has_spare_node(other, loss)]}
        # A taint evicts pods whatever their budgets say.
        objects = [value for value in self.problem.objects if value["kind"] != "PodDisruptionBudget"]
        evictable = tuple(_make_evictable(value, is_fenced=is_fenced) for value in objects)
        try:
            outcome = self._explore(replace(self.problem, objects=evictable, invariants=()), loss, refs)
        except InvalidInput as error:  # The user's own objects have been admitted, so this is no mistake of theirs.
            reason = f"kubeproof has made an invalid copy of a valid workload; please tell its maintainers ({error})"
            outcome = Outcome(loss.event, gaps=(Gap(GapKind.UNSETTLED, reason),))
        examples = [example for example in outcome.counterexamples if example.violation.property in PLACED]
        stuck = {example.subject: _explain_stuck(example) for example in examples}
        verdicts = [outcome.properties.get(name) for name in PLACED]
        is_complete = verdicts[0] is not None and Verdict.UNKNOWN not in verdicts and not (stuck and outcome.reasons)
        doubt = "" if is_complete else f"not all placements were searched: {'; '.join(outcome.reasons)}"
        for other in refs:
            self._placements[other, loss, is_fenced] = Placement(stuck.get(other, ""), doubt)

    def check_invariants(self, loss: Loss) -> Outcome:
        """Search all states of an event for violations of the user's invariants."""
        if loss not in self._outcomes:
            self._outcomes[loss] = self._explore(self.problem, loss)
        return self._outcomes[loss]

    def extend(self) -> bool:
        """Forget the searches that have used up their effort, and raise it. Return whether any may be repeated now."""
        if not (self._exhausted and self._limits.ask_for_more()):
            return False
        from kubeproof.conformance.manifests.planning.rounds import raise_effort

        self._placements = {key: placement for key, placement in self._placements.items() if key[1] not in self._exhausted}
        self._outcomes = {loss: outcome for loss, outcome in self._outcomes.items() if loss not in self._exhausted}
        self._exhausted.clear()
        self._effort = raise_effort(self._effort)
        return True

    def change(self, objects: tuple[Json, ...]) -> Workloads:
        """Return the workloads with other objects."""
        return Workloads(replace(self.problem, objects=objects), self._limits)

    def _explore(self, problem: Problem, loss: Loss, only: Collection[Ref] = ()) -> Outcome:
        from kubeproof.conformance.manifests.planning.explorer import Explorer  # Most losses need no search.

        if loss.event.count("+") >= PARTS_MAX:
            return Outcome(loss.event, gaps=(Gap(GapKind.LIMIT, "too many nodes fail one by one", limit=Limit.SIZE),))
        problem = replace(problem, failing=loss.nodes)
        [outcome] = Explorer().explore(problem, [loss.event], self._limits, only=only, effort=self._effort).outcomes
        if stop := outcome.interruption:  # No bound may rest on how far this machine has come.
            self._limits.check()
            raise LimitReached(stop.reason, stop.limit)
        if outcome.exhausted:
            self._exhausted.add(loss)
        return outcome


def _explain_stuck(example: Counterexample) -> str:
    """Return the message of a violation, with that of the scheduler."""
    pods = (example.steps[-1].placement if example.steps else example.start).pods
    reasons = [pod.message for pod in pods if pod.workload == example.subject and pod.phase == "pending" and pod.message]
    return ": ".join([example.violation.message, *map(shorten_scheduler_message, reasons[:1])])


def _is_timed(workload: Workload) -> bool:
    """The pod of a DaemonSet belongs to its node, and each run of a CronJob has new pods."""
    return not (workload.is_load or workload.is_recurring or workload.ref.kind == "DaemonSet" or _is_static(workload))


def _is_static(workload: Workload) -> bool:
    return "kubernetes.io/config.mirror" in (fields.at(workload.versions[0], "metadata", "annotations") or ())


def _list_omitted(cluster: Cluster) -> Iterator[str]:
    for value in cluster.inventory.list_kind("ReplicationController"):
        yield f"ReplicationController {fields.name(value)}"
    for workload in cluster.inventory.workloads:
        owner = find_controller_ref(workload.versions[0])
        if workload.is_load and owner and owner.kind not in ("Node", "DaemonSet"):
            yield str(owner)


def _build_profile(cluster: Cluster, workload: Workload) -> Profile:
    inventory = cluster.inventory
    value = workload.versions[0]
    template = get_pod_template(value)
    spec = template["spec"]
    replicas = max(workload.count_replicas(()), len(workload.pods))
    nodes: Mapping[str, int] = Counter(filter(None, map(fields.node_of, workload.pods)))
    crowding = {}
    if not nodes and replicas:
        admitted = {"spec": inventory.samples[workload][0].spec}
        nodes = {fields.name(node): replicas for node in inventory.nodes if _can_run(admitted, node)}
        crowding = _bound_crowding(cluster, workload, replicas, nodes)
    is_attached = any(inventory.storage.claims[number].is_attached for number in list_claims(inventory, workload))
    needs_end = is_attached or value["spec"].get("podReplacementPolicy") == "Failed"
    return Profile(
        workload.ref,
        replicas,
        nodes,
        find_toleration(workload.pods[0] if workload.pods else template),
        tolerates_fencing=bool(fields.find_tolerations(template, OUT_OF_SERVICE)),
        waits_for_kubelet=not is_replaced_on_dead_node(value["kind"], spec)
        or (needs_end and not is_removed_without_kubelet(spec)),
        grace_s=spec.get("terminationGracePeriodSeconds", 30),
        probe_s=max(map(_sum_probes, spec.get("containers") or ()), default=0.0)  # A dump may be trimmed.
        + sum(map(_sum_probes, spec.get("initContainers") or ())),
        is_ordered=value["spec"].get("podManagementPolicy") == "OrderedReady",
        has_attached_volume=is_attached,
        doubt=next(_list_doubts(cluster, workload, spec), ""),
        crowding=crowding,
    )


def _bound_crowding(cluster: Cluster, workload: Workload, replicas: int, nodes: Collection[str]) -> dict[str, int]:
    """Return the most pods that the required rules of a workload let the scheduler put into one domain of each key."""
    pod = cluster.inventory.samples[workload][0]
    samples = [pods[0] for pods in cluster.inventory.samples.values() if pods[0].namespace == pod.namespace]
    most = {}
    for constraint in constraints_of(pod, "DoNotSchedule"):
        domains = {fields.labels(node).get(constraint.key) for node in cluster.inventory.nodes if fields.name(node) in nodes}
        domains.discard(None)
        if domains and [other for other in samples if constraint.selector.matches(other.labels)] == [pod]:
            most[constraint.key] = (replicas + (len(domains) - 1) * constraint.max_skew) // len(domains)
    return most | {term.key: 1 for term in affinity_of(pod).required_anti if term.selects(pod)}


def _can_run(pod: Json, node: Json) -> bool:
    if fields.node_of(pod):
        return fields.node_of(pod) == fields.name(node)
    taints = fields.taints(node, "NoSchedule", "NoExecute")
    return fields.selects_node(pod, node) and all(fields.find_tolerations(pod, taint) for taint in taints)


def find_toleration(pod: Json) -> float | None:
    """Return for how long a pod stays on an unreachable node, if it says so itself."""
    tolerations = fields.find_tolerations(pod, EVICTING)
    if tolerations:
        return float(max(0, tolerations[0].get("tolerationSeconds", inf)))
    return None


def _sum_probes(container: Json) -> float:
    probes = [container[name] for name in ("startupProbe", "readinessProbe") if name in container]
    return float(
        sum(
            probe.get("initialDelaySeconds", 0) + probe.get("periodSeconds", 10) * probe.get("successThreshold", 1)
            for probe in probes
        )
    )


def _list_doubts(cluster: Cluster, workload: Workload, spec: Json) -> Iterator[str]:
    dependencies = cluster.relations.dependencies
    if dependencies.collect_webhooks([workload]) or dependencies.collect_needs([workload]):
        yield "its pods wait for a webhook or for other pods"
    if cluster.relations.build_group([workload], parse_event("node_loss")).limited:
        yield "a ResourceQuota may count its old pods"
    if workload.ref.kind == "Job":
        yield "the back-off and the failure policy of a Job are not modelled"
    if spec.get("schedulerName", "default-scheduler") != "default-scheduler":
        yield "it has a scheduler of its own"
    for name in POD_FIELDS:
        if spec.get(name):
            yield f"the {name} of its pods are not modelled"


def _make_evictable(value: Json, *, is_fenced: bool) -> Json:
    """Return an object whose pods leave a dead node. Whether and when they do is counted in bounds/replacement.py."""
    if value["kind"] == "DaemonSet" or not find_pod_template(value):
        return value
    value = deepcopy(value)
    template = find_pod_template(value)
    assert template is not None
    if find_toleration(template) == inf:
        template["spec"]["tolerations"].insert(0, EVICTING | {"operator": "Exists", "tolerationSeconds": 0})
    if is_fenced:
        _omit_grace_period(template["spec"])
    return value


def _omit_grace_period(spec: Json) -> None:
    """Let a pod end at once. The API server rejects a hook that sleeps for longer than the grace period."""
    spec["terminationGracePeriodSeconds"] = 0
    for container in (*fields.items(spec, "containers"), *fields.items(spec, "initContainers")):
        for hook in (container.get("lifecycle") or {}).values():
            if isinstance(hook, dict) and hook.get("sleep"):
                hook["sleep"]["seconds"] = 0
