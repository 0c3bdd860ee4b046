"""The fixed set of requests that clients may send in the explored model of etcd's store.

An exhaustive search can afford only a few distinct requests, so each is chosen to reach one case of the code, such as a failing
compare or a read of a compacted revision. The options of model.py select among them. `describe_request` words them for
counterexamples.
"""

from collections.abc import Iterator

from kubeproof.conformance.systems.store.model.history import History
from kubeproof.impl.store.requests import (
    FROM_KEY,
    CompactionRequest,
    Compare,
    CompareTarget,
    DeleteRangeRequest,
    LeaseCheckpoint,
    LeaseCheckpointRequest,
    LeaseGrantRequest,
    LeaseRevokeRequest,
    PutRequest,
    RangeRequest,
    Request,
    TxnRequest,
)

KEYS = (b"a", b"b", b"c")
VALUE = b"v"
LEASE = 1
TTL = 10
LEFT = 5
"""The remaining time to live in the checkpoint of the lease."""
FIRST = 2
"""The revision of the first write; the empty store has revision 1."""

TOGGLE = TxnRequest(
    (Compare(target=CompareTarget.MOD, key=KEYS[0], mod_revision=0),),
    (PutRequest(KEYS[0], VALUE),),
    (DeleteRangeRequest(KEYS[0]),),
)
"""Create a key if it does not exist, otherwise delete it."""
DELETE_FIRST = TxnRequest(
    (Compare(target=CompareTarget.MOD, key=KEYS[0], mod_revision=FIRST),),
    (DeleteRangeRequest(KEYS[0]),),
)
"""Delete a key if it is unchanged since the first write."""
PUT_AND_READ_PAST = TxnRequest(success=(PutRequest(KEYS[0], VALUE), RangeRequest(KEYS[0], revision=1)))
"""Put a key, and read at the revision of the empty store. The transaction is rejected once that revision is compacted."""
LEASES = (
    LeaseGrantRequest(TTL, LEASE),
    PutRequest(KEYS[0], VALUE, LEASE),
    LeaseCheckpointRequest((LeaseCheckpoint(LEASE, LEFT),)),
    LeaseRevokeRequest(LEASE),
)
PUT_AGAIN = TxnRequest(success=(DeleteRangeRequest(KEYS[0], FROM_KEY), PutRequest(KEYS[0], VALUE)))
"""Delete all keys from the first one on, and put the first one."""
KEEP_VALUE = TxnRequest(success=(DeleteRangeRequest(KEYS[0], FROM_KEY), PutRequest(KEYS[0], ignore_value=True)))
"""Delete all keys from the first one on, and put the first one with its existing value."""


def generate_compactions(past: History) -> Iterator[Request]:
    """Yield the compactions that would be accepted, except that at the revision of the empty store."""
    yield from map(CompactionRequest, range(max(FIRST, past.compact_revision + 1), past.revision + 1))


def describe_request(request: Request) -> str:
    """Return a short description of a request."""
    match request:
        case PutRequest(key, lease=lease):
            kept = " keeping its value" if request.ignore_value else ""
            return f"put {key.decode()}{kept}" + (f" with lease {lease}" if lease else "")
        case DeleteRangeRequest(key, range_end):
            return f"delete {key.decode()}" + ("" if not range_end else " to the end")
        case RangeRequest(key, revision=revision):
            return f"read {key.decode()} at {revision}"
        case CompactionRequest(revision):
            return f"compact {revision}"
        case LeaseGrantRequest(_, id_):
            return f"grant lease {id_}"
        case LeaseRevokeRequest(id_):
            return f"revoke lease {id_}"
        case LeaseCheckpointRequest():
            return "checkpoint leases"
        case TxnRequest(compare, success, failure):
            then = ", ".join(describe_request(operation) for operation in success if operation is not None)
            otherwise = ", ".join(describe_request(operation) for operation in failure if operation is not None)
            wanted = " and ".join(f"{check.key.decode()} has mod revision {check.mod_revision}" for check in compare)
            return f"txn {{{then}}}" if not compare else f"txn if {wanted} {{{then}}} else {{{otherwise}}}"
    return type(request).__name__
