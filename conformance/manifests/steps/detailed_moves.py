"""The successor function of the search of an invariant: the moves of `moves`, and those that its `Detail` adds.

Nothing observes the installation, and an `eventually` invariant observes only converged states. There a status is written as
soon as it is outdated, which is a partial-order reduction.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from kubeproof.conformance.manifests.outcomes import Write
from kubeproof.conformance.manifests.state import COMPLETED, NOMINATED, NOWHERE, PHASE, Move, State
from kubeproof.conformance.manifests.steps.evicting import generate_budget_moves
from kubeproof.conformance.manifests.steps.following import (
    find_unschedulable_move,
    generate_kubelet_moves,
    generate_node_controller_moves,
)
from kubeproof.conformance.manifests.steps.moves import Moves
from kubeproof.conformance.manifests.steps.probing import find_probe_move
from kubeproof.conformance.manifests.steps.reconciling import Pods, Reconcile
from kubeproof.conformance.manifests.world.topology import TAINTS, VISIBLE_PHASE
from kubeproof.conformance.systems.kubernetes.objects.references import Ref


class DetailedMoves(Moves):
    """The moves of a world with a `Detail`, during one stage."""

    def _find_independent(self, state: State, pods: Pods, reconciles: Sequence[Reconcile]) -> Move | None:
        world = self._world
        if not (world.is_stepwise(state) or world.explain_outage(state)):
            # What a Job counts depends on when it observes its pods.
            reports = [each for each in reconciles if each.plan.only_reports and each.workload not in world.stored.jobs]
            sources = [*[self._reconciling.generate_moves(state, each) for each in reports], generate_budget_moves(world, state)]
            if move := next((move for source in sources for move in source), None):
                return move
        return super()._find_independent(state, pods, reconciles)

    def _list_attempts(self, state: State, pods: Pods, reconciles: Sequence[Reconcile]) -> list[tuple[str, Iterable[Move]]]:
        world = self._world
        sources = super()._list_attempts(state, pods, reconciles)
        if world.explain_outage(state):
            return sources
        if state.budgets:
            sources.append(("disruption-controller", generate_budget_moves(world, state)))
        for pod, slot in dict.fromkeys(pods):
            if pod & PHASE <= NOMINATED and (move := find_unschedulable_move(world, state, slot, pod)):
                sources.append(("scheduler", [move]))
            elif pod & PHASE == COMPLETED and slot != NOWHERE and not state.outage:
                sources.append(("terminating", generate_node_controller_moves(world, state, slot, pod)))
        if not (world.course.has_late_taints and world.is_stepwise(state)):
            return sources
        return [*[(kind, self._delay_taints(state, moves)) for kind, moves in sources], ("taints", self._write_taints(state))]

    def _generate_pod_moves(self, state: State, node: int, pod: int) -> Iterator[Move]:
        world = self._world
        yield from generate_kubelet_moves(world, state, node, pod, may_be_misplaced=self._may_misplace)
        if world.group.has_needs and (move := find_probe_move(world, state, node, pod)):
            yield move
        if not state.outage and node != NOWHERE:
            yield from generate_node_controller_moves(world, state, node, pod)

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
