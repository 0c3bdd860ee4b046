"""The moves of the event `failover`: the leader of the controller manager or the scheduler is lost after any write.

Elsewhere `kubeproof manifests` treats a reconcile as atomic and every cache as current. A failover breaks that in one of two
ways:

- The successor of the scheduler lists from a cache that lacks the last writes, and binds a pod without knowing of the previous
  binding. Whether it can start so depends on the release.
- The successor of the controller manager is delayed. Until it takes over, all statuses are frozen (`Outage`), so evictions rely
  on stale budgets.
"""

from collections.abc import Iterator

from kubeproof.conformance.manifests.model.state import NOMINATED, PHASE, Due, Move, Outage, PodChange, State
from kubeproof.conformance.manifests.model.steps.placing import SCHEDULER, generate_scheduler_moves
from kubeproof.conformance.manifests.model.steps.reconciling import Pods, Reconcile, Reconciling
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.outcomes import Write
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.release import Behaviour

FAILOVER = Due("failover")
MANAGER = Ref("Component", "", "kube-controller-manager")
STALE = "its successor's cache lacks the last writes"
LATE = "no status is written until its successor takes over"


def generate_failover_moves(world: World, reconciling: Reconciling, state: State, pods: Pods) -> Iterator[Move]:
    """Yield the moves in which a leader is lost."""
    release = world.inventory.problem.release
    agenda = [*state.agenda]
    agenda.remove(FAILOVER)
    spent = state._replace(agenda=tuple(agenda), unwritten=())  # A lost leader finishes no sync.
    counts = [reconciling.count_replicas(state, number, own) for number, own in enumerate(reconciling.group_by_workload(pods))]
    outage = Outage(world.budgets.compute_statuses(state), tuple(counts))
    delayed = Write("fail", MANAGER, detail=LATE)
    yield Move("fault", (delayed,), spent._replace(outage=outage))
    for reconcile in reconciling.generate_reconciles(state, pods):
        for operations in reconciling.break_ties(state, reconcile, is_distinct=False):
            for count in range(1, len(operations) + 1):
                if move := reconciling.perform(spent, reconcile, operations[:count]):
                    yield Move(move.actor, (*move.changes, delayed), move.state._replace(outage=outage, unwritten=()))
    if not release.has(Behaviour.SCHEDULER_STARTS_CONSISTENTLY):
        yield from _bind_with_stale_cache(world, spent, pods)


def generate_takeover_moves(reconciling: Reconciling, state: State, pods: Pods) -> Iterator[Move]:
    """Yield the first moves of a delayed successor. It may reconcile a Deployment before its ReplicaSets' statuses are fresh."""
    assert state.outage
    resumed = state._replace(outage=None)
    takeover = Write("take_over", MANAGER)
    yield Move(MANAGER.name, (takeover,), resumed)
    for workload, (counts, own) in enumerate(zip(state.outage.counts, reconciling.group_by_workload(pods), strict=True)):
        objects = state.workloads[workload]
        if counts and objects:
            padded = (*counts, *[(0, 0)] * (len(objects) - 1 - len(counts)))
            plan = reconciling.plan_deployment(workload, objects, padded, [pod for pod, _ in own])
            for move in reconciling.generate_moves(resumed, Reconcile(workload, plan, own)):
                yield Move(move.actor, (takeover, *move.changes), move.state)


def _bind_with_stale_cache(world: World, state: State, pods: Pods) -> Iterator[Move]:
    """Yield the moves in which the new scheduler binds a pod without having observed the last binding of the old one."""
    waiting = [(pod, slot) for pod, slot in pods if pod & PHASE <= NOMINATED]
    if len(waiting) < 2:
        return
    nodes = range(len(state.nodes))
    lost = Write("fail", Ref("Component", "", "kube-scheduler"), detail=STALE)
    moves = {}
    for pod, slot in dict.fromkeys(waiting):
        moves[pod, slot] = [*filter(_binds, generate_scheduler_moves(world, state, slot, pod, nodes))]
    for one, firsts in moves.items():
        for other, seconds in moves.items():
            if one == other and waiting.count(one) == 1:
                continue  # Equal entries are interchangeable pods, and the two bindings need two of them.
            shares_claims = {*world.templates.get(one[0]).claims} & {*world.templates.get(other[0]).claims}
            for first in firsts:
                for second in seconds:
                    # A claim or volume that the old one has written would make the new one's write conflict.
                    if len(second.changes) == 1 or not (shares_claims or first.state.volumes != state.volumes):
                        yield Move(SCHEDULER, (*first.changes, lost, *second.changes), _merge_bindings(world, first, second))


def _binds(move: Move) -> bool:
    return move.actor == SCHEDULER and move.changes[-1].verb == "bind"


def _merge_bindings(world: World, first: Move, second: Move) -> State:
    """Return the state after two bindings that were each decided in the same state."""
    change = second.changes[-1]
    assert isinstance(change, PodChange)
    after = world.hosts.apply(first.state, [change])
    node = change.target
    host = world.hosts.all[after.nodes[node]]
    claims = world.hosts.all[second.state.nodes[node]].claims
    after = world.hosts.replace_host(after, node, host._replace(claims=tuple(sorted({*host.claims, *claims}))))
    zones = [tuple(sorted({*one, *other})) for one, other in zip(after.zones, second.state.zones, strict=True)]
    return after._replace(zones=tuple(zones), volumes=tuple(sorted({*after.volumes, *second.state.volumes})))
