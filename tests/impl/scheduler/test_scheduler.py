"""The scheduler between watches and the API server."""

from random import Random
from typing import Any

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.scheduler.bugs import AS_RELEASED
from kubeproof.impl.scheduler.configuration import DEFAULT
from kubeproof.impl.scheduler.framework import Code, Plugin, PodInfo, Snapshot, Status
from tests.impl.apiserver.client import in_default
from tests.impl.scheduler.world import CLASSES as STORAGE_CLASSES
from tests.impl.scheduler.world import PODS, World

CLASSES = "/apis/scheduling.k8s.io/v1/priorityclasses"


def a_full_node(**world: Any) -> World:
    """`high` is a class of a high priority."""
    found = World(**world)
    found.client.create("high", CLASSES, value=1000)
    found.client.create("middle", CLASSES, value=500)
    found.add_node("a")
    found.add_pod("old")
    found.settle()
    return found


def pod_of(world: World, name: str) -> Any:
    return world.client.get(f"{PODS}/{name}")


def condition(world: World, name: str) -> Any:
    """The condition of a pod that has no node."""
    (found,) = pod_of(world, name)["status"]["conditions"]
    return found


def test_a_pod_that_fits_nowhere_says_why_and_waits() -> None:
    world = a_full_node()
    world.add_pod("new")
    world.settle()
    message = "0/1 nodes are available: 1 Insufficient cpu. no new claims to deallocate, preemption: 0/1 nodes are available: "
    found = condition(world, "new")
    assert (found["type"], found["status"], found["reason"]) == ("PodScheduled", "False", "Unschedulable")
    assert found["message"].startswith(message)
    world.wait()
    world.schedule()
    assert not world.calls, "nothing has changed"
    world.add_node("b")
    world.settle()
    assert world.places() == {"old": "a", "new": "b"}


def test_a_late_report_of_a_failed_binding_marks_a_bound_pod_as_unscheduled() -> None:
    """The patch of the status names no version (kubernetes#139602)."""
    world = World(AS_RELEASED)
    world.add_node("a")
    world.add_pod("new")
    world.see()
    world.schedule()
    [report] = world.scheduler.receive(world.calls.pop().number, Response(500, {"message": "timeout"}), world.now)
    world.wait(2)
    world.settle()
    assert (world.places(), condition(world, "new")["status"]) == ({"new": "a"}, "True")
    world.calls.append(report)
    world.settle()
    assert (world.places(), condition(world, "new")["status"]) == ({"new": "a"}, "False")


def test_preemption() -> None:
    world = a_full_node()
    world.add_pod("new", priorityClassName="high")
    world.settle()
    assert pod_of(world, "new")["status"]["nominatedNodeName"] == "a"
    victim = pod_of(world, "old")
    assert "deletionTimestamp" in victim["metadata"]
    (reason,) = [each["reason"] for each in victim["status"]["conditions"] if each["type"] == "DisruptionTarget"]
    assert reason == "PreemptionByScheduler"

    world.add_pod("thief")
    world.delete(f"{PODS}/old")
    world.settle()
    assert world.places() == {"new": "a", "thief": ""}, "the room belongs to the nominated pod"


def test_a_more_important_pod_takes_a_nomination_away() -> None:
    world = a_full_node()
    world.add_pod("middle", priorityClassName="middle")
    world.see()
    world.schedule()
    world.answer()
    assert pod_of(world, "middle")["status"]["nominatedNodeName"] == "a"
    world.see()
    world.add_pod("new", priorityClassName="high")
    world.settle()
    assert [pod_of(world, name)["status"].get("nominatedNodeName") for name in ("middle", "new")] == [None, "a"]
    world.delete(f"{PODS}/old")
    world.settle()
    assert world.places() == {"middle": "", "new": "a"}


def test_a_failed_eviction_is_tried_again() -> None:
    world = a_full_node()
    world.add_pod("new", priorityClassName="high")
    world.see()
    world.schedule()
    world.answer()
    world.calls += world.scheduler.receive(world.calls.pop().number, None, world.now)
    assert "deletionTimestamp" not in pod_of(world, "old")["metadata"]
    world.settle()
    assert "deletionTimestamp" in pod_of(world, "old")["metadata"]


@pytest.mark.parametrize("is_fixed", [False, True])
def test_a_delayed_preemption_hits_the_successor_of_its_victim(is_fixed: bool) -> None:
    """util/utils.go, PatchPodStatus and DeletePod."""
    world = a_full_node(configuration=DEFAULT._replace(preempts_with_uid=is_fixed))
    world.add_pod("new", priorityClassName="high")
    world.see()
    world.schedule()
    world.delete(f"{PODS}/old")
    world.add_pod("old", nodeName="a", priorityClassName="high")
    while world.calls:
        world.answer()
    assert ("deletionTimestamp" in pod_of(world, "old")["metadata"]) != is_fixed


@pytest.mark.parametrize(("code", "attempts"), [(500, 4), (503, 4), (504, 1)])
def test_a_patch_of_the_status_is_retried(code: int, attempts: int) -> None:
    """util/utils.go, Retriable."""
    world = a_full_node()
    world.add_pod("new")
    world.see()
    world.schedule()
    sent = 0
    while world.calls:
        sent += 1
        world.calls += world.scheduler.receive(world.calls.pop().number, Response(code, {}), world.now)
    assert sent == attempts


