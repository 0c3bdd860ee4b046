"""Proposes small changes to the manifests that may fix a violation, such as a budget, a spread constraint or a replica.

The heuristics look at the counterexample. If pods were evicted, they propose a disruption budget; if a zone failed, spreading
over zones; if a pod stays pending, whatever addresses the scheduler's message. Each `Remedy` is only a guess: `suggestions`
explores the changed manifests before `kubeproof manifests` recommends it.
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import count
from typing import NamedTuple

from kubeproof.conformance.manifests.explanations.narratives import INSTALL, abbreviate_names, format_ref
from kubeproof.conformance.manifests.explanations.paces import Limit, Pace
from kubeproof.conformance.manifests.explanations.selectors import find_selected, narrow_selector
from kubeproof.conformance.manifests.model.cluster.inventory import find_autoscaler_limits
from kubeproof.conformance.manifests.model.properties import PROPERTIES
from kubeproof.conformance.manifests.outcomes import Counterexample
from kubeproof.conformance.manifests.planning.sizes import count_spare
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import GUESSED_RELEASE
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, REQUIRED, ZONE
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver import quantities
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.patches.merge import merged
from kubeproof.impl.scheduler.plugins.node_resources_fit import TOO_MANY_PODS
from kubeproof.impl.scheduler.plugins.volume_binding import NOT_NEAR

BUDGET = "PodDisruptionBudget"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
SCALED = ("Deployment", "StatefulSet", "ReplicaSet")
PRIORITY_STEP = 1000
PRIORITY_MAX = 1_000_000_000
"""Higher priorities are reserved for the classes of the system."""
WORKLOADS_MAX = 3
"""Changes are tried for this many of the workloads that a violation concerns."""
FEW_REPLICAS = 3
"""With more, one further replica changes only what a budget can spare."""
_QUOTA = re.compile(r"exceeded quota: (\S+), requested: (\S+), used: (\S+), limited")


class Remedy(NamedTuple):
    """A change in words, the objects after it (None for a deleted one), and the guarantee that it gives up, if any."""

    what: str
    objects: Mapping[Ref, Json | None]
    drawback: str = ""
    setting: tuple[Ref, str] | None = None
    """The number that it sets, if a later remedy may replace that by another."""
    causes_overlap: bool = False
    """Whether pods then run together that the user has kept apart (overlaps.py)."""


def propose_remedies(counterexample: Counterexample, objects: Mapping[Ref, Json]) -> Iterator[Remedy]:
    """Yield changes that bear on the steps of a counterexample or on what is stuck at its end, the most promising first."""
    case = _Case(counterexample, objects)
    match counterexample.violation.property:
        case "available" | "budget_kept":
            candidates = case.propose_for_lost_pods()
        case "spread_kept":
            candidates = case.propose_for_skew()
        case "drain_ends" | "rollout_ends" | "pods_placed" | "comes_to_rest":
            candidates = case.propose_for_stuck_pods()
        case _:  # the cause of a user's invariant may be any
            candidates = (
                remedy
                for causes in (case.propose_for_lost_pods, case.propose_for_stuck_pods, case.propose_for_skew)
                for remedy in causes()
            )
    return (candidate for candidate in candidates if any(objects.get(ref) != value for ref, value in candidate.objects.items()))


class _Case:
    """A counterexample with the objects that it was found in."""

    def __init__(self, counterexample: Counterexample, objects: Mapping[Ref, Json]) -> None:
        self.counterexample = counterexample
        self.objects = objects
        steps = counterexample.steps
        self.writes = [write for step in steps if step.stage != INSTALL for write in step.writes]
        self.verbs = {write.verb for write in self.writes}
        self.last = steps[-1].placement if steps else counterexample.start
        concerned = counterexample.workloads or counterexample.group
        self.workloads = [ref for ref in concerned if "template" in objects.get(ref, {}).get("spec", {})][:WORKLOADS_MAX]

    def propose_for_lost_pods(self) -> Iterator[Remedy]:
        """Yield remedies for too few ready pods, by what has taken them away."""
        failed = {write.target.kind for write in self.writes if write.verb == "fail"}
        topology_key = None
        if "Zone" in failed:
            topology_key = ZONE
        elif "Node" in failed:
            topology_key = HOSTNAME
        for ref in self.workloads:
            if self._get_spec(ref).get("replicas") == 1:
                yield from self._add_replica(ref)
            if ref.kind == "Job":  # It has no scale for a budget's maxUnavailable, and mostly no written selector.
                yield from self._ignore_disruptions(ref)
            elif "evict" in self.verbs:
                yield from self._protect_by_budget(ref)
            if topology_key:
                yield from self._spread(ref, topology_key)
            if "apply" in self.verbs:
                yield from self._roll_out_carefully(ref)
            yield from self._prevent_preemption(ref)
            drawback = "if its pods need a majority, that grows too" if ref.kind == "StatefulSet" else ""
            yield from (remedy._replace(drawback=drawback) for remedy in self._add_replica(ref))
        if topology_key == ZONE and len({node.zone for node in self.last.nodes}) < 3:
            yield self._add_zone()
        if (budget := self.counterexample.subject) and budget.kind == BUDGET:
            yield from self._loosen_budget(budget)

    def propose_for_stuck_pods(self) -> Iterator[Remedy]:
        """Yield remedies for rejected evictions and creations, and for pods that wait."""
        for write in self.counterexample.blocked:
            if write.verb == "reject_eviction":
                yield from self._unblock_eviction(write.target.name, write.budgets)
            elif quota := _QUOTA.search(write.detail):
                yield from self._raise_quota(Ref("ResourceQuota", write.target.namespace, quota[1]), quota[2], quota[3])
        for ref in self.workloads:
            messages = " ".join(pod.message for pod in self.last.pods if pod.workload == ref)
            if "topology spread" in messages:
                yield from self._sharpen_spread(ref)
            if "apply" in self.verbs:
                yield from self._roll_out_without_surge(ref)
            if node := self._get_pod_spec(ref).get("nodeName"):
                what = f"replace nodeName of {format_ref(ref)} by a nodeSelector, so that the scheduler places its pods"
                yield self._patch_pod_spec(ref, what, {"nodeName": None, "nodeSelector": {HOSTNAME: node}})
                what = f"remove nodeName from {format_ref(ref)}"
                drawback = "its pods may run on any node"
                yield self._patch_pod_spec(ref, what, {"nodeName": None}, drawback)
            is_full = "Insufficient" in messages or TOO_MANY_PODS in messages
            if is_full:
                yield from self._raise_priority(ref)
            if NOT_NEAR in messages:
                if "anti-affinity" in messages:  # Two pods may have their volumes in a zone that has no node to spare.
                    yield from self._spread(ref, ZONE)
                yield self._add_node_to_each_zone()
            if is_full or "anti-affinity" in messages or "free ports" in messages:
                yield self._add_node()
            if "anti-affinity" in messages:
                yield from self._soften_anti_affinity(ref)
            if "topology spread" in messages:
                yield from self._soften_spread(ref)

    def propose_for_skew(self) -> Iterator[Remedy]:
        """Yield remedies for pods that are spread less evenly than their constraint says."""
        for ref in self.workloads:
            yield from self._sharpen_spread(ref)
            if "apply" in self.verbs:
                yield from self._roll_out_without_surge(ref)
            yield from self._soften_spread(ref)

    # ---- replicas and budgets

    def _add_replica(self, ref: Ref) -> Iterator[Remedy]:
        if ref.kind not in SCALED or ref in dict(self.counterexample.sizes):  # The autoscaler would still reach that size.
            return
        written = self._get_spec(ref).get("replicas", 1)
        limits = find_autoscaler_limits(self.objects.values()).get(ref)
        is_scaled_down = self.counterexample.is_at_minimum or "scale" in self.counterexample.event
        replicas = self._choose_replicas(ref, max(1, limits[0]) if limits and is_scaled_down else written)
        if replicas is None:
            return
        changed = {ref: self._patch_spec(ref, {"replicas": replicas})} if replicas > written else {}
        for scaler in self._list_refs("HorizontalPodAutoscaler", ref.namespace):
            spec = self._get_spec(scaler)
            if (spec["scaleTargetRef"]["kind"], spec["scaleTargetRef"]["name"]) == (ref.kind, ref.name):
                raised = {name: max(replicas, spec.get(name, 1)) for name in ("minReplicas", "maxReplicas")}
                changed[scaler] = self._patch_spec(scaler, raised)
        yield Remedy(
            f"run {'at least ' if limits else ''}{replicas} replicas of {format_ref(ref)}", changed, setting=(ref, "replicas")
        )

    def _choose_replicas(self, ref: Ref, replicas: int) -> int | None:
        """Return the next size that may help. An invariant may ask for any number."""
        if replicas <= FEW_REPLICAS or self._is_invariant:
            return replicas + 1
        specs = [*map(self._get_spec, self._list_budgets(ref))]
        for larger in range(replicas + 1, replicas + 1 + FEW_REPLICAS):
            if any(count_spare(spec, larger) > count_spare(spec, replicas) for spec in specs):
                return larger
        return None

    @property
    def _is_invariant(self) -> bool:
        return self.counterexample.violation.property not in PROPERTIES

    def _list_budgets(self, ref: Ref) -> list[Ref]:
        labels = self._get_spec(ref)["template"].get("metadata", {}).get("labels", {})
        budgets = self._list_refs(BUDGET, ref.namespace)
        return [budget for budget in budgets if selector_of(self._get_spec(budget).get("selector")).matches(labels)]

    def _protect_by_budget(self, ref: Ref) -> Iterator[Remedy]:
        pace = Pace.read(ref, self.objects)
        fitting = pace.choose_budget()
        own = self._list_budgets(ref)
        for budget in own:
            spec = self._get_spec(budget)
            if any(count_spare({"maxUnavailable": fitting}, size) < count_spare(spec, size) for size in (pace.least, pace.most)):
                yield self._set_max_unavailable(budget, fitting, "")
            yield self._set_max_unavailable(budget, 1, "")
        if not own and ref.kind != "DaemonSet":
            yield self._add_budget(ref, fitting)
            if self._is_invariant:  # It may need more pods than a rollout leaves.
                yield self._add_budget(ref, 1)

    def _add_budget(self, ref: Ref, unavailable: Limit) -> Remedy:
        taken = [budget.name for budget in self._list_refs(BUDGET, ref.namespace)]
        new = Ref(BUDGET, ref.namespace, self._find_unused_name(ref.name, taken) if ref.name in taken else ref.name)
        spec = {"maxUnavailable": unavailable, "selector": self._get_spec(ref)["selector"]}
        metadata = {"name": new.name, "namespace": new.namespace}
        value = {"apiVersion": "policy/v1", "kind": BUDGET, "metadata": metadata, "spec": spec}
        return Remedy(f"add a PodDisruptionBudget with maxUnavailable: {unavailable} for {format_ref(ref)}", {new: value})

    def _ignore_disruptions(self, job: Ref) -> Iterator[Remedy]:
        if self._get_pod_spec(job).get("restartPolicy") != "Never":  # The API server would reject a policy.
            return
        ignore = {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]}
        policy = self._get_spec(job).get("podFailurePolicy") or {}
        others = [rule for rule in policy.get("rules") or () if rule != ignore]
        change = {"podFailurePolicy": {"rules": [ignore, *others]}, "podReplacementPolicy": "Failed"}
        what = f"start the podFailurePolicy of {format_ref(job)} with a rule that ignores DisruptionTarget"
        yield Remedy(f"{what} (the field is immutable: recreate the Job)", {job: self._patch_spec(job, change)})

    def _unblock_eviction(self, name: str, budgets: tuple[Ref, ...]) -> Iterator[Remedy]:
        pod = next((pod for pod in self.last.pods if pod.name == name), None)
        if len(budgets) > 1:  # the API server evicts no pod that has two budgets, whatever they allow
            for budget in budgets:
                yield from self._narrow_budget(budget, [pod.workload] if pod else [])
            for budget in budgets:
                yield Remedy(f"delete {format_ref(budget)}", {budget: None}, "only the other budgets protect its pods")
            return
        for budget in budgets:
            yield from self._exclude_unscalable(budget)
            if pod and pod.phase != "ready":
                what = f"set unhealthyPodEvictionPolicy: AlwaysAllow in {format_ref(budget)}"
                yield Remedy(what, {budget: self._patch_spec(budget, {"unhealthyPodEvictionPolicy": "AlwaysAllow"})})
            elif pod and pod.workload in self.objects and "minAvailable" in self._get_spec(budget):
                yield from self._add_replica(pod.workload)
            yield from self._loosen_budget(budget)

    def _narrow_budget(self, budget: Ref, excluded: Sequence[Ref]) -> Iterator[Remedy]:
        selected = find_selected(budget, self.objects)
        if selector := narrow_selector(self._get_spec(budget).get("selector") or {}, selected, excluded):
            kept = abbreviate_names([format_ref(ref) for ref in selected if ref not in excluded])
            what = f"let {format_ref(budget)} select only the pods of {kept}"
            yield Remedy(what, {budget: self._patch_spec(budget, {"selector": selector})})

    def _exclude_unscalable(self, budget: Ref) -> Iterator[Remedy]:
        """Yield remedies for a budget that blocks evictions because it needs the scale of a workload that has none.

        The budget can stop selecting that workload, or use an integer minAvailable, which needs no scale.
        """
        selected = find_selected(budget, self.objects)
        unscaled = [ref for ref in selected if ref.kind not in SCALED]
        yield from self._narrow_budget(budget, unscaled)
        if unscaled and not isinstance(self._get_spec(budget).get("minAvailable"), int):
            least = sum(self._get_spec(ref).get("replicas", 1) for ref in selected if ref.kind in SCALED) - 1
            if least > 0:
                value = self._patch_spec(budget, {"minAvailable": least, "maxUnavailable": None})
                what = f"set minAvailable: {least} in {format_ref(budget)}"
                drawback = f"it also counts the pods of {abbreviate_names([*map(format_ref, unscaled)])}"
                yield Remedy(what, {budget: value}, drawback, setting=(budget, "minAvailable"))

    def _loosen_budget(self, budget: Ref) -> Iterator[Remedy]:
        limits = {Pace.read(ref, self.objects).choose_budget() for ref in find_selected(budget, self.objects)}
        unavailable = limits.pop() if len(limits) == 1 else 1
        if self._get_spec(budget).get("maxUnavailable") != unavailable:
            yield self._set_max_unavailable(budget, unavailable, "that weakens it")

    def _set_max_unavailable(self, budget: Ref, unavailable: Limit, drawback: str) -> Remedy:
        value = self._patch_spec(budget, {"minAvailable": None, "maxUnavailable": unavailable})
        return Remedy(f"set maxUnavailable: {unavailable} in {format_ref(budget)}", {budget: value}, drawback)

    def _raise_quota(self, quota: Ref, requested: str, used: str) -> Iterator[Remedy]:
        more, have = (dict(pair.split("=") for pair in text.split(",")) for text in (requested, used))
        hard = {name: str(quantities.parse(have[name]).plus(quantities.parse(more[name]))) for name in more}
        if quota in self.objects:
            what = f"raise {format_ref(quota)} to {', '.join(f'{name}: {value}' for name, value in hard.items())}"
            yield Remedy(what, {quota: self._patch_spec(quota, {"hard": hard})}, setting=(quota, ",".join(hard)))

    # ---- rollouts

    def _roll_out_carefully(self, ref: Ref) -> Iterator[Remedy]:
        if ref.kind in ("Deployment", "DaemonSet"):
            yield self._set_rolling_update(ref, Pace.read(ref, self.objects).choose_surge(), 0)
        elif self._get_spec(ref).get("podManagementPolicy") == "Parallel":
            what = (
                f"set podManagementPolicy: OrderedReady in {format_ref(ref)} (the field is immutable: recreate the StatefulSet)"
            )
            yield Remedy(what, {ref: self._patch_spec(ref, {"podManagementPolicy": "OrderedReady"})})

    def _roll_out_without_surge(self, ref: Ref) -> Iterator[Remedy]:
        if ref.kind in ("Deployment", "DaemonSet"):
            is_single = self._get_spec(ref).get("replicas") == 1
            # The rollout should keep a budget, of which only one pod is sure to be spare at every size.
            unavailable = 1 if self._list_budgets(ref) else Pace.read(ref, self.objects).choose_unavailable()
            yield self._set_rolling_update(ref, 0, unavailable)._replace(
                drawback="its only pod is down during a rollout" if is_single else ""
            )
        if ref.kind == "Deployment":
            value = self._patch_spec(ref, {"strategy": {"type": "Recreate", "rollingUpdate": None}})
            yield Remedy(f"use the strategy Recreate in {format_ref(ref)}", {ref: value}, "all pods are down during a rollout")

    def _set_rolling_update(self, ref: Ref, surge: Limit, unavailable: Limit) -> Remedy:
        strategy = {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}
        value = self._patch_spec(ref, {"strategy" if ref.kind == "Deployment" else "updateStrategy": strategy})
        what = f"roll out {format_ref(ref)} with maxSurge: {surge} and maxUnavailable: {unavailable}"
        return Remedy(what, {ref: value}, setting=(ref, "rollingUpdate"))

    def _prevent_preemption(self, victim: Ref) -> Iterator[Remedy]:
        workloads = {pod.name: pod.workload for step in self.counterexample.steps for pod in step.placement.pods}
        preemptors = [workloads.get(write.detail) for write in self.writes if write.verb == "preempt"]
        for ref in dict.fromkeys(preemptor for preemptor in preemptors if preemptor and preemptor in self.objects):
            if "apply" in self.verbs:
                yield from self._roll_out_without_surge(ref)
            if name := self._get_pod_spec(ref).get("priorityClassName"):
                yield self._patch_pod_spec(
                    victim, f"give {format_ref(victim)} the priority class {name}", {"priorityClassName": name}
                )
                if (priority := Ref("PriorityClass", "", name)) in self.objects:
                    what = f"set preemptionPolicy: Never in {format_ref(priority)} (the field is immutable: recreate the class)"
                    value = self.objects[priority] | {"preemptionPolicy": "Never"}
                    yield Remedy(what, {priority: value}, "its pods then wait for capacity")
            yield self._add_node()

    def _raise_priority(self, ref: Ref) -> Iterator[Remedy]:
        """Let a pod preempt others. That helps a pod that needs one certain node, if its victims fit elsewhere."""
        classes = self._list_refs("PriorityClass", "")
        priorities = [self.objects[class_]["value"] for class_ in classes if self.objects[class_]["value"] < PRIORITY_MAX]
        priority = min(max([0, *priorities]) + PRIORITY_STEP, PRIORITY_MAX)
        taken = [class_.name for class_ in classes]
        name = self._find_unused_name(ref.name, taken) if ref.name in taken else ref.name
        new = {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": name}, "value": priority}
        changed = self._patch_spec(ref, {"template": {"spec": {"priorityClassName": name}}})
        what = f"give {format_ref(ref)} a priority class with the value {priority}, so that its pods preempt others"
        yield Remedy(what, {Ref("PriorityClass", "", name): new, ref: changed}, setting=(ref, "priority"))

    # ---- placement

    def _spread(self, ref: Ref, key: str) -> Iterator[Remedy]:
        if ref.kind in ("DaemonSet", "Job"):
            return
        constraint = {
            "maxSkew": 1,
            "topologyKey": key,
            "whenUnsatisfiable": "DoNotSchedule",
            "labelSelector": self._get_spec(ref)["selector"],
            **_list_exact_spread_fields(ref),
        }
        constraint = _inherit_release_labels(constraint)
        others = [other for other in self._get_pod_spec(ref).get("topologySpreadConstraints", ()) if other["topologyKey"] != key]
        what = f"spread the pods of {format_ref(ref)} over {'zones' if key == ZONE else 'nodes'}"
        yield self._patch_pod_spec(ref, what, {"topologySpreadConstraints": [*others, constraint]})

    def _sharpen_spread(self, ref: Ref) -> Iterator[Remedy]:
        """Count only the pods of one revision, and only the nodes that can take a pod."""
        for field, value in _list_exact_spread_fields(ref).items():
            if field == "matchLabelKeys":
                is_relevant = "apply" in self.verbs
            else:
                # Tainted nodes come from a drain or a failure, or are there already during the installation.
                is_relevant = bool(self.verbs & {"cordon", "fail"}) or not self.verbs
            if is_relevant:
                shown = f"[{value[0]}]" if isinstance(value, list) else value
                yield from self._patch_constraints(
                    ref, f"set {field}: {shown} in the spread constraints of {format_ref(ref)}", {field: value}
                )

    def _soften_spread(self, ref: Ref) -> Iterator[Remedy]:
        what = f"set whenUnsatisfiable: ScheduleAnyway in the spread constraints of {format_ref(ref)}"
        for remedy in self._patch_constraints(ref, what, {"whenUnsatisfiable": "ScheduleAnyway", "minDomains": None}):
            yield remedy._replace(drawback="the spread is then only a preference")

    def _patch_constraints(self, ref: Ref, what: str, change: Json) -> Iterator[Remedy]:
        if constraints := self._get_pod_spec(ref).get("topologySpreadConstraints"):
            changed = [_amend(each, change) if each["whenUnsatisfiable"] == "DoNotSchedule" else each for each in constraints]
            yield self._patch_pod_spec(ref, what, {"topologySpreadConstraints": changed})

    def _soften_anti_affinity(self, ref: Ref) -> Iterator[Remedy]:
        rules = self._get_pod_spec(ref).get("affinity", {}).get("podAntiAffinity", {})
        if rules.get(REQUIRED):
            preferred = [*rules.get(PREFERRED, ()), *[{"weight": 100, "podAffinityTerm": term} for term in rules[REQUIRED]]]
            change = {"affinity": {"podAntiAffinity": {REQUIRED: None, PREFERRED: preferred}}}
            yield self._patch_pod_spec(
                ref, f"make the anti-affinity of {format_ref(ref)} preferred", change, "two pods may share a node"
            )

    def _add_node(self) -> Remedy:
        return Remedy("add a node to the cluster", self._copy_node([{}]))

    def _add_node_to_each_zone(self) -> Remedy:
        zones = sorted({node.zone for node in self.last.nodes if node.zone})
        return Remedy("add a node to each zone of the cluster", self._copy_node([{ZONE: zone} for zone in zones]))

    def _add_zone(self) -> Remedy:
        """Add two nodes, since a pod with a zonal volume needs a second one when the first is drained."""
        zone = self._find_unused_name("zone", {node.zone for node in self.last.nodes})
        return Remedy("add a zone with two nodes to the cluster", self._copy_node([{ZONE: zone}] * 2))

    def _copy_node(self, changes: Sequence[Json]) -> dict[Ref, Json]:
        """Return a new node for each change of labels, like one that runs a concerned pod."""
        nodes = self._list_refs("Node", "")
        used = [Ref("Node", "", pod.node) for pod in self.last.pods if pod.workload in self.workloads]
        # Violations that choose the same node share the exploration of the whole cluster with it.
        model = self.objects[max((node for node in used if node in self.objects), default=nodes[-1])]
        copies: dict[Ref, Json] = {}
        for labels in changes:
            name = self._find_unused_name("node", [node.name for node in (*nodes, *copies)])
            metadata = {"name": name, "labels": model["metadata"].get("labels", {}) | labels | {HOSTNAME: name}}
            copies[Ref("Node", "", name)] = model | {"metadata": metadata}
        return copies

    # ---- objects

    def _list_refs(self, kind: str, namespace: str) -> list[Ref]:
        return [ref for ref in self.objects if (ref.kind, ref.namespace) == (kind, namespace)]

    @staticmethod
    def _find_unused_name(prefix: str, taken: Collection[str]) -> str:
        return next(name for number in count(len(taken) + 1) if (name := f"{prefix}-{number}") not in taken)

    def _get_spec(self, ref: Ref) -> Json:
        spec: Json = self.objects[ref]["spec"]
        return spec

    def _get_pod_spec(self, ref: Ref) -> Json:
        spec: Json = self._get_spec(ref)["template"]["spec"]
        return spec

    def _patch_spec(self, ref: Ref, spec: Json) -> Json:
        value: Json = merged(self.objects[ref], {"spec": spec})
        return value

    def _patch_pod_spec(self, ref: Ref, what: str, spec: Json, drawback: str = "") -> Remedy:
        return Remedy(what, {ref: self._patch_spec(ref, {"template": {"spec": spec}})}, drawback)


def _list_exact_spread_fields(ref: Ref) -> Json:
    """Return the fields without which a spread constraint also counts old pods, and nodes that are cordoned or unreachable."""
    revision = {"matchLabelKeys": ["pod-template-hash"]} if ref.kind == "Deployment" else {}
    return {**revision, "nodeTaintsPolicy": "Honor"}


def _amend(constraint: Json, change: Json) -> Json:
    """Return a spread constraint with a change, which adds to its `matchLabelKeys` rather than replacing them."""
    keys = dict.fromkeys([*constraint.get("matchLabelKeys", ()), *change.get("matchLabelKeys", ())])
    amended: Json = merged(constraint, change | {"matchLabelKeys": [*keys] or None})
    return amended


def _inherit_release_labels(constraint: Json) -> Json:
    """Return a spread constraint that takes the labels with a guessed release from its own pod, and so fits any release."""
    labels = constraint["labelSelector"].get("matchLabels", {})
    keys = [key for key, value in labels.items() if GUESSED_RELEASE in value]
    if not keys:
        return constraint
    removed = dict.fromkeys(keys) if len(keys) < len(labels) else None
    return _amend(constraint, {"labelSelector": {"matchLabels": removed}, "matchLabelKeys": keys})
