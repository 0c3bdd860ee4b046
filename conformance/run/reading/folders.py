"""Lists the files of a folder, be it on disk, an archive, or a folder within an archive.

The formats whose input is a folder use these functions instead of those of `Path`, and so take archives, too. An archive is
known as one once `read_chunks` has raised SeveralFiles for it.
"""

import os
from fnmatch import fnmatchcase
from pathlib import Path

from kubeproof.conformance.run.disk.outputs import is_by_product
from kubeproof.conformance.run.reading.archives import get_archive


def is_folder(path: Path) -> bool:
    """Return whether a path is a folder, an open archive, or a folder in one."""
    if archive := get_archive(path):
        return path in archive.names
    return os.path.isdir(path)


def list_files(folder: Path) -> list[Path]:
    """Return the regular files of a folder and of all its subfolders, sorted, without those that kubeproof has left there."""
    if archive := get_archive(folder):
        return sorted(Path(path) for path in archive.files if path.is_relative_to(folder))
    paths = []
    for parent, inner, names in os.walk(folder):
        inner[:] = [name for name in inner if not is_by_product(Path(parent, name))]
        paths += [Path(parent, name) for name in names]
    return sorted(path for path in paths if os.path.isfile(path) and not is_by_product(path))


def list_visible_files(folder: Path) -> list[Path]:
    """Return the files of `list_files` that are in no hidden subfolder."""
    return [path for path in list_files(folder) if not any(name.startswith(".") for name in path.relative_to(folder).parts[:-1])]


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
