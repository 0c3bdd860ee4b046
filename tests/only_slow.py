"""A plugin of pytest that notes which test functions have only `slow` cases. test_only_slow.py compares them with the table.

It sees each file as pytest collects it, before a marker or a name selects cases. So the suite is not collected a second time.
"""

import csv
from collections.abc import Generator, Iterable, Iterator, Mapping
from pathlib import Path
from typing import NamedTuple

import pytest

TABLE = Path(__file__).with_suffix(".tsv")
CHEAP_S = 10
"""A function with a cheaper case must have a case in CI."""

ONLY_SLOW = pytest.StashKey[dict[str, set[str]]]()
"""For each collected file or class, the names of its functions that have only `slow` cases."""


class Row(NamedTuple):
    """A function that has no case in CI."""

    function: str
    seconds: str
    """The time of its cheapest case on an idle machine. That is `>N` for a lower bound, and empty if it was not timed."""
    remark: str = ""


@pytest.hookimpl(wrapper=True, trylast=True)  # An outer wrapper implements --last-failed, which removes cases from the report.
def pytest_make_collect_report(collector: pytest.Collector) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    report = yield
    if isinstance(collector, pytest.Module | pytest.Class) and report.passed:
        cases = [node for node in report.result if isinstance(node, pytest.Function)]
        in_ci = {case.originalname for case in cases if not case.get_closest_marker("slow")}
        collector.config.stash.setdefault(ONLY_SLOW, {})[collector.nodeid] = {case.originalname for case in cases} - in_ci
    return report


def read_table() -> list[Row]:
    with TABLE.open(newline="") as file:
        _, *rows = csv.reader(file, delimiter="\t")
    return [Row(*row) for row in rows]


def find_mismatches(rows: Iterable[Row], only_slow: Mapping[str, set[str]]) -> Iterator[str]:
    """Yield what to change in the table or in the tests. Whether a row is stale is known only if its file was collected."""
    unlisted = {f"{file}::{name}" for file, names in only_slow.items() for name in names}
    for function, seconds, remark in rows:
        file, _, name = function.rpartition("::")
        unlisted.discard(function)
        if file in only_slow and name not in only_slow[file]:
            yield f"{function} has a case in CI, or does not exist: remove its row"
        elif not seconds and not remark:
            yield f"{function} has no seconds: measure its cheapest case, or give the reason as a remark"
        elif seconds and float(seconds.removeprefix(">")) < CHEAP_S:
            yield f"{function} has a case under {CHEAP_S} s: remove the marker `slow` from that case, and remove the row"
    for function in sorted(unlisted):
        yield f"{function} has only slow cases: give CI one under {CHEAP_S} s, or add a row to {TABLE.name}"
