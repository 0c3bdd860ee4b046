"""Counting clears nothing that the whole search finds: for linked workloads, changed sizes, zones, ranges and Jobs."""

from contextlib import suppress
from dataclasses import replace
from random import Random

import pytest

from kubeproof.conformance.manifests.model.cluster.capacity import Capacity
from kubeproof.conformance.manifests.model.detail import find_detail
from kubeproof.conformance.manifests.model.events import DEFAULT_EVENTS
from kubeproof.conformance.manifests.model.world.traits import ALL
from kubeproof.conformance.manifests.model.world.world import Cluster, Scope, World
from kubeproof.conformance.manifests.planning import exploration, rounds
from kubeproof.conformance.manifests.planning.effort import Effort, Exhausted
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.planning.plan import REFUTED, Plan
from kubeproof.conformance.manifests.planning.starts import resize
from kubeproof.conformance.manifests.planning.tasks import Examiner
from kubeproof.conformance.manifests.problem import Change, Problem
from kubeproof.conformance.manifests.search import census, scaling
from kubeproof.conformance.manifests.search.bounds import Bounds, CorrectedBounds
from kubeproof.conformance.manifests.search.examination import Examination
from kubeproof.conformance.manifests.search.places import counts_places, find_bad_placements
from kubeproof.conformance.manifests.search.ranges import RangeProofs
from kubeproof.conformance.manifests.search.search import Search
from kubeproof.conformance.manifests.search.tally import Tally
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.objects.references import make_ref
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.builders import make_job, prefer, select
from tests.conformance.manifests.search import test_bounds
from tests.conformance.manifests.search import test_shortcuts as shortcuts
from tests.conformance.manifests.search.test_shortcuts import OF_A, OF_B, SERVING, SUMS, ZONE_OF_POD, Case, count
from tests.sampling import sample

pytestmark = pytest.mark.long

KINDS = ("deployments", "statefulsets")
UNITS = 40_000
"""A case is drawn again if its whole search takes more."""
ZONES = f"readyPods.map(p, {ZONE_OF_POD}).distinct().size()"
HOSTS = 'objects("nodes").filter(n, readyPods.exists(p, p.spec.nodeName == n.metadata.name)).size()'


def avoid(names):
    return {"affinity": {"podAntiAffinity": {b.REQUIRED: [{"topologyKey": b.HOST, "labelSelector": select(names)}]}}}


def cover(names, **limit):
    return b.namespaced("PodDisruptionBudget", names, selector=select(names), **limit)


def find_workload(problem):
    return next(value for value in problem.objects if "template" in value.get("spec", ()))


def draw_linked(random):
    objects = b.nodes(*random.choice([(2, 2), (3, 3), (3, 1), (4, 2), (4, 2), (5, 2), (6, 2)]))
    has_claims = random.random() < 0.3
    for names, replicas in zip(("ab", "ba"), random.choice([(1, 1), (2, 1), (2, 1), (2, 2), (3, 1)]), strict=True):
        name, other = names
        pod = random.choice([{}, avoid(names), avoid(other), avoid(other), prefer(names), prefer(other, "podAffinity")])
        pod |= random.choice([{}, {}, {}, {}, b.spread(name), {"nodeSelector": {b.ZONE: random.choice(["z0", "z1"])}}])
        if has_claims or random.random() < 0.4:
            spec = {"kind": "StatefulSet", "podManagementPolicy": random.choice(["Parallel", "OrderedReady"])}
            spec["volumeClaimTemplates"] = [b.claim_template("zonal")] if has_claims or random.random() < 0.3 else []
        else:
            spec = {"strategy": random.choice([b.rolling(1, 0), b.rolling(0, 1), {"type": "Recreate"}])}
        objects += [b.workload(name, replicas, pod=pod, **spec), b.service(name)]
    for names in random.choice([[], ["a"], ["b"], ["a", "b"], ["ab"], ["ab"], ["ab"], ["a", "ab"]]):
        objects.append(cover(names, **{random.choice(["minAvailable", "maxUnavailable"]): random.choice([1, 1, 2, "50%"])}))
    problem = Problem(tuple(objects), scores=random.choice(["even", "even", "any"]), strict=random.random() < 0.2)
    return problem, random.choice([*DEFAULT_EVENTS[1:], "upgrade"])


