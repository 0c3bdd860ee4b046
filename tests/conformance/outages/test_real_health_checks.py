"""Each kind of advised check, with the real HAProxy or curl before a real kube-apiserver. kubeproof reads the same files."""

import csv
import shlex
import shutil
import socket
import subprocess
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

from kubeproof.conformance.conform.real_replay.control_plane import start_control_plane
from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.record.etcd.server import find_free_ports
from kubeproof.conformance.run.limits import Limits
from tests.conformance.outages.test_health_checks import HTTP, KUBEADM, ONLY_READYZ, keepalived, write
from tests.sampling import sample
from tests.timing import TIMEOUT_S, wait_until

PROGRAMS = ("haproxy", "kube-apiserver", "etcd", "curl", "openssl")
pytestmark = [
    pytest.mark.long,
    pytest.mark.xdist_group("processes"),
    pytest.mark.skipif(not all(map(shutil.which, PROGRAMS)), reason=f"one of {', '.join(PROGRAMS)} is not on the PATH"),
]

SERVERS = {
    "refusing": ({"anonymous-auth": "false"}, {"readyz", "livez", "root", "root-403", "curl", "401-certificate"}),
    "conditions": ({"authentication-config": "authn.yaml"}, {"livez", "root", "root-403", "401", "401-certificate"}),
    "open": ({}, {"root", "401", "401-certificate"}),
}
"""The flags of each server, and the checks that it fails. With a certificate, none responds with 401."""
EXPECT_401 = f"{HTTP}\n  http-check expect status 401"
OF_HAPROXY = {
    "port": ("option tcp-check", ""),
    "readyz": (HTTP, ""),
    "livez": (HTTP.replace("readyz", "livez"), ""),
    "root": ("option httpchk GET /", ""),
    "root-403": ("option httpchk GET /\n  http-check expect status 403", ""),
    "401": (EXPECT_401, ""),
    "401-certificate": (EXPECT_401, "crt client.pem"),
    "certificate": (HTTP, "crt client.pem"),
    "token": (f'{HTTP}\n  http-check send hdr Authorization "Bearer TOKEN"', ""),
}
OF_CURL = {"curl": "curl -sfk", "curl-certificate": "curl -sfk --cert client.pem", "curl-without-fail": "curl -sk"}


def write_client_certificate():
    """It is its own authority, and its user has no role."""
    command = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=balancer -keyout client.key -out client.crt"
    subprocess.run(command.split(), capture_output=True, check=True)
    Path("client.pem").write_text(Path("client.crt").read_text() + Path("client.key").read_text())


def read_status():
    """Return the result of the last check of HAProxy's server, or "" before the first."""
    with socket.socket(socket.AF_UNIX) as connection, suppress(OSError):
        connection.connect("stats")
        connection.sendall(b"show stat\n")
        with connection.makefile() as lines:
            status = next(row["check_status"] for row in csv.DictReader(lines) if row["svname"] == "one")
        return status.removeprefix("* ").removeprefix("INI")
    return ""


def passes_haproxy(configuration):
    Path("haproxy.cfg").write_text(f"global\n  stats socket unix@stats\n{configuration}")
    with ExitStack() as stack:
        process = stack.enter_context(subprocess.Popen(["haproxy", "-db", "-q", "-f", "haproxy.cfg"]))
        stack.callback(process.kill)
        wait_until(lambda: process.poll() is not None or read_status())
        status = read_status()
    assert status in ("L4OK", "L6OK", "L7OK", "L7STS")
    return status != "L7STS"


@pytest.mark.parametrize("server", sample(SERVERS, ["refusing"]))
def test_a_check_is_a_gap_exactly_if_the_real_server_fails_it(server, tmp_path, monkeypatch):
    """The advised checks also notice that the server has lost etcd, whereas those that they replace are blind to it."""
    monkeypatch.chdir(tmp_path)
    flags, expected = SERVERS[server]
    write_client_certificate()
    Path("authn.yaml").write_text(ONLY_READYZ)
    passed = {}
    texts = {}
    with start_control_plane(1, Limits(), {"authorization-mode": "RBAC", "client-ca-file": "client.crt", **flags}) as plane:
        address = f"127.0.0.1:{plane.client.pool.port}"
        for name, (check, options) in OF_HAPROXY.items():
            lines = check.replace("TOKEN", plane.client.token)
            texts[name] = (
                f"listen kube-apiserver\n  bind 127.0.0.1:{find_free_ports(1)[0]}\n  {lines}\n"
                f"  server one {address} check check-ssl verify none inter {TIMEOUT_S:.0f}s {options}\n"
            )
            passed[name] = passes_haproxy(texts[name])
        for name, command in OF_CURL.items():
            texts[name] = keepalived(command)
            words = [*shlex.split(command), "--noproxy", "*", f"https://{address}/readyz"]
            passed[name] = not subprocess.run(words, capture_output=True, check=False).returncode
        plane.lose_quorum()
        wait_until(lambda: not passes_haproxy(texts["certificate"]))
        blind = {name for name in OF_HAPROXY if passed[name] and passes_haproxy(texts[name])}
    assert blind == {"port", "401", "root-403"} - expected
    of_server = [f"{KUBEADM}apiServer: {{extraArgs: {flags}}}\n", ONLY_READYZ]
    gaps = {
        name for name, text in texts.items() if "anonymous-auth" in read_spec(write("", text, *of_server), Limits()).ignorable
    }
    assert gaps == {name for name in passed if not passed[name]} == expected
