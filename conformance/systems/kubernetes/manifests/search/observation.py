"""The objects of a state, as the invariants of users see them."""

from __future__ import annotations

from collections.abc import Iterator

from kubeproof.conformance.systems.kubernetes.manifests.cluster.api import RESOURCES, budget_status_json
from kubeproof.conformance.systems.kubernetes.manifests.state import NOWHERE, UNREACHABLE, State
from kubeproof.conformance.systems.kubernetes.manifests.steps.reconciling import Pods, Reconciling
from kubeproof.conformance.systems.kubernetes.manifests.world.world import World
from kubeproof.conformance.systems.kubernetes.objects.references import Json

OF_WORKLOADS = ("deployments", "replicasets", "statefulsets", "daemonsets", "jobs")
COUNTS = ("replicas", "readyReplicas", "availableReplicas", "updatedReplicas")
"""The API omits these if they are 0, which would make every invariant ask whether they are there."""


def objects_of(world: World, reconciling: Reconciling, state: State, resource: str) -> list[Json]:
    """The objects of a resource. Those that no step changes are as they were given."""
    if resource == "pods":
        return [*_pods(world, state)]
    if resource == "nodes":
        return [_node(world, state, node) for node in range(len(state.nodes))]
    if resource == "poddisruptionbudgets":
        statuses = dict(
            zip([each["metadata"]["uid"] for each in world.group.budgets], world.budgets.statuses(state), strict=True)
        )
        return [
            each | {"status": budget_status_json(statuses[each["metadata"]["uid"]])}
            if each["metadata"]["uid"] in statuses
            else each
            for each in world.inventory.budgets
        ]
    if resource == "persistentvolumeclaims":
        return [each.object for each in world.inventory.storage.claims if not each.rejection]
    if resource in OF_WORKLOADS:
        pods = reconciling.by_workload(world.hosts.pods(state))
        found = [each for number, own in enumerate(pods) for each in _of_workload(world, reconciling, state, number, own)]
        return [each for each in found if RESOURCES[each["kind"]].plural == resource]
    return [each for each in world.inventory.objects if RESOURCES[each["kind"]].plural == resource]


def _pods(world: World, state: State) -> Iterator[Json]:
    for index, (pod, place) in enumerate(world.hosts.pods(state)):
        value = world.templates.object(pod, "" if place == NOWHERE else world.topology.names[place], index)
        name = world.templates.of(pod).name or f"{value['metadata'].get('generateName', '')}{index}"
        yield value | {"metadata": value["metadata"] | {"name": name}}


def _node(world: World, state: State, node: int) -> Json:
    phase = world.hosts.phase(state, node)
    ready = {"type": "Ready", "status": "Unknown" if phase == UNREACHABLE else "True"}
    given = world.topology.nodes[node]
    return given | {"spec": world.topology.infos[node, phase].spec, "status": given["status"] | {"conditions": [ready]}}


def _of_workload(world: World, reconciling: Reconciling, state: State, number: int, pods: Pods) -> Iterator[Json]:
    objects = state.workloads[number]
    workload = world.group.workloads[number]
    if not objects:
        return
    values = [world.controllers.objects[each] for each in objects]
    if workload.ref.kind == "Deployment":
        counts = reconciling.counts(state, number, pods)
        status = reconciling.deployment_plan(number, objects, counts, [pod for pod, _ in pods]).status
        for value, (replicas, available) in zip(values[1:], counts, strict=True):
            yield _whole(world, value, {"replicas": replicas, "availableReplicas": available})
    else:
        status = reconciling.plan(state, number, pods).status
    yield _whole(world, values[0], status) | {"metadata": workload.versions[-1]["metadata"]}


def _whole(world: World, value: Json, status: Json) -> Json:
    spec = value["spec"] | {"template": world.templates.unabridged(value["spec"]["template"])}
    return value | {"spec": spec, "status": dict.fromkeys(COUNTS if "replicas" in spec else (), 0) | status}
