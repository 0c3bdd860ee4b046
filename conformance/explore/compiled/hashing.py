"""Hash functions and hash tables for the compiled search.

Each part of a global state (a local state, a message in flight, the remaining budgets) has a 64-bit hash value, its *word*. The
fingerprint of a state is computed from the sum of these words, so a step can update it incrementally.

The tables use open addressing with linear probing. Their size is a power of two, the key 0 marks an empty slot, and
explore/growing.py resizes them.

Call these functions with typed integers only: a Python integer would turn an unsigned key into a float.
"""

from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.compiling import compiled, inlined, loop
from kubeproof.conformance.explore.compiled.tables import FIRST_SENT, MISSING, SENT_COUNT, STATE

_ONE = np.uint64(1)


@compiled
def mix(word: Any) -> Any:
    """Apply MurmurHash3's finalizer, a bijection of 64-bit words in which every bit depends on every other."""
    word ^= word >> np.uint64(33)
    word *= np.uint64(0xFF51AFD7ED558CCD)
    word ^= word >> np.uint64(33)
    word *= np.uint64(0xC4CEB9FE1A85EC53)
    return word ^ (word >> np.uint64(33))


@loop()
@compiled
def hash_local(local: Any) -> Any:
    """Return the word of a local state. Its id already identifies the component."""
    return mix(np.uint64(local) + _ONE)


@loop()
@compiled
def hash_message(message: Any) -> Any:
    """Return the word of a message in flight."""
    return mix((_ONE << np.uint64(40)) | np.uint64(message))


@loop()
@compiled
def hash_budget(budget: Any) -> Any:
    """Return the word of the remaining budgets."""
    return mix((np.uint64(2) << np.uint64(40)) | np.uint64(budget))


@compiled
def hash_queued_message(word: Any, position: Any) -> Any:
    """Return the word of a message at this position in the queue of its FIFO link."""
    return mix(word + np.uint64(position) * np.uint64(0x9E3779B97F4A7C15))


@compiled
def make_pair_key(local: Any, other: Any) -> Any:
    """Pack two ids into a key that is never 0. Python code may pass two arrays of ids."""
    return (np.uint64(local + 1) << np.uint64(32)) | np.uint64(other + 1)


@compiled
def spread(key: Any) -> Any:
    """Return a hash with well distributed low bits (Knuth's multiplicative hashing, TAOCP 6.4)."""
    return (key * np.uint64(0x9E3779B97F4A7C15)) >> np.uint64(32)


@inlined
def look_up(keys: Any, values: Any, key: Any) -> Any:
    """Return the value of a key, or MISSING."""
    mask = np.uint64(keys.shape[0] - 1)
    slot = spread(key) & mask
    while keys[slot] != 0:
        if keys[slot] == key:
            return values[slot]
        slot = (slot + _ONE) & mask
    return np.int32(MISSING)


@compiled
def put(keys: Any, values: Any, key: Any, value: Any) -> None:
    """Set the value of a key. The table must have a free slot."""
    slot = find_slot(keys, key)
    keys[slot] = key
    values[slot] = value


@inlined
def find_slot(keys: Any, key: Any) -> Any:
    """Return the slot that holds a key, or else the empty slot in which it belongs."""
    mask = np.uint64(keys.shape[0] - 1)
    slot = spread(key) & mask
    while keys[slot] != 0 and keys[slot] != key:
        slot = (slot + _ONE) & mask
    return slot


@inlined
def has_key(keys: Any, key: Any) -> Any:
    """Return whether a key is in a set."""
    return keys[find_slot(keys, key)] == key


@inlined
def add_key(keys: Any, key: Any) -> Any:
    """Add a key to a set, and return whether it is new. The table must have a free slot."""
    slot = find_slot(keys, key)
    if keys[slot] == key:
        return False
    keys[slot] = key
    return True


@loop(over="pairs")
@compiled
def put_pairs(keys: Any, values: Any, pairs: Any) -> None:
    """Set the values of pairs of ids, given by rows."""
    for row in range(pairs.shape[0]):
        put(keys, values, make_pair_key(pairs[row, 0], pairs[row, 1]), pairs[row, 2])


@loop(over="keys")
@compiled
def copy_table(keys: Any, values: Any, larger_keys: Any, larger_values: Any) -> None:
    """Put all entries into a larger table."""
    for slot in range(keys.shape[0]):
        if keys[slot] != 0:
            put(larger_keys, larger_values, keys[slot], values[slot])


@loop(over="keys")
@compiled
def copy_keys(keys: Any, larger: Any) -> None:
    """Put all keys of a set into a larger one."""
    for slot in range(keys.shape[0]):
        if keys[slot] != 0:
            add_key(larger, keys[slot])


@loop(over="steps")
@compiled
def add_words(steps: Any, sends: Any, kept: bool, local_words: Any, message_words: Any, words: Any) -> None:
    """Compute the words of some steps (`StepTable.step_words`)."""
    for row in range(steps.shape[0]):
        for image in range(words.shape[1]):
            words[row, image] = local_words[steps[row, STATE], image]
            if kept:
                continue  # A kept message may be in flight already, so the search adds its word only where it is new.
            for at in range(steps[row, FIRST_SENT], steps[row, FIRST_SENT] + steps[row, SENT_COUNT]):
                words[row, image] += message_words[sends[at], image]
