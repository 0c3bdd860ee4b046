"""Weak fairness for liveness checks: finds loops in a state graph that starve no action.

A loop in which a message is deliverable all the time but never delivered is no real counterexample. Actions are therefore
grouped into *fairness classes*, such as "the timeout of node 1". A loop is fair if every class either happens in it or is
disabled in one of its states.

liveness.py and fair_graph.py first choose a strongly connected component that has such a loop (`find_fair_component`), and then
construct the loop (`build_fair_loop`). `is_fair` confirms a loop independently of the search's tables.
"""

from collections.abc import Hashable, Sequence
from itertools import pairwise
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from kubeproof.conformance.explore.compiled.graph import find_shortest_path
from kubeproof.conformance.explore.compiled.tables import Ints, Numbers
from kubeproof.conformance.explore.local_steps import LocalSteps
from kubeproof.conformance.explore.plain import RECEIVE, GlobalState, Move, UnderWay, generate_moves, is_within_bounds, take
from kubeproof.conformance.explore.system import Model

Marks = NDArray[np.bool_]


class FairnessCondition(NamedTuple):
    """What a fair loop owes one class: it visits a state where the class is disabled (`idle`), or takes one of its `edges`."""

    idle: Marks
    edges: set[tuple[int, int]]

    def is_met_by(self, path: Sequence[int]) -> bool:
        """Return whether a path through these states meets the condition."""
        return any(self.idle[state] for state in path) or any(step in self.edges for step in pairwise(path))


def classify_edges(steps: LocalSteps, via: Ints, unfair: frozenset[str]) -> Ints:
    """Return the number of each edge's fairness class, or -1 for an action that need not happen."""
    kinds: dict[Hashable, int] = {None: -1}
    numbers = []
    distinct_labels, inverse = np.unique(via, return_inverse=True)
    for label in distinct_labels.tolist():
        kind = steps.classify_edge(label)
        # The kind of a component's own event is a pair of the component and the name.
        name = kind[1] if isinstance(kind, tuple) and not isinstance(kind, UnderWay) else kind
        numbers.append(-1 if name in unfair else kinds.setdefault(kind, len(kinds)))
    classes: Ints = np.array(numbers, np.int32)[inverse]
    return classes


def find_fair_component(component: Ints, source: Ints, target: Ints, classes: Ints) -> int | None:
    """Find a strongly connected component with a fair loop: every action enabled in all of its states happens inside it."""
    starts_inside = component[source] >= 0
    stays_inside = starts_inside & (component[source] == component[target])
    sizes = np.bincount(component[component >= 0])
    fair = np.zeros(len(sizes), np.bool_)
    fair[component[source[stays_inside]]] = True
    is_obligatory = starts_inside & (classes >= 0)
    width = np.array([classes.max(initial=0) + 1], np.int64)
    enabled = np.unique(source[is_obligatory] * width + classes[is_obligatory])
    # A pair of a component and a class is one number, since numpy sorts numbers many times faster than rows.
    pairs, enabled_counts = np.unique(component[enabled // width] * width + enabled % width, return_counts=True)
    happens_inside = stays_inside & is_obligatory
    starved = np.setdiff1d(
        pairs[enabled_counts == sizes[pairs // width]], component[source[happens_inside]] * width + classes[happens_inside]
    )
    fair[starved // width] = False
    return int(np.argmax(fair)) if fair.any() else None


def list_fairness_conditions(members: Marks, source: Ints, target: Ints, classes: Ints) -> list[FairnessCondition]:
    """Return the conditions of a fair loop in a component, one for each fairness class."""
    is_obligatory = members[source] & (classes >= 0)
    conditions = []
    for fairness_class in np.unique(classes[is_obligatory]).tolist():
        of_class = is_obligatory & (classes == fairness_class)
        idle = members.copy()
        idle[source[of_class]] = False
        stays = of_class & members[target]
        conditions.append(FairnessCondition(idle, set(zip(source[stays].tolist(), target[stays].tolist(), strict=True))))
    return conditions


def build_fair_loop(first: Numbers, targets: Ints, members: Marks, conditions: Sequence[FairnessCondition]) -> list[int]:
    """Return a loop through a component that meets all conditions. The first state is repeated at the end."""
    start = int(np.argmax(members))
    path = [start]
    for condition in conditions:
        if not condition.is_met_by(path):
            goals = condition.idle.copy()
            goals[[source for source, _ in condition.edges]] = True
            if not goals[path[-1]]:
                path += find_shortest_path(first, targets, members, path[-1], goals).tolist()[1:]
            if not condition.idle[path[-1]]:
                path.append(next(target for source, target in condition.edges if source == path[-1]))
    if len(path) == 1 or path[-1] != start:
        is_start = np.zeros_like(members)
        is_start[start] = True
        path += find_shortest_path(first, targets, members, path[-1], is_start).tolist()[1:]
    return path


# ---- fairness in the plain semantics


def is_fair(model: Model, loop: Sequence[GlobalState], unfair: frozenset[str]) -> bool:
    """Return whether the loop through these states is fair according to plain.py. The last state leads to the first."""
    always_enabled: set[Hashable] | None = None
    done: set[Hashable] = set()
    for state, following in zip(loop, [*loop[1:], loop[0]], strict=True):
        enabled: set[Hashable] = set()
        for move in generate_moves(model, state):
            reached = take(model, state, move)
            kind = _classify_move(model, move)
            if kind is None or move.name in unfair:
                continue
            if reached is not None and is_within_bounds(model, reached[1]):
                enabled.add(kind)
                if reached[1] == following:
                    done.add(kind)
        always_enabled = enabled if always_enabled is None else always_enabled & enabled
    return always_enabled is not None and always_enabled <= done


def _classify_move(model: Model, move: Move) -> Hashable:
    """Return the fairness class of a move, in the same form as `LocalSteps` does for an edge."""
    if move.under_way is not None:
        return move.under_way if move.name == RECEIVE else None
    if any(move.name == joint.name for joint in model.joint_events):
        return move.name
    [(component, _)] = move.events
    return component, move.name
