"""Searches breadth-first from a given state, in short slices of work, so that the caller can show progress and cancel."""

from collections import defaultdict
from collections.abc import Callable, Collection, Generator, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Literal, cast

from kubeproof.conformance.explore.plain import GlobalState
from kubeproof.conformance.explore.system import Model, Recoverable, list_budget_names
from kubeproof.conformance.interactive.screen import Progress
from kubeproof.conformance.interactive.spaces import Space
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.failures import name_faults
from kubeproof.conformance.run.settings.names import explain_unknown_key
from kubeproof.conformance.run.text.english import format_step_count, shortened
from kubeproof.conformance.scenarios.scenario import SIZE_MAX
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.unbounded import KINDS

STATES_MAX = 1_000_000
SLICE = 16
"""The number of states that are expanded between two reports of progress."""
PROOF_FROM = 2_000
"""Most goals are found within so many states, which take less time than a `Proof`."""

Proof = Generator[int, None, int | None]
"""A faster search that can only exclude a goal. It yields how many states it has seen, and returns that if it has excluded it."""

_Work = Generator[Progress, None, tuple[list[GlobalState] | None, int]]
"""A running search. It returns the states of a shortest path from the first one on, if any, and how many states it has seen."""


@dataclass(frozen=True)
class SearchResult[End]:
    """The result of a search: the `position` at the end of a shortest path, and the number of its `steps`, or None and 0.

    The outcome is `unreachable` only if the search has seen all `states` within its `bounds`. `message` says all this in a line.
    """

    outcome: Literal["found", "unreachable", "cancelled", "limit"]
    position: End | None
    steps: int
    states: int
    bounds: dict[str, int | str]
    message: str


@dataclass(frozen=True)
class Search[End]:
    """A search for a state that passes a test, or that cannot recover. `follow` takes the path that it finds."""

    space: Space
    target: Callable[[GlobalState], bool] | Recoverable
    follow: Callable[[Model, Sequence[GlobalState]], End | None]
    doubt: str = ""
    """Why a real cluster may reach the target even if the model does not."""
    proof: Proof | None = None

    def run(self, states_max: int) -> Iterator[Progress | SearchResult[End]]:
        """Yield the progress every few states, and the result last."""
        if isinstance(self.target, Recoverable):
            work = _search_dead_end(self.space, self.target)
        else:
            work = _search_state(self.space, self.target)
        proof = self.proof
        try:
            while (progress := next(work)).states < states_max:
                yield progress
                if proof is not None and progress.states >= PROOF_FROM:
                    if seen := (yield from _run_proof(proof, progress.depth, states_max)):
                        yield self._conclude(None, seen)
                        return
                    proof = None
        except StopIteration as end:
            yield self._conclude(*end.value)
        else:
            yield self._stop("limit", "stopped at its limit", progress)

    def finish(self, states_max: int, show: Callable[[Progress], object], is_cancelled: Callable[[], bool]) -> SearchResult[End]:
        """Run the search to its end, unless it is cancelled."""
        for report in self.run(states_max):
            if isinstance(report, SearchResult):
                return report
            show(report)
            if is_cancelled():
                return self._stop("cancelled", "cancelled", report)
        raise AssertionError("a search ends with its result")

    def _conclude(self, path: list[GlobalState] | None, seen: int) -> SearchResult[End]:
        bounds = dict(self.space.bounds)
        settings = " ".join(f"{name}={name_faults(str(value)) if name == KINDS else value}" for name, value in bounds.items())
        within = settings and f" within the bounds {settings}"
        if path is None:
            message = f"not reachable from here{within}; the search has seen all {seen:,} states"
            if self.doubt:
                message += f". A real cluster may still meet the condition, because {self.doubt}"
            return SearchResult("unreachable", None, 0, seen, bounds, message)
        position = self.follow(self.space.model, path)
        assert position is not None, "the model without bounds lacks a step of the search"
        steps = len(path) - 1
        message = f"reached in {format_step_count(steps)}, which is the shortest way{within}"
        return SearchResult("found", position, steps, seen, bounds, message if steps else "reached here already")

    def _stop(self, outcome: Literal["cancelled", "limit"], words: str, progress: Progress) -> SearchResult[End]:
        message = f"undecided: the search was {words} after {progress.states:,} states, at a depth of {progress.depth}"
        return SearchResult(outcome, None, 0, progress.states, dict(self.space.bounds), message)


def choose_budgets(left: Mapping[str, int], given: Mapping[str, int], fixed: Collection[str]) -> dict[str, int]:
    """Return the budgets that are `left`, replaced by those that are `given`. Raises InvalidInput.

    A `fixed` budget cannot be raised: the model would lack its steps, and the search would claim to have tried them.
    """
    for name, count in given.items():
        if name not in left:
            raise InvalidInput("budgets", None, f"{name}: {explain_unknown_key(name, left)}")
        if type(count) is not int or not 0 <= count <= SIZE_MAX:
            raise InvalidInput("budgets", None, shortened(f"{name}: expected a number from 0 to {SIZE_MAX}, got {count!r}"))
        if name in fixed and count > left[name]:
            raise InvalidInput(
                "budgets", None, f"{name}: expected at most {left[name]}; more needs other settings of the scenario"
            )
    return {**left, **given}


def _run_proof(proof: Proof, depth: int, states_max: int) -> Generator[Progress, None, int | None]:
    """Return the result of a proof, or None if it needs too many states. The search for a path has paused at this `depth`."""
    try:
        while (seen := next(proof)) < states_max:
            yield Progress(seen, depth)
    except StopIteration as end:
        return cast(int | None, end.value)
    proof.close()
    return None


def _search_state(space: Space, is_goal: Callable[[GlobalState], bool]) -> _Work:
    """Search for the nearest state that is a goal. It returns no path only after it has seen all states."""
    parents: dict[Hashable, Hashable] = {space.first: None}
    if is_goal(space.decode(space.first)):
        return [space.decode(space.first)], 1
    waiting = [(space.first, 0)]
    for count, (state, depth) in enumerate(waiting):
        if not count % SLICE:
            yield Progress(len(parents), depth)
        for _, successor in space.expand(state):
            if successor in parents:
                continue
            parents[successor] = state
            if is_goal(space.decode(successor)):
                return _trace_back(space, parents, successor), len(parents)
            waiting.append((successor, depth + 1))
    return None, len(parents)


def _search_dead_end(space: Space, wanted: Recoverable) -> _Work:
    """Search for the nearest state from which the goal of a `Recoverable` is out of reach. That takes all states."""
    parents: dict[Hashable, Hashable] = {space.first: None}
    sources = defaultdict[Hashable, list[Hashable]](list)
    recovering = []
    waiting = [(space.first, 0)]
    for count, (state, depth) in enumerate(waiting):
        if not count % SLICE:
            yield Progress(len(parents), depth)
        if wanted.goal(*space.decode(state).locals):
            recovering.append(state)
        for costs, successor in space.expand(state):
            if {*wanted.without}.isdisjoint(list_budget_names(costs)):
                sources[successor].append(state)
            if successor not in parents:
                parents[successor] = state
                waiting.append((successor, depth + 1))
    for state in recovering:
        recovering += sources.pop(state, ())
    recovers = {*recovering}
    for state in parents:
        if state not in recovers and wanted.when(*space.decode(state).locals):
            return _trace_back(space, parents, state), len(parents)
    return None, len(parents)


def _trace_back(space: Space, parents: dict[Hashable, Hashable], last: Hashable) -> list[GlobalState]:
    states = [last]
    while (parent := parents[states[-1]]) is not None:
        states.append(parent)
    return [*map(space.decode, reversed(states))]
