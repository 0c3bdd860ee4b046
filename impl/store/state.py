"""The whole state of a server as one immutable, hashable, canonical value.

Expiry times are relative to now, so servers in the same situation have equal states, however old they are.
"""

from typing import NamedTuple

from kubeproof.impl.store.backend import Committed
from kubeproof.impl.store.records import Revision
from kubeproof.impl.store.watch_state import StreamState


class Compaction(NamedTuple):
    """A compaction at a main revision, with the records that are still to be removed, in order."""

    revision: int
    removed: tuple[Revision, ...]


class LeaseState(NamedTuple):
    """A lease in memory. Times are in milliseconds, or None if the member keeps no expiry times. The records have its keys."""

    id: int
    ttl: int
    remaining_ttl: int
    expires_in_ms: int | None
    checkpoint_in_ms: int | None


class KeyState(NamedTuple):
    """The state of a key in the index, see KeyIndex. It is empty if the index does not contain the key."""

    key: bytes
    created: int
    version: int
    revisions: tuple[Revision, ...]
    ended: tuple[tuple[Revision, ...], ...]


class Memory(NamedTuple):
    """The data in memory that differs from what the records and marks determine. Only bugs cause such differences.

    `keys` are the keys with another state in the index, `leases` the keys that are attached to another lease (0: none).
    """

    keys: tuple[KeyState, ...] = ()
    leases: tuple[tuple[bytes, int], ...] = ()


AS_RECORDS_TELL = Memory()


class ServerState(NamedTuple):
    """`committed` survives a crash; `written` also has the writes since the last commit, which the store reads."""

    committed: Committed
    written: Committed
    consistent_index: int
    revision: int
    compact_revision: int
    compactions: tuple[Compaction, ...]
    is_primary: bool
    leases: tuple[LeaseState, ...]
    watches: tuple[StreamState, ...] = ()
    memory: Memory = AS_RECORDS_TELL
