"""Separates the Raft groups in a `raft-facts` file, and looks ahead in the facts of each.

Every kind of fact is optional, and the checker must know in advance which ones to expect. So a `FactStream` reads its first
facts immediately, and records in `hooks` which kinds occur.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import chain, islice

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.raft.facts.lines import Numbered, Receive, Send, Stored, list_ids
from kubeproof.conformance.systems.raft.facts.reader import FactReader

LOOK_AHEAD = 10_000
"""How many facts at the start of a file are read to find out which of the optional hooks are connected."""
LISTED_WRITES = (Stored, "writes")
"""The hook for `stored`, if it lists the writes that have ended."""


class FactStream:
    """The facts of one group in one file, with their lines. `ahead` has the first ones, and `ids` their nodes.

    `facts` ends with the reader's error, if it has one. So an undecodable line cannot hide an earlier violation.
    """

    def __init__(self, reader: FactReader, facts: Iterable[Numbered]) -> None:
        self._reader = reader
        self._rest = iter(facts)
        self.ahead = list(islice(self._rest, LOOK_AHEAD))
        self.hooks: set[object] = {type(fact) for _, fact in self.ahead}
        if self.hooks & {Send, Receive}:
            self.hooks |= {(type(fact), fact.message.type) for _, fact in self.ahead if isinstance(fact, Send | Receive)}
        if Stored in self.hooks and any(isinstance(fact, Stored) and fact.writes is not None for _, fact in self.ahead):
            self.hooks.add(LISTED_WRITES)
        self.ids = {id_ for _, fact in self.ahead for id_ in list_ids(fact)}
        self.can_repeat = True
        """Whether `ahead` still has all the facts that were consumed."""
        self.facts = self.read_again()

    def read_again(self) -> Iterator[Numbered]:
        """Return the first facts, and those that have not been consumed yet."""
        return chain(self.ahead, self._note_leaving(), self._rest, self._raise_deferred_error())

    def _note_leaving(self) -> Iterator[Numbered]:
        self.can_repeat = len(self.ahead) < LOOK_AHEAD
        yield from ()

    def _raise_deferred_error(self) -> Iterator[Numbered]:
        if isinstance(self._reader.error, InvalidInput):
            raise self._reader.error
        yield from ()


def split_groups(readers: list[FactReader]) -> Iterator[tuple[str | None, list[FactStream]]]:
    """Yield each group with its stream in each file. The facts without a group come first, and only they are not buffered."""
    buffers: list[defaultdict[str, list[Numbered]]] = [defaultdict(list) for _ in readers]
    ungrouped = [chain.from_iterable(_divert_groups(*pair)) for pair in zip(readers, buffers, strict=True)]
    streams = [FactStream(*pair) for pair in zip(readers, ungrouped, strict=True)]
    if any(stream.ahead for stream in streams) or not any(buffers):
        yield None, streams
    for name in dict.fromkeys(chain.from_iterable(buffers)):
        yield name, [FactStream(reader, buffer.pop(name, ())) for reader, buffer in zip(readers, buffers, strict=True)]


def _divert_groups(reader: FactReader, buffer: defaultdict[str, list[Numbered]]) -> Iterator[Iterable[Numbered]]:
    """Yield the reader's batches without the facts that have a group, which go to the buffer."""
    for batch in reader.batches:
        if not reader.may_have_groups:
            yield batch
            continue
        ungrouped: list[Numbered] = []
        for numbered in batch:
            group = numbered[1].group
            (ungrouped if group is None else buffer[str(group)]).append(numbered)
        yield ungrouped
