"""The Endpoints of a Service have the addresses of its pods."""

import pytest

from kubeproof.impl.controllers.endpoints import ENDPOINTS_OF_SERVICES
from kubeproof.impl.controllers.services import LEADER
from tests.impl.apiserver.client import in_default
from tests.impl.controllers.test_endpoint_slice import PODS, SELECTOR, SERVICES, add_pod
from tests.impl.controllers.world import World

ENDPOINTS = in_default("endpoints")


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


HTTP = {"ports": [{"name": "http", "port": 80}]}


def test_a_service_with_a_reserved_label_has_its_endpoints_written_in_each_sync() -> None:
    world = World(ENDPOINTS_OF_SERVICES)
    world.create("web", SERVICES, spec=HTTP | {"selector": SELECTOR})
    world.settle()
    before = len(world.writes)
    world.patch(f"{SERVICES}/web", {"metadata": {"labels": {"service.kubernetes.io/headless": ""}}})
    world.settle()
    assert len(world.writes) == before + 1


def test_a_headless_service_without_ports_still_has_addresses() -> None:
    world = World(ENDPOINTS_OF_SERVICES)
    world.create("web", SERVICES, spec={"selector": SELECTOR, "clusterIP": "None"})
    add_pod(world, "a")
    [subset] = world.get(f"{ENDPOINTS}/web")["subsets"]
    assert (len(subset["addresses"]), subset.get("ports")) == (1, None)


@pytest.mark.parametrize(("annotations", "stays"), [({}, False), ({LEADER: "holder"}, True)])
def test_a_new_process_deletes_endpoints_without_a_service(annotations: dict[str, str], stays: bool) -> None:
    world = World(ENDPOINTS_OF_SERVICES)
    world.settle()
    world.create("web", ENDPOINTS, metadata={"annotations": annotations})
    world.settle()
    assert world.find(f"{ENDPOINTS}/web")
    world.restart()
    world.settle()
    assert bool(world.find(f"{ENDPOINTS}/web")) == stays


def test_an_unbound_pod_with_an_address_blocks_the_endpoints_of_its_service() -> None:
    world = World(ENDPOINTS_OF_SERVICES)
    add_pod(world, "a", nodeName=None)
    world.create("web", SERVICES, spec={"selector": SELECTOR} | HTTP)
    world.settle()
    assert not world.find(f"{ENDPOINTS}/web")
