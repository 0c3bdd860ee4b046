"""Whatever happens to kubelets: in the end those containers run that the API server shows, and no others."""

from hypothesis import given, settings
from hypothesis import strategies as st

from kubeproof.impl.node.machine import Machine
from tests.impl.node.world import World

NAMES = st.sampled_from(["a", "b", "c"])
EVENTS = st.one_of(
    st.tuples(st.just("run"), NAMES, st.sampled_from(["app", "done", "fails", "unready", "pending"])),
    st.tuples(st.just("delete"), NAMES, st.sampled_from([None, 0, 1])),
    st.tuples(st.just("cut off"), st.booleans()),
    st.tuples(st.just("restart")),
    st.tuples(st.just("clock"), st.sampled_from([-3600, 0, 3600])),
    st.tuples(st.just("wait"), st.sampled_from([0.5, 1, 15])),
)


def happen(world: World, machine: Machine, event: tuple[object, ...]) -> None:
    """Let something happen, if it is possible now."""
    match event:
        case "run", str(name), str(image) if name not in world.pods():
            world.run(name, image)
        case "delete", str(name), grace if name in world.pods():
            world.delete(name, **({} if grace is None else {"gracePeriodSeconds": grace}))
        case "cut off", bool(is_cut_off):
            machine.is_cut_off = is_cut_off
        case ("restart",):
            world.stop(machine)
            world.start(machine)
        case "clock", int(ahead_s):
            machine.clock_s = ahead_s
        case "wait", seconds:
            world.wait(float(str(seconds)))


@settings(max_examples=30, deadline=None)
@given(st.lists(EVENTS, max_size=12))
def test_containers_follow_the_api(events: list[tuple[object, ...]]) -> None:
    world = World()
    (machine,) = world.machines
    for event in events:
        happen(world, machine, event)
    machine.is_cut_off = False
    world.wait(700)
    shown = world.send("GET", "/api/v1/namespaces/default/pods")["items"]
    assert not [each for each in shown if "deletionTimestamp" in each["metadata"]]
    assert {*machine.pods} == {each["metadata"]["uid"] for each in shown}
    runs = [
        each["metadata"]["name"]
        for each in shown
        if any("running" in container["state"] for container in each["status"]["containerStatuses"])
    ]
    assert world.running() == sorted(runs)
    wanted = {"app": "Running", "unready": "Running", "done": "Running", "fails": "Running", "pending": "Pending"}
    assert world.pods() == {each["metadata"]["name"]: wanted[each["spec"]["containers"][0]["image"]] for each in shown}
