"""Writes the glossary, from which `kubeproof help ID`, lists and completion take the ids.

A line is an entry of cli/manual.py. The lines are sorted, so that two changes of different ids merge.
"""

import json
from collections.abc import Iterator

from kubeproof.conformance.cli import manual
from kubeproof.models import catalogue
from tools.manual import bugs, commands, declarations, pages, scenarios
from tools.manual.properties import PROPERTIES
from tools.manual.rows import parse_entries


def write_glossary() -> str:
    """Return the text of the file."""
    return "".join(sorted({json.dumps(entry, ensure_ascii=False) + "\n" for entry in _list_entries()}))


def _list_entries() -> list[manual.Entry]:
    rows = [entry for page, tables in _tabulate_pages() for entry in parse_entries(page, f"\n{tables}")]
    return rows + commands.list_option_entries()


def _tabulate_pages() -> Iterator[tuple[str, str]]:
    for name in pages.TABLES:
        yield f"generated/{name}.md", pages.write_page(name)
    yield manual.BUGS, bugs.all_bugs()
    yield manual.SCENARIOS, scenarios.sections()
    for section, tabulate in PROPERTIES.items():
        yield manual.PROPERTIES, f"## {section}\n\n{tabulate()}"
    specs = [*map(catalogue.load, catalogue.NAMES)]
    yield manual.SPECIFICATIONS, "\n".join(declarations.tabulate_index(specs))
    for spec in specs:
        yield f"specifications/{spec.name}.md", "\n".join(declarations.tabulate_specification(spec))
