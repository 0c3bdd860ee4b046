"""Defines the lines of a Raft trace as the translation reads them, and the ways in which they can leave the specification."""

from typing import NamedTuple

from kubeproof.conformance.systems.raft.trace import raft_events as events

FIXED_MEMBERS = "the specification has fixed members"
WRITES_FIRST = "in the specification a node writes before it sends"
WHOLE_WRITES = "in the specification a write is atomic"
NO_RECEIPTS = "the specification lets a leader count every response that was sent"
OWN_SNAPSHOTS = "in the specification only a leader sends a snapshot"


class Voters(NamedTuple):
    """The voters of a configuration. `outgoing` is empty unless it is joint."""

    incoming: frozenset[str]
    outgoing: frozenset[str]

    def __str__(self) -> str:
        return " and ".join(f"({', '.join(sorted(half))})" for half in self if half) or "none"


class TraceLine(NamedTuple):
    """An event of a node, with its place in the user's files and the state that it shows."""

    file: str
    number: int
    event: events.Event
    term: int
    vote: str
    commit: int
    last: int
    is_leader: bool
    voters: Voters


class Uncovered(Exception):
    """Raised for an event that may be right, but that no step of the specification describes."""

    def __init__(self, line: TraceLine, what: str, limitation: str) -> None:
        super().__init__(what)
        self.line = line
        self.what = what
        self.limitation = limitation
