"""The forms of a row in rows/. Each module there has the dictionaries EXCUSES for the first law, and ADDITIONS for the second.

The name of a row starts with an option or a key of declarations.py, or else with its command. A colon and a topic may follow.
A pool has only names, so that Hypothesis prints a short example. The row's function makes a Case of them.
"""

from collections.abc import Callable, Collection
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.demands.table import Case


class Known(NamedTuple):
    """A failure, and what the command has left after it has failed for that alone."""

    name: str
    folder: Path
    output: str


class Way(NamedTuple):
    """How a failure gets its excuse."""

    grant: Callable[[Case, Known], Case] = lambda case, _: case
    withhold: Callable[[Case, str], Case] | None = lambda case, _: case
    """Makes the failure of this name count. If no option can, it is None, and the pass must print the name, after any colon."""


class Excusing(NamedTuple):
    """With one of the `excusable` failures excused, each of the `mistakes` still fails."""

    plant: Callable[..., Case]
    """Takes the names of failures, in the order in which they occur, unless each has a fixed place."""
    excusable: Collection[str]
    mistakes: Collection[str]
    way: Way
    sites: tuple[str, ...] = ()
    """The sites of declarations.py whose excuses it uses. Those of one module are joined, as in `a.py: check HAZARDS*2`."""
    draws: int = 4
    """The number of combinations in CI. With 0, the row is `slow`."""
    serve: Callable | None = None
    """Takes a folder and an ExitStack, and starts a server for all draws. That is then the first argument of `plant`."""


class Adding(NamedTuple):
    """No `healthy` input lets one pass that is `violated` or `unknown`."""

    place: Callable[..., Case]
    """Takes the names of inputs in their order, and a placement."""
    violated: Collection[str]
    unknown: Collection[str]
    healthy: Collection[str]
    placements: Collection[str] = ("arguments",)
    draws: int = 4
    serve: Callable | None = None


class Exempt(NamedTuple):
    """A kind of excuse to which the law cannot apply."""

    reason: str
    sites: tuple[str, ...] = ()


def extend(case, options="", files=None):
    """Return a case with further options, and with texts at the ends of its files."""
    own, separator, program = case.command.partition(" -- ")
    longer = {name: case.files.get(name, "") + text for name, text in (files or {}).items()}
    return case._replace(command=f"{own} {options}{separator}{program}", files={**case.files, **longer})


def _grant_accepted(case, known):
    return extend(case, "--accepted known.toml", {"known.toml": (known.folder / "known.toml").read_text()})


ACCEPTED = Way(_grant_accepted, lambda case, _: extend(case, "--accepted known.toml --update-accepted"))
HAZARD = Way(withhold=lambda case, name: extend(case, f"--forbid {name}"))
KNOWN_FLAW = Way(withhold=None)


def place_files(command, texts, separator=""):
    """Return a function that passes files as `arguments`, in a `folder`, or joined into one `file`."""

    def place(names, placement):
        files = {f"input/{number}-{name}": texts[name] for number, name in enumerate(names)}
        if placement == "file":
            files = {f"input/{names[0]}": separator.join(files.values())}
        return Case(f"{command} {'input' if placement == 'folder' else ' '.join(files)}", files=files)

    return place


def open_patch(stack):
    """Return a MonkeyPatch for the `prepare` of a case, which lasts until its command has ended."""
    return stack.enter_context(pytest.MonkeyPatch.context())
