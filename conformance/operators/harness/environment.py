"""What a replica is started with: a kubeconfig of the test's cluster and of no other, a home of its own, free ports."""

from __future__ import annotations

import os
import re
import shutil
import site
import socket
from collections.abc import Mapping
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.operators.harness.guard import MARKER
from kubeproof.conformance.operators.harness.inputs import Operator
from kubeproof.conformance.serve.credentials import NAME, Certificate, write_certificate, write_kubeconfig

LOOPBACK = "127.0.0.1"
PLACEHOLDER = re.compile(r"\{(kubeconfig|port|webhook_port|certificates|replica|configuration)\}")
OTHER_CLUSTERS = re.compile(r"KUBECONFIG|KUBERNETES_.*|KUBE_(?!FEATURE_).*|K8S_AUTH_.*|HELM_KUBE.*")
"""The caller's variables with which client-go, fabric8, Terraform, Ansible or Helm would find another cluster."""
IN_CLUSTER = re.compile(r"KUBERNETES_(MASTER|SERVICE_HOST|SERVICE_PORT.*)")
"""Those that not even a plan may set."""
CERTIFICATES = Path("k8s-webhook-server", "serving-certs")
"""Where controller-runtime looks for the certificate of its webhooks, below the folder for temporary files."""
GO_RUNTIME = {"GOMAXPROCS": "1", "GOGC": "400"}
"""Defaults that save a quarter of a Go operator's processor time. Tests run in parallel, and each process is short-lived."""


class Launch(NamedTuple):
    """A command and its environment without placeholders. `ports` are those that were filled in."""

    command: list[str]
    environment: dict[str, str]
    ports: frozenset[int]
    webhook_port: int | None


def launch(operator: Operator, replica: int, folder: Path, url: str, identity: Certificate, token: str) -> Launch:
    """Write the files of a replica into a new folder, which is its home."""
    kubeconfig, certificates = folder / ".kube" / "config", folder / CERTIFICATES
    kubeconfig.parent.mkdir(parents=True)
    certificates.mkdir(parents=True)
    namespace = (operator.service_account or "default").partition("/")[0]
    write_kubeconfig(kubeconfig, {NAME: url}, identity.certificate, token, namespace)
    write_certificate(identity, certificates)
    (certificates / "ca.crt").write_bytes(identity.certificate)
    values = {"kubeconfig": str(kubeconfig), "certificates": str(certificates), "replica": str(replica)}
    values["configuration"] = str(folder / "configuration")
    (folder / "configuration").write_text(operator.configuration.replace("{kubeconfig}", str(kubeconfig)), encoding="utf-8")
    ports: list[int] = []
    with ExitStack() as reserved:  # all stay bound until the last is chosen, so they differ

        def value(found: re.Match[str]) -> str:
            if found[1] not in values or found[1] == "port":
                ports.append(reserved.enter_context(socket.create_server((LOOPBACK, 0))).getsockname()[1])
                values[found[1]] = str(ports[-1])
            return values[found[1]]

        command = [PLACEHOLDER.sub(value, each) for each in operator.command]
        planned = {name: PLACEHOLDER.sub(value, text) for name, text in operator.environment.items()}
    command[0] = command[0] if os.sep in command[0] else shutil.which(command[0]) or command[0]
    own = {"KUBECONFIG": str(kubeconfig), "HOME": str(folder), "TMPDIR": str(folder), MARKER: str(folder)}
    allowed = {name: text for name, text in planned.items() if not IN_CLUSTER.fullmatch(name)}
    environment = _inherited(os.environ) | {"HOSTNAME": f"operator-{replica}"} | allowed | own
    return Launch(command, environment, frozenset(ports), int(values["webhook_port"]) if "webhook_port" in values else None)


def _inherited(caller: Mapping[str, str]) -> dict[str, str]:
    """The caller's variables. Toolchains keep their caches, although the home is another."""
    home = Path(caller.get("HOME", "/"))
    defaults = {"XDG_CACHE_HOME": str(home / ".cache"), "GOPATH": str(home / "go"), "PYTHONUSERBASE": site.getuserbase()}
    direct = ",".join(filter(None, (caller.get("NO_PROXY") or caller.get("no_proxy"), LOOPBACK, "localhost")))
    kept = {name: text for name, text in caller.items() if not OTHER_CLUSTERS.fullmatch(name)}
    return GO_RUNTIME | defaults | kept | {"NO_PROXY": direct, "no_proxy": direct, "PYTHONUNBUFFERED": "1"}
