"""The transitions of the failover model, except for control-plane faults (`faults`).

Normally a component syncs one key atomically, with an up-to-date cache. Users act, and kubelets lose their connection, within
budgets. Asynchrony is bounded too, by the budget `delays`. Each unit of it allows one of two things:

- A sync pauses before one of its writes (BEGIN). The remaining requests arrive one by one after other steps (ARRIVE),
  those of one of the `batches` in any order.
- A controller's cache misses a change. Later it syncs on that stale cache (STALE), or catches up (CATCH_UP). After
  that sync the cache is up to date, unless it only advances as far as the `expectations` need.

`Steps.generate_moves` enumerates these for a state. It makes a `Plan` of each from the syncs in `reference_calls/syncs.py`, and
applies it with `effects`. `column_steps` calls the same functions for many states at once.
"""

from collections.abc import Container, Hashable, Sequence
from functools import cache, partial
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.failover_model.reductions import classes, larger_sizes, shortcuts, urgency
from kubeproof.conformance.systems.kubernetes.failover_model.reductions.reductions import REJECTED_MAX
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import batches, scopes
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.components import CAPACITY
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.controllers import (
    CLAIM_PROTECTION,
    COLLECTORS,
    OWNERS,
    name_collector,
)
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.server import intern_request
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.sharing import share
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import (
    EVICTION,
    HEARTBEAT,
    KUBELET,
    MANAGER,
    SCHEDULER,
    USER,
    Sync,
    Syncs,
    Task,
    select_relevant,
)
from kubeproof.conformance.systems.kubernetes.failover_model.setup.fidelity import Fidelity
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import DEADLINE, DELETION
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import Loss
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import (
    DELETE,
    NAME,
    CronJob,
    DeletedReplicaSet,
    StatefulSetWithClaims,
    Workload,
    select_collection,
)
from kubeproof.conformance.systems.kubernetes.failover_model.states import state as states
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import (
    CLAIMS,
    CLOCKS,
    OUTAGES,
    TOKEN,
    Item,
    Items,
    Renaming,
    intern_tuple,
    intern_value,
    make_clock,
)
from kubeproof.conformance.systems.kubernetes.failover_model.states.roster import Change
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import (
    BACKUP,
    CURRENT,
    FORMER,
    REPLICA,
    Delay,
    Delays,
    Left,
    Past,
    State,
)
from kubeproof.conformance.systems.kubernetes.failover_model.states.symmetry import EqualPods, find_classes
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.delays import DelayCarrier
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import (
    NO_EFFECT,
    Effect,
    Outcome,
    Outcomes,
    compute_effect,
)
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.expectations import Expectations, has_backlog
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.users import SCALINGS, UPDATES
from kubeproof.conformance.systems.kubernetes.model.api import Sent
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs
from kubeproof.conformance.systems.kubernetes.model.objects import DEFAULT, READY, create_object
from kubeproof.conformance.systems.kubernetes.model.users import send
from kubeproof.impl.client.requests import NODES, RESOURCE_QUOTAS
from kubeproof.impl.controllers.job import is_finished

FAULTS = "faults"
DELAYS = "delays"
SYNC = "sync"
BEGIN = "begin a sync"
STALE = "stale sync"
CATCH_UP = "catch up"
ARRIVE = "late request"
EXIT = "exit"
DISCONNECT = "disconnect"
RECONNECT = "reconnect"
TICK = "scheduled time"
NODE_FAULT = "node"
"""The kind of fault that a DISCONNECT is. The other kinds are in `faults`."""
FENCING = "fencing"
"""The fix by which the store rejects all writes of a leader once its successor has started."""
RESOLVES_TIMEOUTS = "resolves_timeouts"
"""The fix by which a client fences off a write that has timed out, and then waits for its cache as after a success."""
FIXES = FENCING, RESOLVES_TIMEOUTS
"""Fixes that would take a change of Kubernetes' API. Unlike those of impl/controllers/fixes.py, only this model has them."""
SCHEDULED_TIMES = 2
"""How many scheduled times of a CronJob are explored, unless the search is about the deletion of a pod of its first Job."""
_OPERATION_FAULTS = {DISCONNECT: NODE_FAULT}
A_USER = Task(USER)
COLLECTOR_OF_OWNER = Task(name_collector("replicasets"), NAME)


