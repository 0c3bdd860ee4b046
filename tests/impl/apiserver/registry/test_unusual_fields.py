"""What kube-apiserver 1.34.3 does with fields that clients rarely set, or set inconsistently."""

import pytest

from kubeproof.impl.apiserver.registry.persistent_volume_claim import OLD_CLASS, storage_class
from kubeproof.impl.apiserver.selectors import Requirement
from kubeproof.impl.client import requests
from kubeproof.impl.client.requests import DAEMON_SETS, DEPLOYMENTS, ENDPOINTS, JOBS, NODES, PODS, SERVICES, STATEFUL_SETS
from kubeproof.impl.release import Release
from tests.impl.apiserver.test_releases import CONTAINERS, PORTS, WORKLOAD, Server, make_containers

CLAIMS, VOLUMES = requests.PERSISTENT_VOLUME_CLAIMS, requests.PERSISTENT_VOLUMES
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
JOB = {"template": {"spec": CONTAINERS | {"restartPolicy": "Never"}}}
ROLLBACK, GENERATION = "deprecated.deployment.rollback.to", "deprecated.daemonset.template.generation"
ONE_CPU = make_containers(resources={"requests": {"cpu": "1"}})


@pytest.fixture
def server():
    return Server(Release.V1_34)


def create(server, resource, metadata=None, **fields):
    server.path = resource.path("default", "web")
    return server.send(requests.create(resource.path("default"), {"metadata": {"name": "web", **(metadata or {})}, **fields}))


def list_invalid_fields(response):
    return sorted({cause["field"] for cause in response.body["details"]["causes"]}) if response.code == 422 else response.code


@pytest.mark.parametrize(
    ("change", "address"),
    [({"podIPs": [{"ip": "10.0.0.2"}]}, "10.0.0.1"), ({"podIP": "10.0.0.2"}, "10.0.0.2"), ({"podIP": None}, "10.0.0.1")],
)
def test_the_single_address_of_a_pod_wins_over_its_list(server, change, address):
    server.create(PODS, CONTAINERS)
    server.patch("/status", status={"podIP": "10.0.0.1"})
    status = server.patch("/status", status=change).body["status"]
    assert (status["podIP"], status["podIPs"]) == (address, [{"ip": address}])


def test_observed_generations_survive_an_update_and_an_eviction(server):
    server.create(PODS, CONTAINERS | {"nodeName": "a"})
    target = {"type": "DisruptionTarget", "status": "True"}
    server.patch("/status", status={"observedGeneration": 1, "conditions": [target | {"observedGeneration": 1}]})
    server.patch("/status", status={"observedGeneration": None, "conditions": [target]})
    server.send(requests.create(f"{server.path}/eviction", {"metadata": {"name": "web"}}))
    status = server.send(requests.get(server.path)).body["status"]
    [condition] = status["conditions"]
    assert (status["observedGeneration"], condition["observedGeneration"], condition["reason"]) == (1, 1, "EvictionByEvictionAPI")


def test_a_new_pod_keeps_the_class_that_it_brings_and_quotas_believe_it(server):
    server.create(requests.RESOURCE_QUOTAS, {"hard": {"pods": "0"}, "scopes": ["BestEffort"]})
    server.patch("/status", status={"hard": {"pods": "0"}, "used": {"pods": "0"}})
    assert create(server, PODS, spec=CONTAINERS, status={"qosClass": "Guaranteed"}).body["status"]["qosClass"] == "Guaranteed"


def test_an_overhead_without_a_class_is_checked_after_validation(server):
    spec = CONTAINERS | {"overhead": {"cpu": "1"}}
    assert [create(server, PODS, {"labels": {"app": label}}, spec=spec).code for label in ("-1", "web")] == [422, 403]


def test_the_resources_of_a_whole_pod_cannot_be_extended_ones(server):
    response = server.create(PODS, CONTAINERS | {"resources": {"limits": {"example.com/gpu": "1"}}})
    assert list_invalid_fields(response) == ["spec.resources.limits[example.com/gpu]"]


@pytest.mark.parametrize(("field", "expected"), [("affinity", ["spec"]), ("resources", ["spec"]), ("nodeSelector", 200)])
def test_an_empty_structure_changes_a_pod_but_an_empty_map_does_not(server, field, expected):
    server.create(PODS, CONTAINERS)
    assert list_invalid_fields(server.patch(spec={field: {}})) == expected


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        ({"containerStatuses": [{"user": {"linux": {"uid": -1}}}]}, ["status.containerStatuses[0].user.linux.uid"]),
        ({"resourceClaimStatuses": [{"name": "a", "resourceClaimName": "A"}]}, ["status.resourceClaimStatuses[0].name"]),
        ({"podIPs": [{"ip": "10.0.0.1"}, {"ip": "10.0.0.1"}]}, ["status.podIPs"]),
    ],
)
def test_an_invalid_status_of_a_pod(server, status, expected):
    server.create(PODS, CONTAINERS | {"resourceClaims": [{"name": "a", "resourceClaimName": "a"}]})
    assert list_invalid_fields(server.patch("/status", status=status)) == expected


def test_a_running_container_that_reports_no_resources_cannot_be_resized(server):
    server.create(PODS, {"containers": ONE_CPU})
    server.patch("/status", status={"containerStatuses": [{"name": "main", "state": {"running": {}}}]})
    assert list_invalid_fields(server.patch("/resize", spec={"containers": ONE_CPU})) == ["spec"]


