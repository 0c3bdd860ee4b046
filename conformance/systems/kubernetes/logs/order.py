"""Sorts facts. Many of them wait on disk, so that memory does not grow with the logs."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from io import BytesIO
from operator import attrgetter
from tempfile import TemporaryFile
from typing import IO, Any, Generic, TypeVar

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts import Fact

IN_MEMORY = 16 << 20
"""The bytes of encoded facts that are sorted in memory."""
BATCH = 200
"""Facts that are written and read at a time."""
ARRAY = b"\xdc"
"""Begins an array in MessagePack; its length follows in two bytes."""

AnyFact = TypeVar("AnyFact", bound=Fact)
Key = Callable[[Any], Any]


class Ordered(Generic[AnyFact]):
    """Takes facts in any order, and returns them in that of a field, once; equal ones in the order in which they were added.

    They are returned in lists, since there are many of them. They wait in encoded form: a fact is a dozen Python objects, which
    are much faster to free while the processor still has them in its cache.
    """

    def __init__(self, field: str, in_memory: int = IN_MEMORY) -> None:
        self._key = attrgetter(field)
        self._in_memory, self._size = in_memory, 0
        self._keys: list[Any] = []
        self._encoded: list[bytes] = []
        self._runs: list[_Run] = []
        self._file: IO[bytes] | None = None

    def add(self, facts: Sequence[AnyFact]) -> None:
        """Add some facts."""
        encoded = list(map(_encode, facts))
        self._keys += map(self._key, facts)
        self._encoded += encoded
        self._size += sum(map(len, encoded))
        if self._size >= self._in_memory:
            self._file = self._file or TemporaryFile(prefix="kubeproof-")  # noqa: SIM115 - it is removed with this object
            self._save(self._file)

    def __iter__(self) -> Iterator[list[AnyFact]]:
        with self._file or BytesIO() as file:
            if self._keys:
                self._save(file)
            yield from _merged(self._runs, self._key)

    def _save(self, file: IO[bytes]) -> None:
        order = sorted(range(len(self._keys)), key=self._keys.__getitem__)
        encoded = [self._encoded[index] for index in order]
        self._runs.append(_Run(len(self._runs), self._keys[order[0]], encoded, self._key, file))
        self._keys, self._encoded, self._size = [], [], 0


class _Run:
    """Sorted facts in a file. `facts` are those that are read and not merged yet, and `first` is the key of the first one."""

    def __init__(self, number: int, first: Any, encoded: list[bytes], key: Key, file: IO[bytes]) -> None:
        self.number, self.first, self._key, self._file = number, first, key, file
        self.facts: list[Any] = []
        self._places = []
        for begin in range(0, len(encoded), BATCH):
            batch, place = encoded[begin : begin + BATCH], file.seek(0, 2)
            self._places.append((place, file.write(b"".join([ARRAY, len(batch).to_bytes(2), *batch]))))
        self._places.reverse()

    @property
    def is_read(self) -> bool:
        return not self._places

    @property
    def last(self) -> Any:
        return self._key(self.facts[-1])

    def read(self) -> None:
        """Read the next facts, if there are any."""
        if self._places:
            place, size = self._places.pop()
            self._file.seek(place)
            self.facts += _decode(self._file.read(size))

    def taken(self, end: Any) -> list[Any]:
        """Remove the facts before `end`, or all."""
        count = len(self.facts) if end is None else bisect_left(self.facts, end, key=self._key)
        taken, self.facts = self.facts[:count], self.facts[count:]
        return taken


_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(list[Fact]).decode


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