class Move(Struct, frozen=True, gc=False):
    """A transition to the state `after`, with the details for narration. All other fields use the names of the state before.

    - `task` has acted, in the process of this `holder`.
    - `begun` is a delay that starts with the step, and `ended` is one that the step has used.
    - `renamings`, applied in order, lead to the names of `after`.
    - `beyond` names a bound that the step would exceed. Such a step is not taken.
    - `removals` are syncs of kubelets that follow the effect immediately.
    - `fault` is the kind of fault that the move is (`faults.NAMES`), or None for an ordinary step.
    - `change` is that of a move of `maintenance`.
    - `kept` is what remains of `ended`: the other requests of its sync, or its cache in a later state that is still stale.
    - `observed` counts the new pods that the watch has delivered up to that state.
    - `loss` has the machines of a user's control plane whose loss stops it.
    """

    name: str
    after: State
    task: Task = A_USER
    effect: Effect | None = None
    renamings: tuple[Renaming | None, ...] = ()
    holder: str = CURRENT
    begun: Delay | None = None
    ended: Delay | None = None
    costs: str | None = None
    beyond: str | None = None
    removals: tuple[Effect, ...] = ()
    fault: str | None = None
    change: Change | None = None
    kept: Delay | None = None
    observed: int = 0
    loss: Loss | None = None


class Plan(Struct, frozen=True, gc=False):
    """What a move does, whatever state it starts in. Most fields are those of a `Move`.

    - `awaited` has the collections in which the task cannot miss its own writes. With None, no cache can miss the move.
    - `kept` already takes the move's own writes into account, so these do not outdate it. The same holds for requests that the
      move leaves in flight.
    - With `is_repeatable`, the delay that it has used remains.
    - If it `is_in_all_caches`, only a backup can miss it.
    """

    name: str
    task: Task
    effect: Effect
    awaited: frozenset[str] | None = None
    holder: str = CURRENT
    begun: Delay | None = None
    ended: Delay | None = None
    kept: Delay | None = None
    is_repeatable: bool = False
    costs: str | None = None
    fault: str | None = None
    observed: int = 0
    is_in_all_caches: bool = False


Operations = tuple[tuple[str, str | None, Effect], ...]
"""What users, the clock or the network of the nodes can do: the name, the budget, and the effect."""
Caches = tuple[tuple[Task, str], ...]
"""Caches that can become stale, each as a task and a collection."""


class Settings(NamedTuple):
    """The parameters of the cluster and of the search.

    `keepers` are the holders, other than leaders, that can keep old objects before a fault: a stale API server or a backup.
    `allowed` names the budgets that do not start at 0. For `has_shortcuts`, see `reductions/shortcuts.py`. With
    `has_node_faults`, a kubelet that loses its connection takes from the budget of faults once that of outages is used up.
    """

    workload: Workload
    nodes: int
    replicas: int
    lag: int
    has_symmetry: bool
    keepers: tuple[str, ...]
    allowed: frozenset[str]
    has_shortcuts: bool
    fixes: frozenset[str] = frozenset()
    has_node_faults: bool = False
    removes_pods: bool = False
    """Whether kubelets remove leaving pods immediately. That shortcut can apply without the others."""
    fidelity: Fidelity = Fidelity()
    reductions: frozenset[str] = frozenset()
    """The names of those in `larger_sizes` that apply."""


