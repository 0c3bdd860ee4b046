"""Lists and watches one resource at one API server, like client-go's Reflector, and logs all that it receives.

watches.py runs one `Stream` for each resource and server. A stream lists in pages, watches from the list's resource version,
reconnects with backoff, and lists again after 410 Gone. It writes LIST, WATCH, EVENT and CLOSE lines, so that `kubeproof check`
knows both the objects and where the trace has gaps. By default, objects are reduced to the fields that the checks need.
"""

import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from threading import Event
from typing import Any, Literal
from urllib.parse import urlencode

import msgspec
from msgspec import Struct
from urllib3 import BaseHTTPResponse, Retry
from urllib3.exceptions import InvalidHeader

from kubeproof.conformance.record.kubernetes.client import UNAUTHORIZED, Client, stream_lines
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import parse_resource_version
from kubeproof.conformance.systems.kubernetes.logs.facts.reduction import KEPT, OF_LEASES, OF_PODS, reduce_object
from kubeproof.impl.client.requests import LEASES, PODS

FORBIDDEN = 403
NOT_FOUND = 404
GONE = 410
ACCEPT = {"Accept": "application/json"}
SELECTIONS = {LEASES.everywhere: OF_LEASES, PODS.everywhere: OF_PODS}
PAGE_SIZE = 500
"""The number of objects in a page of a list, as in kubectl."""
LINE_BYTES = 1 << 20
"""Beyond this size, a page continues on a new line: servers may ignore `limit`, and `check` reads lines of up to 8 MiB."""
FIRST_WAIT_S = 0.25
LONGEST_WAIT_S = 4.0
"""The time between attempts doubles. It stays short, since the first seconds after a failover matter most."""
BRIEF_S = 0.5
"""No timeout ends a watch so soon."""
TOO_LARGE = "Too large resource version"
"""What a server says whose store was restored to an earlier revision."""

Object = dict[str, Any]
Write = Callable[[str, Mapping[str, Any]], None]
"""Writes a line of some kind."""


class _ListMetadata(Struct, rename="camel"):
    resource_version: str
    continue_: str | None = msgspec.field(default=None, name="continue")


class _Page(Struct):
    metadata: _ListMetadata
    items: list[msgspec.Raw] | None = None


class _Event(Struct):
    type: Literal["ADDED", "MODIFIED", "DELETED", "BOOKMARK", "ERROR"]
    object: Object


class _Details(Struct, rename="camel"):
    retry_after_seconds: int = 0


class _Status(Struct):
    code: int = 0
    message: str = ""
    details: _Details | None = None


# These are made before the streams start: msgspec crashes if a thread uses a type that another one is still analysing.
_PAGES = msgspec.json.Decoder(_Page)
_EVENTS = msgspec.json.Decoder(_Event)
_STATUSES = msgspec.json.Decoder(_Status)


class Rejected(Exception):
    """A server has responded with an error, and may have asked the client to wait."""

    def __init__(self, status: _Status) -> None:
        detail = f": {conceal_output(status.message)[:500]}" if status.message else ""
        super().__init__(f"status {status.code}{detail}")
        self.code = status.code
        self.wait_s = (status.details or _Details()).retry_after_seconds


def require_success(response: BaseHTTPResponse) -> None:
    """Raise Rejected unless the status is 200."""
    if response.status == 200:
        return
    status = _Status()
    with suppress(ValueError):  # a proxy's error is no Status
        status = _STATUSES.decode(response.read(1 << 16))
    status.code = response.status
    with suppress(InvalidHeader):
        if (wait_s := Retry().get_retry_after(response)) is not None:
            status.details = _Details(round(wait_s))
    raise Rejected(status)


