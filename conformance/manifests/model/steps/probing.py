"""The readiness probes of pods that declare conditions with the annotation `kubeproof.io/ready-when`.

Such a pod is ready only while its *needs* (`model/cluster/needs.py`) are met: a Service has an endpoint, a quorum of its peers
runs, or it is the leader. Becoming ready or unready is a move of its own, because a probe can notice a change with any delay.
`explain_unready` supplies the reason for reports.
"""

from kubeproof.conformance.manifests.model.cluster.needs import MAJORITY, NO_NEEDS
from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    DEAD,
    PHASE,
    READY,
    UNREADY,
    Move,
    PodChange,
    State,
    change_phase,
)
from kubeproof.conformance.manifests.model.steps.running import KUBELET
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.run.text.english import format_count

RUNNING = (UNREADY, READY, AVAILABLE)


def find_probe_move(world: World, state: State, node: int, pod: int) -> Move | None:
    """Return the step in which a pod with needs becomes ready, or stops being so. Any pod may win an election."""
    if not _is_probed(world, state, node, pod):
        return None
    reason = _find_unmet(world, state, pod)
    if pod & PHASE == UNREADY and not reason:
        phase = READY if world.templates.get(pod).waits_to_be_available else AVAILABLE
        change = PodChange("ready", node, pod, node, change_phase(pod, phase))
    elif pod & PHASE != UNREADY and reason:
        change = PodChange("unready", node, pod, node, change_phase(pod, UNREADY), reason)
    else:
        return None
    return Move(KUBELET, (change,), world.hosts.apply(state, [change]))


def explain_unready(world: World, state: State, slot: int, pod: int) -> str:
    """Return what a running pod waits for, or "" if it waits for no other."""
    if pod & PHASE != UNREADY or not _is_probed(world, state, slot, pod):
        return ""
    return _find_unmet(world, state, pod)


def is_follower(world: World, state: State, slot: int, pod: int) -> bool:
    """Return whether a pod is unready only because another one is leader, which is no violation."""
    return _lacks_lead(world, state, pod) and _is_probed(world, state, slot, pod) and not _find_awaited(world, state, pod)


def _is_probed(world: World, state: State, slot: int, pod: int) -> bool:
    template = world.templates.get(pod)
    return (
        template.needs != NO_NEEDS
        and template.final == AVAILABLE
        and pod & PHASE in RUNNING
        and world.hosts.get_phase(state, slot) < DEAD
    )


def _find_unmet(world: World, state: State, pod: int) -> str:
    """Return the first need of a pod that is not met, in words, or ""."""
    if awaited := _find_awaited(world, state, pod):
        return awaited
    return "only the leader is, and no other pod can lead while that one runs" if _lacks_lead(world, state, pod) else ""


def _lacks_lead(world: World, state: State, pod: int) -> bool:
    template = world.templates.get(pod)
    if pod & PHASE != UNREADY or not template.needs.is_leader_only:
        return False
    members = _find_members(world, state, template.workload)
    return any(member & PHASE != UNREADY and world.templates.get(member).needs.is_leader_only for member in members)


def _find_awaited(world: World, state: State, pod: int) -> str:
    """Return the Service or the quorum that a pod waits for, in words, or ""."""
    template = world.templates.get(pod)
    needs = template.needs
    for service in needs.services:
        if world.endpoints.is_down(state, service):
            return f"it waits for a ready pod of {service}"
    if not needs.quorum:
        return ""
    members = _find_members(world, state, template.workload)
    quorum = needs.quorum
    if quorum == MAJORITY:
        objects = state.workloads[template.workload]
        quorum = world.controllers.objects[objects[0]]["spec"]["replicas"] // 2 + 1 if objects else 0
    if len(members) < quorum:
        ref = world.group.workloads[template.workload].ref
        return f"it waits for a quorum of {quorum}, and {ref} runs {format_count(len(members), 'pod')}"
    return ""


def _find_members(world: World, state: State, workload: int) -> list[int]:
    """Return the pods of a workload that run properly on a live node, whether or not they are ready."""
    members = []
    for pod, slot in world.hosts.list_pods(state):
        template = world.templates.get(pod)
        is_active = pod & PHASE in RUNNING and template.final == AVAILABLE and world.hosts.get_phase(state, slot) < DEAD
        if template.workload == workload and is_active:
            members.append(pod)
    return members
