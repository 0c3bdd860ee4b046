"""Requests and responses, named and shaped as in etcd's rpc.proto. All are immutable.

Defaults are those of proto3. `range_end` is empty for a single key, "\\0" for all keys from `key` on, and otherwise the first
key after the range. Times to live are in seconds.
"""

from enum import IntEnum
from typing import NamedTuple

from kubeproof.impl.store.records import Event, KeyValue

FROM_KEY = b"\x00"
"""The range_end for the end of the key space."""


class ResponseHeader(NamedTuple):
    """`revision` is that of the store when the response was made. (Cluster, member and term are not known to the store.)"""

    revision: int = 0


# ---- range


class SortOrder(IntEnum):
    """RangeRequest.SortOrder"""

    NONE = 0
    ASCEND = 1
    DESCEND = 2


class SortTarget(IntEnum):
    """RangeRequest.SortTarget"""

    KEY = 0
    VERSION = 1
    CREATE = 2
    MOD = 3
    VALUE = 4


class RangeRequest(NamedTuple):
    """Read keys. Enums are open in proto3: sort_order and sort_target may be numbers that have no name."""

    key: bytes = b""
    range_end: bytes = b""
    limit: int = 0
    """The greatest number of keys in the response; 0 or less is no limit."""
    revision: int = 0
    """Read as of this main revision; 0 or less is the current one."""
    sort_order: int = SortOrder.NONE
    sort_target: int = SortTarget.KEY
    serializable: bool = False
    """Any member may answer from its local state. This makes no difference in a store alone."""
    keys_only: bool = False
    count_only: bool = False
    min_mod_revision: int = 0
    max_mod_revision: int = 0
    min_create_revision: int = 0
    max_create_revision: int = 0


class RangeResponse(NamedTuple):
    """`count` is the number of keys in the range, regardless of limit and filters."""

    header: ResponseHeader | None = None
    kvs: tuple[KeyValue, ...] = ()
    more: bool = False
    count: int = 0  # type: ignore[assignment]  # it hides tuple.count, which nobody needs


# ---- put, delete


class PutRequest(NamedTuple):
    """Write a key."""

    key: bytes = b""
    value: bytes = b""
    lease: int = 0
    prev_kv: bool = False
    ignore_value: bool = False
    """Keep the current value of the key."""
    ignore_lease: bool = False
    """Keep the current lease of the key."""


class PutResponse(NamedTuple):
    """`prev_kv` is set only if it was requested and the key existed."""

    header: ResponseHeader | None = None
    prev_kv: KeyValue | None = None


class DeleteRangeRequest(NamedTuple):
    """Delete keys."""

    key: bytes = b""
    range_end: bytes = b""
    prev_kv: bool = False


class DeleteRangeResponse(NamedTuple):
    """`prev_kvs` are set only if they were requested."""

    header: ResponseHeader | None = None
    deleted: int = 0
    prev_kvs: tuple[KeyValue, ...] = ()


# ---- transaction


class CompareResult(IntEnum):
    """Compare.CompareResult"""

    EQUAL = 0
    GREATER = 1
    LESS = 2
    NOT_EQUAL = 3


class CompareTarget(IntEnum):
    """Compare.CompareTarget"""

    VERSION = 0
    CREATE = 1
    MOD = 2
    VALUE = 3
    LEASE = 4


class Compare(NamedTuple):
    """Requires that `target` of each key in the range has the relation `result` to the given value.

    The given value is the field that `target` names, as in the union of rpc.proto. It is 0 or empty if it was not set.
    """

    result: int = CompareResult.EQUAL
    target: int = CompareTarget.VERSION
    key: bytes = b""
    version: int = 0
    create_revision: int = 0
    mod_revision: int = 0
    value: bytes = b""
    lease: int = 0
    range_end: bytes = b""


class TxnRequest(NamedTuple):
    """If all compares hold, execute `success`, else `failure`, at one revision. An operation without content is None."""

    compare: tuple[Compare, ...] = ()
    success: tuple[RequestOp, ...] = ()
    failure: tuple[RequestOp, ...] = ()


class TxnResponse(NamedTuple):
    """One response for each operation of the branch that was taken."""

    header: ResponseHeader | None = None
    succeeded: bool = False
    responses: tuple[ResponseOp, ...] = ()


RequestOp = RangeRequest | PutRequest | DeleteRangeRequest | TxnRequest | None
ResponseOp = RangeResponse | PutResponse | DeleteRangeResponse | TxnResponse


# ---- compaction


class CompactionRequest(NamedTuple):
    """Forget everything that reads from `revision` on cannot return. `physical`: respond only when the records are removed."""

    revision: int = 0
    physical: bool = False


