"""The real EndpointSlice controller takes the runs `bound_is_reached`, `ready_pod_stays_unlisted` and `tracker_blocks_leader`."""

import pytest

from kubeproof.impl.client.requests import ENDPOINT_SLICES, PODS, SERVICES
from tests.models.unfenced.user import LABELS
from tests.timing import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.xdist_group("processes")]

QUIET_S = 4
"""The event of a slice queues its Service after one second, and so does the first retry."""


def count_endpoints(slices):
    return sum(len(value["endpoints"] or ()) for value in slices)


def count_listed(cluster):
    return count_endpoints(cluster.list_objects(ENDPOINT_SLICES))


def wait_for_endpoints(cluster, count):
    wait_until(lambda: count_listed(cluster) == count, every_s=0.2)


def start_pod(cluster):
    cluster.create_node("node")
    cluster.create_pod("web", nodeName="node")
    cluster.report("web", podIP="10.244.1.1", podIPs=[{"ip": "10.244.1.1"}])


def create_service(cluster):
    cluster.create(SERVICES, "web", spec={"selector": LABELS, "ports": [{"port": 80}]})


def touch_service(cluster):
    """Queue the Service, as a resync does."""
    cluster.patch(SERVICES, "web", metadata={"annotations": {"touched": "true"}})


def test_two_leaders_and_a_lost_response_list_a_pod_three_times(cluster):
    start_pod(cluster)
    former, successor = cluster.elect_many("endpointslice", 2)
    gauge = cluster.track(ENDPOINT_SLICES, count_endpoints)
    former.hold_events(ENDPOINT_SLICES)
    successor.hold_events(ENDPOINT_SLICES)
    creation = former.hold_request("POST", "/endpointslices$")
    create_service(cluster)
    creation.lose_response()
    wait_for_endpoints(cluster, 3)
    touch_service(cluster)
    former.settle(QUIET_S)
    former.kill()
    successor.release_events(ENDPOINT_SLICES)
    wait_for_endpoints(cluster, 1)
    assert max(gauge.read()) == 3


def test_a_late_deletion_leaves_a_service_without_endpoints_until_its_next_sync(cluster):
    start_pod(cluster)
    cluster.create_pod("other", nodeName="node")
    cluster.report("other", podIP="10.244.1.2", podIPs=[{"ip": "10.244.1.2"}])
    former = cluster.elect("endpointslice", {"max-endpoints-per-slice": 1})
    create_service(cluster)
    wait_for_endpoints(cluster, 2)
    deletion = former.hold_request("DELETE", "/endpointslices/")
    cluster.patch(PODS, "web", metadata={"labels": {"app": "db"}})
    deletion.wait()
    former.kill()
    cluster.patch(PODS, "web", metadata={"labels": LABELS})
    cluster.remove(PODS, "other")
    successor = cluster.elect("endpointslice", {"max-endpoints-per-slice": 1})
    wait_for_endpoints(cluster, 1)
    successor.settle(QUIET_S)
    deletion.apply()
    successor.settle(QUIET_S)
    assert count_listed(cluster) == 0
    touch_service(cluster)
    wait_for_endpoints(cluster, 1)


def test_a_leader_whose_new_slice_is_deleted_before_the_response_writes_none_until_a_restart(cluster):
    start_pod(cluster)
    former, successor = cluster.elect_many("endpointslice", 2)
    former.hold_events(PODS)
    cluster.patch(PODS, "web", metadata={"labels": {"app": "db"}})
    successor.hold_events(ENDPOINT_SLICES)
    creation = successor.hold_request("POST", "/endpointslices$")
    create_service(cluster)
    wait_for_endpoints(cluster, 1)
    creation.wait()
    successor.release_events(ENDPOINT_SLICES)
    response = creation.send()
    wait_until(lambda: len(cluster.list_objects(ENDPOINT_SLICES)) == 1, every_s=0.2)
    former.kill()
    wait_until(lambda: any(event["type"] == "DELETED" for event in successor.list_events(ENDPOINT_SLICES)))
    successor.settle()
    creation.responses.put(response)
    touch_service(cluster)
    successor.settle(QUIET_S)
    assert count_listed(cluster) == 1
    assert [write.method for write in successor.list_writes(ENDPOINT_SLICES)] == ["POST"]
    successor.kill()
    cluster.elect("endpointslice")
    wait_for_endpoints(cluster, 0)
