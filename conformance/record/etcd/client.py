"""A small client of etcd's gRPC API (api/etcdserverpb/rpc.proto), which kine and Xline also implement.

`kubeproof record etcd` and the conformance tests of stores use it. It needs no generated stubs, because it encodes the message
types of the reference (impl/etcd/protobuf.py). gRPC's retries are off, so a request that appears once in a trace is applied at
most once.

There are two levels: `call` and `send_message` take message objects, while `ask` and `send` take the JSON format of
docs/client-histories.md.
"""

import os
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from functools import partial
from queue import Empty, SimpleQueue
from ssl import SSLContext
from threading import Event, Thread
from typing import Any, NamedTuple

import msgspec

from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.systems.etcd.recording import UNKNOWN_OUTCOMES
from kubeproof.conformance.systems.store.recorded_responses import recorded
from kubeproof.conformance.systems.store.recorded_responses.convert import convert_any_request, convert_watch_request
from kubeproof.conformance.systems.store.recorded_responses.writing import serialize_message
from kubeproof.impl.etcd import requests as etcd
from kubeproof.impl.etcd.protobuf import decode, encode, encode_alternative
from kubeproof.impl.store import requests as store

# gRPC reads these when it is loaded. It would print each failed handshake, and a note whenever a member is started.
os.environ.setdefault("GRPC_VERBOSITY", "NONE")
os.environ.setdefault("GRPC_ENABLE_FORK_SUPPORT", "0")

import grpc

JSON = dict[str, Any]

REQUEST_S = 10.0
DEADLINE_EXCEEDED = 4
PERMISSION_DENIED = 7
UNAVAILABLE = 14
UNAUTHENTICATED = 16
NO_AUTHENTICATION = "etcdserver: authentication is not enabled"
STALE_TOKEN = "etcdserver: invalid auth token", "etcdserver: revision of auth store is old"
"""The errors after which etcd's client logs in again. Nothing was applied."""
OPTIONS = {
    "grpc.enable_retries": 0,  # a request that is recorded once must be sent once
    "grpc.enable_http_proxy": 0,
    "grpc.max_receive_message_length": -1,
    "grpc.initial_reconnect_backoff_ms": 100,
    "grpc.max_reconnect_backoff_ms": 100,
    "grpc.use_local_subchannel_pool": 1,  # each client has a connection of its own
}
_SMALL_WINDOW = {"grpc.http2.bdp_probe": 0, "grpc.http2.lookahead_bytes": 1 << 16}
"""By default, gRPC accepts megabytes that its client has not read yet."""


class User(NamedTuple):
    """The name and password of an etcd user. It doubles as the message AuthenticateRequest."""

    name: str = ""
    password: str = ""


class _AuthenticateResponse(NamedTuple):
    """The response to a login, with the token for later requests."""

    header: store.ResponseHeader | None = None
    token: str = ""


class HashRequest(NamedTuple):
    """Requests a hash of the member's whole database. The member first commits what it has applied so far."""


class _HashResponse(NamedTuple):
    """The hash of a member's database."""

    header: store.ResponseHeader | None = None
    hash: int = 0


class _OriginRequest(NamedTuple):
    """A read of one key, for the sake of the ids in its header. Unlike Status, it needs no role but that for the key."""

    key: bytes = b""


class _OriginResponse(NamedTuple):
    """The first field of a RangeResponse."""

    header: etcd.MemberHeader | None = None


class _StatusResponse(NamedTuple):
    """The first fields of etcd's StatusResponse, with the cluster id and member id in its header."""

    header: etcd.MemberHeader | None = None
    version: str = ""
    db_size: int = 0
    leader: int = 0
    raft_index: int = 0
    raft_term: int = 0


METHODS: dict[type[Any], tuple[str, Any]] = {
    store.RangeRequest: ("KV/Range", store.RangeResponse),
    _OriginRequest: ("KV/Range", _OriginResponse),
    store.PutRequest: ("KV/Put", store.PutResponse),
    store.DeleteRangeRequest: ("KV/DeleteRange", store.DeleteRangeResponse),
    store.TxnRequest: ("KV/Txn", store.TxnResponse),
    store.CompactionRequest: ("KV/Compact", store.CompactionResponse),
    store.LeaseGrantRequest: ("Lease/LeaseGrant", store.LeaseGrantResponse),
    store.LeaseRevokeRequest: ("Lease/LeaseRevoke", store.LeaseRevokeResponse),
    store.LeaseKeepAliveRequest: ("Lease/LeaseKeepAlive", store.LeaseKeepAliveResponse),
    store.LeaseTimeToLiveRequest: ("Lease/LeaseTimeToLive", store.LeaseTimeToLiveResponse),
    store.LeaseLeasesRequest: ("Lease/LeaseLeases", store.LeaseLeasesResponse),
    etcd.MemberAddRequest: ("Cluster/MemberAdd", etcd.MemberAddResponse),
    etcd.MemberRemoveRequest: ("Cluster/MemberRemove", etcd.MembersResponse),
    etcd.MemberUpdateRequest: ("Cluster/MemberUpdate", etcd.MembersResponse),
    etcd.MemberPromoteRequest: ("Cluster/MemberPromote", etcd.MembersResponse),
    etcd.MemberListRequest: ("Cluster/MemberList", etcd.MembersResponse),
    etcd.AlarmRequest: ("Maintenance/Alarm", etcd.AlarmResponse),
    etcd.StatusRequest: ("Maintenance/Status", _StatusResponse),
    etcd.DefragmentRequest: ("Maintenance/Defragment", etcd.DefragmentResponse),
    etcd.HashKVRequest: ("Maintenance/HashKV", etcd.HashKVResponse),
    HashRequest: ("Maintenance/Hash", _HashResponse),
    etcd.MoveLeaderRequest: ("Maintenance/MoveLeader", etcd.MoveLeaderResponse),
    User: ("Auth/Authenticate", _AuthenticateResponse),
}
"""Maps the type of a request to its gRPC method and the type of its response."""
_STEPS = {"create_request": recorded.Create, "cancel_request": recorded.Cancel, "progress_request": recorded.Progress}

