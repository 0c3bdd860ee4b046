"""The compiled check of the watches in a long history of etcd.

One pass over each watch compares its events with the changes of the replayed store (store.py): none may be missing, repeated,
out of order or wrong. It does not tell which guarantee is violated. It only returns the range of revisions in which something
is suspicious, and the Python checks (../watches.py) then run on that range. records.py explains `slots`.
"""

from typing import Any

import numpy as np

from kubeproof.conformance.systems.etcd.histories.compiled.records import (
    EVENT,
    PREVIOUS,
    RESPONSE,
    WATCH,
    WATCH_REQUEST,
    KnownStrings,
    compiled,
    subroutine,
)
from kubeproof.conformance.systems.etcd.histories.compiled.store import BEFORE, KEY, REVISION, VALUE_AT, VERSION, Store, is_same

NO_REVISION = np.iinfo(np.int64).max


@compiled
def find_suspicious_revisions(
    slots: Any, words: Any, known: KnownStrings, store: Store, watch: int, delivered_by: Any, one_change: bool
) -> tuple[int, int]:
    """Return the first and the last revision at which a watch may violate a guarantee. The first is 0 if there are none.

    `delivered_by` is work space for the last watch that has delivered each change. `one_change` says that no revision has
    several changes.
    """
    watch_number = 0
    low = NO_REVISION
    high = 0
    while watch:
        watch_number += 1
        low, high = _check_watch(slots, words, known, store, watch, delivered_by, watch_number, one_change, low, high)
        watch = slots[watch]
    return (low if high else 0), high


@subroutine
def _check_watch(
    slots: Any,
    words: Any,
    known: KnownStrings,
    store: Store,
    watch: int,
    delivered_by: Any,
    watch_number: int,
    one_change: bool,
    low: int,
    high: int,
) -> tuple[int, int]:
    """Extend the range of revisions from `low` to `high` by the suspicious ones of one watch."""
    request = slots[watch + WATCH.request]
    response = slots[watch + WATCH.responses]
    first = unchecked_from = slots[request + WATCH_REQUEST.revision]
    latest = progress = last = 0
    while response:
        event = slots[response + RESPONSE.events]
        is_right = True
        if event and slots[event + EVENT.revision] == latest:
            is_right = False  # other events of this revision came before
        if first == 0:
            # A watch without a start revision covers what follows its first progress notification, or starts with its first
            # event.
            first = slots[response + RESPONSE.revision] + 1 if slots[response + RESPONSE.is_progress_notify] else 0
            first = unchecked_from = first or slots[event + EVENT.revision]
        lowest = highest = slots[event + EVENT.revision] if event else slots[response + RESPONSE.revision]
        while event:
            revision = slots[event + EVENT.revision]
            if revision < max(first, latest, progress + 1) or (one_change and revision == latest):
                is_right = False
            if 0 < slots[response + RESPONSE.revision] < revision:
                is_right = False
            if revision > unchecked_from:
                missed = _find_missed_revision(slots, words, store, request, unchecked_from, revision, delivered_by, watch_number)
                is_right = is_right and missed == 0
                lowest = min(lowest, missed or lowest)
                unchecked_from = revision
            change = _find_change(store, revision, slots[event + EVENT.key])
            is_new = (
                change != 0 and delivered_by[change] != watch_number and _selects(slots, words, request, slots[event + EVENT.key])
            )
            is_right = is_right and is_new and _matches_change(slots, words, known, store, event, change)
            delivered_by[change] = watch_number
            lowest = min(lowest, revision)
            highest = max(highest, revision)
            last = max(last, revision)
            latest = revision
            event = slots[event]
        if slots[response + RESPONSE.is_progress_notify]:
            notified = slots[response + RESPONSE.revision]
            is_right = is_right and notified >= max(progress, latest)
            lowest = min(lowest, notified)
            highest = max(highest, notified)
            progress = notified
            last = max(last, notified)
        response = slots[response]
        if response == 0 and last >= unchecked_from:
            missed = _find_missed_revision(slots, words, store, request, unchecked_from, last + 1, delivered_by, watch_number)
            is_right = is_right and missed == 0
            lowest = min(lowest, missed or lowest)
        if not is_right:
            low = min(low, lowest)
            high = max(high, highest, 1)
    return low, high


