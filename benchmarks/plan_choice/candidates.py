"""Runs plans on the reference, in this process and on a virtual clock, and measures what each covers."""

import json
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import cache, partial
from http import HTTPStatus
from itertools import product
from pathlib import Path
from random import Random
from typing import Any, NamedTuple
from unittest.mock import patch

import msgspec

from benchmarks.plan_choice.coverage import ASSERTION, CLAUSE, FEATURE, SITUATION, Candidate, Goal, Period
from benchmarks.plan_choice.dependents import Passage, State
from benchmarks.plan_choice.mistakes import Examiner
from benchmarks.plan_choice.situations import list_situations
from kubeproof.conformance.conform.cluster.api import KINDS
from kubeproof.conformance.conform.cluster.checker.rests import CONVERGED_RULES
from kubeproof.conformance.conform.cluster.checker.results import CHECKER
from kubeproof.conformance.conform.cluster.comparison import reference
from kubeproof.conformance.conform.cluster.comparison.controllers import SUBJECTS
from kubeproof.conformance.conform.cluster.comparison.pending import compare_pending
from kubeproof.conformance.conform.cluster.isolation import find_obstacle
from kubeproof.conformance.conform.cluster.plans import Case
from kubeproof.conformance.conform.cluster.survey import load_probes
from kubeproof.conformance.conform.cluster.trace.completion import Fields
from kubeproof.conformance.conform.generated.grammar import Family, load_families, read_grammar
from kubeproof.conformance.conform.generated.moves import MoveChooser
from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster, Snapshot
from kubeproof.conformance.operators.harness.control_plane.rules import ESTABLISHED_BY
from kubeproof.conformance.operators.harness.control_plane.steps import NotPossible, list_requests
from kubeproof.conformance.operators.harness.inputs import Operator, Step
from kubeproof.conformance.operators.plan import format_step
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, is_deleted
from kubeproof.conformance.systems.kubernetes.objects.states import Unrecorded
from kubeproof.conformance.systems.kubernetes.objects.writes import WORKLOADS
from kubeproof.conformance.systems.kubernetes.rules.rule import Check, Mismatch
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client import workers
from kubeproof.impl.control_plane.names import ACCOUNTS
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.node.stand_in import Rule
from kubeproof.impl.release import SUPPORTED
from kubeproof.impl.scheduler import scheduler
from kubeproof.impl.scheduler.framework import schedule
from tools.corpus.branches import Branches

RELEASE = SUPPORTED[0]
"""The oldest release has most of the known bugs. A plan that meets one would wait for the whole patience."""
FAMILIES = Path(__file__).with_name("families.yaml")
KINDS_BY_PLURAL = {kind.plural: name for name, kind in KINDS.items()}
REST = "rest"
RESTS = 14
"""The length of a candidate. The test checks its whole trace at each rest, so longer ones cost more for each step."""
DRAWS = 4
"""How often a move is drawn before it is taken not to apply."""
TICK_S = 1.1
TICKS_MAX = 6
SANDBOX_COST = 5.0
REQUEST_COST = 0.1
WRITE_COST = 0.03
SECOND_COST = 0.7
"""What the test spends on a sandbox, on a request, on checking a write and on waiting, if a rest costs 1."""


class Source(NamedTuple):
    """A family of candidates, with the first line of their files."""

    title: str
    family: Family


def load_sources() -> list[Source]:
    """Return the families of families.yaml. Each is `like` one of `conform --generate`, except for the fields that it has."""
    grammar = read_grammar(FAMILIES)
    sources = []
    for name, given in grammar["families"].items():
        base = msgspec.structs.asdict(load_families()[given["like"]])
        own = {key: value for key, value in given.items() if key not in ("like", "title")}
        parts = base["parts"] | grammar["parts"] | given.get("parts", {})
        sources.append(Source(given["title"], msgspec.convert(base | own | {"name": name, "parts": parts}, Family)))
    return sources


