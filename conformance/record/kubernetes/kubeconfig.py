"""Finds out how to reach an API server, as kubectl does. Kubernetes' own Python client interprets the kubeconfig."""

from __future__ import annotations

import binascii
import os
import ssl
from base64 import b64encode
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from threading import Lock
from types import SimpleNamespace
from typing import Any, NamedTuple
from urllib.parse import quote, urlsplit

import yaml
from kubernetes.config import ConfigException, incluster_config
from kubernetes.config.exec_provider import ExecProvider
from kubernetes.config.kube_config import ConfigNode, KubeConfigLoader

from kubeproof.conformance.run.files import read_small
from kubeproof.conformance.run.names import unknown_value
from kubeproof.conformance.run.verdict import InvalidInput

OPTION = "--kubeconfig"
IN_CLUSTER = "in-cluster"
"""The name of the server that a pod's service account leads to."""
BYTES_MAX = 4 << 20
CREDENTIALS = ("token", "tokenFile", "username", "client-certificate", "client-certificate-data")
"""With one of these, client-go does not run an exec plugin."""


class Settings(NamedTuple):
    """All that a connection needs. The credentials are in `headers` or `tls`; a server without TLS has none of the latter."""

    url: str
    headers: Sequence[tuple[str, str]]
    tls: ssl.SSLContext | None
    server_name: str | None = None
    proxy: str | None = None
    expires: datetime | None = None


class Access:
    """A server by the name of its context. Its settings are loaded again when the credentials have expired or were rejected."""

    def __init__(self, name: str, source: str, load: Callable[[], Settings]) -> None:
        self.name, self._source, self._load = name, source, load
        self._lock = Lock()  # all streams are rejected at once, and a plugin may ask the user to log in
        with _reported(source):
            self._settings = load()
        self.url = self._settings.url

    def settings(self, rejected: Settings | None = None) -> Settings:
        """The present settings. Raises InvalidInput."""
        with self._lock, _reported(self._source):
            expires = self._settings.expires
            if self._settings is rejected or (expires is not None and expires <= datetime.now(UTC)):
                self._settings = self._load()
            return self._settings


def read_kubeconfig(path: str | None, context: str | None = None) -> Access:
    """The server of a context; without one, of the current context. Raises InvalidInput.

    Without a path, the files are those of KUBECONFIG, or else ~/.kube/config. If there are none, a pod uses its service account.
    """
    named = os.environ.get("KUBECONFIG") or os.path.expanduser("~/.kube/config")
    paths = [path] if path else [each for each in named.split(os.pathsep) if os.path.exists(each)]
    if not paths:
        if context or not os.environ.get(incluster_config.SERVICE_HOST_ENV_NAME):
            raise InvalidInput(OPTION, None, f"there is no {named}: name a kubeconfig with {OPTION} or KUBECONFIG")
        return Access(IN_CLUSTER, "the service account of this pod", _in_cluster)
    source, config = os.pathsep.join(paths), _merged(paths)
    if not (name := context or config["current-context"]):
        raise InvalidInput(OPTION, None, f"{source}: there is no current context: name one with --context")
    if name not in config["contexts"]:
        raise InvalidInput("--context" if context else OPTION, None, f"{source}: {unknown_value(name, config['contexts'])}")
    return Access(name, source, partial(_of_context, config, name))


def _merged(paths: Sequence[str]) -> dict[str, Any]:
    """The parts of all files by name; the first file that has one wins.

    The library's own merger reads files of any size, and takes the current context from the last file.
    """
    merged: dict[str, Any] = {"current-context": "", "contexts": {}, "clusters": {}, "users": {}}
    for path in paths:
        with _reported(path):
            config = yaml.safe_load(read_small(path, BYTES_MAX)) or {}
            merged["current-context"] = merged["current-context"] or str(config.get("current-context") or "")
            for sort in ("context", "cluster", "user"):
                for each in config.get(f"{sort}s") or ():
                    merged[f"{sort}s"].setdefault(str(each["name"]), (each.get(sort) or {}, os.path.abspath(path)))
    return merged


def _of_context(config: Mapping[str, Any], name: str) -> Settings:
    context = config["contexts"][name][0]
    cluster, user = _part(config, "cluster", context["cluster"]), _part(config, "user", context.get("user"))
    expires = None
    if "exec" in user and not user.keys() & CREDENTIALS:
        expires = _run_plugin(user, cluster)
    if provider := user.get("auth-provider"):
        # The library would ask the cloud's metadata server, or use up a refresh token that kubectl still needs.
        if provider.get("name") != "oidc":
            raise ValueError(f"kubectl has removed the auth-provider {provider.get('name')}: use its exec plugin")
        user["token"] = provider["config"]["id-token"]
    if "tokenFile" in user and ("token" not in user or os.path.exists(user["tokenFile"])):  # the file wins, as in client-go
        user["token"] = read_small(user["tokenFile"], BYTES_MAX).decode().strip()
    given = {key: value for key, value in user.items() if key not in ("exec", "auth-provider", "tokenFile")}
    chosen = {
        "contexts": [{"name": name, "context": {"cluster": name, "user": name}}],
        "clusters": [{"name": name, "cluster": cluster}],
        "users": [{"name": name, "user": given}],
    }
    return _settings(KubeConfigLoader(chosen, name), [*_impersonation(user)])._replace(expires=expires)


