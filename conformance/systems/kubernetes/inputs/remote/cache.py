"""Keeps downloads by their digest or commit, and remembers the one for which a version, a range, a branch or a URL has stood.

Anything but a digest or a commit can be published again, so `obtain` asks the host. The cache stands in if that fails.

CI may restore only a part of its cache, and a chart that has lost a template still renders. So each download has a *seal*, a
digest of the names and sizes of its files. If the cache cannot be written, a download lasts only as long as this process.

A download is removed after 30 days without use. With `--base`, the host is not asked about a cached download of Flux, Argo CD
or helmfile that the change does not reach, unless an invariant has changed or is checked across applications.
"""

import atexit
import hashlib
import os
import re
import shutil
import tempfile
import time
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple, Protocol

from kubeproof.conformance.run.disk.outputs import make_scratch_folder
from kubeproof.conformance.run.results.machine import explain_exception
from kubeproof.conformance.systems.kubernetes.inputs.remote.transfer import DownloadError

FIXED = re.compile(r"[0-9a-f]{40}|.*sha256:[0-9a-f]{64}")
"""The revisions whose content cannot change."""
UNUSED_S = 30 * 24 * 3600
FOLDER = "downloads"

_temporary_folders: list[Path] = []
"""The downloads that the cache could not take."""


class Source(Protocol):
    """Something remote that has versions. Its methods raise DownloadError, OSError and LimitReached."""

    identity: str

    def resolve(self, wanted: str, kept: str | None, /) -> str:
        """Return the digest or commit for which a revision stands now. The cache has the `kept` one."""

    def download(self, version: str, target: Path, /) -> None:
        """Write the version that was just resolved into an empty folder."""


class Download(NamedTuple):
    """A folder in the cache."""

    folder: Path
    version: str
    has_changed: bool = False
    """Whether its revision has stood for another version in an earlier run."""
    failure: DownloadError | None = None
    """Why the host could not tell whether it is current."""


def locate_downloads() -> Path:
    """Return the folder of all downloads."""
    from kubeproof.conformance.run.disk.cache import locate_cache_folder  # platformdirs is slow to import.

    return Path(os.path.realpath(locate_cache_folder())) / FOLDER


def is_download(path: Path | str) -> bool:
    """Whether a path belongs to a download, and so is no file of the user."""
    if FOLDER not in str(path):
        return False
    return any(map(Path(os.path.abspath(path)).is_relative_to, (locate_downloads(), *_temporary_folders)))


def obtain(source: Source, wanted: str) -> Download:
    """Return a revision from the cache, or else download it. Raises DownloadError and LimitReached."""
    kept = recall(source, wanted)
    if kept and FIXED.fullmatch(wanted):
        return kept
    try:
        return _renew(source, wanted, kept.version if kept else None)
    except DownloadError as error:
        failure = error
    except OSError as error:
        fault = explain_exception(error)
        failure = DownloadError(*fault) if fault else DownloadError(str(error))
    if kept is None:
        raise failure
    return kept._replace(failure=failure)


def _locate_entry(source: Source, version: str) -> Path:
    return locate_downloads() / hashlib.sha256(ascii((source.identity, version)).encode()).hexdigest()[:32]


def _locate_pin(source: Source, wanted: str) -> Path:
    return _locate_entry(source, wanted).with_suffix(".version")


def recall(source: Source, wanted: str) -> Download | None:
    """Return what a revision has stood for when the host was last asked."""
    try:
        version = _locate_pin(source, wanted).read_text("utf-8", errors="replace")
    except OSError:
        return None
    folder = _locate_entry(source, version)
    with suppress(OSError):
        os.utime(folder)
    return Download(folder, version) if _is_intact(folder) else None


def _renew(source: Source, wanted: str, kept: str | None) -> Download:
    version = source.resolve(wanted, kept)
    folder = _locate_entry(source, version)
    if version != kept and not _is_intact(folder):
        try:
            _store(source, version, folder)
        except OSError:
            folder = _make_temporary_folder()
            source.download(version, folder)
    with suppress(OSError):
        os.utime(folder)
        for revision in wanted, version:
            _locate_pin(source, revision).write_text(version, "utf-8")
        _remove_unused()
    return Download(folder, version, has_changed=kept not in (None, version))


def _store(source: Source, version: str, folder: Path) -> None:
    """Download a version into the cache, in place of a damaged copy. A concurrent run may be faster."""
    folder.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=folder.parent) as scratch:
        partial = Path(scratch, "partial")
        partial.mkdir()
        source.download(version, partial)
        seal = Path(scratch, "seal")
        seal.write_bytes(_compute_seal(partial))
        seal.replace(folder.with_suffix(".seal"))
        if folder.exists():
            if _is_intact(folder):
                return
            folder.rename(Path(scratch, "damaged"))
        partial.rename(folder)


def _make_temporary_folder() -> Path:
    scratch = make_scratch_folder()
    atexit.register(scratch.cleanup)
    folder = Path(scratch.name).resolve() / FOLDER
    folder.mkdir()
    _temporary_folders.append(folder)
    return folder


def _is_intact(folder: Path) -> bool:
    try:
        return folder.with_suffix(".seal").read_bytes() == _compute_seal(folder)
    except OSError:
        return False


def _compute_seal(folder: Path | str) -> bytes:
    with os.scandir(folder) as entries:
        listing = {
            entry.name: _compute_seal(entry.path)
            if entry.is_dir(follow_symlinks=False)
            else entry.stat(follow_symlinks=False).st_size
            for entry in entries
        }
    return hashlib.sha256(ascii(sorted(listing.items())).encode()).digest()


def _remove_unused() -> None:
    """Remove old downloads. Each is moved first, so that an interruption leaves no part of one in use."""
    for folder in filter(Path.is_dir, locate_downloads().iterdir()):
        with suppress(OSError):
            if time.time() - folder.stat().st_mtime > UNUSED_S:
                shutil.rmtree(folder.rename(folder.with_suffix(".unused")))
