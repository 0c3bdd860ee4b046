"""The order of operations by the revisions in their answers."""

from __future__ import annotations

from typing import Any, NamedTuple

from kubeproof.conformance.systems.etcd.histories.compiled.records import (
    ANSWER,
    DELETE,
    EVENT,
    LEASE,
    OPERATION,
    PUT,
    RANGE,
    REQUEST,
    RESPONSE,
    STEP,
    TXN,
    WATCH,
    WATCH_REQUEST,
    Words,
    compiled,
)
from kubeproof.conformance.systems.etcd.histories.compiled.transactions import has_written

IGNORED, UNANSWERED, ANSWERED, COMPACTION, UNUSUAL = range(5)
"""Kinds of operations. The ignored ones say nothing, as failed reads."""


class Counts(NamedTuple):
    """What there is in a history."""

    operations: int
    """Those that are judged. Each is a record, as are the next two."""
    stale_reads: int
    responses: int
    answered: int
    """Operations whose answer has a revision."""
    first_end: int
    last_call: int
    """Of these operations."""
    steps: int
    """Operations of transactions."""
    leases: int
    """Grants and ends."""
    ranges: int
    """Reads of more than one key."""
    past_reads: int
    compactions: int
    events: int
    resumed: int
    """Events of watches from a revision on."""
    selected: int
    """Events of watches that do not select all keys."""
    followed: int
    """Events that follow another one of their watch."""
    repeated: int
    """Revisions that several watches show; `link_events` counts them."""
    headers: int
    """Responses with events and a revision."""
    previous: int
    """Events with the value before."""
    progress: int
    """Notifications of progress."""
    last_answered: int
    """The last revision in an answer."""
    last: int
    """The last revision at all."""
    unusual: int


C = Counts(*range(len(Counts._fields)))
"""Their places in an array."""


class Order(NamedTuple):
    """`writers` has the answered transaction that has made each revision.

    `others` are the other operations that show a revision, or read its state: for revision `r` from `first[r]` to `first[r + 1]`.
    `calls` is the latest call of an operation at each place, `ends` the earliest end. Two places belong to a revision: one for
    its writer, and one for the others. `events` links what watches show of each revision, from `shown` on;
    `unanswered` links the transactions without an answer, for each key from `changing` on.
    """

    writers: Any
    first: Any
    others: Any
    calls: Any
    ends: Any
    shown: Any
    events: Any
    changing: Any
    unanswered: Any


@compiled
def kind_of(slots: Any, known: Words, operation: int) -> int:
    """The kind of an operation."""
    request = slots[operation + OPERATION.request]
    answer = slots[operation + OPERATION.answer]
    is_read = slots[request + REQUEST.range] != 0
    if slots[request + REQUEST.type] == known.defragment or (slots[answer + ANSWER.error] and is_read):
        return IGNORED
    if slots[request + REQUEST.compact]:
        return COMPACTION if slots[answer + ANSWER.revision] < 1 else UNUSUAL
    if slots[answer + ANSWER.error]:
        return UNANSWERED
    if slots[answer + ANSWER.revision] < 1 or slots[answer + ANSWER.client_error]:
        return UNUSUAL
    if slots[request + REQUEST.txn]:
        return ANSWERED if slots[answer + ANSWER.txn] else UNUSUAL
    if is_read:
        return ANSWERED if slots[answer + ANSWER.range] else UNUSUAL
    return ANSWERED if slots[request + REQUEST.lease_grant] or slots[request + REQUEST.lease_revoke] else UNUSUAL


