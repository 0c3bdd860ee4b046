"""Coverage labels for the steps of the Raft model, such as `vote_rejected` or `enters_joint`.

A search that finds no violation says little if it never reached the interesting cases. So each step is labelled from its cause,
the member's states before and after, and the messages sent, and the explorer reports the possible labels that never occurred.
Events are already counted by name, so labels cover only message types and the branches taken.
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.explore import system
from kubeproof.conformance.systems.raft.model.client import Served
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.conformance.systems.raft.model.state import Running
from kubeproof.impl.raft.types import Message, MessageType, StateType

_RESPONSE_LABELS = {
    MessageType.MsgVoteResp: ("vote_granted", "vote_rejected"),
    MessageType.MsgPreVoteResp: ("pre_vote_granted", "pre_vote_rejected"),
    MessageType.MsgAppResp: ("append_accepted", "append_rejected"),
}
_ROLES = {
    StateType.StateFollower: "becomes_follower",
    StateType.StatePreCandidate: "becomes_pre_candidate",
    StateType.StateCandidate: "becomes_candidate",
    StateType.StateLeader: "becomes_leader",
}


def label_step(
    before: Running, cause: system.Event | system.Message, after: Running, sends: Sequence[system.Message]
) -> tuple[str, ...]:
    """Return the labels of a step, without duplicates."""
    return tuple(dict.fromkeys((*_label_received_message(cause), *_label_outcomes(before, after, sends))))


def _label_received_message(cause: system.Event | system.Message) -> Iterator[str]:
    if isinstance(cause, system.Message) and isinstance(cause.body, Message):
        yield cause.body.type.name


def _label_outcomes(before: Running, after: Running, sends: Sequence[system.Message]) -> Iterator[str]:
    if after == before and not sends:
        yield "ignored"
    for message in sends:
        body = message.body
        if isinstance(body, Message) and body.type in _RESPONSE_LABELS:
            accepted, rejected = _RESPONSE_LABELS[body.type]
            yield rejected if body.reject else accepted
        if isinstance(body, Served):
            yield "read_answered"
    if after.role is not before.role or after.term > before.term:
        yield _ROLES[after.role]
    if before.leads and not after.leads:
        yield "steps_down"
    if after.commit > before.commit:
        yield "commits"
    if not before.leads and after.log[0].index > before.log[0].index:
        yield "restores_snapshot"
    yield from _label_membership_change(before, after)


def _label_membership_change(before: Running, after: Running) -> Iterator[str]:
    old = before.config
    new = after.config
    if new.is_joint and not old.is_joint:
        yield "enters_joint"
    elif old.is_joint and not new.is_joint:
        yield "leaves_joint"
    elif old != new:
        yield "changes_membership"
    if new.voters.incoming & (old.learners or frozenset()):
        yield "promotes_learner"


def list_possible_labels(setup: Setup) -> tuple[str, ...]:
    """Return the labels that can occur with this setup."""
    can_promote = (setup.learners > 0 and (setup.promote or setup.replace)) or (setup.add_learner and setup.promote)
    has_heartbeats = setup.heartbeats > 0 or setup.endless_heartbeats or setup.reads > 0
    changes_to_leave_joint = 2 if setup.explicit else 1
    groups = (
        (True, ("becomes_follower", "becomes_candidate", "becomes_leader", "steps_down", "commits", "ignored")),
        (setup.members > 1, ("MsgVote", "MsgVoteResp", "vote_granted", "vote_rejected")),
        (setup.members > 1, ("MsgApp", "MsgAppResp", "append_accepted", "append_rejected")),
        (
            setup.pre_vote,
            ("MsgPreVote", "MsgPreVoteResp", "becomes_pre_candidate", "pre_vote_granted", "pre_vote_rejected"),
        ),
        (has_heartbeats, ("MsgHeartbeat", "MsgHeartbeatResp")),
        (setup.forward_proposals, ("MsgProp",)),
        (setup.transfers > 0, ("MsgTimeoutNow",)),
        (setup.compactions > 0, ("MsgSnap", "restores_snapshot")),
        (setup.reads > 0, ("MsgReadIndex", "MsgReadIndexResp", "read_answered")),
        (setup.changes > 0 and setup.replace, ("enters_joint",)),
        (setup.changes >= changes_to_leave_joint and setup.replace, ("leaves_joint",)),
        (setup.changes > 0, ("changes_membership",)),
        (setup.changes > 0 and can_promote, ("promotes_learner",)),
    )
    return tuple(label for is_possible, names in groups if is_possible for label in names)
