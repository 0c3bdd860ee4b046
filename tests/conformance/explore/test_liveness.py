"""What must be possible from everywhere, and what must happen in fair runs, against a plain search over whole states."""

from collections.abc import Hashable
from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubeproof.conformance.explore import liveness
from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.explore.fairness import is_fair
from kubeproof.conformance.explore.plain import (
    GlobalState,
    Move,
    UnderWay,
    generate_all_successors,
    generate_moves,
    generate_successors,
    is_within_bounds,
    make_initial_state,
    take,
)
from kubeproof.conformance.explore.system import Event, Eventually, Model, Recoverable, Step
from kubeproof.conformance.run.limits import Limits
from tests.conformance.explore.random_systems import STATES, among, models, naive, orbits, symmetric_models, value_of

Edge = tuple[GlobalState, Hashable, GlobalState]


def explored(model: Model) -> Exploration:
    exploration = Exploration(model, Limits(), numbered=True)
    exploration.run()
    return exploration


def kind(move: Move) -> Hashable:
    """What fairness is about."""
    if move.under_way is not None:
        return move.under_way if move.name == "receive" else None
    return move.name if move.name == "joint" else (move.events[0][0], move.name)


def edges_of(model: Model) -> tuple[set[GlobalState], list[Edge]]:
    states = naive(model).states
    taken = [(state, move, take(model, state, move)) for state in states for move in generate_moves(model, state)]
    return states, [
        (state, kind(move), end[1]) for state, move, end in taken if end is not None and is_within_bounds(model, end[1])
    ]


def backwards(edges: list[Edge], goal: set[GlobalState]) -> set[GlobalState]:
    """Who can reach the goal."""
    reached, grown = set(goal), True
    while grown:
        before = len(reached)
        reached |= {source for source, _, target in edges if target in reached}
        grown = len(reached) > before
    return reached


@settings(max_examples=40, derandomize=True, deadline=None)
@given(models(), st.integers(0, STATES - 1), st.integers(0, STATES - 1), st.booleans())
def test_what_is_possible_from_everywhere(model: Model, goal: int, start: int, without: bool) -> None:
    last, begin = map(value_of(model), (goal, start))
    budgets = ("crashes",) if without else ()
    wanted = Recoverable("r", "", lambda *all_: among(last, all_), lambda *all_: among(begin, all_), budgets)
    try:
        states, _ = edges_of(model)
    except ValueError:
        return
    place = list(model.budgets).index("crashes")
    edges: list[Edge] = [
        (state, None, reached)
        for state in states
        for _, reached in generate_successors(model, state)
        if not (without and reached.budgets[place] != state.budgets[place])
    ]
    good = backwards(edges, {state for state in states if among(last, state.locals)})
    stuck = {state for state in states if among(begin, state.locals)} - good
    way = liveness.find_unrecoverable_path(explored(model), wanted)
    assert (way is not None) == bool(stuck)
    if way is not None:
        assert (way[-1][1] if way else make_initial_state(model)) in stuck


@settings(max_examples=50, derandomize=True, deadline=None)
@given(symmetric_models(), st.integers(0, 2))
def test_what_is_possible_from_everywhere_is_so_of_orbits(model: Model, number: int) -> None:
    def reached(*locals_: Hashable) -> bool:
        return any(isinstance(local, tuple) and local[0] == number for local in locals_)

    wanted = Recoverable("r", "", reached)
    ways = [liveness.find_unrecoverable_path(explored(each), wanted) for each in (model, replace(model, symmetry=None))]
    assert [way is None for way in ways] in ([True, True], [False, False])
    if ways[0] is not None and ways[1] is not None:
        assert len(ways[0]) == len(ways[1])
        assert orbits(model, {ways[0][-1][1] if ways[0] else make_initial_state(model)}) == 1


def fair_forever(inside: set[GlobalState], edges: list[Edge]) -> set[GlobalState]:
    """Emerson and Lei's fixpoint: states from which one can stay inside for ever, and fairly."""
    kinds = {what for _, what, _ in edges} - {None}
    possible = {(source, what) for source, what, _ in edges}
    staying = set(inside)
    while True:
        within = [edge for edge in edges if edge[0] in staying and edge[2] in staying]
        left = set(staying)
        for what in kinds:
            done = {source for source, each, _ in within if each == what}
            idle = {source for source, _, _ in within if (source, what) not in possible}
            left &= backwards(within, done | idle)
        left &= {source for source, _, target in within if target in left}
        if left == staying:
            return left
        staying = left


