"""The checks that have passed, with their dependencies, and with the files as they were.

A record describes contents, and not times or commits. It is typed data with a checksum, so reading one runs no code, and a
damaged one counts as empty.
"""

import os
import sys
import zlib
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from hashlib import sha256
from itertools import count, takewhile
from pathlib import Path
from typing import NamedTuple

import msgspec

from kubeproof.conformance.reuse.functions import list_changed_code
from kubeproof.conformance.reuse.watching import END, PASSES, Use, describe_entries, name_dependency, split_dependency
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.results.result import InvalidInput

RECORDS_MAX = 8
"""A folder keeps so many records, those that were written last."""

Edits = Mapping[str, tuple[bytes, bytes]]
"""By its path, each changed file as it was and as it is. Of any file but a module, these are digests."""


class Pass(NamedTuple):
    """A check that has passed. It depends on its own `dependencies`, and on those of the earlier passes in its batch."""

    name: str
    value: str
    dependencies: Sequence[str]


class Record(NamedTuple):
    """The passes of each batch in their order, and each file on which they depend."""

    batches: Sequence[Sequence[Pass]] = ()
    files: Mapping[str, bytes] = {}

    def collect_values(self) -> dict[str, str]:
        """Return the value of each check by its name."""
        return {each.name: each.value for batch in self.batches for each in batch}

    def collect_dependencies(self) -> set[str]:
        """Return all that any pass depends on."""
        return set[str]().union(*(each.dependencies for batch in self.batches for each in batch))

    def without(self, reached: set[str]) -> Record:
        """Return the record without the passes that depend on any of these."""
        rests = ([*takewhile(lambda each: reached.isdisjoint(each.dependencies), batch)] for batch in self.batches)
        return Record([*filter(None, rests)], self.files)


def apply_edits(record: Record, root: Path, follow: Callable[[Edits], Iterable[str]] = lambda _: ()) -> Record:
    """Return what is still valid for the files in `root`. `follow` names further dependencies that some edits reach."""
    files = {path: _read(root / path) for path in record.files}
    edits = {path: (old, files[path]) for path, old in record.files.items() if old != files[path]}
    reached = {*follow(edits)}
    for path, (old, new) in edits.items():
        reached.add(name_dependency(Use.OPENS, path))
        reached |= list_changed_code(path, old, new) if path.endswith(".py") else {name_dependency(Use.IMPORTS, path)}
    for dependency in record.collect_dependencies():
        use, path, entries = split_dependency(dependency)
        if use == Use.LISTS and describe_entries(root / path) != entries:
            reached.add(dependency)
    return Record(record.batches, files).without(reached)


def add_logs(record: Record, logs: Iterable[bytes], root: Path, started: float) -> Record:
    """Return the record with the passes of some logs.

    It omits those that depend on a program, or on a file that has changed since the run `started`.
    """
    added = Record([[*_read_passes(log)] for log in logs])
    files = dict(record.files)
    used = added.collect_dependencies()
    doubtful = {dependency for dependency in used if dependency.startswith(Use.RUNS)}
    for path, dependencies in _group_by_file(used).items():
        content = _read(root / path)
        if _is_older(root / path, started):
            files[path] = content
        else:
            doubtful.update(dependencies)
    return Record([*record.batches, *added.without(doubtful).batches], files)


def _read_passes(log: bytes) -> Iterator[Pass]:
    *entries, _unfinished = os.fsdecode(log).split(END)
    earlier = {""}
    dependencies: list[str] = []
    for entry in entries:
        if entry.startswith(PASSES):
            name, _, value = entry.removeprefix(PASSES).rpartition("\n")
            yield Pass(name, value, dependencies)
            dependencies = []
        elif entry not in earlier:  # Several processes write to a log.
            earlier.add(entry)
            dependencies.append(sys.intern(entry))


def _group_by_file(dependencies: Iterable[str]) -> dict[str, list[str]]:
    groups = defaultdict(list)
    for dependency in dependencies:
        use, path, _ = split_dependency(dependency)
        if use in (Use.IMPORTS, Use.EXECUTES, Use.OPENS):
            groups[path].append(dependency)
    return groups


def _read(file: Path) -> bytes:
    """Return the source of a module, or the digest of another file."""
    try:
        content = file.read_bytes()
    except OSError:
        return b"\0"  # No module and no digest is like that.
    return content if file.suffix == ".py" else sha256(content).digest()


def _is_older(file: Path, time: float) -> bool:
    """`mv` and archives set any time of modification, so this asks for that of the last change."""
    try:
        return max(file.stat().st_ctime, file.lstat().st_ctime) < time
    except OSError:
        return False


class _Stored(msgspec.Struct):
    """A record in which a dependency is its position in one list, since most batches share thousands."""

    dependencies: list[bytes]
    batches: list[list[tuple[bytes, bytes, list[int]]]]
    files: dict[bytes, bytes]


def read_record(file: Path) -> Record:
    """Return the record in a file, which is empty if that is missing or damaged."""
    try:
        stored = msgspec.msgpack.decode(zlib.decompress(file.read_bytes()), type=_Stored)
    except OSError, zlib.error, msgspec.DecodeError:
        return Record()
    names = [sys.intern(os.fsdecode(each)) for each in stored.dependencies]
    batches = [
        [Pass(os.fsdecode(name), os.fsdecode(value), [names[each] for each in positions]) for name, value, positions in batch]
        for batch in stored.batches
    ]
    return Record(batches, {os.fsdecode(path): content for path, content in stored.files.items()})


def write_record(file: Path, record: Record) -> None:
    """Replace the record in a file, if its folder can take it, and remove the oldest ones beside it."""
    positions = defaultdict[str, int](count().__next__)
    batches = [
        [
            (os.fsencode(name), os.fsencode(value), [positions[each] for each in dependencies])
            for name, value, dependencies in batch
        ]
        for batch in record.batches
    ]
    files = {os.fsencode(path): record.files[path] for path in _group_by_file(positions)}
    content = msgspec.msgpack.encode(_Stored([*map(os.fsencode, positions)], batches, files))
    with suppress(OSError, InvalidInput):
        file.parent.mkdir(0o700, parents=True, exist_ok=True)
        with write_atomically(str(file)) as output:
            output.write(zlib.compress(content, level=1))
        for old in sorted(file.parent.iterdir(), key=os.path.getmtime)[:-RECORDS_MAX]:
            old.unlink()
