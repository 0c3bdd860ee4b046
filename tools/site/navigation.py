"""Derives the site's menus from the index of the manual: a tab for each heading, and an entry for each item of its list."""

import posixpath
import re
from pathlib import Path

Entry = str | dict[str, "str | list[Entry]"]
"""An item of Zensical's `nav`: a page under its own title, or a title with its page or its submenu."""

INDEX = "docs/README.md"
FOLDERS = {"findings/README.md": "findings", "docs/generated/README.md": "docs/generated"}
"""The pages that are the index of a folder, whose pages become their submenu."""
ITEM = re.compile(r"^ *- \[(.+?)\]\((.+?)\)", re.MULTILINE)


def read_navigation(root: Path) -> list[Entry]:
    """Return the tabs of the site, with paths from the root of the repository."""
    tabs: list[Entry] = [{"Home": [{"Overview": "README.md"}, {"All pages": INDEX}]}]
    for section in (root / INDEX).read_text().split("\n## ")[1:]:
        heading, *items = re.split(r"\n(?=- )", section)
        tabs.append({heading.splitlines()[0]: [_read_item(root, item) for item in items]})
    return tabs


def _read_item(root: Path, item: str) -> Entry:
    (title, page), *nested = [(title, posixpath.normpath(f"docs/{target}")) for title, target in ITEM.findall(item)]
    submenu: list[Entry] = [{name: path} for name, path in nested]
    if page in FOLDERS:
        paths = {file.relative_to(root).as_posix() for file in (root / FOLDERS[page]).glob("*.md")}
        submenu += sorted(paths - {page})
    if not submenu:
        return {title: page}
    return {title: [page, *submenu]}
