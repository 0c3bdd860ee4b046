"""What end_to_end, api and admission model as an exception, or exclude by a hypothesis, happens on the real kube-apiserver."""

import time

import pytest

from kubeproof.conformance.conform.real_replay.client import MERGE_PATCH
from kubeproof.conformance.conform.real_replay.control_plane import require_executables, start_control_plane
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.impl.client.requests import CONFIG_MAPS, LEASES, NAMESPACES, PODS, RESOURCE_QUOTAS, SERVICES
from kubeproof.impl.client.times import seconds
from kubeproof.impl.release import Release
from tests.impl.apiserver.test_releases import shorten_grace_period
from tests.timing import wait_until

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes")]


@pytest.fixture(scope="module")
def client():
    try:
        require_executables()
    except InvalidInput as missing:
        pytest.skip(str(missing))
    with start_control_plane(1, Limits()) as plane:
        yield plane.client


@pytest.mark.parametrize("finalizer", ["orphan", "foregroundDeletion", "example.com/cleanup"])
@pytest.mark.parametrize(
    ("options", "in_background"),
    [
        ({}, False),
        ({"propagationPolicy": "Orphan"}, False),
        ({"propagationPolicy": "Foreground"}, False),
        ({"propagationPolicy": "Background"}, True),
        ({"orphanDependents": False}, True),
    ],
)
def test_only_a_deletion_in_the_background_drops_finalizers(client, finalizer, options, in_background):
    created = client.require("POST", CONFIG_MAPS.path("default"), {"metadata": {"generateName": "a", "finalizers": [finalizer]}})
    path = CONFIG_MAPS.path("default", created["metadata"]["name"])
    client.require("DELETE", path, options)
    assert (client.find(path) is None) == (in_background and "/" not in finalizer)


@pytest.mark.parametrize("grace_s", [0, 2, 200])
def test_a_shortened_grace_period_ends_as_in_the_reference(client, grace_s):
    spec = {"nodeName": "a", "containers": [{"name": "c", "image": "i"}]}
    pod = client.require(
        "POST", PODS.path("default"), {"metadata": {"generateName": "a", "finalizers": ["a.io/b"]}, "spec": spec}
    )
    path = PODS.path("default", pod["metadata"]["name"])
    start = seconds(client.require("DELETE", path, {"gracePeriodSeconds": 300})["metadata"]["deletionTimestamp"]) - 300
    wait_until(lambda: time.time() > start + 3)
    metadata = client.require("DELETE", path, {"gracePeriodSeconds": grace_s})["metadata"]
    ends_s = seconds(metadata["deletionTimestamp"]) - start
    after_s = max(3, min(ends_s, time.time() - start))  # Only the response can tell when the server has read its clock.
    release = Release.parse(client.require("GET", "/version")["gitVersion"])
    assert (metadata["deletionGracePeriodSeconds"], ends_s) == shorten_grace_period(release, grace_s, after_s)


def test_a_lease_needs_a_version_only_in_a_put(client):
    client.require("POST", LEASES.path("default"), {"metadata": {"name": "l"}})
    change = {"metadata": {"name": "l"}, "spec": {"holderIdentity": "a"}}
    assert client.send("PUT", LEASES.path("default", "l"), change).code == 422
    assert client.send("PATCH", LEASES.path("default", "l"), change, MERGE_PATCH).code == 200


def test_a_quota_without_a_status_admits_everything(client):
    client.require("POST", NAMESPACES.everywhere, {"metadata": {"name": "limited"}})
    client.require("POST", RESOURCE_QUOTAS.path("limited"), {"metadata": {"name": "q"}, "spec": {"hard": {"configmaps": "0"}}})
    assert client.send("POST", CONFIG_MAPS.path("limited"), {"metadata": {"name": "a"}}).code == 201


def test_a_status_revives_a_pod_although_the_quota_is_used_up(client):
    pod = {"metadata": {"name": "p"}, "spec": {"containers": [{"name": "c", "image": "i"}]}}
    status = f"{PODS.path('default', 'p')}/status"
    client.require("POST", PODS.path("default"), pod)
    client.require("PATCH", status, {"status": {"phase": "Failed"}}, MERGE_PATCH)
    none = {"pods": "0"}
    client.require("POST", RESOURCE_QUOTAS.path("default"), {"metadata": {"name": "q"}, "spec": {"hard": none}})
    client.require(
        "PATCH", f"{RESOURCE_QUOTAS.path('default', 'q')}/status", {"status": {"hard": none, "used": none}}, MERGE_PATCH
    )
    wait_until(lambda: client.send("POST", f"{PODS.path('default')}?dryRun=All", pod).code == 403)
    assert client.require("PATCH", status, {"status": {"phase": "Running"}}, MERGE_PATCH)["status"]["phase"] == "Running"


def test_an_address_is_shared_after_a_client_has_deleted_its_record(client):
    def create(name):
        service = {"metadata": {"name": name}, "spec": {"clusterIP": "10.96.0.9", "ports": [{"port": 80}]}}
        return client.send("POST", SERVICES.path("default"), service).code

    assert [create("a"), create("b")] == [201, 422]
    client.require("DELETE", "/apis/networking.k8s.io/v1/ipaddresses/10.96.0.9")
    assert create("b") == 201


def test_an_object_survives_a_namespace_that_a_client_finalizes(client):
    path = NAMESPACES.path("", "forced")
    client.require("POST", NAMESPACES.everywhere, {"metadata": {"name": "forced"}})
    client.require("POST", CONFIG_MAPS.path("forced"), {"metadata": {"name": "a"}})
    client.require("PUT", f"{path}/finalize", client.require("DELETE", path) | {"spec": {"finalizers": []}})
    assert client.find(path) is None
    assert client.find(CONFIG_MAPS.path("forced", "a")) is not None
