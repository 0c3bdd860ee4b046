"""Searches depth first for a run that explains a trace, in one state that it changes and restores.

A node is a state together with the number of events of each log that lead to it. A trace that leaves no choice is simply
executed: states get a fingerprint only where the search turns back, or where hidden steps may happen.
"""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import islice
from math import inf
from random import Random
from typing import NamedTuple

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.validation.evaluation.initial import Start, list_starts
from kubeproof.conformance.validation.evaluation.matching import Candidate, Fit, Matcher, Move, Run
from kubeproof.conformance.validation.evaluation.tables import Place, Undecided, Write
from kubeproof.conformance.validation.evaluation.trace import Observation, Trace
from kubeproof.conformance.validation.search.footprints import Footprints
from kubeproof.conformance.validation.search.reductions import Positions, Reordering, list_relevant_symbols
from kubeproof.conformance.validation.search.stubborn import StubbornSets
from kubeproof.conformance.validation.search.symmetry import Symmetry
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import Function, Real
from kubeproof.models.logic.specification import Property

FURTHEST_MAX = 30
"""So many of the furthest states are kept to explain a rejection."""
WORK_BETWEEN_LIMITS = 256
WORK_PER_START = 200
SHUFFLED_MAX = 2000
"""A random order is one of so many steps at a time."""


class Strategy(NamedTuple):
    """How one attempt searches."""

    work: float
    """The number of steps that it may try."""
    depth: float = inf
    """The most hidden steps before an event that it tries."""
    reorders: bool = False
    """Whether it omits other orders of the same steps."""
    stays: bool = False
    """Whether it prefers the log of the last event to the one that lags most."""
    seed: int | None = None
    """For trying steps in a random order."""


@dataclass(slots=True)
class Outcome:
    """What an attempt has found: a run of all events, or else some of the furthest runs."""

    run: Run | None = None
    is_exhaustive: bool = False
    """Whether no run exists."""
    is_finished: bool = False
    """Whether the attempt had enough work."""
    events: int = -1
    """How many events the furthest runs explain; -1 without an initial state."""
    furthest: list[Run] = field(default_factory=list)
    has_met_violation: bool = False
    """Whether a run was given up only for a property."""
    projection: Trace | None = None
    """The weaker trace that the furthest runs explain, if that was rejected in place of the whole."""
    blocked: Move | None = None
    """The move that violates a property after the furthest run, if the run is known to continue with it."""


class _Node(NamedTuple):
    positions: Positions
    last: Move | None
    log: int = 0
    """The number of the log that has the last event."""


class _OutOfWork(Exception):
    pass


def search(trace: Trace, properties: Sequence[Property], strategy: Strategy, limits: Limits, outcome: Outcome) -> None:
    """Make one attempt. It fills in the outcome, which so keeps its progress if LimitReached is raised."""
    try:
        _Search(trace, properties, strategy, limits, outcome).try_all_starts()
    except _OutOfWork, TimeoutError:
        outcome.is_exhaustive = False


