"""The plugin of pytest for the tiers. It marks the costly tests, groups the tests for workers, and measures a run."""

import gc
import time
from collections import defaultdict
from collections.abc import Generator
from pathlib import Path

import pytest

from tools.processor_time import read_processor_seconds
from tools.tiers.groups import divide_files, estimate_cases
from tools.tiers.review import review_run
from tools.tiers.seconds import Case, Tier, name_function, write_seconds
from tools.tiers.table import read_table

TABLE = read_table()
REAL_SERVERS = "processes"
"""The group of the tests that depend on the timers of real servers."""
OLDEST_GENERATION = 2


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the option that the Makefile gives."""
    parser.addoption("--seconds", type=Path, metavar="FILE", help="Write the seconds of the cases to FILE, and review them.")


def pytest_configure(config: pytest.Config) -> None:
    """A worker measures its cases, and the main process collects the times."""
    if file := config.getoption("seconds"):
        config.pluginmanager.register(_Stopwatch())
        if not hasattr(config, "workerinput"):
            config.pluginmanager.register(_Timesheet(file))


def pytest_itemcollected(item: pytest.Item) -> None:
    """Move a costly test out of the quick tier."""
    if name_function(item.nodeid) in TABLE and not item.get_closest_marker("essential"):
        item.add_marker(pytest.mark.long)


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> Generator[None]:
    """Group the selected tests. Workers start with the groups that take longest."""
    yield
    if not hasattr(config, "workerinput"):
        return
    case_ids = [item.nodeid for item in items]
    seconds = estimate_cases(case_ids, TABLE)
    groups = divide_files(case_ids, seconds, config.workerinput["workercount"])
    group_seconds = defaultdict[str, float](float)
    for item, case_s, group in zip(items, seconds, groups, strict=True):
        if not item.get_closest_marker("xdist_group"):
            item.add_marker(pytest.mark.xdist_group(group))
        group_seconds[_get_group(item)] += case_s
    items.sort(key=lambda item: (_get_group(item) != REAL_SERVERS, -group_seconds[_get_group(item)], _get_group(item)))


def _get_group(item: pytest.Item) -> str:
    return str(next(item.iter_markers("xdist_group")).args[0])


class _Stopwatch:
    """Adds the processor time and the tier of a case to its last report."""

    def __init__(self) -> None:
        self._spent_s = 0.0
        self._collection_started = 0.0, 0.0
        self._paused_s = 0.0

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtestloop(self) -> None:
        self._spent_s = read_processor_seconds()
        gc.callbacks.append(self._omit_full_collection)

    def _omit_full_collection(self, phase: str, collection: dict[str, int]) -> None:
        """A full collection takes seconds for the garbage of earlier cases, so no case is charged for one."""
        if collection["generation"] < OLDEST_GENERATION:
            return
        if phase == "start":
            self._collection_started = time.thread_time(), time.perf_counter()
        else:
            processor_s, clock_s = self._collection_started
            self._spent_s += time.thread_time() - processor_s
            self._paused_s += time.perf_counter() - clock_s

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if report.when == "teardown":
            before, self._spent_s = self._spent_s, read_processor_seconds()
            tier = next((tier for tier in (Tier.LONG, Tier.ESSENTIAL) if item.get_closest_marker(tier)), Tier.QUICK)
            # A child that becomes an orphan takes its time with it.
            vars(report).update(tier=str(tier), processor_s=max(0.0, self._spent_s - before), paused_s=self._paused_s)
            self._paused_s = 0.0
        return report


class _Timesheet:
    """Collects the times of the cases that pass. Any other has ended early."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self._reports: dict[str, list[pytest.TestReport]] = defaultdict(list)
        self._cases: list[Case] = []

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._reports[report.nodeid].append(report)
        if report.when == "teardown":
            phases = self._reports.pop(report.nodeid)
            if all(phase.passed for phase in phases):
                clock_s = max(0.0, sum(phase.duration for phase in phases) - report.paused_s)
                self._cases.append(Case(report.nodeid, Tier(report.tier), report.processor_s, clock_s))

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        write_seconds(self._file, self._cases)
        terminalreporter.section("times")
        for line in review_run(self._cases, TABLE):
            terminalreporter.line(line)
