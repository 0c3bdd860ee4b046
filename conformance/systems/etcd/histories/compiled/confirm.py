"""Runs the compiled checks on a long history of etcd, and reports what they could not confirm.

`examine` parses the JSON into arrays, counts its contents to allocate all tables, sorts the operations by revision, replays
them on a model of the store, and compares the watches with the result. It gives no verdict. ../long.py passes the remaining
*doubts* to the Python checker as a small excerpt.

Input that these loops do not model, such as a malformed operation, is *unusual*, and leaves the whole history to the Python
checker.
"""

from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

import numpy as np

from kubeproof.conformance.histories import UNKNOWN
from kubeproof.conformance.histories.frontier import search
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.etcd.histories.compactions import (
    READ,
    Compactions,
    RevisionBounds,
    RevisionUse,
    build_compaction_history,
)
from kubeproof.conformance.systems.etcd.histories.compiled.causality import is_causal
from kubeproof.conformance.systems.etcd.histories.compiled.order import (
    ANSWERED,
    Counts,
    Order,
    arrange,
    find_uses,
    is_in_time,
    link_events,
    survey,
)
from kubeproof.conformance.systems.etcd.histories.compiled.records import ANSWER, COMPACT, OPERATION, REQUEST, KnownStrings
from kubeproof.conformance.systems.etcd.histories.compiled.records import RANGE as WANTED
from kubeproof.conformance.systems.etcd.histories.compiled.replay import Doubts, follow, replay
from kubeproof.conformance.systems.etcd.histories.compiled.selection import list_operations
from kubeproof.conformance.systems.etcd.histories.compiled.store import Store
from kubeproof.conformance.systems.etcd.histories.compiled.watches import find_suspicious_revisions
from kubeproof.conformance.systems.etcd.histories.operations import ALL, DELETE, NEVER, PUT, RANGE, Operation
from kubeproof.conformance.systems.etcd.histories.order import WRITES
from kubeproof.conformance.systems.etcd.histories.records.decoding import Records, Unusual
from kubeproof.conformance.systems.etcd.histories.watching import Watch

Files = Sequence[Iterable[bytes]]
"""The text of each file, in blocks."""
REVISIONS_BETWEEN_LIMITS = 1 << 17


class Examined(NamedTuple):
    """A parsed history with its doubts: responses from the operation `wrong` on, and watches from revision `low` to `high`.

    If there is no doubt, the history is correct. `operations`, `stale_reads` and `watches` are the positions of the first
    record of each list in `records`.
    """

    counts: Counts
    records: Records
    known: KnownStrings
    operations: int
    stale_reads: int
    watches: int
    order: Order
    store: Store
    """The store, replayed up to the first wrong response."""
    seen: Store
    """The store with all changes that watches or responses report, possible or not."""
    doubts: Doubts
    is_linearizable: bool
    wrong: int
    """The first operation with a wrong response. It is 0 if there is none, or if times or two writes of a revision conflict."""
    low: int
    high: int


def examine(
    operations: Files, stale_reads: Files, watches: Files, length: int, limits: Limits, one_change: bool
) -> Examined | None:
    """Compare all responses and watches with a replay of the history. Returns None if the history is unusual.

    `length` is the approximate size of the text. `one_change` says that every request has changed at most one key.
    """
    records = Records(Operation, Watch, length=length)
    known = KnownStrings(*map(records.intern, (PUT, DELETE, RANGE, "defragment", ALL)))
    try:
        first = records.read(Operation, operations)
        stale = records.read(Operation, stale_reads)
        watch = records.read(Watch, watches)
    except Unusual:
        return None
    slots = records.slots
    words = records.texts.words
    counters = np.zeros(len(Counts._fields), np.int64)
    is_key = np.zeros(len(words), np.bool_)
    survey(slots, known, first, stale, watch, counters, is_key)
    counts = Counts(*counters.tolist())
    # Tables are indexed by revision, so the last one must be in proportion to the size of the history.
    if counts.unusual or counts.last > counts.operations + counts.events + 1:
        return None
    order = _allocate_order(counts, len(words))
    leases, granted = np.zeros((2, counts.leases), np.int64)
    first_duplicate = arrange(slots, known, first, stale, order, leases, granted)
    if not first_duplicate or (counts.compactions and not _are_compactions_right(records, known, first, counts, limits)):
        return None
    counts = counts._replace(repeated=link_events(slots, watch, order, np.zeros(counts.last + 1, np.int64)))
    keys = records.texts.sort_numbers(np.flatnonzero(is_key)) if counts.ranges else ()
    store = _allocate_store(counts, len(words), leases, granted, keys)
    doubts = Doubts(
        revisions=np.zeros(1, np.int64),
        unrequested=np.zeros(1, np.int64),
        keys=np.zeros(len(words), np.bool_),
        reads=np.zeros(1 + counts.past_reads + counts.stale_reads, np.int64),
        stale=stale,
    )
    is_linearizable = is_in_time(order) and first_duplicate > counts.last
    wrong = 0
    for revision in range(1, min(first_duplicate, counts.last + 1), REVISIONS_BETWEEN_LIMITS):
        limits.check()
        following = min(first_duplicate, counts.last + 1, revision + REVISIONS_BETWEEN_LIMITS)
        wrong = replay(slots, words, known, store, order, revision, following, counts.last_answered, doubts)
        if wrong:
            break
    is_linearizable = is_linearizable and not wrong and not doubts.revisions[0]
    if is_linearizable and (doubts.unrequested[0] or not is_causal(slots, known, stale, watch, order)):
        return None
    observed = store
    if not is_linearizable:
        observed = _allocate_store(counts, len(words), leases, granted, keys)
        follow(slots, words, known, observed, order)
    low, high = find_suspicious_revisions(
        slots, words, known, observed, watch, np.zeros(len(observed.changes), np.int32), one_change
    )
    return Examined(
        counts, records, known, first, stale, watch, order, store, observed, doubts, is_linearizable, wrong, low, high
    )


