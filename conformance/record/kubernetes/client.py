"""A minimal HTTP client for a Kubernetes API server, on urllib3, for the recorders in this package.

A recorder needs the raw responses, including errors and Warning headers. So this client follows redirects only on request, and
does not retry, except once with fresh credentials after a 401. It takes TLS, proxy and credentials from kubeconfig.py, and
reports any network failure as a one-line InvalidInput. `Watch` collects watch events in a background thread.
"""

import json
import re
import time
import warnings
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from threading import Thread
from typing import Any, NamedTuple
from urllib.parse import unquote, urljoin, urlsplit

import msgspec
import urllib3
from urllib3 import BaseHTTPResponse, HTTPHeaderDict, PoolManager, ProxyManager
from urllib3.contrib.socks import SOCKSProxyManager
from urllib3.exceptions import HTTPError, InsecureRequestWarning

from kubeproof.conformance.record.kubernetes.kubeconfig import Access, Settings
from kubeproof.conformance.run.results.result import InvalidInput

TIMEOUT = urllib3.Timeout(connect=10, read=75)
"""Servers end a request after a minute, and send a bookmark on a watch each minute."""
IDLE_S = 1
"""Servers may close a connection that has been idle for longer."""
QUIET_S = 0.6
"""A watch that has been silent for so long has no more events of earlier requests."""
UNAUTHORIZED = 401
REDIRECTS_MAX = 10
KEEPING_METHOD = (307, 308)


class HttpResponse(NamedTuple):
    """The HTTP status, the JSON value or text in the body, and the texts of Warning headers."""

    code: int
    body: Any = None
    warnings: tuple[str, ...] = ()


class Client:
    """Sends requests sequentially. `read` transforms the text of each response body before it is parsed."""

    def __init__(self, access: Access, read: Callable[[str], str] = str, *, follows_redirects: bool = False) -> None:
        self._access = access
        self._follows_redirects = follows_redirects
        self._read = read
        self._settings = access.get_settings()
        self._pools = _create_pools(self._settings)
        self._response: BaseHTTPResponse | None = None
        self._last = 0.0

    def close(self) -> None:
        """Close the connection. The next request opens it again."""
        if self._response is not None:
            self._response.close()
        self._pools.connection_from_url(self._access.url).close()
        self._pools.clear()

    def interrupt(self) -> None:
        """End the reading of a response in another thread."""
        if (response := self._response) is not None:
            with suppress(OSError, ValueError, RuntimeError):  # it has just ended
                response.shutdown()

    def send(self, method: str, path: str, headers: Mapping[str, str], body: bytes | None = None) -> HttpResponse:
        """Send a request. For a watch, the body of the response is the list of its events. Raises InvalidInput."""
        with self.request(method, path, headers, body) as response:
            text = self._read(response.read().decode("utf-8", "replace"))
            # A header looks like `299 - "text"`, with backslash escapes in the text.
            quoted = [header.partition('"')[2][:-1] for header in response.headers.getlist("Warning")]
            notes = tuple(re.sub(r"\\(.)", r"\1", warning) for warning in quoted)
            if response.status == 200 and re.search(r"[?&]watch=(1|true)\b", path):
                return HttpResponse(200, [json.loads(line) for line in text.splitlines()], notes)
            return HttpResponse(response.status, _parse_body(text, response.headers.get("Content-Type", "")), notes)

    def watch(self, path: str, headers: Mapping[str, str]) -> Watch:
        """Open a watch on a connection of its own. Raises InvalidInput."""
        client = Client(self._access)
        with client._report_failures(f"GET {path}"):
            return Watch(client, client._open("GET", path, headers, None), self._read)

    @contextmanager
    def request(
        self, method: str, path: str, headers: Mapping[str, str], body: bytes | None = None
    ) -> Iterator[BaseHTTPResponse]:
        """Send a request, whose response is read in the block. Raises InvalidInput if the connection or the JSON breaks."""
        with self._report_failures(f"{method} {path}"):
            response = self._open(method, path, headers, body)
            try:
                yield response
            finally:
                response.close()  # this keeps the connection if all was read
                self._last = time.monotonic()

    def _open(self, method: str, path: str, headers: Mapping[str, str], body: bytes | None) -> BaseHTTPResponse:
        settings = self._access.get_settings()
        if "Authorization" in headers:  # A server that gets a client certificate ignores the token.
            settings = settings.without_certificate or settings
        response = self._send_once(settings, method, path, headers, body)
        if response.status == UNAUTHORIZED and "Authorization" not in headers:  # a token may have been rotated
            response.close()
            if self._access.withholds_credentials:
                problem = "status 401: like kubectl, kubeproof sends no credentials to an http:// server, so serve it with TLS"
                raise InvalidInput(self._access.url, None, problem)
            response = self._send_once(self._access.get_settings(rejected=self._settings), method, path, headers, body)
        return response

    def _send_once(
        self, settings: Settings, method: str, path: str, headers: Mapping[str, str], body: bytes | None
    ) -> BaseHTTPResponse:
        if settings is not self._settings or time.monotonic() - self._last > IDLE_S:
            self.close()
            self._pools = _create_pools(settings)
            self._settings = settings
        all_headers = HTTPHeaderDict([("User-Agent", "kubeproof"), *settings.headers])
        all_headers.update(headers)
        url = settings.url + path
        response = self._send_to(url, method, all_headers, body)
        for _ in range(REDIRECTS_MAX if self._follows_redirects else 0):
            location = response.get_redirect_location()
            # Go turns a write into a GET after the other statuses, whose response would then pass for that to the write.
            if not location or (method != "GET" and response.status not in KEEPING_METHOD):
                break
            url = urljoin(url, location)
            # Credentials go only to servers with a trusted certificate.
            if urlsplit(url).scheme != urlsplit(settings.url).scheme:
                break
            response.close()
            response = self._send_to(url, method, all_headers, body)
        return response

    def _send_to(self, url: str, method: str, headers: HTTPHeaderDict, body: bytes | None) -> BaseHTTPResponse:
        parts = urlsplit(url)
        origin = f"{parts.scheme}://{parts.netloc}"
        # Only a proxy without a tunnel gets the whole URL. The manager's own method would also resolve `..` in the path.
        is_forwarded = isinstance(self._pools, ProxyManager) and self._settings.tls is None
        target = url if is_forwarded else url[len(origin) :]
        self._response = self._pools.connection_from_url(origin).urlopen(
            method, target, body, headers, redirect=False, assert_same_host=False, preload_content=False
        )
        return self._response

    @contextmanager
    def _report_failures(self, request: str) -> Iterator[None]:
        try:
            yield
        except (OSError, HTTPError, ValueError, RecursionError) as problem:
            self.close()
            raise InvalidInput(self._access.url, None, f"no response to {request}: {_describe_root_cause(problem)}") from None


