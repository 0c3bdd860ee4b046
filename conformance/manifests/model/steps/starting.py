"""Builds the initial state of a search of `kubeproof manifests`.

For plain manifests, that is the workloads without any pods; the installation then creates them. For the dump of a live cluster,
the search must start where the cluster is now. Each real pod is converted to the pod that the reference controller would have
created, in its current phase and on its current node. If the dump was taken during a rollout, the pods that are not yet
replaced get an earlier version of the template.
"""

from collections.abc import Iterator
from functools import reduce
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.api import build_view
from kubeproof.conformance.manifests.model.cluster.needs import NO_NEEDS
from kubeproof.conformance.manifests.model.cluster.stoppages import is_down
from kubeproof.conformance.manifests.model.events import EARLIER, INSTALLED, Version
from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    NO_POD,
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
    StoredBudget,
    change_phase,
)
from kubeproof.conformance.manifests.model.steps.deploying import plan_installation
from kubeproof.conformance.manifests.model.steps.placing import assign_volumes
from kubeproof.conformance.manifests.model.world.controllers import Creation, Objects, Update, apply_update
from kubeproof.conformance.manifests.model.world.scheduling import Binding
from kubeproof.conformance.manifests.model.world.templates import ANY_NODE
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.daemon_pods import new_pod, target_of
from kubeproof.impl.controllers.deployment_revisions import create_newest
from kubeproof.impl.controllers.pods import is_deleted, is_ready, phase, pod_of
from kubeproof.impl.controllers.revisions import REVISION_LABEL
from kubeproof.impl.controllers.rollout import HASH, rollout_of
from kubeproof.impl.controllers.stateful_set import ordinal_of

TRANSIENT_REASONS = ("ContainerCreating", "PodInitializing")
"""The reasons for which a container waits that is about to start."""


class NamedPod(NamedTuple):
    """A pod with its name and its slot."""

    name: str
    pod: int
    place: int


def build_initial_state(world: World) -> tuple[State, list[NamedPod]]:
    """Return the state before the first step, and the names of its pods."""
    topology = world.topology
    workloads = []
    pods = []
    absent, agenda = plan_installation(world)
    for number in range(len(world.group.workloads)):
        objects, own = ((), []) if number in absent else _load_workload(world, number)
        workloads.append(objects)
        pods += own
    nodes = [world.hosts.numbers[Host(UNREACHABLE)] if is_down(node) else 0 for node in topology.nodes]
    state = State(
        tuple(nodes), (), tuple(workloads), ((),) * len(topology.zones), agenda=agenda, is_pruned=len(world.scope.stages) == 1
    )
    if world.course.stores_budgets:
        state = state._replace(budgets=(StoredBudget(),) * len(world.group.budgets))
    state = world.hosts.apply(state, [PodChange(None, NOWHERE, NO_POD, named.place, named.pod) for named in pods])
    claims = world.inventory.storage.claims
    placed = set()
    # The volumes of pods that are already bound are where these pods are.
    for _, pod, slot in [named for named in pods if named.pod & PHASE >= STARTING]:
        new = [claim for claim in world.templates.get(pod).claims if claim not in placed and claims[claim].reach != "anywhere"]
        placed.update(new)
        _, state = assign_volumes(world, state, slot, Binding(provisioned=tuple(new)))
    return state, pods


def _load_workload(world: World, number: int) -> tuple[Objects, list[NamedPod]]:
    workload = world.group.workloads[number]
    if workload.installed is None:
        return (), []
    if workload.ref.kind == "Pod":
        bare = world.templates.intern_bare(number, workload.installed)
        return (), [*_load_pod(world, workload.installed, bare, is_new=not workload.pods)]
    if not workload.pods:
        return world.controllers.apply_version(number, (), INSTALLED), []
    outdated = _find_outdated(workload.installed, workload.pods)
    current = [value for value in workload.pods if value not in outdated]
    objects: Objects = ()
    named: list[NamedPod] = []
    generations = [(EARLIER, outdated), (INSTALLED, current)] if outdated else [(INSTALLED, current)]
    for version, pods in generations:
        replicas = sum(not is_deleted(value) for value in pods) if outdated else workload.installed["spec"].get("replicas", 0)
        objects, templates = _add_revision(world, number, objects, version, pods, replicas)
        named += [found for value, pod in zip(pods, templates, strict=True) for found in _load_pod(world, value, pod)]
    return objects, named


