"""Notes the functions that this process executes, and the files, folders and programs that it uses.

Python reports the first start of each function (sys.monitoring), and later calls cost nothing. Its audit events report the rest
(docs.python.org/3/library/audit_events.html).

Watching must start before the code that matters is imported, so this module imports only the standard library.
"""

import fcntl
import os
import re
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from enum import StrEnum, auto
from functools import partial
from hashlib import sha256
from importlib.machinery import FileFinder, SourceFileLoader
from pathlib import Path
from types import CodeType, FrameType
from typing import IO, Any

PACKAGE = Path(__file__).parents[2]
END = "\0"
"""It ends each entry of a log, since no path contains it."""
PASSES = "passes "
"""It starts the entry of a check that has passed. All other entries are dependencies."""
_BYPRODUCT = re.compile(r"(^|/)(__pycache__|\.(git|venv|ns|hypothesis|\w+_cache)|\.[^/]*\.sw.|\.?#[^/]*|[^/]*~)(/|$)")
"""What Python, tools and editors write beside the sources."""
_PROGRAM_EVENTS = "subprocess.Popen", "os.exec", "os.posix_spawn", "os.spawn", "os.system"
_UNASSIGNED_TOOLS = 3, 4


class Use(StrEnum):
    """How a process depends on a path. One in the package is relative to it."""

    IMPORTS = auto()
    """A module: all of it except comments and the bodies of its functions."""
    EXECUTES = auto()
    """The body of a function or a method, such as `impl/raft/log.py::Log.append`."""
    OPENS = auto()
    """Each byte of a file."""
    LISTS = auto()
    """The names in a folder, or the absence of a file. `::` and the result of `describe_entries` follow the path."""
    RUNS = auto()
    """Another program. It may read anything, so no pass that depends on it is kept."""


class Watcher:
    """The dependencies of this process on the package in `root`, and on other files. A fork inherits them."""

    def __init__(self, root: Path = PACKAGE) -> None:
        self.root = root
        self.noted: dict[str, None] = {}
        """Each dependency as its `Use`, a space and its path, in the order of their first occurrence."""
        self._roots = {f"{root}/", f"{root.resolve()}/"}
        self.log: IO[bytes] | None = None
        self._is_paused = False
        # Python and its packages are among the surroundings. The others have the state of the machine, or a check's own files.
        elsewhere = (
            os.path.dirname(os.__file__),
            *list_package_folders(),
            os.environ.get("TMPDIR") or "/tmp",
            "/tmp",
            "/proc",
            "/sys",
            "/dev",
        )
        self._ignored = tuple(f"{place}/" for folder in elsewhere for place in (folder, os.path.realpath(folder)))

    def start(self) -> None:
        """Watch this process from now on. Python cannot undo that."""
        tool = next(tool for tool in _UNASSIGNED_TOOLS if sys.monitoring.get_tool(tool) is None)
        sys.monitoring.use_tool_id(tool, "kubeproof")
        sys.monitoring.register_callback(tool, sys.monitoring.events.PY_START, self._note_start)
        sys.monitoring.set_events(tool, sys.monitoring.events.PY_START)
        handlers: dict[str, Callable[[tuple[Any, ...]], None]]
        handlers = {"open": self._note_open, "os.listdir": self._note_listing, "os.scandir": self._note_listing}
        handlers |= {event: partial(self.note_program, event) for event in _PROGRAM_EVENTS}

        def listen(event: str, arguments: tuple[Any, ...]) -> None:
            if event in handlers and not self._is_paused:
                handlers[event](arguments)

        sys.addaudithook(listen)

    def write_to(self, log: IO[bytes]) -> None:
        """Append all dependencies to a file: those until now, and each later one of this process or of its forks."""
        fcntl.fcntl(log, fcntl.F_SETFL, os.O_APPEND)
        self.log = log
        self._write(END.join(self.noted))

    @contextmanager
    def pause(self) -> Iterator[None]:
        """Note no files during a block. No check may use what that block has read."""
        self._is_paused = True
        try:
            yield
        finally:
            self._is_paused = False

    def note(self, use: str, path: str, detail: str = "") -> None:
        """Add a dependency on a path that `locate` has returned."""
        dependency = name_dependency(use, path, detail)
        if dependency not in self.noted:
            self.noted[dependency] = None
            self._write(dependency)

    def note_pass(self, name: str, value: str) -> None:
        """Write to the log that a check has passed. Its `value` is one line of text."""
        self._write(f"{PASSES}{name}\n{value}")

    def note_folder(self, folder: Path, *, with_contents: bool) -> None:
        """Add the listings of a folder and of all below it, for a use that cannot be watched."""
        for parent, inner, names in os.walk(folder):
            inner[:] = [name for name in inner if not _BYPRODUCT.search(name)]
            self.note_path(parent)
            for name in names if with_contents else ():
                self.note_path(os.path.join(parent, name))

    def note_path(self, place: str | Path) -> None:
        """Add the content of a file, the names in a folder, or the absence of both."""
        path = self.locate(place)
        if path is None:
            return
        if os.path.isfile(place):
            self.note(Use.OPENS, path)
        else:
            self.note(Use.LISTS, path, describe_entries(place))

    def note_program(self, event: str, arguments: tuple[Any, ...]) -> None:
        """Add a program, from the audit event that starts it."""
        self.note(Use.RUNS, str(arguments[0]), event)

    def locate(self, place: str | bytes | os.PathLike[str]) -> str | None:
        """Return the path under which a file is noted, or None if no pass depends on it."""
        absolute = os.fsdecode(place)
        with suppress(FileNotFoundError):  # The working directory was deleted.
            absolute = os.path.abspath(absolute)
        for root in self._roots:
            if f"{absolute}/".startswith(root):
                relative = absolute[len(root) :] or "."
                return None if _BYPRODUCT.search(relative) else relative
        return None if f"{absolute}/".startswith(self._ignored) else absolute

    def ignore(self, folder: Path) -> None:
        """Note nothing in a folder outside the package."""
        self._ignored += (f"{folder}/",)

    def _write(self, entry: str) -> None:
        if self.log is not None:
            os.write(self.log.fileno(), os.fsencode(entry + END))

    def _note_start(self, code: CodeType, _offset: int) -> object:
        is_generated = code.co_filename.startswith("<")  # as by dataclasses
        if not is_generated and (path := self.locate(code.co_filename)):
            if code.co_name == "<module>":
                self.note(Use.IMPORTS, path)
            # An inner function is a part of the outer one's body.
            self.note(Use.EXECUTES, path, code.co_qualname.partition(".<locals>")[0])
        return sys.monitoring.DISABLE

    def _note_open(self, arguments: tuple[Any, ...]) -> None:
        file, _, flags = arguments
        if not isinstance(file, int) and flags & os.O_ACCMODE != os.O_WRONLY and not _is_importing(sys._getframe(1).f_back):
            self.note_path(file)

    def _note_listing(self, arguments: tuple[Any, ...]) -> None:
        [folder] = arguments
        caller = sys._getframe(1).f_back
        is_own = caller is not None and caller.f_code is describe_entries.__code__
        if not isinstance(folder, int) and not is_own and not _is_importing(caller):
            self.note_path(folder or ".")


