"""A plugin of pytest that records the processor time of each test, with that of the programs which it uses. It needs Linux."""

from __future__ import annotations

import os
import time
from collections.abc import Generator, Iterator
from contextlib import suppress
from pathlib import Path

import msgspec
import pytest

FOLDER_VARIABLE = "KUBEPROOF_TEST_COSTS"
MARKERS = frozenset({"long", "essential"})


class Measurement(msgspec.Struct, frozen=True):
    """The cost of one case that has passed."""

    function: str
    case: str
    seconds: float
    markers: frozenset[str] = frozenset()
    """Those of `MARKERS` that the test's source gives it."""


class Meter:
    """Appends the measurements of this process to its own file in a folder."""

    def __init__(self, folder: Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self._file = folder.resolve() / f"{os.getpid()}.ndjson"
        self._markers: dict[pytest.Item, frozenset[str]] = {}
        self._has_passed = True

    @pytest.hookimpl(tryfirst=True)
    def pytest_itemcollected(self, item: pytest.Item) -> None:
        """Note the markers before the table adds to them."""
        self._markers[item] = MARKERS.intersection(marker.name for marker in item.iter_markers())

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Note a failure or a skip, after which the time is not that of the whole test."""
        self._has_passed &= report.passed

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        """Measure a test with its fixtures."""
        self._has_passed = True
        before = read_processor_seconds()
        result = yield
        if self._has_passed and not item.get_closest_marker("slow"):
            seconds = max(0.0, read_processor_seconds() - before)  # A child that becomes an orphan takes its time with it.
            measurement = Measurement(name_function(item), item.name, seconds, self._markers[item])
            with self._file.open("ab") as file:
                file.write(msgspec.json.encode(measurement) + b"\n")
        return result


def name_function(item: pytest.Item) -> str:
    """Return the file and the function or class of a test, without its parameters and the group that pytest-xdist appends."""
    path, name, *_ = item.nodeid.partition("[")[0].partition("@")[0].split("::")
    return f"{path}::{name}"


def read_measurements(folder: Path) -> Iterator[Measurement]:
    """Yield the measurements of all processes."""
    for path in sorted(folder.glob("*.ndjson")):
        yield from msgspec.json.Decoder(Measurement).decode_lines(path.read_bytes())


def read_processor_seconds() -> float:
    """Return the time of this process and its descendants. Some outlive a test, such as the one that forks commands."""
    times = os.times()
    running = _count_ticks_below(str(os.getpid())) / os.sysconf("SC_CLK_TCK")
    return time.process_time() + times.children_user + times.children_system + running


def _count_ticks_below(pid: str) -> int:
    """Add up the times of the running descendants. psutil would read all processes of the machine to find them."""
    ticks = 0
    for thread in Path("/proc", pid, "task").iterdir():
        with suppress(OSError):  # The thread or the child has exited.
            for child in (thread / "children").read_text().split():
                fields = Path("/proc", child, "stat").read_bytes().rpartition(b")")[2].split()
                ticks += sum(map(int, fields[11:15]))  # utime, stime, cutime and cstime of proc_pid_stat(5)
                ticks += _count_ticks_below(child)
    return ticks
