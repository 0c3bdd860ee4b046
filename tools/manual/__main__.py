"""Rewrites the pages that are out of date, and prints their names."""

from tools.manual.pages import DOCS, NAMES, current

for name in NAMES:
    path, text = DOCS / name, current(name)
    if not path.exists() or path.read_text() != text:
        path.write_text(text)
        print(f"docs/{name}")
