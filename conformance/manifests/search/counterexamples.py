"""Turns a path that the search has found into a readable counterexample, and replays stored counterexamples.

The search knows states only up to symmetry, so a pod or node has no stable identity along its path. `build_counterexample`
therefore takes the path again from the start, with fixed names, and at each step picks a move whose result is equivalent to
the next state of the path. `walk` does the same for the step keys in a Run file, so that `kubeproof replay` can confirm a
violation without a search, and `imitate` for the steps that an equal workload has taken.
"""

from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from kubeproof.conformance.manifests.model.cluster.workloads import Workload
from kubeproof.conformance.manifests.model.detail import LATE_JOBS, STALE_BUDGETS, Detail
from kubeproof.conformance.manifests.model.events import parse_event
from kubeproof.conformance.manifests.model.state import Move, OpenSyncs, State
from kubeproof.conformance.manifests.model.steps.overtaking import find_overtaken, name_timed_step, peek_moves
from kubeproof.conformance.manifests.model.steps.skipping import CONFLICTING, advance_syncs, skips_status
from kubeproof.conformance.manifests.model.world.traits import ALL
from kubeproof.conformance.manifests.model.world.world import Cluster, Scope, World
from kubeproof.conformance.manifests.outcomes import Counterexample, Overtaking, Step, Target, Violation, Write, get_target
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.review.traffic import HAZARDS, find_counterexamples
from kubeproof.conformance.manifests.review.wiring import WIRING, build_counterexamples, check_wiring
from kubeproof.conformance.manifests.search.narration import Narration
from kubeproof.conformance.manifests.search.search import LIVELOCK, Path, Search
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.invariants.static import evaluate
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref


class Diverged(Exception):
    """A recorded step is not possible."""

    def __init__(self, index: int, key: str) -> None:
        super().__init__(index, key)
        self.index = index
        self.key = key

    def __str__(self) -> str:
        return f"step {self.index + 1} ({self.key}) is not possible"


def build_counterexample(search: Search, event: str, target: Target, path: Path) -> Counterexample:
    """Return the counterexample for a path that a search has found. It has all nodes, even if the search has omitted some."""
    world = search.world
    is_order_told = _is_order_told(world.scope, target)
    run = _Replay(search, event, notes_overtakings=is_order_told)
    run.follow_path(path)
    if world.topology.omitted:
        keys = [step.key for step in run.steps]
        whole = World(world.scope, world.effort, world.crowding.mode, world.reductions, world.topology.depth)
        run = _Replay(Search(whole), event, notes_overtakings=is_order_told)
        run.follow_keys(keys, world.topology.number)
        while run.stage + 1 < len(path):
            run.start_next_stage()
    # For a livelock, keep going until a state repeats, so that the counterexample contains the loop.
    while target == LIVELOCK and run.find_loop() is None:
        run.take(next(run.generate_moves()))
    found = run.conclude(target)
    assert found is not None
    return found


def _is_order_told(scope: Scope, target: Target) -> bool:
    """Whether a violation is worth a search for an ordinary order. A built-in one in a plain event mostly has such an order."""
    if target == LIVELOCK:
        return False
    return scope.traits.has_races or scope.detail is not None or target[0] in scope.inventory.problem.accepted_if_slow


def _list_kept_fields(scope: Scope) -> tuple[str, ...]:
    if scope.detail:
        return tuple(sorted(scope.detail.fields))
    is_kept = {LATE_JOBS: scope.has_late_jobs, STALE_BUDGETS: scope.has_stale_budgets}
    return tuple(filter(is_kept.get, is_kept))


