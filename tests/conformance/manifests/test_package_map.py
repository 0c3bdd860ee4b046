"""The docstring of each package is the map of its modules."""

import re
from importlib import import_module
from pkgutil import iter_modules

import pytest


@pytest.mark.parametrize(
    "folder", ["", ".applications", ".pull_requests", ".reading", ".review", ".planning", ".model", ".results"]
)
def test_the_docstring_names_all_modules_and_no_others(folder):
    package = import_module(f"kubeproof.conformance.manifests{folder}")
    named = {*re.findall(r"`(\w+/?)`", package.__doc__)} - {"impl/"}
    assert named == {f"{module.name}/" if module.ispkg else module.name for module in iter_modules(package.__path__)}