def draw_candidate(source: Source, seed: str, branches: Branches, examiner: Examiner) -> Candidate:
    """Draw a plan while it runs. It ends before a step after which the reference itself breaks a rule, or takes long."""
    family = source.family
    random = Random(f"{seed} {family.name}")
    nodes = random.choice(family.nodes)
    chooser = MoveChooser(family, random.getrandbits(32), RESTS, lambda step: not find_obstacle(step))
    with _start_run(nodes, (), branches, examiner) as run:
        for move in (*family.first, *random.choices([*family.moves], [*family.moves.values()], k=10 * RESTS)):
            for part in (*_expand(move, family), REST):
                if part == REST:
                    run.rest()
                elif step := next(filter(None, (chooser.try_move(part, run.cluster) for _ in range(DRAWS))), None):
                    run.take(step)
            if len(run.periods) >= RESTS or run.sound is not None:
                break
    periods = run.periods[: run.sound]
    steps = [step._replace(is_optional=step.verb != "wait") for step in run.steps[: sum(period.steps for period in periods)]]
    document = {"replaces": [*family.replaces], "nodes": nodes, "steps": [*map(format_step, steps)]}
    return Candidate(family.name, periods, source.title, document)


def _expand(move: str, family: Family) -> list[str]:
    """Return the moves for which one stands. A part that is a list is a batch of them."""
    part = family.parts.get(move)
    return [inner for each in part for inner in _expand(each, family)] if isinstance(part, list) else [move]


def measure_written(case: Case, branches: Branches, examiner: Examiner) -> Candidate:
    """Run a written plan. Only such a plan can stand for a feature, since it needs little else of a cluster."""
    with _start_run(case.plan.nodes, case.plan.images, branches, examiner) as run:
        for step in case.steps:
            run.take(step)
            if step.rests:
                run.rest()
        run.rest()
    places = ["simulated nodes"] if case.needs_own_nodes else ["simulated nodes", "--cluster-nodes"]
    goals = [Goal(FEATURE, feature, place) for feature, place in product(case.features, places)]
    goals += [Goal(ASSERTION, case.name, invariant.name) for invariant in case.plan.invariants]
    return Candidate(case.name, [*run.periods, Period(0, 0, goals)])


@cache
def _prepare(nodes: int) -> tuple[Operator, Snapshot]:
    operator = Operator((), (), (), nodes=nodes, needs=(*load_probes(),), named_release=RELEASE)
    cluster = Cluster(operator, Snapshot(), DEFAULT.root_ca)
    cluster.components.converge(syncs=True)
    return operator, cluster.take_snapshot()


@contextmanager
def _start_run(nodes: int, images: tuple[Rule, ...], branches: Branches, examiner: Examiner) -> Iterator[_Run]:
    operator, snapshot = _prepare(nodes)
    cluster = Cluster(operator._replace(images=images), snapshot, DEFAULT.root_ca)
    cluster.rules.monitor.checker = CHECKER
    work = workers._Worker._step
    handle = cluster.handler.handle
    refused: list[Object] = []

    def handle_and_note(request: Request) -> Any:
        number, response = handle(request)
        if request.method == "POST" and response.code == HTTPStatus.FORBIDDEN:
            refused.append(json.loads(request.body) | {"kind": KINDS_BY_PLURAL.get(request.path.rpartition("/")[2])})
        return number, response

    def examine_and_work(worker: Any, key: Hashable, now: float, user_agent: str) -> Any:
        if worker.controller.name in ACCOUNTS.values():  # The kubelets have workers, too.
            examiner.examine_sync(worker.controller, worker._workers.view, worker._memory.get(key), key, now)
        return work(worker, key, now, user_agent)

    def examine_and_schedule(profile: Any, pod: Any, snapshot: Any, *others: Any) -> Any:
        examiner.examine_cycle(pod, snapshot)
        return schedule(profile, pod, snapshot, *others)

    with patch.object(cluster.wall, "read", lambda: cluster.now):
        cluster.components.converge(syncs=True)
        cluster.note_settled()
        with (
            patch.object(workers._Worker, "_step", examine_and_work),
            patch.object(scheduler, "schedule", examine_and_schedule),
            patch.object(cluster.handler, "handle", handle_and_note),
        ):
            yield _Run(cluster, refused, branches, examiner)


