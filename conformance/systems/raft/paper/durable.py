"""Checks durability in a Raft trace: tracks the term, vote and entries that a node must still have after a restart.

A node stores these before it responds (Raft paper, figure 2), and a crash may undo everything else. A trace may record a
response when it is only queued, before the write is complete. So a sent response is kept as a `Promise`, and becomes binding
when another node receives it. If a restart loses what was promised, the response must never arrive.
"""

from dataclasses import dataclass

from kubeproof.conformance.systems.raft.trace.log_trie import Log, measure_common_prefix
from kubeproof.conformance.systems.raft.trace.properties import DURABLE_STATE
from kubeproof.conformance.systems.raft.trace.violation import Deed, Evidence, WrongEvent

Key = tuple[str, str, int, bool]
"""Groups one sender's messages that promise the same apart from their index: (type, receiver, term, reject)."""


@dataclass(slots=True)
class Promise:
    """What the messages with one `Key` promise: a vote and a log. `index` and `line` are from the one with the highest index."""

    index: int
    line: int
    vote: str
    log: Log


@dataclass(slots=True)
class PastPromise:
    """A promise from before the restart on line `restart`. It survived up to the index `kept`, or not at all if that is -1."""

    index: int
    line: int
    kept: int
    restart: int


class Durable:
    """What one node is known to have stored, and what its messages have promised."""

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

    def keep_vote(self, term: int, vote: str, *evidence: Evidence) -> None:
        """Record that the term is stored, and also the vote unless it is empty."""
        if term > self.term:
            self.term = term
            self.vote = ""
            self.term_shown = evidence
        if vote and term == self.term and not self.vote:
            self.vote = vote
            self.vote_shown = evidence

    def keep_log(self, log: Log, line: int) -> None:
        """Record that the entries are stored."""
        if log.last > self.log.last:
            self.log = log
            self.log_line = line

    def replace(self, log: Log) -> None:
        """Record that a leader replaces entries, so that only those shared with `log` have to survive."""
        self.log = self.log.take_prefix(measure_common_prefix(self.log, log))
        for promise in self.promises.values():
            promise.log = promise.log.take_prefix(measure_common_prefix(promise.log, log))

    def require_vote(self, term: int, vote: str) -> None:
        """Raise a WrongEvent if a restart with this term and vote has lost the stored ones."""
        if term < self.term:
            reason = Deed(f"has lost its term {self.term} in a restart")
            raise WrongEvent(DURABLE_STATE, self.node, reason, evidence=self.term_shown)
        if term == self.term and self.vote not in ("", vote):
            reason = Deed(f"has lost its vote for node {self.vote} in term {term} in a restart")
            raise WrongEvent(DURABLE_STATE, self.node, reason, evidence=self.vote_shown)

    def explain_lost_entries(self, kept: int) -> WrongEvent:
        """Return the violation for a restart that has only the first `kept` of the stored entries."""
        lost = f"entry {kept + 1}" if kept + 1 == self.log.last else f"the entries {kept + 1} to {self.log.last}"
        evidence = Evidence(self.log_line, f"node {self.node} has stored the entries up to {self.log.last}")
        return WrongEvent(DURABLE_STATE, self.node, Deed(f"has lost {lost} in a restart"), evidence=(evidence,))

    def restart(self, term: int, vote: str, logs: list[Log], line: int) -> None:
        """Record what the node has read from its storage, with one of `logs`. Responses that promised more must never arrive."""
        for key, promise in self.promises.items():
            shared = max(measure_common_prefix(promise.log, log) for log in logs)
            kept = promise.index if shared == promise.log.last else shared
            promised_term = key[2]
            if term < promised_term or (term == promised_term and promise.vote not in ("", vote)):
                kept = -1
            earlier = self.past.get(key)
            if earlier is None:
                self.past[key] = PastPromise(promise.index, promise.line, kept, line)
            else:
                self.past[key] = PastPromise(max(promise.index, earlier.index), promise.line, max(kept, earlier.kept), line)
        self.promises = {}
        self.keep_vote(term, vote, Evidence(line, f"node {self.node} starts in term {term} {describe_vote(vote)}"))
        self.keep_log(logs[0].take_prefix(min(measure_common_prefix(logs[0], log) for log in logs)), line)


def describe_vote(vote: str) -> str:
    """Describe a stored vote as part of a sentence."""
    return f"with its vote for node {vote}" if vote else "without a vote"
