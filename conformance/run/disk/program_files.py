"""Tells whether a user's program has changed between two runs, so that no saved work of an older version is reused.

A program in any language may import or read any file. So the sizes and times of all files around it are compared: those below
the working directory, and below the folders that its command and its search paths name. Logs and caches do not count.
"""

import os
import re
import shutil
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from kubeproof.conformance.run.disk.outputs import is_output, walk_input_folders

Stamps = dict[str, str]
"""The size and the times of each file, by its path."""

SEARCH_PATHS = ("PYTHONPATH", "CLASSPATH", "NODE_PATH", "RUBYLIB", "LD_LIBRARY_PATH")
_SYSTEM = ("/dev", "/proc", "/run", "/sys")
_CACHE = re.compile(r"__pycache__|\.git|\.idea|\.(\w+_)?cache")
_LOG = re.compile(r".*\.(log(\.\d+)?|sw[op])|(.*[._-])?logs?([._-].*)?\.txt|nohup\.out")
_OWN_OUTPUT = "output"
_WRITTEN = "written"


def stamp_program(commands: Iterable[Sequence[str]], paths: Iterable[str] = ()) -> Stamps:
    """Return the stamps of the files on which some commands may depend. `paths` are further words that may name files."""
    words = [*paths, *(os.environ.get(name, "") for name in SEARCH_PATHS)]
    folders = [os.curdir]
    files = []
    for program, *arguments in filter(None, commands):
        words += arguments
        if found := shutil.which(program):
            files.append(os.path.abspath(found))
            folders += _list_program_folders(Path(found))
    for word in words:
        for part in {word, *re.split(r"""[\s=:;,"']""", word)}:  # as in --config=FILE, a class path, or `sh -c`
            if os.path.isdir(part) and os.path.realpath(part) != os.sep:  # `--base-path=/` is the path of a URL.
                folders.append(part)
            elif os.path.isfile(part):
                folders.append(os.path.dirname(os.path.realpath(part)))
    streams = set()
    for descriptor in (1, 2):
        with suppress(OSError):
            status = os.fstat(descriptor)
            streams.add((status.st_dev, status.st_ino))
    stamps = {}
    for file in (*files, *_list_files(folders)):
        with suppress(OSError):
            status = os.stat(file)
            stamp = f"{status.st_size} {status.st_mtime_ns} {status.st_ctime_ns}"
            name = file.encode(errors="replace").decode()  # JSON cannot hold a lone surrogate.
            stamps[name] = _OWN_OUTPUT if (status.st_dev, status.st_ino) in streams else stamp
    return stamps


def mark_written(before: Stamps, after: Stamps) -> Stamps:
    """Return the stamps from before the program ran, with a mark on the files that have changed while it did."""
    return before | dict.fromkeys(_list_differences(before, after), _WRITTEN)


def find_change(earlier: Stamps, now: Stamps) -> str | None:
    """Return a file that was edited, added or removed, if any.

    A file that has changed during one run may have been edited. Only one with a mark in both counts as the program's own
    output, whatever the numbers in its name are.
    """
    written = _name_written(earlier) & _name_written(now)
    for file in _list_differences(earlier, now):
        if _drop_numbers(file) not in written and not is_output(Path(file)):
            return file
    return None


def _list_differences(one: Stamps, other: Stamps) -> list[str]:
    files = {file for file, _ in one.items() ^ other.items()}
    return sorted(file for file in files if _OWN_OUTPUT not in (one.get(file), other.get(file)))


def _name_written(stamps: Stamps) -> set[str]:
    return {_drop_numbers(file) for file, stamp in stamps.items() if stamp == _WRITTEN}


def _drop_numbers(file: str) -> str:
    return re.sub(r"\d+", "0", file)


def _list_program_folders(program: Path) -> Iterator[str]:
    """Yield the folder of a script, and the virtual environment of a program. A binary does not depend on its neighbours."""
    with suppress(OSError), program.open("rb") as file:
        if file.read(2) == b"#!":
            yield str(program.resolve().parent)
    if os.path.isfile(program.parent.parent / "pyvenv.cfg"):
        yield str(program.parent.parent)


def _list_files(folders: Iterable[str]) -> Iterator[str]:
    """Yield each file below the folders once, also those behind symbolic links."""
    waiting = [*folders]
    seen = set(_SYSTEM)
    while waiting:
        for folder, inner, names in walk_input_folders(os.path.realpath(waiting.pop())):
            if folder in seen:
                inner.clear()
                continue
            seen.add(folder)
            inner[:] = [name for name in inner if not _CACHE.fullmatch(name)]
            waiting += filter(os.path.islink, (os.path.join(folder, name) for name in inner))
            yield from (os.path.join(folder, name) for name in names if not _LOG.fullmatch(name))
