"""Expands a compact search state into Kubernetes objects, so that users' CEL invariants can be evaluated on it.

A state stores pods as numbers. When an invariant reads `pods` or `deployments`, `Observation` rebuilds these objects: pods with
their nodes, nodes with their taints, and workloads and budgets with their statuses. A status is the stored one. Only where none
is stored, as for hooks and in older Runs, it is what its controller would compute.
"""

from collections import ChainMap
from collections.abc import Iterator, Sequence
from functools import cache

from kubeproof.conformance.manifests.model.cluster.api import RESOURCES, encode_budget_status
from kubeproof.conformance.manifests.model.events import applies_change
from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    DEAD,
    LONG_AGO,
    NOWHERE,
    PHASE,
    READY,
    TERMINATING,
    UNREACHABLE,
    State,
    StoredBudget,
)
from kubeproof.conformance.manifests.model.steps.reconciling import Pods, Reconciling
from kubeproof.conformance.manifests.model.world.budgets import encode_counters
from kubeproof.conformance.manifests.model.world.pod_statuses import INVENTED
from kubeproof.conformance.manifests.model.world.templates import GRACE_S
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.kinds import has_kind, is_as_written
from kubeproof.conformance.systems.kubernetes.invariants.offences import View
from kubeproof.conformance.systems.kubernetes.invariants.reads import find_reads
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.cel.values import WithDefaults
from kubeproof.impl.apiserver.strategy import Kind
from kubeproof.impl.controllers.daemon_pods import GENERATION, GENERATION_LABEL
from kubeproof.impl.controllers.deployment_revisions import OWN
from kubeproof.impl.controllers.node_taints import PREFIX

OF_WORKLOADS = ("deployments", "replicasets", "statefulsets", "daemonsets", "jobs")
COUNTS = ("replicas", "readyReplicas", "availableReplicas", "updatedReplicas")
OMITTED_IF_EMPTY = frozenset(
    (
        *[f"{resource}.status.{name}" for resource in OF_WORKLOADS for name in (*COUNTS, "conditions")],
        *("pods.status.conditions", "pods.spec.volumes", "nodes.spec.taints", "nodes.spec.unschedulable"),
    )
) - {"replicasets.status.replicas", "statefulsets.status.replicas", "statefulsets.status.availableReplicas"}
"""The API omits these if they are empty. An invariant may read them anyway, and need not ask whether they are there."""
COMPLETION = [
    {"type": type_, "status": "True", "reason": "CompletionsReached", "lastProbeTime": LONG_AGO, "lastTransitionTime": LONG_AGO}
    for type_ in ("SuccessCriteriaMet", "Complete")
]
"""The conditions of a Job that has succeeded."""
SUFFIX_LENGTH = 5
"""The number of characters that the API server appends to a `generateName`."""
HEALTHY = {
    "MemoryPressure": ("False", "KubeletHasSufficientMemory"),
    "DiskPressure": ("False", "KubeletHasNoDiskPressure"),
    "PIDPressure": ("False", "KubeletHasSufficientPID"),
    "Ready": ("True", "KubeletReady"),
}
"""The status and the reason of each condition of a node that is up."""


