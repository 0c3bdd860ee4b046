"""Stores the logs of all nodes of a Raft trace in one shared trie, so that comparing two logs is cheap.

The trace checkers constantly ask whether two logs are equal, or one is a prefix of the other, and logs can be very long. Here a
`Log` is just a position in a trie of (term, payload): equal logs are the same position, and a prefix is an ancestor.

Consecutive entries of one term share one `Segment`, and cost memory only once, however many nodes hold them. A segment points
to its parent and to one ancestor further up, so going back to any index takes a number of steps logarithmic in the number of
terms (Myers, "An applicative random-access stack", 1983).
"""

from bisect import bisect_right, insort
from collections.abc import Sequence
from itertools import chain
from typing import NamedTuple

Change = tuple[tuple[str, str], ...]
"""A membership change, as pairs of (type, node). It is empty if the trace omits them, as for leaving a joint membership."""

new_tuple = tuple.__new__
"""Creates a named tuple in half the time of its constructor."""


class Segment:
    """The entries `start` to `last` of one term. None stands for a term or payload that the trace does not contain."""

    __slots__ = (
        "_change_before",
        "_change_indexes",
        "_first_payload",
        "_later_payloads",
        "_payloads",
        "_terms",
        "changes",
        "children",
        "depth",
        "jump",
        "last",
        "latest_places",
        "parent",
        "start",
        "term",
    )

    def __init__(self, parent: Segment | None, start: int, term: int | None) -> None:
        self.parent = parent or self
        self.start = start
        self.last = start - 1
        self.term = term
        self.children: dict[tuple[int, int | None], list[Segment]] = {}
        self.changes: dict[int, Change] = {}
        # A change whose index the trace omits is recorded at the first possible index. This maps that to the last possible one.
        self.latest_places: dict[int, int] = {}
        self._change_indexes: list[int] = []
        self._change_before = 0 if parent is None else parent.find_last_change(start - 1)
        self._payloads: list[str] = []
        self._first_payload = start
        # Payloads outside of the dense list. In a log from before the trace, only the last of very many may be known.
        self._later_payloads: dict[int, str] = {}
        self._terms: dict[int, int] = {}
        self.depth: int = 0 if parent is None else parent.depth + 1
        self.jump: Segment = _choose_jump_target(self, parent)

    def note_change(self, index: int, change: Change, latest: int | None = None) -> None:
        """Record that the entry at `index` is a membership change or, with `latest`, that one of those up to there is."""
        if latest is not None and latest > index:
            self.latest_places[index] = latest
        if index not in self.changes:
            insort(self._change_indexes, index)
        self.changes[index] = change

    def find_last_change(self, index: int) -> int:
        """Return the index of the last membership change at or before `index`, or 0."""
        position = bisect_right(self._change_indexes, index)
        return self._change_indexes[position - 1] if position else self._change_before

    def get_payload(self, index: int) -> str | None:
        """Return the payload of an entry of this segment, if it is known."""
        at = index - self._first_payload
        return self._payloads[at] if 0 <= at < len(self._payloads) else self._later_payloads.get(index)

    def match_payload(self, index: int, payload: str | None) -> bool:
        """Return whether the entry at `index` can have this payload. If its payload was unknown, record this one."""
        if payload is None:
            return True
        payloads = self._payloads
        at = index - self._first_payload
        if 0 <= at < len(payloads):
            return payloads[at] == payload
        if at == len(payloads) and index not in self._later_payloads:
            payloads.append(payload)
            return True
        return self._later_payloads.setdefault(index, payload) == payload

    def forget_payloads(self, through: int, kept: Sequence[range]) -> None:
        """Forget the payloads up to an index, except those in the `kept` ranges."""
        count = max(0, min(through, self.last) + 1 - self._first_payload)
        others = chain(enumerate(self._payloads[:count], self._first_payload), self._later_payloads.items())
        self._later_payloads = {at: payload for at, payload in others if at > through or any(at in wanted for wanted in kept)}
        del self._payloads[:count]
        self._first_payload += count

    def shorten(self, last: int) -> None:
        """Forget the entries after `last`, which no log has."""
        self.last = last
        del self._payloads[max(0, last + 1 - self._first_payload) :]
        self._later_payloads = {at: payload for at, payload in self._later_payloads.items() if at <= last}
        while self._change_indexes and self._change_indexes[-1] > last:
            del self.changes[self._change_indexes.pop()]

    def get_term(self, index: int) -> int | None:
        """Return the term of an entry of this segment, if it is known."""
        return self._terms.get(index) if self.term is None else self.term

    def learn_term(self, index: int, term: int) -> None:
        """Set the term of an entry that was there before the trace began."""
        if self.term is None:
            self._terms[index] = term


