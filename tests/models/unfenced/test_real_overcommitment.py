"""Real schedulers fill a node once for each leader, plus one pod for each binding whose response was lost.

No scheduler undoes that. The node recovers because its kubelet rejects the pods that do not fit.
"""

from random import Random

import pytest

from kubeproof.conformance.systems.kubernetes.objects.fields import at, condition, name
from kubeproof.impl.client.requests import PODS
from tests.models.unfenced.user import is_active
from tests.sampling import sample
from tests.timing import wait_until

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes")]

BACKOFF_S = 2
"""A pod's first backoff is a second, and the queue looks for its end once a second."""


def list_bound(pods):
    return [name(pod) for pod in pods if at(pod, "spec", "nodeName") and is_active(pod)]


def track_load(cluster):
    return cluster.track(PODS, lambda pods: len(list_bound(pods)))


def prepare(cluster, number, pods):
    """Return leaders that know some pending pods, and will not observe their bindings."""
    leaders = cluster.elect_many("scheduler", number)
    for index in range(pods):
        cluster.create_pod(f"pod-{index}")
    for leader in leaders:
        leader.hold_events(PODS)
    return leaders


def assert_recovery(cluster, leaders, capacity):
    """Once its pods have ended, the node is filled exactly."""
    *formers, last = leaders
    for former in formers:
        former.kill()
    last.release_events(PODS)
    last.settle(BACKOFF_S)
    for index in range(capacity + 1):
        cluster.create_pod(f"later-{index}")
    for pod in list_bound(cluster.list_objects(PODS)):
        cluster.report(pod, "Failed")
    load = track_load(cluster)
    wait_until(lambda: load.read()[-1] >= capacity, every_s=0.3)
    last.settle(BACKOFF_S)
    assert max(load.read()) == capacity


@pytest.mark.parametrize(
    ("number", "capacity", "losses", "most"),
    [(2, 1, 1, 3), *(pytest.param(*case, marks=pytest.mark.slow) for case in [(3, 2, 0, 6), (1, 1, 2, 3), (2, 2, 1, 5)])],
)
def test_each_leader_fills_the_node_and_each_lost_response_adds_one(cluster, number, capacity, losses, most):
    leaders = prepare(cluster, number, most + 2)
    bindings = [leaders[0].hold_request("POST", "/binding$") for _ in range(losses)]
    load = track_load(cluster)
    for leader in leaders[1:]:
        leader.pause()
    cluster.create_node("node", capacity)
    for binding in bindings:
        assert binding.lose_response().code == 201
    for leader in leaders:
        leader.resume()
    wait_until(lambda: max(load.read()) >= most, every_s=0.3)
    for leader in leaders:
        leader.settle(BACKOFF_S)
    assert max(load.read()) == most
    assert_recovery(cluster, leaders, capacity)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_random_schedules_stay_within_the_bound(cluster, seed):
    random = Random(seed)
    capacity = random.randint(1, 2)
    leaders = prepare(cluster, 2, 10)
    bindings = [random.choice(leaders).hold_request("POST", "/binding$") for _ in range(seed % 2)]
    load = track_load(cluster)
    cluster.create_node("node", capacity)
    for binding in bindings:
        binding.lose_response()
    for _ in range(12):
        bound = list_bound(cluster.list_objects(PODS))
        if bound and random.random() < 0.4:
            cluster.remove(PODS, random.choice(bound))
        leader = random.choice(leaders)
        for _ in range(random.randint(1, 6)):
            leader.deliver_event(PODS)
    assert max(load.read()) <= capacity * len(leaders) + len(bindings)
    assert_recovery(cluster, leaders, capacity)


@pytest.mark.parametrize("successor", sample(["web", "other"], ["other"]))
def test_an_assumed_pod_that_is_replaced_under_its_name_keeps_its_room_until_the_next_leader(cluster, successor):
    leader = cluster.elect("scheduler")
    cluster.create_pod("web")
    leader.hold_events(PODS)
    cluster.create_node("node")
    wait_until(lambda: list_bound(cluster.list_objects(PODS)), every_s=0.2)
    cluster.remove(PODS, "web")
    cluster.create_pod(successor)
    leader.expire_watch(PODS)
    leader.settle(BACKOFF_S)
    cluster.remove(PODS, successor)
    cluster.create_pod("later")
    if successor == "web":
        wait_until(lambda: at(cluster.get(PODS, "later"), "status", "conditions"), every_s=0.2)
        leader.settle(BACKOFF_S)
        assert "Insufficient cpu" in cluster.get(PODS, "later")["status"]["conditions"][0]["message"]
        leader.kill()
        cluster.elect("scheduler")
    wait_until(lambda: list_bound(cluster.list_objects(PODS)), every_s=0.2)


def test_a_late_report_of_a_failed_binding_marks_a_bound_pod_as_unscheduled(cluster):
    """The patch of the status names no version (kubernetes#139602)."""
    cluster.create_node("a")
    leader = cluster.elect("scheduler")
    binding = leader.hold_request("POST", "/binding$")
    report = leader.hold_request("PATCH", "/pods/web/status$")
    cluster.create_pod("web")
    binding.time_out()
    report.wait()
    wait_until(lambda: list_bound(cluster.list_objects(PODS)), every_s=0.2)
    report.apply()
    leader.settle()
    assert condition(cluster.get(PODS, "web"), "PodScheduled")["status"] == "False"
