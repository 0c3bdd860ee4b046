"""Responses to unusual requests. Each expected value is that of kube-apiserver."""

from typing import Any

import pytest

from tests.impl.apiserver.client import MAPS, MERGE, Client, in_default

POD = {"containers": [{"name": "main", "image": "app:1"}], "restartPolicy": "Never"}
JOBS = "/apis/batch/v1/namespaces/default/jobs"
METADATA = "application/json;g=meta.k8s.io;v=v1;as=PartialObjectMetadata"


def causes(response: tuple[int, Any]) -> set[str]:
    code, body = response
    assert code == 422, body
    return {each["field"] for each in body["details"]["causes"]}


@pytest.mark.parametrize(
    ("method", "path", "headers", "code", "details"),
    [
        ("PATCH", f"{MAPS}/c", {}, 415, {}),
        ("PATCH", f"{MAPS}/c?force=true", {"Content-Type": "text/plain"}, 415, {}),
        ("PATCH", "/apis/apps/v1/namespaces/default/deployments/d/scale", {}, 415, {}),
        ("POST", MAPS, {"Content-Type": "text/plain"}, 415, None),
        ("GET", f"{MAPS}/c", {"Accept": "text/plain"}, 406, {}),
        ("GET", MAPS, {"Accept": "application/*"}, 406, {}),
        ("GET", MAPS, {"Accept": METADATA}, 406, None),
        ("GET", f"{MAPS}/c", {"Accept": f"{METADATA}List"}, 406, None),
        ("PUT", MAPS, {"Accept": "text/plain"}, 405, {}),
        ("GET", "/api/v1/namespaces/default/finalize", {}, 405, {}),
        ("POST", "/api/v1", {}, 405, {}),
        ("POST", "/apis/apps", {}, 200, None),
        ("GET", f"{MAPS}?timeout=5", {}, 400, None),
        ("GET", f"{MAPS}?timeout=1m0.5s", {}, 200, None),
        ("GET", f"{MAPS}?limit=", {}, 400, None),
    ],
)
def test_routes(method: str, path: str, headers: dict[str, str], code: int, details: object) -> None:
    client = Client()
    client.create("c")
    found, body = client.send(method, path, None if method == "GET" else {}, headers)
    assert (found, body.get("details")) == (code, details)


def test_discovery_of_the_core_group_has_no_api_version() -> None:
    client = Client()
    assert [client.get(path).get("apiVersion") for path in ("/api/v1", "/apis/apps/v1")] == [None, "v1"]
    assert client.send("HEAD", "/readyz/etcd")[0] == 200


@pytest.mark.parametrize(("selector", "code"), [({}, 429), ({"matchLabels": {}}, 429), (None, 201)])
def test_a_budget_with_an_empty_selector_covers_all_pods(selector: object, code: int) -> None:
    client, pod = Client(), f"{in_default('pods')}/a"
    client.create("default", in_default("serviceaccounts"))
    client.create("a", in_default("pods"), spec=POD)
    client.patch(f"{pod}/status", {"status": {"phase": "Running"}})
    client.create(
        "all", "/apis/policy/v1/namespaces/default/poddisruptionbudgets", spec={"selector": selector, "minAvailable": 1}
    )
    assert client.send("POST", f"{pod}/eviction", {"metadata": {"name": "a"}})[0] == code


@pytest.mark.parametrize("phase", ["Pending", "Running"])
def test_a_pod_that_becomes_ready_during_its_eviction_does_not_bypass_its_budget(phase: str) -> None:
    """eviction.go, setPreconditionsResourceVersion."""
    client, pod = Client(), f"{in_default('pods')}/a"
    client.create("default", in_default("serviceaccounts"))
    client.create("a", in_default("pods"), spec=POD)
    client.patch(f"{pod}/status", {"status": {"phase": phase}})
    spec = {"selector": {}, "minAvailable": 1, "unhealthyPodEvictionPolicy": "AlwaysAllow"}
    client.create("all", "/apis/policy/v1/namespaces/default/poddisruptionbudgets", spec=spec)
    access = client.server.access_store

    def become_ready(request: Any) -> Any:
        response = access(request)
        if "/pods/" in str(request):
            client.server.access_store = access
            client.patch(f"{pod}/status", {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}})
        return response

    client.server.access_store = become_ready
    assert client.send("POST", f"{pod}/eviction", {"metadata": {"name": "a"}})[0] == 429
    assert "deletionTimestamp" not in client.get(pod)["metadata"]


def test_names() -> None:
    client, services, spec = Client(), in_default("services"), {"ports": [{"port": 80}]}
    assert causes(client.send("POST", services, {"spec": spec})) == {"spec.clusterIPs"}
    assert causes(client.send("POST", services, {"spec": {"clusterIP": "None"}})) == {"metadata.name"}
    long = {"generateName": "x" * 70 + "-"}
    assert causes(client.send("POST", services, {"metadata": long, "spec": spec})) == {"metadata.generateName"}
    assert client.send("POST", MAPS, {"metadata": long})[0] == 201
    metadata = client.send("POST", "/api/v1/namespaces", {"metadata": {"generateName": "test-"}})[1]["metadata"]
    assert metadata["labels"] == {"kubernetes.io/metadata.name": metadata["name"]}
    job = {"metadata": {"name": "x" * 64}, "spec": {"template": {"spec": POD}}}
    assert causes(client.send("POST", JOBS, job)) == {"spec.template.labels"}


def test_generated_labels_of_a_job_are_validated_in_updates() -> None:
    client = Client()
    client.create("j", JOBS, spec={"template": {"spec": POD}, "suspend": True})
    change = {"spec": {"template": {"metadata": {"labels": {"job-name": None}}}}}
    assert causes(client.send("PATCH", f"{JOBS}/j", change, MERGE)) == {"spec.template.metadata.labels[job-name]"}


def test_unchanged_endpoints_are_not_validated_again() -> None:
    client, slices = Client(), "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
    client.create("s", slices, addressType="IPv4", endpoints=[{"addresses": ["192.0.2.1"]}])
    assert causes(client.send("PATCH", f"{slices}/s", {"addressType": "IPv6"}, MERGE)) == {"addressType"}


@pytest.mark.parametrize(("strategy", "rolling"), [({}, {"partition": 0}), ({"type": "RollingUpdate"}, None)])
def test_rolling_update_is_a_default_only_with_its_type(strategy: object, rolling: object) -> None:
    template = {"metadata": {"labels": {"a": "b"}}, "spec": POD | {"restartPolicy": "Always"}}
    spec = {"selector": {"matchLabels": {"a": "b"}}, "template": template, "updateStrategy": strategy}
    created = Client().create("s", "/apis/apps/v1/namespaces/default/statefulsets", spec=spec)
    assert created["spec"]["updateStrategy"].get("rollingUpdate") == rolling