def change_size(problem, replicas, reset=None, *, is_replacing=True):
    """Return the change to other replicas. With a `reset`, these are the limit of an autoscaler that it is beyond."""
    old = find_workload(problem)
    template = old["spec"]["template"]
    if is_replacing:
        template = template | {"metadata": template["metadata"] | {"annotations": {"version": "2"}}}
    objects = [old | {"spec": old["spec"] | {"replicas": replicas, "template": template}}]
    objects += [value for value in problem.objects if value is not old]
    if reset is not None:
        objects.append(b.autoscaler(old["metadata"]["name"], replicas, 100 if reset < replicas else replicas))
        objects[-1]["spec"]["scaleTargetRef"]["kind"] = old["kind"]
        problem = replace(problem, change=Change(written=(make_ref(old),), resets=((make_ref(old), reset),)))
    return replace(problem, objects=tuple(objects), old=problem.objects)


def write_replicas(problem):
    """Give the first workload an autoscaler, which each rollout overrides."""
    workload = find_workload(problem)
    scaler = b.autoscaler(workload["metadata"]["name"], 1, 5)
    scaler["spec"]["scaleTargetRef"]["kind"] = workload["kind"]
    return replace(problem, objects=(*problem.objects, scaler), change=Change(written=(make_ref(workload),)))


def draw_resized(random):
    problem = draw_linked(random)[0] if random.random() < 0.2 else test_bounds.random_problem(random, random.randint(1, 4))
    find_workload(problem)["spec"]["minReadySeconds"] = random.choice([0, 0, 0, 5])
    replicas = random.randint(1, 3)
    reset = random.choice([None, random.randrange(replicas)])
    return change_size(problem, replicas, reset, is_replacing=random.random() < 0.8), "rollout"


def draw_lowered(random):
    problem = test_bounds.random_problem(random, random.randint(1, 3))
    replicas = random.randint(1, 3)
    return change_size(problem, replicas, replicas + random.randint(1, 2), is_replacing=random.random() < 0.8), "rollout"


def draw_honoring(random):
    pod = b.spread("web", nodeTaintsPolicy="Honor", maxSkew=random.choice([1, 1, 2]))
    web = b.workload("web", random.randint(2, 5), random.choice(["Deployment", "Deployment", "StatefulSet"]), pod=pod)
    nodes = b.nodes(*random.choice([(3, 2), (4, 2), (4, 2), (5, 3), (6, 3)]))
    return Problem((*nodes, web, b.budget("web", maxUnavailable=random.randint(1, 4)))), "upgrade"


def draw_job(random):
    job = make_job(2, random.randint(1, 3), test_bounds.random_rules(random), completions=random.randint(1, 3))
    objects = (*b.nodes(random.randint(1, 3), 2, 2), job, b.service("web"), b.budget("web", minAvailable=1))
    return Problem(objects), random.choice(DEFAULT_EVENTS)


def draw_alone(random):
    return test_bounds.random_problem(random, random.randint(2, 4)), random.choice(DEFAULT_EVENTS)


def make_scope(problem, event, *rules):
    cluster = Cluster(replace(problem, invariants=rules))
    return Scope(cluster, cluster.inventory.workloads, event, rules, find_detail(rules) if rules else None)


def search(scope):
    """Return what a search of all states finds, and whether it is complete."""
    effort = Effort(Limits())
    whole = Search(World(scope, effort, reductions=ALL._replace(bounds=False), depth=50))
    effort.allow(UNITS)
    with suppress(Exhausted):
        whole.search_breadth_first(None)
    return {target[:2] for target in whole.findings.paths}, whole.findings.is_complete


def compare(seed, draw):
    """Draw a scope and its suspects, until one has been searched to the end."""
    random = Random(seed)
    is_complete = False
    while not is_complete:
        scope, suspects = draw(random)
        if suspects is not None:
            found, is_complete = search(scope)
            assert found <= suspects, (scope.event, scope.invariants[:1])


