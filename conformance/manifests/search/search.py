"""The explicit-state search of `kubeproof manifests`, for one group of workloads under one event.

An event consists of stages, such as the installation and then a drain. Each stage is searched breadth first over canonical
states, so that counterexamples are short, and each of its converged states starts the next stage. The edges are kept in order
to find livelocks: states from which no converged state can be reached.

A search stops when its effort is exhausted, and can be resumed. For state spaces that are too large, it can also take single
walks (`walkers`), which find violations but prove nothing. `examination` decides which of the two runs when.
"""

from array import array
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import product
from random import Random

from kubeproof.conformance.manifests.model.properties import PropertyChecker
from kubeproof.conformance.manifests.model.state import Move, Promise, State
from kubeproof.conformance.manifests.model.steps.detailed_moves import DetailedMoves
from kubeproof.conformance.manifests.model.steps.moves import Moves
from kubeproof.conformance.manifests.model.steps.reconciling import Reconciling
from kubeproof.conformance.manifests.model.steps.starting import build_initial_state
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.outcomes import Target, Violation, get_target
from kubeproof.conformance.manifests.planning.effort import Exhausted
from kubeproof.conformance.manifests.search.guided import list_guided
from kubeproof.conformance.manifests.search.walkers import (
    FORGETFUL,
    HASTY,
    Directed,
    Placed,
    RandomWalker,
    Walker,
    Witness,
    list_directed,
)
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

LIVELOCK: Target = "comes_to_rest", None
ANY_OFFENDER = Ref("", "", "")
Path = list[list[State | Move]]
"""For each stage its first state, followed by the canonical states of a search or by the moves of a walk."""
WALK_STEPS = 40
"""A walk takes at most so many steps for each pod and node."""


@dataclass
class Findings:
    """What the searches of a world have found so far."""

    paths: dict[Target, Path] = field(default_factory=dict)
    promises: set[Promise] = field(default_factory=set)
    is_complete: bool = False
    states: int = 0
    _subjects: set[Target] = field(default_factory=set)

    def add(self, target: Target, path: Path) -> None:
        """Record the path to a violation."""
        self.paths[target] = path
        self._subjects.update([target[:2], (target[0], ANY_OFFENDER)])

    def include(self, target: Target) -> bool:
        """Return whether a violation has been found. If it names no cause, any will do, and so for `ANY_OFFENDER`."""
        return target in self.paths or target in self._subjects


@dataclass
class _Graph:
    """The states of a stage in the order in which they were found. Those before `expanded` have all their edges."""

    states: list[State] = field(default_factory=list)
    numbers: dict[State, int] = field(default_factory=dict)
    parents: array[int] = field(default_factory=lambda: array("i"))
    """The predecessor of each state. For a first state it is `~n`, where n is the converged state of the previous stage."""
    sources: array[int] = field(default_factory=lambda: array("i"))
    targets: array[int] = field(default_factory=lambda: array("i"))
    at_rest: list[int] = field(default_factory=list)
    expanded: int = 0

    def intern(self, state: State, parent: int) -> int:
        """Return the number of a state, and add the state if it is new."""
        number = self.numbers.setdefault(state, len(self.states))
        if number == len(self.states):
            self.states.append(state)
            self.parents.append(parent)
        return number

    def find_livelock(self) -> int | None:
        """Return the first state that can reach neither a converged state nor an unexpanded one, by backward reachability."""
        predecessors: list[list[int]] = [[] for _ in self.states]
        for source, target in zip(self.sources, self.targets, strict=True):
            predecessors[target].append(source)
        stack = [*self.at_rest, *range(self.expanded, len(self.states))]
        may_converge = set(stack)
        while stack:
            new = {*predecessors[stack.pop()]} - may_converge
            may_converge |= new
            stack += new
        return next((number for number in range(self.expanded) if number not in may_converge), None)


