"""The plugin of pytest for one file. It omits the cases that have passed before, and collects the outcomes of the others."""

import fcntl
import os
from collections.abc import Collection, Generator
from pathlib import Path

import pytest


class Outcomes:
    """The hooks, with what they have seen. A case that is skipped counts as passed."""

    def __init__(self, earlier_passes: Collection[str], locks: Path) -> None:
        self.cases: list[str] | None = None
        """All cases outside `slow`, if the file could be collected."""
        self.passed: set[str] = set()
        self.failed: set[str] = set()
        self.has_failed_teardown = False
        self._earlier_passes = earlier_passes
        self._locks = locks

    def pytest_configure(self, config: pytest.Config) -> None:
        """This process has a thread that ends it with its parent, so each fork would warn."""
        config.addinivalue_line("filterwarnings", "ignore:.*is multi-threaded, use of fork:DeprecationWarning")

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        """Note an error in the collection."""
        if report.failed:
            self.failed.add(report.nodeid)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]) -> Generator[None]:
        """Note the cases before an option such as -k can deselect any."""
        if not self.failed:
            self.cases = [item.nodeid for item in items if not item.get_closest_marker("slow")]
        yield
        config.hook.pytest_deselected(items=[item for item in items if item.nodeid in self._earlier_passes])
        items[:] = [item for item in items if item.nodeid not in self._earlier_passes]
        # The tests of a group must not run concurrently. The locks are released when this process exits.
        for group in sorted({marker.args[0] for item in items for marker in item.iter_markers("xdist_group")}):
            fcntl.flock(os.open(self._locks / group, os.O_CREAT), fcntl.LOCK_EX)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """With an option such as --setup-plan, a case has no call."""
        if report.failed:
            self.failed.add(report.nodeid)
            self.has_failed_teardown |= report.when == "teardown"
        elif report.skipped or report.when == "call":
            self.passed.add(report.nodeid)
