"""Bounds clear nothing that the unreduced search finds, and decide large workloads."""

from dataclasses import replace
from itertools import product
from random import Random

import pytest

from kubeproof.conformance.manifests.model.events import DEFAULT_EVENTS
from kubeproof.conformance.manifests.model.world.world import Cluster, Scope
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.search import census
from kubeproof.conformance.manifests.search.counterexamples import walk
from kubeproof.conformance.run.limits import Limits
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.search.test_reductions import NONE, findings
from tests.sampling import sample


def random_rules(random):
    hard = []
    for key in random.choice([[], [], [b.ZONE], [b.ZONE], [b.ZONE], [b.HOST], [b.ZONE, b.HOST]]):
        options = [{}, {}, {"maxSkew": 2}, {"nodeTaintsPolicy": "Honor"}, {"nodeTaintsPolicy": "Honor"}, {"minDomains": 2}]
        options += [
            {"matchLabelKeys": ["pod-template-hash", "controller-revision-hash"]},
            {"whenUnsatisfiable": "ScheduleAnyway"},
        ]
        hard += b.spread("web", key, **random.choice(options))["topologySpreadConstraints"]
    others = [b.apart("web"), {"nodeSelector": {b.ZONE: "z0"}}, {"tolerations": [{"operator": "Exists"}]}]
    return {"topologySpreadConstraints": hard} | random.choice([{}] * 6 + others)


def random_problem(random, replicas):
    kind = random.choice(["Deployment", "StatefulSet"])
    if kind == "Deployment":
        limits = [b.rolling(1, 0), b.rolling(0, 1), b.rolling(1, 1), b.rolling(0, 2), b.rolling(2, replicas)]
        spec = {"strategy": random.choice([*limits, {"type": "Recreate"}])}
    else:
        strategies = [{}, {}, {"type": "OnDelete"}, {"rollingUpdate": {"partition": 1}}, {"rollingUpdate": {"maxUnavailable": 2}}]
        spec = {
            "podManagementPolicy": random.choice(["Parallel", "OrderedReady"]),
            "updateStrategy": random.choice(strategies),
            "volumeClaimTemplates": random.choice(
                [[], [b.claim_template("zonal")], [b.claim_template("zonal")], [b.claim_template("local")]]
            ),
        }
    budgets = [b.budget("web", minAvailable=random.randint(0, replicas)), b.budget("web", maxUnavailable=random.randint(1, 2))]
    nodes = b.nodes(*random.choice([(2, 2), (3, 3), (3, 2), (4, 2), (4, 2), (6, 3)]), random.choice([1, 2, 3, 16, 16]))
    local = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "local"}, "provisioner": "local"}
    workload = b.workload("web", replicas, kind, 1, random_rules(random), **spec)
    objects = (*nodes, local, workload, b.service("web"), *random.sample(budgets, random.choice([0, 1, 1])))
    is_limited = "maxUnavailable" in spec.get("updateStrategy", {}).get("rollingUpdate", {})
    release = Release.V1_37 if is_limited else DEFAULT_RELEASE  # Earlier releases drop that field.
    return Problem(objects, scores=random.choice(["even", "even", "any"]), strict=random.random() < 0.5, release=release)


def find_suspects(problem, event):
    cluster = Cluster(problem)
    found = census.find_census(Scope(cluster, cluster.inventory.workloads, event), Effort(Limits()))
    return found and {*found.find_suspects()}


@pytest.mark.parametrize("seed", sample(range(200), range(3)))
def test_bounds_clear_nothing_that_the_unreduced_search_finds(seed, monkeypatch):
    monkeypatch.setattr(census, "REPLICAS_MIN", 2)
    random = Random(seed)
    expected = None
    while expected is None:
        problem = random_problem(random, random.choice([2, 3, 3, 4]))
        event = random.choice(DEFAULT_EVENTS[1:])
        if find_suspects(problem, event) is not None:
            expected = findings(problem, event, NONE)
    assert expected[1] <= find_suspects(problem, event)
    assert findings(problem, event, NONE._replace(bounds=True)) == expected


def make_scope_with_rival(problem, event):
    cluster = Cluster(problem)
    return Scope(cluster, [each for each in cluster.inventory.workloads if each.ref.name == "web"], event)


