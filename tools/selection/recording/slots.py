"""Numbers for the things that a test can depend on. All processes find the same number without a list that they must share."""

from enum import StrEnum, auto
from zlib import crc32

SLOTS = 1 << 22
"""About one thing in a hundred shares its number with another, which selects needless tests but loses none."""


class Use(StrEnum):
    """How a test depends on something. Paths are relative to the checkout."""

    EXECUTES = auto()
    """A function at the top of a module or a method, such as `impl/raft/log.py::Log.append`, or a function inside it."""
    REQUESTS = auto()
    """A fixture, by its name."""
    IMPORTS = auto()
    """A module's file, or the name of another project's package, for the first time in one of the test's processes."""
    IMPORTS_IN_COPY = auto()
    """The same in an installed copy. It lacks most packages and some files of the checkout, so an import may fail only there."""
    LOADS = auto()
    """A module's file, by a computed name. The test may then use anything in it."""
    OPENS = auto()
    """A file, whether or not it exists."""
    LISTS = auto()
    """A folder."""
    HANDS_OVER = auto()
    """A file or a folder, to a program that is not recorded, such as git or the Go compiler."""


def find_slot(use: Use, name: str) -> int:
    """Return the number of a dependency."""
    return crc32(f"{use} {name}".encode(errors="surrogateescape")) % SLOTS
