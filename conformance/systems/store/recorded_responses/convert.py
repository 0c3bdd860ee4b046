"""Converts recorded requests and responses of etcd (recorded.py) to the types of the reference store (impl/store).

The checker sends the converted request to the reference, and compares the result with the converted response. The conversion is
field by field: strings become bytes, and the names of enums become numbers. writing.py does the reverse.
"""

from collections.abc import Callable
from enum import IntEnum
from typing import Any

from kubeproof.conformance.systems.store.recorded_responses import recorded
from kubeproof.conformance.systems.store.recorded_responses.recorded import AnyExchange, Exchange, Step
from kubeproof.impl.etcd import requests as etcd
from kubeproof.impl.etcd import sole_member
from kubeproof.impl.store import requests as store
from kubeproof.impl.store.records import Event, EventType, KeyValue
from kubeproof.impl.store.requests import Request, RequestOp, ResponseHeader, ResponseOp


class NotBytes(ValueError):
    """A string has characters above 255, which are no bytes."""


def _encode(text: str) -> bytes:
    try:
        return text.encode("latin-1")
    except UnicodeEncodeError as error:
        raise NotBytes(f"expected code points up to 255 in keys and values, got {text[error.start]!r}") from error


def _convert_enum(value: str | int, names: type[IntEnum]) -> int:
    return names[value] if isinstance(value, str) else value


# ---- requests


def convert_any_request(exchange: AnyExchange) -> sole_member.Request:
    """Return the request of a line."""
    if isinstance(exchange, recorded.Alarm):
        req = exchange.req
        return etcd.AlarmRequest(etcd.AlarmAction[req.action], req.member_id, etcd.AlarmType[req.alarm])
    if isinstance(exchange, recorded.HashKV):
        return etcd.HashKVRequest(exchange.req.revision)
    if isinstance(exchange, recorded.Defragment):
        return etcd.DefragmentRequest()
    return convert_request(exchange)


def convert_request(exchange: Exchange) -> Request:
    """Return the request of a line about keys or leases."""
    match exchange.req:
        case recorded.PutRequest() as put:
            return _convert_put(put)
        case recorded.RangeRequest() as read:
            return _convert_range(read)
        case recorded.TxnRequest() as txn:
            return _convert_txn(txn)
        case recorded.DeleteRangeRequest() as delete:
            return _convert_delete_range(delete)
        case recorded.CompactionRequest(revision, physical):
            return store.CompactionRequest(revision, physical)
        case recorded.LeaseGrantRequest(ttl, id_):
            return store.LeaseGrantRequest(ttl, id_)
        case recorded.LeaseTimeToLiveRequest(id_, keys):
            return store.LeaseTimeToLiveRequest(id_, keys)
        case recorded.LeaseIdRequest(id_):
            keep_alive = isinstance(exchange, recorded.LeaseKeepAlive)
            return store.LeaseKeepAliveRequest(id_) if keep_alive else store.LeaseRevokeRequest(id_)
        case recorded.LeaseLeasesRequest():
            return store.LeaseLeasesRequest()


def _convert_range(request: recorded.RangeRequest) -> store.RangeRequest:
    return store.RangeRequest(
        _encode(request.key),
        _encode(request.range_end),
        request.limit,
        request.revision,
        _convert_enum(request.sort_order, store.SortOrder),
        _convert_enum(request.sort_target, store.SortTarget),
        request.serializable,
        request.keys_only,
        request.count_only,
        request.min_mod_revision,
        request.max_mod_revision,
        request.min_create_revision,
        request.max_create_revision,
    )


def _convert_put(request: recorded.PutRequest) -> store.PutRequest:
    return store.PutRequest(
        _encode(request.key),
        _encode(request.value),
        request.lease,
        request.prev_kv,
        request.ignore_value,
        request.ignore_lease,
    )


def _convert_delete_range(request: recorded.DeleteRangeRequest) -> store.DeleteRangeRequest:
    return store.DeleteRangeRequest(_encode(request.key), _encode(request.range_end), request.prev_kv)


def _convert_txn(request: recorded.TxnRequest) -> store.TxnRequest:
    return store.TxnRequest(
        tuple(_convert_compare(compare) for compare in request.compare),
        tuple(_convert_operation(operation) for operation in request.success),
        tuple(_convert_operation(operation) for operation in request.failure),
    )


def _convert_compare(compare: recorded.Compare) -> store.Compare:
    return store.Compare(
        _convert_enum(compare.result, store.CompareResult),
        _convert_enum(compare.target, store.CompareTarget),
        _encode(compare.key),
        compare.version,
        compare.create_revision,
        compare.mod_revision,
        _encode(compare.value),
        compare.lease,
        _encode(compare.range_end),
    )


def _convert_operation(operation: recorded.RequestOp) -> RequestOp:
    """Convert the member of the union that is set, if any. Of several, protobuf takes the last."""
    if operation.request_txn is not None:
        return _convert_txn(operation.request_txn)
    if operation.request_delete_range is not None:
        return _convert_delete_range(operation.request_delete_range)
    if operation.request_put is not None:
        return _convert_put(operation.request_put)
    return None if operation.request_range is None else _convert_range(operation.request_range)


# ---- responses