class Observation:
    """The objects of one state. Each kind is built when it is first read."""

    def __init__(self, world: World, reconciling: Reconciling, state: State) -> None:
        self._world = world
        self._reconciling = reconciling
        self._state = state
        self._pods = world.hosts.list_pods(state)
        self._owners: dict[Ref, Ref] = {}
        self.list_objects = cache(self._build_objects)
        """Returns the objects of a resource."""

    @property
    def view(self) -> View:
        """What invariants can read."""
        return View(self._list_kind, self._list_own_pods, self._owners)

    def _list_kind(self, kind: Kind) -> list[Json]:
        if is_as_written(kind):
            return [value for value in self._world.inventory.problem.written if has_kind(value, kind)]
        if kind.plural == "nodes":  # The API server lists objects by their names.
            return sorted(self.list_objects("nodes"), key=lambda node: node["metadata"]["name"])
        return self.list_objects(kind.plural)

    def _list_own_pods(self, workload: Ref, only_ready: bool) -> list[Json]:
        world = self._world
        found = []
        for value, (pod, slot) in zip(self.list_objects("pods"), self._pods, strict=True):
            is_ready = pod & PHASE in (READY, AVAILABLE) and world.hosts.get_phase(self._state, slot) < DEAD
            if world.group.workloads[world.templates.get(pod).workload].ref == workload and (is_ready or not only_ready):
                found.append(value)
        return found

    def _build_objects(self, resource: str) -> list[Json]:
        """Return the objects of a resource. Those that no step changes are as in the input."""
        inventory = self._world.inventory
        if resource == "pods":
            return [self._build_pod(index, pod, slot) for index, (pod, slot) in enumerate(self._pods)]
        if resource == "nodes":
            return [self._build_node(node) for node in range(len(self._state.nodes))]
        if resource == "poddisruptionbudgets":
            return self._build_budgets()
        if resource == "persistentvolumeclaims":
            return [claim.object for claim in inventory.storage.claims if not claim.rejection]
        if resource not in OF_WORKLOADS:
            return [value for value in inventory.objects if RESOURCES[value["kind"]].plural == resource]
        found = []
        for number, own in enumerate(self._reconciling.group_by_workload(self._pods)):
            for value in self._build_workload(number, own, resource):
                self._owners[make_ref(value)] = self._world.group.workloads[number].ref
                found.append(value)
        if resource == "jobs":
            return _add_earlier_hooks(self._world, found)
        return found

    def _build_pod(self, index: int, pod: int, slot: int) -> Json:
        world = self._world
        template = world.templates.get(pod)
        value = world.templates.object(pod, "" if slot == NOWHERE else world.topology.names[slot], index)
        name = template.name or f"{value['metadata'].get('generateName', '')}{index:0{SUFFIX_LENGTH}}"
        owner = world.group.workloads[template.workload].ref
        self._owners[Ref("Pod", owner.namespace, name)] = owner
        metadata = value["metadata"] | {"name": name}
        if "deletionTimestamp" in metadata:
            grace_s = value["spec"].get("terminationGracePeriodSeconds", GRACE_S)
            metadata["deletionGracePeriodSeconds"] = 0 if template.marks.is_expired else grace_s
            if "generation" in metadata:
                metadata["generation"] += 1
        if template.is_daemon and GENERATION_LABEL in metadata.get("labels", ()):
            metadata["labels"] = metadata["labels"] | {GENERATION_LABEL: str(template.revision + 1)}
        spec = _omit_empty("pods.spec", _complete_spec(value["spec"], template.body["spec"]))
        return value | {"metadata": metadata, "spec": spec, "status": _omit_empty("pods.status", value["status"])}

    def _build_node(self, node: int) -> Json:
        world = self._world
        phase = world.hosts.get_phase(self._state, node)
        spec = world.topology.infos[node, phase].spec
        late = [{"key": PREFIX + key, "effect": effect} for other, key, effect in self._state.late_taints if other == node]
        taints = [taint for taint in (*spec["taints"], *late) if (taint in spec["taints"]) != (taint in late)]
        written = world.topology.nodes[node]["spec"].get("taints") or ()
        taints = [taint if taint in written else taint | {"timeAdded": LONG_AGO} for taint in taints]
        given = world.topology.nodes[node]
        conditions = _list_node_conditions(given["status"].get("conditions") or [], is_reachable=phase != UNREACHABLE)
        return given | {
            "spec": _omit_empty("nodes.spec", {**spec, "taints": taints}),
            "status": given["status"] | {"conditions": conditions},
        }

    def _build_budgets(self) -> list[Json]:
        world = self._world
        if self._state.budgets:
            statuses = [self._encode_budget(number, stored) for number, stored in enumerate(self._state.budgets)]
        else:
            statuses = [*map(encode_budget_status, world.budgets.compute_statuses(self._state))]
        by_ref = dict(zip(map(make_ref, world.group.budgets), statuses, strict=True))
        budgets = world.inventory.budgets
        return [budget | {"status": by_ref[make_ref(budget)]} if make_ref(budget) in by_ref else budget for budget in budgets]

    def _encode_budget(self, number: int, stored: StoredBudget) -> Json:
        status = encode_counters(stored)
        del status["disruptedPods"]
        if stored.disrupted:
            status["disruptedPods"] = dict.fromkeys(self._name_disrupted(number, stored.disrupted), LONG_AGO)
        reason = "SufficientPods" if stored.status.allowed else "InsufficientPods"
        condition = {
            "type": "DisruptionAllowed",
            "status": str(bool(stored.status.allowed)),
            "reason": reason if stored.status.observed_generation else "SyncFailed",
            "message": "",
            "lastTransitionTime": LONG_AGO,
            "observedGeneration": stored.status.observed_generation,
        }
        return status | {"conditions": [condition]}

    def _name_disrupted(self, budget: int, count: int) -> list[str]:
        """Return the names of a budget's evicted pods: those that are yet to be deleted, then deleted and removed ones."""
        templates = self._world.templates
        pods = zip(self.list_objects("pods"), self._pods, strict=True)
        selected = [(value["metadata"]["name"], pod) for value, (pod, _) in pods if budget in templates.get(pod).budgets]
        names = [name for name, pod in selected if templates.get(pod).marks.is_evicted]
        names += [name for name, pod in selected if pod & PHASE == TERMINATING]
        return [*names, *[f"removed-{index}" for index in range(count)]][:count]

    def _build_workload(self, number: int, pods: Pods, resource: str) -> Iterator[Json]:
        world = self._world
        given = world.group.workloads[number].versions[-1]["metadata"]
        for position, index in enumerate(self._state.workloads[number]):
            value = world.controllers.objects[index]
            if RESOURCES[value["kind"]].plural != resource:
                continue
            is_computed = not (world.stored.is_stored(value) or (world.scope.detail and resource != "jobs"))
            status = self._compute_status(number, position, pods) if is_computed else value["status"]
            spec = value["spec"] | {"template": world.templates.expand(value["spec"]["template"])}
            if "replicas" in spec:
                status = dict.fromkeys(COUNTS, 0) | status
            else:
                status = {name: field for name, field in status.items() if name != "replicas"}
            metadata = _complete_metadata(value, given, is_own=not position)
            status = _omit_empty(f"{resource}.status", {"conditions": []} | status)
            yield value | {"metadata": metadata, "spec": spec, "status": status}

    def _compute_status(self, number: int, position: int, pods: Pods) -> Json:
        state = self._state
        if self._world.group.workloads[number].ref.kind != "Deployment":
            return self._reconciling.plan(state, number, pods).status
        counts = self._reconciling.count_replicas(state, number, pods)
        if position:
            return dict(zip(("replicas", "availableReplicas"), counts[position - 1], strict=True))
        return self._reconciling.plan_deployment(number, state.workloads[number], counts, [pod for pod, _ in pods]).status


