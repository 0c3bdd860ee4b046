"""Slices have the endpoints of a service, in groups of equal ports and limited size."""

from typing import Any

import pytest

from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from tests.impl.apiserver.client import in_default
from tests.impl.controllers.world import World

PODS, SERVICES, SLICES = in_default("pods"), in_default("services"), "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
SELECTOR = {"app": "web"}


def world(limit: int = 100, **service: Any) -> World:
    """A cluster with a node and a service."""
    made = World(endpoint_slices(DEFAULT._replace(max_endpoints_per_slice=limit)))
    made.create("n", "/api/v1/nodes", metadata={"labels": {"topology.kubernetes.io/zone": "z"}})
    made.create("web", SERVICES, spec={"selector": SELECTOR, "ports": [{"port": 80}]} | service)
    return made


def add_pod(world: World, name: str, ready: str = "True", **spec: Any) -> None:
    """A pod that runs."""
    container = {"name": "c", "image": "i"} | spec.pop("container", {})
    world.create(name, PODS, metadata={"labels": SELECTOR}, spec={"nodeName": "n", "containers": [container]} | spec)
    address = f"10.0.0.{len(world.get(PODS)['items'])}"
    report(world, name, phase="Running", podIP=address, podIPs=[{"ip": address}], conditions=[{"type": "Ready", "status": ready}])


def report(world: World, name: str, **status: Any) -> None:
    """The kubelet reports the status of a pod."""
    world.do("PATCH", f"{PODS}/{name}/status", {"status": status}, **{"Content-Type": "application/merge-patch+json"})


def sizes(world: World) -> list[int]:
    return sorted(len(each.get("endpoints") or ()) for each in world.get(SLICES)["items"])


@pytest.mark.parametrize(
    ("ready", "deletes", "publishes", "expected"),
    [
        ("True", False, False, (True, True, False)),
        ("False", False, False, (False, False, False)),
        ("False", False, True, (True, False, False)),
        ("True", True, False, (False, True, True)),
    ],
)
def test_conditions(ready: str, deletes: bool, publishes: bool, expected: tuple[bool, ...]) -> None:
    cluster = world(publishNotReadyAddresses=publishes)
    add_pod(cluster, "a", ready)
    if deletes:
        cluster.do("DELETE", f"{PODS}/a")
    (endpoint,) = cluster.get(SLICES)["items"][0]["endpoints"]
    assert tuple(endpoint["conditions"][name] for name in ("ready", "serving", "terminating")) == expected
    assert (endpoint["addresses"], endpoint["zone"], endpoint["nodeName"]) == (["10.0.0.1"], "z", "n")


def test_one_slice_stays_without_endpoints() -> None:
    cluster = world()
    cluster.settle()
    (empty,) = cluster.get(SLICES)["items"]
    add_pod(cluster, "a")
    report(cluster, "a", phase="Succeeded", conditions=[{"type": "Ready", "status": "False"}])
    (left,) = cluster.get(SLICES)["items"]
    assert left["metadata"]["uid"] == empty["metadata"]["uid"]
    assert not left.get("endpoints")
    assert not left.get("ports")


def test_named_ports() -> None:
    cluster = world(ports=[{"name": "http", "port": 80, "targetPort": "web"}, {"name": "admin", "port": 81}])
    for name, ports in (
        ("a", [{"name": "web", "containerPort": 8080}]),
        ("b", [{"name": "web", "containerPort": 9090}]),
        ("c", []),
    ):
        add_pod(cluster, name, container={"ports": ports})
    found = {each["endpoints"][0]["targetRef"]["name"]: each["ports"] for each in cluster.get(SLICES)["items"]}
    assert {name: {port["name"]: port["port"] for port in ports} for name, ports in found.items()} == {
        "a": {"http": 8080, "admin": 81},
        "b": {"http": 9090, "admin": 81},
        "c": {"admin": 81},
    }


def test_slices_are_filled_but_never_merged() -> None:
    cluster = world(limit=3)
    for number in range(7):
        add_pod(cluster, f"p{number}")
    assert sizes(cluster) == [1, 3, 3]
    for number in (0, 1, 3, 4):
        cluster.do("DELETE", f"{PODS}/p{number}", {"gracePeriodSeconds": 0})
    assert sizes(cluster) == [1, 1, 1]
    add_pod(cluster, "more")
    assert sizes(cluster) == [1, 1, 2]


def test_labels_and_foreign_slices() -> None:
    cluster = world()
    cluster.patch(f"{SERVICES}/web", {"metadata": {"labels": {"team": "red"}}})
    foreign = {"labels": {"kubernetes.io/service-name": "web"}}
    cluster.create("foreign", SLICES, metadata=foreign, addressType="IPv4", endpoints=[{"addresses": ["192.0.2.1"]}])
    cluster.settle()
    own = next(each for each in cluster.get(SLICES)["items"] if each["metadata"]["name"] != "foreign")
    assert own["metadata"]["labels"]["team"] == "red"
    cluster.do("DELETE", f"{SLICES}/{own['metadata']['name']}")
    assert sizes(cluster) == [0, 1], "a deleted slice comes back"


