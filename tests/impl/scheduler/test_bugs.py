"""Each documented bug of the scheduler breaks a promise, which holds without it."""

from collections.abc import Callable

import pytest

from kubeproof.impl.apiserver.bugs import Bugs as ServerBugs
from kubeproof.impl.scheduler.bugs import KNOWN_BUGS, Bugs
from kubeproof.impl.scheduler.configuration import DEFAULT
from kubeproof.impl.scheduler.scheduler import Scheduler
from tests.impl.scheduler.world import NODES, PODS, World


def pods_go_to_nodes_that_exist(world: World) -> bool:
    world.add_node("a")
    world.settle()
    world.delete(f"{NODES}/a")
    world.miss()
    world.add_node("b")
    world.add_pod("web")
    world.settle()
    return world.places() == {"web": "b"}


def deleted_pods_leave_room(world: World) -> bool:
    world.add_node("a")
    world.add_pod("old")
    world.settle()
    world.delete(f"{PODS}/old")
    world.miss()
    world.add_pod("new")
    world.settle()
    return world.places() == {"new": "a"}


def pods_that_were_never_seen_bound_leave_room(world: World) -> bool:
    world.add_node("a")
    world.add_pod("old")
    world.see()
    world.schedule()
    world.answer()
    world.delete(f"{PODS}/old")
    world.miss()
    world.add_pod("new")
    world.settle()
    return world.places() == {"new": "a"}


def lost_answers_do_not_free_room(world: World) -> bool:
    world.add_node("a")
    world.add_pod("first")
    world.add_pod("second")
    world.see()
    world.schedule()
    world.answer(is_lost=True)
    for _ in range(3):
        world.wait()
        world.schedule()
        while world.calls:
            world.answer()
    return world.has_room()


def late_events_do_not_free_room(world: World) -> bool:
    world.add_node("a")
    world.add_pod("first")
    world.add_pod("second")
    world.see()
    world.schedule()
    while world.calls:
        world.answer()
    world.wait(31)
    world.wait(300)
    world.schedule()
    while world.calls:
        world.answer()
    return world.has_room()


def pods_are_bound_once(world: World) -> bool:
    for name in "ab":
        world.add_node(name)
    world.add_pod("first")
    world.see()
    world.schedule()
    world.client.patch(f"{PODS}/first", {"metadata": {"labels": {"changed": "yes"}}})
    world.see()
    world.schedule()
    while world.calls:
        world.answer()
    for name in ("second", "third"):
        world.add_pod(name)
        world.scheduler.observe("pods", world.client.get(f"{PODS}/{name}"), world.now)
    world.schedule()
    while world.calls:
        world.answer()
    return world.has_room()


def nodes_that_come_again_are_new(world: World) -> bool:
    world.add_node("a")
    world.add_pod("large", cpu="2")
    world.settle()
    world.delete(f"{NODES}/a")
    world.add_node("a", cpu="500m")
    world.add_pod("web")
    world.settle()
    return world.has_room()


def pods_survive_their_node(world: World) -> bool:
    world.add_node("a")
    world.add_pod("old")
    world.settle()
    world.delete(f"{NODES}/a")
    world.add_node("a")
    world.add_pod("new")
    world.settle()
    return world.has_room()


def room_is_made_for_pods_that_exist(world: World) -> bool:
    world.client.create("high", "/apis/scheduling.k8s.io/v1/priorityclasses", value=1000)
    world.add_node("a")
    world.add_pod("victim")
    world.settle()
    world.add_pod("important", priorityClassName="high")
    world.see()
    world.schedule()
    world.delete(f"{PODS}/important")
    world.see()
    while world.calls:
        world.answer()
    world.delete(f"{PODS}/victim")
    world.add_pod("new")
    world.settle()
    return world.places() == {"new": "a"}


def profiles_share_their_knowledge(world: World) -> bool:
    world.add_node("a")
    world.add_pod("first")
    world.add_pod("second", schedulerName="other-scheduler")
    world.see()
    world.schedule()
    while world.calls:
        world.answer()
    return world.has_room()


PROMISES: dict[str, Callable[[World], bool]] = {
    "missed_node_deletions": pods_go_to_nodes_that_exist,
    "missed_pod_deletions": deleted_pods_leave_room,
    "last_known_state_trusted": pods_that_were_never_seen_bound_leave_room,
    "unknown_binding_forgotten": lost_answers_do_not_free_room,
    "assumed_pods_expire": late_events_do_not_free_room,
    "assumed_pods_queued": pods_are_bound_once,
    "generations_restart": nodes_that_come_again_are_new,
    "pods_forgotten_with_node": pods_survive_their_node,
    "nominated_after_eviction": room_is_made_for_pods_that_exist,
    "separate_caches": profiles_share_their_knowledge,
}
(PROFILE,) = DEFAULT.profiles
TWO_PROFILES = DEFAULT._replace(profiles=(PROFILE, PROFILE._replace(scheduler_name="other-scheduler")))


@pytest.mark.parametrize("name", KNOWN_BUGS)
def test_each_bug_breaks_a_promise(name: str) -> None:
    assert PROMISES[name](World(configuration=TWO_PROFILES))
    assert not PROMISES[name](World(Bugs(**{name: True}), TWO_PROFILES))


def nodes_of_a_pod(server_bugs: ServerBugs) -> list[str]:
    """The nodes on which a pod has been, when two schedulers bind it at once."""
    world = World(server_bugs=server_bugs)
    world.add_node("a")
    world.add_pod("web")
    world.see()
    other = Scheduler.restore(world.scheduler.export(0), 0)
    other.observe("nodes", world.client.get(f"{NODES}/a"), 0, is_deleted=True)
    world.add_node("b")
    other.observe("nodes", world.client.get(f"{NODES}/b"), 0)
    calls = [(each, *(each.schedule(0, min) or [])) for each in (world.scheduler, other)]
    places = []
    for scheduler, (number, request) in calls:
        scheduler.receive(number, world.client.server.handle(request), 0)
        places.append(world.places()["web"])
    return places


def test_the_api_server_binds_a_pod_once() -> None:
    assert nodes_of_a_pod(ServerBugs()) == ["a", "a"]
    assert nodes_of_a_pod(ServerBugs(bound_pods_bound_again=True)) == ["a", "b"]
