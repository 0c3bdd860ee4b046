"""Watches a process of the tests, which may start other programs. Each Python below pytest writes to the log of its batch."""

import importlib
import os
import re
import sys
from pathlib import Path
from types import FrameType, ModuleType
from typing import IO, Any

from kubeproof.conformance.reuse.watching import Use, Watcher

ROOT_VARIABLE = "KUBEPROOF_WATCHED_ROOT"
LOG_VARIABLE = "KUBEPROOF_WATCHED_LOG"
"""A process that gets or sets it writes to that file."""
EXEMPT = frozenset(
    {
        ("kubeproof.conformance.run.disk.unfinished", "hash_program"),  # These two read all files only to name a cache.
        ("kubeproof.conformance.run.disk.unfinished", "has_program_changed"),
        ("_pytest.pathlib", "scandir"),  # pytest lists each folder above the file that it is given.
        ("tests.loaded_modules", "list_modules"),
        ("tools.selection.copies", "copy_into_package"),  # The copy notes for itself what it uses.
        ("tools.tiers.table", "read_table"),  # All tiers outside `slow` run anyway.
    }
)
"""The functions, each with its module, whose files are no dependencies."""


class WatcherOfTests(Watcher):
    """It takes another program to depend on the files and folders that it is given."""

    def start(self) -> None:
        super().start()
        import_plainly = importlib.import_module

        def import_module(name: str, package: str | None = None) -> ModuleType:
            """No name in the source leads to the constants of a module that is loaded by a computed one."""
            module = import_plainly(name, package)
            if (file := getattr(module, "__file__", None)) and (path := self.locate(file)):
                self.note(Use.IMPORTS, path)
            return module

        def listen(event: str, arguments: tuple[Any, ...]) -> None:
            if event == "os.putenv" and os.fsdecode(arguments[0]) == LOG_VARIABLE:
                self.join(os.fsdecode(arguments[1]))
            elif event in ("os.symlink", "os.link") and os.path.isabs(arguments[0]):
                self._hand_over(arguments[0])  # What is opened through the link has a path outside the checkout.

        importlib.import_module = import_module
        sys.addaudithook(listen)

    def join(self, path: str) -> None:
        """Write to the log of a batch."""
        if self.log is None or self.log.name != path:
            self.write_to(open(path, "ab", buffering=0))  # noqa: SIM115

    def write_to(self, log: IO[bytes]) -> None:
        if self.log is None:  # The imports until now were made for all tests, and reach.py covers them.
            for dependency in [*self.noted]:
                if dependency.startswith(Use.IMPORTS):
                    del self.noted[dependency]
        super().write_to(log)

    def note_path(self, place: str | Path) -> None:
        if not _is_exempt(sys._getframe()):
            super().note_path(place)

    def note_program(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event not in ("subprocess.Popen", "os.exec"):
            return  # subprocess calls posix_spawn, and kubeproof uses none of the others.
        program, given, *folders, variables = arguments
        words = [*map(os.fsdecode, [given] if isinstance(given, str | bytes | os.PathLike) else given)]
        if os.path.dirname(os.fsdecode(program)) == os.path.dirname(sys.executable):
            if LOG_VARIABLE not in (os.environ if variables is None else variables) and self.log:
                self._hand_over(self.root)  # This Python can import all of kubeproof, and notes nothing.
            if _watches_itself(words):
                return
        folder = os.fsdecode(next(filter(None, folders), ""))
        if folder:
            self._hand_over(folder)
        for word in filter(None, words):
            for path in (*re.findall(rf"{re.escape(str(self.root))}[^\s'\":,;]*", word), os.path.join(folder, word)):
                self._hand_over(path)

    def _hand_over(self, place: str | bytes | os.PathLike[str]) -> None:
        path = self.locate(place)
        if path and not os.path.isabs(path) and os.path.exists(place):
            self.note_path(self.root / path)
            self.note_folder(self.root / path, with_contents=True)


def _watches_itself(words: list[str]) -> bool:
    """Return whether a program of the virtual environment is a Python that imports `site`, unlike ruff or `python -S`."""
    return os.path.basename(words[0]).startswith(("python", "kubeproof", "pytest")) and "-S" not in words


def _is_exempt(frame: FrameType | None) -> bool:
    while frame is not None and (frame.f_globals.get("__name__"), frame.f_code.co_name) not in EXEMPT:
        frame = frame.f_back
    return frame is not None
