"""A workload with an autoscaler gets the verdict of its worst size, and the result names its range."""

from dataclasses import replace
from random import Random

import pytest

from kubeproof.conformance.manifests.explanations.inherited import find_inherited
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.planning.explorer import Explorer
from kubeproof.conformance.manifests.problem import Change, Problem
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.listings import keeps_ready_pods
from kubeproof.conformance.systems.kubernetes.invariants.sizes import has_fixed_bounds, is_about_single_pods
from kubeproof.conformance.systems.kubernetes.invariants.static import evaluate
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.explanations.shops import explored, results, saved
from tests.conformance.manifests.model.test_scaling import STRATEGIES, rule
from tests.sampling import sample

pytestmark = pytest.mark.long

SERVICE = b.namespaced("Service", "web", selector={"app": "web"}, ports=[{"port": 80}])
RUNNING = 'pods.filter(p, p.status.phase == "Running").size()'


def web(least, most, *more, **spec):
    return Problem((*b.nodes(3), b.workload("web", least, **spec), b.autoscaler("web", least, most), *more), scales_up=True)


def list_failures(problem):
    outcomes = explore(problem, ["rollout", "drain", "zone_loss"]).outcomes
    return {(each.event, example.violation.property) for each in outcomes for example in each.counterexamples}


@pytest.mark.parametrize("seed", sample(range(20), range(2)))
def test_the_chosen_sizes_find_what_all_sizes_do(seed):
    random = Random(seed)
    limit = {random.choice(["minAvailable", "maxUnavailable"]): random.choice([1, 2, 3, "20%", "50%", "70%", "80%"])}
    others = b.budget("web", **limit), SERVICE
    spec = {"strategy": b.rolling(*random.choice(STRATEGIES)), "pod": random.choice([{}, {}, b.spread("web")])}
    expected = set().union(*[list_failures(web(size, size, *others, **spec)) for size in range(2, 10)])
    assert list_failures(web(2, 9, *others, **spec)) == expected


@pytest.mark.parametrize(
    ("expression", "event", "sizes"),
    [
        (f"{RUNNING} <= 10", "rollout", [12]),
        (f"{RUNNING} <= 24", "rollout", []),
        (f"{RUNNING} >= 3", "rollout", []),
        (f"{RUNNING} >= object.spec.replicas - 2", "rollout", [12]),
        ('objects("pods").exists(p, p.metadata.labels.app == "web" && p.status.phase == "Running")', "drain", []),
        ("readyPods.size() * 3 >= object.spec.replicas * 2", "zone_loss", [4]),
        ("readyPods.size() * 2 >= object.spec.replicas", "zone_loss", []),
    ],
)
def test_an_invariant_is_decided_for_the_whole_range(expression, event, sizes):
    [outcome] = explore(replace(web(3, 12), invariants=(rule(expression),)), [event], effort=20_000).outcomes
    assert outcome.properties["rule"] == ("violated" if sizes else "holds")
    assert [size for example in outcome.counterexamples[:1] for _, size in example.sizes] == sizes


def test_a_size_that_is_too_large_leaves_an_invariant_unknown():
    problem = replace(web(1, 12), invariants=(rule(f"{RUNNING} <= pods.size()"),))
    [outcome] = explore(problem, ["drain"], effort=1).outcomes
    assert outcome.properties["rule"] == "unknown"
    assert any("12 replicas" in reason for reason in outcome.reasons)


def test_a_size_that_is_too_large_for_the_built_in_properties_is_no_pass():
    found = explore(web(2, 20_000, SERVICE), ["rollout"])
    assert found.outcomes[0].properties["available"] == "unknown"
    assert "20000 replicas" in found.outcomes[0].reasons[0]
    assert found.ranges == ("Deployment web scales from 2 to 20000 replicas, but was fully checked only with 2",)


def make_pair(most, cpus):
    objects = b.nodes(6, 3, cpus)
    for name in ("web", "api"):
        objects += [
            b.workload(name, 2, "Deployment", 1),
            b.service(name),
            b.budget(name, minAvailable=1),
            b.autoscaler(name, 2, most),
        ]
    return Problem(tuple(objects), scales_up=True)


