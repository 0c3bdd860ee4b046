"""Reads the files help.toml, in which a package explains the names that have no sentence in its Python code.

    [[table]]
    page = "properties"
    section = "Manifests"
    lists = "property"

    [table.rows.drain_ends]
    "what must be true" = "No drain is still waiting to evict a pod."

The texts are Markdown, and their links start from docs/generated/. tests/conformance/cli/test_help.py fails if the code can
print an id that nothing explains.
"""

import re
from functools import cache
from itertools import groupby

import msgspec

from tools.manual.markdown import code, table
from tools.manual.packages import ROOT

ONLY_IDS = re.compile(r"[\w.-]+(, [\w.-]+)*")


class Table(msgspec.Struct, forbid_unknown_fields=True):
    """A table at the end of a lookup."""

    page: str
    section: str
    lists: str
    """The heading of the first column, from which `rows.HEADINGS` tells the kind of its ids."""
    rows: dict[str, dict[str, str]]
    """The other cells by their headings. The key of a row is its ids with commas between them, or else Markdown."""
    introduction: str = ""


class _File(msgspec.Struct, forbid_unknown_fields=True):
    table: list[Table]


@cache
def read_tables() -> list[Table]:
    """Return the tables of all packages."""
    files = sorted(ROOT.glob("conformance/**/help.toml"))
    return [each for file in files for each in msgspec.toml.decode(file.read_bytes(), type=_File).table]


def write_sections(page: str) -> str:
    """Return the sections that the packages add to a lookup."""
    own = [each for each in read_tables() if each.page == page]
    sections = groupby(own, key=lambda each: each.section)
    return "".join(f"\n## {section}\n" + "".join(map(_write_table, tables)) for section, tables in sections)


def _write_table(declared: Table) -> str:
    headings = dict.fromkeys(heading for cells in declared.rows.values() for heading in cells)
    rows = []
    for key, cells in declared.rows.items():
        first = code(*key.split(", ")) if ONLY_IDS.fullmatch(key) else key
        rows.append((first, *(cells.get(heading, "") for heading in headings)))
    introduction = f"\n{declared.introduction}\n" if declared.introduction else ""
    return f"{introduction}\n{table((declared.lists, *headings), rows)}"
