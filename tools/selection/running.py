"""Runs pytest on the cases that are due, and adds their results to the record. The two talk through files in a folder."""

import os
import signal
import subprocess
import sys
import sysconfig
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory

import msgspec
import pytest

from tools.selection.record import Case, Record
from tools.selection.recording.imports import read_imports
from tools.selection.recording.recorder import CACHE_VARIABLE, ROOT_VARIABLE, TABLE_VARIABLE, create_table

WORKERS_FROM_S = 60
"""Each worker takes about ten seconds to import kubeproof and to start its fork server, so a short run has none."""
USUAL_FILE_S = 5
"""What a file of tests is expected to cost if it has never run."""


class Plan(msgspec.Struct):
    """What the plugin is told."""

    seconds: dict[str, float]
    """The expected cost of each file that is due."""
    settled: set[str]
    """The cases to leave out."""


class Collected(msgspec.Struct, tag=True):
    """The cases outside `slow`, for each file that could be collected."""

    cases: dict[str, list[str]]


class Finished(msgspec.Struct, tag=True):
    """A case has passed, or was skipped."""

    case_id: str
    case: Case


def run_due_tests(root: Path, record: Record, paths: Sequence[str], options: Sequence[str]) -> tuple[int, Record]:
    """Run the due cases of these files, and return pytest's exit code and the new record.

    An interrupted run keeps the cases that have finished.
    """
    _prepare_environment()
    is_short = sum(record.due[path] or USUAL_FILE_S for path in paths) < WORKERS_FROM_S
    workers = [] if is_short else ["-n", "auto", "--maxprocesses=8"]
    command = [sys.executable, "-m", "pytest", "-q", "-p", "tools.selection.recording.plugin", "-m", "not slow", *workers]
    with TemporaryDirectory(ignore_cleanup_errors=True) as name:
        folder = Path(name)
        (folder / "plan").write_bytes(msgspec.json.encode(Plan(record.due, set(record.cases))))
        variables = os.environ | {
            ROOT_VARIABLE: str(root),
            TABLE_VARIABLE: str(create_table(folder / "first.table")),
            CACHE_VARIABLE: os.environ.get("XDG_CACHE_HOME", ""),
        }
        handler = signal.signal(signal.SIGINT, lambda *_: None)  # The terminal sends Ctrl-C to pytest, too.
        try:
            code = subprocess.call([*command, *options, *paths], cwd=root, env=variables)
        finally:
            signal.signal(signal.SIGINT, handler)
        updated = _add_news(record, _read_news(folder), read_imports(folder))
    # An edit of a slow test makes its file due, although that may have nothing to run.
    return 0 if code == pytest.ExitCode.NO_TESTS_COLLECTED else code, updated


def read_plan(folder: Path) -> Plan:
    """Return the plan of the run that has this folder."""
    return msgspec.json.decode((folder / "plan").read_bytes(), type=Plan)


def append_news(folder: Path, news: Collected | Finished) -> None:
    """Add a line to the file of this process."""
    with (folder / f"{os.getpid()}.news").open("ab") as file:
        file.write(msgspec.json.encode(news) + b"\n")


def _read_news(folder: Path) -> Iterator[Collected | Finished]:
    decoder = msgspec.json.Decoder(Collected | Finished)
    for file in folder.glob("*.news"):
        for line in file.read_bytes().splitlines():
            with suppress(msgspec.DecodeError):  # The worker was killed while it wrote, so that case stays due.
                yield decoder.decode(line)


def _add_news(record: Record, all_news: Iterable[Collected | Finished], imports: dict[str, set[int]]) -> Record:
    cases = dict(record.cases)
    collected: dict[str, list[str]] = {}
    for news in all_news:
        if isinstance(news, Collected):
            collected |= news.cases
        elif "slow" not in news.case.markers:
            cases[news.case_id] = news.case
    complete = {path for path, wanted in collected.items() if cases.keys() >= set(wanted)}
    due = {path: seconds for path, seconds in record.due.items() if path not in complete}
    return msgspec.structs.replace(record, cases=cases, imports=record.imports | imports, due=due)


def format_start_line() -> str:
    """Return a line of Python that starts to record if its process inherits a table."""
    checkout = ascii(str(Path(__file__).parents[2]))
    start = f"sys.path.insert(0, {checkout}), __import__('tools.selection.recording.start'), sys.path.remove({checkout})"
    return f"import os, sys; os.path.exists(os.environ.get({TABLE_VARIABLE!r}, '')) and ({start})\n"


def _prepare_environment() -> None:
    """Let each Python of this virtual environment start to record, as coverage.py does it."""
    if sys.prefix == sys.base_prefix:
        sys.exit("expected the Python of a virtual environment: run `make test-changed`")
    line = format_start_line()
    file = Path(sysconfig.get_path("purelib"), "_kubeproof_recording.pth")
    if not file.exists() or file.read_text() != line:  # Other processes may be reading it.
        file.write_text(line)