@pytest.fixture
def count_all(monkeypatch):
    monkeypatch.setattr(census, "REPLICAS_MIN", 1)
    monkeypatch.setattr(census, "NAMED_MIN", 1)


@pytest.mark.usefixtures("count_all")
@pytest.mark.parametrize("family", [draw_linked, draw_resized, draw_lowered, draw_honoring, draw_job])
@pytest.mark.parametrize("seed", sample(range(150), range(1)))
def test_a_census_clears_nothing_that_the_whole_search_finds(family, seed):
    def draw(random):
        problem, event = family(random)
        return make_scope(problem, event), test_bounds.find_suspects(problem, event)

    compare(seed, draw)


MEASURES = {
    draw_linked: (SUMS[0], SUMS[0], "readyPods.size()"),
    draw_lowered: ("readyPods.size()", f'objects("pods").filter(p, {SERVING}).size()'),
    draw_resized: (
        "readyPods.size()",
        "readyPods.size() + object.spec.replicas * 3",
        f'objects("pods").filter(p, {SERVING}).size()',
        'objects("deployments").map(d, d.status.availableReplicas * 3 + d.status.?unavailableReplicas.orValue(0)).sum()',
    ),
}


@pytest.mark.parametrize("family", MEASURES)
@pytest.mark.parametrize("seed", sample(range(80), range(1)))
def test_counting_clears_no_value_that_the_whole_search_finds(family, seed):
    def draw(random):
        scope = Case(*family(random), random.choice(MEASURES[family]), random.random() < 0.25).make_scope()
        suspects = shortcuts.find_suspects(scope)
        return scope, None if suspects is None else {target[:2] for target in suspects}

    compare(seed, draw)


def rule(expression):
    return shortcuts.make_rule(expression, KINDS)


@pytest.mark.parametrize("seed", sample(range(80), range(1)))
def test_the_highest_proven_bound_on_places_holds_in_the_whole_search(seed):
    def draw(random):
        problem, event = random.choice([draw_alone, draw_alone, draw_honoring, draw_linked])(random)
        measure = random.choice([ZONES, HOSTS, f'readyPods.filter(p, {ZONE_OF_POD} == "z1").size()'])
        scopes = (make_scope(problem, event, rule(f"{measure} >= {least}")) for least in (3, 2, 1))
        return next(((each, set()) for each in scopes if find_bad_placements(each, Effort(Limits())) == []), (None, None))

    compare(seed, draw)


@pytest.mark.parametrize("seed", sample(range(80), range(2)))
def test_the_highest_share_that_is_proven_for_a_smaller_size_holds_in_the_whole_search(seed):
    def draw(random):
        problem, event = random.choice([draw_alone, draw_linked])(random)
        ref = make_ref(find_workload(problem))
        sizes = {ref: random.randint(1, 3)}
        if event == "rollout" and random.random() < 0.7:
            problem = write_replicas(problem)
        proofs = RangeProofs(resize(problem, {ref: 5}), Limits())
        rules = (rule(f"readyPods.size() * 100 >= object.spec.replicas * {percent}") for percent in (100, 66, 50, 33))
        refs = [each.ref for each in Cluster(problem).inventory.workloads]
        proven = next((each for each in rules if all(proofs.holds(each, event, own, sizes) for own in refs)), None)
        return (make_scope(resize(problem, sizes), event, proven), set()) if proven else (None, None)

    compare(seed, draw)


