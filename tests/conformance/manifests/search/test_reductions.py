"""On random small manifests, the search with all reductions, and with each one alone, finds what the unreduced search finds."""

from random import Random

import pytest

from kubeproof.conformance.manifests.model.properties import OF_CONVERGED_STATES
from kubeproof.conformance.manifests.model.world.traits import ALL, Reductions
from kubeproof.conformance.manifests.outcomes import Outcome
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from tests.conformance.manifests import builders as b
from tests.conformance.manifests import mechanisms as m
from tests.sampling import sample

NONE = Reductions(*[False] * len(ALL))
EVENTS = ("install", "rollout", "rollout", "drain", "upgrade", "node_loss", "zone_loss", "bad_rollout,undo", "rollout+drain")


def random_workload(random: Random, name: str, replicas: int) -> list[Json]:
    rules = [{}, {}, b.apart(name), b.apart("a", b.ZONE), b.spread(name), b.spread(name, b.HOST), {"priorityClassName": "high"}]
    rule = random.choice([*rules, {"nodeSelector": {b.ZONE: "z0"}}])
    kind = random.choice(["Deployment", "Deployment", "Deployment", "StatefulSet", "DaemonSet"])
    specs: dict[str, list[Json]] = {
        "Deployment": [{"strategy": each} for each in (b.rolling(1, 0), b.rolling(0, 1), b.rolling(1, 1), {"type": "Recreate"})],
        "StatefulSet": [{}, {"podManagementPolicy": "Parallel"}],
        "DaemonSet": [{}, {"updateStrategy": b.rolling(1, 0)}],
    }
    budgets = [[], [b.budget(name, minAvailable=1)], [b.budget(name, maxUnavailable=1)]]
    value = b.workload(name, replicas, kind, random.choice([0, 1, 2]), rule, **random.choice(specs[kind]))
    return [value, b.service(name), *random.choice(budgets)]


def random_problem(random: Random) -> Problem:
    sizes = random.choice([[2], [3], [1, 1], [2, 1]])
    nodes = b.nodes(random.choice([2, 3, 4][: 4 - len(sizes)]), 2, random.choice([2, 3, 16]))
    workloads = [each for name, size in zip("ab", sizes, strict=False) for each in random_workload(random, name, size)]
    return Problem((*nodes, b.priority_class("high", 9), *workloads))


def findings(problem: Problem, event: str, reductions: Reductions, omitted=()) -> object:
    return summarize(search(problem, event, reductions), omitted)


def search(problem: Problem, event: str, reductions: Reductions) -> Outcome:
    (outcome,) = explore(problem, [event], reductions=reductions, effort=100_000).outcomes
    return outcome


def summarize(outcome: Outcome, omitted=()) -> object:
    """The verdicts and what fails, or None if the search is too large."""
    failures = {(each.violation.property, each.subject) for each in outcome.counterexamples}
    verdicts = {name: verdict for name, verdict in outcome.properties.items() if name not in omitted}
    return None if "unknown" in verdicts.values() else (verdicts, {each for each in failures if each[0] not in omitted})


def random_dependent_problem(random: Random) -> Problem:
    """Return a workload `a` that depends on itself or on `b`, or shares its budget with a CronJob."""
    first, *rest = random_workload(random, "a", random.choice([1, 2]))
    provider = random.choice("ab")
    rest += random_workload(random, "b", 1) if provider == "b" else []
    requests = [("CREATE", "pods"), ("DELETE", "pods"), ("CREATE", "pods/eviction"), ("*", "*/*")]
    added = random.choice(
        [
            [first, m.webhook(provider, *random.choice(requests))],
            [m.ready_when(random.choice(["leader", "quorum 2", f"service {provider}"]), first)],
            [first, m.cron_job("a", successfulJobsHistoryLimit=random.choice([0, 1]))],
        ]
    )
    return Problem((*b.nodes(2, 2), b.priority_class("high", 9), *added, *rest))


