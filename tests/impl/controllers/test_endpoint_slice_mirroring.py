"""The Endpoints of a Service without a selector are copied into slices."""

import pytest

from kubeproof.impl.controllers.endpoint_slice_mirroring import ENDPOINT_SLICE_MIRRORING
from tests.impl.apiserver.client import in_default
from tests.impl.controllers.test_endpoint_slice import SELECTOR, SERVICES, SLICES
from tests.impl.controllers.world import World

ENDPOINTS = in_default("endpoints")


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
