"""Sums up what a check may depend on outside the package: Python, its packages, other programs, and the environment.

Compiled code reads these without Python's noticing, so all of them count for every check.
"""

import os
import re
import sys
from collections.abc import Iterator
from contextlib import suppress
from hashlib import sha256

from kubeproof.conformance.reuse.watching import PACKAGE, list_package_folders

_SESSION_VARIABLE = re.compile(
    r"_|(OLD)?PWD|SHLVL|COLUMNS|LINES|(COLOR|I)?TERM\w*|TMUX\w*|STY|WINDOW(ID)?|GPG_TTY|(SSH|XDG_SESSION|GNOME_TERMINAL|VSCODE)_\w+"
    r"|MAKE(FLAGS|LEVEL|OVERRIDES|_TERM\w+)|MFLAGS|PART|TESTS"
)
"""These differ between terminals and between calls of make, and no check reads them. Any other variable counts."""


def hash_surroundings() -> str:
    """Return a digest that differs after an installation, in another folder, or with other variables."""
    variables = sorted(pair for pair in os.environ.items() if not _SESSION_VARIABLE.fullmatch(pair[0]))
    packages = [file for folder in list_package_folders() for file in _list_files(folder, is_deep=True)]
    programs = [file for folder in os.get_exec_path() for file in _list_files(folder or ".", is_deep=False)]
    python = sys.version, sys.executable, sys.flags, sys.warnoptions, sys.path
    return sha256(ascii((PACKAGE, os.getcwd(), python, variables, sorted(packages), sorted(programs))).encode()).hexdigest()


def _list_files(folder: str, *, is_deep: bool) -> Iterator[tuple[str, int, int]]:
    """Yield the path, the size and the time of each file. To read them all would take longer than a run without edits."""
    with suppress(OSError), os.scandir(folder) as entries:
        for entry in entries:
            if not entry.is_dir(follow_symlinks=False):
                with suppress(OSError):  # It is a link to nothing.
                    yield entry.path, entry.stat().st_size, entry.stat().st_mtime_ns
            elif is_deep and entry.name != "__pycache__" and entry.path != str(PACKAGE):
                yield from _list_files(entry.path, is_deep=True)
