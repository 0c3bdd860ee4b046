"""Reviews: who is asking, and what may users do."""

from typing import Any

import pytest

from tests.impl.apiserver.client import Client, causes

AUTHENTICATION, AUTHORIZATION = "/apis/authentication.k8s.io/v1", "/apis/authorization.k8s.io/v1"
LOCAL = f"{AUTHORIZATION}/namespaces/default/localsubjectaccessreviews"
RESOURCE = {"resourceAttributes": {"verb": "get", "resource": "pods", "namespace": "default"}}
PATH = {"nonResourceAttributes": {"verb": "get", "path": "/x"}}


@pytest.fixture
def client() -> Client:
    return Client()


@pytest.mark.parametrize(
    ("path", "spec", "problems"),
    [
        (f"{AUTHORIZATION}/selfsubjectaccessreviews", RESOURCE, set()),
        (f"{AUTHORIZATION}/selfsubjectaccessreviews", PATH, set()),
        (f"{AUTHORIZATION}/selfsubjectaccessreviews", {}, {"spec.resourceAttributes"}),
        (f"{AUTHORIZATION}/selfsubjectaccessreviews", RESOURCE | PATH, {"spec.nonResourceAttributes"}),
        (f"{AUTHORIZATION}/subjectaccessreviews", RESOURCE, {"spec.user"}),
        (f"{AUTHORIZATION}/subjectaccessreviews", RESOURCE | {"groups": ["a"]}, set()),
        (LOCAL, RESOURCE | {"user": "a"}, set()),
        (LOCAL, PATH | {"user": "a"}, {"spec.nonResourceAttributes"}),
        (LOCAL, {"user": "a", "resourceAttributes": {"verb": "get"}}, {"spec.resourceAttributes.namespace"}),
    ],
)
def test_everybody_may_do_everything(client: Client, path: str, spec: Any, problems: set[str]) -> None:
    code, answer = client.send("POST", path, {"spec": spec})
    if problems:
        assert (code, {field for field, _ in causes(answer)}) == (422, problems)
    else:
        assert (code, answer["spec"], answer["status"]) == (201, spec, {"allowed": True})


def test_rules_are_those_of_a_namespace(client: Client) -> None:
    path = f"{AUTHORIZATION}/selfsubjectrulesreviews"
    assert client.send("POST", path, {"spec": {}})[0] == 400
    code, answer = client.send("POST", path, {"spec": {"namespace": "default"}})
    assert (code, answer["status"]["resourceRules"][0]["verbs"]) == (201, ["*"])


def test_reviews_are_not_stored(client: Client) -> None:
    path = f"{AUTHENTICATION}/selfsubjectreviews"
    assert client.send("POST", path, {})[1]["status"]["userInfo"]["username"] == "admin"
    assert [client.send(method, path)[0] for method in ("GET", "DELETE")] == [405, 405]
