"""The address of a position: its path with a checksum of the kinds of its steps, such as `0.3.12-9c1e`.

The checksum notices an address that was made for another scenario or by another version of the model.
"""

from typing import NamedTuple
from zlib import crc32

from kubeproof.conformance.scenarios.by_hand import MoveNumber


class Address(NamedTuple):
    """The text form of a path, and the checksum of its steps."""

    path: str = ""
    checksum: int = 0

    def __str__(self) -> str:
        return self.path and f"{self.path}-{self.checksum & 0xFFFF:04x}"

    def extend(self, number: MoveNumber, kind: str) -> Address:
        """Return the path with one more step."""
        return Address(f"{self.path}.{number}" if self.path else str(number), crc32(kind.encode(errors="replace"), self.checksum))
