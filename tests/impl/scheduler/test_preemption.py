"""Whom DefaultPreemption evicts, and where."""

import pytest

from kubeproof.impl.scheduler.framework import Profile, Setting
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE, PLUGINS
from kubeproof.impl.scheduler.plugins.default_preemption import DefaultPreemption
from tests.impl.scheduler.objects import decide, node, pod, selecting

EVICTED = [{"type": "DisruptionTarget", "status": "True", "reason": "PreemptionByScheduler"}]


def started(minute):
    return {"startTime": f"2026-01-01T00:{minute:02}:00Z"}


def budget(app, allowed, **status):
    metadata = {"name": f"budget-{app}", "namespace": "default"}
    return {"metadata": metadata, "spec": {"selector": selecting(app)}, "status": {"disruptionsAllowed": allowed, **status}}


def preempt(pods, budgets=(), nodes=("a", "b"), **new):
    """What happens to a pod of priority 100 that fills a node."""
    lists = {"nodes": [node(each) if isinstance(each, str) else each for each in nodes], "pods": pods}
    return decide(pod("new", cpu="2", **{"priority": 100, **new}), lists | {"poddisruptionbudgets": budgets}).post_filter


def victims(result):
    return {each.node: [victim.name for victim in each.victims] for each in result.candidates}


def test_only_pods_of_a_lower_priority_are_evicted():
    found = preempt([pod("1", "a", priority=99), pod("2", "a", priority=100), pod("3", "b", cpu="2", priority=100)])
    assert not found.candidates
    assert found.loses_nomination
    reasons = "0/2 nodes are available: 1 Insufficient cpu, 1 No preemption victims found for incoming pod."
    assert found.reasons == ("no new claims to deallocate", f"preemption: {reasons}")


def test_as_many_pods_as_possible_stay_the_most_important_first():
    there = [
        pod("small", "a", cpu="500m", priority=1, status=started(1)),
        pod("big", "a", priority=2, status=started(1)),
        pod("mid", "a", cpu="500m", priority=2, status=started(2)),
    ]
    found = decide(pod("new", priority=100), {"nodes": [node("a")], "pods": there}).post_filter
    assert victims(found) == {"a": ["mid", "small"]}


def test_pods_with_a_violated_budget_stay_first():
    there = [pod("guarded", "a", app="web"), pod("free", "a", priority=50)]
    new = pod("new", cpu="1", priority=100)
    lists = {"nodes": [node("a")], "pods": there}
    assert victims(decide(new, lists).post_filter) == {"a": ["guarded"]}
    assert victims(decide(new, lists | {"poddisruptionbudgets": [budget("web", 0)]}).post_filter) == {"a": ["free"]}


@pytest.mark.parametrize(
    ("on_a", "on_b", "budgets", "chosen"),
    [
        ({"app": "web"}, {"priority": 50}, [budget("web", 0)], "b"),  # no budget is violated
        ({"app": "web"}, {"priority": 50}, [budget("web", 1)], "a"),  # the budget allows it
        ({"app": "web"}, {"priority": 50}, [budget("web", 0, disruptedPods={"a1": ""})], "a"),  # it is being evicted already
        ({"priority": 2}, {"priority": 1}, [], "b"),  # less important
        ({"status": started(1)}, {"status": started(2)}, [], "b"),  # has worked less
        ({"status": started(2)}, {}, [], "b"),  # has not started
    ],
)
def test_the_node_where_evictions_do_the_least_harm(on_a, on_b, budgets, chosen):
    found = preempt([pod("a1", "a", cpu="2", **on_a), pod("b1", "b", cpu="2", **on_b)], budgets)
    assert found.chosen.node == chosen


def test_fewer_victims_are_better():
    found = preempt([pod("a1", "a"), pod("a2", "a"), pod("b1", "b", cpu="2")])
    assert (found.chosen.node, found.best) == ("b", ("b",))


def test_pods_that_are_nominated_for_the_node_make_room():
    waiting = [pod(name, priority=priority, status={"nominatedNodeName": "a"}) for name, priority in (("low", 1), ("high", 200))]
    old = [pod("a1", "a", cpu="2")]
    assert [each.name for each in preempt(old, nodes=["a"]).cleared] == []
    assert [each.name for each in preempt([*old, waiting[0]], nodes=["a"]).cleared] == ["low"]
    assert not preempt([*old, waiting[1]], nodes=["a"]).candidates


def test_a_pod_waits_for_the_end_of_its_victims():
    ending = pod("old", "a", cpu="2", is_ending=True, status={"conditions": EVICTED})
    found = preempt([ending, pod("b1", "b", cpu="2")], status={"nominatedNodeName": "a"})
    assert found.reasons[-1] == "preemption: not eligible due to a terminating pod on the nominated node."
    assert not found.loses_nomination


def test_pods_may_refuse_to_preempt():
    found = preempt([pod("1", "a", cpu="2")], nodes=["a"], preemptionPolicy="Never")
    assert found.reasons[-1] == "preemption: not eligible due to preemptionPolicy=Never."


def test_some_candidates_are_enough():
    plugin = DefaultPreemption.configured(Setting("", {"minCandidateNodesPercentage": 25, "minCandidateNodesAbsolute": 0}))
    plugins = [plugin if name == plugin.name else each.configured(Setting()) for name, each in PLUGINS.items()]
    profile = Profile.of(plugins, DEFAULT_PROFILE.weights)
    names = [f"n{number}" for number in range(8)]
    lists = {"nodes": [*map(node, names)], "pods": [pod(name, name, cpu="2") for name in names]}
    found = decide(pod("new", priority=1), lists, profile, choose=lambda equal: equal[-1]).post_filter
    assert [*victims(found)] == ["n7", "n0"]
