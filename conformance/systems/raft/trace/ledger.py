"""The global history that every Raft trace checker keeps: each term's leader, all votes, and the committed log.

Raft's safety properties span nodes and time, so no single node's state can reveal a violation. The `Ledger` remembers these
facts, each with its line in the trace as evidence. `Ledger.commit` checks State Machine Safety and Leader Completeness for
every new commit. The checkers in trace/, paper/ and facts/ each extend this class.
"""

from bisect import bisect_left, bisect_right, insort
from typing import NamedTuple

from kubeproof.conformance.systems.raft.trace.log_trie import Log, Segment, create_empty_log, measure_common_prefix, new_tuple
from kubeproof.conformance.systems.raft.trace.node import Replica, Voters
from kubeproof.conformance.systems.raft.trace.properties import LEADER_COMPLETENESS, STATE_MACHINE_SAFETY
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, Deed, Evidence, WrongEvent


class Membership(NamedTuple):
    """The voters of a configuration; `outgoing` is empty when it is not joint."""

    voters: Voters
    outgoing: Voters


class Leadership:
    """A node's leadership in a term: `elected` is its log when it won, `log` what it has become since."""

    __slots__ = ("elected", "leader", "line", "log", "term")

    def __init__(self, leader: str, term: int, log: Log, line: int) -> None:
        self.leader = leader
        self.term = term
        self.elected = self.log = log
        self.line = line

    def cite_election(self) -> Evidence:
        """Return the line of the election, as evidence."""
        return Evidence(self.line, f"node {self.leader} becomes leader of term {self.term}, last index {self.elected.last}")


class CommittedIn(NamedTuple):
    """The highest index that was first committed in a term, and where."""

    term: int
    index: int  # type: ignore[assignment]  # the field hides tuple.index
    line: int
    node: str


class PendingRead(NamedTuple):
    """A read that was requested at `node`, which then was leader of the term `leads`, if any.

    It must observe the entries up to `least`, the highest index that was applied anywhere by then.
    """

    node: str
    leads: int | None
    least: int
    applied: Evidence
    line: int


