"""The collector does not traverse the memos that a large search leaves behind, and the next search frees them."""

import gc
import subprocess
import sys
import weakref

import pytest

from kubeproof.conformance.run.process import collector
from kubeproof.conformance.run.process.collector import collect_if_many, exempt_from_collector, exempt_if_large, pause_collector
from tests.commands import ROOT

MANY = 5000


class Cycle:
    def __init__(self, size):
        self.parts = [[self] for _ in range(size)]


@pytest.fixture(autouse=True)
def _with_a_small_limit(monkeypatch):
    monkeypatch.setattr(collector, "MANY", MANY)
    monkeypatch.setattr(collector, "_exempted_counts", [])
    gc.unfreeze()
    gc.collect(0)  # This resets the count of new objects. A full collection takes seconds among all tests.
    yield
    gc.unfreeze()


def run_alone(check):
    """Call a function of this file in a new process, in which a full collection is quick."""
    program = f"import {__name__} as tests; tests.collector.MANY = {MANY}; tests.gc.collect(); tests.{check.__name__}()"
    return subprocess.run([sys.executable, "-c", program], cwd=ROOT, capture_output=True, text=True, check=False)


def exempt_large_work():
    with exempt_if_large():
        cycle = weakref.ref(Cycle(10_000))
    gc.collect()
    assert cycle() is not None
    with exempt_if_large():
        assert cycle() is None
    assert gc.isenabled()


def test_large_work_is_exempt_until_the_next_one():
    done = run_alone(exempt_large_work)
    assert done.returncode == 0, done.stderr


def add_up_small_exemptions():
    cycles = []
    for is_freed in (False, True):
        with exempt_from_collector():
            cycles.append(weakref.ref(Cycle(3000)))
        collect_if_many()
        assert {cycle() is None for cycle in cycles} == {is_freed}


def test_small_exemptions_are_collected_once_they_add_up():
    done = run_alone(add_up_small_exemptions)
    assert done.returncode == 0, done.stderr


def test_small_work_and_work_within_a_pause_are_not_exempt():
    with exempt_if_large():
        small = weakref.ref(Cycle(10))
    with pause_collector(), exempt_if_large():
        large = weakref.ref(Cycle(10_000))
    gc.collect(1)
    assert (small(), large()) == (None, None)


def test_an_early_collection_frees_the_cycles_of_this_work_and_of_earlier_work():
    with collector.collect_early():
        earlier = weakref.ref(Cycle(1))
    with collector.collect_early():
        new = weakref.ref(Cycle(1))
        Cycle(3 * collector.EARLY[0])
        assert (earlier(), new()) == (None, None)


@pytest.mark.parametrize(("before", "after"), [((700, 10, 10), (700, 10, 10)), (collector.STARTING, collector.THROTTLED)])
def test_an_early_collection_restores_the_thresholds_but_ends_the_start(before, after):
    thresholds = gc.get_threshold()
    gc.set_threshold(*before)
    try:
        with collector.collect_early():
            assert gc.get_threshold()[0] == collector.EARLY[0]
        assert gc.get_threshold()[:2] == after[:2]
        assert bool(gc.get_freeze_count()) == (before == collector.STARTING)
        with collector.collect_early():
            assert len(collector._exempted_counts) == (before == collector.STARTING)
    finally:
        gc.set_threshold(*thresholds)
