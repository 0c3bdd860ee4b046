"""The *gate*: an HTTPS proxy between one real component and the API server, which holds back writes and watch events.

It is how `kubeproof replay --real` imposes the interleaving of a counterexample on an unmodified binary. A write blocks as a
`HeldWrite` until the replay supplies its response. Watch events queue up until they are released one by one, and the gate
mirrors each informer's cache, so that it knows what the component has observed.

Reads, Leases and Events pass through, and so does the initial state of each informer.
"""

import json
import ssl
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from queue import SimpleQueue
from threading import Lock
from urllib.parse import parse_qsl, urlencode

from urllib3 import HTTPConnectionPool

from kubeproof.conformance.conform.real_replay.client import JSON, SYSTEM_NAMESPACE
from kubeproof.conformance.conform.real_replay.proxy import Handler, Proxy
from kubeproof.conformance.conform.real_replay.requests import RESOURCES, Target, find_target
from kubeproof.conformance.record.kubernetes.client import stream_lines
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.requests import LEASES, Object

INFORMED = {resource.everywhere: resource.plural for resource in RESOURCES.values()}
INITIAL_EVENTS_END = "k8s.io/initial-events-end"


def make_failure(code: int, reason: str) -> Response:
    """Return an error without Retry-After, which client-go passes on to its caller."""
    status = {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "message": reason, "code": code}
    return Response(code, status)


REJECTED = make_failure(500, "InternalError")
NO_RESPONSE = make_failure(504, "Timeout")


@dataclass(eq=False)
class HeldWrite:
    """A write that waits for its response. `account` ends the user agent, and names the controller.

    When it arrived, the component had got so many `events`, and its informer had the target as `cached`.
    """

    method: str
    path: str
    content_type: str
    body: bytes
    target: Target
    account: str
    events: int
    cached: Object | None
    responses: SimpleQueue[Response] = field(default_factory=SimpleQueue)


@dataclass(eq=False)
class Informer:
    """What an informer has `cached`, by name, and the events that are `pending` for it. It can `write` once it watches."""

    list_path: str
    cached: dict[str, Object] = field(default_factory=dict)
    pending: deque[Object] = field(default_factory=deque)
    write: Callable[[bytes], None] | None = None

    def predict_versions(self) -> dict[str, int]:
        """Return the version of each object that it will have after the pending events."""
        objects = dict(self.cached)
        for event in self.pending.copy():
            _apply(event, objects)
        return {name: get_version(value) for name, value in objects.items()}


def get_version(value: Object) -> int:
    """Return the revision of etcd at which an object or a list was written or read."""
    return int(fields.at(value, "metadata", "resourceVersion") or 0)


def _apply(event: Object, objects: dict[str, Object]) -> None:
    if event["type"] in ("ADDED", "MODIFIED"):
        objects[fields.name(event["object"])] = event["object"]
    elif event["type"] == "DELETED":
        objects.pop(fields.name(event["object"]), None)


class Gate(Proxy):
    """The `waiting` writes of a component, and its `informers` by collection. `events` counts those that it has got."""

    def __init__(self, upstream: HTTPConnectionPool, tls: ssl.SSLContext) -> None:
        super().__init__(upstream, tls, _Handler)
        self.waiting: list[HeldWrite] = []
        self.informers: dict[str, Informer] = {}
        self.events = 0
        self.writes: list[HeldWrite] = []
        """All writes so far, each of which has a thread that may wait for a response."""
        self.lock = Lock()
        self.has_read_lease = False
        self.is_cut_off = False
        """Whether all new requests fail, as in a partition."""

    def release_event(self, frozen: dict[str, int]) -> bool:
        """Release the oldest event, if there is one. A `frozen` collection gets none after its revision."""
        with self.lock:
            ready = []
            for collection, informer in self.informers.copy().items():
                if informer.pending:
                    version = get_version(informer.pending[0]["object"])
                    if version <= frozen.get(collection, version):
                        ready.append((version, collection))
            if not ready:
                return False
            informer = self.informers[min(ready)[1]]
            event = informer.pending.popleft()
            _apply(event, informer.cached)
            if event["type"] != "BOOKMARK":
                self.events += 1
            assert informer.write is not None
            with suppress(OSError):  # The component has closed the watch, and is going to open another one.
                # The DaemonSet controller compares the data of a ControllerRevision byte by byte (update.go, Match).
                informer.write(json.dumps(event, separators=(",", ":")).encode() + b"\n")
        return True

    def close(self) -> None:
        """Stop listening, and end the threads of all requests."""
        super().close()
        for write in self.writes:
            write.responses.put(REJECTED)


class _Handler(Handler):
    server: Gate

    def _serve(self, body: bytes) -> None:
        if self.server.is_cut_off:
            self._respond(NO_RESPONSE.code, NO_RESPONSE.body)
            return
        if self.path.startswith(LEASES.path(SYSTEM_NAMESPACE)):
            self.server.has_read_lease = True
        if target := find_target(self.command, self.path):
            self._hold(target, body)
            return
        path, _, query_text = self.path.partition("?")
        query = dict(parse_qsl(query_text))
        is_watch = query.get("watch") == "true"
        with self._forward(body) as response:
            if response.status != 200 or path not in INFORMED:
                self._copy(response)
            elif is_watch:
                self._watch(path, query, stream_lines(response))
            else:
                self._list(path, query, response.read())

    def _hold(self, target: Target, body: bytes) -> None:
        gate = self.server
        informer = gate.informers.get(target.resource.plural)
        cached = informer.cached.get(target.name) if informer else None
        account = self.headers.get("User-Agent", "").rpartition("/")[2]
        content_type = self.headers.get("Content-Type", JSON)
        write = HeldWrite(self.command, self.path, content_type, body, target, account, gate.events, cached)
        gate.writes.append(write)
        gate.waiting.append(write)
        response = write.responses.get()
        self._respond(response.code, response.body)

    def _add_informer(self, path: str, query: dict[str, str]) -> Informer:
        selectors = {name: value for name, value in query.items() if name.endswith("Selector")}
        informer = self.server.informers[INFORMED[path]] = Informer(f"{path}?{urlencode(selectors)}")
        return informer

    def _list(self, path: str, query: dict[str, str], body: bytes) -> None:
        self._add_informer(path, query).cached = {fields.name(value): value for value in json.loads(body)["items"]}
        self._write(body)

    def _watch(self, path: str, query: dict[str, str], lines: Iterator[bytes]) -> None:
        if query.get("sendInitialEvents") == "true":
            informer = self._add_informer(path, query)
            for line in lines:
                event = json.loads(line)
                _apply(event, informer.cached)
                self._write(line + b"\n")
                if event["type"] == "ERROR" or fields.at(event, "object", "metadata", "annotations", INITIAL_EVENTS_END):
                    break
        else:
            informer = self.server.informers[INFORMED[path]]
        informer.write = self._write
        try:
            for line in lines:
                informer.pending.append(json.loads(line))
        finally:
            # The informer resumes after the last event that it has got, so the pending ones will come again.
            with self.server.lock:
                informer.pending.clear()
                informer.write = None