class Steps:
    """Generates the successors of states."""

    def __init__(self, settings: Settings, bugs: Bugs) -> None:
        self.settings = settings
        # As after a scaling, a ReplicaSet without replicas still matters to the strategy Recreate, which waits for its status.
        has_scalings = SCALINGS in settings.allowed or settings.workload.recreates
        fidelity = settings.fidelity
        self.syncs = share(Syncs, bugs, fidelity, is_revised=settings.workload.given.is_revised)
        rejected_max = REJECTED_MAX if fidelity.keeps_ended_pods else 0
        self.has_classes = larger_sizes.CLASSES in settings.reductions
        self._keeps_placements = fidelity.is_observed and settings.replicas < urgency.SHARING_REPLICAS_MIN
        self.has_urgent_syncs = not settings.reductions.isdisjoint((larger_sizes.COUNTED_PODS, larger_sizes.NOTICED_OUTAGES))
        outcomes = partial(
            share, Outcomes, has_symmetry=settings.has_symmetry, rejected_max=rejected_max, has_classes=self.has_classes
        )
        self._after_faults = outcomes(
            self.syncs.find_removals if settings.removes_pods or larger_sizes.FORGOTTEN_PODS in settings.reductions else None,
            keeps_counted=fidelity.keeps_ended_pods,
            reduce_leaving=larger_sizes.choose_for_leaving_pods(settings.reductions),
        )
        # A restore brings back pods, and then it matters what their kubelets still know of them.
        self._before_faults = outcomes(None, keeps_counted=True) if BACKUP in settings.keepers else self._after_faults
        self.carrier = share(DelayCarrier, self.syncs, settings.lag, keeps_caches=has_scalings or bool(fidelity.fields))
        self.expectations = share(Expectations, self.syncs, settings.lag)
        self._backlog_plans = cache(self.plan_backlog_moves)
        self._has_garbage = isinstance(settings.workload, DeletedReplicaSet)
        deletes_claims = isinstance(settings.workload, StatefulSetWithClaims) and settings.workload.when_scaled == DELETE
        self.shares_pod_list = deletes_claims and self.syncs.make_controller(CLAIM_PROTECTION).shares_reads(bugs.release)
        self._unblocked = cache(self._select_unblocked)
        self._of_users = cache(self.list_user_operations)
        self._of_environment = cache(self.list_environment_operations)
        self._operations = cache(self._charge_all_operations)
        self._caches = cache(self.list_caches)
        self._sync_plans = cache(self.plan_sync)
        self._urgent_plans = cache(self.plan_urgent_syncs)
        self._awaited = cache(self.syncs.find_awaited)

    def create_initial_objects(self) -> Items:
        """Return the nodes and the workload, whose pods may run already."""
        workload = self.settings.workload
        items = Items()
        status = {"allocatable": CAPACITY, "conditions": READY}
        for request in workload.create(self.settings.replicas):
            items = self._set_up(items, request)
        for number in range(self.settings.nodes):
            metadata = workload.describe_node(number)
            items = self._set_up(items, create_object(NODES, f"node-{number}", "", metadata=metadata, status=status))
            # Admission taints a new node as not ready, until a controller has seen that it is. It may have been renumbered.
            (new,) = [node for node in select_collection(items, "nodes") if node.value["spec"].get("taints")]
            items = self._set_up(items, send("PATCH", NODES.path("", new.name), {"spec": {"taints": None}}))
        if quota := workload.given.quota:
            hard = {"pods": str(quota.pods)}
            items = self._set_up(items, create_object(RESOURCE_QUOTAS, quota.name, spec={"hard": hard}))
            counted = {"status": {"hard": hard, "used": {"pods": "0"}}}
            items = self._set_up(items, send("PATCH", f"{RESOURCE_QUOTAS.path(DEFAULT, quota.name)}/status", counted))
        if isinstance(workload, CronJob):
            items = self._before_faults.apply(items, compute_effect((), ((None, make_clock(1)),))).items
        is_spread = self._keeps_placements or OUTAGES in self.settings.allowed
        is_on_one_node = larger_sizes.COUNTED_PODS in self.settings.reductions and not is_spread
        while workload.is_running and (syncs := self.syncs.list_fresh(items)):
            # A small pod can get any node, but the first ones are spread evenly.
            sync = min(syncs, key=partial(_count_neighbours, items)) if workload.given.is_revised else syncs[0]
            if is_on_one_node:
                sync = next(iter(urgency.select_bindings(items, syncs, keeps_choice=False)), sync)
            items = self._before_faults.apply(items, sync.effect).items
        return items

    def _set_up(self, items: Items, request: Sent) -> Items:
        effect = self.syncs.send(items, intern_request(request.to_request()))
        if not effect.changed:  # The workload in a Run may have been edited.
            raise InvalidInput("given", None, f"the API server rejects it: {effect.exchanges[0].served.body.value['message']}")
        return self._before_faults.apply(items, effect).items

    def generate_moves(self, state: State) -> list[Move]:
        """Return all moves of a state, except for faults of the control plane and those of `list_backlog_moves`."""
        if state.left.delays or self.settings.fidelity.is_observed:
            plans = [plan for sync in self.list_enabled_syncs(state) for plan in self._sync_plans(state.left, sync)]
            moves = [move for plan in plans for move in self.follow(state, state, plan)]
        else:
            moves = self._list_atomic_syncs(state)
        for delay in state.delays:
            for plan in plan_delay_moves(delay, self.list_uses(state.items, delay, self._find_equal_pods(state))):
                moves += self.follow(state, replace(state, delays=end_delay(state.delays, plan)), plan)
        affordable, over_budget = self._operations(state.items, state.left)
        for plan, left in affordable:
            moves += self.follow(state, replace(state, left=left), plan)
        moves += over_budget
        return moves

    def list_urgent_moves(self, state: State) -> list[Move]:
        """Return the moves that a reduced search takes before any other (`urgency`)."""
        if not self.has_urgent_syncs:
            return []
        plans = self._urgent_plans(scopes.select_for_cluster(state.items), state.left, find_blocked(state.delays, None))
        return [move for plan in plans for move in self.follow(state, state, plan)]

    def plan_urgent_syncs(self, items: Items, left: Left, blocked: frozenset[Task | str]) -> tuple[Plan, ...]:
        """Return the plans of these moves, for the objects of `scopes.select_for_cluster`."""
        syncs = [sync for sync in self.syncs.list_for_cluster(items) if not is_blocked(sync.task, blocked)]
        if larger_sizes.COUNTED_PODS in self.settings.reductions:
            if bindings := urgency.select_bindings(items, syncs, keeps_choice=self._keeps_placements or left.outages > 0):
                return tuple([Plan(SYNC, sync.task, sync.effect, sync.awaited, is_in_all_caches=True) for sync in bindings])
        notices = urgency.select_notices(items, syncs) if larger_sizes.NOTICED_OUTAGES in self.settings.reductions else ()
        return tuple([plan for sync in notices for plan in self._sync_plans(left, sync)])

    def list_backlog_moves(self, state: State) -> list[Move]:
        """Return the moves that exist only while a cache has a backlog."""
        if not has_backlog(state.delays):
            return []
        moves = []
        for plan, delays in self._backlog_plans(scopes.select_for_workloads(state.items), state.delays):
            moves += self.follow(state, replace(state, delays=delays), plan)
        return moves

    def plan_backlog_moves(self, items: Items, delays: Delays) -> list[tuple[Plan, Delays]]:
        """Return the stale syncs after which a cache only advances, and the syncs in a backoff, each with the other delays."""
        plans = []
        for delay in delays:
            for sync, observed, later in self.expectations.generate_advances(items, delay):
                plan = Plan(STALE, *sync, delay.holder, ended=delay, kept=later, observed=observed)
                plans.append((plan, end_delay(delays, plan)))
        for task in dict.fromkeys([delay.task for delay in delays if delay.backlog]):
            if not is_blocked(task, find_blocked(delays, None)):
                plans += [(Plan(SYNC, *sync), delays) for sync in self.expectations.list_backoffs(items, task)]
        return plans

    def list_enabled_syncs(self, state: State) -> Sequence[Sync]:
        """Return the syncs that the current leaders and the kubelets can start with an up-to-date cache."""
        return [sync for sync, _ in self._list_unblocked(state)]

    def find_cover_key(self, state: State) -> Hashable:
        """Return all that matters in a state, except for the budgets of which more only allows more moves.

        That of delays is not among these, since a recovery may use it. Nor is that of faults if a restore is possible, since
        states omit more after the last one. Lost machines matter only to the next fault.
        """
        past = state.past
        if past.lost_machines and not state.left.faults:
            past = _forget_machines(past)
        faults = state.left.faults if BACKUP in self.settings.keepers else 0
        return state.items, state.delays, past, state.marks, state.left.delays, faults

    def _list_atomic_syncs(self, state: State) -> list[Move]:
        """Return the fresh syncs of a state in which no delay can begin. Most moves are such, so this skips `complete_move`."""
        moves = []
        for (task, effect, _), outcome in self._list_unblocked(state):
            delays = self.expectations.extend_backlogs(state.delays, effect, state.items)
            delays, renamings, beyond = self.carrier.carry(delays, effect, outcome)
            past = state.past
            if effect.successes or past.former:
                past = update_past(past, effect.successes, 0)
            after = State(outcome.items, delays, state.left, past, effect.breaches)
            moves.append(Move(SYNC, after, task, effect, renamings, CURRENT, None, None, None, beyond, outcome.removals))
        return moves

    def plan_sync(self, left: Left, sync: Sync) -> list[Plan]:
        """Return a fresh sync as a whole and, if a delay can begin, up to each of its writes."""
        plans = [Plan(SYNC, sync.task, sync.effect, sync.awaited)]
        parts = self._end_early(sync)
        if parts and self.settings.fidelity.has_whole_syncs and _ends_with_retried_status(sync):
            # Only a failed request could omit that write. So the sync pauses before it, even if no delay is left.
            parts.pop()
            if not left.delays:
                effect, rest = split_at_writes(sync.effect)[-1]
                plans.append(
                    Plan(BEGIN, sync.task, effect, begun=Delay(CURRENT, sync.task, "", self.postpone_requests(sync)[rest]))
                )
        plans += [Plan(SYNC, task, effect) for task, effect, _ in parts]
        if not left.delays or (not left.outages and self.is_prompt(sync)):
            return plans
        has_shortcuts = self.settings.has_shortcuts and self.choose_outcomes(left) is self._after_faults
        creates_promptly = has_shortcuts or larger_sizes.PROMPT_CREATIONS in self.settings.reductions
        requests = self.postpone_requests(sync)
        for effect, rest in split_at_writes(sync.effect):
            if not (creates_promptly and shortcuts.is_never_delayed(requests[rest][0])):
                plans.append(Plan(BEGIN, sync.task, effect, begun=Delay(CURRENT, sync.task, "", requests[rest])))
        return plans

    def is_prompt(self, sync: Sync) -> bool:
        """Whether a reduced search neither delays a sync nor withholds its response, once no node can be lost.

        A kubelet's single write names the version or the uid of its pod. So it either fails, or could as well come from a later
        sync. With late returns, so could a heartbeat, and the eviction of a pod whose name is not used again.
        """
        kind = sync.task.kind
        if kind == KUBELET and larger_sizes.PROMPT_KUBELETS in self.settings.reductions:
            return not sync.effect.successes and len(split_at_writes(sync.effect)) < 2
        is_about_node = kind == HEARTBEAT or (kind == EVICTION and bool(TOKEN.fullmatch(sync.task.name)))
        return is_about_node and larger_sizes.LATE_RETURNS in self.settings.reductions

    def _end_early(self, sync: Sync) -> list[Sync]:
        """Return a sync up to each of its writes but the last, if invariants must see the states between these.

        The next sync does the rest, as after a conflict. That of a CronJob would not: it takes its new Job for another's.
        """
        if not self.settings.fidelity.is_observed or sync.task.kind == "cronjobs":
            return []
        return [sync._replace(effect=effect) for effect, _ in split_at_writes(sync.effect)[1:]]

    def postpone_requests(self, sync: Sync) -> Items:
        """Return all requests of a sync for later delivery."""
        requests = tuple(map(states.postpone, sync.effect.exchanges))
        return batches.mark_batches(sync.task.kind, requests)

    def _list_unblocked(self, state: State) -> Sequence[tuple[Sync, Outcome]]:
        blocked = find_blocked(state.delays, state.past.idle)
        return self._unblocked(state.items, self.choose_outcomes(state.left), blocked, self._find_equal_pods(state))

    def _select_unblocked(
        self, items: Items, outcomes: Outcomes, blocked: frozenset[Task | str], equal: EqualPods
    ) -> list[tuple[Sync, Outcome]]:
        if not blocked:
            return [(sync, outcomes.apply(items, sync.effect)) for sync in self.syncs.list_fresh(items, equal)]
        enabled = self._unblocked(items, outcomes, frozenset(), equal)
        return [pair for pair in enabled if not is_blocked(pair[0].task, blocked)]

    def _find_equal_pods(self, state: State) -> EqualPods:
        return classes.split_classes(find_classes(state.named), state.delays) if self.has_classes else ()

    def choose_outcomes(self, left: Left) -> Outcomes:
        """Return what applies the effects of moves that leave these budgets."""
        return self._before_faults if left.faults else self._after_faults

    def follow(self, state: State, after: State, plan: Plan) -> list[Move]:
        """Return the move of a plan, and a variant of it for each cache or backup that can miss its changes.

        `after` is the provisional next state: it has paid for the plan, but still has the objects of `state`.
        """
        move = Move(
            plan.name,
            after,
            plan.task,
            plan.effect,
            (),
            plan.holder,
            plan.begun,
            plan.ended,
            plan.costs,
            fault=plan.fault,
            kept=plan.kept,
            observed=plan.observed,
        )
        moves = [self.complete_move(move)]
        if after.left.delays:
            for missing in self.list_missing(state, self._caches(scopes.select_for_workloads(state.items)), plan):
                moves.append(self.complete_move(replace(move, begun=self.fill_delay(state.items, missing))))
        return moves

    def complete_move(self, move: Move) -> Move:
        """Apply the effect of a move to its provisional `after`, and charge the budget for a delay that it starts."""
        state = move.after
        effect = move.effect
        past = state.past
        assert effect is not None
        left, delays, kept = begin_delay(state.left, move.kept, move.begun, state.delays)
        delays = self.expectations.extend_backlogs(delays, effect, state.items)
        outcome = self.choose_outcomes(left).apply(state.items, effect)
        delays, renamings, beyond = self.carrier.carry(delays, effect, outcome, kept, move.begun is not None)
        if effect.successes or past.former:
            past = update_past(past, effect.successes, left.delays)
        after = State(outcome.items, delays, left, past, effect.breaches)
        return replace(move, after=after, renamings=renamings, beyond=beyond, removals=outcome.removals)

    def list_caches(self, items: Items) -> Caches:
        """Return the caches that the controllers have for these objects."""
        tasks = [Task(item.collection, item.name) for item in items if item.collection in OWNERS]
        caches = [(task, collection) for task in tasks for collection in OWNERS[task.kind].collections]
        if self._has_garbage and tasks:
            caches.append((COLLECTOR_OF_OWNER, "pods"))
        if self.shares_pod_list:
            # A LIST for another claim of the namespace is as old as the cache. That matters only if both miss a binding.
            protections = [Task(CLAIM_PROTECTION, claim.name) for claim in select_collection(items, CLAIMS)]
            caches += [(task, "pods") for task in protections if not select_relevant(items, task, "pods")]
        return intern_tuple(caches)

    def list_missing(self, state: State, caches: Caches, plan: Plan) -> list[Delay]:
        """Return the caches and the backup that can keep the objects from before a move, still without these (`fill_delay`)."""
        if (awaited := plan.awaited) is None:
            return []
        holders = [CURRENT]
        if MANAGER in state.past.former and FENCING not in self.settings.fixes:
            holders.append(FORMER)
        if state.left.faults:
            holders += self.settings.keepers
        if _finishes_job(plan.effect):
            awaited |= {"jobs"}
        missing = []
        for task, collection in () if plan.is_in_all_caches else _select_affected(caches, plan.effect):
            for holder in holders:
                # With a fresh cache, only its own writes satisfy a controller's expectations. A holder has one delay per task.
                is_awaited = holder == plan.holder and task == plan.task and collection in awaited
                is_busy = any(delay.holder == holder and delay.task == task for delay in state.delays)
                # No API server responds to a LIST of the latest pods with older ones.
                is_consistent = holder == REPLICA and task.kind == CLAIM_PROTECTION
                if holder != BACKUP and not (is_awaited or is_busy or is_consistent):
                    missing.append(Delay(holder, task, collection, ()))
        if BACKUP in holders and plan.effect.exchanges and all(delay.holder != BACKUP for delay in state.delays):
            missing.append(Delay(BACKUP, A_USER, "", ()))
        return missing

    def fill_delay(self, items: Items, missing: Delay) -> Delay:
        """Return a cache or a backup with what it has of these objects."""
        holder, task, collection, *_ = missing
        copies = states.select_stored(items) if holder == BACKUP else self.syncs.select_cached(items, task, collection)
        return Delay(holder, task, collection, copies)

    def list_uses(self, items: Items, delay: Delay, equal: EqualPods) -> tuple[Sync, ...]:
        """Return what a delay can do to these objects: the arrival of a request, or the syncs on its stale cache."""
        holder, task, collection, copies, _ = delay
        if delay.is_in_flight:
            effects = [self.syncs.send(items, request) for request in batches.list_next_requests(copies)]
            return tuple([Sync(task, effect, self._awaited(task.kind)) for effect in effects])
        syncs = self.syncs.list_stale(items, task, collection, copies, equal) if holder in (CURRENT, FORMER) else ()
        return *syncs, *[part for sync in syncs for part in self._end_early(sync)]

    def _charge_all_operations(self, items: Items, left: Left) -> tuple[tuple[tuple[Plan, Left], ...], tuple[Move, ...]]:
        operations = self._of_users(scopes.select_for_workloads(items)) + self._of_environment(select_environment(items))
        return intern_value(self.charge_operations(operations, left))

    def charge_operations(self, operations: Operations, left: Left) -> tuple[tuple[tuple[Plan, Left], ...], tuple[Move, ...]]:
        """Return the affordable operations, each with the budgets after it, and dropped moves for the others."""
        affordable = []
        over_budget = []
        for name, budget, effect in operations:
            costs = budget
            if budget == OUTAGES and self.settings.has_node_faults and not left.outages:
                costs = FAULTS
            plan = Plan(name, A_USER, effect, frozenset(), costs=costs, fault=_OPERATION_FAULTS.get(name))
            if costs is None or costs == UPDATES:
                affordable.append((plan, left))
            elif getattr(left, costs):
                affordable.append((plan, spend_budget(left, costs)))
            else:
                over_budget.append(make_dropped_move(name, costs, plan.fault))
        if not left.delays:
            over_budget.append(make_dropped_move(BEGIN, DELAYS))
        return tuple(affordable), tuple(over_budget)

    def list_user_operations(self, items: Items) -> Operations:
        """Return what users can do, for the objects that concern the workload controllers."""
        operations: list[tuple[str, str | None, Effect]] = []
        for name, costs, request in self.settings.workload.operate(items, self.settings.replicas):
            if costs == UPDATES or costs in self.settings.allowed:
                effect = self.syncs.send(items, request)
                if effect.changed:  # A budget may refuse an eviction.
                    operations.append((name, costs, effect))
        return tuple(operations)

    def list_environment_operations(self, items: Items) -> Operations:
        """Return what the clock and the network of the nodes can do, for the objects of `select_environment`."""
        operations: list[tuple[str, str | None, Effect]] = []
        clock = next(iter(select_collection(items, CLOCKS)), None)
        times = 1 if self.settings.workload.given.activity == DELETION else SCHEDULED_TIMES
        if clock is not None and clock.value["minutes"] < times and not self._awaits_deadline(items):
            operations.append((TICK, UPDATES, compute_effect((), ((clock, make_clock(clock.value["minutes"] + 1)),))))
        if OUTAGES not in self.settings.allowed and not self.settings.has_node_faults:
            return tuple(operations)
        for node in select_collection(items, "nodes"):
            outage = _make_outage(node.name)
            if outage in items:
                operations.append((RECONNECT, None, compute_effect((), ((outage, None),))))
            else:
                operations.append((DISCONNECT, OUTAGES, compute_effect((), ((None, outage),))))
        return tuple(operations)

    def _awaits_deadline(self, items: Items) -> bool:
        """Whether a Job must end before the next scheduled time. Its deadline cannot stop a pod on an unreachable node."""
        if DEADLINE not in self.settings.workload.given.job or select_collection(items, OUTAGES):
            return False
        return not any(map(_has_kept_deadline, items))