def _part(config: Mapping[str, Any], sort: str, name: Any) -> dict[str, Any]:
    """A cluster or a user without its empty fields. Paths in it are relative to its own file."""
    if not name and sort == "user":
        return {}
    if str(name) not in config[f"{sort}s"]:
        raise ValueError(f"there is no {sort} {name}")
    fields, path = config[f"{sort}s"][str(name)]
    part, folder = {key: value for key, value in fields.items() if value}, Path(path).parent
    for key in part.keys() & {"certificate-authority", "client-certificate", "client-key", "tokenFile"}:
        part[key] = str(folder / part[key])
    if os.sep in part.get("exec", {}).get("command", ""):
        part["exec"] = part["exec"] | {"command": str(folder / part["exec"]["command"])}
    return part


def _run_plugin(user: dict[str, Any], cluster: Mapping[str, Any]) -> datetime | None:
    """Add the credentials that an exec plugin prints to a user. Returns when they expire.

    The library's loader would only log that the plugin has failed, and go on without credentials.
    """
    plugin = user["exec"]
    try:
        status = ExecProvider(ConfigNode("exec", plugin), None, ConfigNode("cluster", dict(cluster))).run()
    except OSError as error:
        raise ValueError(f"exec: cannot run {plugin['command']}: {error.strerror}. {plugin.get('installHint') or ''}") from None
    if status.get("token"):
        user["token"] = status["token"]
    if status.get("clientCertificateData"):
        user["client-certificate-data"] = b64encode(status["clientCertificateData"].encode())
        user["client-key-data"] = b64encode(status["clientKeyData"].encode())
    if not user.keys() & CREDENTIALS:
        raise ValueError(f"exec: {plugin['command']} has printed neither a token nor a certificate")
    expires = status.get("expirationTimestamp")
    return datetime.fromisoformat(expires).astimezone(UTC) if expires else None


def _impersonation(user: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """The headers of Kubernetes' "User impersonation", which the library lacks."""
    yield from ((header, user[key]) for key, header in (("as", "Impersonate-User"), ("as-uid", "Impersonate-Uid")) if key in user)
    yield from (("Impersonate-Group", group) for group in user.get("as-groups", ()))
    for key, values in user.get("as-user-extra", {}).items():
        yield from ((f"Impersonate-Extra-{quote(key, safe='')}", value) for value in values)


def _in_cluster() -> Settings:
    files = incluster_config.SERVICE_TOKEN_FILENAME, incluster_config.SERVICE_CERT_FILENAME
    return _settings(incluster_config.InClusterConfigLoader(*files), [])


def _settings(loader: Any, headers: list[tuple[str, str]]) -> Settings:
    # The library's own class for these takes a proxy from the environment.
    loaded = SimpleNamespace(
        host="", api_key={}, ssl_ca_cert=None, cert_file=None, key_file=None, verify_ssl=True, tls_server_name=None, proxy=None
    )
    loader.load_and_set(loaded)
    url = _url("a server", loaded.host, ("http", "https"))
    headers += [("Authorization", value.strip()) for value in loaded.api_key.values()]
    if not all(value.isascii() and value.isprintable() for _, value in headers):
        raise ValueError("expected only printable ASCII characters in the token and in the names to impersonate")
    proxy = loaded.proxy and _url("a proxy", loaded.proxy, ("http", "https", "socks5"))
    return Settings(url, headers, _tls(loaded) if url.startswith("https") else None, loaded.tls_server_name, proxy)


def _url(what: str, text: str, schemes: Sequence[str]) -> str:
    url = urlsplit(text)
    if url.scheme not in schemes or not url.hostname or url.port == 0:
        raise ValueError(f"expected the URL of {what}, got {text or 'none'}")
    return text


class _SharedContext(ssl.SSLContext):
    """The threads of all streams connect with it at once."""

    def set_alpn_protocols(self, _protocols: Iterable[str]) -> None:
        """Do nothing. urllib3 calls this for each connection, and OpenSSL would free a list that another thread is reading."""


def _tls(loaded: SimpleNamespace) -> ssl.SSLContext:
    # Since 3.13 the default context demands key identifiers, which older EKS lacks (kubernetes-client/python#2394).
    context = _SharedContext(ssl.PROTOCOL_TLS_CLIENT)
    if loaded.ssl_ca_cert:
        context.load_verify_locations(loaded.ssl_ca_cert)
    else:
        context.load_default_certs()
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # Go also trusts an intermediate authority by itself
    if not loaded.verify_ssl:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if loaded.cert_file:
        context.load_cert_chain(loaded.cert_file, loaded.key_file, password="")
    return context


@contextmanager
def _reported(source: str) -> Iterator[None]:
    """Turn all that a malformed kubeconfig causes into one line."""
    try:
        yield
        return
    except ssl.SSLError:
        problem = f"{source}: expected certificates, and an unencrypted key that belongs to the client's, in PEM"
    except OSError as error:
        problem = f"{error.filename or source}: cannot be read: {error.strerror or error}"
    except KeyError as error:
        problem = f"{source}: {error.args[0]} is missing"
    except RecursionError:
        problem = f"{source}: expected a kubeconfig, got too deeply nested values"
    except yaml.MarkedYAMLError as error:  # its text quotes the line, which may have a token
        problem = f"{source}:{error.problem_mark.line + 1 if error.problem_mark else 1}: expected YAML: {error.problem}"
    except (yaml.YAMLError, AttributeError, TypeError, binascii.Error) as error:
        problem = f"{source}: expected a kubeconfig: {error}"
    except (ConfigException, ValueError) as error:
        problem = f"{source}: {error}"
    raise InvalidInput(OPTION, None, " ".join(problem.split()))
