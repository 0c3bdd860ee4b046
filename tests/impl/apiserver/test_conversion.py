"""Conversion webhooks. The expected values are those of kube-apiserver with the same webhook."""

import msgspec
import pytest

from kubeproof.impl.apiserver.webhook_calls import Result
from tests.impl.apiserver.admission.hooks import Hooked, convert, timer, timers
from tests.impl.apiserver.client import NOW, events, names

DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
V1, V2 = "/apis/example.com/v1/timers", "/apis/example.com/v2/timers"


@pytest.fixture
def client():
    client = Hooked(convert=convert)
    assert client.send("POST", DEFINITIONS, timers({"url": "https://localhost/convert"}))[0] == 201
    client.send("POST", V1, timer("v1", "a", s=1))
    return client


def test_only_other_versions_need_the_webhook(client):
    client.patch(f"{V1}/a", {"spec": {"s": 2}})
    assert not client.calls
    assert client.send("POST", V2, timer("v2", "b", ms=3000))[1]["spec"] == {"ms": 3000}
    assert client.patch(f"{V2}/a", {"metadata": {"labels": {"a": "b"}}})["spec"] == {"ms": 2000}
    assert [each["spec"] for each in client.get(V1)["items"]] == [{"s": 2}, {"s": 3}]
    assert names(client.get(f"{V2}?fieldSelector=spec.ms=3000")) == ["b"]


def test_a_watch_selects_converted_objects_and_keeps_their_order(client):
    watch = client.watch(f"{V2}?watch=1&fieldSelector=spec.ms=1000")
    for seconds in (2, 1):
        client.patch(f"{V1}/a", {"spec": {"s": seconds}})
    assert (events(watch), watch.is_behind) == ([("ADDED", "a")], True)
    client.run(watch.catch_up())
    assert (events(watch), watch.is_behind) == ([("DELETED", "a"), ("ADDED", "a")], False)
    client.responses["convert"] = Result("failed", "connection refused")
    client.send("DELETE", f"{V1}/a")
    client.run(watch.catch_up())
    assert ([each.type for each in watch.take(NOW)], watch.has_ended) == (["ERROR"], True)


def changing(**fields):
    def changed(request):
        response = convert(request)
        first = response["convertedObjects"][0]
        first |= fields | {"metadata": first["metadata"] | fields.get("metadata", {})}
        return response

    return changed


def test_of_metadata_only_labels_and_annotations_are_converted(client):
    client.responses["convert"] = changing(metadata={"labels": {"a": "b"}, "finalizers": ["a.b/c"]}, unknown=1)
    found = client.get(f"{V2}/a")
    assert (found["metadata"]["labels"], "finalizers" in found["metadata"], "unknown" in found) == ({"a": "b"}, False, False)


def test_converted_numbers_can_be_sent(client):
    client.responses["convert"] = changing(spec={"ms": 1.5})
    assert msgspec.json.encode(client.get(f"{V2}/a")["spec"]) == b'{"ms":1.5}'


@pytest.mark.parametrize(
    "response",
    [
        {"result": {"status": "Failure"}},
        {"result": {"status": "Success"}, "convertedObjects": []},
        {"result": {"status": "Success"}, "convertedObjects": [1]},
        changing(apiVersion="example.com/v3"),
        changing(metadata={"name": "b"}),
        changing(metadata={"labels": {"a": 1}}),
    ],
)
def test_rubbish_fails_the_request_but_not_the_end_of_the_definition(client, response):
    client.responses["convert"] = response
    assert client.send("GET", f"{V2}/a")[0] == client.send("POST", V2, timer("v2", "c", ms=0))[0] == 500
    assert names(client.get(V1)) == ["a"]
    client.send("DELETE", f"{DEFINITIONS}/timers.example.com")
    assert names(client.get(DEFINITIONS)) == []