def _count_neighbours(items: Items, sync: Sync) -> int:
    """Return how many pods are already on the node to which a sync binds one."""
    if sync.task.kind != SCHEDULER:
        return 0
    return sum(pod.node == sync.task.node for pod in select_collection(items, "pods"))


def plan_delay_moves(delay: Delay, uses: Sequence[Sync]) -> list[Plan]:
    """Return the moves that use a delay in these ways, or end it."""
    holder, task, collection, copies, _ = delay
    is_in_flight = delay.is_in_flight
    plans = []
    for _, effect, awaited in uses:
        if is_in_flight:
            (exchange,) = effect.exchanges
            requests = batches.remove_request(copies, exchange.request, has_failed=exchange.served.code >= 400)
            rest = Delay(holder, task, collection, requests) if requests else None
            plans.append(Plan(ARRIVE, task, effect, awaited, holder, ended=delay, kept=rest))
        else:
            # A delay is good for one sync, unless the controller fails to wait for its own writes.
            is_repeatable = collection in effect.collections and collection not in awaited
            plans.append(Plan(STALE, task, effect, awaited, holder, ended=delay, is_repeatable=is_repeatable))
    if holder == FORMER or not is_in_flight:
        plans.append(Plan(EXIT if is_in_flight else CATCH_UP, task, NO_EFFECT, None, holder, ended=delay))
    return plans


