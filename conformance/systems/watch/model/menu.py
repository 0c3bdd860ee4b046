"""The workload of the model of etcd's watches: which writes go into the log, and which keys the clients watch.

Arbitrary writes and watches would make the state space too large. These few cover the cases that watches treat differently: one
key or a range, several changes in one revision, a deletion, and a revision that a watch must skip.
"""

from kubeproof.conformance.systems.store.model.menu import KEYS, VALUE
from kubeproof.impl.store.requests import FROM_KEY, DeleteRangeRequest, FilterType, PutRequest, TxnRequest, WatchCreateRequest

PUT = PutRequest(KEYS[0], VALUE)
PUT_OTHER = PutRequest(KEYS[1], VALUE)
DELETE = DeleteRangeRequest(KEYS[0])
BOTH = TxnRequest(success=(PUT, PUT_OTHER))

PUTS = (PUT,)
MIXED = (BOTH, DELETE, PUT_OTHER, PUT)
"""Several changes at one revision, a deletion, and a revision that some watches filter out."""


def watches(count: int, start_revision: int, *, filters: bool, progress_notify: bool) -> tuple[WatchCreateRequest, ...]:
    """Return the first `count` of two watches: one of a single key, and one of all keys. Clients choose the watch ids."""
    hidden = (FilterType.NODELETE,) if filters else ()
    ranges = ((KEYS[0], b""), (KEYS[0], FROM_KEY))[:count]
    return tuple(
        WatchCreateRequest(key, end, start_revision, progress_notify, hidden, watch_id=id_)
        for id_, (key, end) in enumerate(ranges, start=1)
    )
