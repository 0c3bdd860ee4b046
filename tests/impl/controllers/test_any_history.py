"""Whatever happens, and whenever the controllers crash, services and owners come to the state that the objects ask for."""

from hypothesis import given, settings
from hypothesis import strategies as st

from kubeproof.impl.client.requests import CONFIG_MAPS, ENDPOINT_SLICES, PODS
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.bugs import NO_BUGS
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.garbage_collector import garbage_collector
from tests.impl.apiserver.client import MAPS, names
from tests.impl.controllers.test_endpoint_slice import SELECTOR, SERVICES, SLICES
from tests.impl.controllers.world import World

POLICIES = ("Background", "Foreground", "Orphan")
NUMBERS = st.integers(0, 4)
ACTIONS = st.tuples(st.sampled_from(("create", "ready", "unready", "delete", "crash", "see nothing")), st.integers(0, 5))


@settings(max_examples=25, deadline=None)
@given(st.lists(ACTIONS, max_size=15))
def test_endpoints_are_the_pods(history: list[tuple[str, int]]) -> None:
    world, pods = World(endpoint_slices(DEFAULT._replace(max_endpoints_per_slice=2))), PODS.path("default")
    world.create("n", "/api/v1/nodes")
    world.create("web", SERVICES, spec={"selector": SELECTOR, "ports": [{"port": 80}]})
    ready: dict[str, bool] = {}
    for action, number in history:
        name, late = f"p{number}", ()
        if action == "create" and name not in ready:
            spec = {"nodeName": "n", "containers": [{"name": "c", "image": "i"}]}
            world.create(name, pods, metadata={"labels": SELECTOR}, spec=spec)
        if action == "delete" and ready.pop(name, None) is not None:
            world.send("DELETE", f"{pods}/{name}", {"gracePeriodSeconds": 0})
        elif action in ("create", "ready", "unready") and (name in ready or action == "create"):
            ready[name] = action != "unready"
            address = {"podIP": f"10.0.0.{number}", "podIPs": [{"ip": f"10.0.0.{number}"}]}
            conditions = [{"type": "Ready", "status": str(ready[name])}]
            world.patch(f"{pods}/{name}/status", {"status": {"phase": "Running", "conditions": conditions, **address}})
        elif action == "crash":
            world.restart()
        world.settle(late=(ENDPOINT_SLICES, PODS) if action == "see nothing" else late)
    world.pass_time(10)
    slices = [each.get("endpoints") or [] for each in world.get(SLICES)["items"]]
    found = [(each["targetRef"]["name"], each["conditions"]["ready"]) for endpoints in slices for each in endpoints]
    assert sorted(found) == sorted(ready.items())
    assert max(map(len, slices)) <= 2


@settings(max_examples=25, deadline=None)
@given(
    st.lists(st.tuples(st.integers(0, 4), st.booleans()), min_size=5, max_size=5),
    st.lists(st.integers(0, 4), max_size=3),
    st.data(),
)
def test_no_object_outlives_its_owners(owners: list[tuple[int, bool]], deleted: list[int], data: st.DataObject) -> None:
    """Each object may have one owner among those before it."""
    world, parents = World(garbage_collector(NO_BUGS)), dict[int, int]()
    for number, (parent, blocks) in enumerate(owners):
        references = []
        if parent < number:
            parents[number] = parent
            uid = world.get(f"{MAPS}/{parent}")["metadata"]["uid"]
            references = [
                {"apiVersion": "v1", "kind": "ConfigMap", "name": str(parent), "uid": uid, "blockOwnerDeletion": blocks}
            ]
        world.create(str(number), metadata={"ownerReferences": references})
    left = {*range(len(owners))}
    for number in deleted:
        policy = data.draw(st.sampled_from(POLICIES))
        if number in left:
            world.send("DELETE", f"{MAPS}/{number}", {"propagationPolicy": policy})
            if policy == "Orphan":
                parents = {child: parent for child, parent in parents.items() if parent != number}
            left.discard(number)
            for each in sorted(left):
                if each in parents and parents[each] not in left:
                    left.discard(each)
        if data.draw(st.booleans()):
            world.restart()
        world.settle(late=(CONFIG_MAPS,) if data.draw(st.booleans()) else ())
        world.pass_time(10)
    world.pass_time(10)
    assert names(world.get(MAPS)) == [str(each) for each in sorted(left)]