def outdates_pod_list(move: Move) -> bool:
    """Whether the protection of a claim misses a move, in its cache of pods and in its LIST of them."""
    return move.begun is not None and move.begun.task.kind == CLAIM_PROTECTION and not move.begun.is_in_flight


def select_environment(items: Items) -> Items:
    """Return the clock, the nodes, their outages, and the finished Jobs for which the clock has waited."""
    return tuple([item for item in items if item.collection in (CLOCKS, "nodes", OUTAGES) or _has_kept_deadline(item)])


@cache
def _has_kept_deadline(item: Item) -> bool:
    return item.collection == "jobs" and DEADLINE in item.value["spec"] and is_finished(item.value)


@cache
def _make_outage(node: str) -> Item:
    return Item.intern({"kind": "Outage", "metadata": {"name": node}})


@cache
def split_at_writes(effect: Effect) -> list[tuple[Effect, slice]]:
    """Return for each write of a sync the effect of the requests before it, and the positions from there to the last write."""
    writes = [number for number, exchange in enumerate(effect.exchanges) if exchange.has_changed]
    return [(compute_effect(effect.exchanges[:at], effect.outside), slice(at, writes[-1] + 1)) for at in writes]


def _ends_with_retried_status(sync: Sync) -> bool:
    """Whether the last write of a sync is that of a status which its controller would repeat after a conflict."""
    written = [exchange.served.after for exchange in sync.effect.exchanges if exchange.has_changed][-1]
    return sync.task.kind in ("statefulsets", "daemonsets") and written is not None and written.collection == sync.task.kind