CROWDED = Problem((*b.nodes(2), b.workload("a", 1), b.workload("b", 1, pod=avoid("a"))))
SHARING = Problem((*b.nodes(2), b.workload("a", 1), b.workload("b", 1), cover("ab", maxUnavailable=1)))
SHRINKING = change_size(Problem((*b.nodes(1), b.workload("a", 2), b.budget("a", minAvailable=2))), 2, reset=1)
LOWERED, LOWERED_SLOWLY = [
    change_size(Problem((*b.nodes(1), workload, b.budget("a", minAvailable=2))), 2, reset=3)
    for workload in [b.workload("a", 2, strategy=b.rolling(1, 1), minReadySeconds=seconds) for seconds in (0, 5)]
]
HOMELESS = Problem((*b.nodes(1), make_job(2, rules={"nodeSelector": {b.ZONE: "other"}}, completions=2)))
VANISHING = Problem((*b.nodes(2, 2), b.workload("a", 2, pod=b.spread("a", nodeTaintsPolicy="Honor"))))
MISTAKES = {
    "a neighbour takes no node": (CROWDED, "drain", Bounds, "_rivals", []),
    "a budget forgets no workload": (SHARING, "drain", census.Census, "_keeps_pod", lambda *_: True),
    "only the last size counts": (SHRINKING, "rollout", Tally, "fewest_ready", property(lambda tally: tally.sizes[-1])),
    "a correction takes no pod": (LOWERED_SLOWLY, "rollout", Tally, "_fewest_if_lowered", 2),
    "a correction on numbers takes no pod": (LOWERED, "rollout", CorrectedBounds, "missing_max", 0),
    "a Job always has room": (HOMELESS, "install", Capacity, "count_sure_slots", lambda *_, **__: 1),
    "each spread is kept": (VANISHING, "upgrade", Bounds, "_keeps_spread", lambda *_, **__: True),
}


@pytest.mark.usefixtures("count_all")
@pytest.mark.parametrize("mistake", MISTAKES)
def test_the_comparison_finds_a_wrong_argument(mistake, monkeypatch):
    problem, event, *planted = MISTAKES[mistake]
    found, _ = search(make_scope(problem, event))
    suspects = test_bounds.find_suspects(problem, event)
    assert suspects is None or found <= suspects
    monkeypatch.setattr(*planted)
    assert found - test_bounds.find_suspects(problem, event)


@pytest.mark.parametrize(
    ("expression", "is_written", "mistake"),
    [
        ("readyPods.size() >= 2", False, lambda bounds, _: bounds.tally),
        ("readyPods.size() >= object.spec.replicas", True, lambda bounds, size: bounds.tally._replace(sizes=(size, size))),
    ],
    ids=["a smaller size is like the largest", "a rollout keeps the size"],
)
def test_the_comparison_finds_a_wrong_argument_about_a_range(expression, is_written, mistake, monkeypatch):
    problem = Problem((*b.nodes(1), b.workload("a", 2, strategy=b.rolling(1, 0))))
    problem = write_replicas(problem) if is_written else problem
    ref = make_ref(find_workload(problem))

    def is_proven():
        return RangeProofs(resize(problem, {ref: 5}), Limits()).holds(rule(expression), "rollout", ref, {ref: 1})

    assert search(make_scope(resize(problem, {ref: 1}), "rollout", rule(expression)))[0]
    assert not is_proven()
    monkeypatch.setattr(Bounds, "shrink", mistake)
    assert is_proven()


@pytest.mark.parametrize("seed", sample(range(400), range(20)))
def test_the_arithmetic_of_a_correction_agrees_with_the_search_on_numbers(seed):
    """That search reaches the sizes at which rounding is not all that matters."""
    random = Random(seed)
    strategy = b.rolling(random.choice([1, 3, "10%", "25%", "100%"]), random.choice([0, 1, 4, "25%", "50%"]))
    workload = b.workload("web", 1, strategy=strategy)
    applied, corrected = random.sample(range(1, 22), 2)
    installed = random.randint(1, corrected) if applied > corrected else corrected + random.randint(0, 5)
    tally = Tally("rollout", workload, (installed, applied, corrected), is_replacing=True, evictions=0)
    first, written, last = [
        scaling.Target(size, size + tally.count_surge(size), size - tally.count_unavailable(size)) for size in tally.sizes
    ]
    old = scaling.ReplicaSet(installed, installed, first.most)
    layout = scaling.Layout(written, frozenset([scaling.SCALE_DOWN]), is_updated=True, old=old)
    numbers = scaling.ScalingSearch(layout, (last, written), is_stepwise=True)
    numbers.finish(Effort(Limits()))
    assert tally.fewest_ready <= min(point.ready for point in numbers.worst.values())
    assert numbers.stall is None
    whole = scaling.ScalingSearch(layout, (last, written), is_stepwise=False)
    whole.finish(Effort(Limits()))
    assert tally.may_overshoot or all(point.new_peak <= corrected for point in whole._origins)