class _Run:
    """One plan on one cluster. If the reference has not passed all its `periods`, only so many are `sound`."""

    def __init__(self, cluster: Cluster, refused: list[Object], branches: Branches, examiner: Examiner) -> None:
        self.cluster = cluster
        self.steps: list[Step] = []
        self.periods: list[Period] = []
        self.sound: int | None = None
        self._refused = refused
        self._deleted: list[Object] = []
        self._branches = branches
        self._examiner = examiner
        self._earlier: set[Goal] = set()
        self._rested_at = 0
        self._state = self._read_state()
        self._writes = len(cluster.writes)
        self._cost = SANDBOX_COST
        branches.taken.clear()
        examiner.start_plan()

    def take(self, step: Step) -> None:
        """Send the requests of a step."""
        cluster = self.cluster
        is_hasty = len(self.steps) > self._rested_at
        self.steps.append(step._replace(rests=False))
        if step.verb == "wait":
            self._cost += SECOND_COST * step.value["seconds"]
            until = cluster.now + step.value["seconds"]
            cluster.components.converge(lambda: cluster.now < until and self._tick(), syncs=True)
            return
        self._cost += REQUEST_COST
        pods = [value for key, value in cluster.objects.items() if key.resource == "pods"]
        first = len(cluster.writes)
        with suppress(NotPossible):
            for request in list_requests(step, cluster):
                cluster.read(request)
        former = cluster.writes[first].old if len(cluster.writes) > first else None
        if former and step.verb in ("delete", "evict", "lose-pod"):
            self._deleted.append(former)
        self._examiner.note_step(step, former, pods, is_hasty=is_hasty)

    def rest(self) -> None:
        """Let the cluster converge, and end the period if it has a step."""
        if len(self.steps) == self._rested_at:
            return
        ticks = self._converge()
        if self.sound is None and (ticks is None or self.cluster.rules.findings):
            self.sound = len(self.periods)
        self.cluster.note_settled()
        places = [self._branches.names[branch] for branch in self._branches.taken]
        covered = self._examiner.covered | {Goal(CLAUSE, "rules", place) for place in places if "/rules/" in place}
        before, self._state = self._state, self._read_state()
        situations = list_situations(Passage(before, self._state, self._deleted, self._refused))
        covered |= {Goal(SITUATION, "cluster", each) for each in situations}
        self._deleted.clear()
        self._refused.clear()
        cost = self._cost + 1 + SECOND_COST * (ticks or 0) + WRITE_COST * (len(self.cluster.writes) - self._writes)
        self.periods.append(Period(len(self.steps) - self._rested_at, cost, sorted(covered - self._earlier)))
        self.steps[-1] = self.steps[-1]._replace(rests=True)
        self._earlier |= covered
        self._rested_at = len(self.steps)
        self._writes = len(self.cluster.writes)
        self._cost = 0

    def _read_state(self) -> State:
        state: State = defaultdict(dict)
        for key, value in self.cluster.objects.items():
            state[key.resource.partition(".")[0]][key.name] = value
        return state

    def _converge(self) -> int | None:
        """Return after how many ticks the last write has come, or None if the cluster has not converged."""
        cluster = self.cluster
        cluster.components.converge(syncs=True)
        last = 0
        for ticks in range(1, TICKS_MAX + 1):
            writes = len(cluster.writes)
            self._tick()
            cluster.components.converge(syncs=True)
            if len(cluster.writes) > writes:
                last = ticks
                continue
            try:
                if not any(isinstance(check, Mismatch) for check in self._check_rest()):
                    return last
            except Unrecorded:  # A write is missing. This history cannot tell whether its controller was woken at all.
                if ticks == TICKS_MAX:
                    return last
        return None

    def _tick(self) -> bool:
        self.cluster.now += TICK_S
        return True

    def _check_rest(self) -> Iterable[Check]:
        self.cluster.note_settled()
        history = self.cluster.rules.history
        for rule in CONVERGED_RULES:
            if not load_probes().keys().isdisjoint(ESTABLISHED_BY[rule.id]):
                yield rule.holds(None, history)
        comparisons: dict[str, Callable[..., Check]] = {"pods": compare_pending, "resourcequotas": reference.compare_quota}
        workloads = {WORKLOADS[subject.actor]: subject for subject in SUBJECTS if subject.actor in WORKLOADS}
        comparisons |= {kind: partial(reference.compare_converged, subject, kind) for kind, subject in workloads.items()}
        for kind, compare in comparisons.items():
            yield from (
                compare(value, history, RELEASE, Fields()) for value in history.objects.all(kind) if not is_deleted(value)
            )
