"""The state that the checker of `raft-facts` keeps about a cluster and its nodes.

A fact is a line about one state change of one node. The handlers in `steps` update this state with each fact, and the rules
check the next fact against it. It extends the state of the `paper` checker, mainly by writes that are not durable yet, and by
the entries that each node has ever stored, from which quorums are counted when the trace has no messages.
"""

import sys
from collections import deque
from collections.abc import Callable, Container, Sequence, Set
from typing import NamedTuple

from kubeproof.conformance.systems.raft.facts.lines import Commit, Id, Ids, QuorumSizes, ReadRequest, Receive, Send, Stored
from kubeproof.conformance.systems.raft.facts.machines import Clock, StateMachines
from kubeproof.conformance.systems.raft.facts.streams import LISTED_WRITES
from kubeproof.conformance.systems.raft.paper.cluster import UNKNOWN_MEMBERSHIP, PaperCluster, Server, is_quorum
from kubeproof.conformance.systems.raft.trace.ledger import Membership
from kubeproof.conformance.systems.raft.trace.log_trie import Log, Segment
from kubeproof.conformance.systems.raft.trace.properties import (
    COMMIT_QUORUM,
    ELECTION_QUORUM,
    NO_PANIC,
    ONE_CHANGE_AT_A_TIME,
    READS_ARE_LINEARIZABLE,
    STATE_MACHINE_SAFETY,
    VOTE_UP_TO_DATE,
)
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, Evidence, WrongEvent

RECEIVED_VOTES = (Receive, "MsgVoteResp")
RECEIVED_ACKNOWLEDGEMENTS = (Receive, "MsgAppResp")
NO_DATA = "no payload was compared, since no two facts have the `data` of the same entry"
NO_READS = "no served read that an ordered file or times with a clock_skew place after an applied command"
_NEVER_CHECKABLE = {NO_PANIC.id: "no sign that a panic would be printed"}

PendingVote = tuple[int, int, str, Evidence]
"""A write that is not durable yet: its number, a term, the vote in that term or "", and its line."""
PendingLog = tuple[int, Log, int]
"""A write that is not durable yet: its number, the log after it, and the node's term when it started."""
Position = tuple[int, int]
"""The term and the index of a log's last entry. The greater one is more up to date."""


class Unlogged(CannotBeJudged):
    """Raised when a fact depends on something that the trace omits. The rules of `partial` still apply to such a trace."""


class Doubt(NamedTuple):
    """A vote or an append after which a voter's log, which ends at `position`, seems to be ahead of its candidate's.

    `memberships` are those by which the candidate may count its votes.
    """

    candidate: str
    position: Position
    memberships: list[Membership]
    is_append: bool
    violation: WrongEvent


class Discarded(NamedTuple):
    """A log that contradicted a snapshot, with the membership that it gave its node, and the snapshot's entries and line."""

    log: Log
    members: Membership
    covered: Log
    snapshot: Evidence


class Premature(Exception):
    """Raised when a fact depends on a fact of another node that has not been read yet. It has had no effect, and can be
    retried.

    `needs` describes the missing cause. `explain` returns the error to report if that never comes. Its argument has the nodes
    whose facts may be incomplete.
    """

    def __init__(self, needs: str, explain: Callable[[Container[str]], WrongEvent | CannotBeJudged]) -> None:
        self.needs = needs
        self.explain = explain


