"""Steps of the scheduler, and of the provisioner that stands in for a storage driver."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.manifests.outcomes import Write
from kubeproof.conformance.systems.kubernetes.manifests.state import (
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
    in_phase,
)
from kubeproof.conformance.systems.kubernetes.manifests.world.scheduling import Binding, Outlook, Preemption
from kubeproof.conformance.systems.kubernetes.manifests.world.world import World
from kubeproof.conformance.systems.kubernetes.objects.references import ref_of
from kubeproof.impl.apiserver.registry.persistent_volume_claim import storage_class
from kubeproof.impl.scheduler.plugins.volume_matching import allows

SCHEDULER = "scheduler"


def outlook(world: World, state: State, place: int, pod: int) -> tuple[Outlook, list[int]]:
    """What the scheduler may do with a pod, and what it sees on each node."""
    return world.scheduling.outlook(state, place, pod, world.budgets.statuses(state) if world.traits.preempts else ())


def scheduler_moves(world: World, state: State, place: int, pod: int, nodes: Sequence[int]) -> Iterator[Move]:
    """All that can happen to a pod that waits, with some of the nodes."""
    if world.templates.get_obstacles(state, pod).scheduling:
        return
    if world.templates.of(pod).claims and (claim := _awaited_claim(world, state, pod)) is not None:
        yield from _provisions(world, state, claim)
        return
    found, seen = outlook(world, state, place, pod)
    blocks = world.topology.block_of
    nodes = nodes if place == NOWHERE or place in nodes else [place, *nodes]
    if place != NOWHERE:  # It has left its class, which the next node of that class stands for.
        twins = [
            each
            for each in range(place + 1, len(seen))
            if (blocks[each], state.nodes[each]) == (blocks[place], state.nodes[place])
        ]
        nodes = [*nodes, *[each for each in twins[:1] if each not in nodes]]
    if found.bindings and world.is_merged and not world.scope.capacity.is_ample:
        _require_room(world, state, pod, [block for block, _ in found.bindings])
    for node in nodes if found.bindings else ():
        if (binding := found.bindings.get((blocks[node], seen[node]))) is not None:
            change = PodChange("bind", place, pod, node, in_phase(pod, STARTING))
            writes, after = with_volumes(world, world.hosts.changed(state, [change]), node, binding)
            yield Move(SCHEDULER, (*writes, change), after, found.is_certain)
    for preemption in found.preemptions:
        for node in [each for each in nodes if (blocks[each], seen[each]) == preemption.spot]:
            yield from _preemptions(world, state, PodChange("nominate", place, pod, node, in_phase(pod, NOMINATED)), preemption)
    if found.loses_nomination and pod & PHASE == NOMINATED:
        change = _cleared(world, place, pod)
        yield Move(SCHEDULER, (change,), world.hosts.changed(state, [change]))


def with_volumes(world: World, state: State, node: int, binding: Binding) -> tuple[list[Write], State]:
    """The state in which the claims of a pod have their volumes."""
    if not binding.volumes and not binding.provisioned:
        return [], state
    claims = world.inventory.storage.claims
    name = world.topology.names[node]
    writes = [
        Write("provision", ref_of(claims[claim].object), detail=f"the volume {volume}") for claim, volume in binding.volumes
    ]
    state = state._replace(volumes=tuple(sorted([*state.volumes, *binding.volumes])))
    for claim in binding.provisioned:
        zone = world.topology.zone_of[node]
        if claims[claim].reach == "node":
            host = world.hosts.all[state.nodes[node]]
            state = world.hosts.with_host(state, node, host._replace(claims=tuple(sorted([*host.claims, claim]))))
            writes.append(Write("provision", ref_of(claims[claim].object), detail=f"on {name}"))
        elif claims[claim].reach in ("zone", "two zones") and world.topology.zones[zone]:
            write, state = _in_zone(world, state, claim, zone)
            writes.append(write)
    return writes, state


def _in_zone(world: World, state: State, claim: int, zone: int) -> tuple[Write, State]:
    detail = f"in {world.topology.zones[zone]}"
    if any(claim in each for each in state.zones):
        detail = f"the second replica of its volume {detail}"
    write = Write("provision", ref_of(world.inventory.storage.claims[claim].object), detail=detail)
    zones = (*state.zones[:zone], tuple(sorted([*state.zones[zone], claim])), *state.zones[zone + 1 :])
    return write, state._replace(zones=zones)


def _awaited_claim(world: World, state: State, pod: int) -> int | None:
    """A claim of the pod whose volume is provisioned before the pod is scheduled, and has none yet.

    Or one whose second zone is still open. The driver chooses it with the first, but only the next pod can tell which it was.
    """
    claims = world.inventory.storage.claims
    for claim in world.templates.of(pod).claims:
        count = sum(claim in each for each in state.zones)
        lacks_first = count == 0 and claims[claim].is_immediate
        lacks_second = count == 1 and claims[claim].reach == "two zones"
        if (lacks_first or lacks_second) and _zones_for(world, state, claim):
            return claim
    return None


def _zones_for(world: World, state: State, claim: int) -> list[int]:
    storage = world.inventory.storage
    topology = world.topology
    class_ = storage.classes[storage_class(storage.claims[claim].object)]
    zones = {
        zone for zone, node in zip(topology.zone_of, topology.nodes, strict=True) if allows(class_, node["metadata"]["labels"])
    }
    return sorted([zone for zone in zones if topology.zones[zone] and claim not in state.zones[zone]])


def _provisions(world: World, state: State, claim: int) -> Iterator[Move]:
    for zone in _zones_for(world, state, claim):
        write, after = _in_zone(world, state, claim, zone)
        yield Move("provisioner", (write,), after)


def _require_room(world: World, state: State, pod: int, blocks: Sequence[int]) -> None:
    """In a merged world each block is one node. If no rule counts pods, any block that has room will do."""
    info = world.scheduling.pod_info(pod)
    hosts = world.hosts.all
    present = {block: sum(each & PHASE < TERMINATING for each in hosts[state.nodes[block]].pods) for block in blocks}
    if world.traits.relates_pods:
        for block, count in present.items():
            world.crowding.require_room(info, [block], count)
    else:
        world.crowding.require_room(
            info, blocks, sum(each & PHASE < TERMINATING for number in state.nodes for each in hosts[number].pods)
        )


def _cleared(world: World, node: int, pod: int) -> PodChange:
    return PodChange(
        "clear_nomination", node, pod, node if world.templates.of(pod).is_daemon else NOWHERE, in_phase(pod, PENDING)
    )


def _preemptions(world: World, state: State, nomination: PodChange, preemption: Preemption) -> Iterator[Move]:
    node = nomination.target
    cleared = [_cleared(world, node, each) for each in preemption.cleared]
    running = [each for each in world.hosts.all[state.nodes[node]].pods if STARTING <= each & PHASE < TERMINATING]
    for victims in dict.fromkeys([tuple(sorted(each)) for each in _in_any_phase(preemption.victims, running)]):
        changes = [nomination, *[world.deletion("preempt", state, node, each, PREEMPTED) for each in victims], *cleared]
        after = world.hosts.changed(state, changes)
        if after != state:
            yield Move(SCHEDULER, tuple(changes), after)


def _in_any_phase(victims: Sequence[int], running: Sequence[int]) -> Iterator[list[int]]:
    """The scheduler does not see whether a victim is ready."""
    if not victims:
        yield []
        return
    for pod in dict.fromkeys([each for each in running if each >> TEMPLATE == victims[0] >> TEMPLATE]):
        rest = [*running]
        rest.remove(pod)
        yield from [[pod, *others] for others in _in_any_phase(victims[1:], rest)]
