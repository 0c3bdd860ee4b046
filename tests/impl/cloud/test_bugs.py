"""Each bug breaks a promise that is kept without it."""

from collections.abc import Callable

import pytest

from kubeproof.impl.cloud.bugs import KNOWN_BUGS, Bugs
from kubeproof.impl.cloud.cloud import Behaviour
from kubeproof.impl.cloud.resources import Route
from tests.impl.cloud.test_controllers import NEW, WEB
from tests.impl.cloud.world import NODES, SERVICES, World, instance


def balancers_without_finalizer(bugs: Bugs) -> bool:
    """No load balancer is left of a service that was deleted while no controller ran."""
    world = World(bugs)
    world.do("POST", SERVICES, WEB)
    world.manager = None
    world.do("DELETE", f"{SERVICES}/web")
    world.start()
    return not world.cloud.state.resources.balancers


def new_instances_missing(bugs: Bugs) -> bool:
    """A new node stays while the cloud does not show its instance yet."""
    world = World(bugs)
    world.cloud.set(world.now, Behaviour(stale_s=30))
    world.cloud.set(world.now, instances=(instance(1),))
    world.add_node(1, ready="False", **NEW)
    world.wait(60)
    return world.names() == ["node-1"]


def stopped_instances_missing(bugs: Bugs) -> bool:
    """A node stays when its instance is shut down."""
    world = World(bugs, nodes=1)
    world.cloud.set(world.now, instances=(instance(1, is_shut_down=True),))
    world.ready(1, "Unknown")
    world.wait(5)
    return world.names() == ["node-1"]


def nodes_deleted_by_name(bugs: Bugs) -> bool:
    """Only the node that was seen is deleted, not a new one with its name."""
    world = World(bugs, nodes=1)
    assert world.manager
    world.cloud.set(world.now, instances=())
    world.ready(1, "Unknown")
    world.now += 5
    assert world.manager.update(world.now)
    world.send("DELETE", f"{NODES}/node-1")
    world.add_node(1)
    for _ in world.manager.sync(world.now):
        pass
    return world.names() == ["node-1"]


def unseen_nodes_without_routes(bugs: Bugs) -> bool:
    """A route stays while its node exists, though the controller has not seen it yet."""
    world = World(bugs, nodes=1)
    assert world.manager
    world.now += 10
    assert world.manager.update(world.now)
    world.add_node(2)
    route = Route("10.244.2.0/24", "node-2", "of another controller")
    world.cloud.set(world.now, routes=(*world.cloud.state.resources.routes, route))
    for _ in world.manager.sync(world.now):
        pass
    return route in world.cloud.state.resources.routes


PROMISES: tuple[Callable[[Bugs], bool], ...] = (
    balancers_without_finalizer,
    new_instances_missing,
    stopped_instances_missing,
    nodes_deleted_by_name,
    unseen_nodes_without_routes,
)


@pytest.mark.parametrize("keeps", PROMISES, ids=lambda each: each.__name__)
def test_each_bug_breaks_a_promise(keeps: Callable[[Bugs], bool]) -> None:
    assert keeps(Bugs())
    assert not keeps(Bugs(**{keeps.__name__: True}))


def test_all_bugs_are_tested() -> None:
    assert {each.__name__ for each in PROMISES} == {*KNOWN_BUGS}
