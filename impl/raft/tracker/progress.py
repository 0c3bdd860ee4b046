"""A leader's view of one peer's log, which determines what it sends to the peer (etcd tracker/progress.go)."""

from enum import IntEnum
from typing import NamedTuple

from kubeproof.impl.raft.errors import RaftPanic
from kubeproof.impl.raft.tracker.inflights import Inflights, InflightsState


class ProgressStateType(IntEnum):
    """The mode of sending to the peer; etcd calls it tracker.StateType.

    Probe: one append at a time until the end of the peer's log is known. Replicate: optimistic pipelining. Snapshot: the peer
    needs entries that the leader has compacted; nothing is sent until it has caught up.
    """

    StateProbe = 0
    StateReplicate = 1
    StateSnapshot = 2

    __hash__ = int.__hash__


StateProbe = ProgressStateType.StateProbe
StateReplicate = ProgressStateType.StateReplicate
StateSnapshot = ProgressStateType.StateSnapshot


class ProgressState(NamedTuple):
    """An exported Progress."""

    match: int
    next: int
    sent_commit: int
    state: ProgressStateType
    pending_snapshot: int
    recent_active: bool
    msg_app_flow_paused: bool
    is_learner: bool
    inflights: InflightsState


class Progress:
    """The leader's view of one peer."""

    __slots__ = (
        "inflights",
        "is_learner",
        "match",
        "msg_app_flow_paused",
        "next",
        "pending_snapshot",
        "recent_active",
        "sent_commit",
        "state",
    )

    def __init__(
        self,
        match: int,
        next: int,  # noqa: A002 - etcd's name
        inflights: Inflights,
        *,
        is_learner: bool = False,
        recent_active: bool = False,
    ) -> None:
        self.match = match
        """The last index up to which both logs are known to be equal. It never decreases within a term."""
        self.next = next
        """The first index of the next append. It is always above `match`; the entries between them may be in flight."""
        self.sent_commit = 0
        """The highest commit index in flight to the peer. It decreases when messages may have been lost."""
        self.state = StateProbe
        self.pending_snapshot = 0
        """The index of the snapshot in flight in StateSnapshot, and 0 in the other states."""
        self.recent_active = recent_active
        """Whether the peer has responded since the last quorum check."""
        self.msg_app_flow_paused = False
        """Whether appends wait for a response of the peer, because a probe is in flight or the window is full."""
        self.inflights = inflights
        """The window of unacknowledged appends. It is empty outside of StateReplicate."""
        self.is_learner = is_learner

    def become_probe(self) -> None:
        """Send one append at a time, starting after `match` or after the pending snapshot."""
        pending_snapshot = self.pending_snapshot if self.state is StateSnapshot else 0
        self._reset(StateProbe)
        self.next = max(self.match, pending_snapshot) + 1
        self._cap_sent_commit()

    def become_replicate(self) -> None:
        """Send optimistically, starting after `match`."""
        self._reset(StateReplicate)
        self.next = self.match + 1

    def become_snapshot(self, index: int) -> None:
        """Wait for the peer to restore the snapshot at `index`."""
        self._reset(StateSnapshot)
        self.pending_snapshot = index
        self.next = index + 1
        self.sent_commit = index

    def _reset(self, state: ProgressStateType) -> None:
        self.msg_app_flow_paused = False
        self.pending_snapshot = 0
        self.state = state
        self.inflights.reset()

    def sent_entries(self, count: int, size_bytes: int) -> None:
        """Record an append of `count` entries and `size_bytes`, the first of which is at `next`. Not in StateSnapshot."""
        if self.state is StateReplicate:
            if count > 0:
                self.next += count
                self.inflights.add(self.next - 1, size_bytes)
            self.msg_app_flow_paused = self.inflights.full()
        elif self.state is StateProbe:
            if count > 0:
                self.msg_app_flow_paused = True
        else:
            raise RaftPanic(f"sending append in unhandled state {self.state.name}")

    def can_bump_commit(self, index: int) -> bool:
        """Return whether sending commit index `index` can advance the peer's: the last one sent is below next-1."""
        return self.sent_commit < index and self.sent_commit < self.next - 1

    def maybe_update(self, index: int) -> bool:
        """Record the peer's acknowledgement of `index`; False if it is stale."""
        if index <= self.match:
            return False
        self.match = index
        if self.next <= index:
            self.next = index + 1
        self.msg_app_flow_paused = False
        return True

    def maybe_decr_to(self, rejected: int, match_hint: int) -> bool:
        """Handle the peer's rejection of an append after index `rejected`; False if it is stale.

        `match_hint` is the last index at which the logs may match. Only while probing can a stale rejection be recognised by its
        index, because then one append at a time is in flight (etcd-io/raft#149: `next` must stay above `match`).
        """
        if self.state is StateReplicate:
            if rejected <= self.match:
                return False
            self.next = self.match + 1
            self._cap_sent_commit()
            return True
        if rejected != self.next - 1:
            return False
        self.next = max(min(rejected, match_hint + 1), self.match + 1)
        self._cap_sent_commit()
        self.msg_app_flow_paused = False
        return True

    def _cap_sent_commit(self) -> None:
        """Limit the sent commit index to next-1: a higher one may never have arrived."""
        self.sent_commit = min(self.sent_commit, self.next - 1)

    def is_paused(self) -> bool:
        """Return whether entries must not be sent now."""
        return self.msg_app_flow_paused or self.state is StateSnapshot

    def __str__(self) -> str:
        parts = [f"{self.state.name} match={self.match} next={self.next}"]
        if self.is_learner:
            parts.append("learner")
        if self.is_paused():
            parts.append("paused")
        if self.pending_snapshot > 0:
            parts.append(f"pendingSnap={self.pending_snapshot}")
        if not self.recent_active:
            parts.append("inactive")
        if count := self.inflights.count():
            parts.append(f"inflight={count}" + ("[full]" if self.inflights.full() else ""))
        return " ".join(parts)

    def clone(self) -> Progress:
        """Return a copy that shares no mutable part."""
        copy = Progress(self.match, self.next, self.inflights.clone())
        copy.restore(self.export())
        return copy

    def export(self) -> ProgressState:
        return ProgressState(
            self.match,
            self.next,
            self.sent_commit,
            self.state,
            self.pending_snapshot,
            self.recent_active,
            self.msg_app_flow_paused,
            self.is_learner,
            self.inflights.export(),
        )

    def restore(self, state: ProgressState) -> None:
        self.match = state.match
        self.next = state.next
        self.sent_commit = state.sent_commit
        self.state = state.state
        self.pending_snapshot = state.pending_snapshot
        self.recent_active = state.recent_active
        self.msg_app_flow_paused = state.msg_app_flow_paused
        self.is_learner = state.is_learner
        self.inflights.restore(state.inflights)
