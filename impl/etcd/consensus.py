"""The interface of consensus for a server. Raft implements it (member.py); so does a log that appends proposals at once."""

from collections.abc import Mapping
from typing import Protocol

from kubeproof.impl.raft.confchange import ConfChange


class Consensus(Protocol):
    """Results come later: as applied entries, or by `EtcdServer.confirm`. ErrProposalDropped is Raft's error."""

    def propose(self, data: bytes) -> None:
        """Append an entry, or forward it to the leader. Raises ErrProposalDropped."""

    def propose_conf_change(self, change: ConfChange) -> None:
        """Propose a change of the membership in the same way. Raises ErrProposalDropped."""

    def apply_conf_change(self, change: ConfChange) -> None:
        """Apply a change of the membership, which is in force from now on."""

    def read_index(self, context: bytes) -> None:
        """Let a quorum confirm the leader's commit index. There may never be a response."""

    def transfer_leadership(self, to: int) -> None:
        """Let another member campaign."""

    def leads(self, term: int) -> bool:
        """Whether this member leads that term, as far as it knows now."""

    def match(self) -> Mapping[int, int]:
        """Return the index up to which each member's log is known to equal the leader's; empty if this member does not lead."""

    def is_active(self, member: int) -> bool:
        """Whether messages from this member arrive (etcd rafthttp, ActiveSince)."""

    def is_connected(self, member: int) -> bool:
        """Whether they have done so for long enough to count on it (etcd isConnectedSince)."""

    @property
    def committed_index(self) -> int: ...
