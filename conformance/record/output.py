"""Opens the output file of a recording in a way that loses no data.

The file is opened early, so that a bad path is reported before any work is done. It is truncated only at the first write, so a
recording that fails to start leaves the previous one intact. Writes are unbuffered, so a recording that is killed keeps every
line up to that point.
"""

from __future__ import annotations

import errno
import os
import stat
import sys
from io import FileIO
from typing import Any

from kubeproof.conformance.run.verdict import InvalidInput


class CannotBeWritten(Exception):
    """The file cannot be opened for writing; the message has its name and the reason."""


def open_output(path: str) -> FileIO:
    """Open a file, pipe or device; `-` is standard output. Raises CannotBeWritten."""
    try:
        return _StandardOutput() if is_standard_output(path) else _NewRecording(path)
    except OSError as problem:
        raise CannotBeWritten(f"{path}: cannot be written: {problem.strerror}") from problem


def open_output_option(option: str, path: str) -> FileIO:
    """Open the output file that a command-line option names. Raises InvalidInput."""
    try:
        return open_output(path)
    except CannotBeWritten as error:
        raise InvalidInput(option, None, str(error)) from None


def is_standard_output(path: str) -> bool:
    """Whether a path names standard output, like `-` and /dev/stdout. Nothing else may be printed there then."""
    if path == "-":
        return True
    try:
        return sys.stdout is not None and os.path.samestat(os.stat(path), os.fstat(sys.stdout.fileno()))
    except OSError:  # there is no such file yet
        return False


class _Unbuffered(FileIO):
    """An unbuffered file: it has every line that was written, also after SIGKILL."""

    def write(self, content: Any) -> int:
        """Write all of the content: the system may accept a part at a time."""
        rest = memoryview(content)
        while rest:
            rest = rest[super().write(rest) or 0 :]
        return len(content)


class _StandardOutput(_Unbuffered):
    def __init__(self) -> None:
        if sys.stdout is None:
            raise OSError(errno.EBADF, "standard output is closed")
        super().__init__(sys.stdout.fileno(), "wb", closefd=False)


class _NewRecording(_Unbuffered):
    """Truncates the file at the first write instead of when it is opened. A new file that stays empty is removed."""

    def __init__(self, path: str) -> None:
        self._is_new = not os.path.lexists(path)
        self._is_empty = True
        super().__init__(path, "wb", opener=lambda name, flags: os.open(name, flags & ~os.O_TRUNC, 0o666))

    def write(self, content: Any) -> int:
        """Append to the new recording."""
        if self._is_empty and stat.S_ISREG(os.fstat(self.fileno()).st_mode):
            self.truncate(0)
        self._is_empty = False
        return super().write(content)

    def close(self) -> None:
        """Close the file."""
        if not self.closed:
            super().close()
            if self._is_new and self._is_empty:
                os.unlink(self.name)
