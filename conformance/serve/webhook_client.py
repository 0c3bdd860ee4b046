"""The HTTP client with which `kubeproof serve` calls admission and conversion webhooks.

It follows kube-apiserver in TLS verification, redirects and the wording of errors. A failed call is a result, not an exception,
since the webhook's `failurePolicy` decides what follows.

Anyone who may create a webhook configuration chooses the URL, so the client connects only to loopback and to allowed networks
(destinations.py). Each address is checked after its name is resolved, and the connection is made to that very address. The same
goes for each redirect.
"""

import asyncio
import json
import socket
import ssl
from base64 import b64decode
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import lru_cache
from ipaddress import ip_address
from urllib.parse import SplitResult, quote, urljoin, urlsplit

import httptools

from kubeproof.conformance.serve.destinations import Destinations
from kubeproof.conformance.serve.notes import note
from kubeproof.impl.apiserver.webhook_calls import SHOWN_MAX, Call, Result, unreachable

RESPONSE_MAX = 3 * 1024 * 1024
"""Bytes of a response. With its quotes escaped it still fits into a line of a Run."""
REDIRECTS_MAX = 10
PORTS = {"http": 80, "https": 443}
KEPT_IN_PATHS = "/%:@!$&'()*+,;=?"

Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]
Resolve = Callable[[str], Awaitable[Sequence[str]]]
Connect = Callable[..., Awaitable[Streams]]


class _Failed(Exception):
    """The call ends without a response."""


class _Closed(_Failed):
    """The connection has ended before the head of a response."""


class _Response:
    """Collects what the parser of HTTP finds."""

    def __init__(self) -> None:
        self.parser = httptools.HttpResponseParser(self)
        self.location = ""
        self.body = bytearray()
        self.is_complete = self.has_length = self.has_head = self.is_reusable = False

    def on_header(self, name: bytes, value: bytes) -> None:
        self.has_length |= name.lower() in (b"content-length", b"transfer-encoding")
        if name.lower() == b"location":
            self.location = value.decode("latin-1")

    def on_headers_complete(self) -> None:
        self.has_head = True

    def on_body(self, body: bytes) -> None:
        self.body += body

    def on_message_complete(self) -> None:
        self.is_complete = self.parser.get_status_code() >= 200
        self.is_reusable = self.is_complete and self.parser.should_keep_alive()


async def _resolve_host(host: str) -> Sequence[str]:
    found = await asyncio.get_running_loop().getaddrinfo(host, None, type=socket.SOCK_STREAM)
    return [str(entry[4][0]) for entry in found]


