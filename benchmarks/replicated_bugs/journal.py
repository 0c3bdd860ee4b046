"""What the fronts of a cluster remember across kills. They all append to one file."""

from pathlib import Path
from typing import NamedTuple

JOURNAL = "journal"


class Entry(NamedTuple):
    """Something that happened at a member, at a time of the monotonic clock."""

    time: float
    member: int
    kind: str
    revision: int

    def to_line(self) -> bytes:
        return f"{self.time} {self.member} {self.kind} {self.revision}\n".encode()


def read_journal(folder: Path) -> list[Entry]:
    """Return the entries of all members. A last line that is still being written is left out."""
    rows = [line.split() for line in (folder / JOURNAL).read_text().split("\n")[:-1]]
    return [Entry(float(time), int(member), kind, int(revision)) for time, member, kind, revision in rows]
