"""Where a pod runs decides about its labels, its runtime, and how far it can be resized."""

from typing import Any

import pytest

from tests.impl.apiserver.client import Client, in_default

PODS, NODES = in_default("pods"), "/api/v1/nodes"
RUNTIMES = "/apis/node.k8s.io/v1/runtimeclasses"
ZONE = {"topology.kubernetes.io/zone": "a"}


def resources(cpu: str) -> Any:
    return {"requests": {"cpu": cpu}}


def spec(**fields: Any) -> Any:
    return {"containers": [{"name": "a", "image": "a", "resources": resources("1")}]} | fields


@pytest.fixture
def client() -> Client:
    client = Client()
    client.create("default", in_default("serviceaccounts"))
    client.create("n", NODES, metadata={"labels": ZONE | {"other": "b"}})
    client.patch(f"{NODES}/n/status", {"status": {"allocatable": {"cpu": "2"}}})
    return client


def bind(client: Client, pod: str, node: str) -> None:
    binding = {"metadata": {"name": pod}, "target": {"kind": "Node", "name": node}}
    assert client.send("POST", f"{PODS}/{pod}/binding", binding)[0] == 201


def test_a_pod_has_the_zone_of_its_node(client: Client) -> None:
    client.create("a", PODS, spec=spec(), metadata={"labels": {"topology.kubernetes.io/zone": "old", "x": "y"}})
    bind(client, "a", "n")
    assert client.get(f"{PODS}/a")["metadata"]["labels"] == ZONE | {"x": "y"}
    assert client.create("b", PODS, spec=spec(nodeName="n"))["metadata"]["labels"] == ZONE


@pytest.mark.parametrize(("node", "cpu", "code"), [("n", "2", 200), ("n", "2001m", 403), ("missing", "2", 403), (None, "3", 200)])
def test_a_pod_grows_as_far_as_its_node_allows(client: Client, node: str | None, cpu: str, code: int) -> None:
    pod = client.create("a", PODS, spec=spec())
    if node:
        bind(client, "a", node)
        pod = client.get(f"{PODS}/a")
    pod["spec"]["containers"][0]["resources"] = resources(cpu)
    assert client.send("PUT", f"{PODS}/a/resize", pod)[0] == code


def test_a_runtime_has_needs_of_its_own(client: Client) -> None:
    scheduling = {"nodeSelector": {"runtime": "x"}, "tolerations": [{"key": "x", "operator": "Exists"}]}
    client.create("r", RUNTIMES, handler="x", overhead={"podFixed": {"cpu": "1"}}, scheduling=scheduling)
    narrow = {"key": "x", "operator": "Equal", "value": "1", "effect": "NoSchedule"}
    found = client.create("a", PODS, spec=spec(runtimeClassName="r", tolerations=[narrow]))["spec"]
    assert (found["overhead"], found["nodeSelector"]) == ({"cpu": "1"}, {"runtime": "x"})
    assert [each for each in found["tolerations"] if each["key"] == "x"] == scheduling["tolerations"]


@pytest.mark.parametrize(
    "fields",
    [
        {"runtimeClassName": "missing"},
        {"runtimeClassName": "../pods"},
        {"overhead": {"cpu": "1"}},
        {"runtimeClassName": "r", "overhead": {"cpu": "2"}},
        {"runtimeClassName": "r", "nodeSelector": {"runtime": "y"}},
    ],
)
def test_a_pod_says_the_same_as_its_runtime(client: Client, fields: Any) -> None:
    overhead = {"podFixed": {"cpu": "1"}}
    client.create("r", RUNTIMES, handler="x", overhead=overhead, scheduling={"nodeSelector": {"runtime": "x"}})
    assert client.send("POST", PODS, {"metadata": {"name": "a"}, "spec": spec(**fields)})[0] == 403