class FactServer(Server):
    """The state of one node. `members` is the membership of its log's last `config` entry, or else the last one it reported."""

    __slots__ = (
        "base",
        "campaign_members",
        "changed_through",
        "discarded",
        "early_acknowledgements",
        "ended_writes",
        "first_members",
        "held",
        "held_in_time",
        "log_line",
        "members",
        "passed",
        "received_votes",
        "stale_appends",
        "start_line",
        "stored_write",
        "superseded",
        "unnamed_votes",
        "unstored",
        "unstored_logs",
        "unstored_snapshots",
    )

    def __init__(self, id_: str, log: Log) -> None:
        super().__init__(id_, log)
        self.members = self.first_members = UNKNOWN_MEMBERSHIP
        # The membership that it had reported when it last voted for itself.
        self.campaign_members = UNKNOWN_MEMBERSHIP
        # Its earlier memberships, each paired with the term and index of the last entry that it can have counted by them.
        self.superseded: list[tuple[tuple[int, int], Membership]] = []
        # The indexes that its state machine has skipped most recently.
        self.passed = range(0)
        self.base = self.log_line = self.start_line = self.changed_through = 0
        # By term: the last entry of that term that the node has ever stored, and, if less, the last one accepted in that term.
        self.held: dict[int | None, int] = {}
        self.held_in_time: dict[int | None, int] = {}
        # Writes that are not durable yet, each starting with its batch number: terms with their votes, and logs.
        self.unstored: deque[PendingVote] = deque()
        self.unstored_logs: deque[PendingLog] = deque()
        self.unstored_snapshots: dict[int, Log] = {}
        self.stored_write = -1
        self.ended_writes: tuple[int, ...] = ()
        # By a term that it has left: its last index when the first append of that term came too late, and that line.
        self.stale_appends: dict[int, tuple[int, Evidence]] = {}
        # The terms in which it has a vote for an unknown node.
        self.unnamed_votes: set[int] = set()
        # By term, since a response may arrive before the node has printed that term: the senders, and the lines of arrival.
        self.received_votes: dict[int, list[tuple[str, int]]] = {}
        self.early_acknowledgements: dict[int, dict[str, tuple[int, int]]] = {}
        self.discarded: Discarded | None = None

    def validate_write_number(self, write: int | None) -> int:
        """Return the number of a new write batch, or 0 if it has none. It must be above those already stored."""
        if write is not None and write <= self.stored_write:
            raise CannotBeJudged(
                f"write: expected a number above {self.stored_write}, which is stored: the lines are out of order"
            )
        if write in self.ended_writes:
            raise CannotBeJudged(f"write: expected a new number, got {write}, which is stored: the lines may be out of order")
        return write or 0

    def note_held(self, log: Log, term: int) -> None:
        """Count the node as a holder of all entries of `log` from now on. It has accepted them in `term`."""
        segment, last = log
        held = self.held
        while (held_before := held.get(segment.term, 0)) < last:
            held[segment.term] = last
            if segment.term != term:
                self.held_in_time.setdefault(segment.term, held_before)
            if held_before:
                return  # The earlier segments were recorded when this one was first stored.
            last = segment.start - 1
            segment = segment.parent

    def list_memberships_since(self, entry: Log) -> list[Membership]:
        """Return the memberships that the node has shown since an entry was written, the present one first."""
        position = entry.segment.term or 0, entry.last
        return [self.get_membership(), *(members for last, members in self.superseded if last >= position)]

    def cite_last_append(self) -> Evidence | None:
        """Return the line of the log's last change, as evidence for a violation."""
        what = f"node {self.id} has last log index {self.log.last}, of term {self.log.get_last_term()}"
        if self.durable.log.last < self.log.last:
            what += f", but has stored only up to index {self.durable.log.last}"
        return Evidence(self.log_line, what) if self.log_line else None


