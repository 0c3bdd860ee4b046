"""One workload of the user at its real size, and what the failover model takes of it at a smaller one.

A smaller workload keeps what decides its steps: whether it may surge and may lack a pod, how many evictions its budget allows,
and whether a node is free for one more pod. All else is dropped, so most workloads of a chart become equal, and share a search.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property

from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.election.failover_time import Timing
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import CONVERGES
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import (
    CREATION,
    DEADLINE,
    DELETION,
    EVICTION,
    NAME,
    PODS_PER_NODE_MAX,
    ROLLOUT,
    RUN,
    SCALING,
    Activity,
    Budget,
    Given,
    Quota,
)
from kubeproof.conformance.systems.kubernetes.failover_model.setup.placing import NO_SCHEDULE
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import DELETE, make_claim_template
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import TOKEN
from kubeproof.conformance.systems.kubernetes.inputs.applying.references import find_scale_target
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.conformance.systems.kubernetes.workload_reduction import omissions
from kubeproof.conformance.systems.kubernetes.workload_reduction.deadlines import measure_slack
from kubeproof.conformance.systems.kubernetes.workload_reduction.omissions import Omission
from kubeproof.conformance.systems.kubernetes.workload_reduction.placement import PREFERRED, Placement, Surroundings
from kubeproof.conformance.systems.kubernetes.workload_reduction.quotas import Headroom

KINDS = ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "Job", "CronJob")
JOBS = ("Job", "CronJob")
NAME_MAX = 52
"""The controllers of StatefulSets and CronJobs append 11 characters to a name, and put it into a label."""
LOST_NODE = [
    {"key": f"node.kubernetes.io/{name}", "effect": "NoExecute"} for name in ("unreachable", "not-ready", "out-of-service")
]
UNMODELLED_IN_JOBS = (DEADLINE, "ttlSecondsAfterFinished", "podFailurePolicy", "successPolicy", "backoffLimitPerIndex")
MODEL_DEADLINE_S = 3600
"""The model has no durations, so all deadlines get this value."""


@dataclass
class ModelNodes:
    """The nodes of the model, and the `rules` by which pods are placed on them."""

    count: int
    pods_per_node: int
    labels: list[dict[str, str]] = field(default_factory=list)
    rules: Json = field(default_factory=dict)


def get_job_spec(value: Json) -> Json:
    """Return the part of a workload's spec that has its pod template."""
    spec: Json = value["spec"].get("jobTemplate", value)["spec"]
    return spec


