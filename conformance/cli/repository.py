"""Makes paths relative to the root of the repository, for annotations, JUnit and SARIF.

CI systems identify a file by that path, but a command may run in any subfolder. The root is the nearest folder that has `.git`,
or that the CI system names as its checkout.
"""

from __future__ import annotations

import os
from pathlib import Path

CHECKOUTS = ("GITHUB_WORKSPACE", "CI_PROJECT_DIR")
"""The variables in which GitHub and GitLab name the root. A checkout that was made without git has no other sign of it."""


def relate_to_root(path: str) -> str:
    """Return a path from the root of the repository. One that leads outside stays as it is."""
    root = _find_root(Path.cwd())
    whole = Path(os.path.realpath(os.path.dirname(path)), os.path.basename(path))
    return whole.relative_to(root).as_posix() if whole.is_relative_to(root) else path


def _find_root(folder: Path) -> Path:
    checkouts = [Path(os.path.realpath(os.environ[name])) for name in CHECKOUTS if os.environ.get(name)]
    return next((each for each in (folder, *folder.parents) if each in checkouts or os.path.exists(each / ".git")), folder)
