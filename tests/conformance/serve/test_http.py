"""What clients may send over HTTPS, and what they get."""

import json
from collections.abc import Iterator
from http.client import HTTPSConnection

import pytest

from kubeproof.conformance.serve.http import BODY_MAX
from tests.conformance.serve.server import Server, served

pytest.importorskip("uvicorn")
pytest.importorskip("cryptography")

MAPS = "/api/v1/namespaces/default/configmaps"


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    with served(tmp_path_factory.mktemp("server"), "--api-only") as running:
        yield running


@pytest.fixture
def client(server: Server) -> Iterator[HTTPSConnection]:
    with server.client() as connection:
        yield connection


@pytest.mark.parametrize("credentials", ["", "Bearer ", "Bearer x", "Basic YTpi"])
def test_others_are_rejected(client: HTTPSConnection, credentials: str) -> None:
    client.request("GET", "/api", headers={"Authorization": credentials})
    assert client.getresponse().status == 401


@pytest.mark.parametrize("scheme", ["Bearer", "bearer", "BEARER"])
def test_the_scheme_of_the_token_has_any_case(server: Server, client: HTTPSConnection, scheme: str) -> None:
    client.request("GET", "/api", headers={"Authorization": server.headers["Authorization"].replace("Bearer", scheme, 1)})
    assert client.getresponse().status == 200


@pytest.mark.parametrize(
    ("body", "media_type", "code", "reason"),
    [
        (b"{", "application/json", 400, "BadRequest"),
        (b"\xff\xfe", "application/json", 400, "BadRequest"),
        (b"[" * 100_000, "application/json", 400, "BadRequest"),
        (b'{"metadata": {"name": "a"}, "data": {"a": 1}}', "application/json", 400, "BadRequest"),
        (b'{"metadata": {"name": "a/b"}}', "application/json", 422, "Invalid"),
        (b"metadata: {name: a}\ndata: {a: yes}", "application/yaml", 400, "BadRequest"),
        (b"a: [", "application/yaml", 400, "BadRequest"),
        (b"{}", "text/plain", 415, "UnsupportedMediaType"),
        (b" " * (BODY_MAX + 1), "application/json", 413, "RequestEntityTooLarge"),
    ],
)
def test_bad_bodies(server: Server, client: HTTPSConnection, body: bytes, media_type: str, code: int, reason: str) -> None:
    """The answer is a Status, nothing is stored, and the connection goes on."""
    before = server.send(client, "GET", MAPS)
    status, answer = server.send(client, "POST", MAPS, body, media_type)
    assert (status, answer["kind"], answer["code"], answer["reason"]) == (code, "Status", code, reason)
    assert answer["message"]
    assert "\n" not in answer["message"]
    assert server.send(client, "GET", MAPS) == before


def test_yaml(server: Server, client: HTTPSConnection) -> None:
    body = b"metadata:\n  name: yaml\ndata:\n  time: 12:30\n"
    code, answer = server.send(client, "POST", MAPS, body, "application/yaml")
    assert (code, answer["data"]) == (201, {"time": "12:30"})
    client.request("GET", f"{MAPS}/yaml", headers=server.headers | {"Accept": "application/yaml"})
    response = client.getresponse()
    assert response.getheader("Content-Type") == "application/yaml"
    assert b"\ndata:\n  time: '12:30'\n" in response.read()


def test_a_response_and_its_watch_event_have_the_same_managed_fields(server: Server, client: HTTPSConnection) -> None:
    """Go compares managedFields as bytes."""
    client.request("POST", MAPS, b'{"metadata": {"name": "order"}, "data": {"b": "", "a": ""}}', server.headers)
    written = json.load(client.getresponse())["metadata"]["managedFields"]
    client.request("GET", f"{MAPS}?watch=1&fieldSelector=metadata.name=order&timeoutSeconds=1", headers=server.headers)
    assert json.dumps(written, separators=(",", ":")).encode() in client.getresponse().read()
