"""Rewrites the JSON Schemas and the pages that are out of date, and prints the names of those pages."""

from tools.manual.pages import DOCS, NAMES, current
from tools.schemas import write_schemas

write_schemas()
for name in NAMES:
    path, text = DOCS / name, current(name)
    if not path.exists() or path.read_text() != text:
        path.write_text(text)
        print(f"docs/{name}")
