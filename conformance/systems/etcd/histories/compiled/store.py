"""The keys and leases of a store, with all changes so far."""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np

from kubeproof.conformance.systems.etcd.histories.compiled.records import PAIR, RANGE, RESULT, VALUE, compiled

KEY, REVISION, VERSION, VALUE_AT, LEASE_AT, BEFORE, SAME_LEASE = range(7)
"""What is known of a change. A deletion has version 0. `BEFORE` is the key's last change, `SAME_LEASE` the lease's last put."""


class Store(NamedTuple):
    """Keys are numbers of texts. Change 0 stands for none.

    `latest` has the last change of each key, `first` the first change from each revision on. `ranks` order the keys, and
    `existing` is a Fenwick tree that counts those that exist; without ranges it is empty. `leases` are all ids in order,
    `granted` whether each exists, and `leased` its last put.
    """

    changes: Any
    used: Any
    latest: Any
    first: Any
    ranks: Any
    existing: Any
    leases: Any
    granted: Any
    leased: Any


# ---- changes


@compiled
def change(store: Store, key: int, revision: int, value: int, lease: int, exists: bool) -> None:
    """Put or delete a key. `lease` is the place of an id, or -1."""
    changes = store.changes
    before = store.latest[key]
    number = store.used[0]
    store.used[0] = number + 1
    store.latest[key] = number
    changes[number, KEY] = key
    changes[number, REVISION] = revision
    changes[number, BEFORE] = before
    changes[number, VERSION] = changes[before, VERSION] + 1 if exists else 0
    changes[number, VALUE_AT] = value
    changes[number, LEASE_AT] = lease
    if lease >= 0:
        changes[number, SAME_LEASE], store.leased[lease] = store.leased[lease], number
    difference = np.int64(exists) - (changes[before, VERSION] > 0)
    if difference and len(store.existing):
        place = store.ranks[key] + 1
        while place < len(store.existing):
            store.existing[place] += difference
            place += place & -place


@compiled
def lease_of(store: Store, lease: int) -> int:
    """The place of an id among the leases; -1 if none has it."""
    place: Any = np.searchsorted(store.leases, lease)
    return place if place < len(store.leases) and store.leases[place] == lease else -1


@compiled
def end_lease(store: Store, lease: int, revision: int) -> int:
    """Delete all keys of a lease. Returns how many these are."""
    number = store.leased[lease]
    count = 0
    store.leased[lease] = 0
    while number:
        key = store.changes[number, KEY]
        if store.latest[key] == number:
            change(store, key, revision, 0, -1, False)
            count += 1
        number = store.changes[number, SAME_LEASE]
    return count


# ---- reads


@compiled
def is_same(slots: Any, words: Any, value: int, other: int) -> bool:
    """Whether two values may be the same. Long ones may be recorded as their hash."""
    text = slots[value + VALUE.value]
    digest = slots[value + VALUE.hash]
    other_text = slots[other + VALUE.value]
    other_digest = slots[other + VALUE.hash]
    if digest == 0 and other_digest:
        return hash_of(words, text) == other_digest
    if other_digest == 0 and digest:
        return hash_of(words, other_text) == digest
    return text == other_text and digest == other_digest


@compiled
def hash_of(words: Any, text: int) -> int:
    """FNV-1a with 32 bits."""
    found = 0x811C9DC5
    for index in range(np.int64(words[text])):
        byte: Any = np.int64((words[text + 1 + index // 8] >> np.uint64(8 * (index % 8))) & np.uint64(0xFF))
        found = (found ^ byte) * 0x01000193 & 0xFFFFFFFF
    return found


@compiled
def is_right(slots: Any, words: Any, store: Store, wanted: int, result: int, everything: int) -> bool:
    """Whether the result of a read shows the store as it is."""
    start = slots[wanted + RANGE.start]
    end = slots[wanted + RANGE.end]
    limit = slots[wanted + RANGE.limit]
    if slots[wanted + RANGE.count_only]:
        return False
    first: Any = 0
    last: Any = 0
    if end:
        first = store.ranks[start]
        last = len(store.existing) - 1 if end == everything else store.ranks[end]
        existing: Any = max(0, _existing_before(store, last) - _existing_before(store, first))
    else:
        existing = np.int64(store.changes[store.latest[start], VERSION] > 0)
    if slots[result + RESULT.count] != existing:
        return False
    pair = slots[result + RESULT.pairs]
    shown = 0
    rank = first - 1
    while pair:
        key = slots[pair + PAIR.key]
        if end:
            if not rank < store.ranks[key] < last:
                return False
            rank = store.ranks[key]
        elif key != start:
            return False
        if not _is_pair(slots, words, store, store.latest[key], pair, slots[wanted + RANGE.keys_only]):
            return False
        shown += 1
        pair = slots[pair]
    if 0 < limit < existing:
        return shown == limit and (not end or _existing_before(store, rank + 1) - _existing_before(store, first) == shown)
    return shown == existing


@compiled
def _existing_before(store: Store, rank: int) -> int:
    count = 0
    while rank > 0:
        count += store.existing[rank]
        rank &= rank - 1
    return count


@compiled
def _is_pair(slots: Any, words: Any, store: Store, number: int, pair: int, keys_only: int) -> bool:
    changes = store.changes
    value = slots[pair + PAIR.value]
    if changes[number, VERSION] == 0 or changes[number, VERSION] != slots[pair + PAIR.version]:
        return False
    if changes[number, REVISION] != slots[pair + PAIR.mod_revision] or slots[pair + PAIR.created] or slots[pair + PAIR.lease]:
        return False
    return is_same(slots, words, value, 0 if keys_only else changes[number, VALUE_AT])
