"""Connects to a host as Helm would without kubeproof: directly, or through the proxy that the user's variables name.

The rules are those of Go's `httpproxy`. Like git, it also takes ALL_PROXY.
"""

import asyncio
import os
import re
from base64 import b64encode
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from ipaddress import ip_address, ip_network
from typing import NamedTuple
from urllib.parse import unquote_to_bytes, urlsplit

from kubeproof.conformance.systems.kubernetes.inputs.remote.addresses import Address
from kubeproof.conformance.systems.kubernetes.inputs.remote.transfer import DownloadError

PORTS = {"http": 80, "https": 443, "socks5": 1080, "socks5h": 1080}
CORRECT_PROXY = "correct HTTPS_PROXY, HTTP_PROXY or ALL_PROXY"
OPEN_PROXY = "let your proxy allow that host, put the proxy's login into HTTPS_PROXY, or add the host to NO_PROXY"
END_OF_HEAD = b"\r\n\r\n"


class Connection(NamedTuple):
    """Both directions of a connection."""

    reader: asyncio.StreamReader
    writer: asyncio.StreamWriter


class Upstream(NamedTuple):
    """A proxy of the user."""

    scheme: str
    name: str
    port: int
    user: bytes
    password: bytes

    @property
    def speaks_http(self) -> bool:
        """Whether it is no proxy of SOCKS."""
        return self.scheme in ("http", "https")

    @property
    def headers(self) -> list[bytes]:
        """The lines that log the user in."""
        return [b"Proxy-Authorization: Basic " + b64encode(self.user + b":" + self.password)] if self.user else []


def choose_upstream(address: Address, configured: str | None = None) -> Upstream | None:
    """Return the proxy for an address. One that is `configured` overrides the variables. Raises DownloadError."""
    url = configured
    if url is None:
        url = _read_variable(f"{address.scheme}_proxy") or _read_variable("all_proxy")
    exceptions = _read_variable("no_proxy").lower().replace(",", " ").split()
    if not url or address.is_loopback or any(_is_excepted(address, entry) for entry in exceptions):
        return None
    with suppress(ValueError):
        parts = urlsplit(url if "://" in url else f"http://{url}")
        if parts.scheme in PORTS and parts.hostname:
            user = unquote_to_bytes(parts.username or "")
            password = unquote_to_bytes(parts.password or "")
            return Upstream(parts.scheme, parts.hostname, parts.port or PORTS[parts.scheme], user, password)
    raise DownloadError("expected your proxy to be a URL with http://, https:// or socks5://", CORRECT_PROXY)


def _read_variable(name: str) -> str:
    return os.environ.get(name.upper()) or os.environ.get(name, "")


def _is_excepted(address: Address, entry: str) -> bool:
    """Whether an entry of NO_PROXY covers an address: a star, a range, or a host or domain with an optional port."""
    with suppress(ValueError):
        return ip_address(address.name) in ip_network(entry, strict=False)
    name = entry.removesuffix(f":{address.port}").strip("[]")
    return name in ("*", address.name) or address.name.endswith("." + name.lstrip("*."))


@asynccontextmanager
async def connect(address: Address, upstream: Upstream | None, *, is_tunnel: bool) -> AsyncIterator[Connection]:
    """Yield a connection to a host. Unless it `is_tunnel`, it may be to a proxy of HTTP. Raises OSError and DownloadError."""
    if upstream:
        reader, writer = await asyncio.open_connection(upstream.name, upstream.port, ssl=upstream.scheme == "https")
    else:
        reader, writer = await asyncio.open_connection(address.name, address.port)
    connection = Connection(reader, writer)
    try:
        if upstream and not upstream.speaks_http:
            await _open_socks_tunnel(connection, address, upstream)
        elif upstream and is_tunnel:
            await _open_http_tunnel(connection, address, upstream)
        yield connection
    finally:
        writer.transport.abort()


async def _open_http_tunnel(proxy: Connection, address: Address, upstream: Upstream) -> None:
    endpoint = address.endpoint.encode()
    proxy.writer.write(b"\r\n".join([b"CONNECT %s HTTP/1.1" % endpoint, b"Host: " + endpoint, *upstream.headers]) + END_OF_HEAD)
    found = re.match(rb"HTTP/\S+ (\d{3})", await proxy.reader.readuntil(END_OF_HEAD))
    if not found:
        raise DownloadError("your proxy does not respond in HTTP", CORRECT_PROXY)
    if not found[1].startswith(b"2"):
        raise DownloadError(f"your proxy responds with the status {int(found[1])} for {address.host}", OPEN_PROXY)


async def _open_socks_tunnel(proxy: Connection, address: Address, upstream: Upstream) -> None:
    """Follow RFC 1928, and RFC 1929 for a password."""

    async def exchange(message: bytes) -> int:
        proxy.writer.write(message)
        return (await proxy.reader.readexactly(2))[1]

    def count(text: bytes) -> bytes:
        return bytes([len(text)]) + text

    no_login, password_login = 0, 2
    failure = await exchange(b"\5" + count(bytes([no_login, password_login] if upstream.user else [no_login])))
    if failure == password_login:
        failure = await exchange(b"\1" + count(upstream.user) + count(upstream.password))
    if failure or await exchange(b"\5\1\0\3" + count(address.name.encode()) + address.port.to_bytes(2)):
        raise DownloadError(f"your proxy refuses to connect to {address.host}", OPEN_PROXY)
    # The reply ends with the type of an address, that address, and a port.
    _, kind = await proxy.reader.readexactly(2)
    length = {1: 4, 4: 16}.get(kind) or (await proxy.reader.readexactly(1))[0]
    await proxy.reader.readexactly(length + 2)
