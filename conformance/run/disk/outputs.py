"""Tells what kubeproof has written from the user's inputs, so that where it is written changes no verdict.

In CI, evidence, reports and caches often lie in the working tree, where this run or the next searches for inputs. The folder of
`--out` cannot be skipped as a whole, since it may have inputs, too. So a scratch folder is recognised by its name, a cache by its
place, and a file by its start. Only a search skips them: a path that the user names is always read.

An input can have such a name or start, too. So nothing is skipped that git tracks, and that may thus be deployed.
"""

import errno
import os
import re
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from kubeproof.conformance.run.disk.output_kinds import LOG, MARK, PAGE, SUMMARY
from kubeproof.conformance.run.disk.tracked import may_be_tracked

SCRATCH_PREFIX = ".kubeproof-scratch-"
CACHES = ("kubeproof", "pip")
"""A job that moves XDG_CACHE_HOME also moves the cache of pip, which installs kubeproof."""
_START_BYTES = 512
_RUN_START = b'{"kubeproof":"run"'
_REPORT_STARTS = (
    rb'<\?xml [^>]*>\s*<testsuite name="kubeproof"',
    rb'\{\s*"\$schema": "[^"]*sarif[^{]*\{\s*"tool": \{\s*"driver": \{\s*"name": "kubeproof"',
    PAGE.start,
    SUMMARY.start,
    rb"# (.* violates `.*`|Leader election: .*)\n\n## What happen",
    LOG.start,
)
_PLAN_NAME = r".+-[0-9a-f]{6}\.yaml"
_INCIDENT_NAME = r".+-[0-9a-f]{8}\.ndjson"
_INCIDENT_START = _RUN_START + b',"version":1,"system":"manifests"'
_NEW_FOLDER = r"(kubeproof-[0-9a-f]{32}/)?kubeproof-\w{8}"
"""A folder that an engine makes below `--out`, perhaps within that of a remote task."""

_destinations: list[Path] = []
"""The folders that are about to get a file, and may still be empty."""
_scratch_parents: list[str] = []
"""The temporary folders that `redirect_evidence` has replaced. The first is that of the system."""


# ---- writing


@contextmanager
def redirect_evidence(folder: Path) -> Iterator[None]:
    """Make a folder the temporary one, in which the engines leave their Runs. Scratch folders stay where they were."""
    former = tempfile.tempdir
    try:
        _scratch_parents.append(tempfile.gettempdir())
    except FileNotFoundError:  # A container may have no other folder that is writable.
        _scratch_parents.append(os.path.abspath(folder))
    tempfile.tempdir = str(folder)
    try:
        yield
    finally:
        tempfile.tempdir = former
        _scratch_parents.pop()


def make_evidence_folder() -> Path:
    """Make a new folder for Runs. Unlike with `mkdtemp`, its path is relative if `--out` is, so it is right in any checkout."""
    return Path(tempfile.gettempdir(), Path(tempfile.mkdtemp(prefix="kubeproof-")).name)


def find_scratch_parent() -> str:
    """Return the temporary folder of the system, for files that are no evidence and must not reach the user."""
    try:
        return os.path.abspath(_scratch_parents[0] if _scratch_parents else tempfile.gettempdir())
    except FileNotFoundError:
        raise OSError(errno.EROFS, "no temporary folder is writable and has space", "TMPDIR") from None


def make_scratch_folder() -> tempfile.TemporaryDirectory[str]:
    """Return a temporary folder for copies of inputs, which no search takes for further inputs."""
    return tempfile.TemporaryDirectory(prefix=SCRATCH_PREFIX, dir=find_scratch_parent(), ignore_cleanup_errors=True)


@contextmanager
def announce_output(file: Path) -> Iterator[None]:
    """Note that a file will appear when the block ends."""
    folder = file.resolve().parent
    _destinations.append(folder)
    try:
        yield
    finally:
        _destinations.remove(folder)


# ---- searching


