"""The scheduler's moves in `kubeproof manifests`: binding, preemption, and the provisioning of volumes.

`model/world/scheduling.py` asks the reference scheduler what it may do with a pending pod, and returns an `Outlook`. That names
nodes only by their *block* (a set of interchangeable nodes) and their contents. This module turns it into a move for each
concrete node and choice of victims. It also stands in for the storage driver, by recording on which node or in which zones a new
volume lives.
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.manifests.model.state import (
    NOMINATED,
    NOWHERE,
    PENDING,
    PHASE,
    PREEMPTED,
    STARTING,
    TEMPLATE,
    TERMINATING,
    Move,
    PodChange,
    State,
    change_phase,
)
from kubeproof.conformance.manifests.model.world.scheduling import Binding, Outlook, Preemption
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.outcomes import Write
from kubeproof.conformance.systems.kubernetes.objects.references import make_ref
from kubeproof.impl.apiserver.registry.persistent_volume_claim import storage_class
from kubeproof.impl.scheduler.plugins.volume_matching import allows

SCHEDULER = "scheduler"


def compute_outlook(world: World, state: State, slot: int, pod: int) -> tuple[Outlook, list[int]]:
    """Return what the scheduler may do with a pod, and the contents of each node as far as they matter to it."""
    return world.scheduling.compute_outlook(state, slot, pod, world.budgets.read_statuses(state) if world.traits.preempts else ())


def generate_scheduler_moves(world: World, state: State, slot: int, pod: int, nodes: Sequence[int]) -> Iterator[Move]:
    """Yield everything that can happen to a pending pod, considering only the given nodes and its own."""
    if world.templates.get_obstacles(state, pod).scheduling:
        return
    if world.templates.get(pod).claims and (claim := _find_awaited_claim(world, state, pod)) is not None:
        yield from _provision(world, state, claim)
        return
    found, contents = compute_outlook(world, state, slot, pod)
    blocks = world.topology.block_of
    nodes = nodes if slot == NOWHERE or slot in nodes else [slot, *nodes]
    if slot != NOWHERE:  # The pod's own node is special, so another node must represent those that are symmetric to it.
        twins = [
            other
            for other in range(slot + 1, len(contents))
            if (blocks[other], state.nodes[other]) == (blocks[slot], state.nodes[slot])
        ]
        nodes = [*nodes, *[other for other in twins[:1] if other not in nodes]]
    if found.bindings and world.is_merged and not world.scope.capacity.is_ample:
        _require_capacity(world, state, pod, [block for block, _ in found.bindings])
    if found.bindings:
        for node in nodes:
            if (binding := found.bindings.get((blocks[node], contents[node]))) is not None:
                change = PodChange("bind", slot, pod, node, change_phase(world.templates.unmark(pod), STARTING))
                writes, after = assign_volumes(world, world.hosts.apply(state, [change]), node, binding)
                yield Move(SCHEDULER, (*writes, change), after, found.is_certain)
    for preemption in found.preemptions:
        for node in [other for other in nodes if (blocks[other], contents[other]) == preemption.spot]:
            nominated = change_phase(world.templates.unmark(pod), NOMINATED)
            yield from _preempt(world, state, PodChange("nominate", slot, pod, node, nominated), preemption)
    if found.loses_nomination and pod & PHASE == NOMINATED:
        change = _clear_nomination(world, slot, pod)
        yield Move(SCHEDULER, (change,), world.hosts.apply(state, [change]))


def assign_volumes(world: World, state: State, node: int, binding: Binding) -> tuple[list[Write], State]:
    """Give the claims of a pod that is bound to a node their volumes. Return the writes and the new state."""
    if not binding.volumes and not binding.provisioned:
        return [], state
    claims = world.inventory.storage.claims
    name = world.topology.names[node]
    writes = [
        Write("provision", make_ref(claims[claim].object), detail=f"the volume {volume}") for claim, volume in binding.volumes
    ]
    state = state._replace(volumes=tuple(sorted([*state.volumes, *binding.volumes])))
    for claim in binding.provisioned:
        zone = world.topology.zone_of[node]
        if claims[claim].reach == "node":
            host = world.hosts.all[state.nodes[node]]
            state = world.hosts.replace_host(state, node, host._replace(claims=tuple(sorted([*host.claims, claim]))))
            writes.append(Write("provision", make_ref(claims[claim].object), detail=f"on {name}"))
        elif claims[claim].reach in ("zone", "two zones") and world.topology.zones[zone]:
            write, state = _provision_in_zone(world, state, claim, zone)
            writes.append(write)
    return writes, state


def _provision_in_zone(world: World, state: State, claim: int, zone: int) -> tuple[Write, State]:
    detail = f"in {world.topology.zones[zone]}"
    if any(claim in provisioned for provisioned in state.zones):
        detail = f"the second replica of its volume {detail}"
    write = Write("provision", make_ref(world.inventory.storage.claims[claim].object), detail=detail)
    zones = (*state.zones[:zone], tuple(sorted([*state.zones[zone], claim])), *state.zones[zone + 1 :])
    return write, state._replace(zones=zones)


def _find_awaited_claim(world: World, state: State, pod: int) -> int | None:
    """Return a claim of the pod that needs a zone before the pod can be scheduled, if any.

    That is a claim with immediate binding and no volume, or a regional one whose second zone is still open. The driver chooses
    both zones together, but only the next pod can tell which the second one was.
    """
    claims = world.inventory.storage.claims
    for claim in world.templates.get(pod).claims:
        count = sum(claim in provisioned for provisioned in state.zones)
        lacks_first = count == 0 and claims[claim].is_immediate
        lacks_second = count == 1 and claims[claim].reach == "two zones"
        if (lacks_first or lacks_second) and _list_allowed_zones(world, state, claim):
            return claim
    return None


def _list_allowed_zones(world: World, state: State, claim: int) -> list[int]:
    storage = world.inventory.storage
    topology = world.topology
    class_ = storage.classes[storage_class(storage.claims[claim].object)]
    zones = {
        zone for zone, node in zip(topology.zone_of, topology.nodes, strict=True) if allows(class_, node["metadata"]["labels"])
    }
    return sorted([zone for zone in zones if topology.zones[zone] and claim not in state.zones[zone]])


def _provision(world: World, state: State, claim: int) -> Iterator[Move]:
    for zone in _list_allowed_zones(world, state, claim):
        write, after = _provision_in_zone(world, state, claim, zone)
        yield Move("provisioner", (write,), after)


def _require_capacity(world: World, state: State, pod: int, blocks: Sequence[int]) -> None:
    """Raise NeedsNodes unless the pod surely fits. In a merged world, each block is a single node.

    If no scheduling rule counts pods, it is enough that any of the blocks has capacity.
    """
    info = world.scheduling.get_pod_info(pod)
    hosts = world.hosts.all
    present = {block: sum(other & PHASE < TERMINATING for other in hosts[state.nodes[block]].pods) for block in blocks}
    if world.traits.relates_pods:
        for block, count in present.items():
            world.crowding.require_capacity(info, [block], count)
    else:
        total = sum(other & PHASE < TERMINATING for number in state.nodes for other in hosts[number].pods)
        world.crowding.require_capacity(info, blocks, total)


def _clear_nomination(world: World, node: int, pod: int) -> PodChange:
    target = node if world.templates.get(pod).is_daemon else NOWHERE
    return PodChange("clear_nomination", node, pod, target, change_phase(pod, PENDING))


def _preempt(world: World, state: State, nomination: PodChange, preemption: Preemption) -> Iterator[Move]:
    node = nomination.target
    cleared = [_clear_nomination(world, node, pod) for pod in preemption.cleared]
    running = [pod for pod in world.hosts.all[state.nodes[node]].pods if STARTING <= pod & PHASE < TERMINATING]
    for victims in dict.fromkeys([tuple(sorted(choice)) for choice in _choose_victims(world, preemption.victims, running)]):
        changes = [nomination, *[world.make_deletion("preempt", state, node, victim, PREEMPTED) for victim in victims], *cleared]
        after = world.hosts.apply(state, changes)
        if after != state:
            yield Move(SCHEDULER, tuple(changes), after)


def _choose_victims(world: World, victims: Sequence[int], running: Sequence[int]) -> Iterator[list[int]]:
    """Yield each choice of running pods with the victims' templates. The scheduler ignores whether a victim is ready."""
    if not victims:
        yield []
        return
    for pod in dict.fromkeys([each for each in running if world.templates.unmark(each) >> TEMPLATE == victims[0] >> TEMPLATE]):
        rest = [*running]
        rest.remove(pod)
        yield from [[pod, *others] for others in _choose_victims(world, victims[1:], rest)]
