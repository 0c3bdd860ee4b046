"""The real controllers of ReplicaSets and Jobs reach the bound on active pods, do not exceed it, and recover.

The bound is the wanted number for each leader, plus one for each creation whose response was lost, plus one for each removal of
another leader's pod that a leader observes. No test lasts for the five minutes after which expectations expire.
"""

from random import Random
from typing import NamedTuple

import pytest

from kubeproof.conformance.systems.kubernetes.objects.fields import uid
from kubeproof.impl.client.requests import JOBS, PODS, REPLICA_SETS, Resource
from tests.models.unfenced.user import count_active, is_active
from tests.sampling import sample

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes")]


class Workload(NamedTuple):
    controller: str
    resource: Resource
    size_field: str
    sync_delay_s: float

    def create(self, cluster, size):
        cluster.create_workload(self.resource, **{self.size_field: size})


WORKLOADS = {
    "replicaset": Workload("replicaset", REPLICA_SETS, "replicas", 0.1),
    "job": Workload("job", JOBS, "parallelism", 1.2),
}


@pytest.fixture(params=sample(WORKLOADS, ["replicaset"]))
def workload(request):
    return WORKLOADS[request.param]


def elect_with_held_events(cluster, workload, number):
    leaders = cluster.elect_many(workload.controller, number)
    for leader in leaders:
        leader.hold_events(PODS, workload.resource)
    return leaders


def announce(workload, leaders):
    for leader in leaders:
        assert leader.deliver_event(workload.resource)["type"] == "ADDED"


def count_foreign_removals(leader):
    own = {uid(write.response.body) for write in leader.list_writes(PODS) if write.response.code == 201}
    removals = [event for event in leader.list_events(PODS) if event["type"] == "DELETED" or not is_active(event["object"])]
    return len({uid(event["object"]) for event in removals} - own)


def assert_recovery(cluster, workload, leaders, size):
    *formers, last = leaders
    for leader in leaders:
        leader.settle(workload.sync_delay_s)
    for former in formers:
        former.kill()
    last.release_events(PODS, workload.resource)
    cluster.wait_for_pods(size)
    last.settle(workload.sync_delay_s)
    assert len(cluster.list_active_pods()) == size


@pytest.mark.parametrize("deletions", sample([0, 1, 4], [1]))
def test_each_observed_removal_of_a_foreign_pod_adds_one(cluster, workload, deletions):
    former, successor = cluster.elect_many(workload.controller, 2)
    former.hold_events(PODS, workload.resource)
    active = cluster.track(PODS, count_active)
    workload.create(cluster, 1)
    for _ in range(deletions):
        # With its finalizer, the pod of a Job would count as failed, and its replacement would wait for a backoff.
        cluster.remove(PODS, *cluster.wait_for_pods(1))
    cluster.wait_for_pods(1)
    successor.hold_events(PODS)
    announce(workload, [former])
    cluster.wait_for_pods(2)
    while count_foreign_removals(former) < deletions:
        assert former.deliver_event(PODS)
        cluster.wait_for_pods(2 + count_foreign_removals(former))
    assert_recovery(cluster, workload, [former, successor], 1)
    assert max(active.read()) == 2 + deletions


@pytest.mark.parametrize("workload", WORKLOADS, indirect=True)  # CI reaches the bound with both controllers.
@pytest.mark.parametrize(
    ("number", "size", "losses", "most"),
    [(2, 1, 1, 3), pytest.param(1, 1, 2, 3, marks=pytest.mark.slow), pytest.param(3, 2, 1, 7, marks=pytest.mark.slow)],
)
def test_each_leader_adds_all_pods_and_each_lost_response_one(cluster, workload, number, size, losses, most):
    leaders = elect_with_held_events(cluster, workload, number)
    creations = [leaders[0].hold_request("POST", "/pods$") for _ in range(losses)]
    active = cluster.track(PODS, count_active)
    workload.create(cluster, size)
    announce(workload, leaders)
    for creation in creations:
        creation.lose_response()
    cluster.wait_for_pods(most)
    assert_recovery(cluster, workload, leaders, size)
    assert max(active.read()) == most


def test_a_creation_outlives_its_leader(cluster, workload):
    former = cluster.elect(workload.controller)
    creation = former.hold_request("POST", "/pods$")
    active = cluster.track(PODS, count_active)
    workload.create(cluster, 1)
    creation.wait()
    former.kill()
    successor = cluster.elect(workload.controller)
    cluster.wait_for_pods(1)
    creation.apply()
    assert_recovery(cluster, workload, [successor], 1)
    assert max(active.read()) == 2


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_random_schedules_stay_within_the_bound(cluster, workload, seed):
    random = Random(seed)
    size = random.randint(1, 2)
    leaders = elect_with_held_events(cluster, workload, 2)
    creations = [random.choice(leaders).hold_request("POST", "/pods$") for _ in range(seed % 2)]
    active = cluster.track(PODS, count_active)
    workload.create(cluster, size)
    announce(workload, leaders)
    for creation in creations:
        creation.lose_response()
    for _ in range(12):
        pods = cluster.list_active_pods()
        if pods and random.random() < 0.4:
            cluster.remove(PODS, random.choice(pods))
        leader = random.choice(leaders)
        for _ in range(random.randint(1, 4)):
            leader.deliver_event(PODS)
        leader.settle(workload.sync_delay_s)
        assert max(active.read()) <= size * len(leaders) + len(creations) + sum(map(count_foreign_removals, leaders))
    assert_recovery(cluster, workload, leaders, size)


def test_a_foreign_pod_that_fails_adds_one_although_it_stays(cluster):
    former, successor = cluster.elect_many("replicaset", 2)
    former.hold_events(PODS, REPLICA_SETS)
    cluster.create_workload(REPLICA_SETS, replicas=1)
    cluster.report(*cluster.wait_for_pods(1), "Failed")
    cluster.wait_for_pods(1)
    successor.pause()
    former.deliver_event(REPLICA_SETS)
    cluster.wait_for_pods(2)
    assert [former.deliver_event(PODS)["type"] for _ in range(2)] == ["ADDED", "MODIFIED"]
    assert len(cluster.wait_for_pods(3)) == 3
