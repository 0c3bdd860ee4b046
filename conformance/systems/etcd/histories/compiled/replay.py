"""Replays a long history of etcd revision by revision on a model of the store, and checks each response, in compiled code.

For each revision it applies the write, and then checks the reads. If no acknowledged write has created the revision, it looks
for a revoked lease or a request without a response that fits the watch events. Unlike ../order.py it never backtracks: what it
cannot explain becomes a *doubt* for the Python checker. confirm.py is the caller, and records.py explains `slots`.
"""

from typing import Any, NamedTuple

import numpy as np

from kubeproof.conformance.systems.etcd.histories.compiled.order import Order
from kubeproof.conformance.systems.etcd.histories.compiled.records import (
    ANSWER,
    EVENT,
    LEASE,
    OPERATION,
    RANGE,
    REQUEST,
    KnownStrings,
    compiled,
    subroutine,
)
from kubeproof.conformance.systems.etcd.histories.compiled.store import (
    KEY,
    LEASE_AT,
    REVISION,
    VERSION,
    Store,
    change,
    delete_leased_keys,
    find_lease,
    is_read_correct,
)
from kubeproof.conformance.systems.etcd.histories.compiled.transactions import can_have_made, run

NO_LEASE, GRANTED, ENDED = range(3)
"""The states of a lease. Its grant and its revocation may return the same revision, so the revocation may come first here."""
TAKEN = np.iinfo(np.int64).min
"""Overwrites the end time of a request without a response once it has taken effect, since it cannot do so again."""


class Doubts(NamedTuple):
    """What a replay could not confirm, but need not be wrong.

    - `revisions` counts the revisions for which no request was found, and `keys` marks the keys of their events.
    - `unrequested` counts such revisions after the last response.
    - `reads` has the number of mismatching reads of past states, followed by these reads.
    - `stale` is the record at which the serializable reads start.
    """

    revisions: Any
    unrequested: Any
    keys: Any
    reads: Any
    stale: int


@compiled
def replay(
    slots: Any,
    words: Any,
    known: KnownStrings,
    store: Store,
    order: Order,
    first: int,
    last: int,
    last_answered: int,
    doubts: Doubts,
) -> int:
    """Replay the revisions from `first` to before `last`. Returns the first operation whose response is wrong, or 0."""
    for revision in range(first, last):
        store.first[revision] = store.used[0]
        writer = order.writers[revision]
        if writer:
            txn = slots[slots[writer + OPERATION.request] + REQUEST.txn]
            response = slots[writer + OPERATION.answer]
            if revision == 1 or not run(slots, words, known, store, txn, slots[response + ANSWER.txn], revision):
                return writer  # the first revision is that of the empty store
        elif revision > last_answered:
            if not _fill_gap(slots, words, known, store, order, revision):
                doubts.unrequested[0] += 1
        elif revision > 1 and not _fill_gap(slots, words, known, store, order, revision):
            doubts.revisions[0] += 1
            _apply_events(slots, known, store, order, revision)
            for changed in range(store.first[revision], store.used[0]):
                doubts.keys[store.changes[changed, KEY]] = True
        for at in range(order.first[revision], order.first[revision + 1]):
            operation = order.others[at]
            wanted = slots[slots[operation + OPERATION.request] + REQUEST.range]
            if not _replay_non_writer(slots, words, known, store, operation, revision):
                # A wrong read of a past revision, or a serializable one, does not violate linearizability.
                if not slots[wanted + RANGE.revision] and not 0 < doubts.stale <= operation:
                    return operation
                doubts.reads[doubts.reads[0] + 1] = operation
                doubts.reads[0] += 1
    store.first[last] = store.used[0]
    return 0


