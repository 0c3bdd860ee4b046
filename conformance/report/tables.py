"""Lays out tables as text.

In a pipe each row is one line, so that grep works. In a terminal the heads and then the widest columns are wrapped at words.
Columns that still do not fit move to a second table, or in a list without heads, below their row.
"""

import sys
from collections.abc import Container, Iterable, Iterator, Sequence
from itertools import accumulate, zip_longest

from kubeproof.conformance.report.lines import make_printable, set_layout, wrap

GAP = "  "
MANY_COLUMNS = 5
Rows = Sequence[Sequence[str]]


def tabulate(rows: Iterable[Sequence[str]], *, heads: int = 0, right: Container[int] = ()) -> list[str]:
    """Return a line for each row. In a matrix, the first `heads` rows name the columns. Those in `right` have numbers.

    Text may be wrapped to a third of the terminal, or among many columns to a fifth.
    """
    cells = [[*map(make_printable, row)] for row in rows]
    if not cells:
        return []
    first, *others = format_table(cells, sys.maxsize, heads, right)
    whole = set_layout(first, lambda width: format_table(cells, width, heads, right))
    return [whole, *[set_layout(line, lambda _: ()) for line in others]]


def format_table(rows: Rows, width: int, heads: int = 0, right: Container[int] = ()) -> Iterator[str]:
    """Yield the lines of a table in a terminal that has so many columns."""
    columns = [*zip_longest(*rows, fillvalue="")]
    widths = [max(1, *map(len, column)) for column in columns]
    if _measure(widths) > width:
        widths = _narrow(columns, width, heads, width // (3 if len(columns) < MANY_COLUMNS else MANY_COLUMNS))
    count = len(widths)
    for cells in rows:
        wrapped = [_wrap_cell(cell, size) for cell, size in zip(cells, widths, strict=False)]
        for parts in zip_longest(*wrapped, fillvalue=""):
            aligned = [part.rjust(widths[at]) if at in right else part.ljust(widths[at]) for at, part in enumerate(parts)]
            yield GAP.join(aligned).rstrip()
        if not heads and any(cells[count:]):
            yield from wrap(2 * GAP + GAP.join(filter(None, cells[count:])), width, hanging=2 * len(GAP))
    if heads and count < len(columns):
        yield ""
        moved = {at - count + 1 for at in range(count, len(columns)) if at in right}
        yield from format_table([[cells[0], *cells[count:]] for cells in rows], width, heads, moved)


def _wrap_cell(cell: str, width: int) -> list[str]:
    """Further rows of an indented cell stand further in, so that they are not taken for the head of a group."""
    return wrap(cell, width, hanging=None if cell.startswith(" ") else 0)


def _narrow(columns: Rows, width: int, heads: int, narrowest: int) -> list[int]:
    """Return the widths of those columns that fit. No word is broken, and text keeps the `narrowest` width."""
    widths = []
    least = []
    for column in columns:
        word = max((len(word) for cell in column for word in wrap(cell, 1)), default=1)
        body = max(map(len, column[heads:]), default=1)
        widths.append(max(word, body))
        least.append(max(word, min(body, narrowest)))
    ends = accumulate(size + len(GAP) for size in least)
    count = sum(end <= width + len(GAP) for end in ends)
    del widths[max(count, 2 if heads else 1) :]  # A second table repeats the first column, and must have fewer than this one.
    while _measure(widths) > width and (loose := [at for at, size in enumerate(widths) if size > least[at]]):
        widths[max(loose, key=widths.__getitem__)] -= 1
    return widths


def _measure(widths: Sequence[int]) -> int:
    return sum(widths) + len(GAP) * (len(widths) - 1)