def _choose_jump_target(segment: Segment, parent: Segment | None) -> Segment:
    """Choose Myers' jump pointer: combine the parent's next two jumps if they are equally long, else go to the parent."""
    if parent is None:
        return segment
    jump = parent.jump
    return jump.jump if parent.depth - jump.depth == jump.depth - jump.jump.depth else parent


class Log(NamedTuple):
    """A log: all entries up to `last`, an index in `segment`. Equal logs compare equal."""

    segment: Segment
    last: int

    def take_prefix(self, index: int) -> Log:
        """Return the first `index` entries of this log, which must have at least that many."""
        segment = self.segment
        while index < segment.start:
            assert index >= 0, "no log has fewer than no entries"  # The root is its own parent, so the loop would never end.
            segment = segment.jump if index < segment.jump.start else segment.parent
        return new_tuple(Log, (segment, index))

    def has_prefix(self, other: Log) -> bool:
        """Return whether `other` is this log or a prefix of it."""
        return other.last <= self.last and self.take_prefix(other.last) == other

    def get_last_term(self) -> int | None:
        """Return the term of the last entry: 0 for the empty log, and None if it is not known."""
        return self.segment.get_term(self.last)

    def list_last_terms(self, count: int) -> list[tuple[int, int | None]]:
        """Return the index and the term of the last `count` entries."""
        return [(index, self.take_prefix(index).get_last_term()) for index in range(1, self.last + 1)[-count:]]

    def find_last_change(self) -> int:
        """Return the index of the last membership change in this log, or 0."""
        return self.segment.find_last_change(self.last)

    def has_for_certain(self, index: int) -> bool:
        """Return whether the change recorded at `index` is in this log, whichever of its possible indexes it really has."""
        segment = self.take_prefix(index).segment
        latest = segment.latest_places.get(index, index)
        return latest == index or (latest <= self.last and self.take_prefix(latest).segment is segment)

    def find_last_certain_change(self) -> int:
        """Return the index of the last membership change that is certainly in this log, or 0."""
        last = self.find_last_change()
        while last and not self.has_for_certain(last):
            last = self.take_prefix(last - 1).find_last_change()
        return last

    def list_changes_after(self, index: int) -> list[tuple[int, Change]]:
        """Return the membership changes after `index` with their indexes, in ascending order."""
        found = []
        log = self
        while (last := log.find_last_change()) > index:
            log = log.take_prefix(last)
            found.append((last, log.segment.changes[last]))
            log = log.take_prefix(last - 1)
        return found[::-1]

    def append(self, term: int, payload: str | None = None) -> Log:
        """Return this log with one more entry. The trie grows only if no other log has that entry yet."""
        segment = self.segment
        index = self.last + 1
        if segment.term == term:
            if index > segment.last:
                segment.last = index
                segment.match_payload(index, payload)
                return new_tuple(Log, (segment, index))
            if segment.match_payload(index, payload):
                return new_tuple(Log, (segment, index))
        siblings = segment.children.setdefault((index, term), [])
        for child in siblings:
            if child.match_payload(index, payload):
                return Log(child, index)
        child = Segment(segment, index, term)
        child.last = index
        child.match_payload(index, payload)
        siblings.append(child)
        return Log(child, index)


def create_empty_log() -> Log:
    """Create the root of a new trie. Its term is 0, which etcd uses for the entry before the first."""
    return Log(Segment(None, 0, 0), 0)


def measure_common_prefix(one: Log, other: Log) -> int:
    """Return the index of the last entry that two logs share."""
    while one.segment is not other.segment:
        if one.segment.start < other.segment.start:
            one, other = other, one
        one = one.take_prefix(one.segment.start - 1)
    return min(one.last, other.last)
