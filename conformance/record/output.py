"""Opens the output file of a recording in a way that loses no data.

The file is opened early, so that a bad path is reported before any work is done. A recording that fails to start, or that
cannot be written to its end, leaves the previous one intact. Writes are unbuffered, so a recording that is killed keeps every
line up to that point.
"""

import errno
import os
import shutil
import stat
import sys
import tempfile
from contextlib import ExitStack, suppress
from io import FileIO
from pathlib import Path
from typing import Any, BinaryIO

from kubeproof.conformance.run.disk.files import overwrite
from kubeproof.conformance.run.disk.outputs import SCRATCH_PREFIX
from kubeproof.conformance.run.disk.replacing import find_descriptor
from kubeproof.conformance.run.results.result import InvalidInput


class CannotBeWritten(Exception):
    """The file cannot be opened for writing; the message has its name and the reason."""


def open_output(path: str) -> FileIO:
    """Open a file, pipe or device; `-` is standard output. Raises CannotBeWritten."""
    try:
        if is_standard_output(path):
            return _StandardOutput()
        descriptor = find_descriptor(path) if os.path.isfile(path) else None
        # A file that the shell has opened may have the output of earlier commands.
        return _NewRecording(path) if descriptor is None else _Unbuffered(os.dup(descriptor), "wb")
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
    """Sets an earlier file aside at the first write, and puts it back if a write has failed.

    A new file that stays empty is removed.
    """

    def __init__(self, path: str) -> None:
        self._is_new = not os.path.lexists(path)
        self._is_empty = True
        self._has_failed = False
        self._target = Path(path).resolve()
        self._earlier: Path | BinaryIO | None = None
        super().__init__(path, "wb", opener=lambda name, flags: os.open(name, flags & ~os.O_TRUNC, 0o666))

    def write(self, content: Any) -> int:
        """Append to the new recording."""
        try:
            if self._is_empty:
                self._set_earlier_aside()
                self._is_empty = False
            return super().write(content)
        except OSError:
            self._has_failed = True
            raise

    def close(self) -> None:
        """Close the file."""
        if self.closed:
            return
        try:
            super().close()
        except OSError:  # NFS may report a failed write only now.
            self._has_failed = True
            raise
        finally:
            self._settle_earlier()
        if self._is_new and self._is_empty:
            os.unlink(self.name)

    def _set_earlier_aside(self) -> None:
        status = os.fstat(self.fileno())
        if not (stat.S_ISREG(status.st_mode) and status.st_size) or self._earlier is not None:
            return
        aside = self._target.with_name(SCRATCH_PREFIX + self._target.name)  # No search reads what SIGKILL leaves there.
        try:
            self._target.replace(aside)
        except OSError:  # It is a mount point, or its folder is read-only.
            self._earlier = _copy_to_temporary(self._target)
            self.truncate(0)
            return
        self._earlier = aside
        mode = stat.S_IMODE(status.st_mode)
        new = os.open(self._target, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
        os.dup2(new, self.fileno(), inheritable=False)
        os.close(new)
        with suppress(OSError):  # Not all file systems have modes.
            os.fchmod(self.fileno(), mode)

    def _settle_earlier(self) -> None:
        if isinstance(self._earlier, Path):
            if self._has_failed:
                self._earlier.replace(self._target)
            else:
                self._earlier.unlink(missing_ok=True)
        elif self._earlier is not None:
            with self._earlier:
                if self._has_failed:
                    overwrite(self._target, self._earlier)


def _copy_to_temporary(path: Path) -> BinaryIO:
    with ExitStack() as stack, path.open("rb") as file:
        copy = stack.enter_context(tempfile.TemporaryFile())
        shutil.copyfileobj(file, copy)
        copy.flush()
        stack.pop_all()
    return copy
