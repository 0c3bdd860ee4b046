"""Kubeconfigs mean what they mean to kubectl."""

from __future__ import annotations

import json
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from kubernetes.config import incluster_config

from kubeproof.conformance.record.kubernetes.client import Client
from kubeproof.conformance.record.kubernetes.kubeconfig import read_kubeconfig
from kubeproof.conformance.run.verdict import InvalidInput
from tests.conformance.record.api_server import api_server, kubeconfig

SERVER = {"server": "http://127.0.0.1:1/base"}
V1 = "client.authentication.k8s.io/v1"


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    for name in ("KUBECONFIG", "KUBERNETES_SERVICE_HOST"):
        monkeypatch.delenv(name, raising=False)


def plugin(folder: Path, script: str) -> dict[str, Any]:
    (folder / "plugin").write_text(f"#!/bin/sh\n{script}\n")
    (folder / "plugin").chmod(0o700)
    return {"exec": {"apiVersion": V1, "command": "./plugin"}}


def printing(**status: str) -> str:
    return f"echo '{json.dumps({'apiVersion': V1, 'kind': 'ExecCredential', 'status': status})}'"


@pytest.mark.parametrize(
    ("user", "credentials"),
    [
        ({"token": "t"}, "Bearer t"),
        ({"tokenFile": "token"}, "Bearer f"),
        ({"tokenFile": "token", "token": "t"}, "Bearer f"),
        ({"tokenFile": "none", "token": "t"}, "Bearer t"),
        ({"token": "t", "exec": {"command": "none"}}, "Bearer t"),
        ({"auth-provider": {"name": "oidc", "config": {"id-token": "i"}}}, "Bearer i"),
        ({"username": "a", "password": "b"}, "Basic YTpi"),
        ({}, None),
    ],
)
def test_credentials(tmp_path: Path, user: dict[str, Any], credentials: str | None) -> None:
    (tmp_path / "token").write_text("f\n")
    settings = read_kubeconfig(kubeconfig(tmp_path, user, a=SERVER)).settings()
    assert (dict(settings.headers).get("Authorization"), settings.url) == (credentials, SERVER["server"])


@pytest.mark.parametrize(
    ("user", "cluster", "problem"),
    [
        ({"exec": {"apiVersion": V1, "command": "./x", "installHint": "Get x."}}, {}, "x: No such file or directory. Get x."),
        ({"auth-provider": {"name": "gcp"}}, {}, "removed the auth-provider gcp"),
        ({"tokenFile": "none"}, {}, "none: cannot be read: No such file or directory"),
        ({"token": "a\nb"}, {}, "expected only printable"),
        ({}, {"server": "localhost"}, "expected the URL of a server, got localhost"),
        ({}, {"proxy-url": "ftp://127.0.0.1"}, "expected the URL of a proxy"),
        ({}, {"server": "https://127.0.0.1", "certificate-authority-data": "x"}, "expected a kubeconfig"),
        ({}, {"server": "https://127.0.0.1", "certificate-authority-data": "AAAA"}, "expected certificates"),
    ],
)
def test_kubeconfigs_that_cannot_be_used(tmp_path: Path, user: dict[str, Any], cluster: dict[str, Any], problem: str) -> None:
    with pytest.raises(InvalidInput, match=problem):
        read_kubeconfig(kubeconfig(tmp_path, user, a=SERVER | cluster))


def test_a_plugin_runs_again_when_its_token_has_expired(tmp_path: Path) -> None:
    user = plugin(tmp_path, printing(token="old", expirationTimestamp="2001-01-01T00:00:00Z"))
    access = read_kubeconfig(kubeconfig(tmp_path, user, a=SERVER))
    plugin(tmp_path, printing(token="new"))
    assert access.settings().headers == [("Authorization", "Bearer new")]
    plugin(tmp_path, "echo log in first >&2; exit 1")
    with pytest.raises(InvalidInput, match=r"returned 1\. log in first"):
        access.settings(rejected=access.settings())


def test_the_first_file_wins_and_paths_are_relative_to_their_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / ".kube").mkdir()
    (tmp_path / "token").write_text("first")
    first = kubeconfig(tmp_path, {"tokenFile": "token"}, a=SERVER)
    second = kubeconfig(tmp_path / ".kube", {"token": "second"}, b={"server": "http://127.0.0.1:2"})
    assert read_kubeconfig(None).name == "b"
    monkeypatch.setenv("KUBECONFIG", f"{tmp_path}/none:{first}:{second}")
    assert read_kubeconfig(None).name == "a"
    assert read_kubeconfig(None, "b").settings()[:2] == ("http://127.0.0.1:2", [("Authorization", "Bearer first")])
    with pytest.raises(InvalidInput, match="--context"):
        read_kubeconfig(None, "c")


def test_a_pod_uses_its_service_account(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(InvalidInput, match="name a kubeconfig"):
        read_kubeconfig(None)
    (tmp_path / "token").write_text("t\n")
    monkeypatch.setattr(incluster_config, "SERVICE_TOKEN_FILENAME", str(tmp_path / "token"))
    monkeypatch.setattr(incluster_config, "SERVICE_CERT_FILENAME", pytest.importorskip("certifi").where())
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "::1")
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT", "443")
    assert read_kubeconfig(None).settings()[:2] == ("https://[::1]:443", [("Authorization", "bearer t")])


def test_requests_go_through_the_proxy_with_impersonation_and_a_rotated_token(tmp_path: Path) -> None:
    (tmp_path / "token").write_text("old")
    user = {"tokenFile": "token", "as": "reader", "as-groups": ["x", "y"], "as-user-extra": {"a/b": ["c"]}}
    with api_server(lambda it: it.reject(401), lambda it: it.page([], 1)) as proxy:
        access = read_kubeconfig(kubeconfig(tmp_path, user, a=SERVER | {"proxy-url": proxy.url}))
        (tmp_path / "token").write_text("new")
        with closing(Client(access)) as client:
            assert client.send("GET", "/pods", {}).code == 200
    assert [each.headers["Authorization"] for each in proxy.requests] == ["Bearer old", "Bearer new"]
    last = proxy.requests[-1]
    assert (last.path, last.headers["Impersonate-User"]) == ("http://127.0.0.1:1/base/pods", "reader")
    assert (last.headers.get_all("Impersonate-Group"), last.headers["Impersonate-Extra-a%2Fb"]) == (["x", "y"], "c")
