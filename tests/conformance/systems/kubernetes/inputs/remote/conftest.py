"""Gives each test an empty cache, no credentials, no proxy, a listed server and an unlisted one."""

import socket
import ssl
import subprocess

import pytest

from kubeproof.conformance.systems.kubernetes.inputs.programs import isolation
from tests.conformance.systems.kubernetes.inputs.remote.servers import serve


@pytest.fixture(autouse=True)
def home(tmp_path, tmp_path_factory, monkeypatch):
    folder = tmp_path_factory.mktemp("home")
    for name in "XDG_CACHE_HOME", "HELM_CONFIG_HOME", "HELM_CACHE_HOME", "DOCKER_CONFIG":
        monkeypatch.setenv(name, str(folder))
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", str(folder / "gitconfig"))
    for name in *isolation.make_proxy_variables(""), "CURL_CA_BUNDLE", "SSL_CERT_DIR":
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setattr("kubeproof.conformance.commands.execution.available_processors", lambda: 1)
    monkeypatch.chdir(tmp_path)
    return folder


@pytest.fixture(autouse=True)
def _local_names(monkeypatch):
    """Let each name lead to loopback, so that no fault of the proxy can send a request or a lookup elsewhere."""
    look_up = socket.getaddrinfo
    monkeypatch.setattr(socket, "getaddrinfo", lambda _, *arguments, **options: look_up("127.0.0.1", *arguments, **options))


@pytest.fixture(params=["namespace", "proxy alone"])
def has_namespace(request, monkeypatch):
    """Run a test in a namespace, and as on a system that has none."""
    if request.param == "proxy alone":
        probe = isolation._probe
        monkeypatch.setattr(isolation, "_probe", lambda *arguments: probe(*arguments)._replace(launcher=()))
    elif not isolation.probe_program("git").launcher:
        pytest.skip("the system allows no network namespace")
    return request.param == "namespace"


@pytest.fixture
def certificate(home):
    """Return the file of a certificate for loopback and for charts.test, and the context of a server that has it."""
    names = "subjectAltName=IP:127.0.0.1,DNS:charts.test"
    options = "-x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=test -keyout key -out certificate"
    subprocess.run(["openssl", "req", *options.split(), "-addext", names], cwd=home, check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(home / "certificate", home / "key")
    return str(home / "certificate"), context


@pytest.fixture
def server(tmp_path_factory):
    with serve(tmp_path_factory.mktemp("listed")) as running:
        running.publish_charts()
        yield running


@pytest.fixture
def other(tmp_path_factory):
    with serve(tmp_path_factory.mktemp("unlisted")) as running:
        running.publish_charts()
        yield running