def test_a_failed_binding_is_reported_even_if_the_pod_is_bound() -> None:
    """schedule_one.go, handleSchedulingFailure."""
    world = World(AS_RELEASED)
    world.add_node("a")
    world.add_pod("web")
    world.see()
    world.schedule()
    number, binding = world.calls.pop()
    world.client.server.handle(binding)
    world.see()
    world.calls += world.scheduler.receive(number, None, world.now)
    world.settle()
    assert (world.places(), condition(world, "web")["reason"]) == ({"web": "a"}, "SchedulerError")


def test_a_binding_without_an_answer_ends_when_the_pod_is_seen_on_its_node() -> None:
    world = World()
    world.add_node("a")
    world.add_pod("web")
    world.see()
    world.schedule()
    world.answer(is_lost=True)
    world.see()
    world.wait()
    assert not world.calls
    assert not world.scheduler.export(world.now).tasks


def test_gates() -> None:
    world = World()
    world.add_node("a")
    world.add_pod("web", schedulingGates=[{"name": "example.com/wait"}])
    world.settle()
    assert world.places() == {"web": ""}
    world.client.patch(f"{PODS}/web", {"spec": {"schedulingGates": None}})
    world.settle()
    assert world.places() == {"web": "a"}


def test_pods_of_other_schedulers_are_left_alone() -> None:
    world = World()
    world.add_node("a")
    world.add_pod("web", schedulerName="another")
    world.settle()
    assert world.places() == {"web": ""}


class Pairs(Plugin):
    """Pods are bound in twos."""

    name = "Pairs"

    def permit(self, snapshot: Snapshot, pod: PodInfo, node: str) -> Status | None:  # noqa: ARG002
        pods = [each for info in snapshot.nodes.values() for each in info.pods]
        return Status(Code.WAIT) if len(pods) % 2 else None


def test_a_pod_waits_for_permission() -> None:
    (profile,) = DEFAULT.profiles
    world = World(configuration=DEFAULT._replace(profiles=(profile._replace(permit=(Pairs(),)),)))
    for name in "ab":
        world.add_node(name)
    world.add_pod("one")
    world.settle()
    assert world.places() == {"one": ""}
    world.restart()
    world.add_pod("two")
    world.settle()
    assert sorted(world.places().values()) == ["a", "b"]


def test_a_pod_is_bound_when_it_has_its_volume() -> None:
    world, claims = World(), in_default("persistentvolumeclaims")
    world.add_node("a")
    world.client.create("late", STORAGE_CLASSES, provisioner="example.com/disks", volumeBindingMode="WaitForFirstConsumer")
    claim = {"storageClassName": "late", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    world.client.create("data", claims, spec=claim)
    world.add_pod("db", volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}])
    world.settle()
    assert world.client.get(f"{claims}/data")["metadata"]["annotations"] == {"volume.kubernetes.io/selected-node": "a"}
    assert world.places() == {"db": ""}
    assert pod_of(world, "db")["status"]["nominatedNodeName"] == "a"
    world.restart()
    bound = {"metadata": {"annotations": {"pv.kubernetes.io/bind-completed": "yes"}}, "spec": {"volumeName": "disk"}}
    world.client.patch(f"{claims}/data", bound)
    world.settle()
    assert world.places() == {"db": ""}
    disk = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/disk"}}
    world.client.create("disk", "/api/v1/persistentvolumes", spec=disk)
    world.settle()
    assert world.places() == {"db": "a"}


# ---- the state


def test_the_state_does_not_depend_on_the_time_of_day() -> None:
    states = []
    for begin in (0, 1000):
        world = World()
        world.now = begin
        for name in "ab":
            world.add_node(name)
        world.add_pod("large", cpu="9")
        world.see()
        world.schedule()
        world.wait(5)
        world.add_pod("web")
        world.see()
        world.schedule()
        states.append(world.scheduler.export(world.now))
    assert states[0] == states[1]


@pytest.mark.parametrize("seed", range(6))
def test_a_restored_scheduler_goes_on_in_the_same_way(seed: int) -> None:
    """A random history twice: the second time the scheduler is made anew of its state after every step."""
    histories = [list(history(seed, is_restored=is_restored)) for is_restored in (False, True)]
    assert histories[0] == histories[1]


def history(seed: int, *, is_restored: bool) -> Any:
    random, world, count = Random(seed), a_full_node(), 0
    for _ in range(60):
        match random.randrange(9):
            case 0:
                count += 1
                world.add_pod(f"p{count}", random.choice(["1", "500m"]), priorityClassName=random.choice(["high", "middle"]))
            case 1:
                count += 1
                world.add_node(f"n{count}")
            case 2:
                world.delete(f"{PODS}/{random.choice([*world.places()])}") if world.places() else None
            case 3:
                world.miss()
            case 4:
                world.wait(random.randrange(4))
            case 5 | 6:
                world.see()
            case 7:
                world.schedule()
            case 8 if world.calls:
                world.answer(is_lost=random.random() < 0.3)
        if is_restored:
            world.restart()
        assert world.has_room()
        yield world.places(), [*world.calls]
