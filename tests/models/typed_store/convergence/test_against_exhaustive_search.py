"""On random designs, proofs and counterexamples of convergence agree with an exhaustive search that shares no code with them."""

import random

import pytest

from kubeproof.models.typed_store.convergence import formulas, proof, ranking, roles, verification, wakeups
from kubeproof.models.typed_store.convergence.measures import Measure
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.translation import NO, YES
from tests.models.typed_store.convergence.exhaustive import REMOVED, VALUES, Item, Marks, Model, Rule, Watch, has_fair_cycle
from tests.models.typed_store.variants import load

WRITES = 6
HEAD = """
from kubeproof.spec import Design, Name
design = Design("random")
Value = design.value("Value")
Phase = design.value("Phase", "A", "B")
Parent = design.kind("Parent", users=["create", "delete"])
Parent.field("flag", bool, users=["update"])
Parent.field("phase", Phase)
Parent.field("value", Value)
Parent.finalizer("kept")
Child = design.kind("Child", owner=Parent, users=["delete"])
Child.field("flag", bool)
Child.field("value", Value)
Child.field("marks", {Name: bool})

@design.goal
def has_phase(p: Parent): return p.phase.is_set
@design.goal
def is_not_terminating(p: Parent): return ~p.deleting
@design.goal
def has_child(p: Parent): return Child.exists(owner=p)
@design.goal
def copies_flag(p: Parent, c: Child): return (c.owner == p) >> (c.flag == p.flag)
@design.goal
def is_marked(p: Parent, c: Child): return (c.owner == p) >> c.marks[p.name]
"""
GOALS = {
    "has_phase": lambda parent, _: parent.phase,
    "is_not_terminating": lambda parent, _: not parent.deleting,
    "has_child": lambda _, children: children,
    "copies_flag": lambda parent, children: all(each.flag == parent.flag for each in children),
    "is_marked": lambda parent, children: all(each.marks[parent.name] for each in children),
}
PARENTS = ["", "", "", "deleting=False", "deleting=True", "flag=True", "phase=None", "phase='A'", "value=None"]
CHILDREN = ["", "owner=p", "owner=p", "name=p.name", "name=p.name, flag=False"]
GUARDS = ["do.missing(Child, owner=p)", "do.missing(Parent, phase='A')", "do.require(p.phase != 'B')", "do.get(Child, flag=True)"]
PARENT_CHANGES = ["phase='A'", "phase='A'", "phase='B'", "phase=do.any(Phase)", "kept=True", "kept=False", "value=do.any(Value)"]
CHILD_CHANGES = [
    "flag=p.flag",
    "flag=p.flag",
    "flag=True",
    "owner=p",
    "value=p.value",
    "marks={p.name: True}",
    "marks={p.name: p.flag}",
]
CREATIONS = [f"do.create(Child, name={name}, owner=p, flag=p.flag)" for name in ("p.name", "p.name", "'shared'")]
GENERATION = "do.missing(Child, owner=p); do.create(Child, owner=p, flag=p.flag)"
HANDLERS = ["do.delete(c)", "do.patch(c, flag=True)", "do.patch(c, value=do.any(Value))"]
OPTIONS = [
    {},
    {},
    {},
    {"polls": True},
    *({"no_retry_after": each} for each in ("success", "success", "conflict", "conflict", "error")),
]
PREDICATES = [
    "",
    "",
    "fields=['flag', 'deleting']",
    "fields=[]",
    "events=['create', 'update']",
    "events=['create', 'delete']",
    "where=lambda each: each.flag == False",
    "where=lambda each: each.value == None",
]