def test_workloads_that_share_enough_capacity_are_decided_at_their_maximums():
    for outcome in explore(make_pair(20, 16), ["rollout", "upgrade"]).outcomes:
        assert {*outcome.properties.values()} == {"holds"}


def make_neighbours(priority, most):
    """The pod of `db` needs a whole node. With a second replica, `web` can take both nodes while that pod is replaced."""
    db = b.workload("db", 1, "StatefulSet", 4, {"priorityClassName": "db"})
    autoscaler = b.autoscaler("web", 1, most)
    autoscaler["spec"]["scaleTargetRef"]["kind"] = "StatefulSet"
    own = b.workload("web", 1, "StatefulSet", 1), autoscaler, b.budget("web", maxUnavailable=1)
    return Problem((*b.nodes(2, 2, 4), b.priority_class("db", priority), db, *own), scales_up=True)


@pytest.mark.parametrize(("priority", "broken"), [(0, {"pods_placed"}), (100, {"budget_kept", "rule"})])
def test_further_pods_take_the_room_of_a_fixed_workload_or_are_preempted_by_it(priority, broken):
    one_missing = Invariant("rule", "readyPods.size() >= object.spec.replicas - 1", resources=("statefulsets",)).resolve()
    for most, verdict in (1, "holds"), (2, "violated"):
        [outcome] = explore(replace(make_neighbours(priority, most), invariants=(one_missing,)), ["rollout"]).outcomes
        assert {outcome.properties[name] for name in broken} == {verdict}


def test_an_unfinished_size_names_each_workload_the_decided_sizes_and_an_option():
    found = explore(make_pair(20, 7), ["rollout"], effort=5_000)
    [doubt] = found.outcomes[0].gaps[0].doubts
    assert doubt.why[:2] == tuple(f"its autoscaler may give Deployment {name} 20 replicas" for name in ("web", "api"))
    assert "--time-limit 10m" in doubt.fixes[0]
    assert "Deployment api scales from 2 to 20 replicas, but was fully checked only with 2" in found.ranges


@pytest.mark.parametrize(
    ("test", "verdict"),
    [
        ('p.spec.containers.all(c, c.image != "") && p.metadata.labels.app == object.metadata.name', "holds"),
        ('p.status.phase != "Unknown"', "unknown"),
        ('p.spec.?nodeName.orValue("") != "other"', "unknown"),
    ],
)
def test_a_rule_about_single_pods_needs_the_maximum_unless_it_reads_only_their_template(test, verdict):
    problem = replace(web(1, 20_000), invariants=(rule(f"pods.all(p, {test})"),), has_only_invariants=True)
    assert explore(problem, ["rollout"]).outcomes[0].properties["rule"] == verdict


def test_a_workload_that_is_too_large_is_not_searched_at_each_size_beside_another():
    problem = web(1, 20_000, b.workload("db", 1), b.autoscaler("db", 1, 2))
    problem = replace(problem, invariants=(rule("readyPods.size() != 7"),), has_only_invariants=True)
    [outcome] = explore(problem, ["rollout"]).outcomes
    assert (outcome.properties["rule"], len(outcome.undecided)) == ("unknown", 1)


def test_a_quota_below_the_maximum_is_violated_and_replays(tmp_path):
    objects = [b.workload("web", 2), b.autoscaler("web", 2, 30), b.namespaced("ResourceQuota", "pods", hard={"pods": "25"})]
    [result] = explored(tmp_path, objects, "--event", "drain", "--no-suggestions", "--out", tmp_path)
    assert "autoscaled to 30 replicas" in result["violations"][0]["start"]["sentence"]
    assert results("check", result["counterexample"])[0]["property"] == "pods_placed"


def test_neither_the_race_nor_the_outage_of_a_single_pod_blocks_by_default(tmp_path):
    objects = [b.workload("web", 1, strategy=b.rolling(1, 0)), SERVICE, b.autoscaler("web", 1, 30)]
    found = explored(tmp_path, objects)
    assert {result["verdict"] for result in found} == {"holds"}
    assert "scales from 1 to 30 replicas" in found[0]["autoscaled"][0]


