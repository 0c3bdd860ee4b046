"""Sorts the operations of a long history of etcd by the revisions in their responses, in compiled code.

That order is the candidate for the linearization, as in ../order.py. `survey` first counts what the history contains, so that
confirm.py can allocate the arrays. `arrange` then does a counting sort by revision, and `is_in_time` checks that the order
respects real time. replay.py checks the responses themselves. records.py explains `slots`.
"""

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
    KnownStrings,
    compiled,
    subroutine,
)
from kubeproof.conformance.systems.etcd.histories.compiled.transactions import has_written

IGNORED, UNANSWERED, ANSWERED, COMPACTION, UNUSUAL = range(5)
"""The kinds of operations. Ignored ones, such as failed reads, tell nothing. Unusual ones are left to the Python checker."""


class Counts(NamedTuple):
    """The counts and extremes of a history, which determine the sizes of arrays and the guarantees that it exercises."""

    operations: int
    """Operations that are checked. Each is a record, as are the next two."""
    stale_reads: int
    responses: int
    answered: int
    """Operations whose response has a revision."""
    first_end: int
    last_call: int
    """The earliest end and the latest call of these operations."""
    steps: int
    """Operations of transactions."""
    leases: int
    """Grants and revocations."""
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
    """Revisions that several watches deliver; `link_events` counts them."""
    headers: int
    """Responses with events and a revision."""
    previous: int
    """Events with the value before."""
    progress: int
    """Notifications of progress."""
    last_answered: int
    """The highest revision in the response to an operation."""
    last: int
    """The highest revision, including those of events."""
    unusual: int


C = Counts(*range(len(Counts._fields)))
"""The index of each count in an array."""


