"""Turns a kubeconfig into the settings for a connection to an API server, as kubectl does (client-go, tools/clientcmd).

`read_kubeconfig` finds the files and selects the context, or falls back to the service account inside a pod. It returns an
`Access`, from which client.py gets the URL, headers, TLS context and proxy. A recording can outlast a token, so `Access`
reloads the credentials when necessary. Any mistake in the files becomes a one-line error.

The official client (kubernetes 37) cannot replace this. It ignores `as`, so requests would have the rights of the administrator,
and it sends the newline of a `tokenFile` as part of the token. It also writes private keys to temporary files, which a kill
leaves behind, and takes four times as long to import.
"""

import binascii
import os
import re
import ssl
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from functools import partial
from threading import Lock
from typing import NamedTuple
from urllib.parse import quote, urlsplit

import msgspec

from kubeproof.conformance.record.kubernetes.credentials import Credentials, load_credentials
from kubeproof.conformance.record.kubernetes.entries import Cluster, Kubeconfig, User
from kubeproof.conformance.record.kubernetes.proxies import choose_proxy
from kubeproof.conformance.record.kubernetes.tls import create_context
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_bodies import NotYaml

OPTION = "--kubeconfig"
IN_CLUSTER = "in-cluster"
"""The name of the server that a pod's service account leads to."""
SERVICE_ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"


class Settings(NamedTuple):
    """Everything that a connection needs. The credentials are in `headers` or `tls`, which is None for plain HTTP."""

    url: str
    headers: Sequence[tuple[str, str]]
    tls: ssl.SSLContext | None
    server_name: str | None = None
    proxy: str | None = None
    proxy_tls: ssl.SSLContext | None = None
    expires: datetime | None = None
    without_certificate: Settings | None = None
    """If `tls` has a client certificate, the settings for a request with a token of its own."""


class Access:
    """The access to one API server, named after its context. It reloads credentials that have expired or were rejected."""

    def __init__(
        self,
        name: str,
        source: str,
        load: Callable[[], Settings],
        *,
        withholds_credentials: bool = False,
        flags: Sequence[str] = (),
    ) -> None:
        self.name = name
        self.flags = flags
        """Those with which kubectl reaches the same server."""
        self.withholds_credentials = withholds_credentials
        """Whether the kubeconfig has credentials that are not sent, since the server has no TLS."""
        self._source = source
        self._load = load
        self._lock = Lock()  # all streams are rejected at once, and a plugin may ask the user to log in
        with _report_config_errors(source):
            self._settings = load()
        self.url = self._settings.url

    def get_settings(self, rejected: Settings | None = None) -> Settings:
        """Return the current settings. Pass those that the server has `rejected` to reload them. Raises InvalidInput."""
        with self._lock, _report_config_errors(self._source):
            expires = self._settings.expires
            if self._settings is rejected or (expires is not None and expires <= datetime.now(UTC)):
                self._settings = self._load()
            return self._settings


def read_kubeconfig(path: str | None, context: str | None = None, *, needs_choice: bool = False) -> Access:
    """Return the access to the server of a context, by default the current one. Raises InvalidInput.

    Without a path, the files are those of KUBECONFIG, or else ~/.kube/config. If there are none, a pod uses its service
    account. With `needs_choice`, the current context counts only if it is the only one.
    """
    search_path = os.environ.get("KUBECONFIG") or os.path.expanduser("~/.kube/config")
    paths = [path] if path else [candidate for candidate in search_path.split(os.pathsep) if os.path.exists(candidate)]
    if not paths:
        if context or not os.environ.get("KUBERNETES_SERVICE_HOST"):
            raise InvalidInput(OPTION, None, f"there is no {search_path}: name a kubeconfig with {OPTION} or KUBECONFIG")
        return Access(IN_CLUSTER, "the service account of this pod", _load_in_cluster)
    source = os.pathsep.join(paths)
    config = Kubeconfig()
    for file in paths:
        with _report_config_errors(file):
            config.merge(file)
    if needs_choice and not context and len(config.contexts) > 1:
        raise InvalidInput(OPTION, None, f"{source}: expected one context, got {len(config.contexts)}: name one with --context")
    if not (name := context or config.current_context):
        raise InvalidInput(OPTION, None, f"{source}: there is no current context: name one with --context")
    if name not in config.contexts:
        raise InvalidInput("--context" if context else OPTION, None, f"{source}: {explain_unknown_value(name, config.contexts)}")
    with _report_config_errors(source):
        cluster, user = config.resolve(name)
    if cluster.server and "://" not in cluster.server:  # kubectl does so even if the entry has a certificate authority.
        cluster = msgspec.structs.replace(cluster, server=f"http://{cluster.server}")
    sent = user
    if not cluster.server.lower().startswith("https://"):  # Anybody on the way could read credentials.
        sent = User(as_user=user.as_user, as_uid=user.as_uid, as_groups=user.as_groups, as_user_extra=user.as_user_extra)
    flags = [*([OPTION, path] if path else []), "--context", name]
    return Access(name, source, partial(load_settings, cluster, sent), withholds_credentials=sent != user, flags=flags)


