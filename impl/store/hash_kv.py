"""HashKV (etcd server/storage/mvcc/hash.go): a CRC of the records up to a revision, by which members are compared.

The value is etcd's. Equal members have equal hashes at a revision, however many compacted records each has removed.
"""

from typing import NamedTuple

from kubeproof.impl.protobuf import write_field
from kubeproof.impl.store.errors import ErrCompacted, ErrFutureRev
from kubeproof.impl.store.mvcc import Store
from kubeproof.impl.store.records import KeyValue, Revision, is_tombstone

BUCKET = b"key"
CASTAGNOLI = 0x82F63B78
"""The polynomial of CRC-32C, which Python's standard library lacks."""
ALL_BITS = 2**32 - 1


class HashKV(NamedTuple):
    """The hash (32 bits) of the records after `compact_revision` up to `hash_revision`, and of older ones that are visible."""

    hash: int
    compact_revision: int
    hash_revision: int


class HashedRecords(NamedTuple):
    """The records that a hash covers, in order."""

    records: tuple[tuple[Revision, KeyValue], ...]
    compact_revision: int
    hash_revision: int

    def compute_hash(self) -> HashKV:
        data = BUCKET + b"".join([_encode_record(revision, record) for revision, record in self.records])
        return HashKV(_compute_crc(data), self.compact_revision, self.hash_revision)


def hash_kv(store: Store, revision: int = 0) -> HashKV:
    """Hash the records up to a main revision. 0 is the current one, and a negative one has none. ErrCompacted, ErrFutureRev."""
    if revision > store.revision:
        raise ErrFutureRev
    if 0 < revision < store.compact_revision:
        raise ErrCompacted
    at = revision or store.revision
    # If no key exists at the revision, etcd skips none of the records that the last compaction has kept.
    kept = _find_visible(store, at) or _find_visible(store, store.compact_revision)
    return _select(store, at, kept).compute_hash()


def select_for_compaction(store: Store, revision: int) -> HashedRecords:
    """Return the records that a compaction at a main revision hashes. It must not be scheduled yet."""
    return _select(store, revision, _find_visible(store, revision))


def _find_visible(store: Store, revision: int) -> set[Revision]:
    return set(store.index.revisions(b"\x00", b"", revision))


def _select(store: Store, at: int, kept: set[Revision]) -> HashedRecords:
    # A tombstone at the compaction's own revision is omitted: older members have removed it, and newer ones have not.
    records = [
        (revision, record)
        for revision, record in store.backend.key.now.items()
        if revision[0] <= at and (revision[0] > store.compact_revision or revision in kept)
    ]
    return HashedRecords(tuple(sorted(records)), store.compact_revision, at)


def _encode_record(revision: Revision, record: KeyValue) -> bytes:
    """Return the key and the value of a record in etcd's bucket (revision.go, kv.proto)."""
    main, sub = revision
    key = main.to_bytes(8, "big") + b"_" + sub.to_bytes(8, "big")
    if is_tombstone(record):
        return key + b"t" + write_field(1, record.key)
    fields: tuple[int | bytes, ...] = record
    return key + b"".join([write_field(number, value) for number, value in enumerate(fields, 1) if value])


def _divide_byte(value: int) -> int:
    for _ in range(8):
        value = value >> 1 ^ (CASTAGNOLI if value & 1 else 0)
    return value


_REMAINDERS = tuple(map(_divide_byte, range(256)))


def _compute_crc(data: bytes) -> int:
    value = ALL_BITS
    for byte in data:
        value = _REMAINDERS[(value ^ byte) & 0xFF] ^ value >> 8
    return value ^ ALL_BITS