def convert_response(exchange: AnyExchange) -> sole_member.Response | None:
    """Return the response of a line, or None if it has none."""
    return None if exchange.resp is None else _RESPONSES[type(exchange)](exchange.resp)


def _convert_header(header: recorded.Header | None) -> ResponseHeader | None:
    return None if header is None else ResponseHeader(header.revision)


def _convert_pair(kv: recorded.KeyValue) -> KeyValue:
    return KeyValue(_encode(kv.key), kv.create_revision, kv.mod_revision, kv.version, _encode(kv.value), kv.lease)


def _convert_range_response(response: recorded.RangeResponse) -> store.RangeResponse:
    return store.RangeResponse(
        _convert_header(response.header), tuple([_convert_pair(kv) for kv in response.kvs]), response.more, response.count
    )


def _convert_put_response(response: recorded.PutResponse) -> store.PutResponse:
    return store.PutResponse(
        _convert_header(response.header), None if response.prev_kv is None else _convert_pair(response.prev_kv)
    )


def _convert_delete_range_response(response: recorded.DeleteRangeResponse) -> store.DeleteRangeResponse:
    return store.DeleteRangeResponse(
        _convert_header(response.header), response.deleted, tuple([_convert_pair(kv) for kv in response.prev_kvs])
    )


def _convert_txn_response(response: recorded.TxnResponse) -> store.TxnResponse:
    responses = tuple([_convert_operation_response(inner) for inner in response.responses])
    return store.TxnResponse(_convert_header(response.header), response.succeeded, responses)


def _convert_operation_response(response: recorded.ResponseOp) -> ResponseOp:
    """Convert the member of the union that is set. An empty union counts as an empty range without a header."""
    if response.response_txn is not None:
        return _convert_txn_response(response.response_txn)
    if response.response_delete_range is not None:
        return _convert_delete_range_response(response.response_delete_range)
    if response.response_put is not None:
        return _convert_put_response(response.response_put)
    return _convert_range_response(response.response_range or recorded.RangeResponse())


def _convert_time_to_live_response(response: recorded.LeaseTimeToLiveResponse) -> store.LeaseTimeToLiveResponse:
    return store.LeaseTimeToLiveResponse(
        _convert_header(response.header), response.id, response.ttl, response.granted_ttl, tuple(map(_encode, response.keys))
    )


def _convert_alarm_response(response: recorded.AlarmResponse) -> etcd.AlarmResponse:
    alarms = [etcd.AlarmMember(alarm.member_id, etcd.AlarmType[alarm.alarm]) for alarm in response.alarms]
    return etcd.AlarmResponse(_convert_header(response.header), tuple(sorted(alarms)))  # etcd lists them in a random order.


_RESPONSES: dict[type[AnyExchange], Callable[[Any], sole_member.Response]] = {
    recorded.Alarm: _convert_alarm_response,
    recorded.HashKV: lambda it: etcd.HashKVResponse(_convert_header(it.header), it.hash, it.compact_revision, it.hash_revision),
    recorded.Defragment: lambda _: etcd.DefragmentResponse(),
    recorded.Range: _convert_range_response,
    recorded.Put: _convert_put_response,
    recorded.DeleteRange: _convert_delete_range_response,
    recorded.Txn: _convert_txn_response,
    recorded.Compact: lambda it: store.CompactionResponse(_convert_header(it.header)),
    recorded.LeaseGrant: lambda it: store.LeaseGrantResponse(_convert_header(it.header), it.id, it.ttl),
    recorded.LeaseRevoke: lambda it: store.LeaseRevokeResponse(_convert_header(it.header)),
    recorded.LeaseKeepAlive: lambda it: store.LeaseKeepAliveResponse(_convert_header(it.header), it.id, it.ttl),
    recorded.LeaseTimeToLive: _convert_time_to_live_response,
    recorded.LeaseLeases: lambda it: store.LeaseLeasesResponse(
        _convert_header(it.header), tuple(store.LeaseStatus(lease.id) for lease in it.leases)
    ),
}


# ---- watches


def convert_watch_request(step: Step) -> store.WatchRequest | None:
    """Return the request that a step sends on the watch stream, if any."""
    match step:
        case recorded.Create(req=create):
            return store.WatchCreateRequest(
                _encode(create.key),
                _encode(create.range_end),
                create.start_revision,
                create.progress_notify,
                tuple(_convert_enum(name, store.FilterType) for name in create.filters),
                create.prev_kv,
                create.watch_id,
                create.fragment,
            )
        case recorded.Cancel(req=cancel):
            return store.WatchCancelRequest(cancel.watch_id)
        case recorded.Progress():
            return store.WatchProgressRequest()
    return None


def convert_watch_response(response: recorded.WatchResponse) -> store.WatchResponse:
    """Convert a response that has arrived on the watch stream."""
    return store.WatchResponse(
        _convert_header(response.header),
        response.watch_id,
        response.created,
        response.canceled,
        response.compact_revision,
        response.cancel_reason,
        response.fragment,
        tuple([_convert_event(event) for event in response.events]),
    )


def _convert_event(event: recorded.WatchEvent) -> Event:
    previous = None if event.prev_kv is None else _convert_pair(event.prev_kv)
    return Event(EventType[event.type], _convert_pair(event.kv), previous)
