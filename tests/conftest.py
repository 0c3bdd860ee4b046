"""Settings and fixtures for all tests. README.md describes the tiers."""

import atexit
import gc
import os
import signal
import warnings

import pytest
from hypothesis import HealthCheck, settings
from hypothesis.internal.conjecture import providers

from kubeproof.conformance.run.disk import kept
from kubeproof.conformance.run.limits import Limits, resident_mb
from kubeproof.conformance.run.process import collector
from tests import internal_errors, only_slow
from tests.sampling import parse_shard

GROWTH_MB = 400
COLLECTED_AT_MB = pytest.StashKey[float]()

pytest_plugins = ["tests.screens", "tools.tiers.plugin"]

# The machine may be busy, so the time of an example says nothing about it.
settings.register_profile("untimed", deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("untimed")
# Hypothesis would parse all imported sources for constants to try, which takes most of a minute. Any edit would then change the
# examples of a seed, too. It has no setting for this.
providers._get_local_constants = providers.Constants
providers._get_imported_constants = lambda _: providers.Constants()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--shard", default="1/1", metavar="I/N", help="Divide the selected tests into N parts, and run part I.")


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(only_slow)
    # In a job on GitHub, commands would print annotations, and tests of the action would write to the job's own files.
    for name in list(os.environ):
        if name.startswith("GITHUB_"):
            del os.environ[name]
    # A kept result would hide the search that a test is about, and one with a planted mistake would reach other tests.
    os.environ[kept.SWITCH] = "1"
    # Real servers and kubectl are short-lived here, and would spend much of their time on collecting garbage.
    os.environ.setdefault("GOGC", "400")
    # With all tests imported, a full garbage collection is slow.
    gc.set_threshold(50_000, 20, 20)
    atexit.register(gc.freeze)  # pytest has collected the garbage by then. Python would take all tests and modules apart.


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Keep one shard of the tests that the markers have selected."""
    items[:] = items[parse_shard(config.getoption("shard"))]


def pytest_runtest_setup(item: pytest.Item) -> None:
    """Collect garbage whenever the worker has grown much. Python rarely does that here, and a large process forks slowly."""
    # A failover search leaves all objects of the worker frozen. A later search would collect them all.
    gc.unfreeze()
    if resident_mb() > item.config.stash.setdefault(COLLECTED_AT_MB, resident_mb()) + GROWTH_MB:
        with warnings.catch_warnings(action="ignore", category=ResourceWarning):  # It would be blamed on the wrong test.
            gc.collect()
        item.config.stash[COLLECTED_AT_MB] = resident_mb()


@pytest.fixture(scope="session", autouse=True)
def fail_on_internal_errors():
    with pytest.MonkeyPatch.context() as patch:
        internal_errors.install(patch)
        yield


@pytest.fixture(scope="session", autouse=True)
def _reset_signals() -> None:
    """Give tests and their children the default handling of signals, however pytest was started.

    `nohup` ignores SIGHUP, a shell ignores SIGINT and SIGQUIT for a background job, and children inherit that.
    """
    signal.pthread_sigmask(signal.SIG_SETMASK, ())
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for number in (signal.SIGQUIT, signal.SIGTERM, signal.SIGCHLD):
        signal.signal(number, signal.SIG_DFL)
    if signal.getsignal(signal.SIGHUP) == signal.SIG_IGN:
        # A handler that does nothing also protects pytest, but the programs that it starts do not inherit it.
        signal.signal(signal.SIGHUP, lambda *_: None)


@pytest.fixture(scope="session", autouse=True)
def lift_default_memory_limit():
    """The default limit of `manifests` counts the whole process, and a worker of pytest keeps the memory of earlier tests."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("kubeproof.conformance.manifests.planning.effort.MEMORY", Limits())
        yield


@pytest.fixture(scope="session", autouse=True)
def _leave_the_collection_to_the_worker():
    """A search frees the memos of earlier ones in a pass over all objects, which takes seconds among all tests."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(collector, "collect_exempted", collector._exempted_counts.clear)
        yield


@pytest.fixture(scope="session")
def compiled_search() -> None:
    """Compile the search, for tests that compare what programs print: the first to compile it says so."""
    from kubeproof.conformance.explore.compiled.compiling import force_machine_code
    from kubeproof.conformance.scenarios.explore import explore

    with force_machine_code():
        explore("two-phase-commit", (), Limits())
