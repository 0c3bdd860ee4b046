"""Repeats a history revision by revision, and compares each answer with the store."""

from __future__ import annotations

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
    Words,
    compiled,
)
from kubeproof.conformance.systems.etcd.histories.compiled.store import (
    KEY,
    LEASE_AT,
    REVISION,
    VERSION,
    Store,
    change,
    end_lease,
    is_right,
    lease_of,
)
from kubeproof.conformance.systems.etcd.histories.compiled.transactions import can_have_made, run

NO_LEASE, GRANTED, ENDED = range(3)
"""Whether a lease exists. Both its grant and its end may show the same revision, so that the end may come first here."""
TAKEN = np.iinfo(np.int64).min
"""The end of a request without an answer once it has taken effect: it cannot do so again."""


class Doubts(NamedTuple):
    """What a replay could not confirm, but need not be wrong.

    `revisions` counts those for which it has found no request, and `keys` marks what watches show of them. `reads` are of past
    states, with their number before them. Those that may be stale begin at the record `stale`. `unrequested` counts
    the revisions behind the last answer for which it has found no request.
    """

    revisions: Any
    unrequested: Any
    keys: Any
    reads: Any
    stale: int


@compiled
def replay(
    slots: Any, words: Any, known: Words, store: Store, order: Order, first: int, last: int, last_answered: int, doubts: Doubts
) -> int:
    """Repeat the history from a revision to before another. Returns the first operation whose answer is wrong, or 0."""
    for revision in range(first, last):
        store.first[revision] = store.used[0]
        writer = order.writers[revision]
        if writer:
            txn = slots[slots[writer + OPERATION.request] + REQUEST.txn]
            answer = slots[writer + OPERATION.answer]
            if revision == 1 or not run(slots, words, known, store, txn, slots[answer + ANSWER.txn], revision):
                return writer  # the first revision is that of the empty store
        elif revision > last_answered:
            doubts.unrequested[0] += not _fill(slots, words, known, store, order, revision)
        elif revision > 1 and not _fill(slots, words, known, store, order, revision):
            doubts.revisions[0] += 1
            _take_events(slots, known, store, order, revision)
            for change in range(store.first[revision], store.used[0]):
                doubts.keys[store.changes[change, KEY]] = True
        for at in range(order.first[revision], order.first[revision + 1]):
            operation = order.others[at]
            wanted = slots[slots[operation + OPERATION.request] + REQUEST.range]
            if not _has_changed_nothing(slots, words, known, store, operation, revision):
                if not slots[wanted + RANGE.revision] and not 0 < doubts.stale <= operation:
                    return operation
                doubts.reads[doubts.reads[0] + 1] = operation
                doubts.reads[0] += 1
    store.first[last] = store.used[0]
    return 0


@compiled
def _has_changed_nothing(slots: Any, words: Any, known: Words, store: Store, operation: int, revision: int) -> bool:
    """Whether an answer is right that shows the state of this revision. The writer of the revision may be a lease that ended."""
    request = slots[operation + OPERATION.request]
    answer = slots[operation + OPERATION.answer]
    if slots[request + REQUEST.range]:
        return is_right(slots, words, store, slots[request + REQUEST.range], slots[answer + ANSWER.range], known.end)
    changes = store.used[0]
    if slots[request + REQUEST.txn]:
        if not run(slots, words, known, store, slots[request + REQUEST.txn], slots[answer + ANSWER.txn], revision):
            return False
    elif slots[request + REQUEST.lease_grant]:
        lease = lease_of(store, slots[slots[request + REQUEST.lease_grant] + LEASE.lease_id])
        store.granted[lease] = NO_LEASE if store.granted[lease] == ENDED else GRANTED
    else:
        lease = lease_of(store, slots[slots[request + REQUEST.lease_revoke] + LEASE.lease_id])
        end_lease(store, lease, revision)
        store.granted[lease] = NO_LEASE if store.granted[lease] == GRANTED else ENDED
    return store.used[0] == changes


@compiled
def follow(slots: Any, words: Any, known: Words, store: Store, order: Order) -> None:
    """Take what watches show, and else what answers say, whether it is possible or not."""
    store.granted[:] = GRANTED
    for revision in range(1, len(order.writers)):
        store.first[revision] = store.used[0]
        event = order.shown[revision]
        writer = order.writers[revision]
        txn = slots[slots[writer + OPERATION.request] + REQUEST.txn]
        if writer and (event == 0 or can_have_made(slots, words, known, store, txn, order.events, event)):
            run(slots, words, known, store, txn, 0, revision)
        else:
            _take_events(slots, known, store, order, revision)
    store.first[len(order.writers)] = store.used[0]


# ---- revisions that no answered transaction has made


@compiled
def _fill(slots: Any, words: Any, known: Words, store: Store, order: Order, revision: int) -> bool:
    """Find what has made a revision: the end of a lease, or a transaction without an answer that does what watches show."""
    latest_call = order.ends[2 * revision + 1]
    event = order.shown[revision]
    for at in range(order.first[revision], order.first[revision + 1]):
        operation = order.others[at]
        end = slots[slots[operation + OPERATION.request] + REQUEST.lease_revoke]
        if end and slots[operation + OPERATION.call] <= latest_call:
            lease = lease_of(store, slots[end + LEASE.lease_id])
            if _are_leased(slots, known, store, order, event, lease) and end_lease(store, lease, revision):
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


@compiled
def _are_leased(slots: Any, known: Words, store: Store, order: Order, number: int, lease: int) -> bool:
    """Whether all these events are deletions of keys with a lease."""
    while number:
        event = order.events[number, 0]
        change = store.changes[store.latest[slots[event + EVENT.key]]]
        if slots[event + EVENT.type] != known.delete or change[VERSION] == 0 or change[LEASE_AT] != lease:
            return False
        number = order.events[number, 1]
    return True


@compiled
def _take_events(slots: Any, known: Words, store: Store, order: Order, revision: int) -> None:
    """Take what watches show of a revision, whatever has made it."""
    number = order.shown[revision]
    while number:
        event = order.events[number, 0]
        key = slots[event + EVENT.key]
        if store.changes[store.latest[key], REVISION] != revision:
            change(store, key, revision, slots[event + EVENT.value], -1, slots[event + EVENT.type] != known.delete)
        number = order.events[number, 1]
