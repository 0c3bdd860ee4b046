"""Single syncs of the three controllers that publish the addresses of a Service."""

import pytest

from kubeproof.impl.controllers import DEFAULT, endpoints
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.endpoint_slice_mirroring import ENDPOINT_SLICE_MIRRORING, NAME, SKIP
from kubeproof.impl.controllers.services import LEADER, target_port
from kubeproof.impl.controllers.slices import MANAGED_BY, Group, planned
from kubeproof.impl.controllers.topology_hints import ZONE, list_hinted_zones
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from tests.impl.syncs import (
    DELETED,
    KEY,
    edit,
    holds,
    list_keys,
    make,
    make_node,
    make_pod,
    sync,
)

SLICES = endpoint_slices(DEFAULT)
PORTS = [{"port": 80, "protocol": "TCP"}]
WEB = make("Service", spec={"selector": {"app": "web"}, "clusterIP": "10.96.0.2", "ports": PORTS})
AWARE = edit(WEB, metadata={"annotations": {"service.kubernetes.io/topology-mode": "Auto"}})


def make_backend(number=1, state="ready", **spec):
    address = f"10.0.0.{number}"
    return make_pod(str(number), state, spec=spec, status={"podIP": address, "podIPs": [{"ip": address}]})


def make_zone(name, cpu="1"):
    return make_node(name, metadata={"labels": {ZONE: name}}, status={"allocatable": {"cpu": cpu}})


def create_slice(*cached, controller=SLICES):
    [created] = sync(controller, *cached).select("POST")
    return make("EndpointSlice", "slice", **created)


@pytest.mark.parametrize(
    ("distribution", "node", "state", "hints"),
    [
        (None, make_zone("node"), "ready", []),
        ("PreferClose", make_zone("node"), "ready", ["forZones"]),
        ("PreferClose", make_zone("node"), "unready", []),
        ("PreferSameNode", make_zone("node"), "ready", ["forZones", "forNodes"]),
        ("PreferSameNode", make_node(), "ready", ["forNodes"]),
    ],
)
def test_the_hints_of_a_traffic_distribution(distribution, node, state, hints):
    [endpoint] = create_slice(edit(WEB, spec={"trafficDistribution": distribution}), node, make_backend(1, state))["endpoints"]
    assert endpoint.get("hints", {}) == {name: [{"name": "node"}] for name in hints}


@pytest.mark.parametrize(
    ("other", "homes", "served"),
    [
        (make_zone("b"), "aabb", "aabb"),
        (make_zone("b"), "aaaa", "aabb"),
        (make_zone("b", "3"), "aaab", "abbb"),
        (make_zone("b"), "aaaabbb", "aaaabbb"),
        (make_zone("b"), "aab", ""),
        (make_zone("b", "0"), "aabb", ""),
        (edit(make_zone("b"), status=holds("Ready", "False")), "aabb", ""),
        (edit(make_zone("b"), metadata={"labels": {"node-role.kubernetes.io/control-plane": ""}}), "aabb", ""),
    ],
)
def test_zones_get_endpoints_by_their_processors_unless_one_would_be_overloaded(other, homes, served):
    cached = [AWARE, make_zone("a"), other, *[make_backend(number, nodeName=home) for number, home in enumerate(homes)]]
    created = create_slice(*cached)
    assert "".join(sorted(zone for endpoint in created["endpoints"] for zone in list_hinted_zones(endpoint))) == served
    assert sync(SLICES, *cached, created).writes == list_keys(SLICES, None, other, *cached, created) == []
    large = make_zone("c", "99")
    assert list_keys(SLICES, None, large, *cached, created) == ([KEY] if served else [])
    assert list_keys(SLICES, large, large, *cached, created) == []
    assert ["hints" in str(body) for body in sync(SLICES, *cached, created, large).bodies] == ([False] if served else [])


@pytest.mark.parametrize(
    ("service", "change", "release", "methods"),
    [
        (WEB, {}, DEFAULT_RELEASE, ""),
        (WEB, {"ports": []}, DEFAULT_RELEASE, "PUT"),
        (WEB, {"addressType": "IPv6"}, DEFAULT_RELEASE, "POST DELETE"),
        (WEB, {"metadata": {"ownerReferences": None}}, DEFAULT_RELEASE, "POST DELETE"),
        (WEB, {"metadata": DELETED}, DEFAULT_RELEASE, "POST"),
        (edit(WEB, metadata=DELETED), {"metadata": DELETED}, DEFAULT_RELEASE, ""),
        (edit(WEB, metadata=DELETED), {"ports": []}, DEFAULT_RELEASE, "PUT"),
        (edit(WEB, spec={"ports": []}), {"ports": []}, DEFAULT_RELEASE, ""),
        (edit(WEB, spec={"ports": []}), {"ports": []}, Release.V1_34, "PUT"),
        (edit(WEB, spec={"type": "ExternalName"}), {"ports": []}, DEFAULT_RELEASE, ""),
    ],
)
def test_a_wrong_slice_is_reused_if_it_can_be(service, change, release, methods):
    backend = make_node(), make_backend()
    done = sync(SLICES, service, *backend, edit(create_slice(WEB, *backend), **change), release=release)
    assert [text.split()[0] for text in done.writes] == methods.split()


@pytest.mark.parametrize(("publishes", "count"), [(False, 0), (True, 1)])
def test_a_pod_on_an_unknown_node_is_tried_again(publishes, count):
    done = sync(SLICES, edit(WEB, spec={"publishNotReadyAddresses": publishes}), make_backend())
    assert (len(done.bodies[0]["endpoints"]), done.has_failed) == (count, not publishes)


