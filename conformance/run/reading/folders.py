"""Lists the files of a folder, be it on disk, an archive, or a folder within an archive.

The formats whose input is a folder use these functions instead of those of `Path`, and so take archives, too. An archive is
known as one once `read_chunks` has raised SeveralFiles for it.
"""

import os
import re
from collections import deque
from fnmatch import fnmatchcase
from pathlib import Path

from kubeproof.conformance.run.disk.outputs import is_by_product
from kubeproof.conformance.run.reading.archives import get_archive

_OF_TOOLS = re.compile(r"\.(git|hg|svn|jj|venv|tox|nox|terraform|hypothesis|\w*cache|Trash.*|\..+)|lost\+found")
"""The subfolders that belong to a tool or to the file system. In a volume of a pod, `..data` repeats the files beside it."""


def is_folder(path: Path) -> bool:
    """Return whether a path is a folder, an open archive, or a folder in one."""
    if archive := get_archive(path):
        return path in archive.names
    return os.path.isdir(path)


def list_files(folder: Path) -> list[Path]:
    """Return the regular files of a folder and of its subfolders, sorted, without what kubeproof or a tool has left there.

    A subfolder that cannot be listed stands for its files, so that the reader reports it.
    """
    if archive := get_archive(folder):
        members = (Path(path) for path in archive.files if path.is_relative_to(folder))
        return sorted(path for path in members if not any(map(_OF_TOOLS.fullmatch, path.relative_to(folder).parts[:-1])))
    paths = []
    visited = {*folder.resolve().parents}  # A link that leads upwards would add whatever is beside the folder.
    waiting = deque([folder])
    while waiting:
        parent = waiting.popleft()
        if (real := parent.resolve()) in visited or real.parts[1:2] in (("proc",), ("sys",)):  # A read there may never end.
            continue
        visited.add(real)
        if not os.access(parent, os.R_OK | os.X_OK):
            paths.append(parent)
            continue
        for path in sorted(parent.glob("*")):
            if os.path.isfile(path) and not is_by_product(path):
                paths.append(path)
            elif os.path.isdir(path) and not _OF_TOOLS.fullmatch(path.name) and not is_by_product(path):
                # Links come last, so that a folder keeps its own name.
                (waiting.append if path.is_symlink() else waiting.appendleft)(path)
    return sorted(paths)


def find_paths(folder: Path, pattern: str) -> list[Path]:
    """Return the files and folders that match a pattern such as `client-*/watch.json`, sorted."""
    archive = get_archive(folder)
    if archive is None:
        return sorted(folder.glob(pattern))
    found = [folder]
    for part in pattern.split("/"):
        found = [parent / name for parent in found for name in archive.names.get(parent, ()) if fnmatchcase(name, part)]
    return sorted(found)


def measure_file(path: Path) -> int:
    """Return the size of a regular file in bytes."""
    if archive := get_archive(path.parent):
        return archive.files[path].size
    return path.stat().st_size


def find_root(folder: Path) -> Path:
    """Return the folder that was packed into an archive: the innermost one that has all members. Others are their own root."""
    while archive := get_archive(folder):
        # macOS adds the extended attributes of each file under these names.
        paths = [path for path in find_paths(folder, "*") if not path.name.startswith(("__MACOSX", "._", ".DS_Store"))]
        if len(paths) != 1 or not is_folder(paths[0]):
            break
        if paths[0] in archive.files and archive.damage:
            break  # The root must not hide the damage of an outer archive.
        folder = paths[0]
    return folder
