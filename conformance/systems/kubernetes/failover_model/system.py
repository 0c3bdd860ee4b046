"""The entry point of `kubeproof explore failover`: validates its settings and builds the explorer's model.

`model` combines a workload (`setup/workloads.py`), the ordinary transitions (`transitions/steps.py`), some kinds of fault
(`transitions/faults.py`) and the `properties`. The explorer gets the whole cluster as a single component, `Cluster`. Some
settings select the slower model in `informers` instead, which keeps the caches of each process.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping, Sequence
from copy import copy
from functools import cached_property, lru_cache, partial
from typing import TYPE_CHECKING, Any, cast

from kubeproof.conformance.explore.system import EndStep, Event, Message, Model, Step, System
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import convert
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.systems.kubernetes.failover_model.checks import limits
from kubeproof.conformance.systems.kubernetes.failover_model.checks.history import History
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import Properties, list_preventions
from kubeproof.conformance.systems.kubernetes.failover_model.checks.work_queue import WorkQueue
from kubeproof.conformance.systems.kubernetes.failover_model.reductions import larger_sizes
from kubeproof.conformance.systems.kubernetes.failover_model.reductions.forgetting import Forgetting
from kubeproof.conformance.systems.kubernetes.failover_model.reductions.priorities import Priorities
from kubeproof.conformance.systems.kubernetes.failover_model.reductions.returns import Returns
from kubeproof.conformance.systems.kubernetes.failover_model.reductions.shortcuts import ignores_leaving_pods
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.sharing import share
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import USER
from kubeproof.conformance.systems.kubernetes.failover_model.setup.fidelity import EXPECTED_PODS, Fidelity
from kubeproof.conformance.systems.kubernetes.failover_model.setup.gates import apply_gates
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import Given
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import GivenPlane
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import (
    DELETE,
    RETENTION_POLICIES,
    WORKLOADS,
    StatefulSetWithClaims,
    Workload,
    add_progress_deadline,
    build_workload,
)
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import OUTAGES
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import BACKUP, REPLICA, Left, State
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults as of_faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import Faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import (
    ARRIVE,
    BEGIN,
    DELAYS,
    FAULTS,
    FIXES,
    Move,
    Settings,
    Steps,
    outdates_pod_list,
)
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.users import UPDATES
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import Names
from kubeproof.conformance.systems.kubernetes.failover_model.wording.narration import describe, narrate
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs
from kubeproof.conformance.systems.kubernetes.model.programs import LAG
from kubeproof.impl.client.bugs import Bugs as ClientBugs
from kubeproof.impl.client.requests import DEPLOYMENTS
from kubeproof.impl.controllers.fixes import KNOWN_FIXES
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.scheduler.bugs import AS_RELEASED
from kubeproof.impl.scheduler.bugs import KNOWN_BUGS as SCHEDULER_BUGS

if TYPE_CHECKING:
    from kubeproof.conformance.systems.kubernetes.failover_model.checks.conditions import Invariants
    from kubeproof.conformance.systems.kubernetes.failover_model.transitions.column_steps import ColumnSteps

CACHE_BUGS = frozenset([name for name in SCHEDULER_BUGS if not getattr(AS_RELEASED, name)])
"""Bugs in what the scheduler remembers of events. Only the model with informers has such a memory."""
ORDINARY_MOVES_MAX = 1 << 14
"""The number of states whose moves are memoized, which takes a kilobyte for each."""
WITH_SHORTCUTS = (of_faults.NODE, of_faults.RESTORE)
WITH_INFORMERS = ("none", of_faults.CRASH, of_faults.PAUSE, of_faults.PARTITION)


class Cluster:
    """Presents the whole cluster to the explorer as one component. The argument of an event is the index of its move."""

    def __init__(
        self, steps: Steps, faults: Faults, left: Left, priorities: Priorities | None = None, forgetting: Forgetting | None = None
    ) -> None:
        self._forgetting = forgetting
        self._priorities = priorities
        self.steps = steps
        self._faults = faults
        self._left = left
        self.settings = steps.settings
        self.kinds = faults.kinds
        self.plane = faults.plane
        self.fault = ",".join(faults.kinds) or of_faults.NONE
        self._history = share(History, self.settings.workload)
        self._list_ordinary_moves = share(_memoize_ordinary_moves, steps, self._history)
        self._last: tuple[State | None, list[Move]] = None, []
        # Only with claims does a controller depend on objects that others change, and for which it has no event handler.
        workload = self.settings.workload
        has_claims = isinstance(workload, StatefulSetWithClaims)
        self._queue = share(WorkQueue, steps.syncs, workload.find_object(self._first.items)) if has_claims else None
        has_late_returns = larger_sizes.LATE_RETURNS in self.settings.reductions
        self._returns = share(Returns, self.settings.reductions) if has_late_returns else None

    @cached_property
    def _first(self) -> State:
        return State(self.steps.create_initial_objects(), (), self._left)

    def initial(self) -> tuple[State]:
        """Return the first state, in which the leaders are elected."""
        return (self._first,)

    def resume(self, state: State, faults: Faults) -> Cluster:
        """Return a cluster with the same reductions that starts in a state, and has only some of the faults from there on."""
        other = copy(self)
        other._first = state
        other._faults = faults
        return other

    def list_moves(self, state: State) -> list[Move]:
        """Return all moves of a state. The last result is cached, since the explorer requests it once for each event."""
        last, moves = self._last
        if state is not last:
            moves = self.steps.list_urgent_moves(state)
            if not moves:
                moves = self._list_ordinary_moves(state) + self._history.record(self._faults.generate_moves(state))
                # Runs name a move by its position, and some were stored without these.
                moves += self.steps.list_backlog_moves(state)
                if self.steps.shares_pod_list:
                    moves.sort(key=outdates_pod_list)
                if self._returns is not None:
                    moves = self._returns.select_moves(state.named, moves)
            if self._queue is not None:
                moves = self._queue.track(state, moves)
            if self._forgetting is not None:
                moves = [*map(self._forgetting.reduce_move, moves)]
            self._last = state, moves
        return moves

    def list_needed_moves(self, state: State) -> list[Move]:
        """Return the moves of a state that a reduced search needs."""
        moves = self.list_moves(state)
        return self._priorities.select_moves(state, moves) if self._priorities else moves

    def make_column_steps(self, *, is_reduced: bool) -> ColumnSteps | None:
        """Return what takes moves in columns. Priorities need all moves of one state together."""
        if is_reduced and self._priorities is not None:
            return None
        # It imports numpy, which stepping by hand does not need.
        from kubeproof.conformance.systems.kubernetes.failover_model.transitions.column_steps import ColumnSteps

        return ColumnSteps(self.steps, self._faults, self._history, self._queue, self._forgetting, self._returns)

    def split_budgets(self, state: State) -> tuple[Hashable, Left]:
        """Return what two states must have in common for the one with more budgets to cover the other, and these budgets."""
        return self.steps.find_cover_key(state), state.left

    def get_move(self, state: State, event: Event) -> Move:
        """Return the move of an event."""
        return self.list_moves(state)[event.argument]  # type: ignore[call-overload,no-any-return]

    def events(self, _component: int, state: State) -> list[Event]:
        """Return an event for each move."""
        return [Event(move.name, number, move.costs) for number, move in enumerate(self.list_moves(state))]

    def classify(self, state: State, event: Event) -> tuple[str, str]:
        """Return the fairness class of an event. Its number and the names of objects change from state to state."""
        move = self.get_move(state, event)
        return move.name, move.task.kind

    def step(self, _component: int, state: State, event: Event) -> Step:
        """Take a move."""
        move = self.get_move(state, event)
        return Step(move.after, beyond=move.beyond)

    def retake(self, path: Sequence[Any], end_step: EndStep) -> None:
        """Run the sync of each move again, or else serve its requests."""
        syncs = self.steps.syncs
        for _, state, event, _ in path:
            move = self.get_move(state, event)
            exchanges = move.effect.exchanges if move.effect else ()
            is_sent = move.task.kind != USER and move.name != ARRIVE and bool(exchanges or move.name == BEGIN)
            if is_sent and move.ended:
                syncs.repeat(state.items, move.task, move.ended.collection, move.ended.items)
            elif is_sent:
                syncs.repeat(state.items, move.task)
            else:
                for exchange in exchanges:
                    syncs.copy_empty().send(state.items, exchange.request)
            end_step(is_sent or move.name == ARRIVE)

    def name_tokens(self, names: Names, path: Sequence[Any]) -> Mapping[str, str]:
        """Return the names of the pods and nodes during the last step of a path, given those at its start."""
        during = names
        for _, state, event, _ in path:
            move = self.get_move(state, event)
            during, names = names.include(state, move), names.follow(state, move)
        return during.tokens

    def receive(self, _component: int, _state: State, _message: Message) -> None:
        """Accept no message, as there are none."""


def _memoize_ordinary_moves(steps: Steps, history: History) -> Callable[[State], list[Move]]:
    """Most states of a search also occur under other faults, and have the same moves there but for these faults."""
    return lru_cache(ORDINARY_MOVES_MAX)(lambda state: history.record(steps.generate_moves(state)))


def model(
    masters: int = 3,
    nodes: int = 2,
    replicas: int = 1,
    faults: int = 1,
    deletions: int = 0,
    scalings: int = 0,
    lag: int = 0,
    fault: str = "crash",
    symmetry: bool = True,
    every_order: bool = False,
    bugs: Sequence[str] = (),
    workload: str = "",
    etcd: str = "stacked",
    delays: int = 1,
    outages: int = 0,
    fixes: str = "",
    when_scaled: str = DELETE,
    release: Release = DEFAULT_RELEASE,
    feature_gates: str = "",
    given: Mapping[str, Any] | None = None,
    invariants: Mapping[str, Any] | None = None,
    prefers_informers: bool = False,
    plane: Mapping[str, Any] | None = None,
) -> Model:
    """Build the model. docs/generated/settings.md explains the settings.

    A workload that is `given` takes the place of a built-in one. `invariants` have the form of the configuration. `plane` is
    a `GivenPlane`.
    """
    from kubeproof.conformance.systems.kubernetes.model.model import KNOWN_BUGS  # It loads all other models of Kubernetes.

    require_known("bugs", bugs, KNOWN_BUGS)
    kinds = of_faults.read_faults(fault)
    fixed = fixes.split(",") if fixes else []
    require_known("options.fixes", fixed, (*KNOWN_FIXES, *FIXES))
    own_fixes = frozenset(fixed).intersection(FIXES)
    chosen = _read_workload(given) if given else _choose_workload(workload or "replicaset", when_scaled, scalings)
    gated = apply_gates(release, feature_gates, chosen.resource.plural)
    injected = Bugs(bugs, ",".join(name for name in fixed if name not in own_fixes), gated)
    replicas, deletions, scalings, lag = _raise_sizes(chosen, replicas, deletions, scalings, lag)
    pods = replicas + 1 if scalings else replicas
    if pods > nodes and not given:
        problem = "expected at most the number of nodes, of which each has capacity for one pod; with scalings, one less"
        if chosen.replicas_min > 1 or chosen.scalings_min:
            problem += f"; workload={workload} needs nodes={pods} here"
        raise InvalidInput("size.replicas", None, problem)
    allows_informers = not workload and fault in WITH_INFORMERS and (etcd, delays, outages) == ("stacked", 1, 0)
    has_informers = allows_informers and prefers_informers
    workload = workload or "replicaset"
    if given or invariants or feature_gates:
        has_informers = False
        if every_order or CACHE_BUGS.intersection(bugs):
            problem = "expected neither it nor bugs of the scheduler's cache with files, invariants or feature gates"
            raise InvalidInput("options.every_order", None, problem)
    if has_informers or every_order or CACHE_BUGS.intersection(bugs):
        from kubeproof.conformance.systems.kubernetes.failover_model import informers

        if own_fixes:
            problem = (
                f"the model with informers lacks {min(own_fixes)}; expected a workload, without every_order and scheduler bugs"
            )
            raise InvalidInput("options.fixes", None, problem)
        if workload != "replicaset" or fault not in WITH_INFORMERS or outages:
            field = "options.every_order" if every_order else "bugs"
            cause = "with every_order" if every_order else f"with the bug {min(CACHE_BUGS.intersection(bugs))}"
            raise InvalidInput(
                field, None, f"expected workload=replicaset, outages=0 and a fault of {', '.join(WITH_INFORMERS)} {cause}"
            )
        sizes = masters, nodes, replicas, faults, deletions, scalings, lag
        return informers.model(*sizes, fault, symmetry=symmetry, every_order=every_order, bugs=bugs, release=release)
    is_node_fault = kinds == (of_faults.NODE,)
    left = Left(faults, delays, deletions, scalings, outages + faults if is_node_fault else outages)
    own_plane = convert(plane or {}, GivenPlane)
    may_lose_quorum = of_faults.loses_quorum(masters, faults, etcd) or own_plane.may_lose_quorum
    may_restore = of_faults.RESTORE in kinds or (of_faults.MACHINE in kinds and may_lose_quorum)
    keepers: tuple[str, ...] = ()
    if may_restore:
        keepers += (BACKUP,)
    if any(of_faults.accepts_stale_list(injected.apply_to(ClientBugs()), kind, masters) for kind in kinds):
        keepers += (REPLICA,)
    allowed = frozenset([name for name, count in left._asdict().items() if count])
    checked = _read_invariants(invariants, chosen.given) if invariants else None
    fidelity = checked.fidelity if checked else Fidelity()
    if fidelity.keeps_ended_pods or EXPECTED_PODS in fidelity.fields:
        fidelity = fidelity._replace(keeps_ended_pods=True, collects_pods=True)
    elif chosen.awaits_failures:
        fidelity = fidelity._replace(collects_pods=True)
    has_shortcuts = chosen.allows_shortcuts and not invariants and bool(kinds) and {*kinds}.issubset(WITH_SHORTCUTS)
    # Stepping by hand has all kinds of fault and a budget of outages, and must not skip a step.
    may_remove_pods = chosen.allows_shortcuts and not fidelity.keeps_ended_pods and not outages
    removes_pods = has_shortcuts or (may_remove_pods and ignores_leaving_pods(chosen.given))
    # Alone, the kind `node` has all its faults in the budget of outages.
    has_node_faults = of_faults.NODE in kinds and not is_node_fault
    if chosen.resource == DEPLOYMENTS and "deployments.status.conditions" in fidelity.fields:
        chosen = add_progress_deadline(chosen)
    reductions = frozenset[str]()
    if chosen.given.is_reduced and symmetry:
        circumstances = larger_sizes.Circumstances(
            outages=outages + (faults if of_faults.NODE in kinds else 0),
            has_other_faults=not is_node_fault or outages > 0,
            nodes=nodes,
            is_scaled=scalings > 0,
            has_bugs=bool(bugs),
            has_shortcuts=has_shortcuts,
            removes_pods=removes_pods,
        )
        reductions = larger_sizes.choose_reductions(chosen, circumstances, checked.excluded if checked else frozenset())
    fidelity = fidelity._replace(has_short_statuses=larger_sizes.SHORT_STATUSES in reductions)
    settings = Settings(
        chosen,
        nodes,
        replicas,
        lag,
        symmetry,
        keepers,
        allowed,
        has_shortcuts,
        own_fixes,
        has_node_faults,
        removes_pods,
        fidelity,
        reductions,
    )
    steps = share(Steps, settings, injected)
    has_priorities = is_node_fault and chosen is WORKLOADS["disruption-budget"] and not invariants
    forgetting = Forgetting(steps, kinds, has_invariants=bool(invariants)) if chosen.given.is_revised else None
    cluster = Cluster(
        steps,
        Faults(steps, kinds, masters, etcd, own_plane),
        left,
        Priorities(steps.syncs) if has_priorities else None,
        forgetting,
    )
    properties = share(Properties, steps, injected.fixes)
    may_stop = of_faults.MACHINE in kinds or of_faults.RESTORE in kinds
    budgets = (*left._fields, UPDATES)
    of_users = checked.define_properties(steps) if checked else []
    return Model(
        cast(System, cluster),
        ("cluster",),
        messages_max=0,
        budgets=dict.fromkeys(budgets),
        always=(*share(properties.define_guarantees), *of_users),
        independent=tuple([invariant.id for invariant in of_users]),
        undecided=checked.undecided if checked else {},
        limits=limits.APPLIES,
        observable=share(properties.define_hazards, may_stop=may_stop, lost_nodes=own_plane.lost_nodes),
        recoverable=(share(properties.define_convergence, budgets),),
        bounds={**left._asdict(), LAG: lag},
        set_by={OUTAGES: FAULTS} if is_node_fault and not outages else {},
        preventions=list_preventions(kinds, masters, faults, etcd, own_plane.losses),
        not_guaranteed=properties.list_exceptions(),
        describe=describe,
        # A result needs the narration of a path three times: for its Run, its steps and its last actor.
        narrate=lru_cache(1)(partial(narrate, cluster.get_move, Names(chosen.name, masters, etcd))),
        name_elements=partial(cluster.name_tokens, Names(chosen.name, masters, etcd, first_number=1)),
        is_whole=True,
        classify=cluster.classify,
        omits_interleavings=removes_pods,
    )


def _raise_sizes(workload: Workload, replicas: int, deletions: int, scalings: int, lag: int) -> tuple[int, int, int, int]:
    """Raise these sizes to what the workload needs. A lag of 0 stands for the default."""
    replicas = max(replicas, workload.replicas_min)
    deletions = max(deletions, workload.deletions_min)
    scalings = max(scalings, workload.scalings_min)
    pods = replicas + 1 if scalings else replicas
    lag = max(lag, pods) if lag else pods + 1
    return replicas, deletions, scalings, lag


def _find_effective_sizes(size: Mapping[str, int], options: Mapping[str, object]) -> dict[str, int]:
    """Return the sizes that the model uses in place of the given ones."""
    workload = WORKLOADS[str(options.get("workload") or "replicaset")]
    names = ("replicas", "deletions", "scalings", "lag")
    return dict(zip(names, _raise_sizes(workload, *[size[name] for name in names]), strict=True))


vars(model)["find_effective_sizes"] = _find_effective_sizes
vars(model)["choices"] = {
    "fault": of_faults.NAMES,
    "workload": ("", *WORKLOADS),
    "etcd": of_faults.TOPOLOGIES,
    "when_scaled": RETENTION_POLICIES,
}
vars(model)["may_be_mixed"] = ("fault",)
vars(model)["names_failures"] = ("fault",)
vars(model)["may_be_zero"] = (DELAYS,)


def _read_invariants(table: Mapping[str, Any], given: Given) -> Invariants:
    # CEL takes a while to import, and most searches have no invariants.
    from kubeproof.conformance.systems.kubernetes.failover_model.checks.conditions import Invariants

    return Invariants(table, given)


def _read_workload(given: Mapping[str, Any]) -> Workload:
    """Return the workload in a scenario or a Run. Raises InvalidInput."""
    read = convert(given, Given)
    if not read.kind:
        raise InvalidInput("given.kind", None, "expected the kind of a workload")
    return build_workload(read)


def _choose_workload(name: str, when_scaled: str, scalings: int) -> Workload:
    """Return the workload of this name. Raises InvalidInput for a setting that it does not have."""
    workload = WORKLOADS[name]
    if scalings and not workload.size_field:
        raise InvalidInput("size.scalings", None, f"expected 0 with workload={name}, which has no size, got {scalings}")
    if when_scaled == DELETE:
        return workload
    if not isinstance(workload, StatefulSetWithClaims):
        raise InvalidInput("options.when_scaled", None, f"expected it only with workload=statefulset-claims, got workload={name}")
    return StatefulSetWithClaims(when_scaled)
