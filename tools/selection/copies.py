"""Lets the record follow a copy of kubeproof that a test installs.

Copying opens every file, so such a test would run after every edit. Instead, the installed copy records what it executes and
opens, under the same relative paths as the checkout.
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Iterable
from pathlib import Path

from tools.selection.recording.recorder import TABLE_VARIABLE
from tools.selection.running import format_start_line

FIRST_STATEMENT = "from __future__ import annotations\n"


def copy_into_package(folders: Iterable[Path], package: Path) -> None:
    """Copy folders of the checkout into a package that already has its `__init__.py`.

    The test depends on the names of their files, and on the contents that a program uses after it has imported this package.
    Only a recorded run changes `__init__.py`, so CI installs what users get.
    """
    for folder in folders:
        shutil.copytree(folder, package / folder.name, ignore=shutil.ignore_patterns("__pycache__"), copy_function=copy_followed)
    if TABLE_VARIABLE in os.environ:
        start = package / "__init__.py"
        docstring, rest = start.read_text().split(FIRST_STATEMENT)
        start.write_text(docstring + FIRST_STATEMENT + format_start_line() + rest)


def copy_followed(source: str, target: str) -> None:
    """recording/files.py exempts this function by its name."""
    shutil.copy(source, target)