def walk(
    problem: Problem,
    event: str,
    group: Sequence[Ref],
    keys: Sequence[str],
    name: str,
    subject: Ref | None,
    limits: Limits | None = None,
    detail: Sequence[str] | None = (),
) -> Counterexample | None:
    """Replay recorded steps, without a search and with fixed names. Return None if the named property does not fail then.

    `detail` is that of the counterexample. It is None for a Run from the time when all properties shared one search.
    Raises Diverged, InvalidInput and LimitReached.
    """
    if not group and not keys:
        offences = [offence for invariant in problem.invariants for offence in evaluate(invariant, problem.objects)]
        fitting = [offence for offence in offences if get_target(offence)[:2] == (name, subject)]
        return Counterexample.from_violation(event, fitting[0]) if fitting else None
    cluster = Cluster(problem)
    members = {Ref(*ref) for ref in group}
    if name in HAZARDS and not keys:
        hazards = find_counterexamples(cluster.inventory, event, name)
        return next((hazard for hazard in hazards if hazard.subject == subject), None)
    if name in WIRING and not keys:
        checks = [check for check in check_wiring(cluster.inventory) if (check.property, check.subject) == (name, subject)]
        return next(build_counterexamples(cluster.inventory, event, checks), None)
    workloads = [workload for workload in cluster.inventory.workloads if workload.ref in members]
    if not workloads or len(workloads) < len(members):
        raise InvalidInput("group", None, "expected workloads that are among the objects")
    run = _start_replay(_rebuild_scope(cluster, workloads, event, name, detail), limits or Limits())
    run.follow_keys(keys)
    return run.finish(name, subject and Ref(*subject))


def imitate(example: Counterexample, cluster: Cluster, names: Mapping[Ref, Ref], limits: Limits) -> Counterexample | None:
    """Take the steps of a counterexample with the twin that has other `names`. Return None unless they end in the same violation.

    Raises LimitReached.
    """
    own = repeat_effects(example, cluster, names, limits)
    if own is None or own.identity.code != example.identity.code:
        return None
    return replace(own, overtakings=example.overtakings, needs_delay=example.needs_delay, conflict=example.conflict)


def repeat_effects(example: Counterexample, cluster: Cluster, names: Mapping[Ref, Ref], limits: Limits) -> Counterexample | None:
    """Take steps with the effects of a counterexample's. Return None unless its property then fails. Raises LimitReached."""
    group = [names[ref] for ref in example.group]
    workloads = [workload for workload in cluster.inventory.workloads if workload.ref in group]
    name, subject, *code = get_target(example.violation)
    run = _start_replay(_rebuild_scope(cluster, workloads, example.event, name, example.detail), limits)
    counterparts: dict[Ref, Ref] = {}
    for step in example.steps:
        while run.can_start_next_stage():
            run.start_next_stage()
        for move in run.generate_moves(step.actor):
            if (paired := _pair_targets(step.writes, run.narration.list_writes(move), counterparts)) is not None:
                counterparts = paired
                run.take(move)
                break
        else:
            return None
    return run.finish(name, subject and names[subject], *code)


def _pair_targets(writes: Sequence[Write], others: Sequence[Write], known: Mapping[Ref, Ref]) -> dict[Ref, Ref] | None:
    """Return the counterpart of each object that has been written, or None unless the others do the same to the counterparts."""
    if [*_list_effects(writes)] != [*_list_effects(others)]:
        return None
    paired = dict(known)
    for write, other in zip(writes, others, strict=True):
        if paired.setdefault(write.target, other.target) != other.target:
            return None
    return paired if len({*paired.values()}) == len(paired) else None


def _list_effects(writes: Iterable[Write]) -> Iterator[object]:
    """Yield what each write does, without the names of the user's objects. Nodes and zones are the same for twins."""
    for write in writes:
        target = write.target.kind if write.target.namespace else write.target
        place = write.detail if write.verb == "provision" else write.node
        yield write.verb, target, place, write.before, write.after


def _start_replay(scope: Scope, limits: Limits) -> _Replay:
    return _Replay(Search(World(scope, Effort(limits), reductions=ALL._replace(symmetry=False, order=False))), scope.event)


def _rebuild_scope(cluster: Cluster, workloads: Sequence[Workload], event: str, name: str, fields: Sequence[str] | None) -> Scope:
    invariants = cluster.list_invariants(workloads, parse_event(event))
    if fields is None:
        return Scope(cluster, workloads, event, invariants)
    for invariant in invariants:
        if invariant.name == name:
            return Scope(cluster, workloads, event, [invariant], Detail(frozenset(fields), not invariant.is_eventual))
    return Scope(cluster, workloads, event, has_stale_budgets=STALE_BUDGETS in fields, has_late_jobs=LATE_JOBS in fields)


