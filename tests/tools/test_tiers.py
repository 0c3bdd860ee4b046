"""The table of the tests that are too costly for `make test`."""

import pytest

from tools.selection.record import PYTHON, Case, Record
from tools.tiers import update_table

FUNCTION = "tests/test_a.py::test_a"


def make_record(*seconds, markers=(), due=()):
    cases = {f"{FUNCTION}[{number}]": Case(each, b"", frozenset(markers)) for number, each in enumerate(seconds)}
    return Record(PYTHON, {}, cases, {}, dict.fromkeys(due, 0.0))


@pytest.mark.parametrize(
    ("seconds", "expected"),
    [([0.03125], {}), ([0.5], {FUNCTION: 0.5}), ([0.03125] * 8, {}), ([0.03125] * 64, {FUNCTION: 2.0})],
)
def test_a_function_is_long_if_its_average_case_or_its_sum_is_costly(seconds, expected):
    assert update_table({}, make_record(*seconds)) == expected


def test_a_row_stays_with_its_new_time():
    assert update_table({FUNCTION: 9.0}, make_record(0.125)) == {FUNCTION: 0.125}


@pytest.mark.parametrize("marker", ["essential", "long"])
def test_a_marker_keeps_a_function_out_of_the_table(marker):
    assert update_table({}, make_record(5.0, markers=[marker])) == {}


def test_a_function_without_a_recorded_case_is_deleted_unless_its_file_is_due():
    assert update_table({FUNCTION: 9.0}, make_record()) == {}
    assert update_table({FUNCTION: 9.0}, make_record(due=["tests/test_a.py"])) == {FUNCTION: 9.0}
