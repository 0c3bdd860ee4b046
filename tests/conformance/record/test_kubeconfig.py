"""Kubeconfigs mean what they mean to kubectl."""

import json
import os
import pty
import ssl
import subprocess
import sys
import tempfile
from base64 import b64encode
from contextlib import closing
from datetime import datetime
from pathlib import Path
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from kubeproof.conformance.record.kubernetes import kubeconfig as reader
from kubeproof.conformance.record.kubernetes.client import Client
from kubeproof.conformance.record.kubernetes.kubeconfig import read_kubeconfig
from kubeproof.conformance.record.kubernetes.proxies import choose_proxy
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.record.api_server import api_server, kubeconfig
from tests.timing import TIMEOUT_S

SERVER = {"server": "https://127.0.0.1:1/base"}
V1 = "client.authentication.k8s.io/v1"


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    for name in ("KUBECONFIG", "KUBERNETES_SERVICE_HOST"):
        monkeypatch.delenv(name, raising=False)


def plugin(folder: Path, script: str, **fields: Any) -> dict[str, Any]:
    (folder / "plugin").write_text(f"#!/bin/sh\n{script}\n")
    (folder / "plugin").chmod(0o700)
    return {"exec": {"apiVersion": V1, "command": "./plugin", **fields}}


def create_certificate():
    """Return a certificate for api.test that serves as authority, server and client, and its key."""
    key = Ed25519PrivateKey.generate()
    name = x509.Name.from_rfc4514_string("CN=test")
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, datetime(2020, 1, 1), datetime(2120, 1, 1))
    signed = builder.add_extension(x509.SubjectAlternativeName([x509.DNSName("api.test")]), critical=False).sign(key, None)
    return signed.public_bytes(Encoding.PEM), key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())


def printing(**status: str) -> str:
    return f"printf %s '{json.dumps({'apiVersion': V1, 'kind': 'ExecCredential', 'status': status})}'"


@pytest.mark.parametrize(
    ("user", "credentials"),
    [
        ({"token": "t"}, "Bearer t"),
        ({"tokenFile": "token"}, "Bearer f"),
        ({"tokenFile": "token", "token": "t"}, "Bearer f"),
        ({"tokenFile": "none", "token": "t"}, "Bearer t"),
        ({"token": "t", "exec": {"apiVersion": V1, "command": "none", "env": None}}, "Bearer t"),
        ({"auth-provider": {"name": "oidc", "config": {"id-token": "i"}}}, "Bearer i"),
        ({"username": "a", "password": "b"}, "Basic YTpi"),
        ({}, None),
    ],
)
def test_credentials(tmp_path: Path, user: dict[str, Any], credentials: str | None) -> None:
    (tmp_path / "token").write_text("f\n")
    settings = read_kubeconfig(kubeconfig(tmp_path, user, a=SERVER)).get_settings()
    assert (dict(settings.headers).get("Authorization"), settings.url) == (credentials, SERVER["server"])


@pytest.mark.parametrize(
    ("user", "cluster", "problem"),
    [
        ({"exec": {"apiVersion": V1, "command": "./x", "installHint": "Get x."}}, {}, "x: No such file or directory. Get x."),
        ({"auth-provider": {"name": "gcp"}}, {}, "removed the auth-provider gcp"),
        ({"tokenFile": "none"}, {}, "none: cannot be read: No such file or directory"),
        ({"as-groups": "x"}, {}, "user u: as-groups: expected `array`, got `str`"),
        ({"token": "a\nb"}, {}, "expected only printable"),
        ({}, {"server": "ftp://localhost"}, "expected the URL of a server, got ftp://localhost"),
        ({}, {"proxy-url": "ftp://127.0.0.1"}, "expected the URL of a proxy"),
        ({}, {"server": "https://127.0.0.1", "certificate-authority-data": "x"}, "expected a kubeconfig"),
        ({}, {"server": "https://127.0.0.1", "certificate-authority-data": "AAAA"}, "expected certificates"),
    ],
)
def test_kubeconfigs_that_cannot_be_used(tmp_path: Path, user: dict[str, Any], cluster: dict[str, Any], problem: str) -> None:
    with pytest.raises(InvalidInput, match=problem):
        read_kubeconfig(kubeconfig(tmp_path, user, a=SERVER | cluster))


