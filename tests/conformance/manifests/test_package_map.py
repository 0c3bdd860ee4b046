"""The docstring of the package is the map of its modules."""

from __future__ import annotations

import re
from pkgutil import iter_modules

from kubeproof.conformance import manifests


def test_the_docstring_names_all_modules_and_no_others():
    named = {*re.findall(r"`(\w+/?)`", manifests.__doc__)} - {"impl/"}
    assert named == {f"{module.name}/" if module.ispkg else module.name for module in iter_modules(manifests.__path__)}
