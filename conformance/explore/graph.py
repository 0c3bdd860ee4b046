"""Turns a path that the compiled search has found into real states and actions, for counterexamples.

The search knows a state only as a row of integer ids. Here the rows are decoded, and the path is replayed step by step on the
system itself (plain.py), without any cached table. That recovers the actions, and it also checks the explorer: if the system
does not follow the path, that is an internal error.
"""

from collections.abc import Iterator
from itertools import pairwise
from typing import Protocol

from kubeproof.conformance.explore.compiled.tables import Ints
from kubeproof.conformance.explore.frontier import Store
from kubeproof.conformance.explore.local_steps import LocalSteps
from kubeproof.conformance.explore.plain import GlobalState, UnderWay, generate_successors, make_initial_state
from kubeproof.conformance.explore.system import Action, Model, Network

Way = list[tuple[Action, GlobalState]]
"""A path: actions, each with the state that it leads to. It starts in the initial state, except in `way_along`."""


class Graph(Protocol):
    """The state graph of a search with numbered states. `stored` has the row and the parent of each state."""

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
    """Return a shortest path to the state with this number, replayed by the system."""
    assert graph.stored is not None
    chain = [state]
    while chain[-1]:
        chain.append(int(graph.stored.parents[chain[-1]]))
    return replay_states(graph.model, _decode_states(graph, reversed(chain)))


def way_along(graph: Graph, states: list[int]) -> Way:
    """Return the path through these states, starting in the first of them, replayed by the system."""
    return replay_states(graph.model, _decode_states(graph, iter(states)), anywhere=True)


def replay_states(model: Model, states: Iterator[GlobalState], *, anywhere: bool = False) -> Way:
    """Return the actions between these states. The path starts in the initial state, unless it may start `anywhere`."""
    path: Way = []
    chain = list(states)
    assert anywhere or chain[0] == make_initial_state(model), "the explorer begins in another state than the system"
    for state, wanted in pairwise(chain):
        action = next((action for action, reached in generate_successors(model, state) if reached == wanted), None)
        assert action is not None, f"the system does not take the step that the explorer took: {state} to {wanted}"
        path.append((action, wanted))
    return path


def _decode_states(graph: Graph, numbers: Iterator[int]) -> Iterator[GlobalState]:
    assert graph.stored is not None
    for number in numbers:
        yield decoded(graph, graph.stored.rows[number].tolist())


def decoded(graph: Graph, row: list[int]) -> GlobalState:
    """Return the global state that a row represents."""
    steps = graph.steps
    model = graph.model
    components = len(model.component_names)
    locals_ = tuple(steps.ids.states[local] for local in row[:components])
    messages: list[UnderWay] = [steps.ids.messages[message] for message in row[components + 1 :] if message >= 0]
    if model.network is not Network.FIFO:
        messages.sort(key=repr)
    return GlobalState(locals_, tuple(messages), steps.budgets.left[row[components]])