class Order(NamedTuple):
    """The operations of a history, indexed by revision.

    - `writers` has the acknowledged transaction that has created each revision.
    - `others` has the other operations that return or read revision `r`, from `first[r]` to `first[r + 1]`.
    - `calls` has the latest call at each position, and `ends` the earliest end. The writer of revision `r` has the position `2
      * r`, and the others have `2 * r + 1`.
    - `events` has a linked list of watch events for each revision, whose head is in `shown`.
    - `unanswered` has a linked list of transactions without a response for each key, whose head is in `changing`.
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


@subroutine
def classify_operation(slots: Any, known: KnownStrings, operation: int) -> int:
    """Return the kind of an operation."""
    request = slots[operation + OPERATION.request]
    response = slots[operation + OPERATION.answer]
    is_read = slots[request + REQUEST.range] != 0
    if slots[request + REQUEST.type] == known.defragment or (slots[response + ANSWER.error] and is_read):
        return IGNORED
    if slots[request + REQUEST.compact]:
        return COMPACTION if slots[response + ANSWER.revision] < 1 else UNUSUAL
    if slots[response + ANSWER.error]:
        return UNANSWERED
    if slots[response + ANSWER.revision] < 1 or slots[response + ANSWER.client_error]:
        return UNUSUAL
    if slots[request + REQUEST.txn]:
        return ANSWERED if slots[response + ANSWER.txn] else UNUSUAL
    if is_read:
        return ANSWERED if slots[response + ANSWER.range] else UNUSUAL
    return ANSWERED if slots[request + REQUEST.lease_grant] or slots[request + REQUEST.lease_revoke] else UNUSUAL


@compiled
def survey(slots: Any, known: KnownStrings, operation: int, stale: int, watch: int, counts: Any, is_key: Any) -> None:
    """Fill in the `Counts` of a history, and mark the strings that are keys."""
    while operation:
        kind = classify_operation(slots, known, operation)
        if kind != IGNORED:
            request = slots[operation + OPERATION.request]
            answer = slots[operation + OPERATION.answer]
            counts[C.operations] += 1
            if kind == UNUSUAL:
                counts[C.unusual] += 1
            if kind == ANSWERED:
                call = slots[operation + OPERATION.call]
                end = slots[operation + OPERATION.end]
                is_first = counts[C.answered] == 0
                counts[C.answered] += 1
                if end < call:
                    counts[C.unusual] += 1
                counts[C.first_end] = end if is_first else min(counts[C.first_end], end)
                counts[C.last_call] = call if is_first else max(counts[C.last_call], call)
            if kind == COMPACTION:
                counts[C.compactions] += 1
            if slots[slots[request + REQUEST.range] + RANGE.revision] != 0:
                counts[C.past_reads] += 1
            if (slots[request + REQUEST.lease_grant] | slots[request + REQUEST.lease_revoke]) != 0:
                counts[C.leases] += 1
            counts[C.last_answered] = max(counts[C.last_answered], slots[answer + ANSWER.revision])
            _count_steps(slots, slots[request + REQUEST.txn], counts, is_key)
            _count_range(slots, slots[request + REQUEST.range], counts, is_key)
        operation = slots[operation]
    while stale:
        kind = classify_operation(slots, known, stale)
        if kind != IGNORED:
            counts[C.stale_reads] += 1
            if kind != ANSWERED or slots[stale + OPERATION.end] < slots[stale + OPERATION.call]:
                counts[C.unusual] += 1
            _count_range(slots, slots[slots[stale + OPERATION.request] + REQUEST.range], counts, is_key)
        stale = slots[stale]
    counts[C.last] = counts[C.last_answered]
    while watch:
        request = slots[watch + WATCH.request]
        before = counts[C.events]
        first = slots[request + WATCH_REQUEST.revision]
        if first < 0 or slots[watch + WATCH.created] != 0 or slots[request + WATCH_REQUEST.end] != 0:
            counts[C.unusual] += 1
        is_selective = slots[request + WATCH_REQUEST.key] != 0 or not slots[request + WATCH_REQUEST.with_prefix]
        response = slots[watch + WATCH.responses]
        is_resumed = first != 0
        while response:
            counts[C.responses] += 1
            # No revision may be negative, and that of a progress notification must be at least 1.
            if slots[response + RESPONSE.revision] < slots[response + RESPONSE.is_progress_notify]:
                counts[C.unusual] += 1
            counts[C.progress] += slots[response + RESPONSE.is_progress_notify]
            event = slots[response + RESPONSE.events]
            if event != 0 and slots[response + RESPONSE.revision] != 0:
                counts[C.headers] += 1
            while event:
                if counts[C.events] > before:
                    counts[C.followed] += 1
                counts[C.events] += 1
                if is_selective:
                    counts[C.selected] += 1
                if is_resumed:
                    counts[C.resumed] += 1
                if slots[event + EVENT.prev_value] != 0:
                    counts[C.previous] += 1
                is_key[slots[event + EVENT.key]] = True
                type_ = slots[event + EVENT.type]
                if slots[event + EVENT.revision] < 1 or type_ not in (0, known.put, known.delete):
                    counts[C.unusual] += 1
                counts[C.last] = max(counts[C.last], slots[event + EVENT.revision])
                event = slots[event]
            response = slots[response]
        watch = slots[watch]


@subroutine
def _count_steps(slots: Any, txn: int, counts: Any, is_key: Any) -> None:
    for field in (TXN.operations_on_success, TXN.operations_on_failure):
        step = slots[txn + field]
        while step:
            counts[C.steps] += 1
            if (slots[step + STEP.put] | slots[step + STEP.delete] | slots[step + STEP.range]) == 0:
                counts[C.unusual] += 1
            if slots[slots[step + STEP.range] + RANGE.revision] != 0:
                counts[C.unusual] += 1
            is_key[slots[slots[step + STEP.put] + PUT.key]] = is_key[slots[slots[step + STEP.delete] + DELETE.key]] = True
            _count_range(slots, slots[step + STEP.range], counts, is_key)
            step = slots[step]


@subroutine
def _count_range(slots: Any, wanted: int, counts: Any, is_key: Any) -> None:
    if slots[wanted + RANGE.end] != 0:
        counts[C.ranges] += 1
    is_key[slots[wanted + RANGE.start]] = is_key[slots[wanted + RANGE.end]] = True


@compiled
def arrange(slots: Any, known: KnownStrings, operation: int, stale: int, order: Order, leases: Any, granted: Any) -> int:
    """Put the operations in order.

    Returns the first revision that two requests have made, or the one behind the last if there is none; 0 if a read is unusual.
    """
    first_operation = operation
    first_stale = stale
    last = len(order.writers) - 1
    count = 0
    unanswered = 0
    first_duplicate = last + 1
    while operation:
        kind = classify_operation(slots, known, operation)
        request = slots[operation + OPERATION.request]
        response = slots[operation + OPERATION.answer]
        lease = slots[request + REQUEST.lease_grant] or slots[request + REQUEST.lease_revoke]
        if kind != IGNORED and lease:
            leases[count] = slots[lease + LEASE.lease_id]
            granted[count] = kind == UNANSWERED and slots[request + REQUEST.lease_grant] != 0
            count += 1
        if kind == UNANSWERED:
            unanswered = _link(slots, known, operation, slots[request + REQUEST.txn], order, unanswered)
        elif kind == ANSWERED:
            revision = slots[response + ANSWER.revision]
            txn = slots[request + REQUEST.txn]
            is_write = txn != 0 and has_written(slots, known, txn, slots[response + ANSWER.txn])
            if is_write and order.writers[revision] == 0:
                order.writers[revision] = operation
            else:
                if is_write:
                    first_duplicate = min(first_duplicate, revision)
                read_at = _read_revision(slots, request, revision)
                if not 0 < read_at <= revision:
                    return 0
                order.first[read_at + 1] += 1
            position = 2 * revision if is_write else 2 * revision + 1
            order.calls[position] = max(order.calls[position], slots[operation + OPERATION.call])
            order.ends[position] = min(order.ends[position], slots[operation + OPERATION.end])
        operation = slots[operation]
    while stale:
        if classify_operation(slots, known, stale) != IGNORED:
            returned = slots[slots[stale + OPERATION.answer] + ANSWER.revision]
            revision = _read_revision(slots, slots[stale + OPERATION.request], returned)
            if not 0 < revision <= min(returned, last):
                return 0
            order.first[revision + 1] += 1
        stale = slots[stale]
    # This is a counting sort: counts become offsets, filling advances these, and then they are shifted back.
    for revision in range(last + 1):
        order.first[revision + 1] += order.first[revision]
    _fill(slots, known, first_operation, order, False)
    _fill(slots, known, first_stale, order, True)
    for revision in range(last + 1, 0, -1):
        order.first[revision] = order.first[revision - 1]
    order.first[0] = 0
    return first_duplicate


@compiled
def is_in_time(order: Order) -> bool:
    """Return whether no operation had returned before an earlier one in the order was called.

    Afterwards, `order.ends` has the earliest end of all operations from each position on.
    """
    for position in range(len(order.ends) - 2, -1, -1):
        if order.calls[position] > order.ends[position + 1]:
            return False
        order.ends[position] = min(order.ends[position], order.ends[position + 1])
    return True


@subroutine
def _read_revision(slots: Any, request: int, returned: int) -> int:
    """Return the revision whose state a response reflects."""
    wanted = slots[request + REQUEST.range]
    return slots[wanted + RANGE.revision] if wanted and slots[wanted + RANGE.revision] else returned


@subroutine
def _fill(slots: Any, known: KnownStrings, operation: int, order: Order, is_stale: bool) -> None:
    """Write all operations except the writers to `order.others`. Each advances the offset of its revision in `order.first`."""
    while operation:
        request = slots[operation + OPERATION.request]
        response = slots[operation + OPERATION.answer]
        revision = slots[response + ANSWER.revision]
        if classify_operation(slots, known, operation) == ANSWERED and (is_stale or order.writers[revision] != operation):
            read_at = _read_revision(slots, request, revision)
            order.others[order.first[read_at]] = operation
            order.first[read_at] += 1
        operation = slots[operation]


@subroutine
def _link(slots: Any, known: KnownStrings, operation: int, txn: int, order: Order, count: int) -> int:
    """Link a transaction to the keys that it may change."""
    for field in (TXN.operations_on_success, TXN.operations_on_failure):
        step = slots[txn + field]
        while step:
            key = slots[slots[step + STEP.put] + PUT.key]
            if slots[step + STEP.type] == known.delete:
                key = slots[slots[step + STEP.delete] + DELETE.key]
            if slots[step + STEP.type] != known.range:
                count += 1
                order.unanswered[count, 0] = operation
                order.unanswered[count, 1] = order.changing[key]
                order.changing[key] = count
            step = slots[step]
    return count


@compiled
def link_events(slots: Any, watch: int, order: Order, last: Any) -> int:
    """Build the list of events of each revision, in the order of the watches. `last` is work space for the tails.

    Returns how often a watch delivers a revision that an earlier watch has delivered, too.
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
                if 0 < last[revision] <= before:
                    repeated += 1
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
def find_uses(slots: Any, known: KnownStrings, operation: int, found: Any) -> None:
    """Find the compactions and the reads of past revisions."""
    count = 0
    while operation:
        request = slots[operation + OPERATION.request]
        kind = classify_operation(slots, known, operation)
        if kind != IGNORED and (kind == COMPACTION or slots[slots[request + REQUEST.range] + RANGE.revision]):
            found[count] = operation
            count += 1
        operation = slots[operation]
