"""Finds the folder whose configuration applies to a command: the nearest one, from the inputs up to the top of their repository.

A configuration that is ignored lets a broken invariant pass, so it counts wherever in the repository the command is typed.
"""

import os
import stat
from collections.abc import Iterable, Iterator
from contextlib import chdir, contextmanager
from contextvars import ContextVar
from pathlib import Path

from kubeproof.conformance.commands.configuration import FILE, HERE, OWN_FILE, read_release, read_start, read_table
from kubeproof.conformance.run.results.result import InvalidInput

STANDARD_INPUT = "-"
_IS_ENTERED: ContextVar[bool] = ContextVar("is_entered", default=False)


def find_folder(paths: Iterable[str] = ()) -> Path:
    """Return the folder of the configuration for some inputs, or else of that for the current folder. Raises InvalidInput.

    Without any configuration it is the current folder.
    """
    if _IS_ENTERED.get():  # The inputs are entries of this configuration, even if one of them lies beside another.
        return HERE
    starts = dict.fromkeys(path if os.path.isdir(path) else os.path.dirname(path) for path in paths if path != STANDARD_INPUT)
    first, *others = [*dict.fromkeys(filter(None, map(find_nearest, starts)))] or [find_nearest(os.curdir) or HERE]
    if others:
        problem = f"the inputs belong to two configurations, this one and that in {others[0]}/; check them separately"
        raise InvalidInput(f"{first}/", None, problem)
    return first


def find_nearest(start: str | Path) -> Path | None:
    """Return the first folder with a configuration at or above a folder, relative to the current one. Raises InvalidInput."""
    origin = Path(os.path.realpath(start))
    for folder in (origin, *origin.parents):
        if _is_shared(folder) and folder != Path.cwd():
            break
        if file := find_in_folder(folder):
            if folder not in (origin, Path.cwd()):
                _require_trusted(file, origin)
            return Path(os.path.relpath(folder))
        if os.path.lexists(folder / ".git"):
            break
    return None


def find_in_folder(folder: Path) -> Path | None:
    """Return the file with the configuration in a folder, even if that is not valid."""
    if os.path.isfile(folder / OWN_FILE):
        return folder / OWN_FILE
    return folder / FILE if _may_have_table(folder / FILE) else None


def _require_trusted(file: Path, origin: Path) -> None:
    """Raise InvalidInput for a configuration that a stranger has put above the user's folders, since it can start programs."""
    owners = {0, *[os.stat(folder).st_uid for folder in (origin, os.curdir) if os.path.isdir(folder)]}
    owner = file.stat().st_uid
    if owner not in owners and owner != os.geteuid():
        raise InvalidInput(str(file), None, "another user owns this configuration; if you trust it, run kubeproof in its folder")


def _is_shared(folder: Path) -> bool:
    """Whether it is a folder such as /tmp. Any user could put a configuration there, and `verify` would run its commands."""
    return os.path.isdir(folder) and bool(folder.stat().st_mode & stat.S_ISVTX)


def _may_have_table(path: Path) -> bool:
    """A file that names kubeproof and cannot be parsed counts, so that its error is reported."""
    if not os.access(path, os.R_OK) or not os.path.isfile(path) or b"kubeproof" not in read_start(path):
        return False
    try:
        return read_table(path.parent) is not None
    except InvalidInput:
        return True


def read_configured_release(paths: Iterable[str] = ()) -> str | None:
    """Return the release at the top of the configuration for some inputs. Raises InvalidInput."""
    return read_release(find_folder(paths))


@contextmanager
def enter_folder(folder: Path) -> Iterator[None]:
    """Work in the folder of a configuration, which then applies to all inputs."""
    token = _IS_ENTERED.set(True)
    try:
        with chdir(folder):
            yield
    finally:
        _IS_ENTERED.reset(token)


def translate_path(path: str, folder: Path) -> str:
    """Return a path of the command line as a configuration in another folder would write it."""
    if folder == HERE or path == STANDARD_INPUT:
        return path
    parent, name = (path, "") if os.path.isdir(path) else os.path.split(path)
    whole = Path(os.path.realpath(parent), name)
    top = folder.resolve()
    return str(whole.relative_to(top) if whole.is_relative_to(top) else whole)
