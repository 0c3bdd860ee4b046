"""The slice of the slow tests is fair to functions, fails with a case, and counts only what has finished as passed."""

import sys
from pathlib import Path
from subprocess import PIPE, Popen

import pytest
from click.testing import CliRunner

from tests.timing import TIMEOUT_S
from tools import slow_slice
from tools.slow_slice import Outcome, draw

CASES = ["a.py::test_alone", *(f"a.py::test_many[{number}]" for number in range(100))]
SEEDS = [str(number) for number in range(100)]
TESTS = """
import signal, pytest
pytestmark = pytest.mark.slow
@pytest.mark.parametrize("text", ["a::b [c] 'é'"])
def test_passes(text): pass
def test_fails(): assert not "the reason"
def test_skips(): pytest.skip()
def test_hangs(): signal.pause()
"""
STUBBORN = """
import os, signal
signal.signal(signal.SIGINT, signal.SIG_IGN)
if os.fork() == 0:
    os.setsid()
    print(flush=True)
signal.pause()
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setattr(slow_slice, "CLEANUP_S", 0)
    Path("a.py").write_text(TESTS)


def run(cases, seconds=3 * TIMEOUT_S):
    listing = "\n".join([*cases, "", f"{len(cases)} tests collected"])
    return CliRunner().invoke(slow_slice.main, ["-", "--seed=1", f"--seconds={seconds}"], listing)


def test_functions_have_the_same_chance():
    first = [draw(CASES, seed)[0] for seed in SEEDS]
    assert 35 < first.count("a.py::test_alone") < 65
    assert len(set(first)) > 25


def test_a_seed_draws_the_same_whatever_other_functions_exist():
    for seed in SEEDS:
        drawn = draw(["a.py::test_added", *reversed(CASES)], seed)
        drawn.remove("a.py::test_added")
        assert drawn == draw(CASES, seed)


def test_a_failed_case_fails_the_slice():
    done = run([r"a.py::test_passes[a::b [c] '\xe9']", "a.py::test_fails", "a.py::test_skips"])
    assert done.exit_code == 1
    assert "the reason" in done.output
    assert done.output.endswith("1 passed, 1 failed, 1 skipped, 0 unfinished\n")


def test_an_empty_listing_fails():
    done = run([])
    assert done.exit_code == 1
    assert "lists no tests" in done.output


def test_no_case_starts_after_the_deadline():
    assert run(["a.py::test_fails"], seconds=0).output.endswith("0 passed, 0 failed, 0 skipped, 0 unfinished\n")


def test_a_stopped_case_is_unfinished():
    assert slow_slice.run_case("a.py::test_hangs", limit_s=0) is Outcome.UNFINISHED


def test_no_process_outlives_a_stopped_case():
    with Popen([sys.executable, "-c", STUBBORN], stdout=PIPE) as process:
        process.stdout.readline()
        slow_slice.stop(process)
        process.communicate(timeout=TIMEOUT_S)  # The pipe is open while either process lives.
