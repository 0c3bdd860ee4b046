"""The moves that make up an event: applying a version, autoscaling, `kubectl drain`, and the loss of nodes.

When a stage starts, everything that it will do is put on the state's *agenda* (`build_agenda`). Each entry can then fire at any
time, and on any node (`generate_event_moves`), so the search covers every timing. `generate_node_moves` continues what has
been started: a drain evicts pods as far as their budgets allow, and the control plane eventually notices a dead node.
"""

from collections.abc import Iterator, Sequence
from itertools import pairwise

from kubeproof.conformance.manifests.model.cluster.webhooks import CREATE_POD
from kubeproof.conformance.manifests.model.events import FAULTS, INSTALLED, Stage, Version
from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    AWAITED,
    COMPLETED,
    CORDONED,
    DEAD,
    DRAINING,
    NO_POD,
    NOWHERE,
    PENDING,
    PHASE,
    READY,
    STARTING,
    TERMINATING,
    UNREACHABLE,
    UNREADY,
    UP,
    UPGRADING,
    Due,
    Move,
    PodChange,
    State,
    change_phase,
)
from kubeproof.conformance.manifests.model.steps.deploying import has_turn, plan_cron_jobs, plan_upgrade
from kubeproof.conformance.manifests.model.steps.evicting import DRAIN, find_eviction_move
from kubeproof.conformance.manifests.model.steps.reconciling import make_creation
from kubeproof.conformance.manifests.model.world.budgets import Budgets
from kubeproof.conformance.manifests.model.world.controllers import Creation
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.outcomes import Write
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

FAULT = "fault"


def build_agenda(world: World, stage: Stage) -> tuple[Due, ...]:
    """Return everything that is to happen in a stage."""
    # Two stages may be equal, as in `drain,drain`, so this one is looked up by identity.
    position = [other is stage for other in world.scope.stages].index(True)
    applied = [INSTALLED, *[version for earlier in world.scope.stages[:position] for version in earlier.versions]]
    versions = [applied[-1], *stage.versions]
    agenda = []
    for number, workload in enumerate(world.group.workloads):
        for old, new in pairwise(versions):
            if workload.is_changed(old, new):
                agenda.append(Due("apply", number, new))
        if workload.limits and "scale" in stage.events:
            agenda.append(Due("scale_up", number))
        # A budget counts the pod of another run only for evictions. Without an order, a hook may run at any time.
        is_due = workload.ref.kind == "CronJob" or (stage.versions and world.inventory.problem.deployer is None)
        if workload.is_recurring and not workload.is_transient and is_due and {"drain", "upgrade"} & {*stage.events}:
            agenda.append(Due("run", number))
    if stage.is_upgrade:
        agenda = plan_upgrade(world, agenda, stage.versions[-1])
    if stage is world.scope.stages[-1]:
        agenda += plan_cron_jobs(world)
    return *agenda, *[Due(event) for event in stage.events if event in (*FAULTS, "failover")]


def generate_event_moves(world: World, state: State, nodes: Sequence[int]) -> Iterator[Move]:
    """Yield the moves that start an entry of the agenda. Drains and node failures may hit any of the given nodes."""
    applying = set()
    for index, due in enumerate(state.agenda):
        rest = state._replace(agenda=(*state.agenda[:index], *state.agenda[index + 1 :]))
        if due.event == "apply":
            # The versions of a workload are applied in their order.
            if due.workload not in applying and has_turn(state, due):
                applying.add(due.workload)
                yield _apply_version(world, rest, due)
        elif due.event in ("scale_up", "scale_down"):
            yield from _autoscale(world, rest, due)
        elif due.event == "correct":
            yield _correct_replicas(world, rest, due.workload)
        elif due.event == "run":
            yield from _run_again(world, rest, due.workload)
        elif due.event == "drain":
            yield from _cordon(world, rest, nodes, DRAINING)
        elif due.event == "upgrade" and UPGRADING not in _list_phases(world, state):
            # An upgrade stays on the agenda, for the next node.
            yield from _cordon(world, state, nodes, UPGRADING)
        elif due.event == "node_loss":
            living = [node for node in nodes if world.hosts.get_phase(state, node) < DEAD]
            yield from [_fail_nodes(world, rest, [node], ()) for node in living if _may_fail(world, node)]
        elif due.event == "zone_loss":
            yield from _fail_zones(world, rest)


def generate_node_moves(world: World, state: State) -> Iterator[Move]:
    """Yield the moves that continue a drain or a node failure."""
    phases = _list_phases(world, state)
    if DEAD in phases:
        dead = [node for node, phase in enumerate(phases) if phase == DEAD]
        for nodes in [[node] for node in dead] if world.course.has_node_steps else [dead]:
            yield _mark_unreachable(world, state, nodes)
    if DRAINING in phases or UPGRADING in phases:
        for node in [node for node, phase in enumerate(phases) if phase in (DRAINING, UPGRADING)]:
            yield from _continue_drain(world, state, node)


