"""Writes what clients send and receive as a Run (docs/recording-etcd.md)."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from functools import partial
from heapq import heappop, heappush
from itertools import count
from typing import Any

from kubeproof.conformance.run.run import Event, Header, LineSink, RunWriter
from kubeproof.conformance.systems.store.answers.writing import as_json
from kubeproof.impl.etcd.requests import Request, Response
from kubeproof.impl.store import StoreError
from kubeproof.impl.store.requests import (
    INVALID_WATCH_ID,
    CompactionRequest,
    DeleteRangeRequest,
    LeaseGrantRequest,
    LeaseKeepAliveRequest,
    LeaseLeasesRequest,
    LeaseRevokeRequest,
    LeaseTimeToLiveRequest,
    PutRequest,
    RangeRequest,
    TxnRequest,
    WatchCancelRequest,
    WatchCreateRequest,
    WatchRequest,
    WatchResponse,
)

METHODS: dict[type[Any], str] = {
    RangeRequest: "Range",
    PutRequest: "Put",
    DeleteRangeRequest: "DeleteRange",
    TxnRequest: "Txn",
    CompactionRequest: "Compact",
    LeaseGrantRequest: "LeaseGrant",
    LeaseRevokeRequest: "LeaseRevoke",
    LeaseKeepAliveRequest: "LeaseKeepAlive",
    LeaseTimeToLiveRequest: "LeaseTimeToLive",
    LeaseLeasesRequest: "LeaseLeases",
}
"""The requests that are written, with their names."""
UNAVAILABLE = 14
"""gRPC's code if the connection ends before the answer."""
UNKNOWN_OUTCOMES = frozenset((1, 2, 4, 8, 13, UNAVAILABLE))
"""gRPC's codes after which a request may still be applied: canceled, unknown, deadline exceeded, resource exhausted (the first
write without space is applied), internal, unavailable."""


class Recording:
    """Without a file nothing is written. Requests that are in flight at the same time come from different clients."""

    def __init__(self, file: LineSink | None, source: str, options: dict[str, Any], now_ms: Callable[[], int]) -> None:
        """`now_ms` is the time since the beginning."""
        header = Header(system="etcd", source=source, options=options)
        self._writer = RunWriter(file, header) if file else None
        self._now_ms = now_ms
        self._free: list[int] = []
        self._clients = count()
        self._watchers = count()

    def write(self, action: str, actor: str, **args: Any) -> None:
        """Write an event."""
        if self._writer:
            self._writer.write(Event(action=action, actor=actor, time_ms=self._now_ms(), args=args or None))

    def invoke(self, member: str, request: Request) -> str:
        """Write a request. Returns the name of the client."""
        client = f"client-{heappop(self._free) if self._free else next(self._clients)}"
        if self._writer and (op := METHODS.get(type(request))):
            self.write("invoke", client, member=member, op=op, req=as_json(request))
        return client

    def returned(self, request: Request, client: str, answer: Response | StoreError | None) -> None:
        """Write the answer; None if the client has gone before."""
        heappush(self._free, int(client.removeprefix("client-")))
        if self._writer and type(request) in METHODS:
            self.write("return", client, **_outcome(answer))

    def stream(self, member: str) -> RecordedStream:
        """Begin to write the watches of a new stream."""
        return RecordedStream(partial(self.write, member=member), self.write, self._watchers)


class RecordedStream:
    """Each watch of a stream is a watcher of its own. Its request is written when it is created, as it has an id then."""

    def __init__(self, ask: Callable[..., None], write: Callable[..., None], watchers: Iterator[int]) -> None:
        self._write_request = ask
        self._write = write
        self._numbers = watchers
        self._requested: deque[WatchCreateRequest] = deque()
        self._watchers: dict[int, str] = {}

    def request(self, request: WatchRequest) -> None:
        """Write a request of the client."""
        if isinstance(request, WatchCreateRequest):
            self._requested.append(request)
        elif isinstance(request, WatchCancelRequest):
            self._ask(self._watchers.get(request.watch_id), {"cancel_request": as_json(request)})
        else:
            for watcher in self._watchers.values():
                self._ask(watcher, {"progress_request": {}})

    def response(self, response: WatchResponse) -> None:
        """Write a response. Progress of the whole stream is that of each watcher."""
        if response.created:
            watcher = self._watchers[response.watch_id] = f"watcher-{next(self._numbers)}"
            self._ask(watcher, {"create_request": as_json(self._requested.popleft())})
        for id_, watcher in self._watchers.items():
            if response.watch_id in (id_, INVALID_WATCH_ID):
                self._write("watch_response", watcher, resp=as_json(response))
        if response.canceled:
            self._watchers.pop(response.watch_id, None)

    def end(self) -> None:
        """Write that the client expects nothing more."""
        for id_, watcher in self._watchers.items():
            self._ask(watcher, {"cancel_request": as_json(WatchCancelRequest(id_))})

    def _ask(self, watcher: str | None, req: dict[str, Any]) -> None:
        if watcher:
            self._write_request("watch_request", watcher, req=req)


def outcome(line: dict[str, Any]) -> dict[str, Any]:
    """Return `resp`, `err`, or `unknown` if the request may have been applied or not."""
    if "resp" in line:
        return {"resp": line["resp"]}
    err = line["err"]
    return {"unknown": err["msg"]} if err["code"] in UNKNOWN_OUTCOMES else {"err": err}


def _outcome(answer: Response | StoreError | None) -> dict[str, Any]:
    if answer is None:
        return {"unknown": "the client has gone"}
    if isinstance(answer, StoreError):
        return outcome({"err": {"code": answer.code, "msg": answer.text}})
    return {"resp": as_json(answer)}
