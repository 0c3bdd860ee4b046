"""What is known of the tests: the files as they were, the cases that passed on them, and the files with cases that are due.

A record describes contents, and not commits. So it stays right after a rebase, and in another clone.
"""

import os
import subprocess
import sys
import zlib
from collections.abc import Collection, Iterable, Mapping
from hashlib import sha256
from pathlib import Path

import msgspec
import numpy as np
from platformdirs import user_cache_path

from tools.selection.recording.instrumenting import is_test_module
from tools.selection.recording.slots import SLOTS

PATH_VARIABLE = "KUBEPROOF_TEST_RECORD"
PYTHON = f"{sys.version_info.major}.{sys.version_info.minor}"

Files = Mapping[str, bytes]
"""By its path in the checkout, the source of each module, and a digest of each other file."""


class Case(msgspec.Struct, frozen=True):
    """A case of a test that has passed, or was skipped."""

    seconds: float
    """Its processor time."""
    slots: bytes
    """Its dependencies, from `pack_slots`."""
    markers: frozenset[str]


class Record(msgspec.Struct, frozen=True):
    """The cases that need not run as long as the checkout has these files."""

    python: str
    files: dict[str, bytes]
    cases: dict[str, Case]
    """By pytest's id."""
    imports: dict[str, set[int]]
    """The slots that the import of each module has marked."""
    due: dict[str, float]
    """The files of tests that may have cases which are not in `cases`, with the seconds that these took before."""


def start_record(files: Files) -> Record:
    """Return a record in which all tests are due."""
    return Record(PYTHON, dict(files), {}, {}, dict.fromkeys(filter(is_test_module, files), 0.0))


def name_function(case_id: str) -> str:
    """Return the file and the function or class of a case, such as `tests/test_manual.py::test_links`."""
    path, name, *_ = case_id.partition("[")[0].partition("@")[0].split("::")  # pytest-xdist appends @ and a group.
    return f"{path}::{name}"


def pack_slots(slots: Iterable[int]) -> bytes:
    """Return slots in a form that is quick to search."""
    return np.fromiter(slots, "<u4").tobytes()


def find_dependent_cases(cases: Mapping[str, Case], slots: Collection[int]) -> set[str]:
    """Return the ids of the cases that have marked any of these slots."""
    is_wanted = np.zeros(SLOTS, bool)
    is_wanted[list(slots)] = True
    return {case_id for case_id, case in cases.items() if is_wanted[np.frombuffer(case.slots, "<u4")].any()}


def summarize_file(path: str, content: bytes) -> bytes:
    """Return what a record keeps of a file."""
    return content if path.endswith(".py") else sha256(content).digest()


def read_files(root: Path) -> Files:
    """Return the files of a working tree, also the new ones, unless git ignores them."""
    listing = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=root)
    paths = map(os.fsdecode, listing.split(b"\0"))
    return {path: summarize_file(path, (root / path).read_bytes()) for path in paths if (root / path).is_file()}


def locate_record() -> Path:
    """Return the file of the record."""
    return Path(os.environ.get(PATH_VARIABLE) or user_cache_path("kubeproof-tests") / "record").absolute()


def read_record(path: Path) -> Record | None:
    """Return the record, or None if it is missing, damaged, or of another format."""
    try:
        return msgspec.msgpack.decode(zlib.decompress(path.read_bytes()), type=Record)
    except FileNotFoundError, zlib.error, msgspec.DecodeError:
        return None


def write_record(path: Path, record: Record) -> None:
    """Replace the record at once, so that two runs at the same time leave the whole record of one of them."""
    path.parent.mkdir(parents=True, exist_ok=True)
    unfinished = path.with_name(f"{path.name}.{os.getpid()}")
    unfinished.write_bytes(zlib.compress(msgspec.msgpack.encode(record), level=1))
    unfinished.replace(path)
