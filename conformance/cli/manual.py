"""Looks up ids in the manual, which is installed with the program.

The manual has a table row for each property, hazard, bug, scenario, specification and setting. Most are generated from their
declarations in the code (tools/manual). Importing all those takes many seconds, and reading the tables some milliseconds. So
`kubeproof help`, lists and completion read the tables, and always agree with the manual.
"""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import NamedTuple

FOLDER = Path(__file__).parents[2] / "docs"
SCENARIOS = "reference/scenarios.md"
PROPERTIES = "reference/properties.md"
HAZARDS = "reference/hazards.md"
BUGS = "reference/bugs.md"
SIMULATIONS = "reference/simulations.md"
SPECIFICATIONS = "specifications/README.md"
KINDS = {
    "property": ("property", "guarantee", "need", "theorem"),
    "hazard": ("hazard",),
    "exception": ("exception",),
    "bug": ("bug", "scenario of a bug", "`--bug`"),
    "scenario": ("scenario",),
    "specification": ("specification", "link"),
    "plan": ("plan",),
    "hypothesis": ("hypothesis",),
    "event": ("event",),
    "fault": ("fault", "`fault`", "`--faults`"),
    "workload": ("`workload`", "`--workload`"),
    "setting": ("setting", "size", "`--set`"),
    "note": ("id", "note"),
    "mutant": ("mutant", "run"),
    "witness": ("witness",),
    "lemma": ("lemma",),
    "axiom": ("axiom",),
    "guard": ("guard",),
}
"""The kinds of ids, the most important first, with the first headings of their tables."""
KIND_OF_HEADING = {heading: kind for kind, headings in KINDS.items() for heading in headings}
SECTION_OR_TABLE = re.compile(r"\n(?:##+ (.*)|(\|.*)\n\| ?-.*((?:\n\|.*)+))")
ID = re.compile(r"[`\[]([\w.-]+)[`\]]")


class Entry(NamedTuple):
    """A row that explains an id, or several. Its text is parsed only on demand, since a look-up passes thousands of rows."""

    ids: list[str]
    kind: str
    page: str
    section: str
    headings: list[str]
    row: str

    def read_cells(self) -> dict[str, str]:
        """Return the filled cells after the first by their headings, as plain text. A link's target follows its words."""

        def expand(link: re.Match[str]) -> str:
            words, target = link.groups()
            if "://" not in target:
                file = target.partition("#")[0] or Path(self.page).name
                target = os.path.normpath(Path(self.page).parent / file)
            return target if words in self.headings else f"{words} ({target})"

        cells = _split_row(re.sub(r"\[([^\[\]]+)\]\(([^ )]+)\)", expand, self.row))
        return {heading: cell for heading, cell in zip(self.headings[1:], cells[1:], strict=False) if cell}


def list_pages() -> list[str]:
    """Return the names of all pages, such as reference/bugs.md."""
    return sorted(str(path.relative_to(FOLDER)) for path in FOLDER.rglob("*.md"))


def read_page(page: str) -> str:
    """Return the Markdown of a page."""
    return (FOLDER / page).read_text("utf-8")


def read_entries(*pages: str) -> Iterator[Entry]:
    """Yield the entries of some pages, or of all."""
    for page in pages or list_pages():
        section = ""
        for title, head, rows in SECTION_OR_TABLE.findall(read_page(page)):
            section = title or section
            if not (head and (kind := KIND_OF_HEADING.get(head.split("|")[1].strip()))):
                continue
            headings = _split_row(head)
            end = 3 if "aliases" in headings[1:2] else 2
            for row in rows[1:].split("\n"):
                if ids := ID.findall("".join(row.split("|", end)[:end])):
                    yield Entry(ids, kind, page, section, headings, row)


def _split_row(row: str) -> list[str]:
    return [cell.strip().replace("`", "").replace("\\|", "|") for cell in re.split(r"(?<!\\)\|", row)[1:-1]]


def list_ids(kind: str, *pages: str) -> list[str]:
    """Return the ids of a kind in some pages, or in all."""
    return [id_ for entry in read_entries(*pages) if entry.kind == kind for id_ in entry.ids]


def list_scenarios() -> list[Entry]:
    """Return the scenarios that ship, with those of bugs. Their section is their system."""
    return [entry for entry in read_entries(SCENARIOS) if entry.kind in ("scenario", "bug")]


def list_settings(scenarios: Collection[str]) -> list[Entry]:
    """Return what `--set` takes for some scenarios that ship."""
    systems = [entry.section for entry in list_scenarios() if entry.ids[0] in scenarios]
    return [entry for entry in read_entries(SCENARIOS) if entry.kind == "setting" and entry.section in systems]