def make_hook(**rules):
    job = make_job(2, rules=rules, completions=2)
    job["metadata"]["annotations"] = {"helm.sh/hook": "pre-upgrade"}
    return (*b.nodes(2, 2), job)


def add_rule(problem, invariant):
    return replace(problem, invariants=(invariant,), has_only_invariants=True)


SPREAD = (*b.nodes(2, 2), b.workload("a", 4, pod=b.spread("a", nodeTaintsPolicy="Honor")))
NOT_ONE_NODE = f'objects("pod").filter(p, {SERVING}).map(p, p.spec.nodeName).distinct().size() != 1'
TRAPS = {
    "a budget only slows a drain": (
        add_rule(Problem((*SPREAD, b.budget("a", maxUnavailable=1))), rule(f"{ZONES} >= 2")),
        "drain",
    ),
    "pods have other names": (add_rule(Problem(SPREAD), shortcuts.make_rule(NOT_ONE_NODE, ())), "drain"),
    "a hook has a new version": (
        Problem(make_hook(nodeSelector={b.ZONE: "other"}), make_hook(), deployer=Deployer("helm", waits=True)),
        "rollout",
    ),
}


@pytest.mark.usefixtures("count_all")
@pytest.mark.parametrize("name", TRAPS)
def test_counting_keeps_a_violation(name):
    problem, event = TRAPS[name]
    [counted], [whole] = [explore(problem, [event], reductions=ALL._replace(bounds=each)).outcomes for each in (True, False)]
    assert "violated" in whole.properties.values()
    assert counted.properties == whole.properties


@pytest.mark.parametrize(
    ("expression", "is_counted"),
    [
        (f"{ZONES} >= 2 && 1 < {HOSTS}", True),
        (f'["z0", "z1"].all(z, readyPods.exists(p, {ZONE_OF_POD} == z))', True),
        (f"{ZONES} == 2", False),
        (f"{ZONES} * -1 >= -2", False),
        (f"{HOSTS} >= readyPods.size()", False),
        (f"{HOSTS.replace('readyPods', '!readyPods')} >= 1", False),
        (f"{HOSTS.replace('n, ', 'n, !has(n.spec.unschedulable) && ')} >= 1", False),
        (f'readyPods.all(p, {ZONE_OF_POD} != "z0")', False),
    ],
)
def test_places_are_counted_only_if_further_pods_do_no_harm(expression, is_counted):
    assert counts_places(rule(expression)) == is_counted


def make_web(replicas, unavailable=1, **spread):
    web = b.workload("web", replicas, pod=b.spread("web", matchLabelKeys=["pod-template-hash"], **spread))
    return Problem((*b.nodes(6), web, b.service("web"), b.budget("web", maxUnavailable=unavailable)))


def make_ring(unavailable):
    members = [b.workload(name, 3, "StatefulSet", pod=avoid(other)) for name, other in ("ab", "ba")]
    return Problem((*b.nodes(6), *members, cover("ab", maxUnavailable=unavailable)))


ONE_DOWN = shortcuts.make_rule(f"{count(f'{OF_A} && {SERVING}')} == 3 || {count(f'{OF_B} && {SERVING}')} == 3", ())
LARGE = {
    "growth": (change_size(make_web(30, "50%"), 36), "rollout", rule("readyPods.size() >= 27"), set()),
    "too few in a growth": (change_size(make_web(8, "50%"), 9), "rollout", rule("readyPods.size() >= 8"), {"rule"}),
    "one member down": (make_ring(1), "upgrade", ONE_DOWN, set()),
    "two members down": (make_ring(2), "upgrade", ONE_DOWN, {"rule"}),
    "two zones": (make_web(40, nodeTaintsPolicy="Honor"), "upgrade", rule(f"{ZONES} >= 2"), set()),
    "three zones": (make_web(9, 3), "drain", rule(f"{ZONES} >= 3"), {"rule"}),
    "indexed job": (Problem((*b.nodes(3), make_job(16, completions=16))), "install", None, set()),
}


