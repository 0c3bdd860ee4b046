"""Gets and lists, beyond what recorded answers of the real server show."""

import pytest

from kubeproof.impl.apiserver.storage import ContinueToken
from tests.impl.apiserver.client import MAPS, Client, causes, names


@pytest.fixture
def client() -> Client:
    return Client()


def test_pages_have_everything_once_while_others_write(client: Client) -> None:
    for number in range(7):
        client.create(f"n{number}")
    seen, token = [], ""
    while True:
        page = client.get(f"{MAPS}?limit=3&continue={token}" if token else f"{MAPS}?limit=3")
        seen += names(page)
        client.send("DELETE", f"{MAPS}/n{len(seen) - 1}")
        client.create(f"z{len(seen)}")
        token = page["metadata"].get("continue")
        if not token:
            break
    assert seen == [f"n{number}" for number in range(7)]


def test_an_expired_page_offers_the_rest_as_it_is_now(client: Client) -> None:
    for name in "abcd":
        client.create(name)
    token = client.get(f"{MAPS}?limit=2")["metadata"]["continue"]
    client.send("DELETE", f"{MAPS}/c")
    client.create("e")
    client.server.compact()
    code, status = client.send("GET", f"{MAPS}?limit=2&continue={token}")
    assert (code, status["reason"]) == (410, "Expired")
    assert names(client.get(f"{MAPS}?limit=2&continue={status['metadata']['continue']}")) == ["d", "e"]


def test_selectors_apply_to_old_states(client: Client) -> None:
    old = client.create("a", metadata={"labels": {"n": "1"}})["metadata"]["resourceVersion"]
    client.patch(f"{MAPS}/a", {"metadata": {"labels": {"n": "2"}}})
    exact = f"resourceVersion={old}&resourceVersionMatch=Exact"
    assert names(client.get(f"{MAPS}?labelSelector=n%3D1&{exact}")) == ["a"]
    assert names(client.get(f"{MAPS}?labelSelector=n%3D2&{exact}")) == []
    assert names(client.get(f"{MAPS}?fieldSelector=metadata.name%3Da&{exact}")) == ["a"]


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("resourceVersionMatch=Exact&resourceVersion=0", {("resourceVersionMatch", "FieldValueForbidden")}),
        ("resourceVersionMatch=Exact&continue=x", {("resourceVersionMatch", "FieldValueForbidden")}),
        ("sendInitialEvents=true", {("sendInitialEvents", "FieldValueForbidden")}),
        (
            "watch=1&resourceVersionMatch=Exact",
            {("resourceVersionMatch", f"FieldValue{r}") for r in ("Forbidden", "NotSupported")},
        ),
    ],
)
def test_options_that_contradict_each_other_are_rejected(client: Client, query: str, expected: set[tuple[str, str]]) -> None:
    code, status = client.send("GET", f"{MAPS}?{query}")
    assert (code, status["details"]["kind"]) == (422, "ListOptions")
    assert causes(status) == expected


@pytest.mark.parametrize("accept", ["text/html", "application/json;as=Other;g=meta.k8s.io;v=v1", "application/json;as=Table"])
def test_what_a_client_cannot_read_is_not_sent(client: Client, accept: str) -> None:
    assert client.send("GET", MAPS, headers={"Accept": accept})[0] == 406


def test_metadata_alone(client: Client) -> None:
    client.create("a", data={"secret": "x"})
    partial = {"Accept": "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json"}
    answer = client.send("GET", MAPS, headers=partial)[1]
    assert answer["kind"] == "PartialObjectMetadataList"
    assert [item.keys() for item in answer["items"]] == [{"kind", "apiVersion", "metadata"}]
    assert "kind" not in client.get(MAPS)["items"][0]


def test_fields_of_a_specification_that_selectors_know():
    client, path = Client(), "/apis/resource.k8s.io/v1/resourceslices"
    for name, node in (("a", "one"), ("b", "two")):
        client.create(
            name, path, spec={"nodeName": node, "driver": "example.com", "pool": {"name": "p", "resourceSliceCount": 1}}
        )
    assert names(client.get(f"{path}?fieldSelector=spec.nodeName%3Dtwo")) == ["b"]
    assert client.send("GET", f"{path}?fieldSelector=spec.pool%3Dp")[0] == 400


def test_a_page_of_a_version_that_is_still_to_come():
    token = ContinueToken("b", 10_000).encode()
    code, status = Client().send("GET", f"{MAPS}?continue={token}")
    assert (code, status["reason"]) == (504, "Timeout")


@pytest.mark.parametrize(("media_type", "has_kind"), [("application/json", True), ("application/vnd.kubernetes.protobuf", False)])
def test_partial_items_have_no_kind_for_clients_that_want_protobuf(media_type: str, has_kind: bool) -> None:
    accept = {"Accept": f"{media_type};as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"}
    assert {"kind" in each for each in Client().send("GET", "/api/v1/namespaces", None, accept)[1]["items"]} == {has_kind}
