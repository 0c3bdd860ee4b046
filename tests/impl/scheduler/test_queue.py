"""The queue alone: the test decides what plugins would."""

import pytest

from kubeproof.impl.scheduler.framework import Change, PodInfo
from kubeproof.impl.scheduler.queue import Hooks, QueuedPod, SchedulingQueue

NEW_NODE, NEW_VOLUME = Change("nodes", None, None), Change("volumes", None, None)


def pod(name: str, priority: int = 0, **labels: str) -> PodInfo:
    return PodInfo({"metadata": {"name": name, "namespace": "default", "labels": labels}, "spec": {"priority": priority}})


def a_queue(*pods: PodInfo) -> SchedulingQueue:
    """Pods are called after the resource whose changes help them. Those with labels are held back."""
    order = lambda queued: (-queued.pod.priority, queued.number)  # noqa: E731
    hint = lambda queued, change: change.resource in queued.pod.name or change.resource == "pods"  # noqa: E731
    queue = SchedulingQueue(Hooks(order, lambda pod: "Gate" if pod.labels else "", hint))
    for each in pods:
        queue.add(each, 0)
    return queue


def next_pod(queue: SchedulingQueue) -> QueuedPod:
    queued = queue.pop()
    assert queued
    return queued


def taken(queue: SchedulingQueue) -> list[str]:
    """All pods that are to be tried, in order."""
    found = []
    while queued := queue.pop():
        found.append(queued.pod.name)
    return found


def test_pods_come_by_priority_and_then_in_order() -> None:
    queue = a_queue(pod("c"), pod("a"), pod("important", 9), pod("b"))
    queue.delete(pod("a"))
    queue.update(pod("b"), pod("b", 1), 0)
    assert taken(queue) == ["important", "b", "c"]


def test_rejected_pods_wait_for_a_change_that_helps() -> None:
    queue = a_queue(pod("nodes"), pod("volumes"))
    first, second = next_pod(queue), next_pod(queue)
    queue.put_back(first, {"Fit"}, (), 0)
    queue.put_back(second, {"Fit"}, (), 0)
    assert taken(queue) == []
    queue.retry_after(NEW_NODE, 0)
    assert taken(queue) == ["nodes"]
    queue.delete(second.pod)
    queue.put_back(second, {"Fit"}, (NEW_NODE, NEW_VOLUME), 0)
    assert taken(queue) == ["volumes"], "the change came while the pod was tried"


def test_rejected_pods_are_tried_again_in_the_end() -> None:
    queue = a_queue(pod("nodes"))
    queue.put_back(next_pod(queue), {"Fit"}, (), 0)
    queue.flush(300)
    assert taken(queue) == []
    queue.flush(301)
    assert taken(queue) == ["nodes"]


@pytest.mark.parametrize("rejected_by", [{"Fit"}, set()])
def test_pauses_double(rejected_by: set[str]) -> None:
    """They end with the second after the one that they reach."""
    queue, now, pauses = a_queue(pod("nodes")), 0, []
    for _ in range(6):
        queue.put_back(next_pod(queue), rejected_by, (NEW_NODE,), now)
        begin = now
        while not queue.export(now).active:
            now += 1
            queue.flush(now)
        pauses.append(now - begin - 1)
    assert pauses == [1, 2, 4, 8, 10, 10]


def test_only_the_pause_after_a_rejection_is_cut_short() -> None:
    queue = a_queue(pod("failed"), pod("nodes"))
    queue.put_back(next_pod(queue), (), (), 0)
    queue.put_back(next_pod(queue), {"Fit"}, (NEW_NODE,), 0)
    queue.add(pod("new"), 0)
    assert taken(queue) == ["new", "nodes"]


def test_pods_are_held_back_until_a_plugin_lets_them_go() -> None:
    held = pod("a", gate="closed")
    queue = a_queue(held)
    queue.flush(1000)
    assert taken(queue) == []
    queue.update(held, pod("a"), 0)
    assert taken(queue) == ["a"]


def test_state() -> None:
    queue = a_queue(pod("nodes"), pod("volumes"), pod("failed"), pod("d"), pod("e", gate="closed"))
    for rejected_by, changes in (({"Fit"}, ()), ({"Fit"}, (NEW_VOLUME,)), ((), ())):
        queue.put_back(next_pod(queue), rejected_by, changes, 10)
    state = queue.export(12)
    assert [[each.pod.name for each in place] for place in state] == [["d"], ["volumes"], ["failed"], ["e", "nodes"]]
    copy = a_queue()
    copy.restore(state, 100)
    assert copy.export(100) == state
    copy.flush(100)
    assert taken(copy) == ["d", "volumes", "failed"]