@compiled
def survey(slots: Any, known: Words, operation: int, stale: int, watch: int, counts: Any, is_key: Any) -> None:
    """Count what there is, and mark the texts that are keys."""
    while operation:
        kind = kind_of(slots, known, operation)
        if kind != IGNORED:
            request = slots[operation + OPERATION.request]
            answer = slots[operation + OPERATION.answer]
            counts[C.operations] += 1
            counts[C.unusual] += kind == UNUSUAL
            if kind == ANSWERED:
                call = slots[operation + OPERATION.call]
                end = slots[operation + OPERATION.end]
                is_first = counts[C.answered] == 0
                counts[C.answered] += 1
                counts[C.unusual] += end < call
                counts[C.first_end] = end if is_first else min(counts[C.first_end], end)
                counts[C.last_call] = call if is_first else max(counts[C.last_call], call)
            counts[C.compactions] += kind == COMPACTION
            counts[C.past_reads] += slots[slots[request + REQUEST.range] + RANGE.revision] != 0
            counts[C.leases] += (slots[request + REQUEST.lease_grant] | slots[request + REQUEST.lease_revoke]) != 0
            counts[C.last_answered] = max(counts[C.last_answered], slots[answer + ANSWER.revision])
            _count_steps(slots, slots[request + REQUEST.txn], counts, is_key)
            _count_range(slots, slots[request + REQUEST.range], counts, is_key)
        operation = slots[operation]
    while stale:
        kind = kind_of(slots, known, stale)
        if kind != IGNORED:
            counts[C.stale_reads] += 1
            counts[C.unusual] += kind != ANSWERED or slots[stale + OPERATION.end] < slots[stale + OPERATION.call]
            _count_range(slots, slots[slots[stale + OPERATION.request] + REQUEST.range], counts, is_key)
        stale = slots[stale]
    counts[C.last] = counts[C.last_answered]
    while watch:
        request = slots[watch + WATCH.request]
        before = counts[C.events]
        first = slots[request + WATCH_REQUEST.revision]
        counts[C.unusual] += first < 0 or slots[watch + WATCH.created] != 0 or slots[request + WATCH_REQUEST.end] != 0
        is_selective = slots[request + WATCH_REQUEST.key] != 0 or not slots[request + WATCH_REQUEST.with_prefix]
        response = slots[watch + WATCH.responses]
        is_resumed = first != 0
        while response:
            counts[C.responses] += 1
            counts[C.unusual] += slots[response + RESPONSE.revision] < slots[response + RESPONSE.is_progress_notify]
            counts[C.progress] += slots[response + RESPONSE.is_progress_notify]
            event = slots[response + RESPONSE.events]
            counts[C.headers] += event != 0 and slots[response + RESPONSE.revision] != 0
            while event:
                counts[C.followed] += counts[C.events] > before
                counts[C.events] += 1
                counts[C.selected] += is_selective
                counts[C.resumed] += is_resumed
                counts[C.previous] += slots[event + EVENT.prev_value] != 0
                is_key[slots[event + EVENT.key]] = True
                type_ = slots[event + EVENT.type]
                counts[C.unusual] += slots[event + EVENT.revision] < 1 or type_ not in (0, known.put, known.delete)
                counts[C.last] = max(counts[C.last], slots[event + EVENT.revision])
                event = slots[event]
            response = slots[response]
        watch = slots[watch]


@compiled
def _count_steps(slots: Any, txn: int, counts: Any, is_key: Any) -> None:
    for field in (TXN.operations_on_success, TXN.operations_on_failure):
        step = slots[txn + field]
        while step:
            counts[C.steps] += 1
            counts[C.unusual] += (slots[step + STEP.put] | slots[step + STEP.delete] | slots[step + STEP.range]) == 0
            counts[C.unusual] += slots[slots[step + STEP.range] + RANGE.revision] != 0
            is_key[slots[slots[step + STEP.put] + PUT.key]] = is_key[slots[slots[step + STEP.delete] + DELETE.key]] = True
            _count_range(slots, slots[step + STEP.range], counts, is_key)
            step = slots[step]


@compiled
def _count_range(slots: Any, wanted: int, counts: Any, is_key: Any) -> None:
    counts[C.ranges] += slots[wanted + RANGE.end] != 0
    is_key[slots[wanted + RANGE.start]] = is_key[slots[wanted + RANGE.end]] = True


