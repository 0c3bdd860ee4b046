"""Single passes over nodes: their addresses, their routes, and their instances."""

import pytest

from kubeproof.impl.client.view import Key
from kubeproof.impl.cloud import node_lifecycle, nodes, routes
from kubeproof.impl.cloud.addresses import PROVIDED
from kubeproof.impl.cloud.cloud import Behaviour, Cloud
from kubeproof.impl.cloud.resources import Address, Instance, Resources, Route
from kubeproof.impl.cloud.taints import SHUTDOWN_TAINT, UNINITIALIZED
from tests.impl.syncs import (
    edit,
    holds,
    make_node,
    sync,
)

FIRST, SECOND = Address("InternalIP", "192.0.2.1"), Address("InternalIP", "192.0.2.2")
HOST = Address("Hostname", "node")
CIDR, SECOND_CIDR = "10.244.1.0/24", "10.244.2.0/24"
ROUTED = make_node(spec={"podCIDRs": [CIDR]})


@pytest.mark.parametrize(
    ("found", "shown", "annotations", "written"),
    [
        ((), [FIRST], {}, None),
        ((FIRST,), [HOST, FIRST], {}, None),
        ((SECOND,), [HOST, FIRST], {}, [SECOND, HOST]),
        ((HOST,), [HOST, FIRST], {}, [HOST]),
        ((FIRST, SECOND), [FIRST, SECOND], {}, []),
        ((FIRST, SECOND), [], {PROVIDED: "192.0.2.1,192.0.2.2"}, None),
    ],
)
def test_the_addresses_of_a_node_are_those_of_its_instance(found, shown, annotations, written):
    _, controller = nodes.controllers(Cloud(Resources((Instance("node", "id", addresses=found),))), 60)
    done = sync(
        controller, make_node(metadata={"annotations": annotations}, status={"addresses": [*map(Address._asdict, shown)]})
    )
    patched = [body.get("status", {}).get("addresses", []) for body in done.bodies]
    assert [[Address(**each) for each in listed[:-1]] for listed in patched] == ([] if written is None else [written])


def test_a_node_that_has_a_provider_id_keeps_it_and_its_other_taints():
    controller, _ = nodes.controllers(Cloud(Resources((Instance("other", "id"),))), 60)
    node = make_node(spec={"providerID": "id", "taints": [{"key": UNINITIALIZED}, {"key": "own"}]})
    [written] = sync(controller, node, key=Key("", "node")).bodies
    assert written["spec"] == {"providerID": "id", "taints": [{"key": "own"}]}


@pytest.mark.parametrize(
    ("ready", "is_shut_down", "taints", "written"),
    [
        ("True", False, [SHUTDOWN_TAINT, {"key": "own"}], [[{"key": "own"}]]),
        ("False", True, [SHUTDOWN_TAINT | {"value": "x"}], [[SHUTDOWN_TAINT]]),
        ("False", False, [], []),
    ],
)
def test_an_unready_node_whose_instance_is_shut_down_has_a_taint(ready, is_shut_down, taints, written):
    controller = node_lifecycle.controller(Cloud(Resources((Instance("node", "id", is_shut_down=is_shut_down),))), 5)
    done = sync(controller, make_node(ready=ready, spec={"taints": taints}))
    assert [body["spec"]["taints"] for body in done.select("PATCH")] == written


@pytest.mark.parametrize(
    ("cached", "refused", "options", "cidrs", "reason"),
    [
        ([ROUTED], [], {"fails": {"PATCH": 500}}, [CIDR], "RouteCreated"),
        ([ROUTED], ["ListRoutes"], {}, [CIDR], None),
        ([edit(ROUTED, status=holds("NetworkUnavailable", "False", reason="RouteCreated"))], [], {}, [CIDR], None),
        ([edit(ROUTED, status=holds("NetworkUnavailable", "False", reason="CalicoIsUp"))], [], {}, [CIDR], "RouteCreated"),
        ([make_node(spec={"podCIDRs": [SECOND_CIDR]})], [], {}, [SECOND_CIDR], "RouteCreated"),
        ([make_node()], [], {}, [], "NoRouteCreated"),
        ([make_node("new")], [], {}, [], None),
        ([], [], {"stored": [ROUTED]}, [CIDR], None),
        ([], [], {"fails": {"GET": 500}}, [CIDR], None),
    ],
)
def test_a_pass_over_the_routes(cached, refused, options, cidrs, reason):
    cloud = Cloud(Resources(routes=(Route(CIDR, "node", "route"),)), Behaviour(frozenset(refused)))
    done = sync(routes.controller(cloud, 10, "fd00::/8,10.244.0.0/16"), *cached, **options)
    assert [route.cidr for route in cloud.state.resources.routes] == cidrs
    assert (done.conditions.get("NetworkUnavailable"), done.after_s) == (reason, 10)
