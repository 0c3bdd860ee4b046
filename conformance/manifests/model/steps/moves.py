"""The successor function of `kubeproof manifests`: collects the moves of all actors in a state.

`list_sources` returns them all, lazily and by actor, for walks and replays. `list_necessary` is for the breadth-first search,
and applies partial-order reduction. If some move is independent of all others, such as a pod becoming ready while nothing can
disturb it, only that move is taken. `model/world/traits.py` says under which conditions this is sound.
"""

from collections.abc import Iterable, Iterator, Sequence

from kubeproof.conformance.manifests.model.events import Stage
from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    COMPLETED,
    NOMINATED,
    NOWHERE,
    PHASE,
    READY,
    STARTING,
    Move,
    State,
)
from kubeproof.conformance.manifests.model.steps.admitting import admit, find_rejected
from kubeproof.conformance.manifests.model.steps.deploying import (
    DEPLOYER,
    SCHEDULE,
    find_cron_move,
    find_deployer_move,
)
from kubeproof.conformance.manifests.model.steps.disrupting import FAULT, generate_event_moves, generate_node_moves
from kubeproof.conformance.manifests.model.steps.evicting import generate_budget_moves
from kubeproof.conformance.manifests.model.steps.failing_over import (
    FAILOVER,
    generate_failover_moves,
    generate_takeover_moves,
)
from kubeproof.conformance.manifests.model.steps.overtaking import drop_overtaking, name_timed_step, note_order
from kubeproof.conformance.manifests.model.steps.placing import generate_scheduler_moves
from kubeproof.conformance.manifests.model.steps.probing import find_probe_move
from kubeproof.conformance.manifests.model.steps.reconciling import Pods, Reconcile, Reconciling
from kubeproof.conformance.manifests.model.steps.running import find_kubelet_move, find_taint_move
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.outcomes import Write


