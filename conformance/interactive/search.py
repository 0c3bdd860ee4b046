"""Searches breadth-first from a given state, in short slices of work, so that the caller can show progress and cancel."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Generator, Hashable
from typing import NamedTuple

from kubeproof.conformance.explore.plain import GlobalState
from kubeproof.conformance.explore.system import Recoverable, list_budget_names
from kubeproof.conformance.interactive.screen import Progress
from kubeproof.conformance.interactive.spaces import Space

SLICE = 16
"""The number of states that are expanded between two reports of progress."""


class Searched(NamedTuple):
    """The `states` of a shortest way, from the first one on, or None if there is none. `seen` counts the states of the search."""

    states: list[GlobalState] | None
    seen: int


def search_state(space: Space, is_goal: Callable[[GlobalState], bool]) -> Generator[Progress, None, Searched]:
    """Search for the nearest state that is a goal. It returns no way only after it has seen all states."""
    parents: dict[Hashable, Hashable] = {space.first: None}
    if is_goal(space.decode(space.first)):
        return Searched([space.decode(space.first)], 1)
    waiting = [(space.first, 0)]
    for count, (state, depth) in enumerate(waiting):
        if not count % SLICE:
            yield Progress(len(parents), depth)
        for _, successor in space.expand(state):
            if successor in parents:
                continue
            parents[successor] = state
            if is_goal(space.decode(successor)):
                return Searched(_trace_back(space, parents, successor), len(parents))
            waiting.append((successor, depth + 1))
    return Searched(None, len(parents))


def search_dead_end(space: Space, wanted: Recoverable) -> Generator[Progress, None, Searched]:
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
            return Searched(_trace_back(space, parents, state), len(parents))
    return Searched(None, len(parents))


def _trace_back(space: Space, parents: dict[Hashable, Hashable], last: Hashable) -> list[GlobalState]:
    states = [last]
    while (parent := parents[states[-1]]) is not None:
        states.append(parent)
    return [*map(space.decode, reversed(states))]
