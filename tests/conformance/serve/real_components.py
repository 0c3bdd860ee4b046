"""Starts the unmodified components of Kubernetes, where they are installed."""

import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path

import pytest

from kubeproof.conformance.conform.real_replay.control_plane import make_server_flags
from kubeproof.conformance.record.etcd.server import find_free_ports
from kubeproof.conformance.serve.credentials import generate_certificate, write_kubeconfig
from tests.timing import TIMEOUT_S

API_SERVER, SCHEDULER, CONTROLLER_MANAGER = "kube-apiserver", "kube-scheduler", "kube-controller-manager"


def find(program: str) -> str:
    """Find a program, or skip the test."""
    found = shutil.which(program)
    return found or pytest.skip(
        f"no {program} is on the PATH: take it from https://dl.k8s.io, or kubernetes-server of conda-forge"
    )


@contextmanager
def component(program: str, folder: Path, kubeconfig: Path, *flags: str) -> Iterator[None]:
    """Run a scheduler or a controller manager, which leads at once unless the flags say otherwise."""
    (port,) = find_free_ports(1)
    options = ["--bind-address=127.0.0.1", f"--secure-port={port}", f"--cert-dir={folder}"]
    options += [f"--kubeconfig={kubeconfig}", "--leader-elect=false", *flags]
    if program == CONTROLLER_MANAGER:
        options.append("--node-monitor-grace-period=1h")  # the nodes of some tests do not renew their leases
    with _running(program, options, folder):
        yield


@contextmanager
def api_server(folder: Path, etcd: str) -> Iterator[Path]:
    """Run an API server on a store. Returns the kubeconfig."""
    (port,) = find_free_ports(1)
    identity = generate_certificate("127.0.0.1", datetime.now(UTC))
    certificate = folder / "tls.crt"
    certificate.write_bytes(identity.certificate)
    key = folder / "tls.key"
    key.write_bytes(identity.key)
    options = {
        **make_server_flags(port, (), certificate, key, "token"),
        "etcd-servers": etcd,
        "authorization-mode": "AlwaysAllow",
        "service-cluster-ip-range": "10.96.0.0/16",
        "service-account-issuer": "https://kubernetes.default.svc",
        "endpoint-reconciler-type": "none",
    }
    kubeconfig = folder / "kubeconfig"
    write_kubeconfig(kubeconfig, {"real": f"https://127.0.0.1:{port}"}, identity.certificate, "token")
    with _running(API_SERVER, [f"--{name}={value}" for name, value in options.items()], folder):
        yield kubeconfig


@contextmanager
def _running(program: str, options: list[str], folder: Path) -> Iterator[None]:
    with (folder / f"{program}.log").open("wb") as log:
        process = subprocess.Popen([find(program), *options], stdout=log, stderr=log)
        try:
            yield
        finally:
            process.terminate()
            process.wait(TIMEOUT_S)