# msgspec analyses a type at its first use, and crashes if another thread uses it meanwhile. So that is done before any starts.
for _type in (recorded.Exchange, recorded.AnyExchange, *_STEPS.values()):
    msgspec.json.Decoder(_type)


class Failed(Exception):
    """The error of a server or of the connection, with its gRPC code."""

    def __init__(self, code: int, message: str) -> None:
        super().__init__(message)
        self.code = code

    @property
    def is_transient(self) -> bool:
        """Whether the network or the state of the server may be the cause. The outcome of the request is then unknown."""
        return self.code in UNKNOWN_OUTCOMES


class Tls(NamedTuple):
    """The authority of the server, and the key and certificate of the client, as PEM. The default authorities are gRPC's."""

    authority: bytes | None = None
    key: bytes | None = None
    certificate: bytes | None = None
    context: SSLContext | None = None
    """The same for requests that do not use gRPC."""


class Status(NamedTuple):
    """The status of a member. An id of 0 is none."""

    cluster: int
    member: int
    leader: int
    version: str
    term: int


class Client:
    """A connection to HOST:PORT, which threads may share. It is opened again when it breaks."""

    def __init__(self, address: str, limit_s: float = REQUEST_S, tls: Tls | None = None, user: User | None = None) -> None:
        self.address = address
        self._target = f"dns:///{address}"
        self.tls = tls
        self._channel = self._open_channel(OPTIONS)
        self._limit_s = limit_s
        self._user = user
        self._metadata: tuple[tuple[str, str], ...] = ()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self._channel.close()

    def call(self, request: Any) -> Any:
        """Send a request, and return its response. Raises Failed."""
        if self._user is None:
            return self._call(request, ())
        if self._metadata:
            try:
                return self._call(request, self._metadata)
            except Failed as failure:
                if failure.code != UNAUTHENTICATED and str(failure) not in STALE_TOKEN:
                    raise
        self._log_in(self._user)
        return self._call(request, self._metadata)

    def ask(self, op: str, req: JSON) -> JSON:
        """Send a request in JSON form, and return the exchange as it is recorded: `op`, `req`, and `resp` or `err`."""
        line: JSON = {"op": op, "req": req}
        try:
            line["resp"] = serialize_message(self.call(convert_any_request(msgspec.convert(line, recorded.AnyExchange))))
        except Failed as failure:
            # The recorded format has one code for all requests without a response.
            code = UNAVAILABLE if failure.code == DEADLINE_EXCEEDED else failure.code
            return line | {"err": {"code": code, "msg": str(failure)}}
        if op == "LeaseGrant" and not req.get("ID"):
            line["server_chose_id"] = True
        if op == "LeaseTimeToLive" and "keys" in line["resp"]:
            line["resp"]["keys"].sort()
        return line

    def send_burst(self, request: Any, count: int) -> Burst:
        """Send a request so many times, without waiting for a response."""
        method, _ = METHODS[type(request)]
        stub = self._channel.unary_unary(f"/etcdserverpb.{method}")
        message = encode(request)
        if self._renew_token():
            return Burst(())
        return Burst([stub.future(message, self._limit_s, self._metadata) for _ in range(count)])

    def fetch_ids(self, key: str) -> tuple[int, int]:
        """Read a key, and return the ids of the cluster and of the member that responds. An id of 0 is none. Raises Failed."""
        header = self.call(_OriginRequest(key.encode())).header or etcd.MemberHeader()
        return header.cluster_id, header.member_id

    def fetch_status(self) -> Status:
        """Get the member's ids, leader, version and term. Raises Failed."""
        status = self.call(etcd.StatusRequest())
        header = status.header or etcd.MemberHeader()
        return Status(header.cluster_id, header.member_id, status.leader, status.version, status.raft_term)

    @contextmanager
    def watch(self) -> Iterator[Stream]:
        """Open a watch stream."""
        with self._open_stream(self._channel) as stream:
            yield stream

    @contextmanager
    def watch_with_small_window(self) -> Iterator[Stream]:
        """Open a watch stream on a connection of its own, on which the server soon notices a pause of the reader."""
        with self._open_channel(OPTIONS | _SMALL_WINDOW) as channel, self._open_stream(channel) as stream:
            yield stream

    def _open_stream(self, channel: Any) -> closing[Stream]:
        failed_login = self._renew_token()
        return closing(Stream(channel, self._metadata, failed_login))

    def _open_channel(self, options: dict[str, int]) -> Any:
        if self.tls is None:
            return grpc.insecure_channel(self._target, [*options.items()])
        credentials = grpc.ssl_channel_credentials(self.tls.authority, self.tls.key, self.tls.certificate)
        return grpc.secure_channel(self._target, credentials, [*options.items()])

    def _renew_token(self) -> Failed | None:
        """Log in, and return the failure if there is one. etcd's client does so for each stream: a restart ends all tokens."""
        try:
            if user := self._user:
                self._log_in(user)
        except Failed as failure:
            return failure
        return None

    def _log_in(self, user: User) -> None:
        try:
            self._metadata = (("token", self._call(user, ()).token),)
        except Failed as failure:
            if str(failure) != NO_AUTHENTICATION:
                raise
            self._user = None  # as etcdctl does

    def _call(self, request: Any, metadata: tuple[tuple[str, str], ...]) -> Any:
        method, response_type = METHODS[type(request)]
        if isinstance(request, store.LeaseKeepAliveRequest):  # its method is a stream, here of one request and one response
            make_stub = self._channel.stream_unary
            argument = iter([request])
        else:
            make_stub = self._channel.unary_unary
            argument = request
        try:
            return make_stub(f"/etcdserverpb.{method}", encode, partial(decode, response_type))(argument, self._limit_s, metadata)
        except grpc.RpcError as error:
            raise _convert_rpc_error(error) from None


