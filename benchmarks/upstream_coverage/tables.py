"""The tables in reasons/, which say why statements have not run. They are model-labelled.

A package is measured if it has a table, whose name is its path below k8s.io with dots. A row has the first `lines` of some blocks
of a function. It may have `*` for all lines or all functions, and then also applies to the blocks that have run.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from enum import StrEnum
from pathlib import Path
from typing import NamedTuple

from benchmarks.upstream_coverage.statements import Block

FOLDER = Path(__file__).with_name("reasons")
ALL = "*"
RUN = "run"


class Reason(StrEnum):
    """Why a statement has not run. Only the first two take it out of the denominator."""

    NO_WRITE = "cannot change a write"
    GATE = "needs a gate that is off"
    NOT_MODELLED = "not modelled"
    NOT_REACHED = "not reached"


class Row(NamedTuple):
    """A line of a table. The `note` justifies the reason."""

    file: str
    function: str
    lines: str
    reason: Reason
    note: str = ""


def find_tables() -> dict[str, Path]:
    """Return the table of each package."""
    return dict(sorted((path.stem.replace(".", "/"), path) for path in FOLDER.glob("*.tsv")))


def read_table(path: Path) -> list[Row]:
    """Return the rows. Raises ValueError for an unknown reason."""
    cells = [line.split("\t") for line in path.read_text().splitlines()[1:]]
    return [Row(file, function, lines, Reason(reason), *note) for file, function, lines, reason, *note in cells]


def find_row(block: Block, rows: Sequence[Row]) -> Row:
    """Return the last row about a block. Without one, it is not reached."""
    for row in reversed(rows):
        is_listed = row.lines == ALL or (not block.has_run and str(block.line) in row.lines.split())
        if is_listed and row.file == block.file and row.function in (ALL, block.function):
            return row
    return Row(block.file, block.function, str(block.line), Reason.NOT_REACHED)


def count_statements(blocks: Sequence[Block], rows: Sequence[Row]) -> Counter[str]:
    """Count each statement once: as RUN, or by its reason."""
    counts = Counter[str]()
    for block in blocks:
        reason = find_row(block, rows).reason
        counts[RUN if block.has_run and reason is Reason.NOT_REACHED else reason] += block.effective
        counts[Reason.NO_WRITE] += block.statements - block.effective
    return counts


def format_table(blocks: Sequence[Block], rows: Sequence[Row]) -> str:
    """Return a table without the lines that have run, and with those that lack a row."""
    lines = defaultdict[Row, dict[str, None]](dict)
    for block in blocks:
        row = find_row(block, rows)
        if row.lines == ALL:
            lines[row][ALL] = None
        elif block.effective and not block.has_run:
            lines[row._replace(function=block.function, lines="")][str(block.line)] = None
    kept = [row._replace(lines=" ".join(numbers)) for row, numbers in lines.items()]
    kept.sort(key=lambda row: (row.file, row.function != ALL, row.lines != ALL))
    return "".join("\t".join(row).rstrip() + "\n" for row in (Row._fields, *kept))
