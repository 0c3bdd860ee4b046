"""Writes Markdown."""

from collections.abc import Iterable, Sequence


def table(heads: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return a table. A bar inside a cell is escaped, since it would end the cell even within backticks."""
    lines = [heads, ["---"] * len(heads), *rows]
    return "".join("| " + " | ".join(cell.replace("|", "\\|") for cell in line) + " |\n" for line in lines)


def code(*names: str) -> str:
    """Return the names as code, separated by commas."""
    return ", ".join(f"`{name}`" for name in names)
