"""Finds the points of a trace from which it can be translated, since the specification starts with empty logs.

All entries up to an origin count as the one entry that the specification has in every log, and all earlier terms as its first
term. That loses nothing about later steps if these entries are committed: every later leader has them. So an origin is the first
start of a cluster, or else an event of a leader that will commit its whole log.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import accumulate
from typing import NamedTuple

from kubeproof.conformance.systems.raft.trace import raft_events as events
from kubeproof.conformance.systems.raft.translation.lines import Line

OF_START = (events.Start, events.ApplyConfChange, events.BecomeFollower)
"""The events by which a node loads its state, or gets its first one."""
_AFTER_APPENDING = (events.Send, events.Receive, events.Ready, events.Commit)
"""At these events a leader's log has the entries that it has announced, so it ends with one of its own term."""


class Origin(NamedTuple):
    """Where a stretch starts: at a position in the trace, in a term, after the entry with this index.

    `leader` is the leader of that term, and is empty at a cluster's first start. Elections up to `open_term` may have started
    earlier, and none of those after `term` has a winner.
    """

    position: int
    term: int
    index: int
    open_term: int
    leader: str = ""

    @property
    def term_0(self) -> int:
        """The term that stands for all terms without a leader in this stretch."""
        return self.term - 1 if self.leader else self.term

    def clamp(self, index: int) -> int:
        """Return an index as the specification has it."""
        return max(index, self.index)

    def clamp_entry(self, index: int, term: int) -> tuple[int, int]:
        """Return an entry's index and term, or the first entry for one that was appended before the origin."""
        if index <= self.index or term < self.term:
            return self.index, self.term_0
        return index, term

    def may_hide_entries(self, last: int) -> bool:
        """Return whether a log that the specification ends here may go on with entries of a leader before the origin."""
        return bool(self.leader) and last == self.index


def find_first_start(lines: Sequence[Line]) -> Origin | None:
    """Return the origin at the trace's start, if all nodes start there with the same committed entries, or with none."""
    first_states: dict[str, Line | None] = {}
    started = set()
    for line in lines:
        node = line.event.actor
        if node in started:
            continue
        if node not in first_states:
            if not isinstance(line.event, events.Start):
                return None
            first_states[node] = None
        elif isinstance(line.event, events.Start) or not isinstance(line.event, OF_START):
            started.add(node)
        elif (loaded := first_states[node]) is None:
            if isinstance(line.event, events.BecomeFollower):
                first_states[node] = line
        elif line.last > loaded.last:  # `Bootstrap` has added an entry for each peer.
            first_states[node] = line
    with_entries = [line for line in first_states.values() if line is not None and line.last]
    if len({(line.term, line.last) for line in with_entries}) != 1 or any(line.commit < line.last for line in with_entries):
        return None
    first = with_entries[0]
    return Origin(0, first.term, first.last, first.term)


class Origins:
    """The origins in the middle of a trace."""

    def __init__(self, lines: Sequence[Line]) -> None:
        self._lines = lines
        self._commits: dict[tuple[str, int], int] = {}
        """The highest commit index of each leader in its term."""
        for line in lines:
            if line.is_leader:
                self._commits[line.event.actor, line.term] = line.commit
        self._open_terms = _list_open_terms(lines)

    def find_next(self, start: int) -> Origin | None:
        """Return the first origin from a position on."""
        for position in range(start, len(self._lines)):
            line = self._lines[position]
            if not line.is_leader or not isinstance(line.event, _AFTER_APPENDING):
                continue
            open_term = self._open_terms[position]
            is_stale = any(line.term < term <= open_term for _, term in self._commits)
            if not is_stale and self._commits[line.event.actor, line.term] >= line.last:
                return Origin(position, line.term, line.last, open_term, line.event.actor)
        return None


def _list_open_terms(lines: Sequence[Line]) -> list[int]:
    """Return for each position the highest term that a node may have by then, also one whose first event comes later."""
    first_terms: dict[str, int] = {}
    for line in lines:
        if not isinstance(line.event, (events.Start, events.ApplyConfChange)):  # A starting node shows term 0 in these.
            first_terms.setdefault(line.event.actor, line.term)
    terms = accumulate((line.term for line in lines), max, initial=max(first_terms.values(), default=0))
    return list(terms)[1:]