@dataclass
class UserWorkload:
    """A workload, with the other objects of its `cluster`."""

    value: Json
    placement: Placement
    cluster: Surroundings
    pod: Json
    """One of its pods after admission."""
    headroom: Headroom = field(default_factory=Headroom)
    timings: Sequence[Timing] = ()
    """The timers with which its controller managers are elected, if the files have them."""
    of_neighbours: Sequence[Omission] = ()
    """What other workloads can do to its pods."""

    @property
    def ref(self) -> Ref:
        """Its kind, namespace and name."""
        return make_ref(self.value)

    @cached_property
    def replicas(self) -> int:
        """How many pods it runs at a time."""
        spec = get_job_spec(self.value)
        if self.ref.kind == "DaemonSet":
            return len(self.placement.nodes)
        if self.ref.kind in JOBS:
            parallelism: int = spec.get("parallelism", 1)
            return int(min(parallelism, spec.get("completions", parallelism)))
        return int(spec["replicas"])

    @cached_property
    def budgets(self) -> list[Json]:
        """The PodDisruptionBudgets that select its pods."""
        labels = fields.labels(get_job_spec(self.value)["template"])
        budgets = self._list_neighbours("PodDisruptionBudget")
        return [budget for budget in budgets if fields.selects(budget["spec"].get("selector"), labels)]

    @cached_property
    def allowed_evictions(self) -> int:
        """How many of its pods its budget lets be unavailable. A search of evictions needs one that can be exceeded."""
        if len(self.budgets) != 1 or self.ref.kind in (*JOBS, "DaemonSet") or self._shares_budget():
            return 0
        spec = self.budgets[0]["spec"]
        if "maxUnavailable" in spec:
            allowed = fields.resolve_pod_limit(spec["maxUnavailable"], self.replicas, rounds_up=True)
        else:
            allowed = self.replicas - fields.resolve_pod_limit(spec.get("minAvailable", 0), self.replicas, rounds_up=True)
        return allowed if 0 < allowed < self.replicas else 0

    @cached_property
    def scale_steps(self) -> list[int]:
        """By how much its autoscaler can change it, or else a user if that deletes claims."""
        least = 0
        most = self.replicas + 1
        autoscalers = [
            value for value in self._list_neighbours("HorizontalPodAutoscaler") if find_scale_target(value) == self.ref
        ]
        if autoscalers:
            least = autoscalers[0]["spec"].get("minReplicas", 1)
            most = autoscalers[0]["spec"]["maxReplicas"]
        elif not self.deletes_claims:
            return []
        most = min(most, self.placement.capacity)
        if self.headroom.spare is not None:
            most = min(most, self.replicas + self.headroom.spare)
        return [step for step in (-1, 1) if least <= self.replicas + step <= most]

    @cached_property
    def slack_s(self) -> int | None:
        """For a CronJob whose deadline ends each Job well before the next is due, the time between the two."""
        return measure_slack(self.value, self.timings) if self.ref.kind == "CronJob" else None

    @property
    def deletes_claims(self) -> bool:
        """Whether a scale-down deletes the claims of its pods."""
        spec = self.value["spec"]
        policy = fields.at(spec, "persistentVolumeClaimRetentionPolicy", "whenScaled")
        return bool(spec.get("volumeClaimTemplates")) and policy == DELETE

    def list_activities(self) -> Iterator[Activity]:
        """Yield what is searched."""
        spec = self.value["spec"]
        if self.ref.kind in JOBS:
            yield RUN
            return
        yield DELETION if self.ref.kind == "ReplicaSet" or spec.get("paused") else ROLLOUT
        if self._competes_for_nodes():
            yield CREATION
        if self.allowed_evictions:
            yield EVICTION
        if self.scale_steps and self.ref.kind != "DaemonSet":
            yield SCALING

    def list_omissions(self, *, is_detailed: bool) -> list[Omission]:
        """Return what it has, and its model lacks."""
        spec = get_job_spec(self.value)
        found = [*self.placement.other_rules, *self.of_neighbours]
        if not self.headroom.is_complete:
            found.append(omissions.QUOTA)
        if not is_detailed and any(rule["whenUnsatisfiable"] == "DoNotSchedule" for rule in self.placement.spread):
            found.append(omissions.SPREAD)
        if self.placement.apart and self.ref.kind == "DaemonSet":
            found.append(omissions.DAEMONS_APART)
        settings = [name for name in UNMODELLED_IN_JOBS if name in spec and not (name == DEADLINE and self.slack_s)]
        found += map(omissions.omit_job_setting, settings)
        if self.budgets and (len(self.budgets) > 1 or self.ref.kind in JOBS or self._shares_budget()):
            found.append(omissions.SHARED_BUDGET if len(self.budgets) == 1 else omissions.SEVERAL_BUDGETS)
        if 0 in (self.value["spec"].get("successfulJobsHistoryLimit"), self.value["spec"].get("failedJobsHistoryLimit")):
            found.append(omissions.DELETED_JOBS)
        if self._omits_toleration():
            found.append(omissions.TOLERATION)
        return [*dict.fromkeys(found)]

    @property
    def may_pin_pod(self) -> bool:
        """Whether one of its pods can take the only node that the claim of another allows."""
        return omissions.VOLUMES in self.placement.other_rules and self._competes_for_nodes()

    def can_fill_node(self) -> bool:
        """Whether one of its pods can get the last slot of a node."""
        return any(self._choose_few_nodes(activity, self.replicas).pods_per_node == 1 for activity in self.list_activities())

    def count_least_replicas(self, activity: Activity) -> int:
        """Return the fewest replicas with which an activity still does what it does at the real size."""
        if activity in (CREATION, EVICTION) or (activity == SCALING and -1 in self.scale_steps):
            return min(2, self.replicas)
        return 1

    def count_budgets(self, activity: Activity, replicas: int) -> dict[str, int]:
        """Return how often users delete or evict pods, and scale, and the delays if it needs more than one."""
        waits_for_user = fields.at(self.value, "spec", "updateStrategy", "type") == "OnDelete"
        deletions = 0
        if activity == EVICTION:
            deletions = self._shrink_allowed(replicas) + 1
        elif activity == DELETION or self.ref.kind == "Job" or (activity == ROLLOUT and waits_for_user):
            deletions = 1
        scalings = 0
        if activity == SCALING:
            scalings = 2 if self.deletes_claims else 1  # A claim is at risk only if its pod returns.
        budgets = {"deletions": deletions, "scalings": scalings}
        if self.headroom.spare == 0:
            budgets["delays"] = 2  # With one, a full quota would seem to stop a surplus pod: the other is its stale recount.
        return budgets

    def shrink(self, activity: Activity, replicas: int, read_labels: set[str] | None) -> tuple[Given, int]:
        """Return it with so many replicas, and its number of nodes.

        For invariants, `read_labels` has the labels of nodes that they may read. Then the nodes and rules are the real ones.
        """
        peak = replicas + (activity == SCALING and 1 in self.scale_steps)
        nodes = self._choose_few_nodes(activity, peak) if read_labels is None else self._choose_real_nodes(peak, read_labels)
        unchecked = {}
        omitted = self.list_omissions(is_detailed=read_labels is not None)
        if obstacles := [omission.name for omission in omitted if CONVERGES in omission.hides]:
            unchecked[CONVERGES] = f"the model lacks {join_with_and(obstacles)} of {self.ref}, which can keep a pod from running"
        budget = None
        if activity == EVICTION:
            written = self.budgets[0]
            policy = written["spec"].get("unhealthyPodEvictionPolicy")
            budget = Budget(escape_name(fields.name(written)), replicas - self._shrink_allowed(replicas), policy)
        given = Given(
            self.value["kind"],
            escape_name(self.ref.name),
            activity,
            self._shrink_spec(activity, replicas, has_all_claims=read_labels is not None),
            self._shrink_job(replicas),
            self._shrink_pod() | nodes.rules,
            nodes.pods_per_node,
            nodes.labels,
            budget,
            [replicas + step for step in (0, *self.scale_steps)] if activity == SCALING else [],
            unchecked,
            host_port=self.placement.has_host_port and bool(self.placement.apart),
            quota=self._shrink_quota(replicas),
        )
        return given, nodes.count

    def _competes_for_nodes(self) -> bool:
        """Whether its creation has several pending pods that cannot share a node. A rollout may have only one at a time."""
        if self.replicas < 2 or self.ref.kind == "DaemonSet" or self.value["spec"].get("podManagementPolicy") == "OrderedReady":
            return False
        return bool(self.placement.apart) or self._choose_few_nodes(CREATION, 2).pods_per_node == 1

    def _list_neighbours(self, kind: str) -> Sequence[Json]:
        return self.cluster.select(kind, self.ref.namespace)

    def _shares_budget(self) -> bool:
        selector = self.budgets[0]["spec"].get("selector")
        others = [value for kind in KINDS for value in self._list_neighbours(kind) if not fields.controller(value)]
        lasting = [value for value in others if value["kind"] not in JOBS and value["spec"].get("replicas") != 0]
        return sum(fields.selects(selector, fields.labels(value["spec"]["template"])) for value in lasting) > 1

    def _shrink_quota(self, replicas: int) -> Quota | None:
        """Return its quota with as many pods to spare, unless that also admits a new version from each of two leaders."""
        spare = self.headroom.spare
        if spare is None or spare >= 2 * replicas:
            return None
        return Quota(escape_name(self.headroom.quota), replicas + spare)

    def _shrink_allowed(self, replicas: int) -> int:
        return max(1, min(self.allowed_evictions, replicas - 1))

    def _shrink_part(self, part: int, replicas: int) -> int:
        """Return a number of its pods for fewer replicas. Some stay some, and all stay all."""
        if part >= self.replicas:
            return replicas
        return min(part, max(1, replicas - 1))

    def _resolve_limits(self) -> dict[str, int]:
        """Return the limits of its rolling update in pods."""
        spec = self.value["spec"]
        limits = fields.at(spec.get("strategy") or spec.get("updateStrategy"), "rollingUpdate") or {}
        resolved = {}
        for name, limit in limits.items():
            rounds_up = name == "maxSurge" or self.ref.kind == "DaemonSet"
            resolved[name] = fields.resolve_pod_limit(limit, self.replicas, rounds_up=rounds_up)
        # A controller allows one unavailable pod if rounding leaves it no other way.
        if "maxUnavailable" in resolved and not (resolved["maxUnavailable"] or resolved.get("maxSurge")):
            resolved["maxUnavailable"] = 1
        return resolved

    def _shrink_spec(self, activity: Activity, replicas: int, *, has_all_claims: bool) -> Json:
        spec = self.value["spec"]
        shrunk = {name: spec[name] for name in ("podManagementPolicy", "concurrencyPolicy") if name in spec}
        limits = {name: self._shrink_part(limit, replicas) for name, limit in self._resolve_limits().items()}
        for name in ("strategy", "updateStrategy"):
            if name in spec and activity == ROLLOUT:
                shrunk[name] = {"type": spec[name]["type"]} | ({"rollingUpdate": limits} if limits else {})
        claims = [escape_name(fields.name(claim)) for claim in spec.get("volumeClaimTemplates", ())]
        if claims and (has_all_claims or (activity == SCALING and self.deletes_claims)):
            shrunk["volumeClaimTemplates"] = [*map(make_claim_template, claims if has_all_claims else claims[:1])]
            shrunk["persistentVolumeClaimRetentionPolicy"] = {"whenScaled": DELETE if self.deletes_claims else "Retain"}
        return shrunk

    def _shrink_job(self, replicas: int) -> Json:
        if self.ref.kind not in JOBS:
            return {}
        spec = get_job_spec(self.value)
        completions = spec.get("completions", None if "parallelism" in spec else 1)
        if completions is not None and replicas != self.replicas:
            completions = replicas + (completions > self.replicas)
        elif completions is not None:
            completions = min(completions, replicas + 1)
        waits = spec.get("podReplacementPolicy") == "Failed" or "podFailurePolicy" in spec
        deadline = {DEADLINE: MODEL_DEADLINE_S} if self.slack_s else {}
        return {
            **deadline,
            "completions": completions,
            "backoffLimit": min(spec.get("backoffLimit", 1), 1),
            "completionMode": spec.get("completionMode", "NonIndexed"),
            "podReplacementPolicy": "Failed" if waits else "TerminatingOrFailed",
        }

    def _shrink_pod(self) -> Json:
        template = get_job_spec(self.value)["template"]
        pod: Json = {}
        if template["spec"].get("terminationGracePeriodSeconds") == 0:
            pod["terminationGracePeriodSeconds"] = 0
        for taint in () if self.ref.kind == "DaemonSet" else LOST_NODE:  # The pods of a DaemonSet always tolerate these.
            tolerations = fields.find_tolerations(template, taint)
            if tolerations and all("tolerationSeconds" not in toleration for toleration in tolerations):
                pod.setdefault("tolerations", []).append(taint | {"operator": "Exists"})
        # A pod that can also be evicted from a lost node would be bound there in an endless loop.
        stays = self.ref.kind == "DaemonSet" or fields.find_tolerations({"spec": pod}, NO_SCHEDULE | {"effect": "NoExecute"})
        if stays and fields.find_tolerations(template, NO_SCHEDULE):
            pod.setdefault("tolerations", []).append(NO_SCHEDULE | {"operator": "Exists"})
        return pod

    def _omits_toleration(self) -> bool:
        """Whether its pods can be bound to a lost node, but those of its model cannot."""
        is_tolerated = bool(fields.find_tolerations(get_job_spec(self.value)["template"], NO_SCHEDULE))
        return is_tolerated and not fields.find_tolerations({"spec": self._shrink_pod()}, NO_SCHEDULE)

    def _choose_few_nodes(self, activity: Activity, peak: int) -> ModelNodes:
        """Return two large nodes. If nodes or a rule limit its pods, return one for each pod, and a spare one if there is any."""
        placement = self.placement
        if self.ref.kind == "DaemonSet":
            return ModelNodes(peak, 1 if placement.pods_per_node == 1 else PODS_PER_NODE_MAX)
        real_peak = self.replicas + (activity == SCALING and 1 in self.scale_steps)
        count = peak + (placement.capacity > real_peak)
        slots = len(placement.nodes) * placement.pods_per_node
        # The scheduler fills nodes evenly. So it can choose a node's last slot only if no node has more than one.
        is_tight = slots - real_peak - self._resolve_limits().get("maxSurge", 0) < len(placement.nodes)
        pods_per_node = 1 if placement.pods_per_node == 1 or is_tight else PODS_PER_NODE_MAX
        if placement.apart:
            term = min(placement.apart, key=placement.count_domains)
            rules = {"affinity": {"podAntiAffinity": {fields.REQUIRED: [term]}}}
            labels = [{term["topologyKey"]: f"domain-{number + 1}"} for number in range(count)]
            return ModelNodes(count, pods_per_node, [{}] if term["topologyKey"] == fields.HOSTNAME else labels, rules)
        return ModelNodes(count if pods_per_node == 1 else min(2, len(placement.nodes)), pods_per_node)

    def _choose_real_nodes(self, peak: int, read_labels: set[str]) -> ModelNodes:
        """Return its nodes with the labels that matter, but of equal ones only as many as it can have pods."""
        placement = self.placement
        rules: Json = {}
        if anti_affinity := {
            name: terms for name, terms in ((fields.REQUIRED, placement.apart), (PREFERRED, placement.preferred)) if terms
        }:
            rules["affinity"] = {"podAntiAffinity": anti_affinity}
        if placement.spread:
            rules["topologySpreadConstraints"] = placement.spread
        keys = placement.topology_keys | read_labels
        most = peak + max(1, self._resolve_limits().get("maxSurge", 0))
        if self.ref.kind == "DaemonSet":
            return ModelNodes(peak, placement.pods_per_node, [_select_labels(node, keys) for node in placement.nodes[:peak]])
        if not keys and placement.pods_per_node == PODS_PER_NODE_MAX:
            return ModelNodes(min(2, len(placement.nodes)), PODS_PER_NODE_MAX)
        labels: list[dict[str, str]] = []
        for node in placement.nodes:
            own = _select_labels(node, keys)
            if labels.count(own) < most:
                labels.append(own)
        return ModelNodes(len(labels), placement.pods_per_node, labels, rules)


def _select_labels(node: Json, keys: set[str]) -> dict[str, str]:
    return {key: escape_name(value) for key, value in fields.labels(node).items() if key in keys and key != fields.HOSTNAME}


def omit_names(given: Json) -> Json:
    """Return a `Given` in JSON without the names of its objects, on which no step depends."""
    nameless = {key: value for key, value in given.items() if key != "name"}
    for key in given.keys() & {"budget", "quota"}:
        nameless[key] = given[key] | {"name": NAME}
    if "unchecked" in given:
        nameless["unchecked"] = dict.fromkeys(given["unchecked"], "")
    return nameless


def escape_name(name: str) -> str:
    """Return a name that the model does not take for one of its pods or nodes, also with an ordinal, as in redis-node-0."""
    escaped = TOKEN.sub(lambda token: token[0].replace("-", "s-"), f"{name[:NAME_MAX].rstrip('-.')}-0")
    return escaped.removesuffix("-0")
