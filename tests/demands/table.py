"""The forms of a row in rows/. Each module there has a dictionary ROWS, by the names of declarations.py."""

import shlex
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from importlib import import_module
from pathlib import Path
from typing import NamedTuple


class Case(NamedTuple):
    """A command line without the word kubeproof, and its exit code."""

    command: str
    exit: int = 0
    files: Mapping[str, str | bytes] = {}
    """The contents of its folder."""
    says: str = ""
    """A text that the output must contain."""
    prepare: Callable | None = None
    """Takes the folder and an ExitStack for servers. It may return values for the {placeholders} of the command."""
    patches: tuple = ()
    """Functions that are called in the command's process first."""

    def run(self, folder, run):
        """Fill a new folder, and return the completed command. `run` is that of tests/commands.py, or works like it."""
        folder.mkdir()
        for name, content in self.files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(content if isinstance(content, bytes) else content.encode())
        with ExitStack() as servers:
            command = self.command
            if self.prepare:
                for placeholder, value in (self.prepare(folder, servers) or {}).items():
                    command = command.replace(f"{{{placeholder}}}", value)
            return run(shlex.split(command), folder, patches=self.patches)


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


def collect_rows(suite="demands", table="ROWS"):
    """Return the rows of all modules. A name such as `* --json` stands for that option of each command without its own row."""
    rows = {}
    for file in sorted((Path(__file__).parents[1] / suite / "rows").glob("*.py")):
        found = getattr(import_module(f"tests.{suite}.rows.{file.stem}"), table)
        assert not rows.keys() & found.keys(), f"{file.name} repeats {sorted(rows.keys() & found.keys())}"
        rows |= found
    return rows
