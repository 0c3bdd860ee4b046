"""The explorer against a plain search over whole states: the same states, levels, successors, verdict and shortest length."""

import weakref
from collections.abc import Hashable
from dataclasses import replace
from itertools import combinations, permutations
from unittest.mock import patch

import pytest
from hypothesis import example
from hypothesis import strategies as st

from kubeproof.conformance.explore import moves, seen, worker
from kubeproof.conformance.explore.counterexample import decoded, shortest
from kubeproof.conformance.explore.explorer import DEADLOCK, Broken, Exploration
from kubeproof.conformance.explore.plain import generate_all_successors, generate_successors, make_initial_state
from kubeproof.conformance.explore.system import DUPLICATE, Message, Model, Network, Property, Symmetry
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import pause_collector
from tests.conformance.explore.random_systems import (
    STATES,
    Friends,
    RandomSystem,
    among,
    breaks,
    given_examples,
    models,
    naive,
    orbits,
    rename,
    symmetric_models,
    value_of,
    with_single_steps,
    without_symmetry,
)

ENDLESS = "synchronous messages come to an end"


def explored(model: Model, **how: object) -> Exploration:
    exploration = Exploration(model, Limits(), **how)  # type: ignore[arg-type]
    exploration.run()
    return exploration


@given_examples(200, models(), st.sampled_from(({}, {"threads": 2}, {"exact": True}, {"numbered": True})))
def test_it_visits_the_same_states(model: Model, how: dict[str, object]) -> None:
    try:
        wanted = naive(model)
    except ValueError:
        with pytest.raises(ValueError, match=ENDLESS):
            explored(model, **how)
        return
    found = explored(model, **how).statistics
    assert (found.levels, found.generated, found.outside, found.ends) == wanted[:4]
    assert (found.distinct, found.depth) == (len(wanted.states), len(wanted.levels) - 1)


# Two steps cannot always change places: a message may leave the room that the next one needs, and a renamed component may have
# another place in the order.
FULL = Model(
    RandomSystem("integers", (0,), {(0, 0): ((0, (Message(0, 0),), None, ()),)}, {}, {(0, 0, 0): (0, ())}),
    ("component 0",),
    Network.CONSUMED,
    messages_max=2,
    budgets={DUPLICATE: 2},
)
RENAMED = Model(
    Friends(
        2, False, {(0, True): ((0, False, 0, None),)}, {(0, 0, False): (0, False, None, None), (0, 0, True): (0, False, None, 0)}
    ),
    ("component 0", "component 1"),
    Network.CONSUMED,
    messages_max=2,
    symmetry=Symmetry((0, 1), rename),
)


@given_examples(100, st.one_of(models(), symmetric_models()).map(with_single_steps), st.integers(1, 2))
@example(FULL, 1)
@example(RENAMED, 1)
def test_the_loop_for_single_steps_finds_what_the_general_one_does(model: Model, threads: int) -> None:
    is_reduced_and_kept = model.symmetry is not None and model.network is Network.KEPT
    with patch.object(worker, "expand", worker.expand if is_reduced_and_kept else None):
        found = explored(model, threads=threads)
    with patch.object(moves, "STEPS_MAX", 0), patch.object(worker, "expand_simple", None):
        wanted = explored(model)
    assert found.statistics == wanted.statistics
    assert found.coverage() == wanted.coverage()


@given_examples(50, models(), st.integers(1, 2))
def test_shortened_fingerprints_find_the_same_states(model: Model, threads: int) -> None:
    try:
        wanted = naive(model)
    except ValueError:
        return
    with patch.object(seen, "SHORT_FROM", 0), patch.object(seen._Memory, "_advise"):  # huge pages would take long to clear
        found = explored(model, threads=threads).statistics
    assert (found.levels, found.generated, found.outside, found.ends) == wanted[:4]


@given_examples(100, models())
def test_numbered_states_and_edges_are_those_of_the_plain_search(model: Model) -> None:
    try:
        states = naive(model).states
    except ValueError:
        return
    exploration = explored(model, numbered=True)
    assert exploration.stored is not None
    by_number = [decoded(exploration, row.tolist()) for row in exploration.stored.rows]
    assert set(by_number) == states
    number_of = {state: number for number, state in enumerate(by_number)}
    edges = sorted((int(source), int(target)) for source, target, _ in zip(*exploration.edges, strict=True))
    assert edges == sorted(
        (at, number_of[reached]) for at, state in enumerate(by_number) for _, reached in generate_successors(model, state)
    )


