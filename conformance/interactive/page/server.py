"""Serves a `Site` to a browser on this machine.

Other users of the machine can reach a port on loopback, and so can any web page in the user's browser, if need be by rebinding
its own DNS name. So every path starts with a random token, and `Host` must name loopback. The page's files are read once, at the
start; a request selects among them, and never becomes a path.
"""

import hmac
import re
import secrets
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer
from urllib.parse import parse_qs

import msgspec

from kubeproof.conformance.interactive.page import ASSETS
from kubeproof.conformance.interactive.page.site import Outcome, Place, Site
from kubeproof.conformance.interactive.screen import Progress
from kubeproof.conformance.run.process.internal_errors import report_internal_error
from kubeproof.conformance.run.results.result import InvalidInput

LOOPBACK = "127.0.0.1"
LOCAL_HOST = re.compile(r"(127\.0\.0\.1|localhost|\[::1\])(:[0-9]+)?", re.IGNORECASE)
"""Any port is accepted, since `ssh -L` may forward another one to ours."""
PROGRESS_S = 0.1
TEXT = "text/plain"
JSON = "application/json"
JSON_LINES = "application/x-ndjson"
MEDIA_TYPES = {".html": "text/html", ".css": "text/css", ".js": "text/javascript"}
HEADERS = {
    "Content-Security-Policy": "default-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
    "Cache-Control": "no-store",
}

Query = dict[str, list[str]]


class PageServer(ThreadingTCPServer):
    """Listens on a free port of loopback. Each request has a thread, and they take turns at the site."""

    daemon_threads = True
    request_queue_size = 64  # A browser requests all files of the page concurrently.

    def __init__(self, site: Site) -> None:
        super().__init__((LOOPBACK, 0), _Handler)
        self.site = site
        self.lock = threading.Lock()
        self.token = secrets.token_urlsafe(16)
        files = [path for path in ASSETS.iterdir() if path.suffix in MEDIA_TYPES]
        self.assets = {path.name: (MEDIA_TYPES[path.suffix], path.read_bytes()) for path in files}

    @property
    def url(self) -> str:
        """The address of the first screen."""
        return f"http://{LOOPBACK}:{self.server_address[1]}/{self.token}/"


class _Handler(BaseHTTPRequestHandler):
    server: PageServer
    error_content_type = TEXT
    error_message_format = "%(message)s\n"

    def handle(self) -> None:
        with suppress(ConnectionError):  # The browser has left the page, or has cancelled a search.
            super().handle()

    def log_message(self, *_arguments: object, **_named: object) -> None:
        """Log nothing, as each path contains the token."""

    def do_GET(self) -> None:
        path, _, query = self.path.partition("?")
        token, slash, name = path.removeprefix("/").partition("/")
        if not LOCAL_HOST.fullmatch(self.headers.get("Host", "")):
            self._send_error(HTTPStatus.FORBIDDEN, f"Host: expected {LOOPBACK} or localhost")
        elif not slash or not hmac.compare_digest(token.encode(), self.server.token.encode()):
            self._send_error(HTTPStatus.FORBIDDEN, "expected the whole address that kubeproof has printed, with its token")
        else:
            try:
                self._respond(name or "index.html", parse_qs(query, keep_blank_values=True))
            except ConnectionError:
                raise
            except InvalidInput as error:
                self._send_error(HTTPStatus.BAD_REQUEST, str(error))
            except Exception as error:
                self._send_error(HTTPStatus.INTERNAL_SERVER_ERROR, _report(error))

    def _respond(self, name: str, query: Query) -> None:
        site = self.server.site
        operations = {"start": site.describe_start, "screen": site.show, "run-on": site.run_on}
        if name in self.server.assets:
            self._send(*self.server.assets[name])
        elif name in operations:
            with self.server.lock:
                response = operations[name](_read_place(query))
            self._send(JSON, msgspec.json.encode(response))
        elif name == "run.ndjson":
            with self.server.lock:
                run = site.write_run(_read_place(query))
            self._send(JSON_LINES, run)
        elif name == "answer":
            with self.server.lock:
                lines = site.answer(_read_place(query), _read_field(query, "goal") or "")
            self._send(JSON, msgspec.json.encode(lines))
        elif name == "search":
            goal = _read_field(query, "goal")
            self._stream(site.search(_read_place(query), goal, _read_field(query, "condition"), _read_budgets(query)))
        else:
            self._send_error(HTTPStatus.NOT_FOUND, "no such page")

    def _stream(self, reports: Iterator[Progress | Outcome]) -> None:
        """Send the progress of a search, and its outcome. Other requests get a turn in between. A disconnect cancels it."""
        self._send_head(HTTPStatus.OK, JSON_LINES)
        self.end_headers()
        while True:
            with self.server.lock:
                report = _advance(reports)
            self.wfile.write(msgspec.json.encode(report) + b"\n")
            if isinstance(report, Outcome):
                return

    def _send_error(self, status: HTTPStatus, message: str) -> None:
        self._send(TEXT, message.encode(errors="replace"), status)

    def _send(self, media_type: str, body: bytes, status: HTTPStatus = HTTPStatus.OK) -> None:
        self._send_head(status, media_type)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def _send_head(self, status: HTTPStatus, media_type: str) -> None:
        self.send_response(status)
        self.send_header("Content-Type", f"{media_type}; charset=utf-8")
        for name, value in HEADERS.items():
            self.send_header(name, value)


def _advance(reports: Iterator[Progress | Outcome]) -> Progress | Outcome:
    """Continue a search until it is time to report its progress. An error is its outcome, as the response has begun."""
    deadline = time.monotonic() + PROGRESS_S
    try:
        return next(report for report in reports if isinstance(report, Outcome) or time.monotonic() > deadline)
    except InvalidInput as error:
        return Outcome("invalid", str(error))
    except Exception as error:
        return Outcome("invalid", _report(error))


def _report(error: Exception) -> str:
    """Print an internal error in the terminal, and return it for the page. The server keeps running."""
    message = report_internal_error(error)
    print(f"kubeproof: {message}", file=sys.stderr)
    return message


def _read_place(query: Query) -> Place:
    at = _read_field(query, "at")
    steps = None if at is None else _read_count("at", at)
    return Place(_read_field(query, "hazard"), tuple(query.get("set", ())), _read_field(query, "path") or "", steps)


def _read_budgets(query: Query) -> dict[str, int]:
    budgets = {}
    for budget in query.get("budget", ()):
        name, _, count = budget.partition("=")
        budgets[name] = _read_count(name, count)
    return budgets


def _read_field(query: Query, name: str) -> str | None:
    values = query.get(name, [])
    if len(values) > 1:
        raise InvalidInput(name, None, f"expected one value, got {len(values)}")
    return values[0] if values else None


def _read_count(name: str, text: str) -> int:
    if not re.fullmatch(r"[0-9]{1,9}", text):
        raise InvalidInput(name, None, f"expected a whole number, got {text[:40]!r}")
    return int(text)
