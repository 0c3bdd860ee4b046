"""The plugin of pytest for one file of tests. It omits the cases that have passed before, and notes those that pass now."""

import json
from collections.abc import Collection, Generator

import pytest

from kubeproof.conformance.reuse.watching import Watcher


class NotingPasses:
    """The hooks, with the state that they share. A case that is skipped counts as passed."""

    def __init__(self, watcher: Watcher, path: str, passed: Collection[str]) -> None:
        self._watcher = watcher
        self._path = path
        self._passed = passed
        self._has_failed = False

    def pytest_configure(self, config: pytest.Config) -> None:
        """This process has a thread that ends it with its parent, so each fork would warn."""
        config.addinivalue_line("filterwarnings", "ignore:.*is multi-threaded, use of fork:DeprecationWarning")

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        """Note an error in the collection."""
        self._has_failed |= report.failed

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]) -> Generator[None]:
        """Note all cases outside `slow`, before an option such as -k can deselect any."""
        if not self._has_failed:
            self._watcher.note_pass(
                self._path, json.dumps([item.nodeid for item in items if not item.get_closest_marker("slow")])
            )
        yield
        config.hook.pytest_deselected(items=[item for item in items if item.nodeid in self._passed])
        items[:] = [item for item in items if item.nodeid not in self._passed]

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Note a case after its last phase, unless any has failed."""
        self._has_failed = report.failed or (self._has_failed and report.when != "setup")
        if report.when == "teardown" and not self._has_failed:
            self._watcher.note_pass(report.nodeid, "")
