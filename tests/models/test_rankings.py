"""The proof rule against an explicit search for fair cycles, on random systems with random proofs."""

import random
from itertools import product

import pytest

from kubeproof.models.logic import (
    ENABLED,
    FALSE,
    TRUE,
    Action,
    Element,
    Liveness,
    Real,
    Specification,
    Structure,
    exists,
    forall,
    those,
)
from kubeproof.models.logic.evaluator import after, evaluate, solutions
from kubeproof.models.logic.finiteness import size_facts, step_facts
from kubeproof.models.logic.formulas import Variable
from kubeproof.models.logic.lassos import find_lasso
from kubeproof.models.logic.obligations import obligation, premise_names
from kubeproof.models.logic.specification import Script
from kubeproof.models.logic.theorems import Shape
from kubeproof.models.logic.translation import Translator
from kubeproof.models.logic.unbounded import Status, Try, prove


class Item(Element):
    """What the random systems are about."""


def draw_system(seed):
    """Return a specification with the theorem `goal`. Most actions falsify their guards, so that many proofs are right."""
    rng = random.Random(seed)
    spec = Specification("random", "", (Item,), ())
    spec.finite(Item)
    relations = [spec.relation("red", Item), spec.relation("big", Item), spec.relation("flag")]

    def draw_literal():
        relation = rng.choice(relations)
        sign = rng.random() < 0.5

        def holds(x):
            atom = relation(*[x] * len(relation.sorts))
            return atom if sign else ~atom

        def falsify(action, x):
            (action.remove if sign else action.add)(relation, *[x] * len(relation.sorts))

        return holds, falsify

    live = Liveness(spec)
    guards, rank, helpful = [], [], {}
    for name in ("a", "b", "c")[: rng.randint(2, 3)]:
        x = Variable("x", Item)
        action = spec.actions[name] = Action(name, (x,), "")
        guard, falsify = draw_literal()
        action.require(guard(x), "main")
        if rng.random() < 0.3:
            action.require(draw_literal()[0](x), "side")
        if rng.random() < 0.85:
            falsify(action, x)
        if rng.random() < 0.3:
            draw_literal()[1](action, x)
        guards.append(guard)
        if rng.random() < 0.8:
            rank.append(spec.size(f"of_{name}", Item, guard)() if rng.random() < 0.25 else those(Item, guard))
        if rng.random() < 0.15:
            live.stop(name)
        elif rng.random() < 0.85:
            each = rng.choice(["x", "x", ""])
            live.fair(name, each)
            helpful[name] = guard if each and rng.random() < 0.3 else ENABLED
    bad = rng.choice(guards)
    goal = rng.choice([forall, exists])(Item, lambda x: ~bad(x))
    if rng.random() < 0.5:
        live.settles("goal", "", goal, rank=rank, helpful=helpful)
    else:
        live.leads_to("goal", "", rng.choice([TRUE, exists(Item, draw_literal()[0])]), goal, rank=rank, helpful=helpful)
    return spec


def list_states(spec, items):
    atoms = [(relation, at) for relation in spec.symbols for at in product(range(items), repeat=len(relation.sorts))]
    for values in product([False, True], repeat=len(atoms)):
        true = {relation: set() for relation in spec.symbols}
        for (relation, at), value in zip(atoms, values, strict=True):
            if value:
                true[relation].add(at)
        yield Structure.known({Item: range(items)}, true, {})


