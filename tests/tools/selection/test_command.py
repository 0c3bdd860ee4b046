"""`make test-changed`, as a contributor uses it."""

import re

import pytest

from tests.tools.selection.shop import commit, edit, locate_record, run_selection

pytestmark = pytest.mark.long


def list_files(done):
    """Return the files of a run, each with the first count in its last line."""
    return dict(re.findall(r"^\d+/\d+ after \d+ s, tests/test_(\w+)\.py: (\d+ \w+)", done.stdout, re.MULTILINE))


def test_without_a_record_all_tests_outside_slow_run(recorded_shop):
    *_, output = recorded_shop
    assert output.startswith("35 of 35 files have tests to run. No edit has reached 0 cases")
    assert sum(map(int, re.findall(r"(\d+) passed", output))) == 41


def test_without_a_change_nothing_runs(shop):
    done = run_selection(shop)
    assert (done.returncode, done.stdout) == (
        0,
        "0 of 35 files have tests to run. No edit has reached 41 cases since they passed.\n",
    )


def test_a_failed_case_runs_until_it_passes_and_its_neighbours_do_not(shop):
    edit(shop, "tests/test_plain.py", "def test_plain", "def test_before(): assert True\ndef test_plain")
    edit(shop, "impl/prices.py", "return 1 ", "return 100 ")
    assert "1 failed, 1 passed" in run_selection(shop).stdout
    done = run_selection(shop)
    assert (done.returncode, list_files(done)) == (1, {"plain": "1 failed"})
    assert "assert 100 == 1" in done.stdout
    assert "1 failed, 1 deselected" in done.stdout
    edit(shop, "impl/prices.py", "return 100 ", "return 1 ")
    done = run_selection(shop)
    assert (done.returncode, list_files(done)) == (0, {"plain": "2 passed"})


def test_what_an_option_has_deselected_stays_due(shop):
    edit(shop, "impl/prices.py", "return 19", "return 9 + 10")
    commit(shop)
    assert list_files(run_selection(shop, "-k", "memo_1")) == {"memo": "1 passed"}
    assert list_files(run_selection(shop)) == {"memo": "1 passed"}


def test_a_case_that_is_only_planned_has_not_passed(shop):
    edit(shop, "tests/test_new.py", "", "def test_new(): assert False\n")
    run_selection(shop, "--setup-plan")
    assert list_files(run_selection(shop)) == {"new": "1 failed"}


TEARDOWN = """
import pytest

@pytest.fixture(scope="module")
def server():
    yield
    raise OSError

def test_first(server): pass
def test_last(): pass
"""
AFTER_ALL = "def test_new(request): request.config.add_cleanup(lambda: 1 / 0)\n"


@pytest.mark.parametrize("source", ["import absent\n", "import os\ndef test_new(): os._exit(0)\n", TEARDOWN, AFTER_ALL])
def test_a_file_that_fails_outside_its_cases_stays_due(shop, source):
    edit(shop, "tests/test_new.py", "", source)
    for _ in range(2):
        done = run_selection(shop, "-x")
        assert done.returncode == 1
        assert "Tests have failed in tests/test_new.py." in done.stdout


def test_a_syntax_error_is_one_line_and_leaves_the_record(shop):
    before = locate_record(shop).read_bytes()
    edit(shop, "impl/limits.py", "BASE = 10", "BASE = = 10")
    done = run_selection(shop)
    assert (done.returncode, done.stderr) == (3, "impl/limits.py:3: expected valid Python: invalid syntax\n")
    assert locate_record(shop).read_bytes() == before
