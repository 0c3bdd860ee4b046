"""Rewrites the JSON Schemas, the glossary and the pages that are out of date, and prints the names of those pages."""

from kubeproof.conformance.cli.manual import GLOSSARY
from tools.manual.glossary import write_glossary
from tools.manual.pages import DOCS, NAMES, current
from tools.schemas import write_schemas

write_schemas()
GLOSSARY.write_text(write_glossary(), "utf-8")
for name in NAMES:
    path, text = DOCS / name, current(name)
    if not path.exists() or path.read_text() != text:
        path.write_text(text)
        print(f"docs/{name}")
