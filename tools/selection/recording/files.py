"""Notes the files and folders of the checkout that a process opens, lists, or hands over to another program."""

import os
import re
import sys
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from types import FrameType
from typing import Any

from tools.selection.recording.recorder import TABLE_VARIABLE, Recorder
from tools.selection.recording.slots import Use

IMPORTING = frozenset({"read_code", "_fill_cache"})
"""Reading a module to import it, or listing its folder to find it, is no dependency on the whole of either."""
NAMING_CACHES = frozenset({"hash_program", "has_program_changed", "find_dependencies", "compute_cache_key"})
"""These read most of kubeproof only to name its caches, so each search would seem to depend on every file."""
COPYING = frozenset({"copy_into_package"})
"""The copy records for itself what it uses (../copies.py)."""
EXEMPT = IMPORTING | NAMING_CACHES | COPYING
BYTECODE = re.compile(r"__pycache__/([^./]+)\.[^/]*\.pyc$")
"""Of Python or of pytest. It stands for its source."""


def watch_files(recorder: Recorder) -> None:
    """Listen to Python's audit events (docs.python.org/3/library/audit_events.html)."""
    watcher = _Watcher(recorder)
    handlers: dict[str, Callable[..., None]] = {
        "open": watcher.note_open,
        "os.listdir": watcher.note_listing,
        "os.scandir": watcher.note_listing,
        "os.symlink": watcher.note_link,
        "os.link": watcher.note_link,
        "subprocess.Popen": watcher.note_program,
        "os.exec": lambda program, arguments, variables: watcher.note_program(program, arguments, None, variables),
        "import": lambda module, *_: recorder.mark_import(module.partition(".")[0]),
        "os.fork": recorder.involve_other_processes,
        # The fork server and the servers of fixtures are asked through sockets.
        "socket.connect": lambda *_: recorder.involve_other_processes(),
    }

    def listen(event: str, arguments: tuple[Any, ...]) -> None:
        if event in handlers:
            with suppress(FileNotFoundError):  # A test has deleted the working directory.
                handlers[event](*arguments)

    def getmtime(filename: Any) -> float:
        """Jinja opens a template only once. For each later use, it asks whether the file has changed."""
        listen("open", (filename,))
        return get_time_plainly(filename)

    sys.addaudithook(listen)
    get_time_plainly = os.path.getmtime
    os.path.getmtime = getmtime


class _Watcher:
    def __init__(self, recorder: Recorder) -> None:
        self._recorder = recorder

    def note_open(self, file: Any, *_: object) -> None:
        if path := self._locate(file):
            self._recorder.mark(Use.OPENS, BYTECODE.sub(r"\1.py", path))

    def note_listing(self, folder: Any) -> None:
        if path := self._locate("." if folder is None else folder):
            self._recorder.mark(Use.LISTS, path)

    def note_link(self, target: Any, *_: object) -> None:
        """What is opened through a link has a path outside the checkout."""
        if os.path.isabs(target):
            self._hand_over(target)

    def note_program(self, program: Any, arguments: Any, folder: Any, variables: Mapping[Any, Any] | None) -> None:
        self._recorder.involve_other_processes()
        if isinstance(arguments, str | bytes | os.PathLike):
            arguments = [arguments]
        words = [os.fsdecode(word) for word in arguments]
        if os.path.dirname(os.fsdecode(program)) == os.path.dirname(sys.executable):
            if TABLE_VARIABLE not in (os.environ if variables is None else variables):
                self._hand_over(self._recorder.root)  # This Python can import all of kubeproof, and records nothing.
            if _records_itself(words):
                return
        if folder is not None:
            self._hand_over(folder)
        for word in words:
            for path in re.findall(rf"{re.escape(self._recorder.root)}[^\s'\":,;]*", word):
                self._hand_over(path)
            if os.path.exists(path := os.path.join(os.fsdecode(folder or ""), word)):
                self._hand_over(path)

    def _hand_over(self, place: Any) -> None:
        if path := self._recorder.locate(place):
            self._recorder.mark(Use.HANDS_OVER, path)

    def _locate(self, place: Any) -> str | None:
        if isinstance(place, int):
            return None
        path = self._recorder.locate(place)
        return None if path is None or _is_exempt(sys._getframe()) else path


def _records_itself(words: Sequence[str]) -> bool:
    """Return whether a program of the virtual environment is a Python that imports `site`, unlike ruff or `python -S`."""
    return os.path.basename(words[0]).startswith(("python", "kubeproof", "pytest")) and "-S" not in words


def _is_exempt(frame: FrameType | None) -> bool:
    while frame is not None:
        if frame.f_code.co_name in EXEMPT:
            return True
        frame = frame.f_back
    return False