def _find_symmetry(world: World) -> Callable[[State], State]:
    """Return a function that is equal for symmetric states, even if their world tells all nodes apart, as that of a Run does."""
    if world.reductions.symmetry:  # The bound below would tell apart capacities that its search has shown not to matter.
        return world.topology.canonicalize
    most_pods = world.traits.peak + world.terminating_max
    symmetric = World(world.scope, world.effort, depth=most_pods + 1).topology
    order = [world.topology.number[name] for name in symmetric.names]
    return lambda state: symmetric.canonicalize(state._replace(nodes=tuple([state.nodes[node] for node in order])))


class _Replay:
    """Takes moves from the initial state on, and records them as steps with fixed names."""

    def __init__(self, search: Search, event: str, *, notes_overtakings: bool = False) -> None:
        self._search = search
        self._notes_overtakings = notes_overtakings
        self._overtakings: dict[str, Overtaking] = {}
        self._skips: dict[str, Overtaking] = {}
        self._open_syncs: OpenSyncs = ()
        self._conflict: int | None = None
        self._burst = ""
        self._overtaken_by_burst: set[str] = set()
        self._event = event
        self.stage = 0
        self.narration = Narration(search.world, search.first, search.first_pods)
        self._start = self.narration.describe_placement()
        self.steps: list[Step] = []
        self._states: list[State] = [search.first]

    def generate_moves(self, actor: str = "") -> Iterator[Move]:
        """Return the moves that are possible now, of one actor or of all."""
        sources = self._search.moves[self.stage].list_sources(self.narration.state)
        return (move for _, source in sources for move in source if actor in ("", move.actor))

    def take(self, move: Move) -> None:
        """Take a move."""
        if self._notes_overtakings and self.stage:
            self._note_overtakings(move)
            self._note_skipped_status(move)
        self.steps.append(self.narration.take(self._search.stages[self.stage].name, move))
        self._states.append(move.state)

    def follow_path(self, path: Path) -> None:
        """Take the steps of a path that the search has found."""
        canonical = self._search.world.topology.canonicalize
        for stage, states in enumerate(path):
            if stage:
                self.start_next_stage()
            for wanted in states[1:]:
                if isinstance(wanted, Move):
                    self.take(wanted)
                else:
                    self.take(next(move for move in self.generate_moves() if canonical(move.state) == wanted))

    def follow_keys(self, keys: Sequence[str], nodes: Container[str] | None = None) -> None:
        """Take the steps with some keys, which may be those of a topology with only some `nodes`. Raises Diverged."""
        for index, key in enumerate(keys):
            while self.can_start_next_stage():
                self.start_next_stage()
            moves = self.generate_moves(key.split(" ")[0])
            move = next((move for move in moves if self.narration.has_key(move, key, nodes)), None)
            if move is None:
                raise Diverged(index, key)
            self.take(move)

    def can_start_next_stage(self) -> bool:
        """Whether this stage has converged, and another one follows."""
        return self.stage + 1 < len(self._search.stages) and self._has_converged()

    def start_next_stage(self) -> None:
        """Start the next stage."""
        self.stage += 1
        self._open_syncs = ()
        self.narration.state = self._states[-1] = self._search.judge.start_stage(
            self.narration.state, self._search.stages[self.stage]
        )

    def find_loop(self) -> int | None:
        """Return the number of steps after which the current state first occurred, or None if it is new."""
        first = self._states.index(self._states[-1])
        return first if first < len(self.steps) else None

    def finish(self, name: str, subject: Ref | None, code: str = "") -> Counterexample | None:
        """Return the counterexample if a property fails now, or at the start of a later stage. Prefer one with this `code`."""
        target: Target = (name, subject, code) if code else (name, subject)
        if name == LIVELOCK[0]:
            target = LIVELOCK
        while (found := self.conclude(target)) is None and self.can_start_next_stage():
            self.start_next_stage()
        return found

    def conclude(self, target: Target) -> Counterexample | None:
        """Return the counterexample if the property fails in the current state, and None otherwise."""
        world = self._search.world
        state = self.narration.state
        loop = None
        if target == LIVELOCK:
            loop = self.find_loop()
            if loop is None or self._can_converge():
                return None
            workloads = self._list_looping(loop)
            message = f"pods of {workloads[0]} are created and deleted for ever"
            violation: Violation | None = Finding(LIVELOCK[0], message, objects=workloads[:1])
        else:
            workloads = self._list_concerned(target[1])
            found = self._search.find_violations(self.stage, state, is_at_rest=self._has_converged())
            # A Run has no code of an offence, and an old one not even the offender.
            fitting = [failed for failed in found if failed.property == target[0] and target[1] in (None, *failed.objects[:1])]
            violation = max(fitting, key=lambda failed: get_target(failed) == target, default=None)
        if violation is None:
            return None
        reconciling = self._search.reconciling
        group = tuple([workload.ref for workload in world.group.workloads])
        obstacles = dict.fromkeys(self.narration.list_obstacles(reconciling, workloads or group))
        violation = violation._replace(evidence=tuple(obstacles))
        causes = self._search.judge.list_causes(state, self._search.stages[self.stage], violation, workloads)
        return Counterexample(
            self._event,
            violation,
            workloads,
            group,
            self._start,
            tuple(self.steps),
            (*self.narration.list_blocked(reconciling), *self._search.moves[self.stage].list_rejected(state)),
            loop,
            digests=tuple(sorted(world.templates.digests.items())),
            causes=tuple(dict.fromkeys(causes)),
            detail=_list_kept_fields(world.scope),
            overtakings=tuple(sorted((self._overtakings | self._skips).values())),
            conflict=self._conflict,
            webhooks=tuple(
                [(ref, name) for ref, name, service in world.group.webhooks if world.endpoints.is_down(state, service)]
            ),
        )

    def _note_overtakings(self, move: Move) -> None:
        world = self._search.world
        kind = name_timed_step(world, move)
        if not kind:
            self._overtaken_by_burst = set()
        elif kind != self._burst:
            enabled, _ = peek_moves(self._search.moves[self.stage].list_sources(self.narration.state))
            self._overtaken_by_burst = find_overtaken(world, move, enabled, self._burst)
        self._burst = kind
        for component in self._overtaken_by_burst:
            self._overtakings[component] = Overtaking(component, len(self.steps))

    def _note_skipped_status(self, move: Move) -> None:
        if skips_status(self._open_syncs, move):
            if move.actor == CONFLICTING:
                self._conflict = len(self.steps)
            else:
                self._skips[move.actor] = Overtaking(move.actor, len(self.steps), skips_status=True)
        self._open_syncs = advance_syncs(self._open_syncs, move)

    def _has_converged(self) -> bool:
        return next(self.generate_moves(), None) is None

    def _can_converge(self) -> bool:
        """Whether a breadth-first search from here reaches a state without moves."""
        canonical = _find_symmetry(self._search.world)
        states = [self.narration.state]
        visited = {canonical(self.narration.state)}
        for state in states:
            moves = self._search.moves[self.stage].list_necessary(state)
            if not moves:
                return True
            new = {canonical(move.state): move.state for move in moves}
            states += [successor for key, successor in new.items() if key not in visited]
            visited.update(new)
        return False

    def _list_looping(self, loop: int) -> tuple[Ref, ...]:
        """Return the workloads whose pods are written in a loop."""
        steps = self.steps[loop:]
        names = {write.target.name for step in steps for write in step.writes if write.target.kind == "Pod"}
        workloads = [*dict.fromkeys([pod.workload for step in steps for pod in step.placement.pods if pod.name in names])]
        return tuple(workloads or [self._search.world.group.workloads[0].ref])

    def _list_concerned(self, subject: Ref | None) -> tuple[Ref, ...]:
        """Return the workloads whose pods the violation of a workload, a Service, a budget or an invariant concerns."""
        world = self._search.world
        if subject and any(workload.ref == subject for workload in world.group.workloads):
            return (subject,)
        services = [make_ref(service) for service in world.group.services]
        budgets = [make_ref(budget) for budget in world.group.budgets]
        concerned = {
            template.workload
            for template in world.templates.all
            if subject in (None, *[services[index] for index in (*template.services, *template.former_services)])
            or subject in [budgets[index] for index in (*template.budgets, *template.former_budgets)]
        }
        own = [workload for number, workload in enumerate(world.group.workloads) if number in concerned and not workload.is_load]
        return tuple([workload.ref for workload in own])
