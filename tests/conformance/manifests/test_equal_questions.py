"""No verdict depends on a clause that is always true, on whether a property is built in, on a reduction, or on a base."""

from copy import deepcopy
from dataclasses import replace
from random import Random

import pytest

from kubeproof.conformance.manifests.model.world.traits import ALL
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.reading.reading import read_inputs
from kubeproof.conformance.manifests.search import deciding
from kubeproof.conformance.manifests.search.orders import Orders
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.explanations.shops import saved
from tests.conformance.manifests.questions import (
    add_tests_of_presence,
    are_contradictory,
    draw_neighbour,
    draw_policies,
    draw_true_clause,
    draw_workload,
    list_rules,
)
from tests.conformance.manifests.test_alarms import DISRUPTED, make_job
from tests.conformance.manifests.test_containment import CONDITIONS, KINDS, write_invariant
from tests.conformance.manifests.test_simplifications import make_problem
from tests.sampling import sample

pytestmark = pytest.mark.long
EVENTS = ("rollout", "drain", "node_loss", "upgrade", "rollout+drain", "rollout+node_loss")
EFFORT = 40_000


def draw_budget(random):
    limit = random.choice([{"minAvailable": 1}, {"maxUnavailable": 1}, {"minAvailable": "50%"}])
    return b.budget("web", **limit, unhealthyPodEvictionPolicy=random.choice(["IfHealthyBudget", "AlwaysAllow"]))


def decide(objects, event, rule, reductions=ALL):
    problem = replace(make_problem(objects, rule), has_only_invariants=True)
    return explore(problem, [event], reductions=reductions, effort=EFFORT).outcomes[0].properties["rule0"]


@pytest.mark.parametrize("seed", sample(range(132), range(8)))
def test_neither_a_true_clause_nor_a_reduction_changes_a_verdict(seed):
    random = Random(seed)
    kind = KINDS[seed % len(KINDS)]
    reductions = ALL._replace(**{ALL._fields[seed % len(ALL)]: False})
    verdict = "unknown"
    while verdict == "unknown":
        objects = [draw_workload(random, kind, 2), *draw_policies(random, 2)]
        resources = ["pods", "pods", "nodes", f"{kind.lower()}s"]
        if kind in ("Deployment", "StatefulSet") and random.random() < 0.6:
            objects.append(draw_budget(random))
            resources.append("poddisruptionbudgets")
        event = random.choice(("drain", "drain", "node_loss") if kind == "Job" else EVENTS)
        rule = random.choice(list_rules(kind, 2))
        verdict = decide(objects, event, rule)
    padded = f"{add_tests_of_presence(rule, kind)} && {draw_true_clause(random, resources)}"
    verdicts = [verdict, decide(objects, event, padded), decide(objects, event, rule, reductions)]
    assert not are_contradictory(verdicts), f"{event}: {padded}: {objects}"


def compare_with_built_ins(workload, others, event):
    """Return the verdicts of three ways to say that one of two pods stays ready."""
    rule = Invariant("rule", "readyPods.size() >= 1", resources=(f"{workload['kind'].lower()}s",)).resolve()
    objects = (*b.nodes(2, 2), workload, *others, b.service("web"))
    problem = Problem(objects, invariants=(rule,), strict=True, single_replicas=True)
    verdicts = explore(problem, [event], effort=EFFORT).outcomes[0].properties
    return [verdicts.get(name, "unknown") for name in ("available", "budget_kept", "rule")]


@pytest.mark.parametrize("seed", sample(range(90), range(6)))
def test_an_invariant_agrees_with_the_built_in_property_that_says_the_same(seed):
    random = Random(seed)
    event = EVENTS[seed % len(EVENTS)]
    verdicts = ["unknown"]
    while "unknown" in verdicts:
        workload = draw_workload(random, random.choice(["Deployment", "StatefulSet"]), 2)
        others = [draw_budget(random), *draw_policies(random, 2)]
        verdicts = compare_with_built_ins(workload, others, event)
    assert not are_contradictory(verdicts), f"{event}: {workload}: {others}"