@pytest.mark.long
@pytest.mark.parametrize("seed", sample(range(60), range(2)))
def test_bounds_beside_another_workload_clear_nothing_that_the_joint_search_finds(seed):
    random = Random(seed)
    expected = None
    while expected is None:
        alone = random_problem(random, random.choice([2, 2, 3]))
        problem = replace(alone, objects=(*alone.objects, b.workload("rival", 1, "StatefulSet", random.choice([1, 2]))))
        scope = make_scope_with_rival(problem, random.choice(DEFAULT_EVENTS[1:]))
        if scope.capacity.has_rivals and (found := census.take_census(scope, Effort(Limits()))):
            expected = findings(problem, scope.event, NONE._replace(symmetry=True, order=True))
    assert {(name, ref) for name, ref in expected[1] if ref.name == "web"} <= {*found.find_suspects()}


@pytest.mark.parametrize(("own", "rival", "count"), [(1, 1, 5), (1, 3, 2), (2, 1, 3), (3, 2, 2), (1, 4, 3)])
def test_no_placement_of_other_pods_leaves_fewer_than_the_sure_slots(own, rival, count):
    objects = (*b.nodes(3, 3, 4), b.workload("web", 9, "Deployment", own), b.workload("rival", count, "Deployment", rival))
    capacity = make_scope_with_rival(Problem(objects), "install").capacity
    placements = [each for each in product(range(4 // rival + 1), repeat=3) if sum(each) == count]
    slots = [[(4 - pods * rival) // own for pods in placement] for placement in placements]
    fewest = min(map(sum, slots))
    # The argument may overlook one slot on each node.
    assert fewest - 3 <= capacity.count_sure_slots(capacity.free["pods"], is_one_per_node=False) <= fewest
    assert capacity.count_sure_slots(capacity.free["pods"], is_one_per_node=True) <= min(sum(map(bool, each)) for each in slots)


@pytest.mark.parametrize(("policy", "verdict"), [("OrderedReady", "violated"), ("Parallel", "holds")])
def test_an_ordered_stateful_set_can_wait_for_a_zone_that_it_has_to_refill_first(policy, verdict):
    spec = {"podManagementPolicy": policy, "volumeClaimTemplates": [b.claim_template("zonal")]}
    problem = Problem((*b.nodes(6), b.workload("web", 12, "StatefulSet", pod=b.spread("web"), **spec)))
    assert explore(problem, ["upgrade"], effort=100_000).outcomes[0].properties["pods_placed"] == verdict


@pytest.mark.parametrize(
    ("kind", "rules", "budget", "expected"),
    [
        ("Deployment", {}, None, {"upgrade": {"available"}}),
        (
            "Deployment",
            b.spread("web"),
            1,
            {
                "rollout": {"budget_kept", "spread_kept"},
                "node_loss": {"budget_kept"},
                "zone_loss": {"budget_kept", "pods_placed"},
            },
        ),
        ("StatefulSet", b.spread("web"), 7, {"node_loss": {"pods_placed", "spread_kept"}, "zone_loss": {"pods_placed"}}),
    ],
)
def test_each_default_event_is_decided_for_many_replicas(kind, rules, budget, expected):
    budgets = [b.budget("web", maxUnavailable=budget)] if budget else []
    problem = Problem((*b.nodes(6), b.workload("web", 20, kind, pod=rules), b.service("web"), *budgets), strict=True)
    for outcome in explore(problem, effort=100_000).outcomes:
        failed = {name for name, verdict in outcome.properties.items() if verdict != "holds"}
        assert (failed, outcome.reasons) == (expected.get(outcome.event, set()), ()), outcome.event
        for found in outcome.counterexamples:
            keys = [step.key for step in found.steps]
            assert walk(problem, found.event, found.group, keys, found.violation.property, found.subject)


def test_bounds_tell_an_unavoidable_loss_from_a_greater_one():
    objects = (*b.nodes(6), b.workload("web", 20), b.budget("web", maxUnavailable=1))
    [even] = explore(Problem(objects), ["zone_loss"], effort=100_000).outcomes
    assert (even.counterexamples, even.reasons, [each.property for each in even.losses]) == ((), (), ["budget_kept"])
    assert find_suspects(Problem(objects, scores="any"), "zone_loss")


@pytest.mark.parametrize(("percent", "is_suspect"), [("34%", False), ("33%", True)])
def test_a_preferred_spread_over_zones_bounds_the_pods_of_a_node(percent, is_suspect):
    workload = b.workload("web", 100, pod=b.spread("web", whenUnsatisfiable="ScheduleAnyway"))
    problem = Problem((*b.nodes(6), workload, b.budget("web", maxUnavailable=percent)))
    assert {name for name, _ in find_suspects(problem, "node_loss")} == ({"budget_kept"} if is_suspect else set())