@pytest.mark.parametrize(
    ("old", "wanted", "plan"),
    [
        (["a", "bc"], "abcx", ([], ["bcx"], [])),
        (["a", "bc"], "abcxy", ([], ["axy"], [])),
        (["a", "bc"], "abcxyz", (["xyz"], [], [])),
        (["ab", "cd"], "acdx", ([], ["ax"], [])),
        (["a", "bc"], "bc", ([], [], ["a"])),
    ],
)
def test_endpoints_are_distributed_with_few_writes(old, wanted, plan):
    def list_endpoints(letters):
        return [{"addresses": [letter]} for letter in letters]

    slices = [{"metadata": {"labels": {}}, "endpoints": list_endpoints(letters)} for letters in old]
    made = planned(slices, [Group([], list_endpoints(wanted))], {}, 3, {})
    assert [[value["endpoints"] for value in part] for part in made] == [[*map(list_endpoints, part)] for part in plan]


@pytest.mark.parametrize(("policy", "protocol", "number"), [("Always", "TCP", 8080), ("Always", "UDP", 0), (None, "TCP", 0)])
def test_a_named_port_may_be_that_of_a_sidecar(policy, protocol, number):
    ports = [{"name": "other", "containerPort": 1}, {"name": "http", "containerPort": 8080}]
    pod = make_backend(initContainers=[{"restartPolicy": policy, "ports": ports}])
    assert target_port({"targetPort": "http", "protocol": protocol}, pod) == number


@pytest.mark.parametrize(("ready", "unready", "kept"), [(2, 1, [2, 1]), (2, 2, [2, 1]), (3, 1, [3, 0]), (4, 1, [3, 0])])
def test_endpoints_over_capacity_lose_their_unready_addresses_first(monkeypatch, ready, unready, kept):
    monkeypatch.setattr(endpoints, "MOST", 3)
    pods = [make_backend(number, state) for number, state in enumerate(["unready"] * unready + ["ready"] * ready)]
    [created] = sync(endpoints.ENDPOINTS_OF_SERVICES, WEB, *pods).bodies
    assert [len(created["subsets"][0].get(name, ())) for name in ("addresses", "notReadyAddresses")] == kept
    assert (endpoints.OVER_CAPACITY in created["metadata"]["annotations"]) == (ready + unready > 3)


@pytest.mark.parametrize(
    ("change", "methods"),
    [
        ({}, []),
        ({"metadata": {"labels": {SKIP: "true"}}}, ["DELETE"]),
        ({"metadata": {"annotations": {LEADER: ""}}}, ["DELETE"]),
        ({"metadata": {"labels": {"kubernetes.io/service-name": "web"}}}, ["PUT"]),
        ({"subsets": [{"addresses": [{"ip": "10.0.0.2"}]}]}, ["PUT"]),
    ],
)
def test_a_mirrored_slice_follows_its_endpoints(change, methods):
    original = make("Endpoints", subsets=[{"addresses": [{"ip": "10.0.0.1"}]}])
    mirror = create_slice(make("Service"), original, controller=ENDPOINT_SLICE_MIRRORING)
    done = sync(ENDPOINT_SLICE_MIRRORING, make("Service"), edit(original, **change), mirror)
    assert [text.split()[0] for text in done.writes] == methods
    assert (list_keys(ENDPOINT_SLICE_MIRRORING, mirror, None), list_keys(SLICES, mirror, None)) == ([KEY], [])


BACKEND, LEAVING = make_backend(), make_backend(state="deleted")


@pytest.mark.parametrize(
    ("old", "new", "keys"),
    [
        (BACKEND, edit(BACKEND, status={"phase": "Failed"}), []),
        (BACKEND, edit(BACKEND, metadata={"labels": {"other": "label"}}), []),
        (BACKEND, edit(BACKEND, metadata={"labels": {"app": "other"}}), [KEY]),
        (LEAVING, edit(LEAVING, metadata={"annotations": {"a": "b"}}), [KEY]),
    ],
)
def test_the_changes_of_a_pod_that_queue_its_service(old, new, keys):
    assert list_keys(SLICES, old, new, WEB) == keys


@pytest.mark.parametrize(
    ("old", "new", "keys"),
    [
        (make("Service"), make("Service", metadata={"annotations": {"a": "b"}}), []),
        (make("Service"), WEB, [KEY]),
        (None, WEB, []),
        (None, make("Endpoints", metadata={"labels": {SKIP: "true"}}), []),
        (None, make("EndpointSlice", metadata={"labels": {MANAGED_BY: NAME}}), []),
    ],
)
def test_the_changes_that_queue_the_mirroring_of_a_service(old, new, keys):
    assert list_keys(ENDPOINT_SLICE_MIRRORING, old, new) == keys


def test_a_mirrored_slice_that_somebody_has_relabelled_is_not_replaced():
    cached = make("Service"), make("Endpoints", subsets=[{"addresses": [{"ip": "10.0.0.1"}]}])
    mirror = create_slice(*cached, controller=ENDPOINT_SLICE_MIRRORING)
    memory = sync(ENDPOINT_SLICE_MIRRORING, *cached, mirror).memory
    relabelled = edit(mirror, metadata={"labels": {MANAGED_BY: "other"}})
    assert sync(ENDPOINT_SLICE_MIRRORING, *cached, relabelled, memory=memory).writes == []
