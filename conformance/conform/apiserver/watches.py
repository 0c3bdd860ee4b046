"""Recorded watches: a single `Watch`, and the `Informer` that lists and watches a namespace for as long as the test runs.

The rules take the order of all changes from the informers, of which each server has its own. A deletion, for example, has no
resourceVersion in its response. Both classes block in `run`, so each needs a thread.
"""

import json
from threading import Event, Lock
from typing import Any

from kubeproof.conformance.conform.apiserver.client import (
    NO_RESPONSE,
    Address,
    Client,
    Request,
    Response,
    conceal_status,
    list_items,
    make_status,
    read_version,
    reduce_body,
)
from kubeproof.conformance.conform.apiserver.journal import WATCH, Entry, Journal
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive
from kubeproof.conformance.record.kubernetes import client as http
from kubeproof.conformance.record.kubernetes.cleanup import JSON
from kubeproof.conformance.record.kubernetes.kubeconfig import Access
from kubeproof.conformance.run.results.features import NOT_IMPLEMENTED
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.client.requests import Object

RETRY_S = 0.5
EXPIRED = 410
NO_WATCH = (400, 404, 426, *NOT_IMPLEMENTED)
"""Some servers demand a WebSocket, and others take the option for a mistake."""


class Stream:
    """Records the lines of a list and of the watches that continue each other."""

    def __init__(self, client: str, server: Access, address: Address, journal: Journal) -> None:
        self.client = client
        self.server = server
        self.address = address
        self.journal = journal
        self._name = f"{server.name.replace('/', '-')}/{address.resource.name}/{next(journal.numbers)}"

    def record(self, kind: str, fields: Object, time: float | None = None, opening: Entry | None = None) -> Entry:
        """Add a line, by default with the present time."""
        if time is None:
            time = self.journal.read_clock()
        args = {"kind": kind, "stream": self._name, "t": self.journal.format_time(time), **fields}
        metadata = at(fields, "object", "metadata")
        subject = Address(self.address.resource, at(metadata, "namespace") or "", at(metadata, "name") or "")
        entry = Entry(WATCH, self.client, self.server.name, time, time, args, subject.resource.name, subject.key, opening)
        self.journal.add(entry)
        return entry


