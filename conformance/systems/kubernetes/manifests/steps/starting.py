"""The first state: workloads without pods, or with those of a dump where they are now."""

from __future__ import annotations

from collections.abc import Iterator
from functools import reduce
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.manifests.cluster.api import view_of
from kubeproof.conformance.systems.kubernetes.manifests.cluster.needs import NO_NEEDS
from kubeproof.conformance.systems.kubernetes.manifests.events import EARLIER, INSTALLED, Version
from kubeproof.conformance.systems.kubernetes.manifests.state import (
    AVAILABLE,
    GONE,
    NOW,
    NOWHERE,
    PENDING,
    PHASE,
    STARTING,
    TERMINATING,
    UNREACHABLE,
    UNREADY,
    Host,
    PodChange,
    State,
    in_phase,
)
from kubeproof.conformance.systems.kubernetes.manifests.steps.placing import with_volumes
from kubeproof.conformance.systems.kubernetes.manifests.world.controllers import Creation, Objects, Update, updated
from kubeproof.conformance.systems.kubernetes.manifests.world.scheduling import Binding
from kubeproof.conformance.systems.kubernetes.manifests.world.templates import ANY_NODE
from kubeproof.conformance.systems.kubernetes.manifests.world.topology import is_down
from kubeproof.conformance.systems.kubernetes.manifests.world.world import World
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.daemon_pods import new_pod, target_of
from kubeproof.impl.controllers.deployment_revisions import create_newest
from kubeproof.impl.controllers.pods import is_deleted, is_ready, phase, pod_of
from kubeproof.impl.controllers.revisions import REVISION_LABEL
from kubeproof.impl.controllers.rollout import HASH, rollout_of
from kubeproof.impl.controllers.stateful_set import ordinal_of

PASSING = ("ContainerCreating", "PodInitializing")
"""The reasons for which a container waits that is about to start."""


class Named(NamedTuple):
    """A pod of the first state."""

    name: str
    pod: int
    place: int


def first_state(world: World) -> tuple[State, list[Named]]:
    """The state before the first step, and the names of its pods."""
    topology = world.topology
    workloads = []
    pods = []
    for number in range(len(world.group.workloads)):
        objects, own = _of_workload(world, number)
        workloads.append(objects)
        pods += own
    nodes = [world.hosts.numbers[Host(UNREACHABLE)] if is_down(each) else 0 for each in topology.nodes]
    state = State(tuple(nodes), (), tuple(workloads), ((),) * len(topology.zones), is_pruned=len(world.scope.stages) == 1)
    state = world.hosts.changed(state, [PodChange(None, NOWHERE, GONE, each.place, each.pod) for each in pods])
    claims = world.inventory.storage.claims
    placed = set()
    for _, pod, place in [each for each in pods if each.pod & PHASE >= STARTING]:
        new = [each for each in world.templates.of(pod).claims if each not in placed and claims[each].reach != "anywhere"]
        placed.update(new)
        _, state = with_volumes(world, state, place, Binding(provisioned=tuple(new)))
    return state, pods


def _of_workload(world: World, number: int) -> tuple[Objects, list[Named]]:
    workload = world.group.workloads[number]
    if workload.installed is None:
        return (), []
    if workload.ref.kind == "Pod":
        return (), [
            *_as_found(world, workload.installed, world.templates.bare(number, workload.installed), is_new=not workload.pods)
        ]
    if not workload.pods:
        return world.controllers.applied(number, (), INSTALLED), []
    outdated = _outdated(workload.installed, workload.pods)
    current = [each for each in workload.pods if each not in outdated]
    objects: Objects = ()
    named: list[Named] = []
    for version, pods in [(EARLIER, outdated), (INSTALLED, current)] if outdated else [(INSTALLED, current)]:
        replicas = sum(not is_deleted(each) for each in pods) if outdated else workload.installed["spec"].get("replicas", 0)
        objects, templates = _revised(world, number, objects, version, pods, replicas)
        named += [found for each, pod in zip(pods, templates, strict=True) for found in _as_found(world, each, pod)]
    return objects, named


