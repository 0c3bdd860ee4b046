"""A compact hash table of all messages that were sent in a Raft trace.

The checkers require that every received message was sent before. The network may delay or duplicate a message without limit, so
none can ever be forgotten. To keep long traces in memory, only a 64-bit fingerprint of each is stored, in flat arrays instead
of a dict.

With n messages, one that was never sent is accepted with a probability of about n / 2^64.
"""

from array import array

from kubeproof.conformance.systems.raft.trace.raft_events import Message

_MASK = 0xFFFF_FFFF_FFFF_FFFF


def fingerprint(message: Message) -> int:
    """Hash the fields of a message to 64 bits. Two different messages collide with probability 2**-64."""
    snapshot = message.snapshot
    count = message.entry_count
    return hash(
        (
            message.type,
            message.from_,
            message.to,
            message.term,
            message.log_term,
            message.index,
            message.commit,
            message.reject,
            message.reject_hint,
            message.context,
            -1 if snapshot is None else snapshot.index,
            tuple([(entry.term, entry.payload) for entry in message.entries]) if count is None else count,
        )
    )


class SentMessages:
    """A map from fingerprints to small integers in two arrays with open addressing.

    It takes 18 to 36 bytes a message, 54 while the arrays grow.

    The value is the number of the Ready, counted for each sender, with which the message leaves.
    """

    __slots__ = ("_count", "_keys", "_mask", "_values")

    def __init__(self) -> None:
        self._count = 0
        self._reserve(1 << 10)

    def __len__(self) -> int:
        return self._count

    def get(self, key: int) -> int | None:
        """Return the value of a key, or None if it is absent."""
        key = key & _MASK or 1  # 0 marks an empty slot.
        keys = self._keys
        mask = self._mask
        slot = key & mask
        while found := keys[slot]:
            if found == key:
                return self._values[slot]
            slot = (slot + 1) & mask
        return None

    def put(self, key: int, value: int) -> None:
        """Set the value of a key."""
        if 3 * self._count > 2 * self._mask:  # The table is two thirds full.
            self._grow()
        if self._set(key & _MASK or 1, value):
            self._count += 1

    def _set(self, key: int, value: int) -> bool:
        """Store a value by linear probing, and return whether the key is new."""
        keys = self._keys
        mask = self._mask
        slot = key & mask
        while (found := keys[slot]) and found != key:
            slot = (slot + 1) & mask
        keys[slot] = key
        self._values[slot] = value
        return not found

    def _reserve(self, capacity: int) -> None:
        self._keys = array("Q", bytes(8 * capacity))
        self._values = array("I", bytes(4 * capacity))
        self._mask = capacity - 1

    def _grow(self) -> None:
        old_keys = self._keys
        old_values = self._values
        self._reserve(2 * len(old_keys))
        for key, value in zip(old_keys, old_values, strict=True):
            if key:
                self._set(key, value)
