"""Expands a compact search state into Kubernetes objects, so that users' CEL invariants can be evaluated on it.

A state stores pods as numbers, and normally has no statuses. When an invariant reads `pods` or `deployments`, `build_view`
rebuilds these objects: pods with their nodes, nodes with their taints, and workloads and budgets with the status that their
controller would compute.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache, partial

from kubeproof.conformance.manifests.cluster.api import RESOURCES, encode_budget_status
from kubeproof.conformance.manifests.events import applies_change
from kubeproof.conformance.manifests.state import AVAILABLE, DEAD, NOWHERE, PHASE, READY, UNREACHABLE, State
from kubeproof.conformance.manifests.steps.reconciling import Pods, Reconciling
from kubeproof.conformance.manifests.world.world import World
from kubeproof.conformance.systems.kubernetes.invariants.kinds import has_kind, is_as_written
from kubeproof.conformance.systems.kubernetes.invariants.offences import View
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.strategy import Kind

OF_WORKLOADS = ("deployments", "replicasets", "statefulsets", "daemonsets", "jobs")
COUNTS = ("replicas", "readyReplicas", "availableReplicas", "updatedReplicas")
"""The API omits these if they are 0, which would make every invariant ask whether they are there."""


def build_view(world: World, reconciling: Reconciling, state: State) -> View:
    """Return what invariants can read in a state. Each kind is built when it is first read."""
    owners: dict[Ref, Ref] = {}
    pods = world.hosts.list_pods(state)
    build = cache(partial(_build_objects, world, reconciling, state, owners))

    def list_pods(workload: Ref, only_ready: bool) -> list[Json]:
        found = []
        for value, (pod, slot) in zip(build("pods"), pods, strict=True):
            is_ready = pod & PHASE in (READY, AVAILABLE) and world.hosts.get_phase(state, slot) < DEAD
            if world.group.workloads[world.templates.get(pod).workload].ref == workload and (is_ready or not only_ready):
                found.append(value)
        return found

    def list_objects(kind: Kind) -> list[Json]:
        if is_as_written(kind):
            return [value for value in world.inventory.problem.written if has_kind(value, kind)]
        return build(kind.plural)

    return View(list_objects, list_pods, owners)


def _build_objects(world: World, reconciling: Reconciling, state: State, owners: dict[Ref, Ref], resource: str) -> list[Json]:
    """Return the objects of a resource in a state, and add their `owners`. Those that no step changes are as in the input."""
    if resource == "pods":
        return [*_build_pods(world, state, owners)]
    if resource == "nodes":
        return [_build_node(world, state, node) for node in range(len(state.nodes))]
    if resource == "poddisruptionbudgets":
        uids = [budget["metadata"]["uid"] for budget in world.group.budgets]
        statuses = dict(zip(uids, world.budgets.compute_statuses(state), strict=True))
        budgets = []
        for budget in world.inventory.budgets:
            uid = budget["metadata"]["uid"]
            budgets.append(budget | {"status": encode_budget_status(statuses[uid])} if uid in statuses else budget)
        return budgets
    if resource == "persistentvolumeclaims":
        return [claim.object for claim in world.inventory.storage.claims if not claim.rejection]
    if resource in OF_WORKLOADS:
        found = []
        for number, own in enumerate(reconciling.group_by_workload(world.hosts.list_pods(state))):
            for value in _build_workload(world, reconciling, state, number, own):
                owners[make_ref(value)] = world.group.workloads[number].ref
                found.append(value)
        if resource == "jobs":
            found = _add_earlier_hooks(world, found)
        return [value for value in found if RESOURCES[value["kind"]].plural == resource]
    return [value for value in world.inventory.objects if RESOURCES[value["kind"]].plural == resource]


def _add_earlier_hooks(world: World, objects: list[Json]) -> list[Json]:
    """Let hooks count as succeeded in an event that follows their release. Its installation has skipped them."""
    if len(world.scope.stages) == 1 or applies_change(world.scope.event):
        return objects
    by_ref = {make_ref(value): value for value in objects}
    for hook in world.inventory.workloads:
        if hook.is_recurring and (hook.order.install or hook.order.upgrade):
            job = by_ref.get(hook.ref, hook.versions[-1])
            by_ref[hook.ref] = job | {"status": job["status"] | {"succeeded": job["spec"].get("completions", 1)}}
    return [*by_ref.values()]


def _build_pods(world: World, state: State, owners: dict[Ref, Ref]) -> Iterator[Json]:
    for index, (pod, slot) in enumerate(world.hosts.list_pods(state)):
        value = world.templates.object(pod, "" if slot == NOWHERE else world.topology.names[slot], index)
        name = world.templates.get(pod).name or f"{value['metadata'].get('generateName', '')}{index}"
        owner = world.group.workloads[world.templates.get(pod).workload].ref
        owners[Ref("Pod", owner.namespace, name)] = owner
        yield value | {"metadata": value["metadata"] | {"name": name}}


def _build_node(world: World, state: State, node: int) -> Json:
    phase = world.hosts.get_phase(state, node)
    ready = {"type": "Ready", "status": "Unknown" if phase == UNREACHABLE else "True"}
    given = world.topology.nodes[node]
    return given | {"spec": world.topology.infos[node, phase].spec, "status": given["status"] | {"conditions": [ready]}}


def _build_workload(world: World, reconciling: Reconciling, state: State, number: int, pods: Pods) -> Iterator[Json]:
    objects = state.workloads[number]
    workload = world.group.workloads[number]
    if not objects:
        return
    values = [world.controllers.objects[index] for index in objects]
    if workload.ref.kind == "Deployment":
        counts = reconciling.count_replicas(state, number, pods)
        status = reconciling.plan_deployment(number, objects, counts, [pod for pod, _ in pods]).status
        for value, (replicas, available) in zip(values[1:], counts, strict=True):
            yield _complete(world, value, {"replicas": replicas, "availableReplicas": available})
    else:
        status = reconciling.plan(state, number, pods).status
    yield _complete(world, values[0], status) | {"metadata": workload.versions[-1]["metadata"]}


def _complete(world: World, value: Json, status: Json) -> Json:
    """Return a workload with its full pod template and a status."""
    spec = value["spec"] | {"template": world.templates.expand(value["spec"]["template"])}
    return value | {"spec": spec, "status": dict.fromkeys(COUNTS if "replicas" in spec else (), 0) | status}
