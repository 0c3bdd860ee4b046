"""The life cycle of a bound pod in `kubeproof manifests`: it starts, becomes ready and available, and terminates.

No kubelet runs in this model. A pod just advances through its phases, one move at a time and with any delay, unless something
blocks it: a dead node, a missing ConfigMap, or a volume that is still attached elsewhere. Only the kubelet's admission check
and the eviction by taints use the code of `impl/`.
"""

from kubeproof.conformance.manifests.model.cluster.needs import NO_NEEDS
from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    AWAITED,
    COMPLETED,
    DEAD,
    NO_POD,
    NOWHERE,
    PHASE,
    READY,
    STARTING,
    TERMINATING,
    UNREADY,
    UP,
    Move,
    PodChange,
    State,
    change_phase,
)
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.outcomes import Verb
from kubeproof.conformance.manifests.simplifications import REFUSED_PODS
from kubeproof.impl.node.admission import rejection

KUBELET = "kubelet"


def find_kubelet_move(world: World, state: State, node: int, pod: int, *, may_be_misplaced: bool = False) -> Move | None:
    """Return the next step of a bound pod, if any. `may_be_misplaced` says that a stale scheduler may have bound it."""
    phase = pod & PHASE
    if phase == UNREADY or world.hosts.all[state.nodes[node]].phase >= DEAD:
        return None
    if phase == AVAILABLE:
        return _complete(world, state, node, pod) if world.templates.get(pod).final == COMPLETED else None
    if phase >= TERMINATING:
        return _make_move(world, state, "terminated", node, pod, NO_POD)
    if phase == READY:
        return _make_move(world, state, "available", node, pod, change_phase(pod, AVAILABLE))
    template = world.templates.get(pod)
    if (template.node_name or may_be_misplaced) and (reason := _find_kubelet_rejection(world, state, node, pod)):
        world.met.add(REFUSED_PODS)
        return _make_move(world, state, "reject_pod", node, pod, NO_POD, reason)
    if template.final == STARTING or (template.claims and is_attached_elsewhere(world, state, node, pod)):
        return None
    if world.templates.get_obstacles(state, pod).start:
        return None
    if template.final == COMPLETED and not _is_ready_before_completion(world, state, template.workload):
        return _complete(world, state, node, pod)
    if template.final == UNREADY or template.needs != NO_NEEDS:
        return _make_move(world, state, "start", node, pod, change_phase(pod, UNREADY))
    return _make_move(world, state, "ready", node, pod, change_phase(pod, READY if template.waits_to_be_available else AVAILABLE))


def find_taint_move(world: World, state: State, node: int, pod: int) -> Move | None:
    """Return the deletion of a pod that does not permanently tolerate a taint of its node, or None."""
    if TERMINATING <= pod & PHASE < COMPLETED or not world.expires[pod, node, world.hosts.all[state.nodes[node]].phase]:
        return None
    if not world.expires[pod, node, UP] and world.explain_no_eviction(state, node):
        return None
    change = world.make_deletion("delete", state, node, pod)
    return Move("taint-eviction-controller", (change,), world.hosts.apply(state, [change]))


def is_attached_elsewhere(world: World, state: State, node: int, pod: int) -> bool:
    """Whether a pod on another node still uses a volume that only one node can have."""
    return bool(list_attaching_nodes(world, state, node, pod))


def list_attaching_nodes(world: World, state: State, node: int, pod: int) -> list[int]:
    """Return the other nodes that have a volume of a pod which only one node can have."""
    claims = {claim for claim in world.templates.get(pod).claims if world.inventory.storage.claims[claim].is_attached}
    if not claims:
        return []
    return [
        slot
        for other, slot in world.hosts.list_pods(state)
        if slot not in (node, NOWHERE) and other & PHASE > STARTING and not claims.isdisjoint(world.templates.get(other).claims)
        if not world.templates.has_ended(other)
    ]


def _is_ready_before_completion(world: World, state: State, job: int) -> bool:
    """Whether it matters that a Job's pods are ready for a while. For a Job with a stored status, `following` adds that step."""
    if not state.is_installed or job in world.stored.jobs:
        return False
    return world.group.workloads[job].is_recurring or job in world.late_jobs


def _find_kubelet_rejection(world: World, state: State, node: int, pod: int) -> str:
    others = world.hosts.apply(state, [PodChange(None, node, pod, node, NO_POD)]).nodes[node]
    info = world.scheduling.get_pod_info(pod, node)
    node_info = world.scheduling.get_node_info(node, others)
    world.crowding.require_depth(state.nodes, spare=1)
    found = rejection(info, node_info)
    if found is None:
        world.crowding.note_named_node(info, node_info)
    return found.message if found else ""


def _complete(world: World, state: State, node: int, pod: int) -> Move:
    change = PodChange("complete", node, pod, NOWHERE, change_phase(pod & ~AWAITED, COMPLETED))
    return Move(KUBELET, (change,), world.hosts.apply(state, [change]))


def _make_move(world: World, state: State, verb: Verb, node: int, before: int, after: int, detail: str = "") -> Move:
    change = PodChange(verb, node, before, node, after, detail)
    return Move(KUBELET, (change,), world.hosts.apply(state, [change]))