class WebhookClient:
    """Makes calls. Concurrent ones have their own connections."""

    def __init__(
        self, destinations: Destinations, resolve: Resolve = _resolve_host, connect: Connect = asyncio.open_connection
    ) -> None:
        self._destinations = destinations
        self._resolve = resolve
        self._connect = connect
        self._noted: set[str] = set()
        self._idle: dict[tuple[object, ...], list[Streams]] = {}
        """The open connections without a call, by their address and by all that their verification has depended on."""

    async def call_all(self, calls: Sequence[Call], end: float) -> list[Result]:
        """Make calls concurrently, until the loop's time `end` at the latest. A failure is a result, too."""
        if asyncio.get_running_loop().time() < end:
            with suppress(TimeoutError):
                async with asyncio.timeout_at(end):
                    return await asyncio.gather(*map(self._call_one, calls))
        return [Result("late", "the request has no time left") for _ in calls]

    async def _call_one(self, call: Call) -> Result:
        if call.service and call.service not in self._destinations.services:
            if call.is_service_missing or not self._destinations.skips_others:
                return unreachable(call)
            advice = f"run the webhook yourself, with --service {call.service}=URL"
            return Result("skipped", f"no container runs behind Service {call.service}; {advice}")
        try:
            async with asyncio.timeout(call.timeout_s):
                return await self._post(call)
        except TimeoutError:
            return Result("failed", "context deadline exceeded")
        except ssl.SSLCertVerificationError as error:
            return Result("failed", f"tls: failed to verify certificate: {error.verify_message}")
        except (httptools.HttpParserError, httptools.HttpParserUpgrade) as error:
            return Result("failed", f"malformed HTTP response: {error}")
        except (_Failed, OSError, ValueError) as error:
            return Result("failed", str(error) or "connection closed")

    async def _post(self, call: Call) -> Result:
        """Post a review, and follow redirects."""
        first = url = urlsplit(call.url)
        names = [first.hostname or ""]
        if call.service:
            given = urlsplit(self._destinations.services[call.service])
            first = url = given._replace(path=given.path.rstrip("/") + url.path, query=url.query)
            names.append(given.hostname or "")
        body = json.dumps(call.review, separators=(",", ":")).encode()
        for _ in range(REDIRECTS_MAX):
            if not url.hostname or url.scheme not in ("https", first.scheme if call.service else "https"):
                raise _Failed(f"expected an https URL, got {url.geturl()[:SHOWN_MAX]!r}")
            is_first = url.netloc == first.netloc
            response = await self._send(url, names if is_first else [url.hostname or ""], call, is_first, body)
            code = response.parser.get_status_code()
            if code not in (301, 302, 303, 307, 308) or not response.location:
                return Result("responded", _decode_body(response.body), code)
            url = urlsplit(urljoin(url.geturl(), response.location))
            if code < 307:  # Only 307 and 308 repeat the POST. The others turn it into a GET.
                body = b""
        raise _Failed(f"stopped after {REDIRECTS_MAX} redirects")

    async def _send(self, url: SplitResult, names: Sequence[str], call: Call, is_first: bool, body: bytes) -> _Response:
        """Send a request on an idle connection, or else on a new one."""
        key = url.scheme, url.netloc, *names, call.ca_bundle, call.service, is_first
        idle = self._idle.setdefault(key, []) if self._destinations.keeps_connections else None
        if idle:
            with suppress(_Closed, ConnectionError):  # the webhook has closed it meanwhile
                return await _exchange(idle.pop(), url, body, idle)
        return await _exchange(await self._open_connection(url, names, call, is_first), url, body, idle)

    async def _open_connection(self, url: SplitResult, names: Sequence[str], call: Call, is_first: bool) -> Streams:
        """Connect to the first allowed address that accepts. The certificate must be valid for one of the names."""
        host = url.hostname or ""
        port = url.port or PORTS[url.scheme]
        found = await self._resolve(host)
        allowed = [address for address in found if self._destinations.allows(address)]
        if not allowed:
            reason = f"{host} ({', '.join(found)}) is not on this machine; allow its network with {self._destinations.option}"
            if call.webhook not in self._noted:  # with the failurePolicy Ignore no client is told
                self._noted.add(call.webhook)
                note(f'webhook "{call.webhook}" is not called: {reason}')
            raise _Failed(reason)
        errors: list[OSError] = []
        for address in allowed:
            # The caBundle of a Service's webhook is usually filled in by an injector, which does not run here.
            is_trusted = bool(call.service) and is_first and not call.ca_bundle and ip_address(address).is_loopback
            for name in names:
                tls = (
                    {"ssl": _make_tls_context(call.ca_bundle, is_trusted), "server_hostname": name}
                    if url.scheme == "https"
                    else {}
                )
                try:
                    return await self._connect(address, port, **tls)
                except OSError as error:
                    errors.append(error)
        if tls_error := next((failure for failure in errors if isinstance(failure, ssl.SSLError)), None):
            raise tls_error
        problem = "connection refused" if isinstance(errors[0], ConnectionRefusedError) else str(errors[0]) or "EOF"
        raise _Failed(f"dial tcp {allowed[0]}:{port}: connect: {problem}")


@lru_cache(32)
def _make_tls_context(ca_bundle: str, is_trusted: bool) -> ssl.SSLContext:
    """Return a context that verifies as Go does: any certificate of the bundle may end a chain, and a CN is no host name."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    context.hostname_checks_common_name = False
    if is_trusted:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    elif not ca_bundle:
        context.load_default_certs()
    else:
        try:
            context.load_verify_locations(cadata=b64decode(ca_bundle).decode("ascii", "ignore"))
        except ssl.SSLError, ValueError:
            raise _Failed("unable to load root certificates: unable to parse bytes as PEM block") from None
    return context


async def _exchange(streams: Streams, url: SplitResult, body: bytes, idle: list[Streams] | None) -> _Response:
    """Send a request, read its response, and close the connection or add it to `idle`. Without a body the request is a GET."""
    reader, writer = streams
    response = _Response()
    size = 0
    try:
        path = quote((url.path or "/") + (url.query and f"?{url.query}"), KEPT_IN_PATHS)
        head = (
            f"{'POST' if body else 'GET'} {path} HTTP/1.1\r\nHost: {quote(url.netloc, '[]:')}\r\n"
            "User-Agent: kube-apiserver-admission\r\nAccept: application/json, */*\r\nContent-Type: application/json\r\n"
            f"Content-Length: {len(body)}\r\nConnection: {'close' if idle is None else 'keep-alive'}\r\n\r\n"
        )
        writer.write(head.encode() + body)
        while not response.is_complete:
            data = await reader.read(1 << 16)
            if not data:
                if not response.has_head:
                    raise _Closed("unexpected EOF")
                if response.has_length:
                    raise _Failed("unexpected EOF")
                break
            if (size := size + len(data)) > RESPONSE_MAX:
                raise _Failed(f"the response has more than {RESPONSE_MAX} bytes")
            response.parser.feed_data(data)
    finally:
        if idle is not None and response.is_reusable:
            idle.append(streams)
        else:
            writer.transport.abort()
    return response


def _decode_body(body: bytes | bytearray) -> str:
    """Decode a body. One that is not JSON is truncated, since only its start is ever quoted."""
    try:
        json.loads(text := body.decode())
    except ValueError, RecursionError:
        return body[:SHOWN_MAX].decode(errors="replace")
    return text
