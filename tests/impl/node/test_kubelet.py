"""Kubelets beside an API server: what it shows of their nodes and pods, and what runs although it does not."""

from collections.abc import Callable
from typing import Any

import pytest

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.storage import update
from kubeproof.impl.client.times import seconds, timestamp
from kubeproof.impl.node.bugs import KNOWN_BUGS, Bugs
from tests.impl.node.world import LEASES, NODES, PODS, World

# ---- heartbeats


def renewed(world: World) -> float:
    return seconds(world.send("GET", f"{LEASES}/node-1")["spec"]["renewTime"])


def ready(world: World) -> Any:
    conditions = world.send("GET", f"{NODES}/node-1")["status"]["conditions"]
    return next(each for each in conditions if each["type"] == "Ready")


def test_heartbeats() -> None:
    world = World()
    begin = world.now
    world.wait(25)
    assert renewed(world) == begin + 20
    world.wait(275)
    assert seconds(ready(world)["lastHeartbeatTime"]) == begin + 300

    world.machines[0].is_ready = False
    world.wait(10)
    assert (ready(world)["status"], ready(world)["reason"]) == ("False", "KubeletNotReady")
    world.machines[0].is_ready = True
    world.wait(10)
    assert ready(world)["status"] == "True"


def test_silence_and_clocks() -> None:
    """A kubelet that is cut off renews nothing. One whose clock is wrong does, with the time that it sees."""
    world = World()
    (machine,) = world.machines
    begin = world.now
    machine.is_cut_off = True
    world.wait(60)
    assert renewed(world) == begin
    machine.is_cut_off, machine.clock_s = False, -3600
    world.wait(10)
    assert renewed(world) == world.now - 3600


def test_deleted_nodes_come_back_with_their_kubelet() -> None:
    world = World()
    world.send("DELETE", f"{NODES}/node-1")
    world.wait(30)
    assert not world.send("GET", NODES)["items"]
    world.start(world.machines[0])
    assert world.send("GET", NODES)["items"]


def test_new_nodes_may_wait_for_the_cloud() -> None:
    world = World()
    (machine,) = world.machines
    machine.waits_for_cloud = True
    world.send("DELETE", f"{NODES}/node-1")
    world.start(machine)
    taints = [each["key"] for each in world.send("GET", f"{NODES}/node-1")["spec"]["taints"]]
    assert ready(world)["status"] == "False"
    assert "node.cloudprovider.kubernetes.io/uninitialized" in taints
    world.send("PATCH", f"{NODES}/node-1", {"spec": {"taints": None}})
    world.wait(10)
    assert ready(world)["status"] == "True"


def test_new_nodes_may_wait_for_the_addresses_of_their_pods() -> None:
    world = World()
    (machine,) = world.machines
    machine.waits_for_cloud = machine.is_given_addresses = True
    world.send("DELETE", f"{NODES}/node-1")
    world.start(machine)
    world.send("PATCH", f"{NODES}/node-1", {"spec": {"taints": None}})
    world.wait(10)
    assert ready(world)["status"] == "False"
    world.send("PATCH", f"{NODES}/node-1", {"spec": {"podCIDR": "10.244.9.0/24", "podCIDRs": ["10.244.9.0/24"]}})
    world.wait(10)
    assert (ready(world)["status"], machine.pod_cidr) == ("True", "10.244.9.0/24")


# ---- pods


@pytest.mark.parametrize(
    ("spec", "reason"),
    [
        ({}, None),
        ({"containers": [{"name": "main", "image": "app", "resources": {"requests": {"cpu": "3"}}}]}, "OutOfcpu"),
        ({"containers": [{"name": "main", "image": "app", "ports": [{"containerPort": 80, "hostPort": 80}]}]}, "NodePorts"),
        ({"nodeSelector": {"disk": "fast"}}, "NodeAffinity"),
    ],
)
def test_admission(spec: Any, reason: str | None) -> None:
    world = World()
    resources, ports = {"requests": {"cpu": "1500m"}}, [{"containerPort": 80, "hostPort": 80}]
    world.run("first", containers=[{"name": "main", "image": "app", "resources": resources, "ports": ports}])
    world.run("second", **spec)
    status = world.send("GET", f"{PODS}/second")["status"]
    assert (status["phase"], status.get("reason")) == ("Failed" if reason else "Running", reason)
    world.delete("first")
    world.wait(1)
    if reason != "NodeAffinity":
        world.run("third", **spec)
        assert world.pods()["third"] == "Running", "there is room again"


