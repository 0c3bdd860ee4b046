"""The pytest plugin: gives a test a cluster, checks the traces that it has written, or drives its code by a specification.

A test that passes its own assertions still fails if its trace violates a property, with the explanation of `kubeproof check`.
`pytest -v` adds its notes.
pytest loads this module in every project that has kubeproof installed, so the engines are imported only when a test uses them.

    def test_failover(kubeproof_recording):
        run_my_cluster(trace=kubeproof_recording)

    @pytest.mark.kubeproof("server-1.log", "server-2.log")
    def test_restart(tmp_path): ...

    @pytest.mark.kubeproof_cluster("config/crd")
    def test_operator(kubeproof_cluster): ...

    def test_lock(kubeproof_drive):
        kubeproof_drive("lock.py", LockDriver, refuses=["free"])

    def test_suspension(kubeproof_design):
        kubeproof_design("suspension.py", "audit.log")
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from kubeproof.conformance.run.process.platforms import UNSUPPORTED, is_supported
from kubeproof.conformance.run.text.terminal import escape

if TYPE_CHECKING:
    from kubeproof.conformance.serve.background import Cluster
    from kubeproof.models.logic.specification import Specification

MARKER = "kubeproof(*paths, format_=None, spec=None): check these traces after the test; relative paths are inside of tmp_path"
CLUSTER_MARKER = "kubeproof_cluster(*apply, ...): arguments of kubeproof.serve; relative paths are inside of the root folder"
FIXTURE = "kubeproof_recording"
ABSENT = "kubeproof.absent"
"""The key under which a test's report lists the required properties that its trace lacks. Reports also cross processes."""


def pytest_configure(config: pytest.Config) -> None:
    """Register the markers, and the check of required names."""
    config.addinivalue_line("markers", MARKER)
    config.addinivalue_line("markers", CLUSTER_MARKER)
    config.pluginmanager.register(_RequiredNames())


@pytest.fixture
def kubeproof_recording(tmp_path: Path) -> Path:
    """The file for a recording, which is judged after the test."""
    return tmp_path / "recording.ndjson"