class Ledger:
    """The cluster's history. `line` is that of the current event; `assumptions` counts what the trace has omitted."""

    def __init__(self) -> None:
        self.line = 0
        self.assumptions = 0
        self.reigns: dict[int, Leadership] = {}
        self._terms: list[int] = []
        # Votes that count, because they were received or stored: by term and voter, the candidate and where it is shown.
        self.votes: dict[tuple[int, str], tuple[str, Evidence]] = {}
        self.empty = create_empty_log()
        self.committed = self.empty
        # Ascending, by term and by index.
        self._committed_in: list[CommittedIn] = []
        # Entries from before the trace, and memberships by their entry.
        self._origin: Segment | None = None
        self.memberships: dict[Log, Membership] = {}
        # Highest applied index anywhere, and what it was when each read was requested.
        self.applied = Evidence(0, "")
        self.applied_index = 0
        self.reads: dict[str, PendingRead] = {}
        self.reads_answered = 0

    # ---- logs from before the trace

    def resolve_initial_snapshot(self, node: str, index: int) -> Log:
        """Return the log of a node that first starts from a snapshot of `index`. It is assumed to match the other nodes'."""
        if index == 0:
            return self.empty
        self.assumptions += 1
        if index <= self.committed.last:
            return self.committed.take_prefix(index)
        if self.reigns or self.committed.segment not in (self.empty.segment, self._origin):
            reason = "a node starts from a snapshot of entries that were never committed"
            raise WrongEvent(STATE_MACHINE_SAFETY, node, reason, "state.commit", f"at most {self.committed.last}", index)
        self._committed_in = [CommittedIn(0, index, self.line, "before the trace")]
        self.committed = self.build_initial_log(index)
        return self.committed

    def build_initial_log(self, index: int) -> Log:
        """Return a log of `index` entries from before the trace, which are the same on every node that has them."""
        if self._origin is None:
            self._origin = Segment(self.empty.segment, 1, None)
        self._origin.last = max(index, self._origin.last)
        return Log(self._origin, index)

    # ---- leaders

    def add_leadership(self, reign: Leadership) -> None:
        """Record that a node has become leader."""
        if reign.term not in self.reigns:
            insort(self._terms, reign.term)
        self.reigns[reign.term] = reign

    def cite_election(self, term: int) -> Evidence | None:
        """Return the line on which the leader of a term was elected, as evidence."""
        reign = self.reigns.get(term)
        return None if reign is None else reign.cite_election()

    def get_leader_log(self, term: int) -> Log:
        """Return the log of the leader of a term."""
        reign = self.reigns.get(term)
        if reign is None:
            raise CannotBeJudged(
                f"no event names the leader of term {term}: expected a trace from the first start of the cluster"
            )
        return reign.log

    # ---- commitment

    def find_commit_before(self, term: int) -> CommittedIn | None:
        """Return the highest commit of any earlier term."""
        at = bisect_left(self._committed_in, (term,))
        return self._committed_in[at - 1] if at else None

    def has_commit_by_leader(self) -> bool:
        """Return whether a leader in the trace has committed an entry. Those of the bootstrap are committed without one."""
        return any(commit.term in self.reigns for commit in self._committed_in)

    def cite_last_commit(self) -> Evidence | None:
        """Return the line on which the last entry was committed, as evidence."""
        return _cite_commit(self._committed_in[-1]) if self._committed_in else None

    def commit(self, node: Replica, index: int, term: int, field: str = "state.commit") -> None:
        """Record that a node treats its entries up to `index` as committed in `term`, and check that against the history."""
        log = node.log if index == node.log.last else node.log.take_prefix(index)
        if index <= self.committed.last:
            if self.committed.take_prefix(index) != log:
                raise self._explain_different_entries(node, log, field)
            return
        if log.segment is not self.committed.segment and not log.has_prefix(self.committed):
            raise self._explain_different_entries(node, log, field)
        self.committed = log
        by = new_tuple(CommittedIn, (term, index, self.line, node.id))
        # The usual case: the same term commits further, and there is no later leader whose log must be checked.
        if self._committed_in and self._committed_in[-1].term == term and not (self._terms and self._terms[-1] > term):
            self._committed_in[-1] = by
            return
        for later in self._terms[bisect_right(self._terms, term) :]:
            self.require_completeness(self.reigns[later], log, by)
        # What was committed in later terms is less, and matters to no later leader any more.
        del self._committed_in[bisect_left(self._committed_in, (term,)) :]
        self._committed_in.append(by)

    def require_completeness(self, reign: Leadership, committed: Log, by: CommittedIn) -> None:
        """Require that a leader was elected with all entries that were committed in an earlier term."""
        if not reign.elected.has_prefix(committed):
            reason = f"the leader of term {reign.term} lacks an entry that was committed in term {by.term}"
            got = _describe_instead(reign.elected, committed)
            evidence = (reign.cite_election(), _cite_commit(by))
            expected = f"entry {committed.last} of term {committed.get_last_term()}"
            raise WrongEvent(LEADER_COMPLETENESS, reign.leader, reason, "log", expected, got, evidence)

    def _explain_different_entries(self, node: Replica, log: Log, field: str) -> WrongEvent:
        index = min(log.last, self.committed.last)
        expected, got = (f"entry {index} of term {side.take_prefix(index).get_last_term()}" for side in (self.committed, log))
        reason = Deed("takes entries for committed that differ from those committed elsewhere")
        return WrongEvent(STATE_MACHINE_SAFETY, node.id, reason, field, expected, got, (self.cite_last_commit(),))


def _describe_instead(log: Log, committed: Log) -> str:
    """Return what a log has in place of the last committed entry."""
    if log.last == 0:
        return "an empty log"
    if log.last < committed.last:
        return f"a log that ends at entry {log.last}"
    term = log.take_prefix(committed.last).get_last_term()
    if term in (None, committed.get_last_term()):
        return f"a log that differs from entry {measure_common_prefix(log, committed) + 1} on"
    return f"entry {committed.last} of term {term}"


def _cite_commit(by: CommittedIn) -> Evidence:
    return Evidence(by.line, f"node {by.node} commits up to index {by.index} in term {by.term}")