class Watch:
    """One request to watch. Other threads read its attributes, and `close` it."""

    def __init__(self, stream: Stream, request: Request) -> None:
        self.stream = stream
        self.started = stream.journal.read_clock()
        self.opening: Entry | None = None
        """Set once the server has accepted it."""
        self.closing: Entry | None = None
        self.failure: Response | None = None
        """The rejection, or the event of the type ERROR."""
        self.reached = 0
        self.has_objects = False
        """Whether it has delivered more than bookmarks."""
        self._is_listing = request.query.get("sendInitialEvents") == "true"
        """Whether the bookmark that ends a streaming list is still to come."""
        self.ended = Event()
        self.request = request.add_query({"watch": "true"})
        self._connection = http.Client(stream.server)
        self._lock = Lock()

    def run(self) -> None:
        """Record events until either side ends the watch."""
        try:
            with self._connection.request("GET", self.request.uri, JSON) as response:
                if response.status != 200:
                    self._fail(response.status, _read_message(response.read()))
                    return
                with self._lock:
                    if self.ended.is_set():
                        return
                    self.opening = self.stream.record("WATCH", self._describe(), self.started)
                for line in filter(bytes.strip, http.stream_lines(response)):
                    self._take(json.loads(line))
        except InvalidInput as problem:
            self._fail(NO_RESPONSE, str(problem))
        finally:
            self.close()
            self._connection.close()

    def has_delivered(self, version: int) -> bool:
        """Whether it has reached a version, and the end of its streaming list."""
        return self.reached >= version and not self._is_listing

    def explain_absence(self) -> str:
        """Return how a watch that had an object to deliver shows that the server has no watches, or "" if it does not."""
        if self.has_objects or not self.ended.is_set():
            return ""
        if self.failure is None or (self.opening and self.failure.code == NO_RESPONSE):
            return "it ends without an event"
        return f"status {self.failure.code}" if self.failure.code in NO_WATCH else ""

    def close(self, awaited: int = 0) -> None:
        """End the watch. `awaited` is a version for which the client has waited, without a fault, as long as it had to."""
        with self._lock:
            if self.ended.is_set():
                return
            if self.opening:
                claim = {"awaited": str(awaited)} if awaited and not self.failure else {}
                self.closing = self.stream.record("CLOSE", claim, opening=self.opening)
            elif not self.failure:
                self._fail(NO_RESPONSE, "no response")
            self.ended.set()
        self._connection.interrupt()

    def _describe(self) -> Object:
        _, namespace, name = self.request.address
        options = {"namespace": namespace, "resourceVersion": "", "allowWatchBookmarks": "false", **self.request.query}
        if name:
            options["fieldSelector"] = f"metadata.name={name}"
        return options | {"requestURI": self.request.uri}

    def _take(self, event: Any) -> None:
        value = at(event, "object")
        if not isinstance(value, dict):
            raise ValueError("expected a watch event with an object")
        if event.get("type") == "ERROR":
            value = conceal_status(value)
        with self._lock:
            if self.ended.is_set():
                return
            fields = {"type": event.get("type"), "object": reduce_body(value, self.request.address.resource, self.stream.journal)}
            entry = self.stream.record("EVENT", fields, opening=self.opening)
            if event.get("type") == "ERROR":
                code = value.get("code")
                self.failure = Response(code if isinstance(code, int) else 500, value, entry)
            elif event.get("type") != "BOOKMARK":
                self.has_objects = True
            if at(value, "metadata", "annotations", "k8s.io/initial-events-end"):
                self._is_listing = False
            self.reached = max(self.reached, read_version(value))
        if self.failure:
            self.close()

    def _fail(self, code: int, message: str) -> None:
        if not self.ended.is_set():
            status = make_status(message) | {"code": code}
            entry = self.stream.record("WATCH_ERROR", {"requestURI": self.request.uri, "object": status}, opening=self.opening)
            self.failure = Response(code, status, entry)


def _read_message(body: bytes) -> str:
    text = body.decode(errors="replace")
    try:
        return str(at(json.loads(text), "message") or text)
    except ValueError:
        return text


class Informer:
    """Lists, watches, resumes after a failure, and lists again once its version has expired, as client-go's reflector does."""

    def __init__(self, stream: Stream) -> None:
        self.stream = stream
        self.watch: Watch | None = None
        self.failure: Response | None = None
        """Why its last list or watch has failed."""
        self._listed = 0
        self._stopped = Event()

    @property
    def reached(self) -> int:
        """The version up to which it knows all changes, or 0 while it is not watching."""
        watch = self.watch
        return max(self._listed, watch.reached) if watch and watch.opening else 0

    def run(self) -> None:
        """Follow the collection until `stop`."""
        version = 0
        while not self._stopped.is_set():
            version = version or self._list()
            if version:
                version = self._follow(version)
            self._stopped.wait(RETRY_S)

    def stop(self) -> None:
        """End the watch, and start no other."""
        self._stopped.set()
        if watch := self.watch:
            watch.close()

    def _list(self) -> int:
        stream = self.stream
        with Client(stream.client, {stream.server.name: stream.server}, stream.journal) as client:
            response = client.send(stream.server.name, Request("list", stream.address))
        self.failure = None if response.is_success else response
        if response.is_success and not response.version:
            raise Inconclusive("no informer can start from a list without a resourceVersion")
        if response.version:
            fields = {"namespace": stream.address.namespace, "resourceVersion": str(response.version)}
            stream.record("LIST", fields | {"items": list_items(response.body)})
        return response.version

    def _follow(self, version: int) -> int:
        """Watch once, and return the version from which to resume, or 0."""
        query = {"resourceVersion": str(version), "allowWatchBookmarks": "true"}
        watch = self.watch = Watch(self.stream, Request("watch", self.stream.address, query))
        self._listed = version
        if not self._stopped.is_set():
            watch.run()
        self.failure = watch.failure
        if watch.failure and watch.failure.code == EXPIRED:
            return 0
        return max(version, watch.reached)
