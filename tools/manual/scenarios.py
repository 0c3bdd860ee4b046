"""Lists the scenarios that ship, and the properties of their models."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from kubeproof.conformance.scenarios.scenario import Scenario, list_shipped, load
from kubeproof.conformance.scenarios.track_record import get_bug_reference
from tools.manual.markdown import code, table

CHECKED = {"always": "in every state", "recoverable": "reachable from every state", "eventually": "in every fair run"}


@cache
def all_scenarios() -> list[tuple[Path, Scenario]]:
    """Return the file and the content of each scenario, in the order of the groups."""
    files = [path for group in ("quick", "full", "bugs") for path in sorted(list_shipped(group), key=lambda path: path.stem)]
    return [(path, load(path.stem)) for path in files]


def sections() -> str:
    """Return a section for each system, with its scenarios."""
    systems = sorted({scenario.system for _, scenario in all_scenarios()})
    return "\n".join(block for system in systems for block in _section(system))


def _section(system: str) -> Iterator[str]:
    own = [(path, scenario) for path, scenario in all_scenarios() if scenario.system == system]
    yield f"## {system}\n"
    if rows := [(code(path.stem), _comment(path), path.parent.name) for path, scenario in own if scenario.bug is None]:
        yield table(("scenario", "what happens", "group"), rows)
    bugs = [
        (code(path.stem), get_bug_reference(each), _comment(path), code(each.property or ""), code(*each.bug.refused_by.values()))
        for path, each in own
        if each.bug is not None
    ]
    if bugs:
        yield table(("scenario of a bug", "reference", "what is wrong", "violates", "rejected by"), bugs)


def properties(system: str) -> str:
    """Return a table of the properties that any scenario of the system checks."""
    models = [each.model() for _, each in all_scenarios() if each.system == system and each.node is None]
    rows = {
        each.id: (code(each.id), each.sentence, checked)
        for model in models
        for kind, checked in CHECKED.items()
        for each in getattr(model, kind)
    }
    return table(("property", "what it says", "checked"), rows.values())


def _comment(path: Path) -> str:
    """Return the sentences with which a file begins."""
    start = re.match(r"(?:#.*\n)*", path.read_text())
    assert start is not None
    return " ".join(line.removeprefix("#").strip() for line in start[0].splitlines())
