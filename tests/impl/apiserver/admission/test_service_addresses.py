"""Services get addresses and ports that no other service has."""

from typing import Any

from tests.impl.apiserver.client import Client, in_default

SERVICES = in_default("services")
PORTS = [{"port": 80}]


def spec(**fields: Any) -> Any:
    return {"spec": {"ports": PORTS} | fields}


def node_port(service: Any) -> int:
    return int(service["spec"]["ports"][0].get("nodePort", 0))


def test_addresses_are_unique_and_used_again() -> None:
    client = Client()
    client.create("a", SERVICES, **spec(clusterIP="10.96.0.50"))
    assert client.send("POST", SERVICES, {"metadata": {"name": "b"}} | spec(clusterIP="10.96.0.50"))[0] == 422
    assert client.send("POST", SERVICES, {"metadata": {"name": "b"}} | spec(clusterIP="10.97.0.50", type="X"))[0] == 422
    client.send("DELETE", f"{SERVICES}/a")
    assert client.create("b", SERVICES, **spec(clusterIP="10.96.0.50"))["spec"]["clusterIPs"] == ["10.96.0.50"]
    assert client.create("c", SERVICES, **spec(clusterIP="None"))["spec"]["clusterIPs"] == ["None"]


def test_a_rejected_service_keeps_no_address() -> None:
    client, taken = Client(), spec(clusterIP="10.96.0.50", type="NodePort")
    wrong = {"metadata": {"name": "a"}} | spec(clusterIP="10.96.0.50", ports=[{"port": 0}])
    assert client.send("POST", SERVICES, wrong)[0] == 422
    assert client.send("POST", f"{SERVICES}?dryRun=All", {"metadata": {"name": "a"}} | taken)[0] == 201
    client.create("a", SERVICES, **taken)


def test_ports_of_nodes_follow_the_type() -> None:
    client = Client()
    first = client.create("a", SERVICES, **spec(type="NodePort"))
    assert 30000 <= node_port(first) < 32768
    same = [{"port": 80, "nodePort": node_port(first)}]
    assert client.send("POST", SERVICES, {"metadata": {"name": "b"}} | spec(type="NodePort", ports=same))[0] == 422
    first["spec"]["type"] = "ClusterIP"
    assert node_port(client.send("PUT", f"{SERVICES}/a", first)[1]) == 0
    client.create("b", SERVICES, **spec(type="NodePort", ports=same))
