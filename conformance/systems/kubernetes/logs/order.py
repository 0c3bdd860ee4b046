"""Sorts facts. Many of them wait on disk, so that memory does not grow with the logs."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from contextlib import nullcontext
from functools import partial
from io import SEEK_END
from operator import attrgetter
from tempfile import TemporaryFile
from typing import IO, Any, Generic, TypeVar

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts import Fact

RUN_BYTES = 16 << 20
"""Facts of this size are sorted in memory and written together."""
FACT_BYTES = 800
"""The size of the Python objects of a fact, without its bodies."""
BATCH = 200
"""Facts that are written and read at a time."""

AnyFact = TypeVar("AnyFact", bound=Fact)
Key = Callable[[Any], Any]
Loader = Callable[[], list[Any]]
"""Returns a batch."""


class Ordered(Generic[AnyFact]):
    """Takes facts in any order, and returns them in that of a field, once; equal ones in the order in which they were added.

    They are returned in lists, since there are many of them. The first ones, of `in_memory` bytes, are never written.
    """

    def __init__(self, field: str, in_memory: int = RUN_BYTES) -> None:
        self._key = attrgetter(field)
        self._capacity, self._run_bytes = in_memory, min(in_memory, RUN_BYTES)
        self._facts: list[AnyFact] = []
        self._runs: list[_Run] = []
        self._file: IO[bytes] | None = None

    def add(self, facts: Sequence[AnyFact]) -> None:
        """Add some facts."""
        self._facts += facts
        self._capacity -= FACT_BYTES * len(facts)
        self._capacity -= sum([len(getattr(fact, "content", b"")) + len(getattr(fact, "sent", b"")) for fact in facts])
        if self._capacity <= 0:
            self._end_run()

    def __iter__(self) -> Iterator[list[AnyFact]]:
        if self._facts:
            self._end_run()
        with self._file or nullcontext():
            yield from _merged(self._runs, self._key)

    def _end_run(self) -> None:
        facts = sorted(self._facts, key=self._key)
        batches = [facts[begin : begin + BATCH] for begin in range(0, len(facts), BATCH)]
        loaders = [self._write(batch) if self._runs else batch.copy for batch in batches]
        self._runs.append(_Run(len(self._runs), self._key(facts[0]), self._key, loaders))
        self._facts, self._capacity = [], self._run_bytes

    def _write(self, batch: list[AnyFact]) -> Loader:
        self._file = self._file or TemporaryFile(prefix="kubeproof-")  # noqa: SIM115 - it is removed with this object
        offset = self._file.seek(0, SEEK_END)
        return partial(_read, self._file, offset, self._file.write(_encode(batch)))


class _Run:
    """Sorted facts. `facts` are those that are read and not merged yet, and `first` is the key of the first one."""

    def __init__(self, number: int, first: Any, key: Key, loaders: list[Loader]) -> None:
        self.number, self.first, self._key = number, first, key
        self.facts: list[Any] = []
        self._loaders = loaders[::-1]

    @property
    def is_read(self) -> bool:
        return not self._loaders

    @property
    def last(self) -> Any:
        return self._key(self.facts[-1])

    def read(self) -> None:
        """Read the next facts, if there are any."""
        if self._loaders:
            self.facts += self._loaders.pop()()

    def taken(self, end: Any) -> list[Any]:
        """Remove the facts before `end`, or all."""
        count = len(self.facts) if end is None else bisect_left(self.facts, end, key=self._key)
        taken, self.facts = self.facts[:count], self.facts[count:]
        return taken


_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(list[Fact]).decode


def _read(file: IO[bytes], offset: int, size: int) -> list[Fact]:
    file.seek(offset)
    return _decode(file.read(size))


def _merged(runs: list[_Run], key: Key) -> Iterator[list[Any]]:
    """Merge sorted runs. Each time, those facts are sorted that no unread fact can precede.

    Logs are almost in order, so that few runs overlap: the others are not read yet.
    """
    waiting = sorted(runs, key=lambda run: run.first, reverse=True)
    begun: list[_Run] = []
    while begun or waiting:
        while waiting and (not begun or waiting[-1].first <= min([key(run.facts[0]) for run in begun])):
            begun.append(waiting.pop())
            begun[-1].read()
        ends = [run.last for run in begun if not run.is_read] + [run.first for run in waiting[-1:]]
        end = min(ends, default=None)
        begun.sort(key=lambda run: run.number)
        ready = [fact for run in begun for fact in run.taken(end)]
        ready.sort(key=key)
        yield ready
        for run in begun:
            if not run.facts or run.last == end:
                run.read()
        begun = [run for run in begun if run.facts]
