"""How a real Job counts: the success of a deleted pod, a count without a bound, and a pod that comes after its completion."""

import pytest

from kubeproof.conformance.systems.kubernetes.objects.fields import at, has
from kubeproof.impl.client.requests import JOBS, PODS
from tests.timing import wait_until

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes")]

COMPLETIONS = 5
SYNC_DELAY_S = 1.2


def count_successes(cluster):
    return at(cluster.get(JOBS, "web"), "status", "succeeded") or 0


def wait_for_completion(cluster):
    wait_until(lambda: has(cluster.get(JOBS, "web"), "Complete"), every_s=0.2)


def test_a_success_outlives_the_deletion_of_its_pod(cluster):
    leader = cluster.elect("job")
    cluster.create_workload(JOBS, completions=COMPLETIONS)
    (pod,) = cluster.wait_for_pods(1)
    leader.kill()
    cluster.report(pod, "Succeeded")
    cluster.delete(PODS, pod)
    cluster.elect("job")
    wait_until(lambda: count_successes(cluster) == 1, every_s=0.2)
    assert cluster.get(PODS, pod) is None


def test_a_leader_without_the_job_drops_the_success_of_a_deleted_pod(cluster):
    former, successor = cluster.elect_many("job", 2)
    former.hold_events(JOBS, PODS)
    cluster.create_workload(JOBS, completions=COMPLETIONS)
    (pod,) = cluster.wait_for_pods(1)
    successor.kill()
    cluster.report(pod, "Succeeded")
    cluster.delete(PODS, pod)
    former.release_events(PODS)
    wait_until(lambda: cluster.get(PODS, pod) is None, every_s=0.2)
    former.kill()
    cluster.elect("job")
    cluster.wait_for_pods(1)
    assert count_successes(cluster) == 0


@pytest.mark.slow
def test_a_former_leader_counts_a_removed_pod_for_all_completions(cluster):
    former = cluster.elect("job")
    cluster.create_workload(JOBS, completions=COMPLETIONS)
    (pod,) = cluster.wait_for_pods(1)
    former.settle(SYNC_DELAY_S)
    former.hold_events(PODS, JOBS)
    former.pause()
    successor = cluster.elect("job")
    former.resume()
    cluster.report(pod, "Succeeded")
    wait_until(lambda: count_successes(cluster) == 1, every_s=0.2)
    successor.kill()
    cluster.delete(PODS, pod)
    former.release_events(JOBS)
    assert former.deliver_event(PODS)
    wait_for_completion(cluster)
    assert count_successes(cluster) == COMPLETIONS
    assert not any(at(other, "status", "phase") == "Succeeded" for other in cluster.list_objects(PODS))


@pytest.mark.slow
def test_a_single_leader_does_so_after_a_lost_response(cluster):
    leader = cluster.elect("job")
    cluster.create_workload(JOBS, completions=COMPLETIONS)
    (pod,) = cluster.wait_for_pods(1)
    leader.settle(SYNC_DELAY_S)
    leader.hold_events(PODS)
    patch = leader.hold_request("PATCH", f"/pods/{pod}$")
    cluster.report(pod, "Succeeded")
    cluster.delete(PODS, pod)
    assert leader.deliver_event(PODS)
    patch.lose_response()
    wait_for_completion(cluster)
    assert count_successes(cluster) == COMPLETIONS


@pytest.mark.slow
def test_with_the_response_it_counts_the_removed_pod_once(cluster):
    """The cached pod still has its finalizer, but the Job expects its removal (uidTrackingExpectations)."""
    leader = cluster.elect("job")
    cluster.create_workload(JOBS, completions=COMPLETIONS)
    (pod,) = cluster.wait_for_pods(1)
    leader.settle(SYNC_DELAY_S)
    leader.hold_events(PODS)
    cluster.report(pod, "Succeeded")
    cluster.delete(PODS, pod)
    assert leader.deliver_event(PODS)
    wait_until(lambda: count_successes(cluster) > 0, every_s=0.2)
    assert cluster.get(PODS, pod) is None
    cluster.patch(JOBS, "web", metadata={"annotations": {"wake": "up"}})
    leader.settle(3 * SYNC_DELAY_S)
    assert count_successes(cluster) == 1


def test_a_complete_job_keeps_a_late_pod(cluster):
    former = cluster.elect("job")
    creation = former.hold_request("POST", "/pods$")
    cluster.create_workload(JOBS, completions=1)
    creation.wait()
    former.kill()
    successor = cluster.elect("job")
    cluster.report(*cluster.wait_for_pods(1), "Succeeded")
    wait_for_completion(cluster)
    creation.apply()
    late = cluster.wait_for_pods(1)
    cluster.patch(JOBS, "web", metadata={"annotations": {"wake": "up"}})
    successor.settle(3 * SYNC_DELAY_S)
    assert cluster.list_active_pods() == late