class Stream:
    """The list-and-watch loop of one resource.

    `verb` is what it tried last, and `problem` why that failed. `has_listed` is set once a complete list is written.
    """

    def __init__(self, client: Client, path: str, write: Write, *, all_fields: bool, needs_numbers: bool = True) -> None:
        self.problem: Rejected | InvalidInput | None = None
        self.verb = "list"
        self.has_listed = False
        self._client = client
        self._path = path
        self._write = write
        self._all_fields = all_fields
        self._needs_numbers = needs_numbers
        self._marks = {} if all_fields else {"reduced": True}
        self._stopped = Event()
        self._watches = self._pages = 0
        self._version = self._continue = self._begun = ""
        self._has_watched = False
        self._empty_watches = 0
        self._wait_s = FIRST_WAIT_S

    @property
    def is_denied(self) -> bool:
        return isinstance(self.problem, Rejected) and self.problem.code in (UNAUTHORIZED, FORBIDDEN)

    @property
    def lacks_watches(self) -> bool:
        """Whether the server has ended several watches immediately and without an event, and no other but the last."""
        return self._empty_watches >= max(2, self._watches - 1)

    def run(self, end: float | None) -> None:
        """Record until `stop` is called, or until the resource turns out to be forbidden or unknown."""
        while True:
            wait_s = 0
            try:
                while not self._version:
                    self._list_page()
                    if self._stopped.is_set():
                        break
                if not self._stopped.is_set():
                    self._watch(end)
            except (Rejected, InvalidInput) as problem:
                if self._stopped.is_set() and isinstance(problem, InvalidInput):  # `stop` has cut the connection
                    break
                self.problem = problem
                self._write("CLOSE", {"resourceVersion": self._version, "error": str(problem)})
                if isinstance(problem, Rejected):
                    wait_s = problem.wait_s
                    # A server that has just restarted also denies requests, until it has read its roles.
                    was_allowed = self._has_watched if self.verb == "watch" else self.has_listed
                    if not was_allowed and (self.is_denied or problem.code == NOT_FOUND):
                        break
                    if problem.code == GONE or TOO_LARGE in str(problem):
                        self._version = self._continue = ""
            if self._stopped.wait(max(self._wait_s, min(wait_s, 3600))):
                break
            self._wait_s = min(2 * self._wait_s, LONGEST_WAIT_S)
        self._client.close()

    def stop(self) -> None:
        """End the stream, even while it waits for an event. A page that was asked for is still written."""
        self._stopped.set()
        if self.verb == "watch":
            self._client.interrupt()

    def _list_page(self) -> None:
        self.verb = "list"
        if not self._continue:
            self._begun = format_now()
            self._pages = 0
        query = {"limit": PAGE_SIZE} | ({"continue": self._continue} if self._continue else {})
        with self._client.request("GET", f"{self._path}?{urlencode(query)}", ACCEPT) as response:
            require_success(response)
            page = _PAGES.decode(response.read())
            version = self._require_version(page.metadata.resource_version)
            lines: list[list[msgspec.Raw]] = [[]]
            size = 0
            for item in page.items or ():
                if size > LINE_BYTES:
                    lines.append([])
                    size = 0
                lines[-1].append(msgspec.Raw(msgspec.json.encode(self._select_fields(msgspec.json.decode(item, type=Object)))))
                size += len(lines[-1][-1])
        self._continue = page.metadata.continue_ or ""
        self.problem = None
        for items in lines:
            self._pages += 1
            position = {"page": self._pages, "more": bool(self._continue) or items is not lines[-1]}
            self._write("LIST", {"t0": self._begun, "resourceVersion": version, **position, **self._marks, "items": items})
        if not self._continue:
            self._version = version
            self.has_listed = True

    def _watch(self, end: float | None) -> None:
        self.verb = "watch"
        query: dict[str, str | int] = {"watch": 1, "allowWatchBookmarks": "true", "resourceVersion": self._version}
        if end is not None:  # servers send the last bookmark shortly before a watch ends by its timeout
            query["timeoutSeconds"] = max(1, round(end - time.monotonic()))
        with self._client.request("GET", f"{self._path}?{urlencode(query)}", ACCEPT) as response:
            require_success(response)
            if self._stopped.is_set():  # there was no response to interrupt yet
                return
            self._watches += 1
            self._has_watched = True
            self.problem = None
            self._write("WATCH", {"watch": self._watches, "resourceVersion": self._version})
            started = time.monotonic()
            version = self._version
            for line in stream_lines(response):
                if line.strip():
                    self._record_event(line)
            if self._version == version and time.monotonic() - started < BRIEF_S and not self._stopped.is_set():
                self._empty_watches += 1
        self._write("CLOSE", {"watch": self._watches, "resourceVersion": self._version})

    def _record_event(self, line: bytes) -> None:
        try:
            event = _EVENTS.decode(line)
        except msgspec.ValidationError:  # The line is complete, so a new watch would deliver it again. List instead.
            self._version = ""
            raise
        if event.type == "ERROR":
            status = msgspec.convert(event.object, _Status)
            shown = {"kind": "Status", "code": status.code, "message": conceal_output(status.message)[:500]}
            self._write("EVENT", {"watch": self._watches, "type": event.type, "object": shown})
            raise Rejected(status)
        before = self._version
        self._version = ""  # If the event has no valid version, this forces a new list, as above.
        metadata = event.object.get("metadata")
        self._version = self._require_version(metadata.get("resourceVersion") if isinstance(metadata, dict) else None)
        self._write(
            "EVENT", {"watch": self._watches, "type": event.type, **self._marks, "object": self._select_fields(event.object)}
        )
        if self._version != before:
            self._wait_s = FIRST_WAIT_S

    def _select_fields(self, object_: Object) -> Object:
        if not self._all_fields:
            return reduce_object(object_, SELECTIONS.get(self._path, KEPT))
        if isinstance(metadata := object_.get("metadata"), dict):
            metadata.pop("managedFields", None)
        return object_

    def _require_version(self, version: Any) -> str:
        if not (isinstance(version, str) and version) or (self._needs_numbers and not parse_resource_version(version)):
            raise ValueError(f"expected a {'number' if self._needs_numbers else 'text'} as resourceVersion, got {version!r:.40}")
        return version


def format_now() -> str:
    """Return the current time in Kubernetes' format."""
    return datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
