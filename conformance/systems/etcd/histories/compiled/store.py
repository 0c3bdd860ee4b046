"""A sequential model of etcd's key-value store made of arrays, on which compiled code replays long histories.

It is the fast counterpart of ../store.py. Every put and delete is appended to one table of *changes*, so watch events can be
compared with it afterwards (watches.py). `is_read_correct` checks the result of a read against the current state. records.py
explains `slots`, and `words` holds the interned strings.
"""

from typing import Any, NamedTuple

import numpy as np

from kubeproof.conformance.systems.etcd.histories.compiled.records import PAIR, RANGE, RESULT, VALUE, subroutine

KEY, REVISION, VERSION, VALUE_AT, LEASE_AT, BEFORE, SAME_LEASE = range(7)
"""The columns of a change. A deletion has version 0. `BEFORE` is the key's previous change, `SAME_LEASE` the lease's previous
put.
"""


class Store(NamedTuple):
    """The arrays of the store. A key is the number of an interned string, and change 0 stands for none.

    - `changes` has a row for each change, and `used` their number.
    - `latest` has the last change of each key, and `first` the first change from each revision on.
    - `ranks` has the sort order of the keys, and `existing` is a Fenwick tree that counts those that exist. Both are empty if
      no range is read.
    - `leases` has all ids in order, `granted` whether each exists, and `leased` its last put.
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


@subroutine
def change(store: Store, key: int, revision: int, value: int, lease: int, exists: bool) -> None:
    """Put or delete a key. `lease` is an index into `store.leases`, or -1."""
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
        changes[number, SAME_LEASE] = store.leased[lease]
        store.leased[lease] = number
    # The number of existing keys changes by 1 for a creation, by -1 for a deletion, and otherwise not.
    difference = np.int64(exists) - (changes[before, VERSION] > 0)
    if difference and len(store.existing):
        node = store.ranks[key] + 1
        while node < len(store.existing):
            store.existing[node] += difference
            node += node & -node


@subroutine
def find_lease(store: Store, lease: int) -> int:
    """Return the index of an id in `store.leases`, or -1."""
    index: Any = np.searchsorted(store.leases, lease)
    return index if index < len(store.leases) and store.leases[index] == lease else -1


@subroutine
def delete_leased_keys(store: Store, lease: int, revision: int) -> int:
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


@subroutine
def is_same(slots: Any, words: Any, value: int, other: int) -> bool:
    """Return whether two values may be the same. Long ones may be recorded as their hash."""
    text = slots[value + VALUE.value]
    digest = slots[value + VALUE.hash]
    other_text = slots[other + VALUE.value]
    other_digest = slots[other + VALUE.hash]
    if digest == 0 and other_digest:
        return hash_string(words, text) == other_digest
    if other_digest == 0 and digest:
        return hash_string(words, other_text) == digest
    return text == other_text and digest == other_digest


@subroutine
def hash_string(words: Any, text: int) -> int:
    """Return the 32-bit FNV-1a hash of a string, as the robustness tests compute it."""
    digest = 0x811C9DC5
    for index in range(np.int64(words[text])):
        byte: Any = np.int64((words[text + 1 + index // 8] >> np.uint64(8 * (index % 8))) & np.uint64(0xFF))
        digest = (digest ^ byte) * 0x01000193 & 0xFFFFFFFF
    return digest


@subroutine
def is_read_correct(slots: Any, words: Any, store: Store, wanted: int, result: int, open_end: int) -> bool:
    """Return whether the result of a read is confirmed by the current state. `open_end` is the end of an unbounded range."""
    start = slots[wanted + RANGE.start]
    end = slots[wanted + RANGE.end]
    limit = slots[wanted + RANGE.limit]
    if slots[wanted + RANGE.count_only]:
        return False
    first: Any = 0
    last: Any = 0
    if end:
        first = store.ranks[start]
        last = len(store.existing) - 1 if end == open_end else store.ranks[end]
        existing: Any = max(0, _count_keys_before(store, last) - _count_keys_before(store, first))
    else:
        existing = np.int64(store.changes[store.latest[start], VERSION] > 0)
    if slots[result + RESULT.count] != existing:
        return False
    pair = slots[result + RESULT.pairs]
    returned = 0
    rank = first - 1
    while pair:
        key = slots[pair + PAIR.key]
        if end:
            if not rank < store.ranks[key] < last:
                return False
            rank = store.ranks[key]
        elif key != start:
            return False
        if not _matches_change(slots, words, store, store.latest[key], pair, slots[wanted + RANGE.keys_only]):
            return False
        returned += 1
        pair = slots[pair]
    if 0 < limit < existing:
        # A limited read must return the first keys of its range, without skipping any.
        return returned == limit and (
            not end or _count_keys_before(store, rank + 1) - _count_keys_before(store, first) == returned
        )
    return returned == existing


@subroutine
def _count_keys_before(store: Store, rank: int) -> int:
    count = 0
    while rank > 0:
        count += store.existing[rank]
        rank &= rank - 1
    return count


@subroutine
def _matches_change(slots: Any, words: Any, store: Store, number: int, pair: int, keys_only: int) -> bool:
    changes = store.changes
    value = slots[pair + PAIR.value]
    if changes[number, VERSION] == 0 or changes[number, VERSION] != slots[pair + PAIR.version]:
        return False
    if changes[number, REVISION] != slots[pair + PAIR.mod_revision] or slots[pair + PAIR.created] or slots[pair + PAIR.lease]:
        return False
    return is_same(slots, words, value, 0 if keys_only else changes[number, VALUE_AT])
