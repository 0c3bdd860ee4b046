"""Keeps users' text from acting as a command in a terminal or in the log of a CI job.

Names, paths, log lines and the errors of commands reach the output in many ways, so the standard streams escape all of it.
The escapes are those of JSON, so that a line of `--json` keeps its value.
"""

import os
import re
import sys
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager, suppress
from io import TextIOWrapper
from itertools import islice
from typing import Any, Self, TextIO

from kubeproof.conformance.run.text.progress import hide_progress

_CONTROL = r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069\ufffe\uffff]"
"""All control characters but tab and newline, and those that reorder text. GitLab's sections need a carriage return and ESC."""
_COMMAND = r"^[^\S\n]*::|##[a-zA-Z]{0,16}\["
"""GitHub reads `::error` after any indentation, and `##[error]` anywhere. Azure has `##vso[`, and TeamCity `##teamcity[`."""
_CONTROLS = re.compile(_CONTROL)
_COMMANDS = re.compile(_COMMAND, re.MULTILINE)
ERASE_ROW_ABOVE = "\x1b[A\r\x1b[K"
_CONTEXT_MAX = 20
"""A command is recognised by at most so many characters."""


def escape(text: str) -> str:
    """Escape control characters, and the last character of what starts a command of a CI system."""
    return _COMMANDS.sub(_escape_last, _CONTROLS.sub(_escape_last, text))


def _escape_last(found: re.Match[str]) -> str:
    return f"{found[0][:-1]}\\u{ord(found[0][-1]):04x}"


class _Escaping:
    """A text stream that escapes what it writes, apart from some `trusted` texts."""

    def __init__(self, stream: TextIO, trusted: Collection[str]) -> None:
        self.unescaped = stream
        self._trusted = re.compile(f"({'|'.join(map(re.escape, trusted))})")
        self._line_end = ""  # A command may be split between two writes.

    def write(self, text: str) -> int:
        parts = self._trusted.split(text)
        # The pattern has a group, so the trusted texts are at the odd positions.
        parts[::2] = [_CONTROLS.sub(_escape_last, part) for part in parts[::2]]
        joined = _COMMANDS.sub(_escape_last, self._line_end + "".join(parts))
        line = joined.rpartition("\n")[2].lstrip()
        with hide_progress(ends_row=not line):
            self.unescaped.write(joined[len(self._line_end) :])
        # The dot keeps the tail of a long line from being taken for the start of one.
        self._line_end = line if len(line) <= _CONTEXT_MAX else f".{line[-_CONTEXT_MAX:]}"
        return len(text)

    def writelines(self, lines: Iterable[str]) -> None:
        for line in lines:
            self.write(line)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.unescaped, name)


@contextmanager
def escape_standard_streams(trusted: Collection[str]) -> Iterator[None]:
    """Escape all text that a block prints, apart from the `trusted` texts. So are characters that the encoding lacks."""
    before = sys.stdout, sys.stderr
    for stream in before:
        if isinstance(stream, TextIOWrapper):
            stream.reconfigure(errors="backslashreplace")
    sys.stdout, sys.stderr = (stream and _Escaping(stream, trusted) for stream in before)  # A closed stream is None.
    try:
        yield
    finally:
        sys.stdout, sys.stderr = before


def get_unescaped_stderr() -> TextIO:
    """Return standard error for kubeproof's own commands: annotations and progress lines. Escape users' text in them."""
    stream: TextIO = getattr(sys.stderr, "unescaped", sys.stderr)
    return stream


def rewrite_line(terminal: TextIO, text: str) -> None:
    """Replace the current line of a terminal. The text is cut to its width, as only one row can be erased."""
    line = " ".join(escape(text).split())
    with suppress(OSError):
        if columns := os.get_terminal_size(terminal.fileno()).columns:
            line = line[: columns - 1]
    terminal.write(f"\r\x1b[K{line}")
    terminal.flush()


class PassingRows:
    """Rows above the open progress line, which are erased at the end of a block. Only what fits on the screen can be erased."""

    def __init__(self) -> None:
        self._terminal = get_unescaped_stderr()
        self._count = 0
        self.width = 79
        self._height = 23
        with suppress(OSError):
            size = os.get_terminal_size(self._terminal.fileno())
            self.width = (size.columns or 80) - 1
            self._height = (size.lines or 24) - 1

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with hide_progress(), suppress(OSError):
            print(ERASE_ROW_ABOVE * self._count, end="", file=self._terminal, flush=True)

    def add(self, lines: Iterable[str]) -> None:
        """Show some lines below the earlier ones."""
        with hide_progress(), suppress(OSError):
            for line in islice(lines, self._height - self._count):
                print(escape(line).replace("\n", " ")[: self.width], file=self._terminal, flush=True)
                self._count += 1
