"""Implements etcd's gRPC API (api/etcdserverpb/rpc.proto) on a member of the reference, for `kubeproof serve --etcd`.

It serves KV, Watch and Lease, and parts of Maintenance and Cluster, but no changes of membership. Messages are decoded directly
into the reference's types, without generated stubs. Each request goes to a `Member` (member.py or members.py), and is recorded
with its response.
"""

import asyncio
from collections.abc import AsyncIterator, Mapping
from contextlib import suppress
from functools import partial
from typing import Any, Protocol, get_args

import grpc

from kubeproof.conformance.systems.etcd.recording import RecordedStream, Recording
from kubeproof.impl.etcd import requests
from kubeproof.impl.etcd.errors import ErrNoLeader
from kubeproof.impl.etcd.protobuf import decode, decode_alternative, encode
from kubeproof.impl.store import StoreError
from kubeproof.impl.store import requests as store

UNARY: Mapping[str, Mapping[str, Any]] = {
    "KV": {
        "Range": store.RangeRequest,
        "Put": store.PutRequest,
        "DeleteRange": store.DeleteRangeRequest,
        "Txn": store.TxnRequest,
        "Compact": store.CompactionRequest,
    },
    "Lease": {
        "LeaseGrant": store.LeaseGrantRequest,
        "LeaseRevoke": store.LeaseRevokeRequest,
        "LeaseTimeToLive": store.LeaseTimeToLiveRequest,
        "LeaseLeases": store.LeaseLeasesRequest,
    },
    "Maintenance": {
        "Alarm": requests.AlarmRequest,
        "Status": requests.StatusRequest,
        "Defragment": requests.DefragmentRequest,
        "HashKV": requests.HashKVRequest,
    },
    "Cluster": {"MemberList": requests.MemberListRequest},
}
"""The methods with one request and one response, and the types of their requests."""

LEADER_WANTED = "hasleader", "true"
"""The metadata of a client that wants to watch at another member if this one is cut off, as kube-apiserver does."""
LEADERLESS_S = 3
"""The time after which such a stream ends (etcd: three election timeouts)."""
CODES = {code.value[0]: code for code in grpc.StatusCode}


class Stream(Protocol):
    """A client's watch stream. `changed` is set when there may be responses to take, or the stream has ended."""

    changed: asyncio.Event

    @property
    def has_ended(self) -> bool: ...

    def request(self, request: store.WatchRequest) -> None: ...

    def take(self) -> tuple[store.WatchResponse, ...]: ...

    def close(self) -> None: ...


class Member(Protocol):
    """The backend that executes requests."""

    @property
    def has_leader(self) -> bool: ...

    async def ask(self, request: requests.Request) -> requests.Response | StoreError: ...

    def make_header(self, revision: int) -> requests.MemberHeader: ...

    def open_stream(self) -> Stream: ...


class Service:
    """Serves the clients of one member. `name` identifies it in the trace."""

    def __init__(self, name: str, member: Member, recording: Recording) -> None:
        self._name = name
        self._member = member
        self._recording = recording

    def make_handlers(self) -> tuple[grpc.GenericRpcHandler, ...]:
        """Return the gRPC handlers of all services."""
        methods = {
            service: {
                name: grpc.unary_unary_rpc_method_handler(self._respond, partial(decode, type_), encode)
                for name, type_ in methods.items()
            }
            for service, methods in UNARY.items()
        }
        methods["Lease"]["LeaseKeepAlive"] = grpc.stream_stream_rpc_method_handler(
            self._keep_alive, partial(decode, store.LeaseKeepAliveRequest), encode
        )
        watch_request = partial(decode_alternative, get_args(store.WatchRequest))
        methods["Watch"] = {"Watch": grpc.stream_stream_rpc_method_handler(self._watch, watch_request, encode)}
        return tuple([grpc.method_handlers_generic_handler(f"etcdserverpb.{name}", by_name) for name, by_name in methods.items()])

    async def _respond(self, request: Any, context: grpc.aio.ServicerContext) -> Any:
        """Respond to a request. An error aborts the call."""
        client = self._recording.invoke(self._name, request)
        response = None
        try:
            response = await self._member.ask(request)
        finally:
            self._recording.write_return(request, client, response)
        if isinstance(response, StoreError):
            await context.abort(CODES[response.code], response.text)
        return self._add_member_header(response)

    def _add_member_header(self, response: Any) -> Any:
        """Return a response with the member's header. Some have none here, although all have one in etcd."""
        header = getattr(response, "header", None)
        return response._replace(header=self._member.make_header(header.revision)) if header else response

    async def _keep_alive(self, renewals: AsyncIterator[Any], context: grpc.aio.ServicerContext) -> AsyncIterator[Any]:
        async for request in renewals:
            yield await self._respond(request, context)

    async def _watch(self, requests: AsyncIterator[Any], context: grpc.aio.ServicerContext) -> AsyncIterator[Any]:
        """Send the responses of a stream until its client ends it. Those of a slow client wait."""
        wants_leader = LEADER_WANTED in (context.invocation_metadata() or ())
        stream = self._member.open_stream()
        recorded = self._recording.open_stream(self._name)
        reading = asyncio.ensure_future(_read(stream, requests, recorded))
        reading.add_done_callback(lambda _: stream.changed.set())
        try:
            while not (reading.done() or stream.has_ended):
                stream.changed.clear()
                while responses := stream.take():
                    for response in responses:
                        recorded.write_response(response)
                        yield self._add_member_header(response)
                if not await self._wait_for_change(stream) and wants_leader:
                    await context.abort(CODES[ErrNoLeader.code], ErrNoLeader.text)
        finally:
            reading.cancel()
            recorded.end()
            stream.close()

    async def _wait_for_change(self, stream: Stream) -> bool:
        """Wait until there is something to do on a stream. Returns False if the member has had no leader for a while."""
        leaderless_s = 0
        while leaderless_s < LEADERLESS_S:
            with suppress(TimeoutError):
                async with asyncio.timeout(1):
                    return await stream.changed.wait()
            leaderless_s = 0 if self._member.has_leader else leaderless_s + 1
        return False


async def _read(stream: Stream, requests: AsyncIterator[Any], recorded: RecordedStream) -> None:
    async for request in requests:
        if request is not None:
            recorded.write_request(request)
            stream.request(request)