def _outdated(workload: Json, pods: tuple[Json, ...]) -> list[Json]:
    """The pods that a rollout has yet to replace. Unless a status names the latest revision, it is that of the youngest pod."""
    label = HASH if workload["kind"] == "Deployment" else REVISION_LABEL
    youngest = max(pods, key=lambda each: each["metadata"].get("creationTimestamp") or "")
    latest = workload["status"].get("updateRevision") or labels_of(youngest).get(label)
    is_rolling = workload["kind"] in ("Deployment", "StatefulSet", "DaemonSet")
    return [each for each in pods if is_rolling and labels_of(each).get(label, latest) != latest]


def _revised(
    world: World, number: int, before: Objects, version: Version, pods: list[Json], replicas: int
) -> tuple[Objects, list[int]]:
    """The objects of a workload when its controller has seen a version, and the pod that it creates for each of a dump."""
    controllers = world.controllers
    templates = world.templates
    objects = controllers.applied(number, before, version)
    values = [controllers.objects[each] for each in objects]
    owner = values[0]
    kind = values[0]["kind"]
    if kind == "Deployment":
        view = view_of(values)
        step = create_newest(view, rollout_of(owner, values[1:]), replicas, NOW)
        plan = controllers.planned("", step, number, values, 0, view)
    elif kind == "StatefulSet":
        ordinals = [*map(ordinal_of, pods), 0]
        at_once = controllers.with_spec(
            objects[0],
            podManagementPolicy="Parallel",
            updateStrategy={"type": "OnDelete"},
            replicas=max(ordinals) + 1,
            ordinals=None,
        )
        plan = controllers.of_set[number, (at_once, *objects[1:]), 0, (), ()]
        status = {"currentRevision": plan.status["currentRevision"]}
        objects = controllers.number(owner | {"status": status}), *objects[1:]
    else:
        plan = controllers.of_set[number, objects, 0, (), ()]
    objects = reduce(updated, [each for each in plan.operations if isinstance(each, Update) and each.position], objects)
    latest = controllers.objects[objects[-1]]
    if kind == "StatefulSet":
        created = [each.pod for each in plan.operations if isinstance(each, Creation)]
        return objects, [created[max(0, ordinal_of(each))] for each in pods]
    if kind == "DaemonSet":
        return objects, [templates.created(number, owner, new_pod(owner, labels_of(latest)[REVISION_LABEL], ANY_NODE))] * len(
            pods
        )
    return objects, [templates.created(number, latest, pod_of(latest["spec"]["template"], latest))] * len(pods)


def _as_found(world: World, value: Json, pod: int, *, is_new: bool = False) -> Iterator[Named]:
    """A pod in its present phase, unless its node is not in the input. One that is broken now stays so."""
    name = value["metadata"]["name"]
    node = value["spec"].get("nodeName")
    if not node:
        place = world.topology.number.get(target_of(value)) if world.templates.of(pod).is_daemon else NOWHERE
        yield from [Named(name, in_phase(pod, PENDING), place)] if place is not None and not is_deleted(value) else ()
        return
    if node not in world.topology.number:
        return
    place = world.topology.number[node]
    status = value.get("status") or {}
    containers = [*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ())]
    reasons = [each["state"]["waiting"].get("reason") for each in containers if (each.get("state") or {}).get("waiting")]
    waits_for_others = world.templates.of(pod).needs != NO_NEEDS and not is_ready(value) and not reasons
    if is_deleted(value):
        pod = in_phase(pod, TERMINATING)
    elif is_new or phase(value) != "Running":
        pod = in_phase(pod, STARTING) if {*reasons} <= {*PASSING} else world.templates.stuck(pod, STARTING)
    elif is_down(world.topology.nodes[place]) or waits_for_others:
        pod = in_phase(pod, UNREADY)
    else:
        pod = in_phase(pod, AVAILABLE) if is_ready(value) or not status.get("conditions") else world.templates.stuck(pod, UNREADY)
    yield Named(name, pod, place)
