"""Workloads that share only a budget are searched apart, with the findings of the joint search."""

from random import Random

import pytest

from kubeproof.conformance.manifests.model.world.traits import ALL
from kubeproof.conformance.manifests.model.world.world import Cluster, Scope
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.search import sharing
from kubeproof.conformance.run.limits import Limits
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.search.test_reductions import NONE, random_workload, share_a_service
from tests.sampling import sample

JOINT = ALL._replace(sharing=False)
LIMITS = [{name: limit} for name in ("minAvailable", "maxUnavailable") for limit in (1, 2, "50%")]


def share(objects, nodes=2, **limit):
    budget = b.namespaced("PodDisruptionBudget", "ring", selector={"matchLabels": {"ring": "member"}}, **limit)
    return Problem((*b.nodes(nodes, 2, 64), b.priority_class("high", 9), *share_a_service(objects), budget), tells_causes=True)


def find(problem, event, reductions):
    """Return all that fails, or None if the search is too large. The causes of a blocked drain depend on the path."""
    [outcome] = explore(problem, [event], reductions=reductions, effort=100_000).outcomes
    found = {each.identity[: 3 if each.violation.property == "drain_ends" else 4] for each in outcome.counterexamples}
    return None if outcome.gaps else (outcome.properties, found, {*outcome.outages}, {*outcome.losses})


def list_missed(problem, event, found):
    """Return the violations that the parts rule out. The search for another suspect might come across them by luck."""
    cluster = Cluster(problem)
    scope = Scope(cluster, cluster.inventory.workloads, event)
    argument = sharing.find_sharing(scope, Effort(Limits()), 100_000, ALL)
    return {tuple(filter(None, identity[1:])) for identity in found} - {*argument.find_suspects()} if argument else set()


def make_random_problem(random):
    objects = []
    seeds = [random.random(), random.random()]  # Workloads with the same seed are twins.
    for name, replicas in zip("abc", random.choice([[1, 1], [2, 1], [2, 2], [1, 1, 1]]), strict=False):
        own = random_workload(Random(random.choice(seeds)), name, replicas)
        objects += own if random.random() < 0.15 else own[:2]
    return share(objects, random.choice([2, 3]), **random.choice(LIMITS))


@pytest.mark.parametrize("seed", sample(range(150), range(4)))
def test_the_parts_give_the_findings_of_the_joint_search(seed):
    random, expected = Random(seed), None
    while expected is None:
        problem = make_random_problem(random)
        event = random.choice(["rollout", "drain", "drain", "upgrade", "upgrade", "node_loss", "zone_loss"])
        expected = find(problem, event, JOINT if seed % 3 else NONE)
    assert find(problem, event, ALL._replace(merging=bool(seed % 2))) == expected
    assert not list_missed(problem, event, expected[1])


RECREATED = [b.workload("a", 2), b.workload("b", 2, strategy={"type": "Recreate"}), b.service("a"), b.service("b")]
PINNED = [b.workload("a", 1, pod={"nodeSelector": {b.HOST: "n0"}}), b.workload("b", 1)]
PAIR = [b.workload("a", 1), b.workload("b", 1)]
MISTAKES = {
    "all are twins": (share(RECREATED, minAvailable=1), "rollout", sharing, "describe_shape", "equal"),
    "no budget is spent": (share(PINNED, minAvailable=1), "drain", sharing.Sharing, "_count_missing_held", {}),
    "the scale is constant": (share(PAIR, maxUnavailable=1), "drain", sharing.Sharing, "_may_forget_workload", False),
}


@pytest.mark.parametrize("mistake", MISTAKES)
def test_the_comparison_finds_a_wrong_argument(mistake, monkeypatch):
    problem, event, owner, name, result = MISTAKES[mistake]
    found = find(problem, event, JOINT)[1]
    assert not list_missed(problem, event, found)
    monkeypatch.setattr(owner, name, lambda *_: result)
    assert list_missed(problem, event, found)


def test_each_workload_may_be_the_one_that_uses_up_the_budget():
    objects = [value for name in "abcdef" for value in (b.workload(name, 2), b.service(name))]
    _, found, _, _ = find(share(objects, 4, minAvailable=10), "upgrade", ALL)
    assert {identity[2].name for identity in found} == {*"abcdef"}


def test_further_twins_add_no_states():
    problems = [share([b.workload(f"w{number}", 1) for number in range(count)], minAvailable=1) for count in (3, 8)]
    few, many = [explore(problem, ["upgrade"]).outcomes[0] for problem in problems]
    assert {*many.properties.values()} == {"holds"}
    assert few.states == many.states
