"""The folder of `kubeproof envtest`, started as envtest starts it."""

import json
import os
import ssl
import subprocess
from contextlib import closing, contextmanager, suppress
from datetime import UTC, datetime
from http.client import HTTPSConnection

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from kubeproof.conformance.envtest.arguments import Arguments
from kubeproof.conformance.envtest.assets import write_assets
from kubeproof.conformance.envtest.components import NAMES, find_omitted
from kubeproof.conformance.envtest.flags import read_flags
from kubeproof.conformance.record.etcd.server import find_free_ports
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.credentials import generate_certificate
from tests.timing import TIMEOUT_S, wait_until

NAMESPACES = "/api/v1/namespaces"


@pytest.fixture
def folder(tmp_path):
    """The scripts, the server's certificate, and a self-signed one for each user."""
    folder = write_assets(tmp_path / "it's a folder")
    identity = generate_certificate("127.0.0.1", datetime.now(UTC))
    (folder / "apiserver.crt").write_bytes(identity.certificate)
    (folder / "apiserver.key").write_bytes(identity.key)
    key = serialization.load_pem_private_key(identity.key, None)
    for user, subject in (("admin", "CN=admin,O=system:masters"), ("ann", "CN=ann")):
        name = x509.Name.from_rfc4514_string(subject)
        builder = x509.CertificateBuilder(name, name, key.public_key(), 1, datetime(2020, 1, 1), datetime(2100, 1, 1))
        pem = builder.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)
        (folder / user).write_bytes(pem + identity.key)
        with (folder / "users").open("ab") as file:
            file.write(pem)
    return folder


@contextmanager
def started(*command, **variables):
    with subprocess.Popen(command, env={"PATH": "/nowhere", **variables}) as process:
        try:
            yield process
        finally:
            process.terminate()


def eventually(condition):
    def is_met():
        with suppress(ConnectionError):  # The server may not listen yet.
            return condition()

    wait_until(is_met)


def test_users_a_restart_and_controllers(folder):
    etcd_port, port = find_free_ports(2)
    url = f"http://127.0.0.1:{etcd_port}"
    server = [folder / "kube-apiserver", f"--etcd-servers={url}", f"--secure-port={port}", f"--cert-dir={folder}"]
    server += [f"--client-ca-file={folder}/users", "--authorization-mode=RBAC"]

    def send(user, method, path, body=None):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(folder / "apiserver.crt")
        if user:
            context.load_cert_chain(folder / user)
        with closing(HTTPSConnection("127.0.0.1", port, context=context, timeout=TIMEOUT_S)) as client:
            client.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
            return client.getresponse().status

    with started(folder / "etcd", f"--listen-client-urls={url}", f"--data-dir={folder}/data"):
        with started(*server) as process:
            eventually(lambda: send(None, "GET", "/healthz") == 200)
            assert [send(user, "GET", "/api") for user in (None, "ann")] == [403, 200]
            assert [send(user, "POST", NAMESPACES, {"metadata": {"name": "a"}}) for user in ("ann", "admin")] == [403, 201]
            assert [send("admin", method, f"{NAMESPACES}/a") for method in ("DELETE", "GET")] == [200, 200]
            assert send("admin", "POST", NAMESPACES, {"metadata": {"name": "b"}}) == 201
        assert process.returncode == 0
        with started(*server, KUBEPROOF_ENVTEST_CONTROLLERS="namespace"):
            eventually(lambda: send("admin", "GET", f"{NAMESPACES}/a") == 404)
            assert send("admin", "GET", f"{NAMESPACES}/b") == 200


@pytest.mark.parametrize(
    ("flag", "key"),
    [
        ("--audit-log-path=log", "audit-log-path"),
        ("--feature-gates=WatchList=true,GangScheduling=true", "GangScheduling"),
        ("--feature-gates=WatchList=false", "WatchList"),
        ("--runtime-config=api/all=true", "api/all"),
        ("--enable-admission-plugins=AlwaysDeny", "AlwaysDeny"),
        ("--authorization-mode=RBAC,Webhook", "Webhook"),
        ("--service-cluster-ip-range=10.0.0.0/24,fd00::/108", "service-cluster-ip-range"),
        ("--emulated-version=1.33", "emulated-version"),
    ],
)
def test_what_is_not_supported_is_an_error_unless_it_is_ignored(folder, flag, key):
    words = ["--cert-dir", str(folder), "", "-v=4", "--insecure-port=0", flag]
    with pytest.raises(InvalidInput, match=f"not supported.* add {key} to KUBEPROOF_ENVTEST_IGNORE"):
        read_flags(Arguments("kube-apiserver", words))
    assert read_flags(Arguments("kube-apiserver", words, [key])).address == "127.0.0.1"


@pytest.mark.long
@pytest.mark.skipif(not os.path.exists("/proc/self/fd"), reason="there is no /proc")
def test_an_error_reaches_the_suite_that_discards_the_output(folder):
    script = '("$0" --audit-log-path=log 2>/dev/null); exit $?'
    done = subprocess.run(["sh", "-c", script, folder / "kube-apiserver"], capture_output=True, text=True, check=False)
    assert done.returncode == 3
    assert done.stderr.startswith("kubeproof envtest: kube-apiserver --audit-log-path: this flag is not supported")


def test_kubectl_is_the_first_on_the_path_that_is_not_ours(folder, tmp_path):
    (tmp_path / "kubectl").write_text('#!/bin/sh\necho "real $*"\n')
    (tmp_path / "kubectl").chmod(0o755)
    path = f"{folder}:{write_assets(tmp_path / 'other')}:{tmp_path}:{os.defpath}"
    assert (
        subprocess.check_output([folder / "kubectl", "get", "pods"], env={"PATH": path}, timeout=TIMEOUT_S) == b"real get pods\n"
    )
    with pytest.raises(InvalidInput, match="was not written by kubeproof"):
        write_assets(tmp_path)


def test_components_are_chosen_by_name():
    assert find_omitted("V", ["all", "-job"]) == {"job-controller"}
    assert {*NAMES.values()} - find_omitted("V", ["garbage-collector"]) == {"garbage-collector-controller"}
    with pytest.raises(InvalidInput, match="got 'jobs'"):
        find_omitted("V", ["jobs"])