class FactCluster(PaperCluster):
    """The state of the whole cluster.

    `hooks` are the kinds of fact that are known to be printed, and `ids` those of the known nodes. `has_real_order` says
    whether the facts of different nodes arrive in the order in which they happened.
    """

    def __init__(
        self, hooks: Set[object], ids: Set[Id], clock: Clock, sizes: Sequence[QuorumSizes], *, has_real_order: bool
    ) -> None:
        super().__init__()
        self.ignored_messages = _find_unusable_messages(hooks)
        self.hooks = set(hooks) - self.ignored_messages
        self.ids = set(ids)
        self.defers_writes = Stored in hooks
        self.lists_writes = LISTED_WRITES in hooks
        self.has_reads = ReadRequest in hooks
        self.machines = StateMachines(self, clock)
        self.election_sizes = {size.voters: size.election for size in sizes}
        self.commit_sizes = {size.voters: size.commit for size in sizes}
        self.has_real_order = has_real_order
        self.is_one_ordered_file = clock.follows_lines
        self.nodes: dict[str, FactServer] = {}
        # By the id as it is written in the facts.
        self.running: dict[Id, FactServer] = {}
        # The entries of each term, which follow each other, and the memberships of `config` entries.
        self.segments: dict[int, Segment] = {}
        self.declared: dict[Log, Membership] = {}
        self.known_memberships: set[Membership] = set()
        # An entry and the only membership that counts for it, and for the rest of its term until any membership changes.
        self.settled: tuple[Log, Membership] | None = None
        self.snapshot_before: Log | None = None
        self.highest_term = 0
        # By term and candidate: the end of the log with which it has campaigned.
        self.candidacies: dict[tuple[int, str], Position] = {}
        # By term: the node that has had enough votes, even if it has then broken a rule by becoming leader.
        self.winners: dict[int, str] = {}
        # By term and voter. The candidate's next appends may still clear an open doubt.
        self.open_doubts: dict[tuple[int, str], Doubt] = {}
        self.doubts: dict[tuple[int, str], Doubt] = {}
        self.granted_in_doubt: set[tuple[int, str]] = set()
        # The nodes that must have facts, each with the line that names it.
        self.expected: dict[str, int] = {}
        self.forgotten_through = 0
        self.has_compared_data = False
        self._data_lines: dict[tuple[int, int | None], int] = {}

    def note_data(self, index: int, term: int | None) -> None:
        """Note that the present fact has the data of an entry. It is compared if another fact has had it."""
        if self._data_lines.setdefault((index, term), self.line) != self.line:
            self.has_compared_data = True

    def not_judged(self) -> dict[str, str]:
        """Return the properties that this trace could not check, each with the reason.

        Without a clock or messages, the trace proves that a majority existed, but not that it existed in time.
        """
        lacking = super().not_judged() | _NEVER_CHECKABLE
        if not (self.has_compared_data or self.machines.has_compared_digests):
            lacking.setdefault(STATE_MACHINE_SAFETY.id, NO_DATA)
        if READS_ARE_LINEARIZABLE.id in lacking:
            lacking[READS_ARE_LINEARIZABLE.id] = NO_READS
        if VOTE_UP_TO_DATE.id in lacking:
            lacking[VOTE_UP_TO_DATE.id] = "no vote of a node with entries for a known candidate"
        if not self.has_real_order:
            by_messages = {ELECTION_QUORUM: RECEIVED_VOTES, COMMIT_QUORUM: RECEIVED_ACKNOWLEDGEMENTS, ONE_CHANGE_AT_A_TIME: None}
            unordered = (guarantee.id for guarantee, hook in by_messages.items() if hook not in self.hooks)
            lacking = dict.fromkeys(unordered, "no times with a clock_skew, which order the facts of different nodes") | lacking
        return lacking

    def can_elect(self, nodes: Container[str], members: Membership) -> bool:
        """Return whether the votes of these nodes elect a leader."""
        return _has_size(nodes, members, self.election_sizes) if self.election_sizes else is_quorum(nodes, members)

    def can_commit(self, nodes: Container[str], members: Membership) -> bool:
        """Return whether an entry that these nodes have stored may be committed."""
        return _has_size(nodes, members, self.commit_sizes) if self.commit_sizes else is_quorum(nodes, members)

    def may_queue_entries(self) -> bool:
        """Return whether a node may act on entries that it has not printed yet. Such a library must not print its commits."""
        return Commit not in self.hooks

    def set_membership(self, node: FactServer, members: Membership) -> None:
        """Note the membership that a node has now. A commit by its former one may still be printed."""
        if members == node.get_membership():
            return
        node.superseded = [(last, earlier) for last, earlier in node.superseded if last[1] > self.committed.last]
        node.superseded.append((self._locate_last_counted(node), node.get_membership()))
        node.voters, node.outgoing = members
        self.known_memberships.add(members)
        self.settled = None

    def _locate_last_counted(self, node: FactServer) -> Position:
        """Return the last entry whose holders the node can have counted so far."""
        segment = node.log.segment
        if node.vote == node.id:  # A leader's own entries may still wait in the queue before its hook.
            if self.may_queue_entries() and not self.has_real_order:  # The followers' facts about them may be unread too.
                return node.term, sys.maxsize
            segment = self.segments.get(node.term, segment)
        return segment.term or 0, segment.last

    def find_declared_membership(self, log: Log) -> Membership | None:
        """Return the membership of the last change in a log, if the entry states it."""
        change = log.find_last_change()
        return self.declared.get(log.take_prefix(change)) if change else None

    def find_membership_after(self, log: Log) -> Membership | None:
        """Return the result of the last change in a log, if the entry states it or a node has applied it."""
        change = log.take_prefix(log.find_last_change())
        return self.declared.get(change) or self.memberships.get(change)

    def get_stored_vote(self, voter: str, term: int) -> str:
        """Return the candidate for which a node has stored its vote, or an empty id."""
        vote = self.votes.get((term, voter))
        return "" if vote is None else vote[0]


def _has_size(nodes: Container[str], members: Membership, sizes: dict[int, int]) -> bool:
    """Return whether each half of a membership has its declared quorum among the nodes, or else a majority."""
    halves = [half for half in members if half]
    return bool(halves) and all(
        sum(voter in nodes for voter in half) >= sizes.get(len(half), len(half) // 2 + 1) for half in halves
    )


def _find_unusable_messages(hooks: Set[object]) -> set[object]:
    """Return the hooks for messages that cannot be checked, because the hook for their cause is missing."""
    unusable: set[object] = {
        hook for hook in hooks if isinstance(hook, tuple) and hook[0] is Receive and (Send, hook[1]) not in hooks
    }
    if (Send, "MsgVoteResp") in hooks and (Receive, "MsgVote") not in hooks - unusable:
        unusable |= {(Send, "MsgVoteResp"), RECEIVED_VOTES}
    return unusable


def membership(voters: Ids, outgoing: Ids) -> Membership:
    """Build a membership in normal form, with sorted strings as ids."""
    return Membership(*(tuple(sorted({str(id_) for id_ in half or ()})) for half in (voters, outgoing)))