@cache
def _finishes_job(effect: Effect) -> bool:
    """Whether a controller has finished a Job. It skips that Job until it observes the write (finishedJobExpectations)."""
    written = [exchange.served.after for exchange in effect.exchanges if exchange.has_changed and exchange.served.code < 400]
    return any(item is not None and item.collection == "jobs" and is_finished(item.value) for item in written)


@cache
def find_blocked(delays: Delays, idle: Task | None) -> frozenset[Task | str]:
    """Return the tasks, and the whole kinds of task, that have no fresh sync while the leaders have these delays."""
    blocked: set[Task | str] = {idle} if idle else set()
    for delay in delays:
        if delay.holder != CURRENT:
            continue
        if delay.task.kind == SCHEDULER:
            blocked.add(SCHEDULER)  # The scheduler works on one pod at a time.
        elif delay.task.kind in COLLECTORS and not delay.is_in_flight:
            blocked.update(COLLECTORS)  # All keys of the garbage collector share one graph of owners.
        else:
            blocked.add(delay.task)
    return intern_value(frozenset(blocked))


def is_blocked(task: Task, blocked: Container[Hashable]) -> bool:
    """Whether a task or its kind is in a result of `find_blocked`."""
    return task in blocked or task.kind in blocked


def begin_delay(left: Left, kept: Delay | None, begun: Delay | None, delays: Delays) -> tuple[Left, Delays, Delay | None]:
    """Return the budgets once a delay has begun, the delays that the move's writes outdate, and the one that they do not."""
    if begun is None:
        return left, delays, kept
    if begun.is_in_flight:
        # Without a budget, this is the pause of `plan_sync` before a status, which is free.
        return spend_budget(left, DELAYS) if left.delays else left, delays, begun
    return spend_budget(left, DELAYS), (*delays, begun), kept


