"""Decisions are the same whether results for nodes and sums over them were kept or are computed anew."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubeproof.impl.scheduler import Scheduler
from kubeproof.impl.scheduler.framework import PodInfo, Snapshot, schedule
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE
from tests.impl.scheduler import objects
from tests.impl.scheduler.clusters import THEMES, situation


def decided(pod, snapshot):
    """The rejections and scores of a pod."""
    decision = schedule(DEFAULT_PROFILE, PodInfo(pod), snapshot)
    feasible = [node.name for node in decision.feasible]
    return decision.rejected, {name: dict(zip(feasible, each, strict=True)) for name, each in decision.scores.items()}


@pytest.mark.parametrize("theme", [each for each in THEMES if each != "volumes"])
@settings(max_examples=20, deadline=None)
@given(r=st.randoms(use_true_random=False))
def test_changes_of_a_cluster(theme, r):
    """Pods come and go, and nodes are closed and opened."""
    cluster, new = situation(r, theme)
    scheduler, nodes, pods = Scheduler(), {each["metadata"]["name"]: each for each in cluster["nodes"]}, []
    for resource in ("namespaces", "services", "nodes"):
        for each in cluster[resource]:
            scheduler.observe(resource, each, 0)
    for pod in [each for each in cluster["pods"] if each["status"]["phase"] == "Running"]:
        if pods and r.randint(0, 1):
            scheduler.observe("pods", pods.pop(r.randint(0, len(pods) - 1)), 0, is_deleted=True)
        if r.randint(0, 1):
            name = r.choice([*nodes])
            nodes[name] = nodes[name] | {"spec": nodes[name]["spec"] | {"unschedulable": bool(r.randint(0, 1))}}
            scheduler.observe("nodes", nodes[name], 0)
        scheduler.observe("pods", pod, 0)
        pods.append(pod)
        anew = Snapshot.of_lists({**cluster, "nodes": [*nodes.values()], "pods": pods})
        for each in new:
            assert decided(each, scheduler.snapshot(DEFAULT_PROFILE)) == decided(each, anew)


def test_a_deleted_node_leaves_the_sums():
    constraint = {"maxSkew": 1, "topologyKey": "rack", "whenUnsatisfiable": "DoNotSchedule"}
    bound, pending = objects.pod("bound", on="a"), objects.pod("pending")
    for pod in bound, pending:
        pod["metadata"]["labels"] = {"app": "web"}
    pending["spec"]["topologySpreadConstraints"] = [constraint | {"labelSelector": {"matchLabels": {"app": "web"}}}]
    scheduler = Scheduler()
    nodes = {name: objects.node(name) for name in "ab"}
    for name, node in nodes.items():
        node["metadata"]["labels"] = {"rack": name}
        scheduler.observe("nodes", node, 0)
    scheduler.observe("pods", bound, 0)

    def list_feasible():
        return [node.name for node in schedule(DEFAULT_PROFILE, PodInfo(pending), scheduler.snapshot(DEFAULT_PROFILE)).feasible]

    assert list_feasible() == ["b"]
    scheduler.observe("nodes", nodes["b"], 0, is_deleted=True)
    assert list_feasible() == ["a"]