@compiled
def arrange(slots: Any, known: Words, operation: int, stale: int, order: Order, leases: Any, granted: Any) -> int:
    """Put the operations in order.

    Returns the first revision that two requests have made, or the one behind the last if there is none; 0 if a read is unusual.
    """
    first_operation = operation
    first_stale = stale
    last = len(order.writers) - 1
    count = 0
    unanswered = 0
    twice = last + 1
    while operation:
        kind = kind_of(slots, known, operation)
        request = slots[operation + OPERATION.request]
        answer = slots[operation + OPERATION.answer]
        lease = slots[request + REQUEST.lease_grant] or slots[request + REQUEST.lease_revoke]
        if kind != IGNORED and lease:
            leases[count] = slots[lease + LEASE.lease_id]
            granted[count] = kind == UNANSWERED and slots[request + REQUEST.lease_grant] != 0
            count += 1
        if kind == UNANSWERED:
            unanswered = _link(slots, known, operation, slots[request + REQUEST.txn], order, unanswered)
        elif kind == ANSWERED:
            revision = slots[answer + ANSWER.revision]
            txn = slots[request + REQUEST.txn]
            is_write = txn != 0 and has_written(slots, known, txn, slots[answer + ANSWER.txn])
            if is_write and order.writers[revision] == 0:
                order.writers[revision] = operation
            else:
                twice = min(twice, revision) if is_write else twice
                read_at = _read_revision(slots, request, revision)
                if not 0 < read_at <= revision:
                    return 0
                order.first[read_at + 1] += 1
            place = 2 * revision + (not is_write)
            order.calls[place] = max(order.calls[place], slots[operation + OPERATION.call])
            order.ends[place] = min(order.ends[place], slots[operation + OPERATION.end])
        operation = slots[operation]
    while stale:
        if kind_of(slots, known, stale) != IGNORED:
            shown = slots[slots[stale + OPERATION.answer] + ANSWER.revision]
            revision = _read_revision(slots, slots[stale + OPERATION.request], shown)
            if not 0 < revision <= min(shown, last):
                return 0
            order.first[revision + 1] += 1
        stale = slots[stale]
    for revision in range(last + 1):
        order.first[revision + 1] += order.first[revision]
    _fill(slots, known, first_operation, order, False)
    _fill(slots, known, first_stale, order, True)
    for revision in range(last + 1, 0, -1):
        order.first[revision] = order.first[revision - 1]
    order.first[0] = 0
    return twice


@compiled
def is_in_time(order: Order) -> bool:
    """Whether no operation had returned before one that precedes it was called. Makes `ends` those of all from a place on."""
    for place in range(len(order.ends) - 2, -1, -1):
        if order.calls[place] > order.ends[place + 1]:
            return False
        order.ends[place] = min(order.ends[place], order.ends[place + 1])
    return True


@compiled
def _read_revision(slots: Any, request: int, shown: int) -> int:
    """The revision whose state an answer is about."""
    wanted = slots[request + REQUEST.range]
    return slots[wanted + RANGE.revision] if wanted and slots[wanted + RANGE.revision] else shown


@compiled
def _fill(slots: Any, known: Words, operation: int, order: Order, is_stale: bool) -> None:
    """Enter all operations that are no writers. `first` moves on with each."""
    while operation:
        request = slots[operation + OPERATION.request]
        answer = slots[operation + OPERATION.answer]
        revision = slots[answer + ANSWER.revision]
        if kind_of(slots, known, operation) == ANSWERED and (is_stale or order.writers[revision] != operation):
            at = _read_revision(slots, request, revision)
            order.others[order.first[at]] = operation
            order.first[at] += 1
        operation = slots[operation]


@compiled
def _link(slots: Any, known: Words, operation: int, txn: int, order: Order, count: int) -> int:
    """Link a transaction to the keys that it may change."""
    for field in (TXN.operations_on_success, TXN.operations_on_failure):
        step = slots[txn + field]
        while step:
            key = slots[slots[step + STEP.put] + PUT.key]
            if slots[step + STEP.type] == known.delete:
                key = slots[slots[step + STEP.delete] + DELETE.key]
            if slots[step + STEP.type] != known.range:
                count += 1
                order.unanswered[count, 0], order.unanswered[count, 1] = operation, order.changing[key]
                order.changing[key] = count
            step = slots[step]
    return count


@compiled
def link_events(slots: Any, watch: int, order: Order, last: Any) -> int:
    """Link what watches show of each revision, the first watch first. `last` has room for the last link of each revision.

    Returns the number of events that are the first of their watch at a revision that an earlier watch shows.
    """
    count = repeated = 0
    while watch:
        response = slots[watch + WATCH.responses]
        before = count
        while response:
            event = slots[response + RESPONSE.events]
            while event:
                revision = slots[event + EVENT.revision]
                count += 1
                order.events[count, 0] = event
                repeated += 0 < last[revision] <= before
                if last[revision]:
                    order.events[last[revision], 1] = count
                else:
                    order.shown[revision] = count
                last[revision] = count
                event = slots[event]
            response = slots[response]
        watch = slots[watch]
    return repeated


@compiled
def find_uses(slots: Any, known: Words, operation: int, found: Any) -> None:
    """Find the compactions and the reads of past revisions."""
    count = 0
    while operation:
        request = slots[operation + OPERATION.request]
        kind = kind_of(slots, known, operation)
        if kind != IGNORED and (kind == COMPACTION or slots[slots[request + REQUEST.range] + RANGE.revision]):
            found[count] = operation
            count += 1
        operation = slots[operation]
