"""Reduces the state space of the Raft model by resetting the fields of a node that cannot influence its behaviour.

For example, heartbeats are events in the model, so two nodes that differ only in their heartbeat counter behave alike, and
should be one state. `process` normalizes the node after every step. Each rule names the setup under which its field has no
influence, and a test compares searches with and without the rules.
"""

from collections.abc import Iterable

from kubeproof.conformance.systems.raft.model.setup import NO_WINDOW, Setup
from kubeproof.impl.raft.state import NodeState, RaftState
from kubeproof.impl.raft.tracker import InflightsState, ProgressState, TrackerState
from kubeproof.impl.raft.types import NO_ID, Message, StateType

NO_INFLIGHTS = InflightsState()


def canonicalize_node(node: NodeState, setup: Setup) -> NodeState:
    """Return the node with all irrelevant fields reset. Fields that properties read are kept."""
    raft = node.raft
    limits_applying = setup.apply_bytes or setup.page_bytes
    return node._replace(
        raft=raft._replace(
            log=raft.log if limits_applying or not raft.log.applying_size else raft.log._replace(applying_size=0),
            uncommitted_size=0,  # the size is unlimited
            heartbeat_elapsed=0,  # heartbeats are events
            election_elapsed=_normalize_election_elapsed(raft, setup),
            messages=sort_by_receiver(raft.messages),
            messages_after_append=sort_by_receiver(raft.messages_after_append),
            tracker=_normalize_tracker(raft.tracker, setup) if raft.state is StateType.StateLeader else raft.tracker,
        )
    )


def sort_by_receiver(messages: Iterable[Message]) -> tuple[Message, ...]:
    """Sort pending messages by receiver, since only the order of those to the same receiver matters."""
    return tuple(sorted(messages, key=lambda message: message.to))


def _normalize_election_elapsed(raft: RaftState, setup: Setup) -> int:
    """Keep the time since the leader's last message only where a follower's lease depends on it. Timeouts are events."""
    leased = setup.check_quorum and raft.lead != NO_ID and raft.state is not StateType.StateLeader
    return raft.election_elapsed if leased else 0


def _normalize_tracker(tracker: TrackerState, setup: Setup) -> TrackerState:
    return tracker._replace(
        progress=tuple([(member, _normalize_progress(progress, setup)) for member, progress in tracker.progress])
    )


def _normalize_progress(progress: ProgressState, setup: Setup) -> ProgressState:
    # recent activity matters only to CheckQuorum and to sending snapshots
    recent_active = progress.recent_active if setup.check_quorum or setup.compactions else True
    inflights = NO_INFLIGHTS if setup.max_inflight == NO_WINDOW else progress.inflights
    return progress._replace(recent_active=recent_active, inflights=inflights)