@pytest.fixture(autouse=True)
def _stop_early(monkeypatch):
    stages = ((verification.WITHOUT_LEMMAS, WRITES), (proof.QUICK, WRITES + 2), (verification.WITHOUT_LEMMAS, WRITES + 3))
    monkeypatch.setattr(verification, "STAGES", stages)
    monkeypatch.setattr(ranking, "FAILURES", {ranking.WITHOUT_LEMMAS: 100, ranking.WITH_LEMMAS: 2})
    search = verification.Convergence._search_stalls
    monkeypatch.setattr(
        verification.Convergence, "_search_stalls", lambda work, runs, goals, _: search(work, runs, goals, WRITES)
    )


def draw_decision(rng, number, generates_names):
    lines = [f"p = do.get(Parent, {rng.choice(PARENTS)})"]
    writes = [f"{call}(p, {rng.choice(PARENT_CHANGES)})" for call in ("do.patch", "do.update", "p = do.update")]
    if number and rng.random() < 0.5:
        lines.append(f"c = do.get(Child, {rng.choice(CHILDREN)})")
        # Parents that take each other's generated children would have infinitely many stores.
        changes = [each for each in CHILD_CHANGES if each != "owner=p" or not generates_names]
        writes += ["do.delete(c)", *(f"do.patch(c, {each})" for each in changes)]
    creations = [GENERATION] if generates_names else CREATIONS
    chosen = [rng.choice(writes if number else creations), *rng.sample(writes, rng.choice([0, 0, 1]))]
    for write in rng.sample(chosen, len(chosen)):
        lines += [*rng.sample(GUARDS if number else GUARDS[:-1], rng.choice([0, 0, 0, 1])), write]
    return "; ".join(lines), rng.choice(OPTIONS)


def build_both(decisions, watches):
    lines = [HEAD, *(f"design.watch({each})" for each in watches)]
    names = {"Parent": "Parent", "Child": "Child", "Phase": ("A", "B"), "Value": VALUES, "Watch": Watch}
    rules = []
    for number, (body, options) in enumerate(decisions):
        lines += [f"@design.controller(**{options})", f"def decision{number}(do): {body}"]
        exec(lines[-1], names)
        rules.append(Rule(names[f"decision{number}"], **options, handles_removal="do.removed" in body))
    return Outline.of(load("\n".join(lines))), Model(rules, [eval(f"Watch({each})", names) for each in watches])


def read_store(run, time):
    names = {each.values["uid"]: str(each.values["name"]) for each in run.list_stored(time)}
    items = set()
    for each in run.list_stored(time):
        fields = {name: value is True or str(value) for name, value in each.values.items() if value and name != "uid"}
        fields["marks"] = Marks(str(key) for key, is_set in each.values.get("marks", {}).items() if is_set)
        if "owner" in fields:
            fields["owner"] = names.get(each.values["owner"], REMOVED)
        items.add(Item(each.kind.label, **fields))
    return frozenset(items)


def follow_run(model, run):
    """Return the state of the model after a run that kubeproof has found, which may have stale reads."""
    rules = {each.decide.__name__: each for each in model.rules}
    states = [(frozenset(), False)]
    for position, move in enumerate(run.moves):
        decision = move.step.decision
        rule = rules.get(decision.name, Rule(None, polls=True))
        start = position - 1 if move.continues == position - 1 and not rule.polls else position
        stores = [read_store(run, time) for time in range(start, position + 2)]
        ending = "success" if move.step.write is decision.operations[-1] else "crash"
        _, is_awake = states[start]
        states.append(model.follow(is_awake, stores, rule, ending, has_faults=True))
    return states[-1]


def is_stalled(graph, state, goal):
    store, _ = state
    families = [(each, [child for child in store if child.owner == each.name]) for each in store if each.kind == "Parent"]
    has_work = any(edge.rule.is_sure for edge in graph[state])
    return not has_work and not all(GOALS[goal.name](*family) for family in families)


