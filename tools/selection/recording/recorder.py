"""The table in which a process marks the slots of its dependencies.

It is a file in shared memory, one for each worker of pytest. So the marks of a fork or a child count for the test that is
running, even if that process is older than the test, or is killed.
"""

import builtins
import mmap
import os
from collections.abc import Callable
from functools import lru_cache
from pathlib import Path
from typing import Any

from tools.selection.recording.slots import SLOTS, Use, find_slot

TABLE_VARIABLE = "KUBEPROOF_RECORDING_TABLE"
ROOT_VARIABLE = "KUBEPROOF_RECORDING_ROOT"
CACHE_VARIABLE = "KUBEPROOF_RECORDING_CACHE"
"""The value that XDG_CACHE_HOME had when the run started."""
MARKS = "__marks__"
"""The built-in name under which instrumented functions find the table."""
TURN_BYTES = 8
"""After its slots, the table has the number of the turn, which changes with each test."""


class Work:
    """The dependencies of a result that is computed once and used by several tests, such as that of a memo or a fixture."""

    __slots__ = ("slots", "turn")

    def __init__(self, slots: frozenset[int]) -> None:
        self.slots = slots
        self.turn = -1
        """The last turn in which this process has copied the marks to the shared table."""


class _Notes(dict[int | Work, int]):
    """Takes the place of the shared table while such a result is computed. Other results that it uses are marked as a whole."""

    __eq__ = object.__eq__  # `list.remove` must find this very one.
    involves_other_processes = False


@lru_cache(1 << 14)
def _combine(marks: frozenset[int | Work]) -> Work:
    """A search fills its memos millions of times, but by few different paths."""
    own = frozenset(mark for mark in marks if isinstance(mark, int))
    return _intern(own.union(*(mark.slots for mark in marks if isinstance(mark, Work))))


_intern = lru_cache(1 << 14)(Work)


def create_table(path: Path) -> Path:
    """Write an empty table."""
    path.write_bytes(bytes(SLOTS + TURN_BYTES))
    return path


class Recorder:
    """Marks the dependencies of this process on the checkout at `root`, or on an installed copy of it there."""

    def __init__(self, root: str, table: Path, *, is_copy: bool) -> None:
        self.root = root
        self._importing = Use.IMPORTS_IN_COPY if is_copy else Use.IMPORTS
        self.use_table(table)
        # A fork never returns from the work that its parent was doing, so its notes would be lost.
        os.register_at_fork(after_in_child=lambda: self._push(self._shared))

    def use_table(self, table: Path) -> None:
        """Mark this table from now on, and let new children do the same."""
        with table.open("r+b") as file:
            self._shared = mmap.mmap(file.fileno(), 0)
        self._turn = memoryview(self._shared)[SLOTS:].cast("Q")
        self._tables: list[Any] = []
        self._push(self._shared)
        self.folder = table.parent
        os.environ[TABLE_VARIABLE] = str(table)

    def locate(self, path: str | bytes | os.PathLike[str]) -> str | None:
        """Return a path relative to the checkout, or None if it is outside of it or in its virtual environment."""
        absolute = os.path.abspath(os.fsdecode(path)) + "/"
        if not absolute.startswith(f"{self.root}/") or absolute.startswith(f"{self.root}/.venv/"):
            return None
        return absolute[len(self.root) + 1 : -1] or "."

    def mark(self, use: Use, name: str) -> None:
        """Note a dependency of the shared work that is being done, or else of the test."""
        self._tables[-1][find_slot(use, name)] = 1

    def mark_import(self, name: str) -> None:
        """Note an import of the test. Later users of the shared work that is being done do not repeat it."""
        self._shared[find_slot(self._importing, name)] = 1

    def involve_other_processes(self) -> None:
        """Note that another process may take part in the shared work that is being done."""
        for table in self._tables:
            if isinstance(table, _Notes):
                table.involves_other_processes = True

    def begin_work(self) -> _Notes:
        """Collect the following marks apart, until `end_work`."""
        notes = _Notes()
        self._push(notes)
        return notes

    def end_work(self, notes: _Notes) -> Work:
        """Return the marks since `begin_work`. They count for no test until they are replayed."""
        if (latest := self._tables[-1]) is not notes and isinstance(latest, _Notes):
            notes.update(latest)  # Another thread has begun a work since, which has got the marks of both.
        self._tables.remove(notes)
        builtins.__dict__[MARKS] = self._tables[-1]
        if notes.involves_other_processes:
            # Their marks cannot be told from the others of this test.
            notes.update(dict.fromkeys(self._read(), 1))
        return _combine(frozenset(notes))

    def perform[T](self, function: Callable[..., T], /, *arguments: Any, **keywords: Any) -> tuple[T, Work]:
        """Call a function, and return its result with its dependencies. The caller has these, too."""
        notes = self.begin_work()
        try:
            result = function(*arguments, **keywords)
        finally:
            work = self.end_work(notes)
            self.replay(work)
        return result, work

    def replay(self, work: Work) -> None:
        """Note all dependencies of a result that is used again."""
        table = self._tables[-1]
        if table is not self._shared:
            table[work] = 1
        elif work.turn != self._turn[0]:
            work.turn = self._turn[0]
            for slot in work.slots:
                table[slot] = 1

    def end_turn(self) -> list[int]:
        """Return the marked slots in ascending order, and clear them for the next test."""
        slots = self._read()
        for slot in slots:
            self._shared[slot] = 0
        self._turn[0] += 1
        return slots

    def _read(self) -> list[int]:
        marks = self._shared[:SLOTS]  # In Python 3.11.2, bytes are searched many times faster than an mmap.
        slots = []
        slot = marks.find(1)
        while slot >= 0:
            slots.append(slot)
            slot = marks.find(1, slot + 1)
        return slots

    def _push(self, table: object) -> None:
        self._tables.append(table)
        builtins.__dict__[MARKS] = self._tables[-1]  # Another thread may have added one meanwhile.
