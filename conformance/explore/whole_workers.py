"""Lets forked processes compute the moves for a large search of whole states (whole.py).

The search keeps all states and checks them. It deals each batch of states out to the workers, and merges what they find in the
order of the sources. So the states get the numbers and parents that they would get in one process, and all results are the same.

Computing moves is expensive mainly for what the system has not memoized yet. So states of the same *locality* always go to the
same worker. States share most of their parts, and each part is sent through a pipe only once.
"""

from __future__ import annotations

import pickle
from array import array
from collections.abc import Hashable, Iterator, Sequence
from heapq import merge
from io import BytesIO
from itertools import repeat
from operator import itemgetter
from typing import Any, Protocol, runtime_checkable

import numpy as np

from kubeproof.conformance.explore.expansion import SOURCE_SHIFT, Expansion, ListMoves, Whole
from kubeproof.conformance.explore.system import Local
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.workers.processes import Processes

BATCH = 2048
"""The number of states that are dealt out at a time. The workers expand one batch while the search merges the one before."""
WORKERS_MAX = 4
"""More workers would wait for the search, which does about a fifth of the work."""


@runtime_checkable
class Divisible(Whole, Protocol):
    """A system whose states can be pickled, and whose moves can be computed in a forked process."""

    def get_locality(self, state: Any) -> Hashable:
        """Return the part of a state by which the system memoizes most."""


class _Codec:
    """One end of a connection. An object that it has encoded before is encoded as a reference."""

    def __init__(self) -> None:
        self._written = BytesIO()
        self._pickler = pickle.Pickler(self._written, pickle.HIGHEST_PROTOCOL)
        self._unread = BytesIO()
        self._unpickler = pickle.Unpickler(self._unread)

    def encode(self, states: list[Local]) -> bytes:
        self._written.seek(0)
        self._written.truncate()
        self._pickler.dump(states)
        return self._written.getvalue()

    def decode(self, data: bytes) -> list[Local]:
        self._unread.seek(0)
        self._unread.truncate()
        self._unread.write(data)
        self._unread.seek(0)
        return self._unpickler.load()  # type: ignore[no-any-return]


class _Worker:
    """A forked process. It numbers the states that it finds by itself, and `translation` has the search's number for each."""

    def __init__(
        self, pool: Processes, number: int, list_moves: ListMoves, numbers: dict[Local, int], count: int, limits: Limits
    ) -> None:
        codec = _Codec()

        def expand(batch: tuple[list[int], bytes]) -> tuple[Expansion, bytes]:
            nonlocal count
            limits.check()
            sources, data = batch
            found = Expansion(count)
            found.expand(list_moves, numbers, zip(sources, codec.decode(data), strict=True))
            count += len(found.states)
            data = codec.encode(found.states)
            found.states = []
            return found, data

        self.process = pool.start(expand, number)
        self.translation = array("q", range(count))
        self._codec = codec

    def send(self, sources: list[int], states: Sequence[Local]) -> None:
        self.process.send((sources, self._codec.encode([states[source] for source in sources])))

    def receive(self) -> tuple[Expansion, bytes]:
        result = self.process.receive()
        if isinstance(result, Exception):
            raise result
        return result  # type: ignore[no-any-return]

    def list_discoveries(self, found: Expansion, data: bytes) -> Iterator[tuple[int, Local, array[int]]]:
        """Return the states that are new to this worker, each with its parent and with the table that needs its number."""
        return zip(found.parents, self._codec.decode(data), repeat(self.translation))


class Workers:
    """The workers of a search that has `found` these states, with these `numbers`."""

    def __init__(
        self,
        pool: Processes,
        system: Divisible,
        list_moves: ListMoves,
        found: Expansion,
        numbers: dict[Local, int],
        limits: Limits,
    ) -> None:
        self._system = system
        self._found = found
        self._numbers = numbers
        size = min(pool.size, WORKERS_MAX)
        self._workers = [_Worker(pool, number + 1, list_moves, numbers, len(found.states), limits) for number in range(size)]
        self._owners: dict[Hashable, int] = {}

    def expand(self, sources: range) -> Iterator[int]:
        """Expand the states with these numbers. After each batch, yield the number of the first state that is left."""
        self._deal(sources[:BATCH])
        while sources:
            results = [worker.receive() for worker in self._workers]
            done = sources[:BATCH].stop
            sources = sources[BATCH:]
            if sources:
                self._deal(sources[:BATCH])
            self._merge(results)
            yield done

    def stop(self) -> None:
        """Terminate the processes."""
        for worker in self._workers:
            worker.process.stop()

    def _deal(self, sources: range) -> None:
        states = self._found.states
        owners = self._owners
        shares: list[list[int]] = [[] for _ in self._workers]
        for source in sources:
            owner = owners.setdefault(self._system.get_locality(states[source]), len(owners) % len(shares))
            shares[owner].append(source)
        for worker, share in zip(self._workers, shares, strict=True):
            worker.send(share, states)

    def _merge(self, results: Sequence[tuple[Expansion, bytes]]) -> None:
        found = self._found
        discoveries = [worker.list_discoveries(*result) for worker, result in zip(self._workers, results, strict=True)]
        for parent, state, translation in merge(*discoveries, key=itemgetter(0)):
            number = self._numbers.get(state)
            if number is None:
                number = self._numbers[state] = found.add(state, parent)
            translation.append(number)
        for worker, (part, _) in zip(self._workers, results, strict=True):
            for event, packed in part.edges.items():
                edges = np.asarray(packed)
                targets = edges & ((1 << SOURCE_SHIFT) - 1)
                found.edges[event].frombytes((edges - targets + np.asarray(worker.translation)[targets]).tobytes())
            for bound, count in part.dropped.items():
                found.dropped[bound] += count
            found.ends += part.ends