def _omit_empty(parent: str, fields: Json) -> Json:
    empty = {name: field for name, field in fields.items() if not field and f"{parent}.{name}" in OMITTED_IF_EMPTY}
    if not empty:
        return fields
    return WithDefaults({name: field for name, field in fields.items() if name not in empty}, empty)


def can_read_merged_views(invariant: Invariant) -> bool:
    """Whether an invariant has its true value in a merged view. The parts give the same UIDs to different pods."""
    return not find_reads(invariant).includes_value("pods.metadata.uid")


def merge_views(views: Sequence[View]) -> View:
    """Return what invariants can read if each view has some of the workloads. All other objects are those of the first."""

    def list_objects(kind: Kind) -> list[Json]:
        is_split = kind.plural in ("pods", *OF_WORKLOADS) and not is_as_written(kind)
        return [value for view in (views if is_split else views[:1]) for value in view.objects(kind)]

    def list_pods(workload: Ref, only_ready: bool) -> list[Json]:
        return [pod for view in views for pod in view.list_pods(workload, only_ready)]

    return View(list_objects, list_pods, ChainMap(*[view.owners for view in views]))  # type: ignore[arg-type]


def _list_node_conditions(given: list[Json], *, is_reachable: bool) -> list[Json]:
    """Return the conditions of a node. One from a dump keeps its pressures, and the conditions that no kubelet writes."""
    invented = {"message": INVENTED, "lastHeartbeatTime": LONG_AGO, "lastTransitionTime": LONG_AGO}
    values = HEALTHY if is_reachable else dict.fromkeys(HEALTHY, ("Unknown", "NodeStatusUnknown"))
    kept = {each["type"]: each for each in given if is_reachable and each["type"] != "Ready"}
    of_kubelet = [
        {"type": type_, "status": status, "reason": reason, **invented} | kept.get(type_, {})
        for type_, (status, reason) in values.items()
    ]
    return [*[each for each in given if each["type"] not in HEALTHY], *of_kubelet]


def _complete_spec(spec: Json, written: Json) -> Json:
    """Return the spec of a pod with the written fields that the search leaves out. A pod on a node has passed its gates."""
    names = ("resourceClaims",) if "nodeName" in spec else ("resourceClaims", "schedulingGates")
    volumes = [*spec["volumes"]]
    for index, volume in enumerate(written.get("volumes") or ()):
        if "ephemeral" in volume:
            volumes.insert(index, volume)
    return spec | {name: written[name] for name in names if name in written} | {"volumes": volumes}


def _complete_metadata(value: Json, given: Json, *, is_own: bool) -> Json:
    """Return the metadata of a workload or of its ReplicaSet, with what the user has written."""
    metadata = value["metadata"]
    annotations = {**metadata.get("annotations", {})}
    if value["kind"] == "DaemonSet":
        annotations[GENERATION] = str(metadata["generation"])
    written = {name: text for name, text in (given.get("annotations") or {}).items() if is_own or name not in OWN}
    completed: Json = given | {"generation": metadata["generation"]} if is_own else metadata
    return completed | {"annotations": written | annotations} if written or annotations else completed


def _add_earlier_hooks(world: World, jobs: list[Json]) -> list[Json]:
    """Let hooks count as succeeded in an event that follows their release. Its installation has skipped them."""
    if len(world.scope.stages) == 1 or applies_change(world.scope.event):
        return jobs
    by_ref = {make_ref(value): value for value in jobs}
    for hook in world.inventory.workloads:
        if hook.is_recurring and (hook.order.install or hook.order.upgrade):
            job = by_ref.get(hook.ref, hook.versions[-1])
            success = {"succeeded": job["spec"].get("completions", 1), "conditions": COMPLETION}
            by_ref[hook.ref] = job | {"status": job["status"] | success}
    return [value for value in by_ref.values() if value["kind"] == "Job"]
