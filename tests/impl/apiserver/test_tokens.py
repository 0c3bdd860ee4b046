"""Tokens of service accounts: who they stand for, and when they end."""

from typing import Any

import pytest

from tests.impl.apiserver.client import Client, in_default

ACCOUNTS, PODS = in_default("serviceaccounts"), in_default("pods")
REVIEWS = "/apis/authentication.k8s.io/v1/tokenreviews"
POD = {"serviceAccountName": "robot", "containers": [{"name": "a", "image": "a"}]}


@pytest.fixture
def client() -> Client:
    client = Client()
    client.create("robot", ACCOUNTS)
    return client


def token(client: Client, **spec: Any) -> str:
    code, answer = client.send("POST", f"{ACCOUNTS}/robot/token", {"spec": spec})
    assert code == 201, answer
    return str(answer["status"]["token"])


def review(client: Client, token: str, **spec: Any) -> Any:
    return client.send("POST", REVIEWS, {"spec": {"token": token} | spec})[1]["status"]


def user(client: Client, token: str) -> str | None:
    """Who the server takes the sender of a request for; None if it rejects the request."""
    path, headers = "/apis/authentication.k8s.io/v1/selfsubjectreviews", {"Authorization": f"Bearer {token}"}
    code, answer = client.send("POST", path, {}, headers)
    return answer["status"]["userInfo"]["username"] if code == 201 else None


def test_a_token_stands_for_its_account(client: Client) -> None:
    given = token(client)
    assert user(client, given) == "system:serviceaccount:default:robot"
    found = review(client, given)
    assert (found["authenticated"], found["user"]["groups"]) == (
        True,
        ["system:serviceaccounts", "system:serviceaccounts:default", "system:authenticated"],
    )


def test_a_token_has_audiences(client: Client) -> None:
    given = token(client, audiences=["a", "b"])
    assert user(client, given) is None
    assert review(client, given, audiences=["b", "c"])["audiences"] == ["b"]
    assert "authenticated" not in review(client, given, audiences=["c"])


@pytest.mark.parametrize("change", [lambda text: text[:-2], lambda text: f"x{text}", lambda _: "a.b.c", lambda _: ""])
def test_other_texts_are_no_tokens(client: Client, change: Any) -> None:
    assert user(client, change(token(client))) is None


def test_a_token_ends_with_what_it_is_bound_to(client: Client) -> None:
    client.create("p", PODS, spec=POD)
    given = token(client, boundObjectRef={"apiVersion": "v1", "kind": "Pod", "name": "p"})
    assert review(client, given)["user"]["extra"]["authentication.kubernetes.io/pod-name"] == ["p"]
    client.send("DELETE", f"{PODS}/p?gracePeriodSeconds=0")
    assert user(client, given), "the server has just accepted it"
    client.wait()
    assert user(client, given) is None


def test_a_token_ends_with_its_account(client: Client) -> None:
    given = token(client)
    client.send("DELETE", f"{ACCOUNTS}/robot")
    client.create("robot", ACCOUNTS)
    assert user(client, given) is None


def test_a_token_expires(client: Client) -> None:
    given = token(client, expirationSeconds=600)
    client.minute = 10
    assert user(client, given)
    client.minute = 12
    assert user(client, given) is None


@pytest.mark.parametrize(
    ("spec", "code"),
    [
        ({"expirationSeconds": 599}, 422),
        ({"boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": "missing"}}, 404),
        ({"boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": "../default/p"}}, 400),
        ({"boundObjectRef": {"apiVersion": "v1", "kind": "ConfigMap", "name": "a"}}, 400),
    ],
)
def test_requests_are_checked(client: Client, spec: Any, code: int) -> None:
    assert client.send("POST", f"{ACCOUNTS}/robot/token", {"spec": spec})[0] == code
