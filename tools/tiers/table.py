"""The table of the test functions that are `long` for their cost, with the processor seconds of all their cases."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

TABLE = Path("tests/long.tsv")
HEADER = "function\tseconds\n"


def read_table(root: Path) -> dict[str, float]:
    """Return the seconds by the function's id, such as `tests/test_manual.py::test_links`. 0 means that it is not measured."""
    rows = (line.split("\t") for line in (root / TABLE).read_text().removeprefix(HEADER).splitlines())
    return {function: float(seconds) for function, seconds in rows}


def write_table(root: Path, table: Mapping[str, float]) -> None:
    """Replace the table of a checkout."""
    rows = (f"{function}\t{table[function]:.2f}\n" for function in sorted(table))
    (root / TABLE).write_text(HEADER + "".join(rows))