class CompactionResponse(NamedTuple):
    """CompactionResponse"""

    header: ResponseHeader | None = None


# ---- leases


class LeaseGrantRequest(NamedTuple):
    """Grant a lease; with id 0 the server chooses one."""

    ttl: int = 0
    id: int = 0


class LeaseGrantResponse(NamedTuple):
    """`ttl` is the time granted, which may be longer than requested."""

    header: ResponseHeader | None = None
    id: int = 0
    ttl: int = 0


class LeaseRevokeRequest(NamedTuple):
    """Revoke a lease, and delete its keys."""

    id: int = 0


class LeaseRevokeResponse(NamedTuple):
    """LeaseRevokeResponse"""

    header: ResponseHeader | None = None


class LeaseKeepAliveRequest(NamedTuple):
    """Restart a lease with its whole time."""

    id: int = 0


class LeaseKeepAliveResponse(NamedTuple):
    """`ttl` is 0 if there is no such lease."""

    header: ResponseHeader | None = None
    id: int = 0
    ttl: int = 0


class LeaseTimeToLiveRequest(NamedTuple):
    """Get the remaining time of a lease, and the keys that are attached to it."""

    id: int = 0
    keys: bool = False


class LeaseTimeToLiveResponse(NamedTuple):
    """`ttl` is -1 if there is no such lease. `keys` are sorted (in etcd they have no order)."""

    header: ResponseHeader | None = None
    id: int = 0
    ttl: int = 0
    granted_ttl: int = 0
    keys: tuple[bytes, ...] = ()


class LeaseLeasesRequest(NamedTuple):
    """List the leases."""


class LeaseStatus(NamedTuple):
    """LeaseStatus"""

    id: int = 0


class LeaseLeasesResponse(NamedTuple):
    """The leases in the order of expiry."""

    header: ResponseHeader | None = None
    leases: tuple[LeaseStatus, ...] = ()


class LeaseCheckpoint(NamedTuple):
    """The remaining seconds of the lease `id`."""

    id: int = 0
    remaining_ttl: int = 0


class LeaseCheckpointRequest(NamedTuple):
    """Sent through consensus by the primary, so that the next primary need not restart leases. Clients do not send it."""

    checkpoints: tuple[LeaseCheckpoint, ...] = ()


class LeaseCheckpointResponse(NamedTuple):
    """LeaseCheckpointResponse"""

    header: ResponseHeader | None = None


Request = (
    RangeRequest
    | PutRequest
    | DeleteRangeRequest
    | TxnRequest
    | CompactionRequest
    | LeaseGrantRequest
    | LeaseRevokeRequest
    | LeaseKeepAliveRequest
    | LeaseTimeToLiveRequest
    | LeaseLeasesRequest
    | LeaseCheckpointRequest
)
Response = (
    RangeResponse
    | PutResponse
    | DeleteRangeResponse
    | TxnResponse
    | CompactionResponse
    | LeaseGrantResponse
    | LeaseRevokeResponse
    | LeaseKeepAliveResponse
    | LeaseTimeToLiveResponse
    | LeaseLeasesResponse
    | LeaseCheckpointResponse
)

# ---- watches, which have a stream of their own (watch.py)

INVALID_WATCH_ID = -1
"""In a response that belongs to no watch: to a progress request, or to a rejected creation."""


class FilterType(IntEnum):
    """WatchCreateRequest.FilterType"""

    NOPUT = 0
    NODELETE = 1


class WatchCreateRequest(NamedTuple):
    """Watch changes from `start_revision` on; 0 is from now on. With watch id 0 the server chooses one."""

    key: bytes = b""
    range_end: bytes = b""
    start_revision: int = 0
    progress_notify: bool = False
    filters: tuple[int, ...] = ()
    prev_kv: bool = False
    watch_id: int = 0
    fragment: bool = False


class WatchCancelRequest(NamedTuple):
    """Cancel a watch."""

    watch_id: int = 0


class WatchProgressRequest(NamedTuple):
    """Get the revision up to which all watches of the stream have received their events."""


class WatchResponse(NamedTuple):
    """Events of a watch, its creation or its cancellation. A response without any of these reports progress."""

    header: ResponseHeader | None = None
    watch_id: int = 0
    created: bool = False
    canceled: bool = False
    compact_revision: int = 0
    cancel_reason: str = ""
    fragment: bool = False
    """The next response continues this one."""
    events: tuple[Event, ...] = ()


WatchRequest = WatchCreateRequest | WatchCancelRequest | WatchProgressRequest