class Search:
    """Looks for violations in a `World`. It can be resumed after its effort was exhausted."""

    def __init__(self, world: World) -> None:
        self.world = world
        self.stages = world.scope.stages
        self.reconciling = Reconciling(world)
        self.judge = PropertyChecker(world, self.reconciling)
        moves_type = DetailedMoves if world.scope.detail else Moves
        self.moves = [moves_type(world, self.reconciling, stage) for stage in self.stages]
        self.findings = Findings()
        self.first, self.first_pods = build_initial_state(world)
        self._graphs = [_Graph()]
        self._graphs[0].intern(world.topology.canonicalize(self.first), -1)
        self._random = Random(world.inventory.problem.seed)
        is_guided = world.reductions.bounds and (world.traits.is_plain_scaling or world.traits.is_plain_correction)
        self._list_walks = list_guided if is_guided else list_directed

    @cached_property
    def _directed(self) -> list[Callable[[], Walker]]:
        return self._list_walks(self.world)

    def find_violations(self, stage: int, state: State, *, is_at_rest: bool) -> Sequence[Violation]:
        """Return the violations in a state. Those during the installation count only if that is the whole event."""
        always = self.judge.check_always(state) if stage else ()
        if is_at_rest and (stage or len(self.stages) == 1):
            return [*always, *self.judge.check_converged(state, self.stages[stage])]
        return always

    def has_found(self, wanted: Collection[Target] | None) -> bool:
        """Whether nothing is left to look for. If `wanted` is None, that takes a complete search."""
        return self.findings.is_complete or (wanted is not None and all(map(self.findings.include, wanted)))

    def search_breadth_first(self, wanted: Collection[Target] | None) -> None:
        """Continue the breadth-first search until it is complete, or has found all that is `wanted`. Raises Exhausted."""
        while not self.has_found(wanted):
            stage = len(self._graphs) - 1
            graph = self._graphs[-1]
            try:
                self._expand(stage, graph, wanted)
            except Exhausted:
                self._record_livelock(graph)
                raise
            if graph.expanded == len(graph.states):
                self._record_livelock(graph)
                self._add_next_stage(graph)

    def walk_directed(self, wanted: Collection[Target] | None) -> None:
        """Take the directed walks that have not been taken, until all is found. Raises Exhausted."""
        while self._directed and not self.has_found(wanted):
            self.findings.states += self._walk(self._directed[0](), wanted)
            del self._directed[0]

    def walk_placed(self, witnesses: Sequence[Witness], wanted: Collection[Target] | None) -> None:
        """Take a walk to each of some installations, the last first, until all is found. Raises Exhausted."""
        for witness in reversed(witnesses):
            if witness.bindings and not self.has_found(wanted):
                self.findings.states += self._walk(Placed(self.world, witness), wanted)

    def walk_against_each(self, wanted: Collection[Target] | None) -> None:
        """Take a walk for each workload in which its pods are evicted first, until all is found. Raises Exhausted."""
        for order, number in product((HASTY, FORGETFUL), reversed(range(len(self.world.group.workloads)))):
            if not self.has_found(wanted):
                self.findings.states += self._walk(Directed(self.world, order, [number]), wanted)

    def walk(self, wanted: Collection[Target] | None) -> None:
        """Take directed walks, then random ones, until all is found. Raises Exhausted."""
        self.walk_directed(wanted)
        while not self.has_found(wanted):
            self._walk(RandomWalker(self.world, self._random), wanted)

    def _walk(self, walker: Walker, wanted: Collection[Target] | None) -> int:
        """Walk through all stages, and return the number of steps."""
        state = self.first
        path: Path = []
        for stage, moves in enumerate(self.moves):
            if state.open_syncs:
                break
            state = self._start_stage(state, stage) if stage else state
            path.append([state])
            for _ in range(WALK_STEPS * (self.world.terminating_max + len(state.nodes))):
                move = walker.choose(moves.list_sources(state))
                has_converged = move is None or not (
                    move.is_certain or any(other.is_certain for other in moves.list_necessary(state))
                )
                self._note(self.find_violations(stage, state, is_at_rest=has_converged), path)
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
        """Record the path to each violation, unless one that is as short is known."""
        length = sum(map(len, path))
        for target in map(get_target, violations):
            known = self.findings.paths.get(target)
            if known is None or sum(map(len, known)) > length:
                self.findings.add(target, [[*states] for states in path])

    def _expand(self, stage: int, graph: _Graph, wanted: Collection[Target] | None) -> None:
        necessary = self.moves[stage].list_necessary
        canonical = self.world.topology.canonicalize
        paths = self.findings.paths
        while graph.expanded < len(graph.states):
            number = graph.expanded
            state = graph.states[number]
            moves = necessary(state)
            # Pods of other groups might prevent an uncertain move, so the cluster may also stay as it is.
            has_converged = not any(move.is_certain for move in moves)
            violations = self.find_violations(stage, state, is_at_rest=has_converged)
            new = [violation for violation in violations if get_target(violation) not in paths]
            for move in moves:
                graph.sources.append(number)
                graph.targets.append(graph.intern(canonical(move.state), number))
            if has_converged:
                graph.at_rest.append(number)
            graph.expanded += 1
            self.findings.states += 1
            if new:
                self._note(new, self._trace_back(number))
                if self.has_found(wanted):
                    return

    def _record_livelock(self, graph: _Graph) -> None:
        """Record a livelock of a stage. One in the installation counts for every event, since none could start."""
        is_sought = LIVELOCK not in self.findings.paths and not self.world.scope.detail
        if is_sought and (number := graph.find_livelock()) is not None:
            self.findings.add(LIVELOCK, self._trace_back(number))

    def _add_next_stage(self, before: _Graph) -> None:
        if len(self._graphs) == len(self.stages):
            self.findings.is_complete = True
            return
        graph = _Graph()
        for number in before.at_rest:
            if not before.states[number].open_syncs:  # Such a state may lack moves only because each would skip a status.
                graph.intern(self._start_stage(before.states[number], len(self._graphs)), ~number)
        self._graphs.append(graph)

    def _start_stage(self, state: State, stage: int) -> State:
        first = self.judge.start_stage(state, self.stages[stage])
        self.findings.promises.add(first.promise)
        return first

    def _trace_back(self, number: int) -> Path:
        path: Path = []
        for graph in reversed(self._graphs):
            path.insert(0, [])
            while number >= 0:
                # The search may have taken an independent move here, whereas a counterexample looks at all moves.
                self.world.topology.require_spares(graph.states[number])
                path[0].insert(0, graph.states[number])
                number = graph.parents[number]
            number = ~number
        return path
