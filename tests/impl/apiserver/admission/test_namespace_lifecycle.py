"""Objects are only created in namespaces that stay."""

from tests.impl.apiserver.client import MAPS, Client, causes

NAMESPACES = "/api/v1/namespaces"


def test_nothing_is_created_in_a_namespace_that_ends() -> None:
    client, maps = Client(), MAPS.replace("default", "a")
    assert client.send("POST", maps, {"metadata": {"name": "x"}})[0] == 404
    client.create("a", NAMESPACES)
    client.create("x", maps, data={"a": "1"})
    client.send("DELETE", f"{NAMESPACES}/a")
    code, answer = client.send("POST", maps, {"metadata": {"name": "y"}})
    assert (code, causes(answer)) == (403, {("metadata.namespace", "NamespaceTerminating")})
    assert client.patch(f"{maps}/x", {"data": {"a": "2"}})["data"] == {"a": "2"}
    assert client.send("DELETE", f"{maps}/x")[0] == 200


def test_the_first_namespaces_stay() -> None:
    client = Client()
    for name in ("default", "kube-system", "kube-public"):
        assert client.send("DELETE", f"{NAMESPACES}/{name}")[0] == 403
    assert client.send("DELETE", f"{NAMESPACES}/kube-node-lease")[0] == 200