def test_a_plugin_runs_again_when_its_token_has_expired(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    user = plugin(tmp_path, printing(token="old", expirationTimestamp="2001-01-01T00:00:00Z"))
    access = read_kubeconfig(kubeconfig(tmp_path, user, a=SERVER))
    plugin(tmp_path, printing(token="new"))
    assert access.get_settings().headers == [("Authorization", "Bearer new")]
    plugin(tmp_path, "echo log in first >&2; exit 1")
    with pytest.raises(InvalidInput, match="plugin failed with exit code 1"):
        access.get_settings(rejected=access.get_settings())
    assert capfd.readouterr().err == "log in first\n"


@pytest.mark.parametrize(
    ("script", "problem"),
    [
        ("echo secret", "expected an ExecCredential"),
        ("echo 'a: secret: b'", "neither JSON nor YAML"),
        (printing(token="secret").replace("/v1", "/v1beta1"), f"expected {V1} from"),
        (printing(), "neither a token nor a certificate"),
        (printing(clientKeyData="secret"), "only a certificate or a key"),
        (printing(token="secret", expirationTimestamp="soon"), "expirationTimestamp"),
    ],
)
def test_output_of_a_plugin_that_cannot_be_used(tmp_path, script, problem):
    with pytest.raises(InvalidInput, match=problem) as raised:
        read_kubeconfig(kubeconfig(tmp_path, plugin(tmp_path, script), a=SERVER))
    assert "secret" not in str(raised.value)


def test_a_plugin_may_print_yaml_and_the_zero_time(tmp_path):
    script = f"echo 'apiVersion: {V1}'; echo 'status: {{token: t, expirationTimestamp: 0001-01-01T00:00:00Z}}'"
    settings = read_kubeconfig(kubeconfig(tmp_path, plugin(tmp_path, script), a=SERVER)).get_settings()
    assert (settings.headers, settings.expires) == ([("Authorization", "Bearer t")], None)


def test_a_plugin_gets_arguments_variables_and_the_cluster(tmp_path):
    pem, _ = create_certificate()
    (tmp_path / "ca.crt").write_bytes(pem)
    script = f'printf %s "$KUBERNETES_EXEC_INFO" > "$1/$NAME"; {printing(token="t")}'
    user = plugin(tmp_path, script, args=[str(tmp_path)], env=[{"name": "NAME", "value": "info"}], provideClusterInfo=True)
    user["exec"]["interactiveMode"] = "Never"
    extensions = [{"name": "other", "extension": 1}, {"name": "client.authentication.k8s.io/exec", "extension": {"a": "b"}}]
    read_kubeconfig(kubeconfig(tmp_path, user, a=SERVER | {"certificate-authority": "ca.crt", "extensions": extensions}))
    cluster = SERVER | {"certificate-authority-data": b64encode(pem).decode(), "config": {"a": "b"}}
    info = json.loads((tmp_path / "info").read_text())
    assert info == {"apiVersion": V1, "kind": "ExecCredential", "spec": {"interactive": False, "cluster": cluster}}


@pytest.mark.parametrize(
    ("mode", "has_terminal", "printed"),
    [
        ("IfAvailable", True, "Bearer typed"),
        ("IfAvailable", False, "Bearer none"),
        ("Never", True, "Bearer none"),
        ("Always", False, "standard input is not a terminal"),
    ],
)
def test_a_plugin_reads_only_from_a_terminal(tmp_path, mode, has_terminal, printed):
    script = "read token; " + printing(token="TOKEN").replace("TOKEN", "'${token:-none}'")
    path = kubeconfig(tmp_path, plugin(tmp_path, script, interactiveMode=mode), a=SERVER)
    code = f"from {reader.__name__} import read_kubeconfig; print(read_kubeconfig({path!r}).get_settings().headers)"
    keyboard, stdin = pty.openpty() if has_terminal else reversed(os.pipe())
    with open(keyboard, "wb", buffering=0) as keys, open(stdin, "rb") as source:
        keys.write(b"typed\n")
        done = subprocess.run([sys.executable, "-c", code], stdin=source, capture_output=True, text=True, timeout=TIMEOUT_S)
    assert printed in done.stdout + done.stderr


def test_what_a_plugin_starts_in_the_background_goes_on(tmp_path):
    os.mkfifo(tmp_path / "tunnel")
    script = f"(echo open > {tmp_path}/tunnel) > /dev/null 2>&1 & {printing(token='t')}"
    read_kubeconfig(kubeconfig(tmp_path, plugin(tmp_path, script), a=SERVER))
    assert subprocess.run(["cat", tmp_path / "tunnel"], capture_output=True, timeout=TIMEOUT_S).stdout == b"open\n"


@pytest.mark.parametrize("is_from_plugin", [False, True])
def test_a_client_certificate_is_shown_and_its_key_is_in_no_folder(tmp_path, monkeypatch, is_from_plugin):
    (tmp_path / "tmp").mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "tmp"))
    pem, key = create_certificate()
    (tmp_path / "both.pem").write_bytes(pem + key)
    if is_from_plugin:
        user = plugin(tmp_path, printing(clientCertificateData=pem.decode(), clientKeyData=key.decode()))
        monkeypatch.delattr(os, "memfd_create", raising=False)  # as on macOS
    else:
        user = {"client-certificate-data": b64encode(pem).decode(), "client-key-data": b64encode(key).decode()}
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "both.pem")
    context.load_verify_locations(tmp_path / "both.pem")
    context.verify_mode = ssl.CERT_REQUIRED
    with api_server(tls=context) as server:
        cluster = {"server": server.url, "certificate-authority": "both.pem", "tls-server-name": "api.test"}
        with closing(Client(read_kubeconfig(kubeconfig(tmp_path, user, a=cluster)))) as client:
            assert client.send("GET", "/version", {}).code == 200
            with pytest.raises(InvalidInput):  # A request with a token of its own has no certificate, which would override it.
                client.send("GET", "/version", {"Authorization": "Bearer robot"})
            assert client.send("GET", "/version", {}).code == 200
    assert not [*(tmp_path / "tmp").iterdir()]