@pytest.fixture
def kubeproof_cluster(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    """A new cluster with RBAC in this process, to which KUBECONFIG points. Its Run is checked after the test."""
    _require_support()
    from kubeproof.conformance.library.served import serve
    from kubeproof.conformance.run.results.result import InvalidInput
    from kubeproof.conformance.serve.background import IN_CLUSTER

    marker = request.node.get_closest_marker("kubeproof_cluster", pytest.mark.kubeproof_cluster.mark)
    try:
        with serve(*(request.config.rootpath / path for path in marker.args), **marker.kwargs) as cluster:
            for name, value in cluster.environment.items():
                monkeypatch.setenv(name, value)
            for name in IN_CLUSTER:
                monkeypatch.delenv(name, raising=False)
            yield cluster
    except (AssertionError, InvalidInput) as error:
        raise pytest.fail.Exception(escape(str(error)), pytrace=False) from None


@pytest.fixture
def kubeproof_drive(request: pytest.FixtureRequest) -> Callable[..., None]:
    """A function with the arguments of `kubeproof.testing.spec_machine`, which runs that machine with Hypothesis' settings."""
    _require_support()
    from kubeproof.conformance.library.lockstep import Deviation
    from kubeproof.conformance.library.spec_machine import run_machine, spec_machine
    from kubeproof.conformance.run.results.result import InvalidInput

    def drive(spec: Specification | str | Path, driver: Callable[..., Any], **options: Any) -> None:
        if isinstance(spec, str | Path):
            spec = _locate_specification(request.node, spec)
        try:
            run_machine(spec_machine(spec, driver, **options))
        except (Deviation, InvalidInput) as error:
            raise pytest.fail.Exception(escape(str(error)), pytrace=False) from None

    return drive


@pytest.fixture
def kubeproof_design(request: pytest.FixtureRequest) -> Callable[..., None]:
    """A function with the arguments of `kubeproof.verify_design`, which fails the test unless all its checks hold."""
    _require_support()
    from kubeproof.conformance.library.repository import verify_design
    from kubeproof.conformance.run.results.result import InvalidInput

    def verify(design: str | Path, *logs: str | Path, samples: str | Path | None = None, **options: Any) -> None:
        paths = [_locate_file(request.node, log) for log in logs]
        if samples is not None:
            samples = _locate_file(request.node, samples)
        try:
            verify_design(_locate_specification(request.node, design), *paths, samples=samples, **options).require()
        except (AssertionError, InvalidInput) as error:
            raise pytest.fail.Exception(escape(str(error)), pytrace=False) from None

    return verify


def _locate_file(test: pytest.Item, path: str | Path) -> Path:
    """A file is looked for next to the test, then in the root folder."""
    beside = test.path.parent / path
    return beside if beside.exists() else test.config.rootpath / path


def _locate_specification(test: pytest.Item, spec: str | Path) -> str:
    """Return the name of a shipped specification as it is, and FILE.py[:NAME] with the folder of its file."""
    from kubeproof.conformance.proofs.custom_file import is_file_name, split_name

    name = str(spec)
    if not is_file_name(name):
        return name
    path, chosen = split_name(name)
    return ":".join(filter(None, (str(_locate_file(test, path)), chosen)))


@pytest.hookimpl(wrapper=True, trylast=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> Generator[None, object, object]:
    """Check the traces of a test that has passed."""
    done = yield
    recording = pyfuncitem.funcargs.get(FIXTURE)
    folder = pyfuncitem.funcargs.get("tmp_path", Path())
    if isinstance(recording, Path):
        _check_traces(pyfuncitem, [recording])
    for marker in pyfuncitem.iter_markers("kubeproof"):
        _check_traces(pyfuncitem, [Path(str(folder), path) for path in marker.args], **marker.kwargs)
    return done


def _require_support() -> None:
    if not is_supported():
        pytest.fail(UNSUPPORTED, pytrace=False)


def _check_traces(test: pytest.Function, paths: list[Path], format_: str | None = None, spec: str | Path | None = None) -> None:
    """Fail the test unless its trace holds, and has checked those of the project's required properties that apply to it."""
    _require_support()
    from kubeproof.conformance.commands.configuration import read_project
    from kubeproof.conformance.commands.configured_folder import find_nearest
    from kubeproof.conformance.library.functions import check
    from kubeproof.conformance.library.outcomes import has_property
    from kubeproof.conformance.run.results.result import InvalidInput

    try:
        project = read_project(find_nearest(test.path.parent) or test.config.rootpath)
        outcome = check(*paths, format_=format_, spec=spec and _locate_specification(test, spec), merge=len(paths) > 1)
    except InvalidInput as error:
        raise pytest.fail.Exception(escape(str(error)), pytrace=False) from None
    if not outcome and test.config.getoption("verbose") > 0:
        pytest.fail(escape(outcome.text), pytrace=False)
    required = project.require if project else []
    applicable = [name for name in required if has_property(outcome, name)]
    try:
        outcome.require(*applicable)
    except AssertionError as error:
        raise pytest.fail.Exception(escape(str(error)), pytrace=False) from None
    if required:
        test.user_properties.append((ABSENT, [name for name in required if name not in applicable]))


class _RequiredNames:
    """Fails the session if none of its traces has a required property, so that a misspelt name never passes."""

    def __init__(self) -> None:
        self._absent: list[set[str]] = []

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.when == "call":
            self._absent += [{*names} for key, names in report.user_properties if key == ABSENT and isinstance(names, list)]

    def _list_unmatched(self) -> list[str]:
        return sorted(set.intersection(*self._absent)) if self._absent else []

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if self._list_unmatched() and session.exitstatus == pytest.ExitCode.OK:
            session.exitstatus = pytest.ExitCode.TESTS_FAILED

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        for name in self._list_unmatched():
            terminalreporter.write_line(
                f"kubeproof: [tool.kubeproof] requires {name}, which no trace of these tests has", red=True
            )
