"""Builds the state graph on which `kubeproof explore` checks the liveness theorems of specifications.

A theorem's *goal* is what must eventually happen, and a counterexample is a fair run that misses it (refinement/goals.py).
Finding one needs all states with their edges, which a normal search does not keep. So small graphs are rebuilt in plain Python,
larger ones by the compiled search, and beyond STATES_MAX the goals are reported as not checked. `kubeproof replay` uses the
same check on a single path.
"""

from collections.abc import Sequence

from kubeproof.conformance.explore.distributed.search import DistributedExploration
from kubeproof.conformance.explore.explored_graph import ExploredGraph, number_states
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.explore.graph import Way
from kubeproof.conformance.explore.numbering import list_permutations
from kubeproof.conformance.explore.state_graph import StateGraph
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.refinement.goals import UNDETERMINED, Outcome, check_goals, list_theorems
from kubeproof.conformance.refinement.maps import RefinementMap
from kubeproof.conformance.refinement.whole import StateMapping
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import pause_collector
from kubeproof.conformance.scenarios.coverage import Search

AnyMapping = RefinementMap | StateMapping

PLAIN_STATES_MAX = 1_000
"""Up to this size, plain Python builds a graph as fast as the compiled search."""
STATES_MAX = 2_000_000
"""The graph of so many states takes more than a gigabyte."""
TOO_LARGE = f"fair runs are searched among at most {STATES_MAX:,} states"


def check_theorems(mappings: Sequence[AnyMapping], search: Search, limits: Limits) -> dict[str, Outcome]:
    """Check all theorems after a complete search. Raises LimitReached."""
    model = search.model
    outcomes: dict[str, Outcome] = {}
    applicable: list[AnyMapping] = []
    for mapping in mappings:
        theorems = list_theorems(mapping)
        if theorems and isinstance(mapping, RefinementMap) and (lacking := mapping.lacks_for_goals(model)):
            outcomes |= dict.fromkeys(theorems, Outcome(unchecked=f"it needs {' and '.join(lacking)}"))
        elif theorems:
            outcomes |= dict.fromkeys(theorems, Outcome(unchecked=TOO_LARGE, is_open=True))
            applicable.append(mapping)
    # The search has counted one state for all that are symmetric, and fairness tells these apart.
    states = search.statistics.distinct * len(list_permutations(model))
    if not applicable or states > STATES_MAX:
        return outcomes
    has_whole_states = any(isinstance(mapping, StateMapping) for mapping in applicable)
    with pause_collector():
        if isinstance(search, Exploration) and states > PLAIN_STATES_MAX and not has_whole_states:
            return outcomes | _check_explored(applicable, search, limits)
        graph = StateGraph(model, limits, () if model.is_whole else search.taken_steps())
        for mapping in applicable:
            outcomes |= check_goals(mapping, model, graph, limits)
    return outcomes


def _check_explored(mappings: Sequence[AnyMapping], search: Exploration, limits: Limits) -> dict[str, Outcome]:
    """Check theorems on the graph of a compiled search. As it lacks dropped moves, each lasso is checked again with them."""
    model = search.model
    graph = ExploredGraph(number_states(model, limits, None if isinstance(search, DistributedExploration) else search))
    outcomes = {}
    for mapping in mappings:
        for id_, outcome in check_goals(mapping, model, graph, limits).items():
            outcomes[id_] = outcome
            if outcome.lasso is not None:
                again = _check_path(mapping, model, [*outcome.lasso.way, *outcome.lasso.loop], limits)[id_]
                outcomes[id_] = again if again.lasso or again.is_open else Outcome(unchecked=UNDETERMINED, is_open=True)
    return outcomes


def find_missed_goal(mapping: RefinementMap, model: Model, way: Way, limits: Limits) -> str | None:
    """Return the id of a theorem whose goal a fair run through the states of a path misses. Raises LimitReached."""
    outcomes = _check_path(mapping, model, way, limits)
    return next((id_ for id_, outcome in outcomes.items() if outcome.lasso is not None), None)


def _check_path(mapping: AnyMapping, model: Model, way: Way, limits: Limits) -> dict[str, Outcome]:
    return check_goals(mapping, model, StateGraph(model, limits, way=way), limits)
