"""Records: every version of every key, by its revision. Writes append records and never replace them.

All writes of a transaction have one main revision. Their sub revisions count from 0, in the order in which the writes were
made.
"""

from enum import IntEnum
from typing import NamedTuple

Revision = tuple[int, int]
"""Main and sub revision. Revisions have the order of the writes."""


class KeyValue(NamedTuple):
    """A version of a key (mvccpb.KeyValue). A tombstone has version 0; only its key and its mod_revision are meaningful."""

    key: bytes = b""
    create_revision: int = 0
    """The main revision of the put that created the key, after its last deletion."""
    mod_revision: int = 0
    """The main revision of this version."""
    version: int = 0
    """1 for the put that created the key, one more with each further put."""
    value: bytes = b""
    lease: int = 0
    """The id of the lease that the key is attached to; 0 is none."""


def is_tombstone(record: KeyValue) -> bool:
    """Whether the record is the deletion of the key."""
    return record.version == 0


class EventType(IntEnum):
    """The type of a change."""

    PUT = 0
    DELETE = 1


class Event(NamedTuple):
    """A change of a key (mvccpb.Event), as a watch reports it. `prev_kv` is the pair before the write, None if missing."""

    type: EventType = EventType.PUT
    kv: KeyValue = KeyValue()
    prev_kv: KeyValue | None = None