def end_delay(delays: Delays, plan: Plan) -> Delays:
    """Return the delays that remain after a plan has used one."""
    if plan.is_repeatable:
        return delays
    position = delays.index(plan.ended)
    return delays[:position] + delays[position + 1 :]


@cache
def make_dropped_move(name: str, bound: str, fault: str | None = None) -> Move:
    """Return a move that is beyond a bound, and so leads to no state."""
    return Move(name, State((), (), Left(0, 0, 0, 0, 0)), beyond=bound, fault=fault)


@cache
def spend_budget(left: Left, budget: str) -> Left:
    """Return the budgets with one of them decremented."""
    return left._replace(**{budget: getattr(left, budget) - 1})


@cache
def update_past(past: Past, successes: int, delays_left: int) -> Past:
    """Count containers that have succeeded. The kinds of the former leaders are forgotten once they can start no delay."""
    if past.former and not delays_left:
        past = past._replace(former=("leader",))
    return past._replace(successes=past.successes + successes)


@cache
def _forget_machines(past: Past) -> Past:
    return past._replace(lost_machines=0)


@cache
def _select_affected(caches: Caches, effect: Effect) -> Caches:
    """Return the caches that can miss an effect."""
    changes = [(exchange.before, exchange.served.after) for exchange in effect.exchanges if exchange.has_changed]
    changed = tuple([version for change in (*changes, *effect.outside) for version in change if version])
    return tuple([(task, collection) for task, collection in caches if select_relevant(changed, task, collection)])