@pytest.mark.parametrize("name", LARGE)
def test_many_pods_are_decided_in_the_first_round(name):
    problem, event, invariant, violated = LARGE[name]
    [outcome] = explore(replace(problem, invariants=(invariant,) if invariant else ()), [event], effort=100_000).outcomes
    assert {key: each for key, each in outcome.properties.items() if each != "holds"} == dict.fromkeys(violated, "violated")
    assert bool(outcome.states) == bool(violated)


def test_a_percentage_needs_no_exploration_of_each_size():
    def count_searches(most):
        objects = (*b.nodes(3), b.workload("web", 2), b.autoscaler("web", 2, most))
        rules = (rule("readyPods.size() * 2 >= object.spec.replicas"),)
        problem = Problem(objects, invariants=rules, scales_up=True, has_only_invariants=True)
        searches = []
        found = explore(problem, ["rollout", "zone_loss"], progress=lambda *each: searches.append(each))
        assert "rule holds for the whole range" in found.ranges[0]
        return len(searches)

    assert count_searches(4) == count_searches(20)


@pytest.mark.parametrize(
    ("settings", "is_skipped"), [({}, True), ({"accepted": ("rule",)}, False), ({"tells_causes": True}, False)]
)
def test_a_violation_that_nothing_can_excuse_waits_for_no_long_search(settings, is_skipped, monkeypatch):
    monkeypatch.setattr(rounds, "FIRST_EFFORT", 3_000)
    monkeypatch.setattr(exploration, "THOROUGH", 3_001)
    rules = (rule('readyPods.size() >= 5 && pods.all(p, p.spec.?nodeName.orValue("") != "other")'),)
    problem = Problem((*b.nodes(2), b.workload("web", 6)), invariants=rules, has_only_invariants=True, **settings)
    rollout, loss = explore(problem, ["rollout", "node_loss"]).outcomes
    assert (rollout.properties["rule"], loss.properties["rule"]) == ("unknown", "violated")
    assert (REFUTED in rollout.reasons, not rollout.exhausted) == (is_skipped, is_skipped)


def test_a_joint_search_is_not_skipped():
    """It would count as complete, and supersede the counterexamples of its groups."""
    problem = add_rule(Problem((*b.nodes(2), b.workload("a", 3), b.workload("b", 3))), rule("readyPods.size() >= 3"))
    plan = Plan(Cluster(problem), ["drain"], (), ALL)
    names = frozenset(["rule"])
    for task in plan.list_open_tasks():
        plan.note(task, Examination(names, crowded=names))
    [joint] = plan.list_open_tasks()
    plan.note(joint, Examination(names, unfinished=names))
    plan.skip_refuted({"rule"})
    assert plan.list_open_tasks() == [joint]


def test_a_violation_in_a_longer_round_takes_no_verdict_away(monkeypatch):
    needs = {"rollout": rounds.FURTHER_EFFORT, "node_loss": rounds.THOROUGH + 1}
    names = frozenset(["rule"])
    examine = Examiner._examine

    def examine_slowly(examiner, task, units):
        return examine(examiner, task, units) if units >= needs[task.event] else Examination(names, unfinished=names)

    monkeypatch.setattr(Examiner, "_examine", examine_slowly)
    objects = (*b.nodes(2), b.workload("web", 2), b.autoscaler("web", 2, 6))
    problem = add_rule(Problem(objects, scales_up=True), rule("readyPods.size() >= 2"))
    found = explore(problem, [*needs], rounds=rounds.Rounds(longer={"node_loss": 1}))
    assert [outcome.properties["rule"] for outcome in found.outcomes] == ["holds", "violated"]