@pytest.mark.parametrize("label", ["endpointslice.kubernetes.io/managed-by", "kubernetes.io/service-name"])
def test_a_slice_with_changed_labels_is_not_replaced_even_after_its_deletion(label: str) -> None:
    cluster = world()
    add_pod(cluster, "a")
    (path,) = [f"{SLICES}/{each['metadata']['name']}" for each in cluster.get(SLICES)["items"]]
    cluster.patch(path, {"metadata": {"labels": {label: "other"}}})
    add_pod(cluster, "b")
    assert sizes(cluster) == [1]
    cluster.do("DELETE", path)
    cluster.patch(f"{SERVICES}/web", {"metadata": {"annotations": {"a": "b"}}})
    cluster.settle()
    assert sizes(cluster) == []


def find_slice(world: World) -> str:
    world.settle()
    (value,) = world.get(SLICES)["items"]
    return f"{SLICES}/{value['metadata']['name']}"


def test_a_terminating_slice_is_replaced_only_after_its_last_finalizer() -> None:
    cluster = world()
    path = find_slice(cluster)
    cluster.patch(path, {"metadata": {"finalizers": ["example.com/hold"]}})
    cluster.do("DELETE", path)
    assert find_slice(cluster) == path
    cluster.patch(path, {"metadata": {"finalizers": None}})
    assert find_slice(cluster) != path


def test_a_new_owner_of_a_slice_is_noticed_only_with_the_next_sync() -> None:
    cluster = world()
    add_pod(cluster, "a")
    path = find_slice(cluster)
    cluster.patch(path, {"metadata": {"ownerReferences": None}})
    assert find_slice(cluster) == path
    add_pod(cluster, "b")
    assert find_slice(cluster) != path


def test_a_new_process_overlooks_the_deletion_of_a_slice_that_it_has_not_written() -> None:
    cluster = world()
    add_pod(cluster, "a")
    cluster.restart()
    cluster.do("DELETE", find_slice(cluster))
    assert sizes(cluster) == []


def test_a_failed_write_is_retried_after_a_second() -> None:
    cluster = world()
    cluster.fail("POST", 1)
    cluster.pass_time(0.9)
    assert sizes(cluster) == []
    cluster.pass_time(0.2)
    assert sizes(cluster) == [0]


def test_the_placeholder_of_a_former_service_stays() -> None:
    cluster = world()
    path = find_slice(cluster)
    cluster.do("DELETE", f"{SERVICES}/web")
    cluster.create("web", SERVICES, spec={"selector": SELECTOR, "ports": [{"port": 80}]})
    assert find_slice(cluster) == path


def test_a_wrong_headless_label_alone_causes_no_update() -> None:
    cluster = world()
    add_pod(cluster, "a")
    cluster.patch(find_slice(cluster), {"metadata": {"labels": {"service.kubernetes.io/headless": ""}}})
    assert "service.kubernetes.io/headless" in cluster.get(find_slice(cluster))["metadata"]["labels"]


def add_zone(world: World, zone: str, processors: str) -> None:
    """A ready node, which is named after its zone."""
    status = {"allocatable": {"cpu": processors}, "conditions": [{"type": "Ready", "status": "True"}]}
    world.create(zone, "/api/v1/nodes", metadata={"labels": {"topology.kubernetes.io/zone": zone}}, status=status)
    world.settle()


def list_served_zones(world: World) -> str:
    endpoints = [endpoint for each in world.get(SLICES)["items"] for endpoint in each["endpoints"]]
    return "".join(sorted(zone["name"] for each in endpoints for zone in each.get("hints", {}).get("forZones", ())))


def make_zoned_world(pods: int, processors: dict[str, str]) -> World:
    made = world()
    for zone, amount in processors.items():
        add_zone(made, zone, amount)
    change = {"metadata": {"annotations": {"service.kubernetes.io/topology-mode": "Auto"}}}
    made.do("PATCH", f"{SERVICES}/web", change, **{"Content-Type": "application/merge-patch+json"})
    for number in range(pods):
        add_pod(made, f"web-{number}", nodeName="a")
    return made


@pytest.mark.parametrize(
    ("pods", "processors", "served"),
    [
        (4, {"a": "1", "b": "1"}, "aabb"),
        (4, {"a": "1", "b": "3"}, "abbb"),
        (3, {"a": "1", "b": "1"}, ""),
        (4, {"a": "1"}, ""),
        (4, {"a": "1", "b": "1", "c": "0"}, ""),
    ],
)
def test_zones_are_served_in_proportion_to_their_processors(pods: int, processors: dict[str, str], served: str) -> None:
    assert list_served_zones(make_zoned_world(pods, processors)) == served


def test_a_new_zone_gets_its_share_of_the_hints() -> None:
    cluster = make_zoned_world(6, {"a": "1", "b": "1"})
    add_zone(cluster, "c", "1")
    assert list_served_zones(cluster) == "aabbcc"
