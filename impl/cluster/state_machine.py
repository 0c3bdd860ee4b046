"""The replicated state machine of clusters that only exercise Raft: the number and a digest of the applied payloads."""

from typing import Protocol
from zlib import crc32


class StateMachine(Protocol):
    """A replicated state machine. Equal sequences of payloads must give equal states on every member."""

    def apply(self, payload: bytes) -> None: ...

    def export(self) -> bytes: ...

    def restore(self, state: bytes) -> None: ...


class Ledger:
    """The number of applied payloads and their running CRC-32: equal ledgers applied equal sequences."""

    def __init__(self) -> None:
        self.count = 0
        self.digest = 0

    def apply(self, payload: bytes) -> None:
        """Apply one payload."""
        self.count += 1
        self.digest = crc32(payload, self.digest)

    def export(self) -> bytes:
        """The state as text: the count and the digest in hex."""
        return b"%d:%08x" % (self.count, self.digest)

    def restore(self, state: bytes) -> None:
        """Restore an exported state; empty bytes are the empty ledger."""
        count, _, digest = (state or b"0:0").partition(b":")
        self.count, self.digest = int(count), int(digest, 16)