@pytest.mark.parametrize("seed", sample(range(132), range(2)))
def test_all_ways_to_ask_agree_on_a_workload_with_a_neighbour(seed):
    random = Random(seed)
    event = EVENTS[seed % len(EVENTS)]
    reductions = ALL._replace(**{ALL._fields[seed % len(ALL)]: False})
    plain = "readyPods.size() >= 1"
    rules = {"plain": plain, "padded": f"{plain} && {draw_true_clause(random, ['pods', 'poddisruptionbudgets'])}"}
    found = {}
    while not {found.get("available"), found.get("plain")} <= {"holds", "violated"}:
        kind = random.choice(["Deployment", "StatefulSet"])
        budget = draw_budget(random)
        budget["spec"] |= random.choice([{}, {"selector": {}}])
        objects = [draw_workload(random, kind, 2), draw_neighbour(random), budget, *draw_policies(random, 3)]
        invariants = tuple(Invariant(name, text, resources=(f"{kind.lower()}s",)).resolve() for name, text in rules.items())
        cluster = (*b.nodes(random.choice([2, 3])), b.service("web"), *objects)
        scores = random.choice(["even", "any"])
        problem = Problem(cluster, invariants=invariants[:1], scores=scores, strict=True, single_replicas=True)
        found = explore(problem, [event], effort=EFFORT).outcomes[0].properties
    other = explore(replace(problem, invariants=invariants[1:]), [event], reductions=reductions, effort=EFFORT).outcomes[0]
    verdicts = [found["available"], found["plain"], other.properties["available"], other.properties["padded"]]
    assert not are_contradictory(verdicts), f"{verdicts}: {event}: {scores}: {rules}: {objects}"


def ask_about_rollout(folder, workload, others, expression, image=None):
    """Return the verdicts of a rollout. With an image, it is a change to that image."""
    files = [str(saved(folder, [workload, *others], "old.yaml"))]
    if image:
        changed = deepcopy(workload)
        changed["spec"]["template"]["spec"]["containers"][0]["image"] = image
        files.append(str(saved(folder, [changed, *others], "new.yaml")))
    inputs = read_inputs(files[-1:], Limits(), deployed=files[:-1])
    rule = Invariant("rule", expression, resources=(f"{workload['kind'].lower()}s",)).resolve()
    problem = Problem(inputs.objects, inputs.old, (rule,), change=inputs.change, scales_up=True)
    return explore(problem, ["rollout"]).outcomes[0].properties


@pytest.mark.parametrize("seed", sample(range(40), range(3)))
def test_a_rollout_without_a_base_has_the_findings_of_a_change_of_the_image(seed, tmp_path):
    random = Random(seed)
    kind = random.choice(["Deployment", "Deployment", "StatefulSet"])
    strategies = [b.rolling(1, 0), b.rolling(0, 1), {"type": "Recreate"}]
    workload = b.workload(
        "web", random.randint(1, 4), kind, **({"strategy": random.choice(strategies)} if kind == "Deployment" else {})
    )
    if random.random() < 0.2:
        del workload["spec"]["replicas"]
    scaler = b.autoscaler("web", random.randint(1, 2), 3)
    scaler["spec"]["scaleTargetRef"]["kind"] = kind
    rule = random.choice(["readyPods.size() >= 2", "readyPods.size() >= object.spec.replicas - 1", "object.spec.replicas >= 2"])
    question = tmp_path, workload, [*b.nodes(2), scaler, draw_budget(random)], rule
    assert ask_about_rollout(*question) == ask_about_rollout(*question, "example:2")


@pytest.mark.parametrize(
    ("written", "expression", "verdict"),
    [
        (1, "readyPods.size() >= 2", "violated"),
        (2, "readyPods.size() >= 2", "holds"),
        (2, "readyPods.size() <= object.spec.replicas + 1", "violated"),
        (4, "readyPods.size() >= object.spec.replicas", "violated"),
    ],
)
@pytest.mark.parametrize("image", [None, "example:2"])
def test_a_rollout_writes_its_replicas_at_each_size(written, expression, verdict, image, tmp_path):
    workload = b.workload("web", written, strategy=b.rolling(1, 0))
    assert ask_about_rollout(tmp_path, workload, [*b.nodes(1), b.autoscaler("web", 2, 4)], expression, image)["rule"] == verdict


def test_a_search_that_omits_what_a_controller_reads_is_found(monkeypatch):
    monkeypatch.setattr(deciding, "add_controller_reads", lambda detail, _: detail)
    job = make_job(podFailurePolicy={"rules": [{"action": "FailJob", **DISRUPTED}]})
    rule = list_rules("Job", 1)[0]
    padded = f"{rule} && {write_invariant([('pods', CONDITIONS)]).expression}"
    assert are_contradictory([decide([job], "drain", text) for text in (rule, padded)])


def test_a_search_without_stale_budgets_is_found(monkeypatch):
    question = b.workload("web", 2, "StatefulSet", pod=b.apart("web")), [b.budget("web", minAvailable=1)], "rollout+drain"
    assert not are_contradictory(compare_with_built_ins(*question))
    monkeypatch.setattr(Orders, "add_races", lambda _, found, __: found)
    assert are_contradictory(compare_with_built_ins(*question))
