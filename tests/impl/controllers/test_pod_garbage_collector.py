"""Pods that no kubelet will remove are deleted by force."""

import pytest

from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.pod_garbage_collector import pod_garbage_collector
from tests.impl.apiserver.client import names
from tests.impl.controllers.nodes import NODES, PODS, Nodes
from tests.impl.syncs import (
    NOW,
    ago,
    make_node,
    make_pod,
    sync,
)


def test_pods_of_missing_nodes_are_removed() -> None:
    nodes = Nodes(2)
    nodes.do("DELETE", f"{NODES}/n0")
    nodes.pass_time(30)
    assert names(nodes.get(PODS)) == ["n0", "n1"]
    nodes.pass_time(40)
    assert names(nodes.get(PODS)) == ["n1"]


CONTROLLER = pod_garbage_collector(DEFAULT._replace(terminated_pod_gc_threshold=1))
OUT_OF_SERVICE = {"taints": [{"key": "other"}, {"key": "node.kubernetes.io/out-of-service"}]}
REMOVAL = ["PATCH pods/web/status", "DELETE pods/web"]


@pytest.mark.parametrize(
    ("cached", "writes"),
    [
        ([make_pod("a", "failed"), make_pod(state="succeeded", metadata={"creationTimestamp": ago(9999)})], REMOVAL[1:]),
        ([make_pod("a", "failed"), make_pod(state="failed", status={"reason": "Evicted"})], REMOVAL[1:]),
        ([make_pod(state="deleted unbound")], REMOVAL),
        ([make_pod(state="deleted"), make_node(ready="Unknown", spec=OUT_OF_SERVICE)], REMOVAL),
        ([make_pod(state="deleted"), make_node(spec=OUT_OF_SERVICE)], []),
        ([make_pod(state="deleted"), make_node(ready="Unknown")], []),
        ([make_pod(state="deleted")], []),
    ],
)
def test_surplus_and_stuck_pods_are_removed(cached, writes):
    assert sync(CONTROLLER, *cached).writes == writes


@pytest.mark.parametrize("threshold", [0, -1])
def test_without_a_positive_threshold_all_ended_pods_stay(threshold):
    controller = pod_garbage_collector(DEFAULT._replace(terminated_pod_gc_threshold=threshold))
    assert sync(controller, make_pod(state="failed"), make_node()).writes == []


@pytest.mark.parametrize(("missing_s", "nodes", "is_removed"), [(39, [], False), (40, [], True), (40, [make_node()], False)])
def test_a_missing_node_is_read_after_a_quarantine(missing_s, nodes, is_removed):
    done = sync(CONTROLLER, make_pod(), memory=(("node", NOW - missing_s),), stored=[make_pod(), *nodes])
    assert done.writes == (REMOVAL if is_removed else [])
    if is_removed:
        [condition] = done.status["conditions"]
        assert done.status == {"phase": "Failed", "observedGeneration": 1, "conditions": [condition]}
        assert condition.items() > {("reason", "DeletionByPodGC"), ("observedGeneration", 1), ("lastTransitionTime", ago(0))}


@pytest.mark.parametrize(
    ("missing_s", "nodes", "since_s"), [(20, [], [20]), (20, [make_node()], [20]), (40, [], [0]), (40, [make_node()], [])]
)
def test_a_quarantine_outlasts_the_return_of_its_node_and_begins_anew_after_its_end(missing_s, nodes, since_s):
    done = sync(CONTROLLER, make_pod(), *nodes, memory=(("node", NOW - missing_s),))
    assert [NOW - time for _, time in done.memory] == since_s
