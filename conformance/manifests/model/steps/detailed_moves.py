"""The successor function of the search of an invariant: the moves of `moves`, and those that its `Detail` adds.

Nothing observes the installation, and an `eventually` invariant observes only converged states. There a status is written as
soon as it is outdated, which is a partial-order reduction. So are the steps of pods that an invariant's filters drop.
"""

from collections.abc import Iterable, Iterator, Sequence

from kubeproof.conformance.manifests.model.events import Stage
from kubeproof.conformance.manifests.model.state import COMPLETED, NOMINATED, NOWHERE, PENDING, PHASE, TERMINATING, Move, State
from kubeproof.conformance.manifests.model.steps.evicting import generate_budget_moves
from kubeproof.conformance.manifests.model.steps.following import FollowedPod
from kubeproof.conformance.manifests.model.steps.moves import Moves
from kubeproof.conformance.manifests.model.steps.placing import generate_scheduler_moves
from kubeproof.conformance.manifests.model.steps.probing import find_probe_move
from kubeproof.conformance.manifests.model.steps.reconciling import Pods, Reconcile, Reconciling
from kubeproof.conformance.manifests.model.world.controllers import Creation
from kubeproof.conformance.manifests.model.world.topology import TAINTS, VISIBLE_PHASE
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.outcomes import Write
from kubeproof.conformance.systems.kubernetes.objects.references import Ref


class DetailedMoves(Moves):
    """The moves of a world with a `Detail`, during one stage."""

    def __init__(self, world: World, reconciling: Reconciling, stage: Stage) -> None:
        super().__init__(world, reconciling, stage)
        traits = world.traits
        is_ordered = world.reductions.order
        self._replaces_at_once = is_ordered and traits.can_replace_immediately(stage)
        self._removes_at_once = is_ordered and traits.can_remove_immediately(stage)
        self._binds_daemons_at_once = is_ordered and traits.can_bind_daemons_immediately(stage)

    def _find_unseen(self, state: State, pods: Pods, reconciles: Sequence[Reconcile]) -> Move | None:
        """Return a step between the deletion of a pod and the start of its replacement, if no invariant can tell its moment."""
        world = self._world
        for pod, slot in pods:
            if self._removes_at_once and pod & PHASE == TERMINATING:
                if move := next(FollowedPod(world, state, slot, pod).generate_kubelet_moves(), None):
                    return move
            elif self._binds_daemons_at_once and pod & PHASE == PENDING and world.templates.get(pod).is_daemon:
                if move := next(generate_scheduler_moves(world, state, slot, pod, ()), None):
                    return move
        for reconcile in reconciles:
            plan = reconcile.plan
            if not plan.ties and all(isinstance(operation, Creation) for operation in plan.operations):
                if move := next(self._reconciling.generate_moves(state, reconcile), None):
                    return move
        return None

    def _find_independent(self, state: State, pods: Pods, reconciles: Sequence[Reconcile]) -> Move | None:
        world = self._world
        if not (world.is_stepwise(state) or world.explain_outage(state)):
            # What a Job counts depends on when it observes its pods.
            reports = [each for each in reconciles if each.plan.only_reports and each.workload not in world.stored.jobs]
            sources = [*[self._reconciling.generate_moves(state, each) for each in reports], generate_budget_moves(world, state)]
            if move := next((move for source in sources for move in source), None):
                return move
        if self._replaces_at_once and (move := self._find_unseen(state, pods, reconciles)):
            return move
        return super()._find_independent(state, pods, reconciles)

    def _list_attempts(self, state: State, pods: Pods, reconciles: Sequence[Reconcile]) -> list[tuple[str, Iterable[Move]]]:
        world = self._world
        sources = super()._list_attempts(state, pods, reconciles)
        if world.explain_outage(state):
            return sources
        for pod, slot in dict.fromkeys(pods):
            if pod & PHASE <= NOMINATED and (move := FollowedPod(world, state, slot, pod).find_unschedulable_move()):
                sources.append(("scheduler", [move]))
            elif pod & PHASE == COMPLETED and slot != NOWHERE and not state.outage:
                sources.append(("terminating", FollowedPod(world, state, slot, pod).generate_node_controller_moves()))
        if not (world.course.has_late_taints and world.is_stepwise(state)):
            return sources
        return [*[(kind, self._delay_taints(state, moves)) for kind, moves in sources], ("taints", self._write_taints(state))]

    def _generate_pod_moves(self, state: State, node: int, pod: int) -> Iterator[Move]:
        world = self._world
        followed = FollowedPod(world, state, node, pod)
        yield from followed.generate_kubelet_moves(may_be_misplaced=self._may_misplace)
        if world.group.has_needs and (move := find_probe_move(world, state, node, pod)):
            yield move
        if not state.outage and node != NOWHERE:
            yield from followed.generate_node_controller_moves()

    def _delay_taints(self, state: State, moves: Iterable[Move]) -> Iterator[Move]:
        """Yield the moves, after which the taints of the nodes are still as they were."""
        before = self._collect_taints(state)
        for move in moves:
            late = before ^ self._collect_taints(move.state) ^ {*state.late_taints}
            yield move._replace(state=move.state._replace(late_taints=tuple(sorted(late))))

    def _collect_taints(self, state: State) -> set[tuple[int, str, str]]:
        phases = [self._world.hosts.all[number].phase for number in state.nodes]
        return {(node, *taint) for node, phase in enumerate(phases) for taint in TAINTS[VISIBLE_PHASE[phase]]}

    def _write_taints(self, state: State) -> Iterator[Move]:
        for taint in () if state.outage else state.late_taints:
            node, key, effect = taint
            detail = f"it {'gets' if taint in self._collect_taints(state) else 'loses'} the taint {key}:{effect}"
            write = Write("update", Ref("Node", "", self._world.topology.names[node]), detail=detail)
            late = tuple([other for other in state.late_taints if other != taint])
            yield Move("node-controller", (write,), state._replace(late_taints=late))