@subroutine
def _find_missed_revision(
    slots: Any, words: Any, store: Store, request: int, first: int, last: int, delivered_by: Any, watch_number: int
) -> int:
    """Return the first revision from `first` to before `last` with a change that the watch has omitted, or 0."""
    end = len(store.first) - 1
    for change in range(store.first[min(first, end)], store.first[min(last, end)]):
        if delivered_by[change] != watch_number and _selects(slots, words, request, store.changes[change, KEY]):
            return store.changes[change, REVISION]
    return 0


@compiled
def find_responses_in_range(slots: Any, watch: int, low: int, high: int) -> tuple[int, int]:
    """Find the responses of a watch for the revisions from `low` to `high`, starting with the last events before them.

    Returns the first of these responses, or 0 if there are none, and their number.
    """
    response = slots[watch + WATCH.responses]
    before = 0
    start = 0
    since = 0
    count = 0
    while response:
        event = slots[response + RESPONSE.events]
        is_progress = slots[response + RESPONSE.is_progress_notify]
        revision = slots[response + RESPONSE.revision]
        reaches_low = False
        is_within_high = False
        if is_progress:
            reaches_low = revision >= low
            is_within_high = revision <= high
        while event:
            reaches_low = reaches_low or slots[event + EVENT.revision] >= low
            is_within_high = is_within_high or slots[event + EVENT.revision] <= high
            event = slots[event]
        since += 1
        if start == 0 and reaches_low:
            start = before or slots[watch + WATCH.responses]
        if start == 0 and slots[response + RESPONSE.events]:
            before = response
            since = 1
        if start and is_within_high:
            count = since
        response = slots[response]
    return (start if count else 0), count


@subroutine
def _find_change(store: Store, revision: int, key: int) -> int:
    """Return the change of a key at a revision, or 0 if there is none."""
    for change in range(store.first[revision], store.first[revision + 1]):
        if store.changes[change, KEY] == key:
            return change
    return 0


@subroutine
def _matches_change(slots: Any, words: Any, known: KnownStrings, store: Store, event: int, change: int) -> bool:
    """Return whether an event describes a change correctly."""
    changes = store.changes
    value = slots[event + EVENT.value]
    before = changes[change, BEFORE]
    is_put = slots[event + EVENT.type] != known.delete
    if is_put != (changes[change, VERSION] > 0) or slots[event + EVENT.is_create] != (changes[before, VERSION] == 0):
        return False
    if not is_same(slots, words, value, changes[change, VALUE_AT]):
        return False
    changes[change, VALUE_AT] = value  # All events must then agree on the value, even if the request has only its hash.
    previous = slots[event + EVENT.prev_value]
    if not previous:
        return True
    is_known = changes[before, VERSION] == slots[previous + PREVIOUS.version] > 0
    is_known = is_known and changes[before, REVISION] == slots[previous + PREVIOUS.mod_revision]
    return is_known and is_same(slots, words, slots[previous + PREVIOUS.value], changes[before, VALUE_AT])


@subroutine
def _selects(slots: Any, words: Any, request: int, key: int) -> bool:
    """Return whether a watch selects a key. A prefix is compared eight bytes at a time."""
    wanted = slots[request + WATCH_REQUEST.key]
    if slots[request + WATCH_REQUEST.end] or not slots[request + WATCH_REQUEST.with_prefix]:
        return key == wanted and not slots[request + WATCH_REQUEST.end]
    length = np.int64(words[wanted])
    if np.int64(words[key]) < length:
        return False
    for at in range(1, 1 + length // 8):
        if words[key + at] != words[wanted + at]:
            return False
    if length % 8 == 0:
        return True
    rest = np.uint64(8 * (length % 8))
    difference = words[key + 1 + length // 8] ^ words[wanted + 1 + length // 8]
    return difference & ((np.uint64(1) << rest) - np.uint64(1)) == 0