class _Search:
    def __init__(
        self, trace: Trace, properties: Sequence[Property], strategy: Strategy, limits: Limits, outcome: Outcome
    ) -> None:
        self._trace = trace
        self._properties = properties
        self._strategy = strategy
        self._limits = limits
        self._outcome = outcome
        self._work = 0
        self._ends = tuple(map(len, trace.logs))
        self._gap = inf if trace.gap is None else trace.gap
        self._random = None if strategy.seed is None else Random(strategy.seed)
        self._tracked = {*trace.spec.symbols} if properties else list_relevant_symbols(trace)
        self._footprints = Footprints(trace, self._tracked) if strategy.reorders else None
        self._reordering = Reordering(trace, self._footprints) if self._footprints and len(trace.logs) > 1 else None

    def try_all_starts(self) -> None:
        # Another order of the steps may exceed the gap, or pass through states that violate a property.
        loses_runs = self._properties or (self._trace.hidden and self._trace.gap is not None)
        self._outcome.is_exhaustive = not (self._strategy.reorders and loses_runs)
        for start in list_starts(self._trace):
            if not start.broken:
                self._explore(start)
            if self._outcome.run:
                self._outcome.is_exhaustive = False
                return
            self._spend(WORK_PER_START if start.constants else 0)
        self._outcome.is_finished = True

    def _spend(self, work: int = 1) -> None:
        self._work += work
        if self._work % WORK_BETWEEN_LIMITS < work:
            self._limits.check()
            if self._work > self._strategy.work:
                raise _OutOfWork

    def _explore(self, start: Start) -> None:
        """Run the generators of the nodes on a stack. Each yields its successors, with the state changed to theirs."""
        self._start = start
        self._state = state = start.state
        self._matcher = Matcher(start, self._properties, self._tracked)
        self._symmetry = Symmetry(start, self._spend)
        self._stubborn = StubbornSets(self._matcher, self._footprints) if self._footprints else None
        self._visited: dict[Positions, dict[int, float]] = {}
        """The fingerprints at each position, with the fewest hidden steps that have led to them."""
        root = _Node((0,) * len(self._ends), None)
        stack: list[tuple[Iterator[_Node], _Node, int]] = [(self._enter(root), root, 0)]
        while stack:
            successors, node, mark = stack[-1]
            try:
                successor = next(successors, None)
            except Undecided as undecided:
                state.undo(mark)
                stack[-1] = (self._branch(node, undecided), node, mark)
                continue
            if successor is None:
                stack.pop()
            elif successor.positions == self._ends:
                self._outcome.run = self._make_run(successor.last)
                return
            else:
                expand = self._enter if successor is root else self._expand
                stack.append((expand(successor), successor, len(state.trail)))
        if any(parameter in start.compiler.sampled for action in self._trace.actions for parameter in action.parameters):
            self._outcome.is_exhaustive = False

    def _enter(self, root: _Node) -> Iterator[_Node]:
        if self._matcher.monitor.check_state():
            self._outcome.has_met_violation = True
            self._note_progress(root.positions, None)
        else:
            yield _Node(root.positions, None)

    def _branch(self, node: _Node, undecided: Undecided) -> Iterator[_Node]:
        """Yield the same node again for each value of an open cell."""
        symbol = undecided.symbol
        values: Iterable[object] = self._start.list_values(symbol, undecided.place)
        if isinstance(symbol, Function) and symbol.result is Real:
            self._outcome.is_exhaustive = False
            values = islice(values, 1)
        mark = len(self._state.trail)
        for value in self._shuffle(values):
            self._spend()
            self._state.decide(symbol, undecided.place, value)
            yield node
            self._state.undo(mark)

    def _expand(self, node: _Node) -> Iterator[_Node]:
        positions, last, _ = node
        state = self._state
        if not self._trace.hidden and positions in self._visited and state.compute_fingerprint() in self._visited[positions]:
            return
        if len(positions) == 1 and not self._trace.hidden:
            mark = len(state.trail)
            if (ahead := self._run_ahead(node)).last is not last:
                yield ahead
                state.undo(mark)
                return
        numbers = self._order_logs(node)
        if self._trace.hidden and not self._visit(positions, 0):
            return
        if self._reordering:
            if any(self._is_stuck(self._reordering, number, positions) for number in numbers):
                self._note_progress(positions, last)
                return
            for number in numbers:
                if self._reordering.can_come_first(number, positions):
                    has_step = False
                    for successor in self._take_event(number, positions, last):
                        has_step = True
                        yield successor
                    if has_step:
                        self._visit(positions, 0)
                        return
        if self._trace.hidden:
            yield from self._take_hidden_steps(numbers, node)
            return
        for number in numbers:
            yield from self._take_event(number, positions, last)
        self._visit(positions, 0)
        self._note_progress(positions, last)

    def _run_ahead(self, node: _Node) -> _Node:
        """Take the events of a single log for as long as each fits exactly one step, which saves a node for each."""
        [position], last, _ = node
        [log] = self._trace.logs
        transitions = self._matcher.transitions
        trail = self._state.trail
        while position < len(log) and (observation := log[position]).is_determined:
            _, action, _, arguments, _, _ = observation
            mark = len(trail)
            try:
                self._spend()
                is_enabled = action is None or transitions[action].is_enabled(*arguments)
                fits = is_enabled and self._matcher.take(action, arguments, observation) is Fit.FITS
            except Undecided:
                fits = False
            except LimitReached:
                if position > self._outcome.events:
                    self._outcome.events = position
                    self._outcome.furthest = []
                raise
            if not fits:
                self._state.undo(mark)
                break
            last = Move(last, observation, action, arguments)
            position += 1
        return _Node((position,), last)

    def _is_stuck(self, reordering: Reordering, number: int, positions: Positions) -> bool:
        observation = self._trace.logs[number][positions[number]]
        if observation.action is None or not reordering.is_on_its_own(number, positions):
            return False
        steps = self._matcher.transitions[observation.action].list_arguments(observation.given, observation.arguments)
        return next(steps, None) is None

    def _order_logs(self, node: _Node) -> Sequence[int]:
        """Return the numbers of the logs that have events left, in the order in which to try them."""
        positions = node.positions
        if len(positions) == 1:
            return (0,)
        numbers = [number for number, end in enumerate(self._ends) if positions[number] < end]
        numbers.sort(key=lambda number: positions[number] / self._ends[number])
        return sorted(self._shuffle(numbers), key=lambda number: self._strategy.stays and number != node.log)

    def _visit(self, positions: Positions, depth: float) -> bool:
        """Record the state, and return whether it is new here, or reached with fewer hidden steps."""
        visited = self._visited.setdefault(positions, {})
        fingerprint = self._state.compute_fingerprint()
        if visited.get(fingerprint, inf) <= depth:
            return False
        visited[fingerprint] = depth
        return True

    def _take_event(self, number: int, positions: Positions, last: Move | None) -> Iterator[_Node]:
        observation = self._trace.logs[number][positions[number]]
        following = (*positions[:number], positions[number] + 1, *positions[number + 1 :])
        state = self._state
        mark = len(state.trail)
        idle = None
        for action, arguments in self._select(self._matcher.list_steps(observation), observation, positions):
            if self._take(action, arguments, observation):
                successor = _Node(following, Move(last, observation, action, arguments), number)
                if action is None or len(state.trail) > mark:
                    yield successor
                else:
                    idle = idle or successor
            state.undo(mark)
        if idle:  # Steps that change nothing all lead to one state, and are the least likely.
            yield idle

    def _take(self, action: Action | None, arguments: Place, observation: Observation | None) -> bool:
        self._spend()
        fit = self._matcher.take(action, arguments, observation)
        if fit is Fit.VIOLATES:
            self._outcome.has_met_violation = True
        return fit is Fit.FITS

    def _select(self, steps: Iterable[Candidate], observation: Observation | None, positions: Positions) -> Iterable[Candidate]:
        if observation and observation.is_determined:
            return steps
        return self._symmetry.omit_equivalent(self._shuffle(steps), positions)

    def _take_hidden_steps(self, numbers: Sequence[int], node: _Node) -> Iterator[_Node]:
        """Try the events after each sequence of hidden steps: the shortest first, or without a bound on them, depth first."""
        positions = node.positions
        state = self._state
        base = len(state.trail)
        bound = min(self._strategy.depth, self._gap)
        queue: deque[tuple[Move | None, list[Write], int]] = deque([(node.last, [], 0)])
        while queue:
            last, writes, depth = queue.pop() if bound == inf else queue.popleft()
            self._spend(1 + len(writes) // 4)
            state.write(writes)
            for number in numbers:
                yield from self._take_event(number, positions, last)
            self._note_progress(positions, last)
            if depth < self._gap and (depth < bound or self._outcome.is_exhaustive):
                successors = []
                for move in self._list_hidden_moves(positions, last):
                    if depth == bound:
                        if state.compute_fingerprint() not in self._visited[positions]:
                            self._outcome.is_exhaustive = False
                    elif self._visit(positions, 0 if bound == inf else depth + 1):
                        successors.append((move, [(table, place, new) for table, place, _, new in state.trail[base:]], depth + 1))
                queue.extend(reversed(successors) if bound == inf else successors)
            state.undo(base)

    def _list_hidden_moves(self, positions: Positions, last: Move | None) -> Iterator[Move]:
        """Yield each hidden step that the next events may need, with the state changed by it."""
        state = self._state
        mark = len(state.trail)
        if self._stubborn:
            logs = zip(self._trace.logs, positions, strict=True)
            steps = self._stubborn.list_steps(log[position] for log, position in logs if position < len(log))
            self._spend(self._stubborn.work)
        else:
            transitions = self._matcher.transitions
            steps = ((action, found) for action in self._trace.hidden for found in transitions[action].list_arguments((), ()))
        for action, arguments in self._select(steps, None, positions):
            if self._take(action, arguments, None) and len(state.trail) > mark:
                yield Move(last, None, action, arguments)
            state.undo(mark)

    def _shuffle[T](self, options: Iterable[T]) -> Iterable[T]:
        return options if self._random is None else _shuffle_batches(iter(options), self._random)

    def _note_progress(self, positions: Positions, last: Move | None) -> None:
        outcome = self._outcome
        events = sum(positions)
        if events > outcome.events:
            outcome.events = events
            outcome.furthest = []
        if events == outcome.events and len(outcome.furthest) < FURTHEST_MAX:
            outcome.furthest.append(self._make_run(last))

    def _make_run(self, last: Move | None) -> Run:
        return Run({**self._start.constants, **self._state.decisions}, last)


def _shuffle_batches[T](options: Iterator[T], random: Random) -> Iterator[T]:
    while batch := [*islice(options, SHUFFLED_MAX)]:
        random.shuffle(batch)
        yield from batch
