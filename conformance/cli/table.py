"""Prints plain-text tables, such as those of `kubeproof doctor` and `explore --list`.

On a terminal, the widest columns are wrapped until the table fits. In a pipe each row stays one line, so that grep works.
"""

from __future__ import annotations

import shutil
import sys
from collections.abc import Iterable, Iterator, Sequence
from itertools import zip_longest
from textwrap import wrap

from kubeproof.conformance.report.results import make_printable

GAP = "  "


def print_table(rows: Iterable[Sequence[str]]) -> None:
    """Print a table. On a narrow terminal, cells have several lines; otherwise each row is one line."""
    width = shutil.get_terminal_size().columns if sys.stdout.isatty() else sys.maxsize
    print(*format_table([[*map(make_printable, cells)] for cells in rows], width), sep="\n", flush=True)


def format_table(rows: Sequence[Sequence[str]], width: int) -> Iterator[str]:
    """Yield the lines of a table. The widest columns are narrowed until it fits."""
    widths = [max(1, *map(len, column)) for column in zip_longest(*rows, fillvalue="")]
    while sum(widths) + len(GAP) * (len(widths) - 1) > width and max(widths) > 1:
        widths[widths.index(max(widths))] -= 1
    for cells in rows:
        for parts in zip_longest(*map(_wrap, cells, widths), fillvalue=""):
            yield GAP.join(map(str.ljust, parts, widths)).rstrip()


def _wrap(cell: str, width: int) -> list[str]:
    return [cell] if len(cell) <= width else wrap(cell, width)
