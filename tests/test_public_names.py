"""A change of a public name or signature is deliberate: it changes public_names.txt."""

import re
from pathlib import Path

from tools.manual.pages import DOCS
from tools.manual.python import list_signatures

PINNED = Path(__file__).with_name("public_names.txt")
IMPORT = re.compile(r"^from (kubeproof[\w.]*) import ([\w, ]+)$", re.MULTILINE)


def test_public_names_have_their_pinned_signatures():
    advice = f"if existing calls still work, run python -m tools.manual.python > tests/{PINNED.name}"
    assert list_signatures().splitlines() == PINNED.read_text().splitlines(), advice


def test_examples_import_only_public_names():
    texts = [file.read_text() for file in DOCS.rglob("*") if file.suffix in (".md", ".py")]
    imports = [found for text in texts for found in IMPORT.findall(text)]
    imported = {f"{module}:{name}" for module, names in imports for name in names.split(", ")}
    public = {*re.findall(r"^[\w.]+:\w+", PINNED.read_text(), re.MULTILINE), "kubeproof:testing"}
    assert imported
    assert imported <= public
