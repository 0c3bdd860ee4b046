"""Collects the lines of an input that its reader skips, so that none is dropped in silence.

Most are ordinary text, and are only counted. A line that looks like an event (signatures.py) is *unread*: it may have the very
step that is wrong, or the step without which a later one seems wrong. check/unread_lines.py works out what that means for the
verdict. The text of a line is never kept for a result, since it may be confidential.
"""

from __future__ import annotations

from bisect import bisect
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from kubeproof.conformance.run.reading.format import TraceFinding

NOT_JSON = "print each event as one whole JSON object, in double quotes, on a line of its own"


class UnreadLine(NamedTuple):
    """A skipped line that looks like an event."""

    file: str
    line: int
    advice: str = NOT_JSON
    could_explain: Callable[[TraceFinding], bool] | None = None
    """Whether a finding may be due to the lack of this line. Only a reader that continues soundly without it can tell."""


class SkippedLines:
    """The skipped lines of one input, which may have several files."""

    def __init__(self) -> None:
        self.count = 0
        self._latest: dict[tuple[str, object], int] = {}
        self._unread: dict[tuple[str, int], UnreadLine] = {}

    @property
    def unread(self) -> list[UnreadLine]:
        """The lines that look like events, by file and line."""
        return [self._unread[place] for place in sorted(self._unread)]

    def are_all_after(self, file: str, line: int | None) -> bool:
        """Return whether each unread line follows this one in its file. Without a line, that is so only if there are none."""
        return all(line is not None and other == file and number > line for other, number in self._unread)

    def note_text(self, file: str, line: int, reader: object = None) -> None:
        """Count an ordinary line. Each `reader` notes its lines in order, so those of a second reading do not count again."""
        if line > self._latest.get((file, reader), 0):
            self._latest[file, reader] = line
            self.count += 1

    def note_texts(self, file: str, lines: Sequence[int]) -> None:
        """Do what `note_text` does for each of these ascending lines."""
        if new := len(lines) - bisect(lines, self._latest.get((file, None), 0)):
            self._latest[file, None] = lines[-1]
            self.count += new

    def note_unread(self, unread: UnreadLine) -> None:
        """Count a line that looks like an event, and keep its place."""
        if self._unread.setdefault((unread.file, unread.line), unread) is unread:
            self.count += 1

    @contextmanager
    def collect(self) -> Iterator[None]:
        """Receive what readers note meanwhile. So the lines reach the result even if a reader raises an error."""
        token = _COLLECTING.set(self)
        try:
            yield
        finally:
            _COLLECTING.reset(token)


_COLLECTING = ContextVar[SkippedLines]("skipped lines")


def get_skipped_lines() -> SkippedLines:
    """Return the skipped lines of the input that is being checked. Outside of a check, they are discarded."""
    return _COLLECTING.get(None) or SkippedLines()
