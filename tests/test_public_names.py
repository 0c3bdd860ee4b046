"""A change of a public name or signature is deliberate: it changes public_names.txt."""

import re
from importlib import import_module
from pathlib import Path

import pytest

import kubeproof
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


@pytest.mark.parametrize("name", kubeproof.__all__)
def test_exported_names_are_those_of_their_modules(name):
    value = getattr(kubeproof, name)
    assert value is getattr(import_module(value.__module__), name)


def test_each_name_that_a_package_exports_exists():
    """Ruff checks `__all__` in other modules, but in a package it takes any name for a submodule."""
    root = Path(kubeproof.__file__).parent
    files = [file for folder in ("models", "impl", "conformance") for file in (root / folder).rglob("__init__.py")]
    folders = [file.parent.relative_to(root) for file in files if "__all__" in file.read_text()]
    packages = [import_module(".".join(["kubeproof", *folder.parts])) for folder in folders]
    assert packages
    assert [(package.__name__, name) for package in packages for name in package.__all__ if not hasattr(package, name)] == []