def _parse_body(text: str, content_type: str) -> Any:
    """Return the JSON value of a body, or else its text. Simple servers send their objects with no media type, or any."""
    if text and "json" in content_type:
        return json.loads(text)
    if text.lstrip().startswith("{"):
        with suppress(ValueError):
            return json.loads(text)
    return text or None


def _create_pools(settings: Settings) -> PoolManager:
    """Create the connection pools, direct or through a proxy. They neither retry nor follow redirects."""
    options: dict[str, Any] = {"timeout": TIMEOUT, "retries": False}
    if settings.tls is not None:
        options |= {"ssl_context": settings.tls, "cert_reqs": settings.tls.verify_mode, "server_hostname": settings.server_name}
        if not settings.tls.check_hostname:  # the kubeconfig has asked for it
            warnings.simplefilter("ignore", InsecureRequestWarning)
    if not settings.proxy:
        return PoolManager(**options)
    proxy = urlsplit(settings.proxy)
    if proxy.scheme.startswith("socks5"):  # with "h" the proxy resolves the name, as it does for kubectl
        return SOCKSProxyManager(proxy._replace(scheme="socks5h").geturl(), **options)
    user = unquote(f"{proxy.username}:{proxy.password or ''}") if proxy.username else None
    headers = urllib3.make_headers(proxy_basic_auth=user)
    return ProxyManager(settings.proxy, proxy_headers=headers, proxy_ssl_context=settings.proxy_tls, **options)


def _describe_root_cause(problem: BaseException) -> str:
    """Describe the innermost cause of an error. The messages of urllib3's own errors are about its internal objects."""
    while cause := problem.__cause__ or next((argument for argument in problem.args if isinstance(argument, Exception)), None):
        problem = cause
    if isinstance(problem, json.JSONDecodeError | msgspec.DecodeError):
        return f"expected JSON from an API server, got something else, such as the page of a proxy or a login ({problem})"
    return getattr(problem, "strerror", None) or str(problem) or type(problem).__name__


def stream_lines(response: BaseHTTPResponse) -> Iterator[bytes]:
    """Yield the complete lines of a response as they arrive."""
    partial_line: list[bytes] = []
    while chunk := response.read1(1 << 16):
        *ends, rest = chunk.split(b"\n")
        for end in ends:
            yield b"".join([*partial_line, end])
            partial_line = []
        partial_line.append(rest)


class Watch(Thread):
    """A watch that stays open while other requests are sent."""

    def __init__(self, client: Client, response: BaseHTTPResponse, read: Callable[[str], str]) -> None:
        super().__init__(daemon=True)
        self.code = response.status
        self.was_ended = False
        """Whether the server has ended it before the client."""
        self._client = client
        self._response = response
        self._read = read
        self._events: list[Any] = []
        self._last = time.monotonic()
        self.start()

    def run(self) -> None:
        """Read events until the connection is closed."""
        with suppress(OSError, HTTPError, ValueError):
            for line in stream_lines(self._response):
                self._events.append(json.loads(self._read(line.decode())))
                self._last = time.monotonic()

    def end(self, extra_s: float = 0) -> list[Any]:
        """Close the watch when no event has come for a while, which is longer by `extra_s`. Returns all events."""
        started = time.monotonic()
        while self.is_alive() and time.monotonic() - max(self._last, started) < QUIET_S + extra_s:
            time.sleep(QUIET_S / 10)
        self.was_ended = not self.is_alive()
        self._client.interrupt()
        self.join()
        self._client.close()
        return self._events
