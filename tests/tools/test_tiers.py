"""The table of the tests that are too costly for `make test`, and what a run says about it."""

import subprocess
import sys
from collections import Counter

import pytest

from tools.tiers.groups import divide_files, estimate_cases
from tools.tiers.review import QUICK_BUDGET_S, review_run
from tools.tiers.seconds import Case, Tier, read_seconds, write_seconds
from tools.tiers.table import ROOT, Row, is_defined, update_table

FUNCTION = "tests/test_a.py::test_a"


def make_run(*seconds, function=FUNCTION, tier=Tier.QUICK):
    return [Case(f"{function}[{number}]", tier, each, each) for number, each in enumerate(seconds)]


def update(table, *runs):
    return update_table(table, runs, lambda _: True)


@pytest.mark.parametrize(
    ("seconds", "expected"),
    [([0.03125], {}), ([0.5], {FUNCTION: Row(0.5, 0.5)}), ([0.03125] * 8, {}), ([0.03125] * 64, {FUNCTION: Row(2, 2)})],
)
def test_a_function_is_long_if_its_average_case_or_its_sum_is_costly(seconds, expected):
    assert update({}, make_run(*seconds)) == expected


@pytest.mark.parametrize(("clock_s", "is_long"), [(0.1, False), (1, True)])
def test_a_function_that_waits_is_long(clock_s, is_long):
    assert bool(update({}, [Case(FUNCTION, Tier.QUICK, 0.01, clock_s)])) is is_long


def test_a_row_stays_with_its_new_time():
    assert update({FUNCTION: Row(9, 9)}, make_run(0.01)) == {FUNCTION: Row(0.01, 0.01)}


def test_the_run_in_which_a_function_has_paid_for_a_fixture_counts():
    assert update({}, make_run(2), make_run(0.5)) == update({}, make_run(0.5), make_run(2)) == {FUNCTION: Row(2, 2)}


def test_a_row_that_no_run_has_measured_stays_as_long_as_its_function_exists():
    here = "tests/tools/test_tiers.py::test_a_row_stays_with_its_new_time"
    table = dict.fromkeys([here, here.removesuffix("_time"), FUNCTION], Row(1, 1))
    assert [*update_table(table, [], is_defined)] == [here]


def test_the_seconds_of_a_run_are_read_as_they_were_written(tmp_path):
    cases = [Case(f'{FUNCTION}[a\t"b"]', Tier.ESSENTIAL, 0.125, 2.5)]
    write_seconds(tmp_path / "new/run.tsv", cases)
    assert read_seconds(tmp_path / "new/run.tsv") == cases


def review(cases, slowness=1):
    """Review some cases beside three that tell the speed of the machine."""
    usual = {f"tests/test_usual.py::test_{number}": Row(2, 2) for number in range(3)}
    others = [case for function in usual for case in make_run(2 * slowness, function=function, tier=Tier.LONG)]
    return "\n".join(review_run([*others, *cases], usual | {FUNCTION: Row(0.5, 0.5)}))


def test_a_run_names_the_functions_that_have_become_much_slower():
    text = review([*make_run(10.5), *make_run(4, function="tests/test_a.py::test_new")])
    assert f"Much slower: {FUNCTION} takes 10.5 s, and its row has 0.5 s." in text
    assert "Much slower: tests/test_a.py::test_new takes 4.0 s, and it has no row." in text
    assert "Costly functions without a row: 1." in text


@pytest.mark.parametrize(("seconds", "slowness"), [(2, 1), (10, 10)])
def test_noise_and_a_slow_machine_are_no_regression(seconds, slowness):
    assert "slower" not in review(make_run(seconds), slowness)


@pytest.mark.parametrize(
    ("tier", "slowness", "exceeds"),
    [(Tier.QUICK, 1, True), (Tier.ESSENTIAL, 1, True), (Tier.LONG, 1, False), (Tier.QUICK, 2, False)],
)
def test_a_run_says_whether_the_quick_tier_exceeds_its_budget(tier, slowness, exceeds):
    assert ("exceeds its budget" in review(make_run(QUICK_BUDGET_S + 1, tier=tier), slowness)) is exceeds


def test_only_a_large_file_is_divided():
    case_ids = [f"tests/test_{file}.py::test_a[{number}]" for file in "ab" for number in range(100)]
    seconds = estimate_cases(case_ids, {FUNCTION: Row(1, 1000)})
    groups = divide_files(case_ids, seconds, workers=2)
    assert len({*groups[100:]}) == 1
    assert max(Counter(groups[:100]).values()) <= 7
    assert {*groups[:100]}.isdisjoint(groups[100:])


SUITE = """
import gc, subprocess, sys, time
import pytest

def test_quick(): pass
def test_fails(): assert False
def test_skipped(): pytest.skip()
@pytest.mark.essential
def test_waits(): time.sleep(0.2)
@pytest.mark.long
def test_child(): subprocess.run([sys.executable, "-c", "import time\\nwhile time.process_time() < 0.2: pass"])

class Garbage:
    def __del__(self):
        started = time.thread_time()
        while time.thread_time() < started + 1: pass

def test_collects():
    garbage = Garbage()
    garbage.cycle = garbage
    del garbage
    gc.collect()
    sum(range(1_000_000))
"""


def test_workers_write_the_seconds_of_the_cases_that_pass(tmp_path):
    (tmp_path / "test_a.py").write_text(SUITE)
    (tmp_path / "pytest.ini").write_text(f"[pytest]\nmarkers = essential\n  long\npythonpath = '{ROOT}'")
    options = "--disable-plugin-autoload", "-p", "xdist", "-p", "tools.tiers.plugin", "-n1", "--dist=loadgroup"
    done = subprocess.run([sys.executable, "-m", "pytest", *options, "--seconds=run.tsv"], cwd=tmp_path, capture_output=True)
    quick, waits, child, collects = read_seconds(tmp_path / "run.tsv")
    assert (quick.tier, waits.tier, child.tier) == (Tier.QUICK, Tier.ESSENTIAL, Tier.LONG)
    assert waits.clock_s >= 0.2
    assert child.processor_s >= 0.15
    assert 0 < collects.processor_s < 1
    assert 0 < collects.clock_s < 1
    assert b"is within its budget" in done.stdout
