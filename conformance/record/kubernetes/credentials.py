"""Loads the credentials of a kubeconfig's user: a token, a password, a client certificate, or an exec plugin's output.

This lets `kubeproof record` log in with the kubeconfig that kubectl uses, also on managed clusters. kubeconfig.py calls
`load_credentials` at the start, and again when the credentials expire or are rejected. Exec plugins run as in client-go
(plugin/pkg/client/auth/exec/exec.go).
"""

import json
import os
import shutil
import subprocess
from base64 import b64encode
from datetime import UTC, datetime
from typing import Annotated, Any, Literal, NamedTuple

import msgspec

from kubeproof.conformance.record.kubernetes.entries import BYTES_MAX, Cluster, Exec, User, read_pem
from kubeproof.conformance.run.disk.files import read_small
from kubeproof.conformance.run.process.children import start_command
from kubeproof.conformance.run.text.progress import hide_progress

EXEC_EXTENSION = "client.authentication.k8s.io/exec"
STDIN = 0
NEVER = datetime.min.replace(tzinfo=UTC)
"""Go's zero time, which says that a credential does not expire."""


class Credentials(NamedTuple):
    """The value of the header Authorization, and a client certificate with its key in PEM. Each may be empty."""

    authorization: str = ""
    certificate: bytes = b""
    key: bytes = b""
    expires: datetime | None = None


class _Status(msgspec.Struct, rename="camel"):
    token: str | None = None
    client_certificate_data: str | None = None
    client_key_data: str | None = None
    expiration_timestamp: Annotated[datetime, msgspec.Meta(tz=True)] | None = None


class _ExecCredential(msgspec.Struct, rename="camel"):
    api_version: str
    status: _Status
    kind: Literal["ExecCredential"] = "ExecCredential"


def load_credentials(user: User, cluster: Cluster) -> Credentials:
    """Return the present credentials. A plugin runs only for a user who has no others. Raises OSError and ValueError."""
    authorization = _read_authorization(user)
    if certificate := read_pem(user.client_certificate_data, user.client_certificate):
        return Credentials(authorization, certificate, read_pem(user.client_key_data, user.client_key) or certificate)
    if authorization or user.exec is None:
        return Credentials(authorization)
    return _read_output(user.exec, _run_plugin(user.exec, cluster))


def _read_authorization(user: User) -> str:
    if token := _read_token(user):
        return f"Bearer {token}"
    if user.username:
        return "Basic " + b64encode(f"{user.username}:{user.password}".encode()).decode()
    return ""


def _read_token(user: User) -> str:
    """Return the bearer token, or "". A readable `tokenFile` takes precedence over `token`."""
    token = user.token
    if provider := user.auth_provider:
        if provider.name != "oidc":
            raise ValueError(f"kubectl has removed the auth-provider {provider.name}: use its exec plugin")
        if not isinstance(provider.config.get("id-token"), str):
            raise ValueError("id-token is missing")
        token = provider.config["id-token"]  # Renewing it would use up a refresh token that kubectl still needs.
    if user.token_file:
        try:
            token = read_small(user.token_file, BYTES_MAX).decode().strip() or token
        except OSError:
            if not token:
                raise
        if not token:
            raise ValueError(f"{user.token_file} is empty")
    return token.strip()


def _run_plugin(plugin: Exec, cluster: Cluster) -> bytes:
    """Return the plugin's standard output. Its prompts and errors go straight to the user."""
    is_interactive = plugin.interactive_mode != "Never" and os.isatty(STDIN)
    if plugin.interactive_mode == "Always" and not is_interactive:
        raise ValueError(f"exec: {plugin.command} has the interactiveMode Always, but standard input is not a terminal")
    spec: dict[str, Any] = {"interactive": is_interactive}
    if plugin.provide_cluster_info:
        spec["cluster"] = _describe(cluster)
    request = {"kind": "ExecCredential", "apiVersion": plugin.api_version, "spec": spec}
    variables = {variable.name: variable.value or "" for variable in plugin.env}
    try:
        with (
            hide_progress(),
            start_command(
                [plugin.command, *plugin.args],
                leaves_children=True,  # such as a browser, or a tunnel to the server
                executable=shutil.which(plugin.command),  # Go searches its own PATH, and not the one in `env`.
                env=os.environ | variables | {"KUBERNETES_EXEC_INFO": json.dumps(request, separators=(",", ":"))},
                stdin=STDIN if is_interactive else subprocess.DEVNULL,
                stdout=subprocess.PIPE,
            ) as process,
        ):
            output, _ = process.communicate()
    except OSError as error:
        raise ValueError(f"exec: cannot run {plugin.command}: {error.strerror}. {plugin.install_hint}") from None
    if process.returncode:
        raise ValueError(f"exec: {plugin.command} failed with exit code {process.returncode}")
    return output


def _describe(cluster: Cluster) -> dict[str, Any]:
    """Return a cluster as plugins get it: with the content of the authority's file, and only their own extension."""
    fields = {
        "server": cluster.server,
        "tls-server-name": cluster.tls_server_name,
        "insecure-skip-tls-verify": cluster.insecure_skip_tls_verify,
        "certificate-authority-data": b64encode(cluster.read_authority()).decode(),
        "proxy-url": cluster.proxy_url,
        "disable-compression": cluster.disable_compression,
    }
    extensions = {extension.name: extension.extension for extension in cluster.extensions}
    return {key: value for key, value in fields.items() if value} | {"config": extensions.get(EXEC_EXTENSION)}


def _read_output(plugin: Exec, output: bytes) -> Credentials:
    """Parse the ExecCredential that a plugin has printed. Errors do not quote the output, which may contain a secret."""
    decode = msgspec.json.decode if output.lstrip().startswith(b"{") else msgspec.yaml.decode
    try:
        response = decode(output, type=_ExecCredential)
    except msgspec.DecodeError as error:
        problem = error if isinstance(error, msgspec.ValidationError) else "its output is neither JSON nor YAML"
        raise ValueError(f"exec: expected an ExecCredential from {plugin.command}: {problem}") from None
    if response.api_version != plugin.api_version:
        raise ValueError(f"exec: expected {plugin.api_version} from {plugin.command}, got {response.api_version}")
    status = response.status
    certificate = (status.client_certificate_data or "").encode()
    key = (status.client_key_data or "").encode()
    if bool(certificate) != bool(key):
        raise ValueError(f"exec: {plugin.command} has printed only a certificate or a key, not both")
    if not (status.token or certificate):
        raise ValueError(f"exec: {plugin.command} has printed neither a token nor a certificate")
    expires = None if status.expiration_timestamp == NEVER else status.expiration_timestamp
    return Credentials(f"Bearer {status.token.strip()}" if status.token else "", certificate, key, expires)
