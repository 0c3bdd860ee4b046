"""The real garbage collector takes the runs with which models/ownership shows the limits of its theorems."""

import time

import pytest

from kubeproof.conformance.systems.kubernetes.objects.fields import uid
from kubeproof.impl.client.requests import CONFIG_MAPS, PODS
from tests.timing import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.xdist_group("processes")]


def create_owner(cluster, name):
    owner = cluster.create(CONFIG_MAPS, name)
    return {"ownerReferences": [{"apiVersion": "v1", "kind": "ConfigMap", "name": name, "uid": uid(owner)}]}


def test_only_a_repeated_deletion_hits_an_object_with_a_live_owner(cluster):
    leader = cluster.elect("garbagecollector")
    old = create_owner(cluster, "old")
    new = create_owner(cluster, "new")
    for pod in ("quiet", "busy"):
        cluster.create_pod(pod, old)
    quiet, busy, repeated = (leader.hold_request("DELETE", f"/{pod}$") for pod in ("quiet", "busy", "busy"))
    cluster.delete(CONFIG_MAPS, "old")
    quiet.wait()
    busy.wait()
    cluster.patch(PODS, "quiet", metadata=new)
    cluster.patch(PODS, "busy", metadata={"labels": {"changed": "yes"}})
    assert (quiet.apply().code, busy.apply().code) == (409, 409)
    repeated.wait()
    leader.settle()
    leader.kill()
    cluster.patch(PODS, "busy", metadata=new)
    repeated.apply()
    assert cluster.list_active_pods() == ["quiet"]


def test_the_object_of_an_owner_that_was_replaced_unobserved_stays_until_the_next_leader(cluster):
    leader = cluster.elect("garbagecollector")
    for name in ("replaced", "removed"):
        owner = create_owner(cluster, name)
        leader.settle()
        cluster.create_pod(name, owner)
    leader.hold_events(CONFIG_MAPS)
    for name in ("replaced", "removed"):
        cluster.delete(CONFIG_MAPS, name)
    cluster.create(CONFIG_MAPS, "replaced")
    leader.expire_watch(CONFIG_MAPS)
    wait_until(lambda: "removed" not in cluster.list_active_pods(), every_s=0.2)
    time.sleep(35)  # It repeats its discovery every 30 seconds, which does not help either.
    leader.settle()
    assert cluster.list_active_pods() == ["replaced"]
    leader.kill()
    cluster.elect("garbagecollector")
    cluster.wait_for_pods(0)