def tabulate_operations(records: Records, known: KnownStrings, first: int, kind: int, most: int) -> Any:
    """Return the operations of a kind as an array with five rows: record, revision, rank, call and end."""
    found = np.zeros((5, most), np.int64)
    return found[:, : list_operations(records.slots, known, first, kind, found)]


def _are_compactions_right(records: Records, known: KnownStrings, first: int, counts: Counts, limits: Limits) -> bool:
    """Run the check of ../compactions.py, with the bounds for revisions computed by numpy."""
    found = np.zeros(counts.compactions + counts.past_reads, np.int64)
    find_uses(records.slots, known, first, found)
    uses = sorted((_make_use(records, int(record)) for record in found), key=lambda use: use.call)
    if any(use.answer == "" and use.revision > counts.last_answered for use in uses):
        return False  # No other response has this revision.
    last = max(use.revision for use in uses if use.answer != READ)
    _, after, ranks, calls, ends = tabulate_operations(records, known, first, ANSWERED, counts.operations)
    by_call = np.argsort(calls)
    by_end = np.argsort(ends)
    before = np.where(ranks == WRITES, after - 1, after)
    highest: Any = np.minimum.accumulate(before[by_call][::-1])[::-1]
    revisions = RevisionBounds._make((calls[by_call], highest, ends[by_end], np.maximum.accumulate(after[by_end])))
    history = build_compaction_history([use for use in uses if use.answer != READ or use.revision < last], revisions)
    return search(Compactions(), history, limits).stuck is None


def _make_use(records: Records, operation: int) -> RevisionUse:
    slots = records.slots
    request, call, response, end = (int(slots[operation + field]) for field in OPERATION[:4])
    if wanted := slots[request + REQUEST.range]:
        return RevisionUse(int(slots[wanted + WANTED.revision]), call, end, READ)
    revision = int(slots[slots[request + REQUEST.compact] + COMPACT.revision])
    if slots[response + ANSWER.error]:
        return RevisionUse(revision, call, NEVER, UNKNOWN)
    return RevisionUse(revision, call, end, records.texts.get_bytes(slots[response + ANSWER.client_error]).decode())


def _allocate_order(counts: Counts, texts: int) -> Order:
    """Return an empty order with capacity for all operations."""
    revisions = counts.last + 1
    return Order(
        writers=np.zeros(revisions, np.int64),
        first=np.zeros(revisions + 1, np.int64),
        others=np.zeros(counts.operations + counts.stale_reads, np.int64),
        calls=np.full(2 * revisions, -1),
        ends=np.full(2 * revisions, NEVER),
        shown=np.zeros(revisions, np.int64),
        events=np.zeros((counts.events + 1, 2), np.int64),
        changing=np.zeros(texts, np.int64),
        unanswered=np.zeros((counts.steps + 1, 2), np.int64),
    )


def _allocate_store(counts: Counts, texts: int, leases: Any, granted: Any, keys: Sequence[int]) -> Store:
    """Return an empty store with capacity for all changes. `keys` are sorted, and needed only if ranges are read."""
    ids, indices = np.unique(leases, return_inverse=True)
    exists = np.zeros(len(ids), np.int64)
    ranks = np.zeros(texts if len(keys) else 0, np.int64)
    np.maximum.at(exists, indices, granted)
    ranks[keys] = np.arange(len(keys))
    return Store(
        changes=np.zeros((2 * counts.steps + counts.events + 1, 7), np.int64),  # the end of a lease may undo each put
        used=np.ones(1, np.int64),
        latest=np.zeros(texts, np.int64),
        first=np.zeros(counts.last + 2, np.int64),
        ranks=ranks,
        existing=np.zeros(len(keys) + 1 if len(keys) else 0, np.int64),
        leases=ids,
        granted=exists,
        leased=np.zeros(len(ids), np.int64),
    )
