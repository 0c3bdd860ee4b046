"""Processor time and memory until a cluster is ready: `kubeproof serve`, and etcd with kube-apiserver if they are on the PATH.

Arguments are files or folders with CustomResourceDefinitions, such as the ten of prometheus-operator; each server is then
measured with them, too, until it lists the objects of each. Figures are read from Linux's /proc. Those of kubeproof include its
controllers, scheduler and nodes, and reading the YAML files.
"""

from __future__ import annotations

import json
import os
import shutil
import ssl
import subprocess
import sys
import tempfile
import time
from base64 import b64decode
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from datetime import UTC, datetime
from http.client import HTTPSConnection
from pathlib import Path
from secrets import token_hex
from typing import Any, NamedTuple
from urllib.parse import urlsplit

import yaml

from kubeproof.conformance.record.etcd.server import find_free_ports, make_etcd_environment
from kubeproof.conformance.serve.credentials import generate_certificate, write_kubeconfig
from kubeproof.conformance.serve.manifests import read_manifests

ROUNDS = 3
START_S = 180
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"


class Cost(NamedTuple):
    """Processor seconds, and the peak of resident memory."""

    seconds: float
    mebibytes: float

    def __str__(self) -> str:
        return f"{self.seconds:.2f} s, {self.mebibytes:.0f} MiB"


def cost_of(*processes: subprocess.Popen[bytes]) -> Cost:
    ticks = kibibytes = 0
    for process in processes:
        ticks += sum(map(int, Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()[11:15]))
        kibibytes += int(Path(f"/proc/{process.pid}/status").read_text().partition("VmHWM:")[2].split()[0])
    return Cost(ticks / os.sysconf("SC_CLK_TCK"), kibibytes / 1024)


@contextmanager
def started(*command: str | Path, stdout: int = subprocess.DEVNULL) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(command, stdout=stdout, stderr=subprocess.DEVNULL, env=make_etcd_environment()) as process:
        try:
            yield process
        finally:
            process.terminate()


def until_accepted(kubeconfig: Path, path: str, body: Any = None) -> None:
    """Send a GET, or a POST of a body, until it succeeds."""
    config = yaml.safe_load(kubeconfig.read_text())
    cluster, token = config["clusters"][0]["cluster"], config["users"][0]["user"]["token"]
    trust = ssl.create_default_context(cadata=b64decode(cluster["certificate-authority-data"]).decode())
    headers, end = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}, time.monotonic() + START_S
    while time.monotonic() < end:
        connection = HTTPSConnection(urlsplit(cluster["server"]).netloc, context=trust, timeout=START_S)
        with suppress(OSError), closing(connection):
            connection.request("POST" if body else "GET", path, body and json.dumps(body), headers)
            if connection.getresponse().status < 300:
                return
        time.sleep(0.25)
    raise TimeoutError(path)


def until_listed(kubeconfig: Path, definitions: Sequence[Any]) -> None:
    until_accepted(kubeconfig, "/readyz")
    for spec in (each["spec"] for each in definitions):
        until_accepted(kubeconfig, f"/apis/{spec['group']}/{spec['versions'][0]['name']}/{spec['names']['plural']}")


def reference(folder: Path, paths: Sequence[str], definitions: Sequence[Any]) -> Cost:
    kubeconfig, program = folder / "reference", Path(sys.executable).with_name("kubeproof")
    options = [f"--kubeconfig={kubeconfig}", "--authorization=RBAC", *(f"--apply={path}" for path in paths)]
    with started(program, "serve", *options, stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        assert b"is ready" in process.stdout.readline()
        until_listed(kubeconfig, definitions)
        return cost_of(process)


def real(folder: Path, definitions: Sequence[Any]) -> Cost:
    client, peer, port = find_free_ports(3)
    identity, token, kubeconfig = generate_certificate("127.0.0.1", datetime.now(UTC)), token_hex(16), folder / "real"
    for name, content in (
        ("crt", identity.certificate),
        ("key", identity.key),
        ("tokens", f"{token},a,1,system:masters".encode()),
    ):
        (folder / name).write_bytes(content)
    write_kubeconfig(kubeconfig, {"real": f"https://127.0.0.1:{port}"}, identity.certificate, token)
    url = f"http://127.0.0.1:{client}"
    of_etcd = {
        "data-dir": folder / "etcd",
        "listen-client-urls": url,
        "advertise-client-urls": url,
        "listen-peer-urls": f"http://127.0.0.1:{peer}",
    }
    of_server = {
        "etcd-servers": url,
        "bind-address": "127.0.0.1",
        "secure-port": port,
        "tls-cert-file": folder / "crt",
        "tls-private-key-file": folder / "key",
        "token-auth-file": folder / "tokens",
        "authorization-mode": "RBAC",
        "service-cluster-ip-range": "10.96.0.0/16",
        "service-account-issuer": "https://kubernetes.default.svc",
        "service-account-key-file": folder / "crt",
        "service-account-signing-key-file": folder / "key",
        "endpoint-reconciler-type": "none",
    }
    with ExitStack() as stack:
        processes = [
            stack.enter_context(started(program, *(f"--{name}={value}" for name, value in options.items())))
            for program, options in (("etcd", of_etcd), ("kube-apiserver", of_server))
        ]
        until_accepted(kubeconfig, "/readyz")
        for each in definitions:
            until_accepted(kubeconfig, DEFINITIONS, each)
        until_listed(kubeconfig, definitions)
        return cost_of(*processes)


def main() -> None:
    """Print a line without definitions, and one with those of the arguments. Each has the best of some rounds."""
    if not Path("/proc/self/status").exists():
        print("skipped: there is no /proc")
        return
    has_real = shutil.which("etcd") and shutil.which("kube-apiserver")
    for paths in ([], sys.argv[1:]) if sys.argv[1:] else ([],):
        definitions, ours, theirs = [each.value for each in read_manifests(paths)], [], []
        for _ in range(ROUNDS):
            with tempfile.TemporaryDirectory() as folder:
                ours.append(reference(Path(folder), paths, definitions))
                theirs += [real(Path(folder), definitions)] if has_real else []
        line = f"ready with {len(definitions)} definitions: kubeproof serve {min(ours)}"
        if theirs:
            time_share, memory_share = (our / their for our, their in zip(min(ours), min(theirs), strict=True))
            line += f"; etcd and kube-apiserver {min(theirs)}; {time_share:.0%} of the time, {memory_share:.0%} of the memory"
        print(line, flush=True)


if __name__ == "__main__":
    main()