def _list_phases(world: World, state: State) -> list[int]:
    hosts = world.hosts.all
    return [hosts[number].phase for number in state.nodes]


def _make_node_ref(world: World, node: int) -> Ref:
    return Ref("Node", "", world.topology.names[node])


def _update_workload(world: World, state: State, workload: int, objects: tuple[int, ...]) -> State:
    """Return the state after a user has changed a workload. With fewer replicas, a budget may require fewer pods."""
    state = state._replace(workloads=(*state.workloads[:workload], objects, *state.workloads[workload + 1 :]))
    promise = state.promise._replace(budgets=_lower(state.promise.budgets, world.budgets, state))
    if promise.carried_budgets:
        promise = promise._replace(carried_budgets=_lower(promise.carried_budgets, world.former_budgets, state))
    return state._replace(promise=promise)


def _lower(promised: Sequence[tuple[int, int]], budgets: Budgets, state: State) -> tuple[tuple[int, int], ...]:
    statuses = budgets.compute_statuses(state._replace(outage=None))
    return tuple(
        (number, min(required, statuses[number].desired) if statuses[number].observed_generation else required)
        for number, required in promised
    )


def _apply_version(world: World, state: State, due: Due) -> Move:
    """Return the move that applies a version of a workload. If that version lacks it, it is deleted with its pods."""
    workload = world.group.workloads[due.workload]
    before = state.workloads[due.workload]
    objects = world.controllers.apply_version(due.workload, before, due.version)
    if objects:
        write = Write("apply", workload.ref, detail=_describe_version(world, due.version))
        replicas = dict(world.inventory.problem.change.resets).get(workload.ref)
        if before and replicas is not None and workload.overrides_autoscaler(due.version):
            write = write._replace(detail=f"{write.detail}, which sets its replicas to {replicas}")
        if workload.get_reset(due.version) is not None:
            state = state._replace(agenda=(*state.agenda, Due("correct", due.workload)))
        return Move("user", (write,), _update_workload(world, state, due.workload, objects))
    own = [(pod, slot) for pod, slot in world.hosts.list_pods(state) if world.templates.get(pod).workload == due.workload]
    changes = [world.make_deletion("delete", state, slot, pod) for pod, slot in own]
    after = world.hosts.apply(_update_workload(world, state, due.workload, ()), changes)
    return Move("user", (Write("delete", workload.ref), *changes), after)


def _describe_version(world: World, version: Version) -> str:
    if version.is_bad:
        return "a new template whose pods never become ready"
    if version == INSTALLED:
        return "the template that it had at first"
    return "the new version" if version.number == 1 and world.inventory.problem.old is not None else "a new template"


def _correct_replicas(world: World, state: State, number: int) -> Move:
    """Return the move in which an autoscaler clamps the replicas to its limits, which it does whatever its metrics say."""
    workload = world.group.workloads[number]
    objects = state.workloads[number]
    assert workload.limits
    present = world.controllers.objects[objects[0]]["spec"]["replicas"]
    replicas = min(max(present, workload.limits[0]), workload.limits[1])
    scaled = (world.controllers.patch_spec(objects[0], replicas=replicas), *objects[1:])
    write = Write("scale", workload.ref, before=present, after=replicas)
    return Move("autoscaler", (write,), _update_workload(world, state, number, scaled))


def _autoscale(world: World, state: State, due: Due) -> Iterator[Move]:
    """Yield the moves in which an autoscaler scales to its maximum, or from there to any lower number that it allows."""
    workload = world.group.workloads[due.workload]
    objects = state.workloads[due.workload]
    assert workload.limits
    if not objects:
        return
    least, most = workload.limits
    present = world.controllers.objects[objects[0]]["spec"]["replicas"]
    goes_up = due.event == "scale_up" and present != most
    targets = [most] if goes_up else range(least, most)
    for replicas in targets:
        scaled = (world.controllers.patch_spec(objects[0], replicas=replicas), *objects[1:])
        after = _update_workload(world, state, due.workload, scaled)
        writes = (Write("scale", workload.ref, before=present, after=replicas),)
        yield Move("autoscaler", writes, after)
        if goes_up and least < most:
            yield Move("autoscaler", writes, after._replace(agenda=(*after.agenda, due._replace(event="scale_down"))))


