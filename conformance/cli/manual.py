"""Looks up ids in the glossary, which is installed with the program.

Importing the declarations of all properties, bugs, scenarios and specifications takes many seconds. So tools/manual writes a
line about each into glossary.ndjson, which `kubeproof help`, lists and completion read in some milliseconds.
"""

import json
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import NamedTuple

GLOSSARY = Path(__file__).with_name("glossary.ndjson")
COMMANDS = "generated/commands.md"
SCENARIOS = "generated/scenarios.md"
PROPERTIES = "generated/properties.md"
HAZARDS = "generated/hazards.md"
FAILURES = "generated/failures.md"
FAULTS = "generated/faults.md"
BUGS = "generated/bugs.md"
SIMULATIONS = "generated/simulations.md"
SPECIFICATIONS = "generated/specifications.md"
SETTINGS = "generated/settings.md"
KINDS = (
    "property",
    "hazard",
    "exception",
    "bug",
    "scenario",
    "specification",
    "plan",
    "hypothesis",
    "event",
    "fault",
    "workload",
    "setting",
    "note",
    "mutant",
    "witness",
    "lemma",
    "axiom",
    "guard",
    "key",
    "value",
    "call",
    "option",
)
"""The kinds of ids, the most important first."""


class Entry(NamedTuple):
    """The explanation of an id, or of several."""

    page: str
    section: str
    kind: str
    ids: list[str]
    cells: dict[str, str]
    """What is known about it, as plain text under headings."""


def read_entries(*pages: str, mentioning: str = "") -> Iterator[Entry]:
    """Yield the entries that belong to some pages, or to all. `mentioning` saves the time to decode the other lines."""
    starts = tuple(f'["{page}"' for page in pages) or ("[",)
    for line in GLOSSARY.read_text("utf-8").splitlines():
        if line.startswith(starts) and mentioning in line:
            yield Entry(*json.loads(line))


def list_ids(kind: str, *pages: str) -> list[str]:
    """Return the ids of a kind in some pages, or in all."""
    return [id_ for entry in read_entries(*pages) if entry.kind == kind for id_ in entry.ids]


def list_scenarios() -> list[Entry]:
    """Return the scenarios that ship, with those of bugs. Their section is their system."""
    found = [entry for entry in read_entries(SCENARIOS) if entry.kind in ("scenario", "bug")]
    return sorted(found, key=lambda entry: (entry.section, entry.kind == "bug", entry.cells.get("group") == "full", entry.ids))


def list_settings(scenarios: Collection[str]) -> list[Entry]:
    """Return what `--set` takes for some scenarios that ship."""
    systems = [entry.section for entry in list_scenarios() if entry.ids[0] in scenarios]
    return [entry for entry in read_entries(SCENARIOS) if entry.kind == "setting" and entry.section in systems]