def has_fair_cycle(spec, items):
    """Whether an admissible run from any state violates the theorem."""
    theorem = spec.theorems["goal"]
    fair, faults = theorem.assumptions.fair, theorem.assumptions.faults
    states = list(list_states(spec, items))
    tables = [state.true for state in states]
    edges = [[] for _ in states]
    for source, action in product(range(len(states)), spec.actions.values()):
        for values in solutions(action.guard(), action.parameters, states[source], {}):
            target = tables.index(after(action, states[source], dict(zip(action.parameters, values, strict=True))).true)
            class_ = (action.name, values[: len(fair[action.name].each)]) if action.name in fair else None
            edges[source].append((target, class_, action.name in faults))
    missed = {number for number, state in enumerate(states) if not evaluate(theorem.goal, state)}
    allowed = missed if theorem.shape is Shape.LEADS_TO else set(range(len(states)))

    def reach(sources, with_faults=False):
        more = {target for source in sources for target, _, is_fault in edges[source] if with_faults or not is_fault}
        return sources if more & allowed <= sources else reach(sources | (more & allowed), with_faults)

    reached = {number: reach({number}) for number in allowed}
    for number in missed & reach({each for each in missed if evaluate(theorem.when, states[each])}, with_faults=True):
        component = {each for each in reached[number] if number in reached[each]}
        always_enabled = set.intersection(*({class_ for _, class_, _ in edges[each] if class_} for each in component))
        if always_enabled <= {class_ for each in component for target, class_, _ in edges[each] if target in component}:
            return True
    return False


def list_failed_kinds(spec):
    """Return the kinds of the premises that fail, but at most two."""
    translator = Translator()
    failed = set()
    for name in premise_names(spec, "goal"):
        kind = name.split()[0].rstrip(":")
        if kind not in failed and len(failed) < 2:
            premise = obligation(spec, name)
            if prove(premise, translator, [Try(0.2, tuple(premise.hypotheses))]).status is not Status.PROVED:
                failed.add(kind)
    return failed


@pytest.mark.parametrize("systems", [60, pytest.param(1500, marks=pytest.mark.slow)])
def test_an_accepted_proof_has_no_fair_cycle(systems):
    accepted = [seed for seed in range(systems) if not list_failed_kinds(draw_system(seed))]
    assert len(accepted) > systems // 20
    assert [seed for seed in accepted if any(has_fair_cycle(draw_system(seed), items) for items in (1, 2))] == []


def test_the_facts_of_sizes_are_true():
    for spec in map(draw_system, range(20)):
        for state, action, item in product(list_states(spec, 2), spec.actions.values(), range(2)):
            facts = size_facts(spec) | step_facts(spec, action)
            assert [name for name, fact in facts.items() if not evaluate(fact, state, {action.parameters[0]: item})] == []


@pytest.mark.parametrize(("kind", "seed"), [("lowers", 2), ("exists", 4), ("enabled", 19), ("waits", 219), ("keeps", 626)])
def test_a_premise_is_necessary(kind, seed):
    spec = draw_system(seed)
    assert list_failed_kinds(spec) == {kind}
    assert has_fair_cycle(spec, 2)


def test_staying_helpful_is_necessary():
    """Two actions that would reach the goal are enabled in turns."""
    spec = Specification("turns", "", (Item,), ())
    done, flag = spec.relation("done"), spec.relation("flag")
    live = Liveness(spec)
    for name, turn in (("left", flag()), ("right", ~flag())):
        action = spec.actions[name] = Action(name, (), "")
        action.require(turn & ~done(), "turn")
        action.add(done)
        live.fair(name)
    spec.actions["flip"] = Action("flip", (), "")
    spec.actions["flip"].set(flag, lambda: ~flag())
    live.settles("goal", "", done(), rank=[those(~done())], helpful={"left": ENABLED, "right": ENABLED})
    assert list_failed_kinds(spec) == {"stays"}
    assert has_fair_cycle(spec, 1)


def test_a_lower_bound_is_necessary():
    spec = Specification("descent", "", (Real,), ())
    level = spec.function("level", to=Real)
    spec.actions["fall"] = Action("fall", (), "")
    spec.actions["fall"].set(level, lambda: level() - 1)
    live = Liveness(spec)
    live.fair("fall")
    theorem = live.settles("goal", "", FALSE, rank=[level()], helpful={"fall": ENABLED})
    assert list_failed_kinds(spec) == {"finite"}
    assert find_lasso(spec, theorem, Script([], {}, cycle=["fall"]), 10) is not None
