"""Searches a state graph for a fair infinite run, which is the counterexample to a liveness theorem.

refinement/ asks questions such as "can the system stay forever in states where the goal is false?". Such a run is a *lasso*: a
path into a loop. It is found in the strongly connected components of the graph, and must be weakly fair: no *fairness class* of
moves may stay enabled throughout the loop without being taken.

These classes are finer than those of `Eventually` (liveness.py): events with different arguments, such as two keys of a work
queue, are different classes. state_graph.py builds the graph in plain Python, and explored_graph.py from a compiled search.
"""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

import numpy as np

from kubeproof.conformance.explore.compiled.graph import (
    find_reachable,
    find_shortest_path,
    find_strong_components,
    index_by_source,
)
from kubeproof.conformance.explore.compiled.tables import Ints
from kubeproof.conformance.explore.fairness import (
    FairnessCondition,
    Marks,
    build_fair_loop,
    find_fair_component,
    list_fairness_conditions,
)
from kubeproof.conformance.explore.liveness import Lasso
from kubeproof.conformance.explore.system import Local, Transition

OUTSIDE = -1
"""The target of an edge that leaves the graph."""


class Edges(NamedTuple):
    """All edges, as parallel arrays. An edge `is_fault` if it takes from a budget other than that of time."""

    source: Ints
    target: Ints
    fairness_class: Ints
    is_fault: Marks
    is_dropped: Marks
    """Whether a bound keeps the move from being taken."""


class Runs(NamedTuple):
    """The runs to look for: from a state in `begin` they stay in `inside` and on `allowed` edges, and return to `recurring`.

    They are weakly fair to the `obligatory` edges. A run that ends counts as staying in its last state forever.
    """

    begin: Marks
    inside: Marks
    recurring: Marks
    allowed: Marks
    obligatory: Marks


class FairRun(NamedTuple):
    """The states from the `entry` of one of these runs to its loop, and those of the loop, whose first state is repeated."""

    entry: list[int]
    loop: list[int]


class FairGraph(ABC):
    """A state graph that knows the local steps of each edge. The initial state has the number 0."""

    rows: Ints
    """For each state, the number of the local state of each component."""
    edges: Edges
    steps: list[Transition]
    """The distinct local steps."""
    uses: tuple[Ints, Ints]
    """Pairs of an edge and one of its local steps, as two columns."""

    @abstractmethod
    def number(self, component: int, local: Local) -> int:
        """Return the number of a local state."""

    @abstractmethod
    def get_local(self, number: int) -> Local:
        """Return the local state with this number."""

    @abstractmethod
    def make_lasso(self, run: FairRun, runs: Runs) -> Lasso:
        """Return the actions of one of these runs, from the first state on."""

    def name_bound(self, state: int) -> str | None:  # noqa: ARG002
        """Return a bound that is known to drop a move from a state, unless that is a fault."""
        return None

    def mark_edges(self, of_steps: Sequence[bool] | Marks) -> Marks:
        """Return for each edge whether one of its local steps is marked."""
        edges, steps = self.uses
        marks = np.zeros(len(self.edges.source), np.bool_)
        marks[edges[np.asarray(of_steps, np.bool_)[steps]]] = True
        return marks

    def mark_reachable(self, begin: Marks) -> Marks:
        """Return for each state whether it is one of these, or can be reached from one."""
        source, target, *_ = self.edges
        first, targets = index_by_source(source[target != OUTSIDE], target[target != OUTSIDE], len(begin))
        reached: Marks = find_reachable(first, targets, begin)
        return reached

    def find_fair_run(self, runs: Runs) -> FairRun | None:
        """Return one of these runs, if there is any."""
        count = len(self.rows)
        starts_inside = runs.inside[self.edges.source]
        source, target, classes = (column[starts_inside] for column in self.edges[:3])
        stays = runs.allowed[starts_inside] & (target != OUTSIDE) & runs.inside[target]
        # Each state gets an edge to itself, so that an end is a loop. All edges that a run may not take lead to an extra state.
        inner_states = np.flatnonzero(runs.inside).astype(np.int32)
        source = np.concatenate([source, inner_states])
        target = np.concatenate([np.where(stays, target, count), inner_states]).astype(np.int32)
        classes = np.concatenate([np.where(runs.obligatory[starts_inside], classes, -1), np.full(len(inner_states), -1)]).astype(
            np.int32
        )
        first, targets = index_by_source(source, target, count + 1)
        begin = np.append(runs.begin & runs.inside, False)
        recurring = np.append(runs.recurring, False)
        inside = find_reachable(first, targets, begin) & np.append(runs.inside, False)
        component = find_strong_components(first, targets, inside)
        component[~np.isin(component, component[recurring])] = -1
        fair = find_fair_component(component, source, target, classes) if (component >= 0).any() else None
        if fair is None:
            return None
        members = component == fair
        loop = build_fair_loop(
            first,
            targets,
            members,
            [*list_fairness_conditions(members, source, target, classes), FairnessCondition(recurring, set())],
        )
        if begin[loop[0]]:
            return FairRun(loop[:1], loop)
        is_entry = np.arange(count + 1) == loop[0]
        can_enter = find_reachable(*index_by_source(target, source, count + 1), is_entry)
        return FairRun(find_shortest_path(first, targets, inside, int(np.argmax(begin & can_enter)), is_entry).tolist(), loop)

    def choose_edges(self, states: Sequence[int], runs: Runs) -> list[int]:
        """Return the allowed edges along these states. One from a state to itself is omitted, unless it is obligatory."""
        source, target, *_ = self.edges
        chosen = []
        for before, after in pairwise(states):
            parallel = runs.allowed & (source == before) & (target == after)
            if (parallel & runs.obligatory).any():
                chosen.append(int(np.argmax(parallel & runs.obligatory)))
            elif before != after:
                chosen.append(int(np.argmax(parallel)))
        return chosen