def compare(decisions, watches):
    outline, model = build_both(decisions, watches)
    work = verification.Convergence(outline)
    work.run()
    reachable = model.list_reachable(WRITES)
    graph = model.build_graph(reachable)
    # The search tells only the plainest ways to lose work, so other designs may stay undecided.
    must_decide = not watches or not any(each.no_retry_after for each in model.rules)
    for goal in outline.goals:
        if goal in work.stalls:
            end = follow_run(model, work.stalls[goal].run)
            assert is_stalled(model.build_graph([end]), end, goal), f"a false alarm for {goal.name}"
        elif goal in work.never_stalling:
            assert not any(is_stalled(graph, state, goal) for state in graph), f"a false proof of {goal.name}"
        elif must_decide:
            assert not any(is_stalled(graph, state, goal) for state in reachable), f"a missed violation of {goal.name}"
    if work.loop:
        store, _ = follow_run(model, work.loop.run)
        assert has_fair_cycle(model.build_graph([(store, True)])), "a false alarm for a loop"
    elif work.stops_writing or must_decide:
        assert not has_fair_cycle(graph), "a false proof that the writes end" if work.stops_writing else "a missed loop"
    if work.stops_writing and watches:
        assert not has_fair_cycle(model.build_graph(reachable, has_own_timer=True)), "a false proof that ignores a timer"
    return work


def draw_design(seed):
    rng = random.Random(seed)
    generates_names = rng.random() < 0.3
    decisions = [draw_decision(rng, number, generates_names) for number in range(3)]
    if rng.random() < 0.3:
        decisions.append((f"c = do.get(Child, name=do.removed(Parent).name); {rng.choice(HANDLERS)}", {}))
    watched = rng.choice([(), ("Parent",), ("Parent", "Child"), ("Parent", "Child")])
    return decisions, [f"{kind}, {rng.choice(PREDICATES)}" for kind in watched]


CHEAP = (0, 4, 8, 14, 16, 18)
SEEDS = [seed for seed in range(38) if seed not in (3, 6, 9, 34, 35)]  # The solver needs much longer for these.


@pytest.mark.parametrize(
    "seed", [pytest.param(seed, marks=pytest.mark.long if seed in CHEAP else pytest.mark.slow) for seed in SEEDS]
)
def test_both_give_the_same_answers(seed):
    compare(*draw_design(seed))


@pytest.mark.parametrize(("rival", "may_loop"), [({"polls": True}, True), ({"no_retry_after": "success"}, False)])
@pytest.mark.parametrize("parents", [1, pytest.param(2, marks=pytest.mark.slow)])
def test_only_a_timer_keeps_a_fight_without_events_going(parents, rival, may_loop):
    decisions = [
        ("do.patch(do.get(Parent), phase='A')", rival),
        ("do.patch(do.get(Parent), phase='B')", {"no_retry_after": "success"}),
    ]
    outline, model = build_both(decisions, ["Parent, fields=[]"])
    assert has_fair_cycle(model.build_graph(model.list_reachable(writes=parents), has_own_timer=True)) == may_loop
    assert proof.ConvergenceProof(outline, ()).ranking.prove(ranking.Means.WORK) != may_loop


STAMP = "do.patch(p, value=do.any(Value))"
START = "do.update(p, phase='A')"
MISTAKES = {
    "no set ever grows": ((Measure, "exceeds", lambda *_, is_positive: NO if is_positive else YES), STAMP, {}),
    "each write is reported": ((formulas.Written, "is_reported", lambda *_: YES), CREATIONS[0], {}),
    "each conflict is retried": ((wakeups, "_may_drop", lambda *_: False), START, {"no_retry_after": "conflict"}),
    "each error is retried": ((proof, "list_persistent", roles.list_active), START, {"no_retry_after": "error"}),
}


@pytest.mark.long
@pytest.mark.parametrize(("mistake", "body", "options"), MISTAKES.values(), ids=MISTAKES)
def test_the_comparison_notices_a_false_proof(mistake, body, options, monkeypatch):
    monkeypatch.setattr(*mistake)
    with pytest.raises(AssertionError, match="a false proof"):
        compare([(f"p = do.get(Parent); {body}", options)], ["Parent, fields=[]"])
