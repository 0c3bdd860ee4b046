"""Prints text and tables for people. They are fitted into a terminal, and left as they are in a pipe."""

import os
import sys
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import TextIO

from kubeproof.conformance.report.lines import fit
from kubeproof.conformance.report.tables import tabulate

COLUMNS = 80
"""The width of a terminal that does not tell its own."""


def print_text(lines: Iterable[str], stream: TextIO | None = None) -> None:
    """Print lines, by default to standard output."""
    stream = stream or sys.stdout
    if stream and stream.isatty():
        lines = fit(lines, _measure_width(stream))
    print("".join(f"{line}\n" for line in lines), end="", file=stream, flush=True)


def print_table(rows: Iterable[Sequence[str]]) -> None:
    """Print a list whose entries have several columns."""
    print_text(tabulate(rows))


def _measure_width(terminal: TextIO) -> int:
    """Do what shutil.get_terminal_size does, which knows only standard output."""
    with suppress(KeyError, ValueError):
        if (columns := int(os.environ["COLUMNS"])) > 0:
            return columns
    with suppress(OSError):
        return os.get_terminal_size(terminal.fileno()).columns or COLUMNS
    return COLUMNS