watcher: Watcher | None = None
"""That of this process, if it has been watched since it started to import the package."""


def watch_from_start(chosen: Watcher) -> None:
    """Watch a process that has imported only the modules above its entry point, and has read no data of the package."""
    global watcher
    watcher = chosen
    for name, module in [*sys.modules.items()]:
        if name.partition(".")[0] == "kubeproof" and module.__file__:
            watcher.note_path(module.__file__)
    watcher.start()


def name_dependency(use: str, path: str, detail: str = "") -> str:
    """Return a dependency as logs and records have it."""
    return f"{use} {path}::{detail}"


def split_dependency(dependency: str) -> tuple[str, str, str]:
    """Return the arguments of `name_dependency`."""
    use, _, rest = dependency.partition(" ")
    path, _, detail = rest.rpartition("::")
    return use, path, detail


def describe_entries(folder: str | Path) -> str:
    """Return a digest of the names in a folder, or else the reason why it has none."""
    try:
        names = sorted(name for name in map(os.fsdecode, os.listdir(folder)) if not _BYPRODUCT.search(name))
    except OSError as error:
        return type(error).__name__
    return sha256(repr(names).encode()).hexdigest()[:32]


def list_package_folders() -> list[str]:
    """Return the folders on `sys.path` that have installed packages."""
    return [folder for folder in map(os.path.abspath, sys.path) if any(Path(folder).glob("*.dist-info"))]


def _is_importing(frame: FrameType | None) -> bool:
    """Return whether Python itself finds or reads a module. Another loader may look at all of its source."""
    if frame is None or frame.f_back is None:
        return False
    if frame.f_code is FileFinder._fill_cache.__code__:  # type: ignore[attr-defined]
        return True
    return frame.f_back.f_code is SourceFileLoader.get_code.__code__ and type(frame.f_locals["self"]) is SourceFileLoader
