"""The release lines of etcd that differ in their responses.

`Options.version` is 3.4, 3.5, 3.6 or 3.7, which respond like 3.4.23, 3.5.33, 3.6.14 and 3.7.4:

- An unknown `sort_order` is rejected since 3.6; earlier versions do not sort the range.
- For a transaction with several errors, 3.6 and 3.7 report the first in the order of operations, the others a wrong put before
  a wrong range. For a put in a transaction whose lease and key are both missing, 3.7 reports the lease, the others the key.
- A watch with a negative start revision is rejected since 3.5 (watch id -1). 3.4 creates it, and cancels it if there was a
  compaction.

Bugs that still exist in a release line are not part of its version. They are switches (bugs.py); `as_released(version)`
switches on those of its last release. By default the store behaves as documented by etcd.
"""

from enum import IntEnum


class Version(IntEnum):
    """A release line; later ones compare greater."""

    V3_4 = 304
    V3_5 = 305
    V3_6 = 306
    V3_7 = 307

    def __str__(self) -> str:
        return f"{self // 100}.{self % 100}"

    @property
    def release(self) -> str:
        """The last release of the line, whose behaviour the store has."""
        return f"{self}.{ {Version.V3_4: 23, Version.V3_5: 33, Version.V3_6: 14, Version.V3_7: 4}[self] }"
