"""Records the requests, responses and watch events of etcd's clients as a Run (docs/client-histories.md).

The input is in the types of the reference etcd. The output is a client history, with an `invoke` and a `return` event for each
request, which `kubeproof check` can check like one of a real cluster (histories/run.py). A request that may or may not have
been applied, for example after a timeout, returns `unknown`.
"""

from collections import deque
from collections.abc import Callable, Iterator
from functools import partial
from heapq import heappop, heappush
from itertools import count
from typing import Any

from kubeproof.conformance.run.run import Event, Header, LineSink, RunWriter
from kubeproof.conformance.systems.store.recorded_responses.writing import serialize_message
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
"""gRPC's code for a connection that was closed before the response."""
UNKNOWN_OUTCOMES = frozenset((1, 2, 4, 8, 13, UNAVAILABLE))
"""gRPC's codes after which a request may still be applied: canceled, unknown, deadline exceeded, resource exhausted (the first
write without space is applied), internal, unavailable."""


class Recording:
    """The writer of one Run; without a file it writes nothing. Concurrent requests are attributed to different clients."""

    def __init__(self, file: LineSink | None, source: str, options: dict[str, Any], now_ms: Callable[[], int]) -> None:
        """`now_ms` returns the time since the start of the trace."""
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
            self.write("invoke", client, member=member, op=op, req=serialize_message(request))
        return client

    def write_return(self, request: Request, client: str, response: Response | StoreError | None) -> None:
        """Write the response to a request. It is None if the client has disconnected before."""
        heappush(self._free, int(client.removeprefix("client-")))
        if self._writer and type(request) in METHODS:
            self.write("return", client, **_encode_outcome(response))

    def open_stream(self, member: str) -> RecordedStream:
        """Start to record the watches of a new stream."""
        return RecordedStream(partial(self.write, member=member), self.write, self._watchers)


class RecordedStream:
    """Records a watch stream, with one watcher for each watch.

    The request that creates a watch is written when the server confirms it, since the watch has no id before.
    """

    def __init__(self, write_request: Callable[..., None], write: Callable[..., None], watchers: Iterator[int]) -> None:
        self._write_request = write_request
        self._write = write
        self._numbers = watchers
        self._requested: deque[WatchCreateRequest] = deque()
        self._watchers: dict[int, str] = {}

    def write_request(self, request: WatchRequest) -> None:
        """Write a request of the client."""
        if isinstance(request, WatchCreateRequest):
            self._requested.append(request)
        elif isinstance(request, WatchCancelRequest):
            self._write_watch_request(self._watchers.get(request.watch_id), {"cancel_request": serialize_message(request)})
        else:
            for watcher in self._watchers.values():
                self._write_watch_request(watcher, {"progress_request": {}})

    def write_response(self, response: WatchResponse) -> None:
        """Write a response. A progress notification for the whole stream is written for each watcher."""
        if response.created:
            watcher = self._watchers[response.watch_id] = f"watcher-{next(self._numbers)}"
            self._write_watch_request(watcher, {"create_request": serialize_message(self._requested.popleft())})
        for id_, watcher in self._watchers.items():
            if response.watch_id in (id_, INVALID_WATCH_ID):
                self._write("watch_response", watcher, resp=serialize_message(response))
        if response.canceled:
            self._watchers.pop(response.watch_id, None)

    def end(self) -> None:
        """Write that the client expects nothing more."""
        for id_, watcher in self._watchers.items():
            self._write_watch_request(watcher, {"cancel_request": serialize_message(WatchCancelRequest(id_))})

    def _write_watch_request(self, watcher: str | None, req: dict[str, Any]) -> None:
        if watcher:
            self._write_request("watch_request", watcher, req=req)


def classify_outcome(line: dict[str, Any]) -> dict[str, Any]:
    """Return `resp`, `err`, or `unknown` if the request may have been applied or not."""
    if "resp" in line:
        return {"resp": line["resp"]}
    err = line["err"]
    return {"unknown": err["msg"]} if err["code"] in UNKNOWN_OUTCOMES else {"err": err}


def _encode_outcome(response: Response | StoreError | None) -> dict[str, Any]:
    if response is None:
        return {"unknown": "the client has gone"}
    if isinstance(response, StoreError):
        return classify_outcome({"err": {"code": response.code, "msg": response.text}})
    return {"resp": serialize_message(response)}