def test_the_first_file_wins_and_paths_are_relative_to_their_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / ".kube").mkdir()
    (tmp_path / "token").write_text("first")
    first = kubeconfig(tmp_path, {"tokenFile": "token"}, a=SERVER)
    second = kubeconfig(tmp_path / ".kube", {"token": "second"}, b={"server": "https://127.0.0.1:2"})
    assert read_kubeconfig(None).name == "b"
    monkeypatch.setenv("KUBECONFIG", f"{tmp_path}/none:{first}:{second}")
    assert read_kubeconfig(None).name == "a"
    assert read_kubeconfig(None, "b").get_settings()[:2] == ("https://127.0.0.1:2", [("Authorization", "Bearer first")])
    with pytest.raises(InvalidInput, match="--context"):
        read_kubeconfig(None, "c")


def test_a_pod_uses_its_service_account(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(InvalidInput, match="name a kubeconfig"):
        read_kubeconfig(None)
    (tmp_path / "token").write_text("t\n")
    (tmp_path / "ca.crt").write_bytes(create_certificate()[0])
    monkeypatch.setattr(reader, "SERVICE_ACCOUNT", str(tmp_path))
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "::1")
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT", "443")
    assert read_kubeconfig(None).get_settings()[:2] == ("https://[::1]:443", [("Authorization", "Bearer t")])


@pytest.mark.parametrize("server", ["http://127.0.0.1:1/base", "127.0.0.1:1/base"])
def test_plain_requests_go_through_the_proxy_with_impersonation_and_without_a_token(tmp_path: Path, server: str) -> None:
    user = {"token": "secret", "as": "reader", "as-groups": ["x", "y"], "as-user-extra": {"a/b": ["c"]}}
    with api_server(lambda it: it.page([], 1)) as proxy:
        access = read_kubeconfig(kubeconfig(tmp_path, user, a={"server": server, "proxy-url": proxy.url}))
        with closing(Client(access)) as client:
            assert client.send("GET", "/pods", {}).code == 200
    [sent] = proxy.requests
    assert "Authorization" not in sent.headers
    assert (sent.path, sent.headers["Impersonate-User"]) == ("http://127.0.0.1:1/base/pods", "reader")
    assert (sent.headers.get_all("Impersonate-Group"), sent.headers["Impersonate-Extra-a%2Fb"]) == (["x", "y"], "c")


def test_a_plain_server_that_demands_the_token_is_explained(tmp_path: Path) -> None:
    with api_server(lambda it: it.reject(401)) as server:
        access = read_kubeconfig(kubeconfig(tmp_path, {"token": "secret"}, a={"server": server.url}))
        with closing(Client(access)) as client, pytest.raises(InvalidInput, match=r"401: .* no credentials to an http:// server"):
            client.send("GET", "/pods", {})


