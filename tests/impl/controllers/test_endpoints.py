"""Endpoints, and their copies in slices; ranges of addresses for nodes."""

from __future__ import annotations

import pytest

from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.bugs import NO_BUGS
from kubeproof.impl.controllers.endpoint_slice_mirroring import ENDPOINT_SLICE_MIRRORING
from kubeproof.impl.controllers.endpoints import ENDPOINTS_OF_SERVICES
from kubeproof.impl.controllers.node_ipam import node_ipam
from tests.impl.apiserver.client import in_default
from tests.impl.controllers.test_endpoint_slice import PODS, SELECTOR, SERVICES, SLICES, add_pod
from tests.impl.controllers.world import World

ENDPOINTS, NODES = in_default("endpoints"), "/api/v1/nodes"


def test_subsets() -> None:
    world = World(ENDPOINTS_OF_SERVICES)
    ports = [{"name": "http", "port": 80, "targetPort": "web"}, {"name": "admin", "port": 81}]
    world.create("web", SERVICES, spec={"selector": SELECTOR, "ports": ports})
    add_pod(world, "a", container={"ports": [{"name": "web", "containerPort": 8080}]})
    add_pod(world, "b", "False")
    found = [
        (
            [each["targetRef"]["name"] for each in subset.get("addresses", ())],
            [each["targetRef"]["name"] for each in subset.get("notReadyAddresses", ())],
            {port["name"]: port["port"] for port in subset["ports"]},
        )
        for subset in world.get(f"{ENDPOINTS}/web")["subsets"]
    ]
    assert found == [(["a"], [], {"http": 8080}), (["a"], ["b"], {"admin": 81})]
    before = len(world.writes)
    world.patch(f"{SERVICES}/web", {"metadata": {"annotations": {"a": "b"}}})
    world.settle()
    assert len(world.writes) == before, "nothing is written when nothing has changed"
    world.do("DELETE", f"{PODS}/a")
    assert len(world.get(f"{ENDPOINTS}/web")["subsets"]) == 1
    world.do("DELETE", f"{SERVICES}/web")
    assert not world.find(f"{ENDPOINTS}/web")


@pytest.mark.parametrize("selector", [None, SELECTOR])
def test_mirroring(selector: dict[str, str] | None) -> None:
    world = World(ENDPOINT_SLICE_MIRRORING)
    world.create("web", SERVICES, spec={"ports": [{"port": 80}]} | ({"selector": selector} if selector else {}))
    subset = {"addresses": [{"ip": "192.0.2.1"}, {"ip": "2001:db8::1"}], "notReadyAddresses": [{"ip": "192.0.2.2"}]}
    world.create("web", ENDPOINTS, subsets=[subset | {"ports": [{"port": 8080}]}])
    world.settle()
    slices = {each["addressType"]: each["endpoints"] for each in world.get(SLICES)["items"]}
    if selector:
        assert not slices
        return
    assert [(each["addresses"][0], each["conditions"]["ready"]) for each in slices["IPv4"]] == [
        ("192.0.2.1", True),
        ("192.0.2.2", False),
    ]
    assert len(slices["IPv6"]) == 1
    world.patch(f"{ENDPOINTS}/web", {"metadata": {"annotations": {"a": "b"}}})
    world.settle()
    assert [each["metadata"]["annotations"] for each in world.get(SLICES)["items"]] == [{"a": "b"}] * 2
    world.do("DELETE", f"{ENDPOINTS}/web")
    assert not world.get(SLICES)["items"]


def test_ranges_of_nodes() -> None:
    world = World(node_ipam(DEFAULT._replace(cluster_cidr="10.0.0.0/22"), NO_BUGS))
    ranges = []
    for name in "abcde":
        world.create(name, NODES)
        world.settle()
        ranges.append(world.get(f"{NODES}/{name}")["spec"].get("podCIDR"))
    assert ranges == [*[f"10.0.{number}.0/24" for number in range(4)], None]
    world.do("DELETE", f"{NODES}/b")
    world.pass_time(1)
    assert world.get(f"{NODES}/e")["spec"]["podCIDR"] == ranges[1]


FIRST = {"ip": "192.0.2.1"}
SECOND = {"ip": "192.0.2.2"}
HTTP = {"ports": [{"name": "http", "port": 80}]}
ADMIN = {"ports": [{"name": "admin", "port": 81}]}


@pytest.mark.parametrize(
    ("subsets", "expected"),
    [
        pytest.param(
            [HTTP | {"addresses": [FIRST]}, ADMIN | {"addresses": [FIRST]}], {(80, 81): [(None, True)]}, id="ports merge"
        ),
        pytest.param(
            [HTTP | {"notReadyAddresses": [FIRST]}, HTTP | {"addresses": [FIRST]}], {(80,): [(None, False)]}, id="unready wins"
        ),
        pytest.param(
            [HTTP | {"addresses": [FIRST | {"hostname": "a"}]}, ADMIN | {"addresses": [FIRST, SECOND]}],
            {(80,): [("a", True)], (81,): [("a", True), (None, True)]},
            id="the first hostname counts",
        ),
    ],
)
def test_subsets_are_repacked_before_they_are_mirrored(subsets: object, expected: object) -> None:
    world = World(ENDPOINT_SLICE_MIRRORING)
    world.create("web", SERVICES, spec=HTTP)
    world.create("web", ENDPOINTS, subsets=subsets)
    world.settle()
    mirrored = {}
    for value in world.get(SLICES)["items"]:
        ports = tuple(port["port"] for port in value["ports"])
        mirrored[ports] = [(endpoint.get("hostname"), endpoint["conditions"]["ready"]) for endpoint in value["endpoints"]]
    assert mirrored == expected


def test_a_service_with_a_reserved_label_has_its_endpoints_written_in_each_sync() -> None:
    world = World(ENDPOINTS_OF_SERVICES)
    world.create("web", SERVICES, spec=HTTP | {"selector": SELECTOR})
    world.settle()
    before = len(world.writes)
    world.patch(f"{SERVICES}/web", {"metadata": {"labels": {"service.kubernetes.io/headless": ""}}})
    world.settle()
    assert len(world.writes) == before + 1
