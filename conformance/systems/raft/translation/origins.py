"""Finds the points of a trace from which it can be translated, since the specification starts with empty logs.

All entries up to an origin count as the one entry that the specification has in every log, and all earlier terms as its first
term. That loses nothing about later steps if these entries are committed: every later leader has them. So an origin is the first
start of a cluster, or else an event of a leader that will commit its whole log.
"""

from collections.abc import Sequence
from itertools import accumulate
from typing import NamedTuple

from kubeproof.conformance.systems.raft.trace import raft_events as events
from kubeproof.conformance.systems.raft.translation.lines import TraceLine

OF_START = (events.Start, events.ApplyConfChange, events.BecomeFollower)
"""The events by which a node loads its state, or gets its first one."""
_AFTER_APPENDING = (events.Send, events.Receive, events.Ready, events.Commit)
"""At these events a leader's log has the entries that it has announced, so it ends with one of its own term."""


class Origin(NamedTuple):
    """Where a stretch starts: at a position in the trace, in a term, after the entry with the index `base`.

    `leader` is the leader of that term, and is empty at a cluster's first start. Elections up to `open_term` may have started
    earlier, and none of those after `term` has a winner.
    """

    position: int
    term: int
    base: int
    open_term: int
    leader: str = ""

    @property
    def term_0(self) -> int:
        """The term that stands for all terms without a leader in this stretch."""
        return self.term - 1 if self.leader else self.term

    def clamp(self, index: int) -> int:
        """Return an index as the specification has it."""
        return max(index, self.base)

    def clamp_entry(self, index: int, term: int) -> tuple[int, int]:
        """Return an entry's index and term, or the first entry for one that was appended before the origin."""
        if index <= self.base or term < self.term:
            return self.base, self.term_0
        return index, term

    def may_hide_entries(self, last: int) -> bool:
        """Return whether a log that the specification ends here may continue with entries of a leader before the origin."""
        return bool(self.leader) and last == self.base


def find_first_start(lines: Sequence[TraceLine]) -> Origin | None:
    """Return the origin at the trace's start, if all nodes start there with the same committed entries, or with none."""
    first_states: dict[str, TraceLine | None] = {}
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

    def __init__(self, lines: Sequence[TraceLine]) -> None:
        self._lines = lines
        self._commits: dict[tuple[str, int], int] = {}
        """The highest commit index of each leader in its term."""
        self._led_terms = set()
        self._first_lines: dict[str, TraceLine] = {}
        """Where each node first shows its term. It may have had earlier events."""
        for line in lines:
            event = line.event
            if line.is_leader:
                self._commits[event.actor, line.term] = line.commit
                self._led_terms.add(line.term)
            if isinstance(event, events.Receive) and event.message.type in ("MsgApp", "MsgHeartbeat", "MsgSnap"):
                self._led_terms.add(event.message.term)
            if not isinstance(event, (events.Start, events.ApplyConfChange)):  # A starting node shows term 0 in these.
                self._first_lines.setdefault(event.actor, line)
        first_term = max((line.term for line in self._first_lines.values()), default=0)
        self._open_terms = list(accumulate((max(line.term, first_term) for line in lines), max))

    def find_next(self, start: int) -> Origin | None:
        """Return the first origin from a position on."""
        for position in range(start, len(self._lines)):
            line = self._lines[position]
            if not line.is_leader or not isinstance(line.event, _AFTER_APPENDING):
                continue
            open_term = self._open_terms[position]
            is_stale = any(line.term < term <= open_term for term in self._led_terms)
            if not is_stale and self._commits[line.event.actor, line.term] >= line.last and self._has_all_later_entries(line):
                return Origin(position, line.term, line.last, open_term, line.event.actor)
        return None

    def _has_all_later_entries(self, leader: TraceLine) -> bool:
        """Return whether the trace shows how each node gets its entries after the leader's last one.

        A node may have got them from a later leader that has no events, or before its own file starts.
        """
        unsure = [line for line in self._first_lines.values() if line.term > leader.term or line.file != leader.file]
        return all(line.last <= leader.last for line in unsure)
