"""Compares watches with what has happened."""

from __future__ import annotations

from typing import Any

import numpy as np

from kubeproof.conformance.systems.etcd.histories.compiled.records import (
    EVENT,
    PREVIOUS,
    RESPONSE,
    WATCH,
    WATCH_REQUEST,
    Words,
    compiled,
)
from kubeproof.conformance.systems.etcd.histories.compiled.store import BEFORE, KEY, REVISION, VALUE_AT, VERSION, Store, is_same

NO_REVISION = np.iinfo(np.int64).max


@compiled
def doubtful(slots: Any, words: Any, known: Words, store: Store, watch: int, seen: Any, one_change: bool) -> tuple[int, int]:
    """The first and the last revision at which a watch may break a promise of etcd; the first is 0 if there are none.

    `seen` has room for each change; `one_change` says that no revision has several.
    """
    number = 0
    low = NO_REVISION
    high = 0
    while watch:
        number += 1
        low, high = _doubtful(slots, words, known, store, watch, seen, number, one_change, low, high)
        watch = slots[watch]
    return (low if high else 0), high


@compiled
def _doubtful(
    slots: Any,
    words: Any,
    known: Words,
    store: Store,
    watch: int,
    seen: Any,
    number: int,
    one_change: bool,
    low: int,
    high: int,
) -> tuple[int, int]:
    """The range of revisions from `low` to `high`, extended by the doubtful ones of one watch."""
    request = slots[watch + WATCH.request]
    response = slots[watch + WATCH.responses]
    first = following = slots[request + WATCH_REQUEST.revision]
    latest = progress = last = 0
    while response:
        event = slots[response + RESPONSE.events]
        is_right = True
        if event and slots[event + EVENT.revision] == latest:
            is_right = False  # other events of this revision came before
        if first == 0:
            first = slots[response + RESPONSE.revision] + 1 if slots[response + RESPONSE.is_progress_notify] else 0
            first = following = first or slots[event + EVENT.revision]
        lowest = highest = slots[event + EVENT.revision] if event else slots[response + RESPONSE.revision]
        while event:
            revision = slots[event + EVENT.revision]
            if revision < max(first, latest, progress + 1) or (one_change and revision == latest):
                is_right = False
            if 0 < slots[response + RESPONSE.revision] < revision:
                is_right = False
            if revision > following:
                missed = _missed(slots, words, store, request, following, revision, seen, number)
                is_right = is_right and missed == 0
                lowest = min(lowest, missed or lowest)
                following = revision
            change = _change_of(store, revision, slots[event + EVENT.key])
            is_new = change != 0 and seen[change] != number and _selects(slots, words, request, slots[event + EVENT.key])
            is_right = is_right and is_new and _is_event(slots, words, known, store, event, change)
            seen[change] = number
            lowest = min(lowest, revision)
            highest = max(highest, revision)
            last = max(last, revision)
            latest = revision
            event = slots[event]
        if slots[response + RESPONSE.is_progress_notify]:
            shown = slots[response + RESPONSE.revision]
            is_right = is_right and shown >= max(progress, latest)
            lowest = min(lowest, shown)
            highest = max(highest, shown)
            progress = shown
            last = max(last, shown)
        response = slots[response]
        if response == 0 and last >= following:
            missed = _missed(slots, words, store, request, following, last + 1, seen, number)
            is_right = is_right and missed == 0
            lowest = min(lowest, missed or lowest)
        if not is_right:
            low = min(low, lowest)
            high = max(high, highest, 1)
    return low, high


@compiled
def _missed(slots: Any, words: Any, store: Store, request: int, first: int, last: int, seen: Any, number: int) -> int:
    """The first revision from one to before another with a change that a watch selects, but has not shown; 0 if there is none."""
    end = len(store.first) - 1
    for change in range(store.first[min(first, end)], store.first[min(last, end)]):
        if seen[change] != number and _selects(slots, words, request, store.changes[change, KEY]):
            return store.changes[change, REVISION]
    return 0


@compiled
def responses_about(slots: Any, watch: int, low: int, high: int) -> tuple[int, int]:
    """The responses of a watch about these revisions, with the last events before: the first one, and how many there are.

    The first one is 0 if there are none.
    """
    response = slots[watch + WATCH.responses]
    before = 0
    begin = 0
    since = 0
    count = 0
    while response:
        event = slots[response + RESPONSE.events]
        is_progress = slots[response + RESPONSE.is_progress_notify]
        shown = slots[response + RESPONSE.revision]
        is_low = False
        is_high = False
        if is_progress:
            is_low = shown >= low
            is_high = shown <= high
        while event:
            is_low = is_low or slots[event + EVENT.revision] >= low
            is_high = is_high or slots[event + EVENT.revision] <= high
            event = slots[event]
        since += 1
        if begin == 0 and is_low:
            begin = before or slots[watch + WATCH.responses]
        if begin == 0 and slots[response + RESPONSE.events]:
            before = response
            since = 1
        if begin and is_high:
            count = since
        response = slots[response]
    return (begin if count else 0), count


@compiled
def _change_of(store: Store, revision: int, key: int) -> int:
    """The change of a key at a revision; 0 if there is none."""
    for change in range(store.first[revision], store.first[revision + 1]):
        if store.changes[change, KEY] == key:
            return change
    return 0


@compiled
def _is_event(slots: Any, words: Any, known: Words, store: Store, event: int, change: int) -> bool:
    """Whether an event shows a change as it was."""
    changes = store.changes
    value = slots[event + EVENT.value]
    before = changes[change, BEFORE]
    is_put = slots[event + EVENT.type] != known.delete
    if is_put != (changes[change, VERSION] > 0) or slots[event + EVENT.is_create] != (changes[before, VERSION] == 0):
        return False
    if not is_same(slots, words, value, changes[change, VALUE_AT]):
        return False
    changes[change, VALUE_AT] = value  # so that all events must show the same, also where the request has only a hash
    previous = slots[event + EVENT.prev_value]
    if not previous:
        return True
    is_known = changes[before, VERSION] == slots[previous + PREVIOUS.version] > 0
    is_known = is_known and changes[before, REVISION] == slots[previous + PREVIOUS.mod_revision]
    return is_known and is_same(slots, words, slots[previous + PREVIOUS.value], changes[before, VALUE_AT])


@compiled
def _selects(slots: Any, words: Any, request: int, key: int) -> bool:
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
