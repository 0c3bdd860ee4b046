"""A guard is reached in a state in which it alone stops a step."""

from itertools import product

import pytest

from kubeproof.conformance.refinement.guards import find_reached_guards, list_exempt_guards, list_guards
from kubeproof.conformance.refinement.judge import Abstract, Call, Known, StepChecker, World
from kubeproof.conformance.run.limits import Limits
from kubeproof.models.logic import Action, Element, Specification
from kubeproof.models.logic.formulas import TRUE

pytestmark = pytest.mark.fast


class Door(Element):
    """A door."""


doors = Specification("doors", "A door opens only if it is shut, unlocked and unbarred.", (Door,))
ajar = doors.relation("ajar", Door, says="it is open")
locked = doors.relation("locked", Door, says="it is locked")
barred = doors.relation("barred", Door, says="it is barred")
was_oiled = doors.relation("was_oiled", Door, ghost=True, says="it was ever oiled")
GUARDS = {ajar: "push.is_shut", locked: "push.is_unlocked", barred: "push.is_unbarred"}
DOORS = "front", "back"


@doors.action
def push(do: Action, d: Door) -> None:
    """A door opens."""
    do.require(~ajar(d), "is_shut")
    do.require(~locked(d), "is_unlocked")
    do.require(~barred(d), "is_unbarred")
    do.require(was_oiled(d), "reads_history")
    do.require(TRUE, "is_vacuous")
    do.add(ajar, d)


def make_step(facts, calls=(), known_relations=GUARDS):
    known = Known()
    for relation in known_relations:
        known.close(relation, (), *[door for holding, door in facts if holding is relation])
    return Abstract(known, frozenset(), tuple(calls), known, frozenset())


def find(*steps, sought=None):
    checker = StepChecker(doors, World({Door: DOORS}, {}, {}))
    return find_reached_guards(doors, checker, steps, sought or list_guards(doors), Limits())


def test_only_guards_that_a_refinement_can_find_false_are_listed():
    assert list_guards(doors) == [*GUARDS.values()]


def test_each_other_guard_has_a_reason():
    assert list_exempt_guards(doors) == {
        "push.reads_history": "it reads a history variable, which no code has",
        "push.is_vacuous": "it is always true",
    }


def test_a_guard_is_reached_exactly_if_it_is_the_only_obstacle_of_some_door():
    all_facts = [*product(GUARDS, DOORS)]
    for holds in product((False, True), repeat=len(all_facts)):
        facts = [fact for fact, is_true in zip(all_facts, holds, strict=True) if is_true]
        obstacles = [[GUARDS[relation] for relation, other in facts if other == door] for door in DOORS]
        assert find(make_step(facts)) == sorted({only[0] for only in obstacles if len(only) == 1})


def test_the_state_after_an_action_counts():
    assert find(make_step([])) == []
    assert find(make_step([], [Call("push", (("d", "front"),))])) == ["push.is_shut"]


def test_a_guard_is_not_reached_while_another_one_is_unknown():
    assert find(make_step([(locked, "front")], known_relations=(ajar, locked))) == []


def test_the_search_ends_with_the_last_sought_guard():
    def generate_steps():
        yield make_step([(locked, "front"), (barred, "back")])
        raise AssertionError("another step was read")

    checker = StepChecker(doors, World({Door: DOORS}, {}, {}))
    assert find_reached_guards(doors, checker, generate_steps(), ["push.is_unlocked"], Limits()) == ["push.is_unlocked"]
