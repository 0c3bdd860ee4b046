"""Turns the rows of the generated tables into entries of the glossary, so that a page and `kubeproof help` say the same."""

import os
import re
from collections.abc import Iterator
from pathlib import Path

from kubeproof.conformance.cli.manual import Entry

HEADINGS = {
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
    "call": ("call",),
}
"""The first headings of the tables of each kind of id."""
KIND_OF_HEADING = {heading: kind for kind, headings in HEADINGS.items() for heading in headings}
SECTION_OR_TABLE = re.compile(r"\n(?:##+ (.*)|(\|.*)\n\| ?-.*((?:\n\|.*)+))")
LINK = re.compile(r"\[([^\[\]]+)\]\(([^ )]+)\)")
ID = re.compile(r"[`\[]([\w.-]+)[`\](]")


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
            target = os.path.normpath(Path(page).parent / file).removeprefix("../")
        return target if words in headings else f"{words} ({target})"

    cells = _split_row(LINK.sub(expand, row))
    return {heading: cell for heading, cell in zip(headings[1:], cells[1:], strict=False) if cell}


def _split_row(row: str) -> list[str]:
    return [cell.strip().replace("`", "").replace("\\|", "|") for cell in re.split(r"(?<!\\)\|", row)[1:-1]]
