"""How nodes are scored by their resources."""

import pytest

from kubeproof.impl.scheduler.framework import Profile, Setting
from kubeproof.impl.scheduler.plugins.node_resources_balanced_allocation import NodeResourcesBalancedAllocation
from kubeproof.impl.scheduler.plugins.node_resources_fit import NodeResourcesFit
from tests.impl.scheduler.objects import decide, node, pod

GPU = "example.com/gpu"
RISING = [{"utilization": 0, "score": 0}, {"utilization": 50, "score": 10}, {"utilization": 100, "score": 2}]


def ratio(shape):
    return {"type": "RequestedToCapacityRatio", "requestedToCapacityRatio": {"shape": shape}}


def scores(plugin, new, *pods):
    """The scores of a node with 4 CPU and 4Gi, and of one that has 2 GPUs, too."""
    offered = {"cpu": "4", "memory": "4Gi", "pods": "10"}
    nodes = [node("a", status={"allocatable": offered}), node("b", status={"allocatable": offered | {GPU: "2"}})]
    return list(decide(new, {"nodes": nodes, "pods": pods}, Profile.of([plugin])).scores[plugin.name])


def requesting(name, on="", **requests):
    value = pod(name, on)
    value["spec"]["containers"][0]["resources"]["requests"] = {key.replace("gpu", GPU): each for key, each in requests.items()}
    return value


@pytest.mark.parametrize(
    ("strategy", "expected"),
    [
        ({}, [62, 37]),  # 1 CPU and 2Gi of 4, then 3 CPU and 2Gi
        ({"type": "MostAllocated"}, [37, 62]),
        ({"resources": [{"name": "cpu", "weight": 3}, {"name": "memory"}]}, [68, 31]),
        ({"resources": [{"name": "cpu"}, {"name": GPU}]}, [75, 25]),  # the pod wants no GPU
        (ratio(RISING), [75, 80]),  # of 50 and 100, of 60 and 100
        (ratio([{"utilization": 40, "score": 3}]), [30, 30]),
        (ratio([{"utilization": 25, "score": 0}, {"utilization": 50, "score": 1}]), [10, 10]),  # zeros do not count
    ],
)
def test_strategies(strategy, expected):
    plugin = NodeResourcesFit.configured(Setting("", {"scoringStrategy": strategy}))
    there = requesting("old", "b", cpu="2", memory="0")
    assert scores(plugin, requesting("new", cpu="1", memory="2Gi"), there) == expected


def test_balance_is_what_the_pod_improves():
    plugin = NodeResourcesBalancedAllocation()
    there = requesting("old", "b", memory="2Gi")
    assert scores(plugin, requesting("new", cpu="2"), there) == [62, 87]
    with_gpu = NodeResourcesBalancedAllocation(("cpu", "memory", GPU))
    assert scores(with_gpu, requesting("new", cpu="2", memory="2Gi", gpu="1")) == [75, 75]


def test_extended_resources_can_be_ignored():
    new = requesting("new", gpu="1")
    for arguments, found in (({}, ""), ({"ignoredResources": [GPU]}, "a"), ({"ignoredResourceGroups": ["example.com"]}, "a")):
        profile = Profile.of([NodeResourcesFit.configured(Setting("", arguments))])
        assert decide(new, {"nodes": [node("a")]}, profile).node == found
