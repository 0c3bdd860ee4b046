"""Finds out what the violation of a user's invariant takes in the search of a failover: an ordinary order, or a slow component.

The shortest counterexample omits every step that it can do without, so it often overtakes a controller for no reason. A second
search then takes only the ordinary steps (`failover_model/checks/overtaking.py`). If that finds nothing, each overtaken component
in turn is the only one that may be slow, so that the result blames no other.
"""

from collections import deque
from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from typing import cast

from kubeproof.conformance.explore.graph import Way
from kubeproof.conformance.explore.plain import generate_successors, make_initial_state
from kubeproof.conformance.explore.system import Action, Event, Model
from kubeproof.conformance.run.limits import FirstTurn, LimitReached, Limits
from kubeproof.conformance.run.results.details.exploration import SlowOrder
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.systems.kubernetes.failover_model.checks.overtaking import PROMPT, SKIPPING, Pace, judge_moves
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import State
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster

STATES_MAX = 40_000
"""The budget of each further search. A time limit extends only that for an ordinary order."""


def prefer_ordinary(model: Model, invariant: str, way: Way, limits: Limits) -> tuple[Way, SlowOrder | None, list[Gap]]:
    """Return the most ordinary path to a violation, the components that are slow in it, and the gap that a limit leaves."""
    overtaken = _find_overtaken(model, way)
    if not overtaken:
        return way, None, []
    [holds] = [each.holds for each in model.always if each.id == invariant]
    try:
        ordinary = _search(model, holds, (), limits)
    except LimitReached as limit:
        gap = limit.make_gap((invariant,), progress=f"before it was known whether the violation of {invariant} needs a delay")
        return way, _describe_order(model, way, is_needed=False), [gap]
    if ordinary:
        return ordinary, None, []
    if len(overtaken) > 1:
        delays_first = sorted(overtaken, key=lambda kind: kind in SKIPPING)
        with suppress(LimitReached):
            way = next(filter(None, (_search(model, holds, [kind], FirstTurn(limits)) for kind in delays_first)), way)
    # For an undecided invariant, the states that the model omits may have an ordinary order.
    return way, _describe_order(model, way, is_needed=invariant not in model.undecided), []


def _describe_order(model: Model, way: Way, *, is_needed: bool) -> SlowOrder:
    steps = _find_overtaken(model, way)
    slow = {PROMPT[kind]: step for kind, step in steps.items() if kind in PROMPT}
    failing = {SKIPPING[kind]: step for kind, step in steps.items() if kind in SKIPPING}
    return SlowOrder(slow, failing, is_needed)


def _find_overtaken(model: Model, way: Way) -> dict[str, int]:
    """Return the kinds of task and of write that a path overtakes, each with the number of the last step that does so."""
    cluster = cast(Cluster, model.system)
    [state] = cluster.initial()
    pace = Pace()
    steps: dict[str, int] = {}
    for number, (action, _) in enumerate(way, 1):
        moves = cluster.list_moves(state)
        taken, overtaken, pace = next(judged for judged in judge_moves(pace, moves) if judged[0] == _get_number(action))
        steps |= dict.fromkeys(sorted(overtaken), number)
        state = moves[taken].after
    return steps


def _search(model: Model, holds: Callable[[State], bool], slow: Collection[str], limits: Limits) -> Way | None:
    """Return a shortest path to a violation in which only these kinds are overtaken. Raises LimitReached."""
    cluster = cast(Cluster, model.system)
    first = cluster.initial()[0], Pace()
    visited = {first}
    queue: deque[tuple[State, Pace, tuple[int, ...]]] = deque([(*first, ())])
    while queue:
        limits.check()
        if len(visited) > STATES_MAX and not limits.ask_for_more():
            raise limits.explain_budget(STATES_MAX)
        state, pace, path = queue.popleft()
        moves = cluster.list_moves(state)
        for number, overtaken, next_pace in judge_moves(pace, moves):
            after = moves[number].after
            if overtaken.issubset(slow) and (after, next_pace) not in visited:
                if not holds(after):
                    return _make_way(model, (*path, number))
                visited.add((after, next_pace))
                queue.append((after, next_pace, (*path, number)))
    return None


def _make_way(model: Model, numbers: Iterable[int]) -> Way:
    """Return the path of the moves with these numbers. States would not suffice, since different faults can lead to one."""
    reached = make_initial_state(model)
    way: Way = []
    for number in numbers:
        action, reached = next(step for step in generate_successors(model, reached) if _get_number(step[0]) == number)
        way.append((action, reached))
    return way


def _get_number(action: Action) -> object:
    """Return the position of a move among those of its state."""
    return cast(Event, action.taken[0].cause).argument
