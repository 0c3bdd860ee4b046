"""The graph of a search whose states are numbered, and paths through it, replayed by the system itself.

A path is replayed step by step without any table. If the system does not follow it, the explorer is wrong, and that is an
internal error.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import Protocol

from kubeproof.conformance.explore.compiled.tables import Ints
from kubeproof.conformance.explore.frontier import Store
from kubeproof.conformance.explore.local_steps import LocalSteps
from kubeproof.conformance.explore.plain import GlobalState, UnderWay, first_state, successors
from kubeproof.conformance.explore.system import Action, Model, Network

Way = list[tuple[Action, GlobalState]]
"""A path: actions, each with the state that it leads to. It begins in the first state, except in `way_along`."""


class Graph(Protocol):
    """What a search with numbered states has found. `stored` has the row and the parent of each state."""

    model: Model
    steps: LocalSteps
    stored: Store | None

    @property
    def edges(self) -> tuple[Ints, Ints, Ints]:
        """The edges, as arrays of sources, targets and `via` (tables.py)."""

    @property
    def ended(self) -> list[int]:
        """The numbers of the states without any successor."""


def way_to(graph: Graph, state: int) -> Way:
    """A shortest path to the state with this number, replayed by the system."""
    assert graph.stored is not None
    chain = [state]
    while chain[-1]:
        chain.append(int(graph.stored.parents[chain[-1]]))
    return replayed(graph.model, _states(graph, reversed(chain)))


def way_along(graph: Graph, states: list[int]) -> Way:
    """The path through these states, beginning in the first of them, replayed by the system."""
    return replayed(graph.model, _states(graph, iter(states)), anywhere=True)


def replayed(model: Model, states: Iterator[GlobalState], *, anywhere: bool = False) -> Way:
    """The path through these states, replayed by the system. Unless it may begin `anywhere`, it begins in the first state."""
    way: Way = []
    chain = list(states)
    assert anywhere or chain[0] == first_state(model), "the explorer begins in another state than the system"
    for state, wanted in pairwise(chain):
        action = next((action for action, reached in successors(model, state) if reached == wanted), None)
        assert action is not None, f"the system does not take the step that the explorer took: {state} to {wanted}"
        way.append((action, wanted))
    return way


def _states(graph: Graph, numbers: Iterator[int]) -> Iterator[GlobalState]:
    assert graph.stored is not None
    for number in numbers:
        yield decoded(graph, graph.stored.rows[number].tolist())


def decoded(graph: Graph, row: list[int]) -> GlobalState:
    """The global state that a row represents."""
    steps = graph.steps
    model = graph.model
    components = len(model.component_names)
    locals_ = tuple(steps.ids.states[local] for local in row[:components])
    messages: list[UnderWay] = [steps.ids.messages[message] for message in row[components + 1 :] if message >= 0]
    if model.network is not Network.FIFO:
        messages.sort(key=repr)
    return GlobalState(locals_, tuple(messages), steps.budgets.left[row[components]])