def _run_again(world: World, state: State, workload: int) -> Iterator[Move]:
    """Yield the start of one more pod of a CronJob or hook. It replaces a completed one, which changes nothing for budgets."""
    for pod in state.waiting:
        template = world.templates.get(pod)
        if template.workload == workload and pod & PHASE == COMPLETED:
            if not world.gates.find_rejection(state, CREATE_POD, template):
                changes = (
                    PodChange(None, NOWHERE, pod, NOWHERE, NO_POD),
                    make_creation(world, Creation(change_phase(pod, PENDING))),
                )
                yield Move("job-controller", changes, world.hosts.apply(state, changes))
            return


def _cordon(world: World, state: State, nodes: Sequence[int], phase: int) -> Iterator[Move]:
    """Yield the start of a drain on each node. It lists the node's pods once, and ignores those of DaemonSets."""
    for node in nodes:
        host = world.hosts.all[state.nodes[node]]
        if host.phase == UP:
            listed = [pod for pod in host.pods if pod & PHASE >= STARTING and not world.templates.get(pod).is_daemon]
            changes = [PodChange(None, node, pod, node, pod | AWAITED) for pod in listed]
            after = world.hosts.apply(world.hosts.set_phase(state, node, phase), changes)
            yield Move(DRAIN, (Write("cordon", _make_node_ref(world, node)), *changes), after)


def _continue_drain(world: World, state: State, node: int) -> Iterator[Move]:
    host = world.hosts.all[state.nodes[node]]
    ref = _make_node_ref(world, node)
    awaited = [pod for pod in dict.fromkeys(host.pods) if pod & AWAITED]
    if not awaited and host.phase == DRAINING:
        yield Move(DRAIN, (Write("drained", ref),), world.hosts.set_phase(state, node, CORDONED))
    elif not awaited:
        writes = (Write("drained", ref), Write("uncordon", ref))
        after = world.hosts.set_phase(state, node, UP)
        # An upgrade may continue with another node, or end here.
        yield Move(DRAIN, writes, after)
        yield Move(DRAIN, writes, after._replace(agenda=tuple([due for due in state.agenda if due.event != "upgrade"])))
    if world.scope.detail or state.budgets:
        yield from filter(None, [find_eviction_move(world, state, node, pod) for pod in awaited])
        return
    running = [pod for pod in awaited if pod & PHASE < TERMINATING]
    statuses = world.budgets.compute_statuses(state) if running else ()
    for pod in running:
        rejection, left = world.budgets.evict(pod, statuses)
        if not rejection:
            change = world.make_deletion("evict", state, node, pod)
            after = world.hosts.apply(state, [change])
            yield Move(DRAIN, (change,), after._replace(outage=state.outage._replace(budgets=left)) if state.outage else after)


def _may_fail(world: World, node: int) -> bool:
    return world.inventory.problem.may_fail(world.topology.names[node])


def _fail_zones(world: World, state: State) -> Iterator[Move]:
    topology = world.topology
    for number, zone in enumerate(topology.zones):
        living = [
            node for node, own in enumerate(topology.zone_of) if own == number and world.hosts.get_phase(state, node) < DEAD
        ]
        if zone and living and all(_may_fail(world, node) for node in living):
            yield _fail_nodes(world, state, living, [Write("fail", Ref("Zone", "", zone))])


def _fail_nodes(world: World, state: State, nodes: Sequence[int], first: Sequence[Write]) -> Move:
    """Return the move in which nodes fail, which also ends their drains.

    No pod can be bound to a cordoned node anyway, so its failure counts as noticed immediately.
    """
    changes = []
    for node in nodes:
        host = world.hosts.all[state.nodes[node]]
        changes += [
            PodChange(None, node, pod, node, pod & ~AWAITED if host.phase == UP else _mark_unready(world, pod))
            for pod in host.pods
        ]
        state = world.hosts.set_phase(state, node, DEAD if host.phase == UP else UNREACHABLE)
    writes = sorted([Write("fail", _make_node_ref(world, node)) for node in nodes])
    return Move(FAULT, (*first, *writes, *changes), world.hosts.apply(state, changes))


def _mark_unreachable(world: World, state: State, nodes: Sequence[int]) -> Move:
    changes = [
        PodChange(None, node, pod, node, _mark_unready(world, pod))
        for node in nodes
        for pod in world.hosts.all[state.nodes[node]].pods
    ]
    for node in nodes:
        state = world.hosts.set_phase(state, node, UNREACHABLE)
    writes = sorted([Write("taint", _make_node_ref(world, node)) for node in nodes])
    return Move("node-controller", (*writes, *changes), world.hosts.apply(state, changes))


def _mark_unready(world: World, pod: int) -> int:
    """Return a pod as it is once its node is found unreachable. If its readiness is observed, it loses that in its own move."""
    is_marked = pod & PHASE in (READY, AVAILABLE) and not world.course.marks_pods_singly
    return change_phase(pod & ~AWAITED, UNREADY) if is_marked else pod & ~AWAITED
