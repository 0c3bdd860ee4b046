"""Checks the liveness properties of a model on its complete state graph, after the search (explorer.py).

- `recoverable` (AG EF in CTL) says that a goal always remains reachable. It is checked by a backward search from the goal.
- `eventually` says that every fair run reaches a goal. A counterexample is a run that ends before the goal, or a *lasso*: a
  path into a fair loop that avoids the goal.

Fairness is weak (fairness.py): nothing stays enabled forever without happening, except for the events in `Eventually.unfair`.
"""

from collections.abc import Callable
from typing import NamedTuple

import numpy as np

from kubeproof.conformance.explore.compiled.graph import (
    find_reachable,
    find_shortest_path,
    find_strong_components,
    index_by_source,
)
from kubeproof.conformance.explore.compiled.tables import Ints, Numbers
from kubeproof.conformance.explore.fairness import (
    Marks,
    build_fair_loop,
    classify_edges,
    find_fair_component,
    is_fair,
    list_fairness_conditions,
)
from kubeproof.conformance.explore.graph import Graph, Way, way_along, way_to
from kubeproof.conformance.explore.judge import Broken
from kubeproof.conformance.explore.predicates import evaluate_predicate
from kubeproof.conformance.explore.system import Eventually, Recoverable
from kubeproof.conformance.run.limits import Limits


class Lasso(NamedTuple):
    """A run that never reaches the goal: after `way` it repeats `loop` forever.

    If `loop` is empty, the goal is unreachable from the end of `way`.
    """

    way: Way
    loop: Way


class NotReached(Broken):
    """A goal is unreachable from some state, or a fair run never reaches it. `lasso` is the run, from the first state on."""

    def __init__(self, wanted: Recoverable | Eventually, lasso: Lasso) -> None:
        super().__init__(wanted, len(lasso.way), -1)
        self.lasso = lasso


def check_liveness(exploration: Graph, limits: Limits) -> dict[str, bool]:
    """Check `recoverable` and `eventually` once all states are known. Raises NotReached or LimitReached.

    Returns whether each applies, which it does if its `when` is true in some state.
    """
    for recoverable in exploration.model.recoverable:
        limits.check()
        if (way := find_unrecoverable_path(exploration, recoverable)) is not None:
            raise NotReached(recoverable, Lasso(way, []))
    for eventually in exploration.model.eventually:
        limits.check()
        if (lasso := find_lasso(exploration, eventually)) is not None:
            raise NotReached(eventually, lasso)
    applies: dict[str, bool] = {}
    goals: list[Recoverable | Eventually] = [*exploration.model.recoverable, *exploration.model.eventually]
    for goal in goals:
        states = ([exploration.steps.ids.states[local] for local in row] for row in _get_local_ids(exploration))
        applies[goal.id] = applies.get(goal.id, True) and any(
            evaluate_predicate(goal.id, goal.when, [state])[0] for state in states
        )
    return applies


def find_unrecoverable_path(exploration: Graph, wanted: Recoverable) -> Way | None:
    """Return a shortest path to a state from which the goal is unreachable, or None if there is none."""
    source, target, via = exploration.edges
    steps = exploration.steps
    allowed = ~np.isin(steps.find_edge_costs(via), steps.budgets.list_costs_using(wanted.without))
    goal = mark_states(exploration, wanted.goal, wanted.id)
    first, targets = index_by_source(target[allowed], source[allowed], len(goal))
    stuck = mark_states(exploration, wanted.when, wanted.id) & ~find_reachable(first, targets, goal)
    return way_to(exploration, int(np.argmax(stuck))) if stuck.any() else None


def find_lasso(exploration: Graph, wanted: Eventually) -> Lasso | None:
    """Return a fair run that never reaches the goal, or None if there is none."""
    if exploration.model.symmetry is not None:
        raise ValueError("fair runs are looked for among all states, not only among one of each orbit")
    source, target, via = exploration.edges
    is_not_goal = ~mark_states(exploration, wanted.goal, wanted.id)
    first, targets = index_by_source(source, target, len(is_not_goal))
    avoids_goal = is_not_goal[source] & is_not_goal[target]
    inner_first, inner_targets = index_by_source(source[avoids_goal], target[avoids_goal], len(is_not_goal))
    inside = find_reachable(inner_first, inner_targets, is_not_goal & mark_states(exploration, wanted.when, wanted.id))
    for state in exploration.ended:
        if inside[state]:
            return Lasso(_find_path_avoiding_goal(exploration, first, targets, wanted, inside, state), [])
    component = find_strong_components(inner_first, inner_targets, inside)
    classes = classify_edges(exploration.steps, via, wanted.unfair)
    fair = find_fair_component(component, source, target, classes)
    if fair is None:
        return None
    members = component == fair
    loop = build_fair_loop(inner_first, inner_targets, members, list_fairness_conditions(members, source, target, classes))
    lasso = Lasso(_find_path_avoiding_goal(exploration, first, targets, wanted, inside, loop[0]), way_along(exploration, loop))
    states = [reached for _, reached in lasso.loop]
    assert is_fair(exploration.model, states, wanted.unfair), "the explorer's loop is not fair"
    return lasso


def mark_states(exploration: Graph, holds: Callable[..., bool], id_: str = "") -> Marks:
    """Return for each numbered state whether `holds`, a function of the property `id_`, is true of its local states."""
    locals_ = np.ascontiguousarray(_get_local_ids(exploration))
    # Each row is viewed as one value, so that the function is called only once for equal rows.
    row_values = locals_.view(np.dtype((np.void, locals_.itemsize * locals_.shape[1]))).ravel()
    _, first_indices, inverse = np.unique(row_values, return_index=True, return_inverse=True)
    known = exploration.steps.ids.states
    outcomes = np.array(
        evaluate_predicate(id_, holds, ([known[local] for local in row] for row in locals_[first_indices].tolist())), np.bool_
    )
    marked: Marks = outcomes[inverse]
    return marked


def _get_local_ids(exploration: Graph) -> Ints:
    """Return the ids of the local states of each numbered state."""
    assert exploration.stored is not None
    return exploration.stored.rows[:, : len(exploration.model.component_names)]


def _find_path_avoiding_goal(
    exploration: Graph, first: Numbers, targets: Ints, wanted: Eventually, inside: Marks, state: int
) -> Way:
    """Return a path to `state` that passes a state in which `when` holds, and avoids the goal from there on."""
    starts = np.flatnonzero(mark_states(exploration, wanted.when, wanted.id) & inside)
    goal = np.zeros_like(inside)
    goal[state] = True
    for start in starts.tolist():
        if start == state:
            return way_to(exploration, state)
        between = find_shortest_path(first, targets, inside, start, goal).tolist()
        if between:
            return way_to(exploration, start) + way_along(exploration, between)
    raise AssertionError("a state that can be reached cannot be reached")
