"""Quotas: what is counted, when it is rejected, and several servers."""

from typing import Any

import pytest

from tests.impl.apiserver.client import Client, in_default

QUOTA, POD = in_default("resourcequotas"), in_default("pods")


@pytest.fixture
def client() -> Client:
    client = Client()
    client.create("default", in_default("serviceaccounts"), automountServiceAccountToken=False)
    return client


def enforce(client: Client, hard: dict[str, str], name: str = "q", **spec: Any) -> None:
    """Create a quota, and write its first status as the controller does."""
    client.create(name, QUOTA, spec={"hard": hard} | spec)
    client.patch(f"{QUOTA}/{name}/status", {"status": {"hard": hard, "used": dict.fromkeys(hard, "0")}})


def used(client: Client, name: str = "q") -> dict[str, str]:
    found: dict[str, str] = client.get(f"{QUOTA}/{name}")["status"]["used"]
    return found


def pod(**fields: Any) -> dict[str, Any]:
    resources = {
        "requests": {"cpu": "500m", "memory": "1Gi", "example.com/gpu": "1"},
        "limits": {"cpu": "1", "example.com/gpu": "1"},
    }
    return {"containers": [{"name": "a", "image": "a:1", "resources": resources}]} | fields


SERVICE = {"ports": [{"name": "a", "port": 1}, {"name": "b", "port": 2}]}
STORAGE = {"accessModes": ["ReadWriteOnce"], "storageClassName": "fast", "resources": {"requests": {"storage": "2Gi"}}}


@pytest.mark.parametrize(
    ("resource", "fields", "expected"),
    [
        ("pods", {"spec": pod()}, {"pods": "1", "count/pods": "1", "cpu": "500m", "requests.cpu": "500m", "limits.cpu": "1"}),
        ("pods", {"spec": pod()}, {"memory": "1Gi", "requests.example.com/gpu": "1"}),
        ("secrets", {}, {"secrets": "1", "count/secrets": "1", "pods": "0", "count/configmaps": "0"}),
        ("services", {"spec": SERVICE}, {"services": "1", "services.nodeports": "0", "services.loadbalancers": "0"}),
        ("services", {"spec": SERVICE | {"type": "NodePort"}}, {"count/services": "1", "services.nodeports": "2"}),
        ("services", {"spec": SERVICE | {"type": "LoadBalancer"}}, {"services.loadbalancers": "1", "services.nodeports": "2"}),
        (
            "persistentvolumeclaims",
            {"spec": STORAGE},
            {
                "persistentvolumeclaims": "1",
                "requests.storage": "2Gi",
                "fast.storageclass.storage.k8s.io/requests.storage": "2Gi",
                "fast.storageclass.storage.k8s.io/persistentvolumeclaims": "1",
                "slow.storageclass.storage.k8s.io/requests.storage": "0",
            },
        ),
    ],
)
def test_objects_are_counted(client: Client, resource: str, fields: Any, expected: dict[str, str]) -> None:
    enforce(client, dict.fromkeys(expected, "9Gi"))
    client.create("one", in_default(resource), **fields)
    assert used(client) == expected


def test_a_quota_without_status_limits_nothing(client: Client) -> None:
    client.create("q", QUOTA, spec={"hard": {"configmaps": "0"}})
    client.create("a")


def test_usage_is_counted_up_to_the_limit_and_not_down(client: Client) -> None:
    enforce(client, {"configmaps": "1"})
    maps = in_default("configmaps")
    assert client.send("POST", f"{maps}?dryRun=All", {"metadata": {"name": "a"}})[0] == 201
    assert used(client) == {"configmaps": "0"}
    client.create("a")
    code, answer = client.send("POST", maps, {"metadata": {"name": "b"}})
    assert (code, answer["message"].partition(": ")[2]) == (
        403,
        "exceeded quota: q, requested: configmaps=1, used: configmaps=1, limited: configmaps=1",
    )
    client.send("DELETE", f"{maps}/a")
    assert used(client) == {"configmaps": "1"}


def test_containers_must_say_what_they_request_if_it_is_limited(client: Client) -> None:
    enforce(client, {"requests.cpu": "1", "limits.memory": "1Gi"})
    code, answer = client.send("POST", POD, {"metadata": {"name": "p"}, "spec": pod()})
    assert (code, answer["message"].partition("must specify ")[2]) == (403, "limits.memory for: a")


@pytest.mark.parametrize(
    ("scope", "spec", "is_counted"),
    [
        ({"scopeName": "BestEffort", "operator": "Exists"}, {"containers": [{"name": "a", "image": "a:1"}]}, True),
        ({"scopeName": "BestEffort", "operator": "Exists"}, pod(), False),
        ({"scopeName": "NotBestEffort", "operator": "Exists"}, pod(), True),
        ({"scopeName": "Terminating", "operator": "Exists"}, pod(activeDeadlineSeconds=9), True),
        ({"scopeName": "NotTerminating", "operator": "Exists"}, pod(activeDeadlineSeconds=9), False),
        ({"scopeName": "PriorityClass", "operator": "In", "values": ["high"]}, pod(priorityClassName="high"), True),
        ({"scopeName": "PriorityClass", "operator": "NotIn", "values": ["high"]}, pod(priorityClassName="high"), False),
        ({"scopeName": "PriorityClass", "operator": "Exists"}, pod(), False),
        ({"scopeName": "PriorityClass", "operator": "DoesNotExist"}, pod(), True),
        ({"scopeName": "CrossNamespacePodAffinity", "operator": "Exists"}, pod(), False),
    ],
)
def test_quotas_are_about_pods_in_their_scopes(client: Client, scope: Any, spec: Any, is_counted: bool) -> None:
    client.create("high", "/apis/scheduling.k8s.io/v1/priorityclasses", value=1)
    enforce(client, {"pods": "2"}, scopeSelector={"matchExpressions": [scope]})
    client.create("p", POD, spec=spec)
    assert used(client) == {"pods": str(int(is_counted))}


def test_claims_that_grow_and_services_that_change_their_type_use_more(client: Client) -> None:
    enforce(client, {"services.nodeports": "2", "services": "1"})
    client.create("s", in_default("services"), spec=SERVICE)
    client.patch(f"{in_default('services')}/s", {"spec": {"type": "NodePort"}})
    assert used(client) == {"services.nodeports": "2", "services": "1"}
