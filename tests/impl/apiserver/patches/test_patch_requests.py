"""PATCH requests: formats, field validation, and what is checked after a patch."""

import pytest

from tests.impl.apiserver.client import MAPS, Client

JSON, MERGE, STRATEGIC = [f"application/{name}-patch+json" for name in ("json", "merge", "strategic-merge")]


@pytest.fixture(scope="module")
def client():
    client = Client()
    client.create("a", data={"a": "1"})
    return client


def send(client, media_type, patch, query=""):
    return client.send("PATCH", f"{MAPS}/a?dryRun=All{query}", patch, {"Content-Type": media_type})


@pytest.mark.parametrize(
    ("media_type", "patch"),
    [
        (JSON, [{"op": "add", "path": "/data/b", "value": "2"}]),
        (MERGE, {"data": {"b": "2"}}),
        (STRATEGIC, {"data": {"b": "2"}}),
        (f"{STRATEGIC}; charset=utf-8", {"data": {"b": "2"}}),
    ],
)
def test_formats(client, media_type, patch):
    code, value = send(client, media_type, patch)
    assert (code, value["data"]) == (200, {"a": "1", "b": "2"})


@pytest.mark.parametrize(
    ("media_type", "patch", "code"),
    [
        (MERGE, {"kind": None}, 200),
        (MERGE, {"kind": "Pod"}, 422),
        (MERGE, {"apiVersion": None}, 400),
        (STRATEGIC, {"kind": "Pod", "apiVersion": "v2"}, 200),
        (STRATEGIC, {"kind": 5}, 422),
    ],
)
def test_kinds_in_patches(client, media_type, patch, code):
    answer = send(client, media_type, patch)
    assert answer[0] == code
    assert code != 200 or answer[1]["kind"] == "ConfigMap"


@pytest.mark.parametrize("media_type", ["application/json", "application/yaml", "text/plain", "application/apply-patch+cbor"])
def test_other_formats_are_rejected(client, media_type):
    assert send(client, media_type, {})[0] == 415


def test_the_last_of_duplicate_fields_counts(client):
    patch = '{"metadata": {"labels": {"a": "1"}, "labels": {"b": "2"}}, "data": {"b": "1", "b": "2"}}'
    for media_type in (MERGE, STRATEGIC):
        code, value = send(client, media_type, patch)
        assert (code, value["data"], value["metadata"]["labels"]) == (200, {"a": "1", "b": "2"}, {"b": "2"})


@pytest.mark.parametrize(
    ("media_type", "patch", "warnings"),
    [
        (MERGE, '{"data": {"b": "1", "b": "2"}}', ['duplicate field "data.b"']),
        (STRATEGIC, '{"strange": 1}', ['unknown field "strange"']),
        (JSON, '[{"op": "test", "path": "/data/a", "value": "1", "why": 1}]', ['json patch unknown field "[0].why"']),
    ],
)
def test_unknown_and_duplicate_fields(client, media_type, patch, warnings):
    assert send(client, media_type, patch, "&fieldValidation=Ignore")[0] == 200
    assert send(client, media_type, patch)[0] == 200
    assert client.warnings == warnings
    code, status = send(client, media_type, patch, "&fieldValidation=Strict")
    assert (code, [cause["field"] for cause in status["details"]["causes"]]) == (422, ["patch"])


@pytest.mark.parametrize(
    ("patch", "code"),
    [
        ({"metadata": {"name": "b"}}, 400),
        ({"metadata": {"namespace": "other"}}, 400),
        ({"metadata": {"namespace": None}}, 200),
        ({"metadata": {"uid": "other"}}, 422),
        ({"metadata": {"resourceVersion": "1"}}, 409),
        ({"metadata": {"resourceVersion": None}}, 200),
        ({"kind": "Secret"}, 422),
        ({"data": {"a": 1}}, 422),
        ({"data": []}, 422),
        ("{", 400),
    ],
)
def test_the_patched_object_is_checked(client, patch, code):
    assert send(client, MERGE, patch)[0] == code


def test_wrong_types_in_operations(client):
    patch = [{"op": "test", "path": 1}]
    assert send(client, JSON, patch)[0] == 400
    assert send(client, JSON, patch, "&fieldValidation=Ignore")[0] == 422
