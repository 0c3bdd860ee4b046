"""Pods get an account, a token, a priority and tolerations."""

from typing import Any

import pytest

from tests.impl.apiserver.client import Client, in_default

ACCOUNTS, PODS = in_default("serviceaccounts"), in_default("pods")
CLASSES = "/apis/scheduling.k8s.io/v1/priorityclasses"
CONTAINER = {"name": "a", "image": "a"}
MOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
MIRROR = {"annotations": {"kubernetes.io/config.mirror": "a"}}
SECRET_ENVIRONMENT = {"env": [{"name": "X", "valueFrom": {"secretKeyRef": {"name": "s", "key": "k"}}}]}


@pytest.fixture
def client() -> Client:
    client = Client()
    client.create("default", ACCOUNTS)
    return client


def pod(client: Client, metadata: Any = None, **spec: Any) -> tuple[int, Any]:
    spec = {"containers": [CONTAINER]} | spec
    return client.send("POST", PODS, {"metadata": {"name": "p"} | (metadata or {}), "spec": spec})


def test_a_pod_runs_as_an_account(client: Client) -> None:
    client.create("other", ACCOUNTS, automountServiceAccountToken=False, imagePullSecrets=[{"name": "s"}])
    assert pod(client, serviceAccountName="missing")[0] == 403
    first = pod(client)[1]["spec"]
    assert first["serviceAccountName"] == "default"
    assert [mount["mountPath"] for mount in first["containers"][0]["volumeMounts"]] == [MOUNT]
    second = pod(client, {"name": "q"}, serviceAccountName="other")[1]["spec"]
    assert ("volumes" in second, second["imagePullSecrets"]) == (False, [{"name": "s"}])


def test_a_container_may_mount_something_else(client: Client) -> None:
    own = CONTAINER | {"volumeMounts": [{"name": "v", "mountPath": MOUNT}]}
    spec = pod(client, containers=[own], volumes=[{"name": "v", "emptyDir": {}}])[1]["spec"]
    assert [each["name"] for each in spec["volumes"]] == ["v"]


@pytest.mark.parametrize(
    ("spec", "code"),
    [({}, 201), ({"serviceAccountName": "default"}, 403), ({"containers": [CONTAINER | SECRET_ENVIRONMENT]}, 403)],
)
def test_mirror_pods_use_nothing_that_is_stored(client: Client, spec: Any, code: int) -> None:
    client.create("n", "/api/v1/nodes")
    assert pod(client, MIRROR, nodeName="n", **spec)[0] == code


def test_an_account_may_list_the_secrets_of_its_pods(client: Client) -> None:
    change = {"metadata": {"annotations": {"kubernetes.io/enforce-mountable-secrets": "true"}}}
    client.patch(f"{ACCOUNTS}/default", change)
    assert pod(client, containers=[CONTAINER | SECRET_ENVIRONMENT])[0] == 403
    client.patch(f"{ACCOUNTS}/default", {"secrets": [{"name": "s"}]})
    assert pod(client, containers=[CONTAINER | SECRET_ENVIRONMENT])[0] == 201


def test_the_class_of_a_pod_has_its_priority(client: Client) -> None:
    client.create("high", CLASSES, value=10)
    assert pod(client, priorityClassName="missing")[0] == 403
    assert pod(client, priorityClassName="high", priority=9)[0] == 403
    assert pod(client, priorityClassName="high")[1]["spec"]["priority"] == 10
    assert pod(client, {"name": "q"})[1]["spec"]["priority"] == 0
    client.create("usual", CLASSES, value=5, globalDefault=True)
    found = pod(client, {"name": "r"})[1]["spec"]
    assert (found["priorityClassName"], found["priority"]) == ("usual", 5)
    assert client.send("POST", CLASSES, {"metadata": {"name": "second"}, "value": 1, "globalDefault": True})[0] == 403


def test_a_pod_stays_for_five_minutes_on_a_lost_node(client: Client) -> None:
    own = {"key": "node.kubernetes.io/not-ready", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 1}
    found = pod(client, tolerations=[own])[1]["spec"]["tolerations"]
    assert {each["key"]: each["tolerationSeconds"] for each in found} == {
        "node.kubernetes.io/not-ready": 1,
        "node.kubernetes.io/unreachable": 300,
    }
