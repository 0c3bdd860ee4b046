"""Finds the file of a problem, and its path from the root of the repository, for annotations, JUnit and SARIF.

CI systems identify a file by that path, but a command may run in any subfolder. The root is the nearest folder that has `.git`,
or that the CI system names as its checkout.
"""

import os
import re
from itertools import accumulate
from pathlib import Path

from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.run.results.details.evidence import Place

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


def locate_finding(presenter: AnyPresenter, place: Place | None = None) -> tuple[str, int]:
    """Return the file and line at which CI shows a result, or its finding at `place`."""
    from kubeproof.conformance.commands.configuration import find_configuration

    path, line = _locate_in_input(presenter, place)
    is_kept_outside = path == presenter.counterexample and os.path.isabs(relate_to_root(path))
    if is_kept_outside or not os.path.isfile(path):  # Code hosts show nothing there, nor at a pattern, a folder or a name.
        if configuration := find_configuration(Path()):
            return str(configuration), 1
    return path, line


def _locate_in_input(presenter: AnyPresenter, place: Place | None) -> tuple[str, int]:
    """Line 1 stands for the whole file. The input is preferred to a Run, since that is in no repository."""
    result = presenter.result
    if result.kind == "manifests":  # These may have been rendered into a pipe.
        from kubeproof.conformance.commands.manifests.places import locate_result

        return locate_result(result, place)
    if place and os.path.isfile(place.file):
        return place.file, place.line or 1
    name = re.sub(r"\.py:\w+$", ".py", result.subject)  # A model may be FILE.py:NAME.
    beginnings = accumulate(name.split(" "), "{} {}".format)  # Spaces part several files, but a name may have them too.
    if file := next(filter(os.path.isfile, [name, *beginnings]), None):
        return file, 1
    if place and place.line:
        return place.file, place.line
    return presenter.run or result.subject, 1