def test_graceful_deletion() -> None:
    world = World()
    world.run("web", finalizers=["example.com/hold"])
    world.delete("web")
    assert world.pods() == {"web": "Running"}
    world.wait(1)
    pod = world.send("GET", f"{PODS}/web")
    assert pod["status"]["phase"] == "Failed"
    assert pod["status"]["containerStatuses"][0]["state"]["terminated"]["exitCode"] == 143
    assert pod["metadata"]["deletionGracePeriodSeconds"] == 0
    world.send("PATCH", f"{PODS}/web", {"metadata": {"finalizers": None}})
    assert not world.pods()


def test_a_deletion_that_was_cut_short_is_finished() -> None:
    """The server has set the grace period to 0, and has failed to remove the pod."""
    world = World()
    world.run("web")
    ending = {"deletionTimestamp": timestamp(world.now), "deletionGracePeriodSeconds": 0}
    world.server.run(
        update(
            "/pods/default/web",
            lambda pod: pod | {"metadata": pod["metadata"] | ending, "status": pod["status"] | {"phase": "Failed"}},
        )
    )
    world.wait(10)
    assert not world.pods()


def test_a_pod_that_stays() -> None:
    world = World()
    uid = world.run("web", "stays:1")["metadata"]["uid"]
    world.delete("web")
    world.wait(600)
    assert world.pods() == {"web": "Running"}
    world.machines[0].release(uid, world.now)
    world.wait(10)
    assert not world.pods()


def test_containers_go_on_without_a_kubelet() -> None:
    world = World()
    world.run("web")
    world.run("work", "done", restartPolicy="Never")
    world.stop(world.machines[0])
    world.wait(60)
    assert (world.running(), world.pods()) == (["web"], {"web": "Running", "work": "Running"})
    world.start(world.machines[0])
    assert world.pods() == {"web": "Running", "work": "Succeeded"}
    assert world.send("GET", f"{PODS}/web")["status"]["containerStatuses"][0]["restartCount"] == 0


def test_forced_deletion_can_leave_two() -> None:
    """No promise: a pod that is deleted by force runs on beside its successor while its kubelet is cut off."""
    world = World(nodes=2)
    world.run("db-0")
    world.machines[0].is_cut_off = True
    world.delete("db-0", gracePeriodSeconds=0)
    world.run("db-0", node=2)
    assert world.running() == ["db-0", "db-0"]
    world.machines[0].is_cut_off = False
    world.wait(11)
    assert world.running() == ["db-0"]


# ---- bugs


def containers_forgotten(bugs: Bugs) -> bool:
    """Containers of a pod that was deleted while the kubelet was away end when it is back."""
    world = World(bugs=bugs)
    world.run("web")
    world.stop(world.machines[0])
    world.delete("web", gracePeriodSeconds=0)
    world.start(world.machines[0])
    world.wait(60)
    return not world.running()


def pods_deleted_by_name(bugs: Bugs) -> bool:
    """A kubelet that has not seen yet that a pod was replaced does not delete the new one."""
    world = World(bugs=bugs)
    world.run("web", terminationGracePeriodSeconds=30)
    world.delete("web")

    def replace(request: Request) -> None:
        if request.method == "DELETE":
            world.send("DELETE", f"{PODS}/web", {"gracePeriodSeconds": 0})
            world.send("POST", PODS, {"metadata": {"name": "web"}, "spec": {"containers": [{"name": "main", "image": "app"}]}})

    world.before = replace
    world.wait(1)
    return "web" in world.pods()


@pytest.mark.parametrize("keeps", [containers_forgotten, pods_deleted_by_name], ids=lambda each: each.__name__)
def test_each_bug_breaks_a_promise(keeps: Callable[[Bugs], bool]) -> None:
    assert keeps.__name__ in KNOWN_BUGS
    assert keeps(Bugs())
    assert not keeps(Bugs(**{keeps.__name__: True}))


def test_a_running_pod_is_reported_as_scheduled() -> None:
    """generateAPIPodStatus sets PodScheduled, whatever the scheduler has written after a lost response."""
    world = World()
    world.run("web")
    unschedulable = {"type": "PodScheduled", "status": "False", "reason": "SchedulerError"}
    world.send("PATCH", f"{PODS}/web/status", {"status": {"conditions": [unschedulable]}})
    world.wait(10)
    conditions = world.send("GET", f"{PODS}/web")["status"]["conditions"]
    assert {each["type"]: each["status"] for each in conditions}["PodScheduled"] == "True"
