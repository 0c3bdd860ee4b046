"""A test that CI never runs goes stale unnoticed. So only_slow.tsv lists each such function, with its cost."""

from pathlib import Path

import pytest

from tests.only_slow import ONLY_SLOW, Row, find_mismatches, read_table

ROOT = Path(__file__).parents[1]
COLLECTED = {"a.py": {"test_costly"}}
COSTLY = Row("a.py::test_costly", "10")


def test_the_table_lists_the_collected_functions_that_have_no_case_in_ci(pytestconfig):
    assert [*find_mismatches(read_table(), pytestconfig.stash[ONLY_SLOW])] == []


def test_the_files_of_the_table_exist():
    assert [row.function for row in read_table() if not (ROOT / row.function.partition("::")[0]).exists()] == []


@pytest.mark.parametrize(
    "rows",
    [
        [COSTLY],
        [Row("a.py::test_costly", ">150")],
        [Row("a.py::test_costly", "", "needs cargo")],
        [COSTLY, Row("not_collected.py::test_other", "20")],
    ],
)
def test_a_true_table_has_no_mismatch(rows):
    assert [*find_mismatches(rows, COLLECTED)] == []


@pytest.mark.parametrize(
    ("rows", "expected"),
    [
        ([], "a.py::test_costly has only slow cases"),
        ([COSTLY, Row("a.py::test_renamed", "20")], "a.py::test_renamed has a case in CI, or does not exist"),
        ([Row("a.py::test_costly", "9.9")], "a.py::test_costly has a case under 10 s"),
        ([Row("a.py::test_costly", "")], "a.py::test_costly has no seconds"),
    ],
)
def test_a_mismatch_names_its_function(rows, expected):
    [mismatch] = find_mismatches(rows, COLLECTED)
    assert mismatch.startswith(expected)
