"""The state that the library-neutral Raft checkers (`paper/` and `facts/`) reconstruct from a trace.

`Server` is what is known about one node, with the line numbers to cite in a violation. `PaperCluster` is what is known about
the cluster. It also records which properties the trace has exercised, so that a trace without a restart, for example, is not
said to satisfy durability.
"""

from collections.abc import Callable, Container

from kubeproof.conformance.systems.raft.paper.durable import Durable
from kubeproof.conformance.systems.raft.trace import properties
from kubeproof.conformance.systems.raft.trace.ledger import Ledger, Membership
from kubeproof.conformance.systems.raft.trace.log_trie import Log
from kubeproof.conformance.systems.raft.trace.node import Replica, is_majority
from kubeproof.conformance.systems.raft.trace.properties import PROPERTIES, Property
from kubeproof.conformance.systems.raft.trace.violation import Evidence

UNKNOWN_MEMBERSHIP = Membership((), ())


class Server(Replica):
    """The state of one node. `commit` is the commit index that it has revealed, which may lag behind its real one.

    If the trace does not reveal whether the node has accepted an append, `other_logs` has the alternatives to `log`.
    """

    __slots__ = (
        "applied_line",
        "commit_line",
        "durable",
        "former",
        "other_logs",
        "requests",
        "snapshots",
        "term_line",
    )

    def __init__(self, id_: str, log: Log) -> None:
        self.id = id_
        self.durable = Durable(id_, log)
        self.begin(log, 0)

    def begin(self, log: Log, commit: int) -> None:
        """Reset the volatile state for a start with this log."""
        super().begin(log, commit)
        self.other_logs: list[Log] = []
        self.term_line = self.commit_line = self.applied_line = 0
        # The membership before the last change, which may have decided the next commit index.
        self.former = UNKNOWN_MEMBERSHIP
        # The indexes of snapshots from which the state machine may resume.
        self.snapshots: list[int] = []
        # By candidate and term: its request, and whether its log was up to date when that arrived.
        self.requests: dict[tuple[str, int], tuple[int, int, Evidence, bool]] = {}

    def list_possible_logs(self) -> list[Log]:
        """Return every log that the node may have, the most likely first."""
        return [self.log, *self.other_logs]

    def narrow_logs(self, fits: Callable[[Log], bool]) -> bool:
        """Rule out the logs that do not fit an event. Returns False, and changes nothing, if none fits."""
        fitting = [log for log in self.list_possible_logs() if fits(log)]
        if fitting:
            self.log, *self.other_logs = fitting
        return bool(fitting)

    def get_membership(self) -> Membership:
        """Return the membership that the node has reported last."""
        return Membership(self.voters, self.outgoing)

    def cite_last_term(self) -> Evidence | None:
        """Return the line on which the node's current term started, as evidence."""
        return Evidence(self.term_line, f"node {self.id} enters term {self.term}") if self.term_line else None

    def cite_last_commit(self) -> Evidence | None:
        """Return the line that revealed the node's commit index, as evidence."""
        return Evidence(self.commit_line, f"node {self.id} has commit index {self.commit}") if self.commit_line else None

    def cite_last_applied(self) -> Evidence | None:
        """Return the line that revealed the node's applied index, as evidence."""
        what = f"the state machine of node {self.id} has the entries up to {self.applied}"
        return Evidence(self.applied_line, what) if self.applied_line else None


def is_quorum(nodes: Container[str], members: Membership) -> bool:
    """Return whether the nodes are a majority of the voters, in both halves of a joint membership."""
    return (
        bool(members.voters or members.outgoing) and is_majority(members.voters, nodes) and is_majority(members.outgoing, nodes)
    )


class PaperCluster(Ledger):
    """The cluster's history. `checked` has the ids of the properties that the events so far could have violated."""

    def __init__(self) -> None:
        super().__init__()
        self.checked: set[str] = set()
        # The terms in which some node has campaigned.
        self.campaigns: set[int] = set()
        # By the entry of a change: who has applied it first, and where.
        self.first_applied: dict[Log, Evidence] = {}

    def is_bootstrap(self, log: Log) -> bool:
        """Return whether the log has only the entries with which all nodes of a new cluster start, which no leader wrote."""
        term = log.segment.term
        return term is None or (term <= 1 and term not in self.campaigns and term not in self.reigns)

    def judged(self) -> list[Property]:
        """Return the properties that the events so far could have violated."""
        lacking = self.not_judged()
        return [guarantee for guarantee in PROPERTIES if guarantee.id not in lacking]

    def not_judged(self) -> dict[str, str]:
        """Return the ids of the other properties, each with what the trace lacks to check it."""
        return {guarantee.id: lacking for guarantee, lacking in _NEEDS.items() if guarantee.id not in self.checked}


_NEEDS = {
    properties.NO_PANIC: "no election",
    properties.ELECTION_SAFETY: "no elected leader",
    properties.ONE_VOTE_PER_TERM: "no vote",
    properties.ELECTION_QUORUM: "no elected leader with its votes and voters",
    properties.VOTE_UP_TO_DATE: "no send and receive of a granted vote",
    properties.MONOTONE_TERM: "no change of a term",
    properties.MONOTONE_COMMIT: "no change of a commit index",
    properties.COMMIT_QUORUM: "no entry that known voters have committed",
    properties.LOG_MATCHING: "no entry that a follower has appended",
    properties.LEADER_APPEND_ONLY: "no entry that a leader has appended",
    properties.LEADER_ONLY: "no send of an append, heartbeat or snapshot",
    properties.LEADER_COMPLETENESS: "no elected leader and committed entry",
    properties.STATE_MACHINE_SAFETY: "no committed entry",
    properties.MESSAGE_ORIGIN: "no received message",
    properties.CONFIG_CHANGE: "no membership change that two nodes have applied, or that a snapshot has",
    properties.ONE_CHANGE_AT_A_TIME: "no membership change that a leader has appended",
    properties.DURABLE_STATE: "no restart of a node",
    properties.READS_ARE_LINEARIZABLE: "no served read",
}