def test_a_static_pod_gets_no_ephemeral_container(server):
    create(server, PODS, {"annotations": {"kubernetes.io/config.mirror": "a"}}, spec=CONTAINERS | {"nodeName": "a"})
    response = server.patch("/ephemeralcontainers", spec={"ephemeralContainers": make_containers("debug")})
    assert list_invalid_fields(response) == ["[]"]


def test_the_update_of_a_node_validates_its_ranges_and_keeps_its_external_id(server):
    server.create(NODES, {}, namespace="")
    assert list_invalid_fields(server.patch(spec={"podCIDR": "a", "externalID": "a"})) == ["spec.externalID", "spec.podCIDRs[0]"]


def test_a_node_loses_its_dynamic_configuration_and_its_declared_features(server):
    assert "configSource" not in server.create(NODES, {"configSource": {}}, namespace="").body["spec"]
    status = server.patch("/status", status={"config": {"error": "a"}, "declaredFeatures": ["a"]}).body["status"]
    assert status.keys().isdisjoint(("config", "declaredFeatures"))


@pytest.mark.parametrize(
    ("resource", "name", "given", "expected"),
    [
        (DAEMON_SETS, GENERATION, "+3", "3"),
        (DAEMON_SETS, GENERATION, "-1", "1"),
        (DAEMON_SETS, GENERATION, str(2**62), str(2**62)),
        (DAEMON_SETS, GENERATION, "", 400),
        (DEPLOYMENTS, ROLLBACK, "+01", "1"),
        (DEPLOYMENTS, ROLLBACK, "", None),
        (DEPLOYMENTS, ROLLBACK, "latest", 400),
        (DEPLOYMENTS, ROLLBACK, "-1", ["spec.rollback.version"]),
    ],
)
def test_an_annotation_that_stands_for_a_number(server, resource, name, given, expected):
    response = create(server, resource, {"annotations": {name: given}}, spec=WORKLOAD)
    stored = response.body["metadata"].get("annotations", {}).get(name)
    assert (stored if response.code == 201 else list_invalid_fields(response)) == expected


def test_a_collision_count_cannot_be_removed(server):
    server.create(STATEFUL_SETS, WORKLOAD)
    server.patch("/status", status={"collisionCount": 0})
    assert list_invalid_fields(server.patch("/status", status={"collisionCount": None})) == ["status.collisionCount"]


@pytest.mark.parametrize("template", [{"metadata": {"finalizers": ["example.com/hold"]}}, {"spec": {"hostname": "a"}}])
def test_a_suspended_job_keeps_most_of_its_template(server, template):
    server.create(JOBS, JOB | {"suspend": True})
    assert list_invalid_fields(server.patch(spec={"template": template})) == ["spec.template"]


def test_an_unknown_completion_mode_is_the_only_problem_of_a_job(server):
    response = server.create(JOBS, JOB | {"completionMode": "Other", "backoffLimitPerIndex": 1})
    assert list_invalid_fields(response) == ["spec.completionMode"]


@pytest.mark.parametrize(
    ("status", "expected"), [({}, 200), ({"currentVolumeAttributesClassName": "a"}, ["spec.volumeAttributesClassName"])]
)
def test_a_claim_keeps_an_attributes_class_once_its_volume_has_one(server, status, expected):
    server.create(CLAIMS, CLAIM | {"volumeAttributesClassName": "a"})
    server.patch("/status", status=status | {"phase": "Bound"})
    assert list_invalid_fields(server.patch(spec={"volumeAttributesClassName": ""})) == expected


def test_an_unbound_claim_cannot_get_an_empty_attributes_class(server):
    server.create(CLAIMS, CLAIM)
    assert list_invalid_fields(server.patch(spec={"volumeAttributesClassName": ""})) == ["spec"]


def test_a_namesake_of_a_dropped_image_volume_stays(server):
    volumes = [{"name": "a", "image": {"reference": "a"}}, {"name": "a", "emptyDir": {}}]
    assert server.create(PODS, CONTAINERS | {"volumes": volumes}).body["spec"]["volumes"][0] == volumes[1]


def test_a_data_source_stays_beside_a_reference_and_must_match_it(server):
    source = {"apiGroup": "example.com", "kind": "Backup", "name": "a"}
    response = server.create(CLAIMS, CLAIM | {"dataSource": source, "dataSourceRef": source | {"name": "b"}})
    assert list_invalid_fields(response) == ["spec"]


def test_an_empty_class_annotation_overrides_the_field():
    assert storage_class({"metadata": {"annotations": {OLD_CLASS: ""}}, "spec": {"storageClassName": "fast"}}) == ""


def test_a_flex_volume_may_be_the_second_source(server):
    spec = {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, "hostPath": {"path": "/a"}}
    assert server.create(VOLUMES, spec | {"flexVolume": {"driver": "a"}}, namespace="").code == 201


def test_the_deletion_of_a_service_deletes_its_endpoints(server):
    create(server, ENDPOINTS)
    server.create(SERVICES, PORTS)
    server.send(requests.delete_by_name(server.path))
    assert server.send(requests.get(ENDPOINTS.path("default", "web"))).code == 404


def test_a_label_is_compared_as_a_number_only_within_64_bits():
    assert [Requirement("a", ">", ("1",)).matches({"a": str(number)}) for number in (2**63 - 1, 2**63)] == [True, False]