@pytest.mark.parametrize(("most", "unavailable", "is_inherited"), [(9, "25%", True), (7, "25%", False), (9, 2, False)])
def test_an_old_violation_at_a_large_size_excuses_only_its_like(most, unavailable, is_inherited):
    budget = b.budget("web", maxUnavailable=1)
    problem = replace(web(3, 10, budget, strategy=b.rolling(1, unavailable)), old=web(3, most, budget).objects)
    problem = replace(problem, strict=True)  # Otherwise a default rollout is only a warning.
    [outcome] = explore(replace(problem, tells_causes=True), ["next_rollout"]).outcomes
    assert outcome.counterexamples
    found = find_inherited(problem, Change(), outcome.counterexamples, Limits(), Explorer())
    assert (bool(found.inherited), found.undecided) == (is_inherited, set())


@pytest.mark.parametrize(
    ("expression", "remark"),
    [
        ('objects("deployments").all(d, d.spec.replicas <= 5)', "(at maxReplicas)"),
        ('objects("deployments").all(d, d.spec.replicas % 2 == 1)', "(between"),
        ('objects("deployments").all(d, objects("deployments").all(e, d.spec.replicas == e.spec.replicas))', "(with some"),
    ],
)
def test_a_rule_about_what_is_written_sees_every_size(expression, remark):
    objects = web(3, 7, b.workload("db", 3), b.autoscaler("db", 3, 7)).objects
    assert remark in evaluate(Invariant("rule", expression).resolve(), objects)[0].message


@pytest.mark.parametrize(
    ("expression", "is_single", "is_fixed"),
    [
        ('pods.filter(p, has(p.spec.nodeName)).all(p, p.status.phase != "Failed")', True, False),
        ("pods.all(p, pods.all(q, p.status.phase == q.status.phase))", False, False),
        ("readyPods.size() >= 1 && object.status.readyReplicas < 9", False, True),
        (f"{RUNNING} * 10 <= 100", False, True),
        (f"{RUNNING} >= 1", False, False),
        ('objects("pods").size() <= 10', False, True),
        ("readyPods.size() != 4", False, False),
    ],
)
def test_which_invariants_need_every_size(expression, is_single, is_fixed):
    assert (is_about_single_pods(rule(expression)), has_fixed_bounds(rule(expression))) == (is_single, is_fixed)


@pytest.mark.parametrize(
    ("test", "is_kept"),
    [
        ('p.status.phase != "Pending" && !has(p.metadata.deletionTimestamp)', True),
        ('p.status.conditions.exists(c, c.type == "Ready" && c.status == "True")', True),
        ('!p.status.conditions.exists(c, c.type == "DisruptionTarget")', False),
        ("p.status.conditions.size() == 1", False),
        ('p.metadata.labels.app == "db"', False),
        ("p.metadata.labels.size() == 1", False),
        ('!("pod-template-hash" in p.metadata.labels)', False),
        ("!has(p.status.podIP)", False),
    ],
)
def test_which_tests_every_ready_pod_passes(test, is_kept):
    invariant = rule(f"pods.exists(p, {test})")
    assert keeps_ready_pods(invariant, invariant.program.tree, "default", {"app": "web"}) == is_kept


def test_the_result_says_which_sizes_the_rollout_of_a_change_lacks():
    problem = replace(web(2, 9), old=web(2, 6).objects)
    assert "from 2 to 6 replicas while the change is applied" in explore(problem, ["rollout"]).ranges[0]


@pytest.mark.parametrize(("options", "verdict"), [((), "holds"), (("--nodes", 12), "violated")])
def test_only_stated_nodes_are_too_few_for_the_maximum(options, verdict, tmp_path):
    objects = [b.workload("web", 2, pod=b.apart("web")), b.autoscaler("web", 2, 9)]
    [result] = results("manifests", saved(tmp_path, objects), "--event", "zone_loss", "--no-suggestions", *options)
    assert result["verdict"] == verdict
