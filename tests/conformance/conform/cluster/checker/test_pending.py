"""At rest, pending pods and quotas are compared with the reference. A recording that stops early is the planted omission."""

from copy import deepcopy
from functools import cache

import pytest

from kubeproof.conformance.run.results.decision import decide
from kubeproof.impl.client.requests import NODES, PODS, RESOURCE_QUOTAS, SERVICES, Resource, create, delete_by_name, merge
from tests.conformance.conform.cluster.checker.recording import Recording, check_lines, list_objects, start_cluster

DEVICE = {"example.com/device": "1"}
CLASSES = Resource("/apis/scheduling.k8s.io/v1", "priorityclasses")
STORAGE_CLASSES = Resource("/apis/storage.k8s.io/v1", "storageclasses")
VOLUMES = Resource("/api/v1", "persistentvolumes")
CLAIMS = Resource("/api/v1", "persistentvolumeclaims")


def create_pod(name, image="app", limits=None, **spec):
    containers = [{"name": "app", "image": image, "resources": {"limits": limits}}]
    spec = {"containers": containers, "terminationGracePeriodSeconds": 3600, **spec}
    return create(PODS.path("default"), {"metadata": {"name": name}, "spec": spec})


@cache
def record():
    """Return the lines of one test, and where the step starts that each name stands for."""
    recording = Recording(start_cluster())
    storage = {"accessModes": ["ReadWriteOnce"], "storageClassName": "local"}
    late = {"provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"}
    volume = storage | {"capacity": {"storage": "1Gi"}, "hostPath": {"path": "/data"}}
    claim = storage | {"resources": {"requests": {"storage": "1Gi"}}}
    quota = {"hard": {"pods": "9"}, "scopes": ["BestEffort"]}
    recording.step(
        merge(f"{NODES.path('', 'node-1')}/status", {"status": {"capacity": DEVICE, "allocatable": DEVICE}}),
        create(CLASSES.path(""), {"metadata": {"name": "high"}, "value": 1}),
        create(STORAGE_CLASSES.path(""), {"metadata": {"name": "local"}, **late}),
        create(VOLUMES.path(""), {"metadata": {"name": "disk"}, "spec": volume}),
        create(CLAIMS.path("default"), {"metadata": {"name": "data"}, "spec": claim}),
        create_pod("low", "stays", DEVICE),
        create_pod("idle"),
    )
    steps = {
        "pods preemption": create_pod("urgent", limits=DEVICE, priorityClassName="high"),
        "pods binding": create_pod("user", volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]),
        "quota": create(RESOURCE_QUOTAS.path("default"), {"metadata": {"name": "team"}, "spec": quota}),
        "resourcequotas status.used.pods": delete_by_name(PODS.path("default", "idle"), gracePeriodSeconds=0),
    }
    starts = {}
    for name, request in steps.items():
        starts[name] = len(recording.lines)
        recording.step(request)
    return recording.lines, starts


def list_codes(lines):
    return {(finding.property, finding.code) for finding in decide(check_lines(lines)).violations}


def test_the_reference_leaves_nothing_undone():
    assert list_codes(record()[0]) == set()


@pytest.mark.parametrize("code", ["pods preemption", "pods binding", "resourcequotas status.used.pods"])
def test_a_reaction_that_no_rule_demands_is_missed(code):
    lines, starts = record()
    request = next(index for index in range(starts[code], len(lines)) if lines[index][0] == "request")
    rest = next(line for line in lines[request:] if line[0] == "rest")
    assert list_codes([*lines[: request + 1], rest]) == {("writes_are_explained", code)}


def test_a_scheduler_need_not_nominate_a_node_while_its_victim_ends():
    lines = deepcopy(record()[0])
    pods = [value for value in list_objects(lines) if value["metadata"]["name"] == "urgent"]
    assert any([pod["status"].pop("nominatedNodeName", None) for pod in pods])  # noqa: C419
    assert list_codes(lines) == set()


def test_a_pod_that_waits_for_a_port_may_overlook_later_room_for_a_preemption():
    def create_user(name, cpu, ports, **spec):
        containers = [{"name": "app", "image": "app", "resources": {"requests": {"cpu": cpu}}, "ports": ports}]
        return create_pod(name, containers=containers, nodeSelector={"kubernetes.io/hostname": "node-1"}, **spec)

    ports = [{"containerPort": 80, "hostPort": 80}]
    recording = Recording(start_cluster())
    recording.step(create(CLASSES.path(""), {"metadata": {"name": "high"}, "value": 1}), create_user("low", "1", ports))
    recording.step(create_user("large", "3", [], priorityClassName="high"))
    recording.step(create_user("urgent", "2", ports, priorityClassName="high"))
    recording.step(delete_by_name(PODS.path("default", "large"), gracePeriodSeconds=0))
    assert not any(value.get("status", {}).get("nominatedNodeName") for value in list_objects(recording.lines))
    assert list_codes(recording.lines) == set()


def test_endpoints_with_a_named_port_have_each_ready_pod_that_has_it():
    container = {"name": "app", "image": "app", "ports": [{"name": "http", "containerPort": 80}]}
    pod = {"metadata": {"name": "web", "labels": {"app": "web"}}, "spec": {"containers": [container]}}
    service = {"metadata": {"name": "web"}, "spec": {"selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": "http"}]}}
    lines = Recording(start_cluster()).step(create(PODS.path("default"), pod), create(SERVICES.path("default"), service)).lines
    assert list_codes(lines) == set()
    for value in list_objects(lines):
        if value["metadata"]["name"] == "web":
            value.pop("subsets", None)
    assert list_codes(lines) == {("writes_are_explained", "endpoints addresses")}
