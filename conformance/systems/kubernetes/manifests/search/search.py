"""The search of a world: breadth first, stage by stage, and by walks where that does not finish."""

from __future__ import annotations

from array import array
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, field
from random import Random

from kubeproof.conformance.systems.kubernetes.manifests.effort import Exhausted
from kubeproof.conformance.systems.kubernetes.manifests.outcomes import Violation
from kubeproof.conformance.systems.kubernetes.manifests.properties import Judge
from kubeproof.conformance.systems.kubernetes.manifests.search.walkers import Erratic, Walker, list_directed
from kubeproof.conformance.systems.kubernetes.manifests.state import Move, Promise, State
from kubeproof.conformance.systems.kubernetes.manifests.steps.moves import Moves
from kubeproof.conformance.systems.kubernetes.manifests.steps.reconciling import Reconciling
from kubeproof.conformance.systems.kubernetes.manifests.steps.starting import first_state
from kubeproof.conformance.systems.kubernetes.manifests.world.world import World
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

Finding = tuple[str, Ref | None]
"""A property, and the object for which it fails."""
RESTLESS: Finding = "comes_to_rest", None
Path = list[list[State | Move]]
"""For each stage its first state, followed by the canonical states of a search or by the moves of a walk."""
WALK_STEPS = 40
"""A walk takes at most so many steps for each pod and node."""


@dataclass
class Findings:
    """What the searches of a world have found so far."""

    paths: dict[Finding, Path] = field(default_factory=dict)
    promises: set[Promise] = field(default_factory=set)
    is_complete: bool = False
    states: int = 0


@dataclass
class _Graph:
    """The states of a stage in the order in which they were found. Those before `expanded` have all their edges."""

    states: list[State] = field(default_factory=list)
    numbers: dict[State, int] = field(default_factory=dict)
    parents: array[int] = field(default_factory=lambda: array("i"))
    """For a first state, the inverted number of the state at rest in the stage before."""
    sources: array[int] = field(default_factory=lambda: array("i"))
    targets: array[int] = field(default_factory=lambda: array("i"))
    at_rest: list[int] = field(default_factory=list)
    expanded: int = 0

    def number(self, state: State, parent: int) -> int:
        """The number of a state, which may be new."""
        number = self.numbers.setdefault(state, len(self.states))
        if number == len(self.states):
            self.states.append(state)
            self.parents.append(parent)
        return number

    def first_restless(self) -> int | None:
        """The first state from which no state at rest can be reached, nor one whose moves are unknown."""
        before: list[list[int]] = [[] for _ in self.states]
        for source, target in zip(self.sources, self.targets, strict=True):
            before[target].append(source)
        stack = [*self.at_rest, *range(self.expanded, len(self.states))]
        may_rest = set(stack)
        while stack:
            new = {*before[stack.pop()]} - may_rest
            may_rest |= new
            stack += new
        return next((number for number in range(self.expanded) if number not in may_rest), None)


