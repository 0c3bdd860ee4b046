"""The forms of a row in rows/. Each module there has a dictionary ROWS, by the names of declarations.py."""

from collections.abc import Callable, Mapping
from importlib import import_module
from pathlib import Path
from typing import NamedTuple


class Case(NamedTuple):
    """A command line without the word kubeproof, and its exit code."""

    command: str
    exit: int
    files: Mapping[str, str | bytes] = {}
    """The contents of its folder."""
    says: str = ""
    """A text that the output must contain."""
    prepare: Callable | None = None
    """Takes the folder and an ExitStack for servers. It may return values for the {placeholders} of the command."""
    patches: tuple = ()
    """Functions that are called in the command's process first."""


class Demand(NamedTuple):
    """An option or key with which the user names something."""

    without: Case
    changed: Case
    """It differs from `without` only in this demand. It has another exit code, or `says` something that the other does not."""
    idle: Case | str
    """The demand applies to nothing, so the exit code is not 0, and it `says` the name. Or why it applies to every input."""
    needs: tuple[str, ...] = ()
    """The programs without which the row is skipped."""
    is_slow: bool = False
    """Whether the cases `without` and `changed` are too costly for CI."""


class NoDemand(NamedTuple):
    """An option or key that names nothing to check or to use, such as a format of output."""

    reason: str


class SameAs(NamedTuple):
    """Another spelling of an option or key, which the same code reads and the same work uses."""

    name: str


def collect_rows():
    """Return the rows of all modules. A name such as `* --json` stands for that option of each command without its own row."""
    rows = {}
    for file in sorted(Path(__file__).with_name("rows").glob("*.py")):
        found = import_module(f"tests.demands.rows.{file.stem}").ROWS
        assert not rows.keys() & found.keys(), f"{file.name} repeats {sorted(rows.keys() & found.keys())}"
        rows |= found
    return rows
