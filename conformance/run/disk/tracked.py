"""Asks git which files it tracks. It lists each repository once, until its index changes."""

import os
from functools import lru_cache
from pathlib import Path


def may_be_tracked(path: Path) -> bool:
    """Return whether git's index has a resolved path or a file below it, or whether git cannot read its repository."""
    root = next((above for above in path.parents if os.path.exists(above / ".git")), None)
    if root is None:
        return False
    try:
        index = _locate_index(root)
        if not index.exists():
            return False
        status = index.stat()
        return path.relative_to(root).as_posix() in _list_tracked(root, (status.st_ino, status.st_mtime_ns, status.st_size))
    except OSError:
        return True


@lru_cache
def _locate_index(root: Path) -> Path:
    return root / _ask_git(root, "rev-parse", "--git-path", "index").removesuffix("\n")


@lru_cache(maxsize=8)
def _list_tracked(root: Path, _index_version: tuple[int, ...]) -> set[str]:
    """Return the files of the index, and their folders."""
    paths: set[str] = set()
    for file in _ask_git(root, "ls-files", "-z").split("\0"):
        path = file
        while path and path not in paths:
            paths.add(path)
            path = path.rpartition("/")[0]
    return paths


def _ask_git(root: Path, *arguments: str) -> str:
    """Return the output of git. Raises OSError."""
    import subprocess  # Every command imports this module, and few get here.

    command = ["git", "-C", str(root), "-c", "core.fsmonitor=", *arguments]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    if done.returncode:
        raise OSError(os.fsdecode(done.stderr))
    return os.fsdecode(done.stdout)
