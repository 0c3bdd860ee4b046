"""Writes the glossary, from which `kubeproof help ID`, lists and completion take the ids that the manual has no row for.

A line is an entry of cli/manual.py. The lines are sorted, so that two changes of different ids merge.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from functools import cache, partial

from kubeproof.conformance.cli import manual
from kubeproof.models import catalogue
from tools.manual import bugs, declarations, guarantees, ids, scenarios
from tools.manual.markdown import code, table

EXPLORED = ("raft", "election", "coordinated-election", "store", "watch", "lease", "etcd", "backup", "monitored")
PROPERTIES: dict[str, Callable[[], str]] = {system: partial(scenarios.properties, system) for system in EXPLORED} | {
    "Smaller systems": partial(scenarios.properties, "follower", "operator-lease", "raft-clocks", "register", "two-phase-commit"),
    "Kubernetes": guarantees.guarantees,
    "Witnesses": ids.tabulate_witnesses,
    "Liveness": ids.tabulate_theorems,
    "conform store": ids.tabulate_needs,
    "Plans": ids.tabulate_plans,
    "Commands": ids.tabulate_engines,
}
"""The function that tabulates each section of the properties."""


def write_glossary() -> str:
    """Return the text of the file."""
    return "".join(sorted({json.dumps(entry, ensure_ascii=False) + "\n" for entry in _list_entries()}))


def tabulate_explored() -> str:
    """Return the ids of the properties of each explored system."""
    sections = (*EXPLORED, "Smaller systems")
    return table(("system", "properties"), [(section, code(*_list_property_ids(section))) for section in sections])


def list_guarantees() -> str:
    """Return the ids of the guarantees of Kubernetes."""
    return code(*_list_property_ids("Kubernetes")) + "\n"


def _list_property_ids(section: str) -> list[str]:
    return [entry.ids[0] for entry in _list_entries() if (entry.page, entry.section) == (manual.PROPERTIES, section)]


@cache
def _list_entries() -> list[manual.Entry]:
    return [entry for page, tables in _tabulate_pages() for entry in manual.parse_entries(page, f"\n{tables}")]


def _tabulate_pages() -> Iterator[tuple[str, str]]:
    yield manual.BUGS, bugs.all_bugs()
    yield manual.SCENARIOS, scenarios.sections()
    for section, tabulate in PROPERTIES.items():
        yield manual.PROPERTIES, f"## {section}\n\n{tabulate()}"
    specs = [*map(catalogue.load, catalogue.NAMES)]
    yield manual.SPECIFICATIONS, "\n".join(declarations.tabulate_index(specs))
    for spec in specs:
        yield f"specifications/{spec.name}.md", "\n".join(declarations.tabulate_specification(spec))
