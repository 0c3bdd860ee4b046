"""Addresses, methods and namespaces."""

import pytest

from tests.impl.apiserver.client import MAPS, Client, names

NAMESPACES = "/api/v1/namespaces"


@pytest.fixture
def client() -> Client:
    return Client()


@pytest.mark.parametrize(
    ("method", "path", "code"),
    [
        ("GET", "/api/v1/gadgets", 404),
        ("GET", "/api/v2", 404),
        ("GET", "/apis/apps/v9/deployments", 404),
        ("GET", f"{MAPS}/a/b/c", 404),
        ("GET", "/api/v1/configmaps/a", 404),
        ("GET", f"{NAMESPACES}/default/namespaces", 404),
        ("POST", f"{MAPS}/a", 405),
        ("POST", "/api/v1/configmaps", 405),
        ("DELETE", "/api/v1/configmaps", 405),
        ("DELETE", NAMESPACES, 405),
        ("DELETE", f"{NAMESPACES}/default/status", 405),
        ("PUT", MAPS, 405),
    ],
)
def test_addresses_and_methods_that_there_are_not(client: Client, method: str, path: str, code: int) -> None:
    answered, status = client.send(method, path, {} if method in ("POST", "PUT") else None)
    assert (answered, status["code"], status["details"]) == (code, code, {})


@pytest.mark.parametrize("path", ["/", "/nowhere", "/apis/example.com", "/apis/example.com/v1/things"])
def test_other_paths_have_a_page_for_people(client: Client, path: str) -> None:
    assert client.send("GET", path) == (404, "404 page not found\n")


@pytest.mark.parametrize("body", ["", "{", "[]", "1", '"a"', "{}{}", "\ud800".encode("utf-8", "surrogatepass").decode("latin-1")])
def test_bodies_that_are_no_objects_are_rejected(client: Client, body: str) -> None:
    for method, path in (("POST", MAPS), ("PUT", f"{MAPS}/a"), ("POST", NAMESPACES)):
        assert client.send(method, path, body)[0] == 400


def test_a_deleted_namespace_ends_when_its_finalizers_are_gone(client: Client) -> None:
    client.create("a", NAMESPACES)
    path = f"{NAMESPACES}/a"
    client.create("c", f"{path}/configmaps")
    client.patch(path, {"metadata": {"finalizers": ["example.com/a"]}})
    assert client.send("DELETE", path)[1]["status"]["phase"] == "Terminating"
    assert client.send("POST", f"{path}/configmaps", {"metadata": {"name": "d"}})[0] == 403
    assert client.send("PUT", f"{path}/finalize", {"metadata": {"name": "a", "finalizers": ["example.com/a"]}})[0] == 200
    assert client.get(path)["spec"] == {}
    client.patch(path, {"metadata": {"finalizers": None}})
    assert "a" not in names(client.get(NAMESPACES))
    assert client.send("POST", f"{path}/configmaps", {"metadata": {"name": "d"}})[0] == 404


def test_a_restart_keeps_the_objects(client: Client) -> None:
    client.create("a")
    before = client.get(MAPS)
    client.server.restart()
    assert client.get(MAPS) == before
    assert "default" in names(client.get(NAMESPACES))
