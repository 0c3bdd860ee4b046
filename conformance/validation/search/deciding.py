"""Decides whether a run explains a trace, by attempts of growing size: the search first, and Z3 for what that cannot decide.

Budgets count work instead of time, so a trace gets the same result on every machine.
"""

import gc
from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import count
from math import inf

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.validation.evaluation.initial import select_open_values
from kubeproof.conformance.validation.evaluation.matching import Run
from kubeproof.conformance.validation.evaluation.trace import Trace
from kubeproof.conformance.validation.search.depth_first import Outcome, Strategy, search
from kubeproof.conformance.validation.search.projection import list_choices, project_to_log, project_to_symbols
from kubeproof.conformance.validation.search.reductions import add_sources, list_relevant_symbols
from kubeproof.conformance.validation.search.solving import Solver
from kubeproof.models.logic.counterexamples import ReadersDisagree
from kubeproof.models.logic.rewriting import symbols_of
from kubeproof.models.logic.specification import Property
from kubeproof.models.logic.z3_terms import use_new_context

WORK_PER_EVENT = 8
WORK_MIN = 3000
SOLVER_S = 0.25
"""The first budget of Z3: the work (rlimit) of so many seconds on a usual machine. Each round doubles all budgets."""
ROUNDS = 7
"""The result is unknown after so many rounds. A time limit adds further ones, and changes none of these."""


