"""What a node must still have after a restart: what it has stored, and what a delivered response of it has promised.

Term, vote and entries are stored before a node responds (Raft paper, figure 2). A crash may undo all else.
"""

from __future__ import annotations

from dataclasses import dataclass

from kubeproof.conformance.systems.raft.trace.log_trie import Log, common_prefix
from kubeproof.conformance.systems.raft.trace.properties import DURABLE_STATE
from kubeproof.conformance.systems.raft.trace.violation import Evidence, Violation

Key = tuple[str, str, int, bool]
"""Messages of one sender that promise the same, apart from their index: the type, receiver, term, and whether they reject."""


@dataclass(slots=True)
class Promise:
    """The messages of a key: the highest index among them and its line, and the vote and the entries that they promise."""

    index: int
    line: int
    vote: str
    log: Log


@dataclass(slots=True)
class PastPromise:
    """The messages of a key from before a restart, which has kept the promises up to the index `kept`, or none if that is -1."""

    index: int
    line: int
    kept: int
    restart: int


class Durable:
    """One node's."""

    __slots__ = ("log", "log_line", "node", "past", "promises", "term", "term_shown", "vote", "vote_shown")

    def __init__(self, node: str, log: Log) -> None:
        self.node = node
        self.term = 0
        self.vote = ""
        self.log = log
        self.term_shown: tuple[Evidence, ...] = ()
        self.vote_shown: tuple[Evidence, ...] = ()
        self.log_line = 0
        self.promises: dict[Key, Promise] = {}
        self.past: dict[Key, PastPromise] = {}

    def keep_vote(self, term: int, vote: str, *shown: Evidence) -> None:
        """The term is stored, and the vote unless that is empty."""
        if term > self.term:
            self.term = term
            self.vote = ""
            self.term_shown = shown
        if vote and term == self.term and not self.vote:
            self.vote = vote
            self.vote_shown = shown

    def keep_log(self, log: Log, line: int) -> None:
        """The entries are stored."""
        if log.last > self.log.last:
            self.log = log
            self.log_line = line

    def replace(self, log: Log) -> None:
        """A leader replaces entries, so that only those of `log` have to survive."""
        self.log = self.log.at(common_prefix(self.log, log))
        for promise in self.promises.values():
            promise.log = promise.log.at(common_prefix(promise.log, log))

    def require_vote(self, term: int, vote: str) -> None:
        """The node restarts with this term and vote."""
        if term < self.term:
            reason = f"it has lost its term {self.term} in a restart"
            raise Violation(DURABLE_STATE, self.node, reason, evidence=self.term_shown)
        if term == self.term and self.vote not in ("", vote):
            reason = f"it has lost its vote for node {self.vote} in term {term} in a restart"
            raise Violation(DURABLE_STATE, self.node, reason, evidence=self.vote_shown)

    def lost_entries(self, kept: int) -> Violation:
        """The violation of a restart that has only the first `kept` of the stored entries."""
        lost = f"entry {kept + 1}" if kept + 1 == self.log.last else f"the entries {kept + 1} to {self.log.last}"
        shown = Evidence(self.log_line, f"node {self.node} has stored the entries up to {self.log.last}")
        return Violation(DURABLE_STATE, self.node, f"it has lost {lost} in a restart", evidence=(shown,))

    def restart(self, term: int, vote: str, logs: list[Log], line: int) -> None:
        """The node has read this from its storage, with one of the logs. Responses that promise more must never arrive."""
        for key, promise in self.promises.items():
            shared = max(common_prefix(promise.log, each) for each in logs)
            kept = promise.index if shared == promise.log.last else shared
            if term < key[2] or (term == key[2] and promise.vote not in ("", vote)):
                kept = -1
            earlier = self.past.get(key)
            if earlier is None:
                self.past[key] = PastPromise(promise.index, promise.line, kept, line)
            else:
                self.past[key] = PastPromise(max(promise.index, earlier.index), promise.line, max(kept, earlier.kept), line)
        self.promises = {}
        self.keep_vote(term, vote, Evidence(line, f"node {self.node} starts in term {term} {with_vote(vote)}"))
        self.keep_log(logs[0].at(min(common_prefix(logs[0], each) for each in logs)), line)


def with_vote(vote: str) -> str:
    """A stored vote for people."""
    return f"with its vote for node {vote}" if vote else "without a vote"
