"""Runs kubeproof with a bug in its reference: `python -m benchmarks.foreign_bugs.planting BUG REACHED ARGUMENT...`.

The edits of all bugs are applied, but only BUG is switched on. It may be `none`. The file REACHED gets the name of each bug whose
condition was ever true, although a client may not have seen a difference. The ARGUMENTs are those of kubeproof.
"""

import builtins
import runpy
import sys
from collections.abc import Iterable
from pathlib import Path

import msgspec

from benchmarks.edited_imports import replace_sources

FOLDER = Path(__file__).parent
ROOT = FOLDER.parents[1]
NO_BUG = "none"


class Edit(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A replacement of a text that occurs once in a file of impl/.

    The new text may call `planted(condition)`, with a condition that is true where the bug would change the behaviour. The call
    returns whether to behave wrongly.
    """

    file: str
    old: str
    new: str


class Bug(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A mistake of another implementation, with the commit that has fixed it there."""

    name: str
    source: str
    mistake: str
    edits: tuple[Edit, ...]


def read_bugs() -> dict[str, list[Bug]]:
    """Return the bugs by their part of the control plane, which is the name of their file."""
    files = sorted(FOLDER.glob("*.toml"))
    return {file.stem: msgspec.toml.decode(file.read_bytes(), type=dict[str, list[Bug]])["bugs"] for file in files}


def edit_sources(bugs: Iterable[Bug]) -> dict[str, str]:
    """Return the edited texts by their modules. Raises ValueError if an edit no longer fits the reference."""
    sources: dict[str, str] = {}
    for bug in bugs:
        for edit in bug.edits:
            module = "kubeproof.impl." + edit.file.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
            source = sources.get(module) or (ROOT / "impl" / edit.file).read_text("utf-8")
            if (count := source.count(edit.old)) != 1:
                raise ValueError(f"{bug.name}: expected {edit.old!r} once in impl/{edit.file}, found it {count} times")
            sources[module] = source.replace(edit.old, edit.new.replace("planted(", f"planted({bug.name!r}, "))
    return sources


def plant(chosen: str, reached_file: Path) -> None:
    """Apply all edits to the modules that will be imported, and switch one bug on."""
    bugs = [bug for part in read_bugs().values() for bug in part]
    if chosen not in {NO_BUG, *(bug.name for bug in bugs)}:
        raise ValueError(f"expected a bug of {FOLDER}, or {NO_BUG}, got {chosen}")
    reached: set[str] = set()
    reached_file.write_text("")

    def planted(name: str, changes_behaviour: object) -> bool:
        if changes_behaviour and name not in reached:
            reached.add(name)
            reached_file.write_text("\n".join(sorted(reached)))
        return bool(changes_behaviour) and name == chosen

    vars(builtins)["planted"] = planted
    replace_sources(edit_sources(bugs))


if __name__ == "__main__":
    plant(sys.argv[1], Path(sys.argv[2]))
    del sys.argv[1:3]
    runpy.run_module("kubeproof", run_name="__main__")
