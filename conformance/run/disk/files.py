"""Writes output files atomically, and reads small input files with a size limit.

A command may be killed while it writes a trace or a report, and CI must not pick up half a file. So the content goes to a
temporary file, which is renamed over the target when it is complete. On Linux that file has no name until then (O_TMPFILE), so
that even SIGKILL leaves nothing behind. The rest of this module is fallbacks for file systems and mounts that cannot do this.
"""

import os
import shutil
import stat
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO

from kubeproof.conformance.run.disk.outputs import announce_output
from kubeproof.conformance.run.disk.replacing import find_descriptor
from kubeproof.conformance.run.results.result import InvalidInput

OPEN_FILES = Path("/proc/self/fd")


@contextmanager
def write_atomically(path: str, option: str = "--out") -> Iterator[BinaryIO]:
    """Open a file that replaces `path` when the block ends, and is discarded if the block raises an exception.

    Missing folders are created. Pipes and devices such as /dev/stdout are written directly. Raises InvalidInput, which names
    the option, if `path` is not writable.
    """
    with _report_errors(path, option):
        target = Path(path).resolve()  # a symbolic link stays one
        is_device = Path(path).exists() and (not Path(path).is_file() or _is_shared_log(path))
        file, temporary = _open_device(path) if is_device else _open_temporary(target)
    try:
        with file, announce_output(target):
            yield file
            if temporary is None and not is_device:
                file.flush()
                with _report_errors(path, option):
                    temporary = _link_unnamed(file, target)
        if temporary is not None:
            with _report_errors(path, option):
                _move_into_place(temporary, target)
    finally:
        if temporary is not None:
            temporary.unlink(missing_ok=True)


def read_small(path: str | Path, bytes_max: int) -> bytes:
    """Return the content of a file such as a configuration. Raises OSError, and InvalidInput if it is larger."""
    with open(path, "rb") as file:
        content = file.read(bytes_max + 1)
    if len(content) > bytes_max:
        raise InvalidInput(str(path), None, f"expected at most {bytes_max} bytes")
    return content


def overwrite(target: Path, source: BinaryIO) -> None:
    """Copy content into a file that cannot be renamed over. The file grows first, so that a full disk leaves it as it was."""
    size = target.stat().st_size
    try:
        with target.open("ab") as file:
            source.seek(size)
            shutil.copyfileobj(source, file)
    except OSError:
        os.truncate(target, size)
        raise
    with target.open("r+b") as file:
        source.seek(0)
        shutil.copyfileobj(source, file)
        file.truncate()


@contextmanager
def _report_errors(path: str, option: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise InvalidInput(option, None, f"cannot write {path}: {error.strerror or error}") from error


def _is_shared_log(path: str) -> bool:
    """Whether a path such as /dev/stdout leads to a file that has the output of earlier commands, as after `>> build.log`."""
    return find_descriptor(path) is not None and os.path.getsize(path) > 0


def _open_device(path: str) -> tuple[BinaryIO, None]:
    descriptor = find_descriptor(path) if os.path.isfile(path) else None
    return open(path if descriptor is None else os.dup(descriptor), "wb"), None  # A copy shares the position of the shell.


def _open_temporary(target: Path) -> tuple[BinaryIO, Path | None]:
    """Return a file for the new content, and its path, which is None for an unnamed file.

    A named file is in the target's folder. It is elsewhere if only the target is writable, as when that is mounted into a
    container.
    """
    exists = target.exists()
    if exists:
        target.open("ab").close()  # it must be writable
    elif not target.parent.exists():  # For a parent that is a file, mkdir would only say "File exists".
        target.parent.mkdir(parents=True, exist_ok=True)
    if hasattr(os, "O_TMPFILE") and OPEN_FILES.exists():
        with suppress(OSError):
            return open(os.open(target.parent, os.O_TMPFILE | os.O_RDWR, 0o600), "w+b"), None
    try:
        number, name = tempfile.mkstemp(dir=target.parent, prefix=f".{target.name}.")
    except OSError:
        if not exists:
            raise
        number, name = tempfile.mkstemp()
    return open(number, "wb"), Path(name)


def _link_unnamed(file: BinaryIO, target: Path) -> Path:
    """Give an unnamed file a temporary name in the target's folder."""
    name = f".{target.name}.{os.urandom(4).hex()}"
    folder = os.open(target.parent, os.O_RDONLY)
    try:
        os.link(OPEN_FILES / str(file.fileno()), name, dst_dir_fd=folder)  # without a descriptor, Python links the link itself
    except OSError:  # some file systems and sandboxes have files without names, but give them none
        return _copy_unnamed(file, target)
    finally:
        os.close(folder)
    return target.parent / name


def _copy_unnamed(file: BinaryIO, target: Path) -> Path:
    """Copy a file to a new one beside the target."""
    number, name = tempfile.mkstemp(dir=target.parent, prefix=f".{target.name}.")
    try:
        with open(number, "wb") as copy:
            file.seek(0)
            shutil.copyfileobj(file, copy)
    except BaseException:
        os.unlink(name)
        raise
    return Path(name)


def _move_into_place(new: Path, target: Path) -> None:
    """Replace the target and keep its permissions. If it cannot be renamed over, as a mount point, overwrite it."""
    new.chmod(stat.S_IMODE(target.stat().st_mode) if target.exists() else 0o666 & ~_read_umask())
    try:
        new.replace(target)
    except OSError:
        with new.open("rb") as source:
            overwrite(target, source)


def _read_umask() -> int:
    """Return the mask of permissions, which can only be read by setting it."""
    mask = os.umask(0)
    os.umask(mask)
    return mask