def _find_outdated(workload: Json, pods: tuple[Json, ...]) -> list[Json]:
    """Return the pods that a rollout has yet to replace. The latest revision is that in the status, or of the youngest pod."""
    label = HASH if workload["kind"] == "Deployment" else REVISION_LABEL
    youngest = max(pods, key=lambda pod: pod["metadata"].get("creationTimestamp") or "")
    latest = workload["status"].get("updateRevision") or labels_of(youngest).get(label)
    is_rolling = workload["kind"] in ("Deployment", "StatefulSet", "DaemonSet")
    return [pod for pod in pods if is_rolling and labels_of(pod).get(label, latest) != latest]


def _add_revision(
    world: World, number: int, before: Objects, version: Version, pods: list[Json], replicas: int
) -> tuple[Objects, list[int]]:
    """Let a controller create the ReplicaSet or ControllerRevision of a version.

    Return the workload's objects after that, and for each of the dump's `pods` the pod that the controller would create.
    """
    controllers = world.controllers
    templates = world.templates
    objects = controllers.apply_version(number, before, version)
    values = [controllers.objects[index] for index in objects]
    owner = values[0]
    kind = values[0]["kind"]
    if kind == "Deployment":
        view = build_view(values, controllers.release)
        step = create_newest(view, rollout_of(owner, values[1:]), replicas, NOW)
        plan = controllers.record_plan("", step, number, values, 0, view)
    elif kind == "StatefulSet":
        # Each ordinal has its own template. With these settings, a single reconcile creates them all.
        ordinals = [*map(ordinal_of, pods), 0]
        parallel = controllers.patch_spec(
            objects[0],
            podManagementPolicy="Parallel",
            updateStrategy={"type": "OnDelete"},
            replicas=max(ordinals) + 1,
            ordinals=None,
        )
        plan = controllers.of_set[number, (parallel, *objects[1:]), 0, (), ()]
        status = {"currentRevision": plan.status["currentRevision"]}
        objects = controllers.intern(owner | {"status": status}), *objects[1:]
    else:
        plan = controllers.of_set[number, objects, 0, (), ()]
    updates = [operation for operation in plan.operations if isinstance(operation, Update) and operation.position]
    objects = reduce(apply_update, updates, objects)
    latest = controllers.objects[objects[-1]]
    if kind == "StatefulSet":
        created = [operation.pod for operation in plan.operations if isinstance(operation, Creation)]
        return objects, [created[max(0, ordinal_of(pod))] for pod in pods]
    if kind == "DaemonSet":
        body = new_pod(owner, labels_of(latest)[REVISION_LABEL], ANY_NODE)
        return objects, [templates.intern_created(number, owner, body)] * len(pods)
    return objects, [templates.intern_created(number, latest, pod_of(latest["spec"]["template"], latest))] * len(pods)


def _load_pod(world: World, value: Json, pod: int, *, is_new: bool = False) -> Iterator[NamedPod]:
    """Yield a pod in its current phase, unless its node is not in the input. A pod that is broken now stays broken."""
    name = value["metadata"]["name"]
    node = value["spec"].get("nodeName")
    if not node:
        slot = world.topology.number.get(target_of(value)) if world.templates.get(pod).is_daemon else NOWHERE
        if slot is not None and not is_deleted(value):
            yield NamedPod(name, change_phase(pod, PENDING), slot)
        return
    if node not in world.topology.number:
        return
    slot = world.topology.number[node]
    status = value.get("status") or {}
    containers = [*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ())]
    reasons = [
        container["state"]["waiting"].get("reason") for container in containers if (container.get("state") or {}).get("waiting")
    ]
    waits_for_others = world.templates.get(pod).needs != NO_NEEDS and not is_ready(value) and not reasons
    if is_deleted(value):
        pod = change_phase(pod, TERMINATING)
    elif is_new or phase(value) != "Running":
        pod = change_phase(pod, STARTING) if {*reasons} <= {*TRANSIENT_REASONS} else world.templates.make_stuck(pod, STARTING)
    elif is_down(world.topology.nodes[slot]) or waits_for_others:
        pod = change_phase(pod, UNREADY)
    else:
        pod = (
            change_phase(pod, AVAILABLE)
            if is_ready(value) or not status.get("conditions")
            else world.templates.make_stuck(pod, UNREADY)
        )
    yield NamedPod(name, pod, slot)
