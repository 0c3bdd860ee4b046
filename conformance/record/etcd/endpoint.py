"""Connects to the members of a store that is already running, with the TLS and user options of etcdctl.

This handles `--endpoint`, `--cacert`, `--cert`, `--key` and `--user`. The URL and the PEM files are validated first, because
gRPC would report any mistake in them only as a failure to connect.
"""

import ssl
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from typing import NamedTuple
from urllib.parse import urlsplit

from kubeproof.conformance.record.etcd.client import Client, Failed, Tls, User
from kubeproof.conformance.run.disk.files import read_small

BYTES_MAX = 4 << 20


class NotReachable(Exception):
    """The options are wrong, or the store does not accept the requests."""


@dataclass(frozen=True, slots=True)
class Security:
    """The files of --cacert, --cert and --key, and the --user."""

    cacert: str | None = None
    cert: str | None = None
    key: str | None = None
    user: User | None = None


class Endpoint(NamedTuple):
    """A member of a store: its name in a trace, its URL as the user has written it, and a connection to it."""

    name: str
    url: str
    client: Client

    def fetch_version(self) -> str | None:
        """Return the version that the member reports, unless its Status fails."""
        with suppress(Failed):
            return self.client.fetch_status().version
        return None


@contextmanager
def connect_all(urls: str, security: Security, limit_s: float) -> Iterator[list[Endpoint]]:
    """Connect to members whose URLs are separated by commas, as for etcdctl. Raises NotReachable."""
    _reject_user(urls)  # A password may contain a comma.
    with ExitStack() as stack:
        yield [
            Endpoint(f"m{number}", url, stack.enter_context(connect(url, security, limit_s)))
            for number, url in enumerate(map(str.strip, urls.split(",")), 1)
        ]


def find_aliases(endpoints: Sequence[Endpoint], key: str) -> dict[Endpoint, Endpoint]:
    """Map each endpoint that is another name for an earlier one to that. Raises NotReachable if their clusters differ.

    It reads a key at each. An alias only counts as no further member, and must still get its requests: equal ids may also be a
    constant that all servers of a store report. Where a store reports no ids, as kine, only equal addresses are aliases.
    """
    clusters: dict[int, Endpoint] = {}
    members: dict[int | str, Endpoint] = {}
    aliases = {}
    for endpoint in endpoints:
        try:
            cluster, member = endpoint.client.fetch_ids(key)
        except Failed as failure:
            raise NotReachable(f"{endpoint.url}: {failure}") from None
        if cluster:
            clusters.setdefault(cluster, endpoint)
        first = members.setdefault(member or endpoint.client.address, endpoint)
        if first is not endpoint:
            aliases[endpoint] = first
    if len(clusters) > 1:
        found = " and ".join(f"{endpoint.url} of cluster {cluster:x}" for cluster, endpoint in clusters.items())
        raise NotReachable(f"--endpoint: expected the members of one cluster, got {found}")
    return aliases


def connect(url: str, security: Security, limit_s: float) -> Client:
    """Create a client for a URL. A bare HOST:PORT uses TLS if a certificate is given. Raises NotReachable."""
    has_files = bool(security.cacert or security.cert or security.key)
    _reject_user(url)
    try:
        parts = urlsplit(url if "//" in url else f"//{url}", scheme="https" if has_files else "http")
        is_url = parts.scheme in ("http", "https") and parts.hostname and parts.port != 0 and not parts.path.strip("/")
    except ValueError:
        is_url = False
    if not is_url:
        raise NotReachable(f"--endpoint: expected a URL such as http://127.0.0.1:2379, got {url or 'an empty one'}")
    if has_files and parts.scheme == "http":
        raise NotReachable(f"--endpoint: expected https:// with --cacert, --cert or --key, got {url}")
    return Client(parts.netloc, limit_s, _load_tls(security) if parts.scheme == "https" else None, security.user)


def _reject_user(url: str) -> None:
    if "@" in url:  # the URL is printed and recorded
        raise NotReachable("--endpoint: expected a URL without a user; name the user with --user")


def _load_tls(security: Security) -> Tls:
    if bool(security.cert) != bool(security.key):
        raise NotReachable("expected both --cert and --key, or neither")
    tls = Tls(
        _read_option_file("--cacert", security.cacert),
        _read_option_file("--key", security.key),
        _read_option_file("--cert", security.cert),
    )
    # The context also validates the files: given a wrong one, gRPC would just say that it cannot connect.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        problem = f"--cacert: {security.cacert}: expected certificates in PEM"
        if tls.authority is not None:
            context.load_verify_locations(cadata=tls.authority.decode("ascii", "ignore"))
        else:
            context.load_default_certs()
        problem = f"--cert, --key: expected a certificate and its unencrypted key in PEM, got {security.cert} and {security.key}"
        if security.cert:
            context.load_cert_chain(security.cert, security.key, password="")
    except OSError, ValueError:
        raise NotReachable(problem) from None
    return tls._replace(context=context)


def _read_option_file(option: str, path: str | None) -> bytes | None:
    try:
        return read_small(path, BYTES_MAX) if path else None
    except OSError as error:
        raise NotReachable(f"{option}: {path}: cannot be read: {error.strerror}") from None