@given_examples(100, models(), st.lists(st.integers(0, STATES - 1), min_size=3, max_size=3), st.sampled_from((1, 2)))
def test_it_finds_the_same_violations_by_a_shortest_way(model: Model, forbidden: list[int], threads: int) -> None:
    bad = repr(tuple(map(value_of(model), forbidden[: len(model.component_names)])))
    model = replace(
        model, always=(Property("not_there", "These are never met together.", lambda *all_: repr(all_) != bad, None),)
    )
    try:
        wanted = naive(model)
    except ValueError:
        return
    broken_at = len(wanted.levels) - 1 if any(breaks(model, state) for state in wanted.states) else None
    try:
        explored(model, threads=threads)
    except Broken as broken:
        assert broken.depth == broken_at
        property_, way = shortest(model, Limits())
        assert property_.id == "not_there"
        assert len(way) == broken_at
        assert repr((way[-1][1] if way else make_initial_state(model)).locals) == bad
    else:
        assert broken_at is None


@given_examples(50, models())
def test_properties_of_one_two_and_all_components_are_asked_everywhere(model: Model) -> None:
    asked: set[str] = set()

    def ask(*states: Hashable) -> bool:
        asked.add(repr(states))
        return True

    try:
        states = naive(model).states
    except ValueError:
        return
    for size, ascending in ((1, False), (2, False), (2, True), (3, False), (None, False)):
        asked.clear()
        explored(replace(model, always=(Property("asked", "Is asked.", ask, size, ascending),)))
        chosen = len(model.component_names) if size is None else size
        choose = combinations if ascending or size is None else permutations
        assert asked == {repr(each) for state in states for each in choose(state.locals, chosen)}


@given_examples(50, models(), st.integers(0, STATES - 1))
def test_a_deadlock_is_a_state_without_successors_that_is_no_end(model: Model, number: int) -> None:
    last = value_of(model)(number)
    model = replace(model, may_end=lambda *locals_: among(last, locals_))
    try:
        states = naive(model).states
    except ValueError:
        return
    deadlocks = [state for state in states if not among(last, state.locals) and not list(generate_all_successors(model, state))]
    try:
        explored(model)
    except Broken as broken:
        assert broken.property is DEADLOCK
        assert deadlocks
        _, way = shortest(model, Limits())
        assert len(way) == broken.depth
        assert (way[-1][1] if way else make_initial_state(model)) in deadlocks
    else:
        assert not deadlocks


@given_examples(100, symmetric_models(), st.integers(1, 2))
def test_of_each_orbit_one_state_is_visited(model: Model, threads: int) -> None:
    try:
        plain = naive(without_symmetry(model))
    except ValueError:
        return
    found = explored(model, threads=threads).statistics
    assert found.distinct == orbits(model, plain.states)
    assert found.depth == len(plain.levels) - 1


@given_examples(75, symmetric_models(), st.integers(0, 2), st.integers(1, 3))
def test_reduced_and_unreduced_verdicts_agree(model: Model, number: int, many: int) -> None:
    def few(*locals_: object) -> bool:
        there = [local for local in locals_ if isinstance(local, tuple) and local[0] == number]
        return len(there) < many

    model = replace(model, always=(Property("few", "Not so many are in this state.", few, None),))
    lengths = []
    for each in (model, without_symmetry(model)):
        try:
            explored(each)
        except Broken as broken:
            _, way = shortest(each, Limits())
            assert len(way) == broken.depth
            lengths.append(len(way))
        except ValueError:
            return
    assert len(lengths) in (0, 2)
    assert len(set(lengths)) < 2


def test_a_search_with_a_violation_is_freed_without_the_collector() -> None:
    exploration = Exploration(replace(FULL, always=(Property("never", "", lambda *_: False, None),)), Limits())
    reference = weakref.ref(exploration)
    with pause_collector():
        with pytest.raises(Broken):
            exploration.run()
        del exploration
        assert reference() is None
