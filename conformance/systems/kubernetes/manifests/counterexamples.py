"""Counterexamples. The search knows states only up to symmetry, so each path is walked again with fixed names."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.manifests.effort import Effort
from kubeproof.conformance.systems.kubernetes.manifests.events import parse_event
from kubeproof.conformance.systems.kubernetes.manifests.outcomes import Counterexample, Step, Violation
from kubeproof.conformance.systems.kubernetes.manifests.problem import Problem
from kubeproof.conformance.systems.kubernetes.manifests.search.narration import Narration
from kubeproof.conformance.systems.kubernetes.manifests.search.search import RESTLESS, Finding, Path, Search
from kubeproof.conformance.systems.kubernetes.manifests.state import Move, State
from kubeproof.conformance.systems.kubernetes.manifests.traffic import HAZARDS, find_counterexamples
from kubeproof.conformance.systems.kubernetes.manifests.world.traits import ALL
from kubeproof.conformance.systems.kubernetes.manifests.world.world import Cluster, Scope, World
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, ref_of


class Diverged(Exception):
    """A recorded step is not possible."""

    def __init__(self, index: int, key: str) -> None:
        super().__init__(index, key)
        self.index = index
        self.key = key

    def __str__(self) -> str:
        return f"step {self.index + 1} ({self.key}) is not possible"


def counterexample(search: Search, event: str, finding: Finding, path: Path) -> Counterexample:
    """The steps along a path that a search has found."""
    run = _Run(search, event)
    canonical = search.world.topology.canonical
    for stage, states in enumerate(path):
        if stage:
            run.begin_next()
        for wanted in states[1:]:
            if isinstance(wanted, Move):
                run.take(wanted)
            else:
                run.take(next(move for move in run.moves() if canonical(move.state) == wanted))
    while finding == RESTLESS and run.loop() is None:
        run.take(next(run.moves()))
    found = run.ended(finding)
    assert found is not None
    return found


def walk(
    problem: Problem,
    event: str,
    group: Sequence[Ref],
    keys: Sequence[str],
    name: str,
    subject: Ref | None,
    limits: Limits | None = None,
) -> Counterexample | None:
    """Take recorded steps again, without a search and without symmetry. None if the named property does not fail then.

    Raises Diverged, InvalidInput and LimitReached.
    """
    cluster = Cluster(problem)
    members = {Ref(*each) for each in group}
    if name in HAZARDS and not keys:
        hazards = find_counterexamples(cluster.inventory, event, name)
        return next((each for each in hazards if each.violation.subject == subject), None)
    workloads = [each for each in cluster.inventory.workloads if each.ref in members]
    if not workloads or len(workloads) < len(members):
        raise InvalidInput("group", None, "expected workloads that are among the objects")
    scope = Scope(cluster, workloads, parse_event(event))
    run = _Run(Search(World(scope, Effort(limits or Limits()), reductions=ALL._replace(symmetry=False, order=False))), event)
    for index, key in enumerate(keys):
        while run.can_begin_next():
            run.begin_next()
        move = next((each for each in run.moves(key.split(" ")[0]) if run.narration.key(each) == key), None)
        if move is None:
            raise Diverged(index, key)
        run.take(move)
    finding = RESTLESS if name == RESTLESS[0] else (name, subject and Ref(*subject))
    while (found := run.ended(finding)) is None and run.can_begin_next():
        run.begin_next()
    return found


class _Run:
    """Steps from the first state on."""

    def __init__(self, search: Search, event: str) -> None:
        self._search = search
        self._event = event
        self._stage = 0
        self.narration = Narration(search.world, search.first, search.first_pods)
        self._start = self.narration.placement()
        self._steps: list[Step] = []
        self._states: list[State] = [search.first]

    def moves(self, actor: str = "") -> Iterator[Move]:
        """The moves that are possible now, of one actor or of all."""
        sources = self._search.moves[self._stage].sources(self.narration.state)
        return (move for _, source in sources for move in source if actor in ("", move.actor))

    def take(self, move: Move) -> None:
        """Take a move."""
        self._steps.append(self.narration.take(self._search.stages[self._stage].name, move))
        self._states.append(move.state)

    def can_begin_next(self) -> bool:
        """Whether this stage has come to rest, and there is another one."""
        return self._stage + 1 < len(self._search.stages) and self._is_at_rest()

    def begin_next(self) -> None:
        """Begin the next stage."""
        self._stage += 1
        self.narration.state = self._states[-1] = self._search.judge.begin(self.narration.state, self._search.stages[self._stage])

    def loop(self) -> int | None:
        """The number of steps after which the state was the same as now, if it was."""
        first = self._states.index(self._states[-1])
        return first if first < len(self._steps) else None

    def ended(self, finding: Finding) -> Counterexample | None:
        """The counterexample, if the property fails now."""
        world = self._search.world
        loop = self.loop() if finding == RESTLESS else None
        if finding == RESTLESS:
            violation = None if loop is None or self._can_rest() else self._restless(loop)
        else:
            found = self._search.violations(self._stage, self.narration.state, is_at_rest=self._is_at_rest())
            violation = next((self._with_workloads(each) for each in found if (each.property, each.subject) == finding), None)
        if violation is None:
            return None
        group = [each.ref for each in world.group.workloads]
        blocked = [*self.narration.blocked(self._search.reconciling)]
        blocked += self._search.moves[self._stage].rejected(self.narration.state)
        return Counterexample(self._event, violation, tuple(group), self._start, tuple(self._steps), tuple(blocked), loop)

    def _is_at_rest(self) -> bool:
        return next(self.moves(), None) is None

    def _can_rest(self) -> bool:
        states = [self.narration.state]
        seen = {*states}
        for state in states:
            moves = self._search.moves[self._stage].necessary(state)
            if not moves:
                return True
            new = dict.fromkeys([self._search.world.topology.canonical(move.state) for move in moves])
            states += [each for each in new if each not in seen]
            seen.update(new)
        return False

    def _restless(self, loop: int) -> Violation:
        steps = self._steps[loop:]
        names = {write.target.name for step in steps for write in step.writes if write.target.kind == "Pod"}
        workloads = [*dict.fromkeys([pod.workload for step in steps for pod in step.placement.pods if pod.name in names])]
        subject = workloads[0] if workloads else self._search.world.group.workloads[0].ref
        return Violation(
            RESTLESS[0], subject, tuple(workloads or [subject]), f"pods of {subject} are created and deleted for ever"
        )

    def _with_workloads(self, violation: Violation) -> Violation:
        """A violation of a Service, a budget or an invariant with the workloads whose pods it is about."""
        world = self._search.world
        if violation.workloads:
            return violation
        services, budgets = [[*map(ref_of, some)] for some in (world.group.services, world.group.budgets)]
        concerned = {
            template.workload
            for template in world.templates.all
            if violation.subject in (None, *[services[each] for each in (*template.services, *template.former_services)])
            or violation.subject in [budgets[each] for each in (*template.budgets, *template.former_budgets)]
        }
        own = [each for number, each in enumerate(world.group.workloads) if number in concerned and not each.is_load]
        return replace(violation, workloads=tuple([each.ref for each in own]))