class Decider:
    """Decides one trace. Its methods raise LimitReached, after which `best` has the furthest runs."""

    def __init__(self, trace: Trace, properties: Sequence[Property], limits: Limits) -> None:
        self._trace = trace
        self._properties = properties
        self._limits = limits
        self._attempts: list[Outcome] = []
        self._accepted: set[Hashable] = set()
        """The keys of the projections that have a run."""

    @property
    def best(self) -> Outcome:
        """The attempt that has explained most events."""
        return max(self._attempts, key=lambda outcome: outcome.events, default=Outcome())

    def decide(self) -> Outcome:
        """Return a run that explains the trace and has the properties, or else the runs that show best why there is none."""
        trace = self._trace
        first = self._search(trace, self._properties, Strategy(_get_work(trace), depth=2))
        if first.run:
            return first
        has_one_run = trace.is_determined and not any(run.initial for run in first.furthest)
        if first.is_exhaustive and (has_one_run or not first.has_met_violation):
            return first
        # Most reductions are sound only without properties, and most specifications have their properties in every run.
        plain = self._alternate(())
        if not plain.run:
            return plain
        replayed = self.replay(plain.run)
        if replayed.run:
            return replayed
        if first.is_exhaustive:
            return replace(replayed, is_exhaustive=True)
        self._attempts = [replayed]
        last = self._alternate(self._properties)
        return last if last.run else replace(replayed, is_exhaustive=last.is_exhaustive)

    def replay(self, run: Run) -> Outcome:
        """Search for the run itself, with all symbols and the properties. That also confirms the runs of Z3."""
        moves = run.list_moves()
        script = [move.pin(self._trace) for move in moves]
        pinned = replace(self._trace, initial=self._trace.initial.extend(run.initial), logs=[script], hidden=(), gap=None)
        outcome = Outcome()
        search(pinned, self._properties, Strategy(_get_work(pinned)), self._limits, outcome)
        if outcome.run:
            return Outcome(run)
        if outcome.is_exhaustive and not outcome.has_met_violation:
            raise ReadersDisagree(f"{self._trace.spec.name}: the evaluator rejects a run after {outcome.events} steps")
        runs = [
            Run(run.initial | found.initial, moves[outcome.events - 1] if outcome.events else None) for found in outcome.furthest
        ]
        events = sum(move.observation is not None for move in moves[: max(outcome.events, 0)])
        return Outcome(events=events, furthest=runs[:1], blocked=moves[max(outcome.events, 0)])

    @use_new_context()
    def _alternate(self, properties: Sequence[Property]) -> Outcome:
        """Let the search and Z3 take turns. What Z3 finds must not depend on the traces that this process has checked before."""
        trace = self._trace
        solver = None
        can_search = True
        for round_ in count():
            if round_ >= ROUNDS and not self._limits.ask_for_more():
                break
            for strategy in _list_strategies(trace, round_, has_properties=bool(properties)) if can_search else ():
                gc.collect(0)  # The new context has paused the collector, and each attempt leaves cycles behind.
                outcome = self._search(trace, properties, strategy)
                if outcome.run or outcome.is_exhaustive:
                    return outcome
                if outcome.is_finished and not trace.hidden and not (properties and strategy.reorders):
                    can_search = False  # Only its choice of numbers was incomplete.
                    break
            if not properties and (rejection := self._reject_projection(round_)):
                return rejection
            if trace.has_many_majorities:  # Z3 would need each of them.
                if can_search:
                    continue
                break
            depth = _choose_depth(trace, round_)
            if solver is None or solver.depth != depth:
                solver = Solver(trace, properties, depth)
            outcome = Outcome()
            self._attempts.append(outcome)
            with suppress(TimeoutError):
                solver.attempt(SOLVER_S * 2**round_, outcome)
            if outcome.run:
                return Outcome(outcome.run._replace(initial=select_open_values(trace, outcome.run.initial)))
            if outcome.is_exhaustive:
                return replace(outcome, furthest=self.best.furthest) if self.best.events == outcome.events else outcome
        return self.best

    def _reject_projection(self, round_: int) -> Outcome | None:
        for key, make in self._list_projections():
            if key not in self._accepted:
                projection = make()
                outcome = Outcome(projection=projection)
                strategy = Strategy(_get_work(projection) * 2**round_, reorders=True)
                search(projection, (), strategy, self._limits, outcome)
                if outcome.is_exhaustive:
                    return outcome
                if outcome.run:
                    self._accepted.add(key)
        return None

    def _list_projections(self) -> Iterator[tuple[Hashable, Callable[[], Trace]]]:
        """Yield weaker traces with a key for each: without the gap, of single logs, and of what stops the best run."""
        trace = replace(self._trace, gap=None)
        if trace.hidden and self._trace.gap:
            yield None, lambda: trace
        if len(trace.logs) > 1 or trace.hidden:
            for number in range(len(trace.logs)):
                yield number, partial(project_to_log, trace, number)
        groups = []
        for run in self.best.furthest[:1]:
            for observation, *_ in run.list_rests(trace):
                guards = observation.action.guards.values() if observation.action else ()
                groups += [*map(symbols_of, guards), *zip(observation.facts.list_symbols())]
        relevant = list_relevant_symbols(trace).intersection(list_choices(trace))
        for kept in dict.fromkeys(frozenset(add_sources(trace, group)) for group in groups):
            if not relevant <= kept:
                yield kept, partial(project_to_symbols, trace, kept)

    def _search(self, trace: Trace, properties: Sequence[Property], strategy: Strategy) -> Outcome:
        outcome = Outcome()
        self._attempts.append(outcome)
        search(trace, properties, strategy, self._limits, outcome)
        return outcome


def _get_work(trace: Trace) -> int:
    return WORK_MIN + WORK_PER_EVENT * trace.length


def _list_strategies(trace: Trace, round_: int, *, has_properties: bool) -> Iterator[Strategy]:
    """Yield systematic attempts, which can reject, and short ones in random orders, which escape from a bad early choice."""
    work = _get_work(trace)
    reorders = bool(trace.hidden) or len(trace.logs) > 1
    stays = round_ % 2 == 0
    if trace.hidden:
        yield Strategy(work * 2**round_, round_ + 1, reorders, stays)
    yield Strategy(2 * work * 2**round_, inf, reorders, stays)
    if reorders and (has_properties or trace.gap is not None):
        yield Strategy(2 * work * 2**round_)
    for seed in range(2**round_ // 2, 2**round_):
        yield Strategy(work, 1 + seed % 3, reorders, stays=seed % 2 == 1, seed=seed)


def _choose_depth(trace: Trace, round_: int) -> int:
    """Return the number of hidden steps before each event for Z3."""
    if not trace.hidden:
        return 0
    depth: int = 2 ** (round_ // 2)
    return depth if trace.gap is None else min(trace.gap, 2 * depth)