def _load_in_cluster() -> Settings:
    host = os.environ["KUBERNETES_SERVICE_HOST"]
    if "KUBERNETES_SERVICE_PORT" not in os.environ:
        raise ValueError("KUBERNETES_SERVICE_PORT is missing")
    if ":" in host:
        host = f"[{host}]"
    cluster = Cluster(
        f"https://{host}:{os.environ['KUBERNETES_SERVICE_PORT']}", certificate_authority=f"{SERVICE_ACCOUNT}/ca.crt"
    )
    return load_settings(cluster, User(token_file=f"{SERVICE_ACCOUNT}/token"))


def load_settings(cluster: Cluster, user: User) -> Settings:
    """Return the settings for two entries of a kubeconfig. `Access` reports what this raises."""
    url = re.sub(r"(?<=://)[^/]*@", "", cluster.server).rstrip("/")  # Messages show it, and no request uses its password.
    if not _is_url(url, ("http", "https")):
        raise ValueError(f"expected the URL of a server, got {url or 'none'}")
    proxy = cluster.proxy_url or choose_proxy(url, os.environ)
    if proxy and not _is_url(proxy, ("http", "https", "socks5", "socks5h")):  # It may have a password, so it is not shown.
        source = "proxy-url" if cluster.proxy_url else f"{urlsplit(url).scheme.upper()}_PROXY"
        raise ValueError(f"{source}: expected the URL of a proxy, with http, https or socks5")
    credentials = load_credentials(user, cluster)
    headers = [*_impersonate(user)]
    if credentials.authorization:
        headers.append(("Authorization", credentials.authorization))
    if not all(value.isascii() and value.isprintable() for _, value in headers):
        raise ValueError("expected only printable ASCII characters in the token and in the names to impersonate")
    create_tls = partial(create_context, cluster, credentials)
    tls = proxy_tls = None
    if urlsplit(url).scheme == "https":
        tls = create_tls()
    if proxy and urlsplit(proxy).scheme == "https":  # Go connects to a proxy with the server's TLS settings.
        proxy_tls = create_tls()
        proxy_tls.load_default_certs()
    settings = Settings(url, headers, tls, cluster.tls_server_name or None, proxy, proxy_tls, credentials.expires)
    if tls and credentials.certificate:
        return settings._replace(without_certificate=settings._replace(tls=create_context(cluster, Credentials())))
    return settings


def _impersonate(user: User) -> Iterator[tuple[str, str]]:
    """Yield the headers of Kubernetes' "User impersonation"."""
    if user.as_user:
        yield "Impersonate-User", user.as_user
    if user.as_uid:
        yield "Impersonate-Uid", user.as_uid
    for group in user.as_groups:
        yield "Impersonate-Group", group
    for key, values in user.as_user_extra.items():
        for value in values:
            yield f"Impersonate-Extra-{quote(key, safe='')}", value


def _is_url(text: str, schemes: Sequence[str]) -> bool:
    try:
        url = urlsplit(text)
        return url.scheme in schemes and bool(url.hostname) and url.port != 0
    except ValueError:
        return False


@contextmanager
def _report_config_errors(source: str) -> Iterator[None]:
    """Convert any exception that a malformed kubeconfig causes into a one-line InvalidInput."""
    try:
        yield
        return
    except ssl.SSLError:
        problem = f"{source}: expected certificates, and an unencrypted key that belongs to the client's, in PEM"
    except OSError as error:
        problem = f"{error.filename or source}: cannot be read: {error.strerror or error}"
    except RecursionError:
        problem = f"{source}: expected a kubeconfig, got too deeply nested values"
    except NotYaml as error:
        problem = f"{source}:{error.line or 1}: expected YAML: {error.problem}"
    except (msgspec.ValidationError, binascii.Error) as error:
        problem = f"{source}: expected a kubeconfig: {error}"
    except ValueError as error:
        problem = f"{source}: {error}"
    raise InvalidInput(OPTION, None, " ".join(problem.split()))