@settings(max_examples=60, derandomize=True, deadline=None)
@given(models(), st.integers(0, STATES - 1), st.integers(0, STATES - 1), st.booleans())
def test_what_happens_in_every_fair_run(model: Model, goal: int, start: int, moves_are_fair: bool) -> None:
    last, begin = map(value_of(model), (goal, start))
    unfair: frozenset[str] = frozenset() if moves_are_fair else frozenset({"move"})
    wanted = Eventually("e", "", lambda *all_: among(last, all_), lambda *all_: among(begin, all_), unfair)
    try:
        states, edges = edges_of(model)
    except ValueError:
        return
    edges = [
        (source, None if isinstance(what, tuple) and not isinstance(what, UnderWay) and what[1] in unfair else what, target)
        for source, what, target in edges
    ]
    elsewhere = {state for state in states if not among(last, state.locals)}
    ends = {state for state in elsewhere if not list(generate_all_successors(model, state))}
    bad = fair_forever(elsewhere, edges) | ends
    within = [edge for edge in edges if edge[0] in elsewhere and edge[2] in elsewhere]
    expected = bool({state for state in elsewhere if among(begin, state.locals)} & backwards(within, bad))
    lasso = liveness.find_lasso(explored(model), wanted)
    assert (lasso is not None) == expected
    if lasso is not None:
        check_lasso(model, lasso, last, begin, unfair)


def check_lasso(model: Model, lasso: liveness.Lasso, last: Hashable, begin: Hashable, unfair: frozenset[str]) -> None:
    way = [make_initial_state(model), *(state for _, state in lasso.way)]
    met = max(at for at, state in enumerate(way) if among(begin, state.locals))
    assert all(not among(last, state.locals) for state in way[met:])
    if not lasso.loop:
        assert not list(generate_all_successors(model, way[-1]))
        return
    loop = [state for _, state in lasso.loop]
    assert loop[-1] == way[-1]
    assert all(not among(last, state.locals) for state in loop)
    assert is_fair(model, loop, unfair)


class Lamp:
    """It can be switched on, once, while it blinks for ever."""

    def initial(self) -> tuple[str, str]:
        return ("off", "dark")

    def events(self, component: int, state: Hashable) -> list[Event]:
        if component == 1:
            return [Event("blink")]
        return [Event("switch")] if state == "off" else []

    def step(self, _component: int, state: Hashable, event: Event) -> Step:
        if event.name == "switch":
            return Step("on")
        return Step("bright" if state == "dark" else "dark")

    def receive(self, _component: int, _state: Hashable, _message: object) -> None:
        raise AssertionError("nothing is sent")


def lit(*states: Hashable) -> bool:
    return states[0] == "on"


def test_fairness_makes_the_difference() -> None:
    model = Model(Lamp(), ("switch", "lamp"))
    assert liveness.find_lasso(explored(model), Eventually("lit", "", lit)) is None
    lasso = liveness.find_lasso(explored(model), Eventually("lit", "", lit, unfair=frozenset({"switch"})))
    assert lasso is not None
    assert {action.name for action, _ in lasso.loop} == {"blink"}
    assert not is_fair(model, [state for _, state in lasso.loop], frozenset())


def test_a_run_judges_what_must_be_possible_and_what_must_happen() -> None:
    dark = Recoverable("dark", "", lambda *states: states == ("off", "dark"))
    unfair = Eventually("lit", "", lit, unfair=frozenset({"switch"}))
    lamp = Model(Lamp(), ("switch", "lamp"), recoverable=(replace(dark, goal=lit),), eventually=(Eventually("lit", "", lit),))
    Exploration(lamp, Limits(), threads=2).run()
    for wrong in (replace(lamp, recoverable=(dark,)), replace(lamp, eventually=(unfair,))):
        exploration = Exploration(wrong, Limits())
        exploration.search()
        with pytest.raises(Broken) as broken:
            exploration.run()
        assert broken.value.property in (dark, unfair)
        assert isinstance(broken.value, liveness.NotReached)
        assert bool(broken.value.lasso.loop) == (broken.value.property is unfair)


def test_what_can_be_undone_is_recoverable() -> None:
    model = Model(Lamp(), ("switch", "lamp"))
    dark = Recoverable("dark", "", lambda *states: states == ("off", "dark"))
    way = liveness.find_unrecoverable_path(explored(model), dark)
    assert way is not None
    assert [action.name for action, _ in way] == ["switch"]
    assert liveness.find_unrecoverable_path(explored(model), replace(dark, goal=lit)) is None
