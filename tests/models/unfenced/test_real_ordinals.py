"""The real StatefulSet controller takes the runs of models/stateful_set that are unexpected, and keeps its order of starts."""

import pytest

from kubeproof.conformance.systems.kubernetes.objects.fields import is_deleted, name
from kubeproof.impl.client.requests import PODS, STATEFUL_SETS
from tests.timing import wait_until

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes")]


def start_set(cluster, replicas):
    cluster.create_workload(STATEFUL_SETS, {"nodeName": "node"}, replicas=replicas)
    for count in range(1, replicas + 1):
        cluster.report(cluster.wait_for_pods(count)[-1])


@pytest.mark.slow
def test_one_stale_leader_deletes_each_replacement_of_a_failed_pod_and_no_other(cluster):
    former, _ = cluster.elect_many("statefulset", 2)
    start_set(cluster, 2)
    former.settle(1)
    former.hold_events(PODS, STATEFUL_SETS)
    cluster.report("web-1", "Failed")
    cluster.report(cluster.wait_for_pods(2)[-1])
    undisturbed = cluster.get(PODS, "web-0")
    former.deliver_event(PODS)
    for _ in range(3):
        wait_until(lambda: is_deleted(cluster.get(PODS, "web-1")))
        former.pause()
        cluster.remove(PODS, "web-1")
        cluster.report(cluster.wait_for_pods(2)[-1])
        former.resume()
    assert cluster.get(PODS, "web-0") == undisturbed


def test_an_ordinal_awaits_its_predecessor_but_only_in_the_cache(cluster):
    """This is `first_pods_start_in_order` from a later `ordinals.start`, and then the run `predecessor_has_failed`."""
    leader = cluster.elect("statefulset")
    cluster.create_workload(STATEFUL_SETS, {"nodeName": "node"}, replicas=2, ordinals={"start": 5})
    # A sync writes the status after its creations.
    wait_until(lambda: cluster.get(STATEFUL_SETS, "web")["status"]["replicas"])
    leader.settle()
    assert [*map(name, cluster.list_objects(PODS))] == ["web-5"]
    leader.hold_events(PODS)
    cluster.report("web-5")
    cluster.report("web-5", "Failed")
    wait_until(lambda: leader.deliver_event(PODS))
    wait_until(lambda: cluster.get(PODS, "web-6"))
    assert cluster.get(PODS, "web-5")["status"]["phase"] == "Failed"


def test_two_surplus_pods_that_have_ended_stay_until_a_user_deletes_one(cluster):
    former = cluster.elect("statefulset")
    start_set(cluster, 3)
    former.kill()
    cluster.patch(STATEFUL_SETS, "web", spec={"replicas": 1})
    cluster.report("web-1", "Failed")
    cluster.report("web-2", "Failed")
    cluster.elect("statefulset")
    # A sync writes the status after its deletions.
    wait_until(lambda: cluster.get(STATEFUL_SETS, "web")["status"]["observedGeneration"] == 2)
    assert [name(pod) for pod in cluster.list_objects(PODS) if not is_deleted(pod)] == ["web-0", "web-1", "web-2"]
    cluster.delete(PODS, "web-1")
    wait_until(lambda: cluster.get(PODS, "web-2") is None)