class Moves:
    """The moves of a world during one stage."""

    def __init__(self, world: World, reconciling: Reconciling, stage: Stage) -> None:
        self._world = world
        self._reconciling = reconciling
        traits = world.traits
        is_ordered = world.reductions.order
        self._is_calm = is_ordered and traits.is_calm(stage)
        self._creates_at_once = is_ordered and traits.can_create_immediately(stage)
        self._binds_at_once = is_ordered and traits.can_bind_immediately(stage, is_merged=world.is_merged)
        self._may_misplace = "failover" in stage.events
        self._is_paced = bool(world.scope.prompt and stage.events)

    def list_necessary(self, state: State) -> list[Move]:
        """Return the moves that a search has to try: a single independent move if there is one, and otherwise all."""
        pods = self._world.hosts.list_pods(state)
        self._world.effort.spend(3 + len(pods) // 4)
        reconciles = [] if state.outage else [*self._reconciling.generate_reconciles(state, pods)]
        move = self._find_independent(state, pods, reconciles)
        if move and self._is_paced:
            # Otherwise it would end a burst, or might skip a status or overtake a controller.
            is_independent = not (state.burst or state.open_syncs or name_timed_step(self._world, move))
            move = note_order(self._world, state, move) if is_independent else None
        if move and not (self._world.group.webhooks and find_rejected(self._world, state, move)):
            self._world.effort.spend(1)
            return [move]
        moves = []
        for _, source in self._list_admitted(state, pods, reconciles):
            for move in source:
                self._world.effort.spend(1)  # One state can have more moves than fit into the memory.
                moves.append(move)
        if state.agenda:
            moves += self._list_cron_moves(state, moves)
        return moves

    def list_sources(self, state: State) -> list[tuple[str, Iterable[Move]]]:
        """Return all moves by the kind of their actor. They are computed only when they are iterated."""
        pods = self._world.hosts.list_pods(state)
        self._world.effort.spend(3 + len(pods) // 2)
        reconciles = [] if state.outage else [*self._reconciling.generate_reconciles(state, pods)]
        sources = self._list_admitted(state, pods, reconciles)
        if any(due.event == SCHEDULE for due in state.agenda):
            others = (move for _, source in self._list_admitted(state, pods, reconciles) for move in source)
            sources.append((SCHEDULE, self._list_cron_moves(state, others)))
        return sources

    def _list_cron_moves(self, state: State, others: Iterable[Move]) -> list[Move]:
        """Return the run of the next CronJob, if nothing else has to happen."""
        if any(move.is_certain for move in others) or self._world.explain_outage(state):
            return []
        move = find_cron_move(self._world, state)
        return [move] if move else []

    def list_rejected(self, state: State) -> list[Write]:
        """Return the requests that webhooks reject in a state, except for the creations of pods."""
        if not self._world.group.webhooks:
            return []
        pods = self._world.hosts.list_pods(state)
        reconciles = [] if state.outage else [*self._reconciling.generate_reconciles(state, pods)]
        moves = [move for _, source in self._list_attempts(state, pods, reconciles) for move in source]
        return [*dict.fromkeys(filter(None, [find_rejected(self._world, state, move) for move in moves]))]

    def _find_independent(self, state: State, pods: Pods, reconciles: Sequence[Reconcile]) -> Move | None:
        """Return a move that can be taken immediately without losing any behaviour, if there is one."""
        world = self._world
        if world.explain_outage(state):
            return None
        if state.budgets and not state.is_installed and (report := next(generate_budget_moves(world, state), None)):
            return report  # No eviction reads a status during the installation.
        for reconcile in reconciles:
            is_free = self._creates_at_once and reconcile.plan.actor == "replicaset-controller"
            is_unhindered = is_free or (self._is_calm and not world.group.limited)
            if is_unhindered and not reconcile.plan.ties and not reconcile.plan.deletes:
                for move in self._reconciling.generate_moves(state, reconcile):
                    return move
        if not (self._is_calm or self._binds_at_once):
            return None
        for pod, slot in pods:
            phase = pod & PHASE
            if self._is_calm and phase in (STARTING, READY) and world.templates.get(pod).final != COMPLETED:
                if found := find_kubelet_move(world, state, slot, pod):
                    return found
            elif self._binds_at_once and phase <= NOMINATED:
                nodes = range(len(state.nodes)) if slot == NOWHERE else ()
                for move in generate_scheduler_moves(world, state, slot, pod, nodes):
                    if move.is_certain:
                        return move
        return None

    def _list_admitted(self, state: State, pods: Pods, reconciles: Sequence[Reconcile]) -> list[tuple[str, Iterable[Move]]]:
        sources = self._list_attempts(state, pods, reconciles)
        if self._world.group.webhooks:
            sources = [(kind, admit(self._world, state, source)) for kind, source in sources]
        return drop_overtaking(self._world, state, sources) if self._is_paced else sources

    def _list_attempts(self, state: State, pods: Pods, reconciles: Sequence[Reconcile]) -> list[tuple[str, Iterable[Move]]]:
        """Return all moves before webhooks are considered. Of symmetric nodes, and of equal pods, only one acts."""
        world = self._world
        reconciling = self._reconciling
        nodes = world.topology.list_representatives(state)
        if world.explain_outage(state):  # Nothing can be written any more, but further nodes can fail.
            return [("event", (move for move in generate_event_moves(world, state, nodes) if move.actor == FAULT))]
        sources: list[tuple[str, Iterable[Move]]] = [
            # A walk gives each kind its own speed, so that statuses may lag far behind the pods.
            (
                f"reporting-{sync.plan.actor}" if sync.plan.only_reports else sync.plan.actor,
                reconciling.generate_moves(state, sync),
            )
            for sync in reconciles
        ]
        acting = {NOWHERE, *nodes}
        for pod, slot in dict.fromkeys(pods):
            if slot not in acting or pod & PHASE == COMPLETED:
                continue
            if pod & PHASE <= NOMINATED:
                sources.append(("scheduler", generate_scheduler_moves(world, state, slot, pod, nodes)))
            else:
                sources.append(
                    ("terminating" if pod & PHASE > AVAILABLE else "running", self._generate_pod_moves(state, slot, pod))
                )
        sources.append(
            ("nodes", generate_node_moves(world, state) if not state.outage else self._generate_leaderless_moves(state, pods))
        )
        if state.agenda:
            sources.append(("event", generate_event_moves(world, state, nodes)))
            if step := find_deployer_move(world, reconciling, state):
                sources.append((DEPLOYER, [step]))
            if FAILOVER in state.agenda and not state.outage:
                sources.append(("failover", generate_failover_moves(world, reconciling, state, pods)))
        if state.budgets:
            sources.append(("disruption-controller", generate_budget_moves(world, state)))
        return sources

    def _generate_pod_moves(self, state: State, node: int, pod: int) -> Iterator[Move]:
        if move := find_kubelet_move(self._world, state, node, pod, may_be_misplaced=self._may_misplace):
            yield move
        if self._world.group.has_needs and (move := find_probe_move(self._world, state, node, pod)):
            yield move
        if not state.outage and (move := find_taint_move(self._world, state, node, pod)):
            yield move

    def _generate_leaderless_moves(self, state: State, pods: Pods) -> Iterator[Move]:
        yield from [move for move in generate_node_moves(self._world, state) if move.actor != "node-controller"]
        yield from generate_takeover_moves(self._reconciling, state, pods)
