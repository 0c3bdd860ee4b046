"""The state of one node, as the Raft trace checkers reconstruct it from the events.

`Replica` has what every checker needs: term, vote, role, log and membership. `Node` adds what is needed to predict the exact
behaviour of etcd-io/raft, such as the message being handled and the contents of the disk. Attributes that end in `_line` are
lines of the trace, which a violation cites as evidence.
"""

from collections import deque
from collections.abc import Container
from copy import copy

from kubeproof.conformance.systems.raft.trace.guards import Guard, QuorumGuards
from kubeproof.conformance.systems.raft.trace.log_trie import Change, Log
from kubeproof.conformance.systems.raft.trace.raft_events import Message, Role
from kubeproof.conformance.systems.raft.trace.stable_storage import StableStorage
from kubeproof.conformance.systems.raft.trace.violation import Evidence

Voters = tuple[str, ...]


class Replica:
    """What all checkers of Raft know of a node."""

    __slots__ = (
        "announced",
        "announced_changes",
        "applied",
        "commit",
        "id",
        "log",
        "matched",
        "outgoing",
        "role",
        "snapshot_index",
        "term",
        "up",
        "vote",
        "vote_line",
        "voters",
        "votes",
    )

    id: str

    def begin(self, log: Log, commit: int) -> None:
        """Reset the volatile state for a start with this log."""
        self.up = True
        self.term = 0
        self.vote = ""
        self.vote_line = 0
        self.role: Role = "StateFollower"
        self.commit = commit
        self.log = log
        self.voters: Voters = ()
        self.outgoing: Voters = ()
        # As candidate: who granted a vote, and on which line. As leader: up to where each peer acknowledged, and where.
        self.votes: dict[str, int] = {}
        self.matched: dict[str, tuple[int, int]] = {}
        # As leader: payloads and changes that were announced and are about to be appended.
        self.announced: list[tuple[int | None, str | None]] = []
        self.announced_changes: list[Change] = []
        # The application: the last entry it applied (None: not known), and the last snapshot it was given.
        self.applied: int | None = None
        self.snapshot_index = commit

    def become(self, role: Role, term: int) -> None:
        """Change the role, and forget what belongs to the old one."""
        self.role = role
        if term != self.term:
            self.term = term
            self.vote = ""
        self.votes = {}
        self.matched = {}

    def cite_last_vote(self) -> Evidence | None:
        """Return the line on which the node cast its current vote, as evidence."""
        return (
            Evidence(self.vote_line, f"node {self.id} votes for node {self.vote} in term {self.term}") if self.vote_line else None
        )

    def find_missing_quorum(self, members: Container[str], guards: QuorumGuards) -> Guard | None:
        """Return the guard that fails, unless the members are a majority of both halves of the node's configuration."""
        if not is_majority(self.voters, members):
            return guards.incoming if self.outgoing else guards.simple
        return None if is_majority(self.outgoing, members) else guards.outgoing


class Node(Replica):
    """A node that follows etcd's rules.

    Its term, vote, role, commit index, log and voters are predicted from the earlier events, and its next event must report the
    same. That is what makes every event a check.
    """

    __slots__ = (
        "applied_changes",
        "awaits_membership",
        "handling",
        "handling_line",
        "offered",
        "other_disks",
        "outgoing_options",
        "peers_to_add",
        "pending",
        "reports_stored_membership",
        "starting",
        "storage",
        "unapplied",
    )

    def __init__(self, id_: str, log: Log) -> None:
        self.id = id_
        self.storage = StableStorage(log)
        # While it starts: what else its disk may be, if an earlier restart has left that open.
        self.other_disks: list[StableStorage] = []
        self.begin(log, 0)

    def begin(self, log: Log, commit: int) -> None:
        """Reset the volatile state. The node has yet to load what it has stored."""
        super().begin(log, commit)
        self.starting = True
        # Whether no event has yet shown the membership that it has started with, or that a restored snapshot has given it.
        self.awaits_membership = True
        # Whether its start has reported that membership as a change, as the library's own instrumentation does.
        self.reports_stored_membership = False
        # After a change was applied: the possible pairs of its log position and the outgoing half. The next event decides.
        self.outgoing_options: tuple[tuple[int, Voters], ...] = ()
        # The request being handled, to check its response. It is also `pending` if the node must first become follower.
        self.handling: Message | None = None
        self.handling_line = 0
        self.pending: Message | None = None
        # The log of a snapshot that was received: the next event shows whether the node took it.
        self.offered: Log | None = None
        # Index of the last membership change that is applied; several where the trace leaves open which.
        self.applied_changes: tuple[int, ...] = (0,)
        # How many peers are still to be added by the bootstrap in progress.
        self.peers_to_add = 0
        self.unapplied: deque[tuple[int, Change]] = deque()

    def copy(self) -> Node:
        """Return a copy that shares nothing mutable."""
        other = copy(self)
        other.storage = self.storage.copy()
        other.votes = dict(self.votes)
        other.matched = dict(self.matched)
        other.announced = list(self.announced)
        other.announced_changes = list(self.announced_changes)
        other.unapplied = deque(self.unapplied)
        return other


def format_voters(voters: Voters, outgoing: Voters = ()) -> str:
    """Format a configuration like `(1, 2, 3)`, or `(1, 2, 4) and the outgoing (1, 2, 3)` if it is joint."""
    return f"({', '.join(voters)})" + (f" and the outgoing ({', '.join(outgoing)})" if outgoing else "")


def format_quorum(voters: Voters, outgoing: Voters = ()) -> str:
    """Say what a quorum of a configuration is."""
    return f"a majority of {'both ' if outgoing else ''}{format_voters(voters, outgoing)}"


def is_majority(voters: Voters, members: Container[str]) -> bool:
    """Return whether more than half of the voters are among the members. An empty half of a configuration always agrees."""
    return not voters or 2 * sum(voter in members for voter in voters) > len(voters)
