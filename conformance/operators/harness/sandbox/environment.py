"""Prepares the command line, environment variables and home folder with which a replica of the operator starts.

Many tests run in parallel on a developer's machine, and none may reach a real cluster. So each replica gets a private home with
its own kubeconfig and webhook certificates, and variables that could point to another cluster are removed. Placeholders in the
user's command, such as `{kubeconfig}` and `{port}`, are replaced by those paths and by free ports.
"""

import os
import re
import shutil
import site
from collections.abc import Mapping
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple
from urllib.parse import urlsplit

from kubeproof.conformance.operators.harness.inputs import LOOPBACK, Operator
from kubeproof.conformance.operators.harness.sandbox.namespaces import SERVICE_ACCOUNT
from kubeproof.conformance.operators.harness.sandbox.pod import Host, Pod
from kubeproof.conformance.operators.harness.surroundings import Stub
from kubeproof.conformance.run.process.orphans import MARKER
from kubeproof.conformance.serve.credentials import NAME, Certificate, write_certificate, write_kubeconfig

PLACEHOLDER = re.compile(r"\{(kubeconfig|port|webhook_port|certificates|replica|configuration)\}")
OTHER_CLUSTERS = re.compile(r"KUBECONFIG|KUBERNETES_.*|KUBE_(?!FEATURE_).*|K8S_AUTH_.*|HELM_KUBE.*")
"""The caller's variables with which client-go, fabric8, Terraform, Ansible or Helm would find another cluster."""
IN_CLUSTER = re.compile(r"KUBERNETES_(MASTER|SERVICE_HOST|SERVICE_PORT.*)")
"""The variables that not even a plan may set."""
PROXY = re.compile(r"(HTTPS?|ALL)_PROXY", re.IGNORECASE)
CERTIFICATES = Path("k8s-webhook-server", "serving-certs")
"""Where controller-runtime looks for the certificate of its webhooks, below the folder for temporary files."""
GO_RUNTIME = {"GOMAXPROCS": "1", "GOGC": "400"}
"""Defaults that save a quarter of a Go operator's processor time. Tests run in parallel, and each process is short-lived."""


class Launch(NamedTuple):
    """A command and its environment without placeholders. `ports` are those that were filled in."""

    command: list[str]
    environment: dict[str, str]
    ports: frozenset[int] = frozenset()
    webhook_port: int | None = None


def prepare_launch(
    operator: Operator,
    replica: int,
    folder: Path,
    host: Host,
    url: str,
    identity: Certificate,
    token: str,
    container: Launch | None = None,
    pod: int | None = None,
) -> Launch:
    """Write a replica's files into its home folder, and return how to start it.

    `container` has the arguments and variables from the operator's manifests. A restart has the `pod` of an earlier replica.
    """
    kubeconfig = folder / ".kube" / "config"
    certificates = folder / CERTIFICATES
    kubeconfig.parent.mkdir(parents=True)
    write_kubeconfig(kubeconfig, {NAME: url}, identity.certificate, token, operator.namespace)
    if not certificates.exists():  # A volume may be mounted there.
        certificates.mkdir(parents=True)
        write_certificate(identity, certificates)
        (certificates / "ca.crt").write_bytes(identity.certificate)
    values = {"kubeconfig": str(kubeconfig), "certificates": str(certificates), "replica": str(replica)}
    values["configuration"] = str(folder / "configuration")
    (folder / "configuration").write_text(operator.configuration.replace("{kubeconfig}", str(kubeconfig)), encoding="utf-8")
    ports: list[int] = []
    with ExitStack() as reserved:  # all stay bound until the last is chosen, so they differ

        def fill_placeholder(found: re.Match[str]) -> str:
            # Each `{port}` gets a new port, and `{webhook_port}` gets one at its first use.
            if found[1] not in values or found[1] == "port":
                ports.append(reserved.enter_context(host.listen(LOOPBACK, 0)).getsockname()[1])
                values[found[1]] = str(ports[-1])
            return values[found[1]]

        command = [PLACEHOLDER.sub(fill_placeholder, word) for word in operator.command]
        planned = {name: PLACEHOLDER.sub(fill_placeholder, text) for name, text in operator.environment.items()}
    if container:
        command += container.command
        planned = container.environment | planned
    own = {"KUBECONFIG": str(kubeconfig), **_make_home(folder)}
    if isinstance(host, Pod):
        host.mounts[SERVICE_ACCOUNT] = _write_service_account(folder / "serviceaccount", operator.namespace, identity, token)
        port = str(urlsplit(url).port)
        own |= {"KUBERNETES_SERVICE_HOST": LOOPBACK, "KUBERNETES_SERVICE_PORT": port, "KUBERNETES_SERVICE_PORT_HTTPS": port}
    allowed = {name: text for name, text in planned.items() if not IN_CLUSTER.fullmatch(name)}
    host_name = {"HOSTNAME": name_host(pod or replica)}
    environment = inherit_environment(has_own_network=host.has_own_network) | host_name | allowed | own
    webhook_port = int(values["webhook_port"]) if "webhook_port" in values else None
    return Launch(_find_program(command), environment, frozenset(ports), webhook_port)


def prepare_stub_launch(stub: Stub, folder: Path, variables: Mapping[str, str]) -> Launch:
    """Create the home folder of a stub, and return how to start it."""
    folder.mkdir()
    command = [word.replace("{port}", str(stub.port)) for word in stub.command]
    return Launch(_find_program(command), {**inherit_environment(has_own_network=True), **variables, **_make_home(folder)})


def name_host(pod: int) -> str:
    """Return the name of the pod with this number, which is its host name."""
    return f"operator-{pod}"


def _find_program(command: list[str]) -> list[str]:
    program, *arguments = command
    return [program if os.sep in program else shutil.which(program) or program, *arguments]


def _make_home(folder: Path) -> dict[str, str]:
    return dict.fromkeys(("HOME", "TMPDIR", MARKER), str(folder))


def _write_service_account(folder: Path, namespace: str, identity: Certificate, token: str) -> Path:
    folder.mkdir()
    (folder / "token").write_bytes(token.encode())
    (folder / "namespace").write_bytes(namespace.encode())
    (folder / "ca.crt").write_bytes(identity.certificate)
    return folder


def inherit_environment(*, has_own_network: bool) -> dict[str, str]:
    """Return the caller's variables that are safe to pass on. Toolchains keep their caches despite the new home."""
    caller = dict(os.environ)
    if has_own_network:  # No proxy can be reached from there, and none knows the stubs.
        caller = {name: text for name, text in caller.items() if not PROXY.fullmatch(name)}
    home = Path(caller.get("HOME", "/"))
    defaults = {"XDG_CACHE_HOME": str(home / ".cache"), "GOPATH": str(home / "go"), "PYTHONUSERBASE": site.getuserbase()}
    direct = ",".join(filter(None, (caller.get("NO_PROXY") or caller.get("no_proxy"), LOOPBACK, "localhost")))
    kept = {name: text for name, text in caller.items() if not OTHER_CLUSTERS.fullmatch(name)}
    return GO_RUNTIME | defaults | kept | {"NO_PROXY": direct, "no_proxy": direct, "PYTHONUNBUFFERED": "1"}
