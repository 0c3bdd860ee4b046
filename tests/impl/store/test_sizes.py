"""Lengths of messages against their protobuf, derived from etcd's rpc.proto and kv.proto."""

import pytest

from kubeproof.impl.store.records import Event, EventType, KeyValue
from kubeproof.impl.store.requests import (
    CompactionRequest,
    Compare,
    CompareResult,
    CompareTarget,
    DeleteRangeRequest,
    LeaseGrantRequest,
    LeaseRevokeRequest,
    PutRequest,
    RangeRequest,
    ResponseHeader,
    TxnRequest,
    WatchResponse,
)
from kubeproof.impl.store.sizes import entry_bytes, event_bytes, is_too_large, watch_response_bytes

ENTRY_HEADER = "a2060a 08808080808080808001"
LONG = b"x" * 999


def compare(**fields):
    return TxnRequest((Compare(**fields),))


@pytest.mark.parametrize(
    ("message", "encoded"),
    [
        (PutRequest(), "2200"),
        (PutRequest(b"k", b"v", 300, True, True, True), "220f 0a016b 120176 18ac02 2001 2801 3001"),
        (DeleteRangeRequest(b"k", b"l", True), "2a08 0a016b 12016c 1801"),
        (
            RangeRequest(b"k", b"l", 1, 2, 1, 1, True, True, True, 1, 2, 3, 4),
            "1a1c 0a016b 12016c 1801 2002 2801 3001 3801 4001 4801 5001 5802 6003 6804",
        ),
        (CompactionRequest(128, True), "3a05 088001 1001"),
        (LeaseGrantRequest(5, 7), "4204 0805 1007"),
        (LeaseRevokeRequest(-1), "4a0b 08ffffffffffffffffff01"),
        (
            compare(result=CompareResult.GREATER, target=CompareTarget.MOD, key=b"k", mod_revision=3),
            "320b 0a09 0801 1002 1a016b 3003",
        ),
        (compare(target=CompareTarget.VALUE, value=b"v", range_end=b"l"), "320b 0a09 1003 3a0176 8204016c"),
        (TxnRequest((), (PutRequest(b"k"),), (RangeRequest(b"k"),)), "320e 1205 1203 0a016b 1a05 0a03 0a016b"),
    ],
)
def test_entries(message, encoded):
    assert entry_bytes(message) == len(bytes.fromhex(encoded + ENTRY_HEADER))


@pytest.mark.parametrize(
    "message",
    [
        PutRequest(LONG, LONG),
        RangeRequest(LONG, LONG),
        DeleteRangeRequest(LONG),
        TxnRequest(),
        compare(target=CompareTarget.VALUE, key=LONG, range_end=LONG, value=LONG),
        TxnRequest((Compare(),) * 99),
        TxnRequest((), (PutRequest(LONG),), (PutRequest(LONG),)),
    ],
)
def test_a_request_may_be_as_long_as_the_limit(message):
    assert not is_too_large(message, entry_bytes(message))
    assert is_too_large(message, entry_bytes(message) - 1)


@pytest.mark.parametrize(
    ("event", "encoded"),
    [
        (Event(EventType.PUT, KeyValue(b"k", 2, 3, 2, b"v", 7)), "5a10 120e 0a016b 1002 1803 2002 2a0176 3007"),
        (Event(EventType.DELETE, KeyValue(b"k"), KeyValue(b"k")), "5a0c 0801 1203 0a016b 1a03 0a016b"),
    ],
)
def test_events(event, encoded):
    assert event_bytes(event) == len(bytes.fromhex(encoded))


def test_a_watch_response():
    header = "0a1a 0880808080808080808001 1080808080808080808001 1809 2002"
    response = WatchResponse(ResponseHeader(9), 1, True, True, 5, "no", True)
    assert watch_response_bytes(response) == len(bytes.fromhex(header + "1001 1801 2001 2805 32026e6f 3801"))
