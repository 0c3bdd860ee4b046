"""tests/long.tsv: the test functions that are too costly for `make test`, with the seconds of all their cases in CI.

A function never returns to the quick tier by itself: it may look cheap only because an earlier test has paid for a fixture or a
memo that both need. Delete its row to bring it back.
"""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import NamedTuple

from tools.tiers.seconds import Case, group_by_function

ROOT = Path(__file__).parents[2]
TABLE = ROOT / "tests/long.tsv"
CASE_S = 0.04
FUNCTION_S = 1.0
"""A function is costly if it takes more processor time than `CASE_S` for an average case, or more than this for all."""
WAITING = 6
"""It is also costly if it takes so many times longer than that by the clock. Sharing the processors explains less."""


class Row(NamedTuple):
    """The cost of a function."""

    seconds: float
    """Its processor time."""
    clock: float


def read_table() -> dict[str, Row]:
    """Return the rows by the ids of their functions, such as `tests/test_manual.py::test_links`."""
    _, *rows = (line.split("\t") for line in TABLE.read_text().splitlines())
    return {function: Row(float(seconds), float(clock)) for function, seconds, clock in rows}


def write_table(table: Mapping[str, Row]) -> None:
    """Replace the file."""
    rows = (f"{function}\t{row.seconds:.2f}\t{row.clock:.2f}\n" for function, row in sorted(table.items()))
    TABLE.write_text("function\tseconds\tclock\n" + "".join(rows))


def add_up(cases: Sequence[Case]) -> Row:
    """Return the cost of some cases."""
    return Row(sum(case.processor_s for case in cases), sum(case.clock_s for case in cases))


def is_costly(cases: Sequence[Case]) -> bool:
    """Return whether a function with these cases needs a row."""
    row = add_up(cases)
    return max(row.seconds, row.clock / WAITING) > min(CASE_S * len(cases), FUNCTION_S)


def update_table(table: Mapping[str, Row], runs: Iterable[Sequence[Case]], exists: Callable[[str], bool]) -> dict[str, Row]:
    """Return the table with the seconds of some runs, with the functions that have become costly, and without the deleted ones.

    The highest cost of a function counts, since `make test` omits some of its cases, and some tests that pay for its fixtures.
    """
    measured: dict[str, Row] = {}
    for run in runs:
        for function, cases in group_by_function(run).items():
            if function in table or is_costly(cases):
                measured[function] = max(add_up(cases), measured.get(function, Row(0, 0)))
    return {function: row for function, row in {**table, **measured}.items() if exists(function)}


def is_defined(function: str) -> bool:
    """Return whether a file of the checkout has a function or class. A run omits those that it skips."""
    path, _, name = function.partition("::")
    return name in _list_names(ROOT / path)


@cache
def _list_names(file: Path) -> set[str]:
    """Hypothesis' state machines are assigned to a name."""
    return {*re.findall(r"^(?:def |class )?(\w+)", file.read_text(), re.MULTILINE)} if file.exists() else set()