class Search:
    """Looks for violations in a world. It can go on after its effort was exhausted."""

    def __init__(self, world: World) -> None:
        self.world = world
        self.stages = world.scope.stages
        self.reconciling = Reconciling(world)
        self.judge = Judge(world, self.reconciling)
        self.moves = [Moves(world, self.reconciling, stage) for stage in self.stages]
        self.findings = Findings()
        self.first, self.first_pods = first_state(world)
        self._graphs = [_Graph()]
        self._graphs[0].number(world.topology.canonical(self.first), -1)
        self._random = Random(world.inventory.problem.seed)
        self._directed = list_directed(world)

    def violations(self, stage: int, state: State, *, is_at_rest: bool) -> Sequence[Violation]:
        """The violations in a state. Those of the installation count only if that is the event."""
        always = self.judge.always(state) if stage else ()
        if is_at_rest and (stage or len(self.stages) == 1):
            return [*always, *self.judge.at_rest(state, self.stages[stage])]
        return always

    def has_found(self, wanted: Collection[Finding] | None) -> bool:
        """Whether nothing is left to look for. None stands for all that there may be."""
        return self.findings.is_complete or (wanted is not None and all(each in self.findings.paths for each in wanted))

    def breadth_first(self, wanted: Collection[Finding] | None) -> None:
        """Go on until all is found. Raises Exhausted."""
        while not self.has_found(wanted):
            stage = len(self._graphs) - 1
            graph = self._graphs[-1]
            try:
                self._expand(stage, graph, wanted)
            except Exhausted:
                self._find_restless(graph)
                raise
            if graph.expanded == len(graph.states):
                self._find_restless(graph)
                self._begin_next(graph)

    def walk_directed(self, wanted: Collection[Finding] | None) -> None:
        """Take the directed walks that have not been taken, until all is found. Raises Exhausted."""
        while self._directed and not self.has_found(wanted):
            self.findings.states += self._walk(self._directed[0](), wanted)
            del self._directed[0]

    def walk(self, wanted: Collection[Finding] | None) -> None:
        """Take directed walks, then random ones, until all is found. Raises Exhausted."""
        self.walk_directed(wanted)
        while not self.has_found(wanted):
            self._walk(Erratic(self.world, self._random), wanted)

    def _walk(self, walker: Walker, wanted: Collection[Finding] | None) -> int:
        """Walk through all stages, and return the number of steps."""
        state = self.first
        path: Path = []
        for stage, moves in enumerate(self.moves):
            state = self._begun(state, stage) if stage else state
            path.append([state])
            for _ in range(WALK_STEPS * (self.world.terminating_max + len(state.nodes))):
                move = walker.choose(moves.sources(state))
                is_at_rest = move is None or not (move.is_certain or any(each.is_certain for each in moves.necessary(state)))
                self._note(self.violations(stage, state, is_at_rest=is_at_rest), path)
                if self.has_found(wanted):
                    return sum(map(len, path))
                if move is None:
                    break
                path[-1].append(move)
                state = move.state
            else:
                break
        return sum(map(len, path))

    def _note(self, violations: Iterable[Violation], path: Path) -> None:
        for each in violations:
            known = self.findings.paths.get((each.property, each.subject))
            if known is None or sum(map(len, known)) > sum(map(len, path)):
                self.findings.paths[each.property, each.subject] = [[*states] for states in path]

    def _expand(self, stage: int, graph: _Graph, wanted: Collection[Finding] | None) -> None:
        necessary = self.moves[stage].necessary
        canonical = self.world.topology.canonical
        paths = self.findings.paths
        while graph.expanded < len(graph.states):
            number = graph.expanded
            state = graph.states[number]
            moves = necessary(state)
            is_at_rest = not any(move.is_certain for move in moves)
            new = [
                each
                for each in self.violations(stage, state, is_at_rest=is_at_rest)
                if (each.property, each.subject) not in paths
            ]
            for move in moves:
                graph.sources.append(number)
                graph.targets.append(graph.number(canonical(move.state), number))
            graph.at_rest += [number] * is_at_rest
            graph.expanded += 1
            self.findings.states += 1
            if new:
                self._note(new, self._path(number))
                if self.has_found(wanted):
                    return

    def _find_restless(self, graph: _Graph) -> None:
        """An installation that never comes to rest counts for every event, as none could begin."""
        if RESTLESS not in self.findings.paths and (number := graph.first_restless()) is not None:
            self.findings.paths[RESTLESS] = self._path(number)

    def _begin_next(self, before: _Graph) -> None:
        if len(self._graphs) == len(self.stages):
            self.findings.is_complete = True
            return
        graph = _Graph()
        for number in before.at_rest:
            graph.number(self._begun(before.states[number], len(self._graphs)), ~number)
        self._graphs.append(graph)

    def _begun(self, state: State, stage: int) -> State:
        begun = self.judge.begin(state, self.stages[stage])
        self.findings.promises.add(begun.promise)
        return begun

    def _path(self, number: int) -> Path:
        path: Path = []
        for graph in reversed(self._graphs):
            path.insert(0, [])
            while number >= 0:
                path[0].insert(0, graph.states[number])
                number = graph.parents[number]
            number = ~number
        return path
