"""The plugin of pytest that runs the cases which are due, and writes down the dependencies and the cost of each one."""

import os
from collections.abc import Generator, Iterator
from types import ModuleType
from typing import Any

import pytest

from tools.selection.processor_time import read_processor_seconds
from tools.selection.record import Case, name_function, pack_slots
from tools.selection.recording.imports import note_import
from tools.selection.recording.recorder import Work, create_table
from tools.selection.recording.slots import Use
from tools.selection.recording.start import recorder
from tools.selection.running import Collected, Finished, append_news, read_plan

CASE_ID = pytest.StashKey[str]()


@pytest.hookimpl(tryfirst=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    """Give this worker a table of its own, and watch the imports of tests, for which pytest has its own loader."""
    recorder.use_table(create_table(recorder.folder / f"{os.getpid()}.table"))
    loader: Any = early_config.pluginmanager.rewrite_hook
    execute_plainly = loader.exec_module

    def exec_module(module: ModuleType) -> None:
        path = recorder.locate(module.__file__ or "")
        if path is None:
            execute_plainly(module)
            return
        with note_import(recorder, path):
            execute_plainly(module)

    loader.exec_module = exec_module
    early_config.pluginmanager.register(Recording())


class Recording:
    """The hooks, with the state that they share."""

    def __init__(self) -> None:
        self._plan = read_plan(recorder.folder)
        self._wanted: dict[str, list[str]] = {}
        self._fixtures: dict[str, Work] = {}
        self._has_failed = False

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        """Note each file that could be collected, even if it has no case for CI."""
        if report.nodeid in self._plan.seconds and not report.failed:
            self._wanted.setdefault(report.nodeid, [])

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]) -> Generator[None]:
        """Leave out the cases that nothing has reached, and start with the cheapest file."""
        for item in items:
            item.stash[CASE_ID] = item.nodeid  # pytest-xdist is about to append the group.
            if not item.get_closest_marker("slow"):
                self._wanted.setdefault(_name_file(item), []).append(item.nodeid)
        append_news(recorder.folder, Collected(self._wanted))
        yield
        config.hook.pytest_deselected(items=[item for item in items if item.stash[CASE_ID] in self._plan.settled])
        items[:] = [item for item in items if item.stash[CASE_ID] not in self._plan.settled]
        # The cases of a file stay together and in order, since they share fixtures.
        items.sort(key=lambda item: self._plan.seconds.get(_name_file(item), 0))
        recorder.end_turn()

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: pytest.FixtureDef[object]) -> Generator[None, object, object]:
        """Keep the dependencies of a fixture that outlasts its first test."""
        if fixturedef.scope == "function":
            self._fixtures.pop(fixturedef.argname, None)
            return (yield)
        notes = recorder.begin_work()
        try:
            return (yield)
        finally:
            self._fixtures[fixturedef.argname] = recorder.end_work(notes)

    @pytest.fixture(autouse=True)
    def _note_fixtures(self, request: pytest.FixtureRequest) -> Iterator[None]:
        """Afterwards, the names include those of `getfixturevalue`."""
        yield
        for name in request.fixturenames:
            recorder.mark(Use.REQUESTS, name)
            if work := self._fixtures.get(name):
                recorder.replay(work)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Note a failure in any phase of the case."""
        self._has_failed |= report.failed

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        """Record a case with its fixtures. One that fails is not recorded, so it stays due."""
        self._has_failed = False
        before = read_processor_seconds()
        result = yield
        seconds = max(0.0, read_processor_seconds() - before)  # A child that becomes an orphan takes its time with it.
        recorder.mark(Use.EXECUTES, name_function(item.stash[CASE_ID]))
        slots = recorder.end_turn()
        if not self._has_failed:
            markers = frozenset(marker.name for marker in item.iter_markers())
            append_news(recorder.folder, Finished(item.stash[CASE_ID], Case(seconds, pack_slots(slots), markers)))
        return result


def _name_file(item: pytest.Item) -> str:
    return item.nodeid.partition("::")[0]
