"""Lets the record follow a copy of kubeproof that a test installs.

Copying opens every file, so such a test would run after every edit. Instead, the installed copy records what it executes and
opens, under the same relative paths as the checkout.
"""

import os
import shutil
from collections.abc import Iterable
from pathlib import Path

from tools.selection.children import format_start_line
from tools.selection.watcher import ROOT_VARIABLE

FIRST_STATEMENT = "from __future__ import annotations\n"


def copy_into_package(paths: Iterable[Path], package: Path) -> None:
    """Copy files and folders of the checkout into a package that already has its `__init__.py`.

    The test depends only on what a program executes, opens and lists of them after it has imported this package. That is because
    watcher.py exempts this function by its name. Only a recorded run changes `__init__.py`, so CI installs what users
    get.
    """
    for path in paths:
        if path.is_dir():
            shutil.copytree(path, package / path.name, ignore=shutil.ignore_patterns("__pycache__"))
        else:
            shutil.copy(path, package)
    if ROOT_VARIABLE in os.environ:
        start = package / "__init__.py"
        docstring, rest = start.read_text().split(FIRST_STATEMENT)
        start.write_text(docstring + FIRST_STATEMENT + format_start_line() + rest)
