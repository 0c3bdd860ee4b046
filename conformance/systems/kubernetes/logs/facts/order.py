"""An external merge sort for facts, so that memory does not grow with the size of the logs.

The checker needs the facts of all files in the order of their resourceVersions or end times. `ExternalSorter` collects facts,
sorts each run of RUN_BYTES, writes it in small batches to a temporary file (`Spill`), and at the end merges the batches.
Worker processes write to a shared Spill, and send their parent only the positions of their batches.
"""

import fcntl
import os
import weakref
from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from heapq import heappop, heappush
from math import inf
from operator import attrgetter, itemgetter
from tempfile import TemporaryFile
from typing import Any, NamedTuple

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Exchange, Fact, Sighting

RUN_BYTES = 16 << 20
"""This many bytes of facts are sorted in memory and written together."""
FACT_BYTES = 800
"""The size of the Python objects of a fact, without its bodies."""
FACTS_PER_BATCH = 200
"""This many facts are written and read at a time."""

Key = Callable[[Any], Any]


class Extent(NamedTuple):
    """Where a batch is in a Spill. `first` is the key of its first fact."""

    first: Any
    offset: int
    size: int
    facts: int


class Spill:
    """A temporary file with batches of facts. Processes that are forked later may write to it, too."""

    def __init__(self) -> None:
        self._file = TemporaryFile(prefix="kubeproof-")  # noqa: SIM115 - it is removed with this object
        weakref.finalize(self, self._file.close)

    def write(self, batch: list[Any], key: Key) -> Extent:
        """Append a batch. This clears the repeated contents in the given facts; `read` restores them."""
        first = key(batch[0])
        data = _encode((batch, _omit_repeated(batch)))
        fcntl.lockf(self._file, fcntl.LOCK_EX)
        try:
            offset = self._file.seek(0, os.SEEK_END)
            self._file.write(data)
            self._file.flush()
        finally:
            fcntl.lockf(self._file, fcntl.LOCK_UN)
        return Extent(first, offset, len(data), len(batch))

    def read(self, extent: Extent) -> list[Any]:
        """Read a batch."""
        batch, repeats = _decode(os.pread(self._file.fileno(), extent.size, extent.offset))
        for index in repeats:
            batch[index].content = batch[index - 1].content
        return batch


_encode = msgspec.msgpack.Encoder().encode
_decode: Callable[[bytes], tuple[list[Any], list[int]]] = msgspec.msgpack.Decoder(tuple[list[Fact | Exchange], list[int]]).decode


def _omit_repeated(batch: list[Fact]) -> list[int]:
    """Remove the content of each sighting that has that of the fact before it, as most reads do. Return their indexes."""
    repeats = []
    previous = None
    for index, fact in enumerate(batch):
        if type(fact) is not Sighting:
            previous = None
        elif fact.content == previous:
            fact.content = b""
            repeats.append(index)
        else:
            previous = fact.content
    return repeats


class _Batch(NamedTuple):
    """Sorted facts. Of two with the same key, the one in the batch with the lower `number` was added first."""

    first: Any
    number: int
    facts: int
    load: Callable[[], list[Any]]


class ExternalSorter[AnyFact: Fact | Exchange]:
    """A stable sorter: it takes facts in any order, and can be iterated once in the order of their `field`.

    For speed, iteration yields lists of facts. The first `in_memory` bytes of facts are never written to disk.
    """

    def __init__(self, field: str, in_memory: float = RUN_BYTES) -> None:
        self._key = attrgetter(field)
        self._capacity = in_memory
        self._run_bytes = min(in_memory, RUN_BYTES)
        self._facts: list[AnyFact] = []
        self._batches: list[_Batch] = []
        self._spill: Spill | None = None

    def add(self, facts: Sequence[AnyFact]) -> None:
        """Add some facts."""
        self._facts += facts
        if self._capacity == inf:
            return
        self._capacity -= FACT_BYTES * len(facts)
        self._capacity -= sum([len(getattr(fact, "content", b"")) + len(getattr(fact, "sent", b"")) for fact in facts])
        if self._capacity <= 0:
            self._end_run()

    def count_facts(self) -> int:
        """Return how many facts an iteration would yield."""
        return len(self._facts) + sum(batch.facts for batch in self._batches)

    def hand_over(self, spill: Spill) -> list[Extent]:
        """Write the facts, all of which must be in memory, for another process to `adopt`."""
        return [spill.write(batch, self._key) for batch in self._take_batches()]

    def adopt(self, extents: Iterable[Extent], read: Callable[[Extent], list[AnyFact]]) -> None:
        """Add the facts that another process has handed over."""
        if self._facts:
            self._end_run()
        for extent in extents:
            self._add_batch(extent.first, extent.facts, partial(read, extent))

    def __iter__(self) -> Iterator[list[AnyFact]]:
        if self._facts:
            self._end_run()
        batches = self._batches
        self._batches = []
        return _merge(batches, self._key)

    def peek(self) -> Iterator[list[AnyFact]]:
        """Iterate, and keep the facts for another iteration."""
        if self._facts:
            self._end_run()
        return _merge([*self._batches], self._key)

    def _end_run(self) -> None:
        if self._batches:
            self._spill = self._spill or Spill()
            self.adopt(self.hand_over(self._spill), self._spill.read)
        else:
            for batch in self._take_batches():
                self._add_batch(self._key(batch[0]), len(batch), batch.copy)
        self._capacity = self._run_bytes

    def _take_batches(self) -> list[list[AnyFact]]:
        facts = sorted(self._facts, key=self._key)
        self._facts = []
        return [facts[start : start + FACTS_PER_BATCH] for start in range(0, len(facts), FACTS_PER_BATCH)]

    def _add_batch(self, first: Any, facts: int, load: Callable[[], list[AnyFact]]) -> None:
        self._batches.append(_Batch(first, len(self._batches), facts, load))


def _merge(batches: list[_Batch], key: Key) -> Iterator[list[Any]]:
    """Load the batches in the order of their first facts. After each, yield the facts that precede the next batch.

    Logs are almost in order, so that few batches overlap, and few are in memory.
    """
    batches.sort(reverse=True)
    loaded: list[tuple[Any, int, list[Any]]] = []  # a heap, by the key of the first fact that is left
    while batches:
        first, number, _, load = batches.pop()
        heappush(loaded, (first, number, load()))
        end = batches[-1].first if batches else inf
        due = []
        while loaded and loaded[0][0] < end:
            due.append(heappop(loaded))
        ready = []
        for _, number, facts in sorted(due, key=itemgetter(1)):
            count = bisect_left(facts, end, key=key)
            ready += facts[:count]
            if count < len(facts):
                heappush(loaded, (key(facts[count]), number, facts[count:]))
        ready.sort(key=key)
        yield ready
