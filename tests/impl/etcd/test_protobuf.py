"""Messages as etcd's clients write them: the bytes follow from the numbers in rpc.proto and kv.proto."""

from typing import Any, get_args

import pytest

from kubeproof.impl.etcd.protobuf import decode, decode_alternative, encode, encode_alternative
from kubeproof.impl.etcd.requests import MemberHeader, MemberListRequest, StatusResponse
from kubeproof.impl.store.records import Event, EventType, KeyValue
from kubeproof.impl.store.requests import (
    Compare,
    CompareResult,
    CompareTarget,
    LeaseGrantRequest,
    PutRequest,
    PutResponse,
    RangeRequest,
    RangeResponse,
    ResponseHeader,
    TxnRequest,
    TxnResponse,
    WatchCreateRequest,
    WatchProgressRequest,
    WatchRequest,
    WatchResponse,
)

PUT = PutRequest(b"k", b"v", lease=300)
PUT_BYTES = b"\x0a\x01k\x12\x01v\x18\xac\x02"

MESSAGES = [
    (PUT, PUT_BYTES),
    (RangeRequest(limit=-1, serializable=True), b"\x18" + 9 * b"\xff" + b"\x01\x38\x01"),
    (LeaseGrantRequest(ttl=5, id=7), b"\x08\x05\x10\x07"),
    (
        Compare(CompareResult.NOT_EQUAL, CompareTarget.MOD, b"k", range_end=b"l"),
        b"\x08\x03\x10\x02\x1a\x01k\x30\x00\x82\x04\x01l",
    ),
    (TxnRequest(success=(PUT, TxnRequest())), b"\x12\x0b\x12\x09" + PUT_BYTES + b"\x12\x02\x22\x00"),
    (TxnResponse(ResponseHeader(3), True, (PutResponse(),)), b"\x0a\x02\x18\x03\x10\x01\x1a\x02\x12\x00"),
    (
        RangeResponse(kvs=(KeyValue(b"k", 1, 2, 3, b"v", 4),), count=1),
        b"\x12\x0e\x0a\x01k\x10\x01\x18\x02\x20\x03\x2a\x01v\x30\x04\x20\x01",
    ),
    (WatchResponse(watch_id=1, events=(Event(EventType.DELETE, KeyValue(b"k")),)), b"\x10\x01\x5a\x07\x08\x01\x12\x03\x0a\x01k"),
    (StatusResponse(version="3.6", errors=("a", "b")), b"\x12\x033.6\x42\x01a\x42\x01b"),
]


@pytest.mark.parametrize(("message", "data"), MESSAGES, ids=lambda value: type(value).__name__)
def test_messages_are_written_and_read(message: Any, data: bytes) -> None:
    assert encode(message) == data
    assert decode(type(message), data) == message


def test_members_send_their_header() -> None:
    assert encode(PutResponse(MemberHeader(1, 2, 3, 4))) == b"\x0a\x08\x08\x01\x10\x02\x18\x03\x20\x04"  # type: ignore[arg-type]


@pytest.mark.parametrize(
    ("data", "request_"),
    [
        (b"\x0a\x03\x0a\x01k", WatchCreateRequest(b"k")),
        (b"\x0a\x04\x2a\x02\x00\x01", WatchCreateRequest(filters=(0, 1))),  # packed, as proto3 does
        (b"\x0a\x04\x28\x00\x28\x01", WatchCreateRequest(filters=(0, 1))),
        (b"\x1a\x00", WatchProgressRequest()),
        (b"", None),
    ],
)
def test_requests_on_a_watch_stream(data: bytes, request_: WatchRequest | None) -> None:
    assert decode_alternative(get_args(WatchRequest), data) == request_


def test_a_progress_request_is_written_although_it_is_empty() -> None:
    assert encode_alternative(WatchProgressRequest()) == b"\x1a\x00"


@pytest.mark.parametrize("data", [b"\x0a", b"\x0a\x05k", b"\x08\x01", b"\x0f", b"\x00\x00"])
def test_malformed_messages_are_rejected(data: bytes) -> None:
    with pytest.raises(ValueError, match="malformed protobuf"):
        decode(PutRequest, data)


def test_unknown_fields_are_skipped() -> None:
    assert decode(MemberListRequest, b"\x08\x01\x92\x03\x01x") == MemberListRequest(linearizable=True)
