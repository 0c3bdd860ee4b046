"""The bound on the pods of one node agrees with the search of all placements, which asks the reference scheduler."""

from random import Random

import pytest

from kubeproof.conformance.manifests.model.world.world import Cluster, Scope
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.search import placements, repulsion
from kubeproof.conformance.manifests.search.census import find_census
from kubeproof.conformance.manifests.search.placements import Installation
from kubeproof.conformance.run.limits import Limits
from tests.conformance.manifests import builders as b
from tests.sampling import sample


def make_scope(objects, event, **settings):
    cluster = Cluster(Problem(tuple(objects), **settings))
    return Scope(cluster, cluster.inventory.workloads, event)


def compare(objects, **settings):
    """Return the bound for the first workload, and the most of its pods that the scheduler puts on a node."""
    installation = Installation(make_scope(objects, "zone_loss", **settings), Effort(Limits()))
    names = installation.world.topology.names
    workload = installation.workloads[0]
    fullest = installation.list_fullest(workload, [frozenset([name]) for name in names])
    return installation.bound_per_node(workload, frozenset(names)), fullest[-1]


def avoid(**weights):
    terms = [
        {"weight": weight, "podAffinityTerm": {"topologyKey": b.HOST, "labelSelector": b.select(name)}}
        for name, weight in weights.items()
    ]
    return {"affinity": {"podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": terms}}}


@pytest.mark.parametrize("seed", sample(range(40), range(4)))
def test_no_node_gets_more_pods_than_the_bound(seed):
    random = Random(seed)
    first = b.workload("a", random.randint(4, 7), pod=avoid(a=random.choice([10, 100, 100]), b=random.choice([1, 50, 100])))
    second = b.workload("b", random.randint(1, 3), pod=avoid(**{random.choice("ab"): random.choice([1, 100])}))
    bound, fullest = compare([*b.nodes(*random.choice([(3, 1), (5, 1), (7, 1), (8, 2)])), first, second])
    assert fullest <= bound


def test_the_comparison_finds_a_bound_that_ignores_the_weights(monkeypatch):
    objects = [*b.nodes(7, 1), b.workload("a", 3, pod=avoid(a=1, b=100)), b.workload("b", 6, pod=avoid(b=100))]
    bound, fullest = compare(objects)
    assert fullest <= bound
    monkeypatch.setattr(repulsion, "_weigh_all", lambda _: 0)
    assert compare(objects)[0] < fullest


@pytest.mark.parametrize(("scores", "is_bounded"), [("even", True), ("any", False)])
def test_the_bound_rests_on_the_scores(scores, is_bounded):
    bound, fullest = compare([*b.nodes(6, 1), b.workload("a", 5, pod=b.prefer("a"))], scores=scores)
    assert fullest <= bound
    assert (bound < 5) == is_bounded


@pytest.mark.parametrize("replicas", [2, 24])
def test_the_loss_of_one_of_many_nodes_is_counted(replicas):
    objects = [*b.nodes(102, 3)]
    for name in "ab":
        objects += [b.workload(name, replicas, pod=b.prefer("ab")), b.budget(name, maxUnavailable="25%")]
    assert find_census(make_scope(objects, "node_loss"), Effort(Limits())).find_suspects() == []


def test_a_search_of_placements_that_cannot_finish_stops_early(monkeypatch):
    monkeypatch.setattr(placements, "HOPELESS_NODES_MAX", 6 * 20)
    for replicas, is_finished in ((4, True), (100, False)):
        objects = [*b.nodes(6, 3), *[b.workload(name, replicas, pod=b.prefer("ab")) for name in "ab"]]
        installation = Installation(make_scope(objects, "zone_loss"), Effort(Limits()))
        seen = []
        assert (installation.find(seen.append, lambda _: False, is_open=lambda _: True) is None) == is_finished
        assert (len(seen) > 20) == is_finished


def test_a_search_of_many_placements_goes_on_if_it_may_prune_most_of_them(monkeypatch):
    monkeypatch.setattr(placements, "HOPELESS_NODES_MAX", 0)
    monkeypatch.setattr(placements, "PLACEMENTS_MAX", 400)  # Their numbers of pods have more combinations.
    objects = [*b.nodes(6, 3), *[b.workload(name, 30, pod=b.prefer("ab")) for name in "ab"]]
    installation = Installation(make_scope(objects, "zone_loss"), Effort(Limits()))
    nodes = [frozenset([f"n{number}"]) for number in range(6)]
    assert installation.find_crowd(nodes, lambda counts: sum(counts) == 60) is None
