"""Checks the goals of liveness theorems for the specifications that a scenario refines, and again for a replayed run."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from kubeproof.conformance.explore.graph import Way
from kubeproof.conformance.explore.state_graph import StateGraph, TooLarge
from kubeproof.conformance.explore.system import Model, Transition
from kubeproof.conformance.refinement.goals import Outcome, check_goals, list_theorems
from kubeproof.conformance.refinement.maps import RefinementMap
from kubeproof.conformance.refinement.whole import StateMapping
from kubeproof.conformance.run.collector import without_collector
from kubeproof.conformance.run.limits import Limits

STATES_MAX = 10_000
"""The graph for fair runs is built in plain Python, which takes about a second for so many states."""
TOO_LARGE = f"fair runs are searched among at most {STATES_MAX:,} states: explore a smaller size"


def check_theorems(
    mappings: Sequence[RefinementMap | StateMapping], model: Model, states: int, taken: Iterable[Transition], limits: Limits
) -> dict[str, Outcome]:
    """Check all theorems after a complete search, which has found so many states and has `taken` these steps."""
    outcomes: dict[str, Outcome] = {}
    applicable: list[RefinementMap | StateMapping] = []
    for mapping in mappings:
        theorems = list_theorems(mapping)
        if theorems and isinstance(mapping, RefinementMap) and (lacking := mapping.lacks_for_goals(model)):
            outcomes |= dict.fromkeys(theorems, Outcome(unchecked=f"it needs {' and '.join(lacking)}"))
        elif theorems:
            outcomes |= dict.fromkeys(theorems, Outcome(unchecked=TOO_LARGE))
            applicable.append(mapping)
    if not applicable or states > STATES_MAX:
        return outcomes
    with without_collector():
        graph = StateGraph(model, () if model.is_whole else taken)
        try:
            graph.explore(limits, STATES_MAX)
        except TooLarge:  # The search has counted one state for all that are symmetric.
            return outcomes
        for mapping in applicable:
            outcomes |= check_goals(mapping, model, graph, limits)
    return outcomes


def misses_goal(mapping: RefinementMap, model: Model, way: Way, limits: Limits) -> bool:
    """Whether a fair run through the states of a path misses the goal of a theorem. Raises LimitReached."""
    graph = StateGraph(model)
    graph.follow(way)
    return any(outcome.lasso is not None for outcome in check_goals(mapping, model, graph, limits).values())
