"""Looks up ids in the manual and in the glossary, which are both installed with the program.

Importing the declarations of all properties, bugs, scenarios and specifications takes many seconds. So tools/manual writes a
line about each into glossary.ndjson, which `kubeproof help`, lists and completion read in some milliseconds. The other ids have
a row in a table of the manual.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import NamedTuple

FOLDER = Path(__file__).parents[2] / "docs"
GLOSSARY = Path(__file__).with_name("glossary.ndjson")
SCENARIOS = "reference/scenarios.md"
PROPERTIES = "reference/properties.md"
HAZARDS = "reference/hazards.md"
FAILURES = "reference/failures.md"
BUGS = "reference/bugs.md"
SIMULATIONS = "reference/simulations.md"
SPECIFICATIONS = "specifications/README.md"
COMPATIBILITY = "reference/compatibility.md"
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
    "key": ("key of a description", "key of `endpoint`", "key of `check`", "key of `durations`", "verb"),
    "value": ("`kind` of `endpoint`", "entry of `failures`", "`replacement`"),
}
"""The kinds of ids, the most important first, with the first headings of their tables."""
KIND_OF_HEADING = {heading: kind for kind, headings in KINDS.items() for heading in headings}
SECTION_OR_TABLE = re.compile(r"\n(?:##+ (.*)|(\|.*)\n\| ?-.*((?:\n\|.*)+))")
LINK = re.compile(r"\[([^\[\]]+)\]\(([^ )]+)\)")
FORMER_PAGE = re.compile(r"^\| `(\S+\.md)` \| `(\S+\.md)` \|$", re.MULTILINE)
ID = re.compile(r"[`\[]([\w.-]+)[`\]]")


class Entry(NamedTuple):
    """The explanation of an id, or of several."""

    page: str
    section: str
    kind: str
    ids: list[str]
    cells: dict[str, str]
    """What is known about it, as plain text under headings."""


def list_pages() -> list[str]:
    """Return the names of all pages, such as reference/bugs.md."""
    return sorted(str(path.relative_to(FOLDER)) for path in FOLDER.rglob("*.md"))


def read_former_pages() -> dict[str, str]:
    """Return the names of pages that were merged into others, each with the page that has its content now."""
    return dict(FORMER_PAGE.findall(read_page(COMPATIBILITY)))


def find_page(link: str) -> str | None:
    """Return the page that a link such as docs/ci.md#reports means, or None if the manual has none."""
    name = link.removeprefix("docs/").partition("#")[0]
    page = read_former_pages().get(name, name)
    return page if page in list_pages() else None


def read_page(page: str) -> str:
    """Return the Markdown of a page."""
    return (FOLDER / page).read_text("utf-8")


def read_entries(*pages: str) -> Iterator[Entry]:
    """Yield the entries that belong to some pages, or to all."""
    for page in pages or list_pages():
        if not page.startswith("specifications/"):  # The glossary has more about their ids than their tables.
            yield from parse_entries(page, read_page(page))
    yield from read_glossary(*pages)


def read_glossary(*pages: str) -> Iterator[Entry]:
    """Yield the entries of the glossary that belong to some pages, or to all."""
    starts = tuple(f'["{page}"' for page in pages) or ("[",)
    for line in GLOSSARY.read_text("utf-8").splitlines():
        if line.startswith(starts):
            yield Entry(*json.loads(line))


def parse_entries(page: str, markdown: str) -> Iterator[Entry]:
    """Yield an entry for each row of the tables whose first heading is a kind of id."""
    section = ""
    for title, head, rows in SECTION_OR_TABLE.findall(markdown):
        section = title or section
        if not (head and (kind := KIND_OF_HEADING.get(head.split("|")[1].strip()))):
            continue
        headings = _split_row(head)
        end = 3 if "aliases" in headings[1:2] else 2
        for row in rows[1:].split("\n"):
            if ids := ID.findall("".join(row.split("|", end)[:end])):
                yield Entry(page, section, kind, ids, _parse_cells(page, headings, row))


def _parse_cells(page: str, headings: list[str], row: str) -> dict[str, str]:
    """Return the filled cells after the first by their headings. A link's target follows its words."""

    def expand(link: re.Match[str]) -> str:
        words, target = link.groups()
        if "://" not in target:
            file = target.partition("#")[0] or Path(page).name
            target = os.path.normpath(Path(page).parent / file)
        return target if words in headings else f"{words} ({target})"

    cells = _split_row(LINK.sub(expand, row))
    return {heading: cell for heading, cell in zip(headings[1:], cells[1:], strict=False) if cell}


def _split_row(row: str) -> list[str]:
    return [cell.strip().replace("`", "").replace("\\|", "|") for cell in re.split(r"(?<!\\)\|", row)[1:-1]]


def list_ids(kind: str, *pages: str) -> list[str]:
    """Return the ids of a kind in some pages, or in all."""
    return [id_ for entry in read_entries(*pages) if entry.kind == kind for id_ in entry.ids]


def list_scenarios() -> list[Entry]:
    """Return the scenarios that ship, with those of bugs. Their section is their system."""
    found = [entry for entry in read_glossary(SCENARIOS) if entry.kind in ("scenario", "bug")]
    return sorted(found, key=lambda entry: (entry.section, entry.kind == "bug", entry.cells.get("group") == "full", entry.ids))


def list_settings(scenarios: Collection[str]) -> list[Entry]:
    """Return what `--set` takes for some scenarios that ship."""
    systems = [entry.section for entry in list_scenarios() if entry.ids[0] in scenarios]
    return [entry for entry in read_glossary(SCENARIOS) if entry.kind == "setting" and entry.section in systems]