def test_a_rotated_token_is_read_again(tmp_path: Path) -> None:
    (tmp_path / "token").write_text("old")
    (tmp_path / "both.pem").write_bytes(b"".join(create_certificate()))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "both.pem")
    with api_server(lambda it: it.reject(401), lambda it: it.page([], 1), tls=context) as server:
        cluster = {"server": server.url, "certificate-authority": "both.pem", "tls-server-name": "api.test"}
        access = read_kubeconfig(kubeconfig(tmp_path, {"tokenFile": "token"}, a=cluster))
        (tmp_path / "token").write_text("new")
        with closing(Client(access)) as client:
            assert client.send("GET", "/pods", {}).code == 200
    assert [each.headers["Authorization"] for each in server.requests] == ["Bearer old", "Bearer new"]


@pytest.mark.parametrize(
    ("follows", "location", "code", "requests"),
    [(True, "/version", 200, 2), (True, "/pods", 307, 11), (True, "https://127.0.0.1:1/", 307, 1), (False, "/version", 307, 1)],
)
def test_a_redirect_is_followed_on_request(tmp_path: Path, follows: bool, location: str, code: int, requests: int) -> None:
    with api_server() as server:
        server.then = lambda it: it.respond(307, b"", Location=location)
        access = read_kubeconfig(kubeconfig(tmp_path, a={"server": server.url}))
        with closing(Client(access, follows_redirects=follows)) as client:
            assert client.send("GET", "/pods", {}).code == code
    assert len(server.requests) == requests


@pytest.mark.parametrize(
    ("server", "no_proxy", "is_direct"),
    [
        ("api.example.test", "", False),
        ("localhost", "", True),
        ("127.0.0.2:6443", "", True),
        ("[::1]", "", True),
        ("api.example.test", "*", True),
        ("api.example.test", "a, EXAMPLE.test", True),
        ("api.example.test", "ample.test,,", False),
        ("api.example.test", "*.example.test", True),
        ("example.test", ".example.test", False),
        ("example.test", "example.test:443", True),
        ("example.test:6443", "example.test:443", False),
        ("192.0.2.7", "192.0.2.1/24", True),
        ("192.0.2.7", "192.0.3.0/24,2.7,a/b", False),
        ("[2001:db8::1]", "2001:db8:0::1", True),
        ("[2001:db8::1]:6443", "[2001:db8::1]:6443", True),
    ],
)
def test_no_proxy_means_what_it_means_to_kubectl(server, no_proxy, is_direct):
    proxy = choose_proxy(f"https://{server}", {"HTTPS_PROXY": "127.0.0.1:3128", "https_proxy": "other", "no_proxy": no_proxy})
    assert proxy == (None if is_direct else "http://127.0.0.1:3128")


def test_the_environment_names_the_proxy_unless_the_kubeconfig_does(tmp_path, monkeypatch):
    monkeypatch.setenv("HTTPS_PROXY", "socks5://127.0.0.1:1")
    monkeypatch.setenv("NO_PROXY", "other.test")
    cluster = {"server": "https://api.test"}
    path = kubeconfig(tmp_path, a=cluster, b=cluster | {"proxy-url": "http://127.0.0.1:2"})
    assert [read_kubeconfig(path, name).get_settings().proxy for name in "ab"] == ["socks5://127.0.0.1:1", "http://127.0.0.1:2"]
    monkeypatch.setenv("HTTPS_PROXY", "ftp://me:secret@127.0.0.1")
    with pytest.raises(InvalidInput, match=r"HTTPS_PROXY: expected the URL of a proxy, with http, https or socks5$"):
        read_kubeconfig(path)


def test_a_date_in_a_kubeconfig_is_text(tmp_path):
    path = Path(kubeconfig(tmp_path, {"token": "2024-01-01"}, a=SERVER))
    path.write_text(path.read_text().replace('"2024-01-01"', "2024-01-01"))
    assert read_kubeconfig(str(path)).get_settings().headers == [("Authorization", "Bearer 2024-01-01")]


@pytest.mark.parametrize("rest", ["current-context: other", "[: {"])
def test_only_the_first_document_counts(tmp_path: Path, rest: str) -> None:
    """kubectl 1.32 ignores the others, even if they are invalid."""
    path = Path(kubeconfig(tmp_path, {"token": "t"}, a=SERVER))
    path.write_text(f"{path.read_text()}\n---\n{rest}\n")
    assert read_kubeconfig(str(path)).get_settings().url == SERVER["server"]
