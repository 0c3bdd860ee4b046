"""Saves the finished parts of `kubeproof verify` and `prove`, so that they resume after a kill, a crash or a time limit.

Each finished part is appended as a line to a journal in the user's cache folder. A line that was half written when the process
was killed is ignored. The journal is named by a digest of kubeproof's source and of the task, so a changed program never reuses
it. It is deleted when the command finishes, so this is no cache: the next run checks everything again.
"""

import os
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import cache, cached_property
from hashlib import file_digest, sha256
from pathlib import Path
from typing import Any

import msgspec

import kubeproof
from kubeproof.conformance.run.disk.cache import locate_cache_folder
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.kinds import read_details
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict

PACKAGE = Path(__file__).parents[3]
PARTS = ("models", "impl", "conformance", "traces")
FILES_MAX = 16
"""Only this many journals are kept. Older ones belong to commands that were never resumed."""


@cache
def hash_program(folders: tuple[str, ...] = PARTS) -> str:
    """Return a digest of kubeproof's files, since another version may have other results."""
    digest = sha256()
    for folder in folders:
        for parent, inner, names in os.walk(PACKAGE / folder):
            inner[:] = sorted({*inner} - {"__pycache__"})
            digest.update(os.fsencode(os.path.relpath(parent, PACKAGE)))
            for name in sorted(names):
                with suppress(FileNotFoundError), open(os.path.join(parent, name), "rb", buffering=0) as file:
                    digest.update(os.fsencode(name) + file.read())
    return digest.hexdigest()


def has_program_changed(folders: tuple[str, ...] = PARTS) -> bool:
    """Return whether a file was edited during this run. A digest may then stand for other code than that which has run."""
    waiting = [str(PACKAGE / folder) for folder in folders]
    while waiting:
        with suppress(FileNotFoundError), os.scandir(waiting.pop()) as entries:
            for entry in entries:
                if entry.name.startswith((".", "__pycache__")):
                    continue
                if entry.is_dir():
                    waiting.append(entry.path)
                elif entry.stat().st_ctime > kubeproof.IMPORTED_AT:  # `mv` and archives set any time of modification.
                    return True
    return False


class Unfinished[T]:
    """The journal of one command: its finished parts by name. `what` is all that they depend on, and `type_` the type of a
    part.
    """

    def __init__(self, what: object, type_: Any) -> None:
        self._path = locate_cache_folder("unfinished") / sha256(repr(what).encode()).hexdigest()
        self._parts: dict[str, T] = {}
        decoder = msgspec.json.Decoder(tuple[str, type_])
        with suppress(OSError):
            for line in self._path.read_bytes().splitlines():
                with suppress(msgspec.DecodeError, UnicodeDecodeError):
                    name, part = decoder.decode(line)
                    self._parts[name] = part

    def get(self, name: str) -> T | None:
        """Return the part of this name, if an earlier run has finished it."""
        return self._parts.get(name)

    def add(self, name: str, part: T) -> None:
        """Keep a part. Does nothing if the cache folder is not writable."""
        line = b"\n" + msgspec.json.encode((name, part))  # the line before may be half written
        with suppress(OSError):
            if not self._path.exists():
                self._path.parent.mkdir(parents=True, exist_ok=True)
                for old in sorted(self._path.parent.iterdir(), key=lambda path: path.stat().st_mtime)[: 1 - FILES_MAX]:
                    old.unlink()
            with open(self._path, "ab", buffering=0) as file:
                file.write(line)

    def forget(self) -> None:
        """Delete everything: the command has finished, or its parts are outdated."""
        self._parts.clear()
        with suppress(OSError):
            os.unlink(self._path)


StoredResult = tuple[Result, dict[str, object]]
"""A result, and apart from it its details, whose type is known only after its kind was read."""


def store_result(result: Result) -> StoredResult:
    """Return a result in the form that can be decoded again."""
    return replace(result, details=Details()), dict(result.details)


def restore_result(stored: StoredResult, **further: object) -> Result:
    """Return a stored result, with further fields in its details."""
    result, fields = stored
    return replace(result, details=read_details(result.kind, fields | further))


class UnfinishedResults:
    """The journal of a command with many results. Only those that hold are kept, so the evidence of a failure is always fresh."""

    def __init__(self, command: str) -> None:
        self._kept: Unfinished[StoredResult] = Unfinished((command, hash_program()), StoredResult)
        self._has_unknown = False

    @cached_property
    def _is_outdated(self) -> bool:
        """This looks at every file of kubeproof, so it waits until there is a result to keep."""
        return has_program_changed()

    def recall_or_check(self, name: str, judge: Callable[[], Result]) -> Result:
        """Return the result of an interrupted run, or a new one. `name` must identify all that it depends on besides the
        program.
        """
        if kept := self._kept.get(name):
            return restore_result(kept)
        result = judge()
        if result.verdict is Verdict.HOLDS and not self._is_outdated:
            self._kept.add(name, store_result(result))
        self._has_unknown |= result.verdict is Verdict.UNKNOWN
        return result

    def end(self) -> None:
        """Forget the results, unless a limit was reached: then the next run resumes."""
        if not self._has_unknown:
            self._kept.forget()


def hash_input(path: Path) -> str | None:
    """Return a digest of a file or a folder, or None if it is neither. Modification times would differ in each checkout of CI."""
    if not os.path.isdir(path) and not os.path.isfile(path):  # Those of Path raise for a name that is too long.
        return None
    digest = sha256()
    try:
        candidates = sorted(path.rglob("*")) if path.is_dir() else [path]
        for each in filter(Path.is_file, candidates):
            with each.open("rb") as file:
                digest.update(os.fsencode(each) + b"\0" + file_digest(file, "sha256").digest())
    except OSError:
        return None
    return digest.hexdigest()
