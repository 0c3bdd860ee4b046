"""Keeps what the translation must remember of each node to choose the arguments of its steps."""

from bisect import bisect_left
from dataclasses import dataclass, field
from operator import itemgetter
from typing import NamedTuple

from kubeproof.conformance.systems.raft.trace.raft_events import Message


class Entries(NamedTuple):
    """The terms of a log's entries. Each span is a term with the index of its last entry."""

    spans: tuple[tuple[int, int], ...]

    @property
    def last(self) -> int:
        return self.spans[-1][0]

    @property
    def last_term(self) -> int:
        return self.spans[-1][1]

    def get_term(self, index: int) -> int | None:
        """Return the term of an entry, or None if the log ends before it."""
        if index > self.last:
            return None
        return self.spans[bisect_left(self.spans, index, key=itemgetter(0))][1]

    def append(self, term: int) -> Entries:
        """Return the log with one more entry."""
        earlier = self.spans[:-1] if term == self.last_term else self.spans
        return Entries((*earlier, (self.last + 1, term)))

    def take_prefix(self, last: int) -> Entries:
        """Return the log up to an index."""
        term = self.get_term(last)
        if term is None:
            return self
        earlier = [span for span in self.spans if span[0] < last]
        return Entries((*earlier, (last, term)))


class NodeState(NamedTuple):
    """A node's state after the steps so far. `justification` is the term and index of the choice behind its commit index."""

    term: int
    vote: str
    log: Entries
    commit: int
    justification: tuple[int, int]


class Superseded(NamedTuple):
    """A state that a crash may bring back, and the position of the step that has changed its term, vote or log."""

    state: NodeState
    position: int


@dataclass(slots=True)
class Incarnation:
    """One start of a node. Its states are numbered from 0, and `survivor` is the one that a crash has left on the disk."""

    history: list[Superseded] = field(default_factory=list)
    positions: list[int] = field(default_factory=list)
    """The positions of its steps, and of the observations of its state."""
    promised: int = 0
    """The latest state of which a response has arrived. Responses leave after the write."""
    exposed: int = 0
    """The latest state of which any message has arrived."""
    survivor: int | None = None

    def list_undone(self) -> list[int]:
        """Return the positions of the steps after the state that has survived."""
        if self.survivor is None or self.survivor == len(self.history):
            return []
        first = self.history[self.survivor].position
        return self.positions[bisect_left(self.positions, first) :]


@dataclass(slots=True)
class TracedNode:
    """A node. `received` is the message to which it is about to react."""

    id: str
    state: NodeState
    incarnation: Incarnation = field(default_factory=Incarnation)
    is_starting: bool = False
    received: Message | None = None
    commit_at_receipt: int = 0
    """Its commit index at that time, as the trace has it."""
    announced: int = 0
    """The entries that it has announced as leader, and not yet shown."""
    announced_changes: int = 0
    """The same for changes of members, which may be dropped."""
    leads: int | None = None
    """The term in which this incarnation was elected."""
    observed: dict[str, object] = field(default_factory=dict)
    """The parts of its state that the specification was last asked to confirm."""

    def list_states(self) -> list[NodeState]:
        """Return the states of its incarnation, by their numbers."""
        return [*(superseded.state for superseded in self.incarnation.history), self.state]
