"""What is known of a cluster that follows etcd's rules: its nodes, and what they have sent."""

from __future__ import annotations

from kubeproof.conformance.systems.raft.trace.ledger import AskedRead, Ledger
from kubeproof.conformance.systems.raft.trace.node import Node
from kubeproof.conformance.systems.raft.trace.raft_events import Message
from kubeproof.conformance.systems.raft.trace.sent_messages import SentMessages


class Cluster(Ledger):
    """The ledger, and what etcd's rules need beyond it."""

    def __init__(self, *, changes_one_at_a_time: bool) -> None:
        super().__init__()
        self.changes_one_at_a_time = changes_one_at_a_time
        self.nodes: dict[str, Node] = {}
        # Where a restart leaves open which entries a node kept: its other possible states.
        self.alternatives: dict[str, list[Node]] = {}
        self.sent = SentMessages()
        # The last message of each kind on each link, and its line.
        self.last_sent: dict[tuple[str, str, str], tuple[int, Message]] = {}
        # By sender, receiver and term: the lowest index of a snapshot that was sent.
        self.sent_snapshots: dict[tuple[str, str, int], int] = {}
        # The peers that every bootstrapped node starts with as far as one of them has shown them, and how many they are.
        self.peers: list[str] = []
        self.peer_count = 0
        # Candidate, term, and index and term of the last entry of each vote request.
        self.vote_requests: set[tuple[str, int, int, int]] = set()
        # What has happened at all, which tells the properties that could have been violated.
        self.has_campaign = self.has_delivery = self.has_restart = self.has_proposed_change = False

    def may_know_read_index(self, asked: AskedRead) -> bool:
        """Whether the node has become leader since the request, or a leader has sent it an index."""
        leads = any(reign.leader == asked.node and reign.line > asked.line for reign in self.reigns.values())
        return leads or any(
            kind == "MsgReadIndexResp" and to == asked.node and line > asked.line
            for (kind, _, to), (line, _) in self.last_sent.items()
        )
