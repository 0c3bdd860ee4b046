"""Whatever happens: in the end the cloud has what services, nodes and their specifications ask for."""

from hypothesis import example, given, settings
from hypothesis import strategies as st

from kubeproof.impl.cloud.calls import Change
from kubeproof.impl.cloud.cloud import Behaviour
from tests.impl.cloud.world import MERGE, NODES, SERVICES, World

NAMES = st.sampled_from(["a", "b"])
CALLS = [each.__name__ for each in Change.__args__]
EVENTS = st.one_of(
    st.tuples(st.just("create"), NAMES, st.sampled_from(["LoadBalancer", "ClusterIP"])),
    st.tuples(st.just("type"), NAMES, st.sampled_from(["LoadBalancer", "ClusterIP"])),
    st.tuples(st.just("port"), NAMES, st.integers(80, 82)),
    st.tuples(st.just("delete"), NAMES),
    st.tuples(st.just("node"), st.integers(1, 3)),
    st.tuples(st.just("cloud"), st.sets(st.sampled_from(CALLS)), st.sampled_from([0, 3, 30])),
    st.tuples(st.just("crash")),
    st.tuples(st.just("start")),
    st.tuples(st.just("wait"), st.sampled_from([0, 2, 20])),
)


def happen(world: World, event: tuple[object, ...]) -> None:
    """Let something happen, if it is possible now."""
    services = {
        each["metadata"]["name"] for each in world.send("GET", SERVICES)["items"] if "deletionTimestamp" not in each["metadata"]
    }
    match event:
        case "create", str(name), type_ if name not in world.names(SERVICES):
            world.send("POST", SERVICES, {"metadata": {"name": name}, "spec": {"type": type_, "ports": [{"port": 80}]}})
        case "type", str(name), type_ if name in services:
            world.send("PATCH", f"{SERVICES}/{name}", {"spec": {"type": type_}}, MERGE)
        case "port", str(name), port if name in services:
            world.send("PATCH", f"{SERVICES}/{name}", {"spec": {"ports": [{"port": port}]}}, MERGE)
        case "delete", str(name) if name in services:
            world.send("DELETE", f"{SERVICES}/{name}")
        case "node", int(number):
            if f"node-{number}" in world.names():
                world.send("DELETE", f"{NODES}/node-{number}")
            else:
                world.add_node(number)
        case "cloud", set(refused), int(slow_s):
            world.cloud.set(world.now, Behaviour(frozenset(map(str, refused)), slow_s))
        case ("crash",):
            world.manager = None
        case ("start",):
            world.start()
        case "wait", int(seconds):
            world.wait(seconds)


@settings(max_examples=50, deadline=None)
@given(st.lists(EVENTS, max_size=12))
@example([("create", "a", "LoadBalancer"), ("cloud", set(), 3), ("start",), ("delete", "a")])
def test_the_cloud_follows_the_cluster(events: list[tuple[object, ...]]) -> None:
    world = World()
    for event in events:
        happen(world, event)
    world.cloud.set(world.now, Behaviour())
    if world.manager is None:
        world.start()
    world.wait(700)
    nodes = tuple(world.names())
    services = [each for each in world.send("GET", SERVICES)["items"] if each["metadata"]["name"] != "kubernetes"]
    assert not [each for each in services if "deletionTimestamp" in each["metadata"]]
    wanted = {
        (f"default/{each['metadata']['name']}", nodes, (each["spec"]["ports"][0]["port"],), _address(each))
        for each in services
        if each["spec"]["type"] == "LoadBalancer"
    }
    assert {*world.cloud.state.resources.balancers} == wanted
    assert {(each.node, each.cidr) for each in world.cloud.state.resources.routes} == {
        (name, f"10.244.{name.removeprefix('node-')}.0/24") for name in nodes
    }


def _address(service: dict[str, dict[str, dict[str, list[dict[str, str]]]]]) -> str:
    return service["status"]["loadBalancer"]["ingress"][0]["ip"]
