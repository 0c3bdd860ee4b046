"""Persists the store of `kubeproof serve --data FOLDER` in an append-only log, so that it survives a restart.

The reference store lives in memory. Each commit of its backend is appended to store.ndjson as one line, and synced before the
write is acknowledged. At startup the log is replayed, a torn last line is dropped, and the file is compacted to a single
commit. A lock on the folder keeps a second server out.
"""

import fcntl
import os
import re
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

import msgspec

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.notes import note
from kubeproof.impl.store import Server
from kubeproof.impl.store.backend import Backend, Bucket, Committed, LeaseRecord
from kubeproof.impl.store.records import KeyValue, Revision

FILE = "store.ndjson"
BEFORE_COMMIT = re.compile(rb"(?=\{)")
"""Only the commit itself is a JSON object: records are lists, and their keys and values are in base64."""


class Commit(msgspec.Struct, forbid_unknown_fields=True, omit_defaults=True):
    """Writes of a commit to each bucket; None stands for a key that was removed."""

    key: list[tuple[Revision, KeyValue | None]] = []
    meta: list[tuple[str, int | None]] = []
    lease: list[tuple[int, LeaseRecord | None]] = []


class Journal:
    """A store whose changes are on disk before they are acknowledged. Use `close` at the end."""

    def __init__(self, folder: str, *, is_durable: bool = True) -> None:
        """Open or make the folder. Raises InvalidInput if it cannot be used, or another server uses it.

        Unless it `is_durable`, changes survive a crash of the process, but not of the machine.
        """
        self._is_durable = is_durable
        self._path = path = Path(folder) / FILE
        with ExitStack() as opened:
            try:
                path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
                lock = os.open(path.parent, os.O_RDONLY)
                opened.callback(os.close, lock)
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                committed = _read(path)
                _replace(path, Commit(list(committed.key), list(committed.meta), list(committed.lease)))
                os.fsync(lock)  # the folder has the name of the new file
                self._file = os.open(path, os.O_WRONLY | os.O_APPEND)
                opened.callback(os.close, self._file)
            except BlockingIOError:
                raise InvalidInput("--data", None, f"{folder} is used by another server") from None
            except OSError as error:
                raise InvalidInput("--data", None, f"cannot use {folder}: {error.strerror or error}") from error
            self.store = Server.alone(backend=Backend(committed=committed))
            self._opened = opened.pop_all()
        self._on_commit = self.store.backend.on_commit
        self.store.backend.on_commit = self._append

    def sync(self) -> None:
        """Write to disk what has changed. Raises InvalidInput, after which `store` is ahead of the disk and must not be used."""
        if self.store.backend.key.before or self.store.backend.lease.before:
            self.store.backend.commit()

    def close(self) -> None:
        """Let other servers use the folder."""
        self._opened.close()

    def _append(self) -> None:
        if self._on_commit is not None:
            self._on_commit()
        backend = self.store.backend
        size = os.fstat(self._file).st_size
        try:
            _write(self._file, Commit(_list_changes(backend.key), _list_changes(backend.meta), _list_changes(backend.lease)))
            if self._is_durable:
                os.fsync(self._file)
        except OSError as error:
            with suppress(OSError):  # after a failed fsync the file may have all of the commit, which is rejected
                os.ftruncate(self._file, size)
                os.fsync(self._file)
            problem = f"cannot write {self._path}: {error.strerror or error}"
            raise InvalidInput("--data", None, f"{problem}; it has every acknowledged write for the next start") from error


def _list_changes(bucket: Bucket[Any, Any]) -> list[tuple[Any, Any]]:
    return [(key, bucket.now.get(key)) for key in sorted(bucket.before)]


def _write(file: int, commit: Commit) -> None:
    """Write the whole commit. On a disk that is nearly full, write(2) takes a part and reports no error."""
    rest = memoryview(msgspec.json.encode(commit) + b"\n")
    while rest:
        rest = rest[os.write(file, rest) :]


def _replace(path: Path, commit: Commit) -> None:
    """Replace the file by one with a single commit, which only its owner can read. A crash leaves the old or the new one."""
    new = path.with_name(f".{path.name}.new")
    new.unlink(missing_ok=True)
    file = os.open(new, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    try:
        _write(file, commit)
        os.fsync(file)
        new.replace(path)
    finally:
        os.close(file)
        new.unlink(missing_ok=True)


def _read(path: Path) -> Committed:
    """Return the state after all commits in the file."""
    if not path.exists():
        return Committed((), (), ())
    buckets: tuple[dict[Any, Any], dict[Any, Any], dict[Any, Any]] = ({}, {}, {})
    for commit in _read_commits(path):
        changes: tuple[list[tuple[Any, Any]], ...] = (commit.key, commit.meta, commit.lease)
        for bucket, changed in zip(buckets, changes, strict=True):
            for key, value in changed:
                if value is None:
                    bucket.pop(key, None)
                else:
                    bucket[key] = value
    return Committed(*(tuple(sorted(bucket.items())) for bucket in buckets))


def _read_commits(path: Path) -> Iterator[Commit]:
    """Yield the complete commits in the file. Raises InvalidInput if it has anything but whole and truncated commits.

    The last one is truncated if the server was killed before it responded. Earlier versions of kubeproof continued after a
    short write, so one of their lines may have truncated commits before a complete one.
    """
    *lines, unended = path.read_bytes().split(b"\n")
    for number, line in enumerate([*lines, unended], 1):
        parts = [part for part in BEFORE_COMMIT.split(line) if part]
        for position, part in enumerate(parts, 1):
            try:
                yield msgspec.json.decode(part, type=Commit)
            except msgspec.MsgspecError as error:
                if number > len(lines):
                    continue
                if position == len(parts) or not (part == b"{" or part.startswith(b'{"')):
                    raise InvalidInput(str(path), number, f"expected a commit of a store: {error}") from None
                note(f"{path}:{number}: an earlier version has written a commit only in part; its changes are lost")