@pytest.mark.parametrize("seed", sample(range(60), (0, 1, 3)))
def test_reductions_change_no_finding_about_dependencies(seed: int) -> None:
    random, expected = Random(seed), None
    while expected is None:
        problem, event = random_dependent_problem(random), random.choice(EVENTS)
        expected = findings(problem, event, NONE)
    assert findings(problem, event, ALL) == expected


@pytest.mark.parametrize("seed", sample(range(150), range(1, 5)))
def test_reductions_change_no_finding(seed: int) -> None:
    random, expected = Random(seed), None
    while expected is None:
        problem, event = random_problem(random), random.choice(EVENTS)
        expected = findings(problem, event, NONE)
    assert findings(problem, event, ALL) == expected
    assert findings(problem, event, NONE._replace(**{Reductions._fields[seed % len(ALL)]: True})) == expected


def share_a_service(objects: list[Json]) -> list[Json]:
    for each in objects:
        if "template" in each.get("spec", {}):
            each["spec"]["template"]["metadata"]["labels"]["ring"] = "member"
    return [*objects, b.namespaced("Service", "ring", selector={"ring": "member"})]


@pytest.mark.parametrize("seed", sample(range(80), (0, 20)))
def test_a_shared_service_is_decided_as_in_the_joint_search(seed: int) -> None:
    random, joint = Random(seed), None
    while joint is None or summarize(joint) is None:
        workloads = [*random_workload(random, "a", random.choice([1, 2])), *random_workload(random, "b", 1)]
        nodes = b.nodes(random.choice([2, 3]), 2, random.choice([4, 16]))
        problem = Problem((*nodes, b.priority_class("high", 9), *share_a_service(workloads)))
        event = random.choice(EVENTS[1:])
        joint = search(problem, event, NONE)
    outcome = search(problem, event, ALL)
    unchecked = [name for name in OF_CONVERGED_STATES if outcome.is_blocked and outcome.properties.get(name) == "holds"]
    assert summarize(outcome, unchecked) == summarize(joint, unchecked)


@pytest.mark.parametrize(("zone", "verdict"), [("z0", "violated"), ("z1", "holds")])
def test_a_shared_service_is_lost_only_if_its_groups_can_fail_together(zone: str, verdict: str) -> None:
    workloads = [b.workload(name, 1, pod={"nodeSelector": {b.ZONE: each}}) for name, each in (("a", "z0"), ("b", zone))]
    problem = Problem((*b.nodes(4, 2), *share_a_service(workloads)))
    (outcome,) = explore(problem, ["drain"]).outcomes
    assert outcome.properties["available"] == verdict


def test_a_shared_service_that_one_group_keeps_joins_none() -> None:
    workloads = [b.workload(name, 3, pod=b.apart(name)) for name in "abc"]
    exploration = explore(Problem((*b.nodes(6), *share_a_service(workloads))), ["drain"])
    assert exploration.outcomes[0].properties["available"] == "holds"
    assert [len(each) for each in exploration.groups] == [1, 1, 1]


def test_capacity_joins_no_workloads_if_each_node_can_take_all_pods() -> None:
    workloads = [b.workload(name, 2, cpu=4) for name in "abc"]
    exploration = explore(Problem((*b.nodes(6, cpu=48), *workloads)), ["rollout"])
    assert {*exploration.outcomes[0].properties.values()} == {"holds"}
    assert [len(each) for each in exploration.groups] == [1, 1, 1]


@pytest.mark.parametrize(("mode", "sizes", "verdict"), [("ReadWriteMany", [1, 1], "holds"), ("ReadWriteOnce", [2], "violated")])
def test_a_volume_that_all_nodes_can_share_joins_no_workloads(mode, sizes, verdict):
    claim = b.namespaced("PersistentVolumeClaim", "data", accessModes=[mode], resources={"requests": {"storage": "1Gi"}})
    pod = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
    exploration = explore(Problem((*b.nodes(2, 1), claim, *[b.workload(name, 1, pod=pod) for name in "ab"])), ["install"])
    assert exploration.outcomes[0].properties["pods_placed"] == verdict
    assert [*map(len, exploration.groups)] == sizes
