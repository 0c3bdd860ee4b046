"""Steps in which a leader is lost after any write.

Its successor lists objects from a cache that may lack the last writes. Or it comes late, and until then no status is written.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.manifests.outcomes import Write
from kubeproof.conformance.systems.kubernetes.manifests.state import NOMINATED, PHASE, Due, Move, Outage, PodChange, State
from kubeproof.conformance.systems.kubernetes.manifests.steps.placing import SCHEDULER, scheduler_moves
from kubeproof.conformance.systems.kubernetes.manifests.steps.reconciling import Pods, Reconcile, Reconciling
from kubeproof.conformance.systems.kubernetes.manifests.world.controllers import Creation, Operation, Update
from kubeproof.conformance.systems.kubernetes.manifests.world.world import World
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

FAILOVER = Due("failover")
MANAGER = Ref("Component", "", "kube-controller-manager")
STALE = "its successor's cache lacks the last writes"
LATE = "no status is written until its successor takes over"


def failover_moves(world: World, reconciling: Reconciling, state: State, pods: Pods) -> Iterator[Move]:
    """The moves in which a leader is lost."""
    agenda = [*state.agenda]
    agenda.remove(FAILOVER)
    spent = state._replace(agenda=tuple(agenda))
    counts = [reconciling.counts(state, number, own) for number, own in enumerate(reconciling.by_workload(pods))]
    outage = Outage(world.budgets.statuses(state), tuple(counts))
    late = Write("fail", MANAGER, detail=LATE)
    yield Move("fault", (late,), spent._replace(outage=outage))
    for reconcile in reconciling.reconciles(state, pods):
        for operations in reconciling.ways(state, reconcile, is_distinct=False):
            for count in range(1, len(operations) + 1):
                if move := reconciling.done(spent, reconcile, operations[:count]):
                    yield Move(move.actor, (*move.changes, late), move.state._replace(outage=outage))
                    yield from _repeated(world, reconciling, spent, reconcile, operations, count, move)
    yield from _bound_twice(world, spent, pods)


def takeover_moves(reconciling: Reconciling, state: State, pods: Pods) -> Iterator[Move]:
    """The moves with which a late successor begins. A Deployment may be reconciled before its ReplicaSets are counted again."""
    assert state.outage
    resumed = state._replace(outage=None)
    takeover = Write("take_over", MANAGER)
    yield Move(MANAGER.name, (takeover,), resumed)
    for workload, (counts, own) in enumerate(zip(state.outage.counts, reconciling.by_workload(pods), strict=True)):
        objects = state.workloads[workload]
        if counts and objects:
            padded = (*counts, *[(0, 0)] * (len(objects) - 1 - len(counts)))
            plan = reconciling.deployment_plan(workload, objects, padded, [pod for pod, _ in own])
            for move in reconciling.moves(resumed, Reconcile(workload, plan, own)):
                yield Move(move.actor, (takeover, *move.changes), move.state)


def _repeated(
    world: World,
    reconciling: Reconciling,
    state: State,
    reconcile: Reconcile,
    operations: Sequence[Operation],
    count: int,
    first: Move,
) -> Iterator[Move]:
    """The successor does the whole reconcile again. Only pods with generated names can be created twice.

    It sorts pods as the leader did, but takes the nodes of a DaemonSet in an order of its own.
    """
    done = operations[:count]
    if any(isinstance(each, Update) for each in operations):
        return  # Its first update would conflict.
    is_daemon_set = world.group.workloads[reconcile.workload].ref.kind == "DaemonSet"
    for again in reconciling.ways(state, reconcile, is_distinct=False) if is_daemon_set else [operations]:
        fresh = [
            each for each in again if each not in done or (isinstance(each, Creation) and not world.templates.of(each.pod).name)
        ]
        admitted, _ = reconciling.admitted(first.state, reconcile, fresh)
        if (second := reconciling.done(first.state, reconcile, admitted)) and [*done, *admitted] != [*operations]:
            yield Move(first.actor, (*first.changes, Write("fail", MANAGER, detail=STALE), *second.changes), second.state)


def _bound_twice(world: World, state: State, pods: Pods) -> Iterator[Move]:
    """The new scheduler binds a pod without seeing the last binding of the old one."""
    waiting = [each for each in pods if each[0] & PHASE <= NOMINATED]
    if len(waiting) < 2:
        return
    nodes = range(len(state.nodes))
    lost = Write("fail", Ref("Component", "", "kube-scheduler"), detail=STALE)
    moves = {each: [*filter(_binds, scheduler_moves(world, state, each[1], each[0], nodes))] for each in dict.fromkeys(waiting)}
    for one, firsts in moves.items():
        for other, seconds in moves.items():
            shares_claims = {*world.templates.of(one[0]).claims} & {*world.templates.of(other[0]).claims}
            for first in firsts if one != other or waiting.count(one) > 1 else ():
                for second in seconds:
                    # A claim or volume that the old one has written would make the new one's write conflict.
                    if len(second.changes) == 1 or not (shares_claims or first.state.volumes != state.volumes):
                        yield Move(SCHEDULER, (*first.changes, lost, *second.changes), _both(world, first, second))


def _binds(move: Move) -> bool:
    return move.actor == SCHEDULER and move.changes[-1].verb == "bind"


def _both(world: World, first: Move, second: Move) -> State:
    """The state after two bindings that were each decided in the same state."""
    change = second.changes[-1]
    assert isinstance(change, PodChange)
    after = world.hosts.changed(first.state, [change])
    node = change.target
    host = world.hosts.all[after.nodes[node]]
    claims = world.hosts.all[second.state.nodes[node]].claims
    after = world.hosts.with_host(after, node, host._replace(claims=tuple(sorted({*host.claims, *claims}))))
    zones = [tuple(sorted({*one, *other})) for one, other in zip(after.zones, second.state.zones, strict=True)]
    return after._replace(zones=tuple(zones), volumes=tuple(sorted({*after.volumes, *second.state.volumes})))
