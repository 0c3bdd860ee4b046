"""The real eviction controller reaches the bound on evicted pods, and forgets an eviction that has failed five times."""

import pytest

from kubeproof.conformance.systems.kubernetes.objects.fields import condition, is_deleted, taints
from kubeproof.impl.client.requests import NODES, PODS
from tests.sampling import sample
from tests.timing import wait_until

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes")]

CONTROLLERS = "nodelifecycle,taint-eviction-controller"
"""The second one finds the pods of a node by an index that only the first one adds."""
FLAGS = {"node-monitor-grace-period": "1h", "node-monitor-period": "1s", "min-resync-period": "1s"}


@pytest.fixture
def leader(cluster):
    cluster.create_node("lost")
    cluster.create_node("healthy")
    cluster.create_pod("web", nodeName="lost")
    return cluster.elect(CONTROLLERS, FLAGS)


def report_node(cluster, status):
    cluster.patch(NODES, "lost/status", status={"conditions": [{"type": "Ready", "status": status}]})


def wait_for_eviction(cluster):
    wait_until(lambda: is_deleted(cluster.get(PODS, "web")), every_s=0.2)


def replace_evicted_pod(cluster):
    wait_for_eviction(cluster)
    cluster.remove(PODS, "web")
    cluster.create_pod("web", nodeName="healthy", tolerations=[{"operator": "Exists"}])


def test_two_leaders_and_a_lost_response_evict_three_pods(cluster, leader):
    first, retry = [leader.hold_request("DELETE", "/pods/web$") for _ in range(2)]
    report_node(cluster, "Unknown")
    first.time_out()
    retry.wait()
    leader.kill()
    successor = cluster.elect(CONTROLLERS, FLAGS)
    replace_evicted_pod(cluster)
    for request in (first, retry):
        request.apply()
        replace_evicted_pod(cluster)
    report_node(cluster, "True")
    wait_until(lambda: not taints(cluster.get(NODES, "lost"), "NoExecute"), every_s=0.2)
    successor.settle()
    assert cluster.list_active_pods() == ["web"]


@pytest.mark.slow
def test_an_abandoned_eviction_outlasts_resyncs_but_not_its_leader(cluster, leader):
    attempts = [leader.hold_request("DELETE", "/pods/web$") for _ in range(5)]
    report_node(cluster, "Unknown")
    for attempt in attempts:
        attempt.time_out()
    leader.settle(6)
    assert cluster.list_active_pods() == ["web"]
    leader.kill()
    cluster.elect(CONTROLLERS, FLAGS)
    wait_for_eviction(cluster)


@pytest.mark.slow
def test_a_ready_node_in_a_new_zone_does_not_resume_the_tainting_of_a_large_zone(cluster):
    def create_node(name, zone, status):
        metadata = {"labels": {"topology.kubernetes.io/zone": zone}}
        cluster.create(NODES, name, metadata, status={"conditions": [{"type": "Ready", "status": status}]})

    def count_tainted():
        return sum(bool(taints(node, "NoExecute")) for node in cluster.list_objects(NODES))

    for number in range(51):
        create_node(f"lost-{number}", "old", "False")
    former = cluster.elect(CONTROLLERS, FLAGS)
    former.settle(3)
    before = count_tainted()  # A taint can precede the end of the first round, which stops evictions.
    create_node("healthy", "new", "True")
    former.settle(12)  # The default rate is one node in ten seconds.
    assert count_tainted() == before
    former.kill()
    cluster.elect(CONTROLLERS, FLAGS)
    wait_until(lambda: count_tainted() > before, every_s=0.5)


@pytest.mark.parametrize("shorter_s", sample([1, 0], quick=[0]))
def test_a_further_taint_does_not_shorten_a_timer(cluster, shorter_s):
    """The hazard of the script second-taint with `lags`. A pod that comes after both taints is evicted in time."""
    tolerations = [
        {"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": limit_s}
        for key, limit_s in (("x", 3600), ("y", shorter_s))
    ]
    both = [{"key": key, "effect": "NoExecute"} for key in "xy"]
    cluster.create_node("a", taints=both[:1])
    cluster.create_pod("early", nodeName="a", tolerations=tolerations)
    manager = cluster.elect(CONTROLLERS, FLAGS)
    manager.settle(1)
    cluster.patch(NODES, "a", spec={"taints": both})
    manager.settle(1)
    cluster.create_pod("web", nodeName="a", tolerations=tolerations)
    wait_for_eviction(cluster)
    assert not is_deleted(cluster.get(PODS, "early"))


def test_the_deletion_of_a_node_cancels_no_timer(cluster, leader):
    toleration = {"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 3}
    cluster.patch(PODS, "web", spec={"tolerations": [toleration]})
    cluster.patch(NODES, "lost", spec={"taints": [{"key": "x", "effect": "NoExecute"}]})
    leader.settle()
    cluster.remove(NODES, "lost")
    wait_for_eviction(cluster)
    assert condition(cluster.get(PODS, "web"), "DisruptionTarget")["reason"] == "DeletionByTaintManager"
