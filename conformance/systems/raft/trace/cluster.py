"""The state that the trace checker for etcd's Raft keeps about the whole cluster.

`Ledger` has the history that every Raft checker needs: leaders, votes and the committed log. `Cluster` adds each node's
reconstructed state and the messages that were sent, so that a received message can be matched with its origin. Every rule of
the checker reads and updates this one object.
"""

from kubeproof.conformance.systems.raft.trace.ledger import Ledger, PendingRead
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

    def may_know_read_index(self, request: PendingRead) -> bool:
        """Return whether the node has become leader since the read request, or a leader has sent it a read index."""
        was_elected = any(reign.leader == request.node and reign.line > request.line for reign in self.reigns.values())
        return was_elected or any(
            kind == "MsgReadIndexResp" and to == request.node and line > request.line
            for (kind, _, to), (line, _) in self.last_sent.items()
        )
