"""The table of long tests follows the measurements."""

import subprocess
import sys

import pytest

from tools.tiers.choosing import update_table
from tools.tiers.measuring import Measurement, read_processor_seconds
from tools.tiers.table import read_table, write_table

HELPERS = """
@cache
def search(): ...
def count_states(): return len(search())
"""
TESTS = """
from tests.helpers import count_states
@pytest.fixture(scope="module")
def server(): ...
@pytest.fixture
def folder(): ...
def test_first(server, folder): count_states()
def test_server(server): ...
def test_search(): count_states()
def test_alone(folder): ...
"""
PREFIX = "tests/test_a.py::test_"


@pytest.fixture
def root(tmp_path):
    (tmp_path / "tests").mkdir()
    (tmp_path / "tests/helpers.py").write_text(HELPERS)
    (tmp_path / "tests/test_a.py").write_text(TESTS)
    return tmp_path


def list_long(root, before=(), **costs):
    measurements = [
        Measurement(PREFIX + name, str(case), seconds) for name, cases in costs.items() for case, seconds in enumerate(cases)
    ]
    write_table(root, {PREFIX + name: 1 for name in before})
    return [function.removeprefix(PREFIX) for function in update_table(root, read_table(root), measurements)]


@pytest.mark.parametrize(
    ("cases", "becomes_long", "stays_long"),
    [([0.05], False, False), ([0.3], False, True), ([1], True, True), ([0.05] * 10, False, False), ([0.05] * 300, True, True)],
)
def test_the_tier_follows_the_cost(root, cases, becomes_long, stays_long):
    assert bool(list_long(root, alone=cases)) == becomes_long
    assert bool(list_long(root, ["alone"], alone=cases)) == stays_long


def test_cheap_tests_follow_the_one_that_pays_for_their_shared_work(root):
    assert list_long(root, first=[5], server=[0], search=[0], alone=[0]) == ["first", "server", "search"]
    assert list_long(root, first=[0], server=[5], search=[0], alone=[0]) == ["server"]
    assert list_long(root, ["first", "search"], first=[5], server=[0], search=[0]) == ["first", "search"]


def test_an_unmeasured_test_keeps_its_row_until_it_is_deleted(root):
    assert list_long(root, ["alone", "deleted"], first=[0]) == ["alone"]
    assert update_table(root, {"tests/test_moved.py::test_a": 1}, []) == {}


@pytest.mark.parametrize("marker", ["essential", "long"])
def test_a_marker_on_some_cases_keeps_a_function_out_of_the_table(root, marker):
    cases = [Measurement(f"{PREFIX}alone", "a", 5, frozenset({marker})), Measurement(f"{PREFIX}alone", "b", 5)]
    assert update_table(root, {}, cases) == {}


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
def test_the_time_of_a_running_child_counts():
    program = "import time\nwhile time.process_time() < 0.1: pass\nprint(flush=True)\nopen(0).read()"
    before = read_processor_seconds()
    with subprocess.Popen([sys.executable, "-S", "-c", program], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
        child.stdout.readline()
        assert read_processor_seconds() - before > 0.07