def is_scratch(path: Path) -> bool:
    """Return whether `make_scratch_folder` has made a folder, in this run or in one that was killed."""
    return path.name.startswith(SCRATCH_PREFIX)


def is_output(path: Path) -> bool:
    """Return whether a path is a scratch folder, a cache, a report, a Run or a generated plan, and is not committed."""
    looks_written = is_scratch(path) or _is_cache(path) or _is_report(path) or _is_run(path) or _is_plan(path)
    return looks_written and not may_be_committed(path)


def is_by_product(path: Path) -> bool:
    """Like `is_output`, for a search that takes traces or plans. These count only where this command would write them."""
    if (_is_run(path) or _is_plan(path)) and not _is_evidence(path):
        return False
    return is_output(path)


def has_only_by_products(folder: Path) -> bool:
    """Return whether a folder exists just for what kubeproof writes."""
    try:
        children = [*folder.iterdir()]
    except OSError:
        return False
    if not children:
        return folder.resolve() in (_locate_evidence(), *_destinations, *[Path(name).resolve() for name in _scratch_parents])
    return all(is_by_product(child) or (not child.is_symlink() and has_only_by_products(child)) for child in children)


def list_below(root: Path, path: Path) -> list[Path]:
    """Return a path and the folders that a search from `root` has entered to find it."""
    return [part for part in (path, *path.parents) if root in part.parents]


def walk_input_folders(
    root: str | Path, onerror: Callable[[OSError], object] | None = None
) -> Iterator[tuple[str, list[str], list[str]]]:
    """Walk as `os.walk` does, without scratch folders and caches. It opens no file, so ask `is_output` about those you take."""
    for folder, inner, files in os.walk(root, onerror=onerror):
        inner[:] = [name for name in inner if not is_output(Path(folder, name))]
        yield folder, inner, files


def may_be_committed(path: Path) -> bool:
    """Whether git may track a path, or it is the copy of an input, as each file of a base is."""
    original = Path(os.path.realpath(path))
    return any(map(is_scratch, original.parents)) or may_be_tracked(original)


def _is_evidence(path: Path) -> bool:
    """Whether a Run or a plan has the place and the name that an engine would give it."""
    folder = os.path.relpath(path.resolve().parent, _locate_evidence())
    if folder == os.curdir:
        return _is_plan(path) or _is_incident(path)
    return bool(re.fullmatch(_NEW_FOLDER, folder))


def _locate_evidence() -> Path:
    try:
        return Path(tempfile.gettempdir()).resolve()
    except FileNotFoundError:  # No folder is writable.
        return Path(os.devnull)


def _is_cache(path: Path) -> bool:
    if path.name not in CACHES:
        return False
    from kubeproof.conformance.run.disk.cache import locate_cache_folder  # platformdirs is slow to import.

    return os.path.realpath(path) == os.path.realpath(locate_cache_folder().with_name(path.name))


def _is_report(path: Path) -> bool:
    if path.suffix.lower() in (".yaml", ".yml"):  # The heading of a summary would be a comment that hides a manifest.
        return False
    start = _read_start(path)
    return any(re.match(pattern, start) for pattern in _REPORT_STARTS)


def _is_run(path: Path) -> bool:
    return path.suffix == ".ndjson" and _read_start(path).startswith(_RUN_START)


def _is_incident(path: Path) -> bool:
    """Whether a file is a counterexample of `manifests`. The name of a user's trace may end likewise, in a date or a commit."""
    return bool(re.fullmatch(_INCIDENT_NAME, path.name)) and _read_start(path).startswith(_INCIDENT_START)


def _is_plan(path: Path) -> bool:
    return bool(re.fullmatch(_PLAN_NAME, path.name)) and _read_start(path).startswith(MARK.encode())


def _read_start(path: Path) -> bytes:
    if os.path.isfile(path):  # Reading a pipe would consume it.
        with suppress(OSError), path.open("rb") as file:
            return file.read(_START_BYTES)
    return b""