class Burst:
    """Equal requests that are in flight together. gRPC cancels those that are left when this object is dropped.

    A signal could leave the lock of a call held (threads.py), and the channel would then never close.
    """

    def __init__(self, futures: Sequence[Any]) -> None:
        self._futures = futures

    @property
    def is_in_flight(self) -> bool:
        """Whether some request has not ended yet."""
        with defer_signals():
            return not all(future.done() for future in self._futures)

    def wait(self, count: int | None = None) -> int:
        """Wait until the first `count` requests have ended, or else all. Returns how many of these have succeeded."""
        with defer_signals():
            return sum(future.exception() is None for future in self._futures[:count])


class Stream:
    """Both directions of a watch stream. After a `failed_login`, it ends with that failure."""

    def __init__(self, channel: Any, metadata: tuple[tuple[str, str], ...], failed_login: Failed | None = None) -> None:
        self._requests: SimpleQueue[store.WatchRequest | None] = SimpleQueue()
        self._responses: SimpleQueue[store.WatchResponse | Failed] = SimpleQueue()
        if failed_login:
            self._responses.put(failed_login)
        method = channel.stream_stream("/etcdserverpb.Watch/Watch", encode_alternative, partial(decode, store.WatchResponse))
        self._call = method(iter(self._requests.get, None), metadata=metadata)
        self._is_reading = Event()
        self._is_reading.set()
        self._reader = Thread(target=self._read, daemon=True)  # gRPC cannot wait for a response with a time limit
        self._reader.start()

    def send(self, req: JSON) -> None:
        """Send a `create_request`, a `cancel_request` or a `progress_request`."""
        [(name, fields)] = req.items()
        step = {} if name == "progress_request" else {"req": fields}
        self._requests.put(convert_watch_request(msgspec.convert(step, _STEPS[name])))

    def send_message(self, request: store.WatchRequest) -> None:
        """Send a request."""
        self._requests.put(request)

    def receive(self, limit_s: float) -> JSON | None:
        """Return the result of `receive_message` as JSON."""
        response = self.receive_message(limit_s)
        return None if response is None else serialize_message(response)

    def receive_message(self, limit_s: float) -> store.WatchResponse | None:
        """Wait for the next response; None if the time is up. Raises Failed if the stream has ended."""
        try:
            response = self._responses.get(timeout=limit_s)
        except Empty:
            return None
        if isinstance(response, Failed):
            raise response
        return response

    @contextmanager
    def pause(self) -> Iterator[None]:
        """Take at most one more response from the connection for a while, so that flow control stops the server."""
        self._is_reading.clear()
        try:
            yield
        finally:
            self._is_reading.set()

    def close(self) -> None:
        """End the stream."""
        self._requests.put(None)
        with defer_signals():  # The call has a lock, like those of a Burst.
            self._call.cancel()
        self._reader.join()

    def _read(self) -> None:
        try:
            for response in self._call:
                self._responses.put(response)
                self._is_reading.wait()
            self._responses.put(Failed(UNAVAILABLE, "the server has closed the stream"))
        except grpc.RpcError as error:
            self._responses.put(_convert_rpc_error(error))


def _convert_rpc_error(error: Any) -> Failed:
    return Failed(error.code().value[0], conceal_output(error.details() or ""))
