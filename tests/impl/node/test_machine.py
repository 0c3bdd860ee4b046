"""The addresses and the capacity of a machine return to it when pods end."""

import pytest

from kubeproof.impl.node import Kubelet, Machine
from kubeproof.impl.node.pods import stop
from tests.impl.node.world import NODES, PODS, World


def request(image="app", **amounts):
    return [{"name": "main", "image": image, "resources": {"limits": amounts}}]


def test_each_machine_has_its_own_addresses():
    machine = Machine("a", 258, {"cpu": "1"})
    assert (machine.address, machine.pod_cidr, machine.capacity) == ("10.0.1.2", "10.245.2.0/24", {"cpu": "1"})


def test_a_pod_gets_the_lowest_free_address():
    world = World()
    world.run("a")
    world.run("b")
    world.delete("a", gracePeriodSeconds=0)
    world.wait(1)
    world.run("c")
    world.run("d", hostNetwork=True)
    assert [pod["status"]["podIP"] for pod in world.send("GET", PODS)["items"]] == ["10.244.1.3", "10.244.1.2", "10.0.0.1"]


@pytest.mark.parametrize(
    ("image", "policy", "grace_s", "phase"),
    [
        ("done", "Never", None, "Running"),
        ("fails", "Always", None, "Failed"),
        ("app", "Always", 30, "Running"),
        ("app", "Always", 0, "Running"),
        ("stays", "Always", 30, "Failed"),
    ],
)
def test_a_pod_needs_capacity_until_its_containers_have_ended_permanently(image, policy, grace_s, phase):
    world = World()
    world.run("old", containers=request(image, cpu="4"), restartPolicy=policy)
    if grace_s is not None:
        world.delete("old", gracePeriodSeconds=grace_s)
    world.wait(5)
    world.run("new", containers=request(cpu="4"))
    assert world.pods()["new"] == phase
    assert ("new" in world.running()) == (phase == "Running")


@pytest.mark.parametrize(("offered", "phase"), [({}, "Running"), ({"example.com/gpu": "1"}, "Failed")])
def test_an_extended_resource_counts_only_if_the_node_has_it(offered, phase):
    world = World()
    world.send("PATCH", f"{NODES}/node-1/status", {"status": {"allocatable": offered}})
    world.run("a", containers=request(**{"example.com/gpu": "2"}))
    assert world.pods() == {"a": phase}


def test_containers_are_stopped_if_a_controller_has_failed_their_pod():
    world = World()
    world.run("a")
    world.send("PATCH", f"{PODS}/a/status", {"status": {"phase": "Failed"}})
    world.wait(1)
    assert (world.pods(), world.running()) == ({"a": "Failed"}, [])


def test_a_kubelet_starts_only_when_it_reaches_the_api_server():
    world, machine = World(nodes=0), Machine("a", 1)
    kubelet = Kubelet(machine, world.server.handle, list)
    machine.is_cut_off = True
    assert (kubelet.update(0), kubelet.workers, [*kubelet.sync(0)], [*kubelet.timers()]) == (False, None, [], [])
    machine.is_cut_off = False
    assert kubelet.update(0)
    assert [*kubelet.sync(0)]
    assert (kubelet.update(0), [*kubelet.timers()]) == (False, [("node", 10)])
    kubelet.restart()
    assert kubelet.update(0)


def test_a_released_pod_keeps_a_container_that_has_never_started():
    machine = Machine("a", 1, {"cpu": "1"})
    pod = {"metadata": {"namespace": "default", "name": "a", "uid": "1"}, "spec": {"containers": request()}}
    machine.update_pod(stop(machine.create_sandbox(pod, 0), 0), 0)
    machine.release("1", 1)
    assert [(container.name, container.run) for container in machine.pods["1"].containers] == [("main", None)]