@subroutine
def _replay_non_writer(slots: Any, words: Any, known: KnownStrings, store: Store, operation: int, revision: int) -> bool:
    """Return whether an operation agrees with the state of this revision, and changes no key.

    If it is the revocation that has created the revision, the keys of its lease are deleted already.
    """
    request = slots[operation + OPERATION.request]
    response = slots[operation + OPERATION.answer]
    if slots[request + REQUEST.range]:
        return is_read_correct(slots, words, store, slots[request + REQUEST.range], slots[response + ANSWER.range], known.end)
    changes = store.used[0]
    if slots[request + REQUEST.txn]:
        if not run(slots, words, known, store, slots[request + REQUEST.txn], slots[response + ANSWER.txn], revision):
            return False
    elif slots[request + REQUEST.lease_grant]:
        lease = find_lease(store, slots[slots[request + REQUEST.lease_grant] + LEASE.lease_id])
        store.granted[lease] = NO_LEASE if store.granted[lease] == ENDED else GRANTED
    else:
        lease = find_lease(store, slots[slots[request + REQUEST.lease_revoke] + LEASE.lease_id])
        delete_leased_keys(store, lease, revision)
        store.granted[lease] = NO_LEASE if store.granted[lease] == GRANTED else ENDED
    return store.used[0] == changes


@compiled
def follow(slots: Any, words: Any, known: KnownStrings, store: Store, order: Order) -> None:
    """Build a store from what watches deliver, or else from what responses claim, whether that is possible or not."""
    store.granted[:] = GRANTED
    for revision in range(1, len(order.writers)):
        store.first[revision] = store.used[0]
        event = order.shown[revision]
        writer = order.writers[revision]
        txn = slots[slots[writer + OPERATION.request] + REQUEST.txn]
        if writer and (event == 0 or can_have_made(slots, words, known, store, txn, order.events, event)):
            run(slots, words, known, store, txn, 0, revision)
        else:
            _apply_events(slots, known, store, order, revision)
    store.first[len(order.writers)] = store.used[0]


# ---- revisions without an acknowledged write


@subroutine
def _fill_gap(slots: Any, words: Any, known: KnownStrings, store: Store, order: Order, revision: int) -> bool:
    """Apply a revocation, or a transaction without a response, that explains a revision. Returns whether there is one."""
    latest_call = order.ends[2 * revision + 1]
    event = order.shown[revision]
    for at in range(order.first[revision], order.first[revision + 1]):
        operation = order.others[at]
        revoke = slots[slots[operation + OPERATION.request] + REQUEST.lease_revoke]
        if revoke and slots[operation + OPERATION.call] <= latest_call:
            lease = find_lease(store, slots[revoke + LEASE.lease_id])
            if _are_leased(slots, known, store, order, event, lease) and delete_leased_keys(store, lease, revision):
                order.calls[2 * revision] = slots[operation + OPERATION.call]
                return True
    if event == 0:
        return False
    key = slots[order.events[event, 0] + EVENT.key]
    number = order.changing[key]
    before = 0
    while number:
        operation, following = order.unanswered[number]
        if slots[operation + OPERATION.end] == TAKEN:
            # This request is used up, so it is unlinked from the list.
            if before:
                order.unanswered[before, 1] = following
            else:
                order.changing[key] = following
        else:
            txn = slots[slots[operation + OPERATION.request] + REQUEST.txn]
            is_early = slots[operation + OPERATION.call] <= latest_call
            if is_early and can_have_made(slots, words, known, store, txn, order.events, event):
                slots[operation + OPERATION.end] = TAKEN
                order.calls[2 * revision] = slots[operation + OPERATION.call]
                return run(slots, words, known, store, txn, 0, revision)
            before = number
        number = following
    return False


@subroutine
def _are_leased(slots: Any, known: KnownStrings, store: Store, order: Order, number: int, lease: int) -> bool:
    """Return whether all events of a list delete keys that have this lease."""
    while number:
        event = order.events[number, 0]
        change = store.changes[store.latest[slots[event + EVENT.key]]]
        if slots[event + EVENT.type] != known.delete or change[VERSION] == 0 or change[LEASE_AT] != lease:
            return False
        number = order.events[number, 1]
    return True


@subroutine
def _apply_events(slots: Any, known: KnownStrings, store: Store, order: Order, revision: int) -> None:
    """Apply the watch events of a revision to the store, whichever request has caused them."""
    number = order.shown[revision]
    while number:
        event = order.events[number, 0]
        key = slots[event + EVENT.key]
        if store.changes[store.latest[key], REVISION] != revision:
            change(store, key, revision, slots[event + EVENT.value], -1, slots[event + EVENT.type] != known.delete)
        number = order.events[number, 1]
