"""CertificateSigningRequests: who has requested, approved and signed."""

from base64 import b64encode
from typing import Any

import pytest

from kubeproof.impl.apiserver.access import Access
from tests.impl.apiserver.client import MERGE, Client

REQUESTS, RBAC = "/apis/certificates.k8s.io/v1/certificatesigningrequests", "/apis/rbac.authorization.k8s.io/v1"


def pem(type_: str) -> str:
    return b64encode(f"-----BEGIN {type_}-----\nYQ==\n-----END {type_}-----\n".encode()).decode()


def conditions(*types: str) -> dict[str, Any]:
    return {"conditions": [{"type": each, "status": "True"} for each in types]}


SPEC = {"request": pem("CERTIFICATE REQUEST"), "signerName": "example.com/mine", "usages": ["client auth"]}


@pytest.mark.parametrize(
    "change", [{"request": pem("CERTIFICATE")}, {"signerName": "mine"}, {"usages": []}, {"expirationSeconds": 599}]
)
def test_an_invalid_spec_is_rejected(change: dict[str, Any]) -> None:
    status = Client().send("POST", REQUESTS, {"metadata": {"name": "a"}, "spec": SPEC | change})[1]
    assert [each["field"] for each in status["details"]["causes"]] == [f"spec.{name}" for name in change]


def test_a_request_is_approved_and_then_signed_once() -> None:
    client = Client()
    assert client.create("a", REQUESTS, spec=SPEC | {"username": "other"})["spec"]["username"] == "admin"
    for subresource, status, code in (
        ("status", conditions("Approved"), 422),
        ("approval", conditions("Approved", "Denied"), 422),
        ("approval", conditions("Approved"), 200),
        ("approval", conditions(), 422),
        ("status", {"certificate": pem("KEY")}, 422),
        ("status", {"certificate": pem("CERTIFICATE")}, 200),
        ("status", {"certificate": None}, 422),
    ):
        assert client.send("PATCH", f"{REQUESTS}/a/{subresource}", {"status": status}, MERGE)[0] == code


@pytest.mark.parametrize(("signer", "code"), [("example.com/mine", 200), ("example.com/*", 200), ("example.com/other", 403)])
def test_approval_needs_the_verb_on_the_signer(signer: str, code: int) -> None:
    client, group = Client(access=Access("RBAC")), {"apiGroups": ["certificates.k8s.io"]}
    approve = {"verbs": ["approve"], "resources": ["signers"], "resourceNames": [signer]}
    client.create("r", f"{RBAC}/clusterroles", rules=[group | approve, group | {"verbs": ["patch"], "resources": ["*"]}])
    subjects = [{"kind": "User", "name": "ann"}]
    client.create("r", f"{RBAC}/clusterrolebindings", roleRef={"kind": "ClusterRole", "name": "r"}, subjects=subjects)
    client.create("a", REQUESTS, spec=SPEC)
    headers = MERGE | {"Impersonate-User": "ann"}
    assert client.send("PATCH", f"{REQUESTS}/a/approval", {"status": conditions("Approved")}, headers)[0] == code
