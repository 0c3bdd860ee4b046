"""When a kubelet writes its Lease and its node, and what it does when that fails."""

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.node import Machine
from kubeproof.impl.node.kubelet import heartbeats
from tests.impl.controllers.world import START, World
from tests.impl.node.world import LEASES, NODES

NODE, LEASE = f"{NODES}/node-1", f"{LEASES}/node-1"


def start(**settings):
    machine = Machine("node-1", 1)
    vars(machine).update(settings)
    world = World(heartbeats(machine))
    world.settle()
    return world, machine


def count_writes(world, seconds, path):
    world.writes.clear()
    world.pass_time(seconds)
    return sum(written == path for *_, written in world.writes)


def test_only_the_first_renewal_depends_on_the_phase():
    world, _ = start(phase=0.3)
    assert [count_writes(world, seconds, LEASE) for seconds in (2, 1, 9, 1)] == [0, 1, 0, 1]


def test_an_unchanged_status_is_written_every_five_minutes():
    world, _ = start(lease_s=400)
    assert [count_writes(world, seconds, f"{NODE}/status") for seconds in (299, 1, 299)] == [0, 1, 0]


@pytest.mark.parametrize(
    ("settings", "true"),
    [
        ({"is_ready": False}, []),
        ({"pressures": {"DiskPressure"}}, ["KubeletHasDiskPressure", "KubeletReady"]),
        ({"capacity": Machine("", 1).capacity | {"cpu": "8"}}, ["KubeletReady"]),
    ],
)
def test_a_change_is_reported_once_at_the_next_heartbeat(settings, true):
    world, machine = start(clock_s=60)
    assert world.get(NODE)["status"]["conditions"][0]["lastHeartbeatTime"] == timestamp(START + 60)
    vars(machine).update(settings)
    world.pass_time(20)
    status = world.get(NODE)["status"]
    assert [condition["reason"] for condition in status["conditions"] if condition["status"] == "True"] == true
    assert {condition["lastHeartbeatTime"] for condition in status["conditions"]} == {timestamp(START + 70)}
    assert status["allocatable"] == machine.capacity


def test_a_deleted_lease_is_created_again_as_soon_as_that_succeeds():
    world, _ = start()
    world.send("DELETE", LEASE)
    world.before("POST", lambda: Response(400, {}))
    assert [count_writes(world, 10, LEASES) for _ in range(2)] == [0, 1]
    world.restart()
    assert count_writes(world, 10, LEASE) == 2


def test_a_node_registers_with_its_labels_and_says_who_attaches_volumes():
    world, _ = start(labels={"zone": "a"})
    metadata = world.get(NODE)["metadata"]
    assert metadata["labels"]["zone"] == "a"
    assert metadata["annotations"] == {"volumes.kubernetes.io/controller-managed-attach-detach": "true"}
